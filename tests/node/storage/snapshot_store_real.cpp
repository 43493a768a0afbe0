// Snapshots and checkpoints on a real disk: how much of the page cache they take, that what comes
// back from the disk is checked, which checkpoints are accepted, and which are removed.
//
// Group: node
// Labels: slow nightly_only
#include <fstream>
#include <set>

#include "little_raft/node/storage/checkpoint_files.hpp"
#include "little_raft/node/storage/snapshot_store.hpp"
#include "tests/node/fixtures/scratch.hpp"
#include "tests/node/fixtures/snapshot_file.hpp"

namespace {

using namespace little_raft;
using namespace little_raft::node;
using namespace little_raft::node::detail;
namespace fs = std::filesystem;

/// Counts the pages that Linux would keep of its one file.
struct CachingDisk : PosixDisk {
    static constexpr std::uint64_t page_bytes = 4096;
    static inline std::set<std::uint64_t> cached_pages, dirty_pages;
    static inline std::uint64_t peak_bytes = 0, bytes_from_disk = 0;

    static Tuning tuning() { return {.cached_snapshot_bytes = disk_step_bytes}; }
    static void clear_cache() {
        cached_pages.clear();
        peak_bytes = bytes_from_disk = 0;
    }
    /// Returns how many bytes were not there.
    static std::uint64_t add(std::set<std::uint64_t>& pages, std::uint64_t at, std::size_t size) {
        const std::size_t before = pages.size();
        for (std::uint64_t page = at / page_bytes; page * page_bytes < at + size; ++page)
            pages.insert(page);
        peak_bytes = std::max(peak_bytes, cached_pages.size() * page_bytes);
        return (pages.size() - before) * page_bytes;
    }

    struct File : node::detail::File {
        using Base = node::detail::File;
        using Base::Base;

        std::size_t read(std::uint64_t offset, std::span<char> into) const {
            bytes_from_disk += add(cached_pages, offset, into.size());
            return Base::read(offset, into);
        }
        void seek(std::uint64_t offset) { Base::seek(position = offset); }
        void write(std::string_view bytes) {
            add(cached_pages, position, bytes.size());
            add(dirty_pages, position, bytes.size());
            position += bytes.size();
            Base::write(bytes);
        }
        static void sync() { dirty_pages.clear(); }
        static void sync_data() { sync(); }
        static void drop_from_cache(std::uint64_t offset, std::uint64_t size) {
            std::erase_if(cached_pages, [=](std::uint64_t page) {
                return page * page_bytes >= offset && (page + 1) * page_bytes <= offset + size &&
                       !dirty_pages.contains(page);
            });
        }

        std::uint64_t position = 0;
    };
};

struct DraftFile {
    using Reader = SnapshotReader<Membership, CachingDisk>;
    /// Such pieces end anywhere within pages and steps.
    static constexpr std::size_t piece_bytes = 999'983;

    DraftFile() { CachingDisk::clear_cache(); }

    static auto open(const std::string& path) {
        return open_checked<Membership, CachingDisk>(path, SnapshotCheck::own_file);
    }
    void read_all() const {
        Reader reader(draft.finished());
        for (auto in = reader.stream(0); in.has_more();) in.raw(piece_bytes);
    }
    void write_pieces(std::uint64_t count) {
        for (std::uint64_t i = 0; i < count; ++i)
            draft.write(i * piece_bytes, std::string(piece_bytes, static_cast<char>('a' + i)));
    }
    /// Behind the draft's back, so many bytes before the end of its file.
    void damage(std::uint64_t before_end, std::string_view bytes) const {
        node::detail::File file(path + ".new", O_WRONLY);
        file.seek(file.size() - before_end);
        file.write(bytes);
    }

    Scratch scratch;
    std::string path = scratch.path + "/snapshot";
    SnapshotDraft<Membership, CachingDisk> draft{path, {{{1}, {1}}}};
};

struct FailingDisk : PosixDisk {
    static inline bool fails_after_rename = false, has_renamed = false;

    struct File : node::detail::File {
        using node::detail::File::File;
        void sync() {
            if (fails_after_rename && has_renamed) throw DiskError::of_code("cannot sync", ENOSPC);
            node::detail::File::sync();
        }
    };
    static void rename(const std::string& from, const std::string& to) {
        PosixDisk::rename(from, to);
        has_renamed = true;
    }
};

struct CheckpointStore {
    explicit CheckpointStore(const std::string& path) : directory(path) { snapshots.open({}); }

    /// Returns the checkpoint's directory.
    std::string save(std::uint64_t index) {
        FailingDisk::has_renamed = false;
        const auto name = snapshots.reserve_checkpoint();
        std::string path = directory + "/" + *name;
        fs::create_directory(path);
        std::ofstream(path + "/table") << index;
        const auto draft = snapshots.begin_own({{{1}, {index}}});
        draft->set_checkpoint(name, seal_checkpoint<FailingDisk>(path, nullptr, ignore_bytes));
        draft->finish();
        snapshots.install(*draft);
        return path;
    }

    std::string directory;
    BasicDirectoryLock<FailingDisk> lock{directory};
    SnapshotStore<Membership, FailingDisk> snapshots{directory, lock};
};

}  // namespace

TEST_CASE("snapshot_files_take_a_bounded_part_of_the_page_cache") {
    const std::uint64_t bound = CachingDisk::tuning().cached_snapshot_bytes + 2 * disk_step_bytes +
                                2 * DraftFile::piece_bytes;
    DraftFile file;
    file.write_pieces(40);
    CHECK(CachingDisk::peak_bytes <= bound);
    file.draft.finish();
    CHECK(CachingDisk::peak_bytes <= bound);
    file.draft.replace_target();

    const std::uint64_t size = file.draft.finished()->size();
    REQUIRE(size > bound + disk_step_bytes);
    file.read_all();
    CHECK(CachingDisk::peak_bytes <= bound);

    // A leader goes back for chunks that were lost, and then continues where it was.
    const std::size_t pages_at_rest = CachingDisk::cached_pages.size();
    DraftFile::Reader sender(file.draft.finished());
    std::string chunk(DraftFile::piece_bytes, '\0');
    for (const std::uint64_t piece : {10U, 20U, 33U}) sender.read(piece * chunk.size(), chunk);
    CHECK(CachingDisk::cached_pages.size() <= pages_at_rest);

    // A start checks the file and then loads it, but reads it from the disk only once.
    CachingDisk::clear_cache();
    DraftFile::Reader loader(DraftFile::open(file.path));
    for (auto in = loader.stream(0); in.has_more();) in.raw(DraftFile::piece_bytes);
    CHECK(CachingDisk::bytes_from_disk < size + 2 * CachingDisk::page_bytes);
    CHECK(CachingDisk::cached_pages.size() * CachingDisk::page_bytes <= bound);

    // The start of a database that needs nothing of it.
    DraftFile::open(file.path)->drop_from_cache();
    CHECK(CachingDisk::cached_pages.size() * CachingDisk::page_bytes <= bound);
}

TEST_CASE("snapshot_files_give_out_no_wrong_byte") {
    DraftFile file;
    file.write_pieces(4);
    file.draft.finish();
    auto snapshot = file.draft.finished();
    SUBCASE("one that was written") {}
    SUBCASE("one that was found") { snapshot = DraftFile::open(file.path + ".new"); }
    DraftFile::Reader repeats(snapshot);
    std::string bytes(snapshot->size(), '\0');
    repeats.read_checked(0, bytes);

    file.damage(3 * DraftFile::piece_bytes + 1000, "x");
    const doctest::Contains is_damaged(" is damaged");
    CHECK_THROWS_WITH(repeats.read_checked(0, bytes), is_damaged);
    CHECK(snapshot->is_damaged());
    CHECK_THROWS_WITH(DraftFile::Reader(snapshot).stream(0).raw(1), is_damaged);
}

TEST_CASE("snapshot_files_stay_in_the_page_cache_if_they_are_small") {
    DraftFile file;
    file.write_pieces(CachingDisk::tuning().cached_snapshot_bytes / DraftFile::piece_bytes + 1);
    file.draft.finish();
    file.read_all();
    CHECK(CachingDisk::bytes_from_disk == 0);
}

TEST_CASE("snapshot_files_may_be_overwritten_anywhere") {
    for (std::size_t at = 0; at < 12; ++at) {
        for (std::size_t size = 0; size < 12; ++size) {
            DraftFile file;
            std::string expected = "abcdefghijklm";
            const std::string change(size, '\xff');
            file.draft.write(0, expected);
            file.draft.write(at, change);
            file.draft.finish();
            CHECK(std::string_view(read_whole(file.draft.finished()).data) ==
                  expected.replace(at, size, change));
        }
    }
}

TEST_CASE("snapshot_files_get_no_checksum_for_what_the_disk_has_changed") {
    DraftFile file;
    file.write_pieces(2);
    SUBCASE("a bit") { file.damage(1, "c"); }
    SUBCASE("a lost write") { file.damage(8192, std::string(4096, '\0')); }
    SUBCASE("two writes in each other's place") {
        file.damage(DraftFile::piece_bytes + 4096, std::string(4096, 'b') + std::string(4096, 'a'));
    }
    SUBCASE("bytes that are overwritten afterwards") {
        file.damage(5, "wrong");
        file.draft.write(2 * DraftFile::piece_bytes - 5, "right");
    }
    CHECK_THROWS_WITH_AS(file.draft.finish(),
                         doctest::Contains("snapshot.new does not contain what"), DiskError);
    CHECK(!file.draft.finished());
}

// ----- Checkpoints -------------------------------------------------------------------------------

TEST_CASE("checkpoints_both_stay_if_the_rename_may_be_lost") {
    Scratch scratch;
    {
        CheckpointStore store(scratch.path);
        const std::string old = store.save(1);
        FailingDisk::fails_after_rename = true;
        CHECK_THROWS_WITH(store.save(2), doctest::Contains("cannot sync"));
        FailingDisk::fails_after_rename = false;
        store.snapshots.remove_unused_checkpoints();
        CHECK(fs::exists(old));
    }
    CHECK(CheckpointStore(scratch.path).snapshots.latest()->head().last_included.index.value == 2);
}

TEST_CASE("checkpoints_that_read_differently_are_not_confirmed") {
    Scratch scratch;
    CheckpointStore store(scratch.path);
    const std::string path = store.save(1);
    const auto confirm = [&] {
        confirm_checkpoint<FailingDisk>(path, store.snapshots.latest()->head().checkpoint.files);
    };
    CHECK_NOTHROW(confirm());
    std::ofstream(path + "/table") << 2;
    CHECK_THROWS_WITH(confirm(), doctest::Contains("table returns different data"));
}

TEST_CASE("checkpoints_of_an_operator_stay") {
    Scratch scratch;
    const auto make = [&](const char* name) {
        fs::create_directory(scratch.path + name);
        return scratch.path + name;
    };
    const std::string copy = make("/checkpoint-before-upgrade"),
                      dated = make("/checkpoint-20240101"),
                      unfinished = make("/checkpoint-0123456789abcdef.tmp");
    CheckpointStore(scratch.path).snapshots.remove_leftovers();
    CHECK(fs::exists(copy));
    CHECK(fs::exists(dated));
    CHECK(!fs::exists(unfinished));
}

TEST_CASE("checkpoints_are_directories") {
    Scratch scratch;
    const std::string path = scratch.path + "/checkpoint";
    const auto seal = [&] { return seal_checkpoint<FailingDisk>(path, nullptr, ignore_bytes); };
    CHECK_THROWS_WITH(seal(), doctest::Contains("checkpoint() did not create"));
    fs::create_directories(path + "/tables");
    CHECK(seal().at(0).name == "tables/");
}

TEST_CASE("checkpoints_name_nothing_outside_their_directory") {
    for (const char* name : {"a", "a/", "a/b", "..a/b..", ".a"}) CHECK(stays_inside(name));
    for (const char* name : {"", "/", "/a", ".", "..", "../a", "a/../../b", "a/../", "a//b"})
        CHECK(!stays_inside(name));
}

TEST_CASE("checkpoints_do_not_read_linked_files_again") {
    Scratch scratch;
    CheckpointStore store(scratch.path);
    const std::string last = store.save(1), next = scratch.path + "/next";
    fs::create_directory(next);
    std::uint64_t bytes_read = 0;
    const auto seal = [&] {
        return seal_checkpoint<FailingDisk>(next, store.snapshots.latest().get(),
                                            [&](std::uint64_t count) { bytes_read += count; });
    };
    const std::string known = store.snapshots.latest()->head().checkpoint.files.at(0).sha256;
    fs::create_hard_link(last + "/table", next + "/table");
    CHECK(seal().at(0).sha256 == known);
    CHECK(bytes_read == 0);

    fs::remove(next + "/table");
    std::ofstream(next + "/table") << 2;
    CHECK(seal().at(0).sha256 != known);
    CHECK(bytes_read == 1);
}

TEST_CASE("checkpoints_with_a_missing_file_are_damaged") {
    Scratch scratch;
    fs::remove(CheckpointStore(scratch.path).save(1) + "/table");
    const SnapshotFile<Membership, FailingDisk> snapshot(scratch.path + "/snapshot");
    CHECK_THROWS_WITH(snapshot.read(), doctest::Contains("table is missing"));
}

TEST_CASE("checkpoints_are_not_unpacked_outside_their_directory") {
    Scratch scratch;
    CheckpointStore store(scratch.path);
    store.save(1);
    const std::string target = scratch.path + "/state";
    fs::create_directory(target);
    for (const CheckpointFile& file : {CheckpointFile{"../table", 1}, {"", 1}, {"table", 2}})
        CHECK_THROWS_WITH(
            unpack_checkpoint<FailingDisk>(store.snapshots.latest(), {file}, target, ignore_bytes),
            doctest::Contains("is damaged"));
    CHECK(fs::is_empty(target));
    CHECK(!fs::exists(scratch.path + "/table"));
}
