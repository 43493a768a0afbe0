// DiskStorage as its loop sees it: when a sync begins and ends, what a failure stops, which batches
// are appended directly, and what it tells about its work.
#include "tests/node/fixtures/stored_files.hpp"

namespace {

using namespace storage_tests;

struct Loop {
    explicit Loop(Volume::Appends way = Volume::Appends::direct_on_loop) : process(way) { open(); }

    void open() {
        storage.reset();
        StorageOptions options = options_of_data();
        options.cluster_version_of_log_blocks = first_cluster_version;
        options.cluster_version_max = 5;
        storage.emplace(options, [this] { ++wake_ups; });
    }
    void vote() { storage->save_vote({++term}, std::nullopt); }
    /// Syncs what was told, and a vote. Returns whether that needed no thread.
    bool sync_directly() {
        const std::uint64_t before = storage->figures().direct_appends;
        vote();
        storage->sync_and_wait();
        return storage->figures().direct_appends > before;
    }
    /// The simulated system declines a few direct appends.
    bool is_ever_direct(const std::function<void()>& tell) {
        bool is_direct = false;
        for (int attempt = 0; attempt < 4; ++attempt) {
            tell();
            is_direct |= sync_directly();
        }
        return is_direct;
    }
    /// Afterwards the segment has so many blocks ahead.
    void enable_direct_appends(std::uint64_t blocks = 100) {
        storage->enable_direct_appends();
        storage->append({1}, {entry_with(1, std::string(blocks * log_block, 'x'))});
        sync_directly();
        sync_directly();
    }
    /// Each job of the disk takes this long, and up to a microsecond more.
    void set_latency(Duration time) {
        process.volume.least_latency = time;
        process.volume.faults.latency = 1us;
    }
    std::shared_ptr<Stored::Draft> receive(std::uint64_t index) {
        auto draft = storage->snapshots().begin_received({{{1}, {index}}});
        draft->finish();
        return draft;
    }
    std::uint64_t snapshot_index() {
        return storage->snapshot().value_or(snapshot_at(0)).last_included.index.value;
    }

    DataProcess process;
    int wake_ups = 0;
    std::uint64_t term = 0;
    std::optional<Stored> storage;
};

}  // namespace

TEST_CASE("disk_storage_tells_its_loop_once_that_a_sync_has_ended") {
    Loop loop;
    Stored& storage = *loop.storage;
    loop.set_latency(10ms);
    int syncs_begun = 0;
    storage.before_sync = [&] { storage.save_vote({7}, ReplicaId{std::uint64_t(++syncs_begun)}); };
    for (const int round : {1, 2}) {
        CHECK(!storage.has_ended());
        CHECK(!storage.sync());
        loop.process.run_for(9ms);
        CHECK(!storage.sync());
        CHECK((!storage.has_ended() && loop.wake_ups == round - 1));
        CHECK((storage.waited() >= 9ms && storage.waited() < 10ms));
        loop.process.run_for(2ms);
        CHECK((storage.has_ended() && loop.wake_ups == round));
        CHECK(storage.waited() == Duration{});
        CHECK(storage.sync() == true);
        CHECK(syncs_begun == round);
    }
    storage.wake_loop();
    CHECK(loop.wake_ups == 3);
    loop.open();
    CHECK((loop.storage->load().voted_for == ReplicaId{2}));
}

TEST_CASE("disk_storage_leaves_what_is_told_during_a_sync_to_the_next") {
    Loop loop;
    loop.storage->append({1}, {entry_with(1, "a")});
    CHECK(!loop.storage->sync());
    loop.storage->append({2}, {entry_with(1, "b")});
    loop.storage->sync_and_wait();
    std::size_t expected = 1;
    SUBCASE("no further sync") {}
    SUBCASE("a further sync") {
        loop.storage->sync_and_wait();
        expected = 2;
    }
    loop.open();
    CHECK(loop.storage->load().entries.size() == expected);
}

TEST_CASE("disk_storage_measures_its_syncs") {
    Loop loop;
    Stored& storage = *loop.storage;
    for (const Duration time : {80ms, 10ms, 90ms}) {
        before_operation(loop.process.volume, 1, [time] { SimulatedDisk::take_time(time); });
        loop.sync_directly();
        CHECK(std::chrono::floor<std::chrono::milliseconds>(storage.figures().last) == time);
    }
    CHECK(storage.figures().syncs == 3);
    CHECK(storage.figures().direct_appends == 0);
    CHECK(std::chrono::round<std::chrono::milliseconds>(storage.figures().usual) == 20ms);
    CHECK(!storage.ends_sync_within(1s));
    CHECK(!storage.sync());
    CHECK(storage.ends_sync_within(21ms));
    CHECK(!storage.ends_sync_within(19ms));
}

TEST_CASE("disk_storage_writes_nothing_after_its_first_failure") {
    for (const std::string cause : {"Input/output error", "has stopped", "another reason"}) {
        CAPTURE(cause);
        Loop loop;
        Stored& storage = *loop.storage;
        loop.enable_direct_appends();
        CHECK(storage.error() == "");
        if (cause == "has stopped") storage.stop_writing();
        if (cause == "another reason") storage.fail(cause);
        if (storage.error().empty()) loop.process.volume.faults.operations_until_error = 2;
        CHECK(contains(disk_error_of([&] { loop.sync_directly(); }), cause));

        storage.fail("a later reason");
        const std::uint64_t operations = count_operations(loop.process.volume, [&] {
            storage.save_mark(true);
            loop.process.run_for(10ms);
            for (int batch = 0; batch < 3; ++batch)
                CHECK(contains(disk_error_of([&] { loop.sync_directly(); }), cause));
            CHECK(contains(disk_error_of([&] { storage.flush_origin(); }), cause));
            CHECK(contains(disk_error_of([&] { storage.write_snapshot(snapshot_at(1)); }), cause));
            storage.close();
        });
        CHECK(operations == 0);
        CHECK(!storage.is_marked());
    }
}

TEST_CASE("disk_storage_closes_once_and_after_the_sync_that_is_on") {
    for (const bool is_direct : {false, true}) {
        Loop loop;
        if (is_direct) loop.enable_direct_appends();
        loop.vote();
        CHECK(!loop.storage->sync());
        loop.storage->close();
        CHECK(loop.storage->sync() == true);
        CHECK(names_in_data(loop.process.volume) == "lock raft.2 raft.index replica");
        CHECK(count_operations(loop.process.volume, [&] { loop.storage.reset(); }) == 0);
        loop.open();
        CHECK(loop.storage->load().term.value == loop.term);
    }
}

TEST_CASE("disk_storage_looks_for_its_other_files_once_a_second") {
    for (const std::string name : {"lock", "raft.index", "raft.2", "replica", "snapshot"}) {
        CAPTURE(name);
        Loop loop;
        loop.storage->write_snapshot(snapshot_at(1));
        loop.enable_direct_appends();
        loop.process.run_for(900ms);
        loop.process.volume.remove("/data/" + name);
        if (name != "raft.2") {
            CHECK(loop.is_ever_direct([] {}));
            loop.storage->compact({});  // For the thread.
            loop.sync_directly();
            loop.process.run_for(100ms);
        }
        CHECK(contains(disk_error_of([&] { loop.sync_directly(); }), name + " was deleted"));
    }
}

TEST_CASE("disk_storage_appends_only_plain_small_batches_directly") {
    Loop loop;
    Stored& storage = *loop.storage;
    loop.enable_direct_appends();
    std::uint64_t count = 0;
    CHECK(loop.is_ever_direct([] {}));
    CHECK(!loop.is_ever_direct([&] { storage.save_snapshot(snapshot_at(++count)); }));
    CHECK(loop.snapshot_index() == count);
    CHECK(!loop.is_ever_direct([&] { storage.save_received(loop.receive(++count)); }));
    CHECK(loop.snapshot_index() == count);
    CHECK(!loop.is_ever_direct([&] { storage.compact({{1}, {1}}); }));
    CHECK(!loop.is_ever_direct([&] { storage.save_session(++count); }));
    CHECK(!loop.is_ever_direct([&] { loop.process.run_for(1s); }));
    CHECK(loop.is_ever_direct([] {}));
}

TEST_CASE("disk_storage_leaves_large_batches_to_its_thread") {
    for (const std::size_t kib : {127U, 129U}) {
        Loop loop;
        loop.enable_direct_appends(/*blocks=*/4096);
        const auto half = entry_with(1, std::string(kib << 10, 'x'));
        CHECK(loop.is_ever_direct([&] {
            loop.storage->append({2}, {half, half});
        }) == (kib == 127));
    }
}

TEST_CASE("disk_storage_ends_a_direct_append_when_its_loop_polls") {
    Loop loop;
    Stored& storage = *loop.storage;
    loop.enable_direct_appends();
    loop.set_latency(10ms);
    const Stored::Figures before = storage.figures();
    const int wake_ups = loop.wake_ups;
    constexpr int batches = 20;
    for (int batch = 0; batch < batches; ++batch) {
        loop.vote();
        CHECK(!storage.sync());
        storage.poll_direct_append();
        CHECK(!storage.has_ended());
        for (int turn = 0; turn < 2; ++turn) {
            loop.process.run_for(11ms);
            storage.poll_direct_append();
        }
        CHECK(storage.sync() == true);
    }
    const std::uint64_t direct = storage.figures().direct_appends - before.direct_appends;
    CHECK(direct > batches / 2);
    CHECK(storage.figures().syncs == before.syncs + batches);
    CHECK(loop.wake_ups - wake_ups == batches - static_cast<int>(direct));

    Loop without_support(Volume::Appends::direct_in_job);
    without_support.enable_direct_appends();
    CHECK(!without_support.is_ever_direct([] {}));
}

TEST_CASE("disk_storage_begins_a_new_segment_between_direct_appends") {
    DataProcess process;
    StorageOptions options = options_of_data();
    options.cluster_version_of_log_blocks = first_cluster_version;
    options.segment_bytes = 5 * log_block;
    Stored storage(options, [] {});
    storage.enable_direct_appends();
    for (std::uint64_t index = 1; index <= 11; ++index) {
        CHECK((process.volume.find("/data/raft.3") != nullptr) == (index > 6));
        storage.append({index}, {entry_with(1, std::string(70, 'x'))});
        storage.sync_and_wait();
    }
    CHECK(storage.figures().direct_appends > 0);
    CHECK(names_in_data(process.volume, "raft.") == "raft.2 raft.3 raft.4 raft.index");
}

TEST_CASE("disk_storage_shows_the_newest_snapshot_on_its_way_to_the_disk") {
    for (const bool is_received : {false, true}) {
        Loop loop;
        Stored& storage = *loop.storage;
        const auto save = [&](std::uint64_t index) {
            is_received ? storage.save_received(loop.receive(index))
                        : storage.save_snapshot(snapshot_at(index));
            return loop.snapshot_index();
        };
        CHECK(!storage.snapshot());
        storage.write_snapshot(snapshot_at(1));
        CHECK(save(2) == 2);
        CHECK(!storage.sync());
        CHECK(loop.snapshot_index() == 2);
        CHECK(save(3) == 3);
        storage.sync_and_wait();
        CHECK(storage.found_snapshot_index() == Index{2});
        storage.write_snapshot(snapshot_at(4));
        CHECK(storage.open_snapshot()->head().last_included.index == Index{4});
        storage.sync_and_wait();
        CHECK(loop.snapshot_index() == 4);
        CHECK(names_in_data(loop.process.volume, "snapshot") == "snapshot");
    }
}

TEST_CASE("disk_storage_waits_for_descriptors_until_it_is_closed") {
    for (const std::string what : {"a mark", "a snapshot", "a received snapshot"})
        for (const bool is_closed : {false, true}) {
            CAPTURE(what);
            Loop loop;
            Stored& storage = *loop.storage;
            if (what == "a mark") storage.save_mark(true);
            if (what == "a snapshot") storage.save_snapshot(snapshot_at(1));
            if (what == "a received snapshot") storage.save_received(loop.receive(1));
            loop.process.volume.faults.opens_without_descriptor = 5;
            CHECK(!storage.sync());
            is_closed ? storage.close() : loop.process.run_for(1s);
            CHECK(storage.sync() == !is_closed);
            CHECK(contains(storage.error(), std::strerror(EMFILE)) == is_closed);
            CHECK((storage.is_marked() || storage.found_snapshot_index() == Index{1}) != is_closed);
        }
}

TEST_CASE("disk_storage_drops_only_a_hint_for_lack_of_descriptors") {
    for (const bool has_fact : {false, true}) {
        Loop loop;
        Stored& storage = *loop.storage;
        storage.save_node_version(2);
        loop.process.run_for(1s);
        CHECK(loop.wake_ups == 1);
        if (has_fact) storage.save_mark(true);
        storage.save_session(7);
        loop.process.volume.faults.opens_without_descriptor = 1;
        loop.process.run_for(1s);
        CHECK(storage.error() == "");
        const Origin stored = Origin::read_from<SimulatedDisk>("/data").value();
        CHECK(stored.marked == has_fact);
        CHECK(stored.session == (has_fact ? 7 : 0));
    }
}

TEST_CASE("disk_storage_rewrites_the_replica_file_only_for_a_change") {
    Loop loop;
    const auto tell = [&] {
        loop.storage->save_identity("ours");
        loop.storage->save_session(7);
        loop.storage->save_node_version(2);
        loop.storage->save_empty_database_version(2);
        for (const std::uint64_t version : {3U, 2U}) loop.storage->raise_cluster_version(version);
        loop.storage->flush_origin();
        loop.process.run_for(1s);
    };
    tell();
    const auto file = loop.process.volume.find("/data/replica");
    CHECK(count_operations(loop.process.volume, tell) == 0);
    loop.open();
    CHECK(loop.process.volume.find("/data/replica") == file);
    CHECK(loop.storage->cluster_version() == 3);
}

TEST_CASE("disk_storage_writes_nothing_into_a_directory_that_it_has_not_locked") {
    Loop loop;
    put_file(loop.process.volume, "/data/lock", "");
    CHECK(contains(disk_error_of([&] { loop.storage->write_snapshot(snapshot_at(1)); }),
                   "lock was deleted, moved or replaced"));
    CHECK(names_in_data(loop.process.volume, "snapshot") == "");
    loop.storage->save_mark(true);
    loop.process.run_for(1s);
    CHECK(contains(loop.storage->error(), "lock was deleted, moved or replaced"));
    CHECK(!Origin::read_from<SimulatedDisk>("/data")->marked);
    CHECK(!loop.storage->is_marked());
}

// So many batches include some that the system declines after it has written a part of them.
TEST_CASE("disk_storage_ends_no_sync_before_the_batch_is_durable_and_hinted_at") {
    Loop loop;
    loop.enable_direct_appends();
    const auto segment = loop.process.volume.find("/data/raft.2");
    const std::string marker = Origin::read_from<SimulatedDisk>("/data")->log_marker;
    const SyncedSize<SimulatedDisk> hint("/data");
    const std::uint64_t first = hint.read(marker, 2);
    for (std::uint64_t batch = 1; batch <= 90; ++batch) {
        loop.sync_directly();
        REQUIRE(segment->unsynced.empty());
        REQUIRE(hint.read(marker, 2) == first + batch * log_block);
    }
}
