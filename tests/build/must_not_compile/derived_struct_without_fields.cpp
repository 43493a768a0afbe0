// expect: list a base class there as static_cast<Base&>\(value\)
// Reflection cannot open a struct that adds members to those of its base.
#include "examples/addons/little_raft_encoding.hpp"

struct Request {
    int id = 0;
};
struct Order : Request {
    int amount = 0;
    int socket = -1;
};

#ifdef FIXED
void fields(auto& bytes, Order& order) {
    bytes(static_cast<Request&>(order), order.amount, bytes.omit(order.socket));
}
#endif

std::string use(const Order& order) { return little_raft::encode(order); }
