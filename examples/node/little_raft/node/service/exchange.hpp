// A request from its first byte to the end of its response, and the memory that it may take.
#ifndef LITTLE_RAFT_NODE_SERVICE_EXCHANGE_HPP
#define LITTLE_RAFT_NODE_SERVICE_EXCHANGE_HPP

#include <atomic>

#include "request_reader.hpp"
#include "router.hpp"

namespace little_raft::node::detail::web {

/// Bounds the sum of the requests and responses in memory. Small messages are exempt, so they are
/// served while large messages are refused. The number of connections bounds them.
class MemoryShare {
 public:
    using Total = std::atomic<std::size_t>;
    static constexpr std::size_t total_max = 64 << 20, exempt_bytes = 4 << 10;

    /// The total outlives this.
    explicit MemoryShare(Total& total) : total_(total) {}
    MemoryShare(const MemoryShare&) = delete;
    ~MemoryShare() { total_ -= bytes_; }

    /// The last share may exceed the total, so that a response of any size can be sent.
    bool grow_to(std::size_t bytes, std::size_t limit = total_max) {
        if (bytes <= std::max(bytes_, exempt_bytes)) return true;
        if (total_ - bytes_ >= limit) return false;
        total_ += bytes - bytes_;
        bytes_ = bytes;
        return true;
    }

 private:
    Total& total_;
    std::size_t bytes_ = 0;
};

/// A thread of the node may hold the last reference.
struct Exchange {
    explicit Exchange(MemoryShare::Total& total) : memory(total) {}

    const Time began = Clock::now();
    MemoryShare memory;
    Request request;
    const Endpoint* endpoint = nullptr;  ///< Once the header is admitted, like the next.
    std::optional<Target> target;
    /// In the server's thread. It does nothing if the connection is closed.
    std::function<void(Response)> respond;
    std::atomic<bool> is_abandoned = false;  ///< The connection is closed.
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_EXCHANGE_HPP
