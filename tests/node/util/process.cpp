// What a replica changes in its process: signals and standard streams.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/util/process.hpp"

#include <doctest/doctest.h>

namespace {

using namespace little_raft;
using SignalHandler = void (*)(int);

SignalHandler handler_of(int number) {
    struct sigaction action {};
    ::sigaction(number, nullptr, &action);
    return action.sa_handler;
}

}  // namespace

TEST_CASE("signal_action_comes_back_after_the_last_wait_unless_it_was_replaced") {
    using Saved = node::detail::SavedSignalAction<SIGUSR2>;
    const SignalHandler own = [](int) {};
    const SignalHandler before = std::signal(SIGUSR2, own);
    {
        const Saved first;
        std::signal(SIGUSR2, SIG_DFL);
        { const Saved second; }
        CHECK((handler_of(SIGUSR2) == SIG_DFL));
    }
    CHECK((handler_of(SIGUSR2) == own));
    {
        const Saved saved;
        std::signal(SIGUSR2, SIG_IGN);
    }
    CHECK((handler_of(SIGUSR2) == SIG_IGN));
    std::signal(SIGUSR2, before);
}

TEST_CASE("signals_of_failed_writes_are_ignored") {
    const SignalHandler of_pipes = std::signal(SIGPIPE, SIG_DFL);
    const SignalHandler of_files = std::signal(SIGXFSZ, SIG_DFL);
    node::detail::ignore_write_signals();
    CHECK((std::signal(SIGPIPE, of_pipes) == SIG_IGN));
    CHECK((std::signal(SIGXFSZ, of_files) == SIG_IGN));
}

TEST_CASE("standard_stream_that_is_closed_is_opened") {
    const int before = ::dup(STDIN_FILENO);
    ::close(STDIN_FILENO);
    node::detail::open_standard_streams();
    CHECK(::fcntl(STDIN_FILENO, F_GETFD) >= 0);
    if (before < 0) return;
    ::dup2(before, STDIN_FILENO);
    ::close(before);
}
