// What links, disks and machines cost at the end of some schedules, and how long work may take
// then.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <vector>

#include "../invariants/invariants.hpp"
#include "../model/schedule.hpp"
#include "../model/subject.hpp"
#include "../util/random.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// The costs of a Configuration, by replica; and how long work may take where they are all that it
/// waits for.
class Costs {
 public:
    /// `leader` is the one from which the configuration counts the others. Replicas that wait for
    /// their disks have quick ones.
    Costs(const Configuration& configuration, std::size_t leader, bool wait_for_disks)
        : is_(configuration),
          first_(leader),
          sync_max_(wait_for_disks ? heartbeat / 5 : std::chrono::seconds(2)) {}

    /// The replica at this distance from the first leader; for 0, as many as there are: nobody.
    std::size_t replica(std::uint64_t distance) const {
        return as_size(distance == 0 ? is_.replicas : (first_ + distance) % is_.replicas);
    }
    std::size_t dead() const { return replica(is_.dead); }

    Duration sync(std::size_t i) const {
        return (std::min)(time(is_.sync_us) * times(i), sync_max_);
    }
    Duration apply(std::size_t i) const { return time(is_.apply_us) * times(i); }
    Duration delay() const { return time(is_.delay_us); }
    /// How long the link between two is busy with a message.
    Duration transit(std::size_t a, std::size_t b, std::uint64_t entries) const {
        if (is_.link_kbit == 0) return {};
        std::uint64_t bytes = 100 + entries * is_.entry_bytes;
        std::uint64_t us = (std::min)(bytes * 8'000 / is_.link_kbit, std::uint64_t{1} << 40);
        return time(us) * (std::max)(times(a), times(b));
    }

    /// To save a snapshot, or to load one.
    Duration save() const { return std::chrono::milliseconds(is_.save_ms); }
    /// How long one of so many parts of a snapshot is on its way. Parts take the way of all other
    /// messages, on which heartbeats must not wait for long; data that travel whole have their own.
    Duration chunk(std::uint64_t chunks, bool travels_whole) const {
        Duration all = std::chrono::milliseconds(is_.snapshot_ms);
        return travels_whole ? all
                             : (std::min)(all / static_cast<std::int64_t>(chunks), 2 * heartbeat);
    }

    // Upper bounds, each for so many entries that a leader was just given or has not done yet.

    /// Until they are on a replica's disk, and the leader knows.
    Duration reach(std::size_t leader, std::size_t i, std::uint64_t entries) const {
        if (i == leader) return 2 * sync(i);  // One may have begun before.
        std::uint64_t at_once = (std::min)(is_.inflight_messages * is_.entries_per_message,
                                           is_.inflight_entries + is_.entries_per_message);
        Duration round_trip = 2 * delay() + 2 * sync(i);
        return transit(leader, i, entries) +
               static_cast<std::int64_t>(entries / at_once + 2) * round_trip;
    }
    /// Until a majority has them.
    Duration commit(std::size_t leader, std::uint64_t entries) const {
        return of_majority([&](std::size_t i) { return reach(leader, i, entries); });
    }
    /// Until a replica has applied them.
    Duration apply(std::size_t leader, std::size_t i, std::uint64_t entries) const {
        Duration known = (std::max)(commit(leader, entries) + delay(), reach(leader, i, entries));
        return known + static_cast<std::int64_t>(entries) * apply(i) + saves(entries);
    }
    /// Until a replica that came back has a snapshot. Its leader notices it with a heartbeat, and
    /// then looks for where their logs meet.
    Duration snapshot(std::size_t i, std::uint64_t chunks, bool travels_whole) const {
        Duration round_trip = chunk(chunks, travels_whole) + 2 * delay();
        return 4 * heartbeat + 2 * save() + 2 * sync(i) +
               static_cast<std::int64_t>(chunks + 2) * round_trip;
    }
    /// Until a read has seen them that came after them: a majority answers what is sent then.
    Duration read(std::size_t leader, std::uint64_t entries) const {
        Duration round_trip = of_majority([&](std::size_t i) {
            return i == leader ? Duration{} : transit(leader, i, entries) + 2 * delay();
        });
        // It may wait for the round that is on, and for what is committed to be applied.
        return 2 * round_trip + static_cast<std::int64_t>(entries) * apply(leader) + saves(entries);
    }

    /// Whether a cluster can live with them: a follower hears its leader often enough even if the
    /// largest message is on its way, the least ones take no time worth mentioning, and polls may
    /// come as often as heartbeats.
    bool are_bearable() const {
        bool bearable = (is_.dead == 0 || is_.replicas > 2) && save() <= 2 * heartbeat &&
                        (is_.back_ms == 0 || is_.heir == 0);
        for (std::size_t i = 0; i < is_.replicas; ++i) {
            bearable = bearable && transit(i, i, is_.entries_per_message) <= 2 * heartbeat &&
                       transit(i, i, 0) <= heartbeat / 50 && delay() <= heartbeat &&
                       apply(i) <= heartbeat / 50;
        }
        return bearable;
    }
    /// Until a leader that died has a successor, whose first entry is committed. Each election
    /// waits for the disks of its candidate and its voters, and some elections fail.
    Duration elect() const {
        Duration sync_most = {};
        for (std::size_t i = 0; i < is_.replicas; ++i) sync_most = (std::max)(sync_most, sync(i));
        return 10 * (ElectionTimeoutRange{}.max + 2 * sync_most);
    }
    /// Whether an election can end in time, which takes some messages and syncs.
    bool allow_elections() const {
        for (std::size_t i = 0; i < is_.replicas; ++i)
            if (4 * (sync(i) + delay()) > ElectionTimeoutRange{}.min / 2) return false;
        return true;
    }

    static constexpr Duration heartbeat = std::chrono::milliseconds(50);

 private:
    static Duration time(std::uint64_t us) { return std::chrono::microseconds(us); }
    std::int64_t times(std::size_t i) const {
        return i == replica(is_.slow) ? static_cast<std::int64_t>(is_.slow_times) : 1;
    }
    /// While so many entries are applied, on two replicas at least.
    Duration saves(std::uint64_t entries) const {
        if (is_.snapshot_delta == 0) return {};
        return static_cast<std::int64_t>(2 * entries / is_.snapshot_delta + 2) * save();
    }
    Duration of_majority(auto takes) const {
        std::vector<Duration> all;
        for (std::size_t i = 0; i < is_.replicas; ++i)
            if (i != dead()) all.push_back(takes(i));
        std::sort(all.begin(), all.end());
        return all[as_size(is_.replicas / 2)];
    }

    Configuration is_;
    std::size_t first_;
    Duration sync_max_;
};

/// Gives a cluster costs and work, so that it can bear them. Each kind strains another part of it.
inline void draw_costs(Random& random, std::uint64_t kind, Configuration& is) {
    auto one_of = [&](std::initializer_list<std::uint64_t> values) {
        return values.begin()[random.index(values.size())];
    };
    is.finale = static_cast<std::uint64_t>(Finale::costs);
    is.replicas = one_of({3, 3, 5});
    is.newcomers = is.snapshot_delta = is.leases = 0;
    is.async_disk = 1;
    is.sync_us = one_of({100, 1'000, 5'000});
    is.apply_us = one_of({0, 10, 50});
    is.delay_us = one_of({100, 1'000, 10'000});
    is.link_kbit = one_of({0, 1'000'000});
    is.entry_bytes = one_of({100, 1'000});
    is.burst = 1 + random.below(4);
    is.every_ms = 20 + random.below(30);
    is.lasts_ms = 3'000;
    is.slow = random.below(is.replicas + 1);
    is.slow_times = 2 + random.below(9);
    switch (kind % 12) {
        case 0:  // Disks of voters: the leader is dead.
            is.dead = is.replicas;
            [[fallthrough]];
        case 6:  // Disks.
            is.sync_us = one_of({600'000, 1'000'000, 2'000'000});
            is.slow_times = (std::min)(is.slow_times, 2'000'000 / is.sync_us);
            break;
        case 1:
        case 7:  // Links, which have some seconds to do. An entry takes 10 ms and more.
            is.slow_times = 2 + random.below(3);
            is.link_kbit = 10'000 * one_of({1, 4, 10}) * is.slow_times;
            is.entry_bytes = is.link_kbit / 8 * (10 + random.below(10));
            is.burst = 100 + random.below(100);
            is.every_ms = one_of({0, 2'000});
            break;
        case 2:
        case 8:  // Machines.
            is.apply_us = one_of({100, 200});
            is.burst = 100'000 / is.apply_us * (1 + random.below(3));
            is.every_ms = one_of({0, 1'000});
            is.slow_times = 2;
            break;
        case 3:  // More is asked for than a leader may take.
            is.uncommitted_entries = 20 + random.below(100);
            is.burst = is.uncommitted_entries * 2;
            is.every_ms = 200;
            break;
        case 9:
        case 11:  // Snapshots, for a replica that was away.
            is.snapshot_delta = 50 + random.below(100);
            is.snapshot_trailing = random.below(50);
            is.chunk_bytes = 1;
            is.snapshot_ms = one_of({500, 2'000, 10'000});
            is.save_ms = one_of({0, 10, 50});
            is.dead = 1 + random.below(is.replicas - 1);
            is.back_ms = 1'000 + random.below(1'000);
            is.burst = 10 + random.below(10);
            is.slow = 0;
            break;
        case 4:
        case 10:
            is.dead = 1 + random.below(is.replicas - 1);
            [[fallthrough]];
        default:
            is.heir = is.dead != 0 ? is.dead : 1 + random.below(is.replicas - 1);
    }
    // The options that users have by default, in entries of this size.
    is.entries_per_message = std::max<std::uint64_t>(64 * 1024 / is.entry_bytes, 1);
    is.inflight_messages = 256;
    is.inflight_entries = 16 * 1024 * 1024 / is.entry_bytes;
    if (kind % 12 != 3) is.uncommitted_entries = 64 * 1024 * 1024 / is.entry_bytes;
}

namespace timed {

/// What happens instead of the work; see timed_health.hpp and timed_changes.hpp.
enum class Scenario : std::uint8_t {
    none,
    hung_leader,
    hung_follower,
    slow_disks,
    slow_machine,
    fixed_tick,
    costly_burst,
    // These need members that change.
    returning_member,
    mistyped_address,
    dead_member,
    slow_newcomer,
};

/// The same cluster with the costs and limits that the deadlines of its scenario assume.
inline Configuration prepared(Configuration is) {
    const std::uint64_t number = is.scenario;
    const auto scenario = static_cast<Scenario>(number);
    for (const Configuration::Field& field : Configuration::fields())
        if (field.is_cost) is.*field.value = Configuration{}.*field.value;
    is.scenario = number;
    is.finale = static_cast<std::uint64_t>(Finale::costs);
    is.replicas = std::clamp<std::uint64_t>(is.replicas, 3, 5);
    is.newcomers = 0;
    is.async_disk = 1;
    is.sync_us = 500;
    is.delay_us = 500;
    is.chunk_bytes = 1'000'000;
    is.entries_per_message = scenario == Scenario::slow_newcomer ? 2 : 20;
    is.inflight_entries = 1'000'000;
    // A snapshot, or a wide window, would spare a slow replica its work.
    bool lags = scenario == Scenario::slow_machine || scenario == Scenario::slow_newcomer;
    if (lags) is.snapshot_delta = 0;
    is.inflight_messages = lags ? 3 : 256;
    is.uncommitted_entries = lags ? 40 : 1'000;
    return is;
}

}  // namespace timed
}  // namespace little_raft::testing::detail
