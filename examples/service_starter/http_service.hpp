// Serves any state machine over HTTP and JSON. README.md has the protocol.
#pragma once

#include <httplib.h>
#include <openssl/crypto.h>
#include <sys/resource.h>

#include <charconv>
#include <cmath>
#include <fstream>
#include <little_raft_node.hpp>
#include <little_raft_node_http.hpp>
#include <nlohmann/json.hpp>
#include <set>

/// An empty optional is null.
template <class T>
struct nlohmann::adl_serializer<std::optional<T>> {
    static void to_json(json& to, const std::optional<T>& value) {
        to = value ? json(*value) : json();
    }
    static void from_json(const json& from, std::optional<T>& value) {
        value = from.is_null() ? std::nullopt : std::optional(from.get<T>());
    }
};

namespace http {

using httplib::Request, httplib::Response, little_raft::NodeError, nlohmann::json;

inline constexpr std::size_t body_bytes_max = 1 << 20;
inline constexpr int json_depth_max = 32;
/// Each open connection takes a thread. Further connections wait.
inline constexpr std::size_t connections_max = 256;

// ----- Responses ---------------------------------------------------------------------------------

inline void respond(Response& out, int status, const json& body) {
    out.status = status;
    out.set_content(body.dump(-1, ' ', false, json::error_handler_t::replace) + "\n",
                    "application/json");
}

inline void refuse(Response& out, int status, const std::string& why) {
    respond(out, status, {{"error", why}, {"kind", "refused"}, {"reason", "invalid"}});
}

inline int status_of(const NodeError& error) {
    using Reason = NodeError::Reason;
    if (error.kind == NodeError::refused) return 400;
    if (error.kind == NodeError::threw) return 422;
    if (error.kind == NodeError::not_done) return 503;
    const bool is_final = error.is_answer_gone() || error.reason() == Reason::old_sequence ||
                          error.reason() == Reason::forgotten_client;
    return is_final ? 409 : 504;
}

inline void on_exception(const Request& in, Response& out, const std::exception_ptr& thrown) {
    try {
        std::rethrow_exception(thrown);
    } catch (const NodeError& error) {
        respond(out, status_of(error),
                {{"error", error.what()},
                 {"kind", error.kind_name()},
                 {"reason", error.reason_name()}});
    } catch (const std::invalid_argument& mistake) {
        refuse(out, 400, mistake.what());
    } catch (const std::out_of_range&) {
        refuse(out, 404, "nothing was found for " + in.path);
    } catch (const std::exception& wrong) {
        respond(out, 500, {{"error", wrong.what()}, {"kind", "unknown"}, {"reason", "other"}});
    } catch (...) {
        respond(out, 500, {{"error", "an exception"}, {"kind", "unknown"}, {"reason", "other"}});
    }
}

/// For the errors that cpp-httplib finds itself.
inline void on_error(const Request& in, Response& out) {
    if (!out.body.empty()) return;
    if (out.status == 404) return refuse(out, 404, "there is no " + in.method + " " + in.path);
    if (out.status != 413) return refuse(out, out.status, "the request is malformed");
    refuse(out, 413, "the body is too large, or is not sent as application/json");
}

// ----- Requests ----------------------------------------------------------------------------------

/// The library's conversion would ignore unknown fields, change numbers that do not fit, and take
/// an unknown name for the first enumerator.
inline void require_kept(const json& given, const json& kept, const std::string& path) {
    const bool is_exact = kept.is_number_integer() || kept.is_string();
    if (is_exact ? given.dump() != kept.dump()
                 : kept.is_number() && !std::isfinite(kept.get<double>()))
        throw std::invalid_argument(path + " cannot have the value " + given.dump());
    if (!given.is_structured()) return;
    std::set<std::string> kept_items;  // A set or a map changes their order.
    if (given.is_array())
        for (const json& item : kept) kept_items.insert(item.dump());
    for (const auto& item : given.items()) {
        if (given.is_array() && kept_items.contains(item.value().dump())) continue;
        const json::json_pointer inner = json::json_pointer() / item.key();
        if (!kept.contains(inner))
            throw std::invalid_argument("the command has no field " + path + inner.to_string());
        require_kept(item.value(), kept[inner], path + inner.to_string());
    }
}

template <class T>
T parse(const std::string& body) {
    const auto limit_depth = [](int depth, json::parse_event_t, json&) {
        if (depth > json_depth_max) throw std::invalid_argument("the JSON is nested too deeply");
        return true;
    };
    try {
        json given = body.empty() ? json::object() : json::parse(body, limit_depth);
        if (!given.is_object()) throw std::invalid_argument("the body must be a JSON object");
        T value{};
        json kept = json::object();
        if constexpr (!std::is_empty_v<T>) {
            const json blank = value;
            for (const auto& field : blank.items())  // An optional field may be left out.
                if (field.value().is_null()) given.emplace(field.key(), nullptr);
            kept = given.get_to(value);
        }
        require_kept(given, kept, "");
        return value;
    } catch (const json::exception& mistake) {
        throw std::invalid_argument(mistake.what());
    }
}

inline void take_sequence(const Request& in, little_raft::NodeSubmitOptions& how) {
    if (!in.has_header("Client-Id") && !in.has_header("Sequence-Number")) return;
    how.key = in.get_header_value("Client-Id");
    const std::string number = in.get_header_value("Sequence-Number");
    const char* const end = number.data() + number.size();
    const bool is_whole = std::from_chars(number.data(), end, how.sequence).ptr == end;
    if (how.key.empty() || !is_whole || how.sequence == 0)
        throw std::invalid_argument("Client-Id goes together with a Sequence-Number from 1 on");
}

/// Called before the body is read. False: the request has got its response.
inline bool admits(const Request& in, Response& out, const std::string& token) {
    const std::string header = in.get_header_value("Authorization");
    const std::string given =
        strncasecmp(header.c_str(), "Bearer ", 7) == 0 ? header.substr(7) : "";
    const bool has_token = given.size() == token.size() &&
                           CRYPTO_memcmp(given.data(), token.data(), token.size()) == 0;
    // cpp-httplib 0.11 bounds only a plain body whose length is announced.
    const bool is_bounded =
        !in.has_header("Transfer-Encoding") && !in.has_header("Content-Encoding") &&
        (in.method == "GET" || in.method == "HEAD" || in.has_header("Content-Length"));
    if (!token.empty() && !has_token)
        refuse(out, 401, "the header Authorization: Bearer TOKEN is missing or wrong");
    else if (!is_bounded)
        refuse(out, 411, "send a body, such as {}, with Content-Length and without an encoding");
    else
        return true;
    out.set_header("Connection", "close");
    return false;
}

// ----- The port ----------------------------------------------------------------------------------

struct Settings {
    std::string host = "127.0.0.1";
    std::uint16_t port = 8000;
    std::string token_file, certificate, key;

    little_raft::NodeProgramOptions flags() {
        return {
            {{"--host IP", &host, "where clients connect (127.0.0.1)"},
             {"--port N", &port, "(8000)"},
             {"--token-file FILE", &token_file, "what clients must send; needed beyond loopback"},
             {"--https-cert FILE", &certificate, "TLS for clients, with --https-key"},
             {"--https-key FILE", &key}}};
    }

    /// Null if there is none.
    const char* mistake() const {
        const bool is_local = host.starts_with("127.") || host == "::1" || host == "localhost";
        if (!is_local && token_file.empty()) return "--host beyond loopback needs --token-file";
        if (certificate.empty() != key.empty()) return "--https-cert and --https-key go together";
        return port == 0 ? "--port takes a number from 1 on" : nullptr;
    }

    /// On all interfaces, it has the host of the replica's --address. Empty if that is unknown.
    std::string url(const std::string& address) const {
        std::string name = host.find(':') == host.npos ? host : "[" + host + "]";
        if (host == "0.0.0.0" || host == "::") name = address.substr(0, address.rfind(':'));
        if (name.empty()) return {};
        return (key.empty() ? "http://" : "https://") + name + ":" + std::to_string(port);
    }

    std::string read_token() const {
        if (token_file.empty()) return {};
        std::ifstream file(token_file);
        std::string token, more;
        if (!(file >> token) || token.size() < 16 || file >> more)
            throw std::runtime_error("cannot read one word of 16 characters or more from " +
                                     token_file);
        return token;
    }
};

/// Throws what prevents that.
inline std::unique_ptr<httplib::Server> listen(const Settings& settings) {
    // Connections that wait must not take the descriptors that the replica needs.
    if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    std::unique_ptr<httplib::Server> server;
    if (settings.key.empty())
        server = std::make_unique<httplib::Server>();
    else
        server = std::make_unique<httplib::SSLServer>(settings.certificate.c_str(),
                                                      settings.key.c_str());
    if (!server->is_valid()) throw std::runtime_error("cannot use --https-cert and --https-key");
    server->new_task_queue = [] { return new httplib::ThreadPool(connections_max); };
    server->set_payload_max_length(body_bytes_max).set_keep_alive_max_count(10'000);
    server->set_tcp_nodelay(true).set_exception_handler(on_exception);
    server->set_error_handler(httplib::Server::Handler(on_error));
    server->set_pre_routing_handler([token = settings.read_token()](auto& in, auto& out) {
        using Result = httplib::Server::HandlerResponse;
        return admits(in, out, token) ? Result::Unhandled : Result::Handled;
    });
    // By default, a second process could share the port, and only five connections could wait.
    const auto socket = std::make_shared<int>();
    server->set_socket_options([socket](int made) {
        const int yes = 1;
        setsockopt(*socket = made, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    });
    if (!server->bind_to_port(settings.host, settings.port) || ::listen(*socket, SOMAXCONN) != 0)
        throw std::runtime_error("cannot listen for clients at " +
                                 settings.url(settings.host + ":"));
    return server;
}

}  // namespace http

template <class Machine>
class HttpService {
 public:
    /// Reads the command line, and starts the replica. Exits if that fails.
    HttpService(int argc, char** argv, const little_raft::NodeOptions& defaults)
        : program_(argv[0]), node(read_options(argc, argv, defaults)) {}

    /// POST to the path submits the body as that alternative of Machine::Command.
    template <class Command>
    void command(const std::string& path, const little_raft::NodeSubmitOptions& options = {}) {
        commands_.emplace_back(path, [this, options](const http::Request& in, http::Response& out) {
            little_raft::NodeSubmitOptions how = options;
            http::take_sequence(in, how);
            auto answer = node.submit(http::parse<Command>(in.body), how);
            if constexpr (std::is_void_v<decltype(answer.get())>) {
                answer.get();
                http::respond(out, 200, nullptr);
            } else {
                http::respond(out, 200, answer.get());
            }
        });
    }

    /// GET of the path, which is a regular expression, returns `look(machine, request)`. That may
    /// throw std::invalid_argument for the status 400, and std::out_of_range for 404.
    void read(const std::string& path, auto look) {
        reads_.emplace_back(path, [this, look](const http::Request& in, http::Response& out) {
            const auto with_request = [&](const Machine& machine) { return look(machine, in); };
            http::respond(out, 200, node.read(with_request).get());
        });
    }

    /// Serves until SIGTERM, SIGINT or a fault. Returns the exit status.
    int run() {
        std::unique_ptr<httplib::Server> server;
        try {
            server = http::listen(settings_);
            for (const auto& [path, handler] : commands_) server->Post(path, handler);
            for (const auto& [path, handler] : reads_) server->Get(path, handler);
        } catch (const std::regex_error& wrong) {
            std::fprintf(stderr, "%s: a path is no regular expression: %s\n", program_,
                         wrong.what());
            return 1;
        } catch (const std::exception& wrong) {
            std::fprintf(stderr, "%s: %s\n", program_, wrong.what());
            return 1;
        }
        server->Get("/replicas", [this](const http::Request&, http::Response& out) {
            http::json urls = http::json::array();
            for (const auto& [id, url] : node.status().advertised) urls.push_back(url);
            http::respond(out, 200, urls);
        });
        const std::jthread serving([&] { server->listen_after_bind(); });
        while (!server->is_running())
            std::this_thread::yield();  // Until then, stop() does nothing.
        const int status = node.wait();
        server->stop();
        return status;
    }

 private:
    little_raft::NodeOptions read_options(int argc, char** argv,
                                          const little_raft::NodeOptions& defaults) {
        auto options = little_raft::node_options(argc, argv, defaults, settings_.flags());
        if (const char* mistake = settings_.mistake()) {
            std::fprintf(stderr, "%s: %s\n", program_, mistake);
            std::exit(2);
        }
        if (options.advertise.empty()) options.advertise = settings_.url(options.address);
        return little_raft::with_node_http(options);
    }

    const char* program_;
    http::Settings settings_;
    std::vector<std::pair<std::string, httplib::Server::Handler>> commands_, reads_;

 public:
    /// For leader work, watches and metrics.
    little_raft::Node<Machine> node;
};
