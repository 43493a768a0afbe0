// What this replica and the connected replicas announce of themselves; see Introduction.
#ifndef LITTLE_RAFT_NODE_PEER_INFO_HPP
#define LITTLE_RAFT_NODE_PEER_INFO_HPP

#include "listener.hpp"

namespace little_raft::node::detail {

/// What a PeerInfo asks of its Driver, and tells it.
struct IntroductionHooks {
    /// What a replica has acknowledged to this process. Each introduction reminds it of that.
    std::function<std::optional<Acknowledgement>(ReplicaId)> acknowledged_by = [](ReplicaId) {
        return std::nullopt;
    };
    /// Called with each introduction that has `you_acknowledged`, before any later message.
    std::function<void(const Introduction&)> on_reminder = [](const Introduction&) {};
    /// Called with each introduction.
    std::function<void(ReplicaId, const std::optional<PlacementNotice>&)> on_placement_notice =
        [](ReplicaId, const auto&) {};
};

/// Raft's messages say nothing of versions, priorities or lost disks, so the cluster's policies
/// look them up here. Another replica's announcement lasts only as long as the connection that has
/// brought it. This class runs on the loop, and does no I/O.
template <class Address, class Network>
class PeerInfo {
    using Inbound = typename Listener<Address, Network>::Inbound;

 public:
    /// What the connections do when this replica's introduction has changed.
    struct Senders {
        std::function<void()> tell_all;
        std::function<void()> close_misfits;  ///< Disconnects other clusters and unfit programs.
    };

    /// Endpoint, listener and roster outlive this.
    PeerInfo(Endpoint<Address, Network>& endpoint, const Listener<Address, Network>& listener,
             const Roster<Address>& roster, Senders senders, IntroductionHooks hooks)
        : own_id_(endpoint.options.id),
          own_(endpoint.introduction),
          inbound_(listener),
          members_(roster),
          senders_(std::move(senders)),
          hooks_(std::move(hooks)) {}
    PeerInfo(const PeerInfo&) = delete;

    // ----- This replica --------------------------------------------------------------------------

    const Introduction& introduction() const { return own_; }
    /// Replaces the introduction, except for what the options and the next four functions set.
    void introduce(Introduction introduction) {
        introduction.process = own_.process;
        introduction.version_min = own_.version_min;
        introduction.version_max = own_.version_max;
        introduction.starts_tls = own_.starts_tls;
        introduction.lease = own_.lease;
        introduction.placement = own_.placement;
        introduction.program = own_.program;
        own_ = std::move(introduction);
        on_new_introduction();
    }
    /// Tells all other replicas how long the leases are that this replica grants.
    void announce_lease(std::chrono::milliseconds length) {
        own_.lease = length;
        senders_.tell_all();
    }
    /// Tells all other replicas, if it is news.
    void announce(const PlacementNotice& notice) {
        if (own_.placement == notice) return;
        own_.placement = notice;
        senders_.tell_all();
    }
    /// Also closes the connections of replicas whose programs no longer fit.
    void announce_program(const ProgramNotice& notice) {
        if (std::exchange(own_.program, notice) != notice) on_new_introduction();
    }
    /// Replicas whose programs do not understand this cluster version are refused from now on.
    void require_cluster_version(std::uint64_t version) {
        if (std::exchange(own_.version_min, version) != version) on_new_introduction();
    }

    // ----- Any replica ---------------------------------------------------------------------------

    /// Another replica that has dialled this one and is still connected.
    struct Peer {
        ReplicaId id;
        Address address;
        Introduction said;  ///< Its latest introduction.
    };
    std::vector<Peer> peers() const {
        std::vector<Peer> found;
        for (const auto& inbound : inbound_.connections())
            if (inbound->from) found.push_back({*inbound->from, inbound->address, inbound->said});
        return found;
    }
    bool is_dialled_by(ReplicaId id) const { return inbound_.find(id) != nullptr; }

    /// Returns null unless `id` is this replica or a connected replica.
    const Introduction* introduction_of(ReplicaId id) const {
        return id == own_id_ ? &own_ : introduction_of_peer(id);
    }
    /// Returns the replica's --priority, or 0 if it has announced no priority.
    std::uint64_t priority_of(ReplicaId id) const {
        const Introduction* found = introduction_of(id);
        return found && found->placement ? found->placement->priority : 0;
    }
    /// The highest cluster version that the replica has announced.
    std::uint64_t cluster_version_of(ReplicaId id) const {
        const Introduction* found = introduction_of(id);
        return found ? found->version_max : first_cluster_version;
    }
    /// This function and the next return false for this replica's own id.
    bool has_lost_disk(ReplicaId id) const {
        const Introduction* found = introduction_of_peer(id);
        return found && found->disk == Introduction::lost;
    }
    bool is_contradicted(ReplicaId id) const {
        const Introduction* found = introduction_of_peer(id);
        return found && found->is_contradicted;
    }

    // ----- What the connections call -------------------------------------------------------------

    /// Returns this replica's introduction, with the fields that depend on the receiver.
    Introduction introduction_to(ReplicaId id) const {
        Introduction introduction = own_;
        introduction.you_vote = members_.votes(id);
        if (const auto* theirs = introduction_of_peer(id)) introduction.answer = theirs->question;
        introduction.you_acknowledged = hooks_.acknowledged_by(id);
        return introduction;
    }

    /// Called when a replica connects, and with each later introduction.
    void take_introduction(ReplicaId from, const Introduction& said) {
        if (said.you_acknowledged) hooks_.on_reminder(said);
        hooks_.on_placement_notice(from, said.placement);
    }

 private:
    const Introduction* introduction_of_peer(ReplicaId id) const {
        const Inbound* inbound = inbound_.find(id);
        return inbound ? &inbound->said : nullptr;
    }

    void on_new_introduction() {
        senders_.tell_all();
        senders_.close_misfits();
    }

    ReplicaId own_id_;
    Introduction& own_;
    const Listener<Address, Network>& inbound_;
    const Roster<Address>& members_;
    Senders senders_;
    IntroductionHooks hooks_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PEER_INFO_HPP
