// Keeps the register up to date, so that a member's program is known while that member is down.
//
// A member whose record differs from its program tells the leader, until it has applied the right
// record. So the late record of an earlier process is corrected, too. Runs on the loop.
#ifndef LITTLE_RAFT_NODE_REGISTRAR_HPP
#define LITTLE_RAFT_NODE_REGISTRAR_HPP

#include "../calls/proposal_queue.hpp"
#include "../engine_context.hpp"

namespace little_raft::node::detail {

template <Environment Env>
class Registrar {
 public:
    /// Context and proposals outlive this.
    Registrar(const EngineContext<Env>& context, ProposalQueue& proposals, MemberProgram own)
        : context_(context), proposals_(proposals), own_(std::move(own)) {}

    void on(ReplicaId from, MemberProgram program) {
        if (leads()) unrecorded_[from] = std::move(program);
    }

    /// Reports this program. A leader proposes the missing records, and then returns true.
    bool advance(const ProgramVersions& versions, Time now) {
        own_.versions = versions;  // A stored hold can end while the process runs.
        if (!leads()) unrecorded_.clear();
        if (cluster_.version < minimum_cluster_version || !status_.leader) return false;
        if (context_.view.members().contains(status_.id) && !is_recorded(status_.id, own_))
            tell_leader(now);
        std::erase_if(unrecorded_, [this](const auto& record) {
            return is_recorded(record.first, record.second) ||
                   !context_.view.members().contains(record.first);
        });
        if (unrecorded_.empty()) return false;
        // ProposalQueue drops this proposal while its predecessor is in the log and not applied.
        proposals_.add({}, {.command = RecordPrograms{unrecorded_}});
        return true;
    }

 private:
    bool leads() const { return status_.leader == status_.id; }

    bool is_recorded(ReplicaId id, const MemberProgram& program) const {
        const auto record = cluster_.programs.find(id);
        return record != cluster_.programs.end() && record->second == program;
    }

    /// A note may be lost, so it is repeated in each new term and after each election timeout.
    void tell_leader(Time now) {
        if (leads()) return on(status_.id, own_);
        if (!context_.view.is_connected(*status_.leader)) return;
        if (std::exchange(told_in_, status_.term) == status_.term && now < repeat_at_) return;
        repeat_at_ = now + context_.options.election_timeout;
        context_.send(*status_.leader, own_);
    }

    const EngineContext<Env>& context_;
    ProposalQueue& proposals_;
    const Status& status_ = context_.status;
    const ClusterState& cluster_ = context_.keeper.state().cluster;
    MemberProgram own_;
    ProgramRegister unrecorded_;  // Only a leader collects these programs.
    Term told_in_;
    Time repeat_at_ = {};
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_REGISTRAR_HPP
