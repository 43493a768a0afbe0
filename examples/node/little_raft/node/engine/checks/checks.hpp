// Raft keeps the logs equal, but a machine that is not deterministic still makes the states differ.
// This class owns all comparisons with other members: of answers continually, and of states on
// request. A difference raises an alarm, and never changes the state. It runs on the loop.
#ifndef LITTLE_RAFT_NODE_CHECKS_HPP
#define LITTLE_RAFT_NODE_CHECKS_HPP

#include "../engine_context.hpp"
#include "comparison_gaps.hpp"
#include "divergence_file.hpp"
#include "verifications.hpp"

namespace little_raft::node::detail {

template <Environment Env>
class Checks {
 public:
    /// The context outlives this. Throws DiskError if the stored alarms cannot be read.
    Checks(const EngineContext<Env>& context, const std::string& directory,
           std::function<void(Proposal)> propose)
        : view_(context.view),
          state_(context.keeper.state()),
          divergences_(context.status.id, context.log),
          file_(directory, divergences_, context.log),
          gaps_(context.status.id, state_.service(), state_.runner().shared_answers, context.log),
          answers_(state_.runner().history, state_.runner().shared_answers, state_.service(),
                   context.status, divergences_, context.send),
          verifications_(
              context.keeper, context.status, divergences_,
              repeat_verify_after.for_options(context.options),
              {.propose = std::move(propose), .send = context.send, .send_missed = context.send}) {}

    const std::vector<NodeDivergence>& divergences() const { return divergences_.all(); }
    const std::vector<NodeComparisonGap>& gaps() const { return gaps_.all(); }
    Verifications<Env>& verifications() { return verifications_; }
    /// False while an alarm is yet to be stored.
    bool is_idle() const { return file_.is_idle(); }

    void on_member_message(ReplicaId from, const PeerMessage& message) {
        if (const auto* report = std::get_if<AnswerReport>(&message)) answers_.on(from, *report);
        if (const auto* report = std::get_if<StateReport>(&message))
            verifications_.on(from, *report);
    }

    void advance(Time now) {
        answers_.advance(now, view_);
        gaps_.advance(view_);
        verifications_.advance(now, view_);
        divergences_.forget_if([this](ReplicaId id) { return !view_.members().contains(id); });
        file_.advance(now);
    }

 private:
    static constexpr ScaledWait repeat_verify_after{.election_timeouts = 2};

    const ClusterView<Address>& view_;
    ReplicatedState& state_;
    Divergences divergences_;
    DivergenceFile<typename Env::Disk> file_;
    ComparisonGaps gaps_;
    AnswerComparison answers_;
    Verifications<Env> verifications_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CHECKS_HPP
