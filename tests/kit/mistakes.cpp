// Realistic mistakes in a table of leases. With default settings, the kit must find each mistake
// and name its cause. tests/node/simulation/mistakes.cpp does the same for the node's kit.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "../testing/little_raft_testing/components/check_machine.hpp"
#include "../testing/little_raft_testing/components/check_snapshots.hpp"
#include "../testing/little_raft_testing/search/swarm.hpp"

using namespace little_raft::testing;
using little_raft::testing::detail::steps_of;
namespace lr = little_raft;

namespace {

enum class Mistake {
    none,
    keeps_pending,
    snapshot_lacks_next_id,
    snapshot_is_merged,
    renewal_reads_a_clock,
    release_keeps_count,
    test_guesses_ids,
    holds_pending_back,
    clock_ticks_between_runs,
    clock_ticks_in_first_run,
} mistake = Mistake::none;

int ticks = 0;

/// Ticks right after it is first read. From then on it ticks only if nobody has read it for a
/// second, so it advances while the kit waits but stands still while the kit runs a schedule.
int read_clock_that_ticks_in_first_run() {
    static std::chrono::steady_clock::time_point last_read;
    const auto now = std::chrono::steady_clock::now();
    const auto pause = now - std::exchange(last_read, now);
    if (ticks == 0) return ticks++;
    if (pause >= std::chrono::seconds(1)) ++ticks;
    return ticks;
}

/// A clock in whole seconds. The test decides when it ticks.
int seconds_now() {
    if (mistake == Mistake::clock_ticks_between_runs) return ticks;
    if (mistake == Mistake::clock_ticks_in_first_run) return read_clock_that_ticks_in_first_run();
    return 0;
}

struct Grant {
    int owner;
};
struct Renew {
    std::uint64_t lease;
};
struct Release {
    std::uint64_t lease;
};
struct Request {
    std::uint64_t id;
    std::variant<Grant, Renew, Release> command;
    std::uint64_t get_id() const { return id; }
};

struct Lease {
    int owner, expiry;
    bool operator==(const Lease&) const = default;
};
struct Table {
    std::map<std::uint64_t, Lease> leases;
    std::uint64_t next_id = 1000;
    std::size_t count = 0;
    bool operator==(const Table&) const = default;
};

struct Leases {
    using Transition = Request;
    using SnapshotData = Table;

    void apply_transition(const Request& request) {
        std::visit([this](const auto& held) { run(held); }, request.command);
    }
    void run(const Grant& grant) {
        table.leases[table.next_id++] = {grant.owner, seconds_now() + 10};
        ++table.count;
    }
    void run(const Renew& renew) {
        static int clock = 0;
        if (const auto found = table.leases.find(renew.lease); found != table.leases.end())
            found->second.expiry += mistake == Mistake::renewal_reads_a_clock ? ++clock % 997 : 10;
    }
    void run(const Release& release) {
        const std::size_t erased = table.leases.erase(release.lease);
        if (mistake != Mistake::release_keeps_count) table.count -= erased;
    }

    std::vector<Request> get_pending_transitions() {
        if (mistake == Mistake::holds_pending_back) return {};
        return mistake == Mistake::keeps_pending ? pending : std::exchange(pending, {});
    }
    void register_transition_state(std::uint64_t, lr::TransitionState) {}

    Table create_snapshot(lr::Index index, lr::Term term) {
        saved = {{term, index}, table};
        if (mistake == Mistake::snapshot_lacks_next_id) saved->data.next_id = Table().next_id;
        return saved->data;
    }
    std::optional<lr::Snapshot<Table>> get_snapshot() { return saved; }
    void set_snapshot(const lr::Snapshot<Table>& snapshot) {
        saved = snapshot;
        Table old = std::exchange(table, snapshot.data);
        if (mistake == Mistake::snapshot_is_merged) table.leases.merge(old.leases);
    }

    Table table;
    std::vector<Request> pending;
    std::optional<lr::Snapshot<Table>> saved;
};

struct LeasesTest : Subject<Leases> {
    static Request transition(Random& random, std::uint64_t number, const Leases& machine) {
        if (mistake == Mistake::clock_ticks_between_runs && number == 1) ++ticks;
        const auto& leases = machine.table.leases;
        if (leases.empty() || random.one_in(3)) return {number, Grant{1}};
        const std::uint64_t lease =
            mistake == Mistake::test_guesses_ids ? random.below(10) : random.pick(leases).first;
        if (random.one_in(2)) return {number, Renew{lease}};
        return {number, Release{lease}};
    }
    static const Table& state(const Leases& machine) { return machine.table; }
    static void raft_submit(Leases& machine, const Request& request) {
        machine.pending.push_back(request);
    }
    static std::string invariant(const Leases& machine) {
        const Table& table = machine.table;
        return table.count == table.leases.size() ? "" : "the count of leases is wrong";
    }
};

/// Only the place of the timelines differs from the default settings.
Settings usual() { return {.timeline_directory = "mistakes_timelines"}; }

void require_parts(const std::string& text, std::initializer_list<std::string_view> parts) {
    for (const std::string_view part : parts)
        CHECK_MESSAGE(text.find(part) != text.npos, part, " is not in:\n", text);
}

SimulationResult finds(Mistake made, std::initializer_list<std::string_view> parts) {
    mistake = made;
    ticks = 0;
    SimulationResult result = check<LeasesTest>(usual());
    CHECK_FALSE(result.passed);
    require_parts(result.text, parts);
    return result;
}

}  // namespace

TEST_CASE("a pending list that is never cleared is found") {
    finds(Mistake::keeps_pending,
          {"{1, Grant {1}} was returned 2 times",
           "Likely cause: get_pending_transitions does not clear its list"});
}

TEST_CASE("a machine may hold its pending transitions back") {
    mistake = Mistake::holds_pending_back;
    CHECK(detail::find_hand_over_fault<LeasesTest>(1) == "");
}

TEST_CASE("a snapshot without the next id is found") {
    const SimulationResult found = finds(Mistake::snapshot_lacks_next_id,
                                         {"Likely cause: create_snapshot omits part of the state",
                                          "{{(1000, {1, ", "First difference: member "});
    CHECK(found.failure->explanation.find("clock") == std::string::npos);
}

TEST_CASE("a snapshot that is merged into the old leases is found") {
    finds(Mistake::snapshot_is_merged,
          {"Likely cause: set_snapshot keeps part of the old state", "Release {100"});
}

TEST_CASE("a renewal that reads a clock is found") {
    finds(Mistake::renewal_reads_a_clock,
          {"Likely cause: apply_transition is not deterministic", "Renew {100"});
    require_parts(check_machine<LeasesTest>().text,
                  {"depends on more than the applied transitions", "Renew {100", "clock"});
}

TEST_CASE("a clock that ticks only between two schedules is found at the end") {
    mistake = Mistake::clock_ticks_between_runs;
    const SimulationResult found = check<LeasesTest>({.schedules = 20});
    CHECK_FALSE(found.passed);
    CHECK(found.schedules == 20);
    require_parts(found.text, {"Likely cause: apply_transition reads a clock"});
}

TEST_CASE("a clock in whole seconds is named although its failure does not repeat") {
    mistake = Mistake::clock_ticks_in_first_run;
    ticks = 0;
    // Run only the schedules, because the checks that precede them would use up the first tick.
    const SimulationResult found = detail::run_blocks<LeasesTest>(usual());
    CHECK_FALSE(found.passed);
    CHECK(found.schedules == 1);
    require_parts(found.text, {"State Machine Safety", "does not fail every time",
                               "Likely cause: apply_transition reads a clock"});
}

TEST_CASE("a release that keeps the count is found, shrunk and replayed") {
    const SimulationResult found =
        finds(Mistake::release_keeps_count, {"the count of leases is wrong", "Release {100"});
    CHECK(found.shortest.schedule.size() < 15);
    const SimulationResult again = repeat<LeasesTest>(found.shortest, usual());
    CHECK(steps_of(again.record) == steps_of(found.record));
    CHECK_FALSE(again.passed);
}

TEST_CASE("a passing check counts changes, and warns of alternatives that made none") {
    Settings few = usual();
    few.schedules = 50;
    mistake = Mistake::none;
    const SimulationResult seeing = check<LeasesTest>(few);
    CHECK_MESSAGE(seeing.passed, seeing.text);
    require_parts(seeing.text, {"\nChanged the state: Grant ", ", Renew ", ", Release "});
    CHECK_MESSAGE(seeing.text.find("Warning") == seeing.text.npos, seeing.text);
    CHECK(check_snapshots<LeasesTest>().passed);

    mistake = Mistake::test_guesses_ids;
    const SimulationResult guessing = check<LeasesTest>(few);
    CHECK(guessing.passed);
    require_parts(guessing.text, {", Renew 0 of ", "Warning: Renew never changed the state",
                                  "Warning: Release never changed the state"});
    CHECK(guessing.text.find("Warning: Grant") == guessing.text.npos);
}
