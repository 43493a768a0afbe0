// Commands, reads and watches whose options are all drawn independently of each other.
#ifndef LITTLE_RAFT_NODE_MIXED_CALLS_HPP
#define LITTLE_RAFT_NODE_MIXED_CALLS_HPP

#include "../world/simulated_cluster.hpp"

namespace little_raft::node::detail::simulation {

/// Draws and makes one call, in the simulation's thread. So options meet in combinations that no
/// other step has.
class MixedCall {
 public:
    MixedCall(SimulatedCluster& cluster, Computer& at, std::uint64_t seed)
        : cluster_(cluster), at_(at), random_(seed) {}

    void make() {
        Clients& clients = cluster_.clients;
        if (!random_.one_in(4)) return submit(draw_timeout());
        const Duration timeout = draw_timeout();
        if (random_.one_in(4)) return clients.read(at_, timeout);
        if (random_.one_in(3)) return clients.read_local(at_, timeout);
        const auto more = draw_one_of<std::size_t>(random_, {0, 1, 5, 1'000'000});
        clients.watch(at_, world_.ledger.applied() + more, timeout);
    }

    /// Does nothing unless a replica runs.
    void submit(
        Duration its_timeout, const Clients::OnError& on_end = [](auto) {}) {
        if (!at_.run()) return;
        // A new option stops the compilation here. Draw it, and give it laws in the Ledger and in
        // RefusalLaws. Node turns only_while_leading into in_term, and fingerprint into a part of
        // the digest that Clients draws, so the loop sees neither.
        auto [key, in_term, timeout, needs_version, frees_room, sequence, only_while_leading,
              fingerprint] = NodeSubmitOptions();
        if (random_.one_in(2)) key = draw_key();
        if (random_.one_in(2)) in_term = draw_term();
        if (random_.one_in(2))
            needs_version = 1 + random_.below(release() ? release()->version : 1);
        timeout = its_timeout;
        frees_room = key.empty();
        if (!key.empty() && random_.one_in(3))
            sequence = cluster_.clients.draw_sequence(key, random_);
        Conditions conditions{key, in_term, needs_version, sequence};
        if (!key.empty())
            conditions.command_digest = Clients::draw_digest(world_.ledger.submitted());
        if (!release() || !release()->has_new_types || !random_.one_in(8))
            return cluster_.clients.submit_only(at_, draw_command(), *timeout, on_end, conditions,
                                                frees_room);
        // The node does not check the types of a retry, so only novelties may share these keys.
        if (!key.empty()) conditions.key.front() = 'n';
        cluster_.clients.submit_novelty(at_, draw_novelty(random_), *timeout, on_end, conditions);
    }

 private:
    /// Null without a rollout.
    const Release* release() const {
        return world_.upgrade_laws ? &world_.upgrade_laws->release_of(at_.run()->deployment)
                                   : nullptr;
    }

    Duration draw_timeout() {
        return draw_one_of<Duration>(random_, {0ms, 5ms, 200ms, 1s, 4s, 4s});
    }

    /// Most keys are those of earlier commands.
    std::string draw_key() {
        std::string key = std::to_string(random_.below(random_.one_in(4) ? 1'000 : 6));
        if (random_.one_in(8)) key.resize(key_bytes_max, '\0');
        return key;
    }

    std::optional<NodeLeadership> draw_term() {
        const std::vector<NodeLeadership>& terms = world_.ledger.leaderships();
        if (terms.empty()) return std::nullopt;
        NodeLeadership term = random_.one_in(3) ? terms[random_.index(terms.size())] : terms.back();
        if (random_.one_in(8)) ++term.term.value;
        if (random_.one_in(8)) term.cluster = "another";
        return term;
    }

    ObservedCommand draw_command() {
        ObservedCommand command{0, world_.subject.make_command(random_.next())};
        if (random_.one_in(8)) command.cost = 1ms;
        if (random_.one_in(8)) command.padding.resize(random_.one_in(4) ? 70'000 : 700);
        if (random_.one_in(8) && world_.setup.uses_time)
            command.timer = draw_one_of<Duration>(random_, {0ms, 20ms, 500ms});
        return command;
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    Computer& at_;
    Random random_;
};

/// Most calls go to `at`, so that they share batches. The others go to any replica.
inline void make_mixed_calls(SimulatedCluster& cluster, const Step& step, Computer& at) {
    Random random(step.seed);
    const Duration gap = draw_one_of<Duration>(random, {0ms, 0ms, 300us, 3ms, 30ms});
    for (std::size_t i = 0; i < step.count + 3; ++i) {
        Computer& callee = random.one_in(4) ? cluster.find(1 + random.index(60)) : at;
        cluster.world.scheduler.after(
            gap * static_cast<int>(i),
            [&cluster, &callee, seed = random.next()] { MixedCall(cluster, callee, seed).make(); });
    }
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_MIXED_CALLS_HPP
