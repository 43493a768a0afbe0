// Several writes in one command on NodeRocksDb, and what its reads see meanwhile.
#include <rocksdb/merge_operator.h>

#include <charconv>

#include "check_writes.hpp"
#include "little_raft_node_rocksdb.hpp"

using namespace little_raft;
using namespace store_tests;
using Batch = rocksdb::WriteBatch;

namespace {

/// It fails unless the value and the operand are numbers.
struct Adder : rocksdb::AssociativeMergeOperator {
    const char* Name() const override { return "Adder"; }
    bool Merge(const rocksdb::Slice&, const rocksdb::Slice* present, const rocksdb::Slice& operand,
               std::string* sum, rocksdb::Logger*) const override {
        ++calls;
        int first = 0, second = 0;
        if ((present && !parse(*present, first)) || !parse(operand, second)) return false;
        *sum = std::to_string(first + second);
        return true;
    }
    static bool parse(const rocksdb::Slice& text, int& number) {
        return std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc();
    }
    static inline std::atomic<int> calls = 0;
};

struct Tallies : Driven<NodeRocksDb> {
    Tallies() : Driven(NodeRocksDbSettings{.configure = use_adder}) {}
    static void use_adder(rocksdb::Options& options) {
        options.merge_operator = std::make_shared<Adder>();
    }

    void put(Context context, const std::string& key, const std::string& value) {
        write(context, [&](Batch& batch) { batch.Put(key, value); });
    }
    /// A command with one write for each function.
    std::string submit_writes(const std::vector<std::function<void(Batch&)>>& changes) {
        return submit([&](Context context) {
            for (const auto& change : changes) write(context, change);
        });
    }
    std::string contents() const {
        std::string all;
        scan("", [&](auto key, auto value) { return all.append(key).append(value), true; });
        return all;
    }
};

std::string raw_value(rocksdb::DB& db, const std::string& key) {
    std::string value;
    return db.Get({}, key, &value).ok() ? value : "none";
}

}  // namespace

TEST_CASE("inside a write, reads see the earlier writes but not its own batch") {
    Tallies store;
    CHECK(store.submit_writes({[](Batch& batch) { batch.Put("a", "1"); },
                               [&](Batch& batch) {
                                   batch.Put("a", "2");
                                   batch.Put("b", "2");
                                   CHECK(store.get("a").value() + store.contents() == "1a1");
                               }}) == "done");
    CHECK(store.contents() == "a2b2");
}

TEST_CASE("a scan does not see what its visitor writes") {
    Tallies store;
    store.submit([&](Context context) { store.put(context, "a", "1"); });
    store.submit([&](Context context) {
        store.put(context, "c", "2");
        store.scan("", [&](std::string_view key, std::string_view value) {
            store.write(context, [&](Batch& batch) {
                batch.DeleteRange("c", "d");
                batch.Put("x" + std::string(key), value);
            });
            CHECK(store.get("x" + std::string(key)).value() == value);
            return true;
        });
    });
    CHECK(store.contents() == "a1xa1xc2");
}

TEST_CASE("an entity reads the same before and after its command ends") {
    Tallies store;
    const std::string name(300, 'n'), value(200, 'v');
    store.submit([&](Context context) {
        store.write(context, [&](Batch& batch) {
            batch.PutEntity(store.family("default"), "a", {{name, "1"}, {"", value}});
            batch.PutEntity(store.family("default"), "b", {{name, "2"}});
        });
        CHECK(store.contents() == "a" + value + "b");
    });
    CHECK(store.contents() == "a" + value + "b");
}

TEST_CASE("db() sees each write that has returned") {
    Tallies store;
    CHECK(store.submit([&](Context context) {
        store.put(context, "a", "1");
        store.put(context, "b", "2");
        rocksdb::DB& db = store.db();
        store.put(context, "c", "3");
        CHECK(raw_value(db, "a") + raw_value(db, "b") + raw_value(db, "c") == "123");
    }) == "done");
    store.restart();
    CHECK(store.contents() + store.position() == "a1b2c3ab:1");
}

TEST_CASE("a command can be undone although an earlier one has called db()") {
    Tallies store;
    store.submit([&](Context context) {
        store.db();
        store.put(context, "a", "1");
    });
    CHECK(store.submit([&](Context context) {
        store.put(context, "b", "2");
        fail_to_write(store, context);
    }) == "no funds");
    CHECK(store.contents() == "a1");
}

TEST_CASE("no restart serves a part of a command that has called db()") {
    Tallies store;
    const Scratch killed;
    CHECK_THROWS_WITH(store.submit([&](Context context) {
        store.db();
        store.put(context, "a", "1");
        std::filesystem::copy(store.path, killed.path);
        CHECK_THROWS(store.write(context, [](Batch& batch) { batch.DeleteRange("z", "a"); }));
    }),
                      doctest::Contains("cannot be undone"));
    CHECK_THROWS_AS(store.restart(), node::detail::DatabaseNeedsRebuild);
    CHECK_THROWS_AS(store.open(killed.path), node::detail::DatabaseNeedsRebuild);
}

TEST_CASE("a merge that its operator rejects fails only the command") {
    Tallies store;
    const auto put_text = [](Batch& batch) { batch.Put("n", "text"); };
    const auto add = [](Batch& batch) { batch.Merge("n", "1"); };
    const auto is_rejected = [&](const std::vector<std::function<void(Batch&)>>& changes) {
        return mentions(store.submit_writes(changes), "merge operator");
    };
    CHECK(is_rejected({[](Batch& batch) { batch.Merge("n", "text"); }}));
    CHECK(is_rejected({put_text, add}));
    CHECK(is_rejected({[&](Batch& batch) { put_text(batch), add(batch); }}));
    CHECK(store.contents() == "");
    store.submit_writes({put_text});
    CHECK(is_rejected({add}));
    CHECK(store.submit_writes({[](Batch& batch) { batch.DeleteRange("a", "z"); }, add, add}) ==
          "done");
    store.checkpoint(Scratch().path / "copy");
    CHECK(store.contents() == "n2");

    // A replica of the last release would write this batch.
    store.cluster_version = node::detail::version_of_strict_commands;
    CHECK(store.submit_writes({[](Batch& batch) { batch.Merge("n", "text"); }}) == "done");
}

TEST_CASE("the check of a merge does not get slower with each earlier merge") {
    Tallies store;
    constexpr int merges = 1000;
    Adder::calls = 0;
    for (int count = 0; count < merges; ++count)
        store.submit_writes({[](Batch& batch) { batch.Merge("n", "1"); }});
    CHECK(store.contents() == "n1000");
    CHECK(Adder::calls < 20 * merges);
}
