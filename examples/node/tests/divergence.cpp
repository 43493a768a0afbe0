// Replicas that come to different results, and those that only seem to.
#include <unordered_set>

#include "nodes.hpp"

namespace {

using namespace node_tests;
using node::detail::Digest;

/// A replica is made to differ by its initial state.
struct Biased {
    enum Command { quiet, answer, fail };
    int apply(Command command) {
        if (command == fail && bias != 0) throw std::runtime_error("only here");
        return command == answer ? bias : 0;
    }
    int bias = 0;
};

std::atomic<int> digests;

struct Slow {
    using NodeState = NodeStateOffLoop;
    using Command = int;
    void apply(Command) {}
    std::uint64_t node_digest() const {
        if (is_slow) ++digests;
        if (is_slow) std::this_thread::sleep_for(200ms);
        return 0;
    }
    bool is_slow = false;
};

struct Three {
    explicit Three(int third_bias) : third(recording(3), {third_bias}) {}

    NodeOptions recording(std::uint64_t id) {
        NodeOptions made = options(scratch, id, 3);
        made.snapshot_every = 0;
        made.on_event = [this](const node::Event& event) {
            errors += event.level >= node::Event::error;
        };
        return made;
    }

    Scratch scratch;
    std::atomic<int> errors = 0;
    Node<Biased> first{recording(1)}, second{recording(2)}, third;
};

}  // namespace

TEST_CASE("divergence_of_answers_is_reported") {
    for (const Biased::Command command : {Biased::answer, Biased::fail}) {
        Three nodes(7);
        nodes.first.submit(Biased::quiet).get();
        nodes.third.submit(command).wait();
        const Index last =
            nodes.third
                .read_local([&](const Biased&) { return nodes.third.status().raft.commit_index; })
                .get();
        REQUIRE(eventually([&] { return !nodes.third.status().divergences.empty(); }));
        const NodeDivergence found = nodes.third.status().divergences.front();
        CHECK((!found.of_state && found.first_command < found.last_command));
        CHECK(found.last_command / 1'000'000 <= last.value + 1);
        Node<Biased>& other = found.other.value == 1 ? nodes.first : nodes.second;
        REQUIRE(eventually([&] { return !other.status().divergences.empty(); }));
        CHECK(other.status().divergences.front().other == ReplicaId{3});
        CHECK(nodes.errors >= 2);
    }
}

TEST_CASE("divergence_of_states_is_found_by_verify") {
    Three differing(7);
    differing.first.submit(Biased::quiet).get();
    const NodeVerification result = differing.second.verify().get();
    CHECK(result.same == std::vector<ReplicaId>{{1}, {2}});
    CHECK(result.different == std::vector<ReplicaId>{{3}});
    for (Node<Biased>* node : {&differing.second, &differing.third})
        CHECK(eventually([&] { return node->status().divergences.size() == 1; }));
    differing.first.remove({3}).get();
    CHECK(eventually([&] { return differing.second.status().divergences.empty(); }));
}

TEST_CASE("divergence_none_among_equal_replicas") {
    Three equal(0);
    for (int i = 0; i < 20; ++i) equal.second.submit(Biased::answer).get();
    CHECK(equal.third.verify().get().all_agree());
    equal.first.stop();
    equal.first.wait();
    const NodeVerification without_one = equal.third.verify().get();
    REQUIRE(without_one.not_compared.size() == 1);
    CHECK(without_one.not_compared[0].id == ReplicaId{1});
    CHECK(equal.errors == 0);
}

TEST_CASE("divergence_verify_after_a_restarted_replica_lost_entries") {
    Scratch scratch;
    std::map<std::uint64_t, Node<Length>> nodes;
    const auto start = [&](std::uint64_t id) {
        NodeOptions made = options(scratch, id, 3);
        made.snapshot_every = 0;
        nodes.try_emplace(id, made);
    };
    for (const std::uint64_t id : {1u, 2u, 3u}) start(id);
    nodes.at(1).verify().get();
    const std::uint64_t first = nodes.at(1).status().raft.leader.value_or(ReplicaId{1}).value;
    nodes.at(first).submit("a").get();
    std::erase_if(nodes, [&](const auto& node) { return node.first != first; });
    for (int i = 0; i < 20; ++i) nodes.at(first).submit("never committed", 1ms).wait();
    nodes.clear();
    for (const std::uint64_t id : {first % 3 + 1, (first + 1) % 3 + 1}) start(id);
    nodes.begin()->second.read(&Length::sum).get();
    start(first);
    CHECK(nodes.at(first).read(&Length::sum).get() == 1);
    CHECK(nodes.at(first).verify().get().different.empty());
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
    CHECK((leader.status().divergences.empty() && upgraded.status().divergences.empty()));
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
    Scratch scratch;
    Node<Biased> leader(sole_voter(scratch));
    std::optional<Node<Biased>> learner(std::in_place, joining(scratch, 2), Biased{7});
    leader.add({{2}, own_address(2), true}).get();
    REQUIRE(eventually([&] { return !learner->verify().get().different.empty(); }));
    REQUIRE(eventually([&] { return std::filesystem::exists(scratch.path + "/2/divergences"); }));
    learner.emplace(joining(scratch, 2), Biased{7});
    REQUIRE(learner->status().divergences.size() == 1);
    CHECK(learner->status().divergences[0].other == ReplicaId{1});
}

TEST_CASE("verify_is_not_repeated_by_a_replica_that_was_away") {
    Scratch scratch;
    NodeOptions first = sole_voter(scratch);
    first.snapshot_every = 0;
    Node<Slow> leader(first);
    for (const char* replica : {"a new replica", "a replica that was down"}) {
        INFO(replica);
        digests = 0;
        for (int i = 0; i < 30; ++i) leader.verify().get();
        Node<Slow> learner(joining(scratch, 2), {true});
        leader.add({{2}, own_address(2), true}).get();
        learner.submit(0).get();
        CHECK(digests < 10);
        CHECK(eventually([&] { return leader.verify().get().same.size() == 2; }));
    }
}
