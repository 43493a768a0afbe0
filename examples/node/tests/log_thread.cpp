// The thread that writes the log, when its reader stalls.
#include "little_raft/node/util/log_thread.hpp"

#include <doctest/doctest.h>

#include <future>

TEST_CASE("log_thread_says_how_many_lines_a_stall_has_cost") {
    std::vector<std::string> written;
    std::promise<void> release;
    little_raft::node::detail::LogThread log(
        [&](const std::string& gap) { written.push_back(gap); });
    const auto add = [&, released = release.get_future().share()](int number) {
        log.add([&written, released, number] {
            released.wait();
            written.push_back(std::to_string(number));
        });
    };
    for (int number = 1; number <= 4099; ++number) add(number);
    release.set_value();
    while (!log.drain()) continue;
    add(4100);
    while (!log.drain()) continue;
    REQUIRE(written.size() == 4098);
    CHECK(written[4095] == "4096");
    CHECK(written[4096] == "3 lines are missing here, because the log stalled");
    CHECK(written[4097] == "4100");
}
