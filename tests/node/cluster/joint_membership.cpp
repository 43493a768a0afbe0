// All that reads a membership must also see its outgoing half.
#include "little_raft/node/cluster/membership/inspection.hpp"
#include "little_raft/node/cluster/version_gate.hpp"
#include "little_raft/node/transport/handshake.hpp"
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;
using Stored = DrivenMachine::Machine::Storage;

/// Replica 3 leaves, and replica 4 comes.
const Membership joint{{voter(1), voter(2), voter(4)}, three_voters};

/// Replica 1 has stopped in the middle of that change.
struct Stopped {
    explicit Stopped(bool is_in_snapshot) {
        open();
        storage->save_snapshot({{{1}, {1}},
                                SharedBytes(std::string("state")),
                                is_in_snapshot ? joint : Membership{three_voters}});
        storage->compact({{1}, {1}});
        Stored::Entries entries{{{1}, Proposal{}}};
        if (!is_in_snapshot) entries.push_back({{1}, joint});
        storage->append({2}, entries);
        storage->sync_and_wait();
    }

    void open() {
        storage.emplace(StorageOptions{"/data", {1}, "test", {}, {}}, [] {});
    }
    bool move(const std::vector<Member>& moves) {
        open();
        return move_members(*storage, moves);
    }
    std::string inspect() {
        storage.reset();
        return Inspection<Proposal, SimulatedDisk>("/data").text();
    }

    SimulatedProcess process;
    std::optional<Stored> storage;
};

}  // namespace

TEST_CASE("joint_membership_is_moved_in_both_halves") {
    const std::vector<Member> moves{{{1}, "a:1"}, {{2}, "b:1"}, {{3}, "c:1"}, {{4}, "d:1"}};
    for (const bool is_in_snapshot : {false, true}) {
        Stopped replica(is_in_snapshot);
        const std::string before = replica.inspect();
        CHECK_THROWS_WITH(replica.move({moves[0], {{5}, "e:1"}}),
                          doctest::Contains("not know of a member 5"));
        CHECK(replica.inspect() == before);
        CHECK(replica.move(moves));
        replica.process.volume.lose_power(replica.process.random);
        CHECK(contains(replica.inspect(),
                       "members: 1=a:1 2=b:1 4=d:1, changing from 1=a:1 2=b:1 3=c:1\n"));
        CHECK(!replica.move(moves));
        CHECK(replica.storage->start().address == "a:1");
        const auto snapshot = replica.storage->snapshot().value();
        CHECK(snapshot.membership.members[0].address == "a:1");
        CHECK(std::string(snapshot.data) == "state");
    }
}

TEST_CASE("joint_membership_needs_both_majorities") {
    ScriptedView view;
    view.establish(joint);
    for (std::uint64_t down = 0; down < 8; ++down) {
        view.disconnected.clear();
        for (std::uint64_t id = 2; id <= 4; ++id)
            if (down >> (id - 2) & 1) view.disconnected.insert(id);
        const auto is_up = [&](std::uint64_t id) { return view.is_connected({id}); };
        CHECK(view.has_majority() == (is_up(2) || (is_up(3) && is_up(4))));
    }
    view.disconnected = {2};
    view.establish({{voter(1), voter(2), learner(3)}});
    CHECK(!view.has_majority());
    view.establish({{voter(1), learner(3)}, {voter(1), voter(2)}});
    CHECK(!view.votes_alone());
    view.establish({{voter(1), learner(3)}});
    CHECK(view.votes_alone());
}

TEST_CASE("joint_membership_removes_nobody_until_its_successor_is_applied") {
    Roster<Address> roster([](ReplicaId id) { return id.value <= 5; });
    const auto removed = [&] {
        std::string ids;
        for (std::uint64_t id = 1; id <= 6; ++id)
            if (roster.is_removed({id})) ids += std::to_string(id);
        return ids;
    };
    roster.enter(joint);
    roster.settle(joint);
    CHECK(roster.votes({3}));
    CHECK(roster.members().contains({3}));
    CHECK(!roster.find_member({3}));
    CHECK(removed() == "");
    roster.enter({joint.members});
    CHECK(removed() == "");
    roster.settle({joint.members});
    CHECK(removed() == "35");
    CHECK(roster.removed().size() == 1);
    // A later change, which may still be overruled, is in force when this membership is applied.
    roster.enter({{voter(1), voter(2)}});
    CHECK(removed() == "3");
    roster.settle({joint.members});
    CHECK(removed() == "3");
}

TEST_CASE("joint_membership_keeps_ids_and_programs_of_both_halves") {
    SimulatedProcess process;
    DrivenMachine replica(process, "/data");
    replica.apply({.command = RecordPrograms{{{{3}, {}}}}});
    const ProgramRegister& programs = replica.keeper.state().cluster.programs;
    replica.machine.note_members(joint);
    CHECK(programs.size() == 1);
    replica.machine.note_members({{voter(1)}});
    CHECK(programs.empty());
    CHECK(replica.machine.was_member({3}));
    CHECK(replica.machine.next_id() == 5);
}

TEST_CASE("joint_membership_holds_the_cluster_version_back") {
    struct Programs {
        Introduction introduction() const { return {.version_max = 4}; }
        std::uint64_t cluster_version_of(ReplicaId id) const { return id.value == oldest ? 2 : 4; }
        std::uint64_t oldest;
    };
    ScriptedView view;
    view.establish(joint);
    for (std::uint64_t oldest = 1; oldest <= 4; ++oldest) {
        CHECK(cluster_version_to_propose(1, 1, view, Programs{oldest}).value() == 2);
        CHECK(!cluster_version_to_propose(2, 1, view, Programs{oldest}));
    }
}
