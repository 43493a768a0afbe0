// Decides whether the disk has room for a flush of RocksDB's memtables.
#ifndef LITTLE_RAFT_NODE_ROCKS_FLUSH_ROOM_HPP
#define LITTLE_RAFT_NODE_ROCKS_FLUSH_ROOM_HPP

#include <chrono>
#include <functional>
#include <thread>
#include <utility>

#include "../domain/room.hpp"

namespace little_raft::node::detail {

/// RocksDB refuses all writes after a flush that has failed, and it cannot be given the room in
/// advance. The node asks for a checkpoint just when another program is about to fill the disk, so
/// a single measurement is not enough. This function therefore waits for as long as the room is on
/// course to run out within a second, but for no longer than a second and a half.
inline bool has_room_for_flush(std::uint64_t needed,
                               const std::function<std::uint64_t()>& free_bytes) {
    constexpr std::chrono::milliseconds interval{50};
    constexpr std::uint64_t intervals_ahead = 20, intervals_max = 30;
    constexpr std::uint64_t ample_bytes = 512 << 20;

    std::uint64_t free = free_bytes();
    if (room_beyond(free, needed) >= ample_bytes) return true;
    for (std::uint64_t waited = 0; free >= needed && waited < intervals_max; ++waited) {
        std::this_thread::sleep_for(interval);
        const std::uint64_t before = std::exchange(free, free_bytes());
        if (room_beyond(before, free) <= room_beyond(free, needed) / intervals_ahead) break;
    }
    return free >= needed;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_FLUSH_ROOM_HPP
