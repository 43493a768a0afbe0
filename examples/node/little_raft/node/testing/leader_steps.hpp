// Steps that end a leader's term in a chosen way. They consist of simpler steps, which would seldom
// meet by chance.
#ifndef LITTLE_RAFT_NODE_LEADER_STEPS_HPP
#define LITTLE_RAFT_NODE_LEADER_STEPS_HPP

#include "simulated_cluster.hpp"

namespace little_raft::node::detail::simulation {

class LeaderSteps {
 public:
    using Take = std::function<void(const Step&, Computer& at)>;
    /// Runs the action when the step's fault ends.
    using AtItsEnd = std::function<void(const Step&, Action)>;

    LeaderSteps(SimulatedCluster& cluster, Take take, AtItsEnd at_its_end)
        : cluster_(cluster), take_(std::move(take)), at_its_end_(std::move(at_its_end)) {}

    /// A command renews the lease just before the isolation. No later message is acknowledged, so
    /// the options say by when the lease must end. Without leases, that is at once.
    void outlast_lease(const Step& step, Computer& leader) {
        Random random(step.seed);
        take(Step::submit, leader, 1s, 1, random);
        cluster_.run_for(draw_duration(random, 5ms));
        if (!leads(leader)) return;
        const Duration length =
            setup_.uses_leases ? setup_.election_timeout - setup_.lease_drift : Duration{};
        const Duration lease = leader.run()->process->time_until_clock_advances(length);
        const Duration pause =
            random.one_in(3) ? lease + draw_duration(random, time_to_elect()) : 0ms;
        const Duration trial = lease + pause + 20ms;
        const Time trial_ends = world_.scheduler.now() + trial;
        take(Step::isolate, leader, std::max(trial, step.lasts / 2), 1, random);
        if (lease > Duration{}) read_within_lease(leader);
        cluster_.run_for(lease / 2);
        if (pause > Duration{}) take(Step::pause, leader, pause, 1, random);
        cluster_.run_for(lease - lease / 2);
        read_after_lease(leader, trial_ends);
        cluster_.run_for(trial_ends - world_.scheduler.now());
    }

    /// The leader loses its office with work under way. The next steps of the schedule change the
    /// cluster, and then the same process gets the leadership back.
    void lead_again(Step step, Computer& leader) {
        if (!leads(leader)) return;
        Random random(step.seed);
        step.lasts = time_to_elect() + step.lasts / 4;
        take(draw_one_of(random, {Step::isolate, Step::isolate, Step::deafen, Step::pause}), leader,
             step.lasts, 1, random);
        const Step::Kind commands = draw_one_of(
            random,
            {Step::submit, Step::submit_with_timers, Step::submit_with_keys, Step::submit_in_term});
        take(commands, leader, draw_timeout(random), step.count, random);
        const Step::Kind call =
            draw_one_of(random, {Step::read, Step::watch, Step::verify, Step::transfer, Step::add});
        if (!setup_.uses_auto_join) take(call, leader, draw_timeout(random), 1, random);
        for (const Duration wait : {300ms, 1000ms}) {
            step.lasts += wait;
            at_its_end_(step, [this, &leader, process = leader.run()->number] {
                if (leader.run() && leader.run()->number == process) ask_for_leadership(leader);
            });
        }
    }

 private:
    static bool leads(const Computer& computer) {
        return computer.run() && computer.run()->machine.leadership() &&
               has_several_voters(computer.status());
    }
    Duration time_to_elect() const { return 3 * setup_.election_timeout; }
    /// The call ends before the leader returns, or afterwards.
    static Duration draw_timeout(Random& random) { return draw_one_of(random, {300ms, 8000ms}); }

    void take(Step::Kind kind, Computer& at, Duration lasts, std::size_t count, Random& random) {
        take_({kind, {}, 0, lasts, count, random.next()}, at);
    }

    void read_within_lease(Computer& leader) {
        cluster_.clients.read(leader, 100ms, [this](bool is_answered) {
            if (is_answered) ++world_.reached["a read by lease"];
        });
    }

    void read_after_lease(Computer& leader, Time isolated_until) {
        const Duration timeout = isolated_until - world_.scheduler.now();
        cluster_.clients.read(leader, 2 * timeout, [=, this, id = leader.id](bool is_answered) {
            world_.verdict.require(
                !is_answered || world_.scheduler.now() >= isolated_until, "a lease ends in time",
                [id] { return fmt::format("replica {} answers a read alone", id.value); });
        });
    }

    void ask_for_leadership(Computer& computer) {
        const Status raft = computer.status().raft;
        if (raft.role == Role::leader) return;
        world_.tell(fmt::format("    transfer back to replica {}", computer.id.value));
        cluster_.clients.administer(computer, Call::transfer, {raft.id}, 1s);
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    const Setup& setup_ = world_.setup;
    Take take_;
    AtItsEnd at_its_end_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_LEADER_STEPS_HPP
