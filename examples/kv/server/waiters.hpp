// The requests that were handed to the replica and have no reply yet.
#ifndef KV_WAITERS_HPP
#define KV_WAITERS_HPP

#include <deque>
#include <memory>
#include <optional>

#include "../base/parts.hpp"
#include "../machine/machine.hpp"
#include "../net/client.hpp"

namespace kv {

/// Of a write that is under way; see MemoryBudget.
struct MemoryClaim {
    std::uint64_t bytes = 0;
    std::uint64_t renamed = 0;
    std::size_t scripts = 0;
};

/// What waits for the replica: a request of a client, or, without one, the server's own.
struct Waiter {
    std::shared_ptr<Client> client;
    std::uint64_t slot = 0;    // Of the client's, where the reply goes.
    std::size_t key_slot = 0;  // Of Redis Cluster's, which MOVED names.
    std::uint64_t bytes = 0;   // Of the request, about.
    Time deadline = {};
    std::size_t script_weight = 0;  // See BatchWork.
    bool waits = true;
    /// Whether its client watches keys, and whether this is the EXEC that they guard.
    enum class Watch { none, goes_on, ends } watch = Watch::none;
    MemoryClaim memory = {};
    std::string request = {};  // Packed, of a write that is forwarded.
};

inline std::uint64_t bytes_of(const Words& words) {
    std::uint64_t bytes = 128;
    for (std::string_view word : words) bytes += word.size();
    return bytes;
}

/// Waiters by ticket, a number that counts up.
struct Waiters {
    std::deque<Waiter> waiters;
    std::uint64_t first = 1;
    std::uint64_t bytes = 0;        // Of all that wait.
    std::size_t script_weight = 0;  // Likewise.

    std::uint64_t add(Waiter waiter) {
        bytes += waiter.bytes;
        script_weight += waiter.script_weight;
        waiter.waits = true;
        waiters.push_back(std::move(waiter));
        return first + waiters.size() - 1;
    }
    /// Nobody if it no longer waits.
    const Waiter* find(std::uint64_t ticket) const {
        bool known = ticket >= first && ticket - first < waiters.size();
        return known && waiters[ticket - first].waits ? &waiters[ticket - first] : nullptr;
    }
    std::optional<Waiter> take(std::uint64_t ticket) {
        if (!find(ticket)) return std::nullopt;
        Waiter& waiter = waiters[ticket - first];
        waiter.waits = false;
        bytes -= waiter.bytes;
        script_weight -= waiter.script_weight;
        Waiter taken = std::move(waiter);
        while (!waiters.empty() && !waiters.front().waits) {
            waiters.pop_front();
            ++first;
        }
        return taken;
    }
    /// Requests wait with their clients rather than be refused by the library's limits.
    bool has_enough(const little_raft::Options<Machine>& raft) const {
        return waiters.size() >= raft.uncommitted_entries_max / 2 ||
               bytes >= raft.uncommitted_bytes_max / 2;
    }
};

}  // namespace kv

#endif  // KV_WAITERS_HPP
