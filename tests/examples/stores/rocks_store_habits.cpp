// What RocksDB's documentation recommends, inside a NodeRocksDb, and what a crash leaves of its
// write-ahead log.
#include <rocksdb/compaction_filter.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/sst_file_writer.h>

#include "check_adapter.hpp"
#include "examples/rocks_store/expiring_tokens.hpp"
#include "little_raft_node_rocksdb.hpp"

using namespace little_raft;
using namespace store_tests;

namespace {

namespace fs = std::filesystem;
using node::detail::DatabaseNeedsRebuild;

struct Account : NodeRocksDb {
    using NodeRocksDb::NodeRocksDb;
    using Command = int;
    void apply(int more, const NodeApplyContext& context) {
        write(context, [&](auto& batch) {
            batch.Put("balance", std::to_string(balance() + more));
            batch.Put("filler", std::string(static_cast<std::size_t>(more), 'x'));
        });
    }
    int balance() const { return std::stoi(get("balance").value_or("0")); }
};

/// The files of the WAL that have data, oldest first.
std::vector<fs::path> wal_files(const fs::path& directory) {
    std::vector<fs::path> files;
    for (const auto& file : fs::directory_iterator(directory))
        if (file.path().extension() == ".log" && file.file_size() > 0) files.push_back(file.path());
    std::sort(files.begin(), files.end());
    return files;
}

const rocksdb::BlockBasedTableOptions& tables_of(const rocksdb::Options& options) {
    return *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
}

struct KeepAll : rocksdb::CompactionFilter {
    const char* Name() const override { return "KeepAll"; }
};

}  // namespace

TEST_CASE("a timer expires keys, and a renewed key lives on") {
    using std::chrono::minutes;
    const auto at = [](int minute) {
        NodeApplyContext context = command_number(static_cast<std::uint64_t>(minute));
        context.time += minutes(minute);
        return context;
    };
    Opened<ExpiringTokens> tokens;
    tokens.apply("renewed", at(1));
    tokens.apply("forgotten", at(2));
    tokens.apply("renewed", at(3));
    tokens.on_timer(at(62));
    CHECK((tokens.get("renewed") && !tokens.get("forgotten")));
    CHECK(tokens.next_timer() == at(63).time);
    tokens.on_timer(at(63));
    CHECK((!tokens.get("renewed") && !tokens.next_timer()));

    const auto draw = [](testing::Random& random) { return std::to_string(random.below(9)); };
    const testing::NodeCheck check = testing::check_node<ExpiringTokens>(draw, {.rounds = 2});
    CHECK_MESSAGE(check.passed, check.text);
}

TEST_CASE("a hole in the WAL is found, and a lost end is not one") {
    // Records of these sizes end within a block, or span several.
    for (const int bytes : {10, 32'700, 100'000}) {
        CAPTURE(bytes);
        Opened<Account> account;
        account.apply(bytes, command_number(1));
        const std::uintmax_t first_end = fs::file_size(wal_files(account.path).at(0));
        account.apply(bytes, command_number(2));
        account.close();
        account.open(account.path);
        account.apply(bytes, command_number(3));
        account.close();
        const std::vector<fs::path> files = wal_files(account.path);
        REQUIRE(files.size() == 2);

        SUBCASE("the last file is torn") {
            fs::resize_file(files[1], fs::file_size(files[1]) - 1);
            account.open(account.path);
            CHECK(account.position() == "ab:2");
            CHECK(account.balance() == 2 * bytes);
        }
        SUBCASE("an earlier file ends at a record, is torn, or is empty") {
            for (const std::uintmax_t size : {first_end + 1, first_end, std::uintmax_t{0}}) {
                fs::resize_file(files[0], size);
                CHECK_THROWS_AS(account.open(account.path), DatabaseNeedsRebuild);
            }
        }
    }
}

TEST_CASE("restarts, flushes and checkpoints leave no hole in the WAL") {
    testing::Random random(1);
    Opened<Account> account;
    const Scratch copies;
    for (std::uint64_t number = 1, step = 0; step < 60; ++step) {
        const std::uint64_t action = random.below(5);
        if (action == 0) REQUIRE(account.db().Flush({}).ok());
        if (action == 1) account.checkpoint(copies.path / std::to_string(step));
        if (action == 2) account.apply(1, command_number(number++));
        if (action < 3) continue;
        account.close();
        account.open(account.path);
        REQUIRE(account.balance() == static_cast<int>(number - 1));
    }
}

TEST_CASE("a replica rebuilds a database whose WAL has a hole") {
    NodeTestCluster<Account> cluster({.replicas = 1, .configure = be_patient});
    const fs::path state = cluster.options(0).directory + "/state";
    cluster[0].submit(1).get();
    cluster[0].snapshot().get();
    cluster[0].submit(10).get();
    cluster.stop(0);
    cluster.restart(0);
    cluster[0].submit(100).get();
    cluster.stop(0);
    REQUIRE(wal_files(state).size() == 2);
    fs::resize_file(wal_files(state).front(), 0);
    cluster.restart(0);
    CHECK(cluster[0].read(&Account::balance).get() == 111);
}

TEST_CASE("a batch that RocksDB has refused halfway does not stay in the database") {
    Opened<Account> account;
    account.apply(1, command_number(1));
    // Earlier releases wrote such batches.
    rocksdb::WriteBatch batch;
    batch.Put("balance", "2");
    batch.Merge("no merge operator", "is set");
    REQUIRE(!account.db().Write({}, &batch).ok());
    account.close();
    for (int starts = 0; starts < 2; ++starts)
        CHECK_THROWS_AS(account.open(account.path), DatabaseNeedsRebuild);
}

TEST_CASE("an import may ingest tables between its writes") {
    Opened<Account> account;
    const Scratch scratch;
    rocksdb::SstFileWriter table({}, account.db().GetOptions());
    REQUIRE((table.Open(scratch.path / "a.sst").ok() && table.Put("filler", "ingested").ok() &&
             table.Finish().ok()));
    account.apply(1, {});
    REQUIRE(account.db().IngestExternalFile({scratch.path / "a.sst"}, {}).ok());
    account.write({}, [](auto& batch) { batch.Put("other", "key"); });
    SUBCASE("and end there") {}
    SUBCASE("and go on with commands") {
        account.write(command_number(1), [](auto&) {});
    }
    account.close();
    account.open(account.path);
    CHECK(account.balance() == 1);
    CHECK(account.get("filler").value() == "ingested");
}

TEST_CASE("options cannot move the WAL, or let recovery skip a part of it") {
    const Scratch elsewhere;
    const Opened<Account> account({.configure = [&](rocksdb::Options& options) {
        options.wal_dir = elsewhere.path;
        options.wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
    }});
    CHECK(fs::is_empty(elsewhere.path));
    CHECK(account.db().GetDBOptions().wal_recovery_mode ==
          rocksdb::WALRecoveryMode::kPointInTimeRecovery);
}

TEST_CASE("presets keep the pinned formats, and a chosen format survives") {
    const auto choose = [](const std::string& name, rocksdb::ColumnFamilyOptions& options) {
        if (name == "preset") options.OptimizeForSmallDb();
        if (name != "chosen") return;
        rocksdb::BlockBasedTableOptions tables;
        tables.format_version = 4;
        tables.checksum = rocksdb::kxxHash64;
        options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
    };
    const Opened<Account> account(
        {.configure = [](rocksdb::Options& options) { options.OptimizeForPointLookup(8); },
         .families = {"preset", "chosen"},
         .configure_family = choose});
    for (const std::string name : {"default", "preset", "chosen", "little_raft"}) {
        const rocksdb::Options options = account.db().GetOptions(account.family(name));
        CHECK(tables_of(options).format_version == (name == "chosen" ? 4 : 5));
        CHECK(tables_of(options).checksum ==
              (name == "chosen" ? rocksdb::kxxHash64 : rocksdb::kXXH3));
        if (name == "default") CHECK(tables_of(options).filter_policy != nullptr);
        CHECK((options.compression == rocksdb::kNoCompression) == (name == "little_raft"));
    }

    // The defaults of RocksDB 7.8 are the pinned formats, so these stand for a later release's.
    rocksdb::BlockBasedTableOptions later;
    later.format_version = 6;
    later.checksum = rocksdb::kCRC32c;
    rocksdb::BlockBasedTableOptions tables = later;
    node::detail::pin_formats(tables, later);
    CHECK((tables.format_version == 5 && tables.checksum == rocksdb::kXXH3));
}

TEST_CASE("merges, range deletions, prefix filters and manual compactions work") {
    struct Concatenate : rocksdb::AssociativeMergeOperator {
        const char* Name() const override { return "Concatenate"; }
        bool Merge(const rocksdb::Slice&, const rocksdb::Slice* old, const rocksdb::Slice& more,
                   std::string* merged, rocksdb::Logger*) const override {
            *merged = (old ? old->ToString() : "") + more.ToString();
            return true;
        }
    };
    const auto configure = [](rocksdb::Options& options) {
        options.IncreaseParallelism(2);
        options.OptimizeLevelStyleCompaction(8 << 20);
        options.merge_operator = std::make_shared<Concatenate>();
        options.prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(1));
        options.memtable_prefix_bloom_size_ratio = 0.1;
    };
    for (const char* position_key : {"", "b-position"}) {
        Opened<Account> account({.configure = configure, .position_key = position_key});
        for (std::uint64_t number = 1; number <= 3; ++number)
            account.write(command_number(number), [&](rocksdb::WriteBatch& batch) {
                batch.PutLogData("a note");
                for (const char* key : {"a1", "b1", "c1"}) batch.Merge(key, std::to_string(number));
                if (number == 3) batch.DeleteRange("b", "c");
            });
        REQUIRE(account.db().CompactRange({}, nullptr, nullptr).ok());
        account.node_store_position(command_number(4));
        account.close();
        account.open(account.path);
        std::string all;
        account.scan("", [&](auto key, auto value) { return all.append(key).append(value), true; });
        CHECK(all == "a1123c1123");
        CHECK(account.position() == "ab:4");
    }
}

TEST_CASE("a checkpoint that cannot be made is an exception, and commands go on") {
    Opened<Account> account;
    const Scratch scratch;
    account.apply(1, command_number(1));
    CHECK_THROWS(account.checkpoint(scratch.path / "no/such/parent"));
    account.apply(1, command_number(2));
    account.checkpoint(scratch.path / "copy");
    account.open(scratch.path / "copy");
    CHECK(account.balance() == 2);
}

TEST_CASE("compactions that may change data are refused before anything is written") {
    struct Factory : rocksdb::CompactionFilterFactory {
        const char* Name() const override { return "Factory"; }
        std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
            const rocksdb::CompactionFilter::Context&) override {
            return std::make_unique<KeepAll>();
        }
    };
    const KeepAll filter;
    using Change = std::function<void(rocksdb::ColumnFamilyOptions&)>;
    const std::vector<Change> changes{
        [&](auto& options) { options.compaction_filter = &filter; },
        [](auto& options) { options.compaction_filter_factory = std::make_shared<Factory>(); },
        [](auto& options) { options.compaction_style = rocksdb::kCompactionStyleFIFO; }};
    for (const Change& change : changes) {
        const Scratch scratch;
        const auto change_other = [&](const std::string& name, auto& options) {
            if (name == "other") change(options);
        };
        CHECK_THROWS_WITH(Account({.configure = change}).open(scratch.path),
                          doctest::Contains("'default' uses"));
        CHECK_THROWS_WITH(
            Account({.families = {"other"}, .configure_family = change_other}).open(scratch.path),
            doctest::Contains("'other' uses"));
        CHECK(fs::is_empty(scratch.path));
    }
}

TEST_CASE("a compaction filter fails check_node and the start of a replica") {
    struct Filtered : Account {
        Filtered() : Account({.configure = set_filter}) {}
        static void set_filter(rocksdb::Options& options) {
            static const KeepAll filter;
            options.compaction_filter = &filter;
        }
    };
    const auto draw = [](testing::Random& random) { return static_cast<int>(random.below(9)); };
    const testing::NodeCheck check = testing::check_node<Filtered>(draw, {.rounds = 1});
    CHECK(!check.passed);
    CHECK_MESSAGE(check.text.find("a compaction filter") != std::string::npos, check.text);
    CHECK_THROWS_WITH_AS(NodeTestCluster<Filtered>({.replicas = 1}),
                         doctest::Contains("a compaction filter"), std::invalid_argument);
}

TEST_CASE("the kit compares all columns of an entity, and verify keeps its format") {
    Opened<Account> first, second;
    for (Account* account : {&first, &second})
        account->write(command_number(1), [&](rocksdb::WriteBatch& batch) {
            const rocksdb::WideColumns columns{{"column", account == &first ? "1" : "2"}};
            batch.PutEntity(account->db().DefaultColumnFamily(), "key", columns);
        });
    CHECK(digest_of(first) == digest_of(second));
    CHECK(first.node_digest().list_contents() != second.node_digest().list_contents());
}
