// Which clocks count as wrong. simulation/vitals.cpp has whole clusters.
#include "little_raft/node/cluster/leadership/clock_check.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Replica 1 of so many voters.
struct Clocks {
    explicit Clocks(std::uint64_t voters)
        : check(
              {1},
              [voters](const auto& counts) {
                  std::uint64_t count = 0;
                  for (std::uint64_t id = 1; id <= voters; ++id) count += counts({id});
                  return 2 * count > voters;
              },
              1s, log.logger()) {
        set_own(0s);
    }

    Seconds wall(Duration ahead) const { return now.time_since_epoch() + 24h + ahead; }
    void set_own(Duration ahead) { check.on_own_time(wall(ahead), now); }

    /// The answer is delayed on its way back.
    void read(std::uint64_t id, Duration ahead, Duration delay = {}) {
        check.maybe_ask({id}, now, {});
        const Time asked_at = now;
        const Seconds theirs = wall(ahead);
        now += delay;
        check.on_answer({id}, theirs, asked_at, now);
    }

    Time now = Time(1h);
    RecordedLog log;
    ClockCheck check;
};

}  // namespace

TEST_CASE("clock_is_wrong_only_against_a_majority_that_agrees") {
    Clocks clocks(5);
    clocks.read(2, 10s);
    clocks.read(3, 10'500ms);
    clocks.read(4, 20s);
    CHECK(!clocks.check.is_wrong({1}));
    clocks.read(5, 9'800ms);
    for (std::uint64_t id = 1; id <= 5; ++id)
        CHECK(clocks.check.is_wrong({id}) == (id == 1 || id == 4));
    clocks.check.keep_only([](ReplicaId id) { return id != ReplicaId{5}; });
    CHECK(!clocks.check.is_wrong({1}));
}

TEST_CASE("clock_check_takes_no_delay_for_a_difference") {
    Clocks clocks(3);
    for (const std::uint64_t id : {2U, 3U}) clocks.read(id, 0s, 30s);
    CHECK(!clocks.check.is_wrong({1}));
    CHECK(clocks.log.lines.empty());
}

TEST_CASE("clock_is_in_doubt_after_a_step_until_a_later_question_is_answered") {
    Clocks clocks(3);
    for (const std::uint64_t id : {2U, 3U}) clocks.read(id, 0s);
    CHECK(!clocks.check.is_in_doubt(clocks.now));
    const Time before_step = std::exchange(clocks.now, clocks.now + 1ms);
    clocks.set_own(1h);
    clocks.check.on_answer({2}, clocks.wall(0s), before_step, clocks.now);
    CHECK(clocks.check.is_in_doubt(clocks.now));
    SUBCASE("another clock has stepped too") {
        clocks.read(2, 1h);
        CHECK(!clocks.check.is_in_doubt(clocks.now));
        CHECK(!clocks.check.is_wrong({1}));
    }
    SUBCASE("nobody answers") {
        CHECK(!clocks.check.is_in_doubt(clocks.now + 1s));
        CHECK(clocks.check.is_wrong({1}));
    }
}

TEST_CASE("verdict_about_a_clock_outlasts_the_connections_to_its_witnesses") {
    Clocks clocks(3);
    bool are_members = true;
    auto is_wrong = [&] {
        return clocks.check.judge_own_clock([&](ReplicaId) { return are_members; }, clocks.now);
    };
    for (const std::uint64_t id : {2U, 3U}) clocks.read(id, 1h);
    REQUIRE(is_wrong());
    clocks.check.keep_only([](ReplicaId) { return false; });
    clocks.read(2, 1h, /*delay=*/2h);
    CHECK(is_wrong());
    SUBCASE("the clock steps") { clocks.set_own(1h); }
    SUBCASE("a witness agrees") { clocks.read(3, 0s); }
    SUBCASE("the witnesses are removed") { are_members = false; }
    CHECK(!is_wrong());
}
