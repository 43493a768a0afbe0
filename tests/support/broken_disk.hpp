// What broken_disk.cpp, in a replica, and the tests tell each other.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace kv_tests {

/// What a file was before it was written to. The old bytes from `offset` on follow.
struct UndoRecord {
    std::int64_t size;    ///< Of the file.
    std::int64_t offset;  ///< Where it was written,
    std::int64_t count;   ///< and how many bytes of it were there before.
};

/// The name of the journal of a plain file or a directory: of its inode and its birth, since inodes
/// are used again. Empty for a file of another type.
inline std::string journal_name(int directory, const char* path, int flags, int type = S_IFREG) {
    struct statx status;
    if (statx(directory, path, flags, STATX_TYPE | STATX_INO | STATX_BTIME, &status) != 0)
        return {};
    if ((status.stx_mode & S_IFMT) != type) return {};
    return (type == S_IFDIR ? "names." : "undo.") + std::to_string(status.stx_ino) + "." +
           std::to_string(status.stx_btime.tv_sec) + "." + std::to_string(status.stx_btime.tv_nsec);
}

/// Each line of a directory's journal is one change. It has pairs of a name and of what that name
/// meant before, each followed by a slash. The meaning is a file `gone.*`, or `no_file`, or
/// `moved_to` and the new name of a directory.
inline constexpr const char* no_file = "none";
inline constexpr char moved_to = '>';
using NameChange = std::vector<std::pair<std::string, std::string>>;

inline std::vector<NameChange> read_names(const std::filesystem::path& journal) {
    std::vector<NameChange> changes;
    std::ifstream lines(journal);
    for (std::string line; std::getline(lines, line) && !lines.eof();) {
        NameChange& change = changes.emplace_back();
        std::istringstream in(line);
        for (std::string name, meaning;
             std::getline(in, name, '/') && std::getline(in, meaning, '/');)
            change.emplace_back(name, meaning);
    }
    return changes;
}

/// The names in the directory with this journal are durable as they are.
inline void forget_names(const std::filesystem::path& control, const std::string& journal) {
    const std::vector<NameChange> changes = read_names(control / journal);
    unlink((control / journal).c_str());
    for (const NameChange& change : changes)
        for (const auto& [name, meaning] : change)
            if (meaning.starts_with("gone.")) std::remove((control / meaning).c_str());
}

/// One replica's disk, seen from the tests.
class BrokenDisk {
 public:
    BrokenDisk(std::filesystem::path disk, std::filesystem::path control, std::string library)
        : disk_(std::move(disk)), control_(std::move(control)), library_(std::move(library)) {
        std::filesystem::create_directories(control_);
    }

    std::vector<std::string> environment() const {
        return {"LD_PRELOAD=" + library_, "KV_BROKEN_DISK=" + disk_.string(),
                "KV_BROKEN_DISK_CONTROL=" + control_.string()};
    }

    void fail() { std::ofstream(control_ / "fail"); }
    /// Files can be synced, and that one was renamed cannot.
    void fail_directories() { std::ofstream(control_ / "fail_directories"); }
    void hang() { std::ofstream(control_ / "hang"); }
    /// For the processes that start from here on.
    void refuse_direct_appends() { std::ofstream(control_ / "no_direct"); }
    /// From here on synced() tells what is synced.
    void note_syncs() { std::ofstream(control_ / "synced"); }
    bool synced(const std::filesystem::path& path) const {
        std::ifstream list(control_ / "synced");
        for (std::string line; std::getline(list, line);)
            if (line == path) return true;
        return false;
    }
    void mend() {
        for (const char* name : {"fail", "fail_directories", "hang"})
            std::filesystem::remove(control_ / name);
    }

    /// Takes back what was not synced, of a replica that does not run; `kept` is the share of its
    /// writes to each file and of its changes to each directory, oldest first, that reached the
    /// disk nevertheless. Gives how many were taken back.
    std::size_t lose_power(double kept) {
        std::size_t undone = 0;
        std::filesystem::path around;
        for (const auto& part : std::filesystem::weakly_canonical(absolute(disk_)).parent_path())
            undone += undo_names(around /= part, kept);
        if (exists(disk_)) undone += undo_tree(disk_, kept);
        for (const auto& entry : std::filesystem::directory_iterator(control_)) {
            const std::string name = entry.path().filename();
            if (name.starts_with("undo.") || name.starts_with("names.") ||
                name.starts_with("gone."))
                std::filesystem::remove(entry.path());
        }
        return undone;
    }

 private:
    struct Undo {
        UndoRecord record;
        std::string bytes;
    };

    std::size_t undo_tree(const std::filesystem::path& directory, double kept) {
        std::size_t undone = undo_names(directory, kept);
        for (const auto& entry : std::filesystem::directory_iterator(directory)) {
            if (entry.is_directory() && !entry.is_symlink())
                undone += undo_tree(entry.path(), kept);
            const std::string journal = journal_name(AT_FDCWD, entry.path().c_str(), 0);
            if (journal.empty() || !exists(control_ / journal)) continue;
            undone += undo(entry.path(), control_ / journal, kept);
            std::filesystem::remove(control_ / journal);  // The file may have a second link.
        }
        return undone;
    }

    std::size_t undo_names(const std::filesystem::path& directory, double kept) {
        const std::string journal = journal_name(AT_FDCWD, directory.c_str(), 0, S_IFDIR);
        if (journal.empty()) return 0;
        const std::vector<NameChange> changes = read_names(control_ / journal);
        auto first = static_cast<std::size_t>(static_cast<double>(changes.size()) * kept);
        for (std::size_t i = changes.size(); i-- > first;)
            for (const auto& [name, meaning] : changes[i]) restore_name(directory, name, meaning);
        return changes.size() - first;
    }

    /// The process may have died between a record and its change.
    void restore_name(const std::filesystem::path& directory, const std::string& name,
                      const std::string& meaning) {
        if (meaning == no_file) return void(remove_all(directory / name));
        const bool has_moved = meaning.starts_with(moved_to);
        const auto earlier = has_moved ? directory / meaning.substr(1) : control_ / meaning;
        if (!exists(earlier) || (has_moved && exists(directory / name))) return;
        remove_all(directory / name);
        rename(earlier, directory / name);
    }

    static std::size_t undo(const std::filesystem::path& path, const std::filesystem::path& journal,
                            double kept) {
        std::vector<Undo> undos;
        std::ifstream in(journal, std::ios::binary);
        Undo next;
        while (in.read(reinterpret_cast<char*>(&next.record), sizeof next.record)) {
            next.bytes.resize(static_cast<std::size_t>(next.record.count));
            in.read(next.bytes.data(), next.record.count);
            // A record that is torn stands for a write that never came to be.
            if (!in) break;
            undos.push_back(next);
        }
        auto first = static_cast<std::size_t>(static_cast<double>(undos.size()) * kept);
        for (std::size_t i = undos.size(); i-- > first;) {
            std::filesystem::resize_file(path, static_cast<std::uintmax_t>(undos[i].record.size));
            std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
            file.seekp(undos[i].record.offset);
            file.write(undos[i].bytes.data(), undos[i].record.count);
        }
        return undos.size() - first;
    }

    std::filesystem::path disk_, control_;
    std::string library_;
};

}  // namespace kv_tests
