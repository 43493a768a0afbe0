// Disks that go back to an earlier image.
//
// Safety is promised only if the leader notices the loss before the replica votes. So the other
// faults end first, and the replica reaches only the leader until it is told. The faults of the
// schedule go on afterwards.
#ifndef LITTLE_RAFT_NODE_ROLLBACKS_HPP
#define LITTLE_RAFT_NODE_ROLLBACKS_HPP

#include "simulated_cluster.hpp"

namespace little_raft::node::detail::simulation {

class Rollbacks {
 public:
    explicit Rollbacks(SimulatedCluster& cluster) : cluster_(cluster) {}

    /// Of each replica that runs, has a durable log, and has no image yet.
    void take_images() {
        for (const Computer* computer : cluster_.active()) {
            const Status raft = computer->status().raft;
            if (!computer->run() || raft.progress.front().match_index == Index{}) continue;
            images_.try_emplace(
                computer->id,
                Image{computer->volume.take_image(Computer::directory), raft.last_log_index});
        }
    }

    /// Does nothing unless all voters follow a leader. Called when all faults have ended.
    void roll_back(const Step& step) {
        for (Computer* computer : cluster_.active()) cluster_.end_faults(*computer);
        take_images();
        if (!cluster_.run_until([this] { return has_leader(); }, patience)) return;
        Computer& leader = cluster_.find(0);
        const Index before = leader.status().raft.last_log_index;
        cluster_.clients.submit(leader, world_.draw_command(), patience);
        if (!cluster_.run_until([&] { return do_all_follow(leader, before); }, 2s)) return;
        Computer& follower = cluster_.find(1 + step.who);
        const Status raft = leader.status().raft;
        const Progress* progress = little_raft::detail::find_peer(raft.progress, follower.id);
        const auto image = images_.find(follower.id);
        if (&follower == &leader || !progress || image == images_.end() ||
            progress->match_index <= image->second.last_index)
            return;
        restore_image(follower, image->second, step);
        keep_busy(leader, step);
        await_verdict(follower, leader, raft.term, progress->match_index);
        if (follower.was_told && step.count % 2 == 0) follower.crash(true, step.lasts / 4);
    }

 private:
    struct Image {
        std::shared_ptr<Inode> directory;
        Index last_index;
    };

    /// A silent connection takes 11 s to notice.
    static constexpr Duration patience = 20s;

    static bool leads(const Computer& computer) {
        return computer.run() && computer.status().raft.role == Role::leader;
    }
    bool has_leader() { return leads(cluster_.find(0)); }

    /// Whether all voters have an entry after `before`, and nobody is in a later term.
    bool do_all_follow(const Computer& leader, Index before) {
        const Status raft = leader.status().raft;
        for (const Computer* computer : cluster_.active())
            if (computer->status().raft.term > raft.term) return false;
        return leads(leader) &&
               std::all_of(raft.progress.begin(), raft.progress.end(), [&](const Progress& peer) {
                   return !peer.votes || peer.match_index > before;
               });
    }

    /// The disk may be slow, and the power may fail while the replica marks its directory.
    void restore_image(Computer& computer, const Image& image, const Step& step) {
        world_.tell(fmt::format("    the disk of replica {} goes back to entry {}",
                                computer.id.value, image.last_index.value));
        Random random(step.seed);
        computer.crash(false, draw_one_of<Duration>(random, {0ms, 200ms, 2s}));
        computer.reap();
        computer.is_wiped = true;
        computer.volume.restore_image(Computer::directory, *image.directory);
        Volume::Faults& faults = computer.volume.faults;
        faults.latency = draw_one_of<Duration>(random, {1ms, 300ms});
        if (!random.one_in(3)) return;
        faults.operations_until_crash = 1 + random.below(6);
        faults.counted_paths = "/replica";
        faults.crash = [&computer] { computer.crash(true, 100ms); };
    }

    /// With these commands, the leader may cut its log while the replica is down.
    void keep_busy(Computer& leader, const Step& step) {
        for (std::size_t i = 0; i < step.count; ++i)
            cluster_.clients.submit(leader, world_.draw_command(), patience);
    }

    /// A replica is not told if the leader's term ends first, or if a snapshot gives it back all
    /// that it has lost. The operator then turns it off.
    void await_verdict(Computer& computer, const Computer& leader, Term term, Index acknowledged) {
        auto is_told = [&] { return computer.run() && computer.status().lost_disk; };
        auto is_excused = [&] {
            return !leads(leader) || leader.status().raft.term != term ||
                   (computer.run() && computer.status().raft.last_log_index >= acknowledged);
        };
        auto& blocked = world_.wires.blocked;
        const auto blocked_before = blocked;
        for (const Computer* other : cluster_.active())
            if (other != &leader && other != &computer)
                blocked.insert(
                    {{computer.id.value, other->id.value}, {other->id.value, computer.id.value}});
        const bool has_ended =
            cluster_.run_until([&] { return is_told() || is_excused(); }, patience);
        blocked = blocked_before;
        world_.verdict.require(has_ended, "a replica whose disk went back is told",
                               [&] { return fmt::format("replica {} is not", computer.id.value); });
        computer.volume.faults = {};
        if (!is_told()) return computer.retire();
        computer.on_told();
        ++world_.reached["a disk that went back in time"];
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    std::map<ReplicaId, Image> images_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_ROLLBACKS_HPP
