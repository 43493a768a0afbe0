// The node's features and faults, and schedules that draw each of them independently.
//
// To add a feature, give it a row here, and call World::record_feature with its name where it has
// an effect. The nightly run then fails until it meets each other feature, or the pair is listed as
// impossible.
#pragma once

#include <span>

#include "upgrade_schedules.hpp"

namespace features {

using namespace accounts;

struct Feature {
    std::string_view name;
    std::uint64_t rarity;                ///< One schedule in so many has it.
    std::vector<Step::Kind> steps = {};  ///< configure() does the rest.
};

inline const std::vector<Feature> all{
    // Machines.
    {"a state as bytes", 3},
    {"streams on the loop", 4},
    {"streams off the loop", 3},
    {"a database", 3},
    {"subdirectories", 4},
    {"a thread for the machine", 5},
    {"timers", 2, {Step::submit_with_timers}},
    {"timers without a context", 3, {Step::submit_with_timers}},
    // Calls.
    {"idempotency keys", 3, {Step::submit_with_keys}},
    {"sequence numbers", 3, {Step::submit_with_keys}},
    {"commands for one term", 3, {Step::submit_in_term, Step::lead_again}},
    {"commands that free room", 2, {Step::mixed_calls}},
    {"large commands", 6, {Step::submit_large}},
    {"overload", 4, {Step::submit_costly}},
    {"reads without leases", 2, {Step::read}},
    {"leases", 3, {Step::read, Step::outlast_lease, Step::change_leases}},
    {"local reads", 3, {Step::read_local}},
    {"watches", 3, {Step::watch}},
    // Members.
    {"an even number of voters", 3},
    {"a single voter", 10},
    {"a learner", 4, {Step::add_learner}},
    {"an addition", 4, {Step::add}},
    {"a removal", 3, {Step::remove}},
    {"--auto-join", 4, {Step::auto_join}},
    {"a transfer of leadership", 3, {Step::transfer}},
    {"priorities", 8},
    // Operations.
    {"a transfer of a snapshot", 2, {Step::fault_in_snapshot, Step::fall_behind}},
    {"a catch-up from the kept log",
     2,
     {Step::fall_behind, Step::idle, Step::stall_kept_log, Step::damage_kept_log}},
    {"a snapshot on request", 3, {Step::snapshot}},
    {"verify", 3, {Step::verify}},
    {"a backup", 3, {Step::backup}},
    {"a restore", 4, {Step::backup, Step::backup, Step::restore}},
    {"an import", 6, {Step::import_data}},
    {"--alone", 6, {Step::go_on_alone}},
    {"--replay", 5, {Step::replay}},
    {"--accept-changed-types", 4, {Step::accept_changed_types}},
    // Upgrades.
    {"a held cluster version", 5, {Step::switch_version_hold}},
    {"mixed releases", 6, {Step::upgrade, Step::downgrade, Step::submit_novelties, Step::audit}},
    {"another type of answers", 6, {Step::upgrade, Step::downgrade, Step::submit_with_keys}},
    {"a migration", 6, {Step::upgrade_all, Step::submit_novelties, Step::interrupt_release}},
    {"a held version", 8, {Step::upgrade, Step::overrule_release}},
    {"release-version", 8, {Step::upgrade_all, Step::release_version}},
    // Faults of processes and clocks.
    {"a stop", 4, {Step::stop}},
    {"a kill", 4, {Step::kill, Step::kill_in_write, Step::kill_before_sync}},
    {"a power loss", 4, {Step::power_loss, Step::power_loss_in_write, Step::power_loss_of_all}},
    {"a hung machine", 5, {Step::hang_machine}},
    {"a pause", 4, {Step::pause}},
    {"a jump of the steady clock", 4, {Step::clock_jump}},
    {"a wrong clock", 3, {Step::wall_clock_step}},
    // Faults of the network.
    {"a partition", 4, {Step::isolate, Step::partition, Step::deafen}},
    {"a lost connection", 4, {Step::break_connection, Step::silence_connection}},
    {"a slow network", 4, {Step::slow_network}},
    // Faults of disks.
    {"a full disk", 3, {Step::full_disk}},
    {"a disk error", 4, {Step::failing_disk, Step::locked_database}},
    {"a hung disk", 4, {Step::hung_disk}},
    {"a slow disk", 4, {Step::slow_disk}},
    {"no descriptors", 4, {Step::no_descriptors}},
    {"a wiped disk", 7, {Step::wipe, Step::delete_directory}},
    {"a disk that went back in time", 6, {Step::take_images, Step::roll_back}},
    {"a contradicted replica", 4, {Step::contradict}},
};

using Names = std::set<std::string_view>;

/// No feature of `one` can meet another feature of `other`.
struct Exclusion {
    Names one, other;
    const char* reason;
};

inline const Names in_memory{"a state as bytes", "streams on the loop", "streams off the loop"};
inline const Names on_disk{"a database", "subdirectories"};
inline const std::vector<Exclusion> exclusions{
    {in_memory, in_memory, "a machine keeps its state in one way"},
    {in_memory, on_disk, "a machine keeps its state in one way"},
    {on_disk, {"timers without a context"}, "a database takes its position from the context"},
    {{"leases"}, {"reads without leases"}, "a run counts all its reads as one kind"},
    {{"leases"}, {"a jump of the steady clock"}, "leases require a bounded drift of that clock"},
};

/// Null if the pair is possible.
inline const char* why_impossible(std::string_view a, std::string_view b) {
    for (const auto& [one, other, reason] : exclusions)
        if ((one.contains(a) && other.contains(b)) || (one.contains(b) && other.contains(a)))
            return reason;
    return nullptr;
}

inline const Feature& find(std::string_view name) {
    for (const Feature& feature : all)
        if (feature.name == name) return feature;
    throw std::invalid_argument(fmt::format("'{}' is not in the list of features", name));
}

/// Of two features that exclude each other, either may stay.
inline Names draw_names(Random& random) {
    std::map<std::uint64_t, std::string_view> shuffled;
    for (const Feature& feature : all)
        if (random.one_in(feature.rarity)) shuffled.emplace(random.next(), feature.name);
    Names names;
    for (const auto& [place, name] : shuffled)
        if (std::none_of(names.begin(), names.end(), std::bind_front(why_impossible, name)))
            names.insert(name);
    return names;
}

inline void configure_releases(Setup& setup, Random& random, const auto& has) {
    setup.holds_cluster_version = has("a held cluster version");
    const bool needs_versions =
        has("a migration") || has("a held version") || has("release-version");
    if (!needs_versions && !has("mixed releases") && !has("another type of answers")) return;
    auto fits = [&](const Rollout& rollout) {
        return !needs_versions || rollout.releases.back().version > 1;
    };
    do setup.rollout = draw_rollout(random, setup.initial_members);
    while (!fits(*setup.rollout));
    if (has("another type of answers")) {
        setup.rollout->answers =
            draw_one_of(random, {Rollout::signed_number, Rollout::further_field});
        for (std::size_t& release : setup.rollout->first_releases) release = random.index(2);
    }
    setup.uses_time = setup.timers_store_position = true;
}

inline void configure(Setup& setup, Random& random, const Names& names) {
    auto has = [&](std::string_view name) { return names.contains(find(name).name); };
    setup.combines_features = true;
    setup.uses_auto_join = false;  // That would replace the steps of operators.
    setup.uses_init |=
        has("--auto-join");  // Otherwise it could join a second cluster of wiped founders.
    setup.has_subdirectory = has("subdirectories");
    setup.storage = has("a database") || has("subdirectories") ? StateStorage::database
                    : has("a state as bytes")                  ? StateStorage::bytes
                    : has("streams off the loop")              ? StateStorage::streams_off_loop
                                                               : StateStorage::streams_on_loop;
    setup.has_thread = has("a thread for the machine") || has("a hung machine");
    setup.apply_takes_context = !has("timers without a context");
    setup.uses_time =
        has("timers") || !setup.apply_takes_context || setup.storage == StateStorage::database;
    setup.waiting_bytes_max = has("overload") ? 2'000 : 1 << 20;
    setup.uses_leases = has("leases");
    setup.initial_members = has("a single voter") ? 1
                            : has("an even number of voters")
                                ? draw_one_of<std::size_t>(random, {2, 4, 4})
                                : draw_one_of<std::size_t>(random, {3, 3, 3, 5});
    setup.priorities.clear();
    if (has("priorities")) setup.priorities = draw_priorities(random.next());
    if (has("a transfer of a snapshot"))
        setup.snapshot_every = draw_one_of<std::uint64_t>(random, {3, 10});
    if (has("a catch-up from the kept log")) {
        setup.snapshot_every = draw_one_of<std::uint64_t>(random, {3, 10});
        setup.tuning.kept_snapshots = draw_one_of<std::uint64_t>(random, {3, 100'000, 100'000});
        setup.tuning.claim_time_min = draw_one_of(random, {2s, 30s});
    }
    setup.clocks_differ = has("a wrong clock");
    if (!has("a full disk")) setup.disk_bytes.reset();
    configure_releases(setup, random, has);
}

/// A fault excuses most failures. So the first half of the steps has no faults.
inline void begin_calmly(Schedule& schedule, std::vector<Step::Kind> kinds, Random& random) {
    schedule.setup.begins_calmly = true;
    std::erase_if(kinds, std::not_fn(is_harmless));
    for (Step& step : std::span(schedule.steps).first(schedule.steps.size() / 2)) {
        step.kind = kinds[random.index(kinds.size())];
        step.duration = ample_timeout;
    }
}

/// The first choices of a combined schedule, in the order in which they are drawn.
struct Combination {
    explicit Combination(std::uint64_t seed) : random(mix(seed, 9)) {}

    Random random;
    std::uint64_t seed_of_options = random.next();
    Names names = draw_names(random);
};

/// The options and the times of the steps are those of draw_option_schedule().
inline Schedule draw_combined_schedule(std::uint64_t seed) {
    auto [random, seed_of_options, names] = Combination(seed);
    Schedule schedule = draw_option_schedule(seed_of_options);
    schedule.seed = seed;
    configure(schedule.setup, random, names);
    std::vector<Step::Kind> kinds(30, Step::submit);
    for (const std::string_view name : names)
        for (const Step::Kind kind : find(name).steps)
            kinds.insert(kinds.end(), std::max<std::uint64_t>(step_kinds[kind].weight, 3), kind);
    int additions_due = 0;  // A recovery leaves a single member.
    for (Step& step : schedule.steps) {
        step.kind = kinds[random.index(kinds.size())];
        if (step.kind == Step::restore || step.kind == Step::go_on_alone ||
            step.kind == Step::import_data) {
            additions_due = 2;
        } else if (additions_due > 0 && random.one_in(3)) {
            --additions_due;
            step.kind = Step::add;
        }
    }
    if (!schedule.setup.disk_bytes && !schedule.setup.clocks_differ && random.one_in(4))
        begin_calmly(schedule, kinds, random);
    return schedule;
}

}  // namespace features
