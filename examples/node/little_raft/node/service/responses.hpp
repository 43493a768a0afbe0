// The responses of a service. Every failure has the fields `error`, `kind` and `reason`.
// These functions have no state. The threads of the node also use them, for failed reads.
#ifndef LITTLE_RAFT_NODE_SERVICE_RESPONSES_HPP
#define LITTLE_RAFT_NODE_SERVICE_RESPONSES_HPP

#include <fmt/chrono.h>

#include <boost/beast/http/status.hpp>

#include "../util/out_of_memory.hpp"
#include "../util/unicode.hpp"
#include "routes.hpp"

namespace little_raft::node::detail::web {

/// An error's text may quote the request, so responses and the log cut it off.
inline constexpr std::size_t error_text_max = 1000;

struct Response {
    int status = 200;
    std::string body = {};
    std::string headers = {};  ///< Further lines of the header.
    std::string cause = {};    ///< It explains a failure, but only in the log.
};

/// A request that is wrong, and has had no effect. Any other std::invalid_argument gives 400.
struct Refusal : std::invalid_argument {
    Refusal(int code, const std::string& why, std::string further = {})
        : invalid_argument(why), status(code), headers(std::move(further)) {}

    int status;
    std::string headers;
};

/// Throws Unsendable for the first string that is not valid UTF-8.
inline void require_utf8(const json& value, const Place& place = {}) {
    if (value.is_string() && !is_utf8(value.get_ref<const std::string&>()))
        throw Unsendable((place.outer ? "the field " + place.path() : "the value") +
                         " is not valid UTF-8");
    if (value.is_object())
        for (const auto& [name, field] : value.get_ref<const json::object_t&>())
            require_utf8(field, {&place, name});
    if (value.is_array())
        for (std::size_t i = 0; i < value.size(); ++i) require_utf8(value[i], {&place, {}, i});
}

/// Throws Unsendable. JSON has no infinity and no NaN, so these become null.
inline std::string body_of(const json& value) {
    try {
        return value.dump() + '\n';
    } catch (const json::type_error&) {
        require_utf8(value);
        throw Unsendable("a key is not valid UTF-8");
    }
}

inline Response failure(int status, const NodeError& error, std::string headers = {}) {
    std::string text = std::string(error.what()).substr(0, error_text_max);
    // The node's text has the fault that stopped the replica, which may name files.
    if (error.reason() == Reason::stopping)
        text = error.may_have_happened() ? "outcome unknown: this replica is stopping"
                                         : "not done: this replica is stopping";
    const json body = {
        {"error", text}, {"kind", error.kind_name()}, {"reason", error.reason_name()}};
    return {.status = status,
            .body = body.dump(-1, ' ', false, json::error_handler_t::replace) + '\n',
            .headers = std::move(headers)};
}

inline Response response_to(const NodeError& error) {
    // Another replica may lead.
    if (error.kind == NodeError::not_done || error.reason() == Reason::term_is_over)
        return failure(503, error, "Retry-After: 1\r\n");
    if (error.reason() == Reason::key_reused) return failure(422, error);
    if (error.kind == NodeError::refused) return failure(400, error);
    if (error.kind == NodeError::threw) {
        // The text may quote SQL, paths or other users' data. A text for clients is a result.
        Response response =
            failure(422, {error.kind, "the command failed with an exception; see the replica's log",
                          error.reason()});
        response.cause = std::string("apply threw: ") + error.what();
        return response;
    }
    const bool is_final = error.is_answer_gone() || error.reason() == Reason::old_sequence ||
                          error.reason() == Reason::forgotten_client;
    return failure(is_final ? 409 : 504, error);
}

inline Response response_to(const Refusal& refusal) {
    if (refusal.status == 429 || refusal.status == 503)  // The same request may succeed later.
        return failure(refusal.status,
                       {NodeError::not_done, refusal.what(),
                        refusal.status == 429 ? Reason::overloaded : Reason::other},
                       refusal.headers);
    return failure(refusal.status, {NodeError::refused, refusal.what(), Reason::invalid},
                   refusal.headers);
}

/// The kind "rejected" tells the machine's statuses from those of the protocol.
inline Response response_to(const Reply& reply) {
    if (reply.status == 204 || reply.status == 205) return {.status = reply.status};
    if (reply.status / 100 == 2) return {.status = reply.status, .body = body_of(reply.value)};
    // Clients would retry after 503, and follow a redirection.
    if (reply.status / 100 != 4)
        throw Unsendable(fmt::format("the http_status of {} is {}, but must be 2xx or 4xx",
                                     reply.type, reply.status));
    const bool has_text = reply.value.contains("error") && reply.value["error"].is_string();
    return {.status = reply.status,
            .body = body_of({{"error", has_text ? reply.value["error"] : json(reply.type)},
                             {"kind", "rejected"},
                             {"reason", reply.type},
                             {"answer", reply.value}})};
}

/// Call it in a catch block. After a command was submitted, no failure may look like wrong input.
inline Response response_to_exception(bool was_submitted = false) {
    // The text of an unexpected exception may name files, so only the log gets it.
    std::string text = "an exception", told = "an exception was thrown; see the replica's log";
    try {
        throw;
    } catch (const NodeError& error) {
        return response_to(error);
    } catch (const Refusal& refusal) {
        return response_to(refusal);
    } catch (const Unsendable& why) {
        text = told = std::string("the result cannot be sent: ") + why.what();
    } catch (const std::bad_alloc&) {
        text = out_of_memory;
        told = "the replica is out of memory";
    } catch (const std::exception& thrown) {
        text = thrown.what();
        if (!was_submitted && dynamic_cast<const std::invalid_argument*>(&thrown))
            return response_to(Refusal(400, text));
        if (!was_submitted && dynamic_cast<const std::out_of_range*>(&thrown))
            return response_to(Refusal(404, "nothing was found"));
    } catch (...) {
        text += " that is not a std::exception";
    }
    if (was_submitted) told = "the command was applied, but " + told;
    Response response = failure(
        500, {NodeError::unknown, told, was_submitted ? Reason::answer_is_gone : Reason::other});
    response.cause = std::move(text);
    return response;
}

/// The format is that of [RFC 9110 5.6.7]. fmt ignores the program's locale.
inline std::string http_date(std::time_t time) {
    return fmt::format("{:%a, %d %b %Y %T} GMT", fmt::gmtime(time));
}

/// The header forbids caching, because a cached read would not be linearizable.
inline std::string header_of(const Response& response, std::string_view date, bool keeps_alive) {
    namespace http = boost::beast::http;
    const auto reason =
        http::obsolete_reason(http::int_to_status(static_cast<unsigned>(response.status)));
    std::string text;
    text.reserve(256 + response.body.size());
    text.append("HTTP/1.1 ").append(std::to_string(response.status)).append(" ");
    text.append(reason.data(), reason.size()).append("\r\nDate: ").append(date);
    text.append("\r\nCache-Control: no-store\r\nConnection: ")
        .append(keeps_alive ? "keep-alive" : "close");
    if (response.status != 204)
        text.append("\r\nContent-Type: application/json\r\nContent-Length: ")
            .append(std::to_string(response.body.size()));
    text.append("\r\n").append(response.headers).append("\r\n");
    return text;
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_RESPONSES_HPP
