// The table of backoffs that the replicas share: how long an entry lasts, and which one wins.
#include "little_raft/node/cluster/leadership/transfer_backoffs.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

constexpr Time start = Time(1h);

/// Such as "2@3:60": replica 2 waits for 60 s, as decided in term 3.
std::string announced(const TransferBackoffs& backoffs, Time now,
                      const Status& status = status_with_leader(1)) {
    std::string text;
    for (const PlacementNotice::Backoff& each : backoffs.announce(status, now))
        text += fmt::format(" {}@{}:{}", each.id.value, each.term.value, each.seconds_left);
    return text.empty() ? text : text.substr(1);
}

}  // namespace

TEST_CASE("backoff_lasts_for_its_length_and_is_announced_rounded_up") {
    TransferBackoffs backoffs(60s);
    backoffs.begin({2}, {3}, start);
    CHECK(!backoffs.must_wait({3}, start));
    CHECK(backoffs.must_wait({2}, start + 60s - 1ms));
    CHECK(!backoffs.must_wait({2}, start + 60s));
    CHECK(announced(backoffs, start + 999ms) == "2@3:60");
    CHECK(announced(backoffs, start + 1s) == "2@3:59");
    CHECK(announced(backoffs, start + 1h) == "2@3:0");
}

TEST_CASE("backoff_decision_keeps_the_latest_term") {
    TransferBackoffs backoffs(60s);
    backoffs.hear({{2}, {5}, 10}, start);
    backoffs.begin({2}, {3}, start);
    CHECK(announced(backoffs, start) == "2@5:60");
    backoffs.cancel({2}, {6}, start);
    CHECK(!backoffs.must_wait({2}, start));
    backoffs.hear({{2}, {5}, 60}, start);
    CHECK(announced(backoffs, start) == "2@6:0");
}

TEST_CASE("backoff_is_replaced_by_a_later_term_or_a_much_later_end") {
    struct Row {
        Duration later;
        std::uint64_t term, seconds;
        const char* result;
    };
    const Row rows[] = {{0s, 4, 0, "2@4:0"},   {0s, 2, 60, "2@3:10"},        {0s, 3, 0, "2@3:10"},
                        {0s, 3, 40, "2@3:10"}, {0s, 3, 41, "2@3:41"},        {1h, 3, 30, "2@3:0"},
                        {1h, 3, 31, "2@3:31"}, {0s, 4, UINT64_MAX, "2@4:60"}};
    for (const Row& row : rows) {
        TransferBackoffs backoffs(60s);
        backoffs.hear({{2}, {3}, 10}, start);
        backoffs.hear({{2}, {row.term}, row.seconds}, start + row.later);
        CHECK(announced(backoffs, start + row.later) == row.result);
    }
}

TEST_CASE("backoff_notice_has_the_six_latest_decisions_about_members") {
    TransferBackoffs backoffs(1s);
    Status status;
    const std::uint64_t terms[] = {9, 1, 2, 2, 7, 2, 8, 5, 10};
    for (std::uint64_t id = 1; id <= std::size(terms); ++id) {
        backoffs.begin({id}, {terms[id - 1]}, start);
        if (id != 9) status.progress.push_back({.id = {id}});
    }
    CHECK(announced(backoffs, start, status) == "1@9:1 7@8:1 5@7:1 8@5:1 6@2:1 4@2:1");
}
