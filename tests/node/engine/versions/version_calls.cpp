// The register of programs and release_version(), while leaders and members change.
#include "little_raft/node/engine/versions/upgrades.hpp"
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

struct ScriptedConnections {
    const Introduction* introduction_of(ReplicaId id) const {
        return said.contains(id.value) ? &said.at(id.value) : nullptr;
    }
    void announce_program(const ProgramNotice& notice) { said[1].program = notice; }
    void start(std::uint64_t id, const ProgramVersions& versions) {
        said[id] = {.version_max = latest_cluster_version, .program = ProgramNotice{versions}};
    }

    std::map<std::uint64_t, Introduction> said;
};

/// Replica 1 leads. All three programs have version 2, and replica 3 holds version 1.
struct Upgrading {
    Upgrading() {
        options.election_timeout = 1s;
        view.establish({three_voters});
        replica.begin_cluster();
        for (std::uint64_t id = 1; id <= 3; ++id) connections.start(id, {1, 2, id == 3 ? 1u : 0u});
    }

    /// Returns what it has sent and proposed.
    std::string advance(Duration later = {}) {
        upgrades.advance(now += later);
        upgrades.expire(now, "the time is over");
        for (const Proposal& proposal : replica.machine.get_pending_transitions()) {
            if (proposal.holds<RaiseNodeVersion>()) done += "raises ";
            if (const auto* record = std::get_if<RecordPrograms>(&proposal.command))
                for (const auto& [id, program] : record->programs)
                    done += fmt::format("records {} ", id.value);
        }
        return std::exchange(done, {});
    }
    void note_sent(ReplicaId to, const PeerMessage& message) {
        const bool is_release = std::holds_alternative<VersionRelease>(message);
        done += fmt::format("{} {} ", is_release ? "asks" : "tells", to.value);
    }
    void hear(std::uint64_t from, PeerMessage message) {
        CHECK(upgrades.on_member_message({from}, message));
    }
    void record(std::uint64_t id, const MemberProgram& program = {{1, 2}}) {
        replica.apply({.command = RecordPrograms{{{{id}, program}}}});
    }
    void elect(std::uint64_t id) {
        ++replica.status.term.value;
        replica.status.leader = ReplicaId{id};
    }

    SimulatedProcess process;
    DrivenMachine replica{process, "/data", [](Service& made) { made.version_max = 2; }};
    NodeOptions options;
    ScriptedView view;
    TransportCounters counters;
    ScriptedConnections connections;
    Time now = Time(1h);
    std::string done;
    Ending release;
    EngineContext<SimulatedEnvironment> context{options,
                                                replica.status,
                                                view,
                                                counters,
                                                replica.machine,
                                                {},
                                                std::bind_front(&Upgrading::note_sent, this)};
    Upgrades<SimulatedEnvironment, ScriptedConnections> upgrades{
        context, connections, replica.storage, [](std::uint64_t, const auto&) {}};
};

}  // namespace

TEST_CASE("register_hears_of_a_program_until_its_record_is_right") {
    Upgrading site;
    site.elect(2);
    CHECK(site.advance() == "tells 2 ");
    CHECK(site.advance(999ms) == "");
    CHECK(site.advance(1ms) == "tells 2 ");
    site.elect(3);
    site.view.disconnected = {3};
    CHECK(site.advance() == "");
    site.view.disconnected = {};
    CHECK(site.advance() == "tells 3 ");
    site.record(1);
    CHECK(site.advance(1s) == "");
    site.record(1, MemberProgram{});  // Of an earlier process.
    CHECK(site.advance() == "tells 3 ");
}

TEST_CASE("register_gets_no_outdated_record") {
    Upgrading site;
    site.hear(2, MemberProgram{{1, 2}});
    CHECK(site.advance() == "records 1 records 2 ");
    site.record(1);
    CHECK(site.advance() == "records 2 ");
    SUBCASE("it is recorded") { site.record(2); }
    SUBCASE("the member has left") { site.view.change_to({voter(1), voter(3)}); }
    SUBCASE("another replica has led meanwhile") {
        site.elect(3);
        site.advance();
        site.hear(2, MemberProgram{{1, 2}});
        site.elect(1);
    }
    CHECK(site.advance() == "");
}

TEST_CASE("release_is_not_remembered_by_the_leader") {
    Upgrading site;
    site.record(1);
    site.connections.said.erase(2);
    site.hear(3, VersionRelease{2});
    CHECK(site.advance() == "");
    site.connections.start(2, {1, 2});
    CHECK(site.advance() == "");
    site.hear(3, VersionRelease{1});
    CHECK(site.advance() == "");
    site.hear(3, VersionRelease{2});
    CHECK(site.advance() == "raises ");
}

TEST_CASE("release_is_repeated_until_it_ends") {
    Upgrading site;
    site.record(1);
    site.elect(2);
    site.upgrades.add_release(site.release.call(Call::release_version, site.now + 10s));
    CHECK(site.advance() == "asks 2 ");
    CHECK(site.advance(99ms) == "");
    CHECK(site.advance(1ms) == "asks 2 ");
    SUBCASE("with the upgrade") {
        site.replica.apply({.command = RaiseNodeVersion{2}});
        site.advance();
        CHECK(site.release.kind == "done");
    }
    SUBCASE("at its deadline") {
        site.advance(9900ms);
        CHECK(site.release.kind == "unknown");
    }
    CHECK(site.advance(1s) == "");
    CHECK(site.upgrades.is_idle());
}

TEST_CASE("release_is_not_done_while_a_member_lacks_the_version") {
    Upgrading site;
    site.record(1);
    site.connections.said.erase(2);
    site.upgrades.add_release(site.release.call(Call::release_version, site.now + 10s));
    CHECK((site.advance() == "" && site.release.is_open()));
    SUBCASE("it stays down") {
        site.advance(10s);
        CHECK(site.release.is("not_done", "replica 2 is not connected"));
    }
    SUBCASE("it starts the old program") {
        site.connections.start(2, {1, 1});
        site.advance();
        CHECK(site.release.is("not_done", "replica 2 runs a program of version 1"));
    }
}
