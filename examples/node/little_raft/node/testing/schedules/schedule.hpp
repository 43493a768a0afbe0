// What happens in one simulated run: how the cluster is set up, and a list of steps. Each fault
// ends by itself, so any step can be left out. A schedule is plain data, which the test's thread
// draws from a seed.
#ifndef LITTLE_RAFT_NODE_SCHEDULE_HPP
#define LITTLE_RAFT_NODE_SCHEDULE_HPP

#include <fmt/format.h>

#include <map>
#include <set>

#include "../../api/options.hpp"
#include "../../engine/state/proposal.hpp"
#include "load.hpp"
#include "releases.hpp"

namespace little_raft::node::detail::simulation {

struct Step {
    /// The order matters, because the code selects groups of kinds by comparing them.
    enum Kind {
        // Calls.
        submit,
        submit_large,
        submit_costly,
        submit_with_timers,
        submit_with_keys,
        submit_in_term,
        read,
        read_local,
        watch,
        mixed_calls,
        verify,
        backup,
        transfer,
        add,
        add_learner,
        remove,
        // Processes.
        stop,
        kill,
        kill_in_write,
        power_loss,
        power_loss_in_write,
        power_loss_of_all,
        kill_before_sync,
        pause,
        clock_jump,
        wall_clock_step,
        switch_version_hold,
        // The network.
        isolate,
        partition,
        deafen,
        silence_connection,
        break_connection,
        slow_network,
        // Leaders; see LeaderSteps.
        outlast_lease,
        lead_again,
        // Disks.
        full_disk,
        failing_disk,
        hung_disk,
        slow_disk,
        no_descriptors,
        locked_database,
        fault_in_snapshot,
        wipe,
        delete_directory,
        // Recoveries, which a crash interrupts.
        replay,
        go_on_alone,
        restore,
        // See Rollbacks.
        take_images,
        roll_back,
        // Only in schedules that combine features.
        contradict,
        import_data,
        auto_join,
        snapshot,
        accept_changed_types,
        hang_machine,
        fall_behind,
        stall_kept_log,
        damage_kept_log,
        change_leases,
        idle,
        // Only in schedules with loads.
        long_save,
        burst,
        burst_of_large_answers,
        // Only in schedules with a rollout.
        upgrade,
        upgrade_all,
        downgrade,
        release_version,
        overrule_release,
        interrupt_release,
        submit_novelties,
        audit,
        // Only as the first step.
        straggle,
    } kind;
    Duration wait;       ///< This time passes after the previous step.
    std::size_t target;  ///< 0 is the leader. Others count from 1, round the active computers.
    Duration duration;   ///< It is the length of the fault, or the timeout of the call.
    std::size_t count;   ///< It mostly counts commands, or disk operations before the fault.
    std::uint64_t seed;  ///< The step's other choices are drawn from this seed.
};

/// Such a step is no fault, and leaves the leader in office.
inline bool is_harmless(Step::Kind kind) {
    if (kind == Step::submit_large || kind == Step::submit_costly) return false;
    return kind <= Step::backup || kind == Step::add || kind == Step::add_learner ||
           kind == Step::auto_join || kind == Step::snapshot || kind == Step::submit_novelties;
}
/// Without a fault, no call needs more time.
inline constexpr Duration ample_timeout = 20s;
/// No run lasts this long.
inline constexpr Duration indefinitely = 24h;
inline constexpr std::size_t computers_max = 9;

struct StepKind {
    const char* name;
    std::uint64_t weight;
};
/// The rows are in the order of Step::Kind. A weight says how often draw_schedule() picks the kind.
inline constexpr StepKind step_kinds[] = {
    {"submit", 60},
    {"submit large commands", 3},
    {"submit costly commands", 3},
    {"submit commands that set a timer", 10},
    {"submit commands with idempotency keys", 15},
    {"submit commands with in_term", 10},
    {"read", 8},
    {"read locally", 4},
    {"watch", 4},
    {"calls with mixed options", 25},
    {"verify", 5},
    {"backup", 3},
    {"transfer", 4},
    {"add", 5},
    {"add a learner", 1},
    {"remove", 3},
    {"stop", 3},
    {"kill", 4},
    {"kill during a write", 4},
    {"power loss", 4},
    {"power loss during a write", 8},
    {"power loss on all replicas", 4},
    {"kill with unsynced commands", 4},
    {"pause", 3},
    {"clock jump", 2},
    {"step the wall clock", 4},
    {"switch --cluster-version-max", 3},
    {"isolate", 5},
    {"partition", 4},
    {"deafen", 3},
    {"silence a connection", 2},
    {"break a connection", 5},
    {"slow network", 4},
    {"read from an isolated leader as its lease expires", 6},
    {"depose and reelect the leader", 6},
    {"full disk", 2},
    {"failing disk", 4},
    {"hung disk", 3},
    {"slow disk", 4},
    {"run out of file descriptors", 2},
    {"locked database", 2},
    {"crash or resource shortage during snapshot work", 12},
    {"wipe", 3},
    {"delete the data directory", 1},
    {"isolate, submit and --replay", 2},
    {"force a new cluster with --alone", 1},
    {"restore", 2},
    {"take images of all disks", 0},
    {"end all faults, and restore an image", 0},
    {"end all faults, and restore the disk images of a majority", 0},
    {"replace the cluster by a new one with imported data", 0},
    {"start a new host with --auto-join", 0},
    {"request a snapshot", 0},
    {"start once with --accept-changed-types", 0},
    {"hang the state machine's thread", 0},
    {"isolate while the others take commands", 0},
    {"stall reads of the retained log", 0},
    {"corrupt reads of the retained log", 0},
    {"change each replica's timeouts and leases in turn", 0},
    {"end all faults, idle for a long time, and then fall behind", 0},
    {"slow snapshots on all replicas", 0},
    {"burst of commands", 0},
    {"burst of commands with large results", 0},
    {"upgrade", 0},
    {"rolling upgrade", 0},
    {"roll back the binary", 0},
    {"release-version", 0},
    {"hold the version, then isolate the leader, release the version there and roll it back", 0},
    {"hold the version, release it, and roll back during the upgrade", 0},
    {"submit new commands", 0},
    {"end all faults, and audit the upgrade", 0},
    {"upgrade all but one member", 0},
};
static_assert(std::size(step_kinds) == Step::straggle + 1);

/// How the machines keep their state.
enum class StateStorage { bytes, streams_on_loop, streams_off_loop, database };

struct Setup {
    std::size_t initial_members;
    bool uses_init;  ///< Otherwise each start repeats --members or --join.
    bool uses_leases;
    /// The replicas support a cluster version above the minimum, but the founders start with
    /// --cluster-version-max, which holds the cluster at the minimum.
    bool holds_cluster_version;
    std::uint64_t snapshot_every;
    std::size_t waiting_bytes_max;
    Tuning tuning;
    bool uses_auto_join = false;  ///< See AutoJoinRun.
    StateStorage storage = StateStorage::bytes;
    bool uses_time = false;             ///< The machines take a context, and have timers.
    bool clocks_differ = false;         ///< The wall clocks have offsets, and may step.
    bool timers_store_position = true;  ///< It matters only for a database.
    Duration heartbeat = NodeOptions().heartbeat;
    Duration election_timeout = NodeOptions().election_timeout;
    std::uint64_t log_bytes_max = NodeOptions().log_bytes_max;
    Duration lease_drift = 10ms;  ///< It matters only with uses_leases.
    std::optional<std::uint64_t> index_gap = {};
    std::string cluster = NodeOptions().cluster;
    Bandwidths bandwidths = {};
    std::vector<std::uint64_t> priorities = {};  ///< Computers beyond this list have priority 0.

    std::uint64_t priority_of(ReplicaId computer) const {
        return computer.value <= priorities.size() ? priorities[as_size(computer.value - 1)] : 0;
    }
    Duration link_latency = {}, disk_latency = {};  ///< Up to 1 ms is added at random.
    /// The replicas run these releases instead of the subject. See UpgradeRun.
    std::optional<Rollout> rollout = {};
    /// The coarse clocks lag. With leases, the steady clocks also drift as far as is allowed.
    bool has_imperfect_clocks = false;
    bool has_thread = false;        ///< The machines have M::node_has_thread.
    bool thread_stalls = false;     ///< Now and then, a command waits in that thread.
    bool has_subdirectory = false;  ///< A database keeps its files in a subdirectory.
    bool declares_tables = false;   ///< A database has M::node_file_never_changes.
    /// At speed 2, a command takes half of its cost. Computers beyond this list have speed 1.
    std::vector<double> speeds = {};
    std::optional<std::uint64_t> disk_bytes = {};  ///< Disks have this size until the faults end.
    bool copies_on_write = false;
    bool apply_takes_context = true;  ///< If it is false, uses_time gives only timers a context.
    /// The run records which features it exercises. It also probes the replicas, reads their
    /// backups, recovers from lost disks, and ends with a Checkup.
    bool combines_features = false;
    bool begins_calmly = false;  ///< World::is_calm holds while the steps are harmless.

    double speed_of(std::size_t computer) const {
        return computer <= speeds.size() ? speeds[computer - 1] : 1;
    }

    /// See Process::clock_gain. No clock is slow, so no call misses its deadline because of that.
    double clock_gain_max() const {
        if (!has_imperfect_clocks || !uses_leases) return 0;
        return std::chrono::duration<double>(lease_drift) / election_timeout;
    }
};

/// Maps a feature's name to the seconds of a run in which that feature has had an effect.
using Exercises = std::map<std::string_view, std::set<std::int64_t>>;

struct Schedule {
    std::uint64_t seed;
    Setup setup;
    std::vector<Step> steps;
    std::vector<Load> loads = {};  ///< See LoadedRun.
};

template <class T>
T draw_one_of(Random& random, std::initializer_list<T> choices) {
    return choices.begin()[random.index(choices.size())];
}

inline Setup draw_setup(Random& random) {
    Setup setup{
        .initial_members = draw_one_of<std::size_t>(random, {1, 2, 3, 3, 3, 3, 4, 5}),
        .uses_init = random.one_in(2),
        .uses_leases = random.one_in(4),
        .holds_cluster_version = random.one_in(4),
        .snapshot_every = draw_one_of<std::uint64_t>(random, {3, 10, 40, 10'000}),
        .waiting_bytes_max = draw_one_of<std::size_t>(random, {2'000, 1 << 20, 1 << 20}),
        .tuning = {.segment_bytes = draw_one_of<std::uint64_t>(random, {300, 3'000, 1 << 20}),
                   .sessions_max = draw_one_of<std::uint64_t>(random, {2, 6, 256, 256}),
                   .batch_bytes = draw_one_of<std::size_t>(random, {1, 600, 256 << 10}),
                   .in_flight_max = draw_one_of<std::size_t>(random, {3, 64, 64}),
                   .in_flight_bytes_max = 1 << 20}};
    setup.tuning.block_bytes = draw_one_of<std::size_t>(random, {256, 2'000, 1 << 20});
    setup.tuning.chunk_bytes = draw_one_of<std::size_t>(random, {100, 1'500, 256 << 10});
    setup.tuning.keys_max = draw_one_of<std::size_t>(random, {4, 1'000});
    setup.tuning.key_age_min = 300ms;
    setup.tuning.key_segments_max = 2;
    setup.tuning.key_age_kept = 4s;
    setup.storage = draw_one_of(
        random, {StateStorage::bytes, StateStorage::streams_on_loop, StateStorage::streams_off_loop,
                 StateStorage::database, StateStorage::database});
    setup.uses_time = setup.storage == StateStorage::database || random.one_in(3);
    setup.clocks_differ = !random.one_in(3);
    return setup;
}

inline std::vector<std::uint64_t> draw_priorities(std::uint64_t seed) {
    Random random(mix(seed, 3));
    std::vector<std::uint64_t> priorities(computers_max);
    for (std::uint64_t& priority : priorities) priority = random.below(3);
    return priorities;
}

/// Each schedule has only some kinds of steps, so that rare ones meet.
inline Schedule draw_schedule(std::uint64_t seed) {
    Random random(mix(seed, 0));
    Schedule schedule{seed, draw_setup(random), {}};
    // Remainders of the seed choose these options, so that each short range of seeds has them all.
    // A full queue drops a batch, whose successor then arrives first.
    if (seed % 3 == 0) schedule.setup.tuning.queue_bytes_max = 500;
    schedule.setup.timers_store_position = seed % 5 != 4;
    schedule.setup.has_imperfect_clocks = true;
    if (random.one_in(2)) schedule.setup.lease_drift = 200ms;
    schedule.setup.has_thread = seed % 13 >= 10;
    schedule.setup.thread_stalls = true;
    schedule.setup.has_subdirectory = seed % 4 == 1;
    schedule.setup.declares_tables = seed % 8 < 4;
    if (seed % 7 == 6) schedule.setup.priorities = draw_priorities(seed);
    if (seed % 11 == 10) {
        schedule.setup.uses_auto_join = schedule.setup.uses_init = true;
        schedule.setup.holds_cluster_version = false;
    }
    std::vector<Step::Kind> kinds;
    const std::uint64_t used_of_eight = 1 + random.below(5);
    for (std::size_t kind = 0; kind <= Step::restore; ++kind) {
        const bool tests_leases = kind == Step::outlast_lease && schedule.setup.uses_leases;
        if (kind == Step::submit || tests_leases || random.below(8) < used_of_eight)
            kinds.insert(kinds.end(), step_kinds[kind].weight, static_cast<Step::Kind>(kind));
    }
    auto draw_time = [&](std::initializer_list<Duration> scales) {
        return std::chrono::ceil<std::chrono::milliseconds>(
            draw_duration(random, draw_one_of(random, scales)));
    };
    for (std::uint64_t count = 20 + random.below(80); count > 0; --count)
        schedule.steps.push_back(
            {.kind = kinds[random.index(kinds.size())],
             .wait = draw_time({2ms, 20ms, 200ms, 1500ms}),
             .target = random.one_in(3) ? 0 : 1 + random.index(60),
             .duration = draw_time({30ms, 1s, 4s, 4s, 12s}),
             .count = 1 + random.index(draw_one_of<std::size_t>(random, {3, 30})),
             .seed = random.next()});
    return schedule;
}

/// Lists the options that differ from their defaults, for the report of a failure.
inline std::string describe_options(const Setup& setup) {
    const Setup usual{};
    std::string text;
    auto add = [&](const char* name, auto value, auto usual_value) {
        if (value != usual_value) text += fmt::format(", {} {}", name, value);
    };
    add("heartbeat in ms", setup.heartbeat / 1ms, usual.heartbeat / 1ms);
    add("election timeout in ms", setup.election_timeout / 1ms, usual.election_timeout / 1ms);
    if (setup.uses_leases)
        add("lease drift in ms", setup.lease_drift / 1ms, usual.lease_drift / 1ms);
    add("log_bytes_max", setup.log_bytes_max, usual.log_bytes_max);
    add("disk bytes per second", setup.bandwidths.disk, usual.bandwidths.disk);
    add("link bytes per second", setup.bandwidths.link, usual.bandwidths.link);
    add("disk latency in ms", setup.disk_latency / 1ms, usual.disk_latency / 1ms);
    add("link latency in ms", setup.link_latency / 1ms, usual.link_latency / 1ms);
    for (const double speed : setup.speeds) text += fmt::format(", CPU speed {}", speed);
    add("disk size in bytes", setup.disk_bytes.value_or(0), 0U);
    add("copy-on-write", setup.copies_on_write, false);
    add("apply takes a context", setup.apply_takes_context, true);
    if (!setup.rollout) return text;
    for (const Release& release : setup.rollout->releases) text += ", " + release.text();
    add("needs_version", setup.rollout->names_versions, false);
    add("changed result type", static_cast<int>(setup.rollout->answers), 0);
    for (const std::size_t release : setup.rollout->first_releases)
        text += fmt::format(", a member with release {}", release + 1);
    return text;
}

inline std::string to_text(const Setup& setup) {
    constexpr const char* storage_names[] = {"bytes", "streams on the event loop",
                                             "streams in a background job", "a database"};
    return fmt::format(
        "{} initial members{}{}{}{}{}{}, a snapshot every {} entries, state stored as {}{}",
        setup.initial_members, setup.uses_init ? ", --init" : "",
        setup.uses_auto_join ? ", --auto-join" : "", setup.uses_leases ? ", leases" : "",
        setup.has_thread ? ", a dedicated state machine thread" : "",
        setup.priorities.empty() ? "" : ", priorities",
        setup.holds_cluster_version ? ", --cluster-version-max" : "", setup.snapshot_every,
        storage_names[static_cast<int>(setup.storage)], describe_options(setup));
}

inline std::string to_text(const Step& step, ReplicaId at) {
    return fmt::format("{} (replica {}, count {}, {} ms)", step_kinds[step.kind].name, at.value,
                       step.count, step.duration / 1ms);
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SCHEDULE_HPP
