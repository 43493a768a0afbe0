// The front of this folder: commands and reads, from the loop to the leader.
#ifndef LITTLE_RAFT_NODE_CALLS_HPP
#define LITTLE_RAFT_NODE_CALLS_HPP

#include "../engine_context.hpp"
#include "member_types.hpp"

namespace little_raft::node::detail {

/// The bound of the inbox, and of the reads that wait. It leaves room for all that Proposer takes.
inline std::size_t call_bytes_max(const NodeOptions& options) {
    return std::min(options.waiting_bytes_max, SIZE_MAX - command_bytes_max) + command_bytes_max;
}

template <Environment Env>
class Calls {
 public:
    /// Context and proposer outlive this.
    Calls(const EngineContext<Env>& context, Proposer& proposer)
        : context_(context), proposer_(proposer) {
        proposer_.screen_commands(gate_);
        if (has_database_) proposer_.look_up_gone_answers(answer_exchange_);
    }

    bool is_idle() const {
        return proposer_.is_idle() && !proposer_.has_kept_answers() && !machine_.has_reads();
    }
    /// While it is idle.
    Time next_deadline() const {
        return std::min(machine_.first_watch_deadline(), answer_exchange_.next_deadline());
    }
    /// Since the start.
    std::uint64_t commands_taken() const { return commands_taken_; }

    void add_command(PendingCommand& command, std::string_view bytes, Time now) {
        ++commands_taken_;
        proposer_.add(std::move(command), bytes, now);
    }

    void add_read(Call&& call, Time now) {
        if (machine_.read_count() * call.size() > call_bytes_max(context_.options))
            return refuse(call, "too many reads wait");
        if (!machine_.reads().admits(call.deadline, now)) return refuse(call, overloaded);
        machine_.add_read(std::move(call));
    }

    /// For a call that comes on top of too much work.
    void refuse(Call& call, const char* why) {
        ++refusals_;
        call.fail(NodeError::not_done, std::string("not done: ") + why);
    }
    /// The calls that were refused for their load, since the start.
    std::uint64_t refusals() const {
        return refusals_ + proposer_.refusals() + machine_.refused_watches();
    }
    /// For how long a new command or read would wait behind others, whichever is longer.
    Duration expected_wait() const {
        return std::max(proposer_.expected_wait(), machine_.reads().expected_wait());
    }

    /// Sends what waits, if the leader can be reached. True: there is news for this replica.
    bool ask_leader(Time now) {
        if (!status_.leader) return false;
        const ReplicaId leader = *status_.leader;
        bool news = machine_.ask_for_reads();
        if (leader != status_.id && !context_.view.is_connected(leader)) return news;
        const std::pair way(status_.term, context_.counters.connects);
        if (way.first != way_.first) proposer_.on_new_leader();
        if (std::exchange(way_, way) != way) {
            proposer_.propose_at_once();
            member_types_.advance();
        }
        while (auto proposal = proposer_.next(now)) {
            propose(std::move(*proposal));
            news |= leader == status_.id;
        }
        return news;
    }

    /// Precondition: a leader is known.
    void propose(Proposal proposal) {
        if (status_.leader == status_.id) return take_proposal(status_.id, std::move(proposal));
        context_.send(*status_.leader, std::move(proposal));
    }

    void on_member_message(ReplicaId from, PeerMessage& message) {
        if (auto* proposal = std::get_if<Proposal>(&message))
            take_proposal(from, std::move(*proposal));
        if (const auto* request = std::get_if<AnswerRequest>(&message))
            context_.send(from, answer_exchange_.reply_to(*request));
        if (auto* reply = std::get_if<AnswerReply>(&message))
            answer_exchange_.on(from, std::move(*reply));
    }
    void on(ReplicaId from, ShapeNotice notice) { member_types_.on(from, std::move(notice)); }

    /// Called now and then, and after each change of the ClusterState.
    void follow_members() { member_types_.advance(); }

    /// Called after each poll.
    void look_up_answers(Time now) {
        if (has_database_ &&
            answer_exchange_.advance(now, context_.view, context_.counters.connects))
            proposer_.on_answers_looked_up();
    }

    /// Ends the calls whose deadline is `now` or earlier.
    void expire(Time now, const std::string& why) {
        proposer_.expire(now, why);
        machine_.expire_reads(now, why);
        machine_.expire_watches(now, now == never ? why : "the condition has not held in time");
    }

 private:
    /// The entry of a verify() must not take the place of its sender's batches.
    void take_proposal(ReplicaId from, Proposal proposal) {
        const bool verifies = proposal.holds<VerifyState>();
        machine_.propose(verifies ? ReplicaId{} : from, std::move(proposal));
    }

    const EngineContext<Env>& context_;
    const Status& status_ = context_.status;
    BasicMachine<Env>& machine_ = context_.machine;
    Proposer& proposer_;
    const bool has_database_ = machine_.state().service().database.has_value();
    AnswerExchange answer_exchange_{machine_.state().runner().keys, status_.id,
                                    context_.options.election_timeout, context_.send};
    CommandGate gate_{machine_.state().runner().keys};
    MemberTypes<Env> member_types_{context_, gate_};
    std::pair<Term, std::uint64_t> way_;  // To the leader: its term, and the count of connects.
    std::uint64_t commands_taken_ = 0, refusals_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CALLS_HPP
