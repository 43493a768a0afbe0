// The contract of snapshots: each is the whole state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "../model/machine_comparison.hpp"
#include "../model/replay_probe.hpp"
#include "../model/streams.hpp"
#include "../util/random.hpp"
#include "buffered_machine.hpp"
#include "contract_basics.hpp"
#include "growth.hpp"
#include "little_raft.hpp"

namespace little_raft::testing {

namespace detail {

/// A transition, and what it is for: before the snapshot, after it, or on the machine that the
/// snapshot will replace.
template <class T>
struct SnapshotStep {
    enum Part { before, after, other };
    Part part;
    T transition;
};

template <class T>
std::vector<T> transitions_of(const std::vector<SnapshotStep<T>>& steps,
                              std::optional<typename SnapshotStep<T>::Part> part = std::nullopt) {
    std::vector<T> transitions;
    for (const SnapshotStep<T>& step : steps)
        if (!part || step.part == *part) transitions.push_back(step.transition);
    return transitions;
}

/// What is wrong with snapshots in the background when other things overtake them; empty: nothing.
/// `right` is a snapshot of the transitions `before`, and `lost` says how another differs from it.
template <class S>
std::string background_fault(auto feed, auto lost, const typename SubjectTraits<S>::Given& right,
                             LogPosition older, MachineComparison& comparison) {
    using Traits = SubjectTraits<S>;
    using Step = SnapshotStep<typename Traits::T>;
    auto control = new_machine<S>();
    auto has_control = [&](auto& machine, LogPosition at) {
        auto held = machine.get_snapshot();
        if (!held || held->last_included != at) return false;
        auto restored = new_machine<S>();
        restored->set_snapshot(*held);
        return !comparison.differ<S>(*restored, *control);
    };

    auto busy = new_machine<S>();
    feed(*control, Step::before);
    feed(*busy, Step::before);
    Traits::begin_snapshot(*busy, right.last_included, right.membership);
    feed(*busy, Step::after);
    Traits::await_snapshot(*busy);
    if (!has_control(*busy, right.last_included))
        return "a background snapshot does not contain the state at the time it was started";
    feed(*control, Step::after);
    if (comparison.differ<S>(*busy, *control))
        return "a background snapshot interferes with the transitions that are applied while it "
               "runs";

    auto overtaken = new_machine<S>();
    feed(*overtaken, Step::other);
    Traits::begin_snapshot(*overtaken, older, right.membership);
    overtaken->set_snapshot(right);
    feed(*overtaken, Step::after);
    if (std::string what = lost(overtaken->get_snapshot()); !what.empty())
        return "after set_snapshot superseded a background snapshot, get_snapshot " + what;

    const LogPosition next{right.last_included.term, right.last_included.index + 1'000'000};
    Traits::begin_snapshot(*overtaken, next, right.membership);
    auto meanwhile = overtaken->get_snapshot();
    bool has_ended = meanwhile && meanwhile->last_included == next;
    if (std::string what = lost(meanwhile); !has_ended && !what.empty())
        return "while the next snapshot is in progress, get_snapshot " + what;
    Traits::await_snapshot(*overtaken);
    if (!has_control(*overtaken, next))
        return "the snapshot that follows a superseded one does not contain the state at the time "
               "it was started";
    return {};
}

/// What is wrong with the machine's snapshots in this case; empty: nothing.
template <class S>
std::string snapshot_fault(const std::vector<SnapshotStep<typename SubjectTraits<S>::T>>& steps,
                           std::uint64_t chunk, MachineComparison& comparison) {
    using Traits = SubjectTraits<S>;
    using T = typename Traits::T;
    using Step = SnapshotStep<T>;
    using D = typename Traits::D;
    using Held = std::optional<typename Traits::Given>;
    // A machine that is told the positions of transitions needs room for them.
    const std::uint64_t room =
        Traits::keeps_own_state || Traits::hears_positions ? steps.size() : 0;
    const LogPosition older{Term{1}, Index{room + 2}}, at{Term{3}, Index{room + 7}};
    auto feed = [&](auto& machine, typename Step::Part part) {
        auto [term, index] = part == Step::after ? at : LogPosition{Term{1}, {}};
        std::vector<ApplyResult> results;
        for (const Step& step : steps) {
            if (step.part == part)
                results.push_back(apply_as_follower<S>(machine, step.transition, {term, ++index}));
        }
        return results;
    };
    auto control = new_machine<S>();
    auto machine = new_machine<S>();
    feed(*control, Step::before);
    feed(*machine, Step::before);
    const Membership membership{{{ReplicaId{4}, "an address"}, {ReplicaId{5}, "", true}}};
    const D returned = create_snapshot<S>(*machine, at, membership);
    if (comparison.differ<S>(*machine, *control)) return "create_snapshot changes the state";

    auto lost = [&](const Held& held) -> std::string {
        if (!held) return "returns nothing";
        if (!(held->last_included == at))
            return "returns a snapshot up to entry " + show_position(held->last_included) +
                   " instead of " + show_position(at);
        if constexpr (Traits::keeps_membership)
            if (!same(held->membership, membership))
                return "returns the membership " + to_text(held->membership) + " instead of " +
                       to_text(membership);
        return same_data<S>(held->data, returned)
                   ? ""
                   : "returns different data than create_snapshot did";
    };
    const Held snapshot = machine->get_snapshot();
    if (std::string what = lost(snapshot); !what.empty())
        return "get_snapshot after create_snapshot " + what;
    if (std::string what = lost(machine->get_snapshot()); !what.empty())
        return "a second call of get_snapshot " + what;
    const std::vector<ApplyResult> results = feed(*machine, Step::after);
    if (std::string what = lost(machine->get_snapshot()); !what.empty())
        return "get_snapshot after more transitions " + what;

    // As it arrives: in pieces, joined to what a default-constructed value holds.
    D joined{};
    if constexpr (little_raft::detail::ByteString<D>) {
        if (joined.size() != 0) return "SnapshotData{} is not empty, so chunks cannot be joined";
        std::uint64_t size = little_raft::detail::size_in_chunks(returned);
        for (std::uint64_t from = 0; from < size; from += chunk) {
            D piece{};
            little_raft::detail::add_chunk(piece, returned, from, chunk);
            little_raft::detail::add_chunk(joined, piece, 0, chunk);
        }
        if (!same_data<S>(joined, returned))
            return "the data changes when it is split into chunks and joined again";
    } else {
        little_raft::detail::add_chunk(joined, returned, 0, chunk);
    }
    typename Traits::Given arrived{at, joined};
    if constexpr (Traits::keeps_membership) arrived.membership = membership;

    auto occupied = new_machine<S>();
    feed(*occupied, Step::other);
    auto with_older = new_machine<S>();
    feed(*with_older, Step::other);
    static_cast<void>(create_snapshot<S>(*with_older, older, {}));
    auto fresh = new_machine<S>();
    struct Target {
        typename S::Machine* machine;
        const char* name;
    };
    for (Target target :
         {Target{fresh.get(), "a fresh state machine"},
          Target{occupied.get(), "a state machine that already has a state"},
          Target{with_older.get(), "a state machine that already has a snapshot"}}) {
        target.machine->set_snapshot(arrived);
        if (comparison.differ<S>(*target.machine, *control))
            return std::string("set_snapshot on ") + target.name +
                   " does not restore the state from which the snapshot was taken";
        if (std::string what = lost(target.machine->get_snapshot()); !what.empty())
            return std::string("get_snapshot after set_snapshot on ") + target.name + " " + what;
    }
    const std::vector<T> later = detail::transitions_of(steps, Step::after);
    const std::vector<ApplyResult> expected = feed(*control, Step::after);
    if (comparison.differ<S>(*machine, *control) ||
        comparison.results_differ<S>(later, results, expected))
        return "create_snapshot changes the effect of later transitions";
    for (auto* restored : {fresh.get(), occupied.get(), with_older.get()}) {
        const std::vector<ApplyResult> actual = feed(*restored, Step::after);
        if (comparison.differ<S>(*restored, *control) ||
            comparison.results_differ<S>(later, actual, expected))
            return "a restored state machine diverges when it applies later transitions, so the "
                   "snapshot is missing something that they depend on, such as a member or the "
                   "iteration order of a hash table";
    }
    if constexpr (Traits::background)
        return background_fault<S>(feed, lost, arrived, older, comparison);
    return {};
}

/// What is wrong with the way of a streamed snapshot to another machine; empty: nothing.
template <class S>
std::string stream_fault(const std::vector<SnapshotStep<typename SubjectTraits<S>::T>>& steps,
                         std::uint64_t chunk, MachineComparison& comparison) {
    using Traits = SubjectTraits<S>;
    if (typename Traits::D{}.get_raft_size() != 0) return "SnapshotData{} is not empty";
    const std::vector<typename Traits::T> transitions = detail::transitions_of(steps);
    const auto control = machine_after<S>(transitions);
    const auto sender = machine_after<S>(transitions);
    const auto receiver = new_machine<S>();
    const LogPosition at{Term{1}, Index{steps.size() + 1}};
    create_snapshot<S>(*sender, at, {});
    const auto snapshot = sender->get_snapshot();
    if (!snapshot) return "get_snapshot after create_snapshot returns nothing";
    if (Streams<S>::copy(*sender, *snapshot, chunk).chunks.empty())
        return "read_raft_chunk returned no bytes, or too many";
    create_snapshot<S>(*sender, {Term{1}, at.index + 1}, {});
    const auto sent = Streams<S>::copy(*sender, *snapshot, chunk);
    if (sent.chunks.empty())
        return "a snapshot can no longer be read once a newer one has been saved";

    if (sent.chunks.size() > 1) {
        auto given_up = sent.snapshot;
        Streams<S>::append(*receiver, given_up.data,
                           Streams<S>::chunk_for(given_up, sent.chunks.front(), false));
    }
    auto arrived = Streams<S>::receive(*receiver, sent);
    if (!arrived)
        return "after append_raft_chunk, get_raft_size differs from the number of bytes received";
    if (!Streams<S>::append(*receiver, arrived->data, Streams<S>::chunk_for(*arrived, {}, true)))
        return "an empty last chunk changes the size of the received data";
    receiver->set_snapshot(*arrived);
    Traits::await_state(*receiver);
    if (!comparison.differ<S>(*receiver, *control)) return {};
    return "a streamed snapshot restores the wrong state after an earlier transfer was aborted";
}

/// The same for machines of every kind.
template <class S>
std::string any_snapshot_fault(const std::vector<SnapshotStep<typename SubjectTraits<S>::T>>& steps,
                               std::uint64_t chunk, MachineComparison& comparison) {
    if constexpr (SubjectTraits<S>::streams)
        if (std::string what = stream_fault<S>(steps, chunk, comparison); !what.empty())
            return what;
    return snapshot_fault<Buffered<S>>(steps, chunk, comparison);
}

template <class S>
std::string show_steps(const std::vector<SnapshotStep<typename SubjectTraits<S>::T>>& steps) {
    using Step = SnapshotStep<typename SubjectTraits<S>::T>;
    static constexpr const char* names[] = {
        "before the snapshot: ", "after the snapshot: ", "before set_snapshot: "};
    std::string text;
    for (const auto part : {Step::before, Step::other, Step::after})
        for (const auto& transition : detail::transitions_of(steps, part))
            text += std::string("    ") + names[part] + SubjectTraits<S>::show(transition) + "\n";
    return steps.empty() ? "    (none)\n" : text;
}

/// The report of the shortest failing part of `steps`, or an empty string if they pass.
template <class S>
std::string snapshot_report(std::vector<SnapshotStep<typename SubjectTraits<S>::T>> steps,
                            std::uint64_t chunk) {
    std::string what, lines;
    const auto fails = [&](const auto& candidate) {
        MachineComparison comparison;
        std::string found = any_snapshot_fault<S>(candidate, chunk, comparison);
        if (found.empty()) return false;
        what = found;
        lines = comparison.lines;
        return true;
    };
    if (!fails(steps)) return {};
    const bool has_repeated = shrink(steps, 3, fails);
    return "The state machine mishandles snapshots: " + what + ". The transitions:\n" +
           show_steps<S>(steps) + lines +
           nondeterminism_line<S>(detail::transitions_of(steps), has_repeated);
}

struct SnapshotRounds {
    std::string report;  ///< Empty if all rounds have passed.
    bool has_tested = false;
};

/// The last `growth_rounds` of the rounds grow the state before they take the snapshot.
template <class S>
SnapshotRounds run_snapshot_rounds(const ContractSettings& settings, std::uint64_t growth_rounds) {
    using T = typename SubjectTraits<S>::T;
    using Step = SnapshotStep<T>;
    Watch watch;
    Random random(settings.seed);
    std::uint64_t number = 0;
    bool has_tested = false;
    GrowthRuns<S> growth(random, number);
    for (std::uint64_t round = 0; round < settings.rounds; ++round) {
        std::vector<T> saved = round + growth_rounds < settings.rounds
                                   ? std::vector<T>()
                                   : growth.next(settings.length);
        if (std::string report = large_state_report<S>(saved); !report.empty())
            return {report, true};
        const bool has_grown = !saved.empty();
        std::vector<Step> steps;
        for (const T& transition : saved) steps.push_back({Step::before, transition});
        for (std::uint64_t left = random.below(settings.length + 1); left > 0; --left) {
            auto part = static_cast<typename Step::Part>(random.below(3));
            const std::optional<T> drawn = draw_in_round<S>(has_grown, saved, random, ++number);
            if (!drawn) break;
            steps.push_back({part, *drawn});
            if (part == Step::before) saved.push_back(steps.back().transition);
        }
        if (std::string report = snapshot_report<S>(steps, 1 + random.below(20)); !report.empty())
            return {report, true};
        has_tested = has_tested || changes_new_machine<S>(saved);
    }
    return {{}, has_tested};
}

}  // namespace detail

/// Checks that a snapshot holds the whole state, that set_snapshot replaces the old state, and that
/// a saved snapshot does not change afterwards.
template <class S>
Check check_snapshots(ContractSettings settings = {}) {
    using Traits = detail::SubjectTraits<S>;
    Traits::check();
    static_assert(Traits::snapshotting,
                  "little_raft: check_snapshots requires a state machine that takes snapshots");
    const auto [report, has_tested] =
        detail::run_snapshot_rounds<S>(settings, detail::growth_rounds_of(settings.rounds));
    if (!report.empty()) return {false, report};
    return detail::verdict_of("check_snapshots", has_tested,
                              std::to_string(settings.rounds) + " snapshots");
}

}  // namespace little_raft::testing
