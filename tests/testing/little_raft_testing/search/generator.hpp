// Generates the cases of a seed. Each has its own cluster and its own mix of faults, since what one
// mix hides another shows.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "../model/case.hpp"
#include "../model/schedule.hpp"
#include "../model/settings.hpp"
#include "../model/subject.hpp"
#include "../simulator/costs.hpp"
#include "../util/random.hpp"

namespace little_raft::testing::detail {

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

template <class S>
Case case_of(const Settings& settings, std::uint64_t index) {
    Case drawn = draw_case(settings.seed, index, SubjectTraits<S>::members_change);
    Random random(drawn.configuration.seed);
    // The bounds of work with costs allow for no replica that yields.
    const bool has_costs = drawn.configuration.finale == static_cast<std::uint64_t>(Finale::costs);
    if (settings.steers && !has_costs) add_steering(random, drawn.schedule);
    return drawn;
}

}  // namespace little_raft::testing::detail
