// A further AnswerHistory for each other type of answers among the members. It covers what that
// type shares with this program's type, and begins when this replica learns of the type.
#ifndef LITTLE_RAFT_NODE_SHARED_ANSWERS_HPP
#define LITTLE_RAFT_NODE_SHARED_ANSWERS_HPP

#include "../../api/service.hpp"
#include "../../codec/shared_digest.hpp"
#include "answer_history.hpp"

namespace little_raft::node::detail {

class SharedAnswers {
 public:
    /// The shape outlives this.
    explicit SharedAnswers(const MachineShape& own) : own_(own) {}

    const MachineShape& own() const { return own_; }
    /// Null if the member has this program's shape, or an unknown shape.
    const MachineShape* shape_of(ReplicaId id) const {
        const auto found = members_.find(id);
        return found == members_.end() || found->second.answer_id == 0 ? nullptr : &found->second;
    }
    void set_members(std::map<ReplicaId, MachineShape> members) {
        members_ = std::move(members);
        std::map<std::uint64_t, Pair> earlier = std::exchange(pairs_, {});
        for (const auto& [id, shape] : members_) {
            if (shape.answer_id == own_.answer_id ||
                !SharedDigest::exists(own_.answer, shape.answer))
                continue;
            const std::uint64_t type = pair_with(shape);
            pairs_.insert(earlier.extract(type));
            pairs_.try_emplace(type, Pair{shape.answer});
        }
    }

    /// Stands for the two types, on both replicas. 0: there is no history for that member.
    std::uint64_t type_with(ReplicaId id) const {
        const MachineShape* shape = shape_of(id);
        return shape && pairs_.contains(pair_with(*shape)) ? pair_with(*shape) : 0;
    }
    /// Null if there is none.
    const AnswerHistory* history_of(std::uint64_t type) const {
        const auto found = pairs_.find(type);
        return found == pairs_.end() ? nullptr : &found->second.history;
    }

    // ----- As entries are applied ----------------------------------------------------------------

    bool empty() const { return pairs_.empty(); }
    void begin_entry(Index index) {
        for (auto& [type, pair] : pairs_) pair.entry = Digest().add_number(index.value);
    }
    /// The text of an exception may differ, so it counts only that there was one.
    void add(const Answer& answer) {
        for (auto& [type, pair] : pairs_)
            if (pair.entry)
                pair.entry->add_number(
                    answer.threw ? UINT64_MAX
                                 : SharedDigest::of(answer.bytes, own_.answer, pair.other));
    }
    void end_entry(Index index) {
        for (auto& [type, pair] : pairs_)
            if (pair.entry) pair.history.add(index, pair.entry->value());
    }
    /// See AnswerHistory::clear.
    void clear() {
        for (auto& [type, pair] : pairs_) pair.history.clear();
    }

 private:
    struct Pair {
        DescribedType other;
        AnswerHistory history = {};
        std::optional<Digest> entry = {};  // Empty during the entry in which the type became known.
    };

    std::uint64_t pair_with(const MachineShape& other) const {
        const auto [lower, higher] = std::minmax(own_.answer_id, other.answer_id);
        return Digest().add_number(lower).add_number(higher).value() | 1;
    }

    const MachineShape& own_;
    std::map<ReplicaId, MachineShape> members_;
    std::map<std::uint64_t, Pair> pairs_;  // By type_with().
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SHARED_ANSWERS_HPP
