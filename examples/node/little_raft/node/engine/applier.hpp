// What stands below a Node's sessions: it gives the commands of a batch to the user's machine.
#ifndef LITTLE_RAFT_NODE_APPLIER_HPP
#define LITTLE_RAFT_NODE_APPLIER_HPP

#include <fmt/format.h>

#include <set>

#include "../api/command_id.hpp"
#include "../api/erased_machine.hpp"
#include "proposer.hpp"

namespace little_raft::node::detail {

/// What a Node replicates besides the user's state and the sessions.
struct ClusterState {
    std::string identity;
    std::set<ReplicaId> ids;  ///< Of all who are or were members.
};

/// Satisfies Sessionable. Its snapshot is the ClusterState alone.
struct Applier {
    using Transition = Batch;
    using SnapshotData = std::string;

    Service service;
    Commands& commands;
    ClusterState cluster = {};
    CommandId command = {};  ///< The one that is being applied.
    /// For recovery. Called before each command; false leaves the command out.
    std::function<bool(const CommandId&)> before_command = {};

    Answers apply_transition(const Batch& batch) {
        // The first identity counts. Two leaders may have proposed one each.
        if (batch.identity.size() == identity_size && cluster.identity.empty())
            cluster.identity = batch.identity;
        Answers answers;
        for (Reader in(batch.commands); in.remaining() > 0;)
            answers.push_back(apply_command(in.bytes()));
        return answers;
    }
    void register_answer(const SessionAnswer<Answers>& told) { commands.on_answer(told); }
    std::string encode_answer(const Answers& answers) const { return to_bytes(answers); }
    std::optional<Answers> decode_answer(std::string_view bytes) const {
        return from_bytes<Answers>(bytes);
    }

    std::string create_snapshot(Index, Term) { return to_bytes(cluster); }
    void set_snapshot(const Snapshot<std::string>& snapshot) {
        cluster = decoded<ClusterState>(snapshot.data, "the snapshot");
    }

    // Sessions requires these, but only a Replica would call them.
    std::vector<Proposal> get_pending_transitions() { return {}; }
    void register_transition_state(int, TransitionState) {}
    std::optional<Snapshot<std::string>> get_snapshot() { return std::nullopt; }

 private:
    Answer apply_command(std::string_view bytes) {
        ++command.offset;
        if (before_command && !before_command(command)) return {"the command was skipped", true};
        try {
            return service.apply(bytes);
        } catch (const std::exception& wrong) {
            throw std::runtime_error(
                fmt::format("command {0} failed (if it does on every replica, stop them all and "
                            "run one with --alone --skip {0}): {1}",
                            command.text(), wrong.what()));
        }
    }
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_APPLIER_HPP
