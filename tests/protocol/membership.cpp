// Membership [PhD 4]: any set of members changes into any other, while the cluster works.
//
// The parts are one program, so that the Replica is compiled once for all of them.
//
// Labels: slow long_with_sanitizers
#include "membership/one_replica.hpp"
#include "membership/staged.hpp"

// These take longer, so they come later.
#include "membership/groups.hpp"
#include "membership/storm.hpp"
