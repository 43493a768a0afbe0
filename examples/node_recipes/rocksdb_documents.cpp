// A service that stores documents in RocksDB.
#include "little_raft_node_rocksdb.hpp"
#include "little_raft_node_service.hpp"

struct Put {
    std::string key, text;
};
struct Key {
    std::string key;
};
LITTLE_RAFT_JSON(Put, key, text)
LITTLE_RAFT_JSON(Key, key)

struct Documents : little_raft::NodeRocksDb {
    using Command = std::variant<Put, Key>;  // A key alone deletes its document.
    void apply(const Command& command, const little_raft::NodeApplyContext& context) {
        if (auto* put = std::get_if<Put>(&command))
            write(context, [&](auto& batch) { batch.Put(put->key, put->text); });
        else
            write(context, [&](auto& batch) { batch.Delete(std::get<Key>(command).key); });
    }
    auto find(const Key& wanted) const { return get(wanted.key); }
};

int main(int argc, char** argv) {
    little_raft::NodeService<Documents> service(argc, argv);
    service.command<Put>("PUT /documents/{key}");
    service.command<Key>("DELETE /documents/{key}", {.frees_room = true});
    service.read<Key>("/documents/{key}", &Documents::find);
    return service.run();
}
