#include "../little_raft/node/codec/codec.hpp"  // IWYU pragma: export
