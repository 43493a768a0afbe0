// expect: list a base class there as static_cast<Base&>\(value\)
// Reflection cannot open a struct that adds members to those of its base.
#include "examples/addons/little_raft_encoding.hpp"

struct Base {
    int id = 0;
};
struct Order : Base {
    int amount = 0;
};

#ifdef FIXED
void fields(auto& bytes, Order& order) { bytes(static_cast<Base&>(order), order.amount); }
#endif

std::string use(const Order& order) { return little_raft::encode(order); }
