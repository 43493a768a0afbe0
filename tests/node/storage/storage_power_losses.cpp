// Each sync of the storage, and each order of write, sync and rename: whatever a loss of power
// leaves at any operation of the disk can be opened, and holds all that was promised by then.
#include "little_raft/node/storage/checkpoint_files.hpp"
#include "tests/node/fixtures/first_log_format.hpp"
#include "tests/node/fixtures/snapshot_file.hpp"
#include "tests/node/fixtures/stored_files.hpp"

namespace {

using namespace storage_tests;
using Snapshots = Stored::Snapshots;

/// A log that must keep its acknowledged batches, apart from those that it was told to remove.
struct WatchedLog {
    explicit WatchedLog(std::uint64_t its_segment_bytes) : segment_bytes(its_segment_bytes) {}

    void open() { log.emplace(segment_bytes); }
    void reopen_in_first_format() {
        log.reset();
        convert_to_first_format<SimulatedDisk>("/data");
        open();
    }
    void watch() {
        losses.emplace(process.volume, [this](Volume&) { check(TextLog(segment_bytes).found); });
    }
    void append(std::size_t size) {
        written.emplace_back(size, static_cast<char>('a' + written.size()));
        log->append(written.back());
        acknowledge();
    }
    void acknowledge() {
        acknowledged = written.size();
        if (losses) losses->check_now();
    }
    void check(const Texts& found) const {
        const auto first = found.empty() ? written.begin()
                                         : std::find(written.begin(), written.end(), found.front());
        const auto skipped = static_cast<std::size_t>(first - written.begin());
        CHECK(skipped <= removable);
        CHECK(skipped + found.size() >= acknowledged);
        CHECK(std::mismatch(found.begin(), found.end(), first, written.end()).first == found.end());
    }
    std::string names(std::string_view prefix) const {
        return names_in_data(process.volume, prefix);
    }

    DataProcess process;
    std::uint64_t segment_bytes;
    Texts written;
    std::size_t removable = 0, acknowledged = 0;
    std::optional<TextLog> log;
    std::optional<PowerLosses> losses;
};

/// Such batches fill most of a block, so their segments are not packed.
constexpr std::size_t large = 100;

/// As a database writes it: neither the bytes nor the name are synced.
void write_unsynced(const std::string& path, const std::string& bytes) {
    SimulatedDisk::File(path, O_WRONLY | O_CREAT).write(bytes);
}

/// The checkpoint has a file of its own, and a link to the file `shared` of the last checkpoint.
void save_checkpoint(Snapshots& snapshots, std::uint64_t index) {
    const auto last = snapshots.latest();
    const auto name = snapshots.reserve_checkpoint();
    const std::string directory = "/data/" + *name;
    SimulatedDisk::make_directories(directory);
    write_unsynced(directory + "/own", std::to_string(index));
    if (last)
        SimulatedDisk::link(last->path_of({"shared"}), directory + "/shared");
    else
        write_unsynced(directory + "/shared", " and shared");
    const auto draft = snapshots.begin_own({{{1}, {index}}});
    draft->set_checkpoint(name,
                          seal_checkpoint<SimulatedDisk>(directory, last.get(), ignore_bytes));
    draft->write(0, "files ");
    draft->finish();
    snapshots.install(*draft);
}

}  // namespace

TEST_CASE("power_loss_leaves_no_index_that_names_a_lost_segment") {
    WatchedLog site(2 * log_block);
    SUBCASE("the first segment") {
        site.watch();
        site.open();
        site.append(large);
    }
    SUBCASE("a new file") {
        site.open();
        site.append(2 * log_block);
        site.watch();
        site.append(large);
        CHECK(site.names("raft.") == "raft.1 raft.2 raft.index");
    }
    SUBCASE("the first segment in the second format") {
        site.open();
        site.append(1);
        site.append(1);
        site.reopen_in_first_format();
        site.watch();
        site.append(large);
        CHECK(site.names("raft.") == "raft.1 raft.2 raft.index");
    }
    SUBCASE("a spare file") {
        site.open();
        for (int batch = 0; batch < 4; ++batch) site.append(large);
        site.removable = 2;
        site.log->segments.remove_before(2);
        REQUIRE(site.names("spare.") == "spare.1");
        site.watch();
        site.append(large);
        CHECK(site.names("spare.") == "");
    }
}

TEST_CASE("power_loss_leaves_a_segment_or_its_packed_copy") {
    WatchedLog site(2 * log_block);
    site.open();
    site.append(1);
    site.append(1);
    site.watch();
    site.append(1);
    CHECK(site.names("raft.") == "raft.1.packed raft.2 raft.index");
}

TEST_CASE("power_loss_leaves_no_index_that_names_a_removed_segment") {
    WatchedLog site(2 * log_block);
    site.open();
    site.append(1);
    site.reopen_in_first_format();
    for (const std::size_t size : {large, large, std::size_t{1}, std::size_t{1}, large})
        site.append(size);
    REQUIRE(site.names("raft.") == "raft.1 raft.2 raft.3.packed raft.4 raft.index");
    site.watch();
    site.removable = 5;
    site.log->segments.remove_before(4);
    site.losses->check_now();
    CHECK(site.names("raft.") == "raft.4 raft.index");
}

TEST_CASE("power_loss_after_a_clean_stop_leaves_a_log_that_notices_damage") {
    WatchedLog site(8 * log_block);
    site.open();
    site.append(large);
    site.watch();
    site.append(large);
    site.log->segments.seal();
    site.losses->check_now();
    site.losses.emplace(site.process.volume, [&](Volume& left) {
        std::string& bytes = bytes_at(left, "/data/raft.1");
        CHECK(bytes.size() == 2 * log_block);
        bytes.at(bytes.rfind('b')) = '?';
        CHECK(contains(disk_error_of([] { TextLog{8 * log_block}; }), "is damaged"));
    });
    site.losses->check_now();
}

// The replica acts on all batches that it finds, also on one whose sync never succeeded.
TEST_CASE("power_loss_takes_nothing_that_a_start_has_read") {
    for (const bool sync_fails : {false, true}) {
        WatchedLog site(8 * log_block);
        site.open();
        site.append(large);
        site.append(large);
        if (sync_fails)
            site.process.volume.faults.operations_until_error = 2;
        else
            before_operation(site.process.volume, 2,
                             [&] { throw DiskError("cannot sync: the process was killed"); });
        CHECK(contains(disk_error_of([&] { site.append(large); }), "cannot sync"));
        site.log.reset();
        site.watch();
        site.open();
        CHECK(site.log->found == site.written);
        site.acknowledge();
    }
}

TEST_CASE("power_loss_during_a_start_after_a_kill_tears_no_acknowledged_batch") {
    for (std::uint64_t operation = 1; operation <= 8; ++operation)
        for (int draw = 0; draw < 10; ++draw) {
            CAPTURE(operation);
            WatchedLog site(8 * log_block);
            site.open();
            site.append(large);
            site.append(large);
            site.log.reset();
            Random random(static_cast<std::uint64_t>(draw));
            Volume& volume = site.process.volume;
            before_operation(volume, operation, [&] {
                volume.lose_power(random);
                throw DiskError("the power has failed");
            });
            disk_error_of([&] { site.open(); });
            volume.faults = {};
            site.open();
            CHECK(site.log->found == site.written);
        }
}

TEST_CASE("power_loss_during_a_first_start_leaves_a_directory_that_opens") {
    SimulatedProcess process;
    StorageOptions options = options_of_data();
    options.start.address = "here:1";
    bool has_started = false;
    PowerLosses losses(process.volume, [&](Volume&) {
        const Stored again(options_of_data(), [] {});
        CHECK(!again.has_log());
        if (has_started) CHECK(again.start().address == "here:1");
    });
    const Stored storage(options, [] {});
    has_started = true;
    losses.check_now();
}

TEST_CASE("power_loss_leaves_a_restore_marked_as_unfinished") {
    SimulatedProcess process;
    StorageOptions options = options_of_data();
    options.restores = true;
    PowerLosses losses(process.volume, [&](Volume&) {
        if (!has_data<SimulatedDisk>("/data")) return;
        const Stored again(options_of_data(), [] {});
        CHECK(
            contains(disk_error_of([&] { again.refuse_unfinished_restore(); }), "did not finish"));
    });
    const Stored storage(options, [] {});
    CHECK(has_data<SimulatedDisk>("/data"));
    losses.check_now();
}

TEST_CASE("power_loss_leaves_identity_then_snapshot_then_cut_log") {
    for (const std::string kind : {"in memory", "received", "own"}) {
        CAPTURE(kind);
        DataProcess process;
        Stored storage(options_of_data(), [] {});
        storage.write_snapshot(snapshot_at(1, "old"));
        storage.append({1}, {entry_with(1, "a"), entry_with(1, "b")});
        storage.sync_and_wait();

        bool has_snapshot = false, is_cut = false;
        PowerLosses losses(process.volume, [&](Volume& left) {
            Stored again(options_of_data(), [] {});
            again.refuse_missing_snapshot();
            const bool is_new = again.found_snapshot_index() == Index{5};
            CHECK(again.snapshot().value().data.encode() == (is_new ? "new" : "old"));
            if (is_new) CHECK(again.identity() == "ours");
            if (has_snapshot) CHECK(is_new);
            if (is_cut) CHECK(again.load().last_included.index == Index{5});
            CHECK(names_in_data(left, "snapshot") == "snapshot");
        });
        storage.save_identity("ours");
        if (kind == "in memory") storage.save_snapshot(snapshot_at(5, "new"));
        if (kind == "received") {
            const auto draft = storage.snapshots().begin_received({{{1}, {5}}});
            draft->write(0, "new");
            draft->finish();
            storage.save_received(draft);
        }
        if (kind == "own") {
            storage.write_snapshot(snapshot_at(5, "new"));
            has_snapshot = true;
            losses.check_now();
        }
        storage.compact({{1}, {5}});
        storage.sync_and_wait();
        has_snapshot = is_cut = true;
        losses.check_now();
    }
}

TEST_CASE("power_loss_leaves_no_entry_without_the_cluster_version_that_it_needs") {
    DataProcess process;
    StorageOptions options = options_of_data();
    options.cluster_version_max = 3;
    Stored storage(options, [] {});
    bool is_synced = false;
    PowerLosses losses(process.volume, [&](Volume&) {
        Stored again(options, [] {});
        const auto found = again.load();
        if (!found.entries.empty()) CHECK(again.cluster_version() == 3);
        if (is_synced) CHECK(found.entries.size() == 2);
        CHECK(found.voted_for.has_value() == !found.entries.empty());
    });
    storage.save_vote({1}, ReplicaId{2});
    storage.append({1}, {entry_with(1, "a"), {{1}, Proposal{.command = RaiseClusterVersion{3}}}});
    storage.sync_and_wait();
    is_synced = true;
    losses.check_now();
}

TEST_CASE("power_loss_takes_no_direct_append") {
    DataProcess process;
    StorageOptions options = options_of_data();
    Stored storage(options, [] {});
    storage.enable_direct_appends();
    Term acknowledged;
    PowerLosses losses(process.volume,
                       [&](Volume&) { CHECK(Stored(options, [] {}).load().term >= acknowledged); });
    while (storage.figures().direct_appends < 3) {
        REQUIRE(acknowledged.value < 30);
        storage.save_vote({acknowledged.value + 1}, std::nullopt);
        storage.sync_and_wait();
        ++acknowledged.value;
        losses.check_now();
    }
}

TEST_CASE("power_loss_leaves_the_old_or_the_new_content_of_a_file") {
    const BasicCheckedFile<SimulatedDisk> checked{"/data/file", "format\n"};
    const SnapshotFile<Membership, SimulatedDisk> backup("/data/file");
    for (const bool is_backup : {false, true}) {
        CAPTURE(is_backup);
        DataProcess process;
        std::set<std::string> allowed{"none"};
        PowerLosses losses(process.volume, [&](Volume&) {
            const std::string found =
                is_backup ? backup.read().value_or(snapshot_at(0, "none")).data.encode()
                          : checked.read().value_or("none");
            CHECK(allowed.contains(found));
        });
        // A longer draft of an earlier process must not show behind the content.
        put_file(process.volume, "/data/file.new", std::string(200, 'x'));
        for (const std::string content : {"the first", "next"}) {
            allowed.insert(content);
            is_backup ? backup.write(snapshot_at(1, content)) : checked.write(content);
            allowed = {content};
            losses.check_now();
        }
    }
}

TEST_CASE("power_loss_leaves_a_snapshot_with_its_whole_checkpoint") {
    DataProcess process;
    const BasicDirectoryLock<SimulatedDisk> lock("/data");
    Snapshots snapshots("/data", lock);
    std::uint64_t saved = 0;
    PowerLosses losses(process.volume, [&](Volume&) {
        const auto found =
            open_checked<Membership, SimulatedDisk>("/data/snapshot", SnapshotCheck::own_file);
        const std::uint64_t index = found ? found->head().last_included.index.value : 0;
        CHECK(index >= saved);
        if (found)
            CHECK(read_whole(found).data.encode() == fmt::format("files {} and shared", index));
    });
    while (saved < 2) {
        save_checkpoint(snapshots, saved + 1);
        ++saved;
        losses.check_now();
        snapshots.remove_unused_checkpoints();
    }
    losses.check_now();
    CHECK(process.volume.list("/data", /*of_directories=*/true).size() == 1);
}

TEST_CASE("power_loss_takes_no_unpacked_file") {
    DataProcess process;
    process.make_directory("/state");
    const BasicDirectoryLock<SimulatedDisk> lock("/data");
    Snapshots snapshots("/data", lock);
    save_checkpoint(snapshots, 7);
    const auto snapshot = snapshots.latest();
    unpack_checkpoint<SimulatedDisk>(snapshot, snapshot->head().checkpoint.files, "/state",
                                     ignore_bytes);
    PowerLosses(process.volume, [](Volume& left) {
        CHECK(bytes_at(left, "/state/own") == "7");
        CHECK(bytes_at(left, "/state/shared") == " and shared");
    }).check_now();
}
