// What Node::wait waits for. It may outlive the replica, because exit() in another thread destroys
// a global Node while the main thread waits.
#ifndef LITTLE_RAFT_NODE_END_OF_REPLICA_HPP
#define LITTLE_RAFT_NODE_END_OF_REPLICA_HPP

#include <sys/syscall.h>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <atomic>
#include <cstdlib>
#include <functional>

#include "../../util/process.hpp"

namespace little_raft::node::detail {

class EndOfReplica {
 public:
    /// `stop` is called in the waiting thread at SIGINT and SIGTERM, but never after announce().
    explicit EndOfReplica(std::function<void()> stop) : stop_(std::move(stop)) {}

    void announce(bool has_fault) {
        const std::lock_guard lock(mutex_);
        stop_ = [] {};
        exit_status_ = has_fault ? 1 : 0;
        waiting_.stop();
    }

    /// Blocks the user's thread until announce(), and returns the exit status.
    int wait() {
        // This comes after the construction of a global Node, so it runs before its destructor.
        std::atexit([] { is_exiting_ = is_exiting_here_ = true; });
        wait_with_signals();
        // Returning from main would call exit() a second time, with another status.
        while (is_exiting_ && !is_exiting_here_ && ::syscall(SYS_gettid) == ::getpid()) ::pause();
        return exit_status_;
    }

 private:
    void wait_with_signals() {
        auto work = asio::make_work_guard(waiting_);
        const SavedSignalAction<SIGINT> on_interrupt;
        const SavedSignalAction<SIGTERM> on_terminate;
        asio::signal_set stop_signals(waiting_, SIGINT, SIGTERM);
        stop_signals.async_wait([this](std::error_code cancelled, int) {
            const std::lock_guard lock(mutex_);
            if (!cancelled) stop_();
        });
        waiting_.run();
    }

    static inline std::atomic<bool> is_exiting_ = false;
    static inline thread_local bool is_exiting_here_ = false;

    std::mutex mutex_;
    std::function<void()> stop_;
    std::atomic<int> exit_status_ = 0;
    asio::io_context waiting_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_END_OF_REPLICA_HPP
