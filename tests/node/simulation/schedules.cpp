// The node's simulation in bulk. Each test has a share of the schedules, so that several run at
// once.
#include "locks.hpp"
#include "runs/further_schedules.hpp"
#include "schedule_runs.hpp"
#include "upgrade_schedules.hpp"

namespace {

using namespace little_raft;
using namespace schedule_runs;

constexpr std::size_t share = 250;

void run_usual_share(std::uint64_t number) {
    run_schedules(
        locks_subject(), from_seed(1 + (number - 1) * share, draw_schedule), share,
        {"a database ahead of its log", "a divergence", "an outvoted replica", "a cleared replica",
         "a new leader of a cleared replica", "a load in a job", "a timer", "a refusal for a term",
         "a refusal for too many keys", "an answered retry whose term is over",
         "an answer to a client's later number", "an old sequence number", "a forgotten client",
         "a reused key", "a retry of an evicted key", "a read by lease",
         "a read at a deposed leader", "a process that leads again"});
}

void run_share_with_options(std::uint64_t number) {
    run_schedules(locks_subject(), from_seed(1 + (number - 1) * share, draw_option_schedule),
                  share);
}

/// Many steps submit keys, which overflow both tiers of the table. The clocks agree, because the
/// ledger must know a key's age to see that it was forgotten too early.
Schedule draw_key_schedule(std::uint64_t seed) {
    Schedule schedule = draw_schedule(seed);
    Random random(mix(seed, 7));
    Setup& setup = schedule.setup;
    setup.clocks_differ = false;
    setup.uses_time = true;
    setup.tuning.keys_max = 2;
    setup.tuning.key_segments_max = 2 + random.index(3);
    setup.tuning.key_age_kept = draw_one_of(random, {1s, 3600s});
    for (Step& step : schedule.steps)
        if (step.kind == Step::submit) step.kind = Step::submit_with_keys;
    return schedule;
}

using Values = std::map<std::string, std::int64_t>;

/// A new field of NodeOptions stops the compilation here. Let draw_options() draw it, or put it
/// into a group that is not drawn.
Values drawn_values(const Setup& setup) {
    [[maybe_unused]] const auto [
        // The steps of a schedule decide these.
        id, directory, members, join, address,
        // The simulated network has no interfaces and no TLS.
        bind, cluster, secret, tls_ca, tls_certificate, tls_key,
        // Each call draws its own timeout.
        timeout, change_timeout,
        // Drawn, as `cluster` is.
        heartbeat, election_timeout, snapshot_every, waiting_bytes_max,
        // The simulation listens to the events.
        on_event,
        // Steps run `restore`, `alone`, `inspect` and `replay`. `init` is drawn. Tests with
        // processes cover the rest.
        restore, alone, moves, program, init, inspect, replay, skip, accept_changed_types,
        // Drawn.
        cluster_version_max, lease_drift,
        // The simulation has no ports for operators, and no TLS.
        admin_socket, http, on_http, also_secret,
        // Drawn.
        auto_join, log_bytes_max, index_gap,
        // Only NodeTestCluster sets this.
        test_hooks,
        // Drawn. Schedules with upgrades draw `hold_version` for each process.
        priority, hold_version,
        // It has no influence on the replica. nodes/services.cpp tests it.
        advertise,
        // It concerns only the admin socket.
        change_timeout_is_total,
        // The simulation runs in one process. The tests of snapshots by fork use real ones.
        fork_snapshots,
        // The simulation has no HTTP.
        allowed_hosts] = NodeOptions();
    Values values;
    auto add = [&](const char* name, auto value) {
        values[name] = static_cast<std::int64_t>(value);
    };
    add("members", setup.initial_members);
    add("cluster", setup.cluster.size());
    add("heartbeat", setup.heartbeat.count());
    add("election_timeout", setup.election_timeout.count());
    add("snapshot_every", setup.snapshot_every);
    add("waiting_bytes_max", setup.waiting_bytes_max);
    add("leases", setup.uses_leases);
    add("lease_drift", setup.lease_drift.count());
    add("auto_join", setup.uses_auto_join);
    add("log_bytes_max", setup.log_bytes_max);
    add("index_gap", setup.index_gap.value_or(0));
    add("priority", !setup.priorities.empty());
    add("keeping", setup.storage);
    if (setup.uses_auto_join) return values;  // That decides the next two.
    add("init", setup.uses_init);
    add("cluster_version_max", setup.holds_cluster_version);
    return values;
}

}  // namespace

TEST_CASE("schedules_1") { run_usual_share(1); }

TEST_CASE("schedules_2") { run_usual_share(2); }

TEST_CASE("schedules_3") { run_usual_share(3); }

TEST_CASE("schedules_4") { run_usual_share(4); }

TEST_CASE("schedules_with_drawn_options_1") { run_share_with_options(1); }

TEST_CASE("schedules_with_drawn_options_2") { run_share_with_options(2); }

TEST_CASE("schedules_with_evicted_keys") {
    run_schedules(locks_subject(), from_seed(1, draw_key_schedule), 100,
                  {"a retry of an evicted key", "a refusal for too many keys", "a reused key"});
}

// All replicas restart with a new program 64 ms after a transfer for a priority.
TEST_CASE("backoff_may_be_forgotten_when_all_replicas_are_down_at_once") {
    const RunResult result = run_schedule(locks_subject(), draw_schedule(20261228000796));
    CHECK_MESSAGE(result.law.empty(), result.law, "\n", result.story);
    CHECK(result.reached.contains("a transfer for a priority"));
}

// The preferred replica gets the leadership less than 5 s after its disk has stopped hanging.
TEST_CASE("backoff_ends_with_a_transfer_once_the_disk_is_trusted_again") {
    const RunResult result = run_schedule(locks_subject(), draw_schedule(20261228006718));
    CHECK_MESSAGE(result.law.empty(), result.law, "\n", result.story);
    CHECK(result.reached.contains("a backoff that a transfer has ended"));
}

// The straggler hears the beginning of a backoff as a guest, but not its end. Then all members
// restart, and let the straggler in again.
TEST_CASE("a_removed_replica_does_not_bring_back_a_backoff") {
    auto with_next_timing = [schedule =
                                 accounts::draw_straggler_schedule(20261229001709)]() mutable {
        ++schedule.seed;
        return schedule;
    };
    run_schedules(locks_subject(), with_next_timing, 10, {"a backoff that a transfer has ended"});
}

// The laws about priorities kill the member whose address is claimed next.
TEST_CASE("an_address_is_claimed_only_when_its_member_is_up_again") {
    const Schedule schedule = draw_option_schedule(20261228002478);
    REQUIRE(schedule.setup.uses_auto_join);
    REQUIRE(!schedule.setup.priorities.empty());
    const RunResult result = run_schedule(locks_subject(), schedule);
    CHECK_MESSAGE(result.law.empty(), result.law);
}

// A member is wiped before the cluster version allows subdirectories. Its successor needs a
// snapshot, and that cluster version waits for the wiped member.
TEST_CASE("a_lost_member_is_replaced_before_snapshots_are_possible") {
    const Schedule schedule = draw_option_schedule(20261231006120);
    REQUIRE(schedule.setup.uses_auto_join);
    REQUIRE(schedule.setup.has_subdirectory);
    const RunResult result = run_schedule(locks_subject(), schedule);
    CHECK_MESSAGE(result.law.empty(), result.law, "\n", result.story);
    CHECK(result.has_recovered);
}

TEST_CASE("each_pair_of_options_meets_in_all_values") {
    using Choice = std::pair<std::string, std::int64_t>;
    std::set<Choice> choices;
    std::set<std::pair<Choice, Choice>> pairs;
    for (std::uint64_t seed = 1; seed <= 2 * share; ++seed) {
        const Values values = drawn_values(draw_option_schedule(seed).setup);
        choices.insert(values.begin(), values.end());
        for (const auto& a : values)
            for (const auto& b : values) pairs.emplace(a, b);
    }
    for (const Choice& a : choices)
        for (const Choice& b : choices) {
            const bool is_decided = a == Choice("auto_join", 1) &&
                                    (b.first == "init" || b.first == "cluster_version_max");
            if (a.first < b.first && !is_decided)
                CHECK_MESSAGE(pairs.contains({a, b}), a.first, " ", a.second, " never meets ",
                              b.first, " ", b.second);
        }
}

// The seeds are those for which node_soak runs this kind.
TEST_CASE("schedules_with_a_disk_that_goes_back_in_time") {
    auto next = [seed = std::uint64_t{1}]() mutable {
        return draw_rollback_schedule(std::exchange(seed, seed + 4));
    };
    run_schedules(locks_subject(), next, 150, {"a disk that went back in time"});
}
