// Options that work on the data of a replica that does not run: --init, --inspect, --restore.
#include <doctest/doctest.h>

#include "cluster.hpp"

namespace kv_tests {

namespace {

std::vector<std::string> offline_command(Cluster& cluster, std::vector<std::string> words) {
    words.insert(words.begin(), {settings.server, "--id", "1", "--dir", cluster.directory(0)});
    return words;
}

void check_offline(Cluster& cluster, const std::vector<std::string>& words, int code,
                   const std::string& text) {
    const Ran ran = run_command(offline_command(cluster, words));
    CHECK_MESSAGE((ran.code == code && ran.output.find(text) != std::string::npos), ran.output);
}

}  // namespace

TEST_CASE("init_and_inspect") {
    Cluster cluster({.replicas = 1, .start = false});
    const std::string member = "1=" + cluster.full_address(0);
    check_offline(cluster, {"--version"}, 0, "kv_server 0.");
    check_offline(cluster, {"--init"}, 2, "needs --bootstrap or --join");
    check_offline(cluster, {"--init", "--bootstrap", member}, 0, "is initialized");
    cluster.start_again(0);
    REQUIRE(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    CHECK(read_file(cluster.log(0)).find("--init") == std::string::npos);
    const std::string identity = raft_field(cluster, 0, "cluster_identity");
    const std::string last = raft_field(cluster, 0, "last_applied");
    check_offline(cluster, {"--inspect"}, 1, "in use");
    cluster.process(0).kill_now();
    check_offline(cluster, {"--init", "--bootstrap", member}, 1, "there is already data in");
    check_offline(cluster, {"--inspect"}, 0,
                  identity + "\nmembers: " + member +
                      "\nsnapshot: none\nlast entry: term 1, index " + last + "\n");
    const Ran without_id =
        run_command({settings.server, "--dir", cluster.directory(0), "--inspect"});
    CHECK_MESSAGE((without_id.code == 0 && without_id.output.find(identity) != std::string::npos),
                  without_id.output);
    check_offline(cluster, {"--inspect", "--members", "2=127.0.0.1:7002"}, 0, identity);
    cluster.start(0);
    CHECK(log_says(cluster, 0, "will create a second, empty cluster"));
}

TEST_CASE("skip_address_limit") {  // Labels: no_sanitizers
    Cluster cluster({.replicas = 1, .start = false});
    const std::filesystem::path limited = cluster.files() / "limited";
    std::ofstream(limited) << "#!/bin/sh\nulimit -v 450000\nexec '" << settings.server
                           << "' \"$@\"\n";
    std::filesystem::permissions(limited, std::filesystem::perms::owner_all);
    cluster.set_server(limited);
    cluster.start(0);
    REQUIRE(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    Client(cluster.client_address(0)).call({"SETRANGE", "large", "500000000", "x"});
    REQUIRE(log_says(cluster, 0, "--alone --skip "));
    cluster.process(0).kill_now();
    const std::string log = read_file(cluster.log(0));
    std::string name;
    std::istringstream(log.substr(log.find("--skip ") + 7)) >> name;
    check_offline(cluster, {"--skip", name}, 2, "requires --alone");
    check_offline(cluster, {"--alone", "--skip", name, "1.1"}, 1, "has no write 1.1");
    check_offline(cluster, {"--alone", "--skip", name}, 0, "with the 1 keys");
    cluster.start(0);
    CHECK(ask(cluster, 0, {"GET", "kept"}).is("$1"));
}

TEST_CASE("restore_repeated") {
    Cluster cluster({.replicas = 1});
    REQUIRE(write(cluster, {"SET", "kept", std::string(500'000, 'x')}).is("+OK"));
    write(cluster, {"RAFT", "SNAPSHOT"});
    cluster.process(0).kill_now();
    const std::string backup = cluster.files() / "backup";
    std::filesystem::rename(cluster.directory(0) / "backup", backup);
    std::filesystem::remove_all(cluster.directory(0));

    const std::vector<std::string> restore{"--restore", backup, "--address",
                                           cluster.full_address(0)};
    std::vector<std::string> limited = offline_command(cluster, restore);
    limited.insert(limited.begin(), {"prlimit", "--fsize=200000"});
    REQUIRE(run_command(limited).code == exit_code_of_fault);
    check_offline(cluster, {"--secret-file", cluster.secret_file()}, 1, "did not finish");
    check_offline(cluster, restore, 0, "is now a new cluster");
    cluster.start(0);
    CHECK(ask(cluster, 0, {"STRLEN", "kept"}).is(":500000"));
}

TEST_CASE("recovered_beside_old_cluster") {
    Cluster cluster({});
    cluster.allow_elections();
    REQUIRE(write(cluster, {"SET", "kept", "old"}).is("+OK"));
    REQUIRE(ask(cluster, 0, {"GET", "kept"}).is("$old"));
    cluster.process(0).kill_now();
    check_offline(cluster, {"--alone"}, 0, "is now a new cluster");
    REQUIRE(write(cluster, {"SET", "kept", "new"}).is("+OK"));

    cluster.start_again(0);
    REQUIRE_MESSAGE(log_says(cluster, 0, "recovered is still running"), cluster.logs());
    const Reply reply = Client(cluster.client_address(0)).call({"GET", "kept"});
    CHECK_MESSAGE(was_refused(reply), reply.show());

    for (std::size_t i : {1u, 2u}) cluster.process(i).kill_now();
    REQUIRE_MESSAGE(log_says(cluster, 0, "no longer heard"), cluster.logs());
    CHECK(ask(cluster, 0, {"GET", "kept"}).is("$old"));
}

}  // namespace kv_tests
