// A replica with a watched machine and a disk that takes time. It checks invariants after each
// poll.
#pragma once

#include "watched_machines.hpp"

namespace support::watched {

using Message = lr::MessageOf<BasicMachine, lr::Membership>;
using Append = lr::AppendEntries<Command, lr::Membership>;
using Entry = lr::Entry<Command, lr::Membership>;

struct TimedDisk : DiskOf<lr::Membership> {
    LocalClock* clock = nullptr;
    lr::Duration takes = {};
    bool blocks = false;  ///< A sync returns only when it has ended.
    std::optional<lr::Time> ends_at;
    std::size_t syncs = 0, entries_written = 0;

    void append(Index first, const std::vector<Entry>& entries) {
        expect(!ends_at, "entries are written during a sync");
        entries_written += entries.size();
        DiskOf::append(first, entries);
    }

    std::optional<bool> sync() {
        if (!ends_at) ends_at = takes > 0ms ? clock->wake_after(takes) : clock->now;
        if (blocks) clock->now = *ends_at;
        if (clock->now < *ends_at) return std::nullopt;
        ends_at.reset();
        ++syncs;
        return DiskOf::sync();
    }
};

struct PlainWire {
    const LocalClock* clock = nullptr;
    std::vector<Message> inbox;
    std::vector<std::pair<lr::Time, Message>> sent;  ///< Each with the time at which it left.
    std::optional<ReplicaId> transfer_to;
    std::optional<lr::Membership> wanted;
    lr::Membership applied;
    std::set<std::uint64_t> lost_disks;

    void send_message(ReplicaId, Message message) {
        sent.emplace_back(clock->now, std::move(message));
    }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}
    void register_lost_disk(ReplicaId id) { lost_disks.insert(id.value); }
    std::optional<ReplicaId> get_pending_transfer() { return std::exchange(transfer_to, {}); }
    std::optional<lr::Membership> get_pending_membership() { return std::exchange(wanted, {}); }
    void register_membership(const lr::Membership& membership, lr::MembershipState state) {
        if (state == lr::MembershipState::applied) applied = membership;
    }
};

struct WireWithClock : PlainWire {
    lr::Time get_raft_time() const { return clock->now; }
};

/// It is polled only when it asks for that, or when something has happened. So a replica that does
/// not ask for a poll that it needs is late.
template <class M>
class WatchedReplica {
    using Wire = std::conditional_t<M::has_clock, WireWithClock, PlainWire>;

 public:
    ReplicaId id;
    lr::Options<M> options;
    std::vector<lr::Member> founders;  ///< Empty for a newcomer.
    LocalClock clock;
    M machine;
    TimedDisk disk;
    Wire wire;
    std::optional<lr::Replica<Wire, M, TimedDisk>> replica;
    std::size_t polls = 0;

    WatchedReplica(ReplicaId own_id, const lr::Options<M>& chosen, History& history)
        : id(own_id), options(chosen), history_(history) {
        options.snapshot_growth_percent = 0;  // The checks below rely on snapshot_delta alone.
    }

    const lr::Status& status() const { return replica->status(); }
    bool is_running() const { return replica && !status().fault; }

    void start(lr::Time now) {
        clock = {now, {now}};
        machine.clock = disk.clock = &clock;
        machine.history = &history_;
        wire = {};
        wire.clock = &clock;
        ++options.incarnation;
        replica.emplace(id, founders, wire, machine, disk, options);
        expect(!status().fault, "a replica does not start");
    }

    /// The process ends, and loses what is not durable.
    void stop() {
        replica.reset();
        disk.crash();
        disk.ends_at.reset();
        const M old = std::exchange(machine, {});
        machine.saved = old.saved;
        if (!lr::KeepsOwnState<M>) return;
        machine.count = old.count;
        machine.position = old.position;
    }

    /// It comes back as a newcomer.
    void wipe() {
        replica.reset();
        machine = {};
        disk = {};
        founders.clear();
        installed_ = {};
    }

    /// When it is polled next.
    lr::Time due() const {
        if (!replica) return lr::never;
        const lr::Time alarm = clock.alarms.empty() ? lr::never : *clock.alarms.begin();
        return std::max(clock.now, std::min(alarm, deadline_));
    }

    void poll(lr::Time now) {
        clock.now = now;
        clock.alarms.erase(clock.alarms.begin(), clock.alarms.upper_bound(now));
        machine.applying = machine.reading = {};
        const std::size_t snapshots_before = machine.snapshots_set;
        const bool had_news = !wire.inbox.empty();
        deadline_ = replica->poll(now);
        ++polls;
        const bool is_idle = !had_news && clock.now == now && deadline_ <= now;
        idle_polls_ = is_idle ? idle_polls_ + 1 : 0;
        expect(idle_polls_ < 20, "a replica asks for poll after poll, and does nothing");
        clock.now += 1us;
        if (status().fault) return;
        if (machine.snapshots_set > snapshots_before)
            installed_ = machine.saved->last_included.index;
        else
            check_length_of_poll();
        check_next_poll();
        check_kept_log();
    }

    /// How many entries have to stay behind a snapshot.
    std::uint64_t trailing() const {
        if (options.log_bytes_max == 0) return options.snapshot_trailing;
        return std::min<std::uint64_t>(options.snapshot_trailing,
                                       options.log_bytes_max / sizeof(Entry));
    }

 private:
    void check_length_of_poll() const {
        if (!M::has_clock) return;
        const lr::Duration budget = options.heartbeat_timeout / 2;
        expect(machine.applying.before_last_call < budget, "a poll applies for too long");
        expect(machine.reading.before_last_call < budget, "a poll serves reads for too long");
    }

    void check_next_poll() const {
        if (due() <= clock.now || machine.is_busy()) return;
        const bool waits_for_disk = lr::KeepsOwnState<M> && disk.ends_at;
        if (clock.now >= machine.blocked_until && !waits_for_disk)
            expect(status().last_applied == status().commit_index, "entries wait for no reason");
        if (machine.is_readable() && machine.reads_left > 0)
            expect(machine.reads_left == machine.reads_taken, "reads wait for no reason");
    }

    void check_kept_log() const {
        const Index saved = machine.saved ? machine.saved->last_included.index : Index{};
        expect(status().snapshot.index == saved, "the replica is wrong about the last snapshot");
        const Index base_max = std::max(installed_, saved - std::min(saved.value, trailing()));
        expect(status().first_log_index <= base_max + 1, "too little log stays in memory");
        expect(disk.written.last_included.index <= base_max, "too little log stays on disk");
    }

    History& history_;
    lr::Time deadline_ = lr::never;
    Index installed_;  // The last snapshot that came from a leader, and replaced the log.
    int idle_polls_ = 0;
};

}  // namespace support::watched
