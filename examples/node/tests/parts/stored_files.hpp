// What the tests of the storage share: the files of a simulated volume as plain values, and a check
// of what a loss of power could leave of them at each operation of the disk.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "simulated_process.hpp"

namespace storage_tests {

using namespace part_tests;
using simulation::Inode, simulation::Volume;
using Stored = DrivenMachine::Machine::Storage;
using SimulatedSegments = BasicSegments<SimulatedDisk>;
using Texts = std::vector<std::string>;

inline constexpr std::uint64_t log_block = Inode::block_bytes;

/// The bytes of each file by its path. The path of a directory ends in a slash.
using Image = std::map<std::string, std::string>;

/// The file and its name are durable.
inline void put_file(Volume& volume, const std::string& path, const std::string& bytes) {
    const bool is_directory = path.ends_with('/');
    const std::string name = is_directory ? path.substr(0, path.size() - 1) : path;
    const std::shared_ptr<Inode> inode = volume.create(name, is_directory);
    inode->visible = inode->durable = bytes;
    volume.find(Volume::parent_of(name))->sync();
}

/// They may be changed behind the back of whoever has the file open.
inline std::string& bytes_at(const Volume& volume, const std::string& path) {
    const std::shared_ptr<Inode> inode = volume.find(path);
    if (!inode) throw std::logic_error(path + " does not exist");
    return inode->visible;
}

/// The files in /data that begin with the prefix, such as "raft.1 raft.index".
inline std::string names_in_data(const Volume& volume, std::string_view prefix = "") {
    std::string names;
    for (const std::string& name : volume.list("/data"))
        if (name.starts_with(prefix)) names += (names.empty() ? "" : " ") + name;
    return names;
}

/// The text of the DiskError that `work` throws. Empty: it throws none.
inline std::string disk_error_of(const std::function<void()>& work) {
    try {
        work();
    } catch (const DiskError& error) {
        return error.what();
    }
    return {};
}

/// Calls `action` just before the volume's operation with this number, counted from 1 on.
inline void before_operation(Volume& volume, std::uint64_t number, std::function<void()> action) {
    volume.faults.operations_until_crash = number;
    volume.faults.crash = std::move(action);
}

/// How many operations `work` takes that change the volume or sync it.
inline std::uint64_t count_operations(Volume& volume, const std::function<void()>& work) {
    volume.faults.operations_until_error = UINT64_MAX;
    work();
    return UINT64_MAX - std::exchange(volume.faults.operations_until_error, 0);
}

/// While this lives, it calls `check` before each operation of the disk, in other processes whose
/// volumes hold what a loss of power could leave at that moment. Of the changes that are not
/// synced, these volumes have none, all, each one alone, and all but each one. So whenever a change
/// needs another one that is not durable yet, one volume has the first without the second.
class PowerLosses {
 public:
    PowerLosses(Volume& volume, std::function<void(Volume&)> check)
        : volume_(volume), check_(std::move(check)) {
        arm();
    }
    PowerLosses(const PowerLosses&) = delete;
    ~PowerLosses() { before_operation(volume_, 0, nullptr); }

    /// Call it whenever `check` has begun to demand more.
    void check_now() {
        checked_.clear();
        check_new_images();
    }

 private:
    /// It is asked about each change that is not synced, with an address that stands for it.
    using Keeps = std::function<bool(const void* change)>;

    void arm() {
        before_operation(volume_, 1, [this] {
            check_new_images();
            arm();
        });
    }

    void check_new_images() {
        std::set<const void*> changes;
        for (const bool keeps_all : {true, false})
            check_image([&](const void* change) {
                changes.insert(change);
                return keeps_all;
            });
        for (const void* one : changes)
            for (const bool keeps_it : {true, false})
                check_image([&](const void* change) { return (change == one) == keeps_it; });
    }

    void check_image(const Keeps& keeps) {
        Image image;
        add_survivors(*volume_.find(""), "", keeps, image);
        if (!checked_.insert(image).second) return;
        SimulatedProcess next;
        next.volume.appends = Volume::Appends::through_cache;
        std::string listing;
        for (const auto& [path, bytes] : image) {
            put_file(next.volume, path, bytes);
            listing += fmt::format(" {} ({})", path, bytes.size());
        }
        INFO("a loss of power has left", listing);
        CHECK(disk_error_of([&] { check_(next.volume); }) == "");
    }

    static void add_survivors(const Inode& directory, const std::string& path, const Keeps& keeps,
                              Image& image) {
        Inode::Names names = directory.durable_names;
        for (const Inode::Names& change : directory.unsynced_names)
            if (keeps(&change)) Inode::apply(change, names);
        for (const auto& [name, inode] : names) {
            std::string& bytes = image[path + "/" + name + (inode->is_directory ? "/" : "")];
            if (inode->is_directory) add_survivors(*inode, path + "/" + name, keeps, image);
            bytes = inode->durable;
            if (!inode->unsynced.empty() && keeps(inode.get()))
                for (const Inode::Change& change : inode->unsynced) Inode::apply(change, bytes);
        }
    }

    Volume& volume_;
    std::function<void(Volume&)> check_;
    std::set<Image> checked_;
};

/// The log in /data, whose batches are texts.
struct TextLog {
    explicit TextLog(std::uint64_t segment_bytes, LogAccess access = LogAccess::read_write)
        : segments(
              "/data", segment_bytes, events.logger(),
              [this](std::uint64_t, std::string_view batch) { found.emplace_back(batch); },
              access) {}

    void append(const std::string& text) {
        segments.append([&](std::string& batch) { batch += text; });
    }

    RecordedLog events;
    Texts found;  ///< At the start.
    SimulatedSegments segments;
};

/// A process with an empty directory /data.
struct DataProcess : SimulatedProcess {
    explicit DataProcess(Volume::Appends way = Volume::Appends::direct_on_loop) {
        volume.appends = way;
        make_directory("/data");
    }
};

inline StorageOptions options_of_data() {
    return {.directory = "/data", .id = {1}, .on_event = {}};
}

inline Stored::Entries::value_type entry_with(std::uint64_t term, const std::string& text) {
    return {{term}, Proposal{.command = Batch{SharedBytes(text)}}};
}

inline Stored::Snapshot snapshot_at(std::uint64_t index, const std::string& data = "state") {
    return {{{1}, {index}}, SharedBytes(data), {}};
}

}  // namespace storage_tests
