// Realistic mistakes in a queue of jobs. With default settings, the node's kit must find each
// mistake and name its cause. tests/kit/mistakes.cpp does the same for the header's kit.
#include <doctest/doctest.h>

#include <set>
#include <tuple>

#include "little_raft/node/testing/common/temporary_directory.hpp"
#include "little_raft_node_testing.hpp"
#ifdef LITTLE_RAFT_RAPIDCHECK
#include <rapidcheck.h>
#endif

namespace {

using little_raft::testing::check_node, little_raft::testing::check_node_upgrade;
using little_raft::testing::NodeCheck, little_raft::testing::Random;
using little_raft::testing::record_node;
namespace node = little_raft::node;

enum class Slip {
    none,
    done_wipes_queue,
    retry_goes_to_front,
    retries_are_not_saved,
    load_keeps_running_jobs,
    retry_has_jitter,
} slip = Slip::none;

struct Enqueue {};
struct Start {};
struct Done {
    std::uint64_t job;
};
struct Retry {
    std::uint64_t job;
};

struct Queue {
    using Command = std::variant<Enqueue, Start, Done, Retry>;
    static constexpr std::uint64_t node_version = 2;
    void on_node_upgrade(const little_raft::NodeApplyContext&) {}

    std::uint64_t apply(const Command& command) {
        return std::visit([this](const auto& held) { return run(held); }, command);
    }
    std::uint64_t run(Enqueue) { return waiting.emplace_back(next_id++); }
    std::uint64_t run(Start) {
        if (waiting.empty()) return 0;
        const std::uint64_t job = *running.insert(waiting.front()).first;
        waiting.erase(waiting.begin());
        return job;
    }
    std::uint64_t run(Done done) {
        if (running.erase(done.job) == 0) return 0;
        if (slip == Slip::done_wipes_queue) waiting.clear();
        ++finished_anywhere;
        return done.job;
    }
    std::uint64_t run(Retry retry) {
        static std::uint64_t jitter = 0;
        if (running.erase(retry.job) == 0) return 0;
        waiting.insert(slip == Slip::retry_goes_to_front ? waiting.begin() : waiting.end(),
                       retry.job);
        return ++retries + (slip == Slip::retry_has_jitter ? ++jitter : 0);
    }

    using Saved = std::tuple<std::uint64_t, std::vector<std::uint64_t>, std::set<std::uint64_t>,
                             std::uint64_t>;
    std::string save() const {
        return node::to_bytes(
            Saved(next_id, waiting, running, slip == Slip::retries_are_not_saved ? 0 : retries));
    }
    void load(std::string_view bytes) {
        std::set<std::uint64_t> earlier = running;
        std::tie(next_id, waiting, running, retries) = node::from_bytes<Saved>(bytes).value();
        if (slip == Slip::load_keeps_running_jobs) running.merge(earlier);
    }

    static inline std::uint64_t finished_anywhere = 0;
    std::uint64_t next_id = 1000;
    std::vector<std::uint64_t> waiting;
    std::set<std::uint64_t> running;
    std::uint64_t retries = 0;
};

Queue::Command draw(Random& random, const Queue& queue) {
    if (random.one_in(3)) return Enqueue{};
    if (queue.running.empty() || random.one_in(2)) return Start{};
    if (random.one_in(2)) return Done{random.pick(queue.running)};
    return Retry{random.pick(queue.running)};
}

void require_text(const NodeCheck& check, bool passed,
                  std::initializer_list<std::string_view> parts) {
    INFO(check.text);
    CHECK(check.passed == passed);
    for (const std::string_view part : parts)
        CHECK_MESSAGE(check.text.find(part) != check.text.npos, part);
}

/// Records a correct release, and checks the next release against the record.
NodeCheck check_release_with(Slip made) {
    const node::detail::TemporaryDirectory directory;
    const std::string file = directory.path() + "/release.golden";
    slip = Slip::none;
    require_text(record_node<Queue>(draw, file), true, {"\nChanged the state: Enqueue "});
    slip = made;
    return check_node_upgrade<Queue>(file);
}

NodeCheck check_machine_with(Slip made) {
    slip = made;
    return check_node<Queue>(draw);
}

TEST_CASE("finds_a_release_in_which_done_wipes_the_queue") {
    require_text(check_release_with(Slip::done_wipes_queue), false,
                 {"because an old command behaves differently", "Done {10"});
}

TEST_CASE("finds_a_release_that_retries_in_another_order") {
    require_text(check_release_with(Slip::retry_goes_to_front), false,
                 {"an old command behaves differently", "Retry {10"});
}

TEST_CASE("finds_retries_that_are_not_saved") {
    require_text(check_machine_with(Slip::retries_are_not_saved), false,
                 {"a member is missing from save() or load()", "member 4 of the state machine",
                  "Retry {10"});
}

TEST_CASE("finds_a_load_that_keeps_running_jobs") {
    require_text(check_machine_with(Slip::load_keeps_running_jobs), false,
                 {"load() keeps part of the previous state", "member 3 of the state machine"});
}

TEST_CASE("finds_a_retry_with_jitter") {
    require_text(check_machine_with(Slip::retry_has_jitter), false,
                 {"a random number or a global variable",
                  ":\n   1  Enqueue {}\n   2  Start {}\n   3  Retry {1000}\n"});
}

TEST_CASE("warns_of_commands_that_change_nothing") {
    slip = Slip::none;
    const auto guess = [](Random& random) -> Queue::Command {
        if (random.one_in(2)) return Done{random.below(10)};
        return Enqueue{};
    };
    const std::string_view unchanged = "Warning: Done never changed the state.";
    require_text(check_node<Queue>(guess, {.schedules = 0, .rounds = 5}), true,
                 {", Done 0 of ", unchanged, "Warning: Retry was never applied."});

    const node::detail::TemporaryDirectory directory;
    const std::string file = directory.path() + "/release.golden";
    require_text(record_node<Queue>(guess, file), true, {unchanged, "Retry was never applied."});
    const NodeCheck upgrade = check_node_upgrade<Queue>(file);
    require_text(upgrade, true, {unchanged});
    CHECK(upgrade.text.find("Retry") == upgrade.text.npos);  // It may be new in this release.
    CHECK(check_release_with(Slip::none).text.find("Warning") == std::string::npos);
}

TEST_CASE("fails_if_it_has_tested_nothing") {
    slip = Slip::none;
    const auto guess = [](Random& random) -> Queue::Command { return Done{random.below(10)}; };
    require_text(check_node<Queue>(guess, {.schedules = 0, .rounds = 5}), false,
                 {"no command changed the state"});
    require_text(check_node<Queue>(guess, {.schedules = 0, .rounds = 0}), false,
                 {"has tested nothing"});
}

struct Bounded {
    using Command = int;
    Bounded(std::size_t = 100) {}
};

TEST_CASE("a_machine_that_a_number_converts_to_is_not_taken_for_the_version") {
    using namespace node::detail::simulation;
    const auto form_of = []<class Generator>(Generator) {
        return form_of_generator<Bounded, Generator>();
    };
    CHECK(form_of([](Random&, const Bounded&) { return 0; }) == GeneratorForm::by_state);
    CHECK(form_of([](Random&, std::uint64_t) { return 0; }) == GeneratorForm::by_version);
    CHECK(form_of([](Random&, auto version) { return version > 1; }) == GeneratorForm::by_version);
}

TEST_CASE("generators_see_the_machine_in_clusters") {
    slip = Slip::none;
    std::set<std::uint64_t> versions;
    const auto by_version = [&](Random& random, std::uint64_t version, const Queue& queue) {
        versions.insert(version);
        return draw(random, queue);
    };
    Queue::finished_anywhere = 0;
    require_text(check_node<Queue>(by_version, {.schedules = 3, .rounds = 0}), true, {});
    CHECK(Queue::finished_anywhere > 0);
    CHECK(versions == std::set<std::uint64_t>{1, 2});

#ifdef LITTLE_RAFT_RAPIDCHECK
    const auto generator = [](const Queue& queue) {
        return rc::gen::map(rc::gen::arbitrary<std::uint64_t>(), [&queue](std::uint64_t seed) {
            Random random(seed);
            return draw(random, queue);
        });
    };
    slip = Slip::retry_has_jitter;
    require_text(check_node<Queue>(generator), false, {"a global variable", "Retry {100"});
#endif
}

}  // namespace
