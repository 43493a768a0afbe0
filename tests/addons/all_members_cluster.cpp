// Rolls out a second version of a program whose state has gained members, in a cluster that takes
// writes. Messages travel as bytes, so that the versions can share it.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include "../../examples/addons/little_raft_exactly_once.hpp"
#include "durable_cluster.hpp"

namespace {

namespace lr = little_raft;
using namespace std::literals;

struct Bid {
    std::string item;
    int amount = 0;
};
struct Reserve {
    std::string item;
    int price = 0;
};

struct First {
    struct Lot {
        int total = 0;
    };
    using Transition = std::variant<Bid>;
    using SnapshotData = lr::AllMembers;
    int apply_transition(const Transition& command) {
        return lots[std::get<Bid>(command).item].total += std::get<Bid>(command).amount;
    }
    std::map<std::string, Lot> lots;
};

struct Second {
    struct Lot {
        int total = 0;
        int reserve = -1;
    };
    using Transition = std::variant<Bid, Reserve>;
    using SnapshotData = lr::AllMembers;
    int apply_transition(const Transition& command) {
        if (const Bid* bid = std::get_if<Bid>(&command))
            return lots[bid->item].total += bid->amount;
        ++reserves;
        return lots[std::get<Reserve>(command).item].reserve = std::get<Reserve>(command).price;
    }
    std::map<std::string, Lot> lots;
    int reserves = 0;
};

/// The first version as it had to be written without AllMembers.
struct ByHand : First {
    using SnapshotData = std::string;
    std::string create_snapshot(lr::Index, lr::Term, const lr::Membership&) const {
        return lr::encode(lots);
    }
    void set_snapshot(const lr::Snapshot<std::string, lr::Membership>& snapshot) {
        lots = lr::decode<decltype(lots)>(snapshot.data).value();
    }
};

template <class M>
struct Process {
    using Machine = lr::ExactlyOnceMachine<M>;
    using Storage =
        lr::FileStorage<typename Machine::Transition, lr::Membership, lr::testing::MemoryDisk>;
    using Network = durable_cluster::Link<lr::MessageOf<Machine, lr::Membership>>;

    Process(lr::ReplicaId id, lr::testing::MemoryDisk& disk, std::uint64_t start)
        : storage(disk),
          machine({.id_seed = start}),
          replica(id, std::vector<lr::Member>{{{0}}, {{1}}, {{2}}}, link, machine, storage,
                  {.snapshot_delta = 10,
                   .snapshot_trailing = 1,
                   .snapshot_chunk_bytes = 200,
                   .incarnation = start,
                   .snapshot_growth_percent = 0}) {}

    Network link;
    Storage storage;
    Machine machine;
    lr::Replica<Network, Machine, Storage> replica;
};

class Cluster {
 public:
    template <class M>
    void found() {
        for (std::size_t i = 0; i < 3; ++i) {
            Process<M>::Storage::create(disks[i]);
            start<M>(i);
        }
        run(3s);
        on_each([](auto& process) { process.machine.open_session(1s, {}); });
        run(1s);
    }

    template <class M>
    Process<M>& start(std::size_t i) {
        return processes_[i].emplace<Process<M>>(lr::ReplicaId{i}, disks[i], ++starts_);
    }
    void stop(std::size_t i) { processes_[i].emplace<std::monostate>(); }
    template <class M>
    Process<M>& at(std::size_t i) {
        return std::get<Process<M>>(processes_[i]);
    }

    /// A client bids 1 so many times, and repeats each request until it has the result.
    void bid(int count) {
        for (const int end = total + count; total < end;) {
            const int expected = total + 1;
            const lr::RaftRequestId id{{1}, static_cast<std::uint64_t>(expected)};
            on_each([&](auto& process) {
                process.machine.submit(id, Bid{"vase", 1}, 200ms,
                                       [this, expected](lr::RaftCallStatus, const int* sum) {
                                           if (!sum) return;
                                           CHECK(*sum == expected);
                                           total = std::max(total, expected);
                                       });
            });
            run(100ms);
            REQUIRE(now_ < lr::Time(1h));
        }
    }

    void on_each(auto use) {
        for (auto& running : processes_)
            std::visit(
                [&](auto& process) {
                    if constexpr (requires { process.link; }) use(process);
                },
                running);
    }

    void run(lr::Duration time) {
        for (const lr::Time end = now_ + time; now_ < end; now_ += 25ms) {
            std::vector<std::pair<lr::ReplicaId, std::string>> sent;
            on_each([&](auto& process) {
                process.machine.poll(process.replica, now_);
                for (auto& message : std::exchange(process.link.outbox, {}))
                    sent.push_back(message);
            });
            on_each([&](auto& process) {
                using Message = decltype(process.link.receive_messages())::value_type;
                for (const auto& [to, bytes] : sent)
                    if (to == process.replica.status().id && lr::decode<Message>(bytes))
                        process.link.inbox.push_back(bytes);
            });
        }
    }

    std::array<lr::testing::MemoryDisk, 3> disks;
    int total = 0;

 private:
    std::array<std::variant<std::monostate, Process<ByHand>, Process<First>, Process<Second>>, 3>
        processes_;
    lr::Time now_;
    std::uint64_t starts_ = 0;
};

/// Restarts a replica with the version M after the others have cut their logs.
template <class M>
Process<M>& return_by_snapshot(Cluster& cluster, std::size_t i) {
    cluster.stop(i);
    cluster.bid(40);
    Process<M>& process = cluster.start<M>(i);
    const lr::Index held = process.replica.status().last_log_index;
    cluster.on_each([&](auto& other) {
        if (other.replica.status().id != lr::ReplicaId{i})
            REQUIRE(other.replica.status().snapshot.index > held + 20);
    });
    cluster.bid(5);
    cluster.run(2s);
    return process;
}

}  // namespace

TEST_CASE("a version with appended members is rolled out and back under writes") {
    Cluster cluster;
    cluster.found<First>();
    cluster.bid(25);

    const Second& upgraded = return_by_snapshot<Second>(cluster, 0).machine;
    CHECK(upgraded.lots.at("vase").total == cluster.total);
    CHECK(upgraded.lots.at("vase").reserve == -1);
    cluster.start<Second>(1);
    cluster.bid(25);
    const First& old = return_by_snapshot<First>(cluster, 2).machine;
    CHECK(old.lots.at("vase").total == cluster.total);

    const First& rolled_back = cluster.start<First>(0).machine;
    cluster.bid(25);
    cluster.run(1s);
    CHECK(rolled_back.lots.at("vase").total == cluster.total);
    cluster.on_each([](auto& process) { CHECK_FALSE(process.replica.status().fault); });
}

TEST_CASE("once a new member is in use, an old replica stops and keeps its snapshot") {
    Cluster cluster;
    cluster.found<First>();
    cluster.bid(25);
    cluster.stop(2);
    const std::string snapshot = cluster.disks[2].read("log.snapshot");
    cluster.start<Second>(0);
    cluster.start<Second>(1);
    cluster.bid(1);
    for (std::size_t i = 0; i < 2; ++i)
        cluster.at<Second>(i).machine.submit(Reserve{"vase", 9}, 1s, {});

    const auto fault = return_by_snapshot<First>(cluster, 2).replica.status().fault;
    CHECK(fault.value().ends_with("needs the newer binary"));
    CHECK(cluster.disks[2].read("log.snapshot") == snapshot);

    const Second& upgraded = return_by_snapshot<Second>(cluster, 2).machine;
    CHECK(upgraded.lots.at("vase").reserve == 9);
    CHECK(upgraded.lots.at("vase").total == cluster.total);
    CHECK(upgraded.reserves == 1);
    CHECK(cluster.start<First>(2).replica.status().fault.value().ends_with("newer binary"));
}

TEST_CASE("a program that adopts AllMembers soon replaces the snapshot that has no schema") {
    Cluster cluster;
    cluster.found<ByHand>();
    cluster.bid(12);
    for (std::size_t i = 0; i < 3; ++i) cluster.start<First>(i);
    cluster.run(3s);
    const lr::Index replaced = cluster.at<First>(0).replica.status().snapshot.index;
    cluster.bid(2);
    CHECK(cluster.at<First>(0).replica.status().snapshot.index == replaced);

    for (std::size_t i = 0; i < 3; ++i)
        CHECK_FALSE(cluster.start<Second>(i).replica.status().fault);
    cluster.bid(1);
}
