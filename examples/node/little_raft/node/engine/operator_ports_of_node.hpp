// What a Node gives the admin socket and the HTTP port.
#ifndef LITTLE_RAFT_NODE_OPERATOR_PORTS_OF_NODE_HPP
#define LITTLE_RAFT_NODE_OPERATOR_PORTS_OF_NODE_HPP

#include "../api/erased_machine.hpp"
#include "../api/options.hpp"
#include "../api/request.hpp"
#include "../operations/operator_ports.hpp"

namespace little_raft::node::detail {

inline Outcome outcome_of(const NodeError& error) {
    constexpr Outcome::Kind kinds[] = {Outcome::try_again, Outcome::unknown, Outcome::refused,
                                       Outcome::refused};
    return {kinds[error.kind], error.what()};
}

inline Outcome outcome_of(const NodeVerification& result) {
    std::string text = fmt::format("at entry {}, the state is the same on {}", result.index.value,
                                   name_replicas(result.same));
    if (!result.different.empty()) text += ", and differs on " + name_replicas(result.different);
    for (const auto& [id, reason] : result.not_compared)
        text += fmt::format("; replica {} was not compared: {}", id.value, reason);
    if (result.is_partial) text += "; members that the program encodes itself were left out";
    if (!result.different.empty()) return {Outcome::refused, text};
    return {result.all_agree() ? Outcome::done : Outcome::try_again, text};
}

inline Call::Kind call_for(AdminCommand::Verb verb) {
    if (verb == AdminCommand::add) return Call::add;
    if (verb == AdminCommand::remove) return Call::remove;
    if (verb == AdminCommand::transfer) return Call::transfer;
    if (verb == AdminCommand::release_version) return Call::release_version;
    if (verb == AdminCommand::snapshot) return Call::snapshot;
    return verb == AdminCommand::backup ? Call::backup : Call::verify;
}

inline std::shared_future<Outcome> begin_call(const AdminCommand& command,
                                              const NodeOptions& options,
                                              const std::function<void(Call&&)>& ask) {
    std::promise<Outcome> promise;
    std::shared_future<Outcome> outcome = promise.get_future();
    const Call::Kind kind = call_for(command.verb);
    const Duration timeout = Call{kind}.is_brief_order() ? options.timeout : options.change_timeout;
    const Time now = Clock::now();
    ask({kind, command.file, command.member, now + std::min(timeout, never - now),
         [kind, promise = std::move(promise)](const NodeError* error,
                                              std::string_view answer) mutable {
             if (error) return promise.set_value(outcome_of(*error));
             if (kind != Call::verify) return promise.set_value({});
             promise.set_value(outcome_of(decoded<NodeVerification>(answer, "the result")));
         }});
    return outcome;
}

inline bool has_admin_socket(const NodeOptions& options) {
    return options.admin_socket.value_or(!options.program.empty());
}

/// `ask` passes a call to the loop, from any thread.
inline OperatorPortOptions operator_port_options(const NodeOptions& options,
                                                 const std::function<void(Call&&)>& ask) {
    return {
        has_admin_socket(options) ? options.directory : "",
        [options, ask](const AdminCommand& command) { return begin_call(command, options, ask); },
        options.http.empty() ? std::nullopt : std::optional(to_http_address(options.http)),
        options.on_http,
        [ask](std::string error) {
            ask({Call::log_error, std::move(error)});
        }};
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OPERATOR_PORTS_OF_NODE_HPP
