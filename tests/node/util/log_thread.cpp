// The thread that writes the log, when its reader stalls.
//
// Group: node
#include "little_raft/node/util/log_thread.hpp"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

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

TEST_CASE("log_thread_reports_a_stall_of_standard_error_there") {
    using little_raft::node::Event;
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    // The pipe is full, so the first line stalls, and there is only one gap.
    const std::string filler(static_cast<std::size_t>(::fcntl(ends[1], F_GETPIPE_SZ)), '.');
    REQUIRE(::write(ends[1], filler.data(), filler.size()) == std::ssize(filler));
    const int usual = ::dup(STDERR_FILENO);
    ::dup2(ends[1], STDERR_FILENO);
    ::close(ends[1]);
    const auto hook = little_raft::node::detail::never_stalling(little_raft::node::print_event);
    const std::string line(200, 'x');
    for (int count = 0; count < 10'000; ++count) hook({Event::info, line});

    const std::string_view report = "5904 lines are missing here, because the log stalled\n";
    std::string written;
    for (char bytes[4096]; written.find(report) == written.npos;) {
        pollfd readable{ends[0], POLLIN, 0};
        if (::poll(&readable, 1, 60'000) != 1) break;
        written.append(bytes, static_cast<std::size_t>(::read(ends[0], bytes, sizeof(bytes))));
    }
    ::dup2(usual, STDERR_FILENO);
    ::close(usual);
    ::close(ends[0]);
    CHECK(written.find(report) != written.npos);
}
