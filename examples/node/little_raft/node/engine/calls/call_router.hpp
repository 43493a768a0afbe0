// What calls need from the other members: the way to the leader, the members' types and lags, and
// answers that this replica lacks.
#ifndef LITTLE_RAFT_NODE_CALL_ROUTER_HPP
#define LITTLE_RAFT_NODE_CALL_ROUTER_HPP

#include "apply_lags.hpp"
#include "calls.hpp"
#include "member_types.hpp"

namespace little_raft::node::detail {

/// Any replica takes commands, but only the leader can append them. Proposals travel as notes,
/// which may be lost. So after a new term or a new connection, the Proposer repeats its batches,
/// and the session filters the duplicates. This runs on the loop.
template <Environment Env>
class CallRouter {
 public:
    /// Context and calls outlive this.
    CallRouter(const EngineContext<Env>& context, Calls<Env>& calls)
        : context_(context), calls_(calls) {
        proposer_.screen_commands(gate_);
        proposer_.look_up_gone_answers(answer_exchange_);
    }

    /// Returns when the loop must wake even though no command or read waits.
    Time next_deadline() const {
        return std::min(calls_.first_watch_deadline(), answer_exchange_.next_deadline());
    }

    /// Sends what waits, if the leader can be reached. Returns true if the local Replica has got a
    /// read or a proposal, and needs another poll.
    bool ask_leader(Time now) {
        if (!status_.leader) return false;
        const ReplicaId leader = *status_.leader;
        bool news = calls_.reads().maybe_begin_round();
        if (leader != status_.id && !context_.view.is_connected(leader)) return news;
        const std::pair route(status_.term, context_.counters.connects);
        if (route.first != leader_route_.first) proposer_.on_new_leader(now);
        if (std::exchange(leader_route_, route) != route) {
            proposer_.propose_at_once();
            member_types_.advance();
        }
        while (auto proposal = proposer_.next(now)) {
            propose(std::move(*proposal));
            news |= leader == status_.id;
        }
        return news;
    }

    void propose(Proposal proposal) {
        LITTLE_RAFT_ASSERT(status_.leader, "a proposal has a leader to go to");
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
        if (const auto* report = std::get_if<LagReport>(&message))
            lags_.on(from, *report, Env::now());
    }
    void on(ReplicaId from, ShapeNotice notice) { member_types_.on(from, std::move(notice)); }

    /// Called now and then, and after each change of the ClusterState.
    void follow_members() { member_types_.advance(); }

    /// This and look_up_answers() are called after each poll.
    void follow_lags(Time now) {
        const ApplyPace& pace = proposer_.pace();
        if (const auto report = lags_.advance(now, pace.worked(), pace.cost()))
            context_.send_to_other_members(*report);
        if (Env::tuning().controls_overload)
            proposer_.set_lags(lags_.own(), lags_.of_majority(now),
                               status_.last_applied == status_.commit_index);
    }
    void look_up_answers(Time now) {
        if (answer_exchange_.advance(now, context_.view, context_.counters.connects))
            proposer_.on_answers_looked_up();
    }

 private:
    /// The entry of a verify() must not take the place of its sender's batches.
    void take_proposal(ReplicaId from, Proposal proposal) {
        const bool verifies = proposal.holds<VerifyState>();
        calls_.proposals().add(verifies ? ReplicaId{} : from, std::move(proposal));
    }

    const EngineContext<Env>& context_;
    const Status& status_ = context_.status;
    Calls<Env>& calls_;
    Proposer& proposer_ = calls_.proposer();
    ReplicatedState& state_ = context_.keeper.state();
    AnswerExchange answer_exchange_{state_.runner().tables, status_.id,
                                    context_.options.election_timeout, context_.send};
    ApplyLags lags_{status_, context_.options.election_timeout};
    CommandGate gate_{state_.runner().tables};
    MemberTypes<Env> member_types_{context_, gate_};
    // The term and the count of connects when ask_leader() last reached a leader.
    std::pair<Term, std::uint64_t> leader_route_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CALL_ROUTER_HPP
