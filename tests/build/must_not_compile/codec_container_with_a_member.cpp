// errors: any
// expect: little_raft: this type adds members
#include "examples/node/little_raft/node/codec/codec.hpp"

struct Tickets : std::deque<int> {
#ifndef FIXED
    int last = 0;
#endif
};

std::string saved = little_raft::node::to_bytes(Tickets());
