// Work under costs: links have a bandwidth and a delay, disks take time to sync and machines to
// apply, and a poll that takes long makes the next one late. Some schedules end with such work:
// then nothing fails any more, and a cluster must do what its costs allow.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "invariants.hpp"
#include "little_raft.hpp"
#include "random.hpp"
#include "schedule.hpp"
#include "subject.hpp"

namespace little_raft::testing {

template <class S>
class Simulator;

// ----- What things take --------------------------------------------------------------------------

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

// ----- A cluster at work -------------------------------------------------------------------------

/// Moves the replicas of a Simulator as long as there is work, and judges how they do.
template <class S>
class Work {
 public:
    using Message = typename Simulator<S>::Message;

    Work(Simulator<S>& simulator, std::size_t leader)
        : s_(simulator),
          is_(simulator.configuration_),
          costs_(is_, leader, !s_.syncs_meanwhile()),
          first_(leader),
          leader_(leader),
          term_(s_.status(leader).term),
          places_(s_.replicas()),
          begin_(s_.time_),
          next_ask_(begin_),
          next_read_(begin_),
          next_wish_(is_.heir == 0 ? never : begin_) {
        if (is_.dead != 0 && is_.back_ms != 0)
            next_return_ = begin_ + std::chrono::milliseconds(is_.back_ms);
    }

    void run() {
        if (!costs_.are_bearable()) return;
        if (is_.dead != 0) s_.bury(costs_.dead(), 0);
        if (costs_.dead() == first_) elect();
        while (!s_.failure() && !is_over()) {
            go_on((std::min)({next_ask_, next_read_, next_wish_, next_return_}));
            if (s_.time_ >= next_return_) come_back();
            if (s_.time_ >= next_wish_) wish();
            if (s_.time_ >= next_ask_) ask();
            if (s_.time_ >= next_read_) read();
            poll_all();
            if (!s_.failure()) judge();
        }
        s_.end_step();
        if (!s_.failure()) count();
    }

    // ----- What the simulator asks and tells

    void send(std::size_t from, std::size_t to, Message message) {
        std::uint64_t entries = 0;
        Duration chunk = {};
        if (auto* append = std::get_if<typename Simulator<S>::AppendEntries>(&message.body))
            entries = append->entries.size();
        if (auto* part = std::get_if<typename Simulator<S>::InstallSnapshot>(&message.body)) {
            chunk = costs_.chunk(chunks(from), travels_whole);
            if (part->offset == 0) ++snapshots_sent_;
        }
        Time begin = s_.time_ + places_[from].spent;
        if (travels_whole && chunk > Duration{})
            return void(wire_.emplace(begin + chunk + costs_.delay(), std::move(message)));
        Time& free_at = places_[from].links[to];
        free_at = (std::max)(free_at, begin) + costs_.transit(from, to, entries) + chunk;
        longest_queue_ = (std::max)(longest_queue_, free_at - s_.time_);
        wire_.emplace(free_at + costs_.delay(), std::move(message));
    }
    void applies(std::size_t i) { places_[i].spent += costs_.apply(i); }
    /// A snapshot is made or loaded.
    void saves(std::size_t i) { places_[i].saved += costs_.save(); }
    /// How long a sync takes, which its replica waits for or not.
    Duration sync(std::size_t i) const { return costs_.sync(i); }
    void waits(std::size_t i) { places_[i].spent += costs_.sync(i); }

 private:
    /// Of a replica.
    struct Place {
        Time busy_until = {};
        Duration spent = {};  // In the poll that is on,
        Duration saved = {};  // ... and with snapshots.
        bool called = false;  // There is something for it to take in.
        std::array<Time, Configuration::replicas_max> links = {};  // Until when each is busy.
        Time until = {};  // By then it must have applied all.
    };
    struct Asked {
        std::uint64_t number;
        Time until;
    };

    /// The next thing happens, or it is `end`.
    void go_on(Time end) {
        Time next = (std::min)(end, first_arrival());
        for (std::size_t i = 0; i < places_.size(); ++i) next = (std::min)(next, due(i));
        s_.pass((std::max)(next - s_.time_, Duration{}));
        tell();
        for (; first_arrival() <= s_.time_; wire_.erase(wire_.begin())) arrive();
    }
    void poll_all() {
        for (std::size_t i = 0; i < places_.size() && !s_.failure(); ++i)
            if (due(i) <= s_.time_) poll(i);
    }

    /// The leader is dead. The work begins when the others have another.
    void elect() {
        Time until = s_.time_ + costs_.elect();
        while (!s_.failure() && !(leader_ != first_ && is_settled(leader_))) {
            go_on(never);
            poll_all();
            for (std::size_t i = 0; i < places_.size(); ++i)
                if (s_.is_alive(i) && s_.status(i).role == Role::leader) leader_ = i;
            require(s_.time_ <= until, "nobody is elected though a majority lives", leader_);
        }
        if (s_.failure()) return;
        term_ = s_.status(leader_).term;
        begin_ = next_ask_ = next_read_ = s_.time_;
    }
    bool is_settled(std::size_t i) const {
        const Status& now = s_.status(i);
        return now.role == Role::leader && now.commit_index == now.last_log_index;
    }

    Time first_arrival() const { return wire_.empty() ? never : wire_.begin()->first; }

    /// When a replica is polled next.
    Time due(std::size_t i) const {
        const auto& node = s_.nodes_[i];
        if (!node.replica) return never;
        Time at = places_[i].called ? s_.time_ : never;
        if (node.disk.begun) at = (std::min)(at, node.disk.begun->due);
        if (node.deadline != never) at = (std::min)(at, s_.time_ + (node.deadline - node.now));
        return (std::max)(at, places_[i].busy_until);
    }

    void arrive() {
        Message& message = wire_.begin()->second;
        std::size_t to = replica_of(message.to);
        if (!s_.is_alive(to)) return;
        ++s_.coverage()[Event::delivery];
        if (std::holds_alternative<RequestVote>(message.body)) s_.ghost_.vote_asked(to);
        s_.nodes_[to].cluster.inbox.push_back(std::move(message));
        places_[to].called = true;
    }

    void poll(std::size_t i) {
        Place& place = places_[i];
        place.called = false;
        place.spent = place.saved = {};
        auto& disk = s_.nodes_[i].disk;
        if (disk.begun && disk.begun->due <= s_.time_) disk.end_sync();
        s_.poll(i);
        place.busy_until = s_.time_ + std::chrono::microseconds(1) + place.spent + place.saved;
        require(place.spent <= costs_.heartbeat, "a poll takes longer than a heartbeat", i);
        if (i == leader_) look_at_taken();
    }

    // ----- What there is to do

    bool asks() const { return next_ask_ != never; }

    void ask() {
        if (!is_led()) return void(next_ask_ += std::chrono::milliseconds(1));
        for (std::uint64_t k = 0; k < is_.burst; ++k) {
            std::uint64_t number = s_.new_transition(leader_);
            s_.nodes_[leader_].machine.pending.push_back(number);
            ++s_.coverage()[Event::proposed];
            asked_.push_back({number, (std::max)(s_.time_, paused_until_) + slack});
        }
        given_ += is_.burst;
        // They may get ahead of a read that is under way.
        for (Asked& read : reads_) read.until += 2 * costs_.read(leader_, is_.burst);
        places_[leader_].called = true;
        next_ask_ += std::chrono::milliseconds(is_.every_ms);
        if (is_.every_ms == 0 || next_ask_ >= begin_ + std::chrono::milliseconds(is_.lasts_ms))
            next_ask_ = never;
    }

    /// Those of the last ones that it took are on their way now, or refused.
    void look_at_taken() {
        for (; given_ > 0; --given_) {
            auto it = asked_.end() - static_cast<std::ptrdiff_t>(given_);
            if (!s_.ghost_.fate_of(it->number).taken) return;
            auto before = static_cast<std::uint64_t>(it - asked_.begin());
            if (s_.ghost_.fate_of(it->number).last == TransitionState::abandoned_overloaded) {
                require(before >= is_.uncommitted_entries,
                        "a transition is refused as too much, though there is little to do",
                        leader_);
                asked_.erase(it);
                refused_ = true;
            } else {
                it->until = s_.time_ + 2 * costs_.apply(leader_, leader_, before + 1) + slack;
            }
        }
    }

    void read() {
        Duration allowed = 2 * costs_.read(leader_, asked_.size());
        // Such a machine gets what is committed only after a sync, and one may have begun before.
        // The reads before this one may wait as long.
        if (SubjectTraits<S>::keeps_own_state) allowed += 4 * costs_.sync(leader_);
        reads_.push_back({s_.ask(leader_), s_.time_ + allowed + slack});
        places_[leader_].called = true;
        next_read_ = asks() ? next_read_ + std::chrono::milliseconds(70) : never;
    }

    /// The dead one starts again. The log of the others begins later by now.
    void come_back() {
        next_return_ = never;
        std::size_t i = costs_.dead();
        places_[i] = {};
        s_.boot(i);
        returned_at_ = s_.time_;
        snapshots_sent_ = 0;
    }
    static constexpr bool travels_whole =
        !little_raft::detail::ByteString<typename SubjectTraits<S>::D>;
    /// In how many parts a replica's snapshot travels.
    std::uint64_t chunks(std::size_t i) const {
        if constexpr (SubjectTraits<S>::snapshotting && !travels_whole) {
            const auto& saved = s_.nodes_[i].machine.saved;
            if (saved) return saved->data.size() / is_.chunk_bytes + 1;
        }
        return 1;
    }

    /// A dead one is asked for again and again.
    void wish() {
        std::size_t heir = costs_.replica(is_.heir);
        bool is_dead = heir == costs_.dead();
        next_wish_ = asks() && is_dead ? next_wish_ + std::chrono::milliseconds(200) : never;
        if (heir == leader_ || (!is_dead && !costs_.allow_elections())) return;
        if (!is_dead) heir_ = heir;
        s_.nodes_[leader_].cluster.transfer_to = id_of(heir);
        places_[leader_].called = true;
        if (paused_until_ == Time{}) paused_until_ = s_.time_ + ElectionTimeoutRange{}.max;
    }

    // ----- What must hold

    static constexpr Duration slack = std::chrono::milliseconds(100);

    bool is_over() const {
        if (asks() || !asked_.empty() || !reads_.empty() || next_return_ != never) return false;
        for (std::size_t i = 0; i < places_.size(); ++i)
            if (s_.is_alive(i) && s_.status(i).last_applied < s_.status(leader_).last_log_index)
                return false;
        return true;
    }

    /// Whether one leads; that is another when the leader has handed over.
    bool is_led() {
        if (heir_ && s_.status(*heir_).role == Role::leader && s_.status(*heir_).term > term_) {
            leader_ = *std::exchange(heir_, {});
            term_ = s_.status(leader_).term;
            given_ = 0;
            has_handed_over_ = true;
        }
        const Status& now = s_.status(leader_);
        return now.role == Role::leader && now.term == term_;
    }

    void judge() {
        bool hands_over = heir_ && s_.time_ < paused_until_ + ElectionTimeoutRange{}.min;
        require(is_led() || hands_over, "a leader is lost though a majority answers it", leader_);
        while (!asked_.empty() && s_.ghost_.fate_of(asked_.front().number).is_final())
            asked_.pop_front();
        require(asked_.empty() || s_.time_ <= asked_.front().until,
                "a transition takes longer than its costs", leader_);
        while (!reads_.empty() && s_.ghost_.read_fate(reads_.front().number).ended)
            reads_.pop_front();
        require(reads_.empty() || s_.time_ <= reads_.front().until,
                "a read takes longer than its costs", leader_);
        require(returned_at_ == Time{} || snapshots_sent_ <= 1,
                "a replica that came back needs more than one snapshot", costs_.dead());
        if (!asks() && asked_.empty()) judge_rest();
    }

    /// The others have as much time for what they lack when the leader is done.
    void judge_rest() {
        for (std::size_t i = 0; i < places_.size(); ++i) {
            if (!s_.is_alive(i)) continue;
            std::uint64_t lacks = s_.status(leader_).last_log_index - s_.status(i).last_applied;
            Time& until = places_[i].until;
            if (until == Time{}) until = s_.time_ + 2 * costs_.apply(leader_, i, lacks) + slack;
            if (i == costs_.dead()) until = (std::max)(until, catches_up_until());
            require(lacks == 0 || s_.time_ <= until, "a replica stays behind", i);
        }
    }

    /// One that came back has as much time for a snapshot and for all that it was away for.
    Time catches_up_until() const {
        std::uint64_t all = s_.status(leader_).last_log_index.value;
        std::size_t i = costs_.dead();
        return returned_at_ + slack +
               2 * (costs_.snapshot(i, chunks(leader_), travels_whole) +
                    costs_.apply(leader_, i, all));
    }

    void require(bool holds, const char* what, std::size_t i) {
        if (s_.failure() || s_.ghost_.require(Law::progress, holds, what, i)) return;
        s_.ghost_.explain("It was " + in_ms(s_.time_ - begin_) + " after the work began, with " +
                          std::to_string(asked_.size()) + " transitions under way.\n");
    }

    /// What the cluster has borne.
    void count() {
        Coverage& coverage = s_.coverage();
        Duration long_time = ElectionTimeoutRange{}.min;
        Duration burst = static_cast<std::int64_t>(is_.burst) * costs_.apply(leader_);
        ++coverage[Event::worked];
        if (costs_.commit(leader_, 0) > long_time) ++coverage[Event::long_syncs_borne];
        if (longest_queue_ > long_time) ++coverage[Event::busy_links_borne];
        if (burst > costs_.heartbeat) ++coverage[Event::bursts_borne];
        if (refused_) ++coverage[Event::overload_borne];
        if (is_.heir != 0 && is_.heir == is_.dead) ++coverage[Event::dead_heir_borne];
        if (has_handed_over_) ++coverage[Event::handed_over_at_work];
        if (costs_.dead() == first_) ++coverage[Event::elected_at_work];
        if (returned_at_ != Time{} && snapshots_sent_ > 0) ++coverage[Event::caught_up_at_work];
    }

    static std::string in_ms(Duration time) {
        using std::chrono::milliseconds;
        return std::to_string(std::chrono::duration_cast<milliseconds>(time).count()) + " ms";
    }

    /// A step in the record is a while.
    void tell() {
        if (!s_.record_ || s_.time_ < next_step_) return;
        if (next_step_ != Time{}) s_.end_step();
        s_.begin_step("The cluster has worked for " + in_ms(s_.time_ - begin_) + '.');
        next_step_ = s_.time_ + std::chrono::milliseconds(100);
    }

    Simulator<S>& s_;
    const Configuration& is_;
    Costs costs_;
    const std::size_t first_;  // It led before the work.
    std::size_t leader_;
    Term term_;
    std::vector<Place> places_;
    std::multimap<Time, Message> wire_;  // By when they arrive.
    std::deque<Asked> asked_, reads_;    // Oldest first.
    std::uint64_t given_ = 0;            // So many of those asked for the leader has yet to take.
    Time paused_until_ = {};             // A hand-over may keep it from that until then.
    std::optional<std::size_t> heir_;    // That one may lead soon.
    Duration longest_queue_ = {};        // For a link.
    bool refused_ = false;               // Something was, as too much.
    bool has_handed_over_ = false;
    std::uint64_t snapshots_sent_ = 0;  // Since a replica came back.
    Time begin_, next_ask_, next_read_, next_wish_;
    Time next_return_ = never, returned_at_ = {};  // Of the one that is dead at first.
    Time next_step_ = {};
};

}  // namespace little_raft::testing
