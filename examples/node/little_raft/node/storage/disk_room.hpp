// The room on a replica's disk: how much is free, and who may use it.
//
// A replica needs room in order to free room, and a failed write of the log stops it. So DiskRoom
// admits a write of the log only if it fits, and keeps the room of a snapshot that could succeed.
// The disk thread measures, the loop supplies the sizes of snapshot and log, and any thread may
// read the results. disk_room.md explains the levels.
#ifndef LITTLE_RAFT_NODE_DISK_ROOM_HPP
#define LITTLE_RAFT_NODE_DISK_ROOM_HPP

#include <atomic>

#include "kept_files.hpp"
#include "next_snapshot.hpp"
#include "spare_segments.hpp"

namespace little_raft::node::detail {

/// Returns whether so many bytes are free for the file. It may remove the spare and kept files in
/// the replica's directory.
template <class Disk>
bool try_to_make_room(const std::string& path, std::uint64_t needed,
                      const std::string& replica_directory) {
    auto fits = [&] {
        return Disk::free_bytes(directory_of<Disk>(path)).value_or(needed) >= needed;
    };
    if (fits()) return true;
    remove_spare_files<Disk>(replica_directory);
    remove_kept_files<Disk>(replica_directory, needed);
    return fits();
}

/// Call it before a file grows. Throws DiskError if try_to_make_room() fails.
template <class Disk>
void require_room(const std::string& path, std::uint64_t needed,
                  const std::string& replica_directory) {
    if (!try_to_make_room<Disk>(path, needed, replica_directory))
        throw DiskError::of_code("cannot write " + path, ENOSPC);
}

/// Whether a full disk may have caused a database's failure. This only chooses the advice. The text
/// counts too, because a quota does not show in the free bytes, and a failed transaction may have
/// given room back.
template <class Disk>
bool may_lack_room(const std::string& directory, std::string_view failure) {
    for (const char* words : {"disk is full", "No space left", "quota exceeded"})
        if (failure.find(words) != failure.npos) return true;
    return Disk::free_bytes(directory).value_or(unlimited_room) <
           2 * RoomNeeds(Disk::tuning()).reserve;
}

template <class Disk>
class DiskRoom {
 public:
    explicit DiskRoom(std::string directory) : directory_(std::move(directory)) {}

    NextSnapshot<Disk>& next_snapshot() { return next_; }
    std::uint64_t read_free() const {
        return Disk::free_bytes(directory_).value_or(unlimited_room);
    }

    /// With fewer free bytes, the replica may refuse commands. The floor covers the rounding.
    std::uint64_t needed_for_commands() const {
        return room_beyond(reserved() + needs_.reserve + needs_.floor, next_.taken());
    }
    /// A job calls this when it has copied a database, because the next measurement may come after
    /// a learner's promotion.
    void on_database_loaded() {
        free_without_save_ = std::min(free_without_save_.load(), read_free());
    }

    // ----- On the loop ---------------------------------------------------------------------------

    /// Updates the estimate of the next snapshot, and the least room with which it could succeed.
    void expect(const SnapshotRoom& snapshot) {
        next_.expect(snapshot);
        percent_.store(snapshot.percent, std::memory_order_relaxed);
        if (std::exchange(failures_, snapshot.failures) != snapshot.failures) {
            free_at_failure_ = std::min(next_.free_before_save(), unlimited_room / 4);
            may_retry_early_ = snapshot.failures > 0;
        }
        // After a failure, only much more room than at that time gives reason to hope. Otherwise
        // deletions would wait for another save whenever they have freed a little.
        const std::uint64_t room_for_retry =
            snapshot.failures == 0
                ? 0
                : std::clamp(next_.bytes(), free_at_failure_, 2 * free_at_failure_) + needs_.floor;
        const std::uint64_t least = std::max(snapshot.last, room_for_retry);
        snapshot_room_min_.store(snapshot.has_news ? least : unlimited_room,
                                 std::memory_order_relaxed);
    }

    /// True once after a failed save, when there is so much more room that the log waits for the
    /// next attempt. Deletions wait with it, so that attempt must not be delayed by a backoff.
    bool take_early_retry() {
        return waits_for_snapshot() && free_without_save_ >= snapshot_room_min_ &&
               std::exchange(may_retry_early_, false);
    }

    RoomLevel level() const { return holds_up_log() ? RoomLevel::full : level_.load(); }
    /// The bytes that the log can still take. Like beyond_snapshot(), it is rounded by RoomNeeds.
    std::uint64_t usable() const {
        return wait_ == Wait::for_room ? 0 : needs_.rounded(free_without_save_);
    }
    std::uint64_t beyond_snapshot() const { return holds_up_log() ? 0 : beyond_snapshot_.load(); }
    /// A learner's promotion is an entry, so its first save counts as soon as it has a snapshot.
    std::uint64_t beyond_first_save() const {
        return std::min(beyond_snapshot(), needs_.rounded(room_beyond(
                                               free_without_save_, next_.bytes_of_first_save())));
    }
    bool holds_up_log() const { return wait_ != Wait::none; }
    /// A waiting log measures the room ten times a second, unless its disk hangs.
    bool responds(Time now) const { return now < measured_at_.load() + hung_after; }
    bool waits_for_snapshot() const { return wait_ == Wait::for_snapshot; }
    bool can_store_vote() const { return !holds_up_log() && free_now_ >= needs_.for_records; }
    RoomReport report() const {
        auto if_known = [](std::uint64_t bytes) {
            return bytes == unlimited_room ? std::nullopt : std::optional(bytes);
        };
        return {.free = if_known(free_now_),
                .wanted = wanted(),
                .is_full = level() == RoomLevel::full,
                .holds_up_log = holds_up_log(),
                .size = if_known(capacity_)};
    }
    bool is_outdated(Time now) const {
        const Duration lasts = level() < RoomLevel::little ? ample_room_lasts : little_room_lasts;
        return now >= measured_at_.load() + lasts || next_.is_outdated();
    }

    // ----- In the storage's thread ---------------------------------------------------------------

    /// Called before measure(). Neither the log nor a snapshot waits for this room.
    void reserve_for_compactions(std::uint64_t bytes) { for_compactions_ = bytes; }

    /// Calls `free_up(level, may_write)` until it returns false because it has removed no file, and
    /// then publishes the room. With `may_write`, there is room for a small batch.
    void measure(const auto& free_up) {
        std::uint64_t free = read_free();
        while (
            free_up(holds_up_log() ? RoomLevel::full : level_of(free), free >= needs_.for_records))
            free = read_free();
        next_.measure(free, wanted());
        free_now_ = free;
        free_without_save_ = free + next_.taken();
        beyond_snapshot_ = beyond_snapshot(free_without_save_);
        level_ = level_of(free_without_save_);
        measured_at_ = Disk::now();
        if constexpr (RealDisk<Disk>)
            if (measured_at_.load() >= capacity_read_at_ + capacity_lasts) {
                capacity_read_at_ = measured_at_;
                capacity_ = Disk::capacity_of(directory_).value_or(unlimited_room);
            }
    }

    /// The wanted room includes the next snapshot, so a running save alone causes no shortage.
    bool is_short_apart_from_save() const {
        const std::uint64_t free = read_free();
        return holds_up_log() || level_of(free + next_.taken_at(free)) >= RoomLevel::little;
    }

    /// The available bytes that exceeded the wanted room at the last measurement.
    std::uint64_t beyond_wanted() const { return room_beyond(free_without_save_, wanted()); }

    /// Whether the log may write these bytes, according to the last measurement. After a refusal,
    /// the log counts as waiting until the next call.
    bool admits(std::uint64_t bytes, bool has_commands) {
        const std::uint64_t needed = bytes + (has_commands ? needs_.floor : needs_.for_records);
        if (has_commands && would_crowd_out_snapshot(needed))
            wait_ = free_without_save_ < needed ? Wait::for_room : Wait::for_snapshot;
        else
            wait_ = free_now_ < needed ? Wait::for_room : Wait::none;
        if (wait_ == Wait::none) next_.on_log_write(bytes);
        return wait_ == Wait::none;
    }

 private:
    /// For how long a measurement counts.
    static constexpr std::chrono::milliseconds ample_room_lasts{1000}, little_room_lasts{100};
    static constexpr std::chrono::seconds capacity_lasts{10}, hung_after{5};
    /// With fewer free reserves, a checkpoint that is being written may fill the disk.
    static constexpr std::uint64_t checkpoint_reserves = 16;

    enum class Wait { none, for_snapshot, for_room };

    /// With less room, the level is `little`. Growth counts twice, as it goes on during the save.
    std::uint64_t wanted() const {
        return next_.last() + 2 * (next_.growth() * 100 / percent_) + 2 * needs_.reserve +
               for_compactions_;
    }
    std::uint64_t reserved() const {
        // New data must be compacted too, even if the database still has it only in memory.
        const std::uint64_t for_new_data = for_compactions_ > 0 ? next_.log_growth() : 0;
        return next_.bytes() + for_compactions_ + for_new_data;
    }
    std::uint64_t beyond_snapshot(std::uint64_t free) const {
        return needs_.rounded(room_beyond(free, reserved()));
    }

    RoomLevel level_of(std::uint64_t free) const {
        if (beyond_snapshot(free) <= needs_.reserve) return RoomLevel::full;
        if (free < wanted()) return RoomLevel::little;
        return free < wanted() + needs_.for_spares ? RoomLevel::modest : RoomLevel::plenty;
    }

    /// Liveness: a log that outruns the snapshot would fill the disk for good. A snapshot that
    /// cannot fit anyway holds up nothing, except while a checkpoint may take the log's last room.
    bool would_crowd_out_snapshot(std::uint64_t needed) const {
        const std::uint64_t most = next_.bytes();
        const bool may_fill_up =
            next_.is_writing_checkpoint() && free_now_ < checkpoint_reserves * needs_.reserve;
        return (free_without_save_ >= snapshot_room_min_ || may_fill_up) &&
               free_without_save_ < needed + most + needs_.beside_snapshot(most);
    }

    std::string directory_;
    const RoomNeeds needs_{Disk::tuning()};
    NextSnapshot<Disk> next_{directory_};
    std::atomic<std::uint64_t> percent_ = 100, for_compactions_ = 0;
    /// With less available room, no snapshot is expected to succeed, so the log need not wait.
    std::atomic<std::uint64_t> snapshot_room_min_ = unlimited_room;
    /// The count of failed saves, and the room that the last failure had. Only the loop uses them.
    std::uint64_t failures_ = 0, free_at_failure_ = 0;
    bool may_retry_early_ = false;  // Only the loop uses this flag.
    std::atomic<std::uint64_t> capacity_ = unlimited_room, free_now_ = unlimited_room;
    /// Unlike free_now_, these two fields count the room that a running save has taken as free.
    std::atomic<std::uint64_t> free_without_save_ = unlimited_room,
                               beyond_snapshot_ = unlimited_room;
    std::atomic<RoomLevel> level_ = RoomLevel::plenty;
    std::atomic<Wait> wait_ = Wait::none;
    std::atomic<Time> measured_at_ = Time{};
    Time capacity_read_at_ = Time::min();
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_DISK_ROOM_HPP
