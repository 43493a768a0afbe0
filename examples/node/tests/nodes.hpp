// What the tests of whole Nodes in one process share.
//
// These tests use real time, and any thread may stall for seconds on a busy machine. So a test must
// allow for the following, or make it impossible:
// - Among several voters, an election may happen at any time, and a transfer may fail.
// - A node writes entries of its own: at each election, and a record for each member.
// - A sole voter goes on while the test's thread stalls, and commands go on while a save stalls.
// - status() is from the last turn of the loop, so it may lack a call that has just ended.
#pragma once

#include <thread>

#include "little_raft_node_test_cluster.hpp"
#include "support.hpp"

namespace node_tests {

using namespace little_raft;
using namespace std::chrono_literals;

struct Length {
    using Command = std::string;
    std::size_t apply(const Command& text) {
        if (text.empty()) throw std::invalid_argument("empty");
        return sum += text.size();
    }
    std::size_t sum = 0;
};

inline NodeTestClusterSettings cluster_of(
    std::size_t count, std::function<void(std::size_t, NodeOptions&)> configure = {}) {
    const auto configure_all = [configure](std::size_t index, NodeOptions& options) {
        options.timeout = 60s;
        options.snapshot_every = 10;
        if (configure) configure(index, options);
    };
    return {.replicas = count, .configure = configure_all, .parent_directory = scratch_parent()};
}

inline void no_snapshots(std::size_t, NodeOptions& options) { options.snapshot_every = 0; }

/// With ten times the default timing, a stall causes no election and spoils no transfer. The
/// heartbeat counts too, because a leader waits only a few heartbeats for its successor.
inline void tolerate_stalls(std::size_t, NodeOptions& options) {
    options.heartbeat = 500ms;
    options.election_timeout = 5s;
}

/// Starts a learner without waiting for it. Returns the future of its addition.
template <class M>
std::future<void> begin_to_add_learner(NodeTestCluster<M>& nodes) {
    const NodeOptions& learner = nodes.options(nodes.start_joining());
    return nodes[0].add({learner.id, learner.address, true});
}

// The options below are for Nodes that a NodeTestCluster cannot run: those that are under test from
// their construction on, share an io_context, have machines of different types, or begin with
// the directory of a recovery.

/// Of a replica among the initial members 1 to `count`.
inline NodeOptions options(const Scratch& scratch, std::uint64_t id, std::uint64_t count) {
    NodeOptions made{.id = {id},
                     .directory = scratch.path + "/" + std::to_string(id),
                     .timeout = 60s,
                     .snapshot_every = 10};
    for (std::uint64_t i = 1; i <= count; ++i) made.members.push_back({{i}, own_address(i)});
    return made;
}

/// Of replica 1 as the only voter, which no election can disturb.
inline NodeOptions sole_voter(const Scratch& scratch) {
    NodeOptions made = options(scratch, 1, 1);
    made.heartbeat = 10ms;
    made.election_timeout = 50ms;
    return made;
}

template <class T>
std::optional<NodeError::Kind> error_of(std::future<T> future) {
    try {
        future.get();
    } catch (const NodeError& error) {
        return error.kind;
    }
    return std::nullopt;
}

inline NodeOptions joining(const Scratch& scratch, std::uint64_t id) {
    NodeOptions made = options(scratch, id, 0);
    made.join = true;
    made.address = own_address(id);
    made.test_hooks.is_new = true;
    return made;
}

inline bool eventually(const std::function<bool()>& holds) {
    for (const Time end = Clock::now() + 60s; !holds(); std::this_thread::sleep_for(2ms))
        if (Clock::now() > end) return false;
    return true;
}

/// Calls `write` until a sole voter's first snapshot is due, and waits until the log is cut. It
/// writes nothing during the save, so the next snapshot is still `snapshot_every` entries away.
template <class M>
void write_first_snapshot(Node<M>& node, std::uint64_t snapshot_every,
                          const std::function<void()>& write) {
    while (node.status().raft.last_log_index.value < snapshot_every) write();
    REQUIRE(eventually([&] { return node.status().raft.first_log_index.value > 1; }));
}

/// The first replica nearly always leads a new cluster. A transfer may fail on a busy machine.
template <class M>
void make_leader(NodeTestCluster<M>& nodes, std::size_t index) {
    REQUIRE(eventually([&] {
        nodes[index].transfer(nodes.options(index).id).wait();
        return nodes.leader() == index;
    }));
}

}  // namespace node_tests
