// Each form of a Node's calls passes on its arguments, its timeout, its callback and its error.
#include <asio/use_future.hpp>
#include <numeric>

#include "little_raft/node/util/host.hpp"
#include "little_raft_node_asio.hpp"
#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
using Sum = std::future<std::size_t>;

/// Calls `begin(callback)`, and returns the future that the callback is given.
template <class T = std::size_t>
std::future<T> called_back(
    const std::type_identity_t<std::function<void(Node<Length>::Callback<T>)>>& begin) {
    const auto given = std::make_shared<std::promise<std::future<T>>>();
    begin([given](std::future<T> ready) { given->set_value(std::move(ready)); });
    return given->get_future().get();
}

using Handler = std::function<void(NodeResult<std::size_t>)>;

NodeResult<std::size_t> handled(const std::function<void(Handler)>& begin) {
    const auto given = std::make_shared<std::promise<NodeResult<std::size_t>>>();
    begin([given](NodeResult<std::size_t> result) { given->set_value(std::move(result)); });
    return given->get_future().get();
}

bool is_open(const auto& future) { return future.wait_for(0s) == std::future_status::timeout; }

/// Of a replica whose cluster never begins, so that calls end only by their timeouts.
NodeOptions without_a_majority(const Scratch& scratch, Duration timeout, Duration change_timeout) {
    NodeOptions made = options(scratch, 1, 3);
    made.timeout = timeout;
    made.change_timeout = change_timeout;
    return made;
}

}  // namespace

TEST_CASE("call_forms_end_by_their_own_timeout") {
    const Scratch scratch;
    Node<Length> alone(without_a_majority(scratch, Duration::max(), Duration::max()));
    const NodeSubmitOptions brief{.timeout = 1ms};
    const auto sum = &Length::sum;
    Sum futures[] = {alone.submit("x", brief),
                     alone.read(sum, 1ms),
                     alone.read_when(sum, sum, 1ms),
                     called_back([&](auto done) { alone.submit("x", done, 1ms); }),
                     called_back([&](auto done) { alone.submit("x", done, brief); }),
                     called_back([&](auto done) { alone.read(sum, done, 1ms); }),
                     called_back([&](auto done) { alone.read_when(sum, sum, done, 1ms); }),
                     async_submit(alone, "x", brief, asio::use_future),
                     async_read(alone, sum, 1ms, asio::use_future)};
    for (Sum& future : futures) CHECK(error_of(std::move(future)) == NodeError::not_done);
    for (const auto& result : {handled([&](Handler to) { alone.submit_then("x", to, 1ms); }),
                               handled([&](Handler to) { alone.submit_then("x", to, brief); }),
                               handled([&](Handler to) { alone.read_then(sum, to, 1ms); })})
        CHECK(result.error().kind == NodeError::not_done);
}

TEST_CASE("call_forms_without_a_timeout_take_that_of_their_kind") {
    for (const bool changes_end_first : {false, true}) {
        CAPTURE(changes_end_first);
        const Scratch scratch;
        const Duration brief = 1ms, endless = Duration::max();
        Node<Length> alone(without_a_majority(scratch, changes_end_first ? endless : brief,
                                              changes_end_first ? brief : endless));
        Sum sums[] = {alone.submit("x"), alone.read(&Length::sum)};
        std::future<void> orders[] = {alone.transfer({2}), alone.release_version()};
        std::future<void> changes[] = {alone.add({{4}, own_address(4)}), alone.remove({2}),
                                       alone.backup(scratch.path + "/backup")};
        if (changes_end_first) {
            for (auto& change : changes) CHECK(error_of(std::move(change)) == NodeError::not_done);
            alone.submit("x", 20ms).wait();
            for (const auto& order : orders) CHECK(is_open(order));
            for (const Sum& sum : sums) CHECK(is_open(sum));
        } else {
            for (auto& order : orders) CHECK(error_of(std::move(order)) == NodeError::not_done);
            for (Sum& sum : sums) CHECK(error_of(std::move(sum)) == NodeError::not_done);
            alone.submit("x", 20ms).wait();
            for (const auto& change : changes) CHECK(is_open(change));
        }
    }
}

TEST_CASE("call_forms_of_reads_need_a_majority_unless_they_are_local") {
    NodeTestCluster<Length> nodes(
        cluster_of(2, [](std::size_t, NodeOptions& options) { options.timeout = 1ms; }));
    nodes.kill(1);
    Node<Length>& alone = nodes[0];
    const auto sum = &Length::sum;
    bool (*const always)(const Length&) = [](const Length&) { return true; };
    CHECK(error_of(alone.read(sum, {})) == NodeError::not_done);
    CHECK(error_of(alone.read_when(always, sum, {})) == NodeError::not_done);
    CHECK(called_back([&](auto done) { alone.read_local(sum, done, 60s); }).get() == 0);
}

TEST_CASE("call_forms_with_a_callback_keep_the_conditions_of_a_command") {
    const Scratch scratch;
    Node<Length> replica(sole_voter(scratch));
    const NodeSubmitOptions once{.key = std::string(255, 'k'), .needs_version = 1};
    CHECK(replica.submit("ab", once).get() == 2);
    CHECK(called_back([&](auto done) { replica.submit("ab", done, once); }).get() == 2);
    CHECK(handled([&](Handler to) { replica.submit_then("ab", to, once); }).value() == 2);
    CHECK(error_of(replica.submit("ab", {.needs_version = 2})) == NodeError::refused);
    CHECK(sum_of(replica) == 2);
}

TEST_CASE("call_forms_of_operators_with_a_callback_do_what_they_say") {
    const Scratch scratch;
    Node<Length> replica(sole_voter(scratch));
    const auto order = [](const std::function<void(Node<Length>::Callback<void>)>& begin) {
        return error_of(called_back<void>(begin));
    };
    const auto has_members = [&](std::size_t count) {
        return eventually([&] { return replica.status().membership.members.size() == count; });
    };
    replica.submit("x", {.key = "first"}).get();
    auto verified = called_back<NodeVerification>([&](auto done) { replica.verify(done); });
    CHECK(verified.get().all_agree());
    CHECK(!order([&](auto done) { replica.transfer({1}, done); }));
    CHECK(!order([&](auto done) { replica.release_version(done); }));
    CHECK(!order([&](auto done) { replica.backup(scratch.path + "/backup", done); }));
    CHECK(std::filesystem::exists(scratch.path + "/backup"));
    Node<Length> learner(joining(scratch, 2));
    CHECK(!order([&](auto done) { replica.add({{2}, own_address(2), true}, done); }));
    CHECK(has_members(2));
    CHECK(!order([&](auto done) { replica.remove({2}, done); }));
    CHECK(has_members(1));
}

TEST_CASE("call_ends_keep_the_kind_of_an_error_and_end_once") {
    const std::pair<NodeError, bool> rows[] = {{{NodeError::not_done, "a"}, false},
                                               {{NodeError::refused, "b"}, false},
                                               {{NodeError::unknown, "c"}, true},
                                               {{NodeError::threw, "d"}, true},
                                               {NodeError::of_gone_answer(), true}};
    const auto make = [](std::string_view bytes) { return bytes.size(); };
    const node::detail::KeptOptions options{NodeOptions()};
    for (const auto& row : rows) {
        std::vector<NodeError> errors;
        node::detail::Call calls[2] = {{node::detail::Call::submit}, {node::detail::Call::submit}};
        Sum future = node::detail::end_in_future<std::size_t>(calls[0], make, {}, options);
        node::detail::end_in_handler<std::size_t>(
            calls[1], make,
            [&](const NodeResult<std::size_t>& result) { errors.push_back(result.error()); },
            options);
        CHECK(!calls[0].calls_back);
        CHECK(calls[1].calls_back);
        for (node::detail::Call& call : calls) {
            node::detail::fail(call.ended, row.first);
            CHECK(call.has_ended());
            call.succeed();
            node::detail::fail(call.ended, row.first);
        }
        try {
            future.get();
        } catch (const NodeError& error) {
            errors.push_back(error);
        }
        REQUIRE(errors.size() == 2);
        for (const NodeError& error : errors) {
            CHECK(error.kind == row.first.kind);
            CHECK(std::string(error.what()) == row.first.what());
            CHECK(error.may_have_happened() == row.second);
            CHECK(error.is_answer_gone() == (&row == &rows[4]));
        }
    }
}

TEST_CASE("callbacks_nest_to_a_bounded_depth_and_then_take_turns") {
    using node::detail::CallbackNesting;
    // The second round shows that the first one has left nothing behind.
    for (int round = 0; round < 2; ++round) {
        int depth = 0, deepest = 0;
        std::vector<int> called;
        std::function<void(int)> call = [&](int number) {
            CallbackNesting::call([&, number] {
                called.push_back(number);
                deepest = std::max(deepest, ++depth);
                if (number < 98) call(number + 1);
                if (number == 97) call(99);
                --depth;
            });
        };
        call(0);
        std::vector<int> expected(100);
        std::iota(expected.begin(), expected.end(), 0);
        CHECK(called == expected);
        CHECK(deepest == 32);
    }
}

TEST_CASE("deadline_of_a_call_is_never_early_and_does_not_overflow") {
    using node::detail::deadline_after;
    const Time before = Clock::now();
    const Time deadline = deadline_after(4s);
    CHECK((before + 4s <= deadline));
    CHECK((deadline <= Clock::now() + 4s));
    const Time coarse = node::detail::SystemHost::coarse_now();
    CHECK((deadline_after(5s) >= coarse + 5s + node::detail::coarse_clock_lag_max));
    CHECK((deadline_after(Duration::max()) == never));
}
