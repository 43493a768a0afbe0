// The read-only HTTP port of a Node: a status page, metrics, and probes of liveness and readiness.
//
//     #include "little_raft_node_http.hpp"
//
//     auto options = little_raft::with_node_http(little_raft::node_options(argc, argv));
//     little_raft::Node<Stock> node(options);
//
// The program then takes --http [HOST:]PORT. The guide is examples/guide/node_monitoring.md.
// Besides what the node needs, this needs the headers of Boost.Beast.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_NODE_HTTP_HPP
#define LITTLE_RAFT_NODE_HTTP_HPP

#include "little_raft/node/util/requirements.hpp"
// The other includes must follow that check.
#include "little_raft/node/operations/http_responder.hpp"
#include "little_raft/node/operations/metrics_check.hpp"
#include "little_raft_node.hpp"

namespace little_raft {

/// Returns options with which a Node serves HTTP at `http` unless that is empty.
inline NodeOptions with_node_http(NodeOptions options) {
    options.on_http = node::detail::HttpResponder(node::detail::node_metrics_prefix);
    return options;
}

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_HTTP_HPP
