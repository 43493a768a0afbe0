// The thread that writes the log, when its reader keeps up and when it stalls.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/util/log_thread.hpp"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "tests/node/fixtures/waiting.hpp"
#include "tests/support/partial_calls.hpp"

using namespace thread_tests;

TEST_CASE("log_thread_says_how_many_lines_a_stall_has_cost") {
    std::vector<std::string> written;
    std::promise<void> release;
    node::detail::LogThread log([&](const std::string& gap) { written.push_back(gap); });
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
    CHECK(written[4096] == "3 log lines were dropped here, because the log output stalled");
    CHECK(written[4097] == "4100");
}

TEST_CASE("log_thread_reports_a_stall_of_standard_error_there") {
    using node::Event;
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    // The pipe is full, so the first line stalls, and there is only one gap.
    const std::string filler(static_cast<std::size_t>(::fcntl(ends[1], F_GETPIPE_SZ)), '.');
    REQUIRE(::write(ends[1], filler.data(), filler.size()) == std::ssize(filler));
    const int usual = ::dup(STDERR_FILENO);
    ::dup2(ends[1], STDERR_FILENO);
    ::close(ends[1]);
    const auto hook = node::detail::print_events_in_thread();
    const std::string line(200, 'x');
    for (int count = 0; count < 10'000; ++count) hook({Event::info, line});

    const std::string_view report =
        "5904 log lines were dropped here, because the log output stalled\n";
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

TEST_CASE("log_thread_writes_its_lines_before_it_ends_unless_the_log_stalls") {
    const auto job = std::make_shared<HeldJob>();
    {
        node::detail::LogThread log([](const std::string&) {});
        log.add([job] { job->run(); });
        job->has_begun.wait();
    }
    job->released.set_value();
    CHECK(eventually([&] { return job.use_count() == 1; }));

    // Only a stall of a second excuses a lost line.
    const auto written = std::make_shared<std::atomic<int>>(0);
    const Time began = Clock::now();
    {
        node::detail::LogThread log([](const std::string&) {});
        log.add([] { std::this_thread::sleep_for(50ms); });
        for (int line = 0; line < 10; ++line) log.add([written] { ++*written; });
    }
    CHECK((*written == 10 || Clock::now() - began >= 1s));
}

TEST_CASE("log_thread_is_waited_for_while_it_keeps_up") {
    const auto is_written = std::make_shared<std::atomic<bool>>(false);
    node::detail::LogThread log([](const std::string&) {});
    const Time began = Clock::now();
    log.add([is_written] {
        std::this_thread::sleep_for(2ms);
        *is_written = true;
    });
    CHECK((*is_written || Clock::now() - began >= 20ms));
}

TEST_CASE("log_line_is_written_whole_in_spite_of_short_and_interrupted_writes") {
    int ends[2];
    REQUIRE(::pipe2(ends, O_NONBLOCK) == 0);
    const int usual = ::dup(STDERR_FILENO);
    ::dup2(ends[1], STDERR_FILENO);
    {
        const PartialCalls calls({.bytes_max = 3, .write_error = EINTR, .bytes_until_eio = 17});
        node::detail::write_to_standard_error("a whole line\n");
        node::detail::write_to_standard_error("lost after a failure\n");
    }
    ::dup2(usual, STDERR_FILENO);
    std::array<char, 100> written{};
    CHECK(::read(ends[0], written.data(), written.size() - 1) > 0);
    CHECK(std::string(written.data()) == "a whole line\nlost");
    for (const int descriptor : {usual, ends[0], ends[1]}) ::close(descriptor);
}
