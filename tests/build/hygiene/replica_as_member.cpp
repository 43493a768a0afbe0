// A machine contains its Replica, so the machine is an incomplete type where the Replica is
// declared. The replica must still notice that the machine saves its snapshots in the background.
#include "minimal.hpp"

struct Server : minimal::Machine {
    using SnapshotData = std::string;
    using Network = minimal::Network<minimal::SnapshotMachine>;
    void create_snapshot(little_raft::Index, little_raft::Term) { ++saves; }
    std::optional<std::uint64_t> sync_snapshot() const { return saved_bytes; }
    std::optional<little_raft::Snapshot<std::string>> get_snapshot() { return {}; }
    void set_snapshot(const little_raft::Snapshot<std::string>&) {}

    /// Applies some transitions, and returns whether a snapshot covers any of them.
    bool run() {
        for (int step = 0; step < 20; ++step) {
            pending.push_back({++last_id, 1});
            now = replica.poll(now);
        }
        return replica.status().snapshot.index > little_raft::Index{};
    }

    int saves = 0;
    std::optional<std::uint64_t> saved_bytes;
    std::uint64_t last_id = 0;
    little_raft::Time now;
    Network network;
    little_raft::Replica<Network, Server> replica{{1}, {}, network, *this, {.snapshot_delta = 2}};
};

int main() {
    Server server;
    if (server.run() || server.saves != 1) return 1;
    server.saved_bytes = 1;
    return server.run() ? 0 : 2;
}
