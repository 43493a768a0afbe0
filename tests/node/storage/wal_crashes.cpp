// The log on the simulated disk: a loss of power or a failure at each of its operations, while it
// changes its format, reuses and packs segments, and appends in each of the three ways.
//
// Group: node
// Labels: slow nightly_only long_with_sanitizers
#include "tests/node/fixtures/first_log_format.hpp"
#include "tests/node/fixtures/stored_files.hpp"

#if defined(BLOCK_SIZE) || defined(TMPFS_MAGIC)
#error "The storage defines macros of the system whose names users' programs may have."
#endif

namespace {

using namespace storage_tests;

constexpr std::uint64_t entries = 44;
constexpr Volume::Appends ways[] = {Volume::Appends::through_cache, Volume::Appends::direct_in_job,
                                    Volume::Appends::direct_on_loop};

/// The large commands leave their segments as they are, and the small commands get them packed.
std::string command_at(std::uint64_t index) {
    return std::to_string(index) + std::string(index / 12 % 2 == 0 ? 150 : 0, 'x');
}

/// A volume, and the processes that write a log to it one after the other.
class Site : public SimulatedProcess {
 public:
    Site(Volume::Appends way, std::uint64_t seed) : SimulatedProcess(seed) {
        volume.appends = way;
        {
            Stored storage(options(), [] {});
            for (const std::uint64_t index : {1U, 2U}) append(storage, index);
        }
        convert_to_first_format<SimulatedDisk>("/data");
    }

    /// Checks what is there, and appends the remaining entries. False: the disk has stopped it.
    bool run() {
        restart();
        try {
            Stored storage(options(), [] {});
            storage.enable_direct_appends();
            for (std::uint64_t index = check(storage.load()) + 1; index <= entries; ++index)
                append(storage, index);
        } catch (const DiskError& error) {
            REQUIRE_MESSAGE(std::string(error.what()).ends_with(std::strerror(EIO)), error.what());
        }
        return is_alive() && acknowledged_ == entries;
    }

    std::string warnings;
    std::set<std::string> names_seen;
    bool compacts = true;
    std::optional<std::uint64_t> free_bytes;  ///< Before each append.

 private:
    StorageOptions options() {
        auto note = [this](const Event& event) {
            if (event.level >= Event::warning) warnings += event.text;
        };
        return {"/data", {1}, "test", {}, note, 6 * log_block};
    }

    /// Returns the last index.
    std::uint64_t check(const StoredState<Proposal, Membership>& found) {
        std::uint64_t index = found.last_included.index.value;
        for (const auto& entry : found.entries)
            REQUIRE(to_bytes(std::get<Proposal>(entry.command)) ==
                    to_bytes(std::get<Proposal>(entry_with(1, command_at(++index)).command)));
        REQUIRE(index >= acknowledged_);
        return acknowledged_ = index;
    }

    void append(Stored& storage, std::uint64_t index) {
        if (free_bytes) volume.faults.capacity = volume.bytes_used() + *free_bytes;
        if (compacts && index % 10 == 0) storage.compact({{1}, {index - 2}});
        storage.append({index}, {entry_with(1, command_at(index))});
        storage.sync_and_wait();
        if (is_alive()) acknowledged_ = index;
        for (const std::string& name : volume.list("/data")) names_seen.insert(name);
    }

    std::uint64_t acknowledged_ = 0;
};

/// Calls `visit` with a new site for each operation of a whole run, in each way to append.
void for_each_operation(const std::function<void(Site&, std::uint64_t operation)>& visit) {
    for (const Volume::Appends way : ways) {
        Site whole(way, 1);
        const std::uint64_t operations =
            count_operations(whole.volume, [&] { REQUIRE(whole.run()); });
        REQUIRE(whole.names_seen.contains("spare.2"));
        REQUIRE(whole.names_seen.contains("raft.6.packed"));
        REQUIRE((whole.volume.direct_appends > 10) == (way == Volume::Appends::direct_on_loop));
        for (std::uint64_t operation = 1; operation <= operations; ++operation) {
            CAPTURE(way);
            CAPTURE(operation);
            Site site(way, operation);
            visit(site, operation);
        }
    }
}

void crash_at(Site& site, std::uint64_t operation, bool loses_power) {
    before_operation(site.volume, operation, [&] { site.crash(loses_power); });
    site.run();
    site.volume.faults = {};
}

}  // namespace

TEST_CASE("log_survives_a_power_loss_at_each_step") {
    for_each_operation([](Site& site, std::uint64_t operation) {
        crash_at(site, operation, /*loses_power=*/true);
        crash_at(site, 1 + operation % 23, /*loses_power=*/true);
        REQUIRE(site.run());
    });
}

TEST_CASE("log_warns_of_no_torn_write_after_a_kill") {
    for_each_operation([](Site& site, std::uint64_t operation) {
        // The system may write half of a direct append before it declines the append.
        if (site.volume.appends == Volume::Appends::direct_on_loop) return;
        crash_at(site, operation, /*loses_power=*/false);
        REQUIRE(site.run());
        REQUIRE(site.warnings == "");
    });
}

TEST_CASE("log_trusts_no_failed_operation") {
    for_each_operation([](Site& site, std::uint64_t operation) {
        site.volume.faults.operations_until_error = operation;
        site.run();
        site.volume.faults = {};
        crash_at(site, 12 + operation % 7, /*loses_power=*/true);
        REQUIRE(site.run());
    });
}

TEST_CASE("log_starts_on_a_disk_that_spare_files_have_filled") {
    Site site(Volume::Appends::direct_on_loop, 1);
    REQUIRE(site.run());
    site.volume.create("/data/spare.1")->change({0, std::string(1000, 'x')});
    site.volume.faults.capacity = site.volume.bytes_used();
    CHECK(site.run());
}

TEST_CASE("log_keeps_no_spare_files_on_a_nearly_full_disk") {
    Site site(Volume::Appends::direct_on_loop, 1);
    site.compacts = false;
    site.free_bytes = 20 << 20;
    REQUIRE(site.run());
    REQUIRE(site.names_seen.contains("raft.6.packed"));
    for (const std::string& name : site.names_seen)
        CHECK_MESSAGE(!name.starts_with("spare."), name);
}
