// A client of a timed::World. It makes one request at a time, and each has a deadline.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "timed_world.hpp"

namespace little_raft::testing::detail::timed {

template <class S>
class Client {
 public:
    /// Long enough for a few round trips and syncs of healthy replicas, but shorter than a
    /// heartbeat interval, so that a request that waits for a timer soon misses its deadline.
    static constexpr Duration promptly = std::chrono::milliseconds(30);

    Client(World<S>& world, std::size_t first_leader)
        : leader(first_leader), world_(world), s_(world.simulator()) {}

    /// Runs the cluster until `done`. Returns false on a timeout, or if an invariant broke.
    bool run_until(Duration most, const std::function<bool()>& done) {
        for (Time end = world_.now() + most; !s_.failure() && !done(); world_.poll_all()) {
            if (world_.now() >= end) return false;
            world_.go_on(end);
        }
        return !s_.failure();
    }
    void pause(Duration time) {
        run_until(time, [] { return false; });
    }

    void write(std::uint64_t count, Duration within) {
        if (s_.failure()) return;
        std::uint64_t last = 0;
        for (; count > 0; --count) last = world_.propose(leader);
        auto applied = [&] { return s_.ghost.fate_of(last).last == TransitionState::applied; };
        world_.require(run_until(within, applied), "a transition was not applied in time", leader);
    }

    void read(std::size_t i, std::uint64_t count, Duration within) {
        if (s_.failure()) return;
        const std::size_t abandoned = s_.ghost.reads_abandoned_by({i});
        std::uint64_t last = 0;
        for (; count > 0; --count) last = world_.read(i);
        bool ended = run_until(within, [&] { return s_.ghost.read_fate(last).ended; });
        world_.require(ended && s_.ghost.reads_abandoned_by({i}) == abandoned,
                       "a read was not served in time", i);
    }

    /// Waits until another replica leads, and has applied its whole log.
    void await_new_leader(Duration within, const char* otherwise) {
        const std::size_t old = leader;
        bool found = run_until(within, [&] {
            for (std::size_t i = 0; i < s_.replicas(); ++i)
                if (i != old && s_.status(i).role == Role::leader && has_applied_all_of(i, i))
                    leader = i;
            return leader != old;
        });
        world_.require(found, otherwise, old);
    }

    void await_catch_up(std::size_t i, Duration within) {
        bool level = run_until(within, [&] { return has_applied_all_of(i, leader); });
        world_.require(level, "a replica did not catch up in time", i);
    }

    /// The replica at this distance from the leader.
    std::size_t follower(std::size_t distance) const { return (leader + distance) % s_.replicas(); }

    std::size_t leader;

 private:
    bool has_applied_all_of(std::size_t i, std::size_t other) const {
        return s_.status(i).last_applied == s_.status(other).last_log_index;
    }

    World<S>& world_;
    detail::SimulationState<S>& s_;
};

}  // namespace little_raft::testing::detail::timed
