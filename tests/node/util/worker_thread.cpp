// The thread that runs background jobs, and the pause of the real host.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/util/worker_thread.hpp"

#include <doctest/doctest.h>

#include "little_raft/node/util/host.hpp"
#include "tests/node/fixtures/waiting.hpp"

using namespace thread_tests;

TEST_CASE("worker_thread_drains_the_job_that_runs_and_those_that_wait") {
    node::detail::WorkerThread worker;
    HeldJob job;
    worker.post([&] { job.run(); });
    job.has_begun.wait();
    CHECK(job.is_awaited_by([&] { worker.drain(); }));

    std::vector<int> done, expected;
    for (int number = 0; number < 100; ++number) {
        worker.post([&done, number] { done.push_back(number); });
        expected.push_back(number);
        if (number % 10 != 9) continue;
        worker.drain();
        REQUIRE(done == expected);
    }
}

TEST_CASE("worker_thread_stops_after_the_jobs_that_were_posted") {
    int done = 0;
    HeldJob job;
    {
        node::detail::WorkerThread worker;
        worker.post([&] { job.run(); });
        job.has_begun.wait();
        worker.post([&] { ++done; });
        CHECK(job.is_awaited_by([&] { worker.stop(); }));
        CHECK(done == 1);
        worker.post([&] { ++done; });
    }
    CHECK(done == 1);
}

TEST_CASE("system_host_sleeps_for_the_whole_pause") {
    const Time began = Clock::now();
    node::detail::SystemHost::sleep_for(5ms);
    CHECK((Clock::now() - began >= 5ms));
}
