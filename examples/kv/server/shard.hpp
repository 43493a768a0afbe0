// CLUSTER: the replicas as clients of Redis Cluster see them, which is one shard that has all slots
// and whose master is the leader.
#ifndef KV_SHARD_HPP
#define KV_SHARD_HPP

#include "../base/parts.hpp"
#include "../store/commands.hpp"
#include "context.hpp"

namespace kv {

/// While nobody leads, the last leader is still named the master, as in Redis during a failover:
/// clients that are told of slots without a master give up, and others ask again.
class Shard {
 public:
    explicit Shard(const ServerContext& server) : server_(server) {}

    /// Returns the reply. Empty if the subcommand is unknown or has the wrong number of words.
    std::string serve(const Words& words, Protocol protocol) const {
        std::string reply;
        std::string_view what = words[1];
        if (equals_nocase(what, "keyslot") && words.size() == 3)
            reply_integer(reply, static_cast<std::int64_t>(cluster_slot(words[2])));
        else if (words.size() != 2)
            return {};
        else if (equals_nocase(what, "slots"))
            reply_slots(reply, protocol);
        else if (equals_nocase(what, "shards"))
            reply_shards(reply, protocol);
        else if (equals_nocase(what, "nodes"))
            reply_text(reply, protocol, nodes_text());
        else if (equals_nocase(what, "info"))
            reply_text(reply, protocol, info_text());
        else if (equals_nocase(what, "myid"))
            reply_bulk(reply, name_of(server_.id));
        return reply;
    }

    static bool knows(std::string_view subcommand) {
        for (std::string_view known : {"info", "keyslot", "myid", "nodes", "shards", "slots"})
            if (equals_nocase(subcommand, known)) return true;
        return false;
    }

 private:
    using Node = std::pair<ReplicaId, Address>;

    /// The master first. Empty if none has been known since this replica started.
    std::vector<Node> nodes() const {
        const auto& members = server_.view.members();
        auto master = server_.view.last_leader();
        if (!master || !members.contains(*master)) return {};
        std::vector<Node> nodes{{*master, members.at(*master)}};
        for (const auto& [id, address] : members)
            if (id != *master) nodes.push_back({id, address});
        return nodes;
    }

    bool is_up(ReplicaId id) const { return id == server_.id || server_.view.is_connected(id); }

    /// Redis' nodes have names of 40 characters.
    static std::string name_of(ReplicaId id) {
        std::string name = std::to_string(id.value);
        return std::string(40 - name.size(), '0') + name;
    }

    void reply_slots(std::string& reply, Protocol protocol) const {
        auto all = nodes();
        reply_array(reply, all.empty() ? 0 : 1);
        if (all.empty()) return;
        reply_array(reply, 2 + all.size());
        reply_integer(reply, 0);
        reply_integer(reply, slot_count - 1);
        for (const auto& [id, address] : all) {
            reply_array(reply, 4);
            reply_bulk(reply, address.host);
            reply_integer(reply, address.port);
            reply_bulk(reply, name_of(id));
            reply_map(reply, protocol, 0);  // Other names of its host.
        }
    }

    void reply_shards(std::string& reply, Protocol protocol) const {
        auto all = nodes();
        reply_array(reply, all.empty() ? 0 : 1);
        if (all.empty()) return;
        reply_map(reply, protocol, 2);
        reply_bulk(reply, "slots");
        reply_array(reply, 2);
        reply_integer(reply, 0);
        reply_integer(reply, slot_count - 1);
        reply_bulk(reply, "nodes");
        reply_array(reply, all.size());
        for (const Node& node : all) reply_node(reply, node, node.first == all[0].first, protocol);
    }

    void reply_node(std::string& reply, const Node& node, bool is_master, Protocol protocol) const {
        const auto& [id, address] = node;
        auto field = [&](std::string_view name, std::string_view value) {
            reply_bulk(reply, name);
            reply_bulk(reply, value);
        };
        reply_map(reply, protocol, 7);
        field("id", name_of(id));
        reply_bulk(reply, "port");
        reply_integer(reply, address.port);
        field("ip", address.host);
        field("endpoint", address.host);
        field("role", is_master ? "master" : "replica");
        reply_bulk(reply, "replication-offset");
        reply_integer(reply, static_cast<std::int64_t>(offset_of(id)));
        field("health", is_up(id) ? "online" : "fail");
    }

    /// What is known here: of others only the leader knows.
    std::uint64_t offset_of(ReplicaId id) const {
        if (id == server_.id) return server_.status.last_applied.value;
        for (const auto& peer : server_.status.progress)
            if (peer.id == id) return peer.match_index.value;
        return 0;
    }

    std::string nodes_text() const {
        auto all = nodes();
        std::string text;
        for (const auto& [id, address] : all) {
            bool is_master = id == all[0].first;
            text += name_of(id) + " " + address.client_text() + "@" +
                    std::to_string(address.peer_port) + " " + (id == server_.id ? "myself," : "") +
                    (is_master ? "master" : "slave") + (is_up(id) ? "" : ",fail") + " " +
                    (is_master ? "-" : name_of(all[0].first)) + " 0 0 " +
                    std::to_string(server_.status.term.value) +
                    (is_up(id) ? " connected" : " disconnected") +
                    (is_master ? " 0-" + std::to_string(slot_count - 1) : "") + "\n";
        }
        return text;
    }

    std::string info_text() const {
        bool works = server_.view.leader().has_value();
        std::string slots = std::to_string(slot_count),
                    term = std::to_string(server_.status.term.value);
        return std::string("cluster_state:") + (works ? "ok" : "fail") +
               "\r\ncluster_slots_assigned:" + slots +
               "\r\ncluster_slots_ok:" + (works ? slots : "0") +
               "\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:" + (works ? "0" : slots) +
               "\r\ncluster_known_nodes:" + std::to_string(server_.view.members().size()) +
               "\r\ncluster_size:1\r\ncluster_current_epoch:" + term +
               "\r\ncluster_my_epoch:" + term + "\r\n";
    }

    const ServerContext& server_;
};

}  // namespace kv

#endif  // KV_SHARD_HPP
