// What the cluster replicates, a single number x, and the kit's simulator for it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "little_raft.hpp"
#include "testing/little_raft_testing/simulator/simulator.hpp"

namespace playground {

namespace raft = little_raft;
namespace kit = little_raft::testing;

/// The n-th write sets x to n.
struct Write {
    std::uint64_t value = 0;
    std::uint64_t get_id() const { return value; }
};

struct Register {
    using Transition = Write;
    using SnapshotData = std::string;
    static constexpr std::size_t snapshot_bytes = 8;

    void apply_transition(const Write& write) { x = write.value; }
    std::vector<Write> get_pending_transitions() { return {}; }  // The simulator has the clients.
    void register_transition_state(std::uint64_t, raft::TransitionState) {}

    std::string create_snapshot(raft::Index index, raft::Term term) {
        std::string data = std::to_string(x);
        data.resize(snapshot_bytes, ' ');
        saved = {{term, index}, data};
        return data;
    }
    std::optional<raft::Snapshot<std::string>> get_snapshot() { return saved; }
    void set_snapshot(const raft::Snapshot<std::string>& snapshot) {
        saved = snapshot;
        x = std::stoull(snapshot.data);
    }

    std::uint64_t x = 0;
    std::optional<raft::Snapshot<std::string>> saved;
};

struct Subject : kit::Subject<Register> {
    static constexpr bool members_change = true;
    static constexpr bool async_disk = true;
    static constexpr bool raft_events = true;
    static Write transition(kit::Random&, std::uint64_t number) { return {number}; }
    static std::uint64_t digest(const Register& machine) { return machine.x; }
};

using Simulator = kit::Simulator<Subject>;
using Message = Simulator::Message;

inline constexpr std::size_t replicas_min = 3;
inline constexpr std::size_t replicas_max = kit::Configuration::replicas_max;

/// The limits are so small that each entry and each chunk of a snapshot can be watched. Replicas
/// beyond the founders wait, unseen, until they are added.
inline kit::Configuration configuration_for(std::size_t founders) {
    return {.replicas = replicas_max,
            .newcomers = replicas_max - founders,
            .snapshot_delta = 8,
            .snapshot_trailing = 1,
            .chunk_bytes = Register::snapshot_bytes / 2,
            .entries_per_message = 1,
            .inflight_messages = 4,
            .flying_max = 1'000'000,  // Only the Network loses messages.
            .async_disk = 1,
            .seed = 1};
}

}  // namespace playground
