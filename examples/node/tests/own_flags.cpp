// A program's flags on the node's command line.
#include <doctest/doctest.h>

#include "little_raft_node.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;

TEST_CASE("own_flags_replace_other_names_of_options") {
    const char* const words[] = {"program",     "--bootstrap",     "--members", "1=localhost:1",
                                 "--timeout=7", "--write-timeout", "9"};
    bool bootstraps = false;
    Duration write_timeout = {};
    const NodeOptions options = node_options(
        7, words, {},
        {.flags = {{"--bootstrap", &bootstraps}, {"--write-timeout MS", &write_timeout}}});
    CHECK(bootstraps);
    CHECK(write_timeout == 9ms);
    CHECK(options.members.size() == 1);
    CHECK(options.timeout == 7ms);
}

TEST_CASE("own_flags_replace_version") {
    const char* const words[] = {"program", "--version", "3"};
    static std::uint64_t version = 0;
    std::atexit([] {  // The node's own --version exits with success.
        if (version == 0) std::_Exit(1);
    });
    node_options(3, words, {}, {.flags = {{"--version N", &version}}});
    CHECK(version == 3);
}

}  // namespace
