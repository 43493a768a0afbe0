// The node's engine, for programs that define LITTLE_RAFT_NODE_COMPILED in all their files.
#include "../little_raft/node/engine/engine_impl.hpp"
