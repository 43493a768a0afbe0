// Whole Nodes in a process that can start no further thread for a while.
#include "tests/node/fixtures/nodes.hpp"
#include "tests/node/fixtures/shortage.hpp"

// A thread of its own saves Rows, loads it or computes its digest.
using namespace node_tests;

TEST_CASE("thread_shortage_prevents_a_start_and_loses_nothing") {
    const Scratch scratch;
    Node<Rows>(sole_voter(scratch)).submit("stored").get();
    {
        const NoThreads shortage;
        CHECK_THROWS_AS(Node<Rows>{sole_voter(scratch)}, std::system_error);
    }
    CHECK(Node<Rows>(sole_voter(scratch)).read(&Rows::rows).get() ==
          std::vector<std::string>{"stored"});
}

TEST_CASE("thread_shortage_fails_verify_but_no_command") {
    NodeTestCluster<Rows> nodes(cluster_of(2, [](std::size_t index, NodeOptions& made) {
        tolerate_stalls(index, made);
        no_snapshots(index, made);
    }));
    REQUIRE(nodes[0].verify().get().all_agree());
    {
        const NoThreads shortage;
        CHECK(error_of(nodes[0].verify()) == NodeError::not_done);
        CHECK_NOTHROW(nodes[0].submit("a").get());
    }
    CHECK(nodes[0].verify().get().all_agree());
}

TEST_CASE("thread_shortage_delays_the_transfer_of_a_snapshot") {
    std::atomic<bool> has_complained = false;
    NodeTestCluster<Rows> nodes(cluster_of(1, [&](std::size_t, NodeOptions& made) {
        made.on_event = [&](const node::Event& event) {
            if (event.text.starts_with("the snapshot cannot be sent")) has_complained = true;
        };
    }));
    write_first_snapshot(nodes[0], nodes.options(0).snapshot_every,
                         [&] { nodes[0].submit("a").get(); });
    const NodeOptions& learner = nodes.options(nodes.start_joining());
    std::future<void> added;
    {
        const NoThreads shortage;
        added = nodes[0].add({learner.id, learner.address, true});
        REQUIRE(eventually([&] { return has_complained.load(); }));
    }
    added.get();
    CHECK(nodes[1].read(&Rows::rows).get() == nodes[0].read(&Rows::rows).get());
}
