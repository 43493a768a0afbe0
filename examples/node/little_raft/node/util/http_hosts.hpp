// Which host an HTTP request is for, and whether that is this replica. The service's port and the
// monitoring port share these rules. Any thread may use them.
#ifndef LITTLE_RAFT_NODE_HTTP_HOSTS_HPP
#define LITTLE_RAFT_NODE_HTTP_HOSTS_HPP

#include <algorithm>
#include <set>
#include <stdexcept>
#include <vector>

#include "address.hpp"

namespace little_raft::node::detail {

inline std::string to_ascii_lowercase(std::string_view text) {
    std::string lower(text);
    for (char& c : lower)
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    return lower;
}

inline bool is_ascii_word(std::string_view text) {
    return std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c <= '~'; });
}

/// The target in a request line [RFC 9112 3.2]. Anything other than a valid http or https URL stays
/// as it is, so a port must refuse an origin form that does not begin with a slash.
struct RequestTarget {
    explicit RequestTarget(std::string_view text) : origin_form(text) {
        const std::size_t colon = text.starts_with('/') ? text.npos : text.find("://");
        if (colon == text.npos) return;
        const std::string scheme = to_ascii_lowercase(text.substr(0, colon));
        if (scheme != "http" && scheme != "https") return;
        text.remove_prefix(colon + 3);
        const std::string_view authority = text.substr(0, text.find_first_of("/?#"));
        // Safety: a user name could pass for the host [RFC 9110 4.2.4].
        if (authority.empty() || authority.find('@') != authority.npos) return;
        host = authority;
        origin_form = text.substr(authority.size());
        if (!origin_form.starts_with('/')) origin_form.insert(0, 1, '/');
    }

    std::string path() const { return origin_form.substr(0, origin_form.find('?')); }

    std::string origin_form;          ///< The path and the query.
    std::optional<std::string> host;  ///< A URL has one, which replaces the Host header.
};

/// The host of a URL or of a header, with the port unless it is the default port.
inline std::string_view host_in(std::string_view text, std::string_view default_port) {
    if (const std::size_t at = text.find("://"); at != text.npos) text.remove_prefix(at + 3);
    text = text.substr(0, text.find('/'));
    if (text.ends_with(default_port)) text.remove_suffix(default_port.size());
    return text;
}

/// The host of a URL or of a header, without the port and the brackets of an IPv6 address.
inline std::string_view host_name_in(std::string_view text) {
    text = host_in(text, "");
    if (text.starts_with('[') && text.find(']') != text.npos)
        return text.substr(1, text.find(']') - 1);
    return text.substr(0, text.find(':'));
}

/// Throws std::invalid_argument.
inline void check_allowed_host(const std::string& name) {
    if (name.empty() || !is_ascii_word(name) || name.find_first_of(":/*?#@") != name.npos)
        throw std::invalid_argument(
            "--allow-host expects names such as app.example, without a scheme, port or wildcard, "
            "not '" +
            name + "'");
}

/// Safety: by DNS rebinding, any web page can reach loopback under its own site's name. So a port
/// without credentials serves only localhost, IP addresses and the names that it was given.
class OwnHosts {
 public:
    /// Takes names or URLs.
    void add(const std::vector<std::string>& hosts) {
        for (const std::string& host : hosts) names_.insert(to_ascii_lowercase(host_name_in(host)));
    }

    bool contains(std::string_view host) const {
        const std::string name = to_ascii_lowercase(host_name_in(host));
        return kind_of_host(name) != HostKind::name || names_.contains(name);
    }

 private:
    std::set<std::string> names_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_HTTP_HOSTS_HPP
