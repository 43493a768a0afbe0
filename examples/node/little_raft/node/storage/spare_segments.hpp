// The files `spare.N`: segments that the log no longer needs, kept to be written over.
//
// To sync a file that grew costs several times as much as to sync blocks that were written before.
// Spare files hold nothing of value. They are removed at each start and at each clean stop.
#ifndef LITTLE_RAFT_NODE_SPARE_SEGMENTS_HPP
#define LITTLE_RAFT_NODE_SPARE_SEGMENTS_HPP

#include <algorithm>
#include <vector>

#include "../util/numbers.hpp"
#include "files.hpp"

namespace little_raft::node::detail {

template <class Disk>
class SpareSegments {
 public:
    SpareSegments(std::string directory, std::uint64_t segment_bytes)
        : directory_(std::move(directory)), segment_bytes_(segment_bytes) {}

    /// Removes the file if there are enough spare files. A nearly full disk needs its room for
    /// other files, so it keeps no spare files. Safety: no durable index may name the file.
    void keep(const std::string& path, std::uint64_t number) {
        if (!Disk::exists(path)) return;
        const std::uint64_t bytes = std::max(Disk::size_of(path), segment_bytes_);
        const std::uint64_t bytes_max = Disk::tuning().spare_segments_max * segment_bytes_;
        const bool is_nearly_full = Disk::free_bytes(directory_).value_or(bytes_max) < bytes_max;
        while (is_nearly_full && !spares_.empty()) Disk::remove(take_path());
        if (is_nearly_full || bytes_ + bytes > bytes_max) return Disk::remove(path);
        Spare spare{directory_ + "/spare." + std::to_string(number), bytes};
        Disk::rename(path, spare.path);
        spares_.push_back(std::move(spare));
        bytes_ += bytes;
    }

    /// Gives this name to a spare file. False: there is none.
    bool reuse_as(const std::string& path) {
        while (!spares_.empty()) {
            try {
                Disk::rename(take_path(), path);
                return true;
            } catch (const DiskError& error) {
                if (error.code != ENOENT) throw;  // An operator may delete spare files.
            }
        }
        return false;
    }

    /// Also the files of an earlier process.
    void remove_all() {
        spares_.clear();
        bytes_ = 0;
        for (const std::string& name : Disk::list(directory_))
            if (name.starts_with("spare.") && to_positive(name.substr(6)))
                Disk::remove(directory_ + "/" + name);
    }

 private:
    struct Spare {
        std::string path;
        std::uint64_t bytes;  // A small file counts as a whole segment.
    };

    /// Forgets the newest spare file.
    std::string take_path() {
        Spare spare = std::move(spares_.back());
        spares_.pop_back();
        bytes_ -= spare.bytes;
        return std::move(spare.path);
    }

    std::string directory_;
    std::uint64_t segment_bytes_;
    std::vector<Spare> spares_;
    std::uint64_t bytes_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SPARE_SEGMENTS_HPP
