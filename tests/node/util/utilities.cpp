// The small tools in util/ that involve threads, files or signals, and the thread of the user's
// metrics.
//
// Group: node
#include <fstream>

#include "little_raft/node/operations/user_metrics.hpp"
#include "little_raft/node/util/allocator.hpp"
#include "little_raft/node/util/log_thread.hpp"
#include "little_raft/node/util/process.hpp"
#include "little_raft/node/util/secret_file.hpp"
#include "little_raft/node/util/worker_thread.hpp"
#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
using node::detail::UserMetrics;

/// A job that says when it has begun, and lasts until it is released.
struct HeldJob {
    void run() {
        begun.set_value();
        released.get_future().wait();
        has_ended = true;
    }

    /// Calls `wait` in another thread while the job runs. True: that returned only after the job.
    bool is_awaited_by(const std::function<void()>& wait) {
        auto saw_the_end = std::async(std::launch::async, [&] {
            wait();
            return has_ended.load();
        });
        saw_the_end.wait_for(20ms);  // Only a mistake can make use of this time.
        released.set_value();
        return saw_the_end.get();
    }

    std::promise<void> begun, released;
    std::future<void> has_begun = begun.get_future();
    std::atomic<bool> has_ended = false;
};

/// The result of a call of the hook, however long that takes.
node::detail::UserMetricsReport await(UserMetrics& metrics, const UserMetrics::Collection& call) {
    REQUIRE(eventually([&] { return metrics.poll(call, Time{}).has_value(); }));
    return metrics.poll(call, Time{}).value();
}

using SignalHandler = void (*)(int);

SignalHandler handler_of(int number) {
    struct sigaction action {};
    ::sigaction(number, nullptr, &action);
    return action.sa_handler;
}

}  // namespace

TEST_CASE("worker_thread_drains_the_job_that_runs_and_those_that_wait") {
    node::detail::WorkerThread worker;
    HeldJob job;
    worker.post([&] { job.run(); });
    job.has_begun.wait();
    CHECK(job.is_awaited_by([&] { worker.drain(); }));

    std::vector<int> done, expected;
    for (int number = 0; number < 100; ++number) {
        worker.post([&done, number] { done.push_back(number); });
        expected.push_back(number);
        if (number % 10 != 9) continue;
        worker.drain();
        REQUIRE(done == expected);
    }
}

TEST_CASE("worker_thread_stops_after_the_jobs_that_were_posted") {
    int done = 0;
    HeldJob job;
    {
        node::detail::WorkerThread worker;
        worker.post([&] { job.run(); });
        job.has_begun.wait();
        worker.post([&] { ++done; });
        CHECK(job.is_awaited_by([&] { worker.stop(); }));
        CHECK(done == 1);
        worker.post([&] { ++done; });
    }
    CHECK(done == 1);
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

TEST_CASE("log_thread_is_only_for_the_default_hook") {
    using Function = void (*)(const node::Event&);
    const Function own = [](const node::Event&) {};
    CHECK(node::detail::never_stalling(own).target<Function>() != nullptr);
    CHECK(node::detail::never_stalling(node::print_event).target<Function>() == nullptr);
    CHECK(!node::detail::never_stalling({}));
}

TEST_CASE("user_metrics_call_the_present_hook_anew_for_a_later_request") {
    HeldJob job;
    std::vector<std::string> errors;
    UserMetrics metrics([&](const std::string& error) { errors.push_back(error); });
    metrics.set([&] {
        job.run();
        return "earlier 1";
    });
    const auto earlier = metrics.begin({});
    job.has_begun.wait();
    metrics.set([count = 0]() mutable { return fmt::format("later {}", ++count); });
    job.released.set_value();
    CHECK(await(metrics, *earlier).text == "earlier 1\n");
    CHECK(await(metrics, *metrics.begin({})).text == "later 1\n");
    CHECK(await(metrics, *metrics.begin({})).text == "later 2\n");
    // A result counts even if it is fetched after the deadline.
    CHECK(metrics.poll(*earlier, Time(1h))->is_up);
    CHECK(errors.empty());
}

TEST_CASE("user_metrics_wait_for_the_hook_when_they_close_and_call_none_afterwards") {
    HeldJob job;
    UserMetrics metrics([](const std::string&) {});
    metrics.set([&] {
        job.run();
        return "";
    });
    metrics.begin({});
    job.has_begun.wait();
    CHECK(job.is_awaited_by([&] { metrics.close(/*may_wait=*/true); }));
    CHECK(!metrics.begin({}));
    const auto captured = std::make_shared<std::string>();
    metrics.set([captured] { return *captured; });
    CHECK(captured.use_count() == 1);
}

TEST_CASE("user_metrics_may_be_closed_by_their_hook") {
    const auto has_returned = std::make_shared<std::atomic<bool>>(false);
    UserMetrics metrics([](const std::string&) {});
    metrics.set([&metrics, has_returned] {
        metrics.close(/*may_wait=*/true);
        *has_returned = true;
        return "a 1";
    });
    CHECK(await(metrics, *metrics.begin({})).is_up);
    CHECK(has_returned->load());
}

TEST_CASE("secret_file_that_may_yet_come_is_told_from_a_wrong_one") {
    const Scratch scratch;
    const std::string path = scratch.path + "/secret";
    const auto read_back = [&](const std::optional<std::string>& content) -> std::string {
        if (content) std::ofstream(path, std::ios::binary) << *content;
        try {
            return node::read_secret_file(path);
        } catch (const std::invalid_argument& wrong) {
            return node::detail::is_about_unavailable_file(wrong) ? "unavailable" : "wrong";
        }
    };
    const std::string secret(16, 's');
    CHECK(read_back(std::nullopt) == "unavailable");
    CHECK(read_back("") == "unavailable");
    CHECK(read_back(secret.substr(1) + "\n") == "wrong");
    CHECK(read_back(secret) == secret);
    CHECK(read_back(secret + " \t\xc2\xa0\r\n") == secret);
    CHECK(read_back(secret + "\r\na\rb\r\r\nc") == secret + "\na\nb\n\nc");
    CHECK(read_back(std::string(node::text_bytes_max + 1, '\x01')) == "wrong");
    // Of what is no text, only the line ends at its end are dropped.
    for (const char odd : {'\0', '\x01', '\x7f', '\xff'})
        CHECK(read_back(secret + odd + "\r\n \r\n") == secret + odd + "\r\n ");

    const std::string other = scratch.path + "/other";
    std::ofstream(other) << std::string(16, 'o');
    read_back(secret);
    NodeOptions given;
    node::take_options(node::CommandLine({"--secret-file", path, "--also-secret-file", other}),
                       given);
    CHECK(given.secret == secret);
    CHECK(given.also_secret == std::string(16, 'o'));
}

TEST_CASE("signal_action_comes_back_after_the_last_wait_unless_it_was_replaced") {
    using Saved = node::detail::SavedSignalAction<SIGUSR2>;
    const SignalHandler own = [](int) {};
    const SignalHandler before = std::signal(SIGUSR2, own);
    {
        const Saved first;
        std::signal(SIGUSR2, SIG_DFL);
        { const Saved second; }
        CHECK((handler_of(SIGUSR2) == SIG_DFL));
    }
    CHECK((handler_of(SIGUSR2) == own));
    {
        const Saved saved;
        std::signal(SIGUSR2, SIG_IGN);
    }
    CHECK((handler_of(SIGUSR2) == SIG_IGN));
    std::signal(SIGUSR2, before);
}

TEST_CASE("signals_of_failed_writes_are_ignored") {
    const SignalHandler of_pipes = std::signal(SIGPIPE, SIG_DFL);
    const SignalHandler of_files = std::signal(SIGXFSZ, SIG_DFL);
    node::ignore_write_signals();
    CHECK((std::signal(SIGPIPE, of_pipes) == SIG_IGN));
    CHECK((std::signal(SIGXFSZ, of_files) == SIG_IGN));
}

TEST_CASE("standard_stream_that_is_closed_is_opened") {
    const int before = ::dup(STDIN_FILENO);
    ::close(STDIN_FILENO);
    node::open_standard_streams();
    CHECK(::fcntl(STDIN_FILENO, F_GETFD) >= 0);
    if (before < 0) return;
    ::dup2(before, STDIN_FILENO);
    ::close(before);
}

TEST_CASE("system_host_sleeps_for_the_whole_pause") {
    const Time began = Clock::now();
    node::detail::SystemHost::sleep_for(5ms);
    CHECK((Clock::now() - began >= 5ms));
}

TEST_CASE("load_of_a_large_state_reports_all_bytes_while_it_returns_free_memory") {
    std::uint64_t reported = 0;
    auto on_bytes =
        node::detail::returning_free_memory([&](std::uint64_t count) { reported += count; });
    for (int megabytes = 0; megabytes < 40; ++megabytes) on_bytes(1 << 20);
    CHECK(reported == 40 << 20);
}
