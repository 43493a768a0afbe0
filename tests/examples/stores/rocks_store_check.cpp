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
