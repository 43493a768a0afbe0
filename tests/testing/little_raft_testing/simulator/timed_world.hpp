// Runs the replicas of a simulation in virtual time in which everything has a cost: links have a
// bandwidth and a delay, syncing and applying take time, and a long poll delays the next one. It
// also checks the conditions that must hold under any load.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "../invariants/invariants.hpp"
#include "../model/inspect.hpp"
#include "costs.hpp"
#include "little_raft.hpp"
#include "simulated_delivery.hpp"
#include "simulated_polls.hpp"
#include "simulated_time.hpp"
#include "simulation_state.hpp"

namespace little_raft::testing::detail {

namespace timed {

/// How long one replica's operations take. A scenario may change this at any time.
struct Speed {
    Duration sync = {};
    Duration apply = {};
    Duration read = {};
    Duration delay = {};                   ///< The latency of messages to it.
    Duration tick = {};                    ///< If not zero, it is polled at this fixed interval.
    Duration poll_max = Costs::heartbeat;  ///< The longest that a poll may run.
};

/// Nothing arrives at this address.
inline constexpr const char* wrong_address = "nowhere";

template <class S>
class World {
 public:
    using Message = typename detail::SimulationState<S>::Message;
    static constexpr bool travels_whole =
        !little_raft::detail::ByteString<typename SubjectTraits<S>::D> &&
        !SubjectTraits<S>::streams;

    World(detail::SimulationState<S>& shared, std::size_t leader)
        : s_(shared),
          costs_(narrowed(s_.configuration), leader, !s_.syncs_meanwhile()),
          places_(s_.replicas()),
          begin_(s_.time) {
        for (std::size_t i = 0; i < places_.size(); ++i)
            speed(i) = {.sync = costs_.sync(i), .apply = costs_.apply(i), .delay = costs_.delay()};
        s_.work = this;
    }
    World(const World&) = delete;
    World& operator=(const World&) = delete;
    ~World() { s_.work = nullptr; }

    detail::SimulationState<S>& simulator() { return s_; }
    const Costs& costs() const { return costs_; }
    Speed& speed(std::size_t i) { return places_[i].speed; }
    Time now() const { return s_.time; }
    const Membership& membership(std::size_t i) const {
        return std::get<0>(Inspect::memberships(*s_.nodes[i].replica));
    }

    /// The number of chunks in which a replica's snapshot is sent.
    std::uint64_t chunks(std::size_t i) const {
        if constexpr (SubjectTraits<S>::snapshotting && !travels_whole) {
            return s_.nodes[i].machine.saved_bytes / s_.configuration.chunk_bytes + 1;
        }
        return 1;
    }

    /// Advances time to the next event, or to `end` if that comes first.
    void go_on(Time end) {
        Time next = (std::min)(end, first_arrival());
        for (std::size_t i = 0; i < places_.size(); ++i) next = (std::min)(next, due(i));
        detail::pass_time(s_, (std::max)(next - now(), Duration{}));
        tell();
        for (; first_arrival() <= now(); wire_.erase(wire_.begin())) arrive();
    }
    void poll_all() {
        for (std::size_t i = 0; i < places_.size() && !s_.failure(); ++i)
            if (due(i) <= now()) poll(i);
    }

    void require(bool holds, const char* what, std::size_t i) {
        if (s_.failure() || s_.ghost.require(Law::progress, holds, what, i)) return;
        s_.ghost.explain("This happened " + elapsed() + " after the timed workload began.\n");
    }

    // ----- What users and operators do

    /// propose() and read() return the number by which the Ghost knows the request.
    std::uint64_t propose(std::size_t i) {
        std::uint64_t number = s_.clients.new_transition(s_.ghost, i);
        s_.nodes[i].machine.pending.push_back(number);
        ++s_.coverage()[Event::proposed];
        places_[i].called = true;
        return number;
    }
    std::uint64_t read(std::size_t i) {
        places_[i].called = true;
        return detail::ask_read(s_, i);
    }
    void transfer(std::size_t from, std::size_t to) {
        s_.nodes[from].cluster.transfer_to = id_of(to);
        places_[from].called = true;
    }
    void change(std::size_t i, const Membership& wanted) {
        s_.ghost.change_asked(i, wanted);
        s_.nodes[i].cluster.wanted = wanted;
        places_[i].called = true;
    }
    /// Whether the change that this replica was asked for has neither begun nor been abandoned.
    bool change_waits(std::size_t i) const {
        return s_.nodes[i].cluster.wanted || Inspect::wanted(*s_.nodes[i].replica);
    }
    void kill(std::size_t i) { detail::bury(s_, i, 0); }
    void restart(std::size_t i) {
        places_[i] = {speed(i)};
        detail::boot(s_, i);
    }

    // ----- Callbacks from the simulated transport, state machine and disk

    void send(std::size_t from, std::size_t to, Message message) {
        if (has_wrong_address(from, to)) return;
        std::uint64_t entries = 0;
        Duration chunk = {};
        if (auto* append =
                std::get_if<typename detail::SimulationState<S>::AppendEntries>(&message.body))
            entries = append->entries.size();
        if (auto* part =
                std::get_if<typename detail::SimulationState<S>::InstallSnapshot>(&message.body)) {
            chunk = costs_.chunk(chunks(from), travels_whole);
            if (part->offset == 0) ++snapshots_sent;
            std::pair latest(part->last_included.index, part->offset);
            require(std::exchange(places_[to].chunk, latest) < latest,
                    "a snapshot chunk was sent again although none had been lost", from);
        }
        Time begin = now() + spent(from);
        if (travels_whole && chunk > Duration{})
            return void(wire_.emplace(begin + chunk + speed(to).delay, std::move(message)));
        Time& free_at = places_[from].links[to];
        free_at = (std::max)(free_at, begin) + costs_.transit(from, to, entries) + chunk;
        longest_queue = (std::max)(longest_queue, free_at - now());
        wire_.emplace(free_at + speed(to).delay, std::move(message));
    }
    void applies(std::size_t i) { places_[i].spent += speed(i).apply; }
    void serves_read(std::size_t i) { places_[i].spent += speed(i).read; }
    /// Accounts for saving or loading a snapshot.
    void saves(std::size_t i) { places_[i].saved += costs_.save(); }
    /// Accounts for a blocking sync.
    void waits(std::size_t i) { places_[i].spent += speed(i).sync; }
    /// The time spent so far in the current poll.
    Duration spent(std::size_t i) const { return places_[i].spent; }

    std::uint64_t snapshots_sent = 0;
    Duration longest_queue = {};  ///< The longest wait for a link.

 private:
    /// The timing state of one replica.
    struct Place {
        Speed speed = {};
        Time busy_until = {};
        Duration spent = {};  // The time spent in the current poll, except on snapshots.
        Duration saved = {};  // The time spent on snapshots in the current poll.
        bool called = false;  // It has new input, and needs a poll.
        std::array<Time, Configuration::replicas_max> links = {};  // When each link is free again.
        std::pair<Index, std::uint64_t> chunk = {};  // The last snapshot chunk sent to it.
    };

    /// The replicas' limits are in bytes, so a transition with a get_size may fill one by itself.
    static Configuration narrowed(Configuration is) {
        if (SubjectTraits<S>::has_sizes) is.inflight_messages = is.entries_per_message = 1;
        return is;
    }

    Time first_arrival() const { return wire_.empty() ? never : wire_.begin()->first; }

    bool has_wrong_address([[maybe_unused]] std::size_t from,
                           [[maybe_unused]] std::size_t to) const {
        if constexpr (SubjectTraits<S>::members_change)
            for (const Member& member : membership(from).members)
                if (member.id == id_of(to)) return member.address == wrong_address;
        return false;
    }

    /// When a replica is polled next.
    Time due(std::size_t i) const {
        const auto& node = s_.nodes[i];
        if (!node.replica) return never;
        if (places_[i].speed.tick > Duration{})
            return places_[i].busy_until + places_[i].speed.tick;
        Time at = places_[i].called ? now() : never;
        if (node.disk.begun) at = (std::min)(at, node.disk.begun->due);
        if (node.deadline != never) at = (std::min)(at, now() + (node.deadline - node.now));
        return (std::max)(at, places_[i].busy_until);
    }

    void arrive() {
        Message& message = wire_.begin()->second;
        std::size_t to = replica_of(message.to);
        if (!s_.is_alive(to)) return;
        ++s_.coverage()[Event::delivery];
        if (std::holds_alternative<RequestVote>(message.body)) s_.ghost.vote_asked(to);
        s_.nodes[to].cluster.inbox.push_back(std::move(message));
        places_[to].called = true;
    }

    void poll(std::size_t i) {
        Place& place = places_[i];
        place.called = false;
        place.spent = place.saved = {};
        auto& disk = s_.nodes[i].disk;
        if (disk.begun && disk.begun->due <= now()) disk.end_sync();
        detail::poll_replica(s_, i);
        place.busy_until = now() + std::chrono::microseconds(1) + place.spent + place.saved;
        require(place.spent <= place.speed.poll_max, "a poll ran for too long", i);
        if (place.speed.tick == Duration{} && s_.random.one_in(8)) check_wake_up(i);
    }

    /// Checks that an extra poll finds nothing to do unless the replica asked to be polled again
    /// immediately.
    void check_wake_up(std::size_t i) {
        if (s_.failure() || s_.nodes[i].deadline <= s_.nodes[i].now) return;
        if (Inspect::compacted(*s_.nodes[i].replica)) return;  // Nobody waits for that write.
        std::uint64_t before = s_.recorder.trace();
        detail::poll_replica(s_, i);
        require(s_.recorder.trace() == before,
                "a poll left work undone without asking to be polled again", i);
    }

    std::string elapsed() const {
        return std::to_string((now() - begin_) / std::chrono::milliseconds(1)) + " ms";
    }

    /// Starts a new step in the record every 100 ms.
    void tell() {
        if (!s_.recorder.is_on() || now() < next_step_) return;
        if (next_step_ != Time{}) detail::end_step(s_);
        s_.recorder.begin_step("The timed workload has run for " + elapsed() + '.');
        next_step_ = now() + std::chrono::milliseconds(100);
    }

    detail::SimulationState<S>& s_;
    Costs costs_;
    std::vector<Place> places_;
    std::multimap<Time, Message> wire_;  // Keyed by arrival time.
    Time begin_;
    Time next_step_ = {};
};

}  // namespace timed
}  // namespace little_raft::testing::detail
