#include "../little_raft/node/codec/reflection.hpp"  // IWYU pragma: export
