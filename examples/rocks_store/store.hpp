// Keys and values in RocksDB, as the machine of a Node.
//
// A new machine simply derives from NodeRocksDb, as ../guide/node_databases.md shows. This store
// has the adapter as a member, because a base class would hide names in existing derived classes.
#pragma once

#include "little_raft_node.hpp"
#include "little_raft_node_rocksdb.hpp"

class Store {
 public:
    using NodeState = little_raft::NodeStateOnDisk;
    static constexpr bool node_has_thread = true;  // The database may wait for its disk.

    struct Command {
        enum Kind { put, append, erase } kind = put;
        std::string key, value;
    };

    /// Returns the new length of the value.
    std::size_t apply(const Command& command, const little_raft::NodeApplyContext& context) {
        std::string value;
        if (command.kind == Command::put) value = command.value;
        if (command.kind == Command::append) value = get(command.key) + command.value;

        const std::string key = user_prefix + command.key;
        db_.write(context, [&](rocksdb::WriteBatch& batch) {
            value.empty() ? batch.Delete(key) : batch.Put(key, value);
        });
        return value.size();
    }

    /// Empty if there is no such key.
    std::string get(const std::string& key) const {
        return db_.get(user_prefix + key).value_or("");
    }

    void open(const std::filesystem::path& directory) { db_.open(directory); }
    void close() { db_.close(); }
    std::string position() const { return db_.position(); }
    void checkpoint(const std::filesystem::path& directory) { db_.checkpoint(directory); }
    auto node_digest() const { return db_.node_digest(); }
    void node_keep_writes_for_test() { db_.node_keep_writes_for_test(); }
    static bool node_file_never_changes(std::string_view name) {
        return little_raft::NodeRocksDb::node_file_never_changes(name);
    }

 private:
    /// Existing databases of this store have their position among the keys. Existing programs call
    /// apply() any number of times for one command or timer.
    struct NodeRocksDbOfStore : little_raft::NodeRocksDb {
        NodeRocksDbOfStore()
            : NodeRocksDb({.position_key = "position"},
                          little_raft::node::detail::Contexts::unchecked) {}
    };

    static constexpr const char* user_prefix = "user/";

    NodeRocksDbOfStore db_;
};
