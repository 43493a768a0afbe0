// Gives a simulated cluster a chosen load, and measures how it copes. scenario.cpp defines it.
#pragma once

#include "any_schedule.hpp"

namespace little_raft::node::detail::simulation {

/// Three replicas with the node's default options, whose machines save off the loop.
inline Setup default_setup() {
    const NodeOptions defaults;
    Setup setup{.initial_members = 3,
                .uses_init = false,
                .uses_leases = false,
                .holds_cluster_version = false,
                .snapshot_every = defaults.snapshot_every,
                .waiting_bytes_max = defaults.waiting_bytes_max,
                .tuning = {}};
    setup.storage = StateStorage::streams_off_loop;
    return setup;
}

/// From the time `after` on, the latencies of disks and links are higher by these amounts.
struct LatencyShift {
    Duration after = {}, disk = {}, link = {};
};

struct Scenario {
    std::vector<Load> loads;  ///< They begin together, in a cluster that has a leader.
    Setup setup = default_setup();
    Duration first_save_takes = {};  ///< It applies to each replica, unless `saver` is set.
    std::uint64_t seed = 1;
    LatencyShift shift = {};
    /// Only this replica has the long save, after a second. See Load::replicas.
    std::optional<std::size_t> saver = {};
};

struct LoadFigures {
    std::uint64_t calls = 0, answered = 0, not_done = 0, unknown = 0;
    double capacity = 0;                           ///< See Load::capacity.
    double answered_per_second = 0;                ///< It counts only while the load lasts.
    Duration median = {}, p99 = {}, slowest = {};  ///< These are latencies of answered calls.
    Duration median_refusal = {};                  ///< It covers the calls that were not done.
    std::map<ReplicaId, std::uint64_t> answered_by_replica = {};
    std::vector<std::uint64_t> answered_by_second = {};
    std::vector<Duration> slowest_by_second = {};
    /// When the last failed call began within the load.
    std::optional<Duration> last_failure = {};

    double share_of_capacity() const { return answered_per_second / capacity; }
    double share_unknown() const {
        return static_cast<double>(unknown) / static_cast<double>(calls);
    }
};

struct Figures {
    std::string broken_law = {};  ///< The run has ended at this law; see Verdict::text.
    std::vector<LoadFigures> loads = {};
    ReplicaId first_leader = {};
    std::uint64_t elections = 0;
    std::uint64_t saves = 0;
    std::size_t peak_backlog = 0;  ///< See Ledger::peak_backlog.
    /// The next two peaks are the highest values of any single replica.
    std::uint64_t peak_unapplied_entries = 0;
    std::size_t peak_kept_answer_bytes = 0;
    /// These are the slowest replica's latencies, 3 s after the loads. Duration::max() means that a
    /// call got no answer within a minute.
    Duration command_afterwards = {}, read_afterwards = {};
    Duration read_on_majority = {};  ///< The fastest majority answered that read in this time.
};

Figures run_scenario(const Scenario& scenario);
std::string to_text(const Figures& figures);

}  // namespace little_raft::node::detail::simulation
