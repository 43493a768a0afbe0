// The connection that a replica dials: its handshake, when it is given up and dialled again, and
// what the operator is told.
#include "little_raft/node/transport/dialer.hpp"

#include "tests/node/fixtures/scripted_network.hpp"

namespace {

using namespace transport_tests;

using OwnDialer = Dialer<Address, ScriptedNetwork>;
constexpr long shortest_pause = OwnDialer::backoff_min / 1ms,
               longest_pause = OwnDialer::backoff_max / 1ms;

/// Replica 1 dials replica 2.
struct Dialling : OwnEndpoint {
    explicit Dialling(const std::function<void(TransportOptions<>&)>& change = {})
        : OwnEndpoint(change) {
        dialer->on_frame = [this](std::uint64_t process, std::string_view frame) {
            taken.push_back(std::to_string(process) + " " + std::string(frame));
            return frame != "bad";
        };
    }
    ~Dialling() {
        dialer->stop();
        script.run();
    }

    /// The latest connection. The first call dials.
    FarEnd& end() {
        if (script.lookups.empty()) dialer->dial();
        script.run();
        return script.ends.back();
    }
    AcceptedDial challenge(const Introduction& said = {}) {
        AcceptedDial dial{end()};
        dial.challenge(said);
        return dial;
    }
    FarEnd& welcome(const Introduction& said = {}) {
        challenge(said).welcome();
        REQUIRE(dialer->is_welcomed());
        return end();
    }
    /// Waits for the next dial, and returns the milliseconds until then.
    long await_dial() {
        const Time began = script.now;
        for (const std::size_t before = script.lookups.size(); script.lookups.size() == before;) {
            REQUIRE(script.expire_next_timer(began + 10s));
            script.run();
        }
        return (script.now - began) / 1ms;
    }
    long refuse_and_await_dial() {
        end().answer(refused_error());
        return await_dial();
    }

    int welcomes = 0;
    Texts taken;
    std::shared_ptr<OwnDialer> dialer = std::make_shared<OwnDialer>(
        endpoint, ReplicaId{2}, address_of(2), [this] { return endpoint.introduction; },
        [this] { welcomes += dialer->is_welcomed(); });
};

const std::string usual_protocol = TransportOptions<>{}.protocol;

}  // namespace

TEST_CASE("dialer_proves_who_it_is_with_its_own_secret_and_a_new_nonce") {
    Dialling one([](TransportOptions<>& options) {
        options.cluster = "ours";
        options.also_secret = "only for those that dial this replica";
    });
    one.endpoint.introduction.next_id = 9;
    AcceptedDial first = one.challenge();
    CHECK(first.end.dialled == "127.0.0.2:7000");
    CHECK(first.end.has_tls);
    CHECK(first.end.is_tls_client);
    CHECK(first.said.cluster == "ours");
    CHECK(first.said.from == 1);
    CHECK(first.said.to == 2);
    CHECK(first.said.address == "127.0.0.1:7000");
    CHECK(Introduction::parse_nonce(first.said.dialer_nonce).value().next_id == 9);
    CHECK(first.proof == first.said.proof(shared_secret, "dialer"));
    CHECK(!one.dialer->is_welcomed());
    first.welcome();
    CHECK(one.welcomes == 1);
    CHECK(one.endpoint.counters.connects == 1);

    first.end.hang_up();
    CHECK(!one.dialer->is_welcomed());
    one.await_dial();
    AcceptedDial second = one.challenge();
    CHECK(second.said.dialer_nonce != first.said.dialer_nonce);
    second.end.send(two_fields(first.said.proof(shared_secret, "acceptor"), {}));
    CHECK(second.end.is_closed);
    CHECK(one.welcomes == 1);
    CHECK(one.endpoint.counters.connects == 1);
    CHECK(one.log.count("it does not know the secret") == 1);
}

TEST_CASE("dialer_says_nothing_after_a_wrong_challenge") {
    const std::pair<std::string, const char*> challenges[] = {
        {two_fields("another protocol", "nonce"),
         "a different program is listening at that address"},
        {two_fields(usual_protocol, ""), "was closed"},
        {two_fields(usual_protocol, "nonce") + "x", "was closed"},
        {two_fields(usual_protocol, std::string(handshake_frame_max, 'n')), "was closed"},
        {two_fields(usual_protocol, std::string(32, 'n')), "does not introduce itself"}};
    for (const auto& [challenge, complaint] : challenges) {
        Dialling one;
        FarEnd& end = one.end();
        end.answer();
        end.send(challenge);
        CHECK(end.is_closed);
        CHECK(end.take().empty());
        CHECK(one.log.count(complaint) == 1);
        CHECK(one.log.lines.size() == 1);
        CHECK(one.await_dial() == shortest_pause);
    }
}

TEST_CASE("dialer_takes_only_a_complete_welcome_with_the_right_proof") {
    for (const std::string_view fault : {"more bytes", "its own proof", "second secret"}) {
        Dialling one([](TransportOptions<>& options) { options.also_secret = "second"; });
        AcceptedDial dial = one.challenge();
        const std::string proof =
            dial.said.proof(fault == "second secret" ? "second" : shared_secret,
                            fault == "its own proof" ? "dialer" : "acceptor");
        dial.end.send(two_fields(proof, {}) + (fault == "more bytes" ? "x" : ""));
        CHECK(dial.end.is_closed);
        CHECK(one.endpoint.counters.connects == 0);
    }
}

TEST_CASE("dialer_believes_in_its_removal_until_the_next_reply") {
    Dialling one;
    const std::pair<std::string, bool> replies[] = {{refusal_of_removed(2), false},
                                                    {refusal_of_removed(1), true},
                                                    {"line\nbreak", false},
                                                    {refusal_of_removed(1), true}};
    for (const auto& [refusal, says_removed] : replies) {
        one.challenge().refuse(refusal);
        CHECK(one.dialer->says_removed() == says_removed);
        one.await_dial();
        one.refuse_and_await_dial();
        CHECK(one.dialer->says_removed() == says_removed);
    }
    CHECK(one.log.count("it responded: line\\x0abreak") == 1);
    one.welcome();
    CHECK(!one.dialer->says_removed());
}

TEST_CASE("dialer_doubles_its_pause_until_it_is_welcomed") {
    Dialling one;
    for (long pause = shortest_pause; pause < 4 * longest_pause; pause *= 2)
        CHECK(one.refuse_and_await_dial() == std::min(pause, longest_pause));
    one.script.random_number = 0;
    CHECK(one.refuse_and_await_dial() == longest_pause / 2);
    one.script.random_number = 50;
    one.challenge().refuse("no");
    CHECK(one.await_dial() == longest_pause);
    one.welcome().hang_up();
    CHECK(one.await_dial() == shortest_pause);
    CHECK(one.refuse_and_await_dial() == 2 * shortest_pause);
}

TEST_CASE("dialer_logs_a_failure_once_until_it_is_welcomed") {
    Dialling one;
    for (int round = 1; round <= 2; ++round) {
        for (int i = 0; i < 3; ++i) one.refuse_and_await_dial();
        CHECK(one.log.count(refused_error().message()) == 1);
        for (int i = 0; i < 3; ++i) {
            one.challenge().refuse("not now");
            one.await_dial();
        }
        CHECK(one.log.count("not now") == round);
        CHECK(one.log.count("was closed") == round - 1);
        one.welcome().hang_up();
        CHECK(one.log.count("connected to replica 2 at 127.0.0.2:7000") == round);
        CHECK(one.log.count("was closed") == round);
        one.await_dial();
    }
    one.welcome().hang_up();
    CHECK(one.log.count("was closed") == 3);
    CHECK(one.log.count("not encrypted") == 0);
}

TEST_CASE("dialer_passes_each_refusal_to_whoever_asks_for_it") {
    Dialling one;
    Texts heard;
    one.dialer->on_complaint = [&](const std::string& text) { heard.push_back(text); };
    for (int i = 0; i < 2; ++i) {
        one.challenge().refuse("wait");
        one.await_dial();
    }
    CHECK(heard == Texts(2, "it responded: wait"));
    CHECK(one.log.lines.empty());
}

TEST_CASE("dialer_explains_a_failure_of_tls") {
    for (const std::string ca : {"", "ca.pem"}) {
        Dialling one([&](TransportOptions<>& options) { options.tls_ca = ca; });
        one.end().complaint = "TLS: bad";
        one.end().answer();
        one.end().hang_up();
        CHECK(one.log.count("TLS: bad") == 1);
        CHECK(one.log.count("same secret") == (ca.empty() ? 1 : 0));
        CHECK(one.await_dial() == shortest_pause);
    }
}

TEST_CASE("dialer_gives_up_a_handshake_that_takes_too_long") {
    for (const int steps : {0, 1, 2}) {
        Dialling one([](TransportOptions<>& options) { options.handshake_timeout = 5s; });
        FarEnd& end = one.end();
        one.script.pass(4999ms);
        if (steps == 1) end.answer();
        if (steps == 2) one.challenge();
        CHECK(!end.is_closed);
        one.script.pass(1ms);
        CHECK(end.is_closed);
        CHECK(one.log.count(steps == 0 ? "connecting timed out after 5000 ms"
                                       : "handshake timed out after 5000 ms") == 1);
        CHECK(one.await_dial() == shortest_pause);
        one.welcome().hang_up();
        CHECK(one.log.count("timed out") == 1);
    }
}

TEST_CASE("dialer_ignores_a_timeout_that_has_just_been_overtaken") {
    Dialling one;
    one.script.found_by_lookup = Texts{"first", "second"};
    one.script.complete(one.end().on_connected, refused_error());
    REQUIRE(one.script.expire_next_timer());
    AcceptedDial dial = one.challenge();
    CHECK(dial.end.dialled == "second");
    REQUIRE(one.script.expire_next_timer());
    dial.welcome();
    CHECK(one.dialer->is_welcomed());
    CHECK(!dial.end.is_closed);
}

TEST_CASE("dialer_tries_each_address_of_a_name_before_it_pauses") {
    Dialling one;
    one.script.found_by_lookup = Texts{"refuses", "silent", "wrong", "right", "spare"};
    one.end().answer(refused_error());
    CHECK(one.end().dialled == "silent");
    one.script.pass(handshake_timeout);
    CHECK(one.end().dialled == "wrong");
    CHECK(one.log.lines.empty());
    one.challenge().refuse("this address belongs to another replica");
    CHECK(one.welcome().dialled == "right");
    CHECK(one.script.lookups.size() == 1);

    one.end().hang_up();
    CHECK(one.log.count("was closed") == 1);
    one.script.found_by_lookup = Texts{"moved"};
    CHECK(one.await_dial() == shortest_pause);
    CHECK(one.end().dialled == "moved");
}

TEST_CASE("dialer_asks_again_for_a_name_that_is_unknown") {
    Dialling one([](TransportOptions<>& options) {
        options.redirect = [](const std::string& address) { return Address{"for " + address, 9}; };
    });
    one.script.found_by_lookup = Texts{};
    one.dialer->dial();
    one.script.run();
    CHECK(one.await_dial() == shortest_pause);
    CHECK(one.script.lookups == Texts(2, "for 127.0.0.2:7000:9"));
    CHECK(one.log.count(make_error_code(std::errc::host_unreachable).message()) == 1);
    CHECK(one.script.ends.empty());
}

TEST_CASE("dialer_hurries_unless_the_other_side_has_spoken") {
    Dialling one;
    one.dialer->dial();
    one.dialer->dial_at_once();  // The lookup is under way.
    for (int i = 0; i < 5; ++i) one.refuse_and_await_dial();
    CHECK(one.script.ends.size() == 6);

    one.challenge().refuse("not now");
    one.dialer->dial_at_once();  // It pauses.
    one.script.pass(0s);
    CHECK(one.script.ends.size() == 7);
    for (const bool is_connected : {false, true}) {
        FarEnd& silent = one.end();
        if (is_connected) silent.answer();
        one.dialer->dial_at_once();
        CHECK(silent.is_closed);
        one.script.pass(0s);
    }
    CHECK(one.script.ends.size() == 9);
    CHECK(one.refuse_and_await_dial() == shortest_pause);

    AcceptedDial dial = one.challenge();
    one.dialer->dial_at_once();
    dial.welcome();
    one.dialer->dial_at_once();
    one.script.pass(3s);
    CHECK(one.dialer->is_welcomed());
    CHECK(one.script.ends.size() == 10);
}

TEST_CASE("dialer_gives_up_after_ten_pings_without_an_answer") {
    Dialling one;
    one.script.pass(300ms);
    FarEnd& end = one.welcome();
    CHECK(end.take() == Texts{"ping"});
    end.send("pong");
    one.script.pass(700ms);  // Pings leave at whole seconds.
    for (int i = 0; i < 5; ++i) {
        one.script.now += 1min;  // A pause of the process counts as one ping.
        one.script.pass(0s);
    }
    one.script.pass(4999ms);
    CHECK(!end.is_closed);
    CHECK(end.take().size() >= 5);
    one.script.pass(1ms);
    CHECK(end.is_closed);
    CHECK(one.log.count("no data is getting through") == 1);
    CHECK(one.await_dial() == shortest_pause);

    FarEnd& next = one.welcome();
    for (int i = 0; i < 30; ++i) {
        one.script.pass(1s);
        next.send("pong");
    }
    CHECK(!next.is_closed);
}

TEST_CASE("dialer_dials_again_if_the_connection_ends_as_a_ping_is_due") {
    Dialling one;
    FarEnd& end = one.welcome();
    REQUIRE(one.script.expire_next_timer());
    end.send("bad");
    CHECK(one.await_dial() == shortest_pause);
}

TEST_CASE("dialer_tells_each_change_of_its_introduction_once") {
    Dialling one;
    Introduction& own = one.endpoint.introduction;
    const auto told = [&] {
        one.dialer->tell();
        one.dialer->channel().flush();
        Texts found = one.end().take();
        std::erase(found, "ping");
        return found;
    };
    AcceptedDial dial = one.challenge();
    own.next_id = 7;
    CHECK(told().empty());
    dial.welcome();
    one.dialer->channel().flush();
    CHECK(dial.end.take() == Texts{"ping", own.text()});
    CHECK(told().empty());
    own.next_id = 8;
    CHECK(told() == Texts{own.text()});
    CHECK(told().empty());

    dial.end.hang_up();
    one.await_dial();
    own.next_id = 9;
    one.welcome();
    CHECK(told().empty());  // The hello has said it.
}

TEST_CASE("dialer_passes_frames_on_with_the_process_of_the_challenge") {
    Dialling one;
    FarEnd& end = one.welcome(Introduction{.process = 77});
    const std::string large(2 * handshake_frame_max, 'x');
    end.send(large);
    CHECK(!end.is_closed);
    end.send("bad");
    CHECK(end.is_closed);
    CHECK(one.taken == Texts{"77 " + large, "77 bad"});

    one.await_dial();
    one.dialer->on_frame = nullptr;
    one.welcome().send("nobody wants it");
    CHECK(!one.dialer->is_welcomed());
}

TEST_CASE("dialer_backs_off_when_it_hears_of_a_twin") {
    Dialling one;
    for (const std::string where : {"here\n", "here\n", "there"}) {
        one.welcome().send(std::string(twin_magic) + where);
        CHECK(one.await_dial() == longest_pause);
    }
    CHECK(one.log.count("replica 2 reports that here\\x0a. Stop") == 1);
    CHECK(one.log.count("replica 2 reports that there") == 1);
    CHECK(one.taken.empty());

    one.challenge().end.send(std::string(twin_magic) + "it has proved nothing");
    CHECK(one.log.count("proved nothing") == 0);
}

TEST_CASE("dialer_starts_tls_after_a_plaintext_handshake") {
    Dialling one([](TransportOptions<>& options) { options.plaintext_handshake = true; });
    AcceptedDial dial = one.challenge({.starts_tls = true});
    CHECK(!dial.end.has_tls);
    CHECK(Introduction::parse_nonce(dial.said.dialer_nonce).value().starts_tls);
    dial.end.delays_start = true;
    dial.welcome();
    CHECK(dial.end.tls_key == dial.said.proof(shared_secret, "key"));
    CHECK(dial.end.take().empty());
    dial.end.finish(dial.end.on_started);
    CHECK(dial.end.take() == Texts{"ping"});
}

TEST_CASE("dialer_refuses_an_old_replica_and_says_what_to_do") {
    const std::string advice =
        ", but version 3 is required. Upgrade it, or restart it without --cluster-version-max";
    const std::pair<std::optional<Introduction>, std::string> cases[] = {
        {std::nullopt, "only up to 1" + advice},
        {Introduction{.version_max = 2, .starts_tls = true}, "only up to 2" + advice},
        {Introduction{.version_max = 3}, "does not start TLS"}};
    for (const auto& [said, complaint] : cases) {
        Dialling one([](TransportOptions<>& options) { options.plaintext_handshake = true; });
        one.endpoint.introduction.version_min = 3;
        FarEnd& end = one.end();
        end.answer();
        end.send(two_fields(usual_protocol, nonce_with(said)));
        CHECK(end.is_closed);
        CHECK(end.take().empty());
        CHECK(one.log.count(complaint) == 1);
    }
}

TEST_CASE("dialer_leaves_nothing_behind_when_it_stops") {
    for (const std::string_view stage :
         {"looks up", "connects", "has connected", "greets", "is welcomed", "pauses"}) {
        INFO(stage);
        Dialling one;
        one.dialer->dial();
        if (stage == "connects") one.end();
        if (stage == "has connected") one.script.complete(one.end().on_connected);
        if (stage == "greets") one.challenge();
        if (stage == "is welcomed") one.welcome();
        if (stage == "pauses") one.end().answer(refused_error());
        const std::size_t connections = one.script.ends.size();
        one.log.lines.clear();
        one.dialer->stop();
        one.script.run();
        CHECK(one.dialer.use_count() == 1);
        one.script.pass(10s);
        CHECK(one.script.lookups.size() == 1);
        CHECK(one.script.ends.size() == connections);
        for (const FarEnd& end : one.script.ends) CHECK(end.is_closed);
        CHECK(one.log.lines.empty());
    }
}
