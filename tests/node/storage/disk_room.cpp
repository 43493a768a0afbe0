// Who may use the last room of a disk. simulation/vitals.cpp has whole clusters.
#include "tests/node/fixtures/stored_files.hpp"

using namespace storage_tests;

TEST_CASE("log_leaves_the_room_of_a_snapshot_that_fits") {
    SimulatedProcess process;
    process.make_directory("/data");
    DiskRoom<SimulatedDisk> room("/data");
    constexpr std::uint64_t mib = 1 << 20;
    room.expect({.last = 100 * mib, .growth = 50 * mib, .has_news = true});
    auto admits = [&](std::uint64_t free, bool has_commands = true) {
        process.volume.faults.capacity = process.volume.bytes_used() + free;
        room.measure([](RoomLevel, bool) { return false; });
        return room.admits(10 * mib, has_commands);
    };
    CHECK(admits(200 * mib));
    CHECK(!admits(155 * mib));
    CHECK(!admits(105 * mib));
    CHECK(room.usable() > 0);
    CHECK(admits(105 * mib, /*has_commands=*/false));
    CHECK(admits(99 * mib));
    CHECK(!admits(101 * mib));
    room.next_snapshot().set_saving(true);
    CHECK(!admits(99 * mib));
    room.next_snapshot().set_saving(false);
    CHECK(!admits(10 * mib));
    CHECK(room.level() == RoomLevel::full);
    CHECK(room.usable() == 0);

    CHECK(!admits(120 * mib));
    room.expect({.last = 100 * mib, .growth = 50 * mib, .has_news = true, .failures = 1});
    CHECK(admits(120 * mib));
    CHECK(admits(130 * mib));
    CHECK(!admits(155 * mib));

    CHECK(admits(50 * mib));
    room.expect({.last = 100 * mib, .growth = 50 * mib, .has_news = true, .failures = 2});
    CHECK(admits(80 * mib));
}

TEST_CASE("a_failed_save_is_retried_early_only_if_the_log_waits_for_it") {
    SimulatedProcess process;
    process.make_directory("/data");
    DiskRoom<SimulatedDisk> room("/data");
    constexpr std::uint64_t mib = 1 << 20;
    auto admits = [&](std::uint64_t free) {
        process.volume.faults.capacity = process.volume.bytes_used() + free;
        room.measure([](RoomLevel, bool) { return false; });
        return room.admits(mib, /*has_commands=*/true);
    };
    auto expect_after = [&](std::uint64_t failures) {
        room.expect({.last = 10 * mib, .growth = 50 * mib, .has_news = true, .failures = failures});
    };
    expect_after(0);
    CHECK(!admits(20 * mib));
    CHECK(!room.take_early_retry());

    CHECK(!admits(0));
    expect_after(1);
    CHECK(!room.take_early_retry());
    CHECK(admits(100 * mib));
    CHECK(!room.take_early_retry());
    CHECK(!admits(20 * mib));
    CHECK(room.take_early_retry());
    CHECK(!room.take_early_retry());

    // The log has not noticed the second failure yet, and there is no more room than before it.
    expect_after(2);
    CHECK(!room.take_early_retry());
    CHECK(admits(20 * mib));
}

TEST_CASE("commands_are_refused_when_the_next_snapshot_would_take_the_reserve") {
    DataProcess process;
    DiskRoom<SimulatedDisk> room("/data");
    constexpr std::uint64_t mib = 1 << 20;
    auto refuses_with = [&](std::uint64_t free_mib) {
        process.run_for(1s);
        process.volume.faults.steady_room = free_mib * mib;
        room.measure([](RoomLevel, bool) { return false; });
        return room.level() == RoomLevel::full;
    };
    auto refuses_from = [&](std::uint64_t free_mib) {
        return refuses_with(free_mib) && !refuses_with(free_mib + 1);
    };
    room.expect({.last = 500 * mib, .growth = 2 * mib, .has_news = true});
    room.next_snapshot().watch_database();
    REQUIRE(refuses_from(510));
    SUBCASE("entries wait for the database") {
        room.next_snapshot().on_append({1}, {5}, 10 * mib);
        room.next_snapshot().on_append({6}, {9}, 1 * mib);
        CHECK(refuses_from(532));
        room.next_snapshot().follow_log({0}, {8}, {9});
        CHECK(room.next_snapshot().committed_backlog() == 20 * mib);
        room.next_snapshot().follow_log({5}, {8}, {9});
        CHECK(room.next_snapshot().committed_backlog() == 0);
        CHECK(refuses_from(512));
        room.next_snapshot().follow_log({5}, {5}, {6});
        CHECK(refuses_from(512));
        room.next_snapshot().follow_log({6}, {6}, {6});
        CHECK(refuses_from(510));
    }
    SUBCASE("the database grows faster than the log") {
        process.make_directory("/data/state");
        put_file(process.volume, "/data/state/rows", std::string(6 * mib, 'x'));
        room.next_snapshot().on_found(1 * mib);
        CHECK(refuses_from(513));
        room.expect({.is_on = false});
        CHECK(refuses_from(8));
    }
    SUBCASE("each save is the new base of the estimate") {
        process.make_directory("/data/state");
        room.next_snapshot().on_found(1 * mib);
        for (const std::uint64_t saved : {6 * mib, 2 * mib}) {
            put_file(process.volume, "/data/state/rows", std::string(saved, 'x'));
            room.next_snapshot().on_saved(500 * mib, 11 * mib);
            room.expect({.last = 500 * mib});
            CHECK(refuses_from(508));
            put_file(process.volume, "/data/state/rows", std::string(saved + 3 * mib, 'x'));
            CHECK(refuses_from(511));
        }
    }
    SUBCASE("no entry follows a leader's snapshot") {
        room.next_snapshot().on_found(500 * mib);
        room.expect({.last = 500 * mib});
        CHECK(refuses_from(8));
    }
    SUBCASE("other files go during a save that has ample room") {
        REQUIRE(!refuses_with(600));
        room.next_snapshot().on_saved(500 * mib, 400 * mib);
        CHECK(refuses_from(510));
    }
    SUBCASE("a running save is no full disk") {
        room.next_snapshot().set_saving(true);
        CHECK(!refuses_with(11));
        room.next_snapshot().on_saved(500 * mib, 11 * mib);
        room.next_snapshot().set_saving(false);
        CHECK(refuses_from(510));
    }
    SUBCASE("a save that takes less than its size suspends the rule until a save fails") {
        room.next_snapshot().on_saved(500 * mib, 400 * mib);
        CHECK(refuses_from(8));
        room.expect({.last = 500 * mib, .failures = 1});
        CHECK(refuses_from(508));
    }
}

TEST_CASE("overruled_entries_need_no_room_in_the_database") {
    Directory directory;
    directory.open();
    directory.write_log({1, 1, 1, 1, 1});
    Stored& storage = directory.open();
    const auto& next = storage.manage_room(/*has_database=*/true).next_snapshot();
    const std::uint64_t of_five = next.backlog();
    REQUIRE(of_five > 0);
    storage.load();
    storage.save_vote({2}, {});
    storage.append({2}, {entry_with(2, "2")});
    storage.sync_and_wait();
    CHECK(next.backlog() == of_five / 5 * 2);
}

TEST_CASE("log_is_not_written_beside_a_direct_append") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        SimulatedProcess process(seed);
        process.volume.appends = Volume::Appends::direct_on_loop;
        StorageOptions options{"/data", {1}, "test", {}, {}, 32 * log_block};
        std::optional<Stored> storage(std::in_place, options, [] {});
        storage->enable_direct_appends();
        storage->manage_room();
        for (std::uint64_t index = 1; index <= 40; ++index) {
            storage->append({index}, {entry_with(1, "x")});
            storage->sync_and_wait();
        }
        storage->write_snapshot(snapshot_at(35));
        storage->append({41}, {entry_with(1, "last")});
        storage->sync();
        process.volume.faults.capacity = process.volume.bytes_used() + (1 << 20) * 10;
        storage->save_session(7);
        process.run_for(1s);
        storage->sync_and_wait();
        const auto stored = storage.emplace(options, [] {}).load();
        CHECK(stored.last_included.index + stored.entries.size() == Index{41});
    }
}

TEST_CASE("backup_takes_the_room_of_spare_files") {
    SimulatedProcess process;
    for (const char* directory : {"/data", "/backups"}) process.make_directory(directory);
    put_file(process.volume, "/data/spare.1", std::string(1000, 'x'));
    process.volume.faults.capacity = process.volume.bytes_used();
    Stored::Draft backup("/backups/file", {});
    backup.set_replica_directory("/data");
    backup.write(0, std::string(500, 'y'));
    backup.finish();
    CHECK(names_in_data(process.volume).empty());
}

TEST_CASE("log_stores_changes_as_if_a_compaction_followed_its_dropped_segments") {
    using Log = Wal<Proposal, Membership, SimulatedDisk>;
    // The log has four entries of term 1. Then it gets entries of `term` from `first` to `last`.
    auto stored_after = [](LogPosition snapshot, Term term, Index first, Index last) {
        SimulatedProcess process;
        process.make_directory("/data");
        std::optional<Log> log(std::in_place, "/data", Logger{}, 1);
        for (std::uint64_t index = 1; index <= 4; ++index)
            log->write({{{Term{1}, ReplicaId{1}}}, {}, Index{index}, {entry_with(1, "x")}});
        REQUIRE(log->drop_covered(snapshot));
        CHECK(!process.volume.find("/data/raft.1"));
        CHECK(!log->drop_covered(snapshot));
        const Stored::Entries entries(last + 1 - first, entry_with(term.value, "x"));
        log->write({{{term, ReplicaId{term.value}}}, {}, first, entries});
        const auto stored = log.emplace("/data", Logger{}, 1).load();
        CHECK(stored.last_included == snapshot);
        return fmt::format("term {}, vote {}, {} entries", stored.term.value,
                           stored.voted_for.value_or(ReplicaId{}).value, stored.entries.size());
    };
    CHECK(stored_after({{1}, {2}}, {1}, {5}, {5}) == "term 1, vote 1, 3 entries");
    // The snapshot is ahead of the log.
    CHECK(stored_after({{1}, {6}}, {1}, {5}, {5}) == "term 1, vote 1, 0 entries");
    CHECK(stored_after({{1}, {6}}, {1}, {5}, {8}) == "term 1, vote 1, 2 entries");
    CHECK(stored_after({{2}, {3}}, {2}, {3}, {4}) == "term 2, vote 2, 1 entries");
    // The new entries are of another history.
    CHECK(stored_after({{2}, {3}}, {1}, {5}, {6}) == "term 2, vote 0, 0 entries");
    CHECK(stored_after({{1}, {3}}, {2}, {2}, {5}) == "term 2, vote 2, 0 entries");
}
