// What a machine remembers of its own saves, and what a leader's snapshot makes it forget.
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

struct Pair {
    Pair() {
        for (DrivenMachine* each : {&leader, &follower}) each->begin_cluster();
        leader.apply_command("of the leader");
        leader.apply_command("!");
        begin_save(leader);
        REQUIRE(end_save(leader));
        follower.apply_command("own");
    }

    static void begin_save(DrivenMachine& replica) {
        replica.machine.create_snapshot(replica.status.last_applied, {1}, {three_voters});
    }
    static bool end_save(DrivenMachine& replica) {
        replica.run_for(5s);
        return replica.machine.sync_snapshot().has_value();
    }
    void fail_to_save() {
        process.volume.faults.capacity = 0;
        begin_save(follower);
        REQUIRE(!end_save(follower));
        process.volume.faults.capacity.reset();
    }

    /// Offers the leader's snapshot to the follower. True: the follower has all of it.
    bool offer() {
        const auto snapshot = leader.storage.snapshot().value();
        return follower.machine.append_raft_chunk(
            received, {snapshot.last_included, 0, StreamedSnapshot::of_chunk(snapshot.data), true});
    }
    void receive() {
        while (!offer()) follower.run_for(100ms);
    }
    void load() {
        follower.machine.set_snapshot(
            {{{1}, leader.status.last_applied}, std::exchange(received, {})});
        CHECK(!follower.machine.is_at_rest());
        CHECK(work() == "loading");
        follower.run_for(5s);
        follower.storage.sync_and_wait();
    }

    std::string work() const {
        constexpr const char* kinds[] = {"saving", "receiving", "loading"};
        std::vector<NodeSnapshotWork> all;
        follower.machine.list_snapshot_work(all);
        std::string text;
        for (const NodeSnapshotWork& each : all) text += kinds[each.kind];
        return text;
    }

    void check_follower_is_healthy() {
        auto& machine = follower.machine;
        CHECK(machine.is_at_rest());
        CHECK(work() == "");
        CHECK(!machine.snapshot_failures().hangs(process.now() + 1h));
        CHECK(machine.snapshot_failures().in_a_row() == 0);
        CHECK(!machine.has_raft_snapshot_failed());
        CHECK(!machine.sync_snapshot());
        CHECK(machine.snapshot_facts().size == follower.storage.open_snapshot()->size());
        CHECK(machine.snapshot_facts().replay_steps == 0);
    }
    void upgrade_follower() { follower.apply({.command = RaiseNodeVersion{2}}); }

    SimulatedProcess process;
    DrivenMachine leader{process, "/leader"};
    DrivenMachine follower{process, "/follower", [](Service& made) { made.version_max = 2; }};
    StreamedSnapshot received;
};

}  // namespace

TEST_CASE("machine_forgets_its_own_saves_with_a_leaders_snapshot") {
    Pair pair;
    pair.receive();
    CHECK(pair.work() == "receiving");
    SUBCASE("it has never saved") {}
    SUBCASE("a save is under way") { pair.begin_save(pair.follower); }
    SUBCASE("a save has ended, and was not reported") {
        pair.begin_save(pair.follower);
        pair.follower.run_for(5s);
    }
    SUBCASE("a save has failed") { pair.fail_to_save(); }
    SUBCASE("an upgrade has asked for a save") { pair.upgrade_follower(); }
    SUBCASE("an entry is applied in part") { pair.follower.stop_inside_entry(); }
    pair.load();
    pair.check_follower_is_healthy();
    CHECK(pair.follower.text == "of the leader!");
    CHECK((pair.follower.storage.open_snapshot()->head().last_included.index ==
           pair.leader.status.last_applied));
}

TEST_CASE("machine_forgets_failures_with_a_save_that_succeeds") {
    Pair pair;
    const SnapshotFailures& failures = pair.follower.machine.snapshot_failures();
    pair.upgrade_follower();
    for (std::uint64_t count = 1; count <= 2; ++count) {
        pair.fail_to_save();
        CHECK(failures.in_a_row() == count);
        CHECK(!failures.hangs(pair.process.now() + 1h));
        CHECK(pair.follower.machine.has_raft_snapshot_failed());
        CHECK(!pair.follower.machine.has_raft_snapshot_failed());
        CHECK(pair.follower.machine.snapshot_facts().replay_steps > 0);
    }
    pair.begin_save(pair.follower);
    CHECK(pair.end_save(pair.follower));
    pair.check_follower_is_healthy();
}

TEST_CASE("machine_asks_for_another_save_after_an_upgrade_during_a_save") {
    Pair pair;
    pair.begin_save(pair.follower);
    pair.upgrade_follower();
    CHECK(pair.end_save(pair.follower));
    CHECK(pair.follower.machine.snapshot_facts().replay_steps > 0);
}

TEST_CASE("machine_counts_a_save_as_hung_until_it_comes_further") {
    Pair pair;
    auto& machine = pair.follower.machine;
    pair.process.hang_disk(70s);
    pair.begin_save(pair.follower);
    pair.follower.run_for(59s);
    CHECK(pair.work() == "saving");
    CHECK((machine.save_phase() == SavePhase::finishes));
    pair.follower.run_for(2s);
    CHECK(machine.snapshot_failures().hangs(pair.process.now()));
    CHECK((machine.save_phase() == SavePhase::none));
    pair.follower.run_for(15s);
    CHECK(!machine.snapshot_failures().hangs(pair.process.now()));
}

TEST_CASE("machine_backs_off_from_a_snapshot_that_does_not_fit") {
    Pair pair;
    const auto seconds_between_attempts = [&](std::size_t failures) {
        pair.process.volume.faults.capacity = 0;
        std::string pauses;
        for (; failures > 0; --failures) {
            for (pair.follower.log.lines.clear(); pair.follower.log.lines.empty(); pair.offer())
                pair.process.run_for(100ms);
            const Time failed = pair.process.now();
            for (; pair.work().empty(); pair.offer()) pair.process.run_for(100ms);
            pauses += std::to_string((pair.process.now() - failed) / 1s) + " ";
        }
        pair.process.volume.faults.capacity.reset();
        return pauses;
    };
    CHECK(seconds_between_attempts(6) == "1 2 4 8 16 16 ");
    pair.receive();
    pair.load();
    CHECK(seconds_between_attempts(1) == "1 ");
}

TEST_CASE("machine_does_nothing_after_a_fault") {
    SimulatedProcess process;
    int calls = 0;
    DrivenMachine replica(process, "/data", [&](Service& made) {
        made.apply = [&](std::string_view) -> Answer {
            ++calls;
            throw ReplicaFault("broken");
        };
    });
    Ending read;
    replica.machine.add_read(read.call(Call::read));
    REQUIRE((replica.machine.ask_for_reads() && replica.machine.get_pending_reads().size() == 1));
    for (int entries = 0; entries < 2; ++entries) replica.apply_command("a");
    CHECK(calls == 1);
    CHECK(contains(replica.storage.error(), "broken"));
    replica.machine.apply_read({});
    replica.machine.serve_at_rest(replica.status.last_applied);
    CHECK(read.is_open());
    Pair::begin_save(replica);
    CHECK(!Pair::end_save(replica));
    CHECK(!replica.storage.open_snapshot());
}
