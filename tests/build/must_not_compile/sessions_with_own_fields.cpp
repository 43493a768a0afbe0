// expect: remove your own fields\(\) for the types of little_raft_sessions.hpp
// The add-on's fields() would write a request, and the program's own would read it in another
// order.
#include "examples/addons/little_raft_encoding.hpp"
#include "examples/addons/little_raft_sessions.hpp"

struct Add {
    int amount = 0;
    int get_id() const { return amount; }
};
using Request = little_raft::Sessioned<Add>;

void fields(auto& bytes, Add& add) { bytes(add.amount); }
#ifndef FIXED
void fields(little_raft::Writer& bytes, const Request& request) {
    bytes(request.sequence, request.client, request.first_unanswered, request.command);
}
void fields(little_raft::Reader& bytes, Request& request) {
    bytes(request.sequence, request.client, request.first_unanswered, request.command);
}
#endif

std::string use(const Request& request) { return little_raft::encode(request); }
