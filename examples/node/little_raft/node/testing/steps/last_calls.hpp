// During faults any call may fail, so a feature that never works would break no law. These calls
// must therefore succeed once the cluster has come to rest.
#ifndef LITTLE_RAFT_NODE_LAST_CALLS_HPP
#define LITTLE_RAFT_NODE_LAST_CALLS_HPP

#include "mixed_calls.hpp"

namespace little_raft::node::detail::simulation {

/// It runs in the simulation's thread, between events. It must come last in a run, because it makes
/// one replica diverge and kills all other replicas.
class LastCalls {
 public:
    /// `members` are the healthy members, which must have the latest cluster version.
    LastCalls(SimulatedCluster& cluster, std::vector<Computer*> members)
        : cluster_(cluster), members_(std::move(members)) {}

    void run() {
        require_success("a watch completes when its condition holds", [this](const auto& on_end) {
            clients_.watch(chosen_, world_.ledger.applied() + 1, timeout, on_end);
            world_.scheduler.after(30ms, [&cluster = cluster_, &at = chosen_] {
                cluster.clients.submit(at, cluster.world.draw_command(), timeout);
            });
        });
        require_success("commands submitted by leader work succeed", [this](const auto& on_end) {
            const Computer& leader = find_leader();
            if (!leader.run() || !leader.run()->machine.leadership()) return on_end(false);
            clients_.submit(chosen_, world_.draw_command(), timeout, on_end,
                            {{}, leader.run()->machine.leadership()});
        });
        retry_kept_keys();
        for (int count = 0; count < 3; ++count) submit_with_any_options(world_.random.next());
        require_small_logs();
        verify("verify finds equal states", &NodeVerification::same, members_.size());
        if (members_.size() > 1 && chosen_.run()) diverge();
        for (Computer* other : cluster_.active())
            if (other != &correct_) other->crash(false, indefinitely);
        require_success("a local read needs no majority", [this](const auto& on_end) {
            clients_.read_local(correct_, timeout, on_end);
        });
    }

 private:
    /// A connection may still be silent.
    static constexpr Duration timeout = 2s, attempts_time = 60s;

    const Computer& find_leader() const {
        const std::optional<ReplicaId> leader = chosen_.status().raft.leader;
        return leader ? cluster_.computers[leader->value - 1] : chosen_;
    }

    /// `attempt(on_end)` is repeated until it succeeds.
    void require_success(const char* law, const auto& attempt) {
        enum State { due, under_way, succeeded };
        const auto state = std::make_shared<State>(due);
        const Clients::OnEnd on_end = [state](bool is_well) { *state = is_well ? succeeded : due; };
        auto has_succeeded = [&] {
            if (*state == due) {
                *state = under_way;
                attempt(on_end);
            }
            return *state == succeeded;
        };
        world_.verdict.require(cluster_.run_until(has_succeeded, attempts_time), law, [this] {
            return fmt::format("this did not happen within a minute on replica {}",
                               chosen_.id.value);
        });
    }

    /// The replica that is asked may have to get the answer from another member.
    void retry_kept_keys() {
        std::set<KeyAndSequence> keys;
        for (const Computer* member : members_)
            keys.merge(world_.ledger.keys_kept_on(member->volume));
        for (const KeyAndSequence& key : keys)
            require_success(Ledger::first_answer_law, [&](const auto& on_end) {
                clients_.submit(chosen_, world_.draw_command(), timeout, on_end,
                                {.key = key.first,
                                 .sequence = key.second,
                                 .command_digest = world_.ledger.last_digest_of(key)});
            });
    }

    /// RefusalLaws and the Ledger judge the outcome.
    void submit_with_any_options(std::uint64_t seed) {
        require_success("a command completes whatever its options are", [&](const auto& on_end) {
            if (!chosen_.run()) return on_end(false);
            MixedCall(cluster_, chosen_, seed).submit(timeout, [on_end](const NodeError* error) {
                on_end(!error || error->is_answer_gone() ||
                       RefusalLaws::reason_of(*error) != RefusalLaws::Refusal::other);
            });
        });
    }

    /// The log may also take as much as the last snapshot, unless that is a checkpoint.
    bool has_small_log(const Computer& member) const {
        std::uint64_t bytes_max = world_.setup.log_bytes_max;
        const auto snapshot = member.volume.find(std::string(Computer::directory) + "/snapshot");
        if (snapshot && world_.setup.storage != StateStorage::database)
            bytes_max = std::max<std::uint64_t>(bytes_max, snapshot->visible.size());
        return member.status().raft.log_bytes_since_snapshot <= bytes_max;
    }
    void require_small_logs() {
        for (const Computer* member : members_)
            world_.verdict.require(
                cluster_.run_until([&] { return has_small_log(*member); }, attempts_time),
                "log_bytes_max causes a snapshot",
                [&] { return fmt::format("violated on replica {}", member->id.value); });
    }

    void verify(const char* law, std::vector<ReplicaId> NodeVerification::*list,
                std::size_t count) {
        require_success(law, [=, this](const auto& on_end) {
            clients_.verify(chosen_, timeout, [=](const NodeVerification* result) {
                on_end(result && (result->*list).size() >= count);
            });
        });
    }

    bool has_alarm(const Computer& at, const Computer& other, std::uint64_t last_alike) const {
        const std::vector<NodeDivergence> all = at.status().divergences;
        return std::any_of(all.begin(), all.end(), [&](const NodeDivergence& one) {
            return one.other == other.id && !one.of_state && one.last_command > last_alike;
        });
    }

    /// Falsifies one replica's digests of answers and then of the state. The node must notice both.
    void diverge() {
        world_.add_to_story(fmt::format("replica {} diverges", chosen_.id.value));
        world_.diverged = chosen_.id;
        chosen_.run()->machine.answers_diverge = true;
        const std::uint64_t last_alike =
            chosen_.status().raft.last_applied.value * numbers_per_entry;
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
        if (can_be_outvoted()) require_fence();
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

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    Clients& clients_ = cluster_.clients;
    std::vector<Computer*> members_;
    Computer& chosen_ = *members_[world_.random.index(members_.size())];
    /// It is another member than `chosen_`, unless there is only one.
    Computer& correct_ = *(members_.front() == &chosen_ ? members_.back() : members_.front());
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_LAST_CALLS_HPP
