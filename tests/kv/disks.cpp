// Disks that fail, fill, hang, and lose what was not synced.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include "faults.hpp"

namespace kv_tests {

namespace {

/// Their files are written, too, while the disk breaks.
const std::vector<std::string> many_snapshots{"--snapshot-every", "50"};

/// The highest number of a segment of the log.
int last_segment(const std::filesystem::path& directory) {
    int last = 0;
    for (const auto& file : std::filesystem::directory_iterator(directory))
        if (const std::string name = file.path().filename(); name.starts_with("raft."))
            last = std::max(last, std::atoi(name.substr(5).c_str()));
    return last;
}

std::string last_segment_name(const std::filesystem::path& directory) {
    return "raft." + std::to_string(last_segment(directory));
}

/// Grows or shrinks the filler until about so many bytes are free on its disk. A replica may save a
/// snapshot meanwhile, so the filler grows in small steps, or it could take the log's last room.
void leave_free(const std::filesystem::path& filler, std::uintmax_t bytes) {
    const std::string step(64 << 10, 'x');
    auto free = [&] { return std::filesystem::space(filler).available; };
    std::ofstream file(filler, std::ios::app);
    while (file && free() > bytes) file << step << std::flush;
    const std::uintmax_t size = std::filesystem::file_size(filler);
    const std::uintmax_t lacking = bytes - std::min(bytes, free());
    std::filesystem::resize_file(filler, size - std::min(size, lacking));
}

/// A replica whose disk does not take what must be kept has ended by itself, and has said why.
void check_stopped_with_a_word(Cluster& cluster, std::size_t replica,
                               const std::vector<std::string>& causes) {
    std::optional<Ended> ended = cluster.process(replica).reap(patience);
    REQUIRE_MESSAGE(ended, "replica ", replica + 1, " goes on with a broken disk", cluster.logs());
    CHECK_MESSAGE(ended->code.value_or(0) == exit_code_of_fault, "replica ", replica + 1,
                  " ended with ", ended->text(), cluster.logs());
    std::string said = tail_of(cluster.log(replica));
    bool names_cause = std::ranges::any_of(
        causes, [&](const std::string& cause) { return said.find(cause) != said.npos; });
    CHECK_MESSAGE(names_cause, "it does not say what is wrong with the disk:\n", said);
}

/// Breaks a replica's disk under load, mends it when the replica has ended, and starts it again.
void break_and_mend(Cluster& cluster, Workload& workload, std::size_t replica,
                    const std::function<void()>& do_break, const std::function<void()>& mend,
                    const std::vector<std::string>& causes) {
    do_break();
    check_stopped_with_a_word(cluster, replica, causes);
    REQUIRE_MESSAGE(workload.writes_go_on(), "the others do not go on", cluster.logs());
    // It does not come back before its disk does.
    mend();
    cluster.start(replica);
    REQUIRE(workload.writes_go_on());
    bool answers = wait_until([&] {
        return Client(cluster.client_address(replica), 1s).call({"GET", "nothing"}).is("nil");
    });
    REQUIRE_MESSAGE(answers, "replica ", replica + 1, " does not come back", cluster.logs());
}

}  // namespace

TEST_CASE("power") {
    Cluster cluster({.arguments = many_snapshots, .broken_disks = true});
    cluster.wait_for_leader();
    std::mt19937_64 random(settings.seed);
    Workload workload(cluster, settings.seed);
    std::size_t undone = 0;
    auto lose = [&](std::size_t replica) {
        REQUIRE_MESSAGE(cluster.process(replica).is_running(), cluster.logs());
        cluster.process(replica).kill_now();
        // All that was not synced, or half of it.
        undone += cluster.disk(replica).lose_power(random() % 2 == 0 ? 0 : 0.5);
    };
    auto all = [&](auto&& use) {
        for (std::size_t i = 0; i < cluster.size(); ++i) use(i);
    };
    auto restart = [&] {
        all([&](std::size_t i) {
            if (!cluster.process(i).is_running()) cluster.start(i);
        });
    };
    auto lose_leader = [&] { lose(cluster.wait_for_leader()); };
    auto lose_any = [&] { lose(random() % cluster.size()); };
    auto lose_all = [&] { all(lose); };
    Nemesis(cluster, workload,
            {{"power lost at the leader", lose_leader, restart, 2s, 2},
             {"power lost at any replica", lose_any, restart, 2s, 1},
             {"power lost everywhere", lose_all, restart, 500ms, 3}},
            settings.seed)
        .run(settings.length);
    workload.finish_and_check();
    MESSAGE(undone, " writes to files that were not synced were taken back");
}

/// Power is lost while a sync hangs in a segment whose file still holds older batches.
TEST_CASE("power_in_a_reused_segment") {
    Cluster cluster({.replicas = 1, .arguments = {"--snapshot-every", "4"}, .broken_disks = true});
    const std::filesystem::path directory = cluster.directory(0);
    BrokenDisk& disk = cluster.disk(0);
    auto is_in_reused_segment = [&, first_size = std::map<int, std::uintmax_t>()]() mutable {
        const int last = last_segment(directory);
        const auto size = file_size(directory / last_segment_name(directory));
        return first_size.try_emplace(last, size).second && size >= 8 << 20;
    };
    for (const bool is_direct : {true, false}) {
        if (!is_direct) disk.refuse_direct_appends();
        cluster.kill_and_restart_all();
        REQUIRE(write(cluster, {"SET", "count", "0"}).is("+OK"));
        is_in_reused_segment();
        for (int i = 0; i == 0 || !is_in_reused_segment(); ++i) {
            REQUIRE(i < 100);
            REQUIRE(write(cluster, {"SET", "large", std::string(1 << 20, 'x')}).is("+OK"));
        }
        for (int i = 1; i <= 10; ++i)
            REQUIRE(write(cluster, {"SET", "count", std::to_string(i)}).is("+OK"));
        disk.hang();
        CHECK(!Client(cluster.client_address(0), 300ms).call({"SET", "count", "11"}).is("+OK"));
        cluster.process(0).kill_now();
        disk.mend();
        disk.lose_power(0);
        cluster.start(0);
        CHECK(ask(cluster, 0, {"GET", "count"}).is("$10"));
        CHECK_MESSAGE(read_file(cluster.log(0)).find("torn") == std::string::npos, cluster.logs());
    }
}

TEST_CASE("syncs") {
    Cluster cluster({.broken_disks = true});
    REQUIRE(write(cluster, {"SET", "synced", "before"}).is("+OK"));
    std::size_t leader = cluster.wait_for_leader();
    auto followers = [&](auto&& use) {
        for (std::size_t i = 0; i < cluster.size(); ++i) {
            if (i != leader) use(cluster.disk(i));
        }
    };
    Client client(cluster.client_address(leader), 2s);
    followers([](BrokenDisk& disk) { disk.hang(); });
    // Only the leader can sync: whatever it answers, it is not that the write is done.
    Reply reply = client.call({"SET", "synced", "after"});
    CHECK_MESSAGE((was_refused(reply) || is_unknown(reply)),
                  "acknowledged before a majority had synced: ", reply.show());
    followers([](BrokenDisk& disk) { disk.mend(); });

    leader = cluster.wait_for_leader();
    cluster.disk(leader).hang();
    bool goes_on = wait_until([&] {
        for (std::size_t i = 0; i < cluster.size(); ++i) {
            if (Client(cluster.client_address(i), 1s).call({"SET", "synced", "again"}).is("+OK"))
                return true;
        }
        return false;
    });
    CHECK_MESSAGE(goes_on, "one disk that hangs stops all", cluster.logs());
    cluster.disk(leader).mend();
    CHECK(ask(cluster, cluster.wait_for_leader(), {"GET", "synced"}).is("$again"));
}

TEST_CASE("second_signal_beside_a_hung_disk") {
    Cluster cluster({.replicas = 1, .broken_disks = true});
    REQUIRE(write(cluster, {"SET", "key", "value"}).is("+OK"));
    cluster.disk(0).hang();
    cluster.process(0).signal(SIGTERM);
    REQUIRE(wait_until([&] { return log_says(cluster, 0, "info stopped"); }));
    cluster.process(0).signal(SIGTERM);
    CHECK(cluster.process(0).reap(patience));
}

TEST_CASE("start_syncs") {
    // Nothing is written after the start, since no election comes.
    Cluster cluster({.replicas = 1, .broken_disks = true});
    REQUIRE(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    cluster.set_arguments({"--election-timeout", endless_timeout});
    const std::filesystem::path directory = cluster.directory(0), around = directory.parent_path();
    BrokenDisk& disk = cluster.disk(0);
    auto restart = [&] {
        cluster.process(0).kill_now();
        disk.note_syncs();
        cluster.start(0);
        REQUIRE(wait_until(
            [&] { return Client(cluster.client_address(0), 1s).call({"PING"}).is("+PONG"); }));
    };
    // The process may have died before it had synced what it wrote.
    restart();
    CHECK(disk.synced(directory / last_segment_name(directory)));
    CHECK(disk.synced(directory / "raft.index.new"));
    CHECK(disk.synced(directory));
    // A directory that is made is durable once those around it are synced.
    cluster.process(0).kill_now();
    std::filesystem::remove_all(directory);
    restart();
    CHECK(disk.synced(directory));
    CHECK(disk.synced(around));
    CHECK(disk.synced(around.parent_path()));
}

TEST_CASE("disk_fails") {
    Cluster cluster({.arguments = many_snapshots, .broken_disks = true});
    cluster.wait_for_leader();
    Workload workload(cluster, settings.seed);
    for (int round = 0; round < 3; ++round) {
        std::size_t leader = cluster.wait_for_leader();
        std::size_t replica = round == 1 ? (leader + 1) % cluster.size() : leader;
        BrokenDisk& disk = cluster.disk(replica);
        std::string directory = cluster.directory(replica).string();
        std::vector<std::string> causes{directory + ": Input/output error"};
        // A disk that fails as a whole may first be noticed by the log, by a snapshot's file,
        // by the file `replica` when the cluster version rises, or when a file was renamed.
        if (round < 2) {
            causes.insert(causes.end(), {"snapshot.new: Input", "raft.index.new: Input",
                                         ".packed: Input", "replica.new: Input"});
            for (int next = 0; next <= 2; ++next)
                causes.push_back(fmt::format("raft.{}: Input", last_segment(directory) + next));
        }
        break_and_mend(
            cluster, workload, replica, [&] { round < 2 ? disk.fail() : disk.fail_directories(); },
            [&] { disk.mend(); }, causes);
    }
    workload.finish_and_check();
}

TEST_CASE("snapshot_does_not_fit") {
    Cluster cluster({.replicas = 1, .arguments = many_snapshots});
    cluster.wait_for_leader();
    std::filesystem::create_symlink("/dev/full", cluster.directory(0) / "snapshot.new");
    for (int i = 0; i < 60; ++i) REQUIRE(write(cluster, {"SET", "key", "value"}).is("+OK"));
    // The failure removes that link, so the next snapshot has room.
    CHECK(wait_until([&] { return log_says(cluster, 0, "snapshot saved"); }));
    CHECK(log_says(cluster, 0, "No space left"));
    CHECK(std::filesystem::is_regular_file(cluster.directory(0) / "snapshot"));
}

TEST_CASE("disk_fills") {
    enter_own_namespaces();
    Wire wire(3, settings.seed);
    auto mount_small = [](Cluster& created) {
        for (std::size_t i = 0; i < created.size(); ++i) {
            std::string size = i == 0 ? "size=12m" : "size=128m";
            if (mount("tmpfs", created.directory(i).c_str(), "tmpfs", 0, size.c_str()) != 0) {
                throw Skip("cannot mount a tmpfs: " + std::string(strerror(errno)));
            }
        }
    };
    Cluster cluster({.wire = &wire, .arguments = many_snapshots, .prepare = mount_small});
    cluster.wait_for_leader();
    Workload workload(cluster, settings.seed);
    auto resize = [&](std::size_t replica, const char* size) {
        REQUIRE(mount("tmpfs", cluster.directory(replica).c_str(), "tmpfs", MS_REMOUNT, size) == 0);
    };
    // Under the keys of nobody else, until the state outgrows the smallest disk.
    const std::string value(100'000, 'x');
    for (int i = 0; i < 150; ++i)
        REQUIRE(wait_until([&] {
            return write(cluster, {"SET", "fill" + std::to_string(i), value}).is("+OK");
        }));
    CHECK(log_says(cluster, 0, "the disk is full"));
    REQUIRE_MESSAGE(workload.writes_go_on(), "the others do not go on", cluster.logs());

    // Without a majority that has room, only writes that free room are taken.
    const std::filesystem::path filler = cluster.directory(1) / "filler";
    REQUIRE(wait_until([&] {
        leave_free(filler, 6 << 20);
        const std::optional<std::size_t> leader = cluster.leader(10s);
        if (!leader) return false;
        Client client(cluster.client_address(*leader));
        return client.call({"SET", "more", "1"}).starts_with("-NOSPACE ");
    }));
    CHECK(write(cluster, {"DEL", "fill0"}).is(":1"));

    resize(0, "size=512m");
    std::filesystem::remove(filler);
    REQUIRE(workload.writes_go_on());
    CHECK(wait_until([&] { return ask(cluster, 0, {"GET", "fill0"}).is("nil"); }));
    for (std::size_t i = 0; i < cluster.size(); ++i) CHECK(cluster.process(i).is_running());
    workload.finish_and_check();

    // The directory of the test cannot be removed while it has mount points.
    for (std::size_t i = 0; i < cluster.size(); ++i) {
        cluster.process(i).kill_now();
        umount2(cluster.directory(i).c_str(), MNT_DETACH);
    }
}

namespace {

/// Keys that one replica must serve as they were written, or not at all.
struct Written {
    Cluster& cluster;
    std::size_t replica;
    static constexpr int count = 120;

    static std::string key(int i) { return "key" + std::to_string(i); }
    static std::string value(int i) { return std::to_string(i) + std::string(500, 'x'); }

    void write() const {
        Client client(cluster.client_address(cluster.wait_for_leader()));
        for (int i = 0; i < count; ++i) {
            const std::vector<std::string> set{"SET", key(i), value(i)};
            if (!client.call(set).is("+OK")) REQUIRE(::kv_tests::write(cluster, set).is("+OK"));
        }
        REQUIRE(wait_until([&] { return exists(cluster.directory(replica) / "snapshot"); }));
    }

    /// False while it does not serve.
    bool is_served() const {
        std::vector<std::string> command{"MGET"};
        std::string expected;
        for (int i = 0; i < count; ++i) {
            command.push_back(key(i));
            expected += (i == 0 ? "[$" : ", $") + value(i);
        }
        const Reply reply = Client(cluster.client_address(replica), 2s).call(command);
        if (!reply.starts_with("[")) return false;
        CHECK_MESSAGE(reply.is(expected + "]"), "the keys are read as ", reply.text);
        return true;
    }
};

/// Stops a replica, flips a bit in one of its files, and starts it. It must either serve all that
/// was written, since that bit meant nothing, or not start and say what is damaged. Whether it
/// did serve.
bool starts_with_flipped_bit(const Written& written, const std::string& file,
                             std::mt19937_64& random) {
    Cluster& cluster = written.cluster;
    Process& process = cluster.process(written.replica);
    process.signal(SIGTERM);
    REQUIRE(process.reap(patience));
    std::filesystem::path path = cluster.directory(written.replica) / file;
    const std::string sound = read_file(path);
    REQUIRE(!sound.empty());
    std::string damaged = sound;
    damaged[random() % damaged.size()] ^= static_cast<char>(1 << random() % 8);
    std::ofstream(path, std::ios::binary) << damaged;
    cluster.start(written.replica);
    bool served = false;
    bool decided =
        wait_until([&] { return !process.is_running() || (served = written.is_served()); });
    REQUIRE_MESSAGE(decided, cluster.logs());
    if (served) return true;
    std::optional<Ended> ended = process.reap(0ms);
    CHECK_MESSAGE(ended->code == exit_code_of_fault, ended->text(), cluster.logs());
    std::string said = tail_of(cluster.log(written.replica), 3);
    bool tells = said.find("critical") != said.npos &&
                 (said.find("damaged") != said.npos || said.find(file) != said.npos);
    CHECK_MESSAGE(tells, "it does not say what is damaged:\n", said);
    std::ofstream(path, std::ios::binary) << sound;
    cluster.start(written.replica);
    return false;
}

}  // namespace

TEST_CASE("damage") {
    // Half of what is written is in the snapshot then, the other half in the log.
    Cluster cluster({.arguments = {"--snapshot-every", std::to_string(Written::count / 2 + 10)}});
    Written written{cluster, (cluster.wait_for_leader() + 1) % cluster.size()};
    written.write();
    std::mt19937_64 random(settings.seed);
    constexpr int rounds = 6;
    int in_log = 0, in_snapshot = 0;
    for (int round = 0; round < rounds; ++round) {
        REQUIRE_MESSAGE(wait_until([&] { return written.is_served(); }), cluster.logs());
        const std::string segment = last_segment_name(cluster.directory(written.replica));
        in_log += starts_with_flipped_bit(written, segment, random) ? 0 : 1;
        REQUIRE_MESSAGE(wait_until([&] { return written.is_served(); }), cluster.logs());
        in_snapshot += starts_with_flipped_bit(written, "snapshot", random) ? 0 : 1;
    }
    REQUIRE_MESSAGE(wait_until([&] { return written.is_served(); }), cluster.logs());
    CHECK(in_log == rounds);
    CHECK(in_snapshot == rounds);
}

}  // namespace kv_tests
