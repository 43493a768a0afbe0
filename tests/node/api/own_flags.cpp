// A program's flags on the node's command line.
//
// Group: node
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

TEST_CASE("own_flags_replace_index_gap") {
    const char* const words[] = {"program", "--index-gap", "0"};
    CHECK(node_options(3, words).index_gap == std::optional<std::uint64_t>(0));
    CHECK(!node_options(1, words).index_gap);
    std::string own;
    CHECK(!node_options(3, words, {}, {.flags = {{"--index-gap TEXT", &own}}}).index_gap);
    CHECK(own == "0");
}

TEST_CASE("own_flags_replace_priority") {
    const char* const words[] = {"program", "--priority", "7"};
    CHECK(node_options(3, words).priority == 7);
    std::string own;
    CHECK(node_options(3, words, {}, {.flags = {{"--priority TEXT", &own}}}).priority == 0);
    CHECK(own == "7");
}

TEST_CASE("priority_has_a_range") {
    NodeOptions options{.id = {1}, .directory = "data", .priority = 1001};
    CHECK_THROWS_WITH(node::checked(options), "--priority takes a number from 0 to 1000");
    for (const std::string bad : {"-1", "1001", "high", "1.5"})
        CHECK_THROWS_WITH(node::take_options(node::CommandLine({"--priority", bad}), options),
                          ("--priority takes a number from 0 to 1000, not '" + bad + "'").c_str());
    node::take_options(node::CommandLine({"--priority=0", "--id=1"}), options);
    CHECK(options.priority == 0);
}

TEST_CASE("own_flags_of_text_ignore_only_service_links") {
    const char* const words[] = {"program"};
    auto read_port = [&] {
        std::string port = "default";
        node_options(1, words, {},
                     {.flags = {{"--port URL", &port}}, .environment_prefix = "LINKED_"});
        return port;
    };
    setenv("LINKED_PORT", "tcp://127.0.0.1:81", 1);
    CHECK(read_port() == "tcp://127.0.0.1:81");
    setenv("LINKED_PORT_81_TCP", "tcp://127.0.0.1:81", 1);
    CHECK(read_port() == "default");
}

TEST_CASE("help_shows_own_defaults") {
    CHECK(node::detail::usage_with({}) == node::usage);
    const std::string help = node::detail::usage_with(
        {.directory = "/data (new)", .cluster = "tasks", .timeout = 3s, .snapshot_every = 7});
    for (const char* part : {"its data (/data (new))\n", "the same on all replicas (tasks)\n",
                             "of a command or a read (3000)\n", "snapshots (7); 0: never\n"})
        CHECK_MESSAGE(help.find(part) != help.npos, part);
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

TEST_CASE("usage_shows_optional_defaults_of_the_program") {
    const auto line_of = [](const std::string& option, const NodeOptions& defaults) {
        const std::string usage = node::detail::usage_with(defaults);
        const std::size_t begin = usage.find("\n  " + option + " ") + 1;
        return usage.substr(begin, usage.find('\n', begin) - begin);
    };
    const NodeOptions chosen{.cluster_version_max = 2, .lease_drift = 2ms, .hold_version = 2};
    for (const char* option : {"--cluster-version-max", "--lease-drift", "--hold-version"}) {
        CAPTURE(option);
        CHECK(line_of(option, chosen).find("(2)") != std::string::npos);
        CHECK(line_of(option, {}).find("(2)") == std::string::npos);
    }
}

}  // namespace
