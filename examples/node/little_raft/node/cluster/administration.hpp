// What a leader does for operators: changes of the members, and transfers of leadership.
#ifndef LITTLE_RAFT_NODE_ADMINISTRATION_HPP
#define LITTLE_RAFT_NODE_ADMINISTRATION_HPP

#include "leader_transfer.hpp"
#include "membership_change.hpp"

namespace little_raft::node::detail {

template <class Transport, class Machine>
struct Administration {
    /// All that it refers to outlives this.
    Administration(Transport& transport, Machine& machine, const Status& status,
                   std::chrono::milliseconds change_timeout, Duration election_timeout)
        : members(status.id, transport, machine, status, change_timeout),
          transfer(status.id, transport, status, election_timeout) {}

    /// Called after each poll. True: the replica needs another one.
    bool advance(Time now) {
        const bool for_members = members.advance(now);
        const bool for_transfer = transfer.advance(now);
        return for_members || for_transfer;
    }

    MemberChanges<Transport, Machine> members;
    Handover<Transport> transfer;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ADMINISTRATION_HPP
