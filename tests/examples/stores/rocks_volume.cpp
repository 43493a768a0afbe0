// NodeRocksDb on a volume that another program fills. Each test case needs a process of its own,
// because only a process without threads can enter a user namespace.
#include <doctest/doctest.h>
#include <sched.h>
#include <sys/mount.h>

#include <fstream>

#include "little_raft/node/testing/common/temporary_directory.hpp"
#include "little_raft_node_rocksdb.hpp"

namespace {

namespace fs = std::filesystem;
using namespace little_raft;

constexpr std::uint64_t mib = 1 << 20;

/// A tmpfs of 128 MiB that only this process sees.
class Volume {
 public:
    Volume() {
        const std::string user = std::to_string(getuid()), group = std::to_string(getgid());
        if (unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0) skip();
        std::ofstream("/proc/self/setgroups") << "deny";
        std::ofstream("/proc/self/uid_map") << "0 " + user + " 1";
        std::ofstream("/proc/self/gid_map") << "0 " + group + " 1";
        if (mount("volume", path.c_str(), "tmpfs", 0, "size=128m") != 0) skip();
    }
    Volume(const Volume&) = delete;
    ~Volume() { umount2(path.c_str(), MNT_DETACH); }

    std::uint64_t free_bytes() const { return fs::space(path).available; }
    void leave_free(std::uint64_t bytes) const {
        fs::remove(path / "filler");
        const std::string filler(static_cast<std::size_t>(free_bytes() - bytes), 'x');
        std::ofstream(path / "filler") << filler;
        REQUIRE(free_bytes() == bytes);
    }

    const node::detail::TemporaryDirectory scratch;
    const fs::path path = scratch.path(), state = path / "state";

 private:
    [[noreturn]] void skip() const {
        constexpr int skipped = 77;
        fs::remove(path);
        std::exit(skipped);
    }
};

struct Pages : NodeRocksDb {
    void append(std::uint64_t bytes) {
        constexpr std::size_t page_bytes = 5000;
        for (const std::uint64_t end = count + bytes / page_bytes; count < end;)
            write({.number = ++count, .cluster = "ab"}, [&](rocksdb::WriteBatch& batch) {
                batch.Put(std::to_string(count), std::string(page_bytes, 'x'));
            });
    }
    std::uint64_t count = 0;
};

}  // namespace

TEST_CASE("full_volume_takes_the_commands_in_flight") {
    const Volume volume;
    Pages pages;
    const auto fill_under_writes = [&] {
        volume.leave_free(0);
        REQUIRE_NOTHROW(pages.append(6 * mib));
        fs::remove(volume.path / "filler");
    };
    pages.open(volume.state);
    fill_under_writes();
    pages.checkpoint(volume.path / "first");
    fill_under_writes();
    pages.checkpoint(volume.path / "second");
    // RocksDB starts a new WAL file on its own after 16 MiB.
    pages.append(18 * mib);
    REQUIRE(pages.db().PauseBackgroundWork().ok());
    fill_under_writes();
    REQUIRE(pages.db().ContinueBackgroundWork().ok());
    pages.close();
    pages.open(volume.state);
    fill_under_writes();
    CHECK(pages.get("1"));
}

TEST_CASE("wal_reserve_leaves_most_of_the_free_space") {
    const Volume volume;
    volume.leave_free(8 * mib);
    Pages pages;
    pages.open(volume.state);
    // Each flush of a single column family adds a WAL file.
    for (int flushes = 0; flushes < 10; ++flushes) {
        REQUIRE(pages.db().Flush({}).ok());
        pages.append(10'000);
    }
    CHECK(volume.free_bytes() > 6 * mib);
    pages.close();
    CHECK(volume.free_bytes() > 7 * mib);
}

TEST_CASE("checkpoint_reports_a_lack_of_room") {
    const Volume volume;
    Pages pages;
    pages.open(volume.state);
    pages.append(6 * mib);
    volume.leave_free(4 * mib);
    try {
        pages.checkpoint(volume.path / "copy");
        FAIL("the memtables fit");
    } catch (const std::exception& failure) {
        CHECK(node::detail::is_lack_of_room(failure));
        CHECK(node::detail::may_pass(failure));
    }
    pages.append(mib);
    volume.leave_free(20 * mib);
    pages.checkpoint(volume.path / "copy");
}
