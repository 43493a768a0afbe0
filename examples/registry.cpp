// A service registry over HTTP, on --host and --port. A server registers its address under a
// service name, and that lease expires after `ttl` seconds unless the server renews it.
//
// - POST /services/NAME, with the form fields `address` and `ttl`, returns a new lease's number.
// - POST /leases/N, with the field `ttl`, renews a lease, or ends it if `ttl` is 0.
// - GET /services/NAME returns the word `version`, a number that changes whenever the service does,
//   and the addresses. With ?seen=NUMBER, it waits up to 30 s for the number to change. With
//   ?stale=1, it reads the local state, which may be out of date.
//
// After status 503 or no response, repeat the request on another replica with the same
// Idempotency-Key header. After an outage, a lease that is due gets a grace period of 5 s, or
// --grace SECONDS, so retry a renewal at shorter intervals. A lease that nobody renews can stay
// listed for up to three grace periods beyond its `ttl`.
//
// The port has neither authentication nor TLS. Each long poll occupies one of 128 threads, so
// renewals wait when all are busy. Two registries with the same --port on one host both start, and
// each receives some of the requests.
#include "registry.hpp"

#include <httplib.h>

using httplib::Request, httplib::Response, little_raft::Node, little_raft::NodeError;

std::string field(const Request& request, const std::string& name, const char* pattern) {
    std::string text = request.get_param_value(name);
    if (std::regex_match(text, std::regex(pattern))) return text;
    throw NodeError(NodeError::refused, name + " must match " + pattern);
}

void write(Node<Registry>& node, Registry::Command command, const Request& in, Response& out) {
    command.ttl = std::chrono::seconds(std::stoi(field(in, "ttl", "\\d{1,5}")));
    // A retry may reach a replica with another --grace, so the fingerprint leaves that out.
    const little_raft::NodeSubmitOptions how{
        .key = in.get_header_value("Idempotency-Key"),
        .fingerprint =
            in.path + ' ' + in.get_param_value("address") + ' ' + in.get_param_value("ttl")};
    const auto lease = node.submit(command, how).get();
    out.status = lease != 0 ? 200 : 404;
    out.body = lease != 0 ? "lease " + std::to_string(lease) + "\n" : "no such lease\n";
}

void list(Node<Registry>& node, const Request& in, Response& out) {
    const auto look = [&](const Registry& now) -> auto& { return now.find(in.matches[1]); };
    if (in.has_param("seen")) {
        const std::uint64_t seen = std::stoull(field(in, "seen", "\\d{1,19}"));
        const auto differs = [&](const Registry& now) { return look(now).version != seen; };
        node.read_when(differs, look, std::chrono::seconds(30)).wait();  // A timeout is no error.
    }
    const auto service = (in.has_param("stale") ? node.read_local(look) : node.read(look)).get();
    out.body = "version " + std::to_string(service.version) + "\n";
    for (const auto& [lease, address] : service.addresses) out.body += address + "\n";
}

int main(int argc, char** argv) {
    std::string host = "127.0.0.1";
    std::uint16_t port = 8500, grace = LeaseTable::automatic;
    const little_raft::NodeProgramOptions own = {{{"--host IP", &host, "for clients (127.0.0.1)"},
                                                  {"--port N", &port, "(8500)"},
                                                  {"--grace SECONDS", &grace, "after an outage"}}};
    Node<Registry> node(little_raft::node_options(argc, argv, {.cluster = "registry"}, own));
    httplib::Server server;
    server.new_task_queue = [] { return new httplib::ThreadPool(128); };  // A long poll holds one.
    server.set_payload_max_length(4096);
    server.Post("/services/([\\w.-]{1,99})", [&](const Request& in, Response& out) {
        write(node, {0, in.matches[1], field(in, "address", "\\S{1,255}"), {}, grace}, in, out);
    });
    server.Post("/leases/([1-9]\\d{0,18})", [&](const Request& in, Response& out) {
        write(node, {.lease = std::stoull(in.matches[1]), .grace = grace}, in, out);
    });
    server.Get("/services/([\\w.-]{1,99})", [&](auto& in, auto& out) { list(node, in, out); });
    server.set_exception_handler([](const Request&, Response& out, std::exception_ptr thrown) {
        try {
            std::rethrow_exception(thrown);
        } catch (const NodeError& error) {
            out.status = error.kind == NodeError::refused ? 400 : 503;
            if (error.reason() == NodeError::Reason::key_reused) out.status = 422;
            out.body = error.what() + std::string("\n");
        }
    });
    if (!server.bind_to_port(host, port)) {
        std::perror("cannot listen for clients");
        return 1;
    }
    const std::jthread serving([&] { server.listen_after_bind(); });
    while (!server.is_running()) std::this_thread::yield();  // Until then, stop() does nothing.
    const int status = node.wait();
    server.stop();
    return status;
}
