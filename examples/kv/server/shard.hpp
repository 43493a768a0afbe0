// CLUSTER: the replicas as clients of Redis Cluster see them, which is one shard that has all slots
// and whose master is the leader.
#ifndef KV_SHARD_HPP
#define KV_SHARD_HPP

#include "../base/parts.hpp"
#include "../store/commands.hpp"

namespace kv {

/// While nobody leads, the last leader is still named the master, as in Redis during a failover:
/// clients that are told of slots without a master give up, and others ask again.
class Shard {
 public:
    /// Replies go into `reply`. All of these outlive it.
    Shard(ReplicaId id, const Transport& transport, const little_raft::Status& status,
          std::string& reply)
        : id_(id), transport_(transport), status_(status), reply_(reply) {}

    /// False if there is no such subcommand, or not with so many words.
    bool serve(const Words& words, Protocol protocol) {
        std::string_view what = words[1];
        if (equals_nocase(what, "keyslot") && words.size() == 3)
            reply_integer(reply_, static_cast<std::int64_t>(cluster_slot(words[2])));
        else if (words.size() != 2)
            return false;
        else if (equals_nocase(what, "slots"))
            reply_slots(protocol);
        else if (equals_nocase(what, "shards"))
            reply_shards(protocol);
        else if (equals_nocase(what, "nodes"))
            reply_text(reply_, protocol, nodes_text());
        else if (equals_nocase(what, "info"))
            reply_text(reply_, protocol, info_text());
        else if (equals_nocase(what, "myid"))
            reply_bulk(reply_, name_of(id_));
        else
            return false;
        return true;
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
        const auto& members = transport_.members();
        auto master = transport_.last_leader();
        if (!master || !members.contains(*master)) return {};
        std::vector<Node> nodes{{*master, members.at(*master)}};
        for (const auto& [id, address] : members)
            if (id != *master) nodes.push_back({id, address});
        return nodes;
    }

    bool is_up(ReplicaId id) const { return id == id_ || transport_.is_connected(id); }

    /// Redis' nodes have names of 40 characters.
    static std::string name_of(ReplicaId id) {
        std::string name = std::to_string(id.value);
        return std::string(40 - name.size(), '0') + name;
    }

    void reply_slots(Protocol protocol) {
        auto all = nodes();
        reply_array(reply_, all.empty() ? 0 : 1);
        if (all.empty()) return;
        reply_array(reply_, 2 + all.size());
        reply_integer(reply_, 0);
        reply_integer(reply_, slot_count - 1);
        for (const auto& [id, address] : all) {
            reply_array(reply_, 4);
            reply_bulk(reply_, address.host);
            reply_integer(reply_, address.port);
            reply_bulk(reply_, name_of(id));
            reply_map(reply_, protocol, 0);  // Other names of its host.
        }
    }

    void reply_shards(Protocol protocol) {
        auto all = nodes();
        reply_array(reply_, all.empty() ? 0 : 1);
        if (all.empty()) return;
        reply_map(reply_, protocol, 2);
        reply_bulk(reply_, "slots");
        reply_array(reply_, 2);
        reply_integer(reply_, 0);
        reply_integer(reply_, slot_count - 1);
        reply_bulk(reply_, "nodes");
        reply_array(reply_, all.size());
        for (const Node& node : all) reply_node(node, node.first == all[0].first, protocol);
    }

    void reply_node(const Node& node, bool is_master, Protocol protocol) {
        const auto& [id, address] = node;
        auto field = [this](std::string_view name, std::string_view value) {
            reply_bulk(reply_, name);
            reply_bulk(reply_, value);
        };
        reply_map(reply_, protocol, 7);
        field("id", name_of(id));
        reply_bulk(reply_, "port");
        reply_integer(reply_, address.port);
        field("ip", address.host);
        field("endpoint", address.host);
        field("role", is_master ? "master" : "replica");
        reply_bulk(reply_, "replication-offset");
        reply_integer(reply_, static_cast<std::int64_t>(offset_of(id)));
        field("health", is_up(id) ? "online" : "fail");
    }

    /// What is known here: of others only the leader knows.
    std::uint64_t offset_of(ReplicaId id) const {
        if (id == id_) return status_.last_applied.value;
        for (const auto& peer : status_.progress)
            if (peer.id == id) return peer.match_index.value;
        return 0;
    }

    std::string nodes_text() const {
        auto all = nodes();
        std::string text;
        for (const auto& [id, address] : all) {
            bool is_master = id == all[0].first;
            text += name_of(id) + " " + address.client_text() + "@" +
                    std::to_string(address.peer_port) + " " + (id == id_ ? "myself," : "") +
                    (is_master ? "master" : "slave") + (is_up(id) ? "" : ",fail") + " " +
                    (is_master ? "-" : name_of(all[0].first)) + " 0 0 " +
                    std::to_string(status_.term.value) +
                    (is_up(id) ? " connected" : " disconnected") +
                    (is_master ? " 0-" + std::to_string(slot_count - 1) : "") + "\n";
        }
        return text;
    }

    std::string info_text() const {
        bool works = transport_.leader().has_value();
        std::string slots = std::to_string(slot_count), term = std::to_string(status_.term.value);
        return std::string("cluster_state:") + (works ? "ok" : "fail") +
               "\r\ncluster_slots_assigned:" + slots +
               "\r\ncluster_slots_ok:" + (works ? slots : "0") +
               "\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:" + (works ? "0" : slots) +
               "\r\ncluster_known_nodes:" + std::to_string(transport_.members().size()) +
               "\r\ncluster_size:1\r\ncluster_current_epoch:" + term +
               "\r\ncluster_my_epoch:" + term + "\r\n";
    }

    ReplicaId id_;
    const Transport& transport_;
    const little_raft::Status& status_;
    std::string& reply_;
};

}  // namespace kv

#endif  // KV_SHARD_HPP
