// Timed workloads. No faults are injected any more, and the cluster must be as fast as the
// simulated links, disks and state machines allow.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "timed_world.hpp"

namespace little_raft::testing::detail {

/// Runs the workload that a Configuration describes, and checks its deadlines.
template <class S>
class Work {
 public:
    Work(timed::World<S>& world, std::size_t leader)
        : world_(world),
          s_(world.simulator()),
          is_(s_.configuration),
          costs_(world.costs()),
          first_(leader),
          leader_(leader),
          term_(s_.status(leader).term),
          until_(s_.replicas()),
          begin_(world_.now()),
          next_ask_(begin_),
          next_read_(begin_),
          next_transfer_(is_.heir == 0 ? never : begin_) {
        if (is_.dead != 0 && is_.back_ms != 0)
            next_return_ = begin_ + std::chrono::milliseconds(is_.back_ms);
    }

    void run() {
        if (!costs_.are_bearable()) return;
        if (is_.dead != 0) world_.kill(costs_.dead());
        if (costs_.dead() == first_) elect();
        while (!s_.failure() && !is_over()) {
            world_.go_on((std::min)({next_ask_, next_read_, next_transfer_, next_return_}));
            if (world_.now() >= next_return_) come_back();
            if (world_.now() >= next_transfer_) request_transfer();
            if (world_.now() >= next_ask_) ask();
            if (world_.now() >= next_read_) read();
            world_.poll_all();
            look_at_taken();
            if (!s_.failure()) judge();
        }
        if (!s_.failure()) count();
    }

 private:
    struct Asked {
        std::uint64_t number;
        Time until;
    };

    /// Waits until the others have replaced the dead leader. The workload starts only then.
    void elect() {
        Time until = world_.now() + costs_.elect();
        while (!s_.failure() && !(leader_ != first_ && is_settled(leader_))) {
            world_.go_on(never);
            world_.poll_all();
            for (std::size_t i = 0; i < s_.replicas(); ++i)
                if (s_.is_alive(i) && s_.status(i).role == Role::leader) leader_ = i;
            world_.require(world_.now() <= until,
                           "no leader was elected in time although a majority was running",
                           leader_);
        }
        if (s_.failure()) return;
        term_ = s_.status(leader_).term;
        begin_ = next_ask_ = next_read_ = world_.now();
    }
    bool is_settled(std::size_t i) const {
        const Status& now = s_.status(i);
        return now.role == Role::leader && now.commit_index == now.last_log_index;
    }

    // ----- Generating the load

    bool asks() const { return next_ask_ != never; }

    void ask() {
        if (!is_led()) return void(next_ask_ += std::chrono::milliseconds(1));
        for (std::uint64_t k = 0; k < is_.burst; ++k) {
            std::uint64_t number = world_.propose(leader_);
            asked_.push_back({number, (std::max)(world_.now(), paused_until_) + slack});
        }
        given_ += is_.burst;
        // The new transitions may overtake a read that is in progress.
        for (Asked& read : reads_) read.until += 2 * costs_.read(leader_, is_.burst);
        next_ask_ += std::chrono::milliseconds(is_.every_ms);
        if (is_.every_ms == 0 || next_ask_ >= begin_ + std::chrono::milliseconds(is_.lasts_ms))
            next_ask_ = never;
    }

    /// Sets the deadlines of the transitions that the leader has just accepted, and checks that any
    /// rejection was justified.
    void look_at_taken() {
        for (; given_ > 0; --given_) {
            auto it = asked_.end() - static_cast<std::ptrdiff_t>(given_);
            if (!s_.ghost.fate_of(it->number).taken) return;
            auto before = static_cast<std::uint64_t>(it - asked_.begin());
            if (s_.ghost.fate_of(it->number).last == TransitionState::abandoned_overloaded) {
                world_.require(before >= is_.uncommitted_entries,
                               "a transition was rejected as overloaded although the leader was "
                               "below its limit",
                               leader_);
                asked_.erase(it);
                refused_ = true;
            } else {
                it->until = world_.now() + 2 * costs_.apply(leader_, leader_, before + 1) + slack;
            }
        }
    }

    void read() {
        Duration allowed = 2 * costs_.read(leader_, asked_.size());
        // A state machine that persists its own state gets committed entries only after a sync, and
        // another sync may already be running. The reads ahead of this one may wait just as long.
        if (SubjectTraits<S>::keeps_own_state) allowed += 4 * costs_.sync(leader_);
        reads_.push_back({world_.read(leader_), world_.now() + allowed + slack});
        next_read_ = asks() ? next_read_ + std::chrono::milliseconds(70) : never;
    }

    /// Restarts the dead replica. By now, the others have compacted their logs.
    void come_back() {
        next_return_ = never;
        world_.restart(costs_.dead());
        returned_at_ = world_.now();
        world_.snapshots_sent = 0;
    }

    /// Requests a leadership transfer. If the target is dead, the request is repeated.
    void request_transfer() {
        std::size_t heir = costs_.replica(is_.heir);
        bool is_dead = heir == costs_.dead();
        next_transfer_ =
            asks() && is_dead ? next_transfer_ + std::chrono::milliseconds(200) : never;
        if (heir == leader_ || (!is_dead && !costs_.allow_elections())) return;
        if (!is_dead) heir_ = heir;
        world_.transfer(leader_, heir);
        if (paused_until_ == Time{}) paused_until_ = world_.now() + ElectionTimeoutRange{}.max;
    }

    // ----- Checking the deadlines

    static constexpr Duration slack = std::chrono::milliseconds(100);

    bool is_over() const {
        if (asks() || !asked_.empty() || !reads_.empty() || next_return_ != never) return false;
        for (std::size_t i = 0; i < s_.replicas(); ++i)
            if (s_.is_alive(i) && s_.status(i).last_applied < s_.status(leader_).last_log_index)
                return false;
        return true;
    }

    /// Whether the expected leader is in office. After a transfer, that is the target.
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
        bool hands_over = heir_ && world_.now() < paused_until_ + ElectionTimeoutRange{}.min;
        world_.require(is_led() || hands_over,
                       "the leader lost its leadership although a majority was responding",
                       leader_);
        while (!asked_.empty() && s_.ghost.fate_of(asked_.front().number).is_final())
            asked_.pop_front();
        world_.require(asked_.empty() || world_.now() <= asked_.front().until,
                       "a transition took longer than the simulated speeds justify", leader_);
        while (!reads_.empty() && s_.ghost.read_fate(reads_.front().number).ended) {
            world_.require(is_.heir != 0 || s_.ghost.read_fate(reads_.front().number).is_served(),
                           "the leader abandoned a read although a majority was responding",
                           leader_);
            reads_.pop_front();
        }
        world_.require(reads_.empty() || world_.now() <= reads_.front().until,
                       "a read took longer than the simulated speeds justify", leader_);
        world_.require(returned_at_ == Time{} || world_.snapshots_sent <= 1,
                       "a returning replica needed more than one snapshot to catch up",
                       costs_.dead());
        if (!asks() && asked_.empty()) judge_rest();
    }

    /// Once the leader is done, each follower gets twice the expected time for its missing entries.
    void judge_rest() {
        for (std::size_t i = 0; i < s_.replicas(); ++i) {
            if (!s_.is_alive(i)) continue;
            std::uint64_t lacks = s_.status(leader_).last_log_index - s_.status(i).last_applied;
            Time& until = until_[i];
            if (until == Time{}) until = world_.now() + 2 * costs_.apply(leader_, i, lacks) + slack;
            if (i == costs_.dead()) until = (std::max)(until, catches_up_until());
            world_.require(lacks == 0 || world_.now() <= until,
                           "a replica did not catch up in time", i);
        }
    }

    /// The deadline for a returning replica, which allows for a snapshot and all that it missed.
    Time catches_up_until() const {
        std::uint64_t all = s_.status(leader_).last_log_index.value;
        std::size_t i = costs_.dead();
        return returned_at_ + slack +
               2 * (costs_.snapshot(i, world_.chunks(leader_), timed::World<S>::travels_whole) +
                    costs_.apply(leader_, i, all));
    }

    /// Counts the kinds of stress that this workload has covered.
    void count() {
        SimulationCoverage& coverage = s_.coverage();
        Duration long_time = ElectionTimeoutRange{}.min;
        Duration burst = static_cast<std::int64_t>(is_.burst) * costs_.apply(leader_);
        ++coverage[Event::worked];
        if (costs_.commit(leader_, 0) > long_time) ++coverage[Event::long_syncs_borne];
        if (world_.longest_queue > long_time) ++coverage[Event::busy_links_borne];
        if (burst > costs_.heartbeat) ++coverage[Event::bursts_borne];
        if (refused_) ++coverage[Event::overload_borne];
        if (is_.heir != 0 && is_.heir == is_.dead) ++coverage[Event::dead_heir_borne];
        if (has_handed_over_) ++coverage[Event::handed_over_at_work];
        if (costs_.dead() == first_) ++coverage[Event::elected_at_work];
        if (returned_at_ != Time{} && world_.snapshots_sent > 0)
            ++coverage[Event::caught_up_at_work];
    }

    timed::World<S>& world_;
    detail::SimulationState<S>& s_;
    const Configuration& is_;
    const Costs& costs_;
    const std::size_t first_;  // The leader before the workload.
    std::size_t leader_;
    Term term_;
    std::vector<Time> until_;          // When each replica must have applied everything.
    std::deque<Asked> asked_, reads_;  // Oldest first.
    std::uint64_t given_ = 0;          // Proposals that the leader has not fetched yet.
    Time paused_until_ = {};           // A transfer may pause proposals until then.
    std::optional<std::size_t> heir_;  // The target of a pending transfer.
    bool refused_ = false;             // A transition was rejected as overloaded.
    bool has_handed_over_ = false;
    Time begin_, next_ask_, next_read_, next_transfer_;
    Time next_return_ = never, returned_at_ = {};  // For the replica that starts out dead.
};

}  // namespace little_raft::testing::detail
