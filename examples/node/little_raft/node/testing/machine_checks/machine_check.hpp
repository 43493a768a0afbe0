// Tries a machine alone, before any cluster, with lists of commands. It says in words why replicas
// would not stay alike.
#ifndef LITTLE_RAFT_NODE_MACHINE_CHECK_HPP
#define LITTLE_RAFT_NODE_MACHINE_CHECK_HPP

#include <thread>

#include "../common/shrink.hpp"
#include "../environment/scheduler.hpp"
#include "change_counter.hpp"

namespace little_raft::node::detail::simulation {

/// Draws lists until Check finds a fault, and then shrinks that list while the cause stays the
/// same. It runs in the test's thread, in real time. Check is MemoryCheck or DatabaseCheck.
template <class Check>
class MachineCheck {
 public:
    MachineCheck(const Subject& subject, const testing::NodeCheckSettings& settings)
        : subject_(subject), settings_(settings) {}

    testing::NodeCheck run() {
        for (std::uint64_t round = 0; round < settings_.rounds; ++round) {
            const CommandList commands = draw(round);
            if (const auto finding = check_.find_fault(commands))
                return shrink_and_report(commands, *finding);
            lists_.push_back(commands);
        }
        return find_slow_clock();
    }

    const Check& inner() const { return check_; }

    /// Adds to `text` how often the commands changed the state. run() must have passed. The
    /// result is a failure if none of them ever did.
    testing::NodeCheck with_coverage(const std::string& text) const {
        Changes counts;
        for (const CommandList& commands : lists_) {
            ChangeCounter<Copy> counter(
                subject_, [this] { return Copy(subject_); }, counts);
            const std::vector<NodeApplyContext> contexts = contexts_of(subject_, commands);
            for (std::size_t i = 0; i < commands.size(); ++i) counter.run(commands[i], contexts[i]);
        }
        const bool has_timer_change = counts.timer && counts.timer->changed > 0;
        if (!counts.commands.all().empty() && !counts.commands.has_change() && !has_timer_change)
            return {false,
                    "The check has tested nothing, because no command changed the state. Give the "
                    "generator the state machine as a parameter, and choose values from its "
                    "state."};
        return passed_with(text, subject_, counts);
    }

 private:
    using Copy = decltype(std::declval<const Check&>().apply_all({}));

    CommandList draw(std::uint64_t round) const {
        return resolve_inputs<Copy>(subject_, draw_inputs(subject_, settings_.seed, round));
    }

    /// A machine that reads a clock in whole seconds differs only after a real second has passed.
    testing::NodeCheck find_slow_clock() const {
        std::vector<std::pair<CommandList, Copy>> tried;
        const std::uint64_t count = std::min<std::uint64_t>(settings_.rounds, Check::copies_max);
        for (std::uint64_t round = settings_.rounds - count; round < settings_.rounds; ++round) {
            const CommandList commands = draw(round);
            tried.emplace_back(commands, check_.apply_all(commands));
        }
        constexpr Duration over_a_second = 1020ms;
        if (!tried.empty()) std::this_thread::sleep_for(over_a_second);
        for (const auto& [commands, earlier] : tried)
            if (const auto difference = find_difference(earlier, check_.apply_all(commands)))
                return report(commands, {"apply reads a clock: a second later, the same commands "
                                         "give a different result",
                                         *difference});
        return {};
    }

    /// A failure that comes and goes gets several attempts.
    testing::NodeCheck shrink_and_report(CommandList commands, Finding finding) {
        shrink(commands, Clock::now() + settings_.shrink_time, [&](const CommandList& fewer) {
            if (!has_needed_upgrades(subject_, fewer)) return false;
            for (int attempt = 0; attempt < 3; ++attempt)
                if (auto found = check_.find_fault(fewer); found && found->cause == finding.cause) {
                    finding = std::move(*found);
                    return true;
                }
            return false;
        });
        return report(commands, finding);
    }

    testing::NodeCheck report(const CommandList& commands, const Finding& finding) const {
        std::string text = fmt::format(
            "Replicas would diverge, because {}.\nWith seed {} and these commands, {}:\n",
            finding.cause, settings_.seed, finding.detail);
        const std::vector<NodeApplyContext> contexts = contexts_of(subject_, commands);
        for (std::size_t i = 0; i < commands.size(); ++i)
            text += numbered_line(i, describe_input(subject_, commands[i], contexts[i].version));
        return {false, text};
    }

    const Subject& subject_;
    testing::NodeCheckSettings settings_;
    Check check_{subject_};
    std::vector<CommandList> lists_;  // These lists have passed.
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_MACHINE_CHECK_HPP
