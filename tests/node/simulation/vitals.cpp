// Simulated clusters whose disks fill up, whose clocks are wrong, and whose machines hang.
#include <doctest/doctest.h>

#include "runs/scripted_cluster.hpp"

namespace {

using namespace little_raft;
using namespace node::detail::simulation;

/// With segments of this size, a replica refuses commands when so much is left.
constexpr std::uint64_t reserve = 64 << 10;

struct Trial : ScriptedCluster {
    explicit Trial(const Setup& setup) : ScriptedCluster(setup, 1) {
        run_for(10s);
        while (all.size() < setup.initial_members) all.push_back({all.size() + 1});
    }

    ReplicaId follower() const { return {leader().value % all.size() + 1}; }
    bool says(std::string_view words) const { return story().find(words) != std::string::npos; }

    /// Twenty calls a second, unless the load says how long it lasts.
    Endings offer(Load load, std::uint64_t calls = 20) {
        load.calls = calls;
        if (load.duration == Duration{}) load.duration = 50ms * static_cast<int>(calls);
        begin_load(load);
        run_for(load.duration + 3s);
        return endings();
    }
    void check_serves(const Load& load, std::uint64_t calls = 20) {
        const std::uint64_t answered = offer(load, calls).answered;
        CHECK_MESSAGE(answered == calls, story());
    }
    void check_refuses(const Load& load) {
        const std::uint64_t refused = offer(load).not_done;
        CHECK_MESSAGE(refused == 20, story());
    }

    void leave_room_everywhere(std::optional<std::uint64_t> bytes) {
        for (const ReplicaId id : all) leave_room(id, bytes);
        run_for(2s);
    }
    void disturb(Step::Kind kind, ReplicaId id) {
        take({kind, {}, static_cast<std::size_t>(id.value), 1s, 1, 0});
    }

    std::vector<ReplicaId> all;
};

Load on(ReplicaId id, Load load = {}) {
    load.replicas = {static_cast<std::size_t>(id.value)};
    return load;
}

Setup with_small_segments(bool copies_on_write = false) {
    Setup setup = default_setup();
    setup.tuning.segment_bytes = reserve;
    setup.copies_on_write = copies_on_write;
    return setup;
}

Setup with_time() {
    Setup setup = default_setup();
    setup.uses_time = true;
    return setup;
}

}  // namespace

TEST_CASE("snapshots_keep_a_small_disk_from_filling") {
    for (const StateStorage storage :
         {StateStorage::bytes, StateStorage::streams_off_loop, StateStorage::database})
        for (const bool copies_on_write : {false, true}) {
            Setup setup = with_small_segments(copies_on_write);
            setup.storage = storage;
            setup.uses_time = storage == StateStorage::database;
            setup.disk_bytes = 9 * reserve;
            Trial cluster(setup);
            // A simulated save may stall for 1.5 s, and the disk must hold that much of the load.
            cluster.check_serves({.duration = 45s, .command_bytes = 5'000}, 300);
            CHECK(!cluster.says("has stopped"));
        }
}

TEST_CASE("nearly_full_disks_refuse_only_commands") {
    Setup setup = with_small_segments();
    setup.uses_time = true;
    Trial cluster(setup);
    cluster.check_serves({.timer = 10s}, 1);
    cluster.leave_room_everywhere(reserve / 2);
    CHECK(cluster.says("the disk is full"));
    CHECK(cluster.status(cluster.leader()).lacks_room);
    cluster.check_refuses({});
    REQUIRE(cluster.has_timer(cluster.leader()));
    cluster.check_serves({.kind = Load::reads});
    cluster.check_serves({.frees_room = true});
    CHECK(!cluster.has_timer(cluster.leader()));

    const ReplicaId successor = cluster.follower();
    cluster.transfer(successor);
    cluster.run_for(3s);
    CHECK(cluster.leader() == successor);
    cluster.disturb(Step::power_loss_of_all, successor);
    cluster.run_for(5s);
    cluster.check_serves({.kind = Load::reads});

    cluster.leave_room_everywhere({});
    cluster.check_serves({}, 100);
    CHECK(cluster.says("there is enough space again"));
    CHECK(!cluster.says("has stopped"));
}

TEST_CASE("a_command_that_does_not_fit_is_refused") {
    Trial cluster(with_small_segments());
    cluster.leave_room_everywhere(4 * reserve);
    cluster.check_refuses({.command_bytes = 5 * reserve, .frees_room = true});
    cluster.check_serves({});
}

TEST_CASE("deletions_do_not_wait_for_the_backoff_of_a_failed_snapshot") {
    // The snapshots fail for so long that their backoff has reached its maximum.
    for (const Duration full_for : {70s, 80s, 90s}) {
        Trial cluster(with_small_segments());
        cluster.check_serves({.command_bytes = 5'000});
        cluster.leave_room_everywhere(0);
        cluster.run_for(full_for);
        REQUIRE(cluster.says("a snapshot failed"));
        cluster.leave_room_everywhere(reserve);
        cluster.check_serves({.frees_room = true});
    }
}

TEST_CASE("one_full_disk_stops_no_other_replica") {
    for (const bool is_leader : {false, true})
        for (const std::uint64_t room : {std::uint64_t{0}, reserve / 2}) {
            Trial cluster(with_small_segments(/*copies_on_write=*/true));
            const ReplicaId full = is_leader ? cluster.leader() : cluster.follower();
            const ReplicaId other = is_leader ? cluster.follower() : cluster.leader();
            cluster.leave_room(full, room);
            cluster.run_for(5s);
            cluster.check_serves(on(other, {.command_bytes = 5'000}), 100);
            CHECK(cluster.leader() != full);
            cluster.check_refuses(on(full));
            cluster.leave_room(full, {});
            cluster.run_for(5s);
            cluster.check_serves(on(full));
            CHECK(!cluster.says("has stopped"));
        }
}

TEST_CASE("a_follower_recovers_with_less_room_than_the_entries_that_have_waited") {
    Trial cluster(with_small_segments());
    const ReplicaId full = cluster.follower();
    cluster.leave_room(full, 0);
    cluster.check_serves(on(cluster.leader(), {.command_bytes = 5'000}), 100);
    cluster.leave_room(full, 3 * reserve);
    cluster.run_for(40s);
    cluster.check_serves(on(full));
}

TEST_CASE("commands_are_refused_unless_a_majority_has_room") {
    Trial cluster(with_small_segments());
    const ReplicaId leader = cluster.leader(), full = cluster.follower();
    cluster.leave_room(full, 0);
    const ReplicaId third{full.value % 3 + 1};
    cluster.take({Step::kill, {}, static_cast<std::size_t>(third.value), 10s, 1, 0});
    cluster.run_for(2s);
    cluster.check_refuses(on(leader));
    CHECK(cluster.says("the disks of other replicas are full"));
    cluster.run_for(10s);
    cluster.check_serves(on(leader));
}

TEST_CASE("a_replica_that_has_room_again_says_that_other_disks_are_still_full") {
    Trial cluster(with_small_segments());
    const ReplicaId first = cluster.follower();
    const std::string line = fmt::format("replica {}: the disks of other replicas", first.value);
    cluster.leave_room(first, reserve / 2);
    cluster.run_for(2s);
    cluster.leave_room_everywhere(reserve / 2);
    REQUIRE(!cluster.says(line));
    cluster.leave_room(first, std::nullopt);
    cluster.run_for(2s);
    CHECK_MESSAGE(cluster.says(line), cluster.story());
}

TEST_CASE("writes_are_accepted_again_after_half_of_the_state_is_deleted") {
    for (std::uint64_t seed = 1; seed <= 12; ++seed) {
        INFO("seed ", seed);
        Random random(seed);
        Setup setup = with_small_segments(random.one_in(2));
        setup.initial_members = 1 + random.index(4);
        setup.storage = draw_one_of(random, {StateStorage::bytes, StateStorage::streams_off_loop});
        setup.snapshot_every = draw_one_of<std::uint64_t>(random, {50, 10'000});
        setup.tuning.block_bytes = 8'000;
        setup.disk_bytes = (10 + random.below(20)) * reserve;
        const std::size_t bytes = 2'000 + random.index(8'000);
        const auto growth = static_cast<std::int64_t>(bytes);
        const Duration pause = draw_one_of<Duration>(random, {0s, 1s});
        Trial cluster(setup);
        std::uint64_t stored = 0;
        for (int round = 0; round < 2; ++round) {
            for (std::uint64_t more = 1; more > 0; stored += more) {
                const auto endings =
                    cluster.offer({.command_bytes = bytes, .pause = pause, .growth = growth});
                REQUIRE_MESSAGE(endings.others == 0, cluster.story());
                more = endings.answered;
            }
            CHECK(stored * bytes > *setup.disk_bytes / 3);
            if (random.one_in(3)) cluster.disturb(Step::power_loss_of_all, cluster.leader());
            cluster.run_for(5s);
            cluster.check_serves({.kind = Load::reads});
            cluster.check_serves({.frees_room = true, .growth = -growth}, stored / 2);
            stored -= stored / 2;
            cluster.run_for(35s);
            cluster.check_serves({.command_bytes = bytes});
        }
        CHECK(!cluster.says("has stopped"));
    }
}

TEST_CASE("reads_go_on_whichever_disks_fill_at_the_same_instant") {
    for (std::uint64_t seed = 0; seed < 32; ++seed) {
        INFO("seed ", seed);
        Random random(seed);
        Setup setup = with_small_segments(/*copies_on_write=*/true);
        setup.initial_members = 2 + random.index(4);
        if (random.one_in(3)) setup.priorities = draw_priorities(seed);
        Trial cluster(setup);
        cluster.begin_load({.calls = 200, .duration = 2s, .command_bytes = 10});
        cluster.run_for(draw_duration(random, 4s));
        for (const ReplicaId id : cluster.all)
            if (!random.one_in(3)) cluster.leave_room(id, 0);
        cluster.run_for(5s);
        REQUIRE_MESSAGE(cluster.leader().value != 0, cluster.story());
        cluster.check_serves(on(cluster.leader(), {.kind = Load::reads}), 400);
    }
}

TEST_CASE("a_leader_steps_down_if_its_disk_hangs_while_its_log_waits_for_room") {
    Setup setup = with_small_segments(/*copies_on_write=*/true);
    setup.snapshot_every = 3;
    setup.tuning.kept_snapshots = 0;
    Trial cluster(setup);
    const ReplicaId leader = cluster.leader(), absent = cluster.follower();
    // It will need the snapshot from the hung disk, so the leader cannot commit and hand over.
    cluster.take({Step::kill, {}, static_cast<std::size_t>(absent.value), 20s, 1, 0});
    cluster.check_serves(on(leader));
    cluster.leave_room(leader, 0);
    cluster.offer(on(leader, {.command_bytes = reserve}), 1);
    cluster.run_for(5s);
    REQUIRE_MESSAGE(cluster.says("waiting for free disk space"), cluster.story());
    cluster.take({Step::hung_disk, {}, static_cast<std::size_t>(leader.value), 60s, 1, 0});
    cluster.run_for(30s);
    cluster.check_serves(on(absent));
}

TEST_CASE("a_leader_that_alone_refuses_deletions_gives_way") {
    Trial cluster(with_small_segments());
    const ReplicaId leader = cluster.leader();
    cluster.leave_room_everywhere(reserve / 2);
    cluster.leave_room(leader, reserve / 8);
    cluster.run_for(5s);
    CHECK(cluster.leader() != leader);
}

TEST_CASE("a_leader_with_a_full_disk_stays_if_a_needed_voter_is_frozen") {
    Trial cluster(with_small_segments());
    const ReplicaId leader = cluster.leader();
    cluster.take({Step::pause, {}, static_cast<std::size_t>(cluster.follower().value), 10s, 1, 0});
    cluster.leave_room(leader, 0);
    cluster.check_serves(on(leader, {.kind = Load::reads}), 140);
}

TEST_CASE("a_replica_that_cannot_store_a_vote_declines_a_handover") {
    Trial cluster(with_small_segments());
    const ReplicaId full = cluster.follower();
    cluster.leave_room(full, 0);
    cluster.run_for(2s);
    cluster.transfer(full);
    cluster.check_serves(on(full, {.kind = Load::reads}), 100);
}

TEST_CASE("a_full_log_refuses_only_ordinary_commands") {
    Setup setup = default_setup();
    setup.log_bytes_max = 50'000;
    Trial cluster(setup);
    for (const ReplicaId id : cluster.all) cluster.set_lacks_threads(id, true);
    const Term term = cluster.status(cluster.leader()).raft.term;
    CHECK(cluster.offer({.command_bytes = 5'000}, 100).others == 0);
    CHECK(cluster.says("the log is full"));
    cluster.check_refuses({});
    cluster.check_serves({.command_bytes = 1'000, .frees_room = true}, 600);
    const ReplicaId leader = cluster.leader();
    cluster.administer(leader, node::detail::Call::remove, cluster.follower(), 5s);
    cluster.run_for(5s);
    CHECK(cluster.status(leader).membership.members.size() == 2);
    CHECK(cluster.status(leader).raft.term == term);
    CHECK(cluster.offer(on(leader, {.command_bytes = 20'000, .frees_room = true}), 100).not_done >
          0);
    for (const ReplicaId id : cluster.all) cluster.set_lacks_threads(id, false);
    cluster.run_for(40s);
    cluster.check_serves(on(leader));
}

TEST_CASE("a_log_at_its_memory_bound_refuses_deletions_at_once") {
    Setup setup = default_setup();
    setup.log_bytes_max = 50'000;
    Trial cluster(setup);
    for (const ReplicaId id : cluster.all) cluster.set_lacks_threads(id, true);
    cluster.offer({.command_bytes = 20'000, .frees_room = true}, 200);
    cluster.run_for(30s);
    // The timeout is long, so these calls end in time only if they are refused.
    cluster.begin_load({.calls = 20, .duration = 1s, .timeout = 60s, .frees_room = true});
    cluster.run_for(2s);
    CHECK_MESSAGE(cluster.endings().not_done == 20, cluster.story());
}

TEST_CASE("a_newcomer_with_a_backlog_is_neither_promoted_nor_ready") {
    Setup setup = default_setup();
    setup.initial_members = 1;
    setup.log_bytes_max = 50'000;
    setup.combines_features = true;
    Trial cluster(setup);
    const ReplicaId leader{1}, newcomer{2};
    auto votes = [&] { return !cluster.status(leader).membership.members.back().learner; };
    cluster.add(newcomer, /*as_learner=*/true);
    cluster.run_for(5s);
    cluster.set_lacks_threads(newcomer, true);
    cluster.check_serves(on(leader, {.command_bytes = 5'000}), 40);
    CHECK(cluster.is_ready(newcomer));  // It has been ready before.

    cluster.take({Step::kill, {}, 2, {}, 1, 0});
    cluster.run_for(1ns);
    cluster.set_lacks_threads(newcomer, true);
    cluster.run_for(3s);
    cluster.add(newcomer, /*as_learner=*/false);
    cluster.check_serves(on(leader));
    REQUIRE(cluster.status(newcomer).raft.last_applied == cluster.status(leader).raft.last_applied);
    CHECK(!votes());
    CHECK(!cluster.is_ready(newcomer));

    SUBCASE("until it has saved") { cluster.set_lacks_threads(newcomer, false); }
    SUBCASE("unless the leader's log is full too") {
        cluster.set_lacks_threads(leader, true);
        cluster.offer(on(leader, {.command_bytes = 5'000, .frees_room = true}), 32);
    }
    CHECK_MESSAGE(cluster.run_until([&] { return votes() && cluster.is_ready(newcomer); }, 40s),
                  cluster.story());
}

TEST_CASE("full_logs_of_followers_are_not_reported_as_full_disks") {
    Setup setup = default_setup();
    setup.log_bytes_max = 50'000;
    Trial cluster(setup);
    for (const ReplicaId id : cluster.all) cluster.set_lacks_threads(id, id != cluster.leader());
    CHECK(cluster.offer({.command_bytes = 5'000}, 60).not_done > 0);
    CHECK(cluster.says("the logs of other replicas are full"));
    CHECK(!cluster.says("disks of other replicas"));
}

TEST_CASE("replicas_start_on_full_disks") {
    for (const bool copies_on_write : {false, true}) {
        Trial cluster(with_small_segments(copies_on_write));
        // A start frees the unused end of the last segment. With some lengths of the log, that is
        // enough for an election but not for the snapshots after it, which then rightly fail.
        cluster.check_serves({}, 40);
        cluster.disturb(Step::power_loss_of_all, cluster.leader());
        cluster.leave_room_everywhere(0);
        cluster.run_for(5s);
        for (const ReplicaId id : cluster.all) CHECK(cluster.status(id).lacks_room);
        cluster.leave_room_everywhere({});
        cluster.run_for(5s);
        cluster.check_serves({});
        CHECK_MESSAGE(!cluster.says("No space left"), cluster.story());
    }
}

TEST_CASE("a_leader_with_a_wrong_clock_fires_no_timer") {
    for (const Duration step : {Duration(2min), Duration(-2min)}) {
        Setup setup = with_time();
        setup.priorities = {1};
        Trial cluster(setup);
        const ReplicaId preferred{1};
        REQUIRE(cluster.leader() == preferred);
        cluster.check_serves({.timer = 60s}, 1);
        cluster.step_wall_clock(preferred, step);
        cluster.check_serves({});
        CHECK(cluster.says("120.0 s"));
        CHECK(cluster.status(preferred).clock_difference > 119s);
        cluster.run_for(45s);
        CHECK(cluster.has_timer(preferred));
        cluster.run_for(10s);
        CHECK(!cluster.has_timer(preferred));
        CHECK(!cluster.run_until([&] { return cluster.leader() == preferred; }, 150s));
        const ReplicaId witness{5 - cluster.leader().value};
        cluster.take({Step::stop, {}, static_cast<std::size_t>(witness.value), 30s, 1, 0});
        CHECK(!cluster.run_until([&] { return cluster.leader() == preferred; }, 40s));
        cluster.step_wall_clock(preferred, -step);
        CHECK(cluster.run_until([&] { return cluster.leader() == preferred; }, 15s));
    }
}

TEST_CASE("the_clock_of_a_removed_replica_counts_no_more") {
    Trial cluster(default_setup());
    const ReplicaId leader = cluster.leader(), removed = cluster.follower();
    cluster.step_wall_clock(removed, 1h);
    cluster.run_for(1s);
    REQUIRE(cluster.status(leader).clock_difference > 1s);
    cluster.administer(leader, node::detail::Call::remove, removed, 1s);
    cluster.run_for(1s);  // It is still connected.
    CHECK(cluster.status(leader).clock_difference < 1s);
}

// A Checkup draws clusters with two different times.
TEST_CASE("a_leader_stays_if_no_two_clocks_agree") {
    Trial cluster(with_time());
    const ReplicaId leader = cluster.leader();
    const Term term = cluster.status(leader).raft.term;
    cluster.step_wall_clock(leader, 1h);
    cluster.step_wall_clock(cluster.follower(), 2h);
    cluster.check_serves({});
    CHECK_MESSAGE(cluster.status(leader).raft.term == term, cluster.story());
    CHECK(cluster.says("the clock of replica"));
}

TEST_CASE("a_wrong_clock_fires_no_timer_after_a_witness_has_died") {
    Trial cluster(with_time());
    const ReplicaId dead = cluster.leader(), wrong = cluster.follower();
    cluster.step_wall_clock(wrong, 2min);
    cluster.check_serves({.timer = 60s}, 1);
    cluster.take({Step::kill, {}, static_cast<std::size_t>(dead.value), 1h, 1, 0});
    cluster.run_for(5s);
    cluster.transfer(wrong);
    cluster.run_for(20s);
    REQUIRE(cluster.says("is stepping down, because its clock"));
    cluster.check_serves(on(wrong));
    CHECK(cluster.has_timer(wrong));
}

TEST_CASE("machine_thread_with_slow_batches_causes_no_election") {
    Setup setup = default_setup();
    setup.has_thread = true;
    Trial cluster(setup);
    const ReplicaId leader = cluster.leader();
    const Term term = cluster.status(leader).raft.term;
    cluster.begin_load(on(leader, {.calls = 3, .cost = 3s, .timeout = 1min}));
    cluster.run_for(20s);
    CHECK(cluster.endings().answered == 3);
    CHECK(cluster.status(leader).raft.term.value == term.value);
}

TEST_CASE("a_replica_is_not_live_only_if_it_alone_hangs") {
    Setup setup = default_setup();
    setup.has_thread = setup.combines_features = true;
    Trial cluster(setup);
    const ReplicaId slow = cluster.follower();
    auto fails_within = [&](Duration time) {
        return cluster.run_until([&] { return !cluster.is_live(slow); }, time);
    };
    cluster.take({Step::hang_machine, {}, static_cast<std::size_t>(slow.value), 50s, 1, 0});
    CHECK(!fails_within(29s));
    CHECK(fails_within(5s));
    cluster.run_for(25s);
    cluster.begin_load({.calls = 1, .cost = 60s, .timeout = 5min});
    CHECK(!fails_within(70s));
    cluster.disturb(Step::kill, slow);  // It repeats that long command alone.
    cluster.run_for(2s);
    CHECK(!fails_within(70s));
}
