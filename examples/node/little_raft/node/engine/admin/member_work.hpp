// What the other members are working on while an operator waits for them.
#ifndef LITTLE_RAFT_NODE_MEMBER_WORK_HPP
#define LITTLE_RAFT_NODE_MEMBER_WORK_HPP

#include <map>

#include "../peer_messages.hpp"

namespace little_raft::node::detail {

/// Raft does not show that a member loads a snapshot or takes a digest, and such work can take many
/// minutes. So the replica at which an operator waits asks the members. They cannot report by
/// themselves, because a new replica knows no members yet.
///
/// Nothing is sent while no operator waits. This runs on the loop.
class MemberWork {
 public:
    MemberWork(std::function<WorkReport()> own_work, SendToPeer send)
        : own_work_(std::move(own_work)), send_(std::move(send)) {}

    void on_message(ReplicaId from, const PeerMessage& message, Time now) {
        if (std::holds_alternative<WorkQuestion>(message)) send_(from, own_work_());
        if (const auto* report = std::get_if<WorkReport>(&message)) {
            std::erase_if(heard_, [now](const auto& entry) { return now >= entry.second.expiry; });
            heard_[from] = {.report = *report, .expiry = now + report_lifetime};
        }
    }

    /// The result is empty unless the member has answered lately.
    WorkReport of(ReplicaId id, Time now) const {
        const auto found = heard_.find(id);
        if (found == heard_.end() || now >= found->second.expiry) return {};
        return found->second.report;
    }

 private:
    static constexpr std::chrono::seconds report_lifetime{5};

    struct Heard {
        WorkReport report;
        Time expiry;
    };

    std::function<WorkReport()> own_work_;
    SendToPeer send_;
    std::map<ReplicaId, Heard> heard_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_MEMBER_WORK_HPP
