// add, remove and transfer when something is slow.
//
// Group: node
#include <atomic>

#include "little_raft/node/cluster/membership_change.hpp"
#include "little_raft/node/transport/transport.hpp"
#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;

TEST_CASE("admin_transfer_that_has_begun_is_not_refused") {
    std::atomic<bool> pauses = false;
    std::promise<void> resume;
    NodeTestCluster<Length> nodes(cluster_of(3, [&](std::size_t index, NodeOptions& made) {
        made.timeout = 4s;
        if (index != 1) return;
        made.on_event = [&](const node::Event& event) {
            if (event.text.find("the leader hands over") != event.text.npos &&
                pauses.exchange(false))
                resume.get_future().wait();
        };
    }));
    std::optional<NodeError::Kind> error;
    // On a busy machine, replica 2 may lead already, or answer too late for the transfer to begin.
    const bool has_begun = eventually([&] {
        make_leader(nodes, 0);
        for (std::size_t index = 0; index < 3; ++index) nodes[index].submit("x", 60s).get();
        pauses = true;
        error = error_of(nodes[0].transfer({2}));
        return !pauses.exchange(false);
    });
    resume.set_value();
    CHECK(has_begun);
    CHECK(error == NodeError::unknown);
}

TEST_CASE("admin_slow_addition_blocks_nothing") {
    NodeTestCluster<Length> nodes(cluster_of(3, tolerate_stalls));
    Node<Length>& one = nodes[0];
    one.submit("x").get();
    auto absent = one.add({{7}, own_address(7)});
    REQUIRE(eventually([&] { return !error_of(one.transfer({2})); }));
    one.remove({3}).get();
    CHECK((absent.wait_for(0s) == std::future_status::timeout));
    one.remove({7}).get();
    CHECK(error_of(std::move(absent)) == NodeError::unknown);

    auto elsewhere = nodes[1].add({{6}, own_address(6)});
    REQUIRE(eventually([&] { return !error_of(one.remove({6})); }));
    CHECK(error_of(std::move(elsewhere)) == NodeError::unknown);

    const std::size_t fourth = nodes.start_joining();
    nodes.stop(fourth);
    auto late = one.add({{4}, nodes.options(fourth).address});
    auto refused = one.remove({9}), to_the_late = one.transfer({4});
    CHECK(error_of(std::move(refused)) == NodeError::refused);
    nodes.restart(fourth);
    CHECK(!error_of(std::move(late)));
    CHECK(!error_of(std::move(to_the_late)));
}

TEST_CASE("admin_learner_catches_up_in_rounds") {
    struct NoIds {
        void note_members(const Membership&) {}
        bool was_member(ReplicaId) const { return false; }
    } ids;
    asio::io_context io;
    node::Transport<int, Noop> transport(io, {.id = {1}});
    transport.set_members({{{1}, own_address(1)}, {{2}, own_address(2), true}});
    Status status;
    status.leader = ReplicaId{1};
    status.progress.push_back({.id = {2}});
    node::MemberChanges changes({1}, transport, ids, status, 1h);
    Time now = {};
    changes.add({2}, *node::Address::parse(own_address(2)), false, now, [](const auto&) {});
    auto is_promoted = [&](Duration later, std::uint64_t has, std::uint64_t committed) {
        status.progress[0].match_index = {has};
        status.last_log_index = status.commit_index = {committed};
        return changes.advance(now += later);
    };
    CHECK(!is_promoted(1ms, 1, 100));
    CHECK(!is_promoted(10s, 99, 110));
    CHECK(!is_promoted(1ms, 100, 110));
    CHECK(is_promoted(100ms, 110, 5000));
}

}  // namespace
