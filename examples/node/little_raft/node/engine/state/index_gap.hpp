// How far a recovery skips ahead in indexes and terms.
//
// A command's number follows from its index, and users hand numbers and terms to the outside as
// ids and fencing tokens. The old cluster may have gone on after the data that is recovered, and
// nobody knows how far. So the gap is an estimate, which the operator can replace.
#ifndef LITTLE_RAFT_NODE_INDEX_GAP_HPP
#define LITTLE_RAFT_NODE_INDEX_GAP_HPP

#include "../../storage/disk_error.hpp"
#include "command_runner.hpp"

namespace little_raft::node::detail {

/// JavaScript holds numbers up to 2^53 exactly, which allows for 9 billion entries in all.
inline constexpr std::uint64_t exact_number_max = std::uint64_t{1} << 53;

/// The gap includes the `last` index, so that it covers any steady load for as long again as the
/// cluster had run. The term for the data's age makes a second recovery from the same data skip
/// further than the first. The maximum leaves room for several recoveries below exact_number_max.
inline std::uint64_t default_index_gap(Index last, std::chrono::system_clock::duration age) {
    constexpr std::uint64_t gap_min = 10'000'000, gap_max = 1'000'000'000;
    constexpr std::chrono::milliseconds time_per_entry{10};
    const auto for_age = static_cast<std::uint64_t>(std::max(age, age.zero()) / time_per_entry);
    return std::min(gap_min + last.value + for_age, gap_max);
}

/// Throws DiskError if command numbers would soon not fit 63 bits.
inline LogPosition skip_ahead(LogPosition last, std::uint64_t gap) {
    constexpr std::uint64_t index_max = 9'000'000'000'000;
    if (last.index.value + gap > index_max)
        throw DiskError("command numbers would overflow: use a smaller --index-gap");
    return {{last.term.value + gap}, last.index + gap};
}

/// Tells the operator of the gap. `last` is the entry before the new cluster's snapshot.
inline std::string describe_first_number(LogPosition last, std::uint64_t gap) {
    const std::uint64_t first = (last.index.value + 2) * numbers_per_entry;
    return fmt::format(
        "Command numbers continue above {}: {} entries are skipped (--index-gap).\n{}", first, gap,
        first < exact_number_max ? "" : "These numbers exceed 2^53, so JavaScript rounds them.\n");
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_INDEX_GAP_HPP
