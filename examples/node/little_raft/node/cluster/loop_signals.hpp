// How a machine and its threads reach the loop that runs the replica.
#ifndef LITTLE_RAFT_NODE_LOOP_SIGNALS_HPP
#define LITTLE_RAFT_NODE_LOOP_SIGNALS_HPP

#include <functional>
#include <string>

namespace little_raft::node::detail {

struct LoopSignals {
    /// From any thread: the loop has work.
    std::function<void()> wake;
    /// On the loop: the replica cannot go on. Nothing is written to its disk afterwards.
    std::function<void(const std::string& why)> fail;

    /// For a machine that runs without a Driver. Its fault becomes the storage's error().
    static LoopSignals without_driver(auto& storage) {
        return {[&storage] { storage.wake_loop(); },
                [&storage](const std::string& why) { storage.fail(why); }};
    }
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LOOP_SIGNALS_HPP
