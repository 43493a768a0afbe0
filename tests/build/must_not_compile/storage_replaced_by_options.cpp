// expect: pass a Storage after the machine, or little_raft::no_storage
// In each form, the options lead to the same constructor, and so to a single error.
#include "minimal.hpp"

using namespace little_raft;
using minimal::Machine;

#ifdef FIXED
#define STORAGE no_storage,
#else
#define STORAGE
#endif

void use(Machine& machine, minimal::Network<Machine>& network, Options<Machine> options) {
    Replica named{{1}, {}, network, machine, STORAGE options};
    Replica constant{{1}, {}, network, machine, STORAGE std::as_const(options)};
    Replica listed{{1}, {}, network, machine, STORAGE{.snapshot_delta = 5}};
}
