// Reads and writes of RocksDB fail on one replica. It must stop, and never skip the command.
#include <rocksdb/file_system.h>

#include "check_adapter.hpp"
#include "little_raft_node_rocksdb.hpp"
#include "rocks_seed.hpp"

using namespace little_raft;
using namespace store_tests;

namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

/// RocksDB's own threads meet no errors, so the seed decides which call fails.
thread_local bool is_machine_thread = false;

/// Fails a single call, so that all later calls of the same command succeed.
struct Trap {
    void arm(std::uint64_t calls_before) { countdown = static_cast<int>(calls_before) + 1; }
    bool is_armed() const { return countdown > 0; }
    bool springs() { return is_machine_thread && is_armed() && --countdown == 0; }
    std::atomic<int> countdown = 0;
};

struct FaultyReader : rocksdb::FSRandomAccessFileOwnerWrapper {
    FaultyReader(std::unique_ptr<FSRandomAccessFile> file, Trap& its_trap)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), trap(its_trap) {}
    IOStatus Read(std::uint64_t offset, std::size_t size, const IOOptions& options, Slice* result,
                  char* scratch, IODebugContext* debug) const override {
        if (trap.springs()) return IOStatus::IOError("an injected read error");
        return target()->Read(offset, size, options, result, scratch, debug);
    }
    Trap& trap;
};

struct FaultyWriter : rocksdb::FSWritableFileOwnerWrapper {
    FaultyWriter(std::unique_ptr<FSWritableFile> file, Trap& its_trap)
        : FSWritableFileOwnerWrapper(std::move(file)), trap(its_trap) {}
    using FSWritableFileOwnerWrapper::Append;
    IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
        if (!trap.springs()) return target()->Append(data, options, debug);
        target()
            ->Append(Slice(data.data(), data.size() / 2), options, debug)
            .PermitUncheckedError();
        return IOStatus::IOError("an injected write error");
    }
    Trap& trap;
};

struct FaultyDisk : rocksdb::FileSystemWrapper {
    FaultyDisk() : FileSystemWrapper(FileSystem::Default()) {}
    const char* Name() const override { return "FaultyDisk"; }

    IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                 std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                 IODebugContext* debug) override {
        IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
        if (status.ok()) *file = std::make_unique<FaultyReader>(std::move(*file), reads);
        return status;
    }
    IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSWritableFile>* file,
                             IODebugContext* debug) override {
        IOStatus status = target()->NewWritableFile(path, options, file, debug);
        if (status.ok()) *file = std::make_unique<FaultyWriter>(std::move(*file), writes);
        return status;
    }

    Trap reads, writes;
};

struct Deposit {
    enum Reading { by_get, by_scan, by_raw_get, by_raw_iterator } reading = by_get;
    /// What apply does about an error.
    enum Reaction { throws, gives_up, assumes_zero, throws_another } reaction = throws;
};

/// Each command adds the rate, which is in a table file, to the balance. It takes two writes, and
/// the balance is right only if both stay, or neither.
struct Savings : NodeRocksDb {
    using Command = Deposit;
    explicit Savings(rocksdb::Env* env)
        : NodeRocksDb({.configure = [env](rocksdb::Options& options) {
              options.env = env;
              rocksdb::BlockBasedTableOptions tables;
              tables.no_block_cache = true;
              options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
          }}) {}

    void apply(const Deposit& deposit, const NodeApplyContext& context) {
        is_machine_thread = true;
        try {
            write(context, [&](rocksdb::WriteBatch& batch) {
                if (position().empty()) batch.Put("rate", "1");
                batch.Put("balance", std::to_string(balance() + 1000));
            });
            write(context, [&](rocksdb::WriteBatch& batch) {
                batch.Put("balance", std::to_string(balance() - 1000 + rate(deposit)));
            });
        } catch (...) {
            if (deposit.reaction == Deposit::throws) throw;
            if (deposit.reaction == Deposit::throws_another) throw std::out_of_range("no deposit");
        }
    }
    int balance() const { return std::stoi(get("balance").value_or("0")); }

    int rate(const Deposit& deposit) const {
        try {
            return std::stoi(read_rate(deposit.reading));
        } catch (const std::exception&) {
            if (deposit.reaction != Deposit::assumes_zero) throw;
            return 0;
        }
    }
    std::string read_rate(Deposit::Reading reading) const {
        std::string text = "1";
        if (reading == Deposit::by_get) text = get("rate").value_or(text);
        if (reading == Deposit::by_scan)
            scan("rate", [&](auto, std::string_view value) { return text = value, false; });
        if (reading == Deposit::by_raw_get && !db().Get({}, "rate", &text).ok())
            throw std::runtime_error("the rate cannot be read");
        if (reading == Deposit::by_raw_iterator) {
            const std::unique_ptr<rocksdb::Iterator> at(db().NewIterator({}));
            at->Seek("rate");
            text = at->Valid() ? at->value().ToString() : "not a number";
        }
        return text;
    }
};

/// `draw` makes the commands. The errors strike whichever role replica 0 has.
void check_injected_errors(Deposit (*draw)(testing::Random&)) {
    const std::uint64_t seed = first_seed();
    CAPTURE(seed);
    testing::Random random(seed);
    const auto disk = std::make_shared<FaultyDisk>();
    const std::unique_ptr<rocksdb::Env> faulty = rocksdb::NewCompositeEnv(disk);
    NodeTestCluster<Savings> cluster({.configure = be_patient}, [&](std::size_t index) {
        return Savings(index == 0 ? faulty.get() : rocksdb::Env::Default());
    });
    int deposits = 1;
    cluster[1].submit({}).get();
    for (int round = 0; round < 16; ++round) {
        const auto flush = [](const Savings& savings) { return savings.db().Flush({}).ok(); };
        REQUIRE(cluster[0].read(flush).get());
        const std::uint64_t calls_before = random.below(4);
        Trap& trap = random.one_in(3) ? disk->writes : disk->reads;
        trap.arm(calls_before);
        // Each command reads and writes at least once.
        for (std::uint64_t count = 0; count <= calls_before; ++count, ++deposits)
            cluster[1].submit(draw(random)).get();
        wait_until([&] { return !cluster.is_running(0); });
        REQUIRE(!trap.is_armed());
        cluster.restart(0);
        REQUIRE(cluster[0].read(&Savings::balance).get() == deposits);
    }
    CHECK(cluster[1].verify().get().all_agree());
}

}  // namespace

TEST_CASE("a replica skips no command if apply catches the errors of RocksDB") {
    check_injected_errors([](testing::Random& random) {
        return Deposit{random.one_in(2) ? Deposit::by_get : Deposit::by_scan,
                       static_cast<Deposit::Reaction>(random.below(4))};
    });
}

TEST_CASE("a replica skips no command if apply reads through db() and throws") {
    check_injected_errors([](testing::Random& random) {
        return Deposit{random.one_in(2) ? Deposit::by_raw_get : Deposit::by_raw_iterator,
                       random.one_in(2) ? Deposit::throws : Deposit::throws_another};
    });
}

TEST_CASE("a lack of memory inside write or scan is the host's fault, even if it is caught") {
    Opened<NodeRocksDb> machine;
    machine.write(command_number(1), [](auto& batch) { batch.Put("a", "1"); });
    const node::detail::CommandFaults::Scope command(machine.node_command_faults());
    SUBCASE("write") {
        CHECK_THROWS(machine.write(command_number(2), [](auto&) { throw std::bad_alloc(); }));
    }
    SUBCASE("scan") {
        CHECK_THROWS(machine.scan("", [](auto, auto) -> bool { throw std::bad_alloc(); }));
    }
    CHECK_THROWS_AS(machine.node_store_position(command_number(2)), std::bad_alloc);
    CHECK(machine.position() == "ab:1");
}
