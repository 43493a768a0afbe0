// Calls that are repeated until they succeed, in a cluster that has come to rest.
#ifndef LITTLE_RAFT_NODE_REQUIRED_CALLS_HPP
#define LITTLE_RAFT_NODE_REQUIRED_CALLS_HPP

#include "../world/simulated_cluster.hpp"

namespace little_raft::node::detail::simulation {

/// The base of the last steps of a run. It chooses the replica that gets most of their calls.
class RequiredCalls {
 protected:
    /// A connection may still be silent.
    static constexpr Duration timeout = 2s, attempts_time = 60s;

    RequiredCalls(SimulatedCluster& cluster, std::vector<Computer*> members)
        : cluster_(cluster), members_(std::move(members)) {}

    /// `attempt(on_end)` is repeated until it succeeds.
    void require_success(const char* law, const auto& attempt) {
        enum State { due, under_way, succeeded };
        const auto state = std::make_shared<State>(due);
        const Clients::OnEnd on_end = [state](bool is_well) { *state = is_well ? succeeded : due; };
        auto has_succeeded = [&] {
            if (*state == due) {
                *state = under_way;
                attempt(on_end);
            }
            return *state == succeeded;
        };
        world_.verdict.require(cluster_.run_until(has_succeeded, attempts_time), law, [this] {
            return fmt::format("this did not happen within a minute on replica {}",
                               chosen_.id.value);
        });
    }

    /// The replica that is asked may have to get the answer from another member.
    void retry_kept_keys(Computer& at) {
        std::set<KeyAndSequence> keys;
        for (const Computer* member : members_)
            keys.merge(world_.ledger.keys_kept_on(member->volume));
        for (const KeyAndSequence& key : keys)
            require_success(Ledger::first_answer_law, [&](const auto& on_end) {
                if (!at.run()) return on_end(false);
                clients_.submit(at, world_.draw_command(), timeout, on_end,
                                {.key = key.first,
                                 .sequence = key.second,
                                 .command_digest = world_.ledger.last_digest_of(key)});
            });
    }

    void verify(const char* law, std::vector<ReplicaId> NodeVerification::*list,
                std::size_t count) {
        require_success(law, [=, this](const auto& on_end) {
            clients_.verify(chosen_, timeout, [=](const NodeVerification* result) {
                on_end(result && (result->*list).size() >= count);
            });
        });
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    Clients& clients_ = cluster_.clients;
    std::vector<Computer*> members_;
    Computer& chosen_ = *members_[world_.random.index(members_.size())];
    /// It is another member than `chosen_`, unless there is only one.
    Computer& correct_ = *(members_.front() == &chosen_ ? members_.back() : members_.front());
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_REQUIRED_CALLS_HPP
