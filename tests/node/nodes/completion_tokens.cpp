// async_submit, async_read and async_read_when.
#include <asio/bind_executor.hpp>
#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/read.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>

#include "little_raft_node_asio.hpp"
#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;

// It has no text, whose release in another thread would look like a race to ThreadSanitizer.
struct LookFailed {};

std::size_t get_sum(const Length& length) { return length.sum; }

#ifdef ASIO_HAS_CO_AWAIT  // Asio 1.22 has no coroutines for clang++ with libstdc++.
asio::awaitable<void> count_letters(Node<Length>& node, std::thread::id thread) {
    auto later = async_submit(node, std::string(100, 'a'), asio::use_awaitable);
    const std::size_t before = co_await async_read(node, get_sum, asio::use_awaitable);
    const std::size_t sum = co_await std::move(later);
    CHECK(before == 3);
    CHECK(sum == 103);
    CHECK((std::this_thread::get_id() == thread));
    co_await async_submit(node, "", asio::use_awaitable);
}
#endif

TEST_CASE("tokens_futures_and_coroutines") {
    const Scratch scratch;
    Node<Length> node(sole_voter(scratch));
    const auto has_three = [](const Length& length) { return length.sum >= 3; };
    auto watch = async_read_when(node, has_three, get_sum, asio::use_future);
    for (int i = 0; i < 2; ++i)
        CHECK(async_submit(node, "abc", {.key = "once"}, asio::use_future).get() == 3);
    CHECK(watch.get() == 3);

    const auto never_holds = [](const Length&) { return false; };
    const auto look_fails = [](const Length&) { throw LookFailed(); };
    CHECK(error_of(async_read_when(node, never_holds, look_fails, 1ms, asio::use_future)) ==
          NodeError::not_done);
    CHECK_THROWS_AS(async_read(node, look_fails, asio::use_future).get(), LookFailed);

#ifdef ASIO_HAS_CO_AWAIT
    asio::io_context io;
    auto end = co_spawn(io, count_letters(node, std::this_thread::get_id()), asio::use_future);
    io.run();
    CHECK(error_of(std::move(end)) == NodeError::threw);
#endif
}

TEST_CASE("tokens_complete_on_their_executor") {
    const Scratch scratch;
    Node<Length> node(sole_voter(scratch));
    asio::io_context io;
    std::vector<std::string> ends;
    const auto handler = [&] {
        return asio::bind_executor(
            io, [&, move_only = std::unique_ptr<int>()](std::exception_ptr error, std::size_t sum) {
                CHECK(io.get_executor().running_in_this_thread());
                ends.push_back(error ? "error" : std::to_string(sum));
            });
    };
    async_submit(node, "ab", handler());
    io.run();  // The call is its only work.
    CHECK(ends == std::vector<std::string>{"2"});

    // A stopped node ends a call at once.
    node.stop();
    node.wait();
    asio::post(io, [&] {
        async_submit(node, "ab", handler());
        ends.push_back("returned");
    });
    io.restart();
    io.run();
    CHECK(ends == std::vector<std::string>{"2", "returned", "error"});
}

}  // namespace
