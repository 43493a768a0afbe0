// errors: 9
// expect: little_raft: a struct with a base class cannot be stored
// expect: little_raft: a C array cannot be stored
// expect: little_raft: a bit-field cannot be stored
// expect: little_raft: this standard type cannot be stored. Use a std::deque
// expect: little_raft: a member of this struct has no default value
// expect: little_raft: this type is not a plain struct
// expect: little_raft: only the order of this container's first index would be saved
#include <bitset>
#include <boost/multi_index/identity.hpp>
#include <boost/multi_index/ordered_index.hpp>
#include <boost/multi_index/sequenced_index.hpp>
#include <boost/multi_index_container.hpp>
#include <queue>

#include "examples/node/little_raft/node/codec/codec.hpp"

struct Base {
    int id = 0;
};
using ById = boost::multi_index::ordered_unique<boost::multi_index::identity<int>>;
using ByArrival = boost::multi_index::sequenced<>;

#ifdef FIXED
struct Derived {
    Base base;
    int more = 0;
};
struct Name {
    std::array<char, 100> letters;
};
struct Pair {
    std::array<int, 2> both;
};
struct Flags {
    bool is_open = false;
};
using Queue = std::deque<int>;
using Bits = std::array<bool, 8>;
struct Id {
    int value = 0;
};
using Indexes = boost::multi_index::indexed_by<ByArrival, ById>;
#else
struct Derived : Base {
    int more = 0;
};
struct Name {
    char letters[100];
};
struct Pair {
    int both[2];
};
struct Flags {
    unsigned is_open : 1 = 0;
};
using Queue = std::queue<int>;
using Bits = std::bitset<8>;
struct Id {
    explicit Id(int number) : value(number) {}
    int value;
};
using Indexes = boost::multi_index::indexed_by<ById, ByArrival>;
#endif

struct Row {
    int first = 0;
    Id id;
};
using Jobs = boost::multi_index_container<int, Indexes>;
template <>
inline constexpr bool little_raft::node_holds_only_elements<Jobs> = true;

using little_raft::node::detail::codec::put, little_raft::node::detail::codec::take;
void write(little_raft::node::detail::Writer& out, Name& name, Pair& pair, Queue& queue, Id& id) {
    put(out, name, 0);
    put(out, pair, 0);
    put(out, queue, 0);
    put(out, id, 0);
}
void read(little_raft::node::detail::Reader& in, Derived& derived, Flags& flags, Bits& bits,
          Row& row, Jobs& jobs) {
    take(in, derived, 0);
    take(in, flags, 0);
    take(in, bits, 0);
    take(in, row, 0);
    take(in, jobs, 0);
}
