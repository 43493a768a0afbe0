// All that a Node replicates: the user's state, the sessions, and what is known of the cluster.
#ifndef LITTLE_RAFT_NODE_REPLICATED_STATE_HPP
#define LITTLE_RAFT_NODE_REPLICATED_STATE_HPP

#include <fmt/format.h>

#include <set>

#include "../api/command_id.hpp"
#include "../api/erased_machine.hpp"
#include "database.hpp"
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

    const Service& service() const { return service_; }
    /// In hex.
    const std::string& identity_text() const { return identity_text_; }
    /// Earlier programs cannot read them. They have no part in a cluster that a recovery begins.
    bool allows_huge_structs() const {
        return cluster.version >= version_of_huge_structs || is_recovered_;
    }
    bool is_inside_entry() const { return batch_.has_value(); }

    /// Of the entry that is applied next.
    void set_position(LogPosition position) { position_ = position; }
    /// The user's database has these commands already.
    void skip_up_to(DatabasePosition position) { in_database_ = std::move(position); }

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
        identity_text_ = to_hex(identity);
        is_recovered_ = true;
        sessions_.close_all();
    }

    /// All but the user's state. Precondition: no entry is applied in part.
    std::string save_own() const {
        std::string own = to_bytes(cluster);
        sessions_.save(own);
        return own;
    }

    void load_own(std::string_view own) {
        batch_.reset();
        if (!sessions_.load(own)) throw std::runtime_error("the snapshot is of another program");
        cluster = decoded<ClusterState>(own, "the snapshot");
        identity_text_ = to_hex(cluster.identity);
        require_known(cluster.version);
    }

 private:
    /// More than fit in a batch.
    static constexpr std::uint64_t numbers_per_entry = 1'000'000;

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
        if (!batch || batch->identity.size() != identity_size || !cluster.identity.empty()) return;
        cluster.identity = batch->identity;
        identity_text_ = to_hex(cluster.identity);
    }

    bool is_in_database(std::uint64_t number) const {
        if (in_database_.number == 0) return false;
        if (in_database_.cluster != identity_text_)
            throw std::runtime_error(
                "the database in the directory `state` belongs to another cluster");
        return number <= in_database_.number;
    }

    Answer apply_command(const CommandId& id, std::string_view bytes) {
        if (before_command && !before_command(id)) return {"the command was skipped", true};
        const std::uint64_t number = position_.index.value * numbers_per_entry + id.offset;
        if (is_in_database(number)) return {.bytes = {}, .is_gone = true};
        try {
            if (!service_.apply_in_context) return service_.apply(bytes);
            return service_.apply_in_context(bytes, {number, position_.term, identity_text_});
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
    std::string identity_text_;
    LogPosition position_;
    DatabasePosition in_database_;
    bool is_recovered_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_REPLICATED_STATE_HPP
