// An operator's commands as lines of text, and the status in one line.
#include "little_raft/node/api/administer.hpp"

#include <doctest/doctest.h>

#include <future>

namespace {

using namespace little_raft;
using Words = std::vector<std::string>;

/// Notes each call.
struct NotingReplica {
    std::future<void> add(const Member& member) {
        return note(fmt::format("add {} {} {}", member.id.value, member.address, member.learner));
    }
    std::future<void> remove(ReplicaId id) { return note(fmt::format("remove {}", id.value)); }
    std::future<void> transfer(ReplicaId id) { return note(fmt::format("transfer {}", id.value)); }
    std::future<void> backup(const std::string& file) { return note("backup " + file); }
    std::future<void> release_version() { return note("release"); }
    NodeStatus status() const { return {}; }

    std::future<void> note(const std::string& call) {
        calls.push_back(call);
        std::promise<void> end;
        if (fails)
            end.set_exception(std::make_exception_ptr(NodeError(NodeError::unknown, "why")));
        else
            end.set_value();
        return end.get_future();
    }

    Words calls;
    bool fails = false;
};

}  // namespace

TEST_CASE("administer_makes_the_call_of_its_line_and_waits_for_it") {
    const std::pair<const char*, const char*> rows[] = {
        {"add 4 d:1", "add 4 d:1 false"}, {" add\t4  d:1 learner\r\n", "add 4 d:1 true"},
        {"remove 2", "remove 2"},         {"transfer 3", "transfer 3"},
        {"backup file", "backup file"},   {"release-version", "release"}};
    for (const auto& row : rows) {
        NotingReplica replica;
        CHECK(administer(replica, row.first) == "ok");
        CHECK(replica.calls == Words{row.second});
        replica.fails = true;
        CHECK(administer(replica, row.first) == "error: why");
    }
}

TEST_CASE("administer_shows_the_status_in_one_line") {
    NotingReplica replica;
    CHECK(administer(replica, "status") ==
          "replica 0, leader none, term 0, applied 0, identity none, members none");
    NodeStatus status;
    status.raft.id = {1};
    status.raft.leader = ReplicaId{2};
    status.raft.term = {3};
    status.raft.last_applied = {4};
    status.raft.commit_index = {5};
    status.identity = "ab";
    status.membership.members = {{{1}, "a:1", true}, {{2}, "b:1"}};
    status.node_version = 2;
    status.lost_disk = status.stopped = true;
    status.fault = "why";
    CHECK(to_string(status) ==
          "replica 1, leader 2, term 3, applied 4, identity ab, members 1=a:1 (learner) 2=b:1, "
          "version 2, disk lost, stopped why");
}
