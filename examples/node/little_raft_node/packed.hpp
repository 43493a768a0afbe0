#include "../little_raft/node/codec/msgpack_io.hpp"  // IWYU pragma: export
