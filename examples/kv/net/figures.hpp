// What the server counts, for INFO and the metrics.
#ifndef KV_FIGURES_HPP
#define KV_FIGURES_HPP

#include <cstddef>
#include <cstdint>

namespace kv {

struct ServerFigures {
    std::size_t clients = 0;            ///< Connected now.
    std::uint64_t clients_seen = 0;     ///< Connected so far: the last one's number.
    std::uint64_t clients_refused = 0;  ///< ... because there were too many.
    std::uint64_t tls_failures = 0;     ///< Of clients.
    std::size_t buffered = 0;           ///< Bytes in all clients' buffers.
    std::size_t waiting_writes = 0, waiting_reads = 0;
    std::uint64_t writes_ended[4] = {};     ///< By Outcome.
    std::size_t waiting_forwarded = 0;      ///< Writes in the Forwarder.
    std::uint64_t writes_forwarded = 0;     ///< Sent to another replica.
    std::uint64_t writes_resent = 0;        ///< Their term had ended without them.
    std::uint64_t writes_of_followers = 0;  ///< Logged for another replica.
    std::uint64_t reads_done = 0, reads_abandoned = 0;
};

}  // namespace kv

#endif  // KV_FIGURES_HPP
