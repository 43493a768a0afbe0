// What operators use: the HTTP port, and --admin.
#include <doctest/doctest.h>

#include "certificates.hpp"
#include "cluster.hpp"

namespace kv_tests {
namespace {

std::string get(int port, const std::string& path, const std::string& host = "127.0.0.1") {
    RawConnection connection({"127.0.0.1", port});
    connection.send("GET " + path + " HTTP/1.1\r\nHost: " + host + "\r\n\r\n");
    return connection.receive_to_end().value_or("");
}

Ran admin(Cluster& cluster, std::size_t replica, std::vector<std::string> words) {
    words.insert(words.begin(), {settings.server, "--dir", cluster.directory(replica), "--admin"});
    return run_command(words);
}

void wait_until_ready(Cluster& cluster, std::size_t replica) {
    REQUIRE(wait_until([&] { return admin(cluster, replica, {"status"}).code == 0; }));
}

void check_ran(const Ran& ran, int code, const std::string& text) {
    CHECK_MESSAGE((ran.code == code && ran.output.find(text) != std::string::npos), ran.output);
}

void check_certificate_metrics() {
    constexpr std::time_t validity = 2 * 24 * 60 * 60;
    const std::time_t began = std::time(nullptr);
    Authority authority;
    const int port = free_port();
    std::vector<std::string> arguments = authority.certify();
    arguments.insert(arguments.end(),
                     {"--client-tls-cert", authority.path("replica.pem"), "--client-tls-key",
                      authority.path("replica.key"), "--metrics-port", std::to_string(port)});
    Cluster cluster({.replicas = 1, .arguments = arguments});
    wait_until_ready(cluster, 0);
    const std::string answer = get(port, "/metrics");
    for (const std::string prefix : {"\nkv_", "\nkv_client_"}) {
        const std::string name = prefix + "certificate_expiry_timestamp_seconds ";
        REQUIRE_MESSAGE(answer.find(name) != std::string::npos, answer);
        const std::time_t expiry = std::stol(answer.substr(answer.find(name) + name.size()));
        CHECK(expiry >= began + validity);
        CHECK(expiry <= std::time(nullptr) + validity);
    }
}

}  // namespace

TEST_CASE("admin_from_a_shell") {
    Cluster cluster({.replicas = 1, .spares = 1, .keeps_leader = true});
    REQUIRE(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    wait_until_ready(cluster, 0);
    check_ran(admin(cluster, 0, {"status"}), 0, cluster.full_address(0) + "  leader");
    check_ran(admin(cluster, 0, {"status", "--json"}), 0, R"("ready":true)");
    check_ran(admin(cluster, 0, {"add", "2"}), 2, "--admin takes");
    check_ran(admin(cluster, 0, {"add", "2", "nowhere"}), 1, "an address must have");
    check_ran(admin(cluster, 0, {"verify"}), 1, "cannot compare");

    cluster.start(1);
    check_ran(admin(cluster, 0, {"add", "2", cluster.full_address(1)}), 0, "ok");
    wait_until_ready(cluster, 1);
    check_ran(admin(cluster, 1, {"remove", "1"}), 3, "run this on replica 1");
    check_ran(admin(cluster, 0, {"transfer", "2"}), 0, "ok");
    CHECK(raft_field(cluster, 1, "role") == "leader");
    check_ran(admin(cluster, 1, {"remove", "1"}), 0, "ok");

    const std::string backup = cluster.files() / "backup", restored = cluster.files() / "restored";
    check_ran(admin(cluster, 1, {"backup", cluster.directory(1) / "snapshot"}), 1, "outside");
    check_ran(admin(cluster, 1, {"backup", backup + "/nowhere"}), 1, "No such file");
    check_ran(admin(cluster, 1, {"backup", "-"}), 2, "standard output");
    check_ran(admin(cluster, 1, {"backup", backup}), 0, "ok");
    // The removed replica's data is stale, so it must not replace that backup.
    REQUIRE(log_says(cluster, 0, "was removed"));
    check_ran(admin(cluster, 0, {"backup", backup}), 3, "stale");
    CHECK(Client(cluster.client_address(0)).call({"RAFT", "SNAPSHOT"}).starts_with("-TRYAGAIN "));
    const std::string packed = backup + ".packed";
    for (const std::string& head : {std::string("\x1f\x8b"), std::string(257, 'x') + "ustar"}) {
        std::ofstream(packed) << head << std::string(100, 'x');
        check_ran(run_command({settings.server, "--id", "9", "--dir", restored, "--restore", packed,
                               "--address", cluster.full_address(0)}),
                  1, "unpack it");
    }
    check_ran(run_command({settings.server, "--id", "9", "--dir", restored, "--restore", backup,
                           "--address", cluster.full_address(0)}),
              0, " 1 keys");
}

TEST_CASE("start_is_refused_only_for_an_open_port_or_a_new_wildcard") {
    Authority authority;
    authority.certify();
    Cluster cluster({.replicas = 1});
    wait_until_ready(cluster, 0);
    cluster.process(0).kill_now();
    // No interface has this address, so a start that passes all checks fails at the bind.
    const auto start = [&](std::vector<std::string> words) {
        words.insert(words.begin(), {settings.server, "--id", "1", "--dir", cluster.directory(0),
                                     "--secret-file", cluster.secret_file(), "--bind", "192.0.2.1",
                                     "--client-tls-cert", authority.path("replica.pem"),
                                     "--client-tls-key", authority.path("replica.key")});
        return run_command(words);
    };
    check_ran(start({}), 2, "--allow-no-password");
    check_ran(start({"--client-tls-ca", authority.path("ca.pem")}), 1, "assign");
    check_ran(start({"--allow-no-password", "--bootstrap", "1=0.0.0.0:7001"}), 1, "assign");
}

TEST_CASE("status_page_refuses_other_hosts") {
    const int port = free_port();
    Cluster cluster(
        {.replicas = 1,
         .arguments = {"--metrics-port", std::to_string(port), "--allow-host", "a.test,b.test"}});
    wait_until_ready(cluster, 0);
    CHECK(get(port, "/status", "other.test").starts_with("HTTP/1.1 403 "));
    CHECK(get(port, "/status", "b.test").starts_with("HTTP/1.1 200 "));
    CHECK(get(port, "/metrics", "other.test").starts_with("HTTP/1.1 200 "));
}

TEST_CASE("one_authority_for_clients_and_replicas_is_refused") {
    Authority of_replicas, of_clients;
    std::vector<std::string> arguments = of_replicas.certify();
    const std::string ours = read_file(of_replicas.path("ca.pem")),
                      theirs = read_file(of_clients.path("ca.pem"));
    arguments.insert(arguments.end(), {"--client-tls-cert", of_replicas.path("replica.pem"),
                                       "--client-tls-key", of_replicas.path("replica.key"),
                                       "--client-tls-ca", of_clients.path("ca.pem")});
    Cluster cluster({.replicas = 1, .arguments = arguments});
    wait_until_ready(cluster, 0);

    // Neither side takes a renewed file that has both.
    for (const Authority* renewed : {&of_clients, &of_replicas})
        std::ofstream(renewed->path("ca.pem")) << ours << theirs;
    CHECK(wait_until([&] {
        const std::string log = read_file(cluster.log(0));
        const std::string refusal = "keeping the previous certificate: --client-tls-ca";
        return log.find(refusal) != log.rfind(refusal);
    }));
    CHECK(!read_file(cluster.log(0)).contains("was read again"));

    cluster.process(0).kill_now();
    cluster.start_again(0);
    CHECK(cluster.process(0).reap(patience).value().code == 1);
    CHECK(tail_of(cluster.log(0), 1).contains("use a separate CA for clients"));
}

TEST_CASE("authorities_of_clients_and_replicas_may_share_only_an_unlisted_root") {
    Authority root;
    for (const char* name : {"replicas", "clients"}) root.certify(name);
    const auto arguments_for = [&](const std::string& of_replicas, const std::string& of_clients) {
        std::vector<std::string> arguments{"--tls-ca", root.path(of_replicas), "--client-tls-ca",
                                           root.path(of_clients)};
        for (const std::string prefix : {"--tls", "--client-tls"})
            arguments.insert(arguments.end(), {prefix + "-cert", root.path("replicas.pem"),
                                               prefix + "-key", root.path("replicas.key")});
        return arguments;
    };
    Cluster cluster({.replicas = 1, .arguments = arguments_for("replicas.pem", "clients.pem")});
    wait_until_ready(cluster, 0);
    cluster.process(0).kill_now();
    for (const auto& [of_replicas, of_clients, advice] :
         {std::tuple("ca.pem", "clients.pem", "use a separate CA"),
          std::tuple("replicas.pem", "ca.pem", "without their root")}) {
        cluster.set_arguments(arguments_for(of_replicas, of_clients));
        cluster.start_again(0);
        CHECK(cluster.process(0).reap(patience).value().code == 1);
        CHECK(tail_of(cluster.log(0), 1).contains(advice));
    }
}

TEST_CASE("backup_needs_a_leader") {
    Cluster cluster({.replicas = 2});
    REQUIRE(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    cluster.process(1).kill_now();
    CHECK(Client(cluster.client_address(0))
              .call({"RAFT", "SNAPSHOT"})
              .starts_with("-TRYAGAIN no leader"));
    CHECK(!std::filesystem::exists(cluster.directory(0) / "backup"));
}

TEST_CASE("backup_keeps_links") {
    Cluster cluster({.replicas = 1});
    REQUIRE(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    wait_until_ready(cluster, 0);
    const std::filesystem::path link = cluster.directory(0) / "backup";
    const std::filesystem::path outside = cluster.files() / "link";
    for (const auto& path : {link, outside}) std::filesystem::create_symlink("elsewhere", path);
    check_ran(admin(cluster, 0, {"backup", outside}), 1, "is a symbolic link");
    CHECK(ask(cluster, 0, {"RAFT", "SNAPSHOT"}).show().find("is a symbolic link") !=
          std::string::npos);
    CHECK(std::filesystem::is_symlink(link));
    CHECK(std::filesystem::is_symlink(outside));
    std::filesystem::rename(link, link.string() + ".new");
    RawConnection client(cluster.client_address(0));
    REQUIRE(client.send(encode({"RAFT", "SNAPSHOT"}) + encode({"SET", "later", "1"})));
    CHECK(client.receive_reply().value().find("is a symbolic link") != std::string::npos);
    CHECK(client.receive_reply().value().starts_with("+OK"));  // It no longer waits for the backup.
}

TEST_CASE("survives_a_hangup") {
    Cluster cluster({.replicas = 1});
    wait_until_ready(cluster, 0);
    cluster.process(0).signal(SIGHUP);
    CHECK(write(cluster, {"SET", "key", "1"}).is("+OK"));
}

TEST_CASE("metrics") {
    int port = free_port();
    Cluster cluster({.replicas = 1, .arguments = {"--metrics-port", std::to_string(port)}});
    REQUIRE(write(cluster, {"SET", "hidden key", "hidden value"}).is("+OK"));
    wait_until_ready(cluster, 0);
    std::string answer = get(port, "/metrics");
    CHECK(answer.starts_with("HTTP/1.1 200 OK\r\n"));
    CHECK(answer.find("hidden") == std::string::npos);
    std::istringstream lines(answer.substr(answer.find("\r\n\r\n") + 4));
    std::string family, type;
    int values = 0;
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with("# HELP ")) continue;
        if (line.starts_with("# TYPE ")) {
            family = line.substr(7, line.find(' ', 7) - 7);
            type = line.substr(8 + family.size());
            CHECK((type == "gauge" || type == "counter" || type == "histogram"));
            CHECK(line.ends_with("counter") == family.ends_with("_total"));
            continue;
        }
        ++values;
        const std::string name = line.substr(0, line.find_first_of(" {"));
        CHECK(name.substr(0, type == "histogram" ? name.rfind('_') : name.npos) == family);
        CHECK_NOTHROW(std::stod(line.substr(line.rfind(' '))));
    }
    CHECK(values > 20);
    CHECK(answer.find("\nkv_leader 1\n") != std::string::npos);
    CHECK(answer.find("\nkv_keys 1\n") != std::string::npos);
    std::istringstream released_names(
        "leader leader_known term commit_index applied_index log_index snapshot_index "
        "elections_started_total snapshots_sent_total member_connected member_match_index keys "
        "data_bytes syncs_total usual_sync_seconds clients clients_total clients_refused_total "
        "client_buffer_bytes requests_waiting writes_total reads_total peers_refused_total");
    for (std::string name; released_names >> name;)
        CHECK_MESSAGE(answer.find("# TYPE kv_" + name + " ") != std::string::npos, name);
    for (const char* path : {"/", "/status", "/live", "/ready"}) {
        answer = get(port, path);
        CHECK_MESSAGE(answer.starts_with("HTTP/1.1 200 "), answer);
        CHECK(answer.find("hidden key") == std::string::npos);
    }
    CHECK(get(port, "/other").starts_with("HTTP/1.1 404 "));
    CHECK(!RawConnection({"127.0.0.2", port}).is_connected());  // It listens on one address.
    // Whoever says nothing, or does not end, holds up nobody.
    RawConnection silent({"127.0.0.1", port}), endless({"127.0.0.1", port});
    endless.send(std::string(100'000, 'x'));
    CHECK(get(port, "/metrics").starts_with("HTTP/1.1 200 "));
    CHECK(get(port, "/metrics").find("certificate") == std::string::npos);
    check_certificate_metrics();
}

}  // namespace kv_tests
