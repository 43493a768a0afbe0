// The reads of a command see its writes through the adapter's own index. This compares them with
// those of a second database, in which each write is committed at once.
#include <rocksdb/convenience.h>
#include <rocksdb/merge_operator.h>
#include <strings.h>

#include "check_writes.hpp"
#include "little_raft_node_rocksdb.hpp"
#include "rocks_seed.hpp"

using namespace little_raft;
using namespace store_tests;
using testing::Random;

namespace {

/// Keys with different bytes may be equal. Those of this test have no zero byte.
struct Caseless : rocksdb::Comparator {
    const char* Name() const override { return "Caseless"; }
    int Compare(const rocksdb::Slice& first, const rocksdb::Slice& second) const override {
        return strcasecmp(first.ToString().c_str(), second.ToString().c_str());
    }
    void FindShortestSeparator(std::string*, const rocksdb::Slice&) const override {}
    void FindShortSuccessor(std::string*) const override {}
};

const std::vector<std::string> families{"default", "reversed", "caseless", "max", "entities"};
const std::vector<std::string> keys{"", "a", "A", "ab", "aB", "b", "c", "C", "d", "e", "f", "\xff"};

NodeRocksDbSettings settings_with(std::size_t successive_merges) {
    const auto configure = [=](const std::string& name, rocksdb::ColumnFamilyOptions& options) {
        static const Caseless caseless;
        if (name == "reversed") options.comparator = rocksdb::ReverseBytewiseComparator();
        if (name == "caseless") options.comparator = &caseless;
        options.max_successive_merges = successive_merges;
        node::detail::require_ok(rocksdb::MergeOperator::CreateFromString(
            rocksdb::ConfigOptions(), name == "max" ? "max" : "stringappend",
            &options.merge_operator));
    };
    return {.families = families, .configure_family = configure};
}

/// Equal seeds give equal batches.
void fill(rocksdb::WriteBatch& batch, const NodeRocksDb& store, std::uint64_t seed) {
    Random random(seed);
    for (std::uint64_t count = random.below(8); count > 0; --count) {
        const std::string name = random.pick(families), value = random.pick(keys);
        rocksdb::ColumnFamilyHandle* family = store.family(name);
        std::string key = random.pick(keys), end = random.pick(keys);
        if (random.one_in(4)) {
            if (family->GetComparator()->Compare(key, end) > 0) key.swap(end);
            batch.DeleteRange(family, key, end);
        } else if (random.one_in(8)) {
            batch.Delete(family, key);
        } else if (random.one_in(3)) {
            batch.Put(family, key, value);
        } else if (name == "entities") {
            batch.PutEntity(family, key, {{"column", end}, {random.pick(keys), value}});
        } else {
            batch.Merge(family, key, value);
        }
    }
}

/// RocksDB's iterator is the reference for scan(), so it takes the place of that in the twin.
std::string read_all(const NodeRocksDb& store, const std::string& first, bool is_twin) {
    std::string seen;
    const auto note = [&](std::string_view key, std::string_view value) {
        return seen.append(key).append("=").append(value).append(" "), true;
    };
    for (const std::string& name : families) {
        rocksdb::ColumnFamilyHandle* family = store.family(name);
        seen += "\n" + name + ": ";
        for (const std::string& key : keys) note(key, store.get(key, family).value_or("none"));
        if (!is_twin) {
            store.scan(first, note, family);
            continue;
        }
        const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator({}, family));
        for (first.empty() ? at->SeekToFirst() : at->Seek(first); at->Valid(); at->Next())
            note(at->key().ToStringView(), at->value().ToStringView());
    }
    return seen;
}

}  // namespace

TEST_CASE("a command's reads find what RocksDB would return after each of its writes") {
    const std::uint64_t seed = first_seed();
    CAPTURE(seed);
    Random random(seed);
    Driven<NodeRocksDb> store(settings_with(2));
    Opened<NodeRocksDb> twin(settings_with(0));
    const auto compare = [&] {
        const std::string first = random.pick(keys);
        REQUIRE(read_all(store, first, false) == read_all(twin, first, true));
    };
    for (int command = 0; command < 100; ++command) {
        CAPTURE(command);
        REQUIRE(store.submit([&](Context context) {
            for (std::uint64_t writes = 1 + random.below(12); writes > 0; --writes) {
                const std::uint64_t contents = random.below(1U << 30);
                store.write(context, [&](auto& batch) { fill(batch, store, contents); });
                twin.write({}, [&](auto& batch) { fill(batch, twin, contents); });
                if (random.one_in(30)) store.db();
                if (!random.one_in(3)) compare();
            }
        }) == "done");
        if (random.one_in(20))
            for (const std::string& name : families) {
                REQUIRE(store.db().Flush({}, store.family(name)).ok());
                REQUIRE(twin.db().Flush({}, twin.family(name)).ok());
            }
        compare();
    }
}
