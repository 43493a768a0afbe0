// Large states: snapshots and backups are streamed, in bounded memory and beside the loop.
#include <doctest/doctest.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "cluster.hpp"
#include "tests/support/paths.hpp"

namespace kv_tests {
namespace {

constexpr std::size_t value_bytes = 100'000;

std::vector<std::string> snapshot_every(const std::string& writes) {
    return {"--snapshot-every", writes, "--heartbeat", "10"};
}

/// Sends the commands at once, and requires that none fails.
void pipeline(Cluster& cluster, int count,
              const std::function<std::vector<std::string>(int)>& command) {
    RawConnection connection(cluster.client_address(cluster.wait_for_leader()));
    std::string commands;
    for (int i = 0; i < count; ++i) commands += encode(command(i));
    REQUIRE(connection.send(commands));
    for (int i = 0; i < count; ++i) {
        const std::string reply = connection.receive_reply().value();
        if (!reply.starts_with(':')) FAIL(reply, cluster.logs());
    }
}

/// Large values that end in `last`, by small entries.
void fill(Cluster& cluster, int keys, const std::string& last, std::size_t size = value_bytes) {
    pipeline(cluster, keys, [&](int i) -> std::vector<std::string> {
        return {"SETRANGE", std::to_string(i), std::to_string(size - 1), last};
    });
}

bool holds(Cluster& cluster, std::size_t replica, int keys, const std::string& last) {
    return ask(cluster, replica, {"DBSIZE"}).is(":" + std::to_string(keys)) &&
           ask(cluster, replica, {"GETRANGE", std::to_string(keys - 1), "-1", "-1"}).is("$" + last);
}

/// Writes until the replica's snapshot has all that was written before.
void await_snapshot(Cluster& cluster, std::size_t replica) {
    const auto applied = std::stoull(raft_field(cluster, replica, "last_applied"));
    REQUIRE(wait_until([&] {
        pipeline(cluster, 20, [](int) { return std::vector<std::string>{"DEL", "nothing"}; });
        return std::stoull(raft_field(cluster, replica, "snapshot_index")) >= applied;
    }));
}

void add_learner(Cluster& cluster, std::size_t replica) {
    const std::string id = std::to_string(replica + 1);
    REQUIRE(
        ask(cluster, 0, {"RAFT", "ADD", id, cluster.full_address(replica), "LEARNER"}).is("+OK"));
}

/// Starts a replica from a shell, after these words.
void start_after(Cluster& cluster, std::size_t replica, const std::string& words) {
    const std::filesystem::path script = cluster.files() / ("start" + std::to_string(replica));
    std::ofstream(script) << "#!/bin/sh\n"
                          << words << "\nexec '" << settings.server << "' \"$@\"\n";
    std::filesystem::permissions(script, std::filesystem::perms::owner_all);
    cluster.set_server(script);
    cluster.start(replica);
    cluster.set_server(settings.server);
}

std::string run_offline(const std::filesystem::path& directory, std::size_t replica,
                        std::vector<std::string> words) {
    words.insert(words.begin(),
                 {settings.server, "--id", std::to_string(replica + 1), "--dir", directory});
    const Ran ran = run_command(words, 5 * patience);  // It may write a large state.
    CHECK_MESSAGE(ran.code == 0, ran.output);
    return ran.output;
}

bool contains(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}

/// The most memory that any process has used which this test has waited for.
std::size_t peak_of_ended_processes() {
    rusage used{};
    getrusage(RUSAGE_CHILDREN, &used);
    return static_cast<std::size_t>(used.ru_maxrss) * 1024;
}

}  // namespace

TEST_CASE("streaming_memory") {  // Labels: slow nightly_only no_sanitizers
    constexpr int keys = 1'500;
    constexpr std::size_t bound = keys * value_bytes + 90'000'000;
    Cluster cluster({.replicas = 1, .spares = 1, .arguments = snapshot_every("1000")});
    fill(cluster, keys, "a");
    await_snapshot(cluster, 0);
    cluster.start(1);
    add_learner(cluster, 1);
    REQUIRE(holds(cluster, 1, keys, "a"));
    CHECK(peak_bytes(cluster.process(1)) < bound);

    // The next snapshot finds it with a state that it has to free first.
    cluster.process(1).kill_now();
    std::filesystem::remove(cluster.log(1));
    cluster.process(0).kill_now();  // It would keep the log for the replica that it has served.
    cluster.start(0);
    // More than a segment, so that the learner needs a file of kept/.
    for (int i = 0; i < 100; ++i)
        pipeline(cluster, 1, [](int) {
            return std::vector<std::string>{"DEL", std::string(value_bytes, 'k')};
        });
    pipeline(cluster, 1'200, [](int) { return std::vector<std::string>{"DEL", "nothing"}; });
    await_snapshot(cluster, 0);
    fill(cluster, 1, "a");  // Its sync cuts the log on disk.
    REQUIRE(std::filesystem::remove_all(cluster.directory(0) / "kept") > 1);
    cluster.start(1);
    REQUIRE(log_says(cluster, 1, "snapshot loaded"));
    CHECK(holds(cluster, 1, keys, "a"));
    CHECK(peak_bytes(cluster.process(1)) < bound);

    // A backup has the keys of the moment at which it began.
    RawConnection connection(cluster.client_address(0));
    REQUIRE(connection.send(encode({"RAFT", "SNAPSHOT"}) + encode({"FLUSHALL"})));
    CHECK(contains(connection.receive_reply().value(), "/backup"));
    CHECK(connection.receive_reply() == "+OK\r\n");
    CHECK(peak_bytes(cluster.process(0)) < bound);
    const std::filesystem::path restored = cluster.files() / "restored";
    const std::string all_keys = "with the " + std::to_string(keys) + " keys";
    CHECK(contains(run_offline(restored, 0,
                               {"--restore", cluster.directory(0) / "backup", "--address",
                                cluster.full_address(0)}),
                   all_keys));
    CHECK(contains(run_offline(restored, 0, {"--alone"}), all_keys));
    CHECK(peak_of_ended_processes() < bound);
}

TEST_CASE("streaming_load_waits") {
    Cluster cluster({.replicas = 1, .spares = 1, .arguments = snapshot_every("50")});
    fill(cluster, 60, "a");
    await_snapshot(cluster, 0);
    const std::filesystem::path hold = cluster.files() / "hold";
    std::ofstream(hold).close();
    start_after(cluster, 1,
                "export LD_PRELOAD='" + test_paths::in_build("tests/kv/libheld_load.so") +
                    "' KV_HELD_LOAD='" + hold.string() + "'");
    add_learner(cluster, 1);
    REQUIRE(wait_until([&] { return contains(info(cluster, 1, "persistence"), "loading:1"); }));
    CHECK(raft_field(cluster, 1, "cluster_identity") == raft_field(cluster, 0, "cluster_identity"));

    RawConnection reader(cluster.client_address(1));
    fill(cluster, 60, "b");
    REQUIRE(reader.send(encode({"GETRANGE", "59", "-1", "-1"})));
    Client client(cluster.client_address(1));
    CHECK(client.call({"PING"}).is("+PONG"));
    CHECK(client.call({"SET", "key", "value"}).starts_with("-MOVED "));
    CHECK(client.call({"RAFT", "SNAPSHOT"}).starts_with("-TRYAGAIN this replica is loading"));
    const std::string last = raft_field(cluster, 0, "last_log_index");
    CHECK(wait_until([&] { return raft_field(cluster, 1, "last_log_index") == last; }));
    CHECK(raft_field(cluster, 1, "last_applied") != last);

    std::filesystem::remove(hold);
    CHECK(reader.receive_reply() == "$1\r\nb\r\n");
    CHECK(contains(info(cluster, 1, "persistence"), "loading:0"));
    CHECK(holds(cluster, 1, 60, "b"));
}

TEST_CASE("streaming_receiver_is_full") {
    Cluster cluster({.replicas = 1, .spares = 1, .arguments = snapshot_every("200")});
    fill(cluster, 300, "a");
    await_snapshot(cluster, 0);
    start_after(cluster, 1, "ulimit -S -f 40000");  // In blocks of 512 bytes.
    add_learner(cluster, 1);
    REQUIRE_MESSAGE(log_says(cluster, 1, "snapshot cannot be stored"), cluster.logs());
    CHECK(!std::filesystem::exists(cluster.directory(1) / "snapshot.received.1"));
    const rlimit unlimited{RLIM_INFINITY, RLIM_INFINITY};
    REQUIRE(prlimit(cluster.process(1).pid(), RLIMIT_FSIZE, &unlimited, nullptr) == 0);
    CHECK(holds(cluster, 1, 300, "a"));
}

/// In each round a new replica receives a snapshot and saves one, and dies one sync later.
TEST_CASE("streaming_kills") {  // Labels: slow nightly_only long_with_sanitizers
    Cluster cluster(
        {.replicas = 1, .spares = 60, .arguments = snapshot_every("10"), .broken_disks = true});
    fill(cluster, 12, "a", 100);
    await_snapshot(cluster, 0);
    const std::string identity = raft_field(cluster, 0, "cluster_identity");
    for (std::size_t i = 1;; ++i) {
        REQUIRE(i < cluster.size());
        CAPTURE(i);
        start_after(cluster, i, "export KV_BROKEN_DISK_LAST_SYNC=" + std::to_string(i));
        add_learner(cluster, i);
        auto has_logged = [&](const char* text) {
            return contains(read_file(cluster.log(i)), text);
        };
        REQUIRE(wait_until(
            [&] { return !cluster.process(i).is_running() || has_logged("snapshot loaded"); }));
        fill(cluster, 20, std::to_string(i % 10), 100);
        REQUIRE(wait_until(
            [&] { return !cluster.process(i).is_running() || has_logged("snapshot saved"); }));
        if (has_logged("snapshot saved")) break;

        cluster.disk(i).lose_power(0);
        if (std::filesystem::exists(cluster.directory(i) / "snapshot"))
            CHECK(contains(run_offline(cluster.directory(i), i, {"--inspect"}), identity));
        cluster.start(i);
        REQUIRE_MESSAGE(holds(cluster, i, 20, std::to_string(i % 10)), tail_of(cluster.log(i)));
        cluster.process(i).kill_now();
        REQUIRE(ask(cluster, 0, {"RAFT", "REMOVE", std::to_string(i + 1)}).is("+OK"));
    }
}

TEST_CASE("streaming_disk_hangs") {
    constexpr int keys = 600;
    Cluster cluster({.replicas = 1, .arguments = snapshot_every("0")});
    fill(cluster, keys, "a");
    // Nobody reads this pipe, so the backup waits to open it.
    const std::filesystem::path draft = cluster.directory(0) / "backup.new";
    REQUIRE(mkfifo(draft.c_str(), 0600) == 0);
    RawConnection backup(cluster.client_address(0));
    REQUIRE(backup.send(encode({"RAFT", "SNAPSHOT"}) + encode({"SET", "0", "begun"})));
    REQUIRE(wait_until([&] { return ask(cluster, 0, {"STRLEN", "0"}).is(":5"); }));
    fill(cluster, keys, "b");
    CHECK(log_says(cluster, 0, "writing a backup: abandoned to free its memory"));
    std::ifstream(draft).close();
    CHECK(backup.receive_reply().value().starts_with("-ERR "));  // A pipe cannot seek.
    CHECK(ask(cluster, 0, {"RAFT", "SNAPSHOT"}).text.ends_with("/backup"));
    CHECK(holds(cluster, 0, keys, "b"));
}

TEST_CASE("streaming_in_proportion") {  // Labels: slow nightly_only long_with_sanitizers
    Cluster cluster({.replicas = 1, .arguments = snapshot_every("2500")});
    fill(cluster, 2'500, "a");
    await_snapshot(cluster, 0);
    auto restart = [&](std::vector<std::string> arguments) {
        cluster.process(0).kill_now();
        std::filesystem::remove(cluster.log(0));
        cluster.set_arguments(std::move(arguments));
        cluster.start(0);
    };
    restart({});
    for (int round = 0; round < 30; ++round)
        pipeline(cluster, 10'000, [](int) { return std::vector<std::string>{"DEL", "x"}; });
    const std::string saved_at = raft_field(cluster, 0, "snapshot_index");
    CHECK(std::stoull(saved_at) < 10'000);
    CHECK(!contains(read_file(cluster.log(0)), "snapshot_begun"));
    restart(snapshot_every("250001"));
    CHECK(log_says(cluster, 0, "snapshot_begun: snapshot_delta is reached"));
}

}  // namespace kv_tests
