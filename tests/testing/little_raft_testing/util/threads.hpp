// Threads, where the standard library has them. Elsewhere the calling thread does all the work.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>
#include <version>

#ifdef __cpp_lib_shared_mutex  // It is defined exactly where there are threads.
#include <condition_variable>
#include <mutex>
#include <thread>
#endif

namespace little_raft::testing::detail::threading {

#ifdef __cpp_lib_shared_mutex

inline constexpr bool is_available = true;
using Mutex = std::mutex;
using Lock = std::unique_lock<std::mutex>;
using Condition = std::condition_variable;
using std::this_thread::sleep_for;
using std::this_thread::yield;

/// Calls `work` on so many threads, this one among them, and waits for all.
void run(std::uint64_t threads, const auto& work) {
    std::vector<std::thread> others;
    for (std::uint64_t k = 1; k < threads; ++k) others.emplace_back(work);
    work();
    for (std::thread& other : others) other.join();
}

#else

// A single thread has nobody to lock out, wake or wait for.
inline constexpr bool is_available = false;
struct Mutex {};
struct Lock {
    explicit Lock(Mutex&) {}
    void lock() {}
    void unlock() {}
};
struct Condition {
    void wait(Lock&, const auto&) {}
    void notify_one() {}
    void notify_all() {}
};
inline void yield() {}
inline void sleep_for(std::chrono::milliseconds time) {
    const auto end = std::chrono::steady_clock::now() + time;
    while (std::chrono::steady_clock::now() < end) yield();
}
void run(std::uint64_t, const auto& work) { work(); }

#endif

}  // namespace little_raft::testing::detail::threading
