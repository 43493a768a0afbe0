// How a replay compares reactions and states, and what it tells the user about a difference. All of
// it runs in the test's thread.
#ifndef LITTLE_RAFT_NODE_TESTING_RECORD_COMPARISON_HPP
#define LITTLE_RAFT_NODE_TESTING_RECORD_COMPARISON_HPP

#include "../subject/description.hpp"
#include "record_format.hpp"

namespace little_raft::node::detail::simulation {

/// Why a program cannot follow an earlier release, and what to do about it.
struct UpgradeFault {
    const char *cause, *advice;
};

namespace upgrade_faults {

inline constexpr const char* keep_old_rules =
    "Raise node_version, and apply a new rule only if context.version has reached that version. A "
    "new member of the state machine must keep its initial value until then.";
inline constexpr const char* keep_old_types =
    "Stored types may only grow: add members and alternatives at the end, and widen integers.";
inline constexpr const char* keep_old_format =
    "load() or open() must read everything that the earlier release stored, into the same members.";

inline constexpr UpgradeFault unreadable_command{"an old command no longer decodes",
                                                 keep_old_types};
inline constexpr UpgradeFault truncated_command{"it would drop part of an old command",
                                                keep_old_types};
inline constexpr UpgradeFault truncated_snapshot{"it would drop part of an old snapshot",
                                                 keep_old_types};
inline constexpr UpgradeFault changed_command{"an old command behaves differently", keep_old_rules};
inline constexpr UpgradeFault shifted_answer{
    "a result has a new field, and its existing fields have different values",
    "With node_answers_grow_at_end, put a new field at the end of its struct, or retries will get "
    "wrong results. If the field is already at the end, the command's behavior has changed: raise "
    "node_version."};
inline constexpr UpgradeFault changed_start{
    "a new state machine starts with a different state",
    "Keep the earlier initial values, and change them in on_node_upgrade."};
inline constexpr UpgradeFault start_without_migration{
    "a new state machine is missing the effects of the dropped migrations",
    "The constructor or open() must create the state that the earlier release reaches when it "
    "upgrades a new state machine to node_version_min. If a migration used context.number, term "
    "or cluster, that is impossible: record a new golden file, and delete this one once no "
    "replica runs the earlier release."};
inline constexpr UpgradeFault unreadable_snapshot{"an old snapshot no longer loads",
                                                  keep_old_format};
inline constexpr UpgradeFault changed_snapshot{"an old snapshot loads as a different state",
                                               keep_old_format};
inline constexpr UpgradeFault stale_snapshot{
    "loading an old snapshot keeps part of the previous state",
    "load() or open() must replace the whole state, even when it reads the earlier release's "
    "format."};
inline constexpr UpgradeFault changed_command_or_snapshot{
    "an old command behaves differently, or an old snapshot loads as a different state",
    "Old commands must keep their effect while context.version is the old version, and an old "
    "snapshot must load into the same members as before. To change the schema of a database, leave "
    "its original statements as they are, and add a migration."};
inline constexpr UpgradeFault failed_migration{
    "the state machine fails during or after the migration",
    "on_node_upgrade must accept every state of the earlier version, and the new version must "
    "still accept old commands."};
inline constexpr UpgradeFault migration_without_position{
    "the migration does not store its position",
    "on_node_upgrade must store context.position() in the same transaction as its changes, for "
    "every version."};
inline constexpr UpgradeFault unequal_migration{
    "the migration gives different results from the log and from a snapshot",
    "on_node_upgrade and the new rules must not depend on a clock, a random number, the order of "
    "an unordered container, or anything that an old snapshot does not contain."};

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
        return "returns " + subject.describe_answer({reaction.answer});
    } catch (const Unreadable&) {
        return "returns bytes that this program cannot decode, " + to_hex(reaction.answer);
    }
}

inline std::string describe_next_timer(const RecordedInput& input, const Reaction& reaction) {
    if (!reaction.next_timer) return "leaves no timer";
    return fmt::format("leaves a timer that is due {} microseconds after its own time",
                       (*reaction.next_timer - input.time).count());
}

/// Empty unless the text of an exception is known.
inline std::string quote_exception(const Reaction& reaction) {
    if (reaction.kind != Reaction::threw || reaction.answer.empty()) return {};
    return fmt::format(" \"{}\"", printable(explain_exception(reaction.answer)));
}

/// Returns the descriptions of `a` and `b` if the reactions differ.
inline std::optional<std::pair<std::string, std::string>> find_reaction_difference(
    const Subject& subject, const RecordedInput& input, const Reaction& a, const Reaction& b) {
    if (a.kind != b.kind || a.answer != b.answer) {
        const std::string first = describe_result(subject, input.kind, a),
                          second = describe_result(subject, input.kind, b);
        if (first != second)
            return std::pair(excerpt_against(first, second) + quote_exception(a),
                             excerpt_against(second, first) + quote_exception(b));
    }
    if (a.next_timer != b.next_timer)
        return std::pair(describe_next_timer(input, a), describe_next_timer(input, b));
    return std::nullopt;
}

/// Equal states may save the items of an unordered container in different orders.
inline std::uint64_t digest_of_snapshot(const SnapshotFiles& files) {
    return digest_in_any_order(files.at(""));
}

/// Compares machines by their snapshots. Equal states may save different bytes. So a difference in
/// the bytes or in their order counts only if loading and saving again preserves it.
inline std::optional<std::string> compare_saved_bytes(const MachineCopy& a, const MachineCopy& b) {
    const auto save_again = [&](const SnapshotFiles& files) {
        return MachineCopy::from_snapshot(*a.subject, files).take_snapshot();
    };
    const SnapshotFiles first = a.take_snapshot(), second = b.take_snapshot();
    if (first == second) return std::nullopt;
    const std::string excerpts =
        both_excerpts(printable(first.at(""), SIZE_MAX), printable(second.at(""), SIZE_MAX));
    const std::uint64_t digest = digest_of_snapshot(first);
    if (digest != digest_of_snapshot(second)) {
        if (digest != digest_of_snapshot(save_again(first))) return std::nullopt;
        return "the state machines save different bytes, " + excerpts;
    }
    if (save_again(first) != first || save_again(second) != second) return std::nullopt;
    return "the state machines, which have no operator==, save the same bytes in a different "
           "order, " +
           excerpts;
}

/// Unlike find_state_difference(), it also finds a difference in private members.
inline std::optional<std::string> compare_states(const MachineCopy& a, const MachineCopy& b) {
    if (auto difference = find_state_difference(a, b)) return difference;
    const Subject& subject = *a.subject;
    if (subject.is_on_disk || subject.are_equal || subject.view(a.instance).is_complete)
        return std::nullopt;
    return compare_saved_bytes(a, b);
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
