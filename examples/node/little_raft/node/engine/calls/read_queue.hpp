// The reads of a Node. All that wait together are one read to the replica.
#ifndef LITTLE_RAFT_NODE_READ_QUEUE_HPP
#define LITTLE_RAFT_NODE_READ_QUEUE_HPP

#include "../../api/request.hpp"

namespace little_raft::node::detail {

class ReadQueue {
 public:
    std::size_t size() const { return waiting_.size() + in_round_.size() + local_.size(); }
    void add(Call call) {
        (call.kind == Call::read_local ? local_ : waiting_).push_back(std::move(call));
    }

    /// These need no round.
    void serve_local() {
        for (Call& call : std::exchange(local_, {})) call.succeed();
    }

    /// Called while a leader is known. True: the replica has a new round to take.
    bool maybe_begin_round() {
        if (round_ != Round::none || (waiting_.empty() && in_round_.empty())) return false;
        for (Call& call : std::exchange(waiting_, {})) in_round_.push_back(std::move(call));
        round_ = Round::wanted;
        return true;
    }
    /// True once for each round.
    bool take_round() {
        if (round_ != Round::wanted) return false;
        round_ = Round::under_way;
        return true;
    }
    /// `keep_watching(call)` takes those whose condition does not hold.
    void serve_round(const auto& keep_watching) {
        round_ = Round::none;
        for (Call& call : std::exchange(in_round_, {}))
            call.holds() ? call.succeed() : keep_watching(std::move(call));
    }
    /// Its reads go into the next one.
    void abandon_round() { round_ = Round::none; }

    void expire(Time now, const std::string& why) {
        for (auto* calls : {&in_round_, &waiting_, &local_}) {
            fail_overdue(*calls, now, NodeError::not_done, "not done: " + why);
            std::erase_if(*calls, std::mem_fn(&Call::has_ended));
        }
    }

 private:
    enum class Round { none, wanted, under_way };

    // Safety: a read joins no round that began before it came.
    std::vector<Call> waiting_, in_round_;
    std::vector<Call> local_;
    Round round_ = Round::none;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_READ_QUEUE_HPP
