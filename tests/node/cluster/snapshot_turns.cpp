// Which saves a replica announces, and for how long it puts off its snapshot while another saves.
#include "little_raft/node/cluster/snapshots/snapshot_turns.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;
using enum SavePhase;

constexpr Time start = Time(1h);

Status status_of(std::uint64_t id) {
    Status status = status_with_leader(1);
    status.id = {id};
    return status;
}

}  // namespace

TEST_CASE("turns_only_long_saves_are_announced") {
    SnapshotTurns turns(50ms, 500ms);
    CHECK(!turns.maybe_announce(holds_state, start));
    CHECK(!turns.maybe_announce(none, start + 60ms));
    CHECK(!turns.maybe_announce(holds_state, start + 100ms));
    CHECK(turns.maybe_announce(holds_state, start + 150ms).value().number == 2);
    CHECK(!turns.maybe_announce(holds_state, start + 199ms));
    CHECK(turns.maybe_announce(holds_state, start + 200ms).value().number == 2);
}

TEST_CASE("turns_last_until_an_announced_save_is_finished") {
    SnapshotTurns turns(50ms, 500ms);
    CHECK(!turns.maybe_announce(holds_state, start));
    CHECK(turns.maybe_announce(holds_state, start + 50ms).value().number == 1);
    CHECK(turns.maybe_announce(finishes, start + 100ms).value().number == 1);
    CHECK(!turns.maybe_announce(none, start + 150ms));

    // This one gives the state back at once.
    CHECK(!turns.maybe_announce(holds_state, start + 200ms));
    CHECK(!turns.maybe_announce(finishes, start + 250ms));
    CHECK(!turns.maybe_announce(finishes, start + 300ms));
}

TEST_CASE("turns_go_by_id") {
    SnapshotTurns first(50ms, 500ms), second(50ms, 500ms);
    first.on({3}, {1}, status_of(1), start);
    second.on({3}, {1}, status_of(2), start);
    CHECK(first.must_wait(start + 499ms));
    CHECK(!first.must_wait(start + 500ms));
    CHECK(second.must_wait(start + 550ms));  // By then it has heard of the first one's save.
    CHECK(!second.must_wait(start + 1s));
}

TEST_CASE("turns_starve_nobody") {
    SnapshotTurns turns(50ms, 500ms);
    turns.on({2}, {1}, status_of(1), start);
    turns.on({3}, {1}, status_of(1), start + 400ms);
    turns.on({2}, {2}, status_of(1), start + 800ms);
    CHECK(turns.must_wait(start + 899ms));
    CHECK(!turns.must_wait(start + 900ms));
}

TEST_CASE("turns_wait_for_as_long_as_one_save_is_announced") {
    SnapshotTurns turns(50ms, 500ms);
    const Status status = status_of(1);
    CHECK(!turns.must_wait(start));
    turns.on({2}, {1}, status, start);
    turns.on({2}, {1}, status, start + 400ms);
    CHECK(turns.must_wait(start + 899ms));
    CHECK(!turns.must_wait(start + 900ms));
}

TEST_CASE("turns_wait_for_a_members_next_save_only_after_a_chance_to_save") {
    SnapshotTurns turns(50ms, 500ms);
    const Status status = status_of(1);
    turns.on({2}, {1}, status, start);
    Time next = start + 400ms;
    bool waits = true;
    SUBCASE("the wait was over") { next = start + 500ms; }
    SUBCASE("this replica has begun a save") { turns.maybe_announce(holds_state, start); }
    SUBCASE("neither") {
        turns.maybe_announce(none, start);
        waits = false;
    }
    turns.on({2}, {2}, status, next);
    CHECK(turns.must_wait(next + 499ms) == waits);
}

TEST_CASE("turns_tell_whether_the_save_under_way_was_announced") {
    SnapshotTurns turns(50ms, 500ms);
    turns.maybe_announce(holds_state, start);
    CHECK(!turns.maybe_announce(holds_state, start + 49ms));
    CHECK(!turns.has_announced());
    turns.maybe_announce(holds_state, start + 50ms);
    turns.maybe_announce(finishes, start + 51ms);
    CHECK(turns.has_announced());
    turns.maybe_announce(none, start + 52ms);
    CHECK(!turns.has_announced());
}
