// Transports on real sockets: the kit's contracts, large messages, the way of acknowledgements, the
// start of TLS, and a transport that is put together with the node's other parts.
//
// Group: node
// Labels: slow
#include "little_raft/node/engine/admin_requests.hpp"
#include "little_raft/node/engine/backups.hpp"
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
    using Listener = node::Listener<node::Address>;
    using Dialer = node::detail::Dialer<node::Address>;

    asio::io_context io;
    TextTransport two{io, usual_options(2)};
    node::Endpoint<node::Address> one{io, usual_options(1)};
    node::Roster<node::Address> roster;
    std::vector<Index> on_accepted, on_dialled;  // The responses that replica 1 has received.
    Listener listener{
        one,
        roster,
        {[](auto&) {}, [this](auto&, std::string_view frame) { return note(frame, on_accepted); },
         [](ReplicaId) {}}};
    std::shared_ptr<Dialer> dialer;

    explicit OpenPair(const std::function<void(node::Introduction&)>& change_hello = [](auto&) {}) {
        node::Introduction hello = one.introduction;
        hello.takes_acknowledgements = true;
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
        node::Channel& channel = *listener.find({2})->channel;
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
    node::Writer(later).number(9).bytes("a field of the next version");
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

TEST_CASE("acknowledgements_reach_earlier_versions_in_the_usual_way") {
    OpenPair pair([](node::Introduction& hello) {
        hello.takes_acknowledgements = false;
        hello.abilities = UINT64_MAX;  // All of these bits belong to the program.
    });
    CHECK(pair.listener.find({2})->said->abilities == 0);
    pair.respond(acknowledgement(1));
    CHECK((pair.on_accepted == std::vector<Index>{{1}}));
}

TEST_CASE("a_dialer_takes_only_acknowledgements_of_a_process_that_was_let_in") {
    const TextTransport::Message wrong[] = {{{1}, {2}, {1}, Append{}},
                                            {{1}, {2}, {1}, AppendEntriesResponse{}},
                                            {{3}, {2}, {1}, acknowledgement(1)},
                                            {{1}, {3}, {1}, acknowledgement(1)}};
    for (const bool is_twin : {false, true})
        for (const auto& message : wrong) {
            OpenPair pair([&](node::Introduction& hello) { hello.process += is_twin; });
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

TEST_CASE("transport_starts_tls_if_both_can") {
    for (const bool second_can : {true, false}) {
        Pair pair([&](node::TransportOptions<>& options) {
            options.unencrypted = true;
            options.starts_tls = options.id.value == 1 || second_can;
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
}

TEST_CASE("channel_takes_no_plain_text_after_the_handshake") {
    using namespace std::string_literals;
    for (const std::string& behind : {"\0\0\0\1x"s, "\0\0\0\2x"s, "\0\0\0\12kv part \0x"s}) {
        asio::io_context io;
        asio::ssl::context unused(asio::ssl::context::tls);
        node::tcp::acceptor acceptor(io, {asio::ip::make_address(own_host()), 0});
        node::tcp::socket dialer(io);
        dialer.connect(acceptor.local_endpoint());
        dialer.send(asio::buffer("\0\0\0\5hello"s + behind));
        const auto channel = std::make_shared<node::Channel>(acceptor.accept(), unused, false);
        std::string frames;
        channel->start(
            false, 100,
            [&](std::string_view frame) {
                frames += frame;
                channel->authenticated("a key", 100, true);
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
    const node::Start named{"replica.invalid:1"};
    CHECK_THROWS_AS(node::transport_options({}, named), std::invalid_argument);
    CHECK_THROWS_AS(node::transport_options({.bind = "::"}, {"[::1]:1"}), std::invalid_argument);
    CHECK(node::transport_options({.secret = "sixteen bytes or more"}, named).tls());
    CHECK(node::transport_options({}, {"[::1]:1"}).bind == "::1");
}

TEST_CASE("parts_work_under_their_earlier_names") {
    Scratch scratch;
    asio::io_context io;
    const Member self{{1}, own_address(1)};
    const NodeOptions options{self.id, scratch.path, {self}, false, self.address};
    node::Machine::Storage storage(node::storage_options(options), [] {});
    node::NodeTransport transport(io, node::transport_options(options, storage.start()));
    node::Commands commands(1000, 1s);
    node::Machine machine({}, storage, commands);
    Replica replica(self.id, options.members, transport, machine, storage,
                    node::raft_options(options));

    node::Wishes wishes(transport, machine, replica.status(), 1s);
    wishes.add({node::Call::transfer, {}, self, never});
    CHECK(!wishes.advance({}));
    CHECK(!wishes.is_idle());
    CHECK(!wishes.best_heir({}));
    node::Handover handover(self.id, transport, replica.status(), 1s);
    CHECK(!handover.best_heir({}));
    node::MemberChanges changes(self.id, transport, machine, replica.status(), 1s);
    CHECK(!changes.advance({}));
    CHECK(node::Backups(machine, replica.status(), scratch.path).is_idle());

    bool is_read = false;
    machine.add_read(
        {node::Call::read, {}, {}, never, [&](auto* error, auto) { is_read = !error; }});
    CHECK(machine.has_reads());
    CHECK(machine.ask_for_reads());
    CHECK(machine.get_pending_reads().size() == 1);
    machine.apply_read({});
    CHECK(is_read);
    CHECK(machine.is_at_rest());
    CHECK(machine.refused_watches() == 0);
    CHECK((machine.save_phase() == node::detail::SavePhase::none));
}

TEST_CASE("wishes_reach_the_leader_through_the_transport") {
    Scratch scratch;
    asio::io_context io;
    node::NodeTransport own(io, usual_options(1)), leaders(io, usual_options(2));
    std::optional<node::Note> arrived;
    leaders.on_note = [&](ReplicaId, std::string_view note) {
        arrived = node::from_bytes<node::Note>(note);
    };
    for (node::NodeTransport* transport : {&own, &leaders}) {
        transport->listen();
        transport->set_members({{{1}, own_address(1)}, {{2}, own_address(2)}});
    }
    const Member self{{1}, own_address(1)};
    const NodeOptions options{self.id, scratch.path, {self}, false, self.address};
    node::Machine::Storage storage(node::storage_options(options), [] {});
    node::Commands commands(1000, 1s);
    node::Machine machine({}, storage, commands);
    Status status;
    status.id = self.id;
    status.leader = ReplicaId{2};

    node::Wishes wishes(own, machine, status, 1s);
    wishes.add({node::Call::transfer, {}, self, never});
    for (const Time end = Clock::now() + 60s; !arrived; io.run_for(2ms)) {
        REQUIRE((Clock::now() < end));
        wishes.advance(Clock::now());
        own.flush();
        leaders.flush();
    }
    CHECK(std::get<node::Wish>(*arrived).member.id == self.id);
}
