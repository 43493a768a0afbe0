// The files of a database's checkpoint: making them durable, and copying them into and out of a
// snapshot. All of this throws DiskError.
//
// A file's name is its path within the checkpoint. A subdirectory is listed as an empty file whose
// name ends with a slash, so it comes before its files in the order of the names.
#ifndef LITTLE_RAFT_NODE_CHECKPOINT_FILES_HPP
#define LITTLE_RAFT_NODE_CHECKPOINT_FILES_HPP

#include "../util/printable.hpp"
#include "disk_room.hpp"
#include "permissions.hpp"
#include "snapshot_reader.hpp"

namespace little_raft::node::detail {

/// A database links the files that it never changes into each checkpoint. Those that the last
/// snapshot has are durable, and their checksums are known.
template <class Disk>
const CheckpointFile* find_unchanged(const OpenSnapshot<Membership, Disk>* last,
                                     const CheckpointFile& file, const std::string& path) {
    if (!last) return nullptr;
    const std::vector<CheckpointFile>& known = last->head().checkpoint.files;
    const auto found =
        std::lower_bound(known.begin(), known.end(), file,
                         [](const auto& a, const auto& b) { return a.name < b.name; });
    const bool is_same = found != known.end() && found->size == file.size &&
                         Disk::is_same_file(last->path_of(*found), path);
    return is_same ? &*found : nullptr;
}

inline bool is_subdirectory(const CheckpointFile& file) { return file.name.ends_with('/'); }
inline bool has_subdirectories(const std::vector<CheckpointFile>& files) {
    return std::any_of(files.begin(), files.end(), is_subdirectory);
}

/// Safety: a name from a snapshot must not lead out of the database's directory.
inline bool stays_inside(const std::string& name) {
    const std::string path = "/" + name + (name.ends_with('/') ? "" : "/");
    return path.find("//") == path.npos && path.find("/./") == path.npos &&
           path.find("/../") == path.npos;
}

/// Earlier versions allow a link to a file at the top of a checkpoint.
inline void refuse_links(const std::string& directory, bool is_top) {
    for (const auto& entry : std::filesystem::directory_iterator(directory))
        if (entry.is_symlink() && (!is_top || entry.is_directory()))
            throw std::runtime_error("the checkpoint has the symbolic link " +
                                     entry.path().string());
}

/// Adds the names in `root`/`prefix`, and syncs each directory.
template <class Disk>
void list_and_sync_tree(const std::string& root, const std::string& prefix,
                        std::vector<std::string>& names) {
    const std::string directory =
        prefix.empty() ? root : root + "/" + prefix.substr(0, prefix.size() - 1);
    for (const std::string& name : Disk::list(directory)) names.push_back(prefix + name);
    if constexpr (RealDisk<Disk>) refuse_links(directory, prefix.empty());
    for (const std::string& name : Disk::list_directories(directory)) {
        names.push_back(prefix + name + "/");
        list_and_sync_tree<Disk>(root, prefix + name + "/", names);
    }
    typename Disk::File(directory, O_RDONLY | O_DIRECTORY).sync();
}

/// Syncs what a database has put into this directory, and lists it in the order of the names.
template <class Disk>
std::vector<CheckpointFile> seal_checkpoint(const std::string& directory,
                                            const OpenSnapshot<Membership, Disk>* last,
                                            const OnBytes& on_bytes) {
    if (!Disk::exists(directory))
        throw std::runtime_error("checkpoint() has not made " + directory);
    std::vector<std::string> names;
    list_and_sync_tree<Disk>(directory, "", names);
    std::sort(names.begin(), names.end());
    std::vector<CheckpointFile> files;
    for (const std::string& name : names) {
        const std::string path = directory + "/" + name;
        CheckpointFile& file = files.emplace_back(CheckpointFile{name});
        if (is_subdirectory(file)) {
            file.sha256 = Sha256().finish();
            continue;
        }
        file.size = Disk::size_of(path);
        if (const CheckpointFile* known = find_unchanged(last, file, path)) {
            file.sha256 = known->sha256;
            continue;
        }
        typename Disk::File opened(path, O_RDONLY);
        file.sha256 = hash_file<Disk>(opened, path, file.size, on_bytes);
        opened.sync();
    }
    typename Disk::File(directory_of<Disk>(directory), O_RDONLY | O_DIRECTORY).sync();
    return files;
}

/// Reads sealed files again, from the disk. A checksum of wrong bytes would make a file unusable.
template <class Disk>
void confirm_checkpoint(const std::string& directory, const std::vector<CheckpointFile>& files) {
    for (const CheckpointFile& file : files) {
        if (is_subdirectory(file)) continue;
        const std::string path = directory + "/" + file.name;
        typename Disk::File opened(path, O_RDONLY);
        if (file.size > 0) opened.drop_from_cache(0, file.size);
        if (hash_file<Disk>(opened, path, file.size, ignore_bytes) != file.sha256)
            throw DiskError(path + " reads differently each time: check its disk");
    }
}

/// For the files with which a leader's snapshot ends. Its disk may have returned wrong bytes for a
/// chunk that was sent again. This throws no DiskError, because another transfer may succeed.
inline void check_received_files(StreamReader& in, const std::vector<CheckpointFile>& files) {
    constexpr std::uint64_t piece_bytes = std::uint64_t{16} << 10;
    for (const CheckpointFile& file : files) {
        Sha256 hash;
        for (std::uint64_t at = 0; at < file.size && in.has_more(); at += piece_bytes)
            hash.add(in.raw(std::min(piece_bytes, file.size - at)));
        if (hash.finish() != file.sha256)
            throw std::runtime_error(printable(file.name) + " has arrived with wrong bytes");
    }
}

/// Calls `copy(offset, block)` for each block of a file. That fills the block and passes it on.
template <class Disk>
void copy_checked(const CheckpointFile& file, const std::string& source, const OnBytes& on_bytes,
                  const auto& copy) {
    Sha256 hash;
    for_each_block<Disk>(0, file.size, on_bytes, [&](std::uint64_t at, std::string& block) {
        copy(at, block);
        hash.add(block);
    });
    if (hash.finish() != file.sha256) throw DiskError::of_damage(source + " is damaged");
}

/// Appends the files of this directory, one after the other.
template <class Disk>
void pack_checkpoint(const std::string& directory, const std::vector<CheckpointFile>& files,
                     StreamWriter& out) {
    for (const CheckpointFile& file : files) {
        if (is_subdirectory(file)) continue;
        const std::string path = directory + "/" + file.name;
        const typename Disk::File opened(path, O_RDONLY);
        copy_checked<Disk>(file, path, ignore_bytes, [&](std::uint64_t at, std::string& block) {
            read_exactly(opened, path, at, block);
            out.raw(block);
        });
    }
}

/// Copies the files with which a snapshot's data ends into an empty directory, and syncs them.
template <class Disk>
void unpack_checkpoint(const std::shared_ptr<const OpenSnapshot<Membership, Disk>>& snapshot,
                       const std::vector<CheckpointFile>& files, const std::string& directory,
                       const OnBytes& on_bytes) {
    std::uint64_t offset = snapshot->size();
    for (const CheckpointFile& file : files) {
        if (!stays_inside(file.name) || file.size > (is_subdirectory(file) ? 0 : offset))
            throw DiskError::of_damage(snapshot->path() + " is damaged");
        offset -= file.size;
    }
    SnapshotReader<Membership, Disk> reader(snapshot);
    std::vector<std::string> directories{directory};
    const std::string replica_directory = directory_of<Disk>(directory);
    for (const CheckpointFile& file : files) {
        const std::string path = directory + "/" + file.name;
        if (is_subdirectory(file)) {
            Disk::make_directories(directories.emplace_back(path, 0, path.size() - 1));
            continue;
        }
        typename Disk::File copy(path, O_WRONLY | O_CREAT | O_TRUNC);
        copy_checked<Disk>(file, file.name + " of " + snapshot->path(), on_bytes,
                           [&](std::uint64_t at, std::string& block) {
                               reader.read(offset + at, block);
                               const std::uint64_t left =
                                   RoomNeeds(Disk::tuning()).beside_file(offset + at);
                               require_room<Disk>(path, block.size() + left, replica_directory);
                               copy.write(block);
                               copy.write_back(at, block.size());
                           });
        copy.sync();
        offset += file.size;
    }
    for (const std::string& filled : directories)
        typename Disk::File(filled, O_RDONLY | O_DIRECTORY).sync();
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CHECKPOINT_FILES_HPP
