// One transport, with the test in the place of all other replicas: whom it keeps connections to,
// what it tells and remembers, which way its messages take, and what it hands to its replica.
#include "tests/node/fixtures/scripted_transport.hpp"

namespace {

using namespace transport_tests;
using frames::part_max;
using Body = decltype(WireMessage::body);
using Chunk = InstallSnapshot<StreamedSnapshot, Membership>;

void report(FirstReplica& one, const Membership& membership, MembershipState state) {
    one.transport.register_membership(membership, state);
    one.script.run();
}

void establish(FirstReplica& one, const Membership& membership) {
    report(one, membership, MembershipState::queued);
    report(one, membership, MembershipState::applied);
}

/// The one introduction that has left on this connection since the last call.
Introduction told_on(FirstReplica& one, FarEnd& end) {
    const Texts sent = one.sent_on(end);
    REQUIRE(sent.size() == 1);
    return Introduction::parse(sent.front()).value();
}

const std::vector<Member> first_two{voter(1), voter(2)};

WireMessage to_second(Body body, std::uint64_t term = 5) {
    return {{1}, {2}, {term}, std::move(body)};
}
WireMessage from(std::uint64_t id, Body body, std::uint64_t term = 5) {
    return {{id}, {1}, {term}, std::move(body)};
}

AppendEntriesResponse acknowledged(std::uint64_t index) { return {true, {index}, {}}; }

PeerAppend entries_of(std::initializer_list<std::size_t> sizes) {
    PeerAppend append{{{4}, {7}}, {6}, {}, Time{} + 8s, Time{} + 9s};
    for (const std::size_t size : sizes)
        append.entries.push_back(
            {{5}, Proposal{.command = Batch{SharedBytes(std::string(size, 'x'))}}});
    return append;
}

Chunk last_chunk() { return {{{4}, {7}}, 0, StreamedSnapshot::of_chunk("state"), true}; }

const Introduction present{.process = 20};

}  // namespace

// ----- Members and introductions -----------------------------------------------------------------

TEST_CASE("transport_dials_each_other_member_once") {
    FirstReplica one;
    const FarEnd &second = one.outgoing(2), &third = one.outgoing(3);
    const Membership joint{{voter(1), {{3}, address_of(7).text()}, learner(4)}, three_voters};
    std::vector<MembershipState> states;
    one.transport.on_membership = [&](const Membership&, MembershipState state) {
        CHECK(one.transport.members().contains({4}));
        states.push_back(state);
    };
    report(one, joint, MembershipState::queued);
    report(one, {three_voters}, MembershipState::committed);
    CHECK(states == std::vector{MembershipState::queued, MembershipState::committed});
    CHECK(!second.is_closed);
    CHECK(third.is_closed);
    one.script.pass(1s);
    CHECK(one.script.lookups ==
          Texts{"127.0.0.2:7000", "127.0.0.3:7000", "127.0.0.7:7000", "127.0.0.4:7000"});
}

TEST_CASE("transport_dials_a_guest_while_that_is_connected") {
    FirstReplica one;
    one.incoming(2).hang_up();
    CHECK(one.transport.counters().guests == 0);
    CHECK((one.transport.announced_address({2}) == address_of(2)));

    FarEnd &in = one.incoming(9), &out = one.outgoing(9);
    CHECK(one.transport.counters().guests == 1);
    CHECK(one.log.count("as a guest") == 1);
    CHECK((one.transport.announced_address({9}) == address_of(9)));
    one.script.pass(3s);
    CHECK(!in.is_closed);
    CHECK(!out.is_closed);
    in.hang_up();
    CHECK(out.is_closed);
    CHECK(!one.transport.is_connected({9}));
    one.script.pass(3s);
    CHECK(one.dials_to(9) == 1);
    one.incoming(9);
    CHECK(one.dials_to(9) == 2);
}

TEST_CASE("transport_dials_a_member_where_the_membership_says") {
    FirstReplica one;
    one.dial_to(2).answer(refused_error());
    for (const std::uint64_t computer : {7u, 8u}) {
        IncomingDial dial(2);
        dial.said.address = address_of(computer).text();
        CHECK(dial.greet() == "welcome");
        CHECK((one.transport.announced_address({2}) == address_of(computer)));
        CHECK((one.transport.peers().at(0).address == address_of(computer)));
        CHECK(one.dials_to(computer) == 0);
        CHECK(one.dials_to(2) >= 2);
    }
}

TEST_CASE("transport_parts_from_a_removed_member_two_seconds_after_the_change") {
    FirstReplica one;
    const FarEnd &to_second = one.outgoing(2), &from_second = one.incoming(2);
    const FarEnd &to_third = one.outgoing(3), &from_third = one.incoming(3);
    establish(one, {first_two, three_voters});
    one.script.pass(3s);
    report(one, {first_two}, MembershipState::queued);
    report(one, {first_two}, MembershipState::committed);
    one.script.pass(1s);
    report(one, {first_two}, MembershipState::applied);
    one.script.pass(1999ms);
    CHECK(!to_third.is_closed);
    CHECK(!from_third.is_closed);
    one.script.pass(1ms);
    CHECK(to_third.is_closed);
    CHECK(from_third.is_closed);
    CHECK(!to_second.is_closed);
    CHECK(!from_second.is_closed);
    CHECK(!one.transport.announced_address({3}));
    CHECK(!one.transport.was_removed());
    CHECK(IncomingDial(3).greet() == refusal_of_removed(3));
    one.script.pass(3s);
    CHECK(one.dials_to(3) == 1);
}

TEST_CASE("transport_stops_dialling_a_member_whose_addition_was_overruled") {
    FirstReplica one;
    report(one, {{voter(1), voter(2), voter(3), learner(4)}, three_voters},
           MembershipState::queued);
    one.script.pass(3s);
    report(one, {three_voters}, MembershipState::queued);
    one.script.pass(2s);
    const long to_third = one.dials_to(3), to_fourth = one.dials_to(4);
    one.script.pass(5s);
    CHECK(one.dials_to(3) > to_third);
    CHECK(one.dials_to(4) == to_fourth);
    CHECK(IncomingDial(4).greet() == "welcome");
}

TEST_CASE("transport_of_a_removed_replica_dials_nobody") {
    FirstReplica one;
    const FarEnd& out = one.outgoing(2);
    one.incoming(2);
    establish(one, {{voter(2), voter(3)}, three_voters});
    report(one, {{voter(2), voter(3)}}, MembershipState::queued);
    one.script.pass(3s);
    CHECK(!one.transport.was_removed());
    report(one, {{voter(2), voter(3)}}, MembershipState::applied);
    CHECK(one.transport.was_removed());
    CHECK(!out.is_closed);
    one.script.pass(2s);
    CHECK(out.is_closed);
    const std::size_t dials = one.script.lookups.size();
    one.script.pass(5s);
    CHECK(one.script.lookups.size() == dials);
}

TEST_CASE("transport_learns_of_its_removal_from_any_member") {
    FirstReplica one;
    one.outgoing(2);
    AcceptedDial dial{one.dial_to(3)};
    dial.challenge();
    CHECK(!one.transport.was_removed());
    dial.refuse(refusal_of_removed(1));
    CHECK(one.transport.was_removed());
}

TEST_CASE("transport_keeps_its_own_part_of_the_introduction") {
    FirstReplica one([](TransportOptions<>& options) {
        options.cluster_version_max = 4;
        options.plaintext_handshake = true;
    });
    one.transport.require_cluster_version(3);
    one.transport.announce_lease(6ms);
    one.transport.announce({.priority = 7});
    one.transport.announce_program({{1, 2}, 1});
    one.transport.introduce({.disk = Introduction::marked, .next_id = 9});
    const Introduction expected{.disk = Introduction::marked,
                                .next_id = 9,
                                .process = one.script.random_number,
                                .version_min = 3,
                                .version_max = 4,
                                .starts_tls = true,
                                .lease = 6ms,
                                .placement = PlacementNotice{.priority = 7},
                                .program = ProgramNotice{{1, 2}, 1}};
    CHECK(one.transport.introduction().text() == expected.text());
    CHECK(one.transport.introduction_of({1}) == &one.transport.introduction());
    CHECK(one.transport.cluster_version_of({1}) == 4);
    CHECK(one.transport.priority_of({1}) == 7);
}

TEST_CASE("transport_tells_each_replica_only_what_is_meant_for_it") {
    std::optional<Acknowledgement> of_second;
    ScriptedTransport::Hooks hooks;
    hooks.introductions.acknowledged_by = [&](ReplicaId id) {
        return id.value == 2 ? of_second : std::nullopt;
    };
    FirstReplica one(hooks);
    FarEnd &second = one.outgoing(2), &third = one.outgoing(3);
    for (const std::uint64_t index : {4u, 5u}) {
        of_second = {{3}, {index}, {2}};
        one.transport.register_lost_disk({2});
        CHECK(told_on(one, second).you_acknowledged.value().index.value == index);
        CHECK(one.sent_on(third).empty());
    }
    FarEnd& in = one.incoming(3, Introduction{.question = 6});
    const Introduction answer = told_on(one, third);
    CHECK(answer.answer == 6);
    CHECK(!answer.you_acknowledged);
    in.send(Introduction{.question = 7}.text());
    CHECK(told_on(one, third).answer == 7);
    CHECK(one.sent_on(second).empty());

    // A replica hears that it has no vote before the message that follows the change.
    report(one, {{voter(1), voter(2), learner(3)}}, MembershipState::queued);
    one.transport.send_note({3}, "next");
    const Texts sent = one.sent_on(third);
    REQUIRE(sent.size() == 2);
    CHECK(!Introduction::parse(sent.front()).value().you_vote);
    CHECK(one.sent_on(second).empty());

    one.transport.introduce({.next_id = 9});
    CHECK(told_on(one, second).next_id == 9);
    CHECK(told_on(one, third).next_id == 9);
}

TEST_CASE("transport_knows_what_a_replica_says_only_while_that_is_connected") {
    Texts notices;
    int reminders = 0;
    ScriptedTransport::Hooks hooks;
    hooks.introductions.on_placement_notice = [&](ReplicaId id, const auto& notice) {
        notices.push_back(fmt::format("{}:{}", id.value, notice ? notice->priority : 0));
    };
    hooks.introductions.on_reminder = [&](const Introduction& said) {
        reminders += static_cast<int>(said.you_acknowledged.value().index.value);
    };
    FirstReplica one(hooks);
    const auto known = [&] {
        return fmt::format("{} {} {} {}", one.transport.introduction_of({2}) != nullptr,
                           one.transport.cluster_version_of({2}), one.transport.priority_of({2}),
                           one.transport.has_lost_disk({2}));
    };
    const IncomingDial unproven(2);
    CHECK(one.transport.peers().empty());
    CHECK(known() == "false 1 0 false");
    FarEnd& in = one.incoming(2, Introduction{.disk = Introduction::empty, .version_max = 3});
    CHECK(known() == "true 3 0 false");
    in.send(Introduction{.disk = Introduction::lost,
                         .version_max = 4,
                         .you_acknowledged = Acknowledgement{{1}, {5}, {2}},
                         .placement = PlacementNotice{.priority = 7}}
                .text());
    CHECK(known() == "true 4 7 true");
    CHECK(one.transport.peers().at(0).said.version_max == 4);
    in.hang_up();
    CHECK(known() == "false 1 0 false");
    CHECK(notices == Texts{"2:0", "2:7"});
    CHECK(reminders == 5);
}

TEST_CASE("transport_hangs_up_on_a_replica_that_turns_out_to_be_of_another_cluster") {
    int reminders = 0;
    ScriptedTransport::Hooks hooks;
    hooks.introductions.on_reminder = [&](const Introduction&) { ++reminders; };
    FirstReplica one(hooks);
    one.transport.introduce({.identity = our_identity});
    FarEnd& in = one.incoming(2);
    const Acknowledgement acknowledged{{1}, {5}, {2}};
    in.send(Introduction{.identity = their_identity, .you_acknowledged = acknowledged}.text());
    CHECK(in.is_closed);
    CHECK(reminders == 0);
    CHECK(one.transport.counters().malformed == 0);
}

TEST_CASE("transport_sends_nothing_more_to_a_version_that_has_become_too_old") {
    FirstReplica one([](TransportOptions<>& options) { options.cluster_version_max = 3; });
    const FarEnd& second = one.outgoing(2, Introduction{.version_max = 2});
    one.transport.require_cluster_version(2);
    CHECK(!second.is_closed);
    const FarEnd& third = one.outgoing(3, Introduction{.version_max = 3});
    one.transport.require_cluster_version(3);
    CHECK(second.is_closed);
    CHECK(!third.is_closed);
}

TEST_CASE("transport_remembers_a_lost_disk_until_that_replica_says_otherwise") {
    FirstReplica one;
    FarEnd& out = one.outgoing(2);
    for (int i = 0; i < 2; ++i) {
        one.incoming(2, Introduction{.disk = Introduction::lost}).hang_up();
        one.transport.send_note({2}, "lost");
    }
    CHECK(one.log.count("replica 2 is not participating") == 1);
    one.incoming(2);
    one.transport.send_note({2}, "back");
    CHECK(one.sent_on(out) == Texts{"note back"});

    one.transport.register_lost_disk({3});
    CHECK(one.log.count("replica 3 no longer has") == 1);
}

TEST_CASE("transport_asks_each_address_to_join_on_one_connection") {
    Texts replies;
    ScriptedTransport::Hooks hooks;
    hooks.connections.on_join_reply = [&](const std::string& from, const std::string& reply) {
        replies.push_back(from + " " + reply);
    };
    FirstReplica one(hooks);
    one.transport.introduce({.disk = Introduction::empty});
    CHECK(!one.transport.asks_to_join());
    one.transport.ask_to_join({address_of(7).text(), address_of(8).text()});
    const FarEnd& dropped = one.dial_to(7);
    one.transport.ask_to_join({address_of(8).text(), address_of(9).text()});
    CHECK(one.transport.asks_to_join());
    CHECK(dropped.is_closed);
    CHECK(one.dials_to(8) == 1);
    CHECK(one.dials_to(9) == 1);

    AcceptedDial dial{one.dial_to(8)};
    dial.challenge();
    CHECK(dial.said.to == 0);
    CHECK(Introduction::parse_nonce(dial.said.dialer_nonce).value().disk == Introduction::empty);
    dial.refuse("wait");
    CHECK(replies == Texts{"127.0.0.8:7000 it responded: wait"});
    one.transport.ask_to_join({});
    CHECK(!one.transport.asks_to_join());
}

TEST_CASE("transport_leaves_nothing_behind_when_it_stops") {
    FirstReplica one;
    one.outgoing(2);
    one.incoming(2);
    one.incoming(9);
    one.transport.ask_to_join({address_of(7).text()});
    one.script.run();
    CHECK(!one.transport.halt());
    CHECK(one.transport.certificate_expiry().has_value());
    one.transport.stop();
    one.script.run();
    CHECK(one.transport.halt());
    CHECK(!one.transport.certificate_expiry());
    for (const FarEnd& end : one.script.ends) CHECK(end.is_closed);
    CHECK(one.script.listens_at.empty());
    CHECK(!one.script.expire_next_timer());
}

TEST_CASE("transport_may_be_destroyed_while_its_handlers_are_queued") {
    NetworkScript script;
    RecordedLog log;
    ScriptedExecutor io;
    auto transport = std::make_unique<ScriptedTransport>(io, options_of_first(log, {}));
    transport->listen();
    transport->set_members(three_voters);
    const IncomingDial greeting(2);
    while (script.expire_next_timer()) continue;
    script.complete(script.on_backlog);
    transport.reset();
    script.pass(5s);
    for (const FarEnd& end : script.ends) CHECK(end.is_closed);
    CHECK(script.lookups.size() == 2);
    CHECK(log.lines.empty());
}

TEST_CASE("transport_refuses_a_former_member_that_only_the_machine_remembers") {
    ScriptedTransport::Hooks hooks;
    hooks.view.was_member = [](ReplicaId id) { return id.value <= 4; };
    FirstReplica one(hooks);
    const FarEnd &former = one.incoming(4), &guest = one.incoming(5);
    establish(one, {three_voters});
    CHECK(IncomingDial(4).greet() == refusal_of_removed(4));
    one.script.pass(2s);
    CHECK(former.is_closed);
    CHECK(!guest.is_closed);
}

TEST_CASE("transport_has_a_majority_by_the_connections_that_it_has_dialled") {
    FirstReplica one;
    one.incoming(2);
    CHECK(!one.transport.has_majority());
    one.script.pass(0s);
    FarEnd& out = one.outgoing(2);
    CHECK(one.transport.has_majority());
    out.hang_up();
    CHECK(!one.transport.has_majority());
}

// ----- Messages ----------------------------------------------------------------------------------

TEST_CASE("transport_drops_and_counts_what_has_no_connection") {
    FirstReplica one;
    const auto send_both = [&](std::uint64_t to) {
        one.transport.send_message({to}, to_second(TimeoutNow{}));
        one.transport.send_note({to}, "text");
        return one.transport.counters().dropped;
    };
    CHECK(send_both(9) == 2);
    CHECK(send_both(1) == 4);
    CHECK(send_both(2) == 6);
    FarEnd &second = one.outgoing(2), &third = one.outgoing(3);
    CHECK(send_both(2) == 6);
    CHECK(one.sent_on(second) == Texts{frame_of(to_second(TimeoutNow{})), "note text"});
    CHECK(one.sent_on(third).empty());

    // What was queued for a connection ends with it.
    send_both(2);
    second.hang_up();
    CHECK(send_both(2) == 8);
    one.script.pass(50ms);
    CHECK(one.sent_on(one.outgoing(2)).empty());
}

TEST_CASE("transport_counts_a_write_under_way_against_its_queue") {
    FirstReplica one([](TransportOptions<>& options) { options.queue_max = 20; });
    FarEnd& second = one.outgoing(2);
    one.outgoing(3);
    second.delays_writes = true;
    one.transport.send_note({2}, "a");  // Ten bytes.
    one.transport.flush();
    for (const char* note : {"b", "c"}) one.transport.send_note({2}, note);
    one.transport.send_note({3}, "d");
    CHECK(one.transport.counters().dropped == 1);
    second.finish(second.on_written);
    CHECK(one.sent_on(second) == Texts{"note a", "note b"});
}

TEST_CASE("transport_sends_a_bare_heartbeat_ahead_of_large_entries") {
    FirstReplica one;
    FarEnd& second = one.outgoing(2);
    const WireMessage large = to_second(entries_of({part_max, 1}));
    const WireMessage small = to_second(entries_of({1})), chunk = to_second(last_chunk());
    const WireMessage vote = to_second(RequestVoteResponse{});
    // It says nothing of the log, the commit index or a read.
    const std::string beat = frame_of(to_second(PeerAppend{{}, {}, {}, Time{} + 8s}));
    for (const WireMessage& message : {large, small, chunk, vote})
        one.transport.send_message({2}, message);
    CHECK((one.sent_on(second) ==
           Texts{beat, beat, frame_of(vote), frame_of(large), frame_of(small), frame_of(chunk)}));

    // Entries that only wait for their turn need none.
    const WireMessage fits = to_second(entries_of({part_max}));
    for (const WireMessage& message : {fits, vote, small, vote})
        one.transport.send_message({2}, message);
    CHECK((one.sent_on(second) ==
           Texts{frame_of(fits), frame_of(vote), frame_of(vote), frame_of(small)}));
}

TEST_CASE("transport_sends_back_only_plain_acknowledgements") {
    FirstReplica one;
    FarEnd& out = one.outgoing(2);
    const auto way_of = [&](const Body& body, FarEnd* in) -> std::string {
        one.transport.send_message({2}, to_second(body));
        const Texts expected{frame_of(to_second(body))};
        const bool is_usual = one.sent_on(out) == expected;
        return std::string(is_usual ? "usual" : "") + (in && in->take() == expected ? "back" : "");
    };
    CHECK(way_of(acknowledged(1), nullptr) == "usual");
    FarEnd& in = one.incoming(2, present);
    AppendEntriesResponse question = acknowledged(1);
    question.read = Time{} + 1s;
    CHECK(way_of(question, &in) == "usual");
    CHECK(way_of(RequestVoteResponse{}, &in) == "usual");
    for (const std::uint64_t index : {1u, 2u}) CHECK(way_of(acknowledged(index), &in) == "back");
}

TEST_CASE("transport_piles_up_no_acknowledgements_for_a_dialer_that_does_not_read") {
    FirstReplica one;
    FarEnd &out = one.outgoing(2), &in = one.incoming(2, present);
    in.delays_writes = true;
    const Time far = Time{} + 100'000h;
    const WireMessage message = to_second(
        AppendEntriesResponse{true, {UINT64_MAX}, {{UINT64_MAX}, {UINT64_MAX}}, UINT64_MAX, far});
    const std::size_t size = frames::length_size + frame_of(message).size();
    for (std::size_t queued = 0; queued < part_max; queued += size)
        one.transport.send_message({2}, message);
    CHECK(one.sent_on(out).empty());
    one.transport.send_message({2}, message);
    CHECK(one.sent_on(out).size() == 1);
}

TEST_CASE("transport_takes_an_acknowledgement_only_while_its_process_is_let_in") {
    FirstReplica one;
    FarEnd& out = one.outgoing(2, present);
    const auto is_taken = [&] {
        one.news = 0;
        out.send(frame_of(from(2, acknowledged(3))));
        CHECK(!out.is_closed);
        CHECK(one.news == (one.transport.has_received() ? 1 : 0));
        return one.received() == Texts{frame_of(from(2, acknowledged(3)))};
    };
    CHECK(!is_taken());
    one.incoming(3, present);
    CHECK(!is_taken());
    one.incoming(2, Introduction{.process = 21});
    CHECK(!is_taken());
    FarEnd& in = one.incoming(2, present);
    CHECK(is_taken());
    in.hang_up();
    CHECK(!is_taken());
    CHECK(one.transport.counters().malformed == 0);

    out.send("no message");
    CHECK(out.is_closed);
    CHECK(one.transport.counters().malformed == 1);
}

TEST_CASE("transport_asks_for_a_poll_whenever_something_has_arrived") {
    FirstReplica one;
    Texts notes;
    one.transport.on_note = [&](ReplicaId id, std::string_view note) {
        notes.push_back(std::to_string(id.value) + ":" + std::string(note));
    };
    one.outgoing(2);
    CHECK(one.news == 1);
    FarEnd& in = one.incoming(2);
    CHECK(one.news == 2);
    in.send("note ");
    in.send("note note a");
    in.send(present.text());
    CHECK(one.news == 5);
    CHECK(notes == Texts{"2:", "2:note a"});
    CHECK(!one.transport.has_received());

    const Texts messages{frame_of(from(2, TimeoutNow{})), frame_of(from(2, RequestVote{}))};
    for (const std::string& message : messages) in.send(message);
    CHECK(one.news == 7);
    CHECK(one.transport.has_received());
    CHECK(one.received() == messages);
    CHECK(one.received().empty());

    in.send("no message");
    CHECK(in.is_closed);
    CHECK(one.news == 7);
    CHECK(one.transport.counters().malformed == 1);
}

TEST_CASE("transport_counts_what_it_keeps_from_a_guest_and_stays_connected") {
    FirstReplica one;
    FarEnd& guest = one.incoming(9);
    one.transport.register_leader(ReplicaId{2});
    // A message that is dropped also tells the term.
    one.transport.send_message({2}, to_second(RequestVote{true, {}}, 7));
    guest.send(frame_of(from(9, last_chunk(), 8)));
    CHECK(one.received().empty());
    CHECK(one.log.count("snapshot") == 0);
    guest.send(frame_of(from(9, last_chunk(), 7)));
    CHECK(one.received().size() == 1);
    CHECK(one.transport.counters().ignored == 1);
    CHECK(one.transport.counters().malformed == 0);
}

TEST_CASE("transport_logs_the_events_of_its_replica") {
    FirstReplica one;
    for (const auto peer : {std::optional(ReplicaId{2}), {}})
        one.transport.register_raft_event({"an_event", "a reason", peer, {}});
    CHECK(one.log.lines == Texts{"an_event (replica 2): a reason", "an_event: a reason"});
}

TEST_CASE("transport_passes_the_events_of_its_replica_to_the_program") {
    FirstReplica one;
    Texts names;
    one.transport.on_raft_event = [&](const RaftEvent& event) { names.emplace_back(event.name); };
    one.transport.register_raft_event({"commit_contradicted", "a reason", ReplicaId{2}, {}});
    CHECK(names == Texts{"commit_contradicted"});
}

TEST_CASE("transport_logs_snapshots_in_each_direction") {
    FirstReplica one;
    one.outgoing(2);
    one.transport.send_message({2}, to_second(last_chunk()));
    one.incoming(3).send(frame_of(from(3, last_chunk())));
    CHECK(one.log.count("snapshot sent to replica 2") == 1);
    CHECK(one.log.count("snapshot received from replica 3") == 1);
}

TEST_CASE("transport_lets_only_a_commit_notice_and_a_repeated_acknowledgement_wait") {
    FirstReplica one;
    one.outgoing(2);
    FarEnd& in = one.incoming(2);
    const auto is_urgent = [&](const Body& body) {
        one.transport.send_message({2}, to_second(body));
        const bool result = one.transport.has_urgent();
        one.transport.flush();
        CHECK(!one.transport.has_urgent());
        return result;
    };
    PeerAppend notice, notice_with_entries = entries_of({1});
    notice.read = notice_with_entries.read = PeerAppend::needs_no_response;
    AppendEntriesResponse question = acknowledged(3), refusal = acknowledged(3);
    question.read = Time{} + 1s;
    refusal.success = false;

    CHECK(!is_urgent(notice));
    for (const Body& body : std::vector<Body>{PeerAppend{}, notice_with_entries, RequestVote{},
                                              acknowledged(3), question, refusal}) {
        CHECK(is_urgent(body));
        one.transport.send_message({2}, to_second(TimeoutNow{}));
        CHECK(is_urgent(notice));  // It takes no urgency away.
    }
    CHECK(!is_urgent(acknowledged(3)));
    CHECK(is_urgent(acknowledged(2)));
    one.transport.send_note({2}, "a note");
    CHECK(is_urgent(acknowledged(2)));

    // The leader waits for the response to a heartbeat or a chunk, until that has left.
    const std::pair<Body, bool> awaits_response[] = {
        {notice, false}, {entries_of({1}), false}, {PeerAppend{}, true}, {last_chunk(), true}};
    for (const auto& [body, awaits] : awaits_response) {
        in.send(frame_of(from(2, body)));
        in.send(frame_of(from(2, notice)));
        CHECK(!is_urgent(notice));
        CHECK(is_urgent(acknowledged(2)) == awaits);
        CHECK(!is_urgent(acknowledged(2)));
    }
}
