// The report from which the tests of the status, the metrics and the diagnosis begin.
#pragma once

#include <doctest/doctest.h>

#include "little_raft/node/cluster/health/report.hpp"

namespace report_tests {

using namespace little_raft;
using namespace std::chrono_literals;
using node::detail::Report;
using Lines = std::vector<std::string>;

/// Of a leader that is ready. No two of its numbers are equal.
inline Report busy_leader() {
    Report report{.cluster = "name", .identity = "ab", .cluster_version = 5};
    Status& raft = report.raft;
    raft.id = {1};
    raft.leader = raft.id;
    raft.role = Role::leader;
    raft.term = {7};
    raft.last_log_index = {40};
    raft.commit_index = {30};
    raft.last_applied = {20};
    raft.snapshot.index = {10};
    raft.counters.elections_started = 11;
    raft.counters.snapshots_sent = 12;
    report.members = {{{1}, "a:1", true, true, false, Index{40}},
                      {{2}, "b:1", true, false, false, Index{15}},
                      {{300}, "long.name:1", false, true}};
    report.takes_part = report.has_caught_up = true;
    return report;
}

inline void add_versions_and_priorities(Report& report) {
    report.node_version = 2;
    report.members[0].program = {4, 3};
    report.members[0].priority = 9;
    report.members[2].program = {2, {}, "is old"};
}

inline void check_parts(const std::string& text, const Lines& parts) {
    for (const std::string& part : parts) CHECK_MESSAGE(text.find(part) != text.npos, part);
}

}  // namespace report_tests
