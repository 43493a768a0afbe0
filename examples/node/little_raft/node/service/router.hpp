// Finds the route of a request, and collects its arguments from the path, the query and the body.
// All routes are added before the server's thread starts, and that thread only reads them.
#ifndef LITTLE_RAFT_NODE_SERVICE_ROUTER_HPP
#define LITTLE_RAFT_NODE_SERVICE_ROUTER_HPP

#include <charconv>
#include <set>

#include "json_parser.hpp"
#include "responses.hpp"

namespace little_raft::node::detail::web {

inline std::vector<std::string> split(std::string_view text, char separator) {
    std::vector<std::string> parts;
    for (std::size_t end = 0; end != text.npos; text.remove_prefix(std::min(end + 1, text.size())))
        parts.emplace_back(text.substr(0, end = text.find(separator)));
    return parts;
}

inline std::string decode_percents(std::string_view text) {
    std::string decoded;
    bool is_ascii = true;
    for (std::size_t at = 0; at < text.size(); ++at) {
        auto byte = static_cast<unsigned char>(text[at]);
        if (byte == '%') {
            const char* digits = text.data() + at + 1;
            at += 2;
            if (at >= text.size() ||
                std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2)
                throw Refusal(400, "a % in the URL must be followed by two hexadecimal digits");
        }
        is_ascii &= byte < 0x80;
        decoded += static_cast<char>(byte);
    }
    if (!is_ascii && !is_utf8(decoded)) throw Refusal(400, "the URL is not valid UTF-8");
    return decoded;
}

/// The path and the query of a request; see RequestTarget.
struct Target {
    explicit Target(std::string_view text) {
        if (text.find('#') != text.npos)
            throw Refusal(400, "a # in the URL must be written as %23");
        const std::size_t mark = text.find('?');
        if (mark != text.npos) query = text.substr(mark + 1);
        const std::string_view path = text.substr(0, mark);
        if (!path.starts_with('/'))
            throw Refusal(400, "the path must begin with /, or be an http URL without a user name");
        segments = split(path.substr(1), '/');
        for (std::string& segment : segments) segment = decode_percents(segment);
    }

    std::vector<std::string> segments;  ///< They are decoded, and the query is not.
    std::string query;
};

/// A Route with its pattern taken apart.
class Endpoint : public Route {
 public:
    using Segments = std::vector<std::optional<std::string>>;  ///< A parameter is empty.

    /// Throws std::invalid_argument.
    explicit Endpoint(Route route)
        : Route(std::move(route)), method(submit ? "POST" : "GET"), path(pattern) {
        for (const std::string other : {"POST", "PUT", "PATCH", "DELETE"})
            if (submit && pattern.starts_with(other + ' ')) {
                method = other;
                path.erase(0, other.size() + 1);
            }
        require(path.starts_with('/') && path.find_first_of(" \n\"\\?#%*([") == path.npos,
                "is not a valid path such as /jobs/{id}");
        require(
            options.key.empty() && options.sequence == 0,
            "must not have a fixed key or sequence number, because each request supplies its own");
        require(!options.fingerprint,
                "must not have a fixed fingerprint, because each request has its own");
        for (const std::string& text : split(path.substr(1), '/')) add_segment(text);
        if (body_field.empty()) return;
        require(submit != nullptr, "is a read, so it has no body for LITTLE_RAFT_JSON_BODY");
        require(has_field(body_field) && !parameters_.contains(body_field),
                "takes its body as " + body_field +
                    ", which must be listed in LITTLE_RAFT_JSON and must not be the caller or a "
                    "path parameter");
    }

    const Segments& segments() const { return segments_; }
    const std::map<std::string, std::size_t>& parameters() const { return parameters_; }

    bool matches(const Target& target) const {
        return std::equal(segments_.begin(), segments_.end(), target.segments.begin(),
                          target.segments.end(), [](const auto& fixed, const std::string& given) {
                              return fixed ? fixed == given : !given.empty();
                          });
    }
    /// A fixed segment goes before a parameter, so the order in which routes are added does not
    /// matter.
    bool operator<(const Endpoint& other) const {
        return std::tie(other.segments_, method) < std::tie(segments_, other.method);
    }

    /// Merges the body, the path and the query into one value. Throws std::invalid_argument.
    json arguments(const Target& target, const std::string& body) const {
        if (!submit && !body.empty())
            throw Refusal(400, "a read takes its arguments from the URL and must not have a body");
        json all = body.empty() ? json::object() : JsonParser::parse(body);
        if (!body.empty() && !body_field.empty())
            all = json::object({{body_field, std::move(all)}});
        const auto add = [&](const std::string& name, const std::string& text) {
            if (!fields || (!body_field.empty() && name == body_field))
                throw Refusal(400, "this route has no parameter named " + name);
            if (!all.is_object()) throw Refusal(400, "the request body must be a JSON object");
            // The body may repeat a parameter, as when a client puts back what it has read.
            const auto [found, is_new] = all.emplace(name, as_parameter(text));
            if (is_new || *found == text) return;
            if (found->is_binary() && !parameters_.contains(name)) *found = json::array({*found});
            if (is_repeated_parameter(*found))
                found->push_back(as_parameter(text));
            else if (found->dump() != text)
                throw Refusal(400, "the field /" + name + " is given more than once");
        };
        for (const auto& [name, place] : parameters_) add(name, target.segments[place]);
        if (target.query.empty()) return all;
        for (std::string& pair : split(target.query, '&')) {
            std::replace(pair.begin(), pair.end(), '+', ' ');
            const std::size_t sign = pair.find('=');
            if (!pair.empty())
                add(decode_percents(pair.substr(0, sign)),
                    sign == pair.npos ? "" : decode_percents(pair.substr(sign + 1)));
        }
        return all;
    }

    std::string method, path;

 private:
    void require(bool holds, const std::string& mistake) const {
        if (!holds) throw std::invalid_argument("the route '" + pattern + "' " + mistake);
    }

    bool has_field(const std::string& name) const {
        return fields && std::count(fields->begin(), fields->end(), name) > 0;
    }

    void add_segment(const std::string& text) {
        const bool is_fixed = text.find_first_of("{}") == text.npos;
        segments_.push_back(is_fixed ? std::optional(text) : std::nullopt);
        if (is_fixed) return;
        const std::string name = text.substr(1, text.size() - 2);
        require(text == '{' + name + '}' && has_field(name),
                "has " + text +
                    ", which is either the caller or not listed in the LITTLE_RAFT_JSON of its "
                    "arguments");
        require(parameters_.emplace(name, segments_.size() - 1).second, "has " + text + " twice");
    }

    Segments segments_;
    std::map<std::string, std::size_t> parameters_;  // It maps a name to its segment's index.
};

/// Names a route in metrics and in the log. A request may have no endpoint.
inline std::string route_name(const Endpoint* endpoint) {
    return endpoint ? endpoint->method + ' ' + endpoint->path : "none";
}

class Router {
 public:
    /// Throws std::invalid_argument.
    const Endpoint& add(Route route) {
        const auto [found, is_new] = endpoints_.emplace(std::move(route));
        if (!is_new)
            throw std::invalid_argument("the route '" + found->pattern + "' is defined twice");
        return *found;
    }

    const std::set<Endpoint>& endpoints() const { return endpoints_; }

    /// Throws Refusal.
    const Endpoint& find(std::string_view method, const Target& target) const {
        std::set<std::string> allowed;
        for (const Endpoint& endpoint : endpoints_) {
            if (!endpoint.matches(target)) continue;
            if (endpoint.method == (method == "HEAD" ? "GET" : method)) return endpoint;
            allowed.insert(endpoint.submit ? endpoint.method : "GET, HEAD");
        }
        std::string why = "there is no route for " + std::string(method) + ' ', methods;
        for (const std::string& segment : target.segments) why += '/' + segment;
        for (const std::string& other : allowed) methods += (methods.empty() ? "" : ", ") + other;
        if (allowed.empty()) throw Refusal(404, why);
        throw Refusal(405, why + "; allowed methods: " + methods, "Allow: " + methods + "\r\n");
    }

 private:
    std::set<Endpoint> endpoints_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ROUTER_HPP
