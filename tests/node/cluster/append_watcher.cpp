// How the loop hears of the end of a direct append.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/cluster/append_watcher.hpp"

#include <doctest/doctest.h>

#include <asio/io_context.hpp>
#include <optional>

using namespace little_raft;
using namespace std::chrono_literals;

TEST_CASE("append_watcher_tells_of_each_end_until_it_is_stopped") {
    asio::io_context io;
    node::detail::AioWriter writer;
    REQUIRE(writer.is_available());
    int ends = 0;
    std::optional<node::detail::AppendWatcher<node::detail::AioWriter>> watcher;
    watcher.emplace(io.get_executor(), writer, [&] { ++ends; });
    const auto signal_end = [&] { return ::eventfd_write(writer.event_descriptor(), 1) == 0; };
    for (int append = 1; append <= 2; ++append) {
        io.poll();
        REQUIRE(signal_end());
        while (ends < append) REQUIRE(io.run_one_for(60s) == 1);
    }
    REQUIRE(signal_end());
    SUBCASE("by stop") { watcher->stop(); }
    SUBCASE("by its destructor") { watcher.reset(); }
    io.run_for(60s);
    CHECK(io.stopped());
    CHECK(ends == 2);
    watcher.reset();
    CHECK(signal_end());  // The descriptor is still open.
}
