// When the threads of Node::while_leading begin, repeat and end their work. The test plays the
// loop, and decides when and how each run of the work ends.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/api/leader_work.hpp"

#include <atomic>

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
using node::detail::LeaderWork;
using Terms = std::vector<std::uint64_t>;

NodeLeadership leadership_in(std::uint64_t term) { return {{term}, "cluster"}; }

/// Gives a thread the opportunity to do what it must not do. No correct outcome depends on it.
void leave_time_for_a_mistake() { std::this_thread::sleep_for(20ms); }

/// Work whose runs ignore their stop token, and last until the test ends them.
class HeldWork {
 public:
    enum Ending { returns, throws };

    HeldWork() {
        threads->add([this](const std::stop_token& stop,
                            const NodeLeadership& leadership) { run(stop, leadership); },
                     [this](const std::string& error) {
                         const std::lock_guard lock(mutex_);
                         errors_.push_back(error);
                     });
    }
    ~HeldWork() { close(); }

    void end_run(Ending how) {
        const std::lock_guard lock(mutex_);
        endings_.push_back(how);
        changed_.notify_all();
    }
    /// Lets each run return that has no ending yet, and waits for the thread.
    void close() {
        threads->close([this] {
            const std::lock_guard lock(mutex_);
            endings_.resize(1000, returns);
            changed_.notify_all();
            return true;
        });
    }

    /// Waits until so many runs have begun, and returns the terms of all.
    Terms await_runs(std::size_t count) {
        std::unique_lock lock(mutex_);
        changed_.wait_for(lock, 60s, [&] { return terms_.size() >= count; });
        return terms_;
    }
    bool is_asked_to_stop(std::size_t index) {
        const std::lock_guard lock(mutex_);
        return stops_.at(index).stop_requested();
    }
    std::vector<std::string> errors() {
        const std::lock_guard lock(mutex_);
        return errors_;
    }

    const std::shared_ptr<LeaderWork> threads = std::make_shared<LeaderWork>();

 private:
    void run(const std::stop_token& stop, const NodeLeadership& leadership) {
        std::unique_lock lock(mutex_);
        const std::size_t index = terms_.size();
        terms_.push_back(leadership.term.value);
        stops_.push_back(stop);
        changed_.notify_all();
        changed_.wait(lock, [&] { return endings_.size() > index; });
        if (endings_[index] == throws) throw std::runtime_error("no luck");
    }

    std::mutex mutex_;
    std::condition_variable changed_;
    Terms terms_;
    std::vector<std::stop_token> stops_;
    std::vector<Ending> endings_;
    std::vector<std::string> errors_;
};

}  // namespace

TEST_CASE("leader_work_runs_once_in_each_leadership_and_not_between") {
    HeldWork work;
    Terms expected;
    for (const std::uint64_t term : Terms{1, 2, 5}) {
        leave_time_for_a_mistake();
        work.threads->set(leadership_in(term));
        expected.push_back(term);
        REQUIRE(work.await_runs(expected.size()) == expected);
        CHECK(!work.is_asked_to_stop(expected.size() - 1));
        work.end_run(HeldWork::returns);
        leave_time_for_a_mistake();
        if (term == 2) work.threads->set(std::nullopt);
    }
    work.close();
    CHECK(work.await_runs(0) == expected);
    CHECK(work.errors().empty());
}

TEST_CASE("leader_work_that_ends_late_does_not_count_for_the_next_term") {
    for (const HeldWork::Ending late_ending : {HeldWork::returns, HeldWork::throws})
        for (const bool follows_between : {false, true}) {
            CAPTURE(late_ending);
            CAPTURE(follows_between);
            HeldWork work;
            work.threads->set(leadership_in(1));
            work.await_runs(1);
            if (follows_between) work.threads->set(std::nullopt);
            work.threads->set(leadership_in(2));
            CHECK(work.is_asked_to_stop(0));
            work.end_run(late_ending);
            REQUIRE(work.await_runs(2) == Terms{1, 2});
            CHECK(!work.is_asked_to_stop(1));
            // Work may well fail because its leadership is over.
            CHECK(work.errors().empty());
        }
}

TEST_CASE("leader_work_skips_the_terms_that_passed_during_an_earlier_run") {
    HeldWork work;
    work.threads->set(leadership_in(1));
    work.await_runs(1);
    work.threads->set(leadership_in(2));
    work.threads->set(leadership_in(3));
    work.end_run(HeldWork::returns);
    REQUIRE(work.await_runs(2) == Terms{1, 3});

    work.threads->set(leadership_in(4));
    work.threads->set(std::nullopt);
    CHECK(work.is_asked_to_stop(1));
    work.end_run(HeldWork::returns);
    leave_time_for_a_mistake();
    work.threads->set(leadership_in(6));
    CHECK(work.await_runs(3) == Terms{1, 3, 6});
}

TEST_CASE("leader_work_that_throws_begins_again_after_a_second") {
    HeldWork work;
    work.threads->set(leadership_in(1));
    work.await_runs(1);
    const Time before_failure = Clock::now();
    work.end_run(HeldWork::throws);
    REQUIRE(work.await_runs(2) == Terms{1, 1});
    CHECK((Clock::now() - before_failure >= 1s));
    CHECK(!work.is_asked_to_stop(1));
    REQUIRE(work.errors().size() == 1);
    CHECK(work.errors()[0].ends_with(": no luck"));

    // A run that succeeds is the last one of its term.
    work.end_run(HeldWork::returns);
    leave_time_for_a_mistake();
    work.threads->set(leadership_in(2));
    CHECK(work.await_runs(3) == Terms{1, 1, 2});
    CHECK(work.errors().size() == 1);
}

TEST_CASE("leader_work_that_throws_is_not_reported_after_the_close") {
    HeldWork work;
    work.threads->set(leadership_in(1));
    work.await_runs(1);
    work.threads->close([&] {
        CHECK(work.is_asked_to_stop(0));
        // The loop runs until its calls have ended, and may win another election.
        work.threads->set(leadership_in(2));
        work.end_run(HeldWork::throws);
        return true;
    });
    CHECK(work.threads.use_count() == 1);
    CHECK(work.await_runs(0) == Terms{1});
    CHECK(work.errors().empty());
}

TEST_CASE("leader_work_that_is_added_late_joins_the_leadership_beside_other_work") {
    std::promise<NodeLeadership> given;
    HeldWork first;
    first.threads->set(leadership_in(7));
    first.await_runs(1);
    first.threads->add(
        [&](const std::stop_token&, const NodeLeadership& present) { given.set_value(present); },
        [](const std::string&) {});
    CHECK((given.get_future().get() == leadership_in(7)));
    CHECK(!first.is_asked_to_stop(0));
    first.close();
    CHECK(first.threads.use_count() == 1);
}

TEST_CASE("leader_work_wakes_each_of_its_threads") {
    std::atomic<int> runs = 0;
    const auto threads = std::make_shared<LeaderWork>();
    for (int i = 0; i < 3; ++i)
        threads->add([&](const std::stop_token&, const NodeLeadership&) { ++runs; }, {});
    for (int term = 1; term <= 3; ++term) {
        threads->set(leadership_in(static_cast<std::uint64_t>(term)));
        CHECK(eventually([&] { return runs == 3 * term; }));
    }
    threads->close([] { return true; });
}

TEST_CASE("leader_work_ends_no_calls_if_there_is_none") {
    bool has_ended_calls = false;
    std::make_shared<LeaderWork>()->close([&] { return has_ended_calls = true; });
    CHECK(!has_ended_calls);
}

TEST_CASE("leader_work_that_waits_for_a_call_does_not_block_the_destructor") {
    const Scratch scratch;
    std::promise<void> waits;
    std::optional<NodeError::Kind> error;
    bool was_asked_to_stop = false;
    {
        Node<Length> replica(sole_voter(scratch));
        replica.while_leading([&](const std::stop_token& stop, const NodeLeadership&) {
            auto endless = replica.read_when(&Length::sum, &Length::sum, Duration::max());
            waits.set_value();
            error = error_of(std::move(endless));
            was_asked_to_stop = stop.stop_requested();
        });
        waits.get_future().wait();
    }
    CHECK(error == NodeError::not_done);
    CHECK(was_asked_to_stop);
}

TEST_CASE("leader_work_may_destroy_its_node") {
    const Scratch scratch;
    const auto destroyed = std::make_shared<std::promise<bool>>();
    std::future<bool> was_asked_to_stop = destroyed->get_future();
    std::promise<void> is_added;
    auto replica = std::make_unique<Node<Length>>(sole_voter(scratch));
    replica->while_leading([&replica, destroyed, added = is_added.get_future().share()](
                               const std::stop_token& stop, const NodeLeadership&) {
        added.wait();
        replica.reset();
        destroyed->set_value(stop.stop_requested());
    });
    is_added.set_value();
    CHECK(was_asked_to_stop.get());
    CHECK(eventually([&] { return destroyed.use_count() == 1; }));
}

TEST_CASE("leader_work_is_asked_to_stop_when_its_node_stops") {
    const Scratch scratch;
    std::promise<std::pair<std::stop_token, NodeLeadership>> begun;
    Node<Length> replica(sole_voter(scratch));
    replica.while_leading([&](const std::stop_token& stop, const NodeLeadership& leadership) {
        begun.set_value({stop, leadership});
    });
    const auto run = begun.get_future().get();
    CHECK(replica.submit("ab", {.in_term = run.second}).get() == 2);
    CHECK(!run.first.stop_requested());
    replica.stop();
    CHECK(eventually([&] { return run.first.stop_requested(); }));
    CHECK(run.second.cluster == replica.status().identity);
}
