// A running digest of what this process has answered to the latest entries. It is not replicated:
// replicas compare theirs to find out whether they differ.
#ifndef LITTLE_RAFT_NODE_ANSWER_HISTORY_HPP
#define LITTLE_RAFT_NODE_ANSWER_HISTORY_HPP

#include <algorithm>
#include <deque>

#include "little_raft.hpp"

namespace little_raft::node::detail {

class AnswerHistory {
 public:
    static constexpr std::size_t entries_max = std::size_t{1} << 16;

    /// An entry with commands was applied.
    void add(Index index, std::uint64_t digest) {
        if (marks_.empty()) marks_.push_back({index - 1, 0});
        marks_.push_back({index, marks_.back().sum + digest});
        if (marks_.size() > entries_max) marks_.pop_front();
    }
    /// Entries were passed over, so nothing is known of their answers.
    void clear() { marks_.clear(); }

    /// It knows the entries after begin(), and end() is the last with commands. 0 if there are
    /// none.
    Index begin() const { return marks_.empty() ? Index{} : marks_.front().index; }
    Index end() const { return marks_.empty() ? Index{} : marks_.back().index; }

    /// Of the entries after `after`, up to `last`. Only for entries that were applied.
    std::optional<std::uint64_t> digest_of(Index after, Index last) const {
        if (marks_.empty() || after < begin() || last <= after) return std::nullopt;
        return sum_at(last) - sum_at(after);
    }

 private:
    struct Mark {
        Index index;
        std::uint64_t sum;  // Of all digests up to there.
    };

    std::uint64_t sum_at(Index index) const {
        const auto later =
            std::upper_bound(marks_.begin(), marks_.end(), index,
                             [](Index at, const Mark& mark) { return at < mark.index; });
        return std::prev(later)->sum;
    }

    std::deque<Mark> marks_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ANSWER_HISTORY_HPP
