// Random runs in which the user makes an ordinary mistake. Each test names the law that must hold
// nevertheless. A run depends only on its seed.
#include <doctest/doctest.h>

#include <algorithm>

#include "../support/watched_cluster.hpp"
#include "../testing/little_raft_testing/util/random.hpp"

namespace {

using namespace support;
using little_raft::testing::Random;
using Numbers = std::vector<std::uint64_t>;

constexpr std::uint64_t undecodable = UINT64_MAX;
struct Thrown {};

/// What the clients of a cluster know. A write is identified by its payload.
struct Clients {
    std::uint64_t writes = 0;
    Numbers confirmed;
    int collisions = 0;  ///< Foreign entries that were applied while their id was in use.
};

/// Gives each write the lowest id that is free on this replica, so that ids collide all the time.
struct CarelessMachine : Machine {
    void submit(std::uint64_t payload) {
        std::uint64_t id = 1;
        while (waiting.contains(id)) ++id;
        waiting[id] = payload;
        pending.push_back({id, payload});
    }

    void apply_transition(const Command& command) {
        if (std::exchange(throws, false)) throw Thrown{};
        applied.push_back(command.payload);
        const auto own = waiting.find(command.id);
        if (own != waiting.end() && own->second != command.payload) ++clients->collisions;
    }

    void register_transition_state(std::uint64_t id, lr::TransitionState state) {
        using enum lr::TransitionState;
        if (state == queued || state == committed || !waiting.contains(id)) return;
        const std::uint64_t payload = waiting.extract(id).mapped();
        if (state != applied) return;
        REQUIRE_MESSAGE(Machine::applied.back() == payload, "another entry confirms a write");
        clients->confirmed.push_back(payload);
    }

    Clients* clients = nullptr;
    std::map<std::uint64_t, std::uint64_t> waiting;
    bool throws = false;
};

/// Drops the messages that it cannot decode, unless it is upgraded.
struct DecodingWire : Wire {
    std::vector<Message> receive_messages() {
        keep_if(inbox, [&](const Message& message) { return is_upgraded || decodes(message); });
        return Wire::receive_messages();
    }

    static bool decodes(const Message& message) {
        const auto* append = std::get_if<AppendEntries>(&message.body);
        if (!append) return true;
        return std::none_of(append->entries.begin(), append->entries.end(), [](const Entry& entry) {
            const auto* command = std::get_if<Command>(&entry.command);
            return command && command->payload == undecodable;
        });
    }

    bool is_upgraded = false;
};

/// Remembers the voters of its first start.
struct DiskWithVoters : Disk {
    bool claim_for_replica(ReplicaId, const std::vector<ReplicaId>& given) {
        if (voters.empty()) voters = given;
        return voters == given;
    }

    std::vector<ReplicaId> voters;
};

/// Three or five replicas, whose messages take random times and overtake each other.
template <class D>
struct World : GroupOf<NodeOf<CarelessMachine, D, DecodingWire>> {
    using Replica = NodeOf<CarelessMachine, D, DecodingWire>;

    explicit World(std::uint64_t seed)
        : GroupOf<Replica>(
              3 + 2 * (seed % 2),
              {.snapshot_delta = seed % 3 == 0 ? 20U : 0U, .snapshot_trailing = 5, .seed = seed}),
          random(seed) {
        for (Replica& node : this->nodes) node.machine.clients = &clients;
        this->holds = [this](const Message&) { return random.one_in(2); };
        run(3s);
    }

    Replica& any() { return this->nodes[random.index(this->nodes.size())]; }

    /// The program logs exceptions, and goes on polling.
    void run(lr::Duration time, bool writes = false) {
        for (; time > 0ms; time -= 20ms) {
            for (Replica& node : this->nodes) {
                node.now += 20ms;
                const bool leads = node.status().role == lr::Role::leader;
                if (writes && random.one_in(leads ? 3 : 30)) node.machine.submit(++clients.writes);
            }
            try {
                this->step();
            } catch (const Thrown&) {
                ++exceptions;
            }
        }
    }

    void restart(Replica& node) {
        if constexpr (std::is_base_of_v<Disk, D>) {
            node.restart();
        } else {
            node.replica.reset();
            node.machine = {};
            node.wire = {};
        }
        node.machine.clients = &clients;
    }

    /// After the faults have ended, all replicas have the same state, with each confirmed write.
    void check_nothing_is_lost() {
        this->cut.clear();
        run(5s);
        const Numbers& state = this->nodes.front().machine.applied;
        for (Replica& node : this->nodes) REQUIRE(node.machine.applied == state);
        const std::set<std::uint64_t> kept(state.begin(), state.end());
        REQUIRE(std::all_of(clients.confirmed.begin(), clients.confirmed.end(),
                            [&](std::uint64_t write) { return kept.contains(write); }));
        REQUIRE_FALSE(clients.confirmed.empty());
    }

    Random random;
    Clients clients;
    int exceptions = 0;
};

TEST_CASE("colliding ids: only its own entry confirms a write") {
    int collisions = 0;
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        World<Disk> world(seed);
        for (int round = 0; round < 12; ++round) {
            world.run(static_cast<int>(world.random.below(2000)) * 1ms, true);
            world.split(world.random.below(32));
            if (world.random.one_in(3)) world.restart(world.any());
        }
        world.check_nothing_is_lost();
        collisions += world.clients.collisions;
    }
    CHECK(collisions > 20);
}

TEST_CASE("a throwing machine: a replica skips no write, and leaves no client waiting") {
    int exceptions = 0;
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        World<Disk> world(seed);
        for (int round = 0; round < 6; ++round) {
            auto& node = world.any();
            node.machine.throws = true;
            world.run(2s, true);
            node.machine.throws = false;
            if (!node.status().fault) continue;
            world.run(20ms);
            REQUIRE(node.machine.waiting.size() == node.machine.pending.size());
            world.restart(node);
        }
        world.check_nothing_is_lost();
        exceptions += world.exceptions;
    }
    CHECK(exceptions > 50);
}

TEST_CASE("orderly restarts without a storage: no confirmed write is lost") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        World<lr::Volatile> world(seed);
        for (int round = 0; round < 8; ++round) {
            world.run(1s, true);
            world.restart(world.any());
            world.run(3s, world.random.one_in(2));
        }
        world.check_nothing_is_lost();
    }
}

TEST_CASE("restarts with other peers: no confirmed write is lost") {
    for (std::uint64_t seed = 1; seed <= 12; ++seed) {
        CAPTURE(seed);
        World<DiskWithVoters> world(seed);
        for (int round = 0; round < 4; ++round) {
            world.run(1s, true);
            auto& node = world.any();
            const std::vector<ReplicaId> peers = node.peers;
            node.peers.resize(world.random.index(world.nodes.size() - 1));
            world.restart(node);
            world.run(3s, true);
            node.peers = peers;
            world.restart(node);
        }
        world.check_nothing_is_lost();
    }
}

struct SizedCommand : Command {
    std::uint64_t get_size() const { return payload; }
};

struct SizedMachine {
    using Transition = SizedCommand;
    void apply_transition(const SizedCommand&) {}
    std::vector<SizedCommand> get_pending_transitions() { return std::exchange(pending, {}); }
    void register_transition_state(std::uint64_t, lr::TransitionState state) { last = state; }

    std::vector<SizedCommand> pending;
    lr::TransitionState last = {};
};

/// Drops messages above 64 MiB, as the node's Transport does by default.
struct NarrowWire {
    using Message = lr::MessageOf<SizedMachine>;
    void send_message(ReplicaId, Message message) {
        std::uint64_t bytes = 0;
        if (const auto* append = std::get_if<lr::AppendEntries<SizedCommand>>(&message.body))
            for (const auto& entry : append->entries) bytes += lr::bytes_of(entry);
        if (bytes <= 64 << 20) sent.push_back(std::move(message));
    }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}

    std::vector<Message> inbox, sent;
};

TEST_CASE("writes of any size: each is applied or refused at once") {
    Random random(1);
    GroupOf<NodeOf<SizedMachine, lr::Volatile, NarrowWire>> group(3);
    REQUIRE(group.elect(1));
    for (std::uint64_t id = 1; id <= 100; ++id) {
        const std::uint64_t size = random.below(100 << 20);
        group[1].machine.pending = {{{id, size}}};
        REQUIRE(group.advance(100ms));
        using enum lr::TransitionState;
        REQUIRE(group[1].machine.last == (size > 32 << 20 ? abandoned_malformed : applied));
    }
}

TEST_CASE("founders on a lossy network: nine of ten clusters have a leader within two seconds") {
    int in_time = 0;
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
        Random random(seed);
        GroupOf<Node> group(3, {.election_timeout_range = {750ms, 950ms}, .seed = seed});
        for (lr::Time now; now < lr::Time(2s) && group.leader() == 0; now += 5ms)
            for (Node& node : group.nodes) {
                node.advance(5ms);
                for (Message& message : node.sent())
                    if (!random.one_in(4)) group[message.to.value].wire.inbox.push_back(message);
            }
        if (group.leader() != 0) ++in_time;
    }
    CHECK(in_time >= 180);
}

TEST_CASE("an entry that a majority cannot decode: writes resume") {
    for (std::uint64_t seed = 1; seed <= 12; ++seed) {
        CAPTURE(seed);
        World<Disk> world(seed);
        world.run(1s, true);
        REQUIRE(world.leader() != 0);
        auto& leader = world[world.leader()];
        leader.wire.is_upgraded = true;
        if (world.nodes.size() == 5) world.any().wire.is_upgraded = true;
        leader.machine.submit(undecodable);
        world.run(1s);
        const std::size_t before = world.clients.confirmed.size();
        for (int second = 0; second < 120 && world.clients.confirmed.size() == before; ++second)
            world.run(1s, true);
        REQUIRE(world.clients.confirmed.size() > before);
        world.check_nothing_is_lost();
        CHECK(leader.machine.waiting.empty());
    }
}

TEST_CASE("newcomers that are given all members: they never overrule the cluster") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        Random random(seed);
        const auto some_time = [&](std::uint64_t most) {
            return static_cast<int>(random.below(most)) * 1ms;
        };
        const watched::Ids all =
            random.one_in(2) ? watched::Ids{1, 2, 3} : watched::Ids{1, 2, 3, 4};
        watched::WatchedCluster<watched::PlainMachine> cluster({1}, {}, {.seed = seed});
        cluster.write(5);
        for (std::uint64_t id = 2; id <= all.size(); ++id) {
            cluster[id].founders = watched::members_of(all, {});
            cluster.start(id);
            cluster.run(some_time(3000));
        }
        // The newcomers outwait short interruptions of the real cluster.
        for (int round = 0; round < 8; ++round) {
            cluster.isolated = {1};
            cluster.run(some_time(1500));
            cluster.isolated = {};
            cluster.run(1100ms + some_time(2000));
        }
        for (std::uint64_t id = 2; id <= all.size(); ++id)
            REQUIRE(cluster[id].status().term == Term{});
        cluster.change(all, {});
        cluster.write(1);
        cluster.settle();
        for (std::uint64_t id : all) REQUIRE(cluster[id].machine.count == 6);
    }
}

}  // namespace
