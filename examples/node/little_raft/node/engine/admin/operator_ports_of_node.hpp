// What a Node gives the admin socket and the HTTP port.
#ifndef LITTLE_RAFT_NODE_OPERATOR_PORTS_OF_NODE_HPP
#define LITTLE_RAFT_NODE_OPERATOR_PORTS_OF_NODE_HPP

#include "../../api/erased_machine.hpp"
#include "../../api/options.hpp"
#include "../../api/request.hpp"
#include "../../operations/operator_ports.hpp"
#include "call_outcomes.hpp"

namespace little_raft::node::detail {

inline Call::Kind call_for(AdminCommand::Verb verb) {
    if (verb == AdminCommand::add) return Call::add;
    if (verb == AdminCommand::remove) return Call::remove;
    if (verb == AdminCommand::transfer) return Call::transfer;
    if (verb == AdminCommand::release_version) return Call::release_version;
    if (verb == AdminCommand::snapshot) return Call::snapshot;
    return verb == AdminCommand::backup ? Call::backup : Call::verify;
}

/// How long an operator's command may take.
struct TimeLimit {
    Duration time;
    bool is_total = true;  ///< Otherwise the time begins again with each progress.

    Time deadline() const {
        const Time now = Clock::now();
        return now + std::min(time, never - now);
    }
};

/// A timeout that somebody has chosen stays a total.
inline TimeLimit time_limit_of(const AdminCommand& command, const NodeOptions& options) {
    if (!command.has_change_timeout()) return {.time = options.timeout};
    if (command.timeout) return {.time = *command.timeout};
    const bool is_chosen =
        options.change_timeout_is_total || options.change_timeout != NodeOptions().change_timeout;
    return {.time = options.change_timeout, .is_total = is_chosen || !command.is_long()};
}

/// Passes an operator's command to the loop. This and `keep_waiting` run in the thread of the
/// operator's ports. The ticket lets a renewal find the call whose deadline it extends.
inline RunningCommand begin_call(const AdminCommand& command, const NodeOptions& options,
                                 const std::function<void(Call&&)>& ask) {
    static std::atomic<std::uint32_t> last_ticket = 0;
    const std::uint32_t ticket = ++last_ticket;
    const Call::Kind kind = call_for(command.verb);
    const TimeLimit limit = time_limit_of(command, options);
    std::promise<Outcome> promise;
    RunningCommand running(promise.get_future().share());
    running.deadline = limit.deadline();
    auto ended = [kind, limit, checksum = running.backup_checksum, promise = std::move(promise)](
                     const NodeError* error, std::string_view answer) mutable {
        Outcome outcome = outcome_of(kind, error, answer);
        if (error && error->reason() == Reason::timeout && !limit.is_total)
            outcome.obstacle = fmt::format(
                "; no progress for {} s (use --change-timeout to set a total time limit instead)",
                whole_seconds(limit.time));
        if (kind == Call::backup) *checksum = answer;
        promise.set_value(std::move(outcome));
    };
    ask({.kind = kind,
         .bytes = command.file,
         .member = command.member,
         .deadline = running.deadline,
         .ended = std::move(ended),
         .ticket = ticket});
    running.keep_waiting = [ask, limit, ticket](bool has_advanced) {
        const Time deadline = has_advanced && !limit.is_total ? limit.deadline() : Time{};
        ask({.kind = Call::renew, .deadline = deadline, .ticket = ticket});
        return deadline;
    };
    return running;
}

inline bool has_admin_socket(const NodeOptions& options) {
    return options.admin_socket.value_or(!options.program.empty());
}

/// `ask` passes a call to the loop, from any thread.
inline OperatorPortOptions operator_port_options(const NodeOptions& options,
                                                 const std::function<void(Call&&)>& ask) {
    const auto on_admin = [options, ask](const AdminCommand& command) {
        return begin_call(command, options, ask);
    };
    const auto log_error = [ask](std::string error) {
        ask({.kind = Call::log_error, .bytes = std::move(error)});
    };
    OwnHosts own_hosts;
    own_hosts.add(options.allowed_hosts);
    own_hosts.add({options.advertise});
    return {
        .directory = has_admin_socket(options) ? options.directory : "",
        .on_admin = on_admin,
        .http = options.http.empty() ? std::nullopt : std::optional(to_http_address(options.http)),
        .on_http = options.on_http,
        .log_error = log_error,
        .own_hosts = own_hosts};
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OPERATOR_PORTS_OF_NODE_HPP
