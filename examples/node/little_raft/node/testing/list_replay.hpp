// Replays a recorded list on a later program: from the log, from snapshots, and then through the
// migration to that program's version.
#ifndef LITTLE_RAFT_NODE_TESTING_LIST_REPLAY_HPP
#define LITTLE_RAFT_NODE_TESTING_LIST_REPLAY_HPP

#include <span>

#include "known_members.hpp"
#include "record_comparison.hpp"
#include "recorder.hpp"

namespace little_raft::node::detail::simulation {

/// Thrown at the first difference.
struct ReplayFailure {
    UpgradeFault fault;
    std::string detail;  ///< Whole lines.
};

/// Copy is MachineCopy or DatabaseCopy.
template <class Copy>
class ListReplay {
 public:
    /// Precondition: the program has the rules of the record's highest version.
    ListReplay(const Subject& subject, const ReleaseRecord& record, const RecordedList& list,
               bool compares_answers)
        : subject_(subject),
          record_(record),
          inputs_(list.inputs),
          snapshots_(list.snapshots),
          compares_answers_(compares_answers) {
        while (snapshots_.front().version < subject.version_min) snapshots_ = snapshots_.subspan(1);
    }

    /// Without the parts that need rules which the program has dropped.
    std::size_t count_inputs() const { return snapshots_.back().count - snapshots_.front().count; }
    std::size_t count_snapshots() const { return snapshots_.size(); }

    /// These two throw ReplayFailure. An object serves for one call.
    void check_recorded_versions() {
        const Copy replayed = replay_log();
        constexpr std::size_t continuations = 4;
        const std::size_t step = 1 + snapshots_.size() / continuations;
        for (std::size_t i = 0; i < snapshots_.size(); i += step)
            continue_after(snapshots_[i], replayed);
    }
    void check_migration() {
        const Copy replayed = replay_log(), loaded = load(snapshots_.back());
        for (std::uint64_t version = record_.version; version < subject_.version; ++version)
            migrate(replayed, loaded, version + 1);
    }

 private:
    /// The report lists the inputs before the place `end`.
    [[noreturn]] void fail(const UpgradeFault& fault, std::size_t end, std::string detail) const {
        constexpr std::size_t lines_max = 20;
        const std::size_t first = end - std::min(end, lines_max);
        detail += end > 0 ? ":\n" : ".\n";
        if (first > 0) detail += "      ...\n";
        for (std::size_t place = first; place < end; ++place)
            detail += numbered_line(place, inputs_[place].text);
        throw ReplayFailure{fault, std::move(detail)};
    }

    std::string name_of(std::size_t place) const {
        return fmt::format("command {} under version {}", place + 1, inputs_[place].version);
    }
    static std::string name_of(const RecordedSnapshot& snapshot) {
        return snapshot.count == 0 ? "the snapshot of a new machine"
                                   : fmt::format("the snapshot after command {}", snapshot.count);
    }

    /// An exception that would stop a replica is reported as `fault`.
    Reaction react_at(std::size_t place, const Copy& copy, const UpgradeFault& fault) const {
        try {
            return react(copy, inputs_[place]);
        } catch (const Unreadable&) {
            fail(upgrade_faults::unreadable_command, place + 1,
                 "This program cannot read " + name_of(place));
        } catch (const std::exception& thrown) {
            fail(fault, place + 1,
                 fmt::format("A replica would stop at {} ({})", name_of(place), thrown.what()));
        }
    }

    Copy load(const RecordedSnapshot& snapshot) const {
        try {
            return Copy::from_snapshot(subject_, snapshot.files);
        } catch (const std::exception& thrown) {
            fail(upgrade_faults::unreadable_snapshot, snapshot.count,
                 fmt::format("Loading {} throws ({})", name_of(snapshot), thrown.what()));
        }
    }

    /// A new machine is at node_version_min. If that has changed, the replay begins with a
    /// snapshot, as a replica would.
    Copy replay_log() {
        const bool begins_alike = subject_.version_min == record_.version_min;
        Copy replayed = begins_alike ? Copy(subject_) : load(snapshots_.front());
        std::size_t place = snapshots_.front().count;
        for (const RecordedSnapshot& snapshot : snapshots_) {
            for (; place < snapshot.count; ++place) replay(place, replayed);
            const Copy loaded = load(snapshot);
            if (loaded.position() != snapshot.position)
                fail(upgrade_faults::changed_snapshot, place,
                     fmt::format("In {}, position() is '{}' instead of '{}'", name_of(snapshot),
                                 printable(loaded.position()), snapshot.position));
            if (const auto difference = compare_states(replayed, loaded))
                fail(blame_for_states(replayed, loaded, snapshot), place,
                     fmt::format("From the log and from {}, {}", name_of(snapshot), *difference));
        }
        return replayed;
    }

    /// Afterwards the input has this program's reaction, with which later copies are compared.
    void replay(std::size_t place, const Copy& copy) {
        RecordedInput& input = inputs_[place];
        const Reaction reaction = react_at(place, copy, upgrade_faults::changed_command);
        Reaction recorded = std::exchange(input.reaction, reaction), present = reaction;
        if (present.kind == Reaction::returned) {
            present.answer = KnownMembers::of(present.answer, record_.answer_shape);
            if (!compares_answers_ && recorded.kind == Reaction::returned)
                recorded.answer = present.answer;
        }
        if (const auto difference = find_reaction_difference(subject_, input, recorded, present))
            fail(upgrade_faults::changed_command, place + 1,
                 fmt::format("In the record, {} {}. Now it {}", name_of(place), difference->first,
                             difference->second));
    }

    /// A restart loads the snapshot into a new machine. A follower loads it into a used machine.
    void continue_after(const RecordedSnapshot& snapshot, const Copy& replayed) const {
        Copy copy = load(snapshot);
        finish_list(copy, snapshot, replayed, upgrade_faults::changed_snapshot);
        // No replica loads a snapshot from before an upgrade that it has applied.
        if (snapshot.version < record_.version) return;
        copy.load_snapshot(snapshot.files);
        finish_list(copy, snapshot, replayed, upgrade_faults::stale_snapshot);
    }

    void finish_list(const Copy& copy, const RecordedSnapshot& snapshot, const Copy& replayed,
                     const UpgradeFault& fault) const {
        for (std::size_t place = snapshot.count; place < inputs_.size(); ++place)
            require_same_reaction(place, copy, snapshot, fault, fault);
        require_same_state(replayed, copy, snapshot, fault);
    }

    void require_same_reaction(std::size_t place, const Copy& copy,
                               const RecordedSnapshot& snapshot, const UpgradeFault& if_it_differs,
                               const UpgradeFault& if_it_stops) const {
        const RecordedInput& input = inputs_[place];
        const Reaction reaction = react_at(place, copy, if_it_stops);
        if (const auto differ = find_reaction_difference(subject_, input, input.reaction, reaction))
            fail(if_it_differs, place + 1,
                 fmt::format("From the log, {} {}. From {}, it {}", name_of(place), differ->first,
                             name_of(snapshot), differ->second));
    }

    void require_same_state(const Copy& replayed, const Copy& loaded,
                            const RecordedSnapshot& snapshot, const UpgradeFault& fault) const {
        if (const auto difference = compare_states(replayed, loaded))
            fail(fault, inputs_.size(),
                 fmt::format("After these commands, from the log and from {}, {}",
                             name_of(snapshot), *difference));
    }

    /// The recorded commands follow once more, because only answers show the state of a database.
    void migrate(const Copy& replayed, const Copy& loaded, std::uint64_t version) {
        const auto run_on_both = [&](const MachineInput& input) {
            using namespace upgrade_faults;
            const std::size_t place = append(input, version);
            inputs_[place].reaction = react_at(place, replayed, failed_migration);
            require_same_reaction(place, loaded, snapshots_.back(), unequal_migration,
                                  failed_migration);
        };
        run_on_both({MachineInput::upgrade});
        require_position_of_upgrade(replayed);
        require_same_state(replayed, loaded, snapshots_.back(), upgrade_faults::unequal_migration);
        for (std::size_t place = snapshots_.front().count; place < snapshots_.back().count;
             ++place) {
            if (inputs_[place].kind != MachineInput::command) continue;
            run_on_both({MachineInput::command, inputs_[place].command});
            if (subject_.has_timers && place % 3 == 0) run_on_both({MachineInput::timer});
        }
        require_same_state(replayed, loaded, snapshots_.back(), upgrade_faults::unequal_migration);
    }

    /// Returns the place of the new input.
    std::size_t append(const MachineInput& input, std::uint64_t version) {
        NodeApplyContext context = inputs_.back().context();
        context.number += numbers_per_entry;
        context.time += 1s;
        context.version = version;
        inputs_.push_back(with_context(subject_, input, context));
        return inputs_.size() - 1;
    }

    void require_position_of_upgrade(const Copy& copy) const {
        const RecordedInput& upgrade = inputs_.back();
        if (!subject_.is_on_disk || upgrade.reaction.kind == Reaction::not_called) return;
        if (copy.position() != upgrade.context().position())
            fail(upgrade_faults::migration_without_position, inputs_.size(),
                 fmt::format("After {}, position() is '{}' instead of '{}'", upgrade.text,
                             printable(copy.position()), upgrade.context().position()));
    }

    const Subject& subject_;
    const ReleaseRecord& record_;
    std::vector<RecordedInput> inputs_;  // The recorded inputs, and then those of the migration.
    std::span<const RecordedSnapshot> snapshots_;
    bool compares_answers_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TESTING_LIST_REPLAY_HPP
