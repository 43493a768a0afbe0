// What INFO and RAFT STATUS tell of the server.
#ifndef KV_INFO_HPP
#define KV_INFO_HPP

#include <sys/resource.h>

#include <set>

#include "../base/parts.hpp"
#include "context.hpp"

namespace kv {

inline constexpr std::string_view redis_version = "7.0.0";  // Whose commands these are.
inline constexpr std::string_view redis_mode = "cluster";   // As its clients take this one.

class Info {
 public:
    using Fields = std::vector<std::pair<std::string, std::string>>;

    explicit Info(const ServerContext& server) : server_(server) {}

    /// The sections that an INFO command names.
    std::string text_for(const Words& words) {
        using Section = std::pair<std::string_view, Fields (Info::*)()>;
        static constexpr Section sections[] = {
            {"Server", &Info::server_fields}, {"Clients", &Info::client_fields},
            {"Memory", &Info::memory_fields}, {"Persistence", &Info::disk_fields},
            {"Stats", &Info::stats_fields},   {"Replication", &Info::replication_fields},
            {"CPU", &Info::cpu_fields},       {"Raft", &Info::raft_fields},
            {"Cluster", &Info::shard_fields}, {"Keyspace", &Info::keyspace_fields},
        };
        std::string text;
        // Clients forget the sections and keep the last field of a name. So the role is that of
        // Redis where both were asked for.
        std::set<std::string> names;
        for (const auto& [title, fields] : sections) {
            bool asked = words.size() == 1;
            for (std::size_t i = 1; i < words.size(); ++i)
                asked = asked || equals_nocase(words[i], title) || equals_nocase(words[i], "all") ||
                        equals_nocase(words[i], "everything") || equals_nocase(words[i], "default");
            if (!asked) continue;
            text += (text.empty() ? "# " : "\r\n# ") + std::string(title) + "\r\n";
            for (const auto& [name, value] : (this->*fields)())
                if (names.insert(name).second) text += name + ":" + value + "\r\n";
        }
        return text;
    }

    Fields raft_fields() {
        const auto& status = server_.status;
        static constexpr std::string_view roles[] = {"follower", "pre_candidate", "candidate",
                                                     "leader"};
        static constexpr std::string_view disks[] = {"log", "marked", "empty", "lost"};
        Fields fields = {
            {"id", to_text(status.id.value)},
            {"role", std::string(roles[static_cast<std::size_t>(status.role)])},
            {"term", to_text(status.term.value)},
            {"voted_for", status.voted_for ? to_text(status.voted_for->value) : ""},
            {"leader", status.leader ? to_text(status.leader->value) : ""},
            {"commit_index", to_text(status.commit_index.value)},
            {"last_applied", to_text(status.last_applied.value)},
            {"snapshot_index", to_text(status.snapshot.index.value)},
            {"snapshot_term", to_text(status.snapshot.term.value)},
            {"first_log_index", to_text(status.first_log_index.value)},
            {"last_log_index", to_text(status.last_log_index.value)},
            {"cluster_identity", node::detail::to_hex(server_.storage.identity())},
            {"cluster_version", to_text(server_.storage.cluster_version())},
            {"script_steps", to_text(server_.machine.batch_work().steps())},
            {"disk", std::string(disks[server_.peer_info.introduction().disk])},
            {"commits_contradicted", server_.storage.contradiction() ? "yes" : "no"},
            {"direct_appends", server_.storage.uses_direct_appends() ? "yes" : "no"},
            {"elections_started", to_text(status.counters.elections_started)},
            {"members_change", server_.view.membership().outgoing.empty() ? "no" : "yes"},
            {"messages_dropped", to_text(status.counters.dropped)},
            {"messages_malformed", to_text(status.counters.malformed)},
            {"snapshots_sent", to_text(status.counters.snapshots_sent)},
            {"sent", by_kind(status.counters.sent)},
            {"received", by_kind(status.counters.received)},
        };
        for (const auto& peer : status.progress) {
            auto member = server_.view.members().find(peer.id);
            if (member == server_.view.members().end()) continue;
            bool connected = peer.id == server_.id || server_.view.is_connected(peer.id);
            std::string text = "address=" + member->second.text() +
                               ",connected=" + (connected ? "yes" : "no") +
                               ",votes=" + (peer.votes ? "yes" : "no");
            if (peer.votes_outgoing) text += ",outgoing=yes";
            if (server_.is_leader()) text += ",match_index=" + to_text(peer.match_index.value);
            if (const std::uint64_t priority = server_.peer_info.priority_of(peer.id); priority > 0)
                text += ",priority=" + to_text(priority);
            if (peer.lost || server_.peer_info.has_lost_disk(peer.id)) text += ",lost_disk=yes";
            if (server_.peer_info.is_contradicted(peer.id)) text += ",contradicted=yes";
            fields.push_back({"member_" + to_text(peer.id.value), text});
        }
        return fields;
    }

 private:
    static std::string to_text(std::uint64_t value) { return std::to_string(value); }

    Fields server_fields() {
        auto up = std::chrono::duration_cast<std::chrono::seconds>(Clock::now() - started_);
        return {{"redis_version", std::string(redis_version)},
                {"redis_mode", std::string(redis_mode)},
                {"little_raft_version", LITTLE_RAFT_VERSION},
                {"process_id", std::to_string(::getpid())},
                {"tcp_port", to_text(server_.options.port)},
                {"uptime_in_seconds", std::to_string(up.count())}};
    }

    Fields client_fields() {
        return {{"connected_clients", to_text(server_.figures.clients)},
                {"maxclients", to_text(server_.options.clients_max)},
                {"rejected_connections", to_text(server_.figures.clients_refused)},
                {"client_tls_failures", to_text(server_.figures.tls_failures)},
                {"client_buffers", to_text(server_.figures.buffered)},
                {"waiting_writes", to_text(server_.figures.waiting_writes)},
                {"waiting_forwarded_writes", to_text(server_.figures.waiting_forwarded)},
                {"waiting_reads", to_text(server_.figures.waiting_reads)}};
    }

    Fields memory_fields() {
        return {{"used_memory_dataset", to_text(server_.machine.store().used_bytes())},
                {"maxmemory", to_text(server_.options.memory_max)},
                {"maxmemory_policy", "noeviction"}};
    }

    Fields disk_fields() {
        auto figures = server_.storage.figures();
        return {{"loading", server_.machine.is_loading() ? "1" : "0"},
                {"syncs", to_text(figures.syncs)},
                {"last_sync_microseconds", std::to_string(figures.last.count())},
                {"usual_sync_microseconds", std::to_string(figures.usual.count())}};
    }

    Fields stats_fields() {
        const node::detail::TransportCounters& peers = server_.peers.counters();
        return {{"total_connections_received", to_text(server_.figures.clients_seen)},
                {"writes_done", to_text(server_.figures.writes_ended[0])},
                {"writes_redirected", to_text(server_.figures.writes_ended[1])},
                {"writes_overloaded", to_text(server_.figures.writes_ended[2])},
                {"writes_unknown", to_text(server_.figures.writes_ended[3])},
                {"writes_forwarded", to_text(server_.figures.writes_forwarded)},
                {"writes_resent", to_text(server_.figures.writes_resent)},
                {"writes_of_followers", to_text(server_.figures.writes_of_followers)},
                {"reads_done", to_text(server_.figures.reads_done)},
                {"reads_abandoned", to_text(server_.figures.reads_abandoned)},
                {"peer_connects", to_text(peers.connects)},
                {"peer_refused_cluster", to_text(peers.refused_cluster)},
                {"peer_refused_tls", to_text(peers.refused_tls)},
                {"peer_refused_secret", to_text(peers.refused_secret)},
                {"peer_refused_unknown", to_text(peers.refused_unknown)},
                {"peer_refused_garbage", to_text(peers.refused_garbage)},
                {"peer_guests", to_text(peers.guests)},
                {"peer_ignored", to_text(peers.ignored)},
                {"peer_malformed", to_text(peers.malformed)},
                {"peer_dropped", to_text(peers.dropped)}};
    }

    /// In the names of Redis, for tools that look for them.
    Fields replication_fields() {
        const auto& status = server_.status;
        Fields fields = {{"role", server_.is_leader() ? "master" : "slave"}};
        auto leader = server_.view.members().end();
        if (status.leader) leader = server_.view.members().find(*status.leader);
        if (!server_.is_leader()) {
            bool known = leader != server_.view.members().end();
            fields.push_back({"master_host", known ? leader->second.host : ""});
            fields.push_back({"master_port", to_text(known ? leader->second.port : 0)});
            fields.push_back({"master_link_status", known ? "up" : "down"});
            fields.push_back({"slave_read_only", server_.options.forwards_writes ? "0" : "1"});
        }
        Fields followers;
        for (const auto& peer : status.progress) {
            auto member = server_.view.members().find(peer.id);
            if (!server_.is_leader() || peer.id == server_.id ||
                member == server_.view.members().end())
                continue;
            followers.push_back(
                {"slave" + to_text(followers.size()),
                 "ip=" + member->second.host + ",port=" + to_text(member->second.port) +
                     ",state=" + (server_.view.is_connected(peer.id) ? "online" : "offline") +
                     ",offset=" + to_text(peer.match_index.value) + ",lag=0"});
        }
        fields.push_back({"connected_slaves", to_text(followers.size())});
        fields.insert(fields.end(), followers.begin(), followers.end());
        fields.push_back({"master_repl_offset", to_text(status.last_applied.value)});
        return fields;
    }

    static std::string by_kind(const std::uint64_t (&counts)[6]) {
        static constexpr std::string_view kinds[] = {
            "request_vote",    "vote_response",    "append_entries",
            "append_response", "install_snapshot", "timeout_now",
        };
        std::string text;
        for (std::size_t i = 0; i < std::size(kinds); ++i)
            text += (i > 0 ? "," : "") + std::string(kinds[i]) + "=" + to_text(counts[i]);
        return text;
    }

    Fields cpu_fields() {
        rusage used{};
        getrusage(RUSAGE_SELF, &used);
        auto seconds = [](const timeval& time) {
            std::string microseconds = std::to_string(time.tv_usec);
            return std::to_string(time.tv_sec) + "." + std::string(6 - microseconds.size(), '0') +
                   microseconds;
        };
        return {{"used_cpu_sys", seconds(used.ru_stime)},
                {"used_cpu_user", seconds(used.ru_utime)}};
    }

    Fields shard_fields() { return {{"cluster_enabled", "1"}}; }

    Fields keyspace_fields() {
        const Store& store = server_.machine.store();
        if (store.size() == 0) return {};
        return {{"db0", "keys=" + to_text(store.size()) + ",expires=" + to_text(store.expiring()) +
                            ",avg_ttl=0"}};
    }

    using Clock = std::chrono::steady_clock;

    const ServerContext& server_;
    Clock::time_point started_ = Clock::now();
};

}  // namespace kv

#endif  // KV_INFO_HPP
