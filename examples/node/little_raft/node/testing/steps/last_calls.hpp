// During faults any call may fail, so a feature that never works would break no law. These calls
// must therefore succeed once the cluster has come to rest.
#ifndef LITTLE_RAFT_NODE_LAST_CALLS_HPP
#define LITTLE_RAFT_NODE_LAST_CALLS_HPP

#include "divergence_steps.hpp"
#include "mixed_calls.hpp"

namespace little_raft::node::detail::simulation {

/// It runs in the simulation's thread, between events. It must come last in a run, because it makes
/// one replica diverge and kills all other replicas.
class LastCalls : RequiredCalls {
 public:
    /// `members` are the healthy members, which must have the latest cluster version.
    LastCalls(SimulatedCluster& cluster, std::vector<Computer*> members)
        : RequiredCalls(cluster, std::move(members)) {}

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
        retry_kept_keys(chosen_);
        for (int count = 0; count < 3; ++count) submit_with_any_options(world_.random.next());
        require_small_logs();
        verify("verify finds equal states", &NodeVerification::same, members_.size());
        if (members_.size() > 1 && chosen_.run()) DivergenceSteps(*this).run();
        for (Computer* other : cluster_.active())
            if (other != &correct_) other->crash(false, indefinitely);
        require_success("a local read needs no majority", [this](const auto& on_end) {
            clients_.read_local(correct_, timeout, on_end);
        });
    }

 private:
    const Computer& find_leader() const {
        const std::optional<ReplicaId> leader = chosen_.status().raft.leader;
        return leader ? cluster_.computers[leader->value - 1] : chosen_;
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
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_LAST_CALLS_HPP
