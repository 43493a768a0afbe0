// What the tests of the queues of waiting calls share: their clocks, and the base of the models
// that compare a queue with plain lists on random operations.
#pragma once

#include <deque>

#include "tests/node/fixtures/parts.hpp"

namespace queue_tests {

using namespace part_tests;

struct VirtualClock {
    static inline Time time = Time(1h);
    static inline int readings = 0;
    static Time now() {
        ++readings;
        return time;
    }
    static Time coarse_now() { return time - time.time_since_epoch() % 10ms; }
};

/// It takes a millisecond if it is served.
inline Call costly_read(Call::Kind kind, std::string& heard, char name, Time deadline = never) {
    return {kind, {}, {}, deadline, [&heard, name](const NodeError* error, auto) {
                heard += error ? '-' : name;
                if (!error) VirtualClock::time += 1ms;
            }};
}

/// Each reading takes a third of a time slice.
struct HastyClock {
    static Time now() { return time += 700us; }
    static inline Time time = {};
};

struct Expected {
    Time deadline;
    std::string bytes = {};
    bool has_conditions = false;
    Ending ending = {};
};
using List = std::deque<Expected*>;

struct Model {
    explicit Model(std::uint64_t seed) : random(seed) {}

    Expected& draw_call() { return calls.emplace_back(Expected{now + 1ms * random.below(30)}); }

    /// Exactly the calls for which `should_end` holds have ended as not done.
    static void remove_ended(List& list, const std::function<bool(const Expected&)>& should_end) {
        for (const Expected* call : list)
            REQUIRE(call->ending.kind == (should_end(*call) ? "not_done" : "open"));
        std::erase_if(list, [](const Expected* call) { return !call->ending.is_open(); });
    }
    void remove_overdue(List& list) const {
        remove_ended(list, [this](const Expected& call) { return call.deadline <= now; });
    }

    Random random;
    std::deque<Expected> calls;
    Time now = {};
};

template <class M>
void run_model() {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        CAPTURE(seed);
        M model(seed);
        for (int step = 0; step < 400; ++step) model.step();
    }
}

}  // namespace queue_tests
