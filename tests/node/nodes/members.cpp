// Who is a member and who leads among whole Nodes: add, remove and transfer when something is slow,
// and priorities.
#include <atomic>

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
            if (event.text.find("the leader is handing over") != event.text.npos &&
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

TEST_CASE("placement_of_real_nodes") {
    using node_tests::Length;
    NodeTestCluster<Length> cluster(node_tests::cluster_of(
        3, [](std::size_t index, NodeOptions& options) { options.priority = index == 0 ? 7 : 0; }));
    cluster.delay(2, 75ms);
    cluster.kill(0);
    CHECK(cluster[cluster.leader()].submit("word").get() == 4);
    cluster.restart(0);
    // On a busy machine the first transfer may fail, and the next comes a minute later.
    auto leads = [&] { return cluster[0].status().raft.role == Role::leader; };
    CHECK((node_tests::eventually(leads) || node_tests::eventually(leads)));
    CHECK(cluster[0].submit("more").get() == 8);
}

}  // namespace

TEST_CASE("new_cluster_does_not_begin_at_the_address_of_a_running_clusters_member") {
    Scratch scratch;
    std::optional<Node<Length>> old(std::in_place, sole_voter(scratch));
    {
        const Node<Length> learner(joining(scratch, 2));
        old->add({{2}, own_address(2), true}).get();
    }
    NodeOptions first = options(scratch, 3, 0), second = options(scratch, 4, 0);
    first.members = second.members = {{{3}, own_address(2)}, {{4}, own_address(4)}};
    std::atomic<bool> stays_out = false;
    first.on_event = [&](const node::Event& event) {
        if (event.text.find("has a member at this address") != event.text.npos) stays_out = true;
    };
    std::optional<Node<Length>> founder(std::in_place, first);
    // The second founder starts later, so that the outcome does not depend on when `old` dials.
    CHECK(eventually([&] { return stays_out.load(); }));
    Node<Length> other(second);
    REQUIRE(error_of(other.submit("a", {.timeout = 4s})) == NodeError::not_done);

    old.reset();
    CHECK(founder.emplace(first).submit("ab").get() == 2);
}
