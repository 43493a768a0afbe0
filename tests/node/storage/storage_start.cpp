// What DiskStorage makes of the directory that it opens: whose it is, where the replica is reached,
// which formats it has, and what its snapshot and its log amount to.
#include "tests/node/fixtures/stored_files.hpp"

namespace {

using namespace storage_tests;

struct Directory {
    Stored& open(Start start = {}) {
        storage.reset();
        log.lines.clear();
        options.start = std::move(start);
        options.on_event = log.logger().hook;
        return storage.emplace(options, [] {});
    }
    std::string refusal(const Start& start = {}) {
        return disk_error_of([&] { open(start); });
    }
    /// Entries from index 1 on, with these terms. Each has its index as its text.
    void write_log(const std::vector<std::uint64_t>& terms) {
        Stored::Entries entries;
        for (const std::uint64_t term : terms)
            entries.push_back(entry_with(term, std::to_string(entries.size() + 1)));
        storage->append({1}, entries);
        storage->sync_and_wait();
    }
    void write_members(Index index, const std::vector<Member>& members) {
        storage->append(index, {{{1}, Membership{members}}});
        storage->sync_and_wait();
    }

    DataProcess process;
    StorageOptions options = options_of_data();
    RecordedLog log;
    std::optional<Stored> storage;
};

}  // namespace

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
    CHECK(directory.log.count("the others look for it") == 0);
}

TEST_CASE("storage_start_takes_the_address_from_the_log_unless_it_is_told_one") {
    Directory directory;
    directory.open({"first:1"});
    directory.write_members({1}, {voter(2), {{1}, "stored:1"}});
    CHECK(directory.open().start().address == "stored:1");
    CHECK(directory.log.count("the others look for it") == 0);
    CHECK(directory.open({"told:1"}).start().address == "told:1");
    CHECK(directory.log.count("started at told:1, but the others look for it at stored:1") == 1);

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
    CHECK(contains(refusal, "version 3, and this program goes up to 2"));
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
    CHECK(directory.log.lines ==
          Texts{"recovers what is in /data: 0.3 MB of log, 0.2 MB of snapshot"});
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

TEST_CASE("storage_takes_no_entries_at_or_before_the_start_of_its_log") {
    for (const std::uint64_t first : {2U, 3U, 5U, 6U}) {
        Directory directory;
        Stored& storage = directory.open();
        directory.write_log({1, 1, 1, 1});
        storage.compact({{1}, {2}});
        storage.append({first}, {entry_with(2, "new")});
        const bool continues = first == 3 || first == 5;
        CHECK(disk_error_of([&] { storage.sync_and_wait(); }).empty() == continues);
        CHECK(directory.open().load().entries.size() == (continues ? first - 2 : 4));
    }
}

TEST_CASE("storage_removes_a_segment_with_its_last_entry") {
    Directory directory;
    directory.options.segment_bytes = 1;
    Stored& first = directory.open();
    for (const std::uint64_t index : {1U, 3U}) {
        first.append({index}, {entry_with(1, "a"), entry_with(1, "b")});
        first.sync_and_wait();
    }
    const auto segments_after = [&](std::uint64_t index) {
        directory.open().compact({{1}, {index}});
        directory.storage->sync_and_wait();
        return names_in_data(directory.process.volume, "raft.");
    };
    CHECK(segments_after(1) == "raft.1 raft.2 raft.3 raft.index");
    CHECK(segments_after(2) == "raft.2 raft.3 raft.4 raft.index");
    CHECK(segments_after(4) == "raft.5 raft.index");
}

TEST_CASE("replica_file_has_the_oldest_format_that_is_safe") {
    Directory directory;
    for (const bool has_forgotten : {false, true})
        for (const std::uint64_t version : {1U, 2U}) {
            Origin origin{};
            origin.cluster_version = version;
            if (has_forgotten) origin.forgotten = Acknowledgement{{1}, {3}, {2}};
            origin.write_to<SimulatedDisk>("/data");
            CHECK(bytes_at(directory.process.volume, "/data/replica")
                      .starts_with(
                          fmt::format("little_raft replica {}\n", has_forgotten ? 3 : version)));
            CHECK(to_bytes(Origin::read_from<SimulatedDisk>("/data").value()) == to_bytes(origin));

            directory.process.volume.faults.opens_without_descriptor = 1;
            CHECK(contains(directory.refusal(), "cannot open"));
            directory.process.volume.faults.opens_without_descriptor = 1;
            CHECK(contains(disk_error_of([] { Origin::read_from<SimulatedDisk>("/data"); }),
                           "cannot open"));
        }
}

TEST_CASE("checked_file_tells_damage_from_another_version") {
    DataProcess process;
    using Checked = BasicCheckedFile<SimulatedDisk>;
    const Checked file{"/data/file", "one\n"}, either{file.path, "two\n", "one\n"};
    CHECK(!file.read_value<int>());
    file.write("con", "tent");
    CHECK(file.read() == "content");
    CHECK(either.read() == "content");
    const std::string other_version = "/data/file is of another version of this program";
    CHECK(disk_error_of([&] { Checked{file.path, "two\n"}.read(); }) == other_version);
    CHECK(disk_error_of([&] { Checked{file.path, "two\n", "six\n"}.read(); }) == other_version);
    CHECK(disk_error_of([&] { file.read_value<int>(); }) == other_version);
    Checked{file.path, ""}.write("");
    CHECK(disk_error_of([&] { file.read(); }) == other_version);
    for (const std::size_t size : {31U, 0U}) {
        bytes_at(process.volume, file.path).resize(size);
        CHECK(contains(disk_error_of([&] { file.read(); }), "is damaged"));
    }
}

// After the rename nobody may act as if the old content were still there.
TEST_CASE("checked_file_reports_a_shortage_only_while_the_old_content_stays") {
    DataProcess process;
    const BasicCheckedFile<SimulatedDisk> file{"/data/file", "one\n"};
    file.write("old");
    const std::uint64_t steps = count_operations(process.volume, [&] { file.write("old"); });
    for (std::uint64_t step = 1; step <= steps; ++step) {
        before_operation(process.volume, step, [] { throw DiskError::of_code("no", ENOSPC); });
        try {
            file.write("new");
            FAIL("the failure was swallowed");
        } catch (const DiskError& error) {
            CHECK(error.is_shortage() == (step < steps));
            CHECK(file.read() == (error.is_shortage() ? "old" : "new"));
        }
        CHECK(names_in_data(process.volume) == "file");
    }
}

TEST_CASE("disk_errors_may_pass_only_if_they_are_shortages") {
    for (const int code : {EMFILE, ENFILE, ENOSPC, EDQUOT, EFBIG, EIO, EACCES, 0}) {
        CAPTURE(code);
        const DiskError error = DiskError::of_code("cannot", code);
        const bool lacks_descriptors = code == EMFILE || code == ENFILE;
        CHECK(may_pass(error) == (code != EIO && code != EACCES && code != 0));
        const auto attempt = [&] { return unless_short_of_descriptors([&] { throw error; }); };
        if (lacks_descriptors)
            CHECK(!attempt());
        else
            CHECK_THROWS_AS(attempt(), DiskError);
        CHECK(error.with_advice("delete it").code == code);
    }
    CHECK(may_pass(std::bad_alloc()));
    CHECK(std::string(DiskError::of_damage("it is damaged").with_advice("delete it").what()) ==
          "it is damaged; delete it");
}

TEST_CASE("storage_keeps_entries_behind_a_snapshot_only_if_the_log_holds_its_last_entry") {
    // The log has the terms 1 1 3 3 4, and had the term 2 from index 3 on.
    const std::pair<LogPosition, std::size_t> kept_behind[] = {
        {{{1}, {2}}, 3}, {{{3}, {3}}, 2}, {{{3}, {4}}, 1}, {{{4}, {5}}, 0},
        {{{3}, {2}}, 0}, {{{1}, {3}}, 0}, {{{2}, {4}}, 0}, {{{4}, {7}}, 0}};
    for (const auto& [position, kept] : kept_behind)
        for (const bool restarts : {false, true}) {
            Directory directory;
            directory.open().save_vote({4}, ReplicaId{2});
            directory.write_log({1, 1, 2, 2, 2, 2});
            directory.storage->append({3},
                                      {entry_with(3, "c"), entry_with(3, "d"), entry_with(4, "e")});
            directory.storage->sync_and_wait();
            if (restarts) directory.open();
            directory.storage->compact(position);
            directory.storage->sync_and_wait();
            const auto found = directory.open().load();
            CHECK((found.last_included == position));
            CHECK(found.entries.size() == kept);
            CHECK((found.term == Term{4} && found.voted_for == ReplicaId{2}));

            directory.storage->save_vote({5}, std::nullopt);
            directory.storage->sync_and_wait();
            CHECK(!directory.open().load().voted_for);
        }
}

TEST_CASE("storage_skips_later_fields_of_a_batch_but_refuses_one_without_sense") {
    using namespace std::string_literals;
    // Term, no vote, the position before the log, the first index, and no entries.
    const std::pair<std::string, bool> batches[] = {{"\1\0\1\2\3\0"s, true},
                                                    {"\1\0\1\2\3\0\7"s, true},
                                                    {"\1\0\1\2\3\0\xc4"s, false},
                                                    {"\1\0\1\2\2\0"s, false}};
    for (const auto& [batch, is_readable] : batches) {
        Directory directory;
        directory.open();
        directory.storage.reset();
        TextLog(1000).append(batch);
        CHECK(directory.refusal() ==
              (is_readable ? "" : "/data holds a log that this program cannot read"));
    }
}

TEST_CASE("replica_file_keeps_a_lost_acknowledgement_when_it_learns_its_identity") {
    Directory directory;
    directory.open().save_forgotten({});
    directory.storage->save_identity("ours");
    CHECK(directory.open().forgotten().has_value());
}
