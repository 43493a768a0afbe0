// Schedules in which the replicas change between the releases of accounts.hpp.
#pragma once

#include "accounts.hpp"
#include "runs/further_schedules.hpp"

namespace accounts {

/// A third of the rollouts declare no versions.
inline Rollout draw_rollout(Random& random, std::size_t initial_members) {
    const Release first = release<OldTypes, 1, 1>(), undeclared = release<NewTypes, 1, 1>();
    const Release second = release<NewTypes, 1, 2>(), third = release<NewTypes, 1, 3>();
    const Release without_first = release<NewTypes, 2, 3>();
    Rollout rollout{draw_one_of<std::vector<Release>>(random, {{first, undeclared},
                                                               {first, undeclared},
                                                               {first, second},
                                                               {first, second},
                                                               {first, third},
                                                               {second, third, without_first}})};
    rollout.names_versions = rollout.releases.back().version > 1 && !random.one_in(4);
    const bool is_mixed = random.one_in(4);
    while (rollout.first_releases.size() < initial_members)
        rollout.first_releases.push_back(is_mixed && !random.one_in(3) ? Rollout::new_release
                                                                       : Rollout::old_release);
    return rollout;
}

/// The kinds of steps that are added to the usual kinds.
inline std::vector<Step::Kind> draw_upgrade_kinds(Random& random) {
    constexpr std::pair<Step::Kind, std::size_t> weights[] = {
        {Step::upgrade, 10},         {Step::upgrade_all, 3},
        {Step::downgrade, 6},        {Step::audit, 3},
        {Step::release_version, 2},  {Step::submit_novelties, 6},
        {Step::mixed_calls, 8},      {Step::add, 2},
        {Step::add_learner, 2},      {Step::remove, 2},
        {Step::backup, 3},           {Step::restore, 2},
        {Step::go_on_alone, 1},      {Step::replay, 1},
        {Step::overrule_release, 2}, {Step::interrupt_release, 2}};
    std::vector<Step::Kind> kinds;
    for (const auto& [kind, weight] : weights)
        if (kind == Step::upgrade || !random.one_in(3)) kinds.insert(kinds.end(), weight, kind);
    return kinds;
}

/// The cluster gets learners and further voters, and may lose a founder, before anything else.
inline void begin_with_changes_of_members(Random& random, std::vector<Step>& steps) {
    for (std::size_t i = 0, count = 1 + random.index(3); i < count; ++i) {
        steps[i].kind = draw_one_of(random, {Step::add, Step::add_learner, Step::add_learner});
        if (i > 0 && random.one_in(3)) steps[i].kind = Step::remove;
        steps[i].duration = 4s;
        steps[i + 1].wait = 500ms;
    }
}

inline Schedule draw_upgrade_schedule(std::uint64_t seed) {
    Random random(mix(seed, 5));
    Schedule schedule = draw_schedule(random.next());
    schedule.seed = seed;
    Setup& setup = schedule.setup;
    setup.rollout = draw_rollout(random, setup.initial_members);
    setup.uses_auto_join = setup.has_subdirectory = false;
    setup.uses_time = setup.timers_store_position = true;
    if (setup.storage == StateStorage::bytes) setup.storage = StateStorage::streams_off_loop;
    setup.holds_cluster_version = setup.rollout->names_versions && random.one_in(3);
    const std::vector<Step::Kind> kinds = draw_upgrade_kinds(random);
    for (Step& step : schedule.steps) {
        if (step.kind == Step::switch_version_hold && !setup.holds_cluster_version)
            step.kind = Step::upgrade;
        if (random.one_in(3)) step.kind = kinds[random.index(kinds.size())];
    }
    if (random.one_in(2)) begin_with_changes_of_members(random, schedule.steps);
    if (random.one_in(3)) draw_options(random, setup);
    return schedule;
}

/// The new release adds timers. The first audit lets the cluster record the old release, and no
/// step begins another cluster. So a member can go back for as long as version 1 is in force.
inline Schedule draw_timer_trial_schedule(std::uint64_t seed) {
    Schedule schedule = draw_upgrade_schedule(mix(seed, 7));
    schedule.seed = seed;
    Setup& setup = schedule.setup;
    setup.rollout = {{release<WithoutTimers, 1, 1>(), release<NewTypes, 1, 2>()}, {}, true};
    setup.rollout->first_releases.assign(setup.initial_members, Rollout::old_release);
    setup.holds_cluster_version = false;
    for (Step& step : schedule.steps) {
        const bool loses_data = step.kind >= Step::wipe && step.kind <= Step::restore;
        if (loses_data || step.kind == Step::switch_version_hold) step.kind = Step::upgrade_all;
        if (step.kind == Step::submit) step.kind = Step::submit_with_timers;
    }
    schedule.steps.front().kind = Step::audit;
    return schedule;
}

/// A rollout pauses while --auto-join replaces members. The first computer keeps the old release,
/// so the version must never rise.
inline Schedule draw_paused_rollout_schedule(std::uint64_t seed) {
    Schedule schedule = draw_schedule(mix(seed, 8));
    schedule.seed = seed;
    Setup& setup = schedule.setup;
    setup.uses_auto_join = setup.uses_init = setup.uses_time = setup.timers_store_position = true;
    setup.holds_cluster_version = setup.has_subdirectory = false;
    if (setup.storage == StateStorage::bytes) setup.storage = StateStorage::streams_off_loop;
    setup.rollout = {{release<OldTypes, 1, 1>(), release<NewTypes, 1, 2>()}, {}, true};
    setup.rollout->first_releases.assign(setup.initial_members, Rollout::new_release);
    setup.rollout->first_releases.front() = Rollout::old_release;
    Step& replacement = schedule.steps[schedule.steps.size() / 2];
    replacement.kind = Step::wipe;
    replacement.target = 1;
    return schedule;
}

/// A StragglerRun, and then a few of the usual steps. A quarter of the schedules raise only the
/// cluster version.
inline Schedule draw_straggler_schedule(std::uint64_t seed) {
    Random random(mix(seed, 6));
    const bool has_rollout = !random.one_in(4);
    Schedule schedule = (has_rollout ? draw_upgrade_schedule : draw_schedule)(random.next());
    schedule.seed = seed;
    Setup& setup = schedule.setup;
    if (has_rollout) {
        setup.rollout->first_releases.assign(setup.initial_members, Rollout::old_release);
    } else {
        setup.uses_auto_join = false;
        setup.holds_cluster_version = true;
    }
    schedule.steps.resize(10);
    schedule.steps.front().kind = Step::straggle;
    return schedule;
}

}  // namespace accounts
