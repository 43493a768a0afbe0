// expect: reports faults needs std::optional<std::string_view> get_raft_fault\(\)
// Status::fault is a view, which would outlive this string.
#include "minimal.hpp"

struct Machine : minimal::Machine {
#ifdef FIXED
    std::optional<std::string_view> get_raft_fault() const;
#else
    std::optional<std::string> get_raft_fault() const;
#endif
};

void use(Machine& machine, minimal::Network<Machine>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
    replica.poll({});
}
