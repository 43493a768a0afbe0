// Kinds of schedules that only the library's own tests run. They test the node, not a machine.
#pragma once

#include "little_raft/node/testing/schedules/schedule.hpp"

namespace little_raft::node::detail::simulation {

/// A new field of Tuning stops the compilation here. draw_setup() draws six fields, and the
/// simulated disk sets those of the log. Tests with loads choose kept_answer_bytes_max and
/// controls_overload. Schedules that combine features draw the limits of the kept log.
inline void draw_tuning(Random& random, Tuning& tuning) {
    [[maybe_unused]] auto& [segment_bytes, sessions_max, batch_bytes, in_flight_max,
                            in_flight_bytes_max, answers_per_turn, queue_bytes_max, block_bytes,
                            chunk_bytes, cached_snapshot_bytes, keys_max, key_age_min,
                            key_segments_max, key_age_kept, kept_answer_bytes_max, first_window,
                            log_block_bytes, spare_segments_max, controls_overload, kept_snapshots,
                            claim_time_min] = tuning;
    in_flight_bytes_max = draw_one_of<std::size_t>(random, {500, 20'000, 8 << 20});
    answers_per_turn = draw_one_of<std::uint64_t>(random, {1, 5, 1'000});
    queue_bytes_max = draw_one_of<std::size_t>(random, {500, 20'000, 64 << 20});
    cached_snapshot_bytes = draw_one_of<std::uint64_t>(random, {0, 1'000, 64 << 20});
    key_age_min = draw_one_of(random, {0ms, 300ms, 3000ms});
    first_window = draw_one_of<std::size_t>(random, {1, 16, 1'000});
}

/// Values for the options that draw_schedule() leaves fixed or rare. No value depends on another
/// value, and each fits all kinds of steps.
inline void draw_options(Random& random, Setup& setup) {
    setup.heartbeat = draw_one_of<Duration>(random, {20ms, 50ms, 120ms});
    setup.election_timeout = draw_one_of<Duration>(random, {300ms, 500ms, 1s});
    setup.lease_drift = draw_one_of<Duration>(random, {1ms, 10ms, 200ms});
    setup.log_bytes_max = draw_one_of<std::uint64_t>(random, {1, 2'000, 100'000, 64 << 20});
    setup.index_gap = draw_one_of<std::optional<std::uint64_t>>(random, {{}, 100'000, 1 << 30});
    setup.cluster.assign(draw_one_of<std::size_t>(random, {1, 4, 255}), 'c');
    if (random.one_in(4)) setup.priorities = draw_priorities(random.next());
    setup.bandwidths.disk = draw_one_of<std::uint64_t>(random, {0, 0, 0, 5'000'000});
    setup.bandwidths.link = draw_one_of<std::uint64_t>(random, {0, 0, 5'000'000});
    draw_tuning(random, setup.tuning);
}

/// A schedule in which one disk goes back in time. Until then the cluster has at least three voters
/// and loses no other disk, so that the replica is no majority in any membership of its image.
inline Schedule draw_rollback_schedule(std::uint64_t seed) {
    Random random(mix(seed, 2));
    Schedule schedule = draw_schedule(random.next());
    schedule.seed = seed;
    schedule.setup.uses_auto_join = false;
    schedule.setup.initial_members = std::max<std::size_t>(schedule.setup.initial_members, 3);
    std::vector<Step>& steps = schedule.steps;
    const std::size_t rollback = steps.size() / 2;
    for (std::size_t i = 0; i < rollback; ++i)
        if (Step::Kind& kind = steps[i].kind;
            kind == Step::add_learner || kind == Step::remove || kind >= Step::wipe)
            kind = Step::submit;
    steps[random.index(rollback)].kind = Step::take_images;
    steps[rollback].kind = Step::roll_back;
    return schedule;
}

/// Draws the steps by draw_schedule() or draw_rollback_schedule(), and varies the options.
inline Schedule draw_option_schedule(std::uint64_t seed) {
    Random random(mix(seed, 3));
    const bool has_rollback = random.one_in(8);
    Schedule schedule = (has_rollback ? draw_rollback_schedule : draw_schedule)(random.next());
    schedule.seed = seed;
    Setup& setup = schedule.setup;
    draw_options(random, setup);
    if (!has_rollback && random.one_in(8)) {
        setup.uses_auto_join = setup.uses_init = true;
        setup.holds_cluster_version = false;
    }
    setup.copies_on_write = random.one_in(4);
    if (random.one_in(4)) {
        setup.tuning.segment_bytes = 3'000;
        setup.disk_bytes = draw_one_of<std::uint64_t>(random, {50'000, 70'000, 100'000});
    }
    return schedule;
}

/// The state stays small, and snapshots are frequent enough that a restart has little to apply.
inline Setup draw_setup_for_load(Random& random) {
    Setup setup = draw_setup(random);
    setup.initial_members = draw_one_of<std::size_t>(random, {1, 3, 3, 3, 5});
    setup.holds_cluster_version = false;
    setup.snapshot_every = draw_one_of<std::uint64_t>(random, {100, 300});
    setup.waiting_bytes_max = draw_one_of<std::size_t>(random, {300'000, 64 << 20});
    setup.log_bytes_max = draw_one_of<std::uint64_t>(random, {500'000, 64 << 20});
    setup.heartbeat = draw_one_of<Duration>(random, {50ms, 120ms});
    setup.election_timeout = draw_one_of<Duration>(random, {500ms, 1s});
    setup.link_latency = draw_one_of<Duration>(random, {0ms, 25ms, 60ms});
    setup.disk_latency = draw_one_of<Duration>(random, {0ms, 5ms, 30ms});
    setup.tuning = {
        .segment_bytes = 100'000, .keys_max = 200, .key_age_min = 300ms, .key_segments_max = 2};
    setup.tuning.batch_bytes = draw_one_of<std::size_t>(random, {1, 600, 16 << 10});
    setup.tuning.in_flight_bytes_max = draw_one_of<std::size_t>(random, {512 << 10, 1 << 20});
    setup.tuning.kept_answer_bytes_max = setup.tuning.in_flight_bytes_max / 4;
    setup.tuning.answers_per_turn = setup.tuning.batch_bytes / 200 + 1;  // About a full batch.
    return setup;
}

/// The apply, the disk or the link limits the cluster to about 100 of these commands per second.
inline Load draw_limited_commands(Random& random, Bandwidths& bandwidths) {
    Load load{random.one_in(4) ? Load::keyed_commands : Load::commands};
    if (random.one_in(2)) {
        load.cost = 10ms;
    } else if (random.one_in(2)) {
        load.command_bytes = 2'000;
        bandwidths.disk = 200'000;
    } else {
        // On a narrower link, a heartbeat would wait too long behind one part of a message.
        load.command_bytes = 10'000;
        bandwidths.link = 1'000'000;
    }
    load.timeout = draw_one_of<Duration>(random, {1s, 2s});
    if (random.one_in(2)) load.replicas = {random.index(3)};
    return load;
}

/// A minority of the computers is faster, so a load on one of them can leave the majority behind.
inline void draw_faster_minority(Random& random, Setup& setup) {
    setup.speeds.assign(setup.initial_members, 1);
    for (std::size_t count = setup.initial_members / 2; count > 0; --count)
        setup.speeds[random.index(setup.speeds.size())] = draw_one_of(random, {1.0, 1.4, 3.0});
}

/// Steady clients call throughout, and a few steps disturb the cluster. See LoadedRun.
inline Schedule draw_loaded_schedule(std::uint64_t seed) {
    constexpr Duration longer_than_any_run = 10min;
    Random random(mix(seed, 4));
    Schedule schedule{seed, draw_setup_for_load(random), {}};
    schedule.setup.has_thread = seed % 13 >= 10;
    Bandwidths& bandwidths = schedule.setup.bandwidths;
    Load commands = draw_limited_commands(random, bandwidths), reads{Load::reads},
         watches{Load::watches};
    // A single member sends nothing, so no link can limit it.
    if (schedule.setup.initial_members == 1 && bandwidths.link > 0)
        bandwidths.disk = std::exchange(bandwidths.link, 0);
    // A timeout of less than five round trips costs throughput, as the manual says.
    if (schedule.setup.link_latency > 50ms) commands.timeout = 2s;
    const double times_capacity = draw_one_of(random, {0.3, 0.6, 0.6, 2.0, 10.0});
    commands.set_rate(times_capacity * commands.capacity(bandwidths), longer_than_any_run);
    reads.set_rate(draw_one_of(random, {5.0, 200.0}), longer_than_any_run);
    watches.set_rate(draw_one_of(random, {5.0, 50.0}), longer_than_any_run);
    schedule.loads = {commands, reads, watches};
    for (std::uint64_t count = 1 + random.below(4); count > 0; --count) {
        const Step::Kind kind = draw_one_of(
            random,
            {Step::transfer, Step::stop, Step::kill, Step::power_loss, Step::pause, Step::isolate,
             Step::break_connection, Step::slow_network, Step::hung_disk, Step::slow_disk,
             Step::long_save, Step::long_save, Step::long_save, Step::long_save, Step::burst,
             Step::burst_of_large_answers, Step::lead_again, Step::lead_again});
        schedule.steps.push_back({.kind = kind,
                                  .wait = draw_one_of<Duration>(random, {200ms, 2s, 6s}),
                                  .target = random.index(4),
                                  .duration = draw_one_of<Duration>(random, {300ms, 1s, 3s}),
                                  .count = 1 + random.index(30),
                                  .seed = random.next()});
    }
    // Once a slow replica is down, the other slow replica is a minority. It may then fall behind
    // and refuse its share of the load.
    if (times_capacity < 1 || !commands.replicas.empty())
        draw_faster_minority(random, schedule.setup);
    return schedule;
}

}  // namespace little_raft::node::detail::simulation
