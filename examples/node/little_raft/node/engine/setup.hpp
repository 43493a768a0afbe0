// From NodeOptions to the options of each part.
#ifndef LITTLE_RAFT_NODE_SETUP_HPP
#define LITTLE_RAFT_NODE_SETUP_HPP

#include "../api/options.hpp"
#include "../transport/transport.hpp"
#include "machine.hpp"

namespace little_raft::node {

namespace detail {

inline std::uint64_t cluster_version_max(const NodeOptions& o) {
    return std::min(o.cluster_version_max, latest_cluster_version);
}

}  // namespace detail

template <class Disk = detail::PosixDisk>
StorageOptions storage_options(const NodeOptions& o) {
    bool may_be_new = o.join || !o.members.empty();
    bool restores = !o.restore.empty();
    // Safety: an empty directory may be a disk that is not mounted.
    require(may_be_new || restores || has_data<Disk>(o.directory),
            "there is nothing in '" + o.directory +
                "': if no disk is missing there, this is the first start, and either --members or "
                "--join is needed");
    return {.directory = o.directory,
            .id = o.id,
            .cluster = o.cluster,
            .start = {o.address, may_be_new ? std::optional(o.members) : std::nullopt},
            .on_event = o.on_event,
            .segment_bytes = Disk::tuning().segment_bytes,
            .restores = restores,
            .cluster_version_max = detail::cluster_version_max(o)};
}

inline std::string interface_for(const std::string& host) {
    std::error_code is_name;
    asio::ip::make_address(host, is_name);
    if (!is_name) return host;
    return host == "localhost" ? "127.0.0.1" : "0.0.0.0";
}

inline TransportOptions<> transport_options(const NodeOptions& o, const Start& start) {
    require(!start.address.empty(),
            "this replica has not started yet: either --members or --join is needed");
    Address address = to_address(start.address);
    std::string bind = o.bind.empty() ? interface_for(address.host) : o.bind;
    std::error_code wrong;
    bool is_local = asio::ip::make_address(bind, wrong).is_loopback();
    require(!wrong, "--bind takes an IP address, not '" + bind + "'");
    require(is_local || !o.secret.empty() || !o.tls_ca.empty(),
            "beyond loopback, replicas must know each other by --secret-file or by certificates");
    TransportOptions<> options{o.id,     address,           bind,     o.cluster, o.secret,
                               o.tls_ca, o.tls_certificate, o.tls_key};
    options.on_event = o.on_event;
    options.cluster_version_max = detail::cluster_version_max(o);
    return options;
}

template <class Env = detail::SystemEnvironment>
Options<detail::BasicMachine<Env>> raft_options(const NodeOptions& o) {
    Options<detail::BasicMachine<Env>> raft;
    raft.heartbeat_timeout = o.heartbeat;
    raft.election_timeout_range = {o.election_timeout, 2 * o.election_timeout};
    raft.seed = Env::random_number();
    raft.incarnation = Env::random_number() | 1;
    raft.lease_reads = o.lease_drift.value_or(Duration::max());
    raft.snapshot_delta = o.snapshot_every;
    raft.snapshot_trailing = o.snapshot_every / 10;
    return raft;
}

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_SETUP_HPP
