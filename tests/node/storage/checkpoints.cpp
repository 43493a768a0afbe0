// Which checkpoints a replica accepts, and which directories of checkpoints it removes.
//
// Group: node
#include <fstream>

#include "little_raft/node/storage/checkpoint_files.hpp"
#include "little_raft/node/storage/snapshot_file.hpp"
#include "little_raft/node/storage/snapshot_store.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

struct FailingDisk : little_raft::node::detail::PosixDisk {
    static inline bool fails_after_rename = false, has_renamed = false;

    struct File : little_raft::node::File {
        using little_raft::node::File::File;
        void sync() {
            if (fails_after_rename && has_renamed)
                throw little_raft::node::DiskError::of_code("cannot sync", ENOSPC);
            little_raft::node::File::sync();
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
        std::filesystem::create_directory(path);
        std::ofstream(path + "/table") << index;
        const auto draft = snapshots.begin_own({{{1}, {index}}});
        draft->set_checkpoint(name, little_raft::node::detail::seal_checkpoint<FailingDisk>(
                                        path, nullptr, little_raft::node::detail::ignore_bytes));
        draft->finish();
        snapshots.install(*draft);
        return path;
    }

    std::string directory;
    little_raft::node::detail::BasicDirectoryLock<FailingDisk> lock{directory};
    little_raft::node::detail::SnapshotStore<little_raft::Membership, FailingDisk> snapshots{
        directory, lock};
};

}  // namespace

TEST_CASE("checkpoints_both_stay_if_the_rename_may_be_lost") {
    Scratch scratch;
    {
        CheckpointStore store(scratch.path);
        const std::string old = store.save(1);
        FailingDisk::fails_after_rename = true;
        CHECK_THROWS_WITH(store.save(2), doctest::Contains("cannot sync"));
        FailingDisk::fails_after_rename = false;
        store.snapshots.remove_unused_checkpoints();
        CHECK(std::filesystem::exists(old));
    }
    CHECK(CheckpointStore(scratch.path).snapshots.latest()->head().last_included.index.value == 2);
}

TEST_CASE("checkpoints_that_read_differently_are_not_confirmed") {
    Scratch scratch;
    CheckpointStore store(scratch.path);
    const std::string path = store.save(1);
    const auto confirm = [&] {
        little_raft::node::detail::confirm_checkpoint<FailingDisk>(
            path, store.snapshots.latest()->head().checkpoint.files);
    };
    CHECK_NOTHROW(confirm());
    std::ofstream(path + "/table") << 2;
    CHECK_THROWS_WITH(confirm(), doctest::Contains("table reads differently"));
}

TEST_CASE("checkpoints_of_an_operator_stay") {
    Scratch scratch;
    const auto make = [&](const char* name) {
        std::filesystem::create_directory(scratch.path + name);
        return scratch.path + name;
    };
    const std::string copy = make("/checkpoint-before-upgrade"),
                      dated = make("/checkpoint-20240101"),
                      unfinished = make("/checkpoint-0123456789abcdef.tmp");
    CheckpointStore(scratch.path).snapshots.remove_leftovers();
    CHECK(std::filesystem::exists(copy));
    CHECK(std::filesystem::exists(dated));
    CHECK(!std::filesystem::exists(unfinished));
}

TEST_CASE("checkpoints_are_directories_of_files") {
    namespace parts = little_raft::node::detail;
    Scratch scratch;
    const std::string path = scratch.path + "/checkpoint";
    const auto seal = [&] {
        parts::seal_checkpoint<FailingDisk>(path, nullptr, parts::ignore_bytes);
    };
    CHECK_THROWS_WITH(seal(), doctest::Contains("checkpoint() has not made"));
    std::filesystem::create_directories(path + "/tables");
    CHECK_THROWS_WITH(seal(), doctest::Contains("a checkpoint consists of files"));
}

TEST_CASE("checkpoints_do_not_read_linked_files_again") {
    Scratch scratch;
    CheckpointStore store(scratch.path);
    const std::string last = store.save(1), next = scratch.path + "/next";
    std::filesystem::create_directory(next);
    std::uint64_t bytes_read = 0;
    const auto seal = [&] {
        return little_raft::node::detail::seal_checkpoint<FailingDisk>(
            next, store.snapshots.latest().get(),
            [&](std::uint64_t count) { bytes_read += count; });
    };
    const std::string known = store.snapshots.latest()->head().checkpoint.files.at(0).sha256;
    std::filesystem::create_hard_link(last + "/table", next + "/table");
    CHECK(seal().at(0).sha256 == known);
    CHECK(bytes_read == 0);

    std::filesystem::remove(next + "/table");
    std::ofstream(next + "/table") << 2;
    CHECK(seal().at(0).sha256 != known);
    CHECK(bytes_read == 1);
}

TEST_CASE("checkpoints_with_a_missing_file_are_damaged") {
    Scratch scratch;
    std::filesystem::remove(CheckpointStore(scratch.path).save(1) + "/table");
    const little_raft::node::SnapshotFile<little_raft::Membership, FailingDisk> snapshot(
        scratch.path + "/snapshot");
    CHECK_THROWS_WITH(snapshot.read(), doctest::Contains("table is missing"));
}

TEST_CASE("checkpoints_are_not_unpacked_outside_their_directory") {
    namespace parts = little_raft::node::detail;
    Scratch scratch;
    CheckpointStore store(scratch.path);
    store.save(1);
    const std::string target = scratch.path + "/state";
    std::filesystem::create_directory(target);
    for (const parts::CheckpointFile& file :
         {parts::CheckpointFile{"../table", 1}, {"", 1}, {"table", 2}})
        CHECK_THROWS_WITH(parts::unpack_checkpoint<FailingDisk>(store.snapshots.latest(), {file},
                                                                target, parts::ignore_bytes),
                          doctest::Contains("is damaged"));
    CHECK(std::filesystem::is_empty(target));
    CHECK(!std::filesystem::exists(scratch.path + "/table"));
}
