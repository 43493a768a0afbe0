// The library's events as lines of the log.
#ifndef KV_EVENTS_HPP
#define KV_EVENTS_HPP

#include "transport.hpp"

namespace kv {

/// Logs the same event, for the same reason and replica, once in five seconds at most. Its next
/// line says how many were left out.
class EventLog {
 public:
    void add(const little_raft::RaftEvent& event, little_raft::Time now) {
        Seen& seen = seen_[{event.name, event.reason, event.peer}];
        if (now < seen.quiet_until) {
            ++seen.left_out;
            return;
        }
        std::string line(event.name);
        if (event.peer) line += " (replica " + std::to_string(event.peer->value) + ")";
        if (auto by = event.by / std::chrono::milliseconds(1); by > 0)
            line += " by " + std::to_string(by) + " ms";
        line.append(": ").append(event.reason);
        if (seen.left_out > 0)
            line += " (" + std::to_string(seen.left_out) + " more since the last line)";
        bool is_trouble = event.name == "poll_late" || event.name == "follower_silent" ||
                          event.name.starts_with("clock_");
        spdlog::log(is_trouble ? spdlog::level::warn : spdlog::level::info, "{}", line);
        seen = {now + std::chrono::seconds(5), 0};
    }

 private:
    struct Seen {
        little_raft::Time quiet_until;
        std::uint64_t left_out;
    };
    std::map<std::tuple<std::string_view, std::string_view, std::optional<ReplicaId>>, Seen> seen_;
};

class LoggingTransport : public Transport {
 public:
    using Transport::Transport;
    void register_raft_event(const little_raft::RaftEvent& event) {
        events_.add(event, std::chrono::steady_clock::now());
    }

 private:
    EventLog events_;
};

}  // namespace kv

#endif  // KV_EVENTS_HPP
