// What NodeRocksDb makes of a write-ahead log (WAL) that a power loss has damaged anywhere.
#include <fstream>

#include "check_adapter.hpp"
#include "little_raft_node_rocksdb.hpp"
#include "rocks_seed.hpp"

using namespace little_raft;
using namespace store_tests;

namespace {

namespace fs = std::filesystem;
using node::detail::DatabaseNeedsRebuild;
using testing::Random;

constexpr std::uint64_t page_bytes = 4096, wal_block_bytes = 32768;

/// Command N stores the key N in both column families, so a hole shows in either of them. Every
/// other command takes two writes for that.
struct Register : NodeRocksDb {
    explicit Register(const std::string& position_key)
        : NodeRocksDb({.configure = switch_files_often,
                       .families = {"other"},
                       .position_key = position_key}) {}
    static void switch_files_often(rocksdb::Options& options) {
        options.write_buffer_size = 256 << 10;
        options.max_write_buffer_number = 100;
    }

    std::uint64_t applied() const {
        return position().empty() ? 0 : std::stoul(position().substr(3));
    }
    void apply_next(std::size_t bytes) {
        const std::uint64_t number = applied() + 1;
        const NodeApplyContext context = command_number(number);
        const std::string key = std::to_string(number);
        const auto add_other = [&](rocksdb::WriteBatch& batch) {
            batch.Put(family("other"), key, "");
        };
        node::detail::CommandWrites::Group group(node_writes(), context);
        write(context, [&](rocksdb::WriteBatch& batch) {
            batch.Put(key, std::string(bytes, bytes % 2 ? 'x' : '\0'));
            if (number % 2 == 0) add_other(batch);
        });
        if (number % 2 == 1 && get(key)) write(context, add_other);
        REQUIRE(!group.commit(/*has_thrown=*/false));
    }
    /// A record's size decides how often one begins with a block, which is when RocksDB can resume.
    void apply_some(Random& random, std::uint64_t count) {
        while (count-- > 0) apply_next(random.index(random.one_in(500) ? 100'000 : 8));
    }

    void require_state_of_position() const {
        for (const char* name : {"default", "other"}) {
            std::uint64_t keys = 0;
            const auto count = [&](std::string_view, std::string_view) { return ++keys, true; };
            scan("", count, family(name));
            REQUIRE(keys == applied());
        }
    }
};

using FileSizes = std::map<fs::path, std::uint64_t>;

FileSizes wal_sizes(const fs::path& directory) {
    FileSizes sizes;
    for (const auto& file : fs::directory_iterator(directory))
        if (file.path().extension() == ".log") sizes[file.path().filename()] = file.file_size();
    return sizes;
}

/// Each step ends with an action that makes all commands so far durable.
void live_through_syncs(Register& machine, const fs::path& directory, Random& random) {
    for (std::uint64_t steps = random.below(4); steps > 0; --steps) {
        machine.apply_some(random, 1 + random.below(200));
        const std::uint64_t action = random.below(4);
        if (action == 0) REQUIRE(machine.db().Flush({}).ok());
        if (action == 1) REQUIRE(machine.db().Flush({}, machine.family("other")).ok());
        if (action == 2) machine.checkpoint(Scratch().path / "copy");
        if (action < 3) continue;
        machine.close();
        machine.open(directory);
    }
}

/// Zeroes some pages beyond `synced`, and may lose the file's end.
void lose_pages(const fs::path& path, std::uint64_t synced, Random& random) {
    const std::uint64_t size = fs::file_size(path);
    if (size == synced) return;
    for (std::uint64_t holes = random.below(3); holes > 0; --holes) {
        const std::uint64_t within =
            random.one_in(3) ? synced : synced + random.below(size - synced);
        const std::uint64_t page =
            within - within % (random.one_in(3) ? page_bytes : wal_block_bytes);
        const std::uint64_t pages = random.one_in(2) ? 1 : 1 + random.below(20);
        const std::uint64_t begin = std::max(page, synced);
        const std::uint64_t end = std::clamp(page + pages * page_bytes, begin, size);
        std::fstream file(path);
        file.seekp(static_cast<std::streamoff>(begin));
        file << std::string(static_cast<std::size_t>(end - begin), '\0');
    }
    if (random.one_in(4))
        fs::resize_file(path, random.one_in(2) ? synced : synced + random.below(size - synced));
}

/// Returns how many commands the database has kept, or nothing if it asks for a rebuild.
std::optional<std::uint64_t> recover(const fs::path& directory, const std::string& position_key) {
    Register machine(position_key);
    try {
        machine.open(directory);
    } catch (const DatabaseNeedsRebuild&) {
        // A crash may come before the rebuild begins.
        CHECK_THROWS_AS(machine.open(directory), DatabaseNeedsRebuild);
        return std::nullopt;
    }
    machine.require_state_of_position();
    const std::uint64_t kept = machine.applied();
    machine.apply_next(1);
    machine.close();
    machine.open(directory);
    CHECK(machine.applied() == kept + 1);
    machine.require_state_of_position();
    return kept;
}

/// The files of a database whose power fails.
struct Crash : Scratch {
    explicit Crash(Random& random) : position_key(random.one_in(2) ? "at" : "") {
        const Scratch live;
        Register machine(position_key);
        machine.open(live.path);
        live_through_syncs(machine, live.path, random);
        // No flush syncs the WAL from here on, although it may get new files. The position's family
        // ignores `configure`, and its memtables must not stall the writes either.
        if (position_key.empty()) {
            rocksdb::ColumnFamilyHandle* own = machine.family("little_raft");
            REQUIRE(machine.db().SetOptions(own, {{"max_write_buffer_number", "100"}}).ok());
        }
        REQUIRE(machine.db().PauseBackgroundWork().ok());
        synced = wal_sizes(live.path);
        durable_commands = machine.applied();
        machine.apply_some(random, 500 + random.below(3000));
        all_commands = machine.applied();
        fs::copy(live.path, path);
        REQUIRE(machine.db().ContinueBackgroundWork().ok());
    }

    std::string position_key;
    FileSizes synced;
    std::uint64_t durable_commands = 0, all_commands = 0;
};

}  // namespace

TEST_CASE("any pages of the unsynced WAL may be lost") {
    int rebuilds = 0, shortened = 0;
    for (std::uint64_t seed = first_seed(); seed < first_seed() + 15; ++seed) {
        CAPTURE(seed);
        Random random(seed);
        Crash crash(random);
        for (int trial = 0; trial < 8; ++trial) {
            const Scratch damaged;
            fs::copy(crash.path, damaged.path);
            for (const auto& file : wal_sizes(damaged.path))
                lose_pages(damaged.path / file.first, crash.synced[file.first], random);
            const std::optional<std::uint64_t> kept = recover(damaged.path, crash.position_key);
            if (kept) CHECK(*kept >= crash.durable_commands);
            rebuilds += kept ? 0 : 1;
            shortened += kept && *kept < crash.all_commands ? 1 : 0;
        }
        CHECK(recover(crash.path, crash.position_key) == crash.all_commands);
    }
    CHECK(rebuilds > 0);
    CHECK(shortened > 0);
}

TEST_CASE("a WAL that has lost its first block is not replayed") {
    for (const bool has_tables : {false, true}) {
        // One of these sizes makes a record begin with the second block.
        for (std::size_t first_bytes = 0; first_bytes < 70; first_bytes += 6) {
            const Scratch scratch;
            Register machine("");
            machine.open(scratch.path);
            if (has_tables) {
                machine.apply_next(1);
                machine.checkpoint(Scratch().path / "copy");
            }
            machine.apply_next(first_bytes);
            while (machine.applied() < 1000) machine.apply_next(1);
            machine.close();
            std::fstream(scratch.path / wal_sizes(scratch.path).rbegin()->first)
                << std::string(page_bytes, '\0');
            CHECK_THROWS_AS(machine.open(scratch.path), DatabaseNeedsRebuild);
        }
    }
}

TEST_CASE("a WAL that has lost only its first write is not replayed") {
    for (const bool has_tables : {false, true}) {
        Opened<NodeRocksDb> machine;
        if (has_tables) {
            machine.node_store_position(command_number(1));
            machine.checkpoint(Scratch().path / "copy");
        }
        machine.node_store_position(command_number(2));
        machine.close();
        const fs::path first = machine.path / wal_sizes(machine.path).rbegin()->first;
        machine.open(machine.path);
        machine.node_store_position(command_number(3));
        machine.close();
        fs::resize_file(first, 0);
        CHECK_THROWS_AS(machine.open(machine.path), DatabaseNeedsRebuild);
    }
}

TEST_CASE("a database whose manifest tracks its WAL opens") {
    const Scratch scratch;
    {
        rocksdb::Options options;
        options.create_if_missing = options.track_and_verify_wals_in_manifest = true;
        options.max_write_buffer_number = 4;
        node::detail::RocksInstance own;
        REQUIRE(own.open(options, scratch.path, {{"default", options}},
                         node::detail::RocksInstance::Access::read_write)
                    .ok());
        rocksdb::FlushOptions later;
        later.wait = false;
        REQUIRE((own.db->PauseBackgroundWork().ok() && own.db->Put({}, "a", "1").ok() &&
                 own.db->Flush(later).ok() && own.db->SyncWAL().ok()));
    }
    NodeRocksDb machine({.position_key = "at"});
    machine.open(scratch.path);
    CHECK(machine.get("a").value() == "1");
}

TEST_CASE("an empty range in DeleteRange leaves no hole") {
    Opened<NodeRocksDb> machine;
    const auto delete_nothing = [](auto& batch) { batch.DeleteRange("a", "a"); };
    machine.write(command_number(1), delete_nothing);
    machine.checkpoint(Scratch().path / "copy");
    machine.write(command_number(2), delete_nothing);
    machine.close();
    machine.open(machine.path);
    CHECK(machine.position() == "ab:2");
}

TEST_CASE("an empty range leaves no hole if its command fills the memtable") {
    constexpr std::size_t memtable_bytes = 64 << 10;
    Opened<NodeRocksDb> machine(
        {.configure = [](rocksdb::Options& options) { options.write_buffer_size = memtable_bytes; },
         .position_key = "at"});
    machine.write(command_number(1), [](auto& batch) {
        batch.Put("a", std::string(2 * memtable_bytes, 'x'));
        batch.DeleteRange("a", "a");
    });
    machine.write(command_number(2), [](auto&) {});
    wait_until([&] { return wal_sizes(machine.path).size() == 1; });
    machine.close();
    machine.open(machine.path);
    CHECK(machine.position() == "ab:2");
}

TEST_CASE("an empty range leaves no hole at the end of an import") {
    Opened<NodeRocksDb> machine;
    machine.write({}, [](auto& batch) {
        batch.Put("a", "1");
        const rocksdb::Slice part("a");
        batch.DeleteRange(rocksdb::SliceParts(&part, 1), rocksdb::SliceParts(&part, 1));
    });
    machine.write(command_number(1), [](auto&) {});
    machine.close();
    machine.open(machine.path);
    CHECK(machine.position() == "ab:1");
}

TEST_CASE("a database that does not open for another reason is not discarded") {
    Opened<NodeRocksDb> machine;
    machine.write(command_number(1), [](auto& batch) { batch.Put("a", "1"); });
    machine.close();
    NodeRocksDb reversed({.configure = [](rocksdb::Options& options) {
        options.comparator = rocksdb::ReverseBytewiseComparator();
    }});
    CHECK_THROWS_WITH(reversed.open(machine.path), doctest::Contains("RocksDB: Invalid argument"));
}

TEST_CASE("options that verify the WAL lose no command") {
    const auto verify = [](auto& options) {
        options.track_and_verify_wals_in_manifest = options.best_efforts_recovery = true;
        if constexpr (requires { options.track_and_verify_wals; })
            options.track_and_verify_wals = true;
    };
    Opened<NodeRocksDb> machine({.configure = verify});
    machine.write(command_number(1), [](auto& batch) { batch.Put("a", "1"); });
    REQUIRE(machine.db().Flush({}).ok());
    machine.close();
    machine.open(machine.path);
    CHECK(machine.position() == "ab:1");
}
