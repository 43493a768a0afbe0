// expect: a fields\(\) for only one direction
// The decoder must not derive a format that differs from the one that is written.
#include "examples/addons/little_raft_encoding.hpp"

struct Move {
    int x = 0, y = 0;
};

void fields(little_raft::Writer& bytes, Move& move) { bytes(move.y, move.x); }
#ifdef FIXED
void fields(little_raft::Reader& bytes, Move& move) { bytes(move.y, move.x); }
#endif

bool use(std::string_view bytes) { return little_raft::decode<Move>(bytes).has_value(); }
