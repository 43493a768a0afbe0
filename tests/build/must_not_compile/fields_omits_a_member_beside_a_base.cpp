// expect: fields\(\) must list all members .* bytes.omit
// The base has two members, so the call has as many arguments as the struct has parts.
#include "examples/addons/little_raft_encoding.hpp"

struct Base {
    int id, client;
};
struct Order : Base {
    int amount;
};

#ifdef FIXED
void fields(auto& bytes, Order& order) { bytes(order.id, order.client, order.amount); }
#else
void fields(auto& bytes, Order& order) { bytes(order.id, order.client); }
#endif

std::string use(const Order& order) { return little_raft::encode(order); }
