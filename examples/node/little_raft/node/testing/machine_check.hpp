// Tries a machine alone, before any cluster: whether replicas that apply the same commands stay
// alike, also if one of them has loaded a snapshot. It says in words why they do not.
#ifndef LITTLE_RAFT_NODE_MACHINE_CHECK_HPP
#define LITTLE_RAFT_NODE_MACHINE_CHECK_HPP

#include <thread>

#include "description.hpp"
#include "shrink.hpp"
#include "subject.hpp"

namespace little_raft::node::detail::simulation {

class MachineCheck {
 public:
    MachineCheck(const Subject& subject, const testing::NodeCheckSettings& settings)
        : subject_(subject), settings_(settings) {}

    testing::NodeCheck run() const {
        std::vector<std::pair<Commands, Copy>> tried;
        for (std::uint64_t round = 0; round < settings_.rounds; ++round) {
            const Commands commands = draw_commands(round);
            if (const auto finding = find_fault(commands))
                return shrink_and_report(commands, *finding);
            tried.emplace_back(commands, apply_all(commands));
        }
        // A clock that counts seconds shows only when one has passed.
        if (!tried.empty()) std::this_thread::sleep_for(1020ms);
        for (const auto& [commands, earlier] : tried)
            if (const auto difference = find_difference(earlier, apply_all(commands)))
                return report(
                    commands,
                    {"apply reads a clock: a second later, the same commands give another result",
                     *difference});
        return {};
    }

 private:
    using Commands = std::vector<std::string>;
    /// A machine, and what it has answered.
    struct Copy {
        Subject::Instance instance;
        std::vector<std::string> answers = {};

        std::string save() const { return instance.service.save()(); }
    };
    struct Finding {
        std::string cause, detail;
        bool operator==(const Finding&) const = default;
    };

    static constexpr const char* outside_input =
        "apply depends on something besides the state and the command, such as a clock, a random "
        "number or a global variable";
    static constexpr const char* missing_member = "a member is missing from save() or load()";
    static constexpr const char* stale_state = "load() keeps a part of the earlier state";
    static constexpr const char* late_save =
        "the function that save() returns reads the machine, which has changed by the time it runs";
    static constexpr const char* hash_order =
        "apply depends on the order of an unordered container, which loading a snapshot changes";

    Commands draw_commands(std::uint64_t round) const {
        Random random(mix(settings_.seed, round));
        Commands commands(1 + random.index(4 * (round + 1)));
        for (std::string& command : commands) command = subject_.make_command(random.next());
        return commands;
    }

    /// From the first command that it has not answered, and up to `end`.
    void apply(Copy& copy, const Commands& commands, std::size_t end) const {
        while (copy.answers.size() < end)
            copy.answers.push_back(subject_.describe_answer(
                copy.instance.service.apply(commands[copy.answers.size()])));
    }
    Copy apply_first(const Commands& commands, std::size_t count) const {
        Copy copy{subject_.make_machine()};
        apply(copy, commands, count);
        return copy;
    }
    Copy apply_all(const Commands& commands) const {
        return apply_first(commands, commands.size());
    }
    static Copy load(const Copy& from, Copy into) {
        into.instance.service.load(from.save());
        into.answers = from.answers;
        return into;
    }
    Copy reload(const Copy& from) const { return load(from, {subject_.make_machine()}); }

    std::optional<std::string> find_difference(const Copy& a, const Copy& b) const {
        for (std::size_t i = 0; i < a.answers.size(); ++i)
            if (a.answers[i] != b.answers[i])
                return fmt::format("command {} gets the answers {:.200} and {:.200}", i + 1,
                                   a.answers[i], b.answers[i]);
        if (subject_.are_equal && !subject_.are_equal(a.instance, b.instance))
            return "operator== says that the states differ";
        const StateView one = subject_.view(a.instance), other = subject_.view(b.instance);
        for (std::size_t i = 0; i < one.members.size(); ++i)
            if (one.members[i] != other.members[i])
                return fmt::format("member {} of the machine is {:.200} and {:.200}", i + 1,
                                   one.members[i], other.members[i]);
        return std::nullopt;
    }

    std::optional<Finding> find_fault(const Commands& commands) const {
        try {
            const Copy first = apply_all(commands), second = apply_all(commands);
            if (const auto difference = find_difference(first, second))
                return Finding{outside_input, *difference};
            const bool is_hidden =
                !subject_.are_equal && !subject_.view(first.instance).is_complete;
            if (is_hidden &&
                digest_in_any_order(first.save()) != digest_in_any_order(second.save()))
                return Finding{outside_input, "the saved states differ"};
            constexpr std::size_t snapshots = 8;
            const std::size_t step = 1 + commands.size() / snapshots;
            for (std::size_t count = commands.size() % step; count <= commands.size();
                 count += step)
                if (auto finding = find_fault_of_snapshot(commands, count))
                    return confirm(std::move(*finding), commands, count);
            return std::nullopt;
        } catch (const std::exception& thrown) {
            return Finding{"saving, loading or decoding throws", thrown.what()};
        }
    }

    /// A random number may first show beside a snapshot, but it does not show alike each time.
    Finding confirm(Finding finding, const Commands& commands, std::size_t count) const {
        constexpr int repetitions = 16;
        for (int i = 0; i < repetitions; ++i)
            if (find_fault_of_snapshot(commands, count) != finding)
                return {outside_input, std::move(finding.detail)};
        return finding;
    }

    /// The snapshot is taken after `count` commands.
    std::optional<Finding> find_fault_of_snapshot(const Commands& commands,
                                                  std::size_t count) const {
        const std::string when =
            fmt::format("with and without a snapshot after command {}, ", count);
        Copy original = apply_first(commands, count);
        Copy loaded = reload(original), loaded_twice = reload(loaded);
        Copy overwritten = load(original, apply_first(commands, count / 2));
        if (const auto difference = find_difference(original, loaded))
            return Finding{missing_member, when + *difference};
        if (const auto difference = find_difference(original, overwritten))
            return Finding{stale_state, when + *difference};
        const SavedState saved = original.instance.service.save();
        Copy late{subject_.make_machine(), original.answers};
        for (Copy* copy : {&original, &loaded, &loaded_twice, &overwritten})
            apply(*copy, commands, commands.size());
        if (const auto difference = find_difference(original, loaded)) {
            // What is missing is as lost after one snapshot as after two, but an order changes
            // again.
            const StateView view = subject_.view(original.instance);
            if (view.is_complete && !view.has_unordered) return Finding{outside_input, *difference};
            if (view.is_complete || find_difference(loaded, loaded_twice))
                return Finding{hash_order, when + *difference};
            return Finding{fmt::format("{}; or else {}", missing_member, hash_order),
                           when + *difference};
        }
        if (const auto difference = find_difference(original, overwritten))
            return Finding{subject_.view(original.instance).is_complete ? hash_order : stale_state,
                           when + *difference};
        late.instance.service.load(saved());
        apply(late, commands, commands.size());
        if (const auto difference = find_difference(original, late))
            return Finding{late_save, when + *difference};
        return std::nullopt;
    }

    /// A failure that comes and goes gets several attempts.
    testing::NodeCheck shrink_and_report(Commands commands, Finding finding) const {
        shrink(commands, Clock::now() + settings_.shrink_time, [&](const Commands& fewer) {
            for (int attempt = 0; attempt < 3; ++attempt)
                if (auto found = find_fault(fewer); found && found->cause == finding.cause) {
                    finding = std::move(*found);
                    return true;
                }
            return false;
        });
        return report(commands, finding);
    }

    testing::NodeCheck report(const Commands& commands, const Finding& finding) const {
        std::string text = fmt::format(
            "Replicas would differ, because {}.\nWith seed {} and these commands, {}:\n",
            finding.cause, settings_.seed, finding.detail);
        for (std::size_t i = 0; i < commands.size(); ++i)
            text += fmt::format("{:4}  {:.200}\n", i + 1, subject_.describe_command(commands[i]));
        return {false, text};
    }

    const Subject& subject_;
    testing::NodeCheckSettings settings_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_MACHINE_CHECK_HPP
