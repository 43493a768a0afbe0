// Checks that FileStorage and the encoding read the directory `data` of file-storage-v2: a
// snapshot, and a compacted log with a vote, a joint membership and an overwritten entry.
#include <cstdint>
#include <little_raft_file_storage.hpp>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "holds.hpp"

using namespace little_raft;

struct Put {
    std::int32_t id = 0;
    double real = 0;
    enum Kind : std::uint8_t { plain, other } kind = plain;
    std::vector<std::optional<bool>> flags = {};
    std::map<std::string, std::variant<std::uint64_t, std::string>> values = {};
    bool operator==(const Put&) const = default;
};
void fields(auto& bytes, Put& put) { bytes(put.id, put.real, put.kind, put.flags, put.values); }

using PutLog = FileStorage<Put, Membership>;
using Saved = Snapshot<Put, Membership>;

Put put(int n) {
    return {-n, n + 0.5, Put::other, {true, std::nullopt}, {{"a", UINT64_MAX}, {"\xff", "b"}}};
}

int main() {
    Directory directory("data");
    const Saved snapshot = decode<Saved>(directory.read("snapshot")).value();
    HOLDS(snapshot.last_included == LogPosition{{1}, {2}} && snapshot.data == put(2));
    const auto stored = PutLog(directory).load();
    const auto& log = stored.entries;
    HOLDS(stored.term == Term{7} && stored.voted_for == ReplicaId{3});
    HOLDS(stored.last_included == snapshot.last_included && log.size() == 3);
    HOLDS(log[0].term == Term{2} && std::get<Put>(log[0].command) == put(3));
    HOLDS(log[2].term == Term{7} && std::get<Put>(log[2].command) == put(5));
    for (const Membership& joint : {std::get<Membership>(log[1].command), snapshot.membership}) {
        HOLDS(!joint.members.at(0).learner && joint.members.at(1).learner);
        HOLDS(joint.members[1].address == "d:4" && joint.outgoing.at(0).id == ReplicaId{3});
    }
    {
        PutLog more(directory);
        more.load();
        more.append({6}, {{{7}, put(6)}});
        HOLDS(more.sync());
    }
    HOLDS(std::get<Put>(PutLog(directory).load().entries.at(3).command) == put(6));
}
