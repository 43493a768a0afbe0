// What a Node offers beyond commands and reads: time, timers, leader work, watches and keys.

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
        CHECK(node->submit(std::string(5000, 'x'), {.key = "large"}).get() == 5002);
        CHECK(error_of(node->submit("", {.key = "empty"})) == NodeError::threw);
        for (const char* key : {"first", "large", "empty"})
            CHECK(reason_of(node->submit("other", {.key = key})) == NodeError::Reason::key_reused);
        CHECK(sum_of(*node) == 5002);
    }
}

TEST_CASE("services_refuse_a_reused_key_while_its_command_is_in_flight") {
    Scratch scratch;
    Node<Length> node(sole_voter(scratch));
    auto first = node.submit("ab", {.key = "key"}), other = node.submit("abc", {.key = "key"}),
         retry = node.submit("ab", {.key = "key"});
    CHECK(first.get() == 2);
    CHECK(error_of(std::move(other)) == NodeError::refused);
    CHECK(retry.get() == 2);
    CHECK(sum_of(node) == 2);
}

TEST_CASE("services_recognize_a_retry_by_its_fingerprint") {
    Scratch scratch;
    Node<Length> node(sole_voter(scratch));
    CHECK(node.submit("at 9:59", {.key = "key", .fingerprint = "pay"}).get() == 7);
    CHECK(node.submit("at 10:00", {.key = "key", .fingerprint = "pay"}).get() == 7);
    CHECK(reason_of(node.submit("at 10:00", {.key = "key", .fingerprint = "refund"})) ==
          NodeError::Reason::key_reused);
}

TEST_CASE("services_number_the_commands_of_a_client") {
    using Reason = NodeError::Reason;
    Scratch scratch;
    std::optional<Node<Length>> node(std::in_place, sole_voter(scratch));
    const auto submit = [&](const char* client, std::uint64_t sequence) {
        return node->submit("x", {.key = client, .sequence = sequence});
    };
    CHECK(submit("ann", 1).get() == 1);
    CHECK(submit("ann", 3).get() == 2);
    CHECK(submit("ann", 0).get() == 3);  // An idempotency key, which has another table.
    for (const bool takes_snapshot : {false, true}) {
        if (takes_snapshot) node->snapshot().get();
        node.emplace(sole_voter(scratch));
        CHECK(submit("ann", 3).get() == 2);
        CHECK(reason_of(node->submit("y", {.key = "ann", .sequence = 3})) == Reason::key_reused);
        CHECK(error_of(submit("ann", 2)) == NodeError::unknown);
        CHECK(reason_of(submit("ann", 1)) == Reason::old_sequence);
        CHECK(reason_of(submit("bob", 2)) == Reason::forgotten_client);
        CHECK(reason_of(submit("", 1)) == Reason::invalid);
        CHECK(sum_of(*node) == 3);
    }
}

TEST_CASE("services_name_the_reason_of_an_error") {
    using Reason = NodeError::Reason;
    NodeTestCluster<Length> nodes(cluster_of(2));
    const std::size_t leader = nodes.leader();
    const auto never_holds = [](const Length&) { return false; };
    CHECK(eventually([&] {
        return reason_of(nodes[leader].read_when(never_holds, never_holds, 50ms)) ==
               Reason::timeout;
    }));
    CHECK(reason_of(nodes[leader].submit("x", {.in_term = NodeLeadership{}})) ==
          Reason::term_is_over);
    nodes.isolate(leader);
    CHECK(eventually(
        [&] { return reason_of(nodes[leader].submit("x", 50ms)) == Reason::no_leader; }));
    nodes[leader].stop();
    CHECK(reason_of(nodes[leader].submit("x")) == Reason::stopping);
    CHECK(NodeError::of_gone_answer().reason_name() == std::string("answer_is_gone"));
}

TEST_CASE("services_submit_only_while_leading") {
    constexpr auto over = NodeError::Reason::term_is_over;
    NodeTestCluster<Length> nodes(cluster_of(3, tolerate_stalls));
    const std::size_t first = nodes.leader(), other = (first + 1) % 3;
    REQUIRE(eventually([&] { return nodes[first].leadership().has_value(); }));
    const NodeSubmitOptions fenced{.only_while_leading = true};
    for (const std::size_t each : {first, other})
        CHECK(nodes[each].submit("x", {.key = "retried", .only_while_leading = true}).get() == 1);
    CHECK(reason_of(nodes[other].submit("x", {.key = "new", .only_while_leading = true})) == over);
    CHECK(reason_of(nodes[other].submit("x", fenced)) == over);
    CHECK(reason_of(nodes[other].submit(
              "x", {.in_term = nodes[first].leadership(), .only_while_leading = true})) == over);
    CHECK(reason_of(nodes[first].submit(
              "x", {.in_term = NodeLeadership{}, .only_while_leading = true})) == over);

    nodes.isolate(first);
    auto of_deposed_leader = nodes[first].submit("x", fenced);
    CHECK(nodes[other].submit("x").get() == 2);
    nodes.heal();
    CHECK(reason_of(std::move(of_deposed_leader)) == over);
    CHECK(nodes[first].submit("x").get() == 3);
}

TEST_CASE("services_show_what_the_connected_members_advertise") {
    using Texts = std::map<ReplicaId, std::string>;
    NodeTestCluster<Length> nodes(cluster_of(3, [](std::size_t place, NodeOptions& options) {
        if (place < 2) options.advertise = "port " + std::to_string(place);
    }));
    const auto shows = [&](std::size_t place, const Texts& texts) {
        return eventually([&] { return nodes[place].status().advertised == texts; });
    };
    for (std::size_t place = 0; place < 3; ++place)
        CHECK(shows(place, {{{1}, "port 0"}, {{2}, "port 1"}}));
    nodes.stop(0);
    CHECK(shows(2, {{{2}, "port 1"}}));
    nodes.options(0).advertise = "moved";
    nodes.restart(0);
    for (std::size_t place = 0; place < 3; ++place)
        CHECK(shows(place, {{{1}, "moved"}, {{2}, "port 1"}}));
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

TEST_CASE("services_take_empty_braces_for_the_defaults") {
    Scratch scratch;
    Node<Length> node(sole_voter(scratch));
    CHECK(node.submit("ab", {}).get() == 2);
    CHECK(node.read(&Length::sum, {}).get() == 2);
    CHECK(node.read_local(&Length::sum, {}).get() == 2);
    CHECK(node.read_when(&Length::sum, &Length::sum, {}).get() == 2);
}
