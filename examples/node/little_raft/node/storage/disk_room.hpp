// The room on a replica's disk: how much is free, and who may use it.
//
// As the room shrinks, the kept log and the spare files go first. Then a snapshot replaces the log,
// then commands are refused, and at last the log waits. All thresholds follow from what the replica
// has to write.
#ifndef LITTLE_RAFT_NODE_DISK_ROOM_HPP
#define LITTLE_RAFT_NODE_DISK_ROOM_HPP

#include <atomic>

#include "../util/room.hpp"
#include "kept_files.hpp"
#include "spare_segments.hpp"

namespace little_raft::node::detail {

/// Call it before a file grows. It may remove the spare and kept files in the replica's directory.
/// Throws DiskError.
template <class Disk>
void require_room(const std::string& path, std::uint64_t needed,
                  const std::string& replica_directory) {
    auto fits = [&] {
        return Disk::free_bytes(directory_of<Disk>(path)).value_or(needed) >= needed;
    };
    if (fits()) return;
    remove_spare_files<Disk>(replica_directory);
    remove_kept_files<Disk>(replica_directory, needed);
    if (!fits()) throw DiskError::of_code("cannot write " + path, ENOSPC);
}

template <class Disk>
class DiskRoom {
 public:
    explicit DiskRoom(std::string directory) : directory_(std::move(directory)) {}

    // ----- On the loop ---------------------------------------------------------------------------

    void expect(SnapshotRoom snapshot) {
        last_snapshot_.store(snapshot.last, std::memory_order_relaxed);
        growth_.store(snapshot.growth, std::memory_order_relaxed);
        if (std::exchange(failures_, snapshot.failures) != snapshot.failures)
            too_little_ = free_with_draft_;
        // After a failure, only more room than at that time gives reason to hope.
        const std::uint64_t to_hope =
            snapshot.failures == 0 ? 0 : std::min(too_little_, unlimited_room / 2) + needs_.floor;
        const std::uint64_t least = std::max(snapshot.last, to_hope);
        claim_needs_.store(snapshot.has_news ? least : unlimited_room, std::memory_order_relaxed);
    }

    RoomLevel level() const {
        const RoomLevel measured = level_;
        return std::max(measured, level_of_wait_.load());
    }
    /// What the log can still take. See RoomNeeds::rounded.
    std::uint64_t usable() const {
        return level_of_wait_ == RoomLevel::full ? 0 : needs_.rounded(free_with_draft_);
    }
    bool holds_up_log() const { return level_of_wait_ != RoomLevel::plenty; }
    RoomReport report() const {
        const std::uint64_t free = free_;
        return {free == unlimited_room ? std::nullopt : std::optional(free), wanted(),
                level() == RoomLevel::full, holds_up_log()};
    }
    bool is_outdated(Time now) const {
        const std::chrono::milliseconds lasts{level() < RoomLevel::little ? 1000 : 100};
        return now >= measured_at_.load() + lasts;
    }

    // ----- In the storage's thread ---------------------------------------------------------------

    /// `free_up(level, may_write)` returns whether it has removed files. With `may_write`, there is
    /// room for a small batch.
    void measure(const auto& free_up) {
        std::uint64_t free = read();
        const RoomLevel of_wait = level_of_wait_;
        while (free_up(std::max(level_of(free), of_wait), free >= needs_.for_records))
            free = read();
        free_ = free;
        // The room of a snapshot that is being saved comes back, whether or not the snapshot fits.
        draft_ = level_of(free) >= RoomLevel::little ? size_of_draft() : 0;
        free_with_draft_ = free + draft_;
        level_ = level_of(free + draft_);
        measured_at_ = Disk::now();
    }

    /// By the last measurement.
    std::uint64_t beyond_wanted() const { return free_ - std::min(free_.load(), wanted()); }

    /// By the last measurement. After false, the log counts as waiting until the next call.
    bool admits(std::uint64_t bytes, bool has_commands) {
        const std::uint64_t needed = bytes + (has_commands ? needs_.floor : needs_.for_records);
        RoomLevel level = RoomLevel::plenty;
        if (free_ < needed)
            level = RoomLevel::full;
        else if (has_commands && would_crowd_out_snapshot(free_ - needed))
            level = RoomLevel::tight;
        level_of_wait_ = level;
        return level == RoomLevel::plenty;
    }

 private:
    std::uint64_t read() const { return Disk::free_bytes(directory_).value_or(unlimited_room); }
    /// The log may grow again during the save.
    std::uint64_t wanted() const { return last_snapshot_ + 2 * growth_ + 2 * needs_.reserve; }

    RoomLevel level_of(std::uint64_t free) const {
        if (needs_.for_commands(needs_.rounded(free)).usual == 0) return RoomLevel::full;
        if (free < wanted()) return RoomLevel::little;
        return free < wanted() + needs_.for_spares ? RoomLevel::modest : RoomLevel::plenty;
    }

    /// Liveness: a log that outruns the snapshot would fill the disk for good. A snapshot that
    /// cannot fit anyway holds up nothing.
    bool would_crowd_out_snapshot(std::uint64_t left) const {
        const std::uint64_t most = last_snapshot_ + growth_;
        const std::uint64_t needed = most + needs_.beside_snapshot(most);
        return free_with_draft_ >= claim_needs_ && left < needed - std::min(needed, draft_);
    }

    std::uint64_t size_of_draft() const {
        try {
            return Disk::size_of(directory_ + "/snapshot.new");
        } catch (const std::runtime_error&) {
            return 0;  // There is none.
        }
    }

    std::string directory_;
    const RoomNeeds needs_{Disk::tuning()};
    std::atomic<std::uint64_t> last_snapshot_ = 0, growth_ = 0;  // See SnapshotRoom.
    std::atomic<std::uint64_t> claim_needs_ = unlimited_room;  // With less room, no snapshot fits.
    std::uint64_t failures_ = 0, too_little_ = 0;              // The loop's own.
    std::atomic<std::uint64_t> free_ = unlimited_room, free_with_draft_ = unlimited_room;
    std::uint64_t draft_ = 0;  // The thread's own.
    std::atomic<RoomLevel> level_ = RoomLevel::plenty, level_of_wait_ = RoomLevel::plenty;
    std::atomic<Time> measured_at_ = Time{};
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_DISK_ROOM_HPP
