// What a directory's snapshot and log tell an operator about the programs of the members.
#include "little_raft/node/engine/versions/stored_programs.hpp"

#include "tests/node/fixtures/simulated_process.hpp"

using namespace part_tests;

TEST_CASE("stored_programs_show_the_latest_record_of_each_member") {
    SimulatedProcess process;
    DrivenMachine replica(process, "/data");
    replica.begin_cluster();
    replica.apply({.command = RecordPrograms{{{{1}, {{1, 1}}}, {{2}, {{1, 1}}}}}});
    replica.machine.create_snapshot(replica.status.last_applied, {1}, {three_voters});
    replica.run_for(5s);
    StoredPrograms<SimulatedDisk> programs(/*has_database=*/false);
    const auto observer = programs.observer();
    observer.on_snapshot(nullptr);
    observer.on_snapshot(replica.storage.open_snapshot());
    CHECK(programs.text(1, three_voters) == "");
    observer.on_transition({.command = TimerTick{}});
    observer.on_transition({.command = RecordPrograms{{{{2}, {{1, 2, 1}}}, {{4}, {{1, 2}}}}}});
    CHECK(programs.text(1, {voter(4), voter(1), voter(2), voter(3)}) ==
          "node version: 1\nmember versions: 4=2 1=1 2=2 (holds 1) 3=unknown\n"
          "upgrade waits for: 1 2 3\n");
    CHECK(programs.text(2, {voter(4)}) == "node version: 2\nmember versions: 4=2\n");
}
