// The parts between the committed log and the machine, each by itself: the outstanding, the pace,
// the applier, a follower's backlog, and the reads that wait.
#include <doctest/doctest.h>

#include <utility>
#include <vector>

#include "../support/support.hpp"

namespace {

using namespace support;
namespace parts = lr::detail;
namespace constants = lr::detail::constants;
using Ids = std::vector<std::uint64_t>;
using enum lr::TransitionState;

const lr::Time now = lr::Time{} + 1h;

/// Entries of term 1, whose ids are their indexes.
parts::Log<Entry> log_of_length(std::uint64_t length) {
    parts::Log<Entry> log;
    for (std::uint64_t id = 1; id <= length; ++id) log.append({{1}, Command{id}});
    return log;
}

// ----- Outstanding
// ------------------------------------------------------------------------------------

TEST_CASE(
    "Outstanding: it counts the bytes of exactly those transitions that have no final state") {
    const auto log = log_of_length(9);
    for (std::uint64_t step = 1; step <= 9; ++step) {
        parts::Outstanding<std::uint64_t> outstanding;
        for (std::uint64_t id = 1; id <= 9; ++id)
            outstanding.add({{1}, {id}}, Command{id}, 10 * id);
        std::uint64_t open = 450, told = 0;
        for (std::uint64_t end = step; end <= 9; end += step) {
            for (int repeat = 0; repeat < 2; ++repeat)
                outstanding.settle({{1}, {end}}, log, {}, [&](auto id, lr::TransitionState state) {
                    CHECK((id == ++told && state == committed));
                    open -= 10 * told;
                });
            CHECK(told == end);
            CHECK(outstanding.has_room(500 - open, 500));
            CHECK(outstanding.has_room(501 - open, 500) == (open == 0));
            CHECK(outstanding.taken.size() <= 2 * (9 - end));
        }
    }
}

TEST_CASE(
    "Outstanding: a snapshot leaves unknown only what lies between last_applied and its end") {
    parts::Outstanding<std::uint64_t> outstanding;
    for (const std::uint64_t id : {3U, 4U, 6U, 7U}) outstanding.add({{1}, {id}}, Command{id}, 1);
    outstanding.add({{2}, {7}}, Command{8}, 1);
    std::vector<lr::TransitionState> states;
    outstanding.settle({{2}, {6}}, log_of_length(7), Index{3},
                       [&](auto, lr::TransitionState state) { states.push_back(state); });
    CHECK((states == std::vector{abandoned_conflict_with_leader, outcome_unknown, outcome_unknown,
                                 abandoned_conflict_with_leader}));
    CHECK(outstanding.bytes == 1);
}

// ----- Pace --------------------------------------------------------------------------------------

/// It knows that its caller polls once a second, and allows one entry in a poll.
parts::Pace pace_with_tick() {
    parts::Pace pace;
    for (int poll = 0; poll < 6; ++poll) pace.begin_poll(1s, 50ms, true);
    REQUIRE(pace.entries_max() == 1);
    return pace;
}

TEST_CASE("Pace: the limit doubles after a poll within the budget, and halves after any other") {
    parts::Pace pace;
    Ids limits;
    for (const lr::Duration took : {50ms, 51ms, 51ms, 900ms, 50ms}) {
        CHECK(!pace.begin_poll(took, 50ms, true));
        limits.push_back(pace.entries_max());
    }
    CHECK((limits == Ids{64, 32, 16, 8, 16}));
    for (int poll = 0; poll < 100; ++poll) pace.begin_poll(0ms, 50ms, true);
    CHECK(pace.entries_max() == constants::paced_entries_max);
}

TEST_CASE("Pace: a write or an early end excuses one poll, and none after the burst") {
    for (const bool burst_ends : {false, true}) {
        parts::Pace wrote, ended;
        wrote.on_write();
        ended.on_early_end();
        CHECK(wrote.begin_poll(1s, 50ms, !burst_ends) == !burst_ends);
        CHECK(!ended.begin_poll(1s, 50ms, !burst_ends));
        for (parts::Pace* pace : {&wrote, &ended}) {
            CHECK(pace->entries_max() == 32);
            CHECK(!pace->begin_poll(1s, 50ms, true));
            CHECK(pace->entries_max() == 16);
        }
    }
}

TEST_CASE("Pace: the budget counts from the end of the caller's tick") {
    parts::Pace pace = pace_with_tick();
    pace.begin_poll(1050ms, 50ms, true);
    pace.begin_poll(1050ms, 50ms, true);
    CHECK(pace.entries_max() == 4);
    pace.begin_poll(1051ms, 50ms, true);
    CHECK(pace.entries_max() == 2);
}

TEST_CASE("Pace: only polls that come much too early, and in a row, make it forget the tick") {
    parts::Pace pace = pace_with_tick();
    for (int round = 0; round < 3; ++round)
        for (const lr::Duration since_last : {249ms, 249ms, 249ms, 250ms})
            pace.begin_poll(since_last, 50ms, false);
    CHECK(pace.entries_max() == 1);
    for (int poll = 0; poll < 4; ++poll) pace.begin_poll(249ms, 50ms, false);
    CHECK(pace.entries_max() == constants::paced_entries_at_first);
}

// ----- Applier -----------------------------------------------------------------------------------

struct NoClock {};

/// A millisecond passes with each reading.
struct Ticking {
    lr::Time get_raft_time() const { return time += 1ms; }
    mutable lr::Time time = now;
};

struct Positioned : Machine {
    void register_raft_position(lr::LogPosition at) { positions.push_back(at); }
    std::vector<lr::LogPosition> positions;
};

struct Stepping : Positioned {
    lr::RaftApplyStep apply_transition(const Command&) { return step; }
    bool is_raft_state_busy() const { return is_busy; }
    lr::RaftApplyStep step = lr::RaftApplyStep::done;
    bool is_busy = false;
};

/// An Applier with a log of 100 entries.
template <class M>
struct Applying {
    using Applier = parts::Applier<M, std::uint64_t, Entry, Applying>;

    typename Applier::Job job() { return {*this, machine, log, last_applied, ready}; }
    void on_applied(const Entry&) {}
    void on_change_settled(lr::MembershipState) {}
    /// With a clock, it has time for five calls.
    template <class C = NoClock>
    std::uint64_t poll(const C& clock = {}) {
        applier.apply_some(job(), parts::WorkBudget<C>{clock, false, 10ms});
        return last_applied.value;
    }
    void take_all() {
        for (std::uint64_t id = 1; id <= 100; ++id)
            applier.outstanding.add({{1}, {id}}, Command{id}, 1);
    }
    std::uint64_t reported_as(lr::TransitionState wanted) const {
        std::uint64_t count = 0;
        for (const auto& [id, state] : machine.states) count += state == wanted ? 1 : 0;
        return count;
    }

    M machine;
    parts::Log<Entry> log = log_of_length(100);
    Index last_applied, ready{100};
    Applier applier;
};

TEST_CASE("Applier: with a clock, each batch is reported when the last one is applied") {
    Applying<Positioned> applying;
    applying.take_all();
    applying.ready = {70};
    for (std::uint64_t end = 5; end <= 70; end += 5) {
        CHECK(applying.poll(Ticking{}) == end);
        CHECK(applying.reported_as(applied) == end);
        CHECK(applying.reported_as(committed) == (end <= 32 ? 32 : end <= 64 ? 64 : 70));
        CHECK(applying.applier.left_some() == (end < 70));
    }
    CHECK(applying.poll(Ticking{}) == 70);
    CHECK(applying.applier.outstanding.bytes == 30);
}

TEST_CASE("Applier: without a clock, it reports as committed only what this poll applies") {
    Applying<Positioned> applying;
    applying.take_all();
    applying.ready = {64};
    for (const std::uint64_t end : {32U, 64U, 64U}) {
        CHECK(applying.poll() == end);
        CHECK(applying.reported_as(committed) == end);
        CHECK(applying.applier.left_some() == (end < 64));
    }
}

TEST_CASE("Applier: a machine is told the position of each transition, and of nothing else") {
    const auto positions_told = [](auto applying) {
        applying.log.truncate_from({2});
        applying.log.append({{2}, lr::Noop{}});
        applying.log.append({{2}, Command{}});
        applying.log.append({{3}, Command{}});
        applying.ready = {4};
        CHECK(applying.poll() == 4);
        return applying.machine.positions;
    };
    const std::vector<lr::LogPosition> expected = {{{1}, {1}}, {{2}, {3}}, {{3}, {4}}};
    CHECK((positions_told(Applying<Positioned>{}) == expected));
    CHECK((positions_told(Applying<Stepping>{}) == expected));
}

TEST_CASE("Applier: a poll makes as many steps as the clock or the pace allows") {
    Applying<Stepping> applying;
    applying.machine.step = lr::RaftApplyStep::partly;
    applying.poll(Ticking{});
    CHECK(applying.machine.positions.size() == 5);
    applying.poll();
    CHECK(applying.machine.positions.size() == 5 + 32);
    applying.machine.step = lr::RaftApplyStep::not_now;
    applying.poll();
    CHECK(applying.machine.positions.size() == 5 + 32 + 1);
}

TEST_CASE("Applier: a transition that is applied in part stays so until it or the state ends") {
    Applying<Stepping> applying;
    applying.machine.step = lr::RaftApplyStep::partly;
    applying.poll();
    applying.machine.step = lr::RaftApplyStep::not_now;
    applying.poll();
    CHECK(!applying.applier.is_state_readable(applying.machine));
    CHECK(applying.applier.has_backlog());
    SUBCASE("it is done") {
        applying.ready = {1};
        applying.machine.step = lr::RaftApplyStep::done;
        CHECK(applying.poll() == 1);
    }
    SUBCASE("a snapshot is set") { applying.applier.on_snapshot_set(); }
    CHECK(applying.applier.is_state_readable(applying.machine));
    CHECK(!applying.applier.has_backlog());
}

TEST_CASE("Applier: a busy machine has a backlog until it is ready, also with nothing to apply") {
    Applying<Stepping> applying;
    applying.ready = {};
    for (const bool is_busy : {true, false}) {
        applying.machine.is_busy = is_busy;
        REQUIRE(applying.applier.has_work({}));
        applying.poll();
        CHECK(applying.applier.has_backlog() == is_busy);
        CHECK(applying.applier.check_stuck() == is_busy);
    }
}

TEST_CASE("Applier: a backlog ends in the poll after a snapshot has replaced it") {
    Applying<Positioned> applying;
    applying.poll();
    lr::Status status;
    status.last_applied = status.commit_index = applying.last_applied = {100};
    applying.applier.on_snapshot_set();
    if (applying.applier.has_work(status)) applying.poll();
    CHECK((!applying.applier.has_backlog() && !applying.applier.has_work(status)));
}

TEST_CASE("Applier: only without a clock does a poll after a write do nothing but apply") {
    const auto only_applies = [](auto clock, bool in_start) {
        Applying<Positioned> applying;
        applying.poll();
        applying.applier.on_write();
        return applying.applier.begin_poll(
            1ms, parts::WorkBudget<decltype(clock)>{clock, in_start, 10ms});
    };
    CHECK(only_applies(NoClock{}, false));
    CHECK(!only_applies(NoClock{}, true));
    CHECK(!only_applies(Ticking{}, false));
}

// ----- Backlog -----------------------------------------------------------------------------------

struct Sized {
    std::uint64_t size = 0;
    std::uint64_t get_id() const { return 0; }
    std::uint64_t get_size() const { return size; }
};

TEST_CASE("Backlog: its limit depends on the unapplied entries alone, whatever was compacted") {
    parts::Log<lr::Entry<Sized>> whole;
    for (std::uint64_t i = 1; i <= 40; ++i) whole.append({{1}, Sized{100 + i * 7 % 5 * 300}});
    const Options options{.uncommitted_entries_max = 9, .uncommitted_bytes_max = 6'000};
    const auto expected = [&](Index match, Index last_applied) {
        Index end = last_applied;
        for (std::uint64_t bytes = 0; end < match && end - last_applied < 9 && bytes < 6'000;)
            bytes += lr::bytes_of(whole[++end]);
        return end;
    };
    for (const std::uint64_t first_match : {5U, 40U})
        for (std::uint64_t later = 2; later <= 14; ++later)
            for (std::uint64_t base = 0; base <= later; ++base) {
                CAPTURE(later);
                CAPTURE(base);
                auto log = whole;
                parts::Backlog backlog;
                REQUIRE(backlog.limit({first_match}, {2}, log, options) ==
                        expected({first_match}, {2}));
                log.compact(log.position_of({base}));
                for (Index at{later}; at.value < later + 12; ++at)
                    REQUIRE(backlog.limit({40}, at, log, options) == expected({40}, at));
            }
}

TEST_CASE("Backlog: the smaller one of the two limits counts, and the last entry may exceed it") {
    const auto log = log_of_length(100);
    const auto limit = [&](std::uint64_t entries_max, std::uint64_t bytes_max) {
        const Options options{.uncommitted_entries_max = entries_max,
                              .uncommitted_bytes_max = bytes_max};
        return parts::Backlog{}.limit({90}, {20}, log, options).value;
    };
    CHECK(limit(10, 11 * sizeof(Entry)) == 30);
    CHECK(limit(11, 10 * sizeof(Entry)) == 30);
    CHECK(limit(50, 10 * sizeof(Entry) + 1) == 31);
    CHECK(limit(50, 1) == 21);
    CHECK(limit(UINT64_MAX, UINT64_MAX) == 90);
}

// ----- Reads -------------------------------------------------------------------------------------

struct Reading : Machine {
    using Read = std::uint64_t;
    Ids get_pending_reads() { return {}; }
    void apply_read(Read read) { served.push_back(read); }
    void abandon_read(Read read) { abandoned.push_back(read); }
    Ids served, abandoned;
};

/// It has time for two reads.
bool serve_two(parts::WaitingReads<std::uint64_t>& waiting, Reading& machine) {
    return waiting.serve(machine, parts::WorkBudget<Ticking>{Ticking{}, false, 4ms});
}

TEST_CASE("WaitingReads: a batch inherits nothing from the one before, however that ended") {
    Reading machine;
    parts::WaitingReads<std::uint64_t> waiting(1);
    waiting.wait({1, 2, 3, 4}, now);
    const parts::ReadId first = waiting.open_request();
    SUBCASE("it was served") {
        waiting.on_answer(first, {5});
        CHECK(!serve_two(waiting, machine));
        CHECK(serve_two(waiting, machine));
        CHECK((machine.served == Ids{1, 2, 3, 4}));
    }
    SUBCASE("it was served in part") {
        waiting.on_answer(first, {5});
        CHECK(!serve_two(waiting, machine));
        waiting.abandon(machine);
        CHECK((machine.served == Ids{1, 2} && machine.abandoned == Ids{3, 4}));
    }
    SUBCASE("it was never answered") { waiting.abandon(machine); }
    CHECK((waiting.open_request() == parts::ReadId::none));

    machine.served.clear();
    waiting.wait({5, 6}, now + 1s);
    waiting.on_answer(first, {5});
    CHECK((!waiting.index && waiting.since == now + 1s));
    CHECK((waiting.open_request() != first && waiting.open_request() != parts::ReadId::none));
    CHECK(serve_two(waiting, machine));
    CHECK((machine.served == Ids{5, 6}));
}

TEST_CASE(
    "WaitingReads: the first answer stands, unless a lower commit index comes before a read") {
    Reading machine;
    parts::WaitingReads<std::uint64_t> waiting(1);
    waiting.wait({1, 2, 3}, now);
    const parts::ReadId request = waiting.open_request();
    waiting.on_answer(request, {5});
    waiting.on_answer(request, {9});
    waiting.on_answer(parts::ReadId::none, {9});
    waiting.on_answer(parts::ReadId::none, {5});
    CHECK((waiting.index == Index{5}));
    SUBCASE("none is served yet") {}
    SUBCASE("some are served") { REQUIRE(!serve_two(waiting, machine)); }
    const bool has_begun = !machine.served.empty();
    waiting.on_answer(parts::ReadId::none, {4});
    CHECK(waiting.index.has_value() == has_begun);
    CHECK((waiting.open_request() == (has_begun ? parts::ReadId::none : request)));
}

TEST_CASE("Leading: a ReadIndex request counts from its first arrival, for each follower") {
    parts::Leading<lr::Noop> leading;
    lr::Progress peer{}, other{};
    const auto begins_round = [&](lr::Progress& asker, lr::Time request, lr::Duration at) {
        leading.on_read_request(asker, parts::to_read_id(request), now + at);
        return std::exchange(leading.has_new_reads, false);
    };
    const lr::Time older{77ns}, newer{78ns};
    CHECK(begins_round(peer, older, 1ms));
    CHECK(!begins_round(peer, older, 2ms));
    CHECK(!begins_round(peer, {}, 3ms));
    CHECK(begins_round(other, older, 4ms));
    CHECK((peer.internal.read == older && peer.internal.read_since == now + 1ms));
    CHECK(begins_round(peer, newer, 5ms));
    CHECK((peer.internal.read == newer && peer.internal.read_since == now + 5ms));
    // After a restart, a follower's numbers may be lower.
    CHECK(begins_round(peer, older, 6ms));
    CHECK((peer.internal.read == older && peer.internal.read_since == now + 6ms));
}

}  // namespace
