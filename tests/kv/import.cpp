// The import of raft.db, on the recorded data of 0.1.0a.
#include <doctest/doctest.h>

#include "old_data.hpp"

namespace kv_tests {
namespace {

/// The recorded replicas 1, 2 and 4, in the directories of a cluster that does not run yet.
struct FirstRelease {
    static constexpr std::size_t members[] = {0, 1, 3};

    FirstRelease() {
        for (std::size_t i : members) reset(i);
    }

    std::filesystem::path recorded(std::size_t i) const { return home / std::to_string(i + 1); }
    void reset(std::size_t i) {
        cluster.process(i).kill_now();
        std::filesystem::remove_all(cluster.directory(i));
        std::filesystem::copy(recorded(i), cluster.directory(i));
    }

    std::vector<std::string> command(std::size_t i, std::vector<std::string> options) const {
        options.insert(options.begin(), {settings.server, "--id", std::to_string(i + 1), "--dir",
                                         cluster.directory(i)});
        return options;
    }
    /// It imports the data, and replaces the recorded addresses with those of the test.
    std::vector<std::string> move_command(std::size_t i) const {
        std::vector<std::string> options{"--move"};
        for (std::size_t j : members)
            options.push_back(std::to_string(j + 1) + "=" + cluster.full_address(j));
        return command(i, options);
    }
    static void check_run(const std::vector<std::string>& words, int code,
                          const std::string& text) {
        const Ran ran = run_command(words);
        REQUIRE_MESSAGE((ran.code == code && ran.output.find(text) != std::string::npos),
                        ran.output);
    }

    /// expected.json has a colon for each key. tests/compat compares the values.
    std::string key_count() const {
        return std::to_string(std::ranges::count(read_file(home / "expected.json"), ':'));
    }
    void check_has_all_keys(std::size_t i) const {
        check_run(command(i, {"--alone"}), 0, "with the " + key_count() + " keys");
    }

    Cluster cluster{{.replicas = 4, .start = false}};
    std::filesystem::path home = unpack_first_release(cluster);
};

}  // namespace

TEST_CASE("import_without_a_member") {
    FirstRelease old;
    Cluster& cluster = old.cluster;
    for (std::size_t i : old.members) old.check_run(old.move_command(i), 0, "new addresses");
    for (std::size_t i : {0u, 1u}) cluster.start_again(i);
    CHECK(ask(cluster, 0, {"DBSIZE"}).is(":" + old.key_count()));
    REQUIRE(write(cluster, {"EVAL", "return redis.call('set', 'new', 1)", "0"}).is("+OK"));
    const std::string identity = identity_of(cluster, cluster.wait_for_leader());
    CHECK(identity.size() == 32);

    auto check_members = [&] {
        for (std::size_t i : old.members) {
            CHECK(ask(cluster, i, {"GET", "new"}).is("$1"));
            CHECK(identity_of(cluster, i) == identity);
            CHECK(raft_field(cluster, i, "cluster_version") == "3");
        }
    };
    cluster.start_again(3);
    check_members();
    for (std::size_t i : old.members) cluster.process(i).kill_now();
    for (std::size_t i : old.members) cluster.start_again(i);
    check_members();
}

TEST_CASE("import_not_begun_by_inspect") {
    FirstRelease old;
    old.check_run(old.command(0, {"--inspect"}), 0, "index 109\ndamage: none");
    CHECK(read_file(old.cluster.directory(0) / "raft.db") ==
          read_file(old.recorded(0) / "raft.db"));
    old.check_run(old.command(0, {"--restore", "any", "--address", old.cluster.full_address(0)}), 1,
                  "there is already data in");
    CHECK(!exists(old.cluster.directory(0) / "raft.index"));
    old.check_has_all_keys(0);
}

/// Power is lost at each sync.
TEST_CASE("import_interrupted") {
    FirstRelease old;
    Cluster& cluster = old.cluster;
    int syncs = 0;
    for (bool completed = false; !completed;) {
        old.reset(0);
        auto environment = cluster.disk(0).environment();
        environment.push_back("KV_BROKEN_DISK_LAST_SYNC=" + std::to_string(++syncs));
        const Ended ended = Process::start({old.move_command(0), cluster.log(0), environment})
                                .reap(patience)
                                .value();
        completed = ended.code == 0;
        REQUIRE_MESSAGE((completed || ended.signal == SIGKILL), cluster.logs());
        cluster.disk(0).lose_power(syncs % 3 / 2.0);
        old.check_has_all_keys(0);
    }
    CHECK(syncs > 20);
}

/// Releases up to 0.7.0 created `converting`, wrote the log to raft.db in one transaction, and then
/// removed the file `replica` and the segments.
TEST_CASE("import_after_an_interrupted_downgrade") {
    namespace fs = std::filesystem;
    FirstRelease old;
    const fs::path directory = old.cluster.directory(0);
    for (int steps = 1; steps <= 4; ++steps) {
        CAPTURE(steps);
        old.reset(0);
        old.check_run(old.command(0, {"--move", "1=127.91.17.1:7001"}), 0,
                      "no address has changed");
        std::ofstream(directory / "converting").close();
        if (steps >= 2)
            fs::copy(old.recorded(0) / "raft.db", directory, fs::copy_options::overwrite_existing);
        if (steps >= 3) REQUIRE(fs::remove(directory / "replica"));
        if (steps >= 4) REQUIRE(fs::remove(directory / "raft.index"));
        old.check_has_all_keys(0);
        CHECK(!exists(directory / "converting"));
    }
}

TEST_CASE("import_refuses_stale_and_damaged_data") {
    FirstRelease old;
    const std::filesystem::path database = old.cluster.directory(0) / "raft.db";
    std::string bytes = read_file(database);
    old.check_has_all_keys(0);
    std::ofstream(database, std::ios::binary) << bytes;
    old.check_run(old.command(0, {"--alone"}), 1, "contains two logs");

    old.reset(0);
    for (std::size_t at = 0; (at = bytes.find("in the log", at)) != bytes.npos;) bytes[at] = 'I';
    std::ofstream(database, std::ios::binary) << bytes;
    old.check_run(old.command(0, {"--alone"}), 1, "the log is damaged");
}

}  // namespace kv_tests
