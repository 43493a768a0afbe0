// What the node and its parts have to tell an operator.
#ifndef LITTLE_RAFT_NODE_LOGGER_HPP
#define LITTLE_RAFT_NODE_LOGGER_HPP

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <ctime>
#include <functional>
#include <string>
#include <string_view>

namespace little_raft::node {

struct Event {
    enum Level { debug, info, warning, error, critical } level;
    std::string_view text;          ///< One line for people, valid during the call.
    std::string_view cluster = {};  ///< NodeOptions::cluster, valid during the call.
    /// The text after the first colon may show your data, so the operator's ports leave it out.
    /// They treat each critical event in the same way.
    bool has_private_detail = false;
};
using EventHook = std::function<void(const Event&)>;

namespace detail {

/// The same hook, but each event that it gets names the cluster.
inline EventHook naming_cluster(EventHook hook, std::string cluster) {
    if (!hook) return hook;
    return [hook = std::move(hook), cluster = std::move(cluster)](Event event) {
        event.cluster = cluster;
        hook(event);
    };
}

inline constexpr const char* level_names[] = {"debug", "info", "warning", "error", "critical"};

inline std::string event_line(const Event& event) {
    std::timespec now{};
    std::timespec_get(&now, TIME_UTC);
    return fmt::format("{:%FT%T}.{:03}Z {} {}\n", fmt::gmtime(now.tv_sec), now.tv_nsec / 1'000'000,
                       level_names[event.level], event.text);
}

}  // namespace detail

/// The default hook: a line on standard error, with the time in UTC.
inline void print_event(const Event& event) {
    if (event.level != Event::debug) std::fputs(detail::event_line(event).c_str(), stderr);
}

namespace detail {

/// Formats events for a hook. An empty hook hears nothing.
struct Logger {
    EventHook hook;

    template <class... Args>
    void info(fmt::format_string<Args...> text, Args&&... args) const {
        tell(Event::info, fmt::format(text, std::forward<Args>(args)...));
    }
    template <class... Args>
    void warn(fmt::format_string<Args...> text, Args&&... args) const {
        tell(Event::warning, fmt::format(text, std::forward<Args>(args)...));
    }
    template <class... Args>
    void error(fmt::format_string<Args...> text, Args&&... args) const {
        tell(Event::error, fmt::format(text, std::forward<Args>(args)...));
    }
    template <class... Args>
    void critical(fmt::format_string<Args...> text, Args&&... args) const {
        tell(Event::critical, fmt::format(text, std::forward<Args>(args)...));
    }
    void tell(Event::Level level, std::string_view text) const {
        if (hook) hook({level, text});
    }
    /// For a text that ends with a colon and with what the user's code has thrown.
    template <class... Args>
    void tell_with_private_detail(Event::Level level, fmt::format_string<Args...> text,
                                  Args&&... args) const {
        const std::string line = fmt::format(text, std::forward<Args>(args)...);
        if (hook) hook({.level = level, .text = line, .has_private_detail = true});
    }
};

}  // namespace detail

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_LOGGER_HPP
