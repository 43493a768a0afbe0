// The file system of a simulated computer. It promises no more than POSIX does: after a loss of
// power, any part of what was not synced may be there or not, sector by sector and name by name.
#ifndef LITTLE_RAFT_NODE_VOLUME_HPP
#define LITTLE_RAFT_NODE_VOLUME_HPP

#include "../storage/disk_error.hpp"
#include "scheduler.hpp"

namespace little_raft::node::detail::simulation {

struct Inode {
    /// A write, or without bytes a truncation.
    struct Change {
        std::size_t offset;
        std::optional<std::string> bytes;
    };

    void change(Change change) {
        apply(change, visible);
        unsynced.push_back(std::move(change));
    }
    void sync() {
        for (const Change& change : std::exchange(unsynced, {})) apply(change, durable);
    }
    void lose_power(Random& random) {
        constexpr std::size_t sector = 64;  // Small, so that small batches tear, too.
        const std::uint64_t kept_of_four = random.below(5);
        for (const auto& [offset, bytes] : std::exchange(unsynced, {})) {
            if (!bytes && random.below(4) < kept_of_four) durable.resize(offset);
            for (std::size_t at = 0; bytes && at < bytes->size();) {
                const std::size_t size = sector - (offset + at) % sector;
                if (random.below(4) < kept_of_four)
                    apply({offset + at, bytes->substr(at, size)}, durable);
                at += size;
            }
        }
        visible = durable;
    }

    static void apply(const Change& change, std::string& to) {
        if (!change.bytes) return to.resize(change.offset);
        to.resize(std::max(to.size(), change.offset + change.bytes->size()));
        to.replace(change.offset, change.bytes->size(), *change.bytes);
    }

    bool is_directory = false;
    bool is_locked = false;
    std::string visible = {}, durable = {};
    std::vector<Change> unsynced = {};
};

/// Paths are absolute. Directories cannot be renamed.
class Volume {
 public:
    struct Faults {
        std::optional<std::uint64_t> capacity;
        std::uint64_t operations_until_error = 0, operations_until_crash = 0;  ///< 0: never.
        Action crash;
        std::uint64_t opens_without_descriptor = 0;
        Time hangs_until = {};
        Duration latency = 1ms;  ///< Of a job, at most.
    };

    Faults faults;
    /// A replica has no other reason to stop.
    std::uint64_t errors_injected = 0;
    /// A further reason not to start.
    std::uint64_t descriptors_denied = 0;

    static std::string parent_of(const std::string& path) {
        return path.substr(0, path.rfind('/'));
    }

    std::shared_ptr<Inode> find(const std::string& path) const {
        const auto found = visible_.find(path);
        return found == visible_.end() ? nullptr : found->second;
    }
    std::vector<std::string> list(const std::string& directory, bool of_directories = false) const {
        std::vector<std::string> names;
        for (const auto& [path, inode] : visible_)
            if (parent_of(path) == directory && inode->is_directory == of_directories)
                names.push_back(path.substr(directory.size() + 1));
        return names;
    }
    std::uint64_t bytes_used() const {
        std::uint64_t bytes = 0;
        for (const auto& [path, inode] : visible_) bytes += inode->visible.size();
        return bytes;
    }
    std::optional<std::uint64_t> bytes_free() const {
        if (!faults.capacity) return std::nullopt;
        return *faults.capacity - std::min(*faults.capacity, bytes_used());
    }

    /// Comes before each operation that changes something. False: that one fails.
    bool begin_operation() {
        if (count_down(faults.operations_until_crash)) std::exchange(faults.crash, nullptr)();
        if (!Process::current->is_alive) return false;
        const bool fails = count_down(faults.operations_until_error);
        errors_injected += fails;
        return !fails;
    }

    std::shared_ptr<Inode> create(const std::string& path, bool is_directory = false) {
        auto inode = std::make_shared<Inode>(Inode{is_directory});
        change_names({{path, inode}});
        return inode;
    }
    void rename(const std::string& from, const std::string& to) {
        change_names({{to, find(from)}, {from, nullptr}});
    }
    void link(const std::string& from, const std::string& to) { change_names({{to, find(from)}}); }
    void remove(const std::string& path) { change_names({{path, nullptr}}); }
    /// The root's path is empty.
    void sync_names(const std::string& directory) {
        auto is_there = [&](const Names& change) {
            return parent_of(change.begin()->first) == directory;
        };
        for (const Names& change : unsynced_)
            if (is_there(change)) apply(change, durable_);
        std::erase_if(unsynced_, is_there);
    }

    void lose_power(Random& random) {
        const std::uint64_t kept_of_two = random.below(3);
        for (const Names& change : std::exchange(unsynced_, {}))
            if (random.below(2) < kept_of_two) apply(change, durable_);
        visible_.clear();
        for (const auto& [path, inode] : durable_) {
            if (!parent_of(path).empty() && !visible_.contains(parent_of(path))) continue;
            inode->lose_power(random);
            visible_.emplace(path, inode);
        }
        durable_ = visible_;
    }
    /// Files that are open stay so.
    void wipe() {
        visible_.clear();
        durable_.clear();
        unsynced_.clear();
    }
    /// As an operator copies it.
    void copy_file(const Volume& from, const std::string& path) {
        const std::shared_ptr<Inode> original = from.find(path);
        if (!original) return;
        visible_[parent_of(path)] = durable_[parent_of(path)] =
            std::make_shared<Inode>(Inode{true});
        visible_[path] = durable_[path] =
            std::make_shared<Inode>(Inode{false, false, original->visible, original->visible});
    }

 private:
    /// As a change, it is atomic, and a null pointer removes its name.
    using Names = std::map<std::string, std::shared_ptr<Inode>>;

    static bool count_down(std::uint64_t& count) { return count > 0 && --count == 0; }
    static void apply(const Names& change, Names& to) {
        for (const auto& [path, inode] : change)
            inode ? void(to[path] = inode) : void(to.erase(path));
    }
    void change_names(Names change) {
        apply(change, visible_);
        unsynced_.push_back(std::move(change));
    }

    Names visible_, durable_;
    std::vector<Names> unsynced_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_VOLUME_HPP
