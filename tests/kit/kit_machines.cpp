// Machines that keep their own state, make snapshots in the background or stream them: right ones
// pass the swarm and the contracts, and the kit finds each of their usual mistakes.
//
// Labels: slow nightly_only long_with_sanitizers
#include "kit_machines.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "../support/sanitized.hpp"
#include "../testing/little_raft_testing/components/contracts.hpp"
#include "../testing/little_raft_testing/search/swarm.hpp"

using namespace little_raft::testing;
using namespace little_raft::testing::detail;
using machines::Mistake;

namespace {

/// As long as it lives, all machines make this mistake.
struct Making {
    explicit Making(Mistake made) { machines::mistake = made; }
    Making(const Making&) = delete;
    Making& operator=(const Making&) = delete;
    ~Making() { machines::mistake = Mistake::none; }
};

machines::Files files_on(MemoryDisk& disk) {
    auto replace = [&disk](const std::string& name, const std::string& text, bool syncs) {
        disk.truncate("new", 0);
        disk.write("new", 0, text);
        disk.sync("new");
        disk.rename("new", name);
        if (syncs) disk.sync_directory();
    };
    return {[&disk](const std::string& name) { return disk.read(name); }, replace};
}

machines::Files files_on(const std::filesystem::path& directory) {
    auto read = [directory](const std::string& name) {
        std::string text;
        std::getline(std::ifstream(directory / name), text);
        return text;
    };
    auto replace = [directory](const std::string& name, const std::string& text, bool) {
        std::ofstream(directory / name) << text;
    };
    return {read, replace};
}

template <class S>
struct Open {
    auto operator()(auto& place) const {
        return std::make_unique<typename S::Machine>(files_on(place));
    }
};

void passes(const Check& check) { CHECK_MESSAGE(check.passed, check.text); }

void fails(const Check& check, const std::string& words) {
    CHECK_FALSE(check.passed);
    CHECK_MESSAGE(check.text.find(words) != std::string::npos, check.text);
}

}  // namespace

// ----- In clusters -------------------------------------------------------------------------------

TEST_CASE_TEMPLATE("clusters of such machines break no law", S, DatabaseTest, StreamingTest) {
    // From 1,000 schedules on, each kind of restart and of overtaking must have happened.
    SimulationResult result = check<S>(Settings::from_environment({.schedules = 2'000 / one_in}));
    CHECK_MESSAGE(result.passed, result.text);
}

TEST_CASE("regression: under steady writes, a leader with a slow disk never answered a read") {
    // Its followers commit each entry long before its own machine may have it.
    SimulationResult result = replay<DatabaseTest>(
        "finale=9 async_disk=1 snapshot_delta=0 uncommitted_entries=1000 inflight_messages=256 "
        "sync_us=1000 slow=3 slow_times=100 every_ms=20 lasts_ms=3000",
        "");
    CHECK_MESSAGE(result.passed, result.text);
    CHECK(result.coverage[Event::worked] == 1);
}

TEST_CASE("a cluster shows the mistakes of such machines") {
    auto broken_by = [](Mistake mistake) {
        Making making(mistake);
        SimulationResult result = check<DatabaseTest>(
            {.timeline_directory = std::filesystem::temp_directory_path().string(),
             .shrinks = false});
        REQUIRE(result.failure);
        return result.failure->law;
    };
    CHECK(broken_by(Mistake::skips_after_snapshot) == Law::state_machine_safety);
    CHECK(broken_by(Mistake::late_state) == Law::state_machine_safety);
    CHECK(broken_by(Mistake::step_survives) == Law::state_machine_safety);
    CHECK(broken_by(Mistake::not_given_up) == Law::snapshots_come_back);
}

TEST_CASE("a cluster shows the mistakes of machines that stream") {
    auto broken_by = [](Mistake mistake) {
        Making making(mistake);
        SimulationResult result = check<StreamingTest>(
            {.timeline_directory = std::filesystem::temp_directory_path().string(),
             .shrinks = false});
        REQUIRE(result.failure);
        return result.failure->law;
    };
    CHECK(broken_by(Mistake::handle_follows) == Law::snapshots_come_back);
    CHECK(broken_by(Mistake::chunk_too_long) == Law::snapshots_come_back);
    CHECK(broken_by(Mistake::old_part_stays) == Law::snapshots_come_back);
    CHECK(broken_by(Mistake::never_busy) == Law::state_machine_safety);
}

// ----- By themselves -----------------------------------------------------------------------------

TEST_CASE_TEMPLATE("such machines keep all contracts", S, DurableTest, BackgroundTest, DatabaseTest,
                   StreamingTest) {
    passes(check_machine<S>());
    passes(check_snapshots<S>());
    passes(check_restarts_on_memory_disk<S>(Open<S>{}, {.rounds = 100 / one_in, .length = 12}));
}

TEST_CASE("check_pending takes a machine that keeps its own state") {
    passes(check_pending<DatabaseTest>(
        [](auto& machine, const Command& command) { machine.pending.push_back(command); }));
}

TEST_CASE("check_snapshots finds the mistakes of snapshots in the background") {
    auto with = [](Mistake mistake) {
        Making making(mistake);
        return check_snapshots<BackgroundTest>();
    };
    fails(with(Mistake::late_state), "does not contain the state at the time it was started");
    fails(with(Mistake::not_given_up), "after set_snapshot superseded");
    fails(with(Mistake::last_removed), "while the next snapshot is in progress");
}

TEST_CASE("check_snapshots finds the mistakes of machines that stream") {
    auto with = [](Mistake mistake) {
        Making making(mistake);
        return check_snapshots<StreamingTest>();
    };
    fails(with(Mistake::handle_follows), "once a newer one has been saved");
    fails(with(Mistake::chunk_too_long), "no bytes, or too many");
    fails(with(Mistake::old_part_stays), "after an earlier transfer was aborted");
    fails(with(Mistake::never_busy), "restores the wrong state");
    fails(with(Mistake::not_given_up), "after set_snapshot superseded");
}

TEST_CASE("check_snapshots prints the states of machines that stream") {
    struct Showing : StreamingTest {
        static std::string show(const Machine& machine) {
            return "digest " + std::to_string(machine.digest());
        }
    };
    for (Mistake mistake : {Mistake::old_part_stays, Mistake::late_state}) {
        Making making(mistake);
        fails(check_snapshots<Showing>(), "Expected state: digest ");
    }
}

TEST_CASE("check_restarts finds what a crash inside a call or a power loss breaks") {
    auto with = [](Mistake mistake) {
        Making making(mistake);
        return check_restarts_on_memory_disk<DatabaseTest>(Open<DatabaseTest>{});
    };
    fails(with(Mistake::position_apart), "its state does not match its position");
    fails(with(Mistake::term_not_stored), "which it was never given");
    fails(with(Mistake::state_first), "has not saved that snapshot");
    fails(with(Mistake::late_state), "differs from the one that it was asked to save");
    for (Mistake mistake : {Mistake::not_synced, Mistake::not_given_up, Mistake::last_removed})
        fails(with(mistake), "was already durable");
    Making making(Mistake::not_synced);
    fails(check_restarts_on_memory_disk<StreamingTest>(Open<StreamingTest>{}),
          "was already durable");
}

TEST_CASE("check_restarts crashes a machine while it starts and while it is destroyed") {
    using Machine = BackgroundTest::Machine;
    static constexpr auto rewrite_in_place = [](MemoryDisk& disk) {
        const std::string snapshot = disk.read("snapshot");
        disk.truncate("snapshot", 0);
        disk.append("snapshot", snapshot);
        disk.sync("snapshot");
    };
    auto unsafe_start = [](MemoryDisk& disk) {
        rewrite_in_place(disk);
        return std::make_unique<Machine>(files_on(disk));
    };
    fails(check_restarts_on_memory_disk<BackgroundTest>(unsafe_start), "a restart during which");

    // Only the set_snapshot with which a replica starts saves a snapshot that is already there.
    auto unsafe_restore = [](MemoryDisk& disk) {
        auto [read, replace] = files_on(disk);
        auto save = [&disk, safely = replace](const auto& name, const auto& text, bool syncs) {
            if (name == "snapshot" && text == disk.read(name)) rewrite_in_place(disk);
            safely(name, text, syncs);
        };
        return std::make_unique<Machine>(machines::Files{read, save});
    };
    fails(check_restarts_on_memory_disk<BackgroundTest>(unsafe_restore), "a restart during which");

    auto unsafe_end = [](MemoryDisk& disk) {
        return std::shared_ptr<Machine>(new Machine(files_on(disk)), [&disk](Machine* machine) {
            rewrite_in_place(disk);
            delete machine;
        });
    };
    fails(check_restarts_on_memory_disk<BackgroundTest>(unsafe_end), "during its destructor");
}

TEST_CASE("check_restarts works in real directories") {
    passes(check_restarts<DatabaseTest>(Open<DatabaseTest>{}));
    Making making(Mistake::term_not_stored);
    fails(check_restarts<DatabaseTest>(Open<DatabaseTest>{}), "which it was never given");
}
