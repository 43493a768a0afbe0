// What a Node gives the admin socket and the HTTP port.
#ifndef LITTLE_RAFT_NODE_OPERATOR_PORTS_OF_NODE_HPP
#define LITTLE_RAFT_NODE_OPERATOR_PORTS_OF_NODE_HPP

#include "../api/options.hpp"
#include "../api/request.hpp"
#include "../operations/operator_ports.hpp"

namespace little_raft::node::detail {

inline Outcome outcome_of(const NodeError* error) {
    if (!error) return {};
    constexpr Outcome::Kind kinds[] = {Outcome::try_again, Outcome::unknown, Outcome::refused,
                                       Outcome::refused};
    return {kinds[error->kind], error->what()};
}

inline std::shared_future<Outcome> begin_call(const AdminCommand& command,
                                              const NodeOptions& options,
                                              const std::function<void(Call&&)>& ask) {
    std::promise<Outcome> promise;
    std::shared_future<Outcome> outcome = promise.get_future();
    if (command.verb == AdminCommand::verify) {
        promise.set_value({Outcome::refused, "this program cannot compare states"});
        return outcome;
    }
    const Call::Kind kind = command.verb == AdminCommand::add        ? Call::add
                            : command.verb == AdminCommand::remove   ? Call::remove
                            : command.verb == AdminCommand::transfer ? Call::transfer
                                                                     : Call::backup;
    const Duration timeout = kind == Call::transfer ? options.timeout : options.change_timeout;
    const Time now = Clock::now();
    ask({kind, command.file, command.member, now + std::min(timeout, never - now),
         [promise = std::move(promise)](const NodeError* error, std::string_view) mutable {
             promise.set_value(outcome_of(error));
         }});
    return outcome;
}

inline bool has_admin_socket(const NodeOptions& options) {
    return options.admin_socket.value_or(!options.program.empty());
}

/// `ask` passes a call to the loop, from any thread.
inline OperatorPortOptions operator_port_options(const NodeOptions& options,
                                                 std::function<void(Call&&)> ask) {
    return {has_admin_socket(options) ? options.directory : "",
            [options, ask = std::move(ask)](const AdminCommand& command) {
                return begin_call(command, options, ask);
            },
            options.http.empty() ? std::nullopt : std::optional(to_http_address(options.http)),
            options.on_http};
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OPERATOR_PORTS_OF_NODE_HPP
