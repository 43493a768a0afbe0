// submit_then and read_then, and options that only change how fast calls end.
#include <array>
#include <asio/io_context.hpp>

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
using namespace std::chrono_literals;

/// Returns a move-only handler, and the future of what that is given.
template <class T>
auto catcher() {
    std::promise<NodeResult<T>> promise;
    auto future = promise.get_future();
    auto handler = [kept = std::move(promise)](NodeResult<T> result) mutable {
        kept.set_value(std::move(result));
    };
    return std::pair(std::move(handler), std::move(future));
}

NodeResult<std::size_t> submit(Node<Length>& replica, const std::string& command) {
    auto [handler, future] = catcher<std::size_t>();
    replica.submit_then(command, std::move(handler));
    return future.get();
}

template <class Read>
auto read(Node<Length>& replica, Read look) {
    auto [handler, future] = catcher<Node<Length>::ResultOf<Read>>();
    replica.read_then(look, std::move(handler));
    return future.get();
}

}  // namespace

TEST_CASE("handlers_get_results") {
    Scratch scratch;
    Node<Length> one(options(scratch, 1, 1));
    CHECK(submit(one, "abc").value() == 3);
    CHECK(read(one, &Length::sum).value() == 3);
    CHECK(read(one, [](const Length&) {}).has_value());
    CHECK(*read(one, [](const Length& all) {
               return std::make_unique<std::size_t>(all.sum);
           }).value() == 3);

    const auto thrown = submit(one, "");
    REQUIRE(!thrown.has_value());
    CHECK(thrown.error().kind == NodeError::threw);
    CHECK_THROWS_WITH_AS(thrown.value(), "empty", NodeError);
    const auto unread = read(one, [](const Length&) -> int { throw std::out_of_range("absent"); });
    CHECK(unread.error().kind == NodeError::threw);
    CHECK(submit(one, std::string(17 << 20, 'x')).error().kind == NodeError::refused);

    one.stop();
    one.wait();
    CHECK(submit(one, "late").error().kind == NodeError::not_done);
}

TEST_CASE("handlers_keep_the_order_of_all_sizes") {
    NodeTestCluster<Length> nodes(cluster_of(2));
    for (Node<Length>* replica : {&nodes[0], &nodes[1]}) {
        std::size_t sum = replica->submit("x").get();
        std::vector<std::size_t> expected, answers;
        for (int round = 0; round < 3; ++round)
            for (std::size_t size : {1U, 2040U, 2050U, 7U, 300'000U, 9U, 1'100'000U, 250'000U}) {
                expected.push_back(sum += size);
                const std::array<std::size_t, 32> too_large_to_be_inline{size};
                replica->submit_then(std::string(size, 'x'),
                                     [&answers, too_large_to_be_inline](auto result) {
                                         answers.push_back(result.value());
                                         if (too_large_to_be_inline[0] == 7)
                                             throw std::runtime_error("this is only logged");
                                     });
            }
        replica->submit("x").get();
        CHECK(answers == expected);
    }
}

TEST_CASE("handlers_that_retry_on_a_stopped_node") {
    Scratch scratch;
    Node<Length> one(options(scratch, 1, 1));
    one.stop();
    one.wait();
    struct Retry {
        Node<Length>* replica;
        std::unique_ptr<int> left;
        int* calls;
        void operator()(const NodeResult<std::size_t>&) {
            ++*calls;
            if (--*left > 0) replica->submit_then("x", Retry{replica, std::move(left), calls});
        }
    };
    int calls = 0;
    one.submit_then("x", Retry{&one, std::make_unique<int>(50'000), &calls});
    CHECK(calls == 50'000);
}

TEST_CASE("lease_reads_need_no_follower") {
    Scratch scratch;
    auto with_lease = [&](std::uint64_t id, Duration drift) {
        NodeOptions made = options(scratch, id, 2);
        made.lease_drift = drift;
        return made;
    };
    CHECK_THROWS_AS(Node<Length>(with_lease(1, 500ms)), std::invalid_argument);
    asio::io_context loops[2];
    Node<Length> replicas[] = {{loops[0], with_lease(1, 10ms)}, {loops[1], with_lease(2, 10ms)}};
    // On a busy machine the lease may be over before the read.
    CHECK(eventually([&] {
        for (auto answer = replicas[0].submit("x");
             answer.wait_for(0s) != std::future_status::ready;)
            for (asio::io_context& loop : loops) loop.run_for(2ms);
        const std::size_t leader = replicas[0].status().raft.role == Role::leader ? 0 : 1;
        auto sum = replicas[leader].read(&Length::sum, 200ms);
        while (sum.wait_for(0s) != std::future_status::ready) loops[leader].run_for(2ms);
        return !error_of(std::move(sum));
    }));
}

TEST_CASE("log_thread_is_only_for_the_default_hook") {
    using Function = void (*)(const node::Event&);
    const Function own = [](const node::Event&) {};
    CHECK(!node::detail::is_default_hook(own));
    CHECK(node::detail::is_default_hook(node::print_event));
    CHECK(!node::detail::is_default_hook({}));
}
