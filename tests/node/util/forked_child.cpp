// ForkedChild: what the child inherits, and how its end is noticed.
// Group: node
// Labels: slow nightly_only no_sanitizers
#include "little_raft/node/util/forked_child.hpp"

#include <doctest/doctest.h>
#include <sys/time.h>

#include <filesystem>
#include <fstream>
#include <optional>

#include "tests/node/fixtures/scratch.hpp"

namespace {

using little_raft::node::detail::ForkedChild;

/// The pieces, each with its offset.
std::string receive_all(const ForkedChild& child) {
    std::string all;
    child.receive(
        [&](auto offset, auto bytes) { all.append(std::to_string(offset)).append(bytes); }, [] {},
        std::chrono::minutes(1));
    return all;
}

[[noreturn]] void report_and_hang(const ForkedChild::OnPiece& send) {
    send(static_cast<std::uint64_t>(::getpid()), {});
    while (true) ::pause();
}

pid_t process_id_of(const ForkedChild& hanging) {
    struct Reported {
        std::uint64_t id;
    };
    try {
        hanging.receive([](auto id, auto) { throw Reported{id}; }, [] {}, std::chrono::minutes(1));
    } catch (const Reported& reported) {
        return static_cast<pid_t>(reported.id);
    }
    throw std::logic_error("the child did not report");
}

}  // namespace

TEST_CASE("forked_child_sends_the_memory_as_it_was_at_the_fork") {
    std::string large(3 << 20, 'a');
    const std::string expected = "7" + large + "0" + "2b";
    const ForkedChild child([&](const auto& send) {
        send(7, large);
        send(0, "");
        send(2, "b");
    });
    large.assign(large.size(), 'x');
    CHECK((receive_all(child) == expected));
}

TEST_CASE("forked_child_reports_exceptions_crashes_and_hangs") {
    const ForkedChild throws([](auto&) { throw std::length_error("too long"); });
    CHECK_THROWS_WITH(receive_all(throws), "too long");
    const ForkedChild exits([](const auto& send) {
        send(0, "half");
        ::_exit(0);
    });
    CHECK_THROWS_AS(receive_all(exits), ForkedChild::Lost);

    std::optional<ForkedChild> hangs(report_and_hang);
    const pid_t id = process_id_of(*hangs);
    int waits = 0;
    CHECK_THROWS_AS(hangs->receive(
                        {}, [&] { ++waits; }, std::chrono::milliseconds(100)),
                    ForkedChild::Lost);
    CHECK(waits == 2);
    hangs.reset();
    CHECK(::kill(id, 0) != 0);
}

TEST_CASE("forked_child_that_hangs_is_noticed_while_signals_keep_arriving") {
    const ForkedChild hangs([](auto&) { ::sleep(20); });
    std::signal(SIGALRM, [](int) {});
    const itimerval often{{0, 2000}, {0, 2000}}, never{};
    REQUIRE(::setitimer(ITIMER_REAL, &often, nullptr) == 0);
    int waits = 0;
    CHECK_THROWS_AS(hangs.receive(
                        {}, [&] { ++waits; }, std::chrono::milliseconds(100)),
                    ForkedChild::Lost);
    ::setitimer(ITIMER_REAL, &never, nullptr);
    CHECK(waits >= 2);
}

TEST_CASE("forked_child_keeps_no_descriptor_and_runs_no_handler") {
    std::signal(SIGTERM, [](int) { ::_exit(0); });
    const ForkedChild signalled([](auto&) { ::kill(::getpid(), SIGTERM); });
    CHECK(receive_all(signalled).empty());
    sigset_t blocked;
    ::pthread_sigmask(SIG_SETMASK, nullptr, &blocked);
    CHECK(::sigismember(&blocked, SIGTERM) == 0);

    const ForkedChild child(report_and_hang);
    const std::string process = "/proc/" + std::to_string(process_id_of(child));
    CHECK(std::distance(std::filesystem::directory_iterator(process + "/fd"), {}) == 1);
    int oom_score = 0;
    std::ifstream(process + "/oom_score_adj") >> oom_score;
    int own_score = 0;
    std::ifstream("/proc/self/oom_score_adj") >> own_score;
    CHECK(oom_score == (little_raft::node::detail::is_in_oom_group() ? own_score : 1000));
}

TEST_CASE("oom_group_is_found_in_the_own_cgroup_and_above_it") {
    using little_raft::node::detail::is_in_oom_group;
    const Scratch root;
    const auto write = [&](const std::string& file, const char* text) {
        std::filesystem::create_directories(std::filesystem::path(root.path + file).parent_path());
        std::ofstream(root.path + file) << text;
    };
    CHECK(!is_in_oom_group(root.path));
    write("/proc/self/cgroup", "1:memory:/other\n0::/pod/container\n");
    write("/sys/fs/cgroup/other/memory.oom.group", "1\n");
    for (const std::string group : {"/pod/container", "/pod", ""}) {
        const std::string file = "/sys/fs/cgroup" + group + "/memory.oom.group";
        write(file, "1\n");
        CHECK(is_in_oom_group(root.path));
        write(file, "0\n");
        CHECK(!is_in_oom_group(root.path));
    }
}

TEST_CASE("forked_child_dies_with_its_parent") {
    REQUIRE(::prctl(PR_SET_CHILD_SUBREAPER, 1) == 0);
    const pid_t parent = ::fork();
    if (parent == 0) {
        const ForkedChild child(report_and_hang);
        process_id_of(child);
        ::_exit(0);
    }
    int status = 0;
    REQUIRE(::waitpid(parent, &status, 0) == parent);
    REQUIRE(::wait(&status) > 0);
    CHECK(WTERMSIG(status) == SIGKILL);
}
