// The log on disk: crashes, damage to each byte, files that are missing or another replica's.
//
// Group: node
#include <sys/resource.h>

#include "little_raft/node/cluster/recovery.hpp"
#include "tests/node/fixtures/scratch.hpp"
#include "tests/node/fixtures/subject.hpp"

namespace {

using namespace little_raft;
using namespace little_raft::node;
using Disk = DiskStorage<Put>;
using Files = std::map<std::string, std::string>;

std::unique_ptr<Disk> open(const std::string& directory, std::uint64_t segment_bytes = 100) {
    return std::make_unique<Disk>(StorageOptions{directory, {1}, "test", {}, {}, segment_bytes},
                                  [] {});
}

void append(Disk& disk, std::uint64_t index) {
    disk.save_vote({1}, ReplicaId{2});
    disk.append({index}, {{{1}, Put{index, "text"}}});
    disk.sync_and_wait();
}

Files files_in(const Scratch& scratch) {
    Files files;
    for (const auto& file : std::filesystem::directory_iterator(scratch.path))
        files[file.path().filename()] = File(file.path(), O_RDONLY).read_all();
    return files;
}

/// How many entries are loaded from these files. -1: they are refused, and the log is left alone.
int entries_of(const Files& files) {
    Scratch scratch;
    for (const auto& [name, bytes] : files)
        File(scratch.path + "/" + name, O_WRONLY | O_CREAT).write(bytes);
    std::size_t count = 0;
    try {
        auto disk = open(scratch.path);
        count = disk->load().entries.size();
        append(*disk, count + 1);
    } catch (const DiskError& error) {
        CHECK(std::string(error.what()).find(scratch.path) != std::string::npos);
        CHECK((files_in(scratch) == files));
        return -1;
    }
    CHECK(open(scratch.path)->load().entries.size() == count + 1);
    return static_cast<int>(count);
}

/// Six batches in two segments, and a snapshot.
struct Small {
    Files early, crashed, stopped;
    std::size_t last_begins, last_ends;

    Small() {
        Scratch scratch;
        auto disk = open(scratch.path);
        early = files_in(scratch);
        disk->save_snapshot({{{1}, {1}}, SharedBytes(std::string("text"))});
        for (std::uint64_t index = 1; index <= 6; ++index) append(*disk, index);
        crashed = files_in(scratch);
        disk.reset();
        stopped = files_in(scratch);
        last_ends = stopped.at("raft.2").size();
        last_begins = last_ends / 3 * 2;
        REQUIRE(!stopped.contains("raft.3"));
        REQUIRE(entries_of(crashed) == 6);
        REQUIRE(entries_of(stopped) == 6);
    }
};

Files flipped(Files files, const std::string& name, std::size_t at) {
    files[name][at] = static_cast<char>(files[name][at] ^ 1 << at % 8);
    return files;
}

}  // namespace

TEST_CASE("storage_contract") {
    for (std::uint64_t segment_bytes : {1u, 300u, 1'000'000u}) {
        Scratch scratch;
        auto check = testing::check_storage<TextTest<Membership>>(
            [&](const std::filesystem::path& place) { return open(place, segment_bytes); },
            {{.seed = segment_bytes, .rounds = 10, .length = 12}, scratch.path});
        CHECK_MESSAGE(check.passed, check.text);
    }
}

TEST_CASE("storage_each_byte") {
    const Small small;
    for (const auto& [name, bytes] : small.stopped)
        for (std::size_t at = 0; at < bytes.size(); ++at) {
            CHECK(entries_of(flipped(small.stopped, name, at)) == -1);
            Files cut = small.stopped;
            cut[name].resize(at);
            CHECK(entries_of(cut) == -1);
        }
    for (const char* name : {"raft.1", "raft.2"})
        for (std::size_t at = 0; at < small.last_ends; ++at) {
            bool may_be_torn = name == std::string("raft.2") && at >= small.last_begins;
            CHECK(entries_of(flipped(small.crashed, name, at)) == (may_be_torn ? 5 : -1));
        }
}

TEST_CASE("storage_torn") {
    const Small small;
    for (std::size_t at = small.last_begins + 9; at < small.last_ends; ++at) {
        Files cut = small.crashed, front = cut, back = cut;
        cut["raft.2"].resize(at);
        std::fill(&front["raft.2"][at], &front["raft.2"][small.last_ends], '\0');
        std::fill(&back["raft.2"][small.last_begins], &back["raft.2"][at], '\0');
        for (const Files* torn : {&cut, &front, &back}) CHECK(entries_of(*torn) == 5);
    }
}

TEST_CASE("storage_lost_tail") {
    const Small small;
    for (std::size_t at = 0; at < small.last_begins; ++at) {
        Files cut = small.crashed, zeroed = cut;
        cut["raft.2"].resize(at);
        std::fill(&zeroed["raft.2"][at], &zeroed["raft.2"][small.last_ends], '\0');
        for (const Files* damaged : {&cut, &zeroed}) CHECK(entries_of(*damaged) == -1);
    }
    // What tells that is not synced, so a crash may leave anything in it.
    for (std::size_t at = 0; at < small.crashed.at("synced").size(); ++at)
        CHECK(entries_of(flipped(small.crashed, "synced", at)) == 6);
}

TEST_CASE("storage_directory_gone") {
    namespace fs = std::filesystem;
    for (std::uint64_t segment_bytes : {1u, 1000u})
        for (const std::string how : {"deleted", "moved", "replaced by a copy"}) {
            Scratch scratch;
            const std::string directory = scratch.path + "/data", away = scratch.path + "/away";
            auto disk = open(directory, segment_bytes);
            append(*disk, 1);
            fs::rename(directory, away);
            if (how == "deleted") fs::remove_all(away);
            if (how == "replaced by a copy") fs::copy(away, directory);
            CHECK_THROWS_AS(append(*disk, 2), DiskError);
            CHECK(disk->error().find("was deleted, moved or replaced") != std::string::npos);
        }
}

TEST_CASE("storage_file_gone") {
    for (const std::string name :
         {"raft.1", "raft.2", "raft.index", "replica", "snapshot", "lock"}) {
        Scratch scratch;
        auto disk = open(scratch.path);
        disk->write_snapshot({});
        for (std::uint64_t index = 1; index <= 4; ++index) append(*disk, index);
        disk.reset();
        disk = open(scratch.path);  // Its first sync checks all files.
        REQUIRE(std::filesystem::remove(scratch.path + "/" + name));
        CHECK_THROWS_AS(append(*disk, 5), DiskError);
    }
}

TEST_CASE("storage_without_descriptors") {
    for (int spare = 0; spare <= 2; ++spare) {
        CAPTURE(spare);
        Scratch scratch;
        auto disk = open(scratch.path);
        for (std::uint64_t index = 1; index <= 6; ++index) append(*disk, index);
        rlimit usual{};
        getrlimit(RLIMIT_NOFILE, &usual);
        const rlimit few{64, usual.rlim_max};
        REQUIRE(setrlimit(RLIMIT_NOFILE, &few) == 0);
        std::deque<File> taken;
        while (node::detail::unless_short_of_descriptors(
            [&] { taken.emplace_back("/dev/null", O_RDONLY); }))
            continue;
        for (int i = 0; i < spare; ++i) taken.pop_back();

        disk->save_session(7);
        disk->compact({{1}, {5}});
        for (std::uint64_t index = 7; index <= 12; ++index) append(*disk, index);
        disk->save_mark(true);  // This waits for descriptors.
        taken.clear();
        setrlimit(RLIMIT_NOFILE, &usual);
        append(*disk, 13);
        CHECK(!files_in(scratch).contains("raft.1"));
        disk.reset();
        disk = open(scratch.path);
        CHECK(disk->load().entries.size() == 8);
        CHECK(disk->session() == 7);
    }
}

TEST_CASE("storage_removes_a_half_written_snapshot") {
    Scratch scratch;
    open(scratch.path);
    File(scratch.path + "/snapshot.new", O_WRONLY | O_CREAT).write("half");
    open(scratch.path);
    CHECK(!files_in(scratch).contains("snapshot.new"));
}

TEST_CASE("storage_leaves_a_replaced_snapshot_to_its_readers") {
    Scratch scratch;
    const std::string large(3 * node::detail::disk_step_bytes, 'a');
    const auto disk = open(scratch.path);
    disk->write_snapshot({{{1}, {1}}, SharedBytes(large)});
    const File copying(scratch.path + "/snapshot", O_RDONLY);
    disk->write_snapshot({{{1}, {2}}, SharedBytes(large)});
    CHECK(copying.size() > large.size());
}

TEST_CASE("storage_lock_error") {
    Scratch scratch;
    CHECK_THROWS_AS(File(scratch.path, O_PATH).lock(), DiskError);  // It is not "in use".
}

TEST_CASE("storage_wrong_files") {
    const Small small, other;
    for (const char* name : {"raft.1", "raft.2", "raft.index", "replica"}) {
        Files files = small.stopped;
        files.erase(name);
        CHECK(entries_of(files) == -1);
        files[name] = other.stopped.at(name);
        CHECK(entries_of(files) == -1);
    }
    Files swapped = small.stopped, stale = small.stopped, gap = small.crashed;
    std::swap(swapped["raft.1"], swapped["raft.2"]);
    stale["raft.index"] = small.early.at("raft.index");
    gap["raft.2"].erase(0, small.last_ends / 3);
    for (const Files* wrong : {&swapped, &stale, &gap}) CHECK(entries_of(*wrong) == -1);
}

TEST_CASE("storage_bounded") {
    Scratch scratch;
    auto disk = open(scratch.path, 500);
    CHECK_THROWS_AS(open(scratch.path), DiskError);
    for (std::uint64_t index = 1; index <= 500; ++index) {
        if (index % 20 == 0) disk->compact({{1}, {index - 10}});
        append(*disk, index);
        REQUIRE(files_in(scratch).size() <= 4 + 4);  // Four are segments.
    }
    disk.reset();
    CHECK(open(scratch.path)->load().entries.size() == 10);
}

/// A replica's own snapshot and its leader's reach the disk in either order.
TEST_CASE("snapshot_overtaken") {
    Scratch scratch;
    Disk storage({scratch.path}, [] {});
    auto at = [](std::uint64_t index) { return Disk::Snapshot{{{1}, {index}}, {}, {}}; };
    auto synced_index = [&] {
        storage.sync_and_wait();
        return storage.snapshot().value().last_included.index.value;
    };
    storage.save_snapshot(at(20));
    CHECK(synced_index() == 20);
    storage.write_snapshot(at(10));
    CHECK(synced_index() == 20);
    storage.save_snapshot(at(30));
    storage.write_snapshot(at(40));
    CHECK(synced_index() == 40);
}

TEST_CASE("recovery_skips_overruled_entries") {
    struct Counts {
        int applied = 0;
        void set_snapshot(const Disk::Snapshot&) {}
        void apply_transition(const Put&) { ++applied; }
    };
    for (std::uint64_t term : {1u, 2u}) {
        Scratch scratch;
        auto disk = open(scratch.path);
        // A crash came between a leader's snapshot and the cut of the log.
        disk->save_snapshot({{{term}, {2}}, {}});
        for (std::uint64_t index = 1; index <= 5; ++index) append(*disk, index);
        disk.reset();
        Counts counts;
        replay(*open(scratch.path), counts);
        CHECK(counts.applied == (term == 1 ? 3 : 0));
    }
}
