// A cluster of real Nodes in one process, for tests of the code that uses a Node.
//
//     little_raft::NodeTestCluster<Stock> cluster;
//     cluster[0].submit({"apples", 3}).get();
//     cluster.kill(cluster.leader());
//     int apples = cluster[cluster.leader()].submit({"apples", 1}).get();
//
// The guide is examples/guide/node_testing.md. It needs what the node needs.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_NODE_TEST_CLUSTER_HPP
#define LITTLE_RAFT_NODE_TEST_CLUSTER_HPP

#include "little_raft/node/util/requirements.hpp"
// The other includes must follow that check.
#include <array>

#include "little_raft/node/testing/test_cluster/cluster_site.hpp"
#include "little_raft_node.hpp"

namespace little_raft {

/// Each replica has a temporary directory and a free port on 127.0.0.1. Replicas are named by their
/// indexes, from 0 on; the id of a replica is its index + 1.
///
/// One thread controls the cluster. Other threads may use a replica while that thread does not end
/// it. A bad index throws std::out_of_range, other misuse std::logic_error, and
/// a timeout std::runtime_error.
///
/// To test a restore, set `replicas` to 1. In `configure`, for index 0, call Node::recover with a
/// copy of the options in which `restore` is set. Then add() the other replicas.
template <class M>
class NodeTestCluster {
 public:
    /// Returns when the cluster has begun, so that any minority of the replicas may fail.
    explicit NodeTestCluster(NodeTestClusterSettings settings = {})
        : NodeTestCluster(std::move(settings), [](std::size_t) { return M(); }) {}

    /// `make(index)` returns the machine for each start of a replica. M need not be movable.
    template <std::invocable<std::size_t> Make>
    NodeTestCluster(NodeTestClusterSettings settings, Make make)
        : site_(std::move(settings)),
          make_([kept = std::make_shared<Make>(std::move(make))](std::size_t index) {
              return std::shared_ptr<M>(new M((*kept)(index)));
          }) {
        for (std::size_t index = 0; index < size(); ++index) start(index);
        wait_for_beginning();
    }

    NodeTestCluster(const NodeTestCluster&) = delete;
    /// Kills the replicas and removes their directories.
    ~NodeTestCluster() {
        site_.log.print_if_unwinding();
        for (const auto& replica : nodes_)
            if (replica) replica->engine_.halt();
        for (std::size_t index = 0; index < size(); ++index) destroy(index);
    }

    /// The count of replicas, including those that are stopped.
    std::size_t size() const { return site_.size(); }

    /// The reference is valid until the replica is stopped, killed or restarted.
    Node<M>& operator[](std::size_t index) {
        require_node(index);
        return *nodes_[index];
    }

    /// False after stop() and kill(), and for a replica that has stopped by itself.
    bool is_running(std::size_t index) const {
        site_.check_index(index);
        return nodes_[index] && !nodes_[index]->status().stopped;
    }

    /// Waits for a leader that is not isolated, and that a majority confirms during this call.
    /// Returns its index.
    std::size_t leader(std::optional<Duration> timeout = {}) {
        const Duration patience = timeout.value_or(site_.settings.timeout);
        const Time deadline = deadline_after(patience);
        do {
            const std::optional<Claim> claim = latest_claim();
            if (claim && is_confirmed(*claim, deadline)) return claim->index;
        } while (pause_before(deadline));
        throw failure(
            fmt::format("no leader within {} ms", patience / std::chrono::milliseconds(1)));
    }

    /// Destroys the Node: calls end in order, and a leader hands over.
    void stop(std::size_t index) {
        require_node(index);
        log_fault(index, "stopped");
        destroy(index);
    }

    /// Ends the replica between two turns of its loop. It hands nothing over, and its calls fail.
    /// Unsynced writes are not lost; only check_node simulates that.
    void kill(std::size_t index) {
        require_node(index);
        log_fault(index, "killed");
        nodes_[index]->engine_.halt();
        destroy(index);
    }

    /// Starts a replica that does not run, with its directory, its address and a new machine. This
    /// makes a new Node, which needs its own call of while_leading().
    void restart(std::size_t index) {
        if (is_running(index)) throw misuse(index, "is running; stop or kill it first");
        destroy(index);
        log_fault(index, "restarted");
        start(index);
    }

    /// Nothing passes between this replica and the others until heal(), also across a restart. A
    /// cluster cannot be split into two connected groups.
    void isolate(std::size_t index) {
        site_.check_index(index);
        site_.relay.set_isolated(index, true);
        log_fault(index, "isolated");
    }

    /// Ends the isolation of one replica.
    void heal(std::size_t index) {
        site_.check_index(index);
        if (site_.relay.is_isolated(index)) log_fault(index, "healed");
        site_.relay.set_isolated(index, false);
    }
    /// Ends the isolation of all replicas.
    void heal() {
        for (std::size_t index = 0; index < size(); ++index) heal(index);
    }

    /// Bytes to and from this replica take so much longer, in each direction. 0 ends the delay.
    void delay(std::size_t index, Duration one_way) {
        site_.check_index(index);
        node::detail::require(one_way >= Duration{} && one_way <= std::chrono::hours(1),
                              "NodeTestCluster: a delay must be between 0 and 1 hour");
        site_.relay.set_delay(index, one_way);
        log_fault(index, fmt::format("delayed by {} ms", one_way / std::chrono::milliseconds(1)));
    }

    /// Starts a new replica, and makes it a member. Returns its index.
    std::size_t add() { return add_member(false); }
    /// Starts a new replica, and makes it a learner. Returns its index.
    std::size_t add_learner() { return add_member(true); }

    /// Starts a new replica that waits for the test's own call of Node::add. Returns its index.
    std::size_t start_joining() {
        const std::size_t index = site_.add_joining();
        start(index);
        return index;
    }

    /// The options for the replica's next start. They name its id, directory and address.
    NodeOptions& options(std::size_t index) { return site_.options(index); }

    /// The last 10,000 events of all replicas, each with the index of its replica in brackets.
    std::string log() const { return site_.log.last_lines(); }

 private:
    static constexpr std::chrono::milliseconds poll_interval{1};

    /// A replica says that it leads in a term.
    struct Claim {
        std::size_t index;
        Term term;
        bool operator==(const Claim&) const = default;
    };

    static Time deadline_after(Duration timeout) {
        const Time now = Clock::now();
        return now + std::min(timeout, never - now);
    }

    /// False: the time is over.
    static bool pause_before(Time deadline) {
        std::this_thread::sleep_for(poll_interval);
        return Clock::now() < deadline;
    }

    void start(std::size_t index) {
        nodes_[index].reset(new Node<M>(nullptr, site_.options_for_start(index), make_(index)));
    }

    /// Unlike reset(), it lets callbacks and leader work use operator[] until they have ended.
    void destroy(std::size_t index) {
        delete nodes_[index].get();
        static_cast<void>(nodes_[index].release());
    }

    void require_node(std::size_t index) const {
        site_.check_index(index);
        if (!nodes_[index]) throw misuse(index, "is stopped");
    }

    /// The version of the machine that comes into force once all replicas run.
    std::uint64_t reachable_node_version() {
        std::uint64_t version = 1;
        if constexpr (node::detail::DeclaresVersion<M>)
            version = node::detail::declared_version<M>();
        for (std::size_t index = 0; index < size(); ++index)
            version = std::min(version, options(index).hold_version.value_or(version));
        return version;
    }

    /// The first start and each new version need all replicas.
    void wait_for_beginning() {
        const Time deadline = deadline_after(site_.settings.timeout);
        const std::uint64_t node_version = reachable_node_version();
        for (std::size_t index = 0; index < size(); ++index)
            for (;;) {
                const NodeStatus status = nodes_[index]->status();
                if (!status.identity.empty() && status.cluster_version >= site_.cluster_version() &&
                    status.node_version >= node_version)
                    break;
                if (status.stopped || !pause_before(deadline))
                    throw failure("the cluster did not finish starting");
            }
    }

    bool is_reachable(std::size_t index) const {
        return index < size() && is_running(index) && !site_.relay.is_isolated(index);
    }

    bool has_reachable_majority(const std::vector<Member>& members) const {
        std::ptrdiff_t surplus = 0;
        for (const Member& member : members)
            if (!member.learner) surplus += is_reachable(member.id.value - 1) ? 1 : -1;
        return members.empty() || surplus > 0;
    }

    /// The claim with the highest term. Leaders of lower terms are deposed, but a blocked loop
    /// keeps its replica from noticing that.
    std::optional<Claim> latest_claim() const {
        std::optional<Claim> latest;
        for (std::size_t index = 0; index < size(); ++index) {
            if (!is_reachable(index)) continue;
            const Status status = nodes_[index]->status().raft;
            if (status.role == Role::leader && (!latest || status.term > latest->term))
                latest = Claim{index, status.term};
        }
        return latest;
    }

    /// A deposed leader may not know it yet, but it cannot answer a read in its term. A leader with
    /// a lease answers without asking the voters, so they are counted here.
    bool is_confirmed(const Claim& claim, Time deadline) {
        Node<M>& replica = *nodes_[claim.index];
        const auto still_leads = [&] {
            const Membership membership = replica.status().membership;
            return latest_claim() == claim && has_reachable_majority(membership.members) &&
                   has_reachable_majority(membership.outgoing);
        };
        if (!still_leads()) return false;
        std::promise<bool> promise;
        std::future<bool> is_answered = promise.get_future();
        replica.read_then([](const M&) {},
                          [kept = std::move(promise)](const NodeResult<void>& result) mutable {
                              kept.set_value(result.has_value());
                          },
                          deadline - Clock::now());
        while (is_answered.wait_for(poll_interval) != std::future_status::ready)
            if (!still_leads() || Clock::now() >= deadline) return false;
        return is_answered.get() && still_leads();
    }

    std::size_t add_member(bool is_learner) {
        const std::size_t asked = leader();
        const std::size_t index = start_joining();
        nodes_[asked]->add({options(index).id, options(index).address, is_learner}).get();
        log_fault(index, "added");
        return index;
    }

    void log_fault(std::size_t index, const std::string& what) {
        site_.log.add(index, {node::Event::info, "is " + what + " by the test"});
    }

    static std::logic_error misuse(std::size_t index, const char* state) {
        return std::logic_error(
            fmt::format("NodeTestCluster: the replica at index {} {}", index, state));
    }

    std::runtime_error failure(const std::string& what) const {
        constexpr std::size_t lines_shown = 40;
        std::string text = "NodeTestCluster: " + what + "\n";
        if (node::detail::test_cluster::is_short_of_descriptors())
            text += fmt::format(
                "The process is running out of file descriptors; a cluster of {} needs about {}. "
                "Raise the limit with `ulimit -n`.\n",
                size(), size() * (5 * size() + 8));
        for (std::size_t index = 0; index < size(); ++index)
            text += fmt::format("[{}] {}{}\n", index, describe(index),
                                site_.relay.is_isolated(index) ? ", and is isolated" : "");
        return std::runtime_error(text + "Last lines of the log:\n" +
                                  site_.log.last_lines(lines_shown));
    }

    std::string describe(std::size_t index) const {
        if (!nodes_[index]) return "is stopped";
        const NodeStatus status = nodes_[index]->status();
        if (!status.fault.empty()) return "has failed: " + status.fault;
        if (status.stopped) return "is stopped";
        if (!status.takes_part) return "is not participating";
        return fmt::format("{} in term {}", status.raft.role == Role::leader ? "leads" : "runs",
                           status.raft.term.value);
    }

    node::detail::test_cluster::ClusterSite site_;
    std::function<std::shared_ptr<M>(std::size_t)> make_;
    // Null: stopped, killed or not added yet. No element moves, because other threads use them.
    std::array<std::unique_ptr<Node<M>>, node::detail::members_max> nodes_;
};

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_TEST_CLUSTER_HPP
