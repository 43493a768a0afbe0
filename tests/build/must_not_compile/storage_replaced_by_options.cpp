// expect: (use of deleted function|call to deleted constructor)
// errors: 3
// In each form, the options lead to the deleted constructor, whose line names no_storage.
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
