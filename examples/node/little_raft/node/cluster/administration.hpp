// What a leader does for operators: changes of the members, and transfers of leadership.
#ifndef LITTLE_RAFT_NODE_ADMINISTRATION_HPP
#define LITTLE_RAFT_NODE_ADMINISTRATION_HPP

#include "leadership/leader_transfer.hpp"
#include "membership/membership_change.hpp"

namespace little_raft::node::detail {

template <class View, class Machine>
struct Administration {
    /// All that it refers to outlives this.
    Administration(View& view, Machine& machine, const Status& status,
                   std::chrono::milliseconds change_timeout, Duration election_timeout,
                   const Logger& log, AdditionChecks checks = {}, TransferHooks hooks = {})
        : members(status.id, view, machine, status, change_timeout, log, std::move(checks)),
          transfer(status.id, view, status, election_timeout, std::move(hooks)) {}

    bool is_idle() const { return members.is_idle() && transfer.is_idle(); }

    /// Called after each poll. Returns whether the replica needs another poll.
    bool advance(Time now) {
        const bool for_members = members.advance(now);
        const bool for_transfer = transfer.advance(now);
        return for_members || for_transfer;
    }

    MembershipChange<View, Machine> members;
    LeaderTransfer<View> transfer;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ADMINISTRATION_HPP
