// Leases for a node's machine that outlast an outage of the cluster.
//
// Time goes on while the cluster is down, but holders cannot renew. So a lease that is due gets a
// grace period if the leader has changed since its renewal, or if its timer is late.
#pragma once

#include "little_raft_node.hpp"

// It works on three containers, which the machine stores as its own members.
struct LeaseTable {
    using Context = little_raft::NodeApplyContext;
    using Time = std::chrono::sys_time<std::chrono::milliseconds>;
    struct Grace {
        std::chrono::seconds length = {};
        std::uint64_t term = 0;   // Of the last renewal or extension.
        int extensions_left = 3;  // So that a lease also ends while leaders keep changing.
    };
    using Leases = std::map<std::uint64_t, std::pair<std::string, Time>>;  // A name, and the end.
    using Ends = std::set<std::pair<Time, std::uint64_t>>;  // Leases, the earliest first.
    using Graces = std::map<std::uint64_t, Grace>;          // By lease.

    // With a grace period of 0, an outage does not extend the lease.
    void renew(std::uint64_t lease, std::chrono::system_clock::time_point end,
               std::uint16_t grace_seconds, const Context& context) {
        set_end(lease, end);
        graces.erase(lease);
        if (grace_seconds > 0)
            graces[lease] = {std::chrono::seconds(grace_seconds), context.term.value};
    }

    // Removes the leases that have ended, and returns them with their names.
    std::map<std::uint64_t, std::string> take_expired(const Context& context) {
        std::map<std::uint64_t, std::string> expired;
        while (!ends.empty() && ends.begin()->first <= context.time) {
            const auto [end, lease] = ends.extract(ends.begin()).value();
            if (extend_after_outage(lease, end, context)) continue;
            expired[lease] = leases.extract(lease).mapped().first;
            graces.erase(lease);
        }
        return expired;
    }

    bool extend_after_outage(std::uint64_t lease, Time end, const Context& context) {
        if (!graces.contains(lease)) return false;
        Grace& grace = graces.at(lease);
        const bool is_late = context.time - end > std::chrono::seconds(1);
        const bool had_outage = grace.term != context.term.value || is_late;
        if (!had_outage || grace.extensions_left == 0) return false;
        grace = {grace.length, context.term.value, grace.extensions_left - 1};
        set_end(lease, context.time + grace.length);
        return true;
    }

    void set_end(std::uint64_t lease, std::chrono::system_clock::time_point time) {
        Time& end = leases[lease].second;
        ends.erase({end, lease});
        end = std::chrono::floor<Time::duration>(time);
        ends.emplace(end, lease);
    }

    Leases& leases;
    Ends& ends;
    Graces& graces;
};
