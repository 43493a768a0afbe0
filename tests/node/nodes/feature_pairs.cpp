// Keys, timers, leader work, watches and verify(), for each kind of machine, through restarts,
// snapshots and recoveries.
#include <fstream>

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
namespace fs = std::filesystem;
using WallTime = std::chrono::system_clock::time_point;

/// A command adds to the jobs that are due, and each timer does one job.
struct Jobs {
    using Command = int;
    std::uint64_t apply(Command more, const NodeApplyContext& context) {
        due += more;
        return context.number;
    }
    std::optional<WallTime> next_timer() const {
        return due > 0 ? std::optional(WallTime()) : std::nullopt;
    }
    void on_timer(const NodeApplyContext&) {
        if (due == unlucky) throw ReplicaFault("no such row");
        --due;
        ++done;
    }

    static constexpr int unlucky = 13;
    int due = 0, done = 0;
};

struct JobsOffLoop : Jobs {
    using NodeState = NodeStateOffLoop;
    void save(std::ostream& out) const { out << due << ' ' << done; }
    void load(std::istream& in) { in >> due >> done; }
    std::uint64_t node_digest() const { return static_cast<std::uint64_t>(1000 * done + due); }
};

struct JobsOnDisk : Jobs {
    using NodeState = NodeStateOnDisk;
    void open(const fs::path& directory) {
        path = directory / "jobs";
        due = done = 0;
        stored.clear();
        std::ifstream(path) >> due >> done >> stored;
    }
    std::uint64_t apply(Command more, const NodeApplyContext& context) {
        const std::uint64_t number = Jobs::apply(more, context);
        store(context.position());
        return number;
    }
    void on_timer(const NodeApplyContext& context) {
        Jobs::on_timer(context);
        ++*timers;
        store(timers_store_position ? context.position() : stored);
    }
    void store(const std::string& position) {
        std::ofstream(path) << due << ' ' << done << ' ' << (stored = position);
    }
    std::string position() const { return stored; }
    void checkpoint(const fs::path& directory) const {
        fs::create_directory(directory);
        if (fs::exists(path)) fs::copy(path, directory);
    }
    void close() {}
    std::uint64_t node_digest() const { return static_cast<std::uint64_t>(1000 * done + due); }

    bool timers_store_position = true;
    std::shared_ptr<std::atomic<int>> timers = std::make_shared<std::atomic<int>>();
    fs::path path = {};
    std::string stored = {};
};

template <class M>
int done_when(Node<M>& node, bool (*holds)(const Jobs&)) {
    return node.read_when(holds, &Jobs::done).get();
}

bool is_at_rest(const Jobs& jobs) { return jobs.due == 0; }

/// What the clients of one service have seen, in all its clusters.
template <class M>
struct Clients {
    /// Each feature works, and agrees with what the earlier calls have seen.
    void use(Node<M>& node) {
        for (const auto& [key, answer] : answers)
            CHECK(node.submit(2, {.key = key}).get() == answer);
        const std::string key = "key " + std::to_string(last_number);
        const std::uint64_t number = answers[key] = node.submit(2, {.key = key}).get();
        CHECK(std::exchange(last_number, number) < number);
        CHECK(done_when(node, is_at_rest) == static_cast<int>(2 * answers.size()));
        CHECK(node.verify().get().different.empty());
        CHECK(node.status().divergences.empty());
    }

    void lead(Node<M>& node) {
        const auto begun = std::make_shared<std::promise<NodeLeadership>>();
        node.while_leading([begun](const std::stop_token&, const NodeLeadership& leadership) {
            begun->set_value(leadership);
        });
        const NodeLeadership leadership = begun->get_future().get();
        CHECK(leadership.term > last_leadership.term);
        CHECK(error_of(node.submit(1, {.in_term = last_leadership})) == NodeError::refused);
        CHECK(!error_of(node.submit(0, {.in_term = last_leadership = leadership})));
        use(node);
    }

    std::map<std::string, std::uint64_t> answers;
    std::uint64_t last_number = 0;
    NodeLeadership last_leadership;
};

template <class M>
void live_through_everything(const M& machine) {
    Scratch scratch;
    Clients<M> clients;
    NodeOptions first = sole_voter(scratch);
    const auto lead = [&](const NodeOptions& how) {
        Node<M> node(how, machine);
        clients.lead(node);
    };
    first.snapshot_every = 0;
    lead(first);
    lead(first);
    first.snapshot_every = 10;
    {
        Node<M> leader(first, machine);
        while (leader.status().raft.first_log_index.value <= 1) leader.submit(0).get();
        for (int start = 0; start < 2; ++start) {
            Node<M> learner(joining(scratch, 2), machine);
            leader.add({{2}, own_address(2), true}).get();
            clients.use(learner);
            CHECK(eventually([&] { return learner.verify().get().same.size() == 2; }));
        }
        leader.backup(scratch.path + "/backup").get();
    }
    const auto in_backup = clients.answers;
    lead(first);
    lead(first);

    NodeOptions restored = first;
    restored.directory = scratch.path + "/restored";
    restored.members.clear();
    restored.address = own_address(1);
    NodeOptions recovery = restored;
    recovery.restore = scratch.path + "/backup";
    Node<M>::recover(recovery, machine);
    clients.answers = in_backup;
    lead(restored);
    recovery = restored;
    recovery.alone = true;
    Node<M>::recover(recovery, machine);
    lead(restored);
    lead(restored);
}

template <class M>
void skip_failing_timer(const M& machine) {
    Scratch scratch;
    NodeOptions first = sole_voter(scratch);
    first.snapshot_every = 0;
    std::string fault, last_line;
    {
        Node<M> node(first, machine);
        node.submit(Jobs::unlucky + 1).get();
        CHECK(node.wait() == 1);
        fault = node.status().fault;
    }
    NodeOptions replay = first, alone = first;
    replay.replay = alone.alone = true;
    replay.on_event = [&](const node::Event& event) { last_line = event.text; };
    CHECK_THROWS(Node<M>::recover(replay, machine));
    REQUIRE(last_line.starts_with("applying timer."));
    alone.skip = {last_line.substr(last_line.rfind(' ') + 1)};
    CHECK(fault.find("--alone --skip " + alone.skip[0] + ")") != std::string::npos);
    Node<M>::recover(alone, machine);

    // The timer is still due. It rests, also after a restart and another recovery, until a command
    // has mended the state.
    alone.skip.clear();
    for (int start = 0; start < 3; ++start) {
        if (start == 2) Node<M>::recover(alone, machine);
        Node<M> node(first, machine);
        for (int i = 0; i < 5; ++i, std::this_thread::sleep_for(10ms)) node.submit(0).get();
        CHECK(node.read(&M::due).get() == Jobs::unlucky);
    }
    Node<M> node(first, machine);
    node.submit(-Jobs::unlucky).get();
    node.submit(2).get();
    CHECK(done_when(node, is_at_rest) == 3);
}

JobsOnDisk with_timers_that_store_no_position() {
    JobsOnDisk machine;
    machine.timers_store_position = false;
    return machine;
}

}  // namespace

TEST_CASE("features_of_a_plain_machine") { live_through_everything(Jobs()); }
TEST_CASE("features_of_a_machine_off_the_loop") { live_through_everything(JobsOffLoop()); }
TEST_CASE("features_of_a_database") { live_through_everything(JobsOnDisk()); }
TEST_CASE("features_of_a_database_whose_timers_store_no_position") {
    live_through_everything(with_timers_that_store_no_position());
}

TEST_CASE("timers_of_a_database_fire_once") {
    bool is_of_earlier_version = false;
    SUBCASE("after a restart") {}
    SUBCASE("after an upgrade from 0.2.0") { is_of_earlier_version = true; }
    for (const JobsOnDisk& machine : {JobsOnDisk(), with_timers_that_store_no_position()}) {
        Scratch scratch;
        NodeOptions alone = sole_voter(scratch);
        alone.snapshot_every = 0;
        std::atomic<int> warnings = 0;
        alone.on_event = [&](const node::Event& event) {
            warnings += event.text.starts_with("on_timer did not store");
        };
        {
            Node<JobsOnDisk> node(alone, machine);
            node.submit(3).get();
            CHECK(done_when(node, is_at_rest) == 3);
            node.submit(1000).get();
            done_when(node, [](const Jobs& jobs) { return jobs.done > 5; });
        }
        const int before = machine.timers->exchange(0);
        bool is_rebuilt = !machine.timers_store_position;
        if (is_of_earlier_version) is_rebuilt = fs::remove(alone.directory + "/state.timers");
        Node<JobsOnDisk> node(alone, machine);
        const int done = node.read(&Jobs::done).get();
        // Each timer has an entry, and a rebuild repeats the earlier timers on an empty database.
        const auto entries = static_cast<int>(node.status().raft.last_log_index.value);
        CHECK(done >= before);
        CHECK(done < entries);
        CHECK(machine.timers_store_position == (warnings == 0));
        CHECK(node.read([&](const JobsOnDisk& jobs) { return jobs.done - *jobs.timers; }).get() ==
              (is_rebuilt ? 0 : before));
    }
}

TEST_CASE("timer_that_fails_everywhere_is_skipped") {
    skip_failing_timer(Jobs());
    skip_failing_timer(JobsOnDisk());
}

TEST_CASE("timers_that_were_skipped_outlast_earlier_timers") {
    /// A command sets or removes the timer of a second in 1970. Those of even seconds fail.
    struct Alarms {
        using Command = int;
        void apply(Command second) {
            second > 0 ? void(due.insert(second)) : void(due.erase(-second));
        }
        std::optional<WallTime> next_timer() const {
            return due.empty() ? std::nullopt : std::optional(WallTime(*due.begin() * 1s));
        }
        void on_timer(const NodeApplyContext& context) {
            for (; next_timer() && next_timer() <= context.time; due.erase(due.begin()))
                if (*due.begin() % 2 == 0) throw ReplicaFault("no such row");
        }
        std::set<int> due;
    };
    Scratch scratch;
    NodeOptions first = sole_voter(scratch), alone = first;
    alone.alone = true;
    for (const int second : {40, 20}) {
        {
            Node<Alarms> node(first);
            node.submit(second).wait();
            REQUIRE(node.wait() == 1);
            const std::string fault = node.status().fault;
            const std::size_t name = fault.find("timer.");
            alone.skip = {fault.substr(name, fault.find(' ', name) - name)};
        }
        Node<Alarms>::recover(alone);
    }
    Node<Alarms> node(first);
    const auto fire = [&](int second, std::size_t left) {
        node.submit(second).get();
        node.read_when([=](const Alarms& alarms) { return alarms.due.size() == left; },
                       &Alarms::due)
            .get();
    };
    fire(11, 2);
    node.submit(-20).get();
    fire(31, 1);
    node.submit(-40).get();
    fire(51, 0);
}
