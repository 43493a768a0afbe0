// What <windows.h> defines does no harm. The standard headers that little_raft.hpp includes come
// before, by way of a list that `run` writes, because libstdc++ itself does not survive these
// macros.
#include "standard_headers.hpp"

#define min(a, b) (((a) < (b)) ? (a) : (b))
#define max(a, b) (((a) > (b)) ? (a) : (b))
#define small char
#define near
#define far
#define interface struct
#define IN
#define OUT
#define ERROR 0

// <X11/Xlib.h> defines these.
#define Status int
#define Bool int
#define True 1
#define False 0
#define None 0L
#define Success 0
#define Always 2

// A user's globals may have the names of the header's internal functions.
extern int to_wire, to_read_id, find_peer, is_possible, has_lost_disk, mark_as_lost, clock_stands,
    fault_in, assert_invariants;

#include "minimal.hpp"

static_assert(std::is_same_v<Status, int>, "the header restores the macro");

int poll_other();

int poll_other() {
    minimal::Machine machine;
    minimal::Network<minimal::Machine> network;
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
    little_raft::Notifier notifier;
    notifier.notify();
    replica.start(notifier);
    return replica.status().fault ? 1 : 0;
}
