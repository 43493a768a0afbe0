// The text of --help.
#ifndef LITTLE_RAFT_NODE_USAGE_HPP
#define LITTLE_RAFT_NODE_USAGE_HPP

#include "options.hpp"

namespace little_raft::node::detail {

/// Parentheses in the first line of an option hold its default.
inline constexpr const char* usage = R"(
  --id N                      this replica's id, a positive integer
  --dir DIRECTORY             this replica's data directory
  --members ID=HOST:PORT...   all replicas of a new cluster; beyond loopback, use it with --init
  --join --address HOST:PORT  instead of --members: start as a new replica and wait to be added
  --auto-join HOST:PORT... --address HOST:PORT
                              instead of --id, --members and --join: an empty replica picks a new id
                              and asks these hosts to replace the member that had its address
  --bind IP[:PORT]            where to listen (the replica's address; all interfaces for a hostname)
  --advertise TEXT            text shown to all members, such as this replica's address for clients
  --cluster NAME              cluster name, which must be the same on all replicas (node)
  --secret-file FILE          use TLS with a pre-shared key of at least 16 random bytes
  --also-secret-file FILE     second accepted key, for rotating the key
  --tls-ca FILE --tls-cert FILE --tls-key FILE
                              use TLS with certificates, which are reloaded when they change
  --timeout MS                timeout of a command or a read (10000)
  --change-timeout MS         total time limit for add, remove, backup, snapshot and verify (60000)
                              If it is not given, --admin waits as long as the work makes progress
  --heartbeat MS              interval between the leader's heartbeats (50)
  --election-timeout MS       minimum time without a leader before an election starts (500)
  --lease-drift MS            use lease reads; clocks must drift less than this per election timeout
  --priority N                0 to 1000; the healthy voter with the highest priority leads (0)
  --snapshot-every N          log entries between snapshots (10000); 0: never
                              With 10000, a large state also waits until the log reaches a quarter
                              of its size, and an on-disk state machine uses only --log-bytes-max
  --log-bytes-max N           also take a snapshot after this many bytes of log (67108864)
  --fork-snapshots            keep answering while a child process encodes a large state (off)
  --no-fork-snapshots         turn that off, for example to save memory
  --accept-changed-types      drop stored fields that this program's types do not have
  --cluster-version-max N     hold the cluster at this version, so that you can roll back
  --hold-version N            hold the state machine at this version, so that you can roll back
  --http [IP:]PORT            serve the status page, /metrics, /live and /ready, if built in
  --version                   print the version of little_raft
As in kv_server, --bootstrap is an alias for --members, and --write-timeout for --timeout.

These commands contact the replica that is running in --dir, then exit. Add --json for JSON output:
  --admin status              show members, roles and lag; succeeds if the replica is ready
  --admin add ID HOST:PORT [learner]
  --admin remove ID
  --admin transfer ID         make that member the leader
  --admin backup FILE
  --admin snapshot            take a snapshot on this replica, and wait until it is done
  --admin verify              compare the states of the replicas
  --admin release-version     raise the state machine's version despite --hold-version
Exit status: 0 done, 1 refused, 2 invalid command line, 3 not done, 4 outcome unknown.

These commands work on the data directory of a stopped replica, then exit:
  --init                      create the directory from --members or --join; then start without them
  --inspect                   show identity, members, snapshot, last entry and damage
  --replay                    apply the log in memory, printing each command's name first
  --restore FILE --address HOST:PORT
                              start a new cluster from a backup
  --alone                     force a new cluster from this replica; writes may be lost
  --index-gap N               with --restore or --alone: how many log indexes and terms the new
                              cluster skips (default: estimated from the data)
  --skip NAME...              with --alone or --replay: leave out a command, timer or upgrade hook
  --move ID=HOST:PORT...      give members new addresses
)";

/// Puts `value` into the usage as the option's default. An empty value changes nothing.
inline void show_default(std::string& text, const std::string& option, const std::string& value) {
    if (value.empty()) return;
    const std::size_t begin = text.find("\n  " + option + " ");
    const std::size_t end = text.find('\n', begin + 1);
    const std::size_t open = text.find('(', begin);
    if (open < end)
        text.replace(open + 1, text.find(')', open) - open - 1, value);
    else
        text.insert(end, " (" + value + ")");
}

/// Returns the text of --help, with the defaults that the program has chosen.
inline std::string usage_with(const NodeOptions& defaults) {
    auto milliseconds = [](Duration time) {
        return std::to_string(time / std::chrono::milliseconds(1));
    };
    std::string text = usage;
    if (defaults.id.value > 0) show_default(text, "--id", std::to_string(defaults.id.value));
    show_default(text, "--dir", defaults.directory);
    show_default(text, "--bind", defaults.bind);
    show_default(text, "--advertise", defaults.advertise);
    show_default(text, "--cluster", defaults.cluster);
    show_default(text, "--timeout", milliseconds(defaults.timeout));
    show_default(text, "--change-timeout", milliseconds(defaults.change_timeout));
    show_default(text, "--heartbeat", milliseconds(defaults.heartbeat));
    show_default(text, "--election-timeout", milliseconds(defaults.election_timeout));
    if (defaults.lease_drift)
        show_default(text, "--lease-drift", milliseconds(*defaults.lease_drift));
    show_default(text, "--priority", std::to_string(defaults.priority));
    show_default(text, "--snapshot-every", std::to_string(defaults.snapshot_every));
    show_default(text, "--log-bytes-max", std::to_string(defaults.log_bytes_max));
    if (defaults.fork_snapshots) show_default(text, "--fork-snapshots", "on");
    if (defaults.cluster_version_max != UINT64_MAX)
        show_default(text, "--cluster-version-max", std::to_string(defaults.cluster_version_max));
    if (defaults.hold_version)
        show_default(text, "--hold-version", std::to_string(*defaults.hold_version));
    show_default(text, "--http", defaults.http);
    return text;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_USAGE_HPP
