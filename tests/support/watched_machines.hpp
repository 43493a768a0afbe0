// State machines that fail the test when a replica breaks its contract with them. Their work takes
// virtual time, and a test may make them busy or blocked between any two polls.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>

#include "support.hpp"

namespace support::watched {

/// Cheaper than REQUIRE, because the checks run in each poll.
inline void expect(bool holds, const char* otherwise) {
    if (!holds) FAIL(std::string(otherwise));
}

/// The time of one replica. It advances within a poll, while the machine or the disk works.
struct LocalClock {
    lr::Time now = {};
    std::set<lr::Time> alarms = {};  ///< When the replica's user has to poll it.

    lr::Time wake_after(lr::Duration time) { return *alarms.insert(now + time).first; }
};

/// What all replicas of a cluster have to agree on.
struct History {
    std::vector<std::uint64_t> applied;
    std::set<std::uint64_t> abandoned;
};

/// The time that one poll has spent on one kind of work.
struct Work {
    lr::Duration spent = {};
    lr::Duration before_last_call = {};

    void add(lr::Duration time, LocalClock& clock) {
        before_last_call = std::exchange(spent, spent + time);
        clock.now += time;
    }
};

/// What all kinds share. The state is the number of applied transitions. A transition takes as many
/// milliseconds as its payload says.
struct BasicMachine {
    using Transition = Command;
    using SnapshotData = std::string;
    using Read = std::uint64_t;
    using Snapshot = lr::Snapshot<std::string, lr::Membership>;
    using State = lr::TransitionState;
    static constexpr std::size_t snapshot_bytes = 200;

    LocalClock* clock = nullptr;
    History* history = nullptr;

    // What survives a restart. The position counts only for a machine that keeps its own state.
    std::optional<Snapshot> saved;
    std::size_t count = 0;
    lr::LogPosition position;

    // The condition. A kind of machine ignores what it has no capability for.
    lr::Time busy_until, blocked_until, defers_until;
    lr::Duration read_takes = {}, saving_takes = 30ms, loading_takes = 20ms;
    bool next_saving_fails = false;

    // The work that is under way.
    std::vector<Command> pending;
    std::vector<Read> pending_reads;
    std::map<std::uint64_t, std::optional<State>> open;  ///< Proposed here, and not final.
    std::map<Read, std::size_t> open_reads;              ///< How many transitions each must see.
    std::size_t reads_taken = 0, reads_left = 0;         ///< Of the latest batch.
    std::optional<Command> partial;
    std::optional<Snapshot> saving;

    // What has happened.
    Work applying, reading;
    std::map<std::uint64_t, lr::Time> applied_at;
    std::size_t reads_served = 0;
    std::size_t snapshots_set = 0;

    bool is_busy() const { return clock->now < busy_until; }
    bool is_readable() const { return !is_busy() && !partial; }
    bool has_open_requests() const { return !open.empty() || !open_reads.empty(); }

    std::vector<Command> get_pending_transitions() { return std::exchange(pending, {}); }

    void register_transition_state(std::uint64_t id, State state) {
        if (state == State::applied)
            expect(count > 0 && history->applied[count - 1] == id, "applied is reported too early");
        const auto found = open.find(id);
        if (found == open.end()) return expect(state == State::applied, "a state of a stranger");
        expect(may_follow(found->second, state), "the states of a transition are out of order");
        found->second = state;
        if (state == State::queued || state == State::committed) return;
        open.erase(found);
        if (state == State::applied || state == State::outcome_unknown) return;
        expect(std::count(history->applied.begin(), history->applied.end(), id) == 0,
               "an applied transition is abandoned");
        history->abandoned.insert(id);
    }

    std::vector<Read> get_pending_reads() {
        expect(reads_left == 0, "reads are taken while earlier reads wait");
        reads_taken = reads_left = pending_reads.size();
        return std::exchange(pending_reads, {});
    }

    void apply_read(Read read) {
        expect(is_readable(), "a read sees a state that is busy or half changed");
        expect(count >= end_read(read), "a read sees an old state");
        reading.add(read_takes, *clock);
        ++reads_served;
    }

    void abandon_read(Read read) { end_read(read); }

    std::optional<Snapshot> get_snapshot() { return saved; }

    void set_snapshot(const Snapshot& snapshot) {
        expect(!is_busy(), "a snapshot is set while the state is busy");
        const std::size_t restored = std::stoul(snapshot.data);
        expect(snapshot.data == data_of(restored), "a snapshot is damaged");
        expect(restored >= count, "a snapshot takes the state back");
        saved = snapshot;
        count = restored;
        position = snapshot.last_included;
        partial.reset();
        saving.reset();
        ++snapshots_set;
    }

 protected:
    void finish(const Command& command) {
        if (count == history->applied.size()) history->applied.push_back(command.id);
        expect(history->applied[count++] == command.id, "replicas apply different transitions");
        expect(!history->abandoned.contains(command.id), "an abandoned transition is applied");
        expect(applied_at.emplace(command.id, clock->now).second, "a transition is applied twice");
    }

    void apply_whole(const Command& command) {
        applying.add(static_cast<int>(command.payload) * 1ms, *clock);
        finish(command);
    }

    Snapshot capture(Index index, Term term, const lr::Membership& membership) const {
        expect(is_readable(), "a snapshot sees a state that is busy or half changed");
        return {{term, index}, data_of(count), membership};
    }

 private:
    static std::string data_of(std::size_t transitions) {
        std::string data = std::to_string(transitions);
        data.resize(snapshot_bytes, static_cast<char>('a' + transitions % 26));
        return data;
    }

    static bool may_follow(std::optional<State> last, State next) {
        using enum lr::TransitionState;
        if (!last)
            return next == queued || next == abandoned_not_leader || next == abandoned_overloaded;
        if (last == committed) return next == applied;
        return next == committed || next == abandoned_conflict_with_leader ||
               next == outcome_unknown;
    }

    std::size_t end_read(Read read) {
        expect(open_reads.contains(read), "a read ends twice");
        --reads_left;
        return open_reads.extract(read).mapped();
    }
};

/// Does everything within one call.
struct PlainMachine : BasicMachine {
    static constexpr bool has_clock = true;

    void apply_transition(const Command& command) { apply_whole(command); }
    std::string create_snapshot(Index index, Term term, const lr::Membership& membership) {
        return saved.emplace(capture(index, term, membership)).data;
    }
};

/// Adds snapshots in the background, which may fail or be deferred.
struct SavesInBackground : BasicMachine {
    lr::Time saved_at;

    void create_snapshot(Index index, Term term, const lr::Membership& membership) {
        expect(!saving, "a snapshot begins while another is being saved");
        expect(!defers_raft_snapshot(), "a snapshot begins although the machine defers it");
        saving = capture(index, term, membership);
        saved_at = clock->wake_after(saving_takes);
    }

    std::optional<std::uint64_t> sync_snapshot() {
        expect(saving.has_value(), "the replica asks about a snapshot that is not being saved");
        if (clock->now < saved_at || next_saving_fails) return std::nullopt;
        saved = std::exchange(saving, {});
        return snapshot_bytes;
    }

    bool has_raft_snapshot_failed() {
        if (!std::exchange(next_saving_fails, false)) return false;
        saving.reset();
        return true;
    }

    bool defers_raft_snapshot() const { return clock->now < defers_until; }
};

/// Applies a millisecond's work in each call, and is busy while it loads a snapshot.
struct SteppingMachine : SavesInBackground {
    static constexpr bool has_clock = true;

    lr::RaftApplyStep apply_transition(const Command& command) {
        expect(!is_busy(), "a transition is applied while the state is busy");
        expect(!partial || partial->id == command.id, "a transition is left half applied");
        if (clock->now < blocked_until) return lr::RaftApplyStep::not_now;
        if (!partial) partial = command;
        if (partial->payload > 0) {
            --partial->payload;
            applying.add(1ms, *clock);
        }
        if (partial->payload > 0) return lr::RaftApplyStep::partly;
        partial.reset();
        finish(command);
        return lr::RaftApplyStep::done;
    }

    void set_snapshot(const Snapshot& snapshot) {
        BasicMachine::set_snapshot(snapshot);
        busy_until = clock->wake_after(loading_takes);
    }

    bool is_raft_state_busy() const { return is_busy(); }
};

/// Keeps its own state. Its cluster tells no time, so the replica has to estimate the pace.
struct DatabaseMachine : SavesInBackground {
    static constexpr bool has_clock = false;
    lr::LogPosition next_position;

    void register_log_position(lr::LogPosition at) { next_position = at; }
    lr::LogPosition get_durable_position() const { return position; }

    void apply_transition(const Command& command) {
        expect(next_position > position, "a transition comes without a new position");
        position = next_position;
        apply_whole(command);
    }
};

}  // namespace support::watched
