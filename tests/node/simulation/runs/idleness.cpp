// Runs an idle cluster, and takes its IdleFigures.
#include "idleness.hpp"

#include "counter_subject.hpp"
#include "little_raft/node/testing/world/simulated_cluster.hpp"

namespace little_raft::node::detail::simulation {

/// An idle loop should sleep, but must wake for each deadline. This run measures both, in the
/// simulation's thread. Each phase builds on the state that the earlier phases have left.
class IdleRun {
 public:
    explicit IdleRun(const Setup& setup) : cluster_(subject_, {1, setup, {}}, false) {}

    IdleFigures run() {
        for (const auto step :
             {&IdleRun::make_calls_of_each_kind, &IdleRun::time_timers, &IdleRun::time_watches,
              &IdleRun::count_turns, &IdleRun::time_clock_step, &IdleRun::time_silent_connection,
              &IdleRun::lose_leader})
            if (!world_.verdict.has_failed()) (this->*step)();
        figures_.broken_law = world_.verdict.text();
        return figures_;
    }

 private:
    /// These are no multiples of a heartbeat or a second, so no other turn comes in time by chance.
    static constexpr Duration waits[] = {137ms, 771ms, 1'313ms, 4'567ms};
    static constexpr Duration patience = 120s, counting_time = 20s;
    static constexpr std::size_t never_reached = SIZE_MAX;  // No run applies this many commands.

    void make_calls_of_each_kind() {
        await([this] { return leader().status().cluster_version == latest_cluster_version; });
        for (Computer* member : members_) {
            ObservedCommand command = world_.draw_command();
            command.answer_bytes = 100'000;  // Its session keeps the answer until it is released.
            submit(*member, command, patience);
            clients_.read(*member, patience);
            clients_.verify(*member, patience);
            clients_.backup(*member, patience);
            await_calls();
            clients_.administer(leader(), Call::transfer, {member->id}, patience);
            await_calls();
        }
        world_.verdict.require(clients_.answers == members_.size(), "a new cluster answers",
                               [] { return "not in time"; });
    }

    void time_timers() {
        for (const Duration wait : waits) {
            set_timer(wait);
            const WallTime due = own_timer().value_or(WallTime());
            await([this] { return !own_timer(); });
            raise(figures_.delays.of_timer, leader().wall_time() - due);
        }
    }

    void time_watches() {
        for (Computer* member : members_)
            for (const Duration wait : waits) {
                clients_.watch(*member, never_reached, wait);
                raise(figures_.delays.of_watch_timeout, await_calls() - wait);
            }
    }

    void count_turns() {
        set_timer(1h);
        for (Computer* member : members_) clients_.watch(*member, never_reached, 2 * counting_time);
        cluster_.run_for(1s);
        world_.is_verbose = true;
        for (const auto& [computer, turns] : turns_per_second()) {
            IdleFigures::Turns& of = figures_.turns;
            double& of_members = computer == &leader() ? of.of_leader : of.of_follower;
            raise(computer == &outsider_ ? of.of_outsider : of_members, turns);
        }
        figures_.events = world_.story;
        await_calls();
    }

    /// The timer of count_turns() becomes due.
    void time_clock_step() {
        for (Computer* member : members_) member->step_wall_clock(1h);
        figures_.delays.of_timer_after_clock_step = await([this] { return !own_timer(); });
    }

    void time_silent_connection() {
        if (members_.size() == 1) return;
        world_.wires.silence_one(leader().id.value);
        figures_.silence_noticed_after = await([this] {
            return world_.story.find("no data is getting through") != std::string::npos;
        });
    }

    void lose_leader() {
        time_calls(outsider_);
        if (members_.size() == 1) return;
        Computer& survivor = leader();
        for (Computer* member : members_)
            if (member != &survivor) member->crash(/*loses_power=*/false, /*down=*/1h);
        await([&] { return !survivor.status().raft.leader; });
        time_calls(survivor);
        figures_.turns.without_leader = turns_per_second()[&survivor];
    }

    void time_calls(Computer& at) {
        for (const Duration wait : waits) {
            submit(at, world_.draw_command(), wait);
            raise(figures_.delays.of_call_timeout, await_calls() - wait);
            clients_.read(at, wait);
            raise(figures_.delays.of_call_timeout, await_calls() - wait);
        }
    }

    template <class T>
    static void raise(T& most, std::type_identity_t<T> value) {
        most = std::max(most, value);
    }

    Computer& leader() { return cluster_.find(0); }
    std::optional<WallTime> own_timer() {
        return leader().run() ? leader().run()->machine.own_timer() : std::nullopt;
    }

    void submit(Computer& at, const ObservedCommand& command, Duration timeout) {
        const auto ignore = [](const NodeError*) {};
        clients_.submit_only(at, command, timeout, ignore, {});
    }

    void set_timer(Duration wait) {
        ObservedCommand command = world_.draw_command();
        command.timer = wait;
        submit(leader(), command, patience);
        await_calls();
    }

    std::map<const Computer*, double> turns_per_second() {
        for (Computer& computer : cluster_.computers)
            if (computer.run()) computer.run()->process->turns = 0;
        cluster_.run_for(counting_time);
        std::map<const Computer*, double> rates;
        for (const Computer& computer : cluster_.computers)
            if (const ReplicaProcess* run = computer.run())
                rates[&computer] =
                    static_cast<double>(run->process->turns) / to_seconds(counting_time);
        return rates;
    }

    /// Returns how long it has taken, to a millisecond.
    Duration await(const std::function<bool()>& holds) {
        const Time began = world_.scheduler.now();
        while (!world_.verdict.has_failed() && !holds()) {
            cluster_.run_for(1ms);
            world_.verdict.require(world_.scheduler.now() < began + patience,
                                   "an idle cluster makes progress",
                                   [] { return "not within two minutes"; });
        }
        return world_.scheduler.now() - began;
    }
    Duration await_calls() {
        return await([this] { return !clients_.has_open_calls(); });
    }

    const Subject subject_ = counter_subject();
    SimulatedCluster cluster_;
    World& world_ = cluster_.world;
    Clients& clients_ = cluster_.clients;
    const std::vector<Computer*> members_ = cluster_.active();
    Computer& outsider_ = cluster_.add_computer();
    IdleFigures figures_;
};

IdleFigures run_idle_cluster(Setup setup) {
    setup.uses_time = true;
    return IdleRun(setup).run();
}

}  // namespace little_raft::node::detail::simulation
