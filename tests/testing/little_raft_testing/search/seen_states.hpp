// The set of states that the exhaustive search has visited.
#pragma once

#include <algorithm>
#include <cstdint>
#include <unordered_map>
#include <utility>
#include <vector>

#include "../util/supported_header.hpp"

namespace little_raft::testing::detail {

/// States that were seen: of those that differ only in their messages, the ones with the most.
class SeenStates {
 public:
    using Set = std::vector<std::uint32_t>;  // Sorted.

    /// Says whether neither it nor one with more messages was seen.
    bool insert(std::uint64_t local, const Set& messages) {
        std::vector<Seen>& all = seen_[local];
        Seen added{messages, bits_of(messages)};
        if (std::any_of(all.begin(), all.end(), [&](const Seen& s) { return covers(s, added); }))
            return false;
        size_ -= std::erase_if(all, [&](const Seen& s) { return covers(added, s); });
        all.push_back(std::move(added));
        ++size_;
        return true;
    }
    /// Whether one with more messages was seen since it was.
    bool is_covered(std::uint64_t local, const Set& messages) const {
        const std::vector<Seen>& all = seen_.at(local);
        return std::none_of(all.begin(), all.end(),
                            [&](const Seen& s) { return s.messages == messages; });
    }
    std::uint64_t size() const { return size_; }

 private:
    struct Seen {
        Set messages;
        std::uint64_t bits;  // One for each message: they tell most sets that don't include it.
    };
    static bool covers(const Seen& a, const Seen& b) {
        return (b.bits & ~a.bits) == 0 && std::includes(a.messages.begin(), a.messages.end(),
                                                        b.messages.begin(), b.messages.end());
    }
    static std::uint64_t bits_of(const Set& messages) {
        std::uint64_t bits = 0;
        for (std::uint32_t message : messages) bits |= std::uint64_t{1} << (message % 64);
        return bits;
    }

    std::unordered_map<std::uint64_t, std::vector<Seen>> seen_;
    std::uint64_t size_ = 0;
};

}  // namespace little_raft::testing::detail
