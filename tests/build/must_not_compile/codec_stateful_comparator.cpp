// errors: 9
// expect: little_raft: this container's comparator or hash function has state
#include <boost/container/flat_map.hpp>
#include <functional>

#include "examples/node/little_raft/node/codec/codec.hpp"

struct OneBucket {
    std::size_t operator()(int /*key*/) const { return 0; }
};

#ifdef FIXED
using ByPrice = std::greater<>;
using SameRemainder = std::equal_to<>;
using Compare = decltype([](int a, int b) { return b < a; });
using Hash = OneBucket;
#else
struct ByPrice {
    bool operator()(int a, int b) const { return is_descending ? b < a : a < b; }
    bool is_descending = false;
};
struct SameRemainder {
    bool operator()(int a, int b) const { return a % divisor == b % divisor; }
    int divisor = 10;
};
using Compare = bool (*)(int, int);
using Hash = std::function<std::size_t(int)>;
#endif

using Prices = std::set<int, ByPrice>;
struct Derived : Prices {};
class Side : Prices {
 public:
    using Prices::begin, Prices::clear, Prices::end, Prices::insert, Prices::size;
    using Prices::value_type;
};

// The declaration says nothing about the comparator.
using Declared = std::set<short, ByPrice>;
template <>
inline constexpr bool little_raft::node_holds_only_elements<Declared> = true;

using little_raft::node::to_bytes;

std::string written[] = {to_bytes(std::vector<Prices>()),
                         to_bytes(std::map<int, int, Compare>()),
                         to_bytes(std::unordered_set<int, OneBucket, SameRemainder>()),
                         to_bytes(std::unordered_set<int, Hash>()),
                         to_bytes(boost::container::flat_map<int, int, ByPrice>()),
                         to_bytes(Derived()),
                         to_bytes(Side()),
                         to_bytes(Declared())};

auto loaded = little_raft::node::from_bytes<std::multiset<int, ByPrice>>("");
