// Replicas that come to different results, and those that only seem to.
#include <unordered_set>

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
using node::detail::Digest;

/// A replica is made to differ by its initial state. That needs its own save(), or it would take
/// the first leader's state.
struct Biased {
    enum Command { quiet, answer, fail };
    int apply(Command command) {
        if (command == fail && bias != 0) throw std::runtime_error("only here");
        return command == answer ? bias : 0;
    }
    std::string save() const { return std::to_string(bias); }
    void load(std::string_view bytes) { bias = std::stoi(std::string(bytes)); }
    std::uint64_t node_digest() const { return Digest().add(bias).value(); }
    int bias = 0;
};

/// Counts the errors in the logs, if it is given a counter.
NodeTestCluster<Biased> three_with(int third_bias, std::atomic<int>* errors = nullptr) {
    const auto configure = [errors](std::size_t index, NodeOptions& made) {
        tolerate_stalls(index, made);
        made.snapshot_every = 0;
        made.on_event = [errors](const node::Event& event) {
            if (errors) *errors += event.level >= node::Event::error;
        };
    };
    return {cluster_of(3, configure),
            [third_bias](std::size_t index) { return Biased{index == 2 ? third_bias : 0}; }};
}

}  // namespace

TEST_CASE("divergence_of_answers_is_reported") {
    std::size_t leader = 0;
    SUBCASE("a follower differs") { leader = 0; }
    SUBCASE("the leader differs") { leader = 2; }
    for (const Biased::Command command : {Biased::answer, Biased::fail}) {
        std::atomic<int> errors = 0;
        auto nodes = three_with(7, &errors);
        make_leader(nodes, leader);
        // The record of each member precedes its command, so no entry follows the last command.
        for (std::size_t index = 0; index < 3; ++index) nodes[index].submit(Biased::quiet).get();
        nodes[2].submit(command).wait();
        REQUIRE(eventually([&] { return nodes[2].status().is_outvoted; }));
        const Index last = nodes[2].status().raft.commit_index;
        const NodeDivergence found = nodes[2].status().divergences.front();
        CHECK(!found.of_state);
        CHECK(found.first_command < found.last_command);
        CHECK(found.last_command / 1'000'000 <= last.value + 1);
        Node<Biased>& other = nodes[found.other.value - 1];
        REQUIRE(eventually([&] { return !other.status().divergences.empty(); }));
        CHECK(other.status().divergences.front().other == ReplicaId{3});
        CHECK(errors >= 2);
    }
}

TEST_CASE("divergence_of_states_is_found_by_verify") {
    auto differing = three_with(7);
    SUBCASE("a follower differs") { make_leader(differing, 0); }
    SUBCASE("the leader differs") { make_leader(differing, 2); }
    differing[0].submit(Biased::quiet).get();
    const NodeVerification result = differing[1].verify().get();
    CHECK(result.same == std::vector<ReplicaId>{{1}, {2}});
    CHECK(result.different == std::vector<ReplicaId>{{3}});
    CHECK(eventually([&] { return differing[1].status().divergences.size() == 1; }));
    CHECK(eventually([&] { return differing[2].status().is_outvoted; }));
    CHECK(differing[2].status().divergences.size() == 2);
    differing[0].remove({3}).get();
    CHECK(eventually([&] { return differing[1].status().divergences.empty(); }));
}

TEST_CASE("divergence_none_among_equal_replicas") {
    std::atomic<int> errors = 0;
    auto equal = three_with(0, &errors);
    for (int i = 0; i < 20; ++i) equal[1].submit(Biased::answer).get();
    CHECK(equal[2].verify().get().all_agree());
    equal.stop(0);
    const NodeVerification without_one = equal[2].verify().get();
    REQUIRE(without_one.not_compared.size() == 1);
    CHECK(without_one.not_compared[0].id == ReplicaId{1});
    CHECK(errors == 0);
}

TEST_CASE("divergence_verify_after_a_restarted_replica_lost_entries") {
    NodeTestCluster<Length> nodes(cluster_of(3, no_snapshots));
    nodes[0].verify().get();
    const std::size_t first = nodes.leader(), others[] = {(first + 1) % 3, (first + 2) % 3};
    nodes[first].submit("a").get();
    for (const std::size_t other : others) nodes.stop(other);
    for (int i = 0; i < 20; ++i) nodes[first].submit("never committed", 1ms).wait();
    nodes.stop(first);
    for (const std::size_t other : others) nodes.restart(other);
    sum_of(nodes[others[0]]);
    nodes.restart(first);
    CHECK(sum_of(nodes[first]) == 1);
    CHECK(nodes[first].verify().get().different.empty());
}

TEST_CASE("divergence_other_types_are_not_compared") {
    struct Wider {
        using Command = std::string;
        std::pair<std::size_t, int> apply(const Command& text) { return {sum += text.size(), 1}; }
        std::size_t sum = 0;
    };
    Scratch scratch;
    Node<Length> leader(sole_voter(scratch));
    Node<Wider> upgraded(joining(scratch, 2));
    leader.add({{2}, own_address(2), true}).get();
    upgraded.submit("abc").get();
    CHECK(leader.verify().get().not_compared.size() == 1);
    CHECK(leader.status().divergences.empty());
    CHECK(upgraded.status().divergences.empty());
    CHECK(eventually([&] { return leader.status().comparison_gaps.size() == 2; }));
}

TEST_CASE("divergence_digest_ignores_what_may_differ") {
    struct Opaque {
        int bytes = 0;
        std::string encode() const { return std::to_string(bytes); }
        static std::optional<Opaque> decode(std::string_view) { return Opaque(); }
    };
    const auto of = [](const auto& value) { return Digest().add(value).value(); };
    std::unordered_set<int> rising, falling(1000);
    for (int i = 0; i < 50; ++i) rising.insert(i), falling.insert(49 - i);
    CHECK(of(rising) == of(falling));
    falling.erase(3), falling.insert(-3);
    CHECK(of(rising) != of(falling));
    CHECK(of(std::nan("1")) == of(-std::nan("2")));
    CHECK(of(std::pair(1, Opaque{1})) == of(std::pair(1, Opaque{2})));
    CHECK(Digest().add(std::map<int, Opaque>{{1, {}}}).is_partial);
    CHECK(of(std::vector{1, 2}) != of(std::vector{2, 1}));
    CHECK(of(std::map<int, int>{{1, 2}, {3, 4}}) != of(std::map<int, int>{{1, 4}, {3, 2}}));
    std::set<std::uint64_t> of_texts;
    for (std::size_t at = 0; at < 20; ++at)
        of_texts.insert(of(std::string(20, 'a').replace(at, 1, "b")));
    CHECK(of_texts.size() == 20);
}

TEST_CASE("divergence_outlasts_a_restart") {
    NodeTestCluster<Biased> nodes(cluster_of(1, no_snapshots),
                                  [](std::size_t index) { return Biased{index == 1 ? 7 : 0}; });
    const std::size_t learner = nodes.add_learner();
    const std::string file = nodes.options(learner).directory + "/divergences";
    REQUIRE(eventually([&] { return !nodes[learner].verify().get().different.empty(); }));
    REQUIRE(eventually([&] { return std::filesystem::exists(file); }));
    nodes.stop(learner);
    nodes.restart(learner);
    REQUIRE(nodes[learner].status().divergences.size() == 1);
    CHECK(nodes[learner].status().divergences[0].other == ReplicaId{1});
}

TEST_CASE("verify_is_not_repeated_by_a_replica_that_was_away") {
    std::atomic<int> digests = 0;
    const Streamed slow{.before_digest = [&digests] {
        ++digests;
        std::this_thread::sleep_for(200ms);
    }};
    NodeTestCluster<Streamed> nodes(cluster_of(1, no_snapshots), [&slow](std::size_t index) {
        return index == 1 ? slow : Streamed();
    });
    for (const bool is_new : {true, false}) {
        CAPTURE(is_new);
        digests = 0;
        for (int i = 0; i < 30; ++i) nodes[0].verify().get();
        if (is_new)
            nodes.add_learner();
        else
            nodes.restart(1);
        nodes[1].submit("a").get();
        CHECK(digests < 10);
        CHECK(eventually([&] { return nodes[0].verify().get().same.size() == 2; }));
        nodes.stop(1);
    }
}
