// expect: fields\(\) must list all members .* bytes.omit
// A struct has gained a member, and its fields() has not.
#include "examples/addons/little_raft_encoding.hpp"

struct Payment {
    int amount = 0, fee = 0;
};

void fields(auto& bytes, Payment& payment) {
#ifdef FIXED
    bytes(payment.amount, bytes.omit(payment.fee));
#else
    bytes(payment.amount);
#endif
}

std::string use(const Payment& payment) { return little_raft::encode(payment); }
