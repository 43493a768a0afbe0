// DiskStorage on the simulated disk: what it makes of the directory that it opens, when a sync
// begins and ends, what a failure stops, which batches are appended directly, and what it tells of
// its work.
#include "tests/node/fixtures/stored_files.hpp"

namespace {

using namespace storage_tests;

/// The test takes the place of the loop.
struct Loop : Directory {
    explicit Loop(Volume::Appends way = Volume::Appends::direct_on_loop) : Directory(way) {
        options.cluster_version_max = 5;
        open();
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

    std::uint64_t term = 0;
};

}  // namespace

// ----- The start ---------------------------------------------------------------------------------

TEST_CASE("storage_start_keeps_what_it_is_not_told_again") {
    Directory directory;
    const auto start_of = [&](const Start& told) {
        const Start& start = directory.open(told).start();
        return start.address + " with " + describe_members(start.members.value());
    };
    CHECK(start_of({"a:1", three_voters}) == "a:1 with 1 2 3");
    CHECK(start_of({}) == "a:1 with 1 2 3");
    CHECK(start_of({"b:1"}) == "b:1 with 1 2 3");
    CHECK(start_of({"", std::vector<Member>()}) == "b:1 with ");
    CHECK(start_of({}) == "b:1 with ");
    CHECK(directory.log.count("the other members expect it") == 0);
}

TEST_CASE("storage_start_takes_the_address_from_the_log_unless_it_is_told_one") {
    Directory directory;
    directory.open({"first:1"});
    directory.write_members({1}, {voter(2), {{1}, "stored:1"}});
    CHECK(directory.open().start().address == "stored:1");
    CHECK(directory.log.count("the other members expect it") == 0);
    CHECK(directory.open({"told:1"}).start().address == "told:1");
    CHECK(directory.log.count(
              "started with the address told:1, but the other members expect it at stored:1") == 1);

    directory.write_members({2}, {voter(2)});
    CHECK(directory.open().start().address == "told:1");
}

TEST_CASE("storage_start_ignores_the_first_command_line_after_a_move") {
    Directory directory;
    const Start first{"old:1", three_voters};
    directory.open(first).expect_move();
    directory.write_members({1}, {{{1}, "old:1"}});
    CHECK(Origin::read_from<SimulatedDisk>("/data")->former_addresses.empty());
    directory.open(first).expect_move();
    directory.write_members({2}, {{{1}, "new:1"}});
    CHECK(directory.open(first).start().address == "new:1");
    CHECK(directory.open({"other:1", three_voters}).start().address == "other:1");
    CHECK(directory.open({"old:1"}).start().address == "old:1");
}

TEST_CASE("storage_start_gives_an_unused_directory_only_to_a_replica_with_an_address") {
    for (const bool is_other_cluster : {false, true}) {
        Directory directory;
        directory.open({"a:1", three_voters});
        if (is_other_cluster)
            directory.options.cluster = "other";
        else
            directory.options.id = {2};
        CHECK(contains(directory.refusal(), "belongs to replica 1 of cluster 'node'"));
        CHECK(directory.open({"b:1"}).start().members.value().empty());
        directory.write_log({1});
        CHECK(directory.open().has_log());

        directory.options = options_of_data();
        CHECK(contains(directory.refusal({"a:1"}), "belongs to replica"));
    }
}

TEST_CASE("storage_start_refuses_data_without_the_files_that_belong_to_them") {
    for (const std::string data : {"nothing", "a term", "an entry", "a snapshot"})
        for (const std::string lost : {"replica", "raft.index"}) {
            INFO(data, " without ", lost);
            Directory directory;
            Stored& storage = directory.open();
            if (data == "a term") storage.save_vote({1}, std::nullopt);
            if (data == "an entry") directory.write_log({1});
            if (data == "a snapshot") storage.write_snapshot(snapshot_at(1));
            if (data == "a term") storage.sync_and_wait();
            CHECK(directory.open().has_log() == (data != "nothing"));
            directory.storage.reset();
            directory.process.volume.remove("/data/" + lost);
            CHECK(contains(directory.refusal(), lost + " is missing") ==
                  (data != "nothing" || lost == "raft.index"));
            CHECK(has_data<SimulatedDisk>("/data") ==
                  (lost != "replica" || data == "nothing" || data == "a snapshot"));
        }
}

TEST_CASE("storage_start_touches_nothing_of_a_later_cluster_version") {
    Directory directory;
    directory.open().raise_cluster_version(3);
    directory.storage.reset();
    directory.options.cluster_version_max = 2;
    std::string refusal;
    CHECK(count_operations(directory.process.volume, [&] { refusal = directory.refusal(); }) == 0);
    CHECK(contains(refusal, "version 3, but this binary supports only up to 2"));
    directory.options.cluster_version_max = 3;
    CHECK(directory.refusal() == "");
}

TEST_CASE("storage_start_is_refused_while_the_directory_or_its_lock_file_is_held") {
    Directory directory;
    put_file(directory.process.volume, "/data/lock", "");
    for (const char* held : {"/data", "/data/lock"}) {
        SimulatedDisk::File other(held, O_RDONLY);
        REQUIRE(other.lock());
        CHECK(directory.refusal() == "/data is in use by another process");
    }
    CHECK(directory.refusal() == "");
}

TEST_CASE("storage_start_tells_how_much_it_recovers") {
    Directory directory;
    directory.open().write_snapshot(snapshot_at(1, std::string(200'000, 's')));
    CHECK(directory.log.lines.empty());
    directory.storage->append({1}, {entry_with(1, std::string(300'000, 'e'))});
    directory.storage->sync_and_wait();
    directory.open();
    CHECK(directory.log.lines == Texts{"recovering from /data: 0.3 MB of log, 0.2 MB of snapshot"});
}

TEST_CASE("storage_start_serves_a_restore_only_once_it_has_a_state") {
    Directory directory;
    const auto is_unfinished = [&] {
        return !disk_error_of([&] { directory.open().refuse_unfinished_restore(); }).empty();
    };
    CHECK(!is_unfinished());
    directory.storage->save_identity("old");
    directory.storage->expect_identity("new");
    CHECK(is_unfinished());
    directory.options.restores = true;
    CHECK(is_unfinished());
    directory.storage->save_identity("new");
    directory.storage->write_snapshot(snapshot_at(1));
    CHECK(!is_unfinished());
}

TEST_CASE("storage_start_needs_a_snapshot_that_reaches_the_log") {
    Directory directory;
    const auto refusal = [&] {
        return disk_error_of([&] { directory.open().refuse_missing_snapshot(); });
    };
    CHECK(refusal() == "");
    directory.storage->compact({{1}, {5}});
    directory.storage->sync_and_wait();
    CHECK(contains(refusal(), "snapshot is missing"));
    directory.storage->write_snapshot(snapshot_at(4));
    CHECK(contains(refusal(), "snapshot is older than the log"));
    for (const std::uint64_t index : {5U, 6U}) {
        directory.storage->write_snapshot(snapshot_at(index));
        CHECK(refusal() == "");
    }
}

TEST_CASE("storage_start_drops_the_first_entry_only_if_the_snapshot_goes_beyond_it") {
    struct Row {
        std::vector<std::uint64_t> terms;
        std::uint64_t snapshot, compacted, base, entries;
    };
    for (const Row& row :
         {Row{{1, 1, 2}, 2, 0, 1, 2}, Row{{1, 1, 2}, 1, 0, 0, 3}, Row{{1, 1, 2}, 0, 0, 0, 3},
          Row{{2, 2, 2}, 2, 0, 0, 3}, Row{{1, 1, 1}, 3, 2, 2, 1}, Row{{}, 2, 0, 0, 0}}) {
        Directory directory;
        Stored& first = directory.open();
        if (row.snapshot > 0) first.write_snapshot(snapshot_at(row.snapshot));
        directory.write_log(row.terms);
        if (row.compacted > 0) first.compact({{1}, {row.compacted}});
        first.sync_and_wait();
        directory.open().drop_first_entry_if_in_snapshot();
        const auto found = directory.storage->load();
        CHECK((found.last_included == LogPosition{{row.base > 0 ? 1U : 0U}, {row.base}}));
        REQUIRE(found.entries.size() == row.entries);
        if (row.entries > 0) CHECK(found.entries.back().term.value == row.terms.back());
    }
}

TEST_CASE("storage_start_follows_the_log_only_from_the_last_entry_of_the_snapshot") {
    const StoredState<Proposal, Membership> stored{
        {2},
        {},
        {{1}, {3}},
        {entry_with(1, "4"), {{2}, Membership{three_voters}}, entry_with(2, "6")}};
    const auto follow = [&](LogPosition snapshot) {
        std::string seen;
        const History history =
            follow_log({snapshot, {{voter(9)}}}, stored, [&](const Proposal&, LogPosition at) {
                seen += fmt::format("{}/{} ", at.index.value, at.term.value);
            });
        return fmt::format("{}up to {} with {}", seen, history.last.index.value,
                           describe_members(history.membership.members));
    };
    CHECK(follow({{1}, {3}}) == "4/1 6/2 up to 6 with 1 2 3");
    CHECK(follow({{1}, {4}}) == "6/2 up to 6 with 1 2 3");
    CHECK(follow({{2}, {5}}) == "6/2 up to 6 with 9");
    CHECK(follow({{3}, {4}}) == "up to 4 with 9");
    CHECK(follow({{2}, {7}}) == "up to 7 with 9");
    CHECK(follow({{1}, {2}}) == "up to 2 with 9");
}

// ----- Syncs -------------------------------------------------------------------------------------

TEST_CASE("disk_storage_tells_its_loop_once_that_a_sync_has_ended") {
    Loop loop;
    int syncs_begun = 0;
    Stored& storage = loop.open(
        {}, [&] { loop.storage->save_vote({7}, ReplicaId{std::uint64_t(++syncs_begun)}); });
    loop.set_latency(10ms);
    for (const int round : {1, 2}) {
        CHECK(!storage.has_ended());
        CHECK(!storage.sync());
        loop.process.run_for(9ms);
        CHECK(!storage.sync());
        CHECK(!storage.has_ended());
        CHECK(loop.wake_ups == round - 1);
        CHECK(storage.waited() >= 9ms);
        CHECK(storage.waited() < 10ms);
        loop.process.run_for(2ms);
        CHECK(storage.has_ended());
        CHECK(loop.wake_ups == round);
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
    const Duration usual = storage.figures().usual;
    CHECK(usual > 1ms);
    CHECK(usual < 90ms);
    CHECK(!storage.ends_sync_within(1s));
    CHECK(!storage.sync());
    CHECK(storage.ends_sync_within(usual + 1ms));
    CHECK(!storage.ends_sync_within(usual - 1ms));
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
        CHECK(names_in_data(loop.process.volume) == "lock raft.1 raft.index replica");
        CHECK(count_operations(loop.process.volume, [&] { loop.storage.reset(); }) == 0);
        loop.open();
        CHECK(loop.storage->load().term.value == loop.term);
    }
}

TEST_CASE("disk_storage_looks_for_its_other_files_once_a_second") {
    for (const std::string name : {"lock", "raft.index", "raft.1", "replica", "snapshot"}) {
        CAPTURE(name);
        Loop loop;
        loop.storage->write_snapshot(snapshot_at(1));
        loop.enable_direct_appends();
        loop.process.run_for(900ms);
        loop.process.volume.remove("/data/" + name);
        if (name != "raft.1") {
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
    options.segment_bytes = 5 * log_block;
    Stored storage(options, [] {});
    storage.enable_direct_appends();
    for (std::uint64_t index = 1; index <= 11; ++index) {
        CHECK((process.volume.find("/data/raft.2") != nullptr) == (index > 6));
        storage.append({index}, {entry_with(1, std::string(70, 'x'))});
        storage.sync_and_wait();
    }
    CHECK(storage.figures().direct_appends > 0);
    CHECK(names_in_data(process.volume, "raft.") == "raft.1 raft.2 raft.3 raft.index");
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
    const auto segment = loop.process.volume.find("/data/raft.1");
    const std::string marker = Origin::read_from<SimulatedDisk>("/data")->log_marker;
    const SyncedSize<SimulatedDisk> hint("/data");
    const std::uint64_t first = hint.read(marker, 1);
    for (std::uint64_t batch = 1; batch <= 90; ++batch) {
        loop.sync_directly();
        REQUIRE(segment->unsynced.empty());
        REQUIRE(hint.read(marker, 1) == first + batch * log_block);
    }
}
