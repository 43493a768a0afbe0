// What a visitor or a scenario does. A run is fully described by its setup and its actions.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace playground {

/// Simulated milliseconds since the start.
using Millis = std::uint32_t;

inline constexpr Millis time_max = 120'000;
inline constexpr std::size_t actions_max = 500;

/// The letters stand for them in links and in the page's script.
enum class Do : char {
    // To a replica, counted from 0:
    write = 'w',
    read = 'r',
    crash = 'x',
    restart = 'u',
    time_out = 't',
    isolate = 'i',
    toggle_slow = 's',
    toggle_member = 'm',
    // To a link, see link_between(), and to all links:
    toggle_link = 'c',
    heal = 'h',
    // To a message, by its id:
    drop = 'd',
    duplicate = 'p',
    delay = 'l',
    // Shows the scenario's caption of this number, counted from 1.
    caption = 'n',
};

inline bool is_action(char letter) {
    return std::string_view("wrxutismchdpln").find(letter) != std::string_view::npos;
}

/// It follows whatever happens by itself in its millisecond. If its target is not there, it does
/// nothing.
struct Action {
    Millis time = 0;
    Do what = Do::heal;
    std::uint32_t target = 0;
};
using Actions = std::vector<Action>;

/// A moment of a run.
struct Position {
    Millis time = 0;
    std::size_t actions = 0;  ///< So many are done.
    friend auto operator<=>(const Position&, const Position&) = default;
};

/// The end of a millisecond.
inline Position position_after(Millis time, const Actions& actions) {
    std::size_t count = 0;
    while (count < actions.size() && actions[count].time <= time) ++count;
    return {time, count};
}

}  // namespace playground
