// expect: fields\(\) must take its value as YourType&
// Decoding would fill in a copy.
#include "examples/addons/little_raft_encoding.hpp"

template <class Number>
struct Move {
    Number x = 0, y = 0;
};

template <class Number>
#ifdef FIXED
void fields(auto& bytes, Move<Number>& move) {
#else
void fields(auto& bytes, Move<Number> move) {
#endif
    bytes(move.x, move.y);
}

bool use(std::string_view bytes) { return little_raft::decode<Move<int>>(bytes).has_value(); }
