// The text of --help shows the program's own defaults.
#include "little_raft/node/api/flags.hpp"

#include <doctest/doctest.h>

using namespace little_raft;
using namespace std::chrono_literals;
using Words = std::vector<std::string>;

TEST_CASE("help_shows_each_default_in_the_line_of_its_option") {
    const std::string help = node::detail::usage_with({.id = {11},
                                                       .bind = "12",
                                                       .change_timeout = 13ms,
                                                       .heartbeat = 14ms,
                                                       .election_timeout = 15ms,
                                                       .http = "16",
                                                       .log_bytes_max = 17,
                                                       .priority = 18});
    int value = 11;
    for (const std::string& option :
         Words{"--id", "--bind", "--change-timeout", "--heartbeat", "--election-timeout", "--http",
               "--log-bytes-max", "--priority"}) {
        const std::size_t end = help.find('\n', help.find("\n  " + option + " ") + 1);
        const std::string shown = fmt::format("({})", value++);
        CHECK_MESSAGE(help.substr(0, end).ends_with(shown), option);
    }
}

TEST_CASE("help_shows_own_defaults") {
    const std::string help = node::detail::usage_with(
        {.directory = "/data (new)", .cluster = "tasks", .timeout = 3s, .snapshot_every = 7});
    for (const char* part : {"data directory (/data (new))\n", "the same on all replicas (tasks)\n",
                             "of a command or a read (3000)\n", "or 0 for never (7)\n"})
        CHECK_MESSAGE(help.find(part) != help.npos, part);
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
