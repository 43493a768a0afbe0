// The store alone, through restarts, checkpoints and kills.
#include <doctest/doctest.h>

#include "../store.hpp"
#include "little_raft_node_testing.hpp"

TEST_CASE("check_node") {
    using namespace little_raft::testing;
    const auto draw_command = [](Random& random) {
        const auto kind = random.one_in(4) ? Store::Command::put : Store::Command::append;
        return Store::Command{random.one_in(8) ? Store::Command::erase : kind,
                              std::to_string(random.below(3)),
                              std::string(1 + random.index(9), 'x')};
    };
    const NodeCheck check = check_node<Store>(draw_command, {.rounds = 5});
    CHECK_MESSAGE(check.passed, check.text);
}
