// The node's engine. Compile it once, and define LITTLE_RAFT_NODE_COMPILED for your own files.
#ifndef LITTLE_RAFT_NODE_COMPILED
#define LITTLE_RAFT_NODE_COMPILED
#endif
#include "../little_raft/node/util/requirements.hpp"
// The other includes must follow that check.
#include <asio/version.hpp>

#include "../little_raft/node/engine/host/engine_impl.hpp"

namespace little_raft::node::detail {

/// See little_raft_node_asio.hpp.
bool has_same_asio(CompiledForAsioVersion<ASIO_VERSION>);
bool has_same_asio(CompiledForAsioVersion<ASIO_VERSION>) { return true; }

}  // namespace little_raft::node::detail
