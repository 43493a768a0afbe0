// The connections of operators: their requests, responses, timeouts and number. Clients connect to
// the socket in a scratch directory. For a single port, the test owns the time.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/operations/operator_ports.hpp"

#include <cstring>
#include <deque>

#include "tests/node/fixtures/scratch.hpp"
#include "tests/node/fixtures/shortage.hpp"
#include "tests/node/fixtures/waiting.hpp"
#include "tests/support/partial_calls.hpp"

namespace {

using namespace thread_tests;
using namespace std::string_literals;
using node::detail::AdminSocketFile;
using node::detail::Descriptor;
using Requests = std::vector<std::string>;

struct Client {
    explicit Client(const Scratch& scratch)
        : socket(AdminSocketFile(scratch.path).connect({60, 0})) {}

    void send(const std::string& bytes) const {
        REQUIRE(::send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) ==
                static_cast<ssize_t>(bytes.size()));
    }
    /// Takes what has arrived. False: the port has hung up.
    bool is_connected() {
        for (char bytes[4096];;) {
            const ssize_t count = ::recv(socket.get(), bytes, sizeof(bytes), MSG_DONTWAIT);
            if (count <= 0) return count < 0 && errno == EAGAIN;
            received.append(bytes, static_cast<std::size_t>(count));
        }
    }

    Descriptor socket;
    std::string received;
};

/// Its requests end with two semicolons.
struct Port {
    void take_round(Duration later = {}) {
        now += later;
        port.receive(now);
        port.respond(now);
    }

    Scratch scratch;
    Time now = Time(1h);
    Requests requests;
    std::string next_part;  ///< Of the response.
    bool is_last_part = false;
    node::detail::RequestPort port{AdminSocketFile(scratch.path).listen(), ";;",
                                   [this](std::string_view request) {
                                       requests.emplace_back(request);
                                       return [this](std::string& response) {
                                           response += next_part;
                                           return is_last_part;
                                       };
                                   }};
};

}  // namespace

TEST_CASE("request_port_passes_a_request_on_once_and_only_when_it_is_whole") {
    Port port;
    Client client(port.scratch);
    for (const char* part : {"one", ";", ";"}) {
        port.take_round();
        CHECK(port.requests.empty());
        client.send(part);
    }
    port.take_round();
    client.send("two;;");
    port.take_round();
    CHECK(port.requests == Requests{"one;;"});
    CHECK(!port.port.is_idle());
}

TEST_CASE("request_port_cuts_a_request_off_at_its_limit") {
    Port port;
    Client client(port.scratch);
    client.send(std::string(16383, 'x'));
    port.take_round();
    CHECK(port.requests.empty());
    client.send("yz;;");
    port.take_round();
    CHECK((port.requests == Requests{std::string(16383, 'x') + "y"}));
}

TEST_CASE("request_port_gives_a_request_five_seconds_in_all") {
    Port port;
    Client client(port.scratch);
    port.take_round();
    client.send("slow");
    port.take_round(5s);
    CHECK(client.is_connected());
    port.take_round(1ms);
    CHECK(!client.is_connected());
    CHECK(port.requests.empty());
    CHECK(port.port.is_idle());
}

TEST_CASE("request_port_waits_for_a_response_as_long_as_it_takes") {
    Port port;
    Client client(port.scratch);
    client.send("request;;");
    for (const char* part : {"", "", "a", "", "b"}) {
        port.next_part = part;
        port.take_round(1min);
        CHECK(client.is_connected());
    }
    CHECK(client.received == "ab");
    port.next_part = "c";
    port.is_last_part = true;
    port.take_round(1min);
    CHECK(!client.is_connected());
    CHECK(client.received == "abc");
    CHECK(port.port.is_idle());
}

TEST_CASE("request_port_sends_a_large_response_whole_to_a_client_that_reads") {
    Port port;
    for (int i = 0; port.next_part.size() < 2'000'000; ++i)
        port.next_part += std::to_string(i) + std::string(100, ' ');
    port.is_last_part = true;
    Client client(port.scratch);
    client.send("request;;");
    for (int round = 0; round < 3; ++round) port.take_round();
    SUBCASE("it reads") {
        for (int round = 0; round < 1000 && client.is_connected(); ++round) port.take_round();
        CHECK((client.received == port.next_part));
    }
    SUBCASE("it does not read for five seconds") {
        port.take_round(5s);
        CHECK(!port.port.is_idle());
        port.take_round(1ms);
    }
    CHECK(port.port.is_idle());
}

TEST_CASE("request_port_forgets_a_client_that_has_gone") {
    Port port;
    port.next_part = ".";
    for (const char* bytes : {"half", "whole;;"}) {
        {
            Client client(port.scratch);
            client.send(bytes);
            port.take_round();
            CHECK(client.is_connected());
            CHECK(!port.port.is_idle());
        }
        port.take_round();
        CHECK(port.port.is_idle());
    }
    CHECK(port.requests == Requests{"whole;;"});
}

TEST_CASE("request_port_displaces_the_connection_that_is_closest_to_its_timeout") {
    Port port;
    std::deque<Client> clients;
    const auto connect = [&] {
        clients.emplace_back(port.scratch);
        port.take_round(1ms);
    };
    connect();
    clients[0].send("a command that takes long;;");
    while (clients.size() < 64) connect();
    for (Client& client : clients) CHECK(client.is_connected());
    connect();
    for (std::size_t i = 0; i < clients.size(); ++i) CHECK(clients[i].is_connected() == (i != 1));
}

TEST_CASE("request_port_keeps_the_oldest_command_in_a_crowd_of_commands") {
    Port port;
    std::deque<Client> clients;
    while (clients.size() < 100) {
        clients.emplace_back(port.scratch).send("a command that takes long;;");
        port.take_round(1ms);
    }
    CHECK(clients.front().is_connected());
    CHECK(clients.back().is_connected());
}

TEST_CASE("request_port_accepts_a_quarter_of_its_connections_in_a_round") {
    Port port;
    std::deque<Client> clients;
    while (clients.size() < 17) clients.emplace_back(port.scratch).send(";;");
    port.take_round();
    CHECK(port.requests.size() == 16);
    port.take_round();
    CHECK(port.requests.size() == 17);
}

TEST_CASE("admin_socket_is_private_in_a_directory_of_any_length") {
    namespace fs = std::filesystem;
    const Scratch scratch;
    for (std::size_t length = 105; length <= 110; ++length) {
        CAPTURE(length);
        std::string directory = scratch.path + "/";
        directory.resize(length - std::strlen("/admin.sock"), 'd');
        fs::create_directory(directory);
        const AdminSocketFile file(directory);
        const Descriptor listener = file.listen();
        const fs::file_status status = fs::status(directory + "/admin.sock");
        CHECK((status.type() == fs::file_type::socket));
        CHECK((status.permissions() == (fs::perms::owner_read | fs::perms::owner_write)));
        CHECK(::fcntl(listener.get(), F_GETFD) == FD_CLOEXEC);
        CHECK(::fcntl(file.connect({60, 0}).get(), F_GETFD) == FD_CLOEXEC);
        file.remove();
        CHECK(fs::is_empty(directory));
    }
}

TEST_CASE("operator_ports_answer_at_their_end_what_has_ended_and_nothing_else") {
    const Scratch scratch;
    node::detail::Monitor monitor("cluster");
    monitor.start({}, {[](node::detail::Report&) {}, [] {}}, [&] { monitor.publish({}); });
    std::promise<node::detail::Outcome> outcomes[2];
    std::atomic<int> begun = 0;
    const auto begin = [&](const node::detail::AdminCommand& command) {
        auto outcome = outcomes[command.member.id.value - 1].get_future().share();
        ++begun;
        return outcome;
    };
    std::optional<node::detail::OperatorPorts> ports;
    ports.emplace(monitor, node::detail::OperatorPortOptions{scratch.path, begin, {}, {}},
                  node::detail::Logger{});
    Client ended(scratch);
    ended.send("text\0remove\0"s + "1\0\0"s);
    Client open(scratch);
    open.send("text\0remove\0"s + "2\0\0"s);
    REQUIRE(eventually([&] { return begun == 2; }));
    outcomes[0].set_value({node::detail::Outcome::try_again, "it stops"});
    ports.reset();
    CHECK(!ended.is_connected());
    CHECK(ended.received.ends_with("pit stops\nx3\n"));
    CHECK(!open.is_connected());
    CHECK(open.received.find("\nx") == std::string::npos);
    CHECK(!open.received.starts_with("x"));
    CHECK(std::filesystem::is_empty(scratch.path));
}

TEST_CASE("operator_ports_make_a_new_report_for_a_later_request") {
    const Scratch scratch;
    node::detail::Monitor monitor("cluster");
    std::uint64_t reports = 0;
    monitor.start({},
                  {[&](node::detail::Report& report) { report.raft.term = {++reports}; }, [] {}},
                  [&] { monitor.publish({}); });
    const node::detail::OperatorPorts ports(monitor, {scratch.path, {}, {}, {}}, {});
    for (const char* term : {R"("term":1,)", R"("term":2,)"}) {
        Client client(scratch);
        client.send("json\0status\0\0"s);
        REQUIRE(eventually([&] { return !client.is_connected(); }));
        CHECK(client.received.find(term) != std::string::npos);
    }
}

TEST_CASE("operator_ports_need_their_thread_only_for_http") {
    using node::detail::OperatorPorts;
    const Scratch scratch;
    node::detail::Monitor monitor("cluster");
    std::string logged;
    const node::detail::Logger log{[&](const node::Event& event) { logged += event.text; }};
    const NoThreads shortage;
    const OperatorPorts without_http(monitor, {scratch.path, {}, {}, {}}, log);
    CHECK(logged.starts_with("--admin will not work, because its thread"));
    CHECK_THROWS_AS(Client{scratch}, std::system_error);  // It does not wait for an answer.
    const auto http = node::Address::parse(own_address(1));
    CHECK_THROWS_AS(OperatorPorts(monitor, {"", {}, http, {}}, log), std::system_error);
}

TEST_CASE("http_port_takes_no_host_name") {
    CHECK_THROWS_WITH(node::detail::listen_for_http(node::Address::parse("localhost:1").value()),
                      doctest::Contains("cannot listen on localhost:1"));
}

TEST_CASE("request_port_goes_on_after_short_and_interrupted_calls") {
    for (const int error : {EINTR, EAGAIN}) {
        Port port;
        port.next_part = "the whole response";
        port.is_last_part = true;
        Client client(port.scratch);
        client.send("request;;");
        {
            const PartialCalls calls({2, error, error});
            for (int round = 0; round < 50; ++round) port.take_round();
            CHECK(calls.has_cut());
        }
        CHECK(port.requests == Requests{"request;;"});
        CHECK(!client.is_connected());
        CHECK(client.received == "the whole response");
    }
}
