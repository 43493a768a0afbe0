// The thread that calls the user's hook for metrics, when the hook is slow, throws or is replaced.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/operations/user_metrics.hpp"

#include <doctest/doctest.h>

#include "tests/node/fixtures/waiting.hpp"

namespace {

using namespace thread_tests;
using node::detail::UserMetrics;

/// The result of a call of the hook, however long that takes.
node::detail::UserMetricsReport await(UserMetrics& metrics, const UserMetrics::Collection& call) {
    REQUIRE(eventually([&] { return metrics.poll(call, Time{}).has_value(); }));
    return metrics.poll(call, Time{}).value();
}

}  // namespace

TEST_CASE("user_metrics_share_a_slow_call") {
    std::vector<std::string> errors;
    std::promise<void> release;
    UserMetrics metrics([&](const std::string& error) { errors.push_back(error); });
    const Time t;
    CHECK(!metrics.begin(t));
    metrics.set([released = release.get_future().share()] {
        released.wait();
        return "a 1";
    });
    const auto call = metrics.begin(t);
    CHECK(metrics.begin(t + 5s) == call);
    CHECK(!metrics.poll(*call, t + 999ms));
    for (const Duration later : {1s, 60s, 61s}) CHECK(!metrics.poll(*call, t + later)->is_up);
    CHECK(errors.size() == 2);
    release.set_value();
    while (!metrics.poll(*call, t)) std::this_thread::yield();
    CHECK(metrics.poll(*call, t)->text == "a 1\n");
    metrics.set({});
    CHECK(!metrics.begin(t));
}

TEST_CASE("user_metrics_close_without_waiting_for_the_hook") {
    std::promise<void> begun, release;
    const auto has_returned = std::make_shared<std::atomic<bool>>(false);
    UserMetrics metrics([](const std::string&) {});
    metrics.set([&begun, has_returned, released = release.get_future().share()] {
        begun.set_value();
        released.wait();
        *has_returned = true;
        return "a 1";
    });
    metrics.begin({});
    begun.get_future().wait();
    metrics.close(/*may_wait=*/false);
    CHECK(!has_returned->load());
    release.set_value();
    while (!*has_returned) std::this_thread::yield();
}

TEST_CASE("user_metrics_survive_any_exception") {
    std::vector<std::string> errors;
    UserMetrics metrics([&](const std::string& error) { errors.push_back(error); });
    metrics.set([]() -> std::string { throw 7; });
    const Time t;
    const auto call = metrics.begin(t);
    while (!metrics.poll(*call, t)) std::this_thread::yield();
    CHECK(!metrics.poll(*call, t)->is_up);
    REQUIRE(errors.size() == 1);
    CHECK(errors[0].ends_with("threw"));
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
