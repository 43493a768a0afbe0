// Data directories as earlier releases left them. The server can no longer write such data.
#pragma once

#include <doctest/doctest.h>

#include "cluster.hpp"
#include "examples/kv/base/entry.hpp"
#include "little_raft/node/storage/storage.hpp"
#include "tests/support/paths.hpp"

namespace kv_tests {

/// Returns a directory with the recorded data of 0.1.0a: the directories of the replicas 1, 2 and
/// 4, and expected.json.
inline std::filesystem::path unpack_first_release(const Cluster& cluster) {
    const Ran ran =
        run_command({"tar", "--no-same-owner", "-C", cluster.files(), "-xzf",
                     test_paths::in_sources("tests/compat/archives/kv-data-v1.tar.gz")});
    REQUIRE_MESSAGE(ran.code == 0, ran.output);
    return cluster.files() / "kv-data-v1";
}

/// A write that was taken in 1970.
inline kv::Command stored_write(const kv::Words& words, std::uint64_t version) {
    return {{1, 1}, std::make_shared<const std::string>(kv::pack_command(1, words)), version};
}

inline kv::node::DiskStorage<kv::Command> open_stopped_replica(const Cluster& cluster,
                                                               std::size_t i,
                                                               kv::node::detail::Start start = {}) {
    return {{.directory = cluster.directory(i),
             .id = {i + 1},
             .cluster = "kv",
             .start = std::move(start),
             .on_event = {},
             .cluster_version_max = kv::latest_version},
            [] {}};
}

/// Gives a replica a log with these commands. The first `members` replicas are the cluster.
inline void store_log(const Cluster& cluster, std::size_t i, std::size_t members,
                      const std::vector<kv::Command>& commands) {
    kv::Membership membership;
    for (std::size_t j = 0; j < members; ++j)
        membership.members.push_back({{j + 1}, cluster.full_address(j)});
    auto storage = open_stopped_replica(cluster, i, {cluster.full_address(i), membership.members});
    constexpr little_raft::Term term{1};
    little_raft::Index next{1};
    auto append = [&](const auto& command) {
        storage.append(next, {{term, command}});
        storage.sync_and_wait();  // A segment ends only between batches.
        ++next.value;
    };
    storage.save_vote(term, std::nullopt);
    append(membership);
    for (const kv::Command& command : commands) append(command);
}

inline std::vector<kv::Command> read_stored_log(const Cluster& cluster, std::size_t i) {
    std::vector<kv::Command> commands;
    const auto stored = open_stopped_replica(cluster, i).load();
    for (const auto& entry : stored.entries)
        if (const auto* command = std::get_if<kv::Command>(&entry.command))
            commands.push_back(*command);
    return commands;
}

inline std::uint64_t stored_version(const Cluster& cluster, std::size_t i) {
    return open_stopped_replica(cluster, i).cluster_version();
}

}  // namespace kv_tests
