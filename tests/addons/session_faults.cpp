// Sessions under a replica with a FileStorage: the storage keeps the sessions, a snapshot that they
// cannot read stops the replica, and a request that lacks its session is not applied.
#include <doctest/doctest.h>

#include "../../examples/addons/little_raft_answering.hpp"
#include "../../examples/addons/little_raft_file_storage.hpp"
#include "../../examples/addons/little_raft_sessions.hpp"
#include "../testing/little_raft_testing/components/memory_disk.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;
using testing::MemoryDisk;

struct Add {
    std::uint64_t id = 0;
    std::uint64_t get_id() const { return id; }
};
void fields(auto& bytes, Add& add) { bytes(add.id); }

using Request = Sessioned<Add>;
using Files = FileStorage<Request, Noop, MemoryDisk>;

/// Has no get_snapshot. Sessions with different types of Answer cannot read each other's snapshots.
template <class Answer>
struct Counter {
    using Transition = Add;
    using SnapshotData = std::string;

    Answer apply_transition(const Add&) {
        ++count;
        return Answer{};
    }
    std::vector<Request> get_pending_transitions() { return std::exchange(pending, {}); }
    void register_transition_state(std::uint64_t, TransitionState) {}
    void register_answer(const SessionAnswer<Answer>& answer) { last = answer; }
    std::string create_snapshot(Index, Term) { return std::to_string(count); }
    void set_snapshot(const Snapshot<std::string>& snapshot) { count = std::stoi(snapshot.data); }

    std::vector<Request> pending;
    SessionAnswer<Answer> last;
    int count = 0;
};

using Current = Sessions<Counter<int>>;
using Incompatible = Sessions<Counter<NoAnswer>>;

/// A wrapper that does not forward get_raft_fault.
struct HidesFault : Incompatible {
    std::optional<std::string_view> get_raft_fault() const { return std::nullopt; }
};

template <class Machine>
struct Host {
    explicit Host(MemoryDisk& disk) : storage(disk) {}

    void run(std::vector<Request> requests = {}) {
        machine.machine().pending = std::move(requests);
        for (const Time end = now + 3s; now < end; now += 50ms) replica.poll(now);
    }
    void send_message(ReplicaId, const MessageOf<Machine>&) {}
    std::vector<MessageOf<Machine>> receive_messages() { return {}; }
    void register_leader(std::optional<ReplicaId>) {}
    bool halt() const { return false; }

    Time now;
    Files storage;
    Machine machine;
    Replica<Host, Machine, Files> replica{
        {1},     {},
        *this,   machine,
        storage, {.snapshot_delta = 1, .snapshot_trailing = 0, .snapshot_growth_percent = 0}};
};

const Request first_request{{1}, 1, 1, Add{1}};

MemoryDisk disk_after_first_request() {
    MemoryDisk disk;
    Files::create(disk);
    Host<Current> host(disk);
    host.run();
    host.run({{.sequence = 4711, .command = OpenSession{}}, first_request});
    REQUIRE(host.replica.status().snapshot.index == host.replica.status().last_log_index);
    return disk;
}

void check_first_request_is_remembered(MemoryDisk& disk) {
    Host<Current> host(disk);
    host.run();
    host.run({first_request});
    CHECK(host.machine.machine().last.outcome == SessionOutcome::repeated);
    CHECK(host.machine.machine().count == 1);
}

}  // namespace

TEST_CASE("the storage keeps the sessions of a machine without get_snapshot") {
    MemoryDisk disk = disk_after_first_request();
    check_first_request_is_remembered(disk);
}

TEST_CASE("sessions that cannot be read stop the replica, and stay on disk") {
    MemoryDisk disk = disk_after_first_request();
    Host<Incompatible> host(disk);
    CHECK(host.replica.status().fault == "the sessions in a snapshot cannot be read");
    host.run();
    check_first_request_is_remembered(disk);
}

TEST_CASE("behind a wrapper that hides the fault, the next snapshot stops the replica") {
    MemoryDisk disk = disk_after_first_request();
    Host<HidesFault> host(disk);
    CHECK_THROWS_WITH(host.run(), doctest::Contains("cannot take a snapshot"));
    CHECK(host.replica.status().fault);
    host.run();
    check_first_request_is_remembered(disk);
}

TEST_CASE("the wrappers report the fault of their machine") {
    struct Broken {
        using Transition = Add;
        void apply_transition(const Add&) {}
        std::optional<std::string_view> get_raft_fault() const { return "broken"; }
    };
    struct BrokenWithQueue : Broken {
        std::vector<Request> get_pending_transitions() { return {}; }
        void register_transition_state(std::uint64_t, TransitionState) {}
    };
    CHECK(AnsweringMachine<Broken>().get_raft_fault() == "broken");
    CHECK(Sessions<BrokenWithQueue>().get_raft_fault() == "broken");
}

TEST_CASE("a numbered request without a session expires, and one without a number is applied") {
    MemoryDisk disk = disk_after_first_request();
    Host<Current> host(disk);
    const Counter<int>& counter = host.machine.machine();
    host.run();
    host.run({{ClientId{}, 7, 7, Add{2}}});
    CHECK(counter.count == 1);
    CHECK(counter.last.outcome == SessionOutcome::expired);
    CHECK(counter.last.client == ClientId{});
    CHECK(counter.last.sequence == 7);
    host.run({{.command = Add{3}}});
    CHECK(counter.count == 2);
}

TEST_CASE("a numbered request without a session is never confirmed") {
    struct Listener {
        using Transition = Add;
        void apply_transition(const Add&) { FAIL("it was applied"); }
        std::vector<Request> get_pending_transitions() { return {{ClientId{}, 7, 7, Add{2}}}; }
        void register_transition_state(std::uint64_t, TransitionState state) {
            states.push_back(state);
        }
        std::vector<TransitionState> states;
    };
    using enum TransitionState;
    Sessions<Listener> machine;
    const Request taken = machine.get_pending_transitions().at(0);
    for (const TransitionState state : {queued, committed})
        machine.register_transition_state(taken.get_id(), state);
    machine.apply_transition(taken);
    machine.register_transition_state(taken.get_id(), applied);
    CHECK((machine.machine().states == std::vector{queued, abandoned_malformed}));
}

TEST_CASE("an entry that an earlier release logged without a session is still applied") {
    Current machine;
    machine.apply_transition({ClientId{}, 7, 7, Add{2}});
    CHECK(machine.machine().count == 1);
}

TEST_CASE("the ids of requests are ordered if those of their transitions are") {
    struct Unordered {
        struct Id {
            bool operator==(const Id&) const = default;
        };
        Id get_id() const { return {}; }
    };
    static_assert(std::totally_ordered<Request::Id>);
    static_assert(!std::totally_ordered<Sessioned<Unordered>::Id>);
    const Request::Id ids[] = {
        {{1}, 1, std::nullopt}, {{1}, 1, 1}, {{1}, 1, 2}, {{1}, 2, 1}, {{2}, 1, 1}};
    for (const Request::Id& a : ids)
        for (const Request::Id& b : ids) CHECK(((a <=> b) == (&a <=> &b)));
}
