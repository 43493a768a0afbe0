// The library's events as lines for an operator.
#ifndef LITTLE_RAFT_NODE_EVENT_LOG_HPP
#define LITTLE_RAFT_NODE_EVENT_LOG_HPP

#include <map>
#include <tuple>

#include "../util/logger.hpp"
#include "little_raft.hpp"

namespace little_raft::node {

/// Logs the same event, for the same reason and replica, once in five seconds at most. Its next
/// line says how many were left out.
class RaftEventLog {
 public:
    explicit RaftEventLog(Logger log) : log_(std::move(log)) {}

    void add(const RaftEvent& event, Time now) {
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
        log_.tell(is_trouble ? Event::warning : Event::info, line);
        seen = {now + std::chrono::seconds(5), 0};
    }

 private:
    struct Seen {
        Time quiet_until;
        std::uint64_t left_out;
    };
    Logger log_;
    std::map<std::tuple<std::string_view, std::string_view, std::optional<ReplicaId>>, Seen> seen_;
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_EVENT_LOG_HPP
