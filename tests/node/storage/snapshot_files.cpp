// Large snapshots pass through the page cache, and what comes back from the disk is checked.
//
// Group: node
#include <set>

#include "little_raft/node/storage/snapshot_draft.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

using little_raft::node::detail::disk_step_bytes;

/// Counts the pages that Linux would keep of its one file.
struct CachingDisk : little_raft::node::detail::PosixDisk {
    static constexpr std::uint64_t page_bytes = 4096;
    static inline std::set<std::uint64_t> cached_pages, dirty_pages;
    static inline std::uint64_t peak_bytes = 0, bytes_from_disk = 0;

    static little_raft::node::detail::Tuning tuning() {
        return {.cached_snapshot_bytes = disk_step_bytes};
    }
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

    struct File : little_raft::node::File {
        using Base = little_raft::node::File;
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
    using Config = little_raft::Membership;
    using Reader = little_raft::node::detail::SnapshotReader<Config, CachingDisk>;
    /// Such pieces end anywhere within pages and steps.
    static constexpr std::size_t piece_bytes = 999'983;

    DraftFile() { CachingDisk::clear_cache(); }

    static auto open(const std::string& path) {
        return little_raft::node::detail::open_checked<Config, CachingDisk>(
            path, little_raft::node::detail::SnapshotCheck::own_file);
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
        little_raft::node::File file(path + ".new", O_WRONLY);
        file.seek(file.size() - before_end);
        file.write(bytes);
    }

    Scratch scratch;
    std::string path = scratch.path + "/snapshot";
    little_raft::node::detail::SnapshotDraft<Config, CachingDisk> draft{path, {{{1}, {1}}}};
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
    CHECK_THROWS_WITH_AS(file.draft.finish(), doctest::Contains("snapshot.new differs from what"),
                         little_raft::node::DiskError);
    CHECK(!file.draft.finished());
}
