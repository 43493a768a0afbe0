// How a replay compares reactions and states, and what it tells the user about a difference.
#ifndef LITTLE_RAFT_NODE_TESTING_RECORD_COMPARISON_HPP
#define LITTLE_RAFT_NODE_TESTING_RECORD_COMPARISON_HPP

#include "description.hpp"
#include "record_format.hpp"

namespace little_raft::node::detail::simulation {

/// Why a program cannot follow an earlier release, and what to do about it.
struct UpgradeFault {
    const char *cause, *advice;
};

namespace upgrade_faults {

inline constexpr const char* keep_old_rules =
    "Raise node_version, and apply a new rule only if context.version has reached that version. "
    "A new member of the machine must keep its initial value until then.";
inline constexpr const char* keep_old_types =
    "Stored types may only grow: add members and alternatives at the end, and widen integers.";
inline constexpr const char* keep_old_format =
    "load() or open() must read all that the earlier release has stored, into the same members.";

inline constexpr UpgradeFault unreadable_command{"an old command no longer decodes",
                                                 keep_old_types};
inline constexpr UpgradeFault changed_command{"an old command behaves differently", keep_old_rules};
inline constexpr UpgradeFault changed_start{
    "a new machine begins with another state",
    "Keep the earlier initial values, and change them in on_node_upgrade."};
inline constexpr UpgradeFault unreadable_snapshot{"an old snapshot no longer loads",
                                                  keep_old_format};
inline constexpr UpgradeFault changed_snapshot{"an old snapshot loads as another state",
                                               keep_old_format};
inline constexpr UpgradeFault stale_snapshot{
    "loading an old snapshot keeps a part of the earlier state",
    "load() or open() must replace the whole state, also for the earlier release's format."};
inline constexpr UpgradeFault changed_command_or_snapshot{
    "an old command behaves differently, or an old snapshot loads as another state",
    "Old commands must keep their effect while context.version is the old version, and an old "
    "snapshot must load into the same members as before."};
inline constexpr UpgradeFault failed_migration{
    "the machine fails in or after the migration",
    "on_node_upgrade must accept every state of the earlier version, and the new version must "
    "still accept old commands."};
inline constexpr UpgradeFault migration_without_position{
    "the migration does not store its position",
    "on_node_upgrade must store context.position() in the transaction of its changes, for every "
    "version."};
inline constexpr UpgradeFault unequal_migration{
    "the migration gives different results from the log and from a snapshot",
    "on_node_upgrade and the new rules must not depend on a clock, a random number, the order of "
    "an unordered container, or anything that an old snapshot lacks."};

}  // namespace upgrade_faults

/// Equal results have the same text. It completes "the command ...".
inline std::string describe_result(const Subject& subject, MachineInput::Kind kind,
                                   const Reaction& reaction) {
    if (reaction.kind == Reaction::threw) return "throws";
    if (kind == MachineInput::timer)
        return reaction.kind == Reaction::not_called ? "finds no timer" : "fires";
    // A later release may gain on_node_upgrade, so it does not count whether that was called.
    if (kind == MachineInput::upgrade || !subject.has_answers) return "returns";
    try {
        return "answers " + subject.describe_answer({reaction.answer});
    } catch (const Unreadable&) {
        return "answers with bytes that this program cannot decode, " + to_hex(reaction.answer);
    }
}

inline std::string describe_next_timer(const RecordedInput& input, const Reaction& reaction) {
    if (!reaction.next_timer) return "leaves no timer";
    return fmt::format("leaves a timer that is due {} microseconds after its own time",
                       (*reaction.next_timer - input.time).count());
}

/// Two descriptions, of `a` and of `b`, if they differ.
inline std::optional<std::pair<std::string, std::string>> find_reaction_difference(
    const Subject& subject, const RecordedInput& input, const Reaction& a, const Reaction& b) {
    const auto shown = [&](const Reaction& reaction) {
        const bool has_text = reaction.kind == Reaction::threw && !reaction.answer.empty();
        return has_text ? fmt::format("throws \"{}\"", printable(reaction.answer))
                        : fmt::format("{:.200}", describe_result(subject, input.kind, reaction));
    };
    const bool is_same = a.kind == b.kind && a.answer == b.answer;
    if (!is_same &&
        describe_result(subject, input.kind, a) != describe_result(subject, input.kind, b))
        return std::pair(shown(a), shown(b));
    if (a.next_timer != b.next_timer)
        return std::pair(describe_next_timer(input, a), describe_next_timer(input, b));
    return std::nullopt;
}

/// Equal states may save the items of an unordered container in different orders.
inline std::uint64_t digest_of_snapshot(const SnapshotFiles& files) {
    return digest_in_any_order(files.at(""));
}

/// Also finds a difference in private members, by the bytes that both machines save. Those bytes
/// count only if saving and loading does not change them.
inline std::optional<std::string> compare_states(const MachineCopy& a, const MachineCopy& b) {
    if (auto difference = find_state_difference(a, b)) return difference;
    const Subject& subject = *a.subject;
    if (subject.is_on_disk || subject.are_equal || subject.view(a.instance).is_complete)
        return std::nullopt;
    const SnapshotFiles saved = a.take_snapshot();
    const std::uint64_t digest = digest_of_snapshot(saved);
    if (digest == digest_of_snapshot(b.take_snapshot())) return std::nullopt;
    if (digest != digest_of_snapshot(MachineCopy::from_snapshot(subject, saved).take_snapshot()))
        return std::nullopt;
    return "the machines save different bytes";
}

/// The machine that has replayed the commands differs from the machine that has loaded the
/// snapshot. The machine that still saves the recorded bytes is right.
inline UpgradeFault blame_for_states(const MachineCopy& replayed, const MachineCopy& loaded,
                                     const RecordedSnapshot& snapshot) {
    using namespace upgrade_faults;
    const Subject& subject = *replayed.subject;
    if (subject.is_on_disk) return changed_command_or_snapshot;
    const SnapshotFiles saved = replayed.take_snapshot();
    if (saved == snapshot.files) return changed_snapshot;
    const std::uint64_t recorded = digest_of_snapshot(snapshot.files);
    const bool loads_faithfully =
        !subject.saves_itself || digest_of_snapshot(loaded.take_snapshot()) == recorded;
    // The same bytes in another order may come from members that have changed places.
    if (!loads_faithfully || digest_of_snapshot(saved) == recorded)
        return changed_command_or_snapshot;
    return snapshot.count == 0 ? changed_start : changed_command;
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TESTING_RECORD_COMPARISON_HPP
