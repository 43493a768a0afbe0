// One replica diverges, is outvoted, and is cleared again.
#ifndef LITTLE_RAFT_NODE_DIVERGENCE_STEPS_HPP
#define LITTLE_RAFT_NODE_DIVERGENCE_STEPS_HPP

#include "required_calls.hpp"

namespace little_raft::node::detail::simulation {

/// It runs in the simulation's thread, between events, and needs at least two members.
class DivergenceSteps : RequiredCalls {
 public:
    explicit DivergenceSteps(const RequiredCalls& calls) : RequiredCalls(calls) {}

    /// Falsifies one replica's answers and then the digest of its state. The node must notice both.
    void run() {
        world_.add_to_story(fmt::format("replica {} diverges", chosen_.id.value));
        world_.diverged = chosen_.id;
        chosen_.run()->machine.answers_diverge = true;
        const std::uint64_t last_alike =
            chosen_.status().raft.last_applied.value * numbers_per_entry;
        store_wrong_results();
        require_success("diverging results raise an alarm", [&](const auto& on_end) {
            clients_.submit(chosen_, world_.draw_command(), timeout);
            const std::vector<Computer*> all = cluster_.active();
            on_end(std::any_of(all.begin(), all.end(), [&](const Computer* other) {
                return has_alarm(chosen_, *other, last_alike) &&
                       has_alarm(*other, chosen_, last_alike);
            }));
        });
        if (can_be_outvoted() && compares_all_answers()) require_fence();
        if (!chosen_.run()) return;
        chosen_.run()->machine.state_diverges = true;
        verify("verify finds different states", &NodeVerification::different, members_.size() - 1);
        ++world_.reached["a divergence"];
        if (!can_be_outvoted()) return;
        require_fence();
        if (chosen_.run() && world_.random.one_in(2)) repair();
    }

 private:
    /// It is long enough for two reports of answers, and a ballot on them.
    static constexpr Duration comparison_time = 1500ms;

    /// Fills both tables for retries. The commands may be refused, because a table is full.
    void store_wrong_results() {
        for (const std::uint64_t sequence : {0U, 1U})
            clients_.submit(correct_, world_.draw_command(), timeout, {},
                            {.key = "diverged", .sequence = sequence});
    }

    bool has_alarm(const Computer& at, const Computer& other, std::uint64_t last_alike) const {
        const std::vector<NodeDivergence> all = at.status().divergences;
        return std::any_of(all.begin(), all.end(), [&](const NodeDivergence& one) {
            return one.other == other.id && !one.of_state && one.last_command > last_alike;
        });
    }

    /// Whether at least two other members run, and have a majority of the votes.
    bool can_be_outvoted() const {
        std::ptrdiff_t surplus = 0;
        for (const Member& member : chosen_.status().membership.members) {
            const bool agrees = std::any_of(members_.begin(), members_.end(), [&](Computer* one) {
                return one != &chosen_ && one->id == member.id;
            });
            if (!member.learner) surplus += agrees ? 1 : -1;
        }
        return members_.size() > 2 && surplus > 0;
    }

    bool compares_all_answers() const {
        const std::vector<NodeComparisonGap> gaps = chosen_.status().comparison_gaps;
        return std::all_of(gaps.begin(), gaps.end(), std::mem_fn(&NodeComparisonGap::of_state));
    }

    /// The replica that differs must stop serving and leading, while the others go on.
    void require_fence() {
        require_success("a replica that differs from a majority is outvoted", [this](auto on_end) {
            clients_.submit(correct_, world_.draw_command(), timeout, [this, on_end](bool is_done) {
                on_end(is_done && chosen_.status().is_outvoted);
            });
        });
        const Clients::OnEnd must_fail = [&verdict = world_.verdict,
                                          id = chosen_.id](bool is_done) {
            verdict.require(!is_done, "an outvoted replica serves nothing",
                            [id] { return fmt::format("violated on replica {}", id.value); });
        };
        clients_.submit(chosen_, world_.draw_command(), timeout, must_fail);
        clients_.read(chosen_, timeout, must_fail);
        clients_.read_local(chosen_, timeout, must_fail);
        clients_.watch(chosen_, 0, timeout, must_fail);
        clients_.backup(chosen_, timeout, must_fail);
        require_success("an outvoted replica leaves the leadership to another", [this](
                                                                                    auto on_end) {
            clients_.submit(correct_, world_.draw_command(), timeout, [this, on_end](bool is_done) {
                on_end(is_done && chosen_.status().raft.role != Role::leader);
            });
        });
        ++world_.reached["an outvoted replica"];
    }

    /// Takes the cause away, and lets verify clear the replica. From then on, the laws allow
    /// neither a wrong result nor another verdict, whoever leads and whichever snapshot is loaded.
    void repair() {
        world_.add_to_story(fmt::format("replica {} is repaired", chosen_.id.value));
        world_.ledger.on_results_discarded(chosen_.volume);
        if (world_.random.one_in(2))
            require_success("an outvoted replica saves snapshots", [this](const auto& on_end) {
                clients_.snapshot(chosen_, timeout, on_end);
            });
        chosen_.run()->machine.answers_diverge = chosen_.run()->machine.state_diverges = false;
        if (world_.random.one_in(2)) restart();
        require_success("verify clears a replica with the majority's state", [this](auto on_end) {
            if (!chosen_.run()) return on_end(false);
            clients_.verify(chosen_, timeout,
                            [this, on_end](auto) { on_end(!chosen_.status().is_outvoted); });
        });
        world_.is_cleared = true;
        ++world_.reached["a cleared replica"];
        retry_kept_keys(chosen_);
        for (int count = 0; count < 2; ++count) change_leader();
        restart();
        retry_kept_keys(chosen_);
    }

    void restart() {
        chosen_.crash(false, {});
        require_success("a killed replica starts again",
                        [this](const auto& on_end) { on_end(chosen_.run() != nullptr); });
    }

    /// The transfer may be refused, for example because its target is a learner.
    void change_leader() {
        Computer& next = *members_[world_.random.index(members_.size())];
        const Term term = next.status().raft.term;
        clients_.administer(next, Call::transfer, {next.id, next.address}, timeout);
        require_success("a cleared replica serves", [this](const auto& on_end) {
            if (!chosen_.run()) return on_end(false);
            clients_.submit(chosen_, world_.draw_command(), timeout, on_end);
        });
        cluster_.run_for(comparison_time);
        if (next.status().raft.term > term) ++world_.reached["a new leader of a cleared replica"];
    }
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_DIVERGENCE_STEPS_HPP
