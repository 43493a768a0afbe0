// The disks of simulated replicas: they lose what was not synced, are slow, fail, and may sync
// while their replicas go on. A subject's own Storage is called through them.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "../components/contract_basics.hpp"
#include "../invariants/invariants.hpp"
#include "../model/inspect.hpp"
#include "../model/record.hpp"
#include "../model/subject.hpp"
#include "../util/watch.hpp"
#include "little_raft.hpp"
#include "narration.hpp"

namespace little_raft::testing::detail {

template <class S>
struct SimulationState;

// A slow sync takes time. simulated_time.hpp defines these two.
template <class S>
void pass_time(SimulationState<S>& s, Duration time);
template <class S>
void run_others(SimulationState<S>& s, std::size_t i, Duration time);

/// Where the subject's own Storage lives, if it has one: a directory for each replica, and a copy
/// of each as of its last sync.
template <class S, bool stores = SubjectTraits<S>::stores>
struct OwnStorage {
    void make(std::size_t) {}
};

template <class S>
struct OwnStorage<S, true> {
    std::filesystem::path root;
    std::vector<std::unique_ptr<typename S::Storage>> storages;
    std::vector<bool> power_lost;

    OwnStorage() = default;
    OwnStorage(const OwnStorage&) = delete;
    OwnStorage& operator=(const OwnStorage&) = delete;
    ~OwnStorage() {
        storages.clear();
        std::error_code ignored;
        if (!root.empty()) std::filesystem::remove_all(root, ignored);
    }
    /// The first name that nobody has taken.
    void make(std::size_t replicas) {
        for (std::uint64_t k = 0; root.empty(); ++k) {
            auto name = default_parent() / ("little_raft_testing_" + std::to_string(k));
            if (std::filesystem::create_directory(name)) root = name;
        }
        storages.resize(replicas);
        power_lost.resize(replicas);
        for (std::size_t i = 0; i < replicas; ++i) {
            std::filesystem::create_directory(live(i));
            if constexpr (SubjectTraits<S>::template creates_log<const std::filesystem::path>)
                S::raft_create_log(live(i));
            replace(synced(i), live(i));
        }
    }
    std::filesystem::path live(std::size_t i) const { return root / std::to_string(i + 1); }
    std::filesystem::path synced(std::size_t i) const {
        return root / (std::to_string(i + 1) + "_synced");
    }
    auto calls(std::size_t i) { return WatchedStorage(*storages[i]); }
    static void replace(const std::filesystem::path& to, const std::filesystem::path& from) {
        std::filesystem::remove_all(to);
        std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
    }
};

/// A disk that loses, in a crash, all writes after some moment since the last sync. With a Storage
/// of the subject's it passes everything on, and knows what that may have lost. Where the subject
/// says so a sync ends when a step or time says so.
template <class S>
struct SimulatedDisk {
    using T = typename SubjectTraits<S>::T;
    using Config = typename SubjectTraits<S>::Config;
    using LogEntry = Entry<T, Config>;
    using State = StoredState<T, Config>;

    /// What brings back the disk as it was before a write that no sync followed.
    struct Write {
        enum Kind : std::uint8_t { vote, append, compact } kind = vote;
        Term term = {};
        std::optional<ReplicaId> voted_for = std::nullopt;
        LogPosition base = {};
        std::uint64_t base_hash = 0;
        std::size_t kept = 0;          // append: entries before the new ones
        std::size_t added = 0;         // append
        std::vector<Mark> marks = {};  // What was cut off or compacted.
        std::vector<LogEntry> entries = {};
    };

    /// A sync that has not ended.
    struct Begun {
        Synced synced = {};
        std::size_t writes = 0;  // Of those in `unsynced`, the oldest.
        Time due = {};           // Where time passes by itself, ...
        bool slow = false;       // ... and where a step ends the others.
        bool fails = false;
    };

    detail::SimulationState<S>* shared = nullptr;
    std::size_t node = 0;
    std::vector<LogEntry> entries;  // Of the log whose marks the ghost has.
    std::vector<Write> unsynced;
    LogImage given;  // Where syncs end later: what the replica has really written. See keep_up.
    std::optional<Begun> begun;               // One that is on,
    bool syncing = false;                     // ... or whose end the replica was not told.
    std::optional<std::uint64_t> calls_left;  // Until the process dies.
    std::uint64_t slow = 0;                   // Milliseconds that the next sync takes.
    bool fails = false;                       // The next sync does,
    bool fails_late = false;                  // ... or does so when it ends.
    bool failed = false;                      // One did, in this process.
    std::uint8_t called = 0;                  // In this poll, a bit for each kind of call.

    State load();
    void check_fields(const State& loaded);
    void save_vote(Term term, std::optional<ReplicaId> voted_for);
    void append(Index first_index, const std::vector<LogEntry>& added);
    void compact(LogPosition last_included);
    std::conditional_t<SubjectTraits<S>::async_disk, std::optional<bool>, bool> sync();
    /// Some end at once, most later.
    void begin_sync();
    /// Precondition: one is on.
    void end_sync();
    /// What the replica holds back since a sync is or was on counts as written here, since the laws
    /// know its log by its disk. So in a crash more may survive than a real disk was given, which
    /// must do no harm either.
    void keep_up(const auto& replica);

    /// The process ended. `entropy` says how many of the writes since the last sync survived.
    void crash(std::uint64_t entropy);
    void undo();
    bool is_at(const State& state) const;

 private:
    bool dies(unsigned kind);
    bool give_entries(Index first_index, const std::vector<LogEntry>& added);
    void give_base(LogPosition last_included);
    void put_vote(Term term, std::optional<ReplicaId> voted_for);
    void put_entries(Index first_index, const std::vector<LogEntry>& all);
    void put_base(LogPosition last_included);
};

// ----- What it does ------------------------------------------------------------------------------

template <class S>
bool SimulatedDisk<S>::dies(unsigned kind) {
    auto& owner = shared->nodes[node];
    if (calls_left && *calls_left == 0) owner.dead = true;
    if (calls_left && *calls_left > 0) --*calls_left;
    if (owner.dead) return true;
    auto bit = static_cast<std::uint8_t>(1U << kind);
    constexpr unsigned synced = 8;
    shared->ghost.require(
        Law::calls_as_promised, (called & (bit | synced)) == 0,
        "a poll called a Storage function twice, or called the Storage after sync", node);
    called = static_cast<std::uint8_t>(called | bit);
    return false;
}

template <class S>
auto SimulatedDisk<S>::load() -> State {
    DiskImage& image = shared->ghost.disk(node);
    if constexpr (SubjectTraits<S>::stores) {
        auto& own = shared->own_storage;
        own.storages[node].reset();
        if (own.power_lost[node]) own.replace(own.live(node), own.synced(node));
        own.storages[node] =
            Watch::call("the subject's open()", [&] { return S::open(own.live(node)); });
        State state = own.calls(node).load();
        // What it returns is durable, whether it was synced before or not.
        own.replace(own.synced(node), own.live(node));
        // A power loss leaves what was synced, the end of a process that or something later.
        if (own.power_lost[node]) {
            while (!unsynced.empty()) undo();
        }
        while (!is_at(state) && !unsynced.empty()) {
            Write& last = unsynced.back();
            if (last.kind == Write::append && last.added > 0) {
                --last.added;
                entries.pop_back();
                image.log.marks.pop_back();
            } else {
                undo();
            }
        }
        if (!shared->ghost.require(Law::nothing_synced_is_lost, is_at(state),
                                   "the Storage did not load what had been written to it", node)) {
            auto told = [](Term term, std::optional<ReplicaId> vote, LogPosition base,
                           const auto& log) {
                return "term " + std::to_string(term.value) + ", vote for " +
                       (vote ? std::to_string(vote->value) : "nobody") + ", " +
                       std::to_string(log.size()) + " entries after index " +
                       std::to_string(base.index.value) + " of term " +
                       std::to_string(base.term.value);
            };
            shared->ghost.explain(
                "Loaded: " + told(state.term, state.voted_for, state.last_included, state.entries) +
                ".\nSynced: " + told(image.term, image.voted_for, image.log.base, entries) + ".\n");
        }
        check_fields(state);
        unsynced.clear();
        own.power_lost[node] = false;
    }
    image.synced_term = image.term;
    image.synced_vote = image.voted_for;
    image.synced_index = image.synced_last = image.log.last_index();
    begun.reset();
    syncing = false;
    if (shared->syncs_meanwhile()) given = image.log;
    return {image.term, image.voted_for, image.log.base, entries};
}

/// A replica gets the kit's copy of the entries, so its machine would not reveal a lost field.
template <class S>
void SimulatedDisk<S>::check_fields(const State& loaded) {
    if constexpr (SubjectTraits<S>::stores) {
        if (shared->failure()) return;
        const std::string change = detail::changed_transition<S>(entries, loaded.entries);
        if (change.empty()) return;
        shared->ghost.fail(Law::nothing_synced_is_lost, "the Storage changed a transition", node);
        shared->ghost.explain("Likely cause: in the storage, " + change + '\n');
    }
}

template <class S>
void SimulatedDisk<S>::save_vote(Term term, std::optional<ReplicaId> voted_for) {
    if (dies(0)) return;
    put_vote(term, voted_for);
    if constexpr (SubjectTraits<S>::stores)
        shared->own_storage.calls(node).save_vote(term, voted_for);
}

template <class S>
void SimulatedDisk<S>::append(Index first_index, const std::vector<LogEntry>& added) {
    if (dies(1)) return;
    if (shared->syncs_meanwhile() && !give_entries(first_index, added)) return;
    put_entries(first_index, added);
    if constexpr (SubjectTraits<S>::stores)
        shared->own_storage.calls(node).append(first_index, added);
}

template <class S>
void SimulatedDisk<S>::compact(LogPosition last_included) {
    if (dies(2)) return;
    if (shared->syncs_meanwhile()) give_base(last_included);
    put_base(last_included);
    if constexpr (SubjectTraits<S>::stores) shared->own_storage.calls(node).compact(last_included);
}

template <class S>
bool SimulatedDisk<S>::give_entries(Index first_index, const std::vector<LogEntry>& added) {
    bool follows = first_index > given.base.index && first_index <= given.last_index() + 1;
    if (!shared->ghost.require(Law::calls_as_promised, follows,
                               "appended entries are not contiguous with the log on disk", node))
        return false;
    given.marks.resize(static_cast<std::size_t>(first_index - given.base.index - 1));
    for (const LogEntry& entry : added) given.marks.push_back({entry.term});
    return true;
}

template <class S>
void SimulatedDisk<S>::give_base(LogPosition last_included) {
    Index end = given.holds(last_included) ? last_included.index : given.last_index();
    given.marks.erase(given.marks.begin(),
                      given.marks.begin() + static_cast<std::ptrdiff_t>(end - given.base.index));
    given.base = last_included;
}

template <class S>
void SimulatedDisk<S>::keep_up(const auto& replica) {
    const Status& status = replica.status();
    const auto& log = Inspect::log(replica);
    put_vote(status.term, status.voted_for);
    // What a snapshot of its own covers may stay until the next poll writes.
    if (!shared->ghost.disk(node).log.holds(log.base)) put_base(log.base);
    Index first = (std::max)(log.base.index + 1, Inspect::stable_index(replica) + 1);
    put_entries(first, log.slice(first).first);
}

template <class S>
void SimulatedDisk<S>::put_vote(Term term, std::optional<ReplicaId> voted_for) {
    DiskImage& image = shared->ghost.disk(node);
    if (shared->syncs_meanwhile() && image.term == term && image.voted_for == voted_for) return;
    unsynced.push_back({.kind = Write::vote, .term = image.term, .voted_for = image.voted_for});
    shared->ghost.require(Law::terms_never_fall, term >= image.term,
                          "a replica wrote a lower term to disk", node);
    image.term = term;
    image.voted_for = voted_for;
    shared->recorder.note(Record::What::disk, node, "writes term and vote");
}

template <class S>
void SimulatedDisk<S>::put_entries(Index first_index, const std::vector<LogEntry>& all) {
    std::size_t held = 0;
    if (shared->syncs_meanwhile()) {
        const LogImage& log = std::as_const(shared->ghost).disk(node).log;
        auto is_there = [&](Index index, const LogEntry& entry) {
            return index <= log.last_index() && log[index].term == entry.term &&
                   log[index].number == shared->clients.number_of(entry);
        };
        while (held < all.size() && is_there(first_index + held, all[held])) ++held;
        if (held == all.size() && log.last_index() + 1 == first_index + held) return;
    }
    const std::vector<LogEntry> added(all.begin() + static_cast<std::ptrdiff_t>(held), all.end());
    first_index = first_index + held;
    if (!shared->ghost.cuts(node, first_index)) return;
    DiskImage& image = shared->ghost.disk(node);
    LogImage& log = image.log;
    auto kept = static_cast<std::size_t>(first_index - log.base.index - 1);
    unsynced.push_back({.kind = Write::append, .kept = kept, .added = added.size()});
    if (kept < entries.size()) {
        auto cut = static_cast<std::ptrdiff_t>(kept);
        unsynced.back().marks.assign(log.marks.begin() + cut, log.marks.end());
        unsynced.back().entries.assign(entries.begin() + cut, entries.end());
        log.marks.erase(log.marks.begin() + cut, log.marks.end());
        entries.erase(entries.begin() + cut, entries.end());
        shared->recorder.note(Record::What::truncate, node, "truncates its log");
    }
    image.synced_index = (std::min)(image.synced_index, first_index - 1);
    if (begun) begun->synced.index = (std::min)(begun->synced.index, first_index - 1);
    for (const LogEntry& entry : added) {
        if constexpr (SubjectTraits<S>::members_change)
            if (auto* membership = std::get_if<Config>(&entry.command))
                shared->ghost.know(*membership);
        std::uint64_t number = shared->clients.number_of(entry);
        log.push(entry.term, number);
        entries.push_back(entry);
        if (shared->recorder.is_on()) {
            shared->recorder.note(
                Record::What::append, node,
                Narration<S>::show(entry) + " at " + std::to_string(log.last_index().value));
        }
    }
    shared->ghost.log_changed(node);
}

template <class S>
void SimulatedDisk<S>::put_base(LogPosition last_included) {
    Ghost& ghost = shared->ghost;
    DiskImage& image = ghost.disk(node);
    LogImage& log = image.log;
    if (shared->syncs_meanwhile() && log.base == last_included) return;
    Index index = last_included.index;
    const auto& saved = shared->nodes[node].machine.saved;
    bool covered = saved && index <= saved->last_included.index;
    if (!ghost.require(Law::calls_as_promised, covered && index >= log.base.index,
                       "the log was compacted at an index that no saved snapshot covers", node))
        return;
    if (!ghost.require(Law::commit_rule, index.value <= ghost.committed().size(),
                       "a snapshot covers uncommitted entries", node))
        return;
    ++ghost.coverage()[Event::log_compacted];
    bool holds = log.holds(last_included);
    auto gone = static_cast<std::ptrdiff_t>(holds ? index - log.base.index : log.marks.size());
    if (!holds) {
        image.synced_index = (std::min)(image.synced_index, index);
        if (begun) begun->synced.index = (std::min)(begun->synced.index, index);
    }
    unsynced.push_back({.kind = Write::compact, .base = log.base, .base_hash = log.base_hash});
    unsynced.back().marks.assign(log.marks.begin(), log.marks.begin() + gone);
    unsynced.back().entries.assign(entries.begin(), entries.begin() + gone);
    log.marks.erase(log.marks.begin(), log.marks.begin() + gone);
    entries.erase(entries.begin(), entries.begin() + gone);
    log.base = last_included;
    log.base_hash = ghost.committed_hash(index);
    ghost.log_changed(node);
    shared->recorder.note(Record::What::disk, node, "compacts its log");
}

template <class S>
auto SimulatedDisk<S>::sync()
    -> std::conditional_t<SubjectTraits<S>::async_disk, std::optional<bool>, bool> {
    if constexpr (SubjectTraits<S>::async_disk) {
        if (syncing && begun) return std::nullopt;
        if (std::exchange(syncing, false)) return !failed;
    }
    if (dies(3)) return true;
    if (fails) {
        fails = false;
        failed = true;
        ++shared->coverage()[Event::failed_sync];
        shared->recorder.note(Record::What::disk, node, "fails to sync");
        return false;
    }
    if constexpr (SubjectTraits<S>::async_disk) {
        if (shared->syncs_meanwhile()) {
            begin_sync();
            syncing = begun.has_value();
            if (syncing) return std::nullopt;
            return !failed;
        }
    }
    if (slow > 0) {
        auto& owner = shared->nodes[node];
        Duration time = std::chrono::milliseconds(std::exchange(slow, 0));
        if (shared->configuration.long_polls != 0) {
            detail::run_others(*shared, node, time);
        } else if (shared->has_leases() || !shared->faults.clock_skew) {
            detail::pass_time(*shared, time);
        } else {
            owner.delay = time;
            owner.now += time;
        }
        ++shared->coverage()[Event::slow_sync];
        shared->recorder.note(Record::What::disk, node, "is slow to sync");
    }
    if (shared->work) shared->work->waits(node);
    if constexpr (SubjectTraits<S>::stores) {
        auto& own = shared->own_storage;
        if (!own.calls(node).sync()) return false;
        own.replace(own.synced(node), own.live(node));
    }
    unsynced.clear();
    shared->ghost.synced(node);
    return true;
}

template <class S>
void SimulatedDisk<S>::begin_sync() {
    const auto& log = Inspect::log(*shared->nodes[node].replica);
    shared->ghost.require(Law::calls_as_promised, given.base == log.base && given.holds(log.last),
                          "a sync started before the Storage had received all changes to the log",
                          node);
    bool quick = slow == 0 && shared->random.one_in(4);
    auto takes = slow > 0 ? Duration(std::chrono::milliseconds(slow))
                          : std::chrono::microseconds(100 + shared->random.below(15'000));
    if (shared->work) {
        takes = shared->work->speed(node).sync;
        quick = takes == Duration{};
    }
    bool is_slow = std::exchange(slow, 0) > 0;
    if (is_slow) ++shared->coverage()[Event::slow_sync];
    begun = {Synced::of(std::as_const(shared->ghost).disk(node)), unsynced.size(),
             shared->time + takes, is_slow, std::exchange(fails_late, false)};
    if (quick) end_sync();
}

template <class S>
void SimulatedDisk<S>::end_sync() {
    Begun first = *std::exchange(begun, std::nullopt);
    if (first.fails || failed) {
        failed = true;
        ++shared->coverage()[Event::failed_sync];
        return shared->recorder.note(Record::What::disk, node, "fails to sync");
    }
    unsynced.erase(unsynced.begin(), unsynced.begin() + static_cast<std::ptrdiff_t>(first.writes));
    ++shared->coverage()[Event::sync_ended];
    if (first.synced.index < first.synced.last) ++shared->coverage()[Event::sync_overtaken];
    shared->ghost.synced(node, first.synced);
    shared->recorder.note(Record::What::disk, node, "completes its sync");
}

template <class S>
void SimulatedDisk<S>::crash(std::uint64_t entropy) {
    if constexpr (SubjectTraits<S>::stores) {
        // What it lost shows when it is opened again.
        shared->own_storage.storages[node].reset();
        shared->own_storage.power_lost[node] = entropy % 2 == 0;
        return;
    }
    DiskImage& image = shared->ghost.disk(node);
    std::size_t kept = as_size(entropy % (unsynced.size() + 1));
    entropy /= unsynced.size() + 1;
    if (kept < unsynced.size()) ++shared->coverage()[Event::unsynced_write_lost];
    while (unsynced.size() > kept + 1) undo();
    if (unsynced.size() > kept) {
        // Of the first write that was lost, some may be there.
        const Write& torn = unsynced.back();
        std::size_t survive = torn.kind == Write::append ? as_size(entropy % (torn.added + 1)) : 0;
        if (survive > 0) {
            ++shared->coverage()[Event::append_torn];
            entries.erase(entries.begin() + static_cast<std::ptrdiff_t>(torn.kept + survive),
                          entries.end());
            image.log.marks.resize(torn.kept + survive);
        } else {
            undo();
        }
        shared->ghost.log_changed(node);
    }
    unsynced.clear();
    image.synced_term = image.term;
    image.synced_vote = image.voted_for;
    image.synced_index = image.synced_last = image.log.last_index();
    begun.reset();
    syncing = false;
}

template <class S>
void SimulatedDisk<S>::undo() {
    DiskImage& image = shared->ghost.disk(node);
    LogImage& log = image.log;
    Write& last = unsynced.back();
    switch (last.kind) {
        case Write::vote:
            image.term = last.term;
            image.voted_for = last.voted_for;
            break;
        case Write::append:
            log.marks.resize(last.kept);
            entries.erase(entries.begin() + static_cast<std::ptrdiff_t>(last.kept), entries.end());
            log.marks.insert(log.marks.end(), last.marks.begin(), last.marks.end());
            entries.insert(entries.end(), last.entries.begin(), last.entries.end());
            break;
        case Write::compact:
            log.base = last.base;
            log.base_hash = last.base_hash;
            log.marks.insert(log.marks.begin(), last.marks.begin(), last.marks.end());
            entries.insert(entries.begin(), last.entries.begin(), last.entries.end());
            break;
    }
    unsynced.pop_back();
}

template <class S>
bool SimulatedDisk<S>::is_at(const State& state) const {
    const DiskImage& image = std::as_const(shared->ghost).disk(node);
    if (state.term != image.term || state.voted_for != image.voted_for ||
        !(state.last_included == image.log.base) || state.entries.size() != entries.size())
        return false;
    for (std::size_t k = 0; k < entries.size(); ++k) {
        if (state.entries[k].term != entries[k].term ||
            shared->clients.number_of(state.entries[k]) != image.log.marks[k].number)
            return false;
    }
    return true;
}

}  // namespace little_raft::testing::detail
