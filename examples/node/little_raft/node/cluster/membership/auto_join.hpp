// With --auto-join, all replicas have the same command line. An empty replica takes a new id, and
// asks the cluster to add it in place of the member that had its address. Both sides run on the
// loop.
//
// The id is a random number, and is durable in the directory before anybody hears of it. So two
// replicas need not agree on the next one, and the entry that adds a replica is an ordinary change
// of the members.
//
// The request is a handshake for whoever listens, and the reply its refusal. It is repeated about
// once a second until the replica votes, and each time the leader takes the next step: it adds a
// learner, or makes that a voter. Each step needs a majority.
//
// The change that adds the learner also removes its predecessor. Between two changes, the other
// members could raise a version that the successor's program lacks. The exception is a leader
// whose snapshots need a higher cluster version; see Driver::maybe_prepare_addition.
//
// Safety: a follower names the leader, and passes nothing on. So a request is never older than a
// handshake, and cannot remove the successor of the replica that sent it.
#ifndef LITTLE_RAFT_NODE_AUTO_JOIN_HPP
#define LITTLE_RAFT_NODE_AUTO_JOIN_HPP

#include "../../storage/origin.hpp"
#include "../../transport/endpoint.hpp"
#include "membership_change.hpp"

namespace little_raft::node::detail {

inline constexpr std::string_view leader_hint = "the leader is at ";

/// Returns the id that the directory has stored, or else a random id of twelve digits.
template <class Disk>
ReplicaId stored_or_random_id(const std::string& directory) {
    constexpr std::uint64_t lowest = 100'000'000'000;
    if (const auto origin = Origin::read_from<Disk>(directory)) return origin->id;
    return {lowest + Disk::random_number() % (9 * lowest)};
}

/// The side of the replica that joins.
template <class Transport, class Address>
class JoinRequester {
 public:
    /// Without seeds it does nothing. They are valid addresses, and the transport outlives this.
    JoinRequester(ReplicaId id, const std::vector<std::string>& seeds, Transport& transport)
        : id_(id), seeds_(seeds.begin(), seeds.end()), transport_(transport) {
        seeds_.erase(transport_.address().text());
    }

    /// A successor finds its predecessor by --address, so the membership must have that address.
    /// Throws std::invalid_argument before the first start. A replica with a log may start,
    /// because its cluster may need it. Storage warns of the mismatch then.
    void check_own_address(bool has_log) const {
        const auto own = transport_.members().find(id_);
        if (!is_enabled_ || has_log || own == transport_.members().end()) return;
        if (own->second.overlaps(transport_.address())) return;
        throw std::invalid_argument(fmt::format(
            "--address is {}, but the membership lists this replica at {}: --auto-join needs the "
            "two to match. Change --address, or run --init again with that address",
            transport_.address().text(), own->second.text()));
    }

    /// Called in each turn of the loop.
    void advance() {
        if (seeds_.empty()) return;
        if (transport_.was_removed()) tell_of_removal();
        std::set<std::string> addresses;
        if (!has_joined()) {
            addresses = seeds_;
            for (const auto& [seed, leader] : hints_) addresses.insert(leader);
        }
        transport_.ask_to_join(addresses);
    }

    /// On the wire, a reply is the text of a refused handshake. Releases send no other field, so
    /// this function finds the leader's address and the notice of a removal in that text.
    void on_reply(const std::string& from, const std::string& reply) {
        if (const std::size_t at = reply.find(leader_hint); at != reply.npos) {
            const auto leader = Address::parse(reply.substr(at + leader_hint.size()));
            if (leader && seeds_.contains(from)) hints_[from] = leader->text();
        }
        if (reply.ends_with(refusal_of_removed(id_.value))) return tell_of_removal();
        if (logged_.insert(from + reply).second) log_.info("asked to join at {}: {}", from, reply);
    }

 private:
    /// While its promotion is in the joint configuration, the earlier voters still need a majority.
    bool has_joined() const {
        const Member* own = transport_.find_member(id_);
        if (!own || own->learner) return false;
        return !transport_.asks_to_join() || transport_.membership().outgoing.empty();
    }

    void tell_of_removal() {
        if (!std::exchange(has_told_of_removal_, true))
            log_.error(
                "this replica was removed from the cluster. To join again, stop it and empty its "
                "data directory");
    }

    ReplicaId id_;
    std::set<std::string> seeds_;
    /// This is set before the constructor removes this replica's own address from the seeds.
    bool is_enabled_ = !seeds_.empty();
    Transport& transport_;
    Logger log_ = transport_.logger();
    std::map<std::string, std::string> hints_;  // Where each seed has last seen the leader.
    std::set<std::string> logged_;
    bool has_told_of_removal_ = false;
};

/// The side of the cluster.
template <class Transport, class Machine>
class JoinResponder {
 public:
    /// All that it refers to outlives this.
    JoinResponder(Transport& transport, const Machine& machine, const Status& status,
                  MembershipChange<typename Transport::View, Machine>& changes,
                  Duration election_timeout_max)
        : transport_(transport),
          machine_(machine),
          status_(status),
          changes_(changes),
          silence_min_(handshake_timeout_for(election_timeout_max / 2) + election_timeout_max) {}

    /// Takes the next step for the replica `id`, and returns the reply. The reply has the outcome
    /// of a change only if the change ends at once.
    std::string on_request(ReplicaId id, const auto& address, Time now) {
        if (status_.leader != status_.id) return describe_leader();
        const Member* own = transport_.find_member(id);
        if (!own && machine_.was_member(id)) return refusal_of_removed(id.value);
        // A change that waits for a majority adds its learners first.
        if (!own || own->learner)
            for (const auto& [other, its] : transport_.members())
                if (other != id && has_address(other, address))
                    return replace(other, {.id = id, .address = address.text(), .learner = true},
                                   now);
        // Liveness: each new attempt to promote a silent learner would block other additions until
        // its timeout.
        if (own && own->learner && is_silent(id, now))
            return "the leader gets no response from " + own->address +
                   "; is that address correct?";
        const auto reply = std::make_shared<std::string>("this replica is being added");
        changes_.add(id, address, /*learner=*/false, now,
                     [reply](const Outcome& outcome) { *reply = outcome.why + outcome.obstacle; });
        return *reply;
    }

 private:
    /// The membership may know a replica by another name than its --address.
    bool has_address(ReplicaId member, const auto& address) const {
        return transport_.members().at(member).overlaps(address) ||
               transport_.announced_address(member) == address;
    }

    std::string describe_leader() const {
        const auto leader = transport_.members().find(status_.leader.value_or(ReplicaId{}));
        if (transport_.members().empty())
            return "that replica is also waiting to be added. The first members of a cluster must "
                   "be created with --init, --restore or an import";
        if (leader == transport_.members().end())
            return "no leader is known; the cluster needs a majority of its voters";
        return std::string(leader_hint) + leader->second.text();
    }

    /// Removes the member that has the successor's address, once that member is silent.
    std::string replace(ReplicaId old, const Member& successor, Time now) {
        if (!is_silent(old, now))
            return fmt::format(
                "replica {} has this address, and will not be replaced while it still responds",
                old.value);
        const auto reply = std::make_shared<std::string>(
            fmt::format("replica {}, which had this address, is being removed", old.value));
        const auto ended = [=, log = transport_.logger()](const Outcome& outcome) {
            *reply = outcome.why + outcome.obstacle;
            if (outcome.kind == Outcome::done)
                log.warn(
                    "replica {} was removed, because it was not responding and replica {} now has "
                    "its address",
                    old.value, successor.id.value);
        };
        const bool adds = !transport_.find_member(successor.id) &&
                          transport_.membership().members.size() < members_max;
        changes_.remove(old, now, ended, adds ? std::optional(successor) : std::nullopt);
        return *reply;
    }

    /// A new leader has heard from nobody, so silence counts from the first request in this term.
    bool is_silent(ReplicaId id, Time now) {
        if (std::exchange(term_, status_.term) != status_.term) first_requests_.clear();
        const Time since = first_requests_.try_emplace(id, now).first->second;
        const Progress* peer = little_raft::detail::find_peer(status_.progress, id);
        return id != status_.id && peer && now - std::max(since, peer->responded) > silence_min_;
    }

    Transport& transport_;
    const Machine& machine_;
    const Status& status_;
    MembershipChange<typename Transport::View, Machine>& changes_;
    Duration silence_min_;
    Term term_;
    std::map<ReplicaId, Time> first_requests_;  // When is_silent() first asked about each member.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_AUTO_JOIN_HPP
