// errors: 4
// expect: little_raft: this container's comparator or hash function has state
#include <functional>

#include "examples/node/little_raft/node/codec/codec.hpp"

struct ByPrice {
    bool operator()(int a, int b) const { return is_descending ? b < a : a < b; }
    bool is_descending = false;
};
struct SameRemainder {
    bool operator()(int a, int b) const { return a % divisor == b % divisor; }
    int divisor = 10;
};
struct OneBucket {
    std::size_t operator()(int /*key*/) const { return 0; }
};

using Prices = std::set<int, ByPrice>;
using Ranks = std::map<int, int, bool (*)(int, int)>;
using Classes = std::unordered_set<int, OneBucket, SameRemainder>;
using Hashed = std::unordered_set<int, std::function<std::size_t(int)>>;

#ifdef FIXED
template <>
inline constexpr bool little_raft::node_holds_only_elements<Prices> = true;
template <>
inline constexpr bool little_raft::node_holds_only_elements<Ranks> = true;
template <>
inline constexpr bool little_raft::node_holds_only_elements<Classes> = true;
template <>
inline constexpr bool little_raft::node_holds_only_elements<Hashed> = true;
#endif

using little_raft::node::to_bytes;

std::string refused[] = {to_bytes(std::vector<Prices>()), to_bytes(Ranks()), to_bytes(Classes()),
                         to_bytes(Hashed())};

std::string accepted[] = {to_bytes(std::set<int, std::greater<>>()),
                          to_bytes(std::set<int, decltype([](int a, int b) { return b < a; })>()),
                          to_bytes(std::unordered_set<int, OneBucket>())};
