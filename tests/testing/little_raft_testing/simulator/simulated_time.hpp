// Virtual time. It advances the clocks and, while the cluster runs normally, fires timers, delivers
// messages and completes syncs.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "little_raft.hpp"
#include "simulated_delivery.hpp"
#include "simulated_polls.hpp"
#include "simulation_state.hpp"

namespace little_raft::testing::detail {

/// Each clock moves at its own rate. No replica runs.
template <class S>
void pass_time(SimulationState<S>& s, Duration time) {
    s.time += time;
    for (SimulatedNode<S>& node : s.nodes)
        node.now += time * static_cast<Duration::rep>(node.rate) / 100;
}

/// All clocks move equally far, whatever their rates. No replica runs.
template <class S>
void skip_time(SimulationState<S>& s, Duration time) {
    s.time += time;
    for (SimulatedNode<S>& node : s.nodes) node.now += time;
}

struct NextEvent {
    enum Kind : std::uint8_t { none, timer, message, sync };
    Time due;
    Kind kind = none;
    std::size_t which = 0;  ///< A replica, or the position of a message.

    /// Keeps the earlier event. In a tie, the one that was offered first wins.
    void offer(const NextEvent& other) {
        if (other.due < due) *this = other;
    }
};

/// The first event before `end`.
template <class S>
NextEvent next_event(const SimulationState<S>& s, Time end) {
    NextEvent next{end};
    for (std::size_t i = 0; i < s.nodes.size(); ++i) {
        const SimulatedNode<S>& node = s.nodes[i];
        if (!node.replica || node.paused || node.busy || node.deadline == never) continue;
        Duration left = (std::max)(node.deadline - node.now, Duration{});
        Time due = s.time + left * 100 / static_cast<Duration::rep>(node.rate) +
                   Duration{left > Duration{} ? 2 : 0};  // Compensates for rounding down.
        next.offer({due, NextEvent::timer, i});
    }
    const auto& flying = s.network.flying();
    for (std::size_t k = 0; k < flying.size(); ++k)
        next.offer({(std::max)(flying[k].arrival, s.time), NextEvent::message, k});
    if (!s.syncs_meanwhile()) return next;
    for (std::size_t i = 0; i < s.nodes.size(); ++i) {
        if (const auto& begun = s.nodes[i].disk.begun)
            next.offer({(std::max)(begun->due, s.time), NextEvent::sync, i});
    }
    return next;
}

/// Runs the cluster normally for this long, but for at most 200 events.
template <class S>
void run_events(SimulationState<S>& s, Duration time) {
    const Time end = s.time + time;
    for (int events = 0; events < 200 && s.time <= end && !s.failure(); ++events) {
        const NextEvent next = detail::next_event(s, end);
        detail::pass_time(s, next.due - s.time);
        switch (next.kind) {
            case NextEvent::none:
                return;
            case NextEvent::timer:
                s.recorder.note(Record::What::time_out, next.which, "reaches its deadline");
                detail::poll_replica(s, next.which);
                break;
            case NextEvent::message:
                Delivery<S>(s).deliver(s.network.pick(next.which));
                break;
            case NextEvent::sync:
                s.nodes[next.which].disk.end_sync();
                detail::poll_replica(s, next.which);
                break;
        }
    }
}

/// Runs the other replicas while a poll of replica i is blocked on its disk. Meanwhile, messages to
/// the replica queue up and a client may send it a read. The same poll then receives both, although
/// the time that it was given is long past.
template <class S>
void run_others(SimulationState<S>& s, std::size_t i, Duration time) {
    SimulatedNode<S>& node = s.nodes[i];
    ++s.coverage()[Event::long_poll];
    node.busy = true;
    auto answered = std::exchange(s.oracle.answered_now, {});
    Time end = s.time + time;
    detail::run_events(s, time);
    if (s.time < end) detail::pass_time(s, end - s.time);
    if (time % std::chrono::milliseconds(2) == Duration{}) detail::ask_read(s, i);
    s.oracle.answered_now = std::move(answered);
    node.busy = false;
}

}  // namespace little_raft::testing::detail
