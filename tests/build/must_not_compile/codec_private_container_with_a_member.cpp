// errors: any
// expect: little_raft: this type adds members
#include "examples/node/little_raft/node/codec/codec.hpp"

class Index : std::map<int, int> {
 public:
    using map::begin, map::clear, map::end, map::insert, map::size, map::value_type;
#ifndef FIXED
    int version = 0;
#endif
};

std::string saved = little_raft::node::to_bytes(std::vector<Index>());
