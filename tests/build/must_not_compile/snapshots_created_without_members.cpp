// expect: where the members can change, .* create_snapshot\(Index, Term, const Membership&\)
// There is no cluster to ask, so set_snapshot shows that the members can change.
#include "minimal.hpp"

using namespace little_raft;

struct Machine : minimal::Machine {
    using SnapshotData = std::string;
#ifdef FIXED
    std::string create_snapshot(Index, Term, const Membership&);
#else
    std::string create_snapshot(Index, Term);
#endif
    void set_snapshot(const Snapshot<std::string, Membership>&);
};

static_assert(InMemoryRaftProfile<Machine>);
