// Sizes that the replica does not know, or that are too large for the transport. The leader refuses
// what it can, and otherwise names the cause.
#include <doctest/doctest.h>

#include <array>

#include "little_raft.hpp"

namespace {

namespace lr = little_raft;
using namespace std::chrono_literals;

struct FlatPut {
    int get_id() const { return 0; }
};
struct UnsizedPut : FlatPut {
    std::string value = {};
};
struct SizedPut : UnsizedPut {
    std::uint64_t get_size() const { return value.size(); }
};

/// A machine and its transport. Heartbeats always arrive.
template <class T, class D = std::string>
struct LossyHost {
    using Transition = T;
    using SnapshotData = D;
    using Message = lr::Message<T, D>;

    void apply_transition(const T&) { ++applied; }
    std::vector<T> get_pending_transitions() { return std::exchange(pending, {}); }
    void register_transition_state(int, lr::TransitionState reached) { states.push_back(reached); }
    D create_snapshot(lr::Index, lr::Term) { return state; }
    void set_snapshot(const lr::Snapshot<D>& snapshot) { state = snapshot.data; }

    void send_message(lr::ReplicaId to, Message message) {
        const auto* append = std::get_if<lr::AppendEntries<T>>(&message.body);
        LossyHost& receiver = hosts[to.value];
        if (receiver.is_cut_off) return;
        if (receiver.loses_snapshots &&
            std::holds_alternative<lr::InstallSnapshot<D>>(message.body))
            return;
        if (append && !append->entries.empty() && receiver.appends_to_lose > 0)
            --receiver.appends_to_lose;
        else
            receiver.inbox.insert(receiver.inbox.end(), copies, message);
    }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    void register_leader(std::optional<lr::ReplicaId>) {}
    bool halt() const { return false; }
    void register_raft_event(const lr::RaftEvent& event) {
        if (event.name == "follower_stuck") reports.push_back(event);
        if (event.name == "snapshot_size_unknown") ++unknown_sizes;
    }

    LossyHost* hosts = nullptr;
    std::vector<T> pending;
    std::vector<Message> inbox;
    std::vector<lr::RaftEvent> reports;
    std::vector<lr::TransitionState> states;
    D state = {};
    int applied = 0;
    int unknown_sizes = 0;
    bool is_cut_off = false;
    bool loses_snapshots = false;
    int appends_to_lose = 0;
    std::size_t copies = 1;  ///< How often each message of this host arrives.
};

/// Replica 0 leads.
template <class T, class D = std::string>
struct LossyCluster {
    using Host = LossyHost<T, D>;

    explicit LossyCluster(lr::Options<Host> options = {}) {
        const std::vector<lr::ReplicaId> ids = {{0}, {1}, {2}};
        for (std::size_t i = 0; i < hosts.size(); ++i) {
            hosts[i].hosts = hosts.data();
            replicas[i].emplace(ids[i], ids, hosts[i], hosts[i], lr::no_storage, options);
        }
        replicas[0]->campaign();
        run(1s);
        REQUIRE(replicas[0]->status().role == lr::Role::leader);
    }

    void run(lr::Duration time) {
        for (const lr::Time end = now + time; now < end; now += 10ms)
            for (auto& replica : replicas) replica->poll(now);
    }

    void write_and_run(lr::Duration time) {
        hosts[0].pending.emplace_back();
        run(time);
    }

    /// Replica 2 misses entries that a snapshot then replaces.
    void leave_follower_behind() {
        hosts[2].is_cut_off = true;
        for (int write = 0; write < 4; ++write) write_and_run(100ms);
        hosts[2].is_cut_off = false;
    }

    lr::Time now;
    std::array<Host, 3> hosts;
    std::array<std::optional<lr::Replica<Host, Host>>, 3> replicas;
};

constexpr int all_appends = 1'000'000;

}  // namespace

TEST_CASE("a leader names get_size once if the entries for a follower never arrive") {
    LossyCluster<UnsizedPut> cluster;
    cluster.hosts[2].appends_to_lose = all_appends;
    cluster.write_and_run(100ms);
    cluster.write_and_run(5s);
    const auto& reports = cluster.hosts[0].reports;
    REQUIRE(reports.size() == 1);
    CHECK(reports[0].peer == lr::ReplicaId{2});
    CHECK(reports[0].reason.find("get_size") != std::string_view::npos);
    cluster.write_and_run(20s);
    CHECK(reports.size() == 1);
}

TEST_CASE("a follower that makes progress between losses is not stuck") {
    LossyCluster<UnsizedPut> cluster;
    for (int write = 0; write < 30; ++write) {
        cluster.hosts[2].appends_to_lose = 10;
        cluster.write_and_run(2s);
    }
    CHECK(cluster.hosts[2].applied == 30);
    CHECK(cluster.hosts[0].reports.empty());
}

TEST_CASE("copies of a rejection count as a single loss") {
    LossyCluster<UnsizedPut> cluster;
    cluster.hosts[2].appends_to_lose = 1;
    cluster.hosts[2].copies = 50;
    cluster.write_and_run(2s);
    CHECK(cluster.hosts[2].applied == 1);
    CHECK(cluster.hosts[0].reports.empty());
}

TEST_CASE_TEMPLATE("get_size is not blamed if the size is known", T, FlatPut, SizedPut) {
    LossyCluster<T> cluster;
    cluster.hosts[2].appends_to_lose = all_appends;
    cluster.write_and_run(3s);
    CHECK(cluster.hosts[2].applied == 0);
    const auto& reports = cluster.hosts[0].reports;
    REQUIRE(reports.size() == 1);
    CHECK(reports[0].reason.find("get_size") == std::string_view::npos);
    CHECK(reports[0].reason.find("transition_bytes_max") != std::string_view::npos);
}

TEST_CASE("each stuck follower is reported") {
    LossyCluster<SizedPut> cluster;
    cluster.hosts[1].appends_to_lose = cluster.hosts[2].appends_to_lose = all_appends;
    cluster.write_and_run(10s);
    const auto& reports = cluster.hosts[0].reports;
    REQUIRE(reports.size() == 2);
    CHECK(reports[0].peer != reports[1].peer);
}

TEST_CASE("entries that arrive within two election timeouts are not reported") {
    LossyCluster<SizedPut> cluster;
    cluster.hosts[2].appends_to_lose = all_appends;
    cluster.write_and_run(1900ms);
    cluster.hosts[2].appends_to_lose = 0;
    cluster.run(3s);
    CHECK(cluster.hosts[0].reports.empty());
}

TEST_CASE("a transition above transition_bytes_max is refused, and later ones are not") {
    LossyCluster<SizedPut> cluster({.transition_bytes_max = 100});
    auto& leader = cluster.hosts[0];
    leader.pending = {{{{}, std::string(101, 'x')}}};
    cluster.run(1s);
    CHECK(leader.states == std::vector{lr::TransitionState::abandoned_malformed});
    leader.pending = {{{{}, std::string(100, 'x')}}};
    cluster.run(1s);
    CHECK(leader.states.back() == lr::TransitionState::applied);
    CHECK(cluster.hosts[2].applied == 1);
}

TEST_CASE_TEMPLATE("a leader reports a snapshot that never arrives", D, std::string, int) {
    LossyCluster<FlatPut, D> cluster({.snapshot_delta = 2, .snapshot_trailing = 0});
    if constexpr (std::is_same_v<D, std::string>) cluster.hosts[0].state = "state";
    cluster.hosts[2].loses_snapshots = true;
    cluster.leave_follower_behind();
    cluster.run(3s);
    const auto& reports = cluster.hosts[0].reports;
    REQUIRE(reports.size() == 1);
    CHECK(reports[0].peer == lr::ReplicaId{2});
    const char* cause = std::is_same_v<D, int> ? "no chunks" : "snapshot_chunk_bytes";
    CHECK(reports[0].reason.find(cause) != std::string_view::npos);
}

TEST_CASE("a snapshot whose chunks arrive slowly is not stuck") {
    LossyCluster<FlatPut, std::string> cluster({.snapshot_delta = 2,
                                                .snapshot_trailing = 0,
                                                .snapshot_chunk_bytes = 1,
                                                .inflight_messages_max = 1,
                                                .snapshot_growth_percent = 0});
    cluster.hosts[0].state = std::string(1000, 'x');
    cluster.leave_follower_behind();
    SUBCASE("without losses") { cluster.run(5s); }
    SUBCASE("between losses") {
        for (int round = 0; round < 20; ++round) {
            cluster.hosts[2].loses_snapshots = true;
            cluster.run(500ms);
            cluster.hosts[2].loses_snapshots = false;
            cluster.run(200ms);
        }
    }
    CHECK(cluster.replicas[0]->status().progress[2].state == lr::Progress::snapshot);
    CHECK(cluster.hosts[0].reports.empty());
}

TEST_CASE("snapshot_growth_percent is on by default only if the log's size is known") {
    CHECK(lr::Options<LossyHost<FlatPut>>{}.snapshot_growth_percent == 25);
    CHECK(lr::Options<LossyHost<SizedPut>>{}.snapshot_growth_percent == 25);
    CHECK(lr::Options<LossyHost<UnsizedPut>>{}.snapshot_growth_percent == 0);
}

TEST_CASE_TEMPLATE("a snapshot of unknown size is reported once", D, std::string, int) {
    for (const std::uint64_t percent : {0U, 25U}) {
        LossyCluster<FlatPut, D> cluster({.snapshot_delta = 2, .snapshot_growth_percent = percent});
        for (int write = 0; write < 10; ++write) cluster.write_and_run(100ms);
        CHECK(cluster.hosts[0].unknown_sizes == (std::is_same_v<D, int> && percent > 0 ? 1 : 0));
    }
}
