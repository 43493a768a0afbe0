// Cluster versions: the rules of each stay as they are, and older data is raised to the minimum.
#include "examples/kv/base/versions.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <sstream>

#include "cluster.hpp"
#include "examples/kv/machine/batches.hpp"
#include "examples/kv/machine/machine.hpp"
#include "old_data.hpp"
#include "tests/support/paths.hpp"

namespace kv_tests {
namespace {

using Words = std::vector<std::string>;

Words split(const std::string& text, char separator) {
    Words parts;
    std::istringstream in(text);
    for (std::string part; std::getline(in, part, separator);)
        if (!part.empty()) parts.push_back(part);
    return parts;
}

/// A case of versions.txt.
struct Pinned {
    std::string request;
    std::vector<std::string> results = {};  ///< By version: the steps, a blank, and the reply.
};

std::vector<Pinned> read_pinned() {
    std::vector<Pinned> cases;
    for (const std::string& line :
         split(read_file(test_paths::in_sources("tests/kv/versions.txt")), '\n')) {
        if (line.starts_with("  "))
            cases.back().results.push_back(line.substr(2));
        else if (!line.starts_with('#'))
            cases.push_back({line});
    }
    REQUIRE(cases.size() > 30);
    return cases;
}

/// Each line ends in a bar.
std::string with_bars(std::string reply) {
    std::erase(reply, '\r');
    std::ranges::replace(reply, '\n', '|');
    return reply;
}

bool is_transaction(const Pinned& pinned) { return pinned.request.starts_with("MULTI;"); }

std::vector<Words> commands_of(const Pinned& pinned) {
    if (!is_transaction(pinned)) return {{"EVAL", pinned.request, "1", "key", "argument"}};
    std::vector<Words> commands;
    for (const std::string& command : split(pinned.request, ';'))
        commands.push_back(split(command, ' '));
    return commands;
}

const std::string& result_of(const Pinned& pinned, std::uint64_t version) {
    constexpr std::size_t result_by_version[] = {0, 1, 1};
    static_assert(std::size(result_by_version) == kv::latest_version);
    REQUIRE(pinned.results.size() == result_by_version[kv::latest_version - 1] + 1);
    return pinned.results[result_by_version[version - 1]];
}

std::string packed_words(const Words& words) {
    return kv::pack_command(0, kv::Words(words.begin(), words.end()));
}

/// Runs scripts and transactions as a replay of entries of one version does. No server writes
/// entries of the early versions, and a server's replay does not show the replies.
class Replay {
 public:
    explicit Replay(std::uint64_t version) : version_(version) {}

    /// Returns the steps, a blank, and the reply in RESP2.
    std::string run(const std::vector<Words>& commands, bool is_transaction) {
        Words packed;
        for (const Words& command : commands) packed.push_back(packed_words(command));
        const kv::Batch batch{is_transaction, false, {}, {packed.begin(), packed.end()}};
        const std::uint64_t before = batches_.work().steps();
        std::string reply;
        store_.hide_wall_clock(true);
        batches_.run_logged(batch, version_, /*needs_reply=*/true, reply);
        store_.hide_wall_clock(false);
        if (kv::has_resp3_types(reply)) reply = kv::to_resp2(reply);
        return std::to_string(batches_.work().steps() - before) + " " + with_bars(reply);
    }

    std::string run(const Pinned& pinned) {
        run({{"FLUSHALL"}}, true);
        const std::vector<Words> commands = commands_of(pinned);
        if (!is_transaction(pinned)) return run(commands, false);
        return run({commands.begin() + 1, commands.end() - 1}, true);  // Without MULTI and EXEC.
    }

    /// The names in the server's table that a script does not take for unknown.
    std::string commands_in_scripts() {
        std::string names;
        for (const kv::CommandSpec& spec : kv::command_table) {
            const std::string name(spec.name);
            if (run({{"EVAL_RO", "return redis.pcall(ARGV[1])", "0", name}}, false)
                    .find("-ERR Unknown Redis command") == std::string::npos)
                names += name + " ";
        }
        return names;
    }

 private:
    std::uint64_t version_;
    kv::Store store_;
    kv::Batches batches_{store_};
};

/// What it stores tells by which rules it ran.
Words probe(const std::string& key) {
    return {"EVAL", "return redis.call('set', KEYS[1], redis.pcall('nosuch').err)", "1", key};
}
const std::string by_first_rules = "$ERR Unknown Redis command called from script";
const std::string by_second_rules = by_first_rules + ": 'nosuch'";

kv::Command stored_probe(const std::string& key, std::uint64_t version) {
    const std::string script = packed_words(probe(key));
    return stored_write(kv::Batch{false, false, {}, {script}}.words(), version);
}

/// A log that an earlier release has left at this version.
std::vector<kv::Command> old_log(std::uint64_t version) {
    return {stored_probe("first", kv::first_version), stored_probe("last", version),
            stored_write({"SET", "expired", "1", "PX", "1"}, version)};
}

void check_probes(Cluster& cluster, std::size_t i, std::uint64_t old_version) {
    CHECK(ask(cluster, i, {"GET", "first"}).text == by_first_rules);
    CHECK(ask(cluster, i, {"GET", "last"}).text ==
          (old_version == kv::first_version ? by_first_rules : by_second_rules));
    CHECK(ask(cluster, i, {"GET", "new"}).text == by_second_rules);
}

}  // namespace

TEST_CASE("version_rules") {  // Labels: slow
    const std::string first_commands =
        "append auth client cluster command config copy dbsize decr decrby del discard echo eval "
        "eval_ro evalsha evalsha_ro exec exists expire expireat expiretime flushall flushdb get "
        "getdel getex getrange getset hello incr incrby incrbyfloat info keys mget mset msetnx "
        "multi persist pexpire pexpireat pexpiretime ping psetex pttl quit raft readonly readwrite "
        "rename renamenx reset scan script select set setex setnx setrange strlen touch ttl type "
        "unlink unwatch watch ";
    const std::string commands_by_version[] = {first_commands, first_commands, first_commands};
    static_assert(std::size(commands_by_version) == kv::latest_version);

    for (std::uint64_t version = kv::first_version; version <= kv::latest_version; ++version) {
        CAPTURE(version);
        Replay replay(version);
        CHECK(replay.commands_in_scripts() == commands_by_version[version - 1]);
        for (const Pinned& pinned : read_pinned())
            CHECK_MESSAGE(replay.run(pinned) == result_of(pinned, version), pinned.request);
    }
}

TEST_CASE("version_rules_of_the_server") {  // Labels: slow
    Cluster cluster({.replicas = 1});
    RawConnection connection(cluster.client_address(cluster.wait_for_leader()));
    auto call = [&](const Words& command) {
        REQUIRE(connection.send(encode(command)));
        return with_bars(connection.receive_reply().value());
    };
    auto steps = [&] { return std::stoull(raft_field(cluster, 0, "script_steps")); };
    for (const Pinned& pinned : read_pinned()) {
        const std::uint64_t before = steps();
        std::string reply = call({"FLUSHALL"});
        for (const Words& command : commands_of(pinned)) reply = call(command);
        CHECK_MESSAGE((std::to_string(steps() - before) + " " + reply) ==
                          result_of(pinned, kv::latest_version),
                      pinned.request);
    }
}

TEST_CASE("version_max_below_minimum") {
    Cluster cluster({.replicas = 1, .arguments = {"--cluster-version-max", "3"}});
    CHECK(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    for (const auto& [version, why] : {std::pair("0", "cluster version 3 or later"),
                                       {"2", "cluster version 3 or later"},
                                       {"4", "only up to 3"}}) {
        const Ran ran = run_command({settings.server, "--cluster-version-max", version});
        CHECK_MESSAGE((ran.code == 2 && ran.output.find(why) != std::string::npos), ran.output);
    }
}

TEST_CASE("version_of_a_new_cluster") {
    Cluster cluster({.replicas = 1});
    REQUIRE(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    stop(cluster, 0);
    const std::vector<kv::Command> log = read_stored_log(cluster, 0);
    REQUIRE(log.size() > 2);
    CHECK(log.front().body->find("cluster identity") != std::string::npos);
    for (const kv::Command& command : log) CHECK(command.version == kv::minimum_version);
}

TEST_CASE("version_raised_without_a_member") {
    for (const std::uint64_t version : {kv::first_version, kv::version_of_metering}) {
        CAPTURE(version);
        Cluster cluster({.spares = 1, .start = false});
        const std::vector<kv::Command> old = old_log(version);
        for (std::size_t i : {0u, 1u, 2u}) store_log(cluster, i, 3, old);
        for (std::size_t i : {0u, 1u}) cluster.start_again(i);
        REQUIRE(write(cluster, probe("new")).is("+OK"));
        for (std::size_t i : {0u, 1u}) check_probes(cluster, i, version);

        // Not even the entry that tells the time, for the expired key, has an old version.
        for (std::size_t i : {0u, 1u}) stop(cluster, i);
        const std::vector<kv::Command> log = read_stored_log(cluster, 0);
        REQUIRE(log.size() > old.size());
        for (std::size_t i = 0; i < log.size(); ++i)
            CHECK(log[i].version == (i < old.size() ? old[i].version : kv::minimum_version));

        // One log has entries of several versions. A member that is added later gets a snapshot.
        cluster.set_arguments({"--snapshot-every", "4"});
        for (std::size_t i : {0u, 1u, 2u}) cluster.start_again(i);
        for (int i = 0; i < 10; ++i) REQUIRE(write(cluster, {"SET", "more", "1"}).is("+OK"));
        for (std::size_t i : {0u, 1u, 2u})
            REQUIRE(wait_until(
                [&] { return std::atoi(raft_field(cluster, i, "first_log_index").c_str()) > 10; }));
        cluster.start(3);
        change_anyhow(cluster, {"RAFT", "ADD", "4", cluster.full_address(3)});
        for (std::size_t i : {0u, 1u, 2u, 3u}) {
            check_probes(cluster, i, version);
            CHECK(raft_field(cluster, i, "cluster_version") == "3");
        }
    }
}

TEST_CASE("version_entry_is_proposed_again_after_a_refusal") {
    const Cluster cluster({.start = false});
    auto storage = open_stopped_replica(cluster, 0, {cluster.full_address(0)});
    kv::Machine machine(storage, kv::LoopSignals::without_driver(storage), 1, {});
    const auto propose = [&] {
        machine.propose_cluster_version(kv::minimum_version);
        return machine.get_pending_transitions();
    };
    const std::vector<kv::Command> first = propose();
    REQUIRE(first.size() == 1);
    CHECK(propose().empty());

    const little_raft::Time before_refusal = little_raft::Clock::now();
    machine.register_transition_state(first[0].get_id(),
                                      little_raft::TransitionState::abandoned_overloaded);
    CHECK(wait_until([&] { return propose().size() == 1; }));
    CHECK((little_raft::Clock::now() - before_refusal >= 100ms));  // The loop must not spin.
}

TEST_CASE("version_raised_with_a_full_log") {
    // With this much memory, the log's limit is 8 MB, and the log is full at four times that.
    Cluster cluster({.arguments = {"--maxmemory", "32000000"}, .start = false});
    std::vector<kv::Command> old(
        40, stored_write({"SET", "small", std::string(1'000'000, 'x')}, kv::version_of_metering));
    old.front() = stored_write({"SETRANGE", "large", "14000000", "x"}, kv::version_of_metering);
    // Files may be as large as a segment of the log, but not as a snapshot.
    const std::filesystem::path limited = cluster.files() / "limited";
    std::ofstream(limited) << "#!/bin/sh\nexec prlimit --fsize=12000000 '" << settings.server
                           << "' \"$@\"\n";
    std::filesystem::permissions(limited, std::filesystem::perms::owner_all);
    cluster.set_server(limited);
    for (std::size_t i : {0u, 1u}) store_log(cluster, i, 3, old);
    for (std::size_t i : {0u, 1u}) cluster.start_again(i);
    auto refuses = [&](std::size_t i) {
        return Client(cluster.client_address(i), 2s)
            .call({"SET", "more", "1"})
            .starts_with("-NOSPACE the log is full");
    };
    REQUIRE_MESSAGE(wait_until([&] { return refuses(0) || refuses(1); }), cluster.logs());
    CHECK(write(cluster, {"DEL", "small"}).starts_with(":"));
    for (std::size_t i : {0u, 1u}) {
        CHECK(ask(cluster, i, {"EXISTS", "small"}).is(":0"));
        CHECK(raft_field(cluster, i, "cluster_version") == "3");
    }
}

TEST_CASE("version_recovery") {
    namespace fs = std::filesystem;
    Cluster cluster({.replicas = 1, .start = false});
    const fs::path directory = cluster.directory(0);
    store_log(cluster, 0, 1, old_log(kv::first_version));
    // A snapshot has the format of a backup.
    const fs::path backup = unpack_first_release(cluster) / "1" / "snapshot";
    const Words offline{settings.server, "--id", "1", "--dir", directory};
    auto recover = [&](const Words& options) {
        Words command = offline;
        command.insert(command.end(), options.begin(), options.end());
        const Ran ran = run_command(command);
        REQUIRE_MESSAGE(ran.code == 0, ran.output);
        CHECK(stored_version(cluster, 0) == kv::minimum_version);
        cluster.start_again(0);
        REQUIRE(write(cluster, probe("new")).is("+OK"));
    };

    recover({"--alone"});
    check_probes(cluster, 0, kv::first_version);
    stop(cluster, 0);

    fs::remove_all(directory);
    recover({"--restore", backup, "--address", cluster.full_address(0)});
    CHECK(ask(cluster, 0, {"EXISTS", "in the snapshot empty"}).is(":1"));
    CHECK(ask(cluster, 0, {"GET", "new"}).text == by_second_rules);
}

}  // namespace kv_tests
