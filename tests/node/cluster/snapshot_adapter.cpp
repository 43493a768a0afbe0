// The adapter that tells a Replica what became of a save or a load.
#include "little_raft/node/cluster/snapshots/snapshot_adapter.hpp"

#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

/// Notes the adapter's calls. The test decides how a save ends.
struct NotingMachine : SnapshotAdapter<NotingMachine, Proposal, SimulatedDisk> {
    NotingMachine(Storage& storage, const LoopSignals& signals)
        : SnapshotAdapter(storage, signals, {},
                          [](StreamReader& in) { return std::string(in.raw(2)); }) {}
    using SnapshotAdapter::add_migration;
    using SnapshotAdapter::add_replay_steps;
    using SnapshotAdapter::stop_transfers;

    void begin_save(std::shared_ptr<Storage::Draft> draft,
                    const std::function<void(Storage::Draft&)>& install) {
        if (failure) std::rethrow_exception(failure);
        draft->write(0, "own state");
        draft->finish();
        install(*draft);
    }
    std::optional<std::uint64_t> take_saved_size() {
        if (failure) std::rethrow_exception(failure);
        return std::exchange(saved_size, std::nullopt);
    }
    void give_up_save() { calls += "gives up, "; }
    void load_stored(const Storage::OpenSnapshot& snapshot) {
        calls += fmt::format("has {} bytes", snapshot->size());
    }
    void begin_load(const Storage::OpenSnapshot& snapshot, std::string_view front) {
        if (failure) std::rethrow_exception(failure);
        calls += fmt::format("loads {} bytes from {}", snapshot->size(), front);
    }

    std::string calls;
    std::optional<std::uint64_t> saved_size;
    std::exception_ptr failure;
};

struct Adapting {
    void begin_save() { machine.create_snapshot({7}, {2}, {three_voters}); }
    bool offer() {
        return machine.append_raft_chunk(
            received, {{{3}, {9}}, 0, StreamedSnapshot::of_chunk("leader's state"), true});
    }
    void receive() {
        offer();
        process.run_for(1s);
        REQUIRE(offer());
    }
    std::uint64_t stored_index() {
        storage.sync_and_wait();
        const auto stored = storage.snapshots().latest();
        return stored ? stored->head().last_included.index.value : 0;
    }

    SimulatedProcess process;
    NotingMachine::Storage storage{{.directory = "/data", .id = {1}, .on_event = {}}, [] {}};
    std::string fault;
    NotingMachine machine{storage, {[] {}, [this](const std::string& why) { fault = why; }}};
    StreamedSnapshot received;
};

}  // namespace

TEST_CASE("adapter_reports_a_save_with_its_size_and_the_work_since_its_beginning") {
    Adapting replica;
    NotingMachine& machine = replica.machine;
    machine.add_replay_steps(100);
    machine.add_migration();
    replica.begin_save();
    machine.add_migration();
    machine.add_replay_steps(20);
    machine.add_replay_steps(3);
    CHECK(!machine.sync_snapshot());
    CHECK(machine.snapshot_facts().replay_steps == 123);
    CHECK(machine.snapshot_failures().hangs(replica.process.now() + 1min));
    machine.saved_size = 9;
    CHECK(machine.sync_snapshot().value() == 9);
    CHECK(machine.snapshot_facts().size == 9);
    CHECK(machine.snapshot_facts().replay_steps == 23);
    CHECK(machine.snapshot_facts().migrations == 1);
    CHECK(!machine.sync_snapshot());

    const auto saved = machine.get_snapshot().value();
    CHECK(saved.last_included.term.value == 2);
    CHECK(saved.last_included.index.value == 7);
    CHECK(describe_members(saved.membership.members) == "1 2 3");
    CHECK(!machine.read_raft_chunk(saved.data, 4, 3));
    replica.process.run_for(1s);
    CHECK(machine.read_raft_chunk(saved.data, 4, 3).value().chunk == "sta");
}

TEST_CASE("adapter_stops_the_replica_only_for_a_save_that_cannot_succeed_later") {
    for (const bool at_beginning : {false, true}) {
        for (const int code : {0, ENOSPC, EIO}) {
            Adapting replica;
            NotingMachine& machine = replica.machine;
            if (!at_beginning) replica.begin_save();
            machine.failure = code == 0 ? std::make_exception_ptr(std::runtime_error("machine"))
                                        : std::make_exception_ptr(DiskError::of_code("disk", code));
            if (at_beginning) replica.begin_save();
            if (!at_beginning) CHECK(!machine.sync_snapshot());
            CHECK(machine.has_raft_snapshot_failed() == (code != EIO));
            CHECK(replica.fault.empty() == (code != EIO));
            CHECK(!machine.snapshot_failures().hangs(replica.process.now() + 1h));
        }
    }
}

TEST_CASE("adapter_loads_the_stored_snapshot_at_the_start_and_a_leaders_afterwards") {
    Adapting replica;
    NotingMachine& machine = replica.machine;
    replica.begin_save();
    machine.set_snapshot(machine.get_snapshot().value());
    CHECK(std::exchange(machine.calls, {}) == "has 9 bytes");
    CHECK(machine.snapshot_facts().size == 9);
    machine.started();
    replica.receive();
    SUBCASE("that is stored") {
        machine.set_snapshot({{{3}, {9}}, replica.received});
        CHECK(machine.calls == "gives up, loads 14 bytes from le");
        CHECK(replica.stored_index() == 9);
        CHECK(machine.snapshot_facts().size == 14);
    }
    SUBCASE("that is not stored if the machine refuses it") {
        machine.failure = std::make_exception_ptr(std::runtime_error("of another program"));
        CHECK_THROWS(machine.set_snapshot({{{3}, {9}}, replica.received}));
        CHECK(replica.stored_index() == 7);
    }
}

TEST_CASE("adapter_stops_the_transfers_in_both_directions") {
    Adapting replica;
    replica.begin_save();
    const auto sent = replica.machine.get_snapshot().value();
    replica.machine.read_raft_chunk(sent.data, 0, 100);
    replica.offer();
    replica.machine.stop_transfers();
    replica.process.run_for(1s);
    CHECK(!replica.offer());
    CHECK(!replica.machine.read_raft_chunk(sent.data, 0, 100));
}
