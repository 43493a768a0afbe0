// The Cluster of a Replica: the view of the cluster, the connections that follow that view, and
// what replicas announce on them.
#ifndef LITTLE_RAFT_NODE_TRANSPORT_HPP
#define LITTLE_RAFT_NODE_TRANSPORT_HPP

#include "cluster_view.hpp"
#include "member_list.hpp"  // IWYU pragma: export
#include "peer_connections.hpp"
#include "peer_info.hpp"

namespace little_raft::node {

namespace detail {

/// How a Transport reaches the Driver that owns it. No hook runs before the first poll, or before a
/// connection has been opened, which happens on the loop.
template <class Message, class Address>
struct TransportHooks {
    ViewHooks view = {};
    ConnectionHooks<Message, Address> connections = {};
    IntroductionHooks introductions = {};
};

}  // namespace detail

/// Satisfies Cluster and LeadershipTransfer, and Reconfigurable if Config is Membership. T is the
/// transition, D the data of a snapshot. Only the thread that runs `io` may use it.
template <class T, class D, class Config = Membership, class Address = node::Address,
          detail::Network Network = detail::AsioNetwork>
class Transport : public detail::ClusterView<Address>,
                  public detail::PeerConnections<T, D, Config, Address, Network>,
                  public detail::PeerInfo<Address, Network> {
    static constexpr bool members_change = std::is_same_v<Config, Membership>;

 public:
    using View = detail::ClusterView<Address>;
    using Connections = detail::PeerConnections<T, D, Config, Address, Network>;
    using PeerInfo = detail::PeerInfo<Address, Network>;
    using Hooks = detail::TransportHooks<typename Connections::Message, Address>;

    Transport(typename Network::Context& io, TransportOptions<Address> options)
        : Transport(io, std::move(options), io.get_executor()) {}
    /// All handlers go through the executor, which belongs to `io` and runs one at a time.
    Transport(typename Network::Context& io, TransportOptions<Address> options,
              typename Network::Executor executor, Hooks hooks = {})
        : View(options.id,
               {[this](ReplicaId id) { return this->is_welcomed_by(id); },
                [this] { return this->is_refused_as_removed(); }},
               std::move(hooks.view)),
          Connections(
              io, std::move(options), std::move(executor), this->roster_, this->leader_,
              {[this](ReplicaId to) { return this->introduction_to(to); },
               [this](ReplicaId from, const auto& said) { this->take_introduction(from, said); }},
              std::move(hooks.connections)),
          PeerInfo(this->endpoint(), this->listener(), this->roster_,
                   {[this] { this->tell_all(); }, [this] { this->close_misfits(); }},
                   std::move(hooks.introductions)) {}
    /// The connections may call the PeerInfo, which is destroyed before them.
    ~Transport() { this->stop(); }

    /// Says where the members are, if they never change. Otherwise the replica does that.
    void set_members(const std::vector<Member>& members) { enter({members}); }

    // ----- What the library calls ----------------------------------------------------------------

    std::optional<Membership> get_pending_membership() requires members_change {
        return this->on_change_possible();
    }
    void register_membership(const Membership& membership,
                             MembershipState state) requires members_change {
        if (state == MembershipState::queued) enter(membership);
        if (state == MembershipState::applied) settle(membership);
        this->on_membership(membership, state);
    }

 private:
    void enter(const Membership& membership) {
        this->roster_.enter(membership);
        this->dial_members();
        if (membership.outgoing.empty()) this->part_later();
    }

    void settle(const Membership& membership) {
        this->roster_.settle(membership);
        if (membership.outgoing.empty()) this->part_later();
    }
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_TRANSPORT_HPP
