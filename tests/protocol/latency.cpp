// Nothing waits for a heartbeat or a timeout unless a message was lost. A timer hides each missing
// reaction, so here time stands still, and a replica is polled only when it has a reason.
#include <map>
#include <set>

#include "../testing/little_raft_testing/util/random.hpp"
#include "membership/setup.hpp"

namespace {

using VolatileNode = NodeOf<MemberMachine, lr::Volatile, MemberWire, Member>;
using DurableNode = NodeOf<MemberMachine, MemberDisk, MemberWire, Member>;

/// Polls, arrivals and the ends of syncs come in a random order. Each link keeps its order.
template <class N>
class StillCluster {
 public:
    explicit StillCluster(std::uint64_t seed) : random(seed) {
        options_.incarnation = 1;
        options_.snapshot_delta = 8;
        options_.snapshot_trailing = random.below(8);
        options_.snapshot_chunk_bytes = 64;
        if (random.one_in(2)) options_.append_bytes_max = 1;
        if (random.one_in(2)) options_.inflight_messages_max = 1 + random.below(2);
        if (random.one_in(2)) options_.lease_reads = 1ms;
        for (std::uint64_t count = 1 + random.below(4); count > 0; --count)
            voters.push_back(add_replica());
        for (auto& [id, node] : nodes_) {
            node.peers = members_of(voters);
            node.poll();
            // Only the first timer fires, and the others no longer count on an earlier leader.
            const auto& [shortest, longest] = options_.election_timeout_range;
            node.now += id == leader ? longest : shortest;
        }
        wake(leader);
    }

    std::uint64_t add_replica() {
        const std::uint64_t id = nodes_.size() + 1;
        N& node = nodes_.try_emplace(id, id, Ids{}, options_).first->second;
        if constexpr (has_disk) node.disk.delay = random.one_in(2) ? UINT64_MAX : 0;
        return id;
    }
    N& operator[](std::uint64_t id) { return nodes_.at(id); }
    /// For a request, of which the user tells the replica.
    N& wake(std::uint64_t id) {
        awake_.insert(id);
        return nodes_.at(id);
    }

    /// False: nothing is left to happen.
    bool run(std::uint64_t steps) {
        for (; steps > 0; --steps)
            if (!step()) return false;
        return true;
    }

    lr::testing::Random random;
    Ids voters;
    std::uint64_t leader = 1;

 private:
    static constexpr bool has_disk = std::is_same_v<N, DurableNode>;

    bool step() {
        const std::size_t choices = awake_.size() + syncing_.size() + links_.size();
        if (choices == 0 && !std::exchange(needs_heartbeat_, false)) return false;
        if (choices == 0) {
            for (auto& [id, node] : nodes_)
                if (node.status().role == Role::leader) wake(id).now += options_.heartbeat_timeout;
            return true;
        }
        auto choice = static_cast<std::ptrdiff_t>(random.index(choices));
        if (choice < std::ssize(awake_))
            poll(*std::next(awake_.begin(), choice));
        else if ((choice -= std::ssize(awake_)) < std::ssize(syncing_))
            end_sync(*std::next(syncing_.begin(), choice));
        else
            deliver(std::next(links_.begin(), choice - std::ssize(syncing_)));
        return true;
    }
    void poll(std::uint64_t id) {
        N& node = nodes_.at(id);
        const auto arrived = node.wire.inbox;
        if (node.poll() > node.now) {
            awake_.erase(id);
            check_nothing_is_put_off(node);
        }
        for (const auto& message : arrived)
            if (const auto* append = std::get_if<Append>(&message.body))
                needs_heartbeat_ |= has_ignored_news(node.boot().status(), *append);
        for (auto& message : node.sent()) links_[{id, message.to.value}].push_back(message);
        if constexpr (has_disk)
            if (node.disk.asked > 0) syncing_.insert(id);
    }
    /// A later message would hide these delays, too.
    void check_nothing_is_put_off(N& node) const {
        const lr::Status& status = node.boot().status();
        if constexpr (has_disk) {
            const auto& stored = node.disk.written;
            if (node.disk.asked == 0)
                REQUIRE(stored.last_included.index + stored.entries.size() >=
                        status.last_log_index);
        }
        if (status.role != Role::leader) return;
        for (const lr::Progress& peer : status.progress)
            if (peer.state == lr::Progress::replicate &&
                !peer.internal.window_full(options_.inflight_messages_max,
                                           options_.inflight_bytes_max))
                REQUIRE(peer.next_index > status.last_log_index);
    }
    /// The one exception: a follower ignores an append that begins before its commit index, even
    /// if that has new entries or a later commit index. A heartbeat makes up for that loss.
    static bool has_ignored_news(const lr::Status& follower, const Append& append) {
        const Index end = append.prev_log.index + append.entries.size();
        return append.prev_log.index < follower.commit_index &&
               (end > follower.last_log_index ||
                std::min(end, append.leader_commit) > follower.commit_index);
    }
    void end_sync(std::uint64_t id) {
        syncing_.erase(id);
        if constexpr (has_disk) wake(id).disk.asked = UINT64_MAX;
    }
    void deliver(auto link) {
        wake(link->first.second).wire.inbox.push_back(link->second.front());
        link->second.pop_front();
        if (link->second.empty()) links_.erase(link);
    }

    typename N::Options options_;
    std::map<std::uint64_t, N> nodes_;
    std::set<std::uint64_t> awake_, syncing_;
    bool needs_heartbeat_ = false;
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::deque<MemberWire::Message>> links_;
};

/// Random requests, each of which must be fulfilled when the cluster has come to rest.
template <class N>
class Requests : StillCluster<N> {
    using Base = StillCluster<N>;
    using Base::leader, Base::random, Base::voters, Base::wake;

 public:
    explicit Requests(std::uint64_t seed) : Base(seed) { check_at_rest(); }

    void take_round() {
        const std::uint64_t kind = random.below(6);
        CAPTURE(kind);
        if (kind == 0) return transfer();
        if (kind == 1) change_members();
        if (kind == 1 && random.one_in(2)) return check_at_rest();
        for (std::uint64_t count = 1 + random.below(4); count > 0; --count) {
            random.one_in(2) ? write() : read();
            this->run(random.below(12));
        }
        check_at_rest();
    }

    /// The leader is replaced by a newcomer, and hands over to any of the voters.
    void replace_leader() {
        std::erase(voters, leader);
        voters.push_back(this->add_replica());
        wake(leader).wire.wanted = of(voters);
        REQUIRE(!this->run(steps_max));
        for (const std::uint64_t id : voters)
            if ((*this)[id].status().role == Role::leader) leader = id;
        check_at_rest();
    }

 private:
    static constexpr std::uint64_t steps_max = 100'000;

    void write() {
        for (std::uint64_t count = 1 + random.below(5); count > 0; --count)
            wake(leader).machine.pending.push_back({++writes_});
    }
    void read() {
        const std::uint64_t id = voters[random.index(voters.size())];
        if (!(*this)[id].status().leader) return;  // A newcomer would refuse it.
        wake(id).machine.asked.push_back(++reads_[id]);
    }
    void transfer() {
        if (random.one_in(2)) write();
        while (!(*this)[leader].machine.pending.empty()) this->run(1);
        const std::uint64_t successor = voters[random.index(voters.size())];
        wake(leader).wire.transfer_to = ReplicaId{successor};
        leader = successor;
        check_at_rest();
    }
    /// Newcomers may be the majority, and then they first learn.
    void change_members() {
        std::erase_if(voters, [&](std::uint64_t id) { return id != leader && random.one_in(2); });
        for (std::uint64_t count = random.below(3); count > 0; --count)
            voters.push_back(this->add_replica());
        wake(leader).wire.wanted = of(voters);
    }

    void check_at_rest() {
        REQUIRE(!this->run(steps_max));
        const lr::Status led = (*this)[leader].status();
        REQUIRE(led.role == Role::leader);
        for (const std::uint64_t id : voters) {
            CAPTURE(id);
            N& node = (*this)[id];
            REQUIRE(node.status().leader == ReplicaId{leader});
            REQUIRE(node.status().last_applied.value == led.last_log_index.value);
            REQUIRE(node.machine.applied.size() == writes_);
            REQUIRE(node.machine.read.size() == reads_[id]);
            REQUIRE(text(node.wire.told.back().membership) == text(of(voters)));
        }
    }

    std::uint64_t writes_ = 0;
    std::map<std::uint64_t, std::uint64_t> reads_;
};

}  // namespace

TEST_CASE_TEMPLATE("every request is fulfilled while time stands still", N, DurableNode,
                   VolatileNode) {
    for (std::uint64_t seed = 1; seed <= 30; ++seed) {
        CAPTURE(seed);
        Requests<N> requests(seed);
        for (int round = 0; round < 16; ++round) {
            CAPTURE(round);
            round == 12 ? requests.replace_leader() : requests.take_round();
        }
    }
}
