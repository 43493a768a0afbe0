// What the headers Authorization, Prefer, Host and Origin of a request mean.
// These functions run in the server's thread.
#ifndef LITTLE_RAFT_NODE_SERVICE_HEADER_VALUES_HPP
#define LITTLE_RAFT_NODE_SERVICE_HEADER_VALUES_HPP

#include "request_reader.hpp"

namespace little_raft::node::detail::web {

/// Returns "" for another scheme.
inline std::string_view bearer_token_in(std::string_view authorization) {
    constexpr std::string_view scheme = "Bearer ";
    const std::size_t begin = authorization.find_first_not_of(' ', scheme.size());
    const bool is_bearer = equals_in_any_case(authorization.substr(0, scheme.size()), scheme);
    return is_bearer && begin != authorization.npos ? authorization.substr(begin) : "";
}

/// The items of a list [RFC 9110 5.6], without blanks and quotes.
inline std::vector<std::string> items_of_header(std::string_view text) {
    std::vector<std::string> items(1);
    bool is_quoted = false;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] == '"')
            is_quoted = !is_quoted;
        else if (is_quoted && text[at] == '\\')
            items.back() += text.substr(++at, 1);
        else if (!is_quoted && text[at] == ',')
            items.emplace_back();
        else if (text[at] != ' ' && text[at] != '\t')
            items.back() += text[at];
    }
    return items;
}

/// Returns how long the client wants to wait. The first `Prefer: wait=SECONDS` counts
/// [RFC 7240 2, 4.3], and may have a fraction here.
inline Duration patience_of(const Request& request) {
    if (request.preferences.empty()) return Duration::max();
    constexpr std::string_view name = "wait=";
    for (const std::string& item : items_of_header(request.preferences)) {
        if (!equals_in_any_case(item.substr(0, name.size()), name)) continue;
        double seconds = -1;
        std::from_chars(item.data() + name.size(), item.data() + item.size(), seconds);
        if (seconds >= 0 && seconds < 1e9)
            return std::chrono::round<Duration>(std::chrono::duration<double>(seconds));
        break;
    }
    return Duration::max();
}

/// Returns whether a browser has sent the request for a page that is not the service's own page.
/// Over plain HTTP, browsers send Sec-Fetch-Site only to localhost and loopback addresses. A proxy
/// may rewrite Host. X-Forwarded-Host needs a preflight, which only allowed origins pass.
inline bool is_from_other_site(const Request& request, const std::string& advertised_url) {
    if (request.fetch_site == "cross-site" || request.fetch_site == "same-site") return true;
    if (!request.origin || request.fetch_site == "same-origin" || request.fetch_site == "none")
        return false;
    const std::string_view port = request.origin->starts_with("https:") ? ":443" : ":80";
    std::vector<std::string> own = items_of_header(request.forwarded_hosts);
    own.insert(own.end(), {request.host.value_or(""), advertised_url});
    return request.origin == "null" ||
           std::none_of(own.begin(), own.end(), [&](const std::string& name) {
               return !name.empty() &&
                      equals_in_any_case(host_in(name, port), host_in(*request.origin, port));
           });
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_HEADER_VALUES_HPP
