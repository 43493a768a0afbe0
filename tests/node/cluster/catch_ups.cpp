// What a leader says of a follower that catches up.
#include "little_raft/node/cluster/health/catch_ups.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Replica 3 is sent a snapshot of 1 GB that ends at entry 100. This also stands for the KeptLog.
struct Sending {
    Sending() {
        status.commit_index = status.first_log_index = {1000};
        little_raft::detail::set_state(peer, Progress::snapshot, {101});
    }

    Index base() const { return kept_base; }
    const char* why_cut() const { return "the log is cut"; }
    std::uint64_t snapshot_bytes() const { return 1'000'000'000; }

    std::string after_seconds(int seconds, const std::function<void()>& each_second) {
        std::vector<CatchUp> all;
        for (; seconds > 0; --seconds) {
            each_second();
            peer.last_contact = peer.responded;
            watch.watch_transfers(*this);
            all = watch.measure(peer.responded += 1s);
        }
        return all.empty() ? "" : describe(all.front());
    }

    Status status = status_with_leader(1);
    Progress& peer = status.progress[2];
    Index kept_base{100};
    RecordedLog log;
    CatchUps watch{status, log.logger()};
};

}  // namespace

TEST_CASE("a_catch_up_shows_its_progress_and_its_end") {
    Sending leader;
    CHECK(leader.after_seconds(10, [&] { leader.peer.offset += 1'000'000; }) ==
          "replica 3 has 10.0 of 1000.0 MB of the snapshot, and should have received everything "
          "in about 16 min; "
          "it must then load the snapshot and receive the later entries");
    CHECK(leader.log.count("MB of the snapshot") == 1);
    little_raft::detail::on_success(leader.peer, {100}, {1000});
    auto receives = [&](std::uint64_t entries) {
        return [&, entries] {
            leader.status.commit_index.value += 10;
            leader.peer.match_index.value += entries;
        };
    };
    CHECK(leader.after_seconds(10, receives(5)) ==
          "replica 3 has 950 entries left to receive, and is not catching up yet");
    CHECK(leader.after_seconds(10, receives(30)) ==
          "replica 3 has 750 entries left to receive, and should have received everything in about "
          "38 s");
    CHECK(leader.after_seconds(1, receives(750)).empty());
    CHECK(leader.log.count("dropped") == 0);
}

TEST_CASE("a_whole_transfer_neither_falls_back_nor_exceeds_its_total") {
    Sending leader;
    leader.peer.offset_max = leader.snapshot_bytes() + 1'000'000;
    for (const std::uint64_t offset : {leader.peer.offset_max, std::uint64_t{0}})
        CHECK(contains(leader.after_seconds(3, [&] { leader.peer.offset = offset; }),
                       "has 1000.0 of 1000.0 MB"));
}

TEST_CASE("a_follower_that_has_dropped_a_partial_snapshot_has_none_of_its_bytes") {
    Sending leader;
    leader.after_seconds(3, [&] { leader.peer.offset_max = leader.peer.offset += 1'000'000; });
    CHECK(contains(leader.after_seconds(3, [&] { leader.peer.offset = 0; }), "has 0.0 of"));
}

TEST_CASE("a_dropped_transfer_causes_one_warning_with_its_cause") {
    const std::map<std::string, void (*)(Sending&)> causes{
        {"the log is cut", [](Sending& leader) { ++leader.kept_base; }},
        {"the leader has changed", [](Sending& leader) { ++leader.status.term.value; }},
        {"the snapshot cannot be read", [](Sending& leader) { ++leader.peer.next_index; }},
        {"that replica has restarted", [](Sending& leader) { leader.peer.offset = 0; }}};
    for (const auto& [cause, drop] : causes) {
        Sending leader;
        leader.after_seconds(1,
                             [&] { leader.peer.offset = 9'000'000; });  // Of an earlier snapshot.
        leader.after_seconds(1, [&] { leader.peer.offset = 1'000'000; });
        drop(leader);
        leader.after_seconds(3, [] {});
        CHECK(leader.log.count("to replica 3 was dropped, because " + cause) == 1);
        CHECK(leader.log.count("dropped") == 1);
    }
}
