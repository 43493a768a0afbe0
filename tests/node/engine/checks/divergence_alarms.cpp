// Which alarms a replica raises and stores, and at which entries it takes a digest of its state.
#include "little_raft/node/engine/checks/divergence_file.hpp"
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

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

TEST_CASE("alarms_are_the_first_of_each_kind_for_each_replica_and_are_stored") {
    Alarmed site;
    CHECK(site.alarms.add({2}, {1}, {2}, false));
    CHECK(!site.file.is_idle());
    site.file.advance(site.time);
    CHECK(!site.alarms.add({2}, {3}, {4}, false));
    CHECK((site.alarms.add({2}, {3}, {4}, true) && site.alarms.add({3}, {3}, {4}, false)));
    CHECK((site.log.count("answers differ") == 2 && site.log.count("states differ") == 1));
    site.advance();
    CHECK(!site.file.is_idle());  // The later two came during the write.
    site.advance();
    CHECK((site.file.is_idle() && site.stored() == 3));
    site.alarms.forget_if([](ReplicaId id) { return id.value == 2; });
    site.advance();
    CHECK(site.stored() == 1);
}

TEST_CASE("alarms_are_stored_later_after_a_failure") {
    Alarmed site;
    site.volume.faults.capacity = 0;
    site.alarms.add({2}, {1}, {2}, false);
    site.advance();
    site.advance(5s);
    CHECK((site.file.is_idle() && site.log.count("not stored yet") == 1));
    site.volume.faults.capacity.reset();
    site.advance(4999ms);
    CHECK(site.stored() == 0);
    site.advance(1ms);
    CHECK(site.stored() == 1);
    site.alarms.add({3}, {1}, {2}, false);
    CHECK(!site.file.is_idle());
}

TEST_CASE("alarms_compare_types_if_both_are_known_and_else_programs") {
    for (const bool is_same_program : {false, true}) {
        CHECK((are_comparable(5, 5, is_same_program) && !are_comparable(5, 7, is_same_program)));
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
    CHECK((advance_to(10) == "2:9-10 " && alarms.all().empty()));
    for (int copies = 0; copies < 2; ++copies) comparison.on({2}, {0, {9}, {10}, 99});
    CHECK(advance_to(11) == "2:9-10 ");
    // Under load, it reports before the others forget the range.
    CHECK(advance_to(10 + AnswerHistory::entries_max / 8) == "");
    CHECK(advance_to(11 + AnswerHistory::entries_max / 8) == "2:10-8203 ");
    CHECK(advance_to(12 + AnswerHistory::entries_max / 8) == "");
}

TEST_CASE("digests_are_taken_only_at_entries_that_somebody_may_wait_for") {
    SimulatedProcess process;
    DrivenMachine replica(process, "/data", [&](Service& made) {
        made.digest_state = [] { return StateDigest{7}; };
        made.digests_off_loop = true;
    });
    auto& digests = replica.machine.digests();
    const auto takes_digest = [&] {
        replica.apply({.command = VerifyState{}});
        return digests.result_at(replica.status.last_applied).digest.has_value();
    };
    digests.begin_after({1}, {2});
    CHECK(!takes_digest());
    SUBCASE("it is replayed") { CHECK(!takes_digest()); }
    SUBCASE("a later leader has replaced it") {
        replica.status.term = {2};
        CHECK(takes_digest());
    }
    CHECK(takes_digest());
    digests.pass_over({5});
    digests.pass_over({4});
    CHECK((!takes_digest() && !takes_digest() && takes_digest()));

    CHECK(!digests.take({7}));
    replica.machine.advance();
    CHECK((replica.machine.is_raft_state_busy() && !replica.machine.is_at_rest()));
    digests.pass_over({7});
    CHECK((takes_digest() && replica.machine.is_at_rest()));

    CHECK(!digests.take({8}));
    digests.on_snapshot();
    CHECK(!digests.waits_to_begin());
    replica.machine.state().runner().skip_up_to({"cluster", 8'000'001});
    CHECK((!takes_digest() && takes_digest()));
    for (int count = 0; count < 127; ++count) takes_digest();
    CHECK((!digests.result_at({8}).digest && digests.result_at({9}).digest));
    takes_digest();
    CHECK(!digests.result_at({9}).digest);
}
