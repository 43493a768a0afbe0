// Transports on real sockets: the kit's contracts, large messages, the way of acknowledgements, and
// the start of TLS.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/engine/setup.hpp"
#include "little_raft/node/transport/transport.hpp"
#include "little_raft/node/util/deadline.hpp"
#include "tests/node/fixtures/scratch.hpp"
#include "tests/node/fixtures/subject.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;
using Test = TextTest<Membership>;
using TextTransport = node::Transport<Put, std::string>;
using Append = AppendEntries<Put, Membership>;

node::TransportOptions<> usual_options(std::uint64_t id) {
    node::TransportOptions<> options{.id = {id},
                                     .address = node::Address::parse(own_address(id)).value(),
                                     .bind = own_host(),
                                     .secret = "a secret of the tests",
                                     .queue_max = 8 << 20,
                                     .on_event = {}};
    options.handshake_timeout = 1h;  // So a stall breaks no new connection.
    return options;
}

struct Pair {
    asio::io_context io;
    std::function<void(node::TransportOptions<>&)> change;
    TextTransport one{io, options(1)}, two{io, options(2)};

    node::TransportOptions<> options(std::uint64_t id) const {
        node::TransportOptions<> usual = usual_options(id);
        if (change) change(usual);
        return usual;
    }

    explicit Pair(decltype(change) its_change = {}) : change(std::move(its_change)) {
        for (TextTransport* transport : {&one, &two}) {
            transport->listen();
            transport->set_members({{{1}, own_address(1)}, {{2}, own_address(2)}});
        }
        run_until([&] { return one.is_connected({2}) && two.is_connected({1}); });
    }

    void turn() {
        one.flush();
        two.flush();
        io.run_for(2ms);
    }
    void run_until(const std::function<bool()>& holds) {
        for (Time end = Clock::now() + 60s; !holds(); turn()) REQUIRE((Clock::now() < end));
    }
};

/// Replica 2 is a transport. Replica 1 has only a listener and a dialer, so that the test sees and
/// chooses the connection of each frame.
struct OpenPair {
    using Listener = node::detail::Listener<node::Address>;
    using Dialer = node::detail::Dialer<node::Address>;

    asio::io_context io;
    TextTransport two{io, usual_options(2)};
    node::detail::Endpoint<node::Address> one{io, usual_options(1)};
    node::detail::Roster<node::Address> roster;
    std::vector<Index> on_accepted, on_dialled;  // The responses that replica 1 has received.
    Listener listener{
        one,
        roster,
        {[](auto&) {}, [this](auto&, std::string_view frame) { return note(frame, on_accepted); },
         [](ReplicaId) {}}};
    std::shared_ptr<Dialer> dialer;

    explicit OpenPair(const std::function<void(node::detail::Introduction&)>& change_hello =
                          [](auto&) {}) {
        node::detail::Introduction hello = one.introduction;
        change_hello(hello);
        listener.listen();
        two.listen();
        two.set_members({{{1}, own_address(1)}, {{2}, own_address(2)}});
        dialer = std::make_shared<Dialer>(
            one, ReplicaId{2}, two.address(), [hello] { return hello; }, [] {});
        dialer->on_frame = [this](auto, std::string_view frame) { return note(frame, on_dialled); };
        dialer->dial();
        run_until([&] { return two.is_connected({1}) && dialer->is_welcomed(); });
        two.flush();
    }
    ~OpenPair() {
        dialer->stop();
        listener.stop();
    }

    static bool note(std::string_view frame, std::vector<Index>& into) {
        if (const auto message = Test::decode(std::string(frame)))
            into.push_back(std::get<AppendEntriesResponse>(message->body).match_index);
        return true;
    }
    void run_until(const std::function<bool()>& holds) {
        for (Time end = Clock::now() + 60s; !holds(); io.run_for(2ms))
            REQUIRE((Clock::now() < end));
    }
    /// Replica 2 sends it.
    void respond(const AppendEntriesResponse& response) {
        const std::size_t before = on_accepted.size() + on_dialled.size();
        two.send_message({1}, {{2}, {1}, {1}, response});
        two.flush();
        run_until([&] { return on_accepted.size() + on_dialled.size() > before; });
    }
    /// Replica 1 sends it on the connection that replica 2 has dialled.
    void send_back(const TextTransport::Message& message) {
        node::detail::Channel& channel = *listener.find({2})->channel;
        channel.send([&](std::string& out) { out += Test::encode(message); });
        channel.flush();
    }
};

AppendEntriesResponse acknowledgement(std::uint64_t index) { return {true, {index}, {}}; }

}  // namespace

TEST_CASE("wire_contract") {
    for (const auto& check :
         {testing::check_serialization<Test>(), testing::check_serialization<TextTest<Noop>>()})
        CHECK_MESSAGE(check.passed, check.text);
    const std::string now = Test::encode({{1}, {2}, {3}, TimeoutNow{}});
    std::string later = now;
    node::detail::Writer(later).number(9).bytes("a field of the next version");
    CHECK(Test::encode(Test::decode(later).value()) == now);
    later.pop_back();
    CHECK(!Test::decode(later));
}

TEST_CASE("transport_contract") {
    Pair pair;
    auto check =
        testing::check_cluster<Test>(std::vector{&pair.one, &pair.two}, [&] { pair.turn(); });
    CHECK_MESSAGE(check.passed, check.text);
}

TEST_CASE("transport_large") {
    const Append large{{}, {}, {{{1}, Put{1, std::string(5 << 20, 'x')}}}};
    std::vector<std::size_t> entries;
    // If the reader stalls for three seconds, the kernel ends the connection, and messages are
    // lost.
    for (int attempt = 0; attempt < 5 && entries.size() < 4; ++attempt) {
        entries.clear();
        Pair pair;
        for (int i = 0; i < 5; ++i) pair.one.send_message({2}, {{1}, {2}, {1}, large});
        CHECK(pair.one.counters().dropped == 3);
        pair.run_until([&] {
            for (const auto& message : pair.two.receive_messages())
                entries.push_back(std::get<Append>(message.body).entries.size());
            return entries.size() == 4 || pair.one.counters().connects > 1;
        });
    }
    // Heartbeats do not wait for them.
    CHECK((entries == std::vector<std::size_t>{0, 0, 1, 1}));
}

TEST_CASE("transport_keeps_notes_in_order_and_responses_ahead") {
    Pair pair;
    std::string arrived;
    pair.two.on_note = [&](ReplicaId, std::string_view note) {
        if (!pair.two.receive_messages().empty()) arrived += '!';
        arrived += note.front();
    };
    char letter = 'a';
    for (std::size_t size : {200'000U, 200'000U, 1U, 600'000U, 1U})
        pair.one.send_note({2}, std::string(size, letter++));
    pair.one.send_message({2}, {{1}, {2}, {1}, AppendEntriesResponse{}});
    pair.run_until([&] { return arrived.ends_with('e'); });
    CHECK(arrived == "a!bcde");
}

TEST_CASE("acknowledgements_return_on_the_connection_of_the_entries") {
    OpenPair pair;
    pair.respond(acknowledgement(1));
    pair.respond({false, {2}, {}});
    pair.two.send_note({1}, "it is about to leave, so the acknowledgement joins it");
    pair.respond(acknowledgement(3));
    CHECK((pair.on_dialled == std::vector<Index>{{1}}));
    CHECK((pair.on_accepted == std::vector<Index>{{2}, {3}}));
}

TEST_CASE("a_dialer_takes_only_acknowledgements_of_a_process_that_was_let_in") {
    const TextTransport::Message wrong[] = {{{1}, {2}, {1}, Append{}},
                                            {{1}, {2}, {1}, AppendEntriesResponse{}},
                                            {{3}, {2}, {1}, acknowledgement(1)},
                                            {{1}, {3}, {1}, acknowledgement(1)}};
    for (const bool is_twin : {false, true})
        for (const auto& message : wrong) {
            OpenPair pair([&](node::detail::Introduction& hello) { hello.process += is_twin; });
            pair.send_back({{1}, {2}, {1}, acknowledgement(1)});
            pair.send_back(message);
            pair.run_until([&] { return pair.two.counters().malformed == 1; });
            CHECK(pair.two.receive_messages().size() == (is_twin ? 0 : 1));
        }
}

TEST_CASE("an_acknowledgement_that_waits_holds_up_no_pong") {
    OpenPair pair;
    // Nobody flushes it, so it can leave only with the pong that answers a ping.
    pair.two.send_message({1}, {{2}, {1}, {1}, acknowledgement(1)});
    pair.run_until([&] { return !pair.on_dialled.empty(); });
    CHECK(pair.one.counters.connects == 1);
}

TEST_CASE("a_deadline_is_never_early") {
    using node::detail::deadline_after;
    for (const Duration timeout : {Duration{}, Duration(1s), Duration(10s)}) {
        const Duration late_max = timeout < 5s ? 0ms : 60ms;
        bool is_in_time = false;
        // A virtual machine can stall the coarse clock, so one attempt might fail.
        for (int attempt = 0; attempt < 100 && !is_in_time; ++attempt) {
            std::this_thread::sleep_for(1ms);
            const Time before = Clock::now(), deadline = deadline_after(timeout);
            CHECK((deadline <= Clock::now() + timeout + late_max));
            is_in_time = deadline >= before + timeout;
        }
        CHECK(is_in_time);
    }
    CHECK((deadline_after(Duration::max()) == never));
}

TEST_CASE("transport_starts_tls_after_a_plaintext_handshake") {
    Pair pair([&](node::TransportOptions<>& options) {
        options.plaintext_handshake = true;
        options.also_secret = "the other secret of the tests";
        if (options.id.value == 1) std::swap(options.secret, options.also_secret);
    });
    const std::string note(600'000, 'x');
    int arrived = 0;
    pair.one.on_note =
        pair.two.on_note = [&](ReplicaId, std::string_view bytes) { arrived += bytes == note; };
    pair.one.send_note({2}, note);
    pair.two.send_note({1}, note);
    pair.run_until([&] { return arrived == 2; });
    CHECK(pair.one.counters().connects + pair.two.counters().connects == 2);
}

TEST_CASE("channel_takes_no_plain_text_after_the_handshake") {
    using namespace std::string_literals;
    for (const std::string& behind : {"\0\0\0\1x"s, "\0\0\0\2x"s, "\0\0\0\12kv part \0x"s}) {
        asio::io_context io;
        asio::ssl::context unused(asio::ssl::context::tls);
        asio::ip::tcp::acceptor acceptor(io, {asio::ip::make_address(own_host()), 0});
        asio::ip::tcp::socket dialer(io);
        dialer.connect(acceptor.local_endpoint());
        dialer.send(asio::buffer("\0\0\0\5hello"s + behind));
        const auto channel =
            std::make_shared<node::detail::Channel>(acceptor.accept(), unused, false);
        std::string frames;
        channel->start(
            false, 100,
            [&](std::string_view frame) {
                frames += frame;
                channel->authenticated("a key", 100);
                return true;
            },
            [](std::string_view) {});
        io.run_for(60s);
        CHECK(frames == "hello");
        CHECK_FALSE(channel->is_open());
    }
}

TEST_CASE("secret_beyond_loopback") {
    // This only derives options, and opens no socket.
    const node::detail::Start named{"replica.invalid:1"};
    CHECK_THROWS_AS(node::detail::transport_options({}, named), std::invalid_argument);
    CHECK_THROWS_AS(node::detail::transport_options({.bind = "::"}, {"[::1]:1"}),
                    std::invalid_argument);
    CHECK(node::detail::transport_options({.secret = "sixteen bytes or more"}, named)
              .begins_with_tls());
    CHECK(node::detail::transport_options({}, {"[::1]:1"}).bind == "::1");
}
