// How many terms and indexes a recovery skips, so that no command's number is used twice.
#include "little_raft/node/engine/state/index_gap.hpp"

#include "tests/node/fixtures/parts.hpp"

using namespace part_tests;

TEST_CASE("index_gap_grows_with_the_age_of_the_data_within_bounds") {
    CHECK(default_index_gap({}, -1h) == 10'000'000);
    CHECK(default_index_gap({}, 0s) == 10'000'000);
    CHECK(default_index_gap({}, 1h) == 10'360'000);
    CHECK(default_index_gap({}, 24h * 365 * 50) == 1'000'000'000);
}

TEST_CASE("index_gap_covers_what_a_busy_cluster_wrote_since_its_last_backup") {
    constexpr std::uint64_t entries_per_day = 86'400'000;
    CHECK(default_index_gap({entries_per_day}, 24h) > entries_per_day);
    CHECK(default_index_gap({365 * entries_per_day}, 24h) == 1'000'000'000);
}

TEST_CASE("index_gap_skips_terms_and_indexes_while_the_numbers_fit") {
    const LogPosition skipped = skip_ahead({{3}, {20}}, 100);
    CHECK(skipped.term.value == 103);
    CHECK(skipped.index.value == 120);
    constexpr std::uint64_t index_max = 9'000'000'000'000;
    CHECK(skip_ahead({{3}, {20}}, index_max - 20).index.value == index_max);
    CHECK_THROWS_AS(skip_ahead({{3}, {20}}, index_max - 19), DiskError);

    CHECK(contains(describe_first_number(skipped, 100), "above 122000000: 100 entries"));
    const std::uint64_t last_exact = exact_number_max / numbers_per_entry - 2;
    CHECK(!contains(describe_first_number({{1}, {last_exact}}, 1), "JavaScript"));
    CHECK(contains(describe_first_number({{1}, {last_exact + 1}}, 1), "JavaScript"));
}
