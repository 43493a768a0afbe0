// The clock, randomness and background jobs: the part of the environment that every layer uses.
// See cluster/environment.hpp.
#ifndef LITTLE_RAFT_NODE_HOST_HPP
#define LITTLE_RAFT_NODE_HOST_HPP

#include <future>

#include "allocator.hpp"
#include "crypto.hpp"
#include "deadline.hpp"
#include "limits.hpp"
#include "little_raft.hpp"
#include "watchdog.hpp"
#include "worker_thread.hpp"

namespace little_raft::node::detail {

/// - coarse_now: cheaper than now(), but it moves only every 1 to 10 ms.
/// - async: runs a job beside the loop. A job may wait for the result of an earlier one.
/// - Worker: runs jobs beside the loop, in order; see WorkerThread.
/// - MachineThread: a Worker for the user's machine.
/// - sleep_for: for jobs only.
template <class H>
concept Host = requires(std::size_t count, std::function<void()> job, typename H::Worker worker) {
    { H::now() } -> std::same_as<Time>;
    { H::coarse_now() } -> std::same_as<Time>;
    { H::wall_time() } -> std::same_as<std::chrono::system_clock::time_point>;
    { H::random_bytes(count) } -> std::same_as<std::string>;
    { H::random_number() } -> std::same_as<std::uint64_t>;
    { H::async(job) } -> std::same_as<typename H::Job>;
    { H::tuning() } -> std::same_as<Tuning>;
    H::sleep_for(Duration{});
    worker.post(job);
    worker.drain();
    worker.stop();
    typename H::MachineThread;
    typename H::Watchdog;
    typename H::StoredLogMemory;
};

struct SystemHost {
    using Worker = WorkerThread;
    struct MachineThread : WorkerThread {
        MachineThread() : WorkerThread("raft machine") {}
    };
    using Job = ThreadJob<void>;
    using Watchdog = detail::Watchdog;
    using StoredLogMemory = detail::StoredLogMemory;

    static Time now() { return Clock::now(); }
    static Time coarse_now() { return read_coarse_clock(); }
    static std::chrono::system_clock::time_point wall_time() {
        return std::chrono::system_clock::now();
    }
    static std::string random_bytes(std::size_t count) { return node::detail::random_bytes(count); }
    static std::uint64_t random_number() { return node::detail::random_number(); }
    /// The result's destructor waits for the job.
    template <class Work>
    static Job async(Work work) {
        return {"raft job", std::move(work)};
    }
    static Tuning tuning() { return {}; }
    static void sleep_for(Duration pause) { std::this_thread::sleep_for(pause); }
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_HOST_HPP
