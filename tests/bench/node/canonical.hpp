// One replica of canonical raft 0.15 with its libuv backend, without its load and its `apply`. The
// program's last argument is the number of entries between snapshots, and of those kept behind one.
#pragma once

extern "C" {
#include <raft.h>
#include <raft/uv.h>
}

#include <csignal>
#include <cstring>

#include "load.hpp"

namespace bench::canonical {

/// The library's callbacks are plain functions, and a process has one replica.
struct Replica {
    raft_uv_transport transport{};
    raft_io io{};
    raft_fsm machine{};
    raft server{};
    std::uint64_t sum = 0;  // The replicated state.
};
inline Replica replica;

inline void check(int status, const std::string& what) {
    if (status != 0)
        throw std::runtime_error(what + ": " + raft_strerror(status) + "; " +
                                 replica.server.errmsg);
}

inline raft_buffer copy_of(const void* bytes, std::size_t size) {
    return {std::memcpy(raft_malloc(size), bytes, size), size};
}

inline int snapshot(raft_fsm*, raft_buffer** buffers, unsigned* count) {
    *buffers = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
    **buffers = copy_of(&replica.sum, sizeof(replica.sum));
    *count = 1;
    return 0;
}

inline int restore(raft_fsm*, raft_buffer* buffer) {
    std::memcpy(&replica.sum, buffer->base, sizeof(replica.sum));
    raft_free(buffer->base);
    return 0;
}

/// The library leaves Nagle's algorithm on. It sends only on connections that it has dialed.
inline void set_no_delay(raft_uv_transport& transport) {
    static const auto connect = transport.connect;
    static raft_uv_connect_cb connected = nullptr;
    transport.connect = [](raft_uv_transport* self, raft_uv_connect* attempt, raft_id id,
                           const char* address, raft_uv_connect_cb callback) {
        connected = callback;
        return connect(self, attempt, id, address,
                       [](raft_uv_connect* ended, uv_stream_t* stream, int status) {
                           if (status == 0) uv_tcp_nodelay(reinterpret_cast<uv_tcp_t*>(stream), 1);
                           connected(ended, stream, status);
                       });
    };
}

inline void bootstrap(const std::string& host) {
    raft_configuration members;
    raft_configuration_init(&members);
    for (unsigned id = 1; id <= replica_count; ++id)
        check(raft_configuration_add(&members, id, address_of(host, id).c_str(), RAFT_VOTER),
              "raft_configuration_add");
    check(raft_bootstrap(&replica.server, &members), "raft_bootstrap");
    raft_configuration_close(&members);
}

inline void start(uv_loop_t* loop, const Arguments& arguments, decltype(raft_fsm::apply) apply) {
    std::signal(SIGPIPE, SIG_IGN);
    const std::string address = address_of(arguments.host, arguments.id);
    const std::string bind = address_of(arguments.bind, arguments.id);
    check(raft_uv_tcp_init(&replica.transport, loop), "raft_uv_tcp_init");
    check(raft_uv_tcp_set_bind_address(&replica.transport, bind.c_str()), "bind");
    set_no_delay(replica.transport);
    check(raft_uv_init(&replica.io, loop, arguments.directory.c_str(), &replica.transport),
          "raft_uv_init");
    raft_uv_set_connect_retry_delay(&replica.io, 50);
    replica.machine = {1, nullptr, apply, snapshot, restore, nullptr, nullptr};
    check(raft_init(&replica.server, &replica.io, &replica.machine, arguments.id, address.c_str()),
          "raft_init");
    const auto entries = static_cast<unsigned>(std::stoul(arguments.more));
    raft_set_snapshot_threshold(&replica.server, entries);
    raft_set_snapshot_trailing(&replica.server, entries);
    bootstrap(arguments.host);
    check(raft_start(&replica.server), "raft_start");
}

}  // namespace bench::canonical
