// What both adapters promise. `Table` derives from an adapter, and has put(context, key, value) and
// find(key).
#pragma once

#include <thread>

#include "check_store.hpp"
#include "little_raft_node_test_cluster.hpp"

namespace store_tests {

using little_raft::NodeApplyContext;
using little_raft::NodeOnProgress;

inline NodeApplyContext command_number(std::uint64_t number) {
    return {.number = number, .cluster = "ab"};
}
inline void ignore_progress(std::uint64_t) {}
std::uint64_t digest_of(const auto& machine) { return machine.node_digest()(ignore_progress); }

/// A machine with a new database.
template <class Machine>
struct Opened : Scratch, Machine {
    static constexpr bool node_members_are_local = true;
    using Machine::Machine;
    const bool is_open = (this->open(path), true);
};

/// It has no answers, and some of its commands, timers and migrations write nothing. Others write
/// several times, with reads between the writes.
template <class Table>
struct Journal : Table {
    static constexpr std::uint64_t node_version = 3;
    using Command = std::string;

    std::string text() const { return this->find("text"); }
    void apply(const Command& more, const NodeApplyContext& context) {
        for (const char letter : more) this->put(context, "text", text() + letter);
    }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        if (!text().ends_with('!')) return std::nullopt;
        return std::chrono::system_clock::time_point();
    }
    void on_timer(const NodeApplyContext& context) {
        apply(text().size() % 2 ? "tt" : "", context);
    }
    void on_node_upgrade(const NodeApplyContext& context) {
        if (context.version != 3) return;
        for (const char* part : {"on", "ce"})
            this->put(context, "migrated", this->find("migrated") + part);
    }
};

void wait_until(const auto& holds) {
    const auto deadline = little_raft::Clock::now() + std::chrono::minutes(1);
    while (!holds()) {
        if (little_raft::Clock::now() > deadline) throw std::runtime_error("it waits in vain");
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
}

/// Holds the functions that a machine returns until the test opens it, or the node cancels them.
struct Gate {
    auto before(auto work) {
        return [this, work](const NodeOnProgress& on_progress) {
            ++arrivals;
            wait_until([&] { return on_progress(0), is_open.load(); });
            return work(on_progress);
        };
    }
    std::atomic<bool> is_open = false;
    std::atomic<int> arrivals = 0;
};

inline void be_patient(std::size_t, little_raft::NodeOptions& options) {
    options.timeout = std::chrono::minutes(1);
}

template <class Table>
struct SlowDigest : Journal<Table> {
    static constexpr bool node_members_are_local = true;
    explicit SlowDigest(Gate& its_gate) : gate(&its_gate) {}
    auto node_digest() const { return gate->before(Table::node_digest()); }
    Gate* gate;
};

template <class Table>
void check_rules_of_write() {
    Opened<Table> table;
    table.put({}, "imported", "1");
    table.put({}, "position", "2");
    CHECK(table.position() == "");
    const auto nests = [&](auto&) { table.put(command_number(1), "a", "nested"); };
    CHECK_THROWS_WITH(table.write(command_number(1), nests), doctest::Contains("inside"));
    table.put(command_number(1), "a", "3");
    CHECK_THROWS_WITH(table.put(command_number(1), "a", "4"), doctest::Contains("twice"));
    CHECK_THROWS_WITH(table.put({}, "a", "5"), doctest::Contains("only for imports"));
    CHECK(table.write(command_number(2), [](auto&) { return 7; }) == 7);
    table.close();
    CHECK_THROWS_WITH(table.find("a"), doctest::Contains("not opened"));
    table.open(table.path);
    CHECK(table.position() == "ab:2");
    CHECK(table.find("imported") + table.find("position") + table.find("a") == "123");
}

/// Replicas of different releases compare digests, so `expected` pins the format.
template <class Table>
void check_digests(std::uint64_t expected) {
    Opened<Table> first, second;
    first.put(command_number(1), "a", "1");
    first.put(command_number(2), "b", "2");
    second.put({}, "b", "2");
    second.put({}, "a", "1");
    CHECK(digest_of(first) == expected);
    CHECK(digest_of(second) == expected);
    second.put({}, "a", "2");
    second.put({}, "b", "1");
    CHECK(digest_of(second) != expected);
}

template <class Table>
void check_timers_and_migrations() {
    using namespace little_raft::testing;
    const auto draw = [](Random& random) { return std::string("a!", random.index(3)); };
    const NodeCheck check = check_node<Journal<Table>>(draw, {.rounds = 5});
    CHECK_MESSAGE(check.passed, check.text);
    CHECK_MESSAGE(check.text.find("; 0 killed databases were empty") != check.text.npos,
                  check.text);
}

template <class Table>
void check_import() {
    using Machine = Journal<Table>;
    little_raft::NodeTestCluster<Machine> cluster({.replicas = 1, .configure = be_patient});
    cluster.stop(0);
    little_raft::NodeOptions& options = cluster.options(0);
    std::filesystem::remove_all(options.directory);
    options.address = std::exchange(options.members, {}).at(0).address;
    little_raft::Node<Machine>::import_data(
        options, [](Machine& machine) { machine.apply("imported", {}); });
    cluster.restart(0);
    const auto both = [](const Machine& machine) {
        return machine.text() + machine.find("migrated");
    };
    cluster[0].submit(" ").get();
    const std::size_t added = cluster.add();
    wait_until([&] { return cluster[added].read(both).get() == "imported once"; });
    CHECK(cluster[0].verify().get().all_agree());
}

template <class Table>
void check_versions_with_an_absent_member() {
    using Machine = Journal<Table>;
    using little_raft::node::detail::version_of_strict_commands;
    little_raft::NodeTestCluster<Machine> cluster(
        {.configure = [](std::size_t index, little_raft::NodeOptions& options) {
            be_patient(index, options);
            options.cluster_version_max = version_of_strict_commands;
            options.hold_version = 2;
        }});
    for (const std::size_t index : {0U, 1U, 2U}) {
        cluster.stop(index);
        cluster.options(index).cluster_version_max = UINT64_MAX;
    }
    const auto start_two = [&] {
        for (const std::size_t index : {0U, 1U}) cluster.restart(index);
    };
    SUBCASE("the first command of a new cluster may write twice") {
        for (const std::size_t index : {0U, 1U, 2U})
            std::filesystem::remove_all(cluster.options(index).directory);
        // The founders have to meet. The third then fails during the first election, which is slow.
        cluster.options(2).election_timeout = std::chrono::minutes(1);
        start_two();
        cluster.restart(2);
        for (const std::size_t index : {0U, 1U})
            cluster.delay(index, std::chrono::milliseconds(50));
        wait_until([&] { return cluster[0].status().raft.term > little_raft::Term{}; });
        cluster.kill(2);
        cluster[0].submit("ab").get();
        cluster.restart(2);
        CHECK(cluster[2].read(&Machine::text).get() == "ab");
    }
    SUBCASE("an existing cluster waits, and then raises its cluster version before it migrates") {
        start_two();
        cluster[0].submit("a").get();
        CHECK(cluster[0].status().cluster_version == version_of_strict_commands);
        auto release = cluster[cluster.leader()].release_version();
        cluster.restart(2);
        release.get();
        const auto migrated = [](const Machine& machine) { return machine.find("migrated"); };
        CHECK(cluster[2].read(migrated).get() == "once");
    }
}

template <class Table>
void check_commands_during_verify() {
    Gate gates[2];
    little_raft::NodeTestCluster<SlowDigest<Table>> cluster(
        {.replicas = 2, .configure = be_patient},
        [&](std::size_t index) { return SlowDigest<Table>(gates[index]); });
    auto first = cluster[0].verify();
    wait_until([&] { return gates[0].arrivals > 0 && gates[1].arrivals > 0; });
    auto second = cluster[1].verify();
    // The replicas hash at different times, and each is asked while its digest is not ready.
    for (Gate& gate : gates) {
        cluster[0].submit("a").get();
        cluster[1].submit("b").get();
        CHECK(first.wait_for(std::chrono::milliseconds(100)) == std::future_status::timeout);
        gate.is_open = true;
    }
    CHECK(first.get().all_agree());
    CHECK(second.get().all_agree());

    gates[0].is_open = false;
    gates[0].arrivals = 0;
    auto abandoned = cluster[0].verify();
    wait_until([&] { return gates[0].arrivals > 0; });
    cluster.kill(0);
    CHECK_THROWS_AS(abandoned.get(), little_raft::NodeError);
}

}  // namespace store_tests
