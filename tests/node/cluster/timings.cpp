// How the syncs, commits and applications of entries are timed.
#include "little_raft/node/cluster/health/timings.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

Status with_indexes(std::uint64_t last, std::uint64_t committed, std::uint64_t applied,
                    std::uint64_t in_snapshot = 0) {
    Status status;
    status.last_log_index = {last};
    status.commit_index = {committed};
    status.last_applied = {applied};
    status.snapshot.index = {in_snapshot};
    return status;
}

Time second(int number) { return Time(number * 1s); }

}  // namespace

TEST_CASE("timings_give_the_mean_of_what_was_added_since") {
    Histogram histogram;
    histogram.add(8s, 2);
    const Histogram earlier = histogram;
    CHECK(!histogram.mean_since(earlier));
    histogram.add(1s, 3);
    histogram.add(5s, 1);
    CHECK(histogram.mean_since(earlier).value() == 2);
}

TEST_CASE("timings_count_each_sync_once") {
    Stopwatch watch;
    watch.on_syncs(1, 1s);
    watch.on_syncs(1, 8s);
    watch.on_syncs(3, 2s);
    CHECK(watch.timings().sync.count == 3);
    CHECK(watch.timings().sync.sum == 5);
}

TEST_CASE("timings_end_a_commit_before_the_poll_and_an_application_after_it") {
    Stopwatch watch;
    watch.start(with_indexes(4, 4, 4));
    watch.on_poll(with_indexes(5, 4, 4), second(1), second(3));
    watch.on_poll(with_indexes(5, 5, 5), second(10), second(14));
    const Timings& timings = watch.timings();
    CHECK(timings.commit.count == 1);
    CHECK(timings.commit.sum == 9);
    CHECK(timings.apply.count == 1);
    CHECK(timings.apply.sum == 4);
}

TEST_CASE("timings_agree_with_a_clock_for_each_entry") {
    Random random(1);
    WaitingEntries entries;
    Histogram waits, expected;
    std::map<std::uint64_t, Time> since;  // Of the entries that wait.
    std::uint64_t last = 0, passed = 0;
    for (int step = 1; step <= 2000; ++step) {
        const Time now = second(step);
        const std::uint64_t index = passed + random.below(8), action = random.below(5);
        if (action < 3) {
            entries.enter({index}, now);
            since.erase(since.upper_bound(index), since.end());
            while (last < index) since[++last] = now;
            last = index;
        } else if (action == 3) {
            passed = std::min(index, last);
            entries.leave({passed}, now, waits);
            for (const auto& [entry, time] : since)
                if (entry <= passed) expected.add(now - time, 1);
        } else {
            entries.skip({passed = index});
            last = std::max(last, index);
        }
        since.erase(since.begin(), since.upper_bound(passed));
        REQUIRE((waits.buckets == expected.buckets));
        REQUIRE(waits.sum == expected.sum);
        REQUIRE((entries.longest_wait(now) == (since.empty() ? 0s : now - since.begin()->second)));
    }
}

TEST_CASE("stopwatch_times_each_entry") {
    Stopwatch watch;
    const auto& [sync, commit, apply] = watch.timings();
    const Time t;
    watch.start(with_indexes(5, 0, 0));
    watch.on_poll(with_indexes(8, 5, 5), t, t);
    CHECK(commit.count == 0);  // Those five were there at the start.
    watch.on_poll(with_indexes(9, 7, 6), t + 1s, t + 2s);
    CHECK(commit.count == 2);
    CHECK(commit.sum == 2);
    CHECK(apply.count == 6);
    CHECK(apply.sum == 1);
    CHECK(watch.apply_wait(t + 4s) == 3s);

    watch.on_poll(with_indexes(7, 7, 7), t + 3s, t + 3s);  // A new leader cuts two entries off,
    watch.on_poll(with_indexes(9, 7, 7), t + 10s, t + 10s);
    watch.on_poll(with_indexes(9, 9, 9), t + 11s, t + 11s);  // ... and its own take one second.
    CHECK(commit.count == 4);
    CHECK(commit.sum == 4);

    watch.on_poll(with_indexes(1001, 1001, 1001, 1000), t + 12s, t + 12s);
    CHECK(commit.count == 5);
    CHECK(apply.count == 10);
    CHECK(watch.apply_wait(t + 13s) == 0s);
}
