// The hashes by which the exhaustive search recognizes a state of a whole cluster. fingerprint.hpp
// explains which fields of a replica they must cover.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "../model/inspect.hpp"
#include "../model/members.hpp"
#include "../model/schedule.hpp"
#include "../model/subject.hpp"
#include "../simulator/fingerprint.hpp"
#include "../simulator/simulator.hpp"
#include "../util/random.hpp"

namespace little_raft::testing::detail {

template <class S>
class StatePrints {
 public:
    using Cluster = Simulator<S>;

    /// A state as it is compared with others.
    struct Print {
        std::uint64_t local = 0;  // Of the replicas, and of what is remembered of the past.
        std::uint64_t all = 0;    // Of the messages too.
        std::vector<std::uint64_t> messages = {};
    };

    /// Equal for clusters that differ only in what their replicas are called: the least over all
    /// ways to call them. Those that are told apart by what they hold need no trying, and where
    /// members change all are, since a membership names them.
    static Print print_of(const Cluster& cluster) {
        std::size_t count = cluster.replicas();
        std::array<std::pair<std::uint64_t, std::size_t>, Configuration::replicas_max> local;
        for (std::size_t i = 0; i < count; ++i) local[i] = {local_hash(cluster, i), i};
        auto end = local.begin() + static_cast<std::ptrdiff_t>(count);
        // With std::sort, GCC 16 warns at -O3 about its branch for more than 16 elements.
        std::partial_sort(local.begin(), end, end);
        std::optional<Print> least;
        do {
            bool sorted = std::is_sorted(
                local.begin(), end, [](const auto& a, const auto& b) { return a.first < b.first; });
            if (!sorted) continue;
            Print print = print_of(cluster, local);
            if (!least || std::tie(print.local, print.all) < std::tie(least->local, least->all))
                least = std::move(print);
        } while (std::next_permutation(local.begin(), end));
        return *least;
    }

    /// Of each replica, all that decides what it makes of a message, and what it has in flight.
    static std::vector<std::uint64_t> receivers_of(const Cluster& cluster) {
        std::vector<std::uint64_t> hashes(cluster.replicas());
        for (const auto& flying : cluster.shared_state().network.flying())
            hashes[flying.from] +=
                Fingerprint::hash(flying.from, flying.to, flying.message->term, flying.hash);
        for (std::size_t i = 0; i < hashes.size(); ++i) {
            const Node& node = cluster.shared_state().nodes[i];
            hashes[i] = mix(mix(hashes[i], i), local_hash(cluster, i));
            if (node.replica) hashes[i] = mix(hashes[i], Fingerprint::hash(*node.replica));
        }
        return hashes;
    }

 private:
    using Traits = SubjectTraits<S>;
    using Node = SimulatedNode<S>;

    template <class Local>
    static Print print_of(const Cluster& cluster, const Local& local) {
        std::array<std::uint8_t, Configuration::replicas_max> rank{};
        std::vector<std::size_t> order(cluster.replicas());
        for (std::size_t k = 0; k < order.size(); ++k) {
            order[k] = local[k].second;
            rank[order[k]] = static_cast<std::uint8_t>(k);
        }
        auto rank_of = [&](ReplicaId id) -> std::uint64_t { return rank[replica_of(id)]; };
        Print print;
        print.local = cluster.ghost().fingerprint(order, rank_of);
        print.local = mix(print.local, cluster.ghost().coverage()[Event::crash]);
        print.local = mix(print.local, cluster.shared_state().clients.changes());
        for (std::size_t k = 0; k < order.size(); ++k) {
            const Node& node = cluster.shared_state().nodes[order[k]];
            print.local = mix(print.local, local[k].first);
            if (node.replica)
                print.local = mix(print.local, relations_of(*node.replica, order, rank_of));
        }
        std::uint64_t messages = 0;  // In any order.
        for (std::size_t k = 0; k < cluster.messages_in_flight(); ++k) {
            const auto& flying = cluster.shared_state().network.flying()[k];
            print.messages.push_back(Fingerprint::hash(rank[flying.from], rank[flying.to],
                                                       flying.message->term, flying.hash));
            messages += print.messages.back();
        }
        print.all = mix(print.local, messages);
        return print;
    }

    /// Of one replica, what does not speak of others by name.
    static std::uint64_t local_hash(const Cluster& cluster, std::size_t i) {
        const Node& node = cluster.shared_state().nodes[i];
        const DiskImage& disk = cluster.ghost().disk(i);
        std::uint64_t h = mix(disk.term.value, disk.log.last_index().value);
        if constexpr (Traits::members_change) {
            h = mix(h, i);
            h = mix(h, node.cluster.wanted ? number_of(*node.cluster.wanted) : 0);
        }
        h = mix(h, disk.log.marks.empty() ? disk.log.base_hash : disk.log.marks.back().hash);
        h = mix(h, disk.voted_for ? (*disk.voted_for == id_of(i) ? 2 : 1) : 0);
        h = mix(h, node.machine.fingerprint());
        h = mix(h, node.machine.saved ? node.machine.saved->last_included.index.value : 0);
        if (!node.replica) return h;
        const auto& replica = *node.replica;
        const Status& status = replica.status();
        h = mix(h, 8 + static_cast<std::uint64_t>(status.role));
        h = mix(h, status.term.value << 8 |
                       (status.leader ? (*status.leader == id_of(i) ? 2U : 1U) : 0U));
        h = mix(h, status.commit_index.value << 32 | status.snapshot.index.value);
        h = mix(h, Inspect::log(replica).base.index.value);
        for (const auto& own : Inspect::own(replica))
            h = mix(h, own.at.index.value << 16 | own.at.term.value);
        if constexpr (Traits::members_change) h = mix(h, Fingerprint::hash_of_members(replica));
        return h;
    }

    /// What it knows of others. A follower keeps account only of founders, a candidate also of
    /// votes.
    template <class Replica, class Order, class RankOf>
    static std::uint64_t relations_of(const Replica& replica, const Order& order, RankOf rank_of) {
        const Status& status = replica.status();
        std::uint64_t h = status.leader ? rank_of(*status.leader) : ~0ULL;
        if (const auto* incoming = Inspect::incoming(replica))
            h = mix(h, incoming->last_included.index.value);
        if (const auto* outgoing = Inspect::outgoing(replica))
            h = mix(h, outgoing->last_included.index.value);
        if (status.term == Term{})
            for (std::size_t i : order)
                h = mix(h, Inspect::knows_founder(replica, id_of(i)) ? 1 : 0);
        if (status.role == Role::follower) return h;
        for (std::size_t i : order) {
            auto found = std::find_if(status.progress.begin(), status.progress.end(),
                                      [i](const Progress& p) { return p.id == id_of(i); });
            h = mix(h, found == status.progress.end() ? 0 : 1);
            if (found == status.progress.end()) continue;
            const Progress& peer = *found;
            if (status.role != Role::leader) {
                h = mix(h, peer.vote_granted ? 1 : 0);
                continue;
            }
            // Only of a chunk it matters that it is overdue.
            bool overdue = peer.internal.overdue && peer.state == Progress::snapshot;
            h = mix(h, peer.match_index.value << 32 | peer.next_index.value);
            h = mix(h, peer.internal.sent_commit.value << 32 | peer.offset << 8 |
                           static_cast<std::uint64_t>(peer.state) << 4 |
                           (peer.internal.waiting ? 2U : 0U) | (overdue ? 1U : 0U));
            for (const auto& [last_index, bytes] : peer.internal.inflight)
                h = mix(h, last_index.value);
        }
        return h;
    }
};

}  // namespace little_raft::testing::detail
