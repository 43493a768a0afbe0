// Which way a transport's messages take, what it drops, and what it hands to its replica.
#include "tests/node/fixtures/scripted_transport.hpp"

namespace {

using namespace transport_tests;
using frames::part_max;
using Body = decltype(WireMessage::body);
using Chunk = InstallSnapshot<StreamedSnapshot, Membership>;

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

/// What a replica of the present version says.
const Introduction present{.process = 20, .takes_acknowledgements = true};

}  // namespace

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

TEST_CASE("transport_sends_no_entries_in_parts_to_the_earliest_version") {
    FirstReplica one;
    FarEnd& second = one.outgoing(2, std::nullopt);
    const WireMessage large = to_second(entries_of({part_max + 1}));
    one.transport.send_message({2}, large);
    one.transport.flush();
    CHECK((second.written.substr(frames::length_size) == frame_of(large)));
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
    CHECK(way_of(acknowledged(1), &one.incoming(2, std::nullopt)) == "usual");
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
    one.incoming(2, std::nullopt);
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
    CHECK((in.is_closed && one.news == 7 && one.transport.counters().malformed == 1));
}

TEST_CASE("transport_counts_what_it_keeps_from_a_guest_and_stays_connected") {
    FirstReplica one;
    FarEnd& guest = one.incoming(9);
    one.transport.register_leader(ReplicaId{2});
    // A message that is dropped or withheld also tells the term.
    one.transport.withholds_pre_votes = true;
    one.transport.send_message({2}, to_second(RequestVote{true, {}}, 7));
    guest.send(frame_of(from(9, last_chunk(), 8)));
    CHECK(one.received().empty());
    CHECK(one.log.count("snapshot") == 0);
    guest.send(frame_of(from(9, last_chunk(), 7)));
    CHECK(one.received().size() == 1);
    CHECK(one.transport.counters().ignored == 1);
    CHECK(one.transport.counters().malformed == 0);
}

TEST_CASE("transport_ends_a_term_and_begins_an_election_by_messages_of_nobody") {
    FirstReplica one;
    FarEnd& in = one.incoming(2);
    one.transport.begin_first_election();
    CHECK(one.received() ==
          Texts{frame_of(from(0, PeerAppend{}, 1)), frame_of(from(0, TimeoutNow{}, 1))});

    const std::string request = frame_of(from(2, RequestVote{}));
    in.send(request);
    one.transport.begin_first_election();
    CHECK(one.received() == Texts{request});

    in.send(request);
    one.transport.end_term({5});
    CHECK(one.received() == Texts{frame_of(from(0, TimeoutNow{}, 6))});

    // The operator does not hear of that sender.
    one.log.lines.clear();
    for (const auto peer : {std::optional(ReplicaId{0}), {ReplicaId{2}}, {}})
        one.transport.register_raft_event({"an_event", "a reason", peer, {}});
    CHECK(one.log.lines == Texts{"an_event (replica 2): a reason", "an_event: a reason"});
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

TEST_CASE("transport_withholds_pre_votes_only_while_it_is_told_to") {
    FirstReplica one;
    FarEnd& second = one.outgoing(2);
    for (const bool withholds : {true, false}) {
        one.transport.withholds_pre_votes = withholds;
        one.transport.send_message({2}, to_second(RequestVote{/*pre_vote=*/true, {}}));
        CHECK(one.transport.has_urgent() == !withholds);
        one.transport.send_message({2}, to_second(PeerAppend{}));
        CHECK(one.sent_on(second).size() == (withholds ? 1 : 2));
    }
    CHECK(one.transport.counters().dropped == 0);
}
