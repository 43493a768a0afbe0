// Decides from the header of a request whether it may use the service, and who its caller is.
#ifndef LITTLE_RAFT_NODE_SERVICE_ACCESS_HPP
#define LITTLE_RAFT_NODE_SERVICE_ACCESS_HPP

#include "../util/crypto.hpp"
#include "header_values.hpp"

namespace little_raft::node::detail::web {

/// Programs prove themselves by a shared token or to the user's function, and pages also by their
/// origin. Invariant: no credential leaves this class, in a result or in the text of an exception,
/// unless the user puts it into a NodeCallerRefusal. It runs in the server's thread.
class Access {
 public:
    struct Rules {
        std::vector<std::string> tokens = {};  ///< If there are any, a request needs one of them.
        NodeCallerFunction find_caller = {};
        std::vector<std::string> allowed_origins = {};
        std::vector<std::string> allowed_hosts = {};
        std::string advertised_url = {};
    };

    explicit Access(Rules rules) : rules_(std::move(rules)) {
        own_hosts_.add(rules_.allowed_hosts);
        own_hosts_.add(rules_.allowed_origins);
        own_hosts_.add({rules_.advertised_url});
    }

    bool has_callers() const { return rules_.find_caller != nullptr; }

    /// Returns the caller, which is empty only in a service without callers. Throws Refusal.
    std::string admit(const Request& request) const {
        if (!rules_.tokens.empty() && !has_token(request))
            throw unauthorized("the Authorization: Bearer TOKEN header is missing or invalid");
        if (rules_.tokens.empty() && !has_callers() && request.host &&
            !own_hosts_.contains(*request.host))
            throw Refusal(403, "a service without a token rejects the Host '" + *request.host +
                                   "' unless --allow-host lists its name");
        // Safety: a caller may come from a header that the browser or a proxy adds for any page.
        if ((rules_.tokens.empty() || has_callers()) && !allows(request.origin.value_or("")) &&
            is_from_other_site(request, rules_.advertised_url))
            throw Refusal(
                403, "cross-origin requests are rejected unless --allow-origin lists their origin");
        return has_callers() ? caller_of(request.headers) : "";
    }

    /// A preflight has no credentials. So the response is the same for all paths.
    std::optional<Response> answer_preflight(const Request& request) const {
        if (request.method != "OPTIONS" || !allows(request.origin.value_or("")))
            return std::nullopt;
        // The wildcard covers each header except Authorization.
        return Response{.status = 204,
                        .headers =
                            "Access-Control-Allow-Methods: GET, HEAD, POST, PUT, PATCH, DELETE\r\n"
                            "Access-Control-Allow-Headers: Authorization, *\r\n"
                            "Access-Control-Max-Age: 600\r\n"};
    }

    /// Lets a page of this origin read the response, if the origin is allowed.
    void share_with(std::string_view origin, Response& response) const {
        if (!allows(origin)) return;
        response.headers += fmt::format(
            "Access-Control-Allow-Origin: {}\r\n"
            "Access-Control-Expose-Headers: *\r\nVary: Origin\r\n",
            origin);
    }

 private:
    static Refusal unauthorized(const char* why) {
        return {401, why, "WWW-Authenticate: Bearer realm=\"service\"\r\n"};
    }

    static Refusal refusal_for(const NodeCallerRefusal& chosen) {
        if (chosen.status() == 401) return unauthorized(chosen.what());
        return {chosen.status(), chosen.what(), chosen.status() == 403 ? "" : "Retry-After: 1\r\n"};
    }

    bool allows(std::string_view origin) const {
        return std::any_of(rules_.allowed_origins.begin(), rules_.allowed_origins.end(),
                           std::bind_front(equals_in_any_case, origin));
    }

    bool has_token(const Request& request) const {
        return request.authorization &&
               std::any_of(rules_.tokens.begin(), rules_.tokens.end(),
                           std::bind_front(equals_secret, bearer_token_in(*request.authorization)));
    }

    std::string caller_of(const NodeRequestHeaders& headers) const {
        std::string caller;
        try {
            caller = rules_.find_caller(headers).value_or("");
        } catch (const NodeCallerRefusal& chosen) {
            throw refusal_for(chosen);
        } catch (const std::out_of_range&) {
            caller.clear();  // The function has looked up an unknown token.
        } catch (...) {
            // The exception's text may quote the credentials.
            throw unauthorized("the credentials check threw an exception");
        }
        if (caller.empty()) throw unauthorized("the credentials are missing or invalid");
        if (!is_utf8(caller)) throw unauthorized("the caller's name is not valid UTF-8");
        if (caller == headers.bearer_token() || caller == headers.get("Authorization"))
            throw unauthorized(
                "the caller's name must differ from the token, because the name is stored");
        return caller;
    }

    const Rules rules_;
    OwnHosts own_hosts_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ACCESS_HPP
