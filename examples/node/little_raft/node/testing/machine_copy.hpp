// One of the machines that a check compares outside a cluster, and what it has answered.
#ifndef LITTLE_RAFT_NODE_MACHINE_COPY_HPP
#define LITTLE_RAFT_NODE_MACHINE_COPY_HPP

#include <fmt/format.h>

#include "subject.hpp"

namespace little_raft::node::detail::simulation {

using CommandList = std::vector<std::string>;

/// Why replicas would differ.
struct Finding {
    std::string cause, detail;
    bool operator==(const Finding&) const = default;
};

inline constexpr const char* outside_input =
    "apply depends on something besides the state and the command, such as a clock, a random "
    "number or a global variable";

/// Of the command at this place of a list.
inline NodeApplyContext context_at(std::size_t place) {
    constexpr std::uint64_t per_entry = 3, per_term = 7;
    return {(1 + place / per_entry) * 1'000'000 + 1 + place % per_entry,
            {1 + place / per_entry / per_term},
            "0123456789abcdef0123456789abcdef"};
}

struct MachineCopy {
    explicit MachineCopy(const Subject& its_subject, std::vector<std::string> its_answers = {})
        : subject(&its_subject),
          instance(its_subject.make_machine()),
          answers(std::move(its_answers)) {}

    /// From the first command that it has not answered, and up to `end`.
    void apply(const CommandList& commands, std::size_t end) {
        for (std::size_t place = answers.size(); place < end; ++place)
            answers.push_back(
                subject->describe_answer(instance.apply(commands[place], context_at(place))));
    }
    void apply(const CommandList& commands) { apply(commands, commands.size()); }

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
