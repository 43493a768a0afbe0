// The connections that other replicas dial: who is let in, what a refusal counts as, and how they
// end.
#include "little_raft/node/transport/listener.hpp"

#include "little_raft/node/codec/messages.hpp"
#include "tests/node/fixtures/scripted_network.hpp"

namespace {

using namespace transport_tests;

using JoinHandler = std::function<std::string(ReplicaId, const Address&)>;

/// Replica 1 listens. Replicas 1 to 3 are members, and replica 4 was removed.
struct Listening : OwnEndpoint {
    explicit Listening(const std::function<void(TransportOptions<>&)>& change = {},
                       JoinHandler its_join_handler = {})
        : OwnEndpoint(change), join_handler(std::move(its_join_handler)) {
        roster.enter({three_voters});
        roster.settle({three_voters, {voter(4)}});
        roster.settle({three_voters});
        listener.listen();
    }
    ~Listening() {
        listener.stop();
        script.run();
    }

    FarEnd& admit(std::uint64_t id, const Introduction& said = {}) {
        IncomingDial dial(id, said);
        REQUIRE(dial.greet() == "welcome");
        return dial.end;
    }
    /// Names a counter once for each refusal that it has counted since the last call.
    std::string take_refusals() {
        const TransportCounters counted = std::exchange(endpoint.counters, {});
        std::string names;
        for (const auto& [name, count] : {std::pair("cluster", counted.refused_cluster),
                                          {"tls", counted.refused_tls},
                                          {"secret", counted.refused_secret},
                                          {"unknown", counted.refused_unknown},
                                          {"garbage", counted.refused_garbage}})
            for (std::uint64_t i = 0; i < count; ++i) names += name;
        return names;
    }
    void note(ReplicaId id, std::string_view what) {
        calls.push_back(std::to_string(id.value) + " " + std::string(what));
    }

    const JoinHandler join_handler;
    Roster<Address> roster;
    Texts calls;  // Of the hooks.
    int other_clusters = 0;
    Listener<Address, ScriptedNetwork> listener{
        endpoint,
        roster,
        {[this](auto& session) { note(*session.from, "admitted"); },
         [this](auto& session, std::string_view frame) {
             note(*session.from, frame);
             return frame != "bad";
         },
         [this](ReplicaId id) { note(id, listener.find(id) ? "still there" : "gone"); },
         join_handler, [this](const Introduction&) { ++other_clusters; }}};
};

}  // namespace

TEST_CASE("listener_beyond_loopback_needs_authentication_or_an_opt_out") {
    const auto listen = [](const char* bind, const char* ca, bool allows) {
        const Listening one([&](TransportOptions<>& options) {
            options.bind = bind;
            options.secret.clear();
            options.tls_ca = ca;
            options.allow_unauthenticated = allows;
        });
    };
    for (const char* bind : {"127.0.0.2", "::1"}) CHECK_NOTHROW(listen(bind, "", false));
    for (const char* bind : {"", "0.0.0.0", "::", "192.0.2.1"}) {
        CHECK_THROWS_WITH(listen(bind, "", false), doctest::Contains("allow_unauthenticated"));
        CHECK_NOTHROW(listen(bind, "ca", false));
        CHECK_NOTHROW(listen(bind, "", true));
    }
}

TEST_CASE("listener_binds_to_the_port_of_its_address_unless_it_has_another") {
    CHECK(Listening().script.listens_at == "127.0.0.1:7000");
    const Listening behind_proxy([](TransportOptions<>& options) {
        options.bind = "interface";
        options.bind_port = 1;
    });
    CHECK(behind_proxy.script.listens_at == "interface:1");
}

TEST_CASE("listener_knows_a_dialer_from_its_proof_until_its_end") {
    Listening one;
    one.endpoint.introduction.next_id = 8;
    IncomingDial dial(2, Introduction{.next_id = 9});
    CHECK(dial.end.has_tls);
    CHECK(!dial.end.is_tls_client);
    CHECK(Introduction::parse_nonce(dial.said.acceptor_nonce).value().next_id == 8);
    CHECK(!one.listener.find({2}));
    dial.said.address = "elsewhere:5";
    CHECK(dial.greet() == "welcome");
    REQUIRE(one.listener.find({2}));
    CHECK(!one.listener.find({3}));
    CHECK(one.listener.find({2})->address.text() == "elsewhere:5");
    CHECK(one.listener.find({2})->said.next_id == 9);

    one.script.pass(1min);
    const std::string large(2 * handshake_frame_max, 'x');
    dial.end.send(large);
    dial.end.send("bad");
    CHECK(dial.end.is_closed);
    CHECK(one.calls == Texts{"2 admitted", "2 " + large, "2 bad", "2 gone"});
    CHECK(one.listener.connections().empty());
    CHECK(one.take_refusals() == "");
    CHECK(one.log.lines.empty());
}

TEST_CASE("listener_says_why_it_refuses_and_counts_that_once") {
    struct Case {
        const char* cluster;
        std::uint64_t from, to;
        std::string secret, identity, refusal, counter;
    };
    const Case cases[] = {
        {"other\n", 2, 1, shared_secret, {}, "this is another cluster", "cluster"},
        {"node", 2, 1, "wrong", {}, "the secret is wrong", "secret"},
        {"node", 2, 1, "", {}, "the secret is wrong", "secret"},
        // Without the secret, nobody learns of identities and members.
        {"node", 4, 3, "wrong", their_identity, "the secret is wrong", "secret"},
        {"node", 2, 3, shared_secret, {}, "this address belongs to another replica", "unknown"},
        {"node", 2, 0, shared_secret, {}, "this address belongs to another replica", "unknown"},
        {"node", 1, 1, shared_secret, {}, "this address belongs to another replica", "unknown"},
        {"node", 2, 1, shared_secret, their_identity, "with the same name", "cluster"},
        {"node", 2, 3, shared_secret, their_identity, "this address belongs to another replica",
         "unknown"},
        // A replica of another cluster must not believe that it was removed from its own.
        {"node", 4, 1, shared_secret, their_identity, "with the same name", "cluster"},
        {"node", 4, 1, shared_secret, our_identity, refusal_of_removed(4), "unknown"}};
    for (const Case& each : cases) {
        INFO(each.refusal);
        Listening one;
        one.endpoint.introduction.identity = our_identity;
        const FarEnd& member = one.admit(2);
        IncomingDial dial(each.from, Introduction{.identity = each.identity});
        dial.said.cluster = each.cluster;
        dial.said.to = each.to;
        CHECK(contains(dial.greet(each.secret), each.refusal));
        CHECK(one.take_refusals() == each.counter);
        CHECK(one.log.count(each.refusal) == 1);
        CHECK((one.log.count("two clusters are running") == 1) ==
              (each.secret == shared_secret && each.identity == their_identity));
        CHECK(one.log.count("\n") == 0);
        CHECK(!member.is_closed);
        CHECK(one.calls == Texts{"2 admitted"});
        CHECK(one.listener.connections().size() == 1);
    }
}

TEST_CASE("listener_refuses_the_hello_of_another_connection") {
    Listening one;
    const IncomingDial first(2), second(2);
    second.end.send(first.hello());
    CHECK(second.end.is_closed);
    CHECK(one.take_refusals() == "secret");
}

TEST_CASE("listener_counts_what_is_no_hello_as_garbage") {
    for (const std::string_view fault : {"more", "less", "cluster", "address", "long", "end"}) {
        INFO(fault);
        Listening one;
        IncomingDial dial(2);
        if (fault == "cluster") dial.said.cluster = "";
        if (fault == "address") dial.said.address = "no port";
        if (fault == "long") dial.said.dialer_nonce.resize(handshake_frame_max);
        std::string hello = dial.hello();
        if (fault == "more") hello += 'x';
        if (fault == "less") hello.pop_back();
        fault == "end" ? dial.end.hang_up() : dial.end.send(hello);
        CHECK(dial.end.is_closed);
        CHECK(dial.end.take().empty());
        CHECK(one.take_refusals() == "garbage");
        CHECK(one.calls.empty());
        CHECK(one.log.lines.empty());
    }
}

TEST_CASE("listener_logs_the_same_refusal_once_in_five_seconds") {
    Listening one;
    const auto fail_in_tls = [&](const char* complaint) {
        FarEnd& end = one.script.connect();
        end.complaint = complaint;
        end.hang_up();
        CHECK(one.take_refusals() == "tls");
        return one.log.count(std::string("from far: ") + complaint + "; do both replicas have");
    };
    CHECK(fail_in_tls("bad key") == 1);
    one.script.pass(4999ms);
    CHECK(fail_in_tls("bad version") == 1);
    CHECK(fail_in_tls("bad key") == 1);
    one.script.pass(1ms);
    CHECK(fail_in_tls("bad key") == 2);
    CHECK(fail_in_tls("bad key") == 2);
}

TEST_CASE("listener_waits_for_a_hello_until_the_timeout") {
    Listening one([](TransportOptions<>& options) { options.handshake_timeout = 5s; });
    const IncomingDial silent(2);
    one.script.pass(4999ms);
    CHECK(!silent.end.is_closed);
    one.script.pass(1ms);
    CHECK(silent.end.is_closed);
    CHECK(one.take_refusals() == "garbage");

    IncomingDial just_in_time(2);
    REQUIRE(one.script.expire_next_timer());
    CHECK(just_in_time.greet() == "welcome");
    CHECK(!just_in_time.end.is_closed);

    const IncomingDial gone(3);
    const std::weak_ptr session = one.listener.connections().back();
    gone.end.hang_up();
    CHECK(session.expired());
}

TEST_CASE("listener_answers_in_the_secret_that_the_dialer_has_used") {
    for (const std::string& secret : {shared_secret, std::string("second")}) {
        Listening one([](TransportOptions<>& options) {
            options.also_secret = "second";
            options.plaintext_handshake = true;
        });
        CHECK(IncomingDial(2).greet("third") == "the secret is wrong");
        IncomingDial dial(2, Introduction{.starts_tls = true});
        CHECK(dial.greet(secret) == "welcome");
        CHECK(dial.end.tls_key == dial.said.proof(secret, "key"));
        dial.end.send("private");
        CHECK(one.calls == Texts{"2 admitted", "2 private"});
    }
}

TEST_CASE("listener_refuses_an_old_replica_and_says_what_to_do") {
    const std::string advice =
        ", but version 3 is required. Upgrade it, or restart it without --cluster-version-max";
    const std::pair<std::optional<Introduction>, std::string> cases[] = {
        {std::nullopt, "only up to 1" + advice},
        {Introduction{.version_max = 2, .starts_tls = true}, "only up to 2" + advice},
        {Introduction{.version_max = 3}, "does not start TLS"}};
    for (const auto& [said, why] : cases) {
        Listening one([](TransportOptions<>& options) { options.plaintext_handshake = true; });
        one.endpoint.introduction.version_min = 3;
        CHECK(contains(IncomingDial(2, said).greet(), why));
        CHECK(one.log.count(why) == 1);
        CHECK(one.endpoint.counters.refused_cluster == 1);
        CHECK(one.calls.empty());
    }
}

TEST_CASE("listener_keeps_only_the_latest_connection_of_a_replica") {
    Listening one;
    const FarEnd &of_third = one.admit(3), &first = one.admit(2), &second = one.admit(2);
    CHECK(first.is_closed);
    CHECK(!second.is_closed);
    CHECK(!of_third.is_closed);
    CHECK(one.calls == Texts{"3 admitted", "2 admitted", "2 gone", "2 admitted"});
    one.listener.hang_up_on({3});
    CHECK(of_third.is_closed);
    CHECK(!second.is_closed);
}

TEST_CASE("listener_tells_a_process_of_its_twin_before_it_hangs_up") {
    Listening one;
    FarEnd& first = one.admit(2, Introduction{.process = 10});
    FarEnd& restarted = one.admit(2, Introduction{.process = 11});
    CHECK(first.take().empty());
    CHECK(one.log.lines.empty());
    FarEnd& first_again = one.admit(2, Introduction{.process = 10});
    CHECK(restarted.take_one().starts_with(std::string(twin_magic) +
                                           "another process is also running as replica 2"));
    CHECK(restarted.is_closed);
    CHECK(one.log.count("two processes are running as replica 2, at 127.0.0.2:7000 (from far)") ==
          1);
    first_again.hang_up();
    CHECK(one.admit(2, Introduction{.process = 11}).take().empty());
}

TEST_CASE("listener_passes_on_only_requests_to_join_that_may_be_granted") {
    int requests = 0;
    Listening one({}, [&](ReplicaId id, const Address& address) {
        ++requests;
        return std::to_string(id.value) + " at " + address.text();
    });
    one.endpoint.introduction.identity = our_identity;
    const auto ask = [](std::uint64_t id, const std::string& secret, const std::string& identity) {
        IncomingDial dial(id, Introduction{.identity = identity});
        dial.said.to = 0;
        return dial.greet(secret);
    };
    CHECK(ask(9, shared_secret, {}) == "9 at 127.0.0.9:7000");
    CHECK(one.take_refusals() == "");
    CHECK(ask(9, "wrong", {}) == "the secret is wrong");
    CHECK(contains(ask(9, shared_secret, their_identity), "another cluster"));
    CHECK(ask(4, shared_secret, {}) == refusal_of_removed(4));
    CHECK(ask(0, shared_secret, {}) == "this address belongs to another replica");
    CHECK(one.calls.empty());
    one.admit(9);
    CHECK(requests == 1);
}

TEST_CASE("listener_reports_only_a_running_cluster_that_expects_another_replica_here") {
    const auto reports = [](const std::string& own, const std::string& theirs, std::uint64_t to) {
        Listening one;
        one.endpoint.introduction.identity = own;
        IncomingDial dial(2, Introduction{.identity = theirs});
        dial.said.to = to;
        dial.greet();
        return one.other_clusters == 1;
    };
    CHECK(reports({}, their_identity, 3));
    CHECK(!reports({}, {}, 3));  // Another founder has a wrong address in its list.
    CHECK(!reports({}, their_identity, 0));
    CHECK(!reports({}, their_identity, 1));
    CHECK(!reports(our_identity, our_identity, 3));
}

TEST_CASE("listener_hangs_up_only_on_those_of_other_clusters") {
    Listening one;
    const FarEnd& ours = one.admit(2, Introduction{.identity = our_identity});
    const FarEnd& theirs = one.admit(3, Introduction{.identity = their_identity});
    const FarEnd& undecided = one.admit(6);
    const IncomingDial greeting(7);
    one.endpoint.introduction.identity = our_identity;
    one.listener.hang_up_on_other_clusters();
    CHECK(theirs.is_closed);
    CHECK(!ours.is_closed);
    CHECK(!undecided.is_closed);
    CHECK(!greeting.end.is_closed);
}

TEST_CASE("listener_has_a_limit_of_connections") {
    Listening one;
    std::size_t challenged = 0;
    while (!one.script.connect().take().empty()) REQUIRE(++challenged < 10'000);
    CHECK(challenged > members_max);
    CHECK(one.listener.connections().size() == challenged);
    one.script.ends.front().hang_up();
    CHECK(IncomingDial(2).greet() == "welcome");
}

TEST_CASE("listener_pauses_after_it_could_not_accept") {
    Listening one;
    one.script.complete(one.script.on_backlog);  // Nobody waits any more.
    one.script.run();
    CHECK(one.listener.connections().empty());
    CHECK(one.log.lines.empty());

    one.script.accept_error = make_error_code(std::errc::too_many_files_open);
    FarEnd& end = one.script.connect();
    one.script.pass(1s);
    CHECK(one.log.count("cannot accept") == 1);
    one.script.accept_error = {};
    one.script.pass(0s);
    CHECK(end.take().empty());
    one.script.pass(1s);
    CHECK(end.take().size() == 1);
}

TEST_CASE("listener_closes_everything_when_it_stops") {
    for (const bool pauses : {false, true}) {
        Listening one;
        const FarEnd &admitted = one.admit(2), &greeting = one.script.connect();
        if (pauses) one.script.complete(one.script.on_backlog, refused_error());
        one.script.run();
        one.log.lines.clear();
        one.listener.stop();
        one.script.run();
        CHECK(admitted.is_closed);
        CHECK(greeting.is_closed);
        CHECK(one.listener.connections().empty());
        CHECK(one.script.listens_at.empty());
        CHECK(!one.script.expire_next_timer());
        CHECK(!one.script.on_backlog);
        CHECK(one.log.lines.empty());
    }
}
