// The node's engine. Compile it once, and define LITTLE_RAFT_NODE_COMPILED for your own files.
#ifndef LITTLE_RAFT_NODE_COMPILED
#define LITTLE_RAFT_NODE_COMPILED
#endif
#include "../little_raft/node/util/requirements.hpp"
// The other includes must follow that check.
#include "../little_raft/node/engine/engine_impl.hpp"
