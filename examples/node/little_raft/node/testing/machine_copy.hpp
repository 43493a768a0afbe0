// One of the machines that a check compares outside a cluster, and what it has answered.
#ifndef LITTLE_RAFT_NODE_MACHINE_COPY_HPP
#define LITTLE_RAFT_NODE_MACHINE_COPY_HPP

#include <fmt/format.h>

#include "../engine/state/command_runner.hpp"
#include "scheduler.hpp"
#include "subject.hpp"

namespace little_raft::node::detail::simulation {

/// An empty command stands for the next timer, if there is one.
using CommandList = std::vector<std::string>;

/// Why replicas would differ.
struct Finding {
    std::string cause, detail;
    bool operator==(const Finding&) const = default;
};

inline constexpr const char* outside_input =
    "apply depends on something besides the state and the command, such as a clock, a random "
    "number or a global variable";

/// Of the command at this place of a list. Time advances by leaps of all sizes, and steps back.
inline NodeApplyContext context_at(std::size_t place) {
    constexpr std::uint64_t per_entry = 3, per_term = 7;
    constexpr Duration leaps[] = {1ms, 1s, 1min, 3h};
    Random random(place / per_entry);
    const Duration leap = draw_duration(random, leaps[random.index(std::size(leaps))]);
    return {(1 + place / per_entry) * numbers_per_entry + 1 + place % per_entry,
            {1 + place / per_entry / per_term},
            "0123456789abcdef0123456789abcdef",
            wall_time_at(Time{} + 300ms * static_cast<int>(place / per_entry) + leap)};
}

struct MachineCopy {
    explicit MachineCopy(const Subject& its_subject, std::vector<std::string> its_answers = {})
        : subject(&its_subject),
          instance(its_subject.make_machine()),
          answers(std::move(its_answers)) {}

    /// From the first command that it has not answered, and up to `end`.
    void apply(const CommandList& commands, std::size_t end) {
        for (std::size_t place = answers.size(); place < end; ++place)
            answers.push_back(commands[place].empty() ? fire_timer(context_at(place))
                                                      : subject->describe_answer(instance.apply(
                                                            commands[place], context_at(place))));
    }
    void apply(const CommandList& commands) { apply(commands, commands.size()); }

    /// It does not wait for one that is years ahead, which may stand for "never".
    std::string fire_timer(NodeApplyContext context) const {
        const std::optional<WallTime> due = instance.next_timer();
        if (!due || *due > context.time + 100'000h) return no_timer;
        if (*due > context.time) context.time = std::chrono::ceil<std::chrono::microseconds>(*due);
        const bool threw = instance.service.on_timer(context).threw;
        return fmt::format("a timer for {}{}", due->time_since_epoch().count(),
                           threw ? " that throws" : "");
    }

    static constexpr const char* no_timer = "no timer";
    const Subject* subject;
    Subject::Instance instance;
    std::vector<std::string> answers;
};

/// Precondition: they have answered as many commands.
inline std::optional<std::string> find_difference(const MachineCopy& a, const MachineCopy& b) {
    const Subject& subject = *a.subject;
    for (std::size_t i = 0; i < a.answers.size(); ++i)
        if (a.answers[i] != b.answers[i])
            return fmt::format("command {} gets the answers {:.200} and {:.200}", i + 1,
                               a.answers[i], b.answers[i]);
    if (subject.are_equal && !subject.are_equal(a.instance, b.instance))
        return "operator== says that the states differ";
    const StateView one = subject.view(a.instance), other = subject.view(b.instance);
    for (std::size_t i = 0; i < one.members.size(); ++i)
        if (one.members[i] != other.members[i])
            return fmt::format("member {} of the machine is {:.200} and {:.200}", i + 1,
                               one.members[i], other.members[i]);
    return std::nullopt;
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_MACHINE_COPY_HPP
