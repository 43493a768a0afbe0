// NodeRocksDb, as its users see it.
#include <future>

#include "check_writes.hpp"
#include "little_raft_node_rocksdb.hpp"

using namespace little_raft;
using namespace store_tests;

namespace {

struct Table : NodeRocksDb {
    using NodeRocksDb::NodeRocksDb;
    void put(const NodeApplyContext& context, const std::string& key, const std::string& value) {
        write(context, [&](auto& batch) { batch.Put(key, value); });
    }
    std::string find(const std::string& key) const { return get(key).value_or(""); }
};

struct KeyedTable : Table {
    KeyedTable() : Table({.position_key = "at"}) {}
};

}  // namespace

TEST_CASE_TEMPLATE("a command may write several times", T, Table, KeyedTable) {
    check_several_writes<T>();
}
TEST_CASE_TEMPLATE("outside a node, each position gets one write", T, Table, KeyedTable) {
    check_rules_of_write<T>();
}
TEST_CASE_TEMPLATE("the digest depends on the data alone", T, Table, KeyedTable) {
    check_digests<T>(11497545889937422185U);
}
TEST_CASE_TEMPLATE("timers, migrations and commands may write nothing", T, Table, KeyedTable) {
    check_timers_and_migrations<T>();
}
TEST_CASE_TEMPLATE("imported data is migrated, and reaches a new replica", T, Table, KeyedTable) {
    check_import<T>();
}
TEST_CASE("an absent member holds back the cluster version, except in a new cluster") {
    check_versions_with_an_absent_member<Table>();
}
TEST_CASE("commands are answered during verify") { check_commands_during_verify<Table>(); }

TEST_CASE_TEMPLATE("a write past the batch is an error", T, Table, KeyedTable) {
    Opened<T> table;
    table.put(command_number(1), "a", "1");
    REQUIRE(table.db().Put({}, "b", "2").ok());
    CHECK_THROWS_WITH(table.node_store_position(command_number(1)), doctest::Contains("write()"));
    CHECK_THROWS_WITH(table.put(command_number(2), "a", "3"), doctest::Contains("write()"));
}

TEST_CASE("a database with its position elsewhere is refused, and stays as it is") {
    for (const bool has_key : {false, true}) {
        Opened<Table> table({.position_key = has_key ? "at" : ""});
        table.put(command_number(1), "a", "1");
        table.close();
        Table other({.position_key = has_key ? "" : "at"});
        CHECK_THROWS_WITH(other.open(table.path), doctest::Contains("position_key"));
        table.open(table.path);
        CHECK(table.position() == "ab:1");
    }
}

TEST_CASE("a scan leaves out the position, and ends on request") {
    Opened<Table> table({.position_key = "c"});
    for (std::uint64_t number = 0; const char* key : {"a", "b", "d", "e"})
        table.put(command_number(++number), key, "=");
    std::string seen;
    table.scan("b", [&](std::string_view key, std::string_view value) {
        seen.append(key).append(value);
        return key != "d";
    });
    CHECK(seen == "b=d=");
}

TEST_CASE("the key of the position is an ordinary key in other families") {
    Opened<Table> table({.families = {"other"}, .position_key = "at"});
    const std::uint64_t of_empty = digest_of(table);
    table.write(command_number(1),
                [&](auto& batch) { batch.Put(table.family("other"), "at", "1"); });
    std::string seen;
    const auto note = [&](std::string_view key, std::string_view value) {
        return seen.append(key).append(value), true;
    };
    table.scan("", note);
    table.scan("", note, table.family("other"));
    CHECK(seen == "at1");
    CHECK(table.get("at", table.family("other")).value() == "1");
    CHECK(digest_of(table) != of_empty);
}

TEST_CASE("column families have their options, and are in checkpoints and digests") {
    const auto configure = [](rocksdb::Options& options) {
        options.max_open_files = 99;
        options.atomic_flush = false;
    };
    const auto use_blobs = [](const std::string& name, rocksdb::ColumnFamilyOptions& options) {
        options.enable_blob_files = name == "large";
    };
    Opened<Table> table(
        {.configure = configure, .families = {"large"}, .configure_family = use_blobs});
    CHECK(table.db().GetDBOptions().max_open_files == 99);
    CHECK(table.db().GetDBOptions().atomic_flush);
    CHECK(table.db().GetOptions(table.family("large")).enable_blob_files);
    CHECK_THROWS_WITH(table.family("other"), doctest::Contains("'other' is not listed"));
    const std::uint64_t of_empty = digest_of(table);
    table.write(command_number(1),
                [&](auto& batch) { batch.Put(table.family("large"), "a", "1"); });
    CHECK(digest_of(table) != of_empty);

    const Scratch scratch;
    table.checkpoint(scratch.path / "copy");
    for (const auto& file : std::filesystem::directory_iterator(scratch.path / "copy"))
        if (Table::node_file_never_changes(file.path().filename().string()))
            CHECK(file.hard_link_count() == 2);
    Table earlier_program;
    earlier_program.open(scratch.path / "copy");
    CHECK(earlier_program.position() == "ab:1");
    CHECK(earlier_program.get("a", earlier_program.family("large")).value() == "1");
    CHECK(digest_of(earlier_program) == digest_of(table));
}

TEST_CASE("a compaction waits until it fits or the database closes") {
    std::atomic<std::uint64_t> free_bytes = 0, measurements = 0;
    auto gate = std::make_unique<little_raft::node::detail::CompactionGate>([&] {
        ++measurements;
        return free_bytes.load();
    });
    rocksdb::Options options;
    options.create_if_missing = true;
    options.compression = rocksdb::kNoCompression;
    gate->install(options);
    const Scratch scratch;
    using little_raft::node::detail::RocksInstance;
    RocksInstance table;
    REQUIRE(
        table.open(options, scratch.path, {{"default", options}}, RocksInstance::Access::read_write)
            .ok());
    gate->on_opened(*table.db);
    const std::string value(12 << 20, 'v');
    for (int tables = 0; tables < 2; ++tables)
        REQUIRE((table.db->Put({}, "a", value).ok() && table.db->Flush({}).ok()));
    free_bytes = 2 * value.size() - 1;
    auto compaction = std::async(std::launch::async,
                                 [&] { return table.db->CompactRange({}, nullptr, nullptr).ok(); });
    while (measurements < 3)
        REQUIRE(compaction.wait_for(std::chrono::milliseconds(10)) == std::future_status::timeout);
    SUBCASE("it fits") { free_bytes = 10 * value.size(); }
    SUBCASE("the database closes") { gate.reset(); }
    CHECK(compaction.wait_for(std::chrono::seconds(30)) == std::future_status::ready);
    CHECK(compaction.get());
    std::string found;
    CHECK((table.db->Get({}, "a", &found).ok() && found == value));
    gate.reset();
}

TEST_CASE("a small compaction needs only a small margin") {
    using little_raft::node::detail::CompactionGate;
    CHECK(CompactionGate::room_for(10'000) < 2'000'000);
    CHECK(CompactionGate::room_for(100 << 20) == 108 << 20);
}

TEST_CASE("a flush does not race a program that fills the disk") {
    std::uint64_t measurements = 0;
    // The flush needs 10 MiB. The free space falls by `step_mib` with each measurement.
    const auto may_flush = [&](std::uint64_t free_mib, std::uint64_t step_mib,
                               std::uint64_t steps) {
        measurements = 0;
        return little_raft::node::detail::has_room_for_flush(10 << 20, [&] {
            return (free_mib - step_mib * std::min(measurements++, steps)) << 20;
        });
    };
    CHECK((may_flush(1000, 0, 0) && measurements == 1));
    CHECK((!may_flush(9, 0, 0) && measurements == 1));
    CHECK((may_flush(10, 0, 0) && measurements == 2));
    CHECK((may_flush(100, 1, 100) && measurements == 2));
    CHECK((may_flush(100, 10, 3) && measurements == 5));
    CHECK(!may_flush(100, 10, 10));
}

TEST_CASE("the gate causes no periodic compactions") {
    const Opened<Table> table;
    CHECK(table.db().GetOptions().compaction_filter_factory != nullptr);
    CHECK(table.db().GetOptions().periodic_compaction_seconds == 0);
}
