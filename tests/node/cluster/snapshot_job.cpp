// The thread that saves or loads a state: its steps, its progress, and how it is cancelled.
#include "little_raft/node/cluster/snapshots/snapshot_job.hpp"

#include "tests/node/fixtures/simulated_process.hpp"

using namespace part_tests;
using Job = SnapshotJob<SimulatedDisk>;

TEST_CASE("snapshot_job_frees_its_work_and_cleans_up_before_it_ends_and_wakes") {
    for (const bool throws : {false, true}) {
        SimulatedProcess process;
        std::string steps;
        std::shared_ptr<void> held(nullptr, [&](void*) { steps += "free "; });
        std::optional<Job> job;
        const auto note = [&](const char* step) {
            steps += std::string(job->has_ended() ? "end " : "") + step;
        };
        job.emplace(
            "works", 0,
            [&, kept = std::move(held)](JobProgress&) {
                note("work ");
                if (throws) throw 7;
            },
            [&] { note("clean "); }, [&] { note("wake"); });
        CHECK(!job->has_ended());
        process.run_for(1s);
        CHECK(steps == "work free clean end wake");
        if (throws) CHECK_THROWS_AS(job->rethrow_failure(), int);
        if (!throws) CHECK_NOTHROW(job->rethrow_failure());
    }
}

TEST_CASE("snapshot_job_that_is_cancelled_ends_after_its_next_block") {
    SimulatedProcess process;
    int blocks = 0, expected = 1;
    const auto work = [&](JobProgress& progress) {
        while (blocks < 3) progress.counter()(static_cast<std::uint64_t>(++blocks));
    };
    const auto nothing = [] {};
    std::optional<Job> job(std::in_place, "works", 0u, work, nothing, nothing);
    SUBCASE("by a call") { job->cancel(); }
    SUBCASE("by its destructor") { job.reset(); }
    SUBCASE("but not otherwise") { expected = 3; }
    process.run_for(1s);
    CHECK(blocks == expected);
}

TEST_CASE("snapshot_job_reports_each_step_of_progress_once") {
    SimulatedProcess process;
    RecordedLog log;
    const auto nothing = [] {};
    Job job(
        "works", 9'000'000, [](JobProgress& progress) { progress.counter()(2'000'000); }, nothing,
        nothing);
    CHECK(!job.report(process.now(), log.logger()));
    process.run_for(1s);
    CHECK(job.report(process.now(), log.logger()));
    CHECK(job.bytes_done() == 2'000'000);
    CHECK(log.lines.empty());
    CHECK(!job.report(process.now() + 5s, log.logger()));
    CHECK(log.count("works: 2 MB of 9 MB") == 1);
}
