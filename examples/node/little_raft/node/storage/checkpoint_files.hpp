// The files of a database's checkpoint: making them durable, and copying them into and out of a
// snapshot. These functions wait for the disk, so they run in a snapshot job, or while the replica
// starts or is recovered. They throw DiskError.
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

/// Safety: a name from a snapshot must not lead out of the database's directory.
inline bool stays_inside(const std::string& name) {
    const std::string path = "/" + name + (name.ends_with('/') ? "" : "/");
    return path.find("//") == path.npos && path.find("/./") == path.npos &&
           path.find("/../") == path.npos && path.find('\0') == path.npos;
}

/// The result has no slash at its end.
inline std::string path_in(const std::string& directory, const CheckpointFile& file) {
    return directory + "/" + file.name.substr(0, file.name.size() - is_subdirectory(file));
}

/// Makes the names of these files durable.
template <class Disk>
void sync_directories(const std::string& top, const std::vector<CheckpointFile>& files) {
    typename Disk::File(top, O_RDONLY | O_DIRECTORY).sync();
    for (const CheckpointFile& file : files)
        if (is_subdirectory(file))
            typename Disk::File(path_in(top, file), O_RDONLY | O_DIRECTORY).sync();
}

/// A link to a file is allowed at the top of a checkpoint.
inline void refuse_links(const std::string& directory, bool is_top) {
    for (const auto& entry : std::filesystem::directory_iterator(directory))
        if (entry.is_symlink() && (!is_top || entry.is_directory()))
            throw std::runtime_error("the checkpoint contains a symbolic link: " +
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
        throw std::runtime_error("checkpoint() did not create the directory " + directory);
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
            throw DiskError(path + " returns different data each time it is read: check the disk");
    }
}

/// Calls `copy(offset, block)`, which fills the block and passes it on, for each block of a file.
/// Throws at the end if the bytes do not have the file's checksum.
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

/// Which files a database can share with a checkpoint.
struct LinkPolicy {
    NeverChanges never_changes = {};  ///< Without this function, all files are copied.
    /// The files have just arrived, and their checksums were compared then.
    bool is_verified = false;
};

/// Makes `path` a hard link to a file of the snapshot. Returns false if the file must be copied.
template <class Disk>
bool try_to_link(const OpenSnapshot<Membership, Disk>& snapshot, const CheckpointFile& file,
                 const std::string& path, const LinkPolicy& policy, const OnBytes& on_bytes) {
    if (!policy.never_changes || !policy.never_changes(file.name)) return false;
    if (snapshot.head().checkpoint.directory.empty()) return false;
    const std::string source = snapshot.path_of(file);
    typename Disk::File opened(source, O_RDONLY);
    if (opened.size() != file.size) return false;
    try {
        Disk::link(source, path);
    } catch (const DiskError& error) {
        // Safety: a copy must not overwrite a file that may be the checkpoint's own.
        if (error.code == EIO || Disk::exists(path)) throw;
        return false;  // File systems without hard links report that with various codes.
    }
    if (policy.is_verified)
        on_bytes(file.size);
    else if (hash_file<Disk>(opened, source, file.size, on_bytes) != file.sha256)
        throw DiskError::of_damage(source + " is damaged");
    opened.sync();  // The count of its links has changed.
    return true;
}

/// Puts the files with which a snapshot's data ends into an empty directory, and syncs them.
template <class Disk>
void unpack_checkpoint(const std::shared_ptr<const OpenSnapshot<Membership, Disk>>& snapshot,
                       const std::vector<CheckpointFile>& files, const std::string& directory,
                       const OnBytes& on_bytes, const LinkPolicy& links = {}) {
    std::uint64_t offset = snapshot->size();
    for (const CheckpointFile& file : files) {
        if (!stays_inside(file.name) || file.size > (is_subdirectory(file) ? 0 : offset))
            throw DiskError::of_damage(snapshot->path() + " is damaged");
        offset -= file.size;
    }
    SnapshotReader<Membership, Disk> reader(snapshot);
    const std::string replica_directory = directory_of<Disk>(directory);
    const auto copy_file = [&](const CheckpointFile& file, const std::string& path) {
        typename Disk::File copy(path, O_WRONLY | O_CREAT | O_TRUNC);
        copy_checked<Disk>(file, file.name + " in " + snapshot->path(), on_bytes,
                           [&](std::uint64_t at, std::string& block) {
                               reader.read(offset + at, block);
                               const std::uint64_t left =
                                   RoomNeeds(Disk::tuning()).beside_file(offset + at);
                               require_room<Disk>(path, block.size() + left, replica_directory);
                               copy.write(block);
                               copy.write_back(at, block.size());
                           });
        copy.sync();
    };
    for (const CheckpointFile& file : files) {
        const std::string path = path_in(directory, file);
        if (is_subdirectory(file))
            Disk::make_directories(path);
        else if (!try_to_link(*snapshot, file, path, links, on_bytes))
            copy_file(file, path);
        offset += file.size;
    }
    sync_directories<Disk>(directory, files);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CHECKPOINT_FILES_HPP
