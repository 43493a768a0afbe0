// What each step of a schedule does to a simulated cluster.
#ifndef LITTLE_RAFT_NODE_STEPS_HPP
#define LITTLE_RAFT_NODE_STEPS_HPP

#include "leader_steps.hpp"
#include "mixed_calls.hpp"
#include "recoveries.hpp"
#include "rollbacks.hpp"

namespace little_raft::node::detail::simulation {

/// Turns steps into calls and faults, in the simulation's thread between events. Most steps only
/// begin a fault and schedule its end, so faults overlap. Shrinking leaves out any steps, so each
/// step must cope with any state of the cluster.
class Steps {
 public:
    explicit Steps(SimulatedCluster& cluster) : cluster_(cluster) {}

    void take(const Step& step) {
        const bool is_for_leader =
            step.kind == Step::outlast_lease || step.kind == Step::lead_again;
        take_at(step, cluster_.find(is_for_leader ? 0 : step.target));
    }

    /// Step::target is ignored.
    void take_at(const Step& step, Computer& at) {
        world_.add_to_story(to_text(step, at.id));
        // Each `<=` names the last kind of a group in Step::Kind.
        if (step.kind <= Step::remove) return call(step, at);
        if (step.kind <= Step::switch_version_hold) return disturb_process(step, at);
        if (step.kind <= Step::slow_network) return disturb_network(step, at);
        if (step.kind == Step::outlast_lease) return leader_steps_.outlast_lease(step, at);
        if (step.kind == Step::lead_again) return leader_steps_.lead_again(step, at);
        if (step.kind <= Step::delete_directory) return disturb_disk(step, at);
        if (step.kind == Step::replay) return replay(step, at);
        if (step.kind == Step::take_images) return rollbacks_.take_images();
        if (step.kind == Step::roll_back || step.kind == Step::contradict) return roll_back(step);
        if (step.kind == Step::snapshot) return clients_.snapshot(at, step.duration);
        if (step.kind == Step::accept_changed_types) return accept_changed_types(at);
        if (step.kind == Step::hang_machine) return hang_machine(step, at);
        if (step.kind == Step::change_leases) return leader_steps_.change_leases(step);
        if (step.kind == Step::idle) return fall_behind_after_idling(step, at);
        if (step.kind == Step::fall_behind) return fall_behind(step, at);
        if (step.kind == Step::stall_kept_log || step.kind == Step::damage_kept_log)
            return disturb_kept_log(step, at.volume.faults);
        const bool is_full = cluster_.computers.size() >= computers_max;
        if (step.kind == Step::auto_join)
            return is_full ? void() : cluster_.add_auto_joining_computer();
        LITTLE_RAFT_ASSERT(step.kind == Step::go_on_alone || step.kind == Step::import_data ||
                               step.kind == Step::restore,
                           "only the recoveries are left");
        rollbacks_.forget_images();
        if (step.kind == Step::go_on_alone) return Recoveries(cluster_).go_on_alone(step);
        if (is_full) return;
        if (step.kind == Step::import_data) return Recoveries(cluster_).import_data(step);
        Recoveries(cluster_).restore(step);
    }

    /// Returns the latest time for which a step has scheduled the end of its fault.
    Time faults_end() const { return faults_end_; }

 private:
    static constexpr std::size_t large_command_bytes = 300'000;

    void at_its_end(const Step& step, Action action) {
        faults_end_ = std::max(faults_end_, world_.scheduler.now() + step.duration);
        world_.scheduler.after(step.duration, std::move(action));
    }

    void call(const Step& step, Computer& at) {
        Random random(step.seed);
        const ReplicaId other = cluster_.find(random.index(computers_max)).id;
        if (step.kind <= Step::submit_in_term) return submit(step, at);
        if (step.kind == Step::read_local) return read_locally(step, at);
        if (step.kind == Step::watch)
            return clients_.watch(at, world_.ledger.applied() + step.count - 1, step.duration);
        if (step.kind == Step::mixed_calls) return make_mixed_calls(cluster_, step, at);
        if (step.kind == Step::verify) return clients_.verify(at, step.duration);
        if (step.kind == Step::read) return clients_.read(at, step.duration);
        if (step.kind == Step::backup) return clients_.backup(at, step.duration);
        if (step.kind == Step::transfer)
            return clients_.administer(at, Call::transfer, {other}, step.duration);
        if (step.kind == Step::remove)
            return clients_.administer(at, Call::remove, {other}, step.duration);
        const bool is_new = cluster_.computers.size() < computers_max && !random.one_in(4);
        const ReplicaId id = is_new ? cluster_.next_id() : other;
        if (is_new) cluster_.add_joining_computer();
        clients_.administer(at, Call::add,
                            {id, Computer::address_of(id), step.kind == Step::add_learner},
                            step.duration);
    }

    /// Schedules the step's commands, either all at once or with a drawn gap between them.
    void submit(const Step& step, Computer& at) {
        Random random(step.seed);
        const Duration gap = draw_one_of<Duration>(random, {0ms, 300us, 3ms, 30ms});
        const std::size_t count = step.kind == Step::submit_large ? 1 + step.count / 3 : step.count;
        for (std::size_t i = 0; i < count; ++i) {
            ObservedCommand command{0, world_.subject.make_command(random.next())};
            if (step.kind == Step::submit_costly) command.cost = 1ms;
            if (step.kind == Step::submit_large && !random.one_in(3))
                command.padding.resize(large_command_bytes);
            if (step.kind == Step::submit_with_timers && world_.setup.uses_time)
                command.timer = std::chrono::floor<std::chrono::milliseconds>(
                    draw_duration(random, draw_one_of<Duration>(random, {5ms, 50ms, 1s})));
            world_.scheduler.after(
                gap * static_cast<int>(i),
                [this, &at, command, timeout = step.duration, seed = step.seed, i,
                 conditions = draw_conditions(step, random)]() mutable {
                    if (Random own(seed + i); seed % 2 == 0 && !conditions.key.empty())
                        conditions.sequence = clients_.draw_sequence(conditions.key, own);
                    if (!conditions.key.empty())
                        conditions.command_digest = Clients::draw_digest(mix(seed, i));
                    clients_.submit(at, command, timeout, {}, conditions);
                });
        }
    }

    /// Keys are few, so most commands are retries. A term is mostly the latest.
    Conditions draw_conditions(const Step& step, Random& random) const {
        Conditions conditions;
        const std::vector<NodeLeadership>& terms = world_.ledger.leaderships();
        if (step.kind == Step::submit_with_keys && !random.one_in(5))
            conditions.key = std::to_string(random.below(12));
        if (step.kind == Step::submit_in_term && !terms.empty())
            conditions.in_term =
                random.one_in(3) ? terms[random.index(terms.size())] : terms.back();
        // Terms may repeat after a recovery.
        if (conditions.in_term && random.one_in(8)) conditions.in_term->cluster = "another";
        return conditions;
    }

    /// Mixes the reads with commands, so that the reads meet work on snapshots.
    void read_locally(const Step& step, Computer& at) {
        submit(step, at);
        for (std::size_t i = 0; i < step.count; ++i)
            world_.scheduler.after(3ms * static_cast<int>(i), [this, &at, timeout = step.duration] {
                clients_.read_local(at, timeout);
            });
    }

    void crash_within(Computer& at, const Step& step, bool loses_power, const char* paths) {
        Volume::Faults& faults = at.volume.faults;
        faults.operations_until_crash = step.count;
        faults.counted_paths = paths;
        faults.crash = [&at, loses_power, down = step.duration] { at.crash(loses_power, down); };
    }

    /// Prepares a crash or a shortage within the work on a snapshot's files. In half of the cases
    /// the replica is down first, so that it falls behind and may receive a snapshot.
    void disturb_snapshot(Step step, Computer& at) {
        Random random(step.seed);
        const char* paths = draw_one_of(
            random, {"/snapshot", "/checkpoint", "/backups", ".received", "/state", "/state"});
        if (random.one_in(3))
            std::tie(paths, step.count) = std::pair("/state.incomplete", 1 + step.count % 3);
        if (random.one_in(2)) at.crash(false, step.duration / 2);
        crash_within(at, step, !random.one_in(3), paths);
        Volume& volume = at.volume;
        if (random.one_in(4))
            volume.faults.crash = [this, step, &volume] { fill_disk(step, volume); };
        else if (random.one_in(4))
            volume.faults.crash = [step, &volume] {
                volume.faults.opens_without_descriptor = step.count;
            };
    }

    /// Lets --replay apply entries that were never committed. They must leave no trace.
    void replay(Step step, Computer& at) {
        step.kind = Step::isolate;
        disturb_network(step, at);
        submit(step, at);
        cluster_.run_for(30ms);
        at.crash(false, step.duration);
        at.reap();
        NodeOptions options = at.options(false);
        options.replay = true;
        if (at.run_offline(options).first) world_.record_feature("--replay");
    }

    void await_end_of_faults() {
        while (!world_.verdict.has_failed() && world_.scheduler.now() <= faults_end_)
            cluster_.run_for(100ms);
    }

    void roll_back(const Step& step) {
        await_end_of_faults();
        step.kind == Step::contradict ? rollbacks_.contradict(step) : rollbacks_.roll_back(step);
    }

    /// In half of the cases, the replica then misses commands. So a snapshot may overtake its
    /// thread.
    void hang_machine(Step step, Computer& at) {
        if (at.run()) at.run()->machine.hangs_until = world_.scheduler.now() + step.duration;
        at_its_end(step, [] {});
        clients_.submit(cluster_.find(0), world_.draw_command(), step.duration);
        if (step.seed % 2 == 0) return;
        cluster_.run_for(150ms);
        step.duration /= 2;
        fall_behind(step, at);
    }

    /// Isolates the replica while the others take commands. The process keeps all that it has in
    /// memory, and may then need a snapshot.
    void fall_behind(Step step, const Computer& at) {
        step.kind = Step::isolate;
        disturb_network(step, at);
        // A connection that survives the isolation would deliver the missed entries.
        for (std::size_t i = 0; i < 4 * cluster_.computers.size(); ++i)
            world_.wires.break_one(at.id.value);
        for (Duration wait = {}; wait < step.duration; wait += 20ms + step.duration / 30)
            world_.scheduler.after(
                wait, [this] { clients_.submit(cluster_.find(0), world_.draw_command(), 1s); });
    }

    /// The idle time outlasts each claim on the kept log that is not renewed. It costs many events,
    /// so a run has it only once.
    void fall_behind_after_idling(Step step, const Computer& at) {
        if (!std::exchange(has_idled_, true)) {
            await_end_of_faults();
            cluster_.transfer_laws.set_resting(true);
            cluster_.run_for(world_.setup.tuning.claim_time_min + step.duration);
            cluster_.transfer_laws.set_resting(false);
        }
        step.duration += 4 * world_.setup.election_timeout;  // The others may need a new leader.
        fall_behind(step, at);
    }

    void disturb_kept_log(const Step& step, Volume::Faults& faults) {
        const Time end = world_.scheduler.now() + step.duration;
        (step.kind == Step::stall_kept_log ? faults.reads_stall_until
                                           : faults.reads_damaged_until) = end;
        faults.reports_damage = step.seed % 2 == 0;
    }

    /// Starts once with --accept-changed-types, while no command has used the new types. All later
    /// data must be guarded as without that start.
    void accept_changed_types(Computer& at) {
        if (world_.upgrade_laws && world_.upgrade_laws->has_novelties()) return;
        at.crash(false, {});
        at.accepts_changed_types = true;
        at.start();
        at.accepts_changed_types = false;
        at.crash(false, {});
    }

    void fill_disk(const Step& step, Volume& volume) {
        volume.faults.capacity = volume.bytes_used() + 40 * step.count;
        at_its_end(step, [&volume] { volume.faults.capacity.reset(); });
    }

    void step_wall_clock(const Step& step, Computer& at) const {
        const Duration by = step.count == 1 ? 1h : step.duration;
        if (world_.setup.clocks_differ) at.step_wall_clock(step.seed % 2 == 0 ? by : -by);
    }

    void disturb_process(const Step& step, Computer& at) {
        ReplicaProcess* run = at.run();
        const bool loses_power =
            step.kind >= Step::power_loss && step.kind <= Step::power_loss_of_all;
        if (step.kind == Step::kill || step.kind == Step::power_loss) {
            at.crash(loses_power, step.duration);
        } else if (step.kind == Step::kill_in_write || step.kind == Step::power_loss_in_write) {
            crash_within(at, step, loses_power, "");
        } else if (step.kind == Step::kill_before_sync) {
            at.volume.faults.hangs_until = world_.scheduler.now() + 100ms;
            submit(step, cluster_.find(0));
            world_.scheduler.after(90ms, [&at, down = step.duration] { at.crash(false, down); });
        } else if (step.kind == Step::wall_clock_step) {
            step_wall_clock(step, at);
        } else if (step.kind == Step::power_loss_of_all) {
            for (Computer* computer : cluster_.active())
                computer->crash(true, draw_duration(world_.random, step.duration + 1ms));
        } else if (run && step.kind == Step::pause) {
            run->process->paused_until =
                std::max(run->process->paused_until, world_.scheduler.now() + step.duration);
            run->stalled += step.duration;
            at_its_end(step, [] {});
        } else if (run && step.kind == Step::clock_jump) {
            if (world_.setup.uses_leases) return;  // They forbid it.
            world_.record_feature("a jump of the steady clock");
            ++at.clock_jumps;
            run->process->clock_offset += step.count == 1 ? 1h : step.duration;
        } else if (step.kind == Step::switch_version_hold) {
            at.crash(false, step.duration / 8);
            at.holds_cluster_version = !at.holds_cluster_version;
        } else if (run) {
            at.stop(step.duration);
        }
    }

    void disturb_network(const Step& step, const Computer& at) {
        Wires& wires = world_.wires;
        const bool hits_connection =
            step.kind == Step::silence_connection || step.kind == Step::break_connection;
        if (hits_connection && at.run() && at.status().membership.members.size() > 1)
            world_.record_feature("a lost connection");
        if (step.kind == Step::silence_connection) return wires.silence_one(at.id.value);
        if (step.kind == Step::break_connection) return wires.break_one(at.id.value);
        if (step.kind == Step::slow_network) {
            wires.latency = 4ms * static_cast<int>(step.count);
            return at_its_end(step, [&wires] { wires.latency = 1ms; });
        }
        auto is_inside = [&](std::size_t computer) {
            return computer == at.id.value ||
                   (step.kind == Step::partition && (step.seed >> computer & 1) == 1);
        };
        for (std::size_t from = 1; from <= computers_max; ++from)
            for (std::size_t to = 1; to <= computers_max; ++to) {
                if (is_inside(from) == is_inside(to) ||
                    (step.kind == Step::deafen && is_inside(from)))
                    continue;
                block(step, from, to);
            }
    }

    void disturb_disk(const Step& step, Computer& at) {
        Volume::Faults& faults = at.volume.faults;
        if (step.kind == Step::full_disk) {
            fill_disk(step, at.volume);
        } else if (step.kind == Step::fault_in_snapshot) {
            disturb_snapshot(step, at);
        } else if (step.kind == Step::failing_disk) {
            faults.operations_until_error = step.count;
        } else if (step.kind == Step::hung_disk) {
            faults.hangs_until = world_.scheduler.now() + step.duration;
        } else if (step.kind == Step::slow_disk) {
            faults.latency = 10ms * static_cast<int>(step.count);
            at_its_end(step, [&faults] { faults.latency = 1ms; });
        } else if (step.kind == Step::no_descriptors) {
            faults.opens_without_descriptor = step.count;
        } else if (step.kind == Step::locked_database) {
            faults.is_database_locked = true;
        } else if (step.kind == Step::wipe && step.count % 3 == 0) {
            wipe_initial_members(step);
        } else {
            if (step.kind == Step::wipe) at.crash(true, step.duration);
            if (at.run()) at.run()->has_lost_directory = true;
            cluster_.wipe(at);
        }
    }

    /// The wiped founders hear no later member until they have begun a second cluster, and restart
    /// before its first election.
    void wipe_initial_members(Step step) {
        world_.add_to_story("    together with all initial members");
        Random random(step.seed);
        step.duration = 1300ms + draw_duration(random, 600ms);
        for (Computer* computer : cluster_.active()) {
            if (!computer->is_initial_member()) continue;
            computer->crash(false, {});
            at_its_end(step, [computer] { computer->crash(false, {}); });
            cluster_.wipe(*computer);
            for (const Computer* later : cluster_.active()) {
                if (later->is_initial_member()) continue;
                block(step, computer->id.value, later->id.value);
                block(step, later->id.value, computer->id.value);
            }
        }
    }

    void block(const Step& step, std::size_t from, std::size_t to) {
        auto& blocked = world_.wires.blocked;
        at_its_end(step, [&blocked, place = blocked.emplace(from, to)] { blocked.erase(place); });
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    Clients& clients_ = cluster_.clients;
    Rollbacks rollbacks_{cluster_};
    LeaderSteps leader_steps_{cluster_, std::bind_front(&Steps::take_at, this),
                              std::bind_front(&Steps::at_its_end, this)};
    Time faults_end_ = {};
    bool has_idled_ = false;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_STEPS_HPP
