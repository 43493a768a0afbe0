// How words become NodeOptions, and which options are refused.
#include <doctest/doctest.h>

#include <fstream>
#include <sstream>

#include "little_raft/node/api/flags.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;
using Words = std::vector<std::string>;

NodeOptions parsed(const std::string& text, NodeOptions options = {}) {
    Words words;
    std::istringstream in(text);
    for (std::string word; in >> word;) words.push_back(word);
    node::detail::take_options(node::detail::CommandLine(words), options);
    return options;
}

std::string text_of(const std::vector<Member>& members) {
    std::string text;
    for (const Member& member : members)
        text += fmt::format("{}={};", member.id.value, member.address);
    return text;
}

/// Empty: there is none.
std::string mistake_in(const std::function<NodeOptions()>& make) {
    try {
        node::detail::checked(make());
        return "";
    } catch (const std::invalid_argument& mistake) {
        return mistake.what();
    }
}

void check_mistake(const std::string& found, const std::string& expected) {
    CAPTURE(found);
    CHECK(found.empty() == expected.empty());
    CHECK(found.find(expected) != std::string::npos);
}

}  // namespace

TEST_CASE("options_each_reach_their_own_field") {
    const NodeOptions o = parsed(
        "--id 1 --dir=d=e --members 1=a:1,,2=b:1 3=c:1 --auto-join s:1,t:1 --address f:1 --bind g "
        "--cluster h --tls-ca i --tls-cert j --tls-key k --timeout 2 --change-timeout 3 "
        "--heartbeat 4 --election-timeout 5 --lease-drift 6 --snapshot-every 7 --log-bytes-max 8 "
        "--priority 9 --http 10 --cluster-version-max 11 --hold-version 12 --restore l "
        "--move 4=m:1 --skip n o --skip=p --index-gap 13",
        {.members = {{{9}, "replaced:1"}}, .auto_join = {"replaced:1"}});
    CHECK(Words{o.directory, o.address, o.bind, o.cluster, o.tls_ca, o.tls_certificate, o.tls_key,
                o.http, o.restore} == Words{"d=e", "f:1", "g", "h", "i", "j", "k", "10", "l"});
    CHECK((std::vector<Duration>{o.timeout, o.change_timeout, o.heartbeat, o.election_timeout,
                                 o.lease_drift.value()} ==
           std::vector<Duration>{2ms, 3ms, 4ms, 5ms, 6ms}));
    CHECK(std::vector<std::uint64_t>{o.id.value, o.snapshot_every, o.log_bytes_max, o.priority,
                                     o.cluster_version_max, o.hold_version.value(),
                                     o.index_gap.value()} ==
          std::vector<std::uint64_t>{1, 7, 8, 9, 11, 12, 13});
    CHECK(text_of(o.members) == "1=a:1;2=b:1;3=c:1;");
    CHECK(text_of(o.moves) == "4=m:1;");
    CHECK(o.auto_join == Words{"s:1", "t:1"});
    CHECK(o.skip == Words{"n", "o", "p"});

    const std::pair<const char*, bool NodeOptions::*> flags[] = {
        {"--join", &NodeOptions::join},
        {"--alone", &NodeOptions::alone},
        {"--init", &NodeOptions::init},
        {"--inspect", &NodeOptions::inspect},
        {"--replay", &NodeOptions::replay},
        {"--accept-changed-types", &NodeOptions::accept_changed_types}};
    for (const auto& given : flags)
        for (const auto& flag : flags) CHECK(parsed(given.first).*flag.second == (&given == &flag));

    const NodeOptions other_names = parsed("--bootstrap=1=a:1 --write-timeout=2");
    CHECK(other_names.members.size() == 1);
    CHECK(other_names.timeout == 2ms);
}

TEST_CASE("options_that_are_not_given_keep_the_defaults_of_the_program") {
    const NodeOptions o = parsed("", {.members = {{{1}, "a:1"}},
                                      .join = true,
                                      .secret = "secret",
                                      .timeout = 1500us,
                                      .snapshot_every = 7,
                                      .also_secret = "other",
                                      .priority = 8,
                                      .hold_version = 9});
    CHECK(o.members.size() == 1);
    CHECK(o.join);
    CHECK(o.timeout == 1500us);
    CHECK(o.secret == "secret");
    CHECK(o.also_secret == "other");
    CHECK(o.snapshot_every == 7);
    CHECK(o.priority == 8);
    CHECK(o.hold_version == std::uint64_t{9});
    CHECK(!o.lease_drift);
    CHECK(!o.index_gap);
    CHECK(parsed("--snapshot-every 0").snapshot_every == 0);
}

TEST_CASE("options_are_refused_just_beyond_their_limits") {
    const std::pair<std::string, const char*> rows[] = {
        {"--timeout 86400000", ""},
        {"--timeout 86400001", "at most one day"},
        {"--timeout 0", "positive integer"},
        {"--timeout 1 --write-timeout 1", "given more than once"},
        {"--cluster a b", "exactly one value"},
        {"--cluster=", "exactly one value"},
        {"--cluster " + std::string(255, 'c'), ""},
        {"--cluster " + std::string(256, 'c'), "1 to 255 bytes"},
        {"--log-bytes-max 1099511627776", ""},
        {"--log-bytes-max 1099511627777", "1 to 2^40"},
        {"--priority 1000", ""},
        {"--hold-version 1", ""},
        {"--hold-version 0", "positive integer"},
        {"--heartbeat 499 --lease-drift 499", ""},
        {"--heartbeat 500", "--heartbeat must be below"},
        {"--lease-drift 500", "--lease-drift must be below"},
        {"--members 0=a:1", "expects ID=HOST:PORT"},
        {"--members 1", "expects ID=HOST:PORT"},
        {"--members 1='a:1',2='b:1'", "1='a:1',2='b:1'"},
        {"--members ,", "requires ID=HOST:PORT"},
        {"--members 1=a:1 2=[a]:1", "two members have the address"},
        {"--members 2=a:1", "does not include replica 1"},
        {"--members 2=a:1 --inspect", ""},
        {"--members 1=a:1 --join --address a:1", "cannot be combined"},
        {"--move 2=a:1 2=b:1", "listed more than once"},
        {"--address a", "host:port"},
        {"--tls-ca a --tls-cert b --tls-key c", ""},
        {"--tls-ca a --tls-cert b", "given together"},
        {"--tls-ca a --tls-key c", "given together"},
        {"--http 80", "with_node_http"},
        {"--http 80 --inspect", ""},
        {"--init", "--init needs"},
        {"--init --join --address a:1", ""},
        {"--init --members 1=a:1", ""},
        {"--skip", "requires a value"},
        {"--skip 1.1.1", "--skip needs"},
        {"--skip 1.1.1 --restore file --address a:1", "--skip needs"},
        {"--skip 1.1.1 timer.2 --alone", ""},
        {"--skip upgrade.2 1.1 --replay", "not '1.1'"},
        {"--index-gap 0", "--index-gap needs"},
        {"--index-gap 0 --restore file --address a:1", ""},
        {"--index-gap 1000000000000 --alone", ""},
        {"--index-gap 1000000000001 --alone", "10^12"}};
    for (const auto& row : rows) {
        CAPTURE(row.first);
        check_mistake(mistake_in([&] { return parsed("--id 1 --dir d " + row.first); }),
                      row.second);
    }
}

TEST_CASE("options_that_only_a_program_can_set_are_checked_too") {
    const auto check = [](NodeOptions options, const char* expected) {
        options.id = {1};
        options.directory = "d";
        check_mistake(mistake_in([&] { return options; }), expected);
    };
    const std::string enough(16, 's'), too_short(15, 's');
    check({.secret = enough, .also_secret = enough}, "");
    check({.secret = too_short}, "the secret is shorter");
    check({.secret = enough, .also_secret = too_short}, "the second secret is shorter");
    check({.also_secret = enough}, "needs --secret-file");
    check({.cluster = ""}, "1 to 255 bytes");
    check({.timeout = 0s}, "greater than 0");
    check({.change_timeout = 0s}, "greater than 0");
    check({.heartbeat = 0s}, "greater than 0");
    check({.lease_drift = 0s}, "");
    check({.lease_drift = -1ms}, "--lease-drift");
    check({.log_bytes_max = 0}, "--log-bytes-max");
    check({.moves = {{{0}, "a:1"}}}, "positive integer");
    NodeOptions large;
    for (std::uint64_t id = 1; id <= 100; ++id)
        large.members.push_back({{id}, "a:" + std::to_string(id)});
    check(large, "");
    large.members.push_back({{101}, "b:1"});
    check(large, "more than 100 members");
}

TEST_CASE("options_choose_one_recovery_at_most") {
    const Words recoveries = {"--init",  "--inspect",   "--replay",
                              "--alone", "--restore f", "--move 1=b:1"};
    const std::string common = "--id 1 --dir d --members 1=a:1 ";
    for (const std::string& first : recoveries) {
        CAPTURE(first);
        CHECK(node::detail::checked(parsed(common + first)).recovers());
        for (const std::string& second : recoveries)
            if (second != first)
                check_mistake(mistake_in([&] { return parsed(common + first + " " + second); }),
                              "only one of");
    }
}

TEST_CASE("options_with_auto_join_name_no_id") {
    const std::pair<const char*, const char*> rows[] = {
        {"--address a:1", ""},
        {"", "needs --address"},
        {"wrong --address a:1", "host:port"},
        {"--address a:1 --id 1", "cannot be combined"},
        {"--address a:1 --join", "cannot be combined"},
        {"--address a:1 --members 1=a:1", "cannot be combined"},
        {"--inspect", ""},
        {"--alone --id 1", ""},
        {"--alone", "--id is required"}};
    for (const auto& row : rows) {
        const std::string line = std::string("--dir d --auto-join s:1 ") + row.first;
        CAPTURE(line);
        check_mistake(mistake_in([&] { return parsed(line); }), row.second);
    }
}

TEST_CASE("options_get_their_address_and_the_usual_spelling") {
    const std::string common = "--id 2 --dir d --members 1=a:1 2=::1:2 ";
    CHECK(node::detail::checked(parsed(common)).address == "[::1]:2");
    CHECK(node::detail::checked(parsed(common + "--address [b]:3")).address == "b:3");
    const std::pair<const char*, const char*> rows[] = {{"80", "127.0.0.1:80"},
                                                        {"localhost:80", "127.0.0.1:80"},
                                                        {"0.0.0.0:80", "0.0.0.0:80"},
                                                        {"[::]:80", "[::]:80"}};
    for (const auto& row : rows)
        CHECK(node::detail::checked(parsed(common + "--replay --http " + row.first)).http ==
              row.second);
    CHECK_THROWS_AS(node::detail::to_http_address("name:80"), std::invalid_argument);
}

TEST_CASE("priority_has_a_range") {
    NodeOptions options{.id = {1}, .directory = "data", .priority = 1001};
    CHECK_THROWS_WITH(node::detail::checked(options),
                      "--priority must be an integer from 0 to 1000");
    for (const std::string bad : {"-1", "1001", "high", "1.5"})
        CHECK_THROWS_WITH(
            node::detail::take_options(node::detail::CommandLine({"--priority", bad}), options),
            ("--priority must be an integer from 0 to 1000, not '" + bad + "'").c_str());
    node::detail::take_options(node::detail::CommandLine({"--priority=0", "--id=1"}), options);
    CHECK(options.priority == 0);
}

TEST_CASE("options_read_each_secret_from_its_own_file") {
    const Scratch scratch;
    const std::string first = scratch.path + "/first", second = scratch.path + "/second";
    std::ofstream(first) << std::string(16, 's');
    std::ofstream(second) << std::string(16, 'o');
    const NodeOptions o = parsed("--secret-file " + first + " --also-secret-file " + second);
    CHECK(o.secret == std::string(16, 's'));
    CHECK(o.also_secret == std::string(16, 'o'));
}

TEST_CASE("change_timeout_is_total_if_the_flag_is_given_even_with_the_default") {
    CHECK(parsed("--change-timeout 60000").change_timeout_is_total);
    CHECK(!parsed("--timeout 60000").change_timeout_is_total);
}
