// The network of all tests that move several replicas by hand.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "little_raft.hpp"

namespace support {

namespace lr = little_raft;
using namespace std::chrono_literals;

/// Keeps those of which it is told so, in their order. Each is asked about once; the others may be
/// moved from meanwhile, which a predicate of std::erase_if must not do.
template <class T>
void keep_if(std::vector<T>& all, auto keeps) {
    auto kept = all.begin();
    for (T& one : all) {
        if (!keeps(one)) continue;
        if (&*kept != &one) *kept = std::move(one);
        ++kept;
    }
    all.erase(kept, all.end());
}

/// Real replicas 1, 2, 3 ... in virtual time: each has a clock of its own, all of one pace. What
/// one sends reaches the other in its next poll, unless the way between them is cut or that one is
/// down.
template <class N>
struct GroupOf {
    using Message = typename N::Message;

    std::deque<N> nodes;
    std::set<std::pair<std::uint64_t, std::uint64_t>> cut;  // From, to.
    std::set<std::uint64_t> down;                           // Neither polled nor sent to.
    std::function<void(N&, const Message&)> on_sent = [](N&, const Message&) {};
    /// Whether a message stays on its way; it is asked again in each step, so others overtake it.
    std::function<bool(const Message&)> holds = [](const Message&) { return false; };
    struct Flying {
        Message message;
        lr::Time due = {};  // It arrives no sooner, by the clock of its receiver.
    };
    std::vector<Flying> flying;
    std::uint64_t carried = 0;  // Messages that arrived.

    explicit GroupOf(std::uint64_t count, typename N::Options options = {}) {
        for (std::uint64_t id = 1; id <= count; ++id) {
            std::vector<std::uint64_t> others;
            for (std::uint64_t other = 1; other <= count; ++other) {
                if (other != id) others.push_back(other);
            }
            nodes.emplace_back(id, others, options);
        }
    }

    /// Precondition: there is a replica with this id.
    N& operator[](std::uint64_t id) {
        return *std::find_if(nodes.begin(), nodes.end(),
                             [id](N& node) { return node.id.value == id; });
    }

    /// Only replicas on the same side hear each other. `side` has a bit for each, the lowest for 1.
    void split(std::uint64_t side) {
        cut.clear();
        for (std::uint64_t a = 0; a < nodes.size(); ++a)
            for (std::uint64_t b = 0; b < nodes.size(); ++b)
                if ((side >> a & 1) != (side >> b & 1)) cut.emplace(a + 1, b + 1);
    }

    /// Nobody hears the replica, nor does it hear anybody.
    void isolate(std::uint64_t id) {
        for (const N& other : nodes) {
            cut.emplace(id, other.id.value);
            cut.emplace(other.id.value, id);
        }
    }

    /// Each is polled once, in order. Says whether any has more to do, or was sent something.
    bool step() {
        bool more = false;
        for (N& node : nodes) {
            if (down.contains(node.id.value)) continue;
            lr::Time next = node.poll();
            more = more || next <= node.now;
            collect(node);
            more = deliver() || more;
        }
        return more || !flying.empty();
    }

    /// Puts what a replica has sent on its way.
    void collect(N& node) {
        for (Message& message : node.wire.sent) {
            on_sent(node, message);
            flying.push_back({std::move(message)});
        }
        node.wire.sent.clear();
    }

    /// Moves messages until none is left, and polls only who gets one. Those that `passes` turns
    /// down are lost. False: it never ends.
    bool exchange(auto passes) {
        for (int rounds = 0; rounds < 200; ++rounds) {
            for (N& node : nodes) collect(node);
            keep_if(flying, [&](const Flying& one) { return passes(one.message); });
            if (!deliver()) return true;
            for (N& node : nodes)
                if (!node.wire.inbox.empty()) node.poll();
        }
        return false;
    }

    /// Brings what is not held to its receiver, or loses it on the way. Says whether any arrived.
    bool deliver() {
        bool any = false;
        keep_if(flying, [&](Flying& one) {
            Message& message = one.message;
            std::uint64_t to = message.to.value;
            if (holds(message) || (one.due != lr::Time{} && one.due > (*this)[to].now)) return true;
            if (!cut.contains({message.from.value, to}) && !down.contains(to)) {
                (*this)[to].wire.inbox.push_back(std::move(message));
                ++carried;
                any = true;
            }
            return false;
        });
        return any;
    }

    /// Until nothing is on its way. False: it never ends.
    bool settle() {
        for (int steps = 0; steps < 10'000; ++steps) {
            if (!step()) return true;
        }
        return false;
    }

    /// Time passes for all, in steps of a heartbeat or less.
    bool advance(lr::Duration by) {
        for (lr::Duration step{}; by > lr::Duration{}; by -= step) {
            step = by < lr::Duration{10ms} ? by : lr::Duration{10ms};
            for (N& node : nodes) node.now += step;
            if (!settle()) return false;
        }
        return true;
    }

    /// The one that leads the highest term; its id, or 0.
    std::uint64_t leader() {
        std::uint64_t id = 0;
        lr::Term term;
        for (N& node : nodes) {
            if (down.contains(node.id.value) || node.status().role != lr::Role::leader) continue;
            if (id != 0 && node.status().term < term) continue;
            id = node.id.value;
            term = node.status().term;
        }
        return id;
    }

    /// Lets this replica's timer run out before all others' do: their clocks have gone on less, and
    /// just so far that they no longer count on a leader.
    bool elect(std::uint64_t id) {
        if (!settle()) return false;
        for (N& node : nodes) {
            const auto& [min, max] = node.options.election_timeout_range;
            node.now += node.id.value == id ? max : min;
        }
        return settle() && leader() == id;
    }
};

}  // namespace support
