// What a node owes to the program that hosts it.
#include <sys/syscall.h>
#include <sys/wait.h>

#include <csignal>

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;

/// Runs `work` in a child process, which must end by exit(). Call it before any thread starts.
int exit_status_of(const std::function<void()>& work) {
    const pid_t child = fork();
    if (child == 0) {
        alarm(60);
        // It runs after the destructors of `work`. ThreadSanitizer would report the threads that
        // exit() leaves behind, and it also intercepts _exit().
        on_exit([](int status, void*) { syscall(SYS_exit_group, status); }, nullptr);
        work();
        _exit(0);
    }
    int status = 0;
    REQUIRE(waitpid(child, &status, 0) == child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/// Node::wait handles this signal.
bool is_waited_for() {
    struct sigaction action {};
    sigaction(SIGTERM, nullptr, &action);
    return action.sa_handler != SIG_DFL;
}

}  // namespace

TEST_CASE("leadership_fences_the_commands_of_a_former_leader") {
    NodeTestCluster<Length> nodes(cluster_of(3));
    make_leader(nodes, 0);
    std::optional<NodeLeadership> first;
    REQUIRE(eventually([&] { return (first = nodes[0].leadership()).has_value(); }));
    make_leader(nodes, 1);
    CHECK(eventually([&] { return !nodes[0].leadership(); }));
    CHECK(error_of(nodes[0].submit("old", {.in_term = first})) == NodeError::refused);
    CHECK(eventually([&] {
        const auto second = nodes[nodes.leader()].leadership();
        return second && second->term > first->term &&
               !error_of(nodes[2].submit("new", {.in_term = second}));
    }));
}

TEST_CASE("snapshot_on_request_covers_what_was_answered") {
    NodeTestCluster<Length> nodes(
        cluster_of(3, [](std::size_t, NodeOptions& options) { options.snapshot_every = 1000; }));
    for (const std::size_t index : {0U, 1U, 1U}) {
        nodes[index].submit("a").get();
        const Index applied = nodes[index].status().raft.last_applied;
        CHECK(administer(nodes[index], "snapshot") == "ok");
        CHECK(eventually([&] { return nodes[index].status().raft.snapshot.index >= applied; }));
    }
    CHECK(nodes[2].status().raft.snapshot.index == Index{});
}

TEST_CASE("snapshot_on_request_covers_what_was_answered_before_a_restart") {
    Scratch scratch;
    NodeOptions options = sole_voter(scratch);
    options.snapshot_every = 1000;
    Node<Length>(options).submit("a").get();
    Node<Length> node(options);
    node.snapshot().get();
    CHECK(eventually([&] { return node.status().raft.snapshot.index > Index{}; }));
}

TEST_CASE("snapshot_on_request_saves_what_is_committed_without_a_majority") {
    NodeTestCluster<Length> nodes(
        cluster_of(2, [](std::size_t, NodeOptions& options) { options.snapshot_every = 1000; }));
    const std::size_t leader = nodes.leader();
    nodes[leader].submit("a").get();
    nodes.isolate(1 - leader);
    nodes[leader].submit("never committed", 50ms).wait();
    nodes[leader].snapshot();
    CHECK(eventually([&] { return nodes[leader].status().raft.snapshot.index > Index{}; }));
}

TEST_CASE("forked_child_keeps_neither_directory_nor_port") {
    Scratch scratch;
    std::optional<Node<Length>> node(std::in_place, sole_voter(scratch));
    node->submit("a").get();
    const pid_t child = fork();
    if (child == 0) sleep(60), _exit(0);
    CHECK_NOTHROW(node.emplace(sole_voter(scratch)));
    kill(child, SIGKILL);
    waitpid(child, nullptr, 0);
    CHECK(sum_of(node.value()) == 1);
}

TEST_CASE("forked_child_that_destroys_the_node_leaves_its_parent_alone") {
    Scratch scratch;
    std::optional<Node<Length>> node(std::in_place, sole_voter(scratch));
    node->submit("a").get();
    const pid_t child = fork();
    if (child == 0) alarm(60), node.reset(), _exit(0);
    int status = -1;
    waitpid(child, &status, 0);
    CHECK(status == 0);
    CHECK_THROWS_WITH(Node<Length>(sole_voter(scratch)), doctest::Contains("is in use"));
    CHECK(sum_of(*node) == 1);
}

TEST_CASE("exit_in_a_function_of_the_machine_ends_the_process") {
    for (const auto hook :
         {&Streamed::before_apply, &Streamed::before_save_or_load, &Streamed::before_digest}) {
        const Scratch scratch;
        const NodeOptions options = sole_voter(scratch);
        CHECK(exit_status_of([&] {
                  static std::atomic<bool> may_exit = false;
                  Streamed machine;
                  machine.*hook = [] {
                      eventually([] { return may_exit.load(); });
                      std::exit(7);
                  };
                  static Node<Streamed> node(options, machine);
                  for (int i = 0; i < 3; ++i) node.submit("a");
                  node.verify();
                  node.backup(scratch.path + "/backup");
                  may_exit = true;
                  _exit(node.wait());
              }) == 7);
    }
}

TEST_CASE("exit_in_leader_work_ends_the_process_while_main_waits") {
    const Scratch scratch;
    const NodeOptions options = sole_voter(scratch);
    CHECK(exit_status_of([&] {
              std::signal(SIGTERM, SIG_DFL);
              static Node<Length> node(options);
              node.while_leading([](const std::stop_token&, const NodeLeadership&) {
                  eventually(is_waited_for);
                  std::exit(7);
              });
              _exit(node.wait());
          }) == 7);
}

TEST_CASE("exit_in_apply_ends_the_process_while_leader_work_submits") {
    const Scratch scratch;
    const NodeOptions options = sole_voter(scratch);
    CHECK(exit_status_of([&] {
              static std::atomic<bool> is_node_gone = false, has_submitted = false;
              std::atexit([] {
                  is_node_gone = true;
                  eventually([] { return has_submitted.load(); });
              });
              static Node<Streamed> node(options, Streamed{.before_apply = [] { std::exit(7); }});
              node.while_leading([](const std::stop_token&, const NodeLeadership&) {
                  node.submit("a");
                  eventually([] { return is_node_gone.load(); });
                  node.submit("b");
                  has_submitted = true;
              });
              _exit(node.wait());
          }) == 7);
}

TEST_CASE("advice_names_flags_only_to_a_program_with_flags") {
    Scratch scratch;
    NodeOptions options = sole_voter(scratch);
    options.directory += "--id";
    options.members.clear();
    CHECK_THROWS_WITH_AS(
        Node<Length>{options},
        doctest::Contains("1--id': check that its disk is mounted. If this is the first start, "
                          "either --members or --join is needed"),
        std::invalid_argument);
    options.init = true;
    options.program = "service";
    CHECK_THROWS_WITH(Node<Length>::recover(options), "--init needs --members or --join");
}
