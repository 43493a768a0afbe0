// What a node changes of its program's signals.
#include <csignal>

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;

volatile std::sig_atomic_t hangups = 0;

}  // namespace

TEST_CASE("own_hangup_handler_stays") {
    const auto before = std::signal(SIGHUP, [](int) { hangups = 1; });
    Scratch scratch;
    NodeOptions program = sole_voter(scratch);
    program.program = "program";
    const Node<Length> node(program);
    std::raise(SIGHUP);
    CHECK(hangups == 1);
    std::signal(SIGHUP, before);
}
