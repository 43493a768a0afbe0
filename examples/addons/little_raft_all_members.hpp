// Snapshots that an AnsweringMachine or an ExactlyOnceMachine takes for your state machine.
//
//     struct Auction {
//         using Transition = Bid;
//         using SnapshotData = little_raft::AllMembers;
//         std::string apply_transition(const Bid& bid);
//         std::map<std::string, int> highest;
//     };
//
// A snapshot is `marker`, the Schema of the state, the Schema of the stored results, and then the
// members in the format of little_raft_encoding.hpp. So it can be checked with any storage, and
// when it comes from another replica. See guide/state.md.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_ALL_MEMBERS_HPP
#define LITTLE_RAFT_ALL_MEMBERS_HPP

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "little_raft_answering.hpp"
#include "little_raft_conversion.hpp"
#include "little_raft_encoding.hpp"

namespace little_raft::answering_detail {

/// Saves and restores the members of an M, and converts the results that sessions have stored.
template <class M, class Result>
class MemberSnapshots {
 public:
    /// The members of `initial` are the defaults, which a snapshot without them restores.
    explicit MemberSnapshots(const M& initial) : state_(initial) {}

    std::string save(const M& machine) {
        Writer snapshot{std::string(marker)};
        snapshot(state_.schema(), result_type().schema(), machine);
        is_unchecked_ = false;
        return std::move(snapshot.bytes);
    }

    void restore(M& machine, std::string_view snapshot) {
        fault_.clear();
        results_.reset();
        is_unchecked_ = !snapshot.starts_with(marker);
        if (is_unchecked_) {
            if (!read(machine, snapshot))
                fault_ =
                    "the snapshot was not saved with AllMembers, and is not the encoding of the "
                    "state machine's members; restore the members that the state had then";
            return;
        }
        Reader in{snapshot.substr(marker.size())};
        layout_detail::Schema state, results;
        in(state, results);
        if (!in.good) return refuse("state", "is damaged");
        if (results.layout != result_type().schema().layout)
            results_.emplace(result_type(), results);
        std::string converted;
        if (state.layout != state_.schema().layout) {
            const layout_detail::Converter converter(state_, state);
            if (const auto problem = converter.convert(in.bytes, converted))
                return refuse("state", *problem);
            in.bytes = converted;
        }
        if (!read(machine, in.bytes)) refuse("state", "is damaged");
    }

    /// Whether the results that came with the last snapshot need convert_result().
    bool has_other_results() const { return results_ && fault_.empty(); }

    /// The result follows the first `offset` bytes of `kept`.
    void convert_result(std::string& kept, std::size_t offset) {
        if (!fault_.empty() || kept.size() < offset) return;
        std::string converted = kept.substr(0, offset);
        if (const auto problem =
                results_->convert(std::string_view(kept).substr(offset), converted))
            return refuse("result of a client's request", *problem);
        kept = std::move(converted);
    }

    /// Whether the last snapshot has no schema, so that a change of M would go unnoticed.
    bool is_unchecked() const { return is_unchecked_; }

    std::optional<std::string_view> fault() const {
        return fault_.empty() ? std::nullopt : std::optional<std::string_view>(fault_);
    }

 private:
    static constexpr std::string_view marker = "\xffraft:members:1\xff";

    static const layout_detail::StoredType& result_type() {
        static const layout_detail::StoredType type(*std::make_unique<Result>());
        return type;
    }

    /// Decodes in place, so that the members which a fields() omits keep their values.
    static bool read(M& machine, std::string_view bytes) {
        Reader in{bytes};
        in(machine);
        if constexpr (sizeof(std::size_t) == sizeof(std::uint32_t))  // As in decode().
            if (!in.good || !in.bytes.empty())
                (in = {.bytes = bytes, .has_short_lengths = true})(machine);
        return in.good && in.bytes.empty();
    }

    void refuse(const std::string& what, const std::string& problem) {
        fault_ = "cannot restore a snapshot, because its " + what + " " + problem;
    }

    layout_detail::StoredType state_;
    std::optional<layout_detail::Converter> results_;
    bool is_unchecked_ = false;
    std::string fault_;
};

template <class M>
concept HasOwnSnapshots = (requires { &M::create_snapshot; }) ||
                          (requires { &M::set_snapshot; }) || detail::KeepsSnapshot<M>;

/// With clang++, an assertion in the wrapper itself would cause misleading further errors.
template <class M>
struct OwnSnapshotsMistake {
    void operator()() const {
        static_assert(!HasOwnSnapshots<M>,
                      "little_raft: a state machine whose SnapshotData is AllMembers must not have "
                      "create_snapshot, set_snapshot or get_snapshot");
    }
};

// g++ would warn of each parameter below that has the name of a member of M.
#ifdef __GNUC__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#endif

/// Makes M Snapshotting, whether or not the members of its cluster can change.
template <SavesAllMembers M, class Result>
class WithSnapshots<M, Result> : public M {
    static_assert(detail::Verdict<
                  std::conditional_t<HasOwnSnapshots<M>, OwnSnapshotsMistake<M>, Noop>>::explain());
    // The members below would hide M's private ones from the replica's check.
    static_assert(
        detail::Verdict<decltype(detail::access_mistake<M, detail::AnyCluster,
                                                        detail::AnyStorage>())>::explain());

 public:
    using SnapshotData = std::string;

    template <class... Arguments>
    explicit WithSnapshots(Arguments&&... arguments)
        : M{std::forward<Arguments>(arguments)...}, raft_snapshots_(*this) {}

    std::string create_snapshot(Index, Term, const Membership& = {}) {
        return raft_snapshots_.save(*this);
    }
    template <class Config = Noop>
    void set_snapshot(const Snapshot<std::string, Config>& snapshot) {
        raft_snapshots_.restore(*this, snapshot.data);
    }
    std::optional<std::string_view> get_raft_fault() {
        if constexpr (requires(M & machine) { machine.get_raft_fault(); })
            if (!raft_snapshots_.fault()) return M::get_raft_fault();
        return raft_snapshots_.fault();
    }

    MemberSnapshots<M, Result>& raft_snapshots() { return raft_snapshots_; }

 private:
    MemberSnapshots<M, Result> raft_snapshots_;
};

#ifdef __GNUC__
#pragma GCC diagnostic pop
#endif

}  // namespace little_raft::answering_detail

#endif  // LITTLE_RAFT_ALL_MEMBERS_HPP
