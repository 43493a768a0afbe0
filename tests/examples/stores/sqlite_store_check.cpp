// The store without processes.
#include <doctest/doctest.h>

#include "check_store.hpp"
#include "examples/sqlite_store/version_2/machine.hpp"
#include "tests/support/paths.hpp"

using namespace little_raft::testing;

namespace {

std::string record_file() {
    return test_paths::in_sources("tests/examples/stores/version_1.golden");
}

SqliteStoreV2::Command draw_command_v2(Random& random, std::uint64_t version) {
    using Command = SqliteStoreV2::Command;
    if (version < 2 || !random.one_in(4)) return store_tests::draw_command<Command>(random);
    return {Command::copy, std::to_string(random.below(3)), std::to_string(random.below(3))};
}

}  // namespace

TEST_CASE("check_node") { store_tests::check_with_random_commands<SqliteStore>(); }

TEST_CASE("check_node, version 2") {
    const NodeCheck check = check_node<SqliteStoreV2>(draw_command_v2, {.rounds = 5});
    CHECK_MESSAGE(check.passed, check.text);
}

TEST_CASE("version 2 agrees with the record of version 1") {
    const NodeCheck check = check_node_upgrade<SqliteStoreV2>(record_file());
    CHECK_MESSAGE(check.passed, check.text);
}

// A release does this once, and checks the file in. Run it with --no-skip.
TEST_CASE("record version 1" * doctest::skip()) {
    const auto generator = store_tests::draw_command<SqliteStore::Command>;
    const NodeCheck check = record_node<SqliteStore>(generator, record_file(), {.rounds = 3});
    CHECK_MESSAGE(check.passed, check.text);
}
