// Both ends of the connections between transports, on the simulated network: whom they dial, admit
// and believe while members and introductions change.
#include "little_raft/node/cluster/snapshots/streamed_snapshot.hpp"
#include "little_raft/node/engine/state/proposal.hpp"
#include "little_raft/node/testing/environment/simulated_network.hpp"
#include "little_raft/node/transport/transport.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;
using Peer =
    Transport<Proposal, StreamedSnapshot, Membership, Address, simulation::SimulatedNetwork>;
using Body = decltype(Peer::Message::body);
using Append = AppendEntries<Proposal, Membership>;

/// Replicas 1 and 2 are members, and connected.
class Peers {
 public:
    explicit Peers(Peer::Hooks of_first = {}) {
        start(1, 1, std::move(of_first));
        start(2, 2);
        run_for(1s);
    }
    ~Peers() {
        for (const auto& [computer, process] : processes_) stop(computer);
        scheduler_.clear();
    }

    /// The test goes on in the process of that computer.
    Peer& operator[](std::uint64_t computer) {
        in_process_.reset();
        in_process_.emplace(processes_.at(computer).get());
        return *peers_[computer];
    }

    void start(std::uint64_t computer, std::uint64_t id, Peer::Hooks hooks = {}) {
        processes_[computer] = std::make_shared<simulation::Process>(
            scheduler_, volume_, wires_, testing::detail::as_size(computer), random_.next());
        in_process_.reset();
        in_process_.emplace(processes_[computer].get());
        TransportOptions<> options{.id = {id}, .address = address_of(computer), .queue_max = 1000};
        options.on_event = log.logger().hook;
        options.cluster_version_max = id == 1 ? 3 : 2;
        peers_[computer] =
            std::make_unique<Peer>(io_, options, io_.get_executor(), std::move(hooks));
        peers_[computer]->listen();
        peers_[computer]->set_members({voter(1), voter(2)});
    }
    void stop(std::uint64_t computer) {
        in_process_.reset();
        in_process_.emplace(processes_.at(computer).get());
        peers_.erase(computer);
        processes_.at(computer)->is_alive = false;
    }

    void break_a_connection() { wires_.break_one(1); }

    void run_for(Duration time) {
        for (; time > Duration{}; time -= 10ms) {
            for (const auto& [computer, peer] : peers_) (*this)[computer].flush();
            for (const Time until = scheduler_.now() + 10ms; scheduler_.run_one(until);) continue;
        }
    }

    /// Whether replica 1 receives this message.
    bool arrives(std::uint64_t computer, const Peer::Message& message) {
        (*this)[computer].send_message({1}, message);
        run_for(50ms);
        return (*this)[1].receive_messages().size() == 1;
    }
    /// Replica 1 gets this membership.
    void report(const Membership& membership, bool is_applied = true) {
        (*this)[1].register_membership(membership, MembershipState::queued);
        if (is_applied) (*this)[1].register_membership(membership, MembershipState::applied);
    }

    RecordedLog log;

 private:
    Random random_{1};
    simulation::Scheduler scheduler_;
    simulation::Volume volume_;
    simulation::Wires wires_{scheduler_, 1};
    simulation::SimulatedExecutor io_;
    std::map<std::uint64_t, std::shared_ptr<simulation::Process>> processes_;
    std::map<std::uint64_t, std::unique_ptr<Peer>> peers_;
    std::optional<simulation::InProcess> in_process_;
};

Peer::Message message_from(std::uint64_t id, Body body = Append{}, std::uint64_t term = 5) {
    return {{id}, {1}, {term}, std::move(body)};
}

}  // namespace

TEST_CASE("peers_let_no_guest_depose_a_leader") {
    Peers peers;
    peers.start(9, 9);
    peers.run_for(1s);
    CHECK(peers[1].is_connected({9}));
    peers[1].send_message({2}, {{1}, {2}, {4}, Append{}});
    const std::pair<Body, bool> is_harmless[] = {
        {RequestVote{}, true},           {RequestVote{false, {}, /*transfer=*/true}, false},
        {RequestVoteResponse{}, true},   {Append{}, false},
        {AppendEntriesResponse{}, true}, {TimeoutNow{}, false}};
    for (const auto& each : is_harmless) {
        peers[1].register_leader(ReplicaId{1});
        CHECK(peers.arrives(9, message_from(9, each.first)) == each.second);
        CHECK(peers.arrives(9, message_from(9, each.first, /*term=*/4)));
        CHECK(peers.arrives(2, message_from(2, each.first)));
        peers[1].register_leader(ReplicaId{9});
        CHECK(peers.arrives(9, message_from(9, each.first)));
        peers[1].register_leader(std::nullopt);
        CHECK(peers.arrives(9, message_from(9, each.first)));
    }
    peers.stop(9);
    peers.run_for(1s);
    CHECK(!peers[1].announced_address({9}));
}

TEST_CASE("peers_take_only_sound_messages_of_their_sender") {
    Append too_many_members;
    too_many_members.entries = {{{1}, Membership{{}, std::vector(members_max + 1, voter(3))}}};
    for (const Peer::Message& message : {message_from(3), Peer::Message{{2}, {3}, {5}, Append{}},
                                         message_from(2, too_many_members)}) {
        Peers peers;
        CHECK(!peers.arrives(2, message));
        CHECK(peers[1].counters().malformed == 1);
        CHECK(peers.log.count("replica 2 sent a message that this replica cannot decode") == 1);
    }
}

TEST_CASE("peers_refuse_a_member_once_its_removal_is_applied") {
    Peers peers;
    peers.report({{voter(1)}, {voter(1), voter(2)}});
    peers.report({{voter(1)}}, /*is_applied=*/false);
    peers.run_for(5s);
    CHECK(peers.arrives(2, message_from(2)));
    peers[1].register_membership({{voter(1)}}, MembershipState::applied);
    peers.run_for(1s);
    CHECK(peers[1].is_connected({2}));
    peers.run_for(3s);
    CHECK(!peers[1].is_connected({2}));
    CHECK(!peers.arrives(2, message_from(2)));
    CHECK(peers[2].was_removed());
}

TEST_CASE("peers_follow_a_member_to_its_new_address") {
    Peers peers;
    peers.stop(2);
    peers.start(7, 2);
    peers.run_for(3s);
    CHECK(!peers[1].is_connected({2}));
    CHECK((peers[1].announced_address({2}) == address_of(7)));
    peers.report({{voter(1), {{2}, address_of(7).text()}}});
    peers.run_for(50ms);
    CHECK(peers[1].is_connected({2}));
}

TEST_CASE("peers_do_not_dial_the_member_whose_address_they_have_taken_over") {
    Peers peers;
    peers.stop(1);
    peers.stop(2);
    peers.start(2, 6);
    peers.run_for(3s);
    CHECK(peers.log.count("another replica") == 0);
}

TEST_CASE("peers_reconnect_at_once_after_a_long_absence") {
    Peers peers;
    for (int absences = 1; absences <= 4; ++absences) {
        peers.stop(2);
        peers.run_for(10s);
        CHECK(!peers[1].is_connected({2}));
        CHECK(peers[1].cluster_version_of({2}) == first_cluster_version);
        peers.start(2, 2);
        peers.run_for(30ms);
        CHECK(peers[1].is_connected({2}));
        CHECK(peers[1].cluster_version_of({2}) == 2);
        peers.break_a_connection();
        peers.run_for(100ms);
        CHECK(peers[1].is_connected({2}));
    }
}

TEST_CASE("peers_part_when_they_no_longer_fit") {
    Peers peers;
    const std::string ours(identity_size, 'o'), theirs(identity_size, 't');
    peers[2].introduce({.identity = theirs});
    peers.run_for(1s);
    CHECK(peers.arrives(2, message_from(2)));
    SUBCASE("this replica learns its identity") { peers[1].introduce({.identity = ours}); }
    SUBCASE("the cluster version rises") { peers[1].require_cluster_version(3); }
    SUBCASE("the version of the machine rises") { peers[1].announce_program({{1, 2}, 2}); }
    CHECK(peers[1].peers().empty());
    peers.run_for(3s);
    CHECK(!peers[1].is_connected({2}));
    CHECK(!peers.arrives(2, message_from(2)));
}

TEST_CASE("peers_hear_each_part_of_an_introduction") {
    std::optional<Acknowledgement> acknowledged;
    Peers peers({.introductions = {.acknowledged_by = [&](ReplicaId) { return acknowledged; }}});
    const auto heard = [&] {
        peers.run_for(50ms);
        const Introduction* said = peers[2].introduction_of({1});
        REQUIRE(said);
        return *said;
    };
    CHECK(heard().you_vote);
    peers.report({{voter(1), learner(2)}});
    CHECK(!heard().you_vote);
    peers[1].announce({.priority = 7});
    CHECK(heard().placement.has_value());
    peers[1].announce_program({{1, 2}, 1});
    CHECK(heard().program.has_value());
    peers[1].require_cluster_version(2);
    CHECK(heard().version_min == 2);
    acknowledged = {{3}, {4}, {4}};
    peers[1].register_lost_disk({2});
    CHECK(heard().you_acknowledged.has_value());
    peers[2].introduce({.question = 6});
    const Introduction before = heard();
    CHECK(before.answer == 6);
    peers[1].introduce({});
    CHECK(heard().text() == before.text());

    peers.stop(2);
    bool is_reminded = false;
    const auto on_reminder = [&](const Introduction&) { is_reminded = true; };
    peers.start(2, 2, {.introductions = {.on_reminder = on_reminder}});
    peers.run_for(1s);
    CHECK(is_reminded);
}

TEST_CASE("peers_send_nothing_to_a_lost_disk") {
    Peers peers;
    for (const auto disk : {Introduction::lost, Introduction::log}) {
        peers[1].introduce({disk});
        peers.run_for(50ms);
        CHECK(peers.arrives(2, message_from(2)) == (disk == Introduction::log));
    }
    CHECK(peers.log.count("replica 1 is not participating") == 1);
}

TEST_CASE("peers_drop_what_exceeds_the_queue") {
    Peers peers;
    std::size_t notes = 0;
    peers[1].on_note = [&](ReplicaId, std::string_view) { ++notes; };
    for (std::size_t round = 1; round <= 2; ++round) {
        for (int i = 0; i < 5; ++i) peers[2].send_note({1}, std::string(600, 'x'));
        peers.run_for(50ms);
        CHECK(notes == 2 * round);
        CHECK(peers[2].counters().dropped == 3 * round);
    }
}

TEST_CASE("peers_ask_to_join_only_while_they_are_told_to") {
    int requests = 0;
    const auto reply = [&](ReplicaId, const Address&) { return std::to_string(++requests); };
    Peers peers({.connections = {.on_join_request = reply}});
    peers[2].ask_to_join({address_of(1).text()});
    peers.run_for(10s);
    CHECK(requests >= 10);
    CHECK(requests < 30);
    peers[2].ask_to_join({});
    peers.run_for(50ms);
    requests = 0;
    peers.run_for(3s);
    CHECK(requests == 0);
}
