// Without get_size, a leader may send messages that are too large for the transport. It then names
// the cause.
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
template <class T>
struct LossyHost {
    using Transition = T;
    using Message = lr::Message<T, lr::Noop>;

    void apply_transition(const T&) { ++applied; }
    std::vector<T> get_pending_transitions() { return std::exchange(pending, {}); }
    void register_transition_state(int, lr::TransitionState) {}

    void send_message(lr::ReplicaId to, Message message) {
        const auto* append = std::get_if<lr::AppendEntries<T>>(&message.body);
        LossyHost& receiver = hosts[to.value];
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
    }

    LossyHost* hosts = nullptr;
    std::vector<T> pending;
    std::vector<Message> inbox;
    std::vector<lr::RaftEvent> reports;
    int applied = 0;
    int appends_to_lose = 0;
    std::size_t copies = 1;  ///< How often each message of this host arrives.
};

/// Replica 0 leads.
template <class T>
struct LossyCluster {
    LossyCluster() {
        const std::vector<lr::ReplicaId> ids = {{0}, {1}, {2}};
        for (std::size_t i = 0; i < hosts.size(); ++i) {
            hosts[i].hosts = hosts.data();
            replicas[i].emplace(ids[i], ids, hosts[i], hosts[i]);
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

    lr::Time now;
    std::array<LossyHost<T>, 3> hosts;
    std::array<std::optional<lr::Replica<LossyHost<T>, LossyHost<T>>>, 3> replicas;
};

constexpr int all_appends = 1'000'000;

}  // namespace

TEST_CASE("a leader names get_size once if the entries for a follower never arrive") {
    LossyCluster<UnsizedPut> cluster;
    cluster.hosts[2].appends_to_lose = all_appends;
    cluster.write_and_run(100ms);
    SUBCASE("one follower is stuck") {}
    SUBCASE("another follower is stuck at a later entry") {
        cluster.hosts[1].appends_to_lose = all_appends;
    }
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
    cluster.write_and_run(20s);
    CHECK(cluster.hosts[2].applied == 0);
    CHECK(cluster.hosts[0].reports.empty());
}
