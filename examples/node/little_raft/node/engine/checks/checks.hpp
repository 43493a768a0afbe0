// Raft keeps the logs equal, but a machine that is not deterministic still makes the states differ.
// This class owns all comparisons with other members: of answers continually, and of states on
// request. A difference raises an alarm, and never changes the state. If a majority agrees against
// this replica, the directory records that; see Outvoted. It runs on the loop.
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
    /// Context and storage outlive this. Throws DiskError if the stored alarms cannot be read.
    Checks(const EngineContext<Env>& context, ReplicaFile<typename Env::Disk>& storage,
           std::function<void(Proposal)> propose)
        : context_(context),
          storage_(storage),
          view_(context.view),
          state_(context.keeper.state()),
          divergences_(context.status.id, context.log),
          file_(storage.directory(), divergences_, context.log),
          gaps_(context.status.id, state_.service(), state_.runner().shared_answers, context.log),
          answers_(state_.runner().history, state_.runner().shared_answers, state_.service(),
                   context.status, divergences_, std::bind_front(&Checks::send, this)),
          verifications_(context.keeper, context.status, divergences_,
                         repeat_verify_after.for_options(context.options),
                         {.propose = std::move(propose),
                          .send = std::bind_front(&Checks::send, this),
                          .send_missed = context.send}),
          ballots_(context.status.id, storage.outvoted(), std::bind_front(&Checks::send, this)) {
        answers_.on_compared = verifications_.on_compared =
            std::bind_front(&Ballots::on, &ballots_);
        if (storage.outvoted()) log_verdict();
    }
    Checks(const Checks&) = delete;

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

    /// Returns whether this replica has just been outvoted or cleared.
    bool advance(Time now) {
        answers_.advance(now, view_);
        gaps_.advance(view_);
        verifications_.advance(now, view_);
        divergences_.forget_if([this](ReplicaId id) { return !view_.members().contains(id); });
        file_.advance(now);
        return advance_verdict(now);
    }

 private:
    static constexpr ScaledWait repeat_verify_after{.election_timeouts = 2};

    void send(ReplicaId to, PeerMessage message) const {
        const bool is_outvoted = storage_.outvoted().has_value();
        if (auto* report = std::get_if<AnswerReport>(&message)) report->is_outvoted = is_outvoted;
        if (auto* report = std::get_if<StateReport>(&message)) report->is_outvoted = is_outvoted;
        context_.send(to, message);
    }

    bool advance_verdict(Time now) {
        const std::optional<Outvoted>& verdict = ballots_.verdict();
        if (verdict && !verdict->scope.of_state)
            if (const auto digest = answers_.digest_of(verdict->scope)) ballots_.on_replay(*digest);
        ballots_.advance(now, view_);
        if (verdict == storage_.outvoted()) return false;
        storage_.save_outvoted(verdict);
        log_verdict();
        return true;
    }

    void log_verdict() const {
        const std::optional<Outvoted>& verdict = storage_.outvoted();
        if (!verdict)
            return context_.log.info("this replica agrees with a majority, and is serving again");
        context_.log.critical(
            "this replica is refusing calls, because it has diverged from a majority: its {} entry "
            "{}. Replace it, or roll its binary back. It serves again if it replays those entries "
            "with the majority's results, or if verify on this replica finds the majority's state",
            verdict->scope.of_state ? "state differs at" : "results differ up to",
            verdict->scope.last.value);
    }

    const EngineContext<Env>& context_;
    ReplicaFile<typename Env::Disk>& storage_;
    const ClusterView<Address>& view_;
    ReplicatedState& state_;
    Divergences divergences_;
    DivergenceFile<typename Env::Disk> file_;
    ComparisonGaps gaps_;
    AnswerComparison answers_;
    Verifications<Env> verifications_;
    Ballots ballots_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CHECKS_HPP
