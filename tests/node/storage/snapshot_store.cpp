// The files of snapshots and checkpoints: which of them stay and which go, how they are read in
// pieces, and that no wrong byte passes as right.
#include "little_raft/node/storage/checkpoint_files.hpp"
#include "tests/node/fixtures/snapshot_file.hpp"
#include "tests/node/fixtures/stored_files.hpp"

namespace {

using namespace storage_tests;
using Snapshots = Stored::Snapshots;
using PieceReader = SnapshotReader<Membership, SimulatedDisk>;
using Files = std::vector<CheckpointFile>;

/// A store whose files are read in blocks of four bytes.
struct Store {
    Store() { simulation::Process::current->tuning.block_bytes = 4; }

    std::shared_ptr<Snapshots::Draft> draft_at(std::uint64_t index, const std::string& data) {
        auto draft = snapshots.begin_received({{{1}, {index}}});
        draft->write(0, data);
        draft->finish();
        return draft;
    }
    /// Its own data are "012345". Returns the directory of its checkpoint.
    std::string save(std::uint64_t index,
                     const Image& files = {{"a", "ABCDE"}, {"b", ""}, {"c", "xyz"}}) {
        const auto name = snapshots.reserve_checkpoint();
        std::string directory = "/data/" + *name + "/";
        put_file(process.volume, directory, "");
        for (const auto& [file, bytes] : files) put_file(process.volume, directory + file, bytes);
        const auto draft = snapshots.begin_own({{{1}, {index}}});
        draft->set_checkpoint(
            name, seal_checkpoint<SimulatedDisk>("/data/" + *name, nullptr, ignore_bytes));
        draft->write(0, "012345");
        draft->finish();
        snapshots.install(*draft);
        return directory;
    }
    const Files& files() const { return snapshots.latest()->head().checkpoint.files; }
    std::size_t checkpoints_after_removal() {
        snapshots.remove_unused_checkpoints();
        return process.volume.list("/data", /*of_directories=*/true).size();
    }

    DataProcess process;
    BasicDirectoryLock<SimulatedDisk> lock{"/data"};
    Snapshots snapshots{"/data", lock};
};

std::string refusal_of_snapshot(SnapshotCheck check = SnapshotCheck::own_file) {
    return disk_error_of([=] { open_checked<Membership, SimulatedDisk>("/data/snapshot", check); });
}

/// It lists names backwards, counts the files that are freed, and reads what has left the page
/// cache from the disk.
struct CachedDisk : SimulatedDisk {
    static inline int files_freed = 0;

    struct File : SimulatedDisk::File {
        using simulation::SimulatedFile::SimulatedFile;
        static void free_if_deleted() { ++files_freed; }
        void drop_from_cache(std::uint64_t offset, std::uint64_t count) const {
            REQUIRE(count > 0);
            const auto inode = simulation::Process::current->volume.find(path());
            inode->visible.replace(offset, count, inode->durable, offset, count);
        }
    };
    static Texts list(const std::string& directory) {
        const Texts names = SimulatedDisk::list(directory);
        return {names.rbegin(), names.rend()};
    }
};

}  // namespace

TEST_CASE("snapshot_store_takes_each_draft_that_is_not_older") {
    Store store;
    const auto older = store.draft_at(4, "older"), first = store.draft_at(5, "first");
    const auto equal = store.draft_at(5, "equal");
    const auto data_after = [&](Snapshots::Draft& draft) {
        store.snapshots.install(draft);
        return read_whole(store.snapshots.latest()).data.encode();
    };
    CHECK(data_after(*first) == "first");
    CHECK(data_after(*older) == "first");
    CHECK(data_after(*equal) == "equal");
    CHECK(read_whole(first->finished()).data.encode() == "first");
}

TEST_CASE("snapshot_draft_removes_only_a_file_that_it_still_owns") {
    Store store;
    const auto begin = [&] {
        auto draft = store.snapshots.begin_own({{{1}, {1}}});
        draft->finish();
        return draft;
    };
    auto installed = begin();
    store.snapshots.install(*installed);
    auto next = begin();
    installed.reset();
    store.snapshots.begin_own({}).reset();
    CHECK(names_in_data(store.process.volume, "snapshot") == "snapshot snapshot.new");
    next.reset();
    CHECK(names_in_data(store.process.volume, "snapshot") == "snapshot");
}

TEST_CASE("snapshot_draft_uses_no_existing_file_where_others_may_write") {
    Store store;
    put_file(store.process.volume, "/data/backup.new", "theirs");
    const auto theirs = store.process.volume.find("/data/backup.new");
    Snapshots::Draft draft("/data/backup", {});
    draft.create_exclusively();
    draft.finish();
    draft.replace_target();
    CHECK(theirs->visible == "theirs");
    CHECK(names_in_data(store.process.volume, "backup") == "backup");
}

TEST_CASE("snapshot_draft_leaves_room_for_the_log") {
    Store store;
    simulation::Process::current->tuning.segment_bytes = 80;
    const auto draft = store.snapshots.begin_own({});
    const auto fits = [&](std::uint64_t offset, std::size_t size, std::uint64_t free_bytes) {
        store.process.volume.faults.capacity = store.process.volume.bytes_used() + free_bytes;
        try {
            draft->write(offset, std::string(size, 'x'));
            return true;
        } catch (const DiskError& error) {
            CHECK(error.is_shortage());
            return false;
        }
    };
    REQUIRE(fits(0, 8, 100));
    CHECK(!fits(8, 30, 37));
    CHECK(fits(8, 30, 38));
    CHECK(!fits(36, 7, 24));
    CHECK(fits(36, 7, 25));
}

TEST_CASE("snapshot_draft_takes_pieces_in_any_order_and_counts_them") {
    Store store;
    const auto draft = store.snapshots.begin_own({});
    std::uint64_t counted = 0;
    const OnBytes count = [&](std::uint64_t bytes) { counted += bytes; };
    const WriteAt write = draft->writer(count);
    write(9, "jkl");
    write(1, "bcd");
    write(10, "KLMNO");
    CHECK(counted == 11);
    draft->finish(count);
    CHECK(counted == 11 + 15);
    CHECK(read_whole(draft->finished()).data.encode() == std::string("\0bcd\0\0\0\0\0jKLMNO", 15));

    PieceReader reader(draft->finished());
    CHECK(reader.stream(9, count).raw(100) == "jKLMNO");
    CHECK(counted == 11 + 15 + 6);
}

TEST_CASE("snapshot_store_removes_what_a_crash_has_left") {
    Store store;
    const std::string used = store.save(1);
    for (const char* name :
         {"snapshot.new", "snapshot.received.7", "checkpoint-0123456789abcdef.tmp", "snapshot.old",
          "checkpoint-00000000000000aa/", "checkpoint-00000000000000aa/file",
          "checkpoint-before-the-upgrade/", "not-a-point0123456789abcdef/"})
        put_file(store.process.volume, std::string("/data/") + name, "");
    Snapshots again("/data", store.lock);
    again.open({});
    again.remove_leftovers();
    CHECK(names_in_data(store.process.volume) == "lock snapshot snapshot.old");
    CHECK(store.process.volume.list("/data", /*of_directories=*/true).size() == 3);
    CHECK(!store.process.volume.find("/data/checkpoint-00000000000000aa"));
    CHECK(bytes_at(store.process.volume, used + "a") == "ABCDE");
}

TEST_CASE("snapshot_store_keeps_a_checkpoint_while_somebody_needs_it") {
    Store store;
    store.save(1);
    auto being_sent = store.snapshots.latest();
    store.save(2);
    auto reserved = store.snapshots.reserve_checkpoint();
    put_file(store.process.volume, "/data/" + *reserved + ".tmp/", "");
    CHECK(store.checkpoints_after_removal() == 3);
    auto draft = store.snapshots.begin_own({});
    draft->set_checkpoint(std::exchange(reserved, nullptr), {});
    CHECK(store.checkpoints_after_removal() == 3);
    draft.reset();
    CHECK(store.checkpoints_after_removal() == 2);
    being_sent.reset();
    store.process.volume.faults.operations_until_error = 1;
    CHECK(store.checkpoints_after_removal() == 2);
    CHECK(store.checkpoints_after_removal() == 1);

    // After a shortage the old snapshot is certain to be in place.
    store.process.volume.before_rename = [](const std::string&, const std::string&) {
        throw DiskError::of_code("cannot rename", ENOSPC);
    };
    CHECK_THROWS_AS(store.save(3), DiskError);
    CHECK(store.checkpoints_after_removal() == 1);
    CHECK(store.snapshots.latest()->head().last_included.index == Index{2});
    CHECK(refusal_of_snapshot(SnapshotCheck::with_checkpoint) == "");
}

// To free a file empties it, and a loss of power may bring its name back.
TEST_CASE("snapshot_store_frees_a_file_only_once_its_successor_is_durable") {
    for (const bool sync_fails : {false, true}) {
        DataProcess process;
        CachedDisk::files_freed = 0;
        {
            const BasicDirectoryLock<CachedDisk> lock("/data");
            SnapshotStore<Membership, CachedDisk> snapshots("/data", lock);
            for (const bool fails : {false, sync_fails}) {
                const auto draft = snapshots.begin_own({});
                draft->finish();
                if (fails) process.volume.faults.operations_until_error = 2;
                CHECK(disk_error_of([&] { snapshots.install(*draft); }).empty() == !fails);
            }
        }
        CHECK(CachedDisk::files_freed == (sync_fails ? 0 : 1));
    }
}

TEST_CASE("snapshot_store_reports_an_unreadable_snapshot_once") {
    Store store;
    CHECK(!store.snapshots.take_unreadable());
    store.snapshots.mark_unreadable();
    CHECK(store.snapshots.take_unreadable());
    CHECK(!store.snapshots.take_unreadable());
}

TEST_CASE("snapshot_reader_gives_any_range_across_its_files") {
    Store store;
    store.save(1);
    const std::string all = "012345ABCDExyz";
    REQUIRE(store.snapshots.latest()->size() == all.size());
    PieceReader used(store.snapshots.latest());
    for (std::size_t begin = 0; begin <= all.size(); ++begin)
        for (std::size_t size = 0; begin + size <= all.size(); ++size) {
            PieceReader fresh(store.snapshots.latest());
            for (PieceReader* reader : {&fresh, &used}) {
                std::string piece(size, '?');
                reader->read_checked(begin, piece);
                CHECK(piece == all.substr(begin, size));
            }
        }
    CHECK(used.stream(2).raw(100) == "2345");
}

TEST_CASE("snapshot_reader_withholds_the_end_of_a_damaged_file") {
    // The files end at 11 and 14. Each piece before the last byte is read twice, or left out.
    for (const auto& [name, end] : {std::pair("a", 11U), std::pair("c", 14U)})
        for (const bool skips : {false, true}) {
            Store store;
            const std::string path = store.save(1) + name;
            bytes_at(store.process.volume, path)[0] = '?';
            CHECK(refusal_of_snapshot() == "");
            CHECK(
                refusal_of_snapshot(SnapshotCheck::with_checkpoint).starts_with(path + " is dam"));

            const auto snapshot = store.snapshots.latest();
            PieceReader reader(snapshot);
            std::string piece(2, '?');
            for (std::uint64_t at = 0; !skips && at + 2 < end; ++at) reader.read_checked(at, piece);
            CHECK(!snapshot->is_damaged());
            CHECK_THROWS_AS(reader.read_checked(skips && end == 11 ? 12 : end - 2, piece),
                            DiskError);
            CHECK(snapshot->is_damaged());
            CHECK_THROWS_AS(reader.read_checked(0, piece), DiskError);
        }
}

TEST_CASE("snapshot_reader_keeps_nothing_of_a_read_that_failed") {
    Store store;
    const std::string directory = store.save(1);
    PieceReader reader(store.snapshots.latest());
    const auto read = [&](std::uint64_t offset) {
        std::string byte = "-";
        return disk_error_of([&] { reader.read(offset, byte); }).empty() ? byte : "fails";
    };
    CHECK(read(6) == "A");
    store.process.volume.faults.opens_without_descriptor = 1;
    CHECK(read(11) == "fails");
    CHECK(read(11) == "x");
    bytes_at(store.process.volume, directory + "c").pop_back();
    CHECK(read(13) == "fails");

    std::string& bytes = bytes_at(store.process.volume, "/data/snapshot");
    bytes[bytes.size() - sha256_size - 1] = '?';
    CHECK(read(0) == "0");
    CHECK(read(4) == "fails");
    CHECK(read(4) == "fails");
    CHECK(read(0) == "0");
}

TEST_CASE("snapshot_file_is_damaged_unless_its_checksum_and_its_sizes_hold") {
    DataProcess process;
    const auto refusal_of = [&](const std::string& bytes) {
        put_file(process.volume, "/data/snapshot", bytes + sha256({bytes}));
        return refusal_of_snapshot();
    };
    const std::string head = SnapshotHead<Membership>{{{2}, {3}}, {}, {}, 4}.to_file_bytes();
    CHECK(head == std::string("little_raft kv snapshot 3\n\3\2\0\0\xcf\0\0\0\0\0\0\0\4", 39));
    CHECK(refusal_of(head + "data") == "");
    for (const std::string& wrong : {head + "dat", head + "data+", head.substr(0, 30)})
        CHECK(contains(refusal_of(wrong), "is damaged"));
    CHECK(contains(refusal_of("little_raft kv snapshot 5\n" + head.substr(26) + "data"),
                   "of another version"));
    bytes_at(process.volume, "/data/snapshot").back() ^= 1;
    CHECK(contains(refusal_of_snapshot(), "is damaged"));
}

TEST_CASE("snapshot_file_may_have_a_long_head") {
    DataProcess process;
    Stored::Snapshot snapshot = snapshot_at(3);
    snapshot.membership = {{{{1}, std::string(70'000, 'a')}, learner(2)}, three_voters};
    const SnapshotFile<Membership, SimulatedDisk> file("/data/snapshot");
    file.write(snapshot);
    const Stored::Snapshot read = file.read().value();
    CHECK((to_bytes(read.membership) == to_bytes(snapshot.membership)));
    CHECK((read.last_included == snapshot.last_included));
    CHECK(read.data.encode() == "state");
}

TEST_CASE("checkpoint_files_are_listed_by_name_and_confirmed_from_the_disk") {
    Store store;
    std::string directory = store.save(1);
    directory.pop_back();
    const Files files = seal_checkpoint<CachedDisk>(directory, nullptr, ignore_bytes);
    CHECK(to_bytes(files) ==
          to_bytes(Files{
              {"a", 5, sha256({"ABCDE"})}, {"b", 0, sha256({""})}, {"c", 3, sha256({"xyz"})}}));
    CHECK_NOTHROW(confirm_checkpoint<CachedDisk>(directory, files));
    store.process.volume.find(directory + "/c")->durable = "xy?";
    CHECK_THROWS_AS(confirm_checkpoint<CachedDisk>(directory, files), DiskError);
}

TEST_CASE("checkpoint_files_are_read_again_unless_they_are_unchanged_links") {
    Store store;
    const std::string last = store.save(1, {{"a", "1"}, {"b", "22"}, {"c", "4444"}, {"d", "8888"}});
    put_file(store.process.volume, "/data/next/", "");
    for (const std::string name : {"a", "c", "d"})
        store.process.volume.link(last + name, "/data/next/" + name);
    put_file(store.process.volume, "/data/next/b", "??");
    put_file(store.process.volume, "/data/next/e", "");
    bytes_at(store.process.volume, "/data/next/d") += "8888";
    std::uint64_t bytes_read = 0;
    const Files files =
        seal_checkpoint<SimulatedDisk>("/data/next", store.snapshots.latest().get(),
                                       [&](std::uint64_t count) { bytes_read += count; });
    CHECK(bytes_read == 2 + 8);
    REQUIRE(files.size() == 5);
    for (const CheckpointFile& file : files)
        CHECK(file.sha256 == sha256({bytes_at(store.process.volume, "/data/next/" + file.name)}));
}

TEST_CASE("checkpoint_files_are_checked_whenever_they_are_copied") {
    Store store;
    const std::string directory = store.save(1);
    store.process.make_directory("/state");
    put_file(store.process.volume, "/state/a", "an earlier attempt");
    std::string packed;
    const auto pack = [&] {
        StreamWriter out([&](std::uint64_t, std::string_view bytes) { packed += bytes; });
        pack_checkpoint<SimulatedDisk>(Volume::parent_of(directory), store.files(), out);
        out.flush();
    };
    std::uint64_t counted = 0;
    const auto unpack = [&] {
        unpack_checkpoint<SimulatedDisk>(store.snapshots.latest(), store.files(), "/state",
                                         [&](std::uint64_t count) { counted += count; });
    };
    pack();
    CHECK(packed == "ABCDExyz");
    unpack();
    CHECK(counted == packed.size());
    for (const std::string name : {"a", "b", "c"})
        CHECK(bytes_at(store.process.volume, "/state/" + name) ==
              bytes_at(store.process.volume, directory + name));

    // The last block needs its own 3 bytes, and leaves room for the 11 bytes before it.
    store.process.volume.faults.capacity = store.process.volume.bytes_used() + 10;
    CHECK(contains(disk_error_of(unpack), std::strerror(ENOSPC)));
    ++*store.process.volume.faults.capacity;
    CHECK(disk_error_of(unpack) == "");

    bytes_at(store.process.volume, directory + "c") = "xy?";
    CHECK(contains(disk_error_of(pack), "/c is damaged"));
    CHECK(contains(disk_error_of(unpack), "c in /data/snapshot is damaged"));
}

TEST_CASE("block_sums_notice_each_changed_or_moved_word") {
    const std::string data = "abcdefghijklmnopqrstuvwxyz";
    for (const std::size_t piece : {1U, 3U, 7U, 26U}) {
        BlockSums sums(16);
        for (std::size_t at = 0; at < data.size(); at += piece)
            sums.add(at, data.substr(at, piece));
        for (const std::size_t begin : {0U, 16U}) {
            const std::string block = data.substr(begin, 16);
            CHECK(sums.matches(begin, block));
            for (std::size_t at = 0; at < block.size(); ++at)
                CHECK(!sums.matches(begin, std::string(block).replace(at, 1, "?")));
            CHECK(!sums.matches(begin, block.substr(4, 4) + block.substr(0, 4) + block.substr(8)));
        }
        CHECK(sums.matches(32, std::string(16, '\0')));
        CHECK(!sums.matches(32, "x"));
    }
}
