// The sentences that explain a run.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "action.hpp"

namespace playground {

struct Sentence {
    std::string text;
    const char* source = "";  ///< A section of the extended Raft paper, or of Ongaro's thesis.
};

/// A step is a position at which something was told.
struct Journal {
    static constexpr std::size_t events_max = 40;

    struct Line {
        Millis time;
        Sentence sentence;
    };

    Position now;
    Position last_step;
    Position step_before;
    std::vector<Line> events;   ///< The latest, oldest first.
    std::vector<Line> details;  ///< Heartbeats and other routine, of the last step only.

    void mark_step() {
        if (now == last_step) return;
        step_before = std::exchange(last_step, now);
        details.clear();
    }

    void event(Sentence sentence) {
        mark_step();
        if (events.size() == events_max) events.erase(events.begin());
        events.push_back({now.time, std::move(sentence)});
    }

    void detail(Sentence sentence) {
        mark_step();
        details.push_back({now.time, std::move(sentence)});
    }
};

}  // namespace playground
