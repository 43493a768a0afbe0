// Tells a process from its children, which share its locks and sockets after a fork().
#ifndef LITTLE_RAFT_NODE_OWNING_PROCESS_HPP
#define LITTLE_RAFT_NODE_OWNING_PROCESS_HPP

#include <unistd.h>

namespace little_raft::node::detail {

/// Closing a descriptor frees nothing while a child has a copy. So the owner unlocks a file, and
/// shuts a socket down, before it closes it. Safety: a child must do neither.
class OwningProcess {
 public:
    bool is_this() const { return ::getpid() == id_; }

 private:
    pid_t id_ = ::getpid();
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OWNING_PROCESS_HPP
