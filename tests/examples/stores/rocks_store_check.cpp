// The store without processes.
#include <doctest/doctest.h>
#include <rocksdb/convenience.h>
#include <rocksdb/utilities/options_util.h>

#include "check_store.hpp"
#include "examples/rocks_store/store.hpp"

TEST_CASE("check_node") { store_tests::check_with_random_commands<Store>(); }

TEST_CASE("the files have a format that RocksDB 7.8 reads") {
    const store_tests::Scratch scratch;
    Store store;
    store.open(scratch.path);
    store.close();

    rocksdb::DBOptions options;
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    REQUIRE(rocksdb::LoadLatestOptions(rocksdb::ConfigOptions(), scratch.path, &options, &families)
                .ok());
    const rocksdb::ColumnFamilyOptions& stored = families.at(0).options;
    const auto* tables = stored.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
    CHECK(tables->format_version == 5);
    CHECK(tables->checksum == rocksdb::kXXH3);
    CHECK(stored.compression == rocksdb::kSnappyCompression);
}

TEST_CASE("a program may call apply several times for one command, as with version 0.5.0") {
    const store_tests::Scratch scratch;
    Store store;
    store.open(scratch.path);
    const little_raft::NodeApplyContext context{.number = 1, .cluster = "ab"};
    store.apply({Store::Command::append, "key", "a"}, context);
    store.apply({Store::Command::append, "key", "b"}, context);
    store.apply({Store::Command::append, "key", "c"}, {});
    CHECK(store.get("key") == "abc");
    CHECK(store.position() == "ab:1");
}

namespace {
// NodeRocksDb has members with these names. The store of version 0.5.0 has none of them.
constexpr int db = 1, family = 2, scan = 3, commit = 4;

struct DerivedStore : Store {
    static int sum_of_globals() { return db + family + scan + commit; }
};
}  // namespace

TEST_CASE("the adapter does not hide global names in a class that derives from the store") {
    CHECK(DerivedStore::sum_of_globals() == 10);
}
