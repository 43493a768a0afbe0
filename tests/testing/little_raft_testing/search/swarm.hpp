// Many seeds, each with a cluster and a mix of faults of its own, since what one mix hides another
// shows; and what to do with one that fails: make it short, tell it, keep it.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <initializer_list>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "../components/check_snapshots.hpp"
#include "../components/hand_over.hpp"
#include "../components/waiting_clients.hpp"
#include "../invariants/invariants.hpp"
#include "../model/record.hpp"
#include "../model/schedule.hpp"
#include "../model/subject.hpp"
#include "../report/clock_probe.hpp"
#include "../report/encoding_diagnosis.hpp"
#include "../report/report.hpp"
#include "../simulator/committed_machine.hpp"
#include "../simulator/simulator.hpp"
#include "../util/random.hpp"
#include "../util/threads.hpp"
#include "../util/watch.hpp"

namespace little_raft::testing {

// ----- Drawing -----------------------------------------------------------------------------------

namespace detail {

/// How often each step comes, in 256ths.
class Mix {
 public:
    /// Faults are missing in a good share of all mixes; timers fire often or seldom; partitions
    /// last or do not; where time passes by itself, few messages are moved by hand.
    static Mix draw(Random& random, const Configuration& configuration,
                    bool members_change = false) {
        static constexpr std::array<std::uint64_t, step_kinds> usual = {
            200, 12, 12, 3, 28, 1, 24, 20, 6, 14, 4, 3, 10, 4, 8, 2, 3, 3, 2, 4, 8, 40, 10};
        std::array<std::uint64_t, step_kinds> weights = usual;
        if (!members_change) weights[static_cast<std::size_t>(Step::change)] = 0;
        for (std::size_t i = 0; i < step_kinds; ++i) {
            if (weights[i] == 0) continue;
            weights[i] *= 1 + random.below(4);
            if (is_fault(static_cast<Step>(i)) && random.one_in(2)) weights[i] = 0;
        }
        if (configuration.async_disk == 0) weights[static_cast<std::size_t>(Step::end_sync)] = 0;
        if (random.one_in(2)) weights[static_cast<std::size_t>(Step::end_sync)] /= 8;
        // Reads bring about messages that may stand in for others.
        if (random.one_in(3)) weights[static_cast<std::size_t>(Step::read)] = 0;
        auto scale = [&](Step step, std::uint64_t times, std::uint64_t parts) {
            auto& weight = weights[static_cast<std::size_t>(step)];
            weight = weight * times / parts;
        };
        switch (random.below(6)) {
            case 0:
                scale(Step::time_out, 4, 1);
                break;
            case 1:
                scale(Step::time_out, 1, 3);
                scale(Step::advance, 1, 3);
                break;
            case 2:
                scale(Step::deliver, 1, 3);
                break;
            case 3:
                scale(Step::propose, 3, 1);
                break;
            default:
                break;
        }
        if (random.one_in(4)) scale(Step::partition, 1, 4), scale(Step::heal, 1, 8);
        // What leases exclude takes a while by many clocks.
        if (random.one_in(configuration.leases != 0 ? 5 : 8)) {
            scale(Step::run, 40, 1);
            scale(Step::deliver, 1, 8);
            scale(Step::time_out, 1, 8);
        }
        // Whatever is dead or paused must have a way back, or nothing happens any more.
        auto need = [&](Step fault, Step way_back) {
            auto& back = weights[static_cast<std::size_t>(way_back)];
            back = (std::max)(back, weights[static_cast<std::size_t>(fault)]);
        };
        need(Step::crash, Step::restart);
        need(Step::fail_sync, Step::restart);
        need(Step::pause, Step::resume);
        return Mix(weights);
    }

    ScheduleStep op(Random& random) const {
        std::uint64_t drawn = random.next();
        return {steps_[as_size(drawn % steps_.size())],
                static_cast<std::uint32_t>(drawn >> 16 & 0xffff),
                static_cast<std::uint32_t>(drawn >> 32 & 0xffff)};
    }

    static bool is_fault(Step step) {
        switch (step) {
            case Step::deliver:
            case Step::time_out:
            case Step::run:
            case Step::advance:
            case Step::propose:
            case Step::read:
            case Step::end_sync:
            case Step::restart:
            case Step::heal:
            case Step::resume:
                return false;
            default:
                return true;
        }
    }

 private:
    explicit Mix(const std::array<std::uint64_t, step_kinds>& weights) {
        std::uint64_t total = 0;
        for (std::uint64_t weight : weights) total += weight;
        std::size_t at = 0;
        for (std::size_t i = 0; i < step_kinds; ++i) {
            std::uint64_t places = weights[i] * steps_.size() / total;
            if (weights[i] > 0) places = std::max<std::uint64_t>(places, 1);
            for (; places > 0 && at < steps_.size(); --places) steps_[at++] = static_cast<Step>(i);
        }
        // What the divisions left over are deliveries, as constructed.
    }

    std::array<Step, 256> steps_{};
};

/// Gives a replica that dies a short life, and another one after it. In each it is asked for reads,
/// and in between others commit something. So what was sent to one life reaches the next. It is
/// asked twice, since it must have heard a leader before.
inline void shorten_lives(Random& random, Schedule& schedule) {
    constexpr std::array steps = {Step::restart, Step::read,    Step::read, Step::crash,
                                  Step::propose, Step::restart, Step::read, Step::read};
    constexpr std::size_t pause = 10;
    for (std::size_t i = 0; i + steps.size() * pause < schedule.size(); ++i) {
        if (schedule[i].step != Step::crash) continue;
        const std::uint32_t replica = schedule[i].a;
        for (Step step : steps)
            schedule[i += 1 + random.index(pause)] = {step, replica, step == Step::read ? 4U : 0U};
    }
}

/// One of two mixes at a time, in turns of irregular length, or a single one.
inline Schedule draw_schedule(Random& random, std::size_t length,
                              const Configuration& configuration, bool members_change = false) {
    Mix mixes[2] = {Mix::draw(random, configuration, members_change),
                    Mix::draw(random, configuration, members_change)};
    bool bursts = random.one_in(3);
    std::size_t which = 0;
    Schedule schedule(length);
    for (ScheduleStep& op : schedule) {
        op = mixes[which].op(random);
        if (bursts && random.one_in(40)) which = 1 - which;
    }
    if (random.one_in(4)) shorten_lives(random, schedule);
    return schedule;
}

}  // namespace detail

/// A cluster and what is done to it.
struct Case {
    Configuration configuration;  ///< The size and the limits of the cluster.
    Schedule schedule;            ///< The steps to perform.
    /// Selects the first transitions. The other transitions follow from the configuration's seed.
    std::vector<TransitionChoice> transitions = {};
};

namespace detail {

/// One in so many schedules ends with work that has costs, and another one with a scenario.
inline constexpr std::uint64_t work_each = 80;

/// Some bugs need a thousand steps and more.
inline Case draw_case(std::uint64_t seed, std::uint64_t index, bool members_change = false) {
    Random random(mix(seed, index));
    Case drawn;
    drawn.configuration = Configuration::draw(random, members_change);
    std::size_t length = random.one_in(300) ? 2'500 : random.one_in(12) ? 1'000 : 400;
    drawn.schedule = draw_schedule(random, length, drawn.configuration, members_change);
    if (index % work_each == work_each - 1) {
        draw_costs(random, index / work_each, drawn.configuration);
    } else if (index % work_each == work_each / 2) {
        drawn.configuration.scenario = 1 + index / work_each % Configuration::scenarios;
        drawn.configuration = timed::prepared(drawn.configuration);
    }
    if (drawn.configuration.finale == static_cast<std::uint64_t>(Finale::costs)) {
        // Whose costs are meant is known only where the members stay.
        std::erase_if(drawn.schedule,
                      [](const ScheduleStep& op) { return op.step == Step::change; });
    }
    return drawn;
}

/// Replaces some steps by calls with which programs steer their replicas.
inline void add_steering(Random& random, Schedule& schedule) {
    constexpr std::array steps = {Step::campaign, Step::campaign, Step::forget_leader, Step::yield,
                                  Step::drop_entries};
    const std::uint64_t distance = random.one_in(2) ? 10 : 40;
    for (ScheduleStep& op : schedule)
        if (random.one_in(distance)) op.step = steps[random.index(steps.size())];
}

}  // namespace detail

// ----- Settings and results ----------------------------------------------------------------------

/// The settings of check and check_with_rapidcheck.
struct Settings {
    std::uint64_t seed = 1;           ///< Selects the schedules.
    std::uint64_t schedules = 2'000;  ///< The number of schedules to run.
    std::uint64_t first = 0;          ///< The number of the first schedule of this seed.
    std::uint64_t threads = 1;        ///< The number of threads. It does not affect the result.
    /// Whether a run of 1,000 schedules and more fails if something was never seen.
    bool wants_all_events = true;
    std::string title = {};  ///< The title of a failure's timeline.
    /// Where a failure's timeline is written. The default is the working directory.
    std::string timeline_directory = {};
    bool shrinks = true;  ///< Whether a schedule that fails is made short, which takes a while.
    bool prints_counters = false;  ///< Whether the text of a passing check has all counters.
    /// Whether schedules also call campaign(), forget_leader(), yield_first_campaign() and
    /// drop_covered_entries().
    bool steers = false;

    /// Reads LITTLE_RAFT_SEED, LITTLE_RAFT_SCHEDULES, LITTLE_RAFT_THREADS, LITTLE_RAFT_TIMELINE_DIR
    /// and LITTLE_RAFT_COUNTERS. Throws std::invalid_argument for a malformed number, and for a
    /// count of 0. Without exceptions, it prints the message and aborts.
    static Settings from_environment() { return from_environment(Settings{}); }
    /// Like from_environment(), but `otherwise` gives the values for variables that are not set.
    static Settings from_environment(Settings otherwise) {
        number_from("LITTLE_RAFT_SEED", otherwise.seed);
        number_from("LITTLE_RAFT_SCHEDULES", otherwise.schedules);
        number_from("LITTLE_RAFT_THREADS", otherwise.threads);
        const char* directory = std::getenv("LITTLE_RAFT_TIMELINE_DIR");
        if (directory && *directory) otherwise.timeline_directory = directory;
        const char* counters = std::getenv("LITTLE_RAFT_COUNTERS");
        if (counters && *counters) otherwise.prints_counters = counters != std::string_view("0");
        return otherwise;
    }

 private:
    static void number_from(const char* variable, std::uint64_t& number) {
        const char* text = std::getenv(variable);
        if (!text || !*text) return;
        const char* end = text + std::strlen(text);
        bool is_seed = variable == std::string_view("LITTLE_RAFT_SEED");
        auto [stopped, error] = std::from_chars(text, end, number);
        if (error == std::errc{} && stopped == end && (number > 0 || is_seed)) return;
        std::string complaint = std::string(variable) + " is '" + text + "', but must be a " +
                                (is_seed ? "non-negative integer" : "positive integer");
#ifdef __cpp_exceptions
        throw std::invalid_argument(complaint);
#else
        std::fprintf(stderr, "little_raft: %s\n", complaint.c_str());
        std::abort();
#endif
    }
};

namespace detail {

/// Why what is repeated may end in another way.
inline constexpr const char* unsteady =
    "This suggests that the subject is not deterministic. Look for a clock, a random number, an "
    "address, uninitialized memory, or a thread.\n";

}  // namespace detail

/// The result of check, check_with_rapidcheck or replay.
struct SimulationResult {
    bool passed = true;           ///< Whether the check found no mistake.
    std::string text;             ///< For people: what was done and seen, or what went wrong.
    SimulationCoverage coverage;  ///< How often each kind of event happened.
    std::uint64_t schedules = 0;  ///< How many schedules were run.

    // These fields describe the first schedule that failed, if any did.
    std::optional<std::uint64_t> failed = std::nullopt;  ///< The number of the failed schedule.
    std::optional<Failure> failure = std::nullopt;       ///< The invariant that broke.
    Case shortest = {};                                  ///< The failed case after shrinking.
    detail::Record record = {};                          ///< The events of the case `shortest`.
    std::string timeline = {};                           ///< The path of the failure's timeline.
};

namespace detail {

/// What a subject can never show, as counts that are not 0.
template <class S>
SimulationCoverage impossible_for() {
    using Traits = SubjectTraits<S>;
    SimulationCoverage coverage;
    if (!Traits::snapshotting) {
        for (Event event : {Event::snapshot_created, Event::snapshot_installed,
                            Event::log_compacted, Event::entries_with_snapshot})
            coverage[event] = 1;
        coverage[Law::snapshots_come_back] = coverage[Law::bounded_memory] = 1;
    }
    for (Event event : {Event::state_kept, Event::state_lost_in_part})
        coverage[event] = Traits::keeps_own_state ? 0 : 1;
    coverage[Event::state_behind_snapshot] =
        Traits::keeps_own_state && Traits::snapshotting ? 0 : 1;
    for (Event event : {Event::snapshot_outlasted_applies, Event::snapshot_outlasted_term,
                        Event::snapshot_overtaken, Event::snapshot_crashed})
        coverage[event] = Traits::background ? 0 : 1;
    for (Event event : {Event::chunk_not_ready, Event::snapshot_unreadable, Event::chunk_not_taken,
                        Event::chunks_lost})
        coverage[event] = Traits::streams ? 0 : 1;
    coverage[Event::state_busy] = Traits::may_be_busy ? 0 : 1;
    if (!Traits::encodes) coverage[Law::messages_survive] = 1;
    if (!Traits::observes) coverage[Law::linearizability] = 1;
    if (!MachineModel<S>::is_possible) coverage[Event::history_decided] = 1;
    coverage[Event::history_undecided] = 1;  // Better never.
    if (!Traits::has_invariant) coverage[Law::own_invariant] = 1;
    for (Event event : {Event::change_asked, Event::change_begun, Event::change_committed,
                        Event::change_refused, Event::change_overruled, Event::change_unknown,
                        Event::joint_left, Event::membership_rolled_back, Event::learner_promoted,
                        Event::leader_removed, Event::removed_ignored})
        coverage[event] = Traits::members_change ? 0 : 1;
    // These are for a cluster that has a size.
    for (Event event : {Event::deaf_leader_replaced, Event::bridge_led, Event::slow_borne,
                        Event::outsider_ignored, Event::cut_off_ignored, Event::minority_asked,
                        Event::calm, Event::lease_outlasted_restarts})
        coverage[event] = Traits::members_change ? 1 : 0;
    for (Law law :
         {Law::last_membership_in_force, Law::members_change_in_order, Law::changes_end_once})
        coverage[law] = Traits::members_change ? 0 : 1;
    for (Event event : {Event::sync_ended, Event::sync_overtaken, Event::long_syncs_borne,
                        Event::hung_disk_borne})
        coverage[event] = Traits::async_disk ? 0 : 1;
    for (Event event : {Event::worked, Event::busy_links_borne, Event::bursts_borne,
                        Event::overload_borne, Event::dead_heir_borne, Event::handed_over_at_work,
                        Event::elected_at_work, Event::slow_machine_borne, Event::fixed_tick_borne})
        coverage[event] = Traits::stores ? 1 : 0;
    if (Traits::stores || !Traits::snapshotting) coverage[Event::caught_up_at_work] = 1;
    if (Traits::stores || !Traits::members_change) coverage[Event::change_ended_well] = 1;
    if (Traits::has_sizes) coverage[Event::busy_links_borne] = 1;  // The window may be too narrow.
    if (Traits::stores) coverage[Law::progress] = 1;
    if (Traits::stores) coverage[Event::unsynced_write_lost] = coverage[Event::append_torn] = 1;
    return coverage;
}

// ----- Shrinking ---------------------------------------------------------------------------------

/// Candidates to replace a step: smaller numbers, and ordinary steps for rare steps.
inline std::array<ScheduleStep, 8> simpler_ops(const ScheduleStep& op) {
    return {ScheduleStep{op.step, 0, 0},
            ScheduleStep{op.step, 0, op.b},
            ScheduleStep{op.step, op.a, 0},
            ScheduleStep{op.step, op.a % 8, op.b},
            ScheduleStep{op.step, op.a, op.b % 8},
            ScheduleStep{op.step, op.a, op.b % 64},
            ScheduleStep{op.step == Step::crash ? Step::crash : Step::deliver, op.a, op.b},
            ScheduleStep{Step::time_out, op.a, op.b}};
}

inline bool is_simpler(const ScheduleStep& a, const ScheduleStep& b) {
    auto cost = [](const ScheduleStep& op) {
        std::uint64_t rare = op.step == Step::deliver    ? 0
                             : op.step == Step::time_out ? 1
                             : Mix::is_fault(op.step)    ? 3
                                                         : 2;
        return rare << 40 | (std::uint64_t{op.a} + op.b);
    };
    return cost(a) < cost(b);
}

/// Looks for a shorter and simpler case that breaks the same law.
template <class S>
class Shrinker {
 public:
    Shrinker(Case found, Law law, std::uint64_t runs_max = 30'000)
        : best_(std::move(found)), law_(law), runs_left_(runs_max) {}

    Case shrink() {
        make_exact();
        for (bool progress = true; progress && runs_left_ > 0;) {
            progress = delete_pieces();
            progress = simplify_configuration() || progress;
            progress = simplify_steps() || progress;
        }
        return best_;
    }

 private:
    bool try_case(Case candidate) {
        if (runs_left_ == 0) return false;
        --runs_left_;
        Simulator<S> simulator(candidate.configuration, nullptr, candidate.transitions);
        if (simulator.run(candidate.schedule) || simulator.failure()->law != law_) return false;
        // What was to come after the failure is of no use.
        if (simulator.steps() < candidate.schedule.size())
            candidate.schedule.resize(static_cast<std::size_t>(simulator.steps()));
        best_ = std::move(candidate);
        return true;
    }

    /// Steps that keep their meaning where others are taken out.
    void make_exact() {
        Case exact = best_;
        Simulator<S> simulator(exact.configuration, nullptr, exact.transitions);
        for (ScheduleStep& op : exact.schedule) {
            op = simulator.resolve(op);
            simulator.apply(op);
            if (simulator.failure()) break;
        }
        try_case(std::move(exact));
    }

    /// Large pieces first, single steps last.
    bool delete_pieces() {
        bool progress = try_case(best_) && false;
        for (std::size_t piece = std::max<std::size_t>(best_.schedule.size() / 2, 1); piece > 0;
             piece /= 2) {
            for (std::size_t at = 0; at < best_.schedule.size() && runs_left_ > 0;) {
                Case shorter = best_;
                auto first = shorter.schedule.begin() + static_cast<std::ptrdiff_t>(at);
                std::size_t count = (std::min)(piece, shorter.schedule.size() - at);
                shorter.schedule.erase(first, first + static_cast<std::ptrdiff_t>(count));
                if (try_case(std::move(shorter))) {
                    progress = true;
                } else {
                    at += piece;
                }
            }
        }
        return progress;
    }

    /// Fewer replicas, and otherwise what a configuration is by default.
    bool simplify_configuration() {
        bool progress = false;
        for (std::uint64_t replicas = 1; replicas < best_.configuration.replicas; ++replicas) {
            Case smaller = best_;
            smaller.configuration.replicas = replicas;
            smaller.configuration.newcomers %= replicas;
            progress = try_case(std::move(smaller)) || progress;
        }
        for (const Configuration::Field& field : Configuration::fields()) {
            if (field.value == &Configuration::replicas || field.value == &Configuration::spared)
                continue;
            // Of costs half may do, and half of that.
            std::uint64_t half = best_.configuration.*field.value / 2;
            std::uint64_t usual = Configuration{}.*field.value;
            for (std::uint64_t value : {usual, field.is_cost ? (std::max)(half, usual) : usual}) {
                Case simpler = best_;
                simpler.configuration.*field.value = value;
                if (simpler.configuration == best_.configuration) continue;
                progress = try_case(std::move(simpler)) || progress;
            }
        }
        return progress;
    }

    /// Smaller numbers, and ordinary steps for rare ones.
    bool simplify_steps() {
        bool progress = false;
        for (std::size_t k = 0; k < best_.schedule.size(); ++k) {
            for (const ScheduleStep& simpler : detail::simpler_ops(best_.schedule[k])) {
                if (!detail::is_simpler(simpler, best_.schedule[k])) continue;
                Case candidate = best_;
                candidate.schedule[k] = simpler;
                progress = try_case(std::move(candidate)) || progress;
                if (k >= best_.schedule.size()) break;
            }
        }
        return progress;
    }

    Case best_;
    Law law_;
    std::uint64_t runs_left_;
};

// ----- Running -----------------------------------------------------------------------------------

/// Replaces the likely cause in a report, or appends the cause.
inline void blame(std::string& text, const std::string& cause) {
    const std::size_t begin = (std::min)(text.find("Likely cause: "), text.size());
    text.replace(begin, text.find('\n', begin) + 1 - begin, cause);
}

}  // namespace detail

/// Runs one case. If an invariant breaks, the result has a report and a timeline.
template <class S>
SimulationResult repeat(const Case& what, const Settings& settings, std::uint64_t index = 0) {
    detail::Watch watch;
    SimulationResult result;
    result.schedules = 1;
    detail::Record& record = result.record;
    Simulator<S> simulator(what.configuration, &record, what.transitions);
    bool passed = simulator.run(what.schedule);
    result.coverage = simulator.coverage();
    result.failure = simulator.failure();
    if (passed) {
        result.text = std::string(
                          "The schedule broke no invariant. If it failed earlier with the same "
                          "code, the failure is intermittent. ") +
                      detail::unsteady;
        return result;
    }
    result.passed = false;
    result.failed = index;
    result.shortest = what;
    if constexpr (detail::SubjectTraits<S>::encodes) {
        const std::string cause = detail::encoding_cause<S>(what.configuration, what.schedule,
                                                            what.transitions, result.failure->law);
        if (!cause.empty()) detail::blame(result.failure->explanation, cause);
    }
    const detail::LawText& law = detail::text_of(result.failure->law);
    if (!record.steps.empty()) {
        record.steps.back().events.push_back({detail::Record::What::violation,
                                              result.failure->replica, std::nullopt,
                                              result.failure->detail});
    }
    record.title = settings.title.empty() ? detail::type_name<S>() : settings.title;
    record.configuration = what.configuration.to_text();
    record.seed = settings.seed;
    record.invariant = law.name;
    record.violation = result.failure->detail;
    record.explanation = result.failure->explanation;
    record.source = law.source;
    record.violator = result.failure->replica;
    record.replay =
        detail::replay_test(detail::type_name<S>(), what.configuration, what.schedule,
                            std::string(law.name) + ", schedule " + std::to_string(index) +
                                " of seed " + std::to_string(settings.seed),
                            what.transitions);
    result.text = detail::report(record);
    std::string directory = settings.timeline_directory;
    if (directory.empty()) directory = detail::working_directory();
    result.timeline = detail::write_timeline(record, directory);
    result.text += result.timeline.empty()
                       ? "\nThe timeline could not be written to " + directory
                       : "\nTo see it: " + detail::absolute_path(result.timeline);
    result.text += '\n';
    return result;
}

/// Runs a case from the two texts that a failure's report prints.
template <class S>
SimulationResult replay(const std::string& configuration_text, const std::string& schedule_text,
                        const Settings& settings = Settings::from_environment()) {
    auto configuration = Configuration::of(configuration_text);
    const std::size_t bar = schedule_text.find('|');
    auto schedule = detail::schedule_of(schedule_text.substr(0, bar));
    auto choices =
        detail::choices_of(bar == std::string::npos ? "" : schedule_text.substr(bar + 1));
    if (configuration && schedule && choices)
        return repeat<S>({*configuration, *schedule, *choices}, settings);
    SimulationResult result;
    result.passed = false;
    result.text = configuration ? "This is not a valid schedule: " + schedule_text
                                : "This is not a valid configuration: " + configuration_text;
    return result;
}

namespace detail {

/// Looks for another case that breaks the same law, in a small cluster and within few steps: it is
/// easier to find one than to make a large one small.
template <class S>
std::optional<Case> find_simpler(const Case& found, Law law, std::uint64_t seed) {
    if constexpr (SubjectTraits<S>::stores) return std::nullopt;  // Files are slow.
    static constexpr std::array<std::uint64_t, 4> sizes = {3, 2, 3, 4};
    static constexpr std::array<std::size_t, 4> lengths = {15, 30, 60, 120};
    for (std::size_t length : lengths) {
        if (length >= found.schedule.size()) break;
        for (std::uint64_t k = 0; k < 5'000; ++k) {
            Case drawn = draw_case(mix(seed, length), k, SubjectTraits<S>::members_change);
            drawn.configuration.replicas = sizes[as_size(k % sizes.size())];
            drawn.configuration.newcomers %= drawn.configuration.replicas;
            drawn.configuration.finale = found.configuration.finale;
            drawn.configuration.spared = found.configuration.spared;
            drawn.configuration.leases = found.configuration.leases;
            drawn.configuration.async_disk = found.configuration.async_disk;
            drawn.configuration.long_polls = found.configuration.long_polls;
            drawn.schedule.resize(length);
            Simulator<S> simulator(drawn.configuration);
            if (!simulator.run(drawn.schedule) && simulator.failure()->law == law) return drawn;
        }
    }
    return std::nullopt;
}

/// Reports the shrunk form of a case that was `found` to fail. A machine that is not deterministic
/// may need several runs to fail again, or the unshrunk case. The result is a failure even if no
/// run fails.
template <class S>
SimulationResult reproduce(const Case& shortest, const Case& found, const Failure& failure,
                           const Settings& settings, std::uint64_t index) {
    SimulationResult result = repeat<S>(shortest, settings, index);
    Simulator<S> again(shortest.configuration, nullptr, shortest.transitions);
    if (!result.passed && !again.run(shortest.schedule) && again.failure()->law == failure.law)
        return result;
    constexpr int attempts = 20;
    for (const Case* what : {&shortest, &found})
        for (int attempt = 0; attempt < attempts && result.passed; ++attempt)
            result = repeat<S>(*what, settings, index);
    if (result.passed) {
        result.passed = false;
        result.failed = index;
        result.failure = failure;
        result.shortest = found;
        result.text = std::string(text_of(failure.law).name) + " is broken: " + failure.detail +
                      " (replica " + std::to_string(failure.replica + 1) + ").\n" +
                      failure.explanation + "The failure occurred in schedule " +
                      std::to_string(index) + " of seed " + std::to_string(settings.seed) + ".\n";
    }
    result.text += std::string("The same schedule does not fail every time. ") + unsteady;
    return result;
}

/// Returns a probe with the log of this case.
template <class S>
ClockProbe probe_of(const Case& what) {
    Simulator<S> simulator(what.configuration, nullptr, what.transitions);
    simulator.run(what.schedule);
    ClockProbe probe;
    probe.offer(simulator);
    return probe;
}

/// Reports a failure as reproduce() does, and tests whether a clock has caused a wrong state or
/// result. The probe comes first, so that it notices any tick that makes the case fail again.
template <class S>
SimulationResult confirm(const Case& shortest, const Case& found, const Failure& failure,
                         const Settings& settings, std::uint64_t index) {
    if (failure.detail != wrong_state && failure.detail != wrong_result)
        return reproduce<S>(shortest, found, failure, settings, index);
    const ClockProbe probe = probe_of<S>(found);
    SimulationResult result = reproduce<S>(shortest, found, failure, settings, index);
    const bool is_explained = result.text.find(not_deterministic) != std::string::npos;
    if (is_explained || !probe.replay().differs_within_a_second()) return result;
    blame(result.text, clock_cause);
    blame(result.record.explanation, clock_cause);
    if (result.failure) blame(result.failure->explanation, clock_cause);
    if (!result.timeline.empty()) std::ofstream(result.timeline) << to_html(result.record);
    return result;
}

/// "65 steps to 2.", and what the report shows beyond these steps.
inline std::string shrinking_text(std::size_t steps_before, const SimulationResult& result) {
    std::string text = std::to_string(steps_before) + " steps to " +
                       std::to_string(result.shortest.schedule.size()) + ".\n";
    if (result.record.steps.empty() || !result.record.steps.back().healing) return text;
    return text +
           "These numbers do not count the recovery steps that the kit appends, which begin at "
           "\"Fault injection stops\".\n";
}

/// The text of a check that passed. `absent` names the optional members that the subject lacks.
inline std::string summary(std::uint64_t schedules, const SimulationCoverage& coverage,
                           const ChangeCounts& changes, const std::string& absent,
                           const Settings& settings) {
    auto counts = [&](std::initializer_list<Event> events) {
        std::string line;
        for (Event event : events) {
            line += line.empty() ? "" : ", ";
            line += std::to_string(coverage[event]) + ' ' + name_of(event);
        }
        return line + '.';
    };
    std::string text = std::to_string(schedules) + " schedules of seed " +
                       std::to_string(settings.seed) + " broke no invariant.\n";
    if (settings.prints_counters) {
        text += coverage.to_text();
    } else {
        text += "Work: " + counts({Event::step, Event::election_won, Event::proposed,
                                   Event::snapshot_installed});
        text += "\nFaults: " + counts({Event::drop, Event::duplicate, Event::overtaken,
                                       Event::crash, Event::blocked});
        text += " Set LITTLE_RAFT_COUNTERS=1 to see all counters.\n";
    }
    text += changes.report();
    if (absent.empty()) return text;
    return text + "Not checked, because the subject does not provide them: " + absent + ".\n";
}

inline SimulationResult failed_with(std::string text) {
    SimulationResult result;
    result.passed = false;
    result.text = std::move(text);
    return result;
}

/// The checks that use raft_submit, which come before the schedules.
template <class S>
Check check_hand_over([[maybe_unused]] const Settings& settings) {
    if constexpr (SubjectTraits<S>::submits) {
        Watch watch;
        if (std::string fault = find_hand_over_fault<S>(settings.seed); !fault.empty())
            return {false, std::move(fault)};
        return check_waiting_clients<S>(settings.seed);
    } else {
        return {};
    }
}

/// Calls `run_schedules` unless the checks that use raft_submit fail. If those only threw an
/// exception, a schedule gets the chance to explain it, because it can be shrunk and replayed.
inline SimulationResult run_after(const Check& clients, const auto& run_schedules) {
    if (!clients.passed && !clients.text.starts_with(client_trial_threw))
        return failed_with(clients.text);
    SimulationResult result = run_schedules();
    return result.passed && !clients.passed ? failed_with(clients.text) : result;
}

/// Ends a check whose schedules have all passed. It does not wait for a clock to tick.
template <class S>
SimulationResult conclude(std::uint64_t schedules, const SimulationCoverage& coverage,
                          const ChangeCounts& changes, const ClockProbe& probe,
                          const Settings& settings) {
    // A run that does not begin with the first schedule replays a failure that has been fixed.
    if (!changes.has_change() && (settings.first == 0 || schedules == 0))
        return failed_with(
            "The check has tested nothing, because no transition changed the state. Either there "
            "are too few schedules, or apply_transition does nothing with the generated "
            "transitions, or the subject cannot tell different states apart.\n");
    if (probe.replay().differs_now())
        return failed_with(
            std::string("The log of an early schedule produced a different state or result when it "
                        "was applied again at the end of the check.\n") +
            clock_cause);
    if constexpr (SubjectTraits<S>::snapshotting) {
        // The states in a schedule stay small.
        const std::uint64_t rounds =
            growth_rounds_of((std::min)(schedules, ContractSettings{}.rounds));
        SnapshotRounds grown;
        const auto error = thrown_by([&] {
            grown = run_snapshot_rounds<S>({settings.seed, rounds}, rounds);
        });
        if (error)
            return failed_with("The state machine failed in a large state: " + *error + '\n');
        if (!grown.report.empty()) return failed_with(grown.report);
    }
    SimulationResult result;
    result.text = summary(schedules, coverage, changes, SubjectTraits<S>::absent(), settings);
    return result;
}

/// Shrinks a failed case, and reports it. The result is a failure even if the case passes now.
template <class S>
SimulationResult explain(const Case& found, const Failure& failure, const Settings& settings,
                         std::uint64_t index = 0) {
    Watch watch;
    Law law = failure.law;
    // No smaller case can be trusted if the failure does not even repeat.
    const bool shrinks =
        settings.shrinks &&
        !Simulator<S>(found.configuration, nullptr, found.transitions).run(found.schedule);
    Case shortest = shrinks ? Shrinker<S>(found, law).shrink() : found;
    if (auto simpler = shrinks ? find_simpler<S>(found, law, settings.seed) : std::nullopt) {
        Case other = Shrinker<S>(*simpler, law).shrink();
        auto cost = [](const Case& c) { return c.schedule.size() + 2 * c.configuration.replicas; };
        if (cost(other) < cost(shortest)) shortest = std::move(other);
    }
    SimulationResult result = detail::confirm<S>(shortest, found, failure, settings, index);
    if (shrinks && !result.record.invariant.empty())
        result.text += "Shrunk from " + detail::shrinking_text(found.schedule.size(), result);
    return result;
}

inline constexpr std::uint64_t block_size = 16;

/// Consecutive schedules, run by one thread up to the first that fails.
struct Block {
    SimulationCoverage coverage;
    std::uint64_t schedules = 0;
    std::optional<std::uint64_t> failed;
    Failure failure;
    detail::ChangeCounts changes;
    detail::ClockProbe probe;  ///< Only the first block uses its probe.
};

template <class S>
Case case_of(const Settings& settings, std::uint64_t index) {
    Case drawn = draw_case(settings.seed, index, SubjectTraits<S>::members_change);
    Random random(drawn.configuration.seed);
    // The bounds of work with costs allow for no replica that yields.
    const bool has_costs = drawn.configuration.finale == static_cast<std::uint64_t>(Finale::costs);
    if (settings.steers && !has_costs) add_steering(random, drawn.schedule);
    return drawn;
}

template <class S>
Block run_block(const Settings& settings, std::uint64_t first, std::uint64_t end) {
    Block block;
    for (std::uint64_t index = first; index < end && !block.failed; ++index) {
        Case drawn = case_of<S>(settings, index);
        ++block.schedules;
        Simulator<S> simulator(drawn.configuration);
        bool passed = simulator.run(drawn.schedule);
        block.coverage.add(simulator.coverage());
        if (passed) {
            if (first == settings.first) block.probe.offer(simulator);
            detail::count_changes<S>(simulator.ghost(),
                                     simulator.shared_state().clients.transitions(), block.changes);
            continue;
        }
        block.failed = index;
        block.failure = *simulator.failure();
    }
    return block;
}

template <class S>
SimulationResult run_blocks(const Settings& settings) {
    std::vector<Block> blocks(
        static_cast<std::size_t>((settings.schedules + block_size - 1) / block_size));
    std::atomic<std::size_t> next{0};
    std::atomic<std::size_t> last{blocks.size()};
    auto work = [&] {
        Watch watch;
        for (std::size_t k = next++; k < blocks.size() && k <= last; k = next++) {
            std::uint64_t first = settings.first + k * block_size;
            std::uint64_t end = settings.first + settings.schedules;
            blocks[k] = run_block<S>(settings, first, (std::min)(first + block_size, end));
            std::size_t before = last;
            while (blocks[k].failed && k < before && !last.compare_exchange_weak(before, k)) {
            }
        }
    };
    threading::run(settings.threads, work);

    SimulationResult result;
    detail::ChangeCounts changes;
    for (const Block& block : blocks) {
        changes.add(block.changes);
        result.coverage.add(block.coverage);
        result.schedules += block.schedules;
        if (!block.failed) continue;
        Case failed = case_of<S>(settings, *block.failed);
        SimulationResult told = explain<S>(failed, block.failure, settings, *block.failed);
        told.coverage = result.coverage;
        told.schedules = result.schedules;
        return told;
    }
    SimulationResult end =
        conclude<S>(result.schedules, result.coverage, changes,
                    blocks.empty() ? ClockProbe() : blocks.front().probe, settings);
    result.passed = end.passed;
    result.text = std::move(end.text);
    if (!settings.wants_all_events || settings.schedules < 1'000) return result;
    for (const std::string& name : result.coverage.missing(impossible_for<S>())) {
        result.passed = false;
        result.text += "Not covered by any schedule: " + name + ".\n";
    }
    return result;
}

}  // namespace detail

/// Runs the schedules of a seed on clusters of the subject's machine, up to the first that breaks a
/// law. Same settings, same result, however many threads.
template <class S>
SimulationResult check([[maybe_unused]] const Settings& settings = Settings::from_environment()) {
    static_assert(detail::SubjectCheck<S>::explain());
    if constexpr (detail::SubjectCheck<S>::passes) {
        return detail::run_after(detail::check_hand_over<S>(settings),
                                 [&] { return detail::run_blocks<S>(settings); });
    } else {
        return {};
    }
}

}  // namespace little_raft::testing
