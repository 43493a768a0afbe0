// NodeRocksDb through kills and power losses. This program is linked with
// tests/support/broken_disk.cpp. Only its child processes open a database, because a forked process
// would lack RocksDB's threads.
#include <doctest/doctest.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <csignal>

#include "little_raft/node/testing/common/temporary_directory.hpp"
#include "little_raft_node_rocksdb.hpp"
#include "tests/support/broken_disk.hpp"

namespace {

namespace fs = std::filesystem;
using namespace little_raft;

void require(bool holds, const std::string& what) {
    if (!holds) throw std::runtime_error(what);
}

/// Command N counts in one column family, and stores the key N in another. So a command that is
/// lost or repeated in either family shows, and so does one of which only the first write stays.
struct Ledger : NodeRocksDb {
    explicit Ledger(NodeRocksDbSettings settings) : NodeRocksDb(with_family(std::move(settings))) {}
    static NodeRocksDbSettings with_family(NodeRocksDbSettings settings) {
        settings.families = {"entries"};
        return settings;
    }

    std::uint64_t applied() const {
        return position().empty() ? 0 : std::stoul(position().substr(3));
    }
    std::uint64_t count() const { return std::stoul(get("count").value_or("0")); }

    void apply_next(std::size_t bytes) {
        const std::uint64_t number = applied() + 1;
        const NodeApplyContext context{.number = number, .cluster = "ab"};
        node::detail::CommandWrites::Group group(node_writes(), context);
        write(context, [&](auto& batch) { batch.Put("count", std::to_string(count() + 1)); });
        const std::string key = std::to_string(count());
        write(context,
              [&](auto& batch) { batch.Put(family("entries"), key, std::string(bytes, 'x')); });
        require(!group.commit(/*has_thrown=*/false), "the command was undone");
    }

    void require_state_of_position() const {
        std::uint64_t entries = 0;
        scan(
            "", [&](std::string_view, std::string_view) { return ++entries, true; },
            family("entries"));
        require(count() == applied() && entries == applied(),
                "at position " + position() + ", the count is " + std::to_string(count()) +
                    ", and there are " + std::to_string(entries) + " entries");
    }
};

/// What the children report to the test.
struct Shared {
    std::uint64_t checkpointed, recovered;
    bool needs_rebuild;
};

class Site {
 public:
    Site() { fs::create_directories(state); }
    Site(const Site&) = delete;
    ~Site() { munmap(&shared, sizeof(Shared)); }

    /// Returns false if the child was killed, which happens when it asks for sync number
    /// `last_sync`. With 0, the child is never killed from outside.
    bool run(int last_sync, const std::function<void()>& work) const {
        const pid_t child = fork();
        REQUIRE(child >= 0);
        if (child == 0) run_child(last_sync, work);
        int status = 0;
        REQUIRE(waitpid(child, &status, 0) == child);
        const bool has_ended = WIFEXITED(status) && WEXITSTATUS(status) == 0;
        REQUIRE((has_ended || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)));
        return has_ended;
    }

    /// Opens the database twice, with commands in between, and also the last complete checkpoint.
    void recover(const NodeRocksDbSettings& settings) const {
        REQUIRE(run(0, [&] {
            Ledger ledger(settings);
            if (shared.checkpointed > 0) {
                ledger.open(checkpoint(shared.checkpointed));
                ledger.require_state_of_position();
                require(ledger.applied() == shared.checkpointed, "the checkpoint has moved");
                ledger.close();
            }
            try {
                ledger.open(state);
            } catch (const node::detail::DatabaseNeedsRebuild&) {
                shared.needs_rebuild = true;
                return;
            }
            ledger.require_state_of_position();
            shared.recovered = ledger.applied();
            require(shared.recovered >= shared.checkpointed, "it is behind its checkpoint");
            ledger.apply_next(1);
            ledger.checkpoint(data / "after");
            ledger.open(data / "after");
            ledger.require_state_of_position();
        }));
    }

    fs::path checkpoint(std::uint64_t number) const { return data / std::to_string(number); }

    const node::detail::TemporaryDirectory scratch;
    const fs::path control = scratch.path() + "/control", data = scratch.path() + "/data";
    const fs::path state = data / "state";
    kv_tests::BrokenDisk disk{data, control, ""};
    Shared& shared = *static_cast<Shared*>(
        mmap(nullptr, sizeof(Shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0));

 private:
    [[noreturn]] void run_child(int last_sync, const std::function<void()>& work) const {
        if (last_sync > 0) {
            setenv("KV_BROKEN_DISK", data.c_str(), 1);
            setenv("KV_BROKEN_DISK_CONTROL", control.c_str(), 1);
            setenv("KV_BROKEN_DISK_LAST_SYNC", std::to_string(last_sync).c_str(), 1);
        }
        try {
            work();
        } catch (const std::exception& failure) {
            std::fprintf(stderr, "%s\n", failure.what());
            _exit(1);
        }
        _exit(0);
    }
};

/// Has automatic flushes, flushes of single families, a checkpoint and a restart.
void live_and_die(const Site& site, const NodeRocksDbSettings& settings) {
    Ledger ledger(settings);
    ledger.open(site.state);
    for (std::uint64_t number = 1; number <= 90; ++number) {
        ledger.apply_next(3000);
        if (number == 5) require(ledger.db().Flush({}).ok(), "the flush has failed");
        if (number == 10)
            require(ledger.db().Flush({}, ledger.family("entries")).ok(), "the flush has failed");
        if (number == 50) {
            ledger.checkpoint(site.checkpoint(number));
            site.shared.checkpointed = number;
        }
        if (number == 60) {
            ledger.close();
            ledger.open(site.state);
        }
    }
    _exit(0);
}

void check_each_sync(const std::string& position_key) {
    const NodeRocksDbSettings settings{
        .configure = [](rocksdb::Options& options) { options.write_buffer_size = 64 << 10; },
        .position_key = position_key};
    int kept_commands = 0, rebuilds = 0;
    bool has_ended = false;
    for (int sync = 1; !has_ended; ++sync) {
        // The share of the unsynced writes that survives. All of them do if the process is killed.
        const double kept = std::array{0.0, 0.5, 1.0}[static_cast<std::size_t>(sync % 3)];
        CAPTURE(sync);
        Site site;
        has_ended = site.run(sync, [&] { live_and_die(site, settings); });
        site.disk.lose_power(kept);
        // The node, not RocksDB, makes the name of a checkpoint durable.
        if (!exists(site.checkpoint(site.shared.checkpointed))) site.shared.checkpointed = 0;
        site.recover(settings);
        kept_commands += site.shared.recovered > 0 ? 1 : 0;
        rebuilds += site.shared.needs_rebuild ? 1 : 0;
        if (kept == 1.0) CHECK_FALSE(site.shared.needs_rebuild);
    }
    MESSAGE(kept_commands << " databases kept commands, and " << rebuilds << " needed a rebuild");
    CHECK(kept_commands > 20);
}

}  // namespace

TEST_CASE("power_loss_at_each_sync") { check_each_sync(""); }
TEST_CASE("power_loss_at_each_sync_with_position_key") { check_each_sync("position"); }

// RocksDB syncs its WAL before it flushes a single family, but not the files of an earlier run.
TEST_CASE("power_loss_after_a_restart_and_a_flush") {
    constexpr int never = 1'000'000;
    for (const char* position_key : {"", "position"}) {
        Site site;
        const NodeRocksDbSettings settings{.position_key = position_key};
        REQUIRE(site.run(never, [&] {
            Ledger ledger(settings);
            ledger.open(site.state);
            ledger.apply_next(1);
            ledger.close();
            ledger.open(site.state);
            require(ledger.db().Flush({}).ok(), "the flush has failed");
            _exit(0);
        }));
        site.disk.lose_power(0.0);
        site.recover(settings);
        CHECK(site.shared.recovered == 1);
    }
}

TEST_CASE("kill_after_an_automatic_flush") {
    constexpr std::uint64_t commands = 250;
    for (const char* position_key : {"", "position"}) {
        const Site site;
        const NodeRocksDbSettings settings{.position_key = position_key};
        CHECK_FALSE(site.run(0, [&] {
            Ledger ledger(settings);
            ledger.open(site.state);
            while (ledger.applied() < commands) ledger.apply_next(100'000);
            for (std::vector<rocksdb::LiveFileMetaData> tables; tables.empty(); usleep(1000))
                ledger.db().GetLiveFilesMetaData(&tables);
            raise(SIGKILL);
        }));
        site.recover(settings);
        CHECK(site.shared.recovered == commands);
    }
}

TEST_CASE("kill_after_writes_past_the_wal") {
    const Site site;
    bool ends_in_wal = false;
    SUBCASE("the import ends with such a write") {}
    SUBCASE("the import goes on with write()") { ends_in_wal = true; }
    CHECK_FALSE(site.run(0, [&] {
        Ledger ledger({});
        ledger.open(site.state);
        rocksdb::WriteOptions unlogged;
        unlogged.disableWAL = true;
        require(ledger.db().Put(unlogged, "imported", "yes").ok(), "the import has failed");
        if (ends_in_wal) ledger.write({}, [](auto& batch) { batch.Put("also", "imported"); });
        ledger.apply_next(1);
        raise(SIGKILL);
    }));
    CHECK(site.run(0, [&] {
        Ledger ledger({});
        ledger.open(site.state);
        require(ledger.applied() == 1 && ledger.get("imported"), "the import is lost");
    }));
}
