// How replicas compare their answers, which alarms they raise, and how they store those.
#include "little_raft/node/engine/checks/divergence.hpp"

#include "little_raft/node/engine/checks/divergence_file.hpp"
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

/// Replica 1, which follows replica 2.
struct Answering {
    Answering() { view.establish({three_voters}); }

    void apply(std::uint64_t digest) { history.add(++status.last_applied, digest); }
    /// The reports that it sends, as "to:after-last=digest ".
    std::string advance(Duration later = {}) {
        comparison.advance(now += later, view);
        return std::exchange(sent, {});
    }

    ScriptedView view;
    Status status = status_with_leader(2);
    Time now = Time(1h);
    AnswerHistory history;
    Divergences divergences{{1}, {}};
    std::string sent;
    AnswerComparison comparison{
        history, {}, status, divergences, [this](ReplicaId to, const AnswerReport& report) {
            sent += fmt::format("{}:{}-{}={} ", to.value, report.after.value, report.last.value,
                                report.digest);
        }};
};

struct Alarmed : SimulatedProcess {
    Alarmed() { make_directory("/data"); }
    void advance(Duration later = {}) {
        file.advance(time += later);
        run_for(1s);
        file.advance(time);
    }
    static std::size_t stored() {
        Divergences found({1}, {});
        const DivergenceFile<SimulatedDisk> reader("/data", found, {});
        return found.all().size();
    }

    RecordedLog log;
    Time time = Time(1h);
    Divergences alarms{{1}, log.logger()};
    DivergenceFile<SimulatedDisk> file{"/data", alarms, log.logger()};
};

}  // namespace

TEST_CASE("answers_are_reported_once_between_leader_and_follower") {
    Answering replica;
    for (const std::uint64_t digest : {1u, 2u}) replica.apply(digest);
    CHECK(replica.advance() == "2:0-2=3 ");
    replica.apply(4);
    CHECK(replica.advance() == "");
    CHECK(replica.advance(1s) == "2:2-3=4 ");
    CHECK(replica.advance(1s) == "");
    replica.status.leader = ReplicaId{1};
    replica.apply(8);
    CHECK(replica.advance(1s) == "2:3-4=8 3:0-4=15 ");
}

TEST_CASE("answers_are_compared_once_their_range_is_applied") {
    Answering replica;
    replica.advance();
    replica.apply(1);
    replica.comparison.on({2}, {0, {0}, {2}, 3});
    replica.comparison.on({2}, {0, {2}, {3}, 5});
    replica.comparison.on({3}, {/*program=*/1, {2}, {3}, 5});
    CHECK(replica.advance() == "");
    replica.apply(2);
    CHECK(replica.advance() == "");
    replica.apply(4);
    CHECK(replica.advance() == "2:2-3=4 ");
    const NodeDivergence found = replica.divergences.all().at(0);
    CHECK(found.first_command == 3'000'001);
    CHECK(found.last_command == 3'999'999);
}

TEST_CASE("alarms_are_the_first_of_each_kind_for_each_replica_and_are_stored") {
    Alarmed site;
    CHECK(site.alarms.add({2}, {1}, {2}, false));
    CHECK(!site.file.is_idle());
    site.file.advance(site.time);
    CHECK(!site.alarms.add({2}, {3}, {4}, false));
    CHECK(site.alarms.add({2}, {3}, {4}, true));
    CHECK(site.alarms.add({3}, {3}, {4}, false));
    CHECK(site.log.count("answers differ") == 2);
    CHECK(site.log.count("states differ") == 1);
    site.advance();
    CHECK(!site.file.is_idle());  // The later two came during the write.
    site.advance();
    CHECK(site.file.is_idle());
    CHECK(site.stored() == 3);
    site.alarms.forget_if([](ReplicaId id) { return id.value == 2; });
    site.advance();
    CHECK(site.stored() == 1);
}

TEST_CASE("alarms_are_stored_later_after_a_failure") {
    Alarmed site;
    site.volume.faults.capacity = 0;
    site.alarms.add({2}, {1}, {2}, false);
    site.advance();
    site.advance(1min);
    CHECK(site.file.is_idle());
    CHECK(site.log.count("not stored yet") == 1);
    site.volume.faults.capacity.reset();
    site.advance();
    CHECK(site.stored() == 0);
    site.advance(1min);
    CHECK(site.stored() == 1);
    site.alarms.add({3}, {1}, {2}, false);
    CHECK(!site.file.is_idle());
}

TEST_CASE("alarms_compare_types_if_both_are_known_and_else_programs") {
    for (const bool is_same_program : {false, true}) {
        CHECK(are_comparable(5, 5, is_same_program));
        CHECK(!are_comparable(5, 7, is_same_program));
        CHECK(are_comparable(0, 5, is_same_program) == is_same_program);
        CHECK(are_comparable(5, 0, is_same_program) == is_same_program);
    }
}

TEST_CASE("alarms_come_only_from_answers_that_both_replicas_know") {
    ScriptedView view;
    view.establish({three_voters});
    view.disconnected = {3};
    Status status = status_with_leader(1);
    AnswerHistory history;
    Divergences alarms({1}, {});
    std::string sent;
    AnswerComparison comparison(history, {}, status, alarms, [&](ReplicaId to, auto& report) {
        sent += fmt::format("{}:{}-{} ", to.value, report.after.value, report.last.value);
    });
    const auto advance_to = [&](std::uint64_t index) {
        history.add(status.last_applied = {index}, 1);
        comparison.advance(Time(1h), view);
        return std::exchange(sent, {});
    };
    comparison.on({2}, {0, {3}, {10}, 99});
    comparison.on({9}, {0, {9}, {10}, 99});
    CHECK(advance_to(10) == "2:9-10 ");
    CHECK(alarms.all().empty());
    for (int copies = 0; copies < 2; ++copies) comparison.on({2}, {0, {9}, {10}, 99});
    CHECK(advance_to(11) == "2:9-10 ");
    // Under load, it reports before the others forget the range.
    CHECK(advance_to(10 + AnswerHistory::entries_max / 8) == "");
    CHECK(advance_to(11 + AnswerHistory::entries_max / 8) ==
          fmt::format("2:10-{} ", 11 + AnswerHistory::entries_max / 8));
    CHECK(advance_to(12 + AnswerHistory::entries_max / 8) == "");
}
