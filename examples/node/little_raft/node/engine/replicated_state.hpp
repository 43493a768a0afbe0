// All that a Node replicates: the user's state, the sessions, and what is known of the cluster.
#ifndef LITTLE_RAFT_NODE_REPLICATED_STATE_HPP
#define LITTLE_RAFT_NODE_REPLICATED_STATE_HPP

#include <fmt/format.h>

#include <set>

#include "../api/command_id.hpp"
#include "../api/erased_machine.hpp"
#include "session_table.hpp"

namespace little_raft::node::detail {

struct ClusterState {
    std::string identity;
    std::set<ReplicaId> ids;  ///< Of all who are or were members.
    std::uint64_t version = first_cluster_version;
};

/// If a member throws, nobody knows the state any more.
class ReplicatedState {
 public:
    using OnReply = std::function<void(const SessionReply&)>;

    ReplicatedState(Service service, OnReply on_reply)
        : service_(std::move(service)), on_reply_(std::move(on_reply)) {}

    ClusterState cluster;
    /// For recovery. Called before each command; false leaves the command out.
    std::function<bool(const CommandId&)> before_command;

    /// Asks `should_pause()` between two commands. False: it has paused, and must be called with
    /// the same entry again.
    bool apply(const Proposal& entry, const auto& should_pause) {
        if (!batch_ && !begin(entry)) return true;
        const std::string_view commands = entry.commands();
        for (Reader in(commands.substr(batch_->bytes_applied)); in.remaining() > 0;) {
            const CommandId id{entry.client.value, entry.sequence, batch_->answers.size() + 1};
            batch_->answers.push_back(apply_command(id, in.bytes()));
            batch_->bytes_applied = commands.size() - in.remaining();
            if (in.remaining() > 0 && should_pause()) return false;
        }
        Answers answers = std::move(batch_->answers);
        batch_.reset();
        if (entry.client != ClientId{}) on_reply_(sessions_.record(entry, std::move(answers)));
        return true;
    }

    /// It becomes the state of another cluster, which has had this replica alone.
    void force_new_cluster(const std::string& identity, ReplicaId id) {
        cluster = {identity, {id}};
        sessions_.close_all();
    }

    /// The node's own part, and then the user's. Precondition: no entry is applied in part.
    SavedState save() const {
        std::string own = to_bytes(cluster);
        sessions_.save(own);
        return [own = to_bytes(own), users = service_.save()] { return own + users(); };
    }

    void load(std::string_view bytes) {
        batch_.reset();
        Reader in(bytes);
        std::string_view own = in.bytes();
        if (!sessions_.load(own)) throw std::runtime_error("the snapshot is of another program");
        cluster = decoded<ClusterState>(own, "the snapshot");
        require_known(cluster.version);
        service_.load(bytes.substr(bytes.size() - in.remaining()));
    }

 private:
    struct BatchUnderWay {
        std::size_t bytes_applied = 0;
        Answers answers = {};
    };

    static void require_known(std::uint64_t version) {
        if (version > latest_cluster_version)
            throw std::runtime_error(
                fmt::format("the data needs cluster version {}: start a later program", version));
    }

    /// Does all but the entry's commands. True: those are to be applied.
    bool begin(const Proposal& entry) {
        if (const auto* open = std::get_if<OpenSession>(&entry.command)) {
            on_reply_({sessions_.open(*open), entry.sequence, SessionOutcome::opened});
        } else if (std::holds_alternative<CloseSession>(entry.command)) {
            sessions_.close(entry.client);
            on_reply_({entry.client, entry.sequence, SessionOutcome::closed});
        } else if (const auto* raise = std::get_if<RaiseClusterVersion>(&entry.command)) {
            require_known(raise->to);
            cluster.version = std::max(cluster.version, raise->to);
        } else if (entry.client == ClientId{}) {
            take_identity(entry);
            batch_.emplace(BatchUnderWay{});
        } else if (const auto refusal = sessions_.refuse(entry)) {
            on_reply_(*refusal);
        } else {
            batch_.emplace(BatchUnderWay{});
        }
        return batch_.has_value();
    }

    /// The first one counts. Two leaders may have proposed one each.
    void take_identity(const Proposal& entry) {
        const auto* batch = std::get_if<Batch>(&entry.command);
        if (batch && batch->identity.size() == identity_size && cluster.identity.empty())
            cluster.identity = batch->identity;
    }

    Answer apply_command(const CommandId& id, std::string_view bytes) {
        if (before_command && !before_command(id)) return {"the command was skipped", true};
        try {
            return service_.apply(bytes);
        } catch (const std::exception& wrong) {
            throw std::runtime_error(
                fmt::format("command {0} failed (if it does on every replica, stop them all and "
                            "run one with --alone --skip {0}): {1}",
                            id.text(), wrong.what()));
        }
    }

    Service service_;
    OnReply on_reply_;
    SessionTable sessions_;
    std::optional<BatchUnderWay> batch_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_REPLICATED_STATE_HPP
