// What a Node offers beyond commands and reads: time, timers, leader work, watches and keys.
#include <any>

#include "little_raft/node/engine/state/key_table.hpp"
#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
using WallTime = std::chrono::system_clock::time_point;

struct Alarm {
    using Command = std::chrono::milliseconds;
    std::uint64_t apply(Command delay, const NodeApplyContext& context) {
        due = context.time + delay;
        return context.number;
    }
    std::optional<WallTime> next_timer() const { return due; }
    void on_timer(const NodeApplyContext& context) {
        rang.push_back({context.number, context.time >= due.value()});
        due.reset();
    }
    std::optional<WallTime> due;
    std::vector<std::pair<std::uint64_t, bool>> rang;
};

bool has_rung(const Alarm& alarm) { return !alarm.rang.empty(); }

}  // namespace

TEST_CASE("services_timer_fires_once_at_one_command") {
    NodeTestCluster<Alarm> nodes(cluster_of(1));
    Node<Alarm>& learner = nodes[nodes.add_learner()];
    const std::uint64_t first = nodes[0].submit(1h).get();
    const std::uint64_t second = learner.submit(30ms).get();
    const auto rang = learner.read_when(has_rung, &Alarm::rang).get();
    REQUIRE(rang.size() == 1);
    CHECK(first < second);
    CHECK(second < rang[0].first);
    CHECK(rang[0].second);
    nodes[0].submit(1h).get();
    CHECK(nodes[0].read(&Alarm::rang).get() == rang);
}

TEST_CASE("services_timer_stops_a_program_without_timers") {
    struct Earlier {
        using Command = Alarm::Command;
        std::uint64_t apply(Command) { return 0; }
        std::optional<WallTime> due;
    };
    Scratch scratch;
    NodeOptions keeps_log = sole_voter(scratch);
    keeps_log.snapshot_every = 0;
    Node<Alarm> upgraded(keeps_log);
    upgraded.submit(0ms).get();
    upgraded.read_when(has_rung, &Alarm::rang).get();
    Node<Earlier> earlier(joining(scratch, 2));
    const auto added = upgraded.add({{2}, own_address(2), true});
    REQUIRE(eventually([&] { return earlier.status().stopped; }));
    CHECK(earlier.status().fault.find("on_timer") != std::string::npos);
}

TEST_CASE("services_watches") {
    Scratch scratch;
    Node<Length> node(sole_voter(scratch));
    const auto reaches = [](std::size_t sum) {
        return [at_least = std::make_unique<std::size_t>(sum)](const Length& state) {
            return state.sum >= *at_least;
        };
    };
    auto three = node.read_when(reaches(3), &Length::sum),
         nine = node.read_when(reaches(9), &Length::sum);
    auto throwing = node.read_when(
        [](const Length& state) { return state.sum > 0 ? throw std::range_error("no") : false; },
        [](const Length&) {});
    CHECK(node.read_when(reaches(0), &Length::sum).get() == 0);
    CHECK(error_of(node.read_when(reaches(1), &Length::sum, 30ms)) == NodeError::not_done);
    node.submit("four").get();
    CHECK(three.get() == 4);
    // This outlives the check: ThreadSanitizer does not see libstdc++ count an exception's owners.
    const auto thrown = throwing.share();
    CHECK_THROWS_AS(thrown.get(), std::range_error);
    node.stop();
    CHECK(error_of(std::move(nine)) == NodeError::not_done);
}

TEST_CASE("services_local_read_needs_no_majority") {
    NodeTestCluster<Length> nodes(cluster_of(1));
    Node<Length>& learner = nodes[nodes.add_learner()];
    learner.submit("abc").get();
    nodes.stop(0);
    CHECK(error_of(learner.read(&Length::sum, 30ms)) == NodeError::not_done);
    CHECK(learner.read_local(&Length::sum).get() == 3);
}

TEST_CASE("services_key_gets_the_first_answer") {
    NodeTestCluster<Length> nodes(cluster_of(1));
    CHECK(nodes[0].submit("ab", {.key = "first"}).get() == 2);
    CHECK(error_of(nodes[0].submit("", {.key = "empty"})) == NodeError::threw);
    CHECK(error_of(nodes[0].submit("a", {.key = std::string(256, 'k')})) == NodeError::refused);
    while (nodes[0].status().raft.first_log_index.value < 10) nodes[0].submit("", {}).wait();
    CHECK(nodes[0].submit(std::string(5000, 'x'), {.key = "large"}).get() == 5002);
    nodes.stop(0);
    nodes.restart(0);
    nodes.add_learner();
    for (Node<Length>* node : {&nodes[0], &nodes[1]}) {
        CHECK(node->submit("ab", {.key = "first"}).get() == 2);
        CHECK(node->submit("x", {.key = "large"}).get() == 5002);
        CHECK(error_of(node->submit("x", {.key = "empty"})) == NodeError::threw);
        CHECK(sum_of(*node) == 5002);
    }
}

TEST_CASE("services_key_table_is_bounded") {
    node::detail::KeyTable table({.keys_max = 2, .key_age_min = 1min});
    const auto add = [&](const char* key, std::chrono::seconds time, std::size_t bytes = 1) {
        const bool has_room = table.make_room(time);
        if (has_room) table.add(key, {std::string(bytes, 'a')});
        return has_room;
    };
    CHECK(add("a", 1h));
    CHECK(add("b", 1h + 30s));
    CHECK(!add("c", 1h + 59s));
    CHECK(!add("c", 0s));  // The clock steps back.
    CHECK(add("c", 1s, 20 << 20));
    CHECK(!table.find("a"));
    CHECK(table.find("b"));
    CHECK(add("d", 1min, 20 << 20));
    CHECK(table.find("c")->is_gone);
    CHECK(!table.find("d")->is_gone);
}

TEST_CASE("services_wait_for_the_cluster_version") {
    Scratch scratch;
    NodeOptions held_back = sole_voter(scratch);
    held_back.cluster_version_max = 2;
    Node<Length> node(held_back);
    auto before = node.submit("a");
    auto keyed = node.submit("b", {.key = "k"});
    auto after = node.submit("c");
    CHECK(error_of(node.verify()) == NodeError::not_done);
    CHECK_THROWS_WITH(keyed.get(), doctest::Contains("cluster version 3"));
    CHECK(before.get() == 1);
    CHECK(after.get() == 2);
}

TEST_CASE("services_leader_work_follows_the_leader") {
    std::mutex mutex;
    std::map<Term, std::pair<NodeLeadership, bool>> runs;  // Each with whether it has ended.
    std::atomic<int> failures = 0;
    const auto runs_seen = [&](std::size_t begun, std::size_t ended) {
        const std::lock_guard lock(mutex);
        const auto count =
            std::count_if(runs.begin(), runs.end(), [](auto& run) { return run.second.second; });
        return runs.size() >= begun &&
               static_cast<std::size_t>(count) == runs.size() - (begun - ended);
    };
    // Only the transfer changes the leader.
    NodeTestCluster<Length> nodes(
        cluster_of(2, [](std::size_t, NodeOptions& options) { options.election_timeout = 1min; }));
    for (Node<Length>* node : {&nodes[0], &nodes[1]})
        node->while_leading(
            [&, node](const std::stop_token& stop, const NodeLeadership& leadership) {
                if (failures++ == 0) throw std::runtime_error("once");
                node->submit("a", {.in_term = leadership}).wait();
                std::unique_lock lock(mutex);
                runs[leadership.term] = {leadership, false};
                std::condition_variable_any().wait(lock, stop, [] { return false; });
                runs[leadership.term].second = true;
            });
    REQUIRE(eventually([&] { return runs_seen(1, 0); }));
    const NodeLeadership first{nodes[0].status().raft.term, nodes[0].status().identity};
    CHECK(!error_of(nodes[1].submit("b", {.in_term = first})));
    CHECK(error_of(nodes[1].submit("b", {.in_term = {{first.term, "another"}}})) ==
          NodeError::refused);
    nodes[0].transfer({3 - nodes[0].status().raft.leader.value().value}).get();
    REQUIRE(eventually([&] { return runs_seen(2, 1); }));
    CHECK(error_of(nodes[1].submit("b", {.in_term = first})) == NodeError::refused);
    nodes.stop(1);
    nodes.stop(0);
    CHECK(runs_seen(2, 2));
}

TEST_CASE("services_machine_that_cannot_be_moved") {
    struct Pinned {
        using Command = int;
        explicit Pinned(int first) : sum(first) {}
        int apply(Command more) { return sum += more; }
        std::string save() const { return std::to_string(sum); }
        void load(std::string_view bytes) { sum = std::stoi(std::string(bytes)); }
        std::atomic<int> sum;
    };
    Scratch scratch;
    Node<Pinned> node(sole_voter(scratch), std::in_place, 5);
    CHECK(node.submit(2).get() == 7);
    CHECK_THROWS_WITH(node.verify().get(), doctest::Contains("node_digest"));
}

TEST_CASE("services_leave_earlier_members_alone") {
    struct Earlier {
        using Command = int;
        int apply(Command) { return 1; }
        int next_timer() const { return 0; }
        void on_timer(std::any) {}
    };
    static_assert(!node::detail::HasTimers<Earlier> && !node::detail::TakesContext<Earlier>);
    Earlier machine;
    CHECK(!node::service_of(machine).needs_time());
}

TEST_CASE("services_take_empty_braces_for_the_defaults") {
    Scratch scratch;
    Node<Length> node(sole_voter(scratch));
    CHECK(node.submit("ab", {}).get() == 2);
    CHECK(node.read(&Length::sum, {}).get() == 2);
    CHECK(node.read_local(&Length::sum, {}).get() == 2);
    CHECK(node.read_when(&Length::sum, &Length::sum, {}).get() == 2);
}
