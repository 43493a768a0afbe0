// What a backup contains, and how its call ends at each step.
#include "little_raft/node/engine/snapshots/backups.hpp"

#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

struct BackingUp {
    BackingUp() {
        process.make_directory("/backups");
        replica.begin_cluster();
        replica.apply_command("old");
    }

    void ask(Ending& ending, const char* file = "/backups/file") {
        backups.add(ending.call(Call::backup, process.now() + 10s, file));
    }
    /// As a leader does when a majority has answered.
    void confirm_reads() {
        REQUIRE(replica.machine.ask_for_reads());
        REQUIRE(replica.machine.get_pending_reads().size() == 1);
        replica.machine.apply_read({});
    }
    void run_for(Duration time) {
        for (const Time end = process.now() + time; process.now() < end;) {
            replica.run_for(100ms);
            backups.advance(process.now());
            replica.machine.serve_at_rest(replica.status.last_applied);
            replica.machine.expire_reads(process.now(), "the time is over");
        }
    }
    bool has_file() const { return SimulatedDisk::exists("/backups/file"); }

    SimulatedProcess process;
    DrivenMachine replica{process, "/data"};
    Ending first, second;
    BasicBackups<SimulatedEnvironment> backups{replica.machine, replica.status, "/data"};
};

}  // namespace

TEST_CASE("backup_has_what_was_committed_before_it_began") {
    BackingUp site;
    site.ask(site.first);
    site.run_for(3s);
    CHECK((site.first.is_open() && !site.has_file()));
    site.replica.apply_command(" and new");
    site.confirm_reads();
    site.run_for(5s);
    REQUIRE(site.first.kind == "done");

    site.process.volume.lose_power(site.process.random);
    CHECK(SimulatedDisk::exists("/backups/file.types"));
    const auto backup = open_checked<Membership, SimulatedDisk>("/backups/file",
                                                                SnapshotCheck::with_checkpoint, {});
    CHECK((backup->head().last_included.index == site.replica.status.last_applied));
    DrivenMachine restored(site.process, "/restored");
    restored.machine.load_backup(backup);
    CHECK(restored.text == "old and new");
}

TEST_CASE("backup_that_fails_leaves_no_file_and_blocks_no_other_backup") {
    BackingUp site;
    std::string expected = "not_done";
    SUBCASE("no majority confirms the read") { site.ask(site.first); }
    SUBCASE("the state is never at rest") {
        site.ask(site.first);
        site.confirm_reads();
        site.replica.stop_inside_entry();
    }
    SUBCASE("the disk is full") {
        site.process.volume.faults.capacity = 0;
        site.ask(site.first);
        site.confirm_reads();
        expected = "refused";
    }
    SUBCASE("its place is the replica's directory") {
        site.ask(site.first, "/data/file");
        expected = "refused";
    }
    site.run_for(10s);
    CHECK(site.first.kind == expected);
    CHECK(SimulatedDisk::list("/backups").empty());
    CHECK(site.backups.is_idle());
    std::vector<NodeSnapshotWork> work;
    site.backups.list_snapshot_work(work);
    CHECK(work.empty());
}

TEST_CASE("backup_on_a_hung_disk_ends_at_its_deadline") {
    BackingUp site;
    site.process.hang_disk(20s);
    site.ask(site.first);
    site.confirm_reads();
    site.run_for(9s);
    CHECK(site.first.is_open());
    site.run_for(1s);
    CHECK(site.first.kind == "unknown");
    site.ask(site.second);
    CHECK(site.second.is("not_done", "another backup"));
    site.run_for(15s);
    CHECK((site.has_file() && site.backups.is_idle()));
}
