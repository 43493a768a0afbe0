// What the programs of `overload` share: a slow `apply`, an open-loop load, and their orders.
//
//     leads                          true or false
//     term                           the replica's term
//     offer RATE SECONDS ONSET       begins so many commands a second, whether or not earlier
//                                    commands have ended. It responds when the last timeout is
//                                    over.
//
// The main thread reads the orders and makes the load, so a blocked replica delays neither.
#pragma once

#include <algorithm>
#include <deque>
#include <mutex>
#include <thread>

#include "load.hpp"

namespace bench {

inline constexpr std::chrono::microseconds apply_time{500};
inline constexpr std::chrono::seconds command_timeout{2};

/// Takes `apply_time` on average. It sleeps, so that three replicas on two cores have the capacity
/// of three machines. A sleep that ends late shortens the next sleep, by half at most.
inline void sleep_as_apply() {
    static Clock::duration late{};
    const Clock::time_point end = Clock::now() + apply_time - late;
    std::this_thread::sleep_until(end);
    late = std::min<Clock::duration>(Clock::now() - end, apply_time / 2);
}

enum class Ending { answered, not_done, unknown };

/// A command's time counts from when it was due. A command that is neither refused nor answered
/// within its timeout counts as unknown.
class OpenLoad {
 public:
    /// Reads what follows the word "offer".
    explicit OpenLoad(std::istream& in) {
        double seconds = 0, onset = 0;
        if (!(in >> rate_ >> seconds >> onset) || rate_ <= 0)
            throw std::invalid_argument("offer takes RATE SECONDS ONSET");
        offered_ = static_cast<std::uint64_t>(rate_ * seconds);
        steady_from_ = after(onset);
        end_ = after(seconds);
    }

    /// Calls `submit(due)` for each command, and returns when all have ended or timed out.
    void run(const auto& submit) {
        for (std::uint64_t i = 0; i < offered_; ++i) {
            const Clock::time_point due = after(static_cast<double>(i) / rate_);
            if (due > Clock::now()) std::this_thread::sleep_until(due);
            submit(due);
        }
        const Clock::time_point limit = Clock::now() + command_timeout + refusal_grace;
        while (!has_ended() && Clock::now() < limit)
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }

    /// From any thread.
    void record(Clock::time_point due, Ending ending) {
        const Clock::time_point now = Clock::now();
        const std::lock_guard lock(mutex_);
        ++ended_;
        if (ending == Ending::not_done) ++not_done_;
        if (ending != Ending::answered || now - due > command_timeout) return;
        ++answered_;
        slowest_ = std::max(slowest_, now - due);
        if (now >= steady_from_ && now < end_) steady_.add(now - due);
    }

    void print() {
        const std::lock_guard lock(mutex_);
        std::cout << "{\"offered\":" << offered_ << ",\"answered\":" << answered_
                  << ",\"not_done\":" << not_done_
                  << ",\"unknown\":" << offered_ - answered_ - not_done_
                  << ",\"slowest_ns\":" << std::chrono::nanoseconds(slowest_).count()
                  << ",\"steady_answered\":" << steady_.count()
                  << ",\"steady_p99_ns\":" << steady_.percentile(99) << "}" << std::endl;
    }

 private:
    /// The node reports a command that has expired in its queue just after the timeout.
    static constexpr std::chrono::milliseconds refusal_grace{200};

    Clock::time_point after(double seconds) const {
        return began_ +
               std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
    }

    bool has_ended() {
        const std::lock_guard lock(mutex_);
        return ended_ == offered_;
    }

    double rate_ = 0;
    std::uint64_t offered_ = 0;
    Clock::time_point began_ = Clock::now(), steady_from_, end_;

    std::mutex mutex_;  // Of those below.
    std::uint64_t ended_ = 0, answered_ = 0, not_done_ = 0;
    Clock::duration slowest_{};
    Histogram steady_;  // The answers between the onset and the end of the load.
};

/// Ends the process with its standard input. `replica` has leads(), term() and submit(load, due).
[[noreturn]] void obey_orders(auto& replica) {
    std::deque<OpenLoad> loads;  // A command may end long after its load.
    for (std::string order; std::cin >> order;) {
        if (order == "leads") {
            respond(replica.leads());
        } else if (order == "term") {
            std::cout << replica.term() << std::endl;
        } else if (order == "offer") {
            OpenLoad& load = loads.emplace_back(std::cin);
            load.run([&](Clock::time_point due) { replica.submit(load, due); });
            load.print();
        } else {
            throw std::invalid_argument("unknown order: " + order);
        }
    }
    std::_Exit(0);
}

}  // namespace bench
