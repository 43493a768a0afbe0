// How the server is set up.
#ifndef KV_OPTIONS_HPP
#define KV_OPTIONS_HPP

#include "../machine/machine.hpp"
#include "little_raft/node/transport/client_tls.hpp"

namespace kv {

using little_raft::node::detail::ClientTlsOptions;

struct ServerOptions {
    std::string bind = "127.0.0.1", directory;
    std::uint16_t port = 0;  ///< To listen on. 0: that of the address.
    std::string metrics_bind = "127.0.0.1";
    std::uint16_t metrics_port = 0;          ///< 0: there are none.
    std::vector<std::string> allowed_hosts;  ///< See node::detail::OwnHosts.
    std::string password;                    ///< Empty: none is asked for.
    ClientTlsOptions tls{{}, {}, {}, "--client-tls"};
    std::size_t clients_max = 10'000;
    std::size_t request_bytes_max = 16 * 1024 * 1024;
    std::size_t pipeline_max = 100'000;                  ///< Unanswered requests of one client.
    std::size_t output_bytes_max = 256 * 1024 * 1024;    ///< Replies that one client has not read.
    std::size_t buffers_bytes_max = 1024 * 1024 * 1024;  ///< Of all clients together.
    std::uint64_t memory_max = 0;                        ///< Of keys and values; 0: no limit.
    std::chrono::milliseconds write_timeout{5000};       ///< Then a write's outcome is unknown.
    std::chrono::milliseconds change_timeout{60'000};  ///< ... and one of the members is given up.
    little_raft::Options<Machine> raft;
    bool forwards_writes = false;        ///< Otherwise a follower answers them with MOVED.
    std::vector<std::string> auto_join;  ///< Where this replica asks to be added.
    std::uint64_t priority = 0;          ///< See node::detail::LeaderPlacement.
};

}  // namespace kv

#endif  // KV_OPTIONS_HPP
