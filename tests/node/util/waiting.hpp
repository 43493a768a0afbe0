// How the tests of single parts wait for another thread, and make it wait.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <thread>

#include "little_raft.hpp"

namespace thread_tests {

using namespace little_raft;
using namespace std::chrono_literals;

inline bool eventually(const std::function<bool()>& holds) {
    for (const Time end = Clock::now() + 60s; !holds(); std::this_thread::sleep_for(2ms))
        if (Clock::now() > end) return false;
    return true;
}

/// A job that says when it has begun, and lasts until it is released.
struct HeldJob {
    void run() {
        begun.set_value();
        released.get_future().wait();
        has_ended = true;
    }

    /// Calls `wait` in another thread while the job runs. True: that returned only after the job.
    bool is_awaited_by(const std::function<void()>& wait) {
        auto saw_the_end = std::async(std::launch::async, [&] {
            wait();
            return has_ended.load();
        });
        saw_the_end.wait_for(20ms);  // Only a mistake can make use of this time.
        released.set_value();
        return saw_the_end.get();
    }

    std::promise<void> begun, released;
    std::future<void> has_begun = begun.get_future();
    std::atomic<bool> has_ended = false;
};

}  // namespace thread_tests
