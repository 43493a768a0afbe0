// What a report takes from the replica, the transport and the storage.
#include "little_raft/node/cluster/health/report.hpp"

#include "little_raft/node/transport/endpoint.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// The transport and the storage of replica 1.
struct Sources : ScriptedView {
    struct Figures {
        Duration last = 1ms, usual = 2ms;
    };

    Sources() { establish({three_voters}); }
    Report make() { return make_report(status, *this, *this); }

    bool is_contradicted(ReplicaId) const { return false; }
    bool has_lost_disk(ReplicaId id) const { return id.value == announces_loss; }
    std::uint64_t priority_of(ReplicaId id) const { return 10 * id.value; }
    const Introduction& introduction() const { return said; }
    bool asks_to_join() const { return joins; }
    std::optional<std::time_t> certificate_expiry() const { return 1234; }
    const TransportCounters& counters() const { return counted; }

    std::string identity() const { return "\x01\xab"; }
    std::uint64_t cluster_version() const { return 3; }
    std::optional<Contradiction> contradiction() const { return {}; }
    std::optional<Outvoted> outvoted() const { return {}; }
    bool uses_direct_appends() const { return true; }
    Duration waited() const { return 5ms; }
    Figures figures() const { return {}; }

    Status status = status_with_leader(1);
    Introduction said;
    TransportCounters counted{9, 1, 2, 3, 4, 5};
    std::uint64_t announces_loss = 0;
    bool joins = false;
};

/// The ids of the members that have this flag.
std::string ids_with(const Report& report, bool MemberReport::*flag) {
    std::string ids;
    for (const MemberReport& member : report.members)
        if (member.*flag) ids += std::to_string(member.id.value);
    return ids;
}

}  // namespace

TEST_CASE("report_has_the_figures_of_storage_and_transport") {
    const Report report = Sources().make();
    CHECK(report.identity == "01ab");
    CHECK(report.cluster_version == 3);
    CHECK((report.sync_wait == 5ms));
    CHECK((report.usual_sync == 2ms));
    CHECK(report.certificate_expiry.value() == 1234);
    std::string refusals;
    for (const auto& [reason, count] : report.refusals)
        refusals += fmt::format("{}={} ", reason, count);
    CHECK(refusals == "cluster=1 tls=2 secret=3 unknown=4 garbage=5 ");
}

TEST_CASE("report_has_each_condition_of_the_replica_apart") {
    for (int condition = 0; condition <= 4; ++condition) {
        Sources sources;
        if (condition == 1) sources.establish({three_voters, {voter(1)}});
        sources.said.disk = condition == 2 ? Introduction::lost : Introduction::empty;
        sources.is_refused_as_removed = condition == 3;
        sources.joins = condition == 4;
        const Report report = sources.make();
        CHECK(report.changes_members == (condition == 1));
        CHECK(report.lost_disk == (condition == 2));
        CHECK(report.was_removed == (condition == 3));
        CHECK(report.is_joining == (condition == 4));
    }
}

TEST_CASE("report_describes_each_member") {
    Sources sources;
    sources.establish({{voter(1), voter(2), learner(4), learner(5)}, three_voters});
    sources.status.progress[2] = {.id = {3}, .votes_outgoing = true, .lost = true};
    sources.status.progress.push_back({.id = {4}});
    sources.disconnected = {1, 3};
    sources.announces_loss = 5;
    const Report report = sources.make();
    CHECK(ids_with(report, &MemberReport::votes) == "123");
    CHECK(ids_with(report, &MemberReport::is_connected) == "1245");
    CHECK(ids_with(report, &MemberReport::lost_disk) == "35");
    REQUIRE(report.find_member({4}));
    CHECK(report.find_member({4})->address == address_of(4).text());
    CHECK(report.find_member({4})->priority == 40);
    CHECK(!report.members.at(4).match_index);
    CHECK(!report.find_member({6}));
}

TEST_CASE("report_has_the_progress_of_others_only_on_the_leader") {
    Sources sources;
    sources.status.last_log_index = {10};
    sources.status.progress[0].match_index = {11};
    for (const std::size_t follower : {1u, 2u}) {
        Progress& peer = sources.status.progress[follower];
        peer.match_index = {4};
        peer.state = Progress::snapshot;
        peer.offset = 700;
    }
    sources.disconnected = {3};
    Report report = sources.make();
    CHECK(report.lag_of(report.members.at(0)).value() == 0);
    CHECK(report.lag_of(report.members.at(1)).value() == 6);
    REQUIRE(report.snapshots.size() == 1);
    CHECK(report.snapshots[0].activity == SnapshotActivity::sending);
    CHECK(report.snapshots[0].bytes_done == 700);
    CHECK(report.snapshots[0].bytes_total == 0);
    CHECK(report.snapshots[0].to.value().value == 2);

    sources.status.leader = ReplicaId{2};
    report = sources.make();
    CHECK(!report.lag_of(report.members.at(1)));
    CHECK(report.snapshots.empty());
}
