// The outcomes of an AnsweringMachine's calls: in single situations, in clusters with faults that
// rapidcheck generates, and under start().
#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <any>
#include <array>
#include <atomic>
#include <deque>
#include <future>
#include <thread>

#include "../../examples/addons/little_raft_answering.hpp"
#include "../../examples/addons/little_raft_file_storage.hpp"
#include "../testing/little_raft_testing/components/memory_disk.hpp"
#include "../testing/little_raft_testing/util/random.hpp"

using namespace little_raft;
using namespace std::chrono_literals;

namespace {

using Outcome = RaftCallOutcome;
using Outcomes = std::vector<Outcome>;

/// Appends numbers to a list, and answers with their places.
struct List {
    using Transition = std::size_t;
    using SnapshotData = std::vector<std::size_t>;

    std::size_t apply_transition(std::size_t item) {
        items.push_back(item);
        return items.size() - 1;
    }
    SnapshotData create_snapshot(Index index, Term term) {
        saved = {{term, index}, items};
        return items;
    }
    std::optional<Snapshot<SnapshotData>> get_snapshot() { return saved; }
    void set_snapshot(const Snapshot<SnapshotData>& snapshot) {
        saved = snapshot;
        items = snapshot.data;
    }

    std::optional<Snapshot<SnapshotData>> saved = {};
    SnapshotData items = {};
};

using Machine = AnsweringMachine<List>;
using Mail = MessageOf<Machine>;
using Journal = FileStorage<Machine::Transition, Noop, testing::MemoryDisk>;

struct Link {
    void send_message(ReplicaId, Mail mail) { outbox.push_back(std::move(mail)); }
    std::vector<Mail> receive_messages() { return std::exchange(inbox, {}); }
    void register_leader(std::optional<ReplicaId>) {}
    bool halt() const { return halted; }
    std::vector<Mail> inbox, outbox;
    std::atomic<bool> halted = false;
};

struct Host {
    Host() { Journal::create(disk); }
    void restart(std::uint64_t id, const std::vector<ReplicaId>& peers, std::uint64_t start) {
        const auto saved = machine ? machine->saved : std::nullopt;
        replica.reset();
        machine.emplace(RaftCallOptions{.id_seed = start}, saved);
        replica.emplace(
            ReplicaId{id}, peers, link, *machine, journal.emplace(disk),
            Options<Machine>{.snapshot_delta = 20, .snapshot_trailing = 2, .incarnation = start});
    }
    Link link;
    testing::MemoryDisk disk;
    std::optional<Journal> journal;
    std::optional<Machine> machine;
    std::optional<Replica<Link, Machine, Journal>> replica;
};

/// The machine runs a replica's core, so each stand-in for a replica is its own core.
struct StandIn {
    const Status& status() const { return shown; }
    Status shown = {};
};
auto& raft_core_for_machine(std::derived_from<StandIn> auto& replica) { return replica; }

/// Stands for a replica that takes no calls by itself.
struct IdleReplica : StandIn {
    Time poll(Time) const {
        if (in_poll) in_poll();
        return never;
    }
    std::function<void()> in_poll;
};

/// Stands for a replica whose halt() becomes true with the first outcome.
struct SleepingReplica : StandIn {
    void start(auto wait_until) {
        while (outcomes.empty()) wait_until(never);
    }
    const Outcomes& outcomes;
};

/// Stands for a replica that sleeps while another thread makes a call.
struct CallingReplica : StandIn {
    void start(auto wait_until) {
        std::thread client([&] {
            std::this_thread::sleep_for(20ms);
            call();
        });
        const Time deadline = Clock::now() + 10s;
        wait_until(deadline);
        was_woken = Clock::now() < deadline;
        client.join();
    }
    std::function<void()> call;
    bool was_woken = false;
};

auto note_in(Outcomes& outcomes) {
    return [&outcomes](Outcome outcome, const void*) { outcomes.push_back(outcome); };
}

using Texts = std::vector<std::string>;

/// Notes each status as its text, followed by its leader or 0.
auto describe_in(Texts& texts) {
    return [&texts](RaftCallStatus status, const void*) {
        texts.push_back(status.text() + " @" +
                        std::to_string(status.leader.value_or(ReplicaId{}).value));
    };
}

enum class Action { write, read, wait, restart, isolate, heal };

/// Three hosts on a network that drops, duplicates and reorders messages.
class World {
 public:
    struct Call {
        bool is_read;
        std::size_t answered_before;  // The length of the list that clients had seen.
        Outcomes outcomes = {};
        std::size_t length = 0;  // The length of the list according to the answer.
    };
    std::deque<Call> calls;

    explicit World(std::uint64_t seed) : random_(seed) {
        for (std::size_t i = 0; i < hosts_.size(); ++i) restart(i);
        run(2s, false);
    }

    void act(Action action) {
        const auto chosen = static_cast<std::size_t>(random_.below(hosts_.size()));
        if (action == Action::restart) restart(chosen);
        if (action == Action::isolate) isolated_ = {chosen + 1};
        if (action == Action::heal) isolated_ = {};
        if (action == Action::write || action == Action::read)
            for (Host& host : hosts_) call(*host.machine, action == Action::read);
        run(action == Action::wait ? 500ms : 25ms, true);
    }

    const std::vector<std::size_t>& final_list() {
        isolated_ = {};
        run(6s, false);
        for (const Call& made : calls) RC_ASSERT(!made.outcomes.empty());
        const auto are_equal = [this] {
            return hosts_[0].machine->items == hosts_[1].machine->items &&
                   hosts_[0].machine->items == hosts_[2].machine->items;
        };
        // A dropped snapshot without chunks is resent only after many election timeouts.
        if (!are_equal()) run(30s, false);
        RC_ASSERT(are_equal());
        return hosts_[0].machine->items;
    }

 private:
    void restart(std::size_t i) { hosts_[i].restart(i + 1, {{1}, {2}, {3}}, ++starts_); }

    void call(Machine& machine, bool is_read) {
        calls.push_back({is_read, seen_});
        auto end = [this, &made = calls.back()](Outcome outcome, std::size_t length) {
            made.outcomes.push_back(outcome);
            made.length = length;
            seen_ = std::max(seen_, length);
        };
        const Duration timeout = random_.one_in(4) ? 100ms : 4s;
        if (is_read) {
            machine.read(timeout, [end](Outcome outcome, const List* list) {
                end(outcome, list ? list->items.size() : 0);
            });
        } else {
            machine.submit(calls.size() - 1, timeout,
                           [end](Outcome outcome, const std::size_t* place) {
                               end(outcome, place ? *place + 1 : 0);
                           });
        }
    }

    void run(Duration time, bool has_faults) {
        for (const Time end = now_ + time; now_ < end; now_ += 25ms) {
            for (Host& host : hosts_) {
                host.machine->poll(*host.replica, now_);
                for (const Mail& mail : std::exchange(host.link.outbox, {})) {
                    if (mail.from == isolated_ || mail.to == isolated_) continue;
                    // A message that stays is duplicated, or else overtaken.
                    if (has_faults && random_.one_in(4)) host.link.outbox.push_back(mail);
                    if (has_faults && random_.one_in(4)) continue;
                    hosts_[static_cast<std::size_t>(mail.to.value - 1)].link.inbox.push_back(mail);
                }
            }
        }
    }

    testing::Random random_;
    Time now_;
    ReplicaId isolated_;
    std::uint64_t starts_ = 0;
    std::size_t seen_ = 0;
    std::array<Host, 3> hosts_;
};

}  // namespace

TEST_CASE("each call ends once and truthfully under drops, duplicates, reordering and restarts") {
    std::map<std::pair<bool, Outcome>, int> seen;
    const auto actions = rc::gen::weightedElement<Action>({{8, Action::write},
                                                           {3, Action::read},
                                                           {5, Action::wait},
                                                           {1, Action::restart},
                                                           {1, Action::isolate},
                                                           {1, Action::heal}});
    CHECK(rc::check([&](std::uint64_t seed) {
        World world(seed);
        for (Action action : *rc::gen::container<std::vector<Action>>(actions)) world.act(action);
        const std::vector<std::size_t>& list = world.final_list();
        for (std::size_t number = 0; number < world.calls.size(); ++number) {
            const World::Call& call = world.calls[number];
            RC_ASSERT(call.outcomes.size() == 1U);
            const Outcome outcome = call.outcomes[0];
            ++seen[{call.is_read, outcome}];
            RC_ASSERT(std::count(list.begin(), list.end(), number) <=
                      (outcome == Outcome::no_effect ? 0 : 1));
            if (outcome != Outcome::answered) continue;
            RC_ASSERT(call.length >= call.answered_before);
            if (!call.is_read) RC_ASSERT(list.at(call.length - 1) == number);
        }
    }));
    CHECK(seen.size() == 5);
    CHECK_FALSE(seen.contains({true, Outcome::unknown}));
}

TEST_CASE("a timeout is unknown only for a transition that the replica has taken") {
    Outcomes outcomes;
    Machine machine;
    IdleReplica replica;
    machine.submit(1, 1s, note_in(outcomes));
    const auto taken = machine.get_pending_transitions();
    machine.submit(2, 2s, note_in(outcomes));
    CHECK(machine.poll(replica, Time(10s)) == Time(11s));
    CHECK(outcomes.empty());
    CHECK(machine.poll(replica, Time(11s)) == Time(12s));
    CHECK(machine.poll(replica, Time(12s)) == never);
    CHECK(machine.get_pending_transitions().empty());
    machine.apply_transition(taken.at(0));
    CHECK(outcomes == Outcomes{Outcome::unknown, Outcome::no_effect});
}

TEST_CASE("extreme timeouts do not overflow, and a callback may be empty") {
    Outcomes outcomes;
    Machine machine;
    IdleReplica replica;
    machine.submit(1, Duration::max(), {});
    machine.submit(2, Duration::min(), note_in(outcomes));
    CHECK(machine.poll(replica, Time(10s)) == never);
    CHECK(outcomes == Outcomes{Outcome::no_effect});
    CHECK(machine.get_pending_transitions().size() == 1);
}

TEST_CASE("an entry of another start answers no client") {
    Outcomes outcomes;
    Machine earlier, machine;
    earlier.submit(1, 1s, {});
    machine.submit(2, 1s, note_in(outcomes));
    const auto own = machine.get_pending_transitions();
    machine.apply_transition(earlier.get_pending_transitions().at(0));
    CHECK(outcomes.empty());
    machine.apply_transition(own.at(0));
    CHECK(outcomes == Outcomes{Outcome::answered});
}

TEST_CASE("a full queue refuses a call, and a callback may use the room of its own call") {
    Outcomes outcomes;
    Machine machine({.calls_max = 1});
    IdleReplica replica;
    machine.submit(1, 0s, [&](Outcome, const void*) { machine.submit(3, 1s, {}); });
    machine.submit(2, 1s, note_in(outcomes));
    CHECK(outcomes == Outcomes{Outcome::no_effect});
    CHECK(machine.poll(replica, Time(1s)) == Time(1s));
    CHECK(machine.get_pending_transitions().at(0).transition == 3);
}

TEST_CASE("all calls end, and so do the calls that their callbacks make") {
    Outcomes outcomes;
    auto owner = std::make_unique<Machine>();
    Machine& machine = *owner;
    machine.submit(1, Duration::max(), note_in(outcomes));
    machine.get_pending_transitions();
    machine.read(1s, [&](Outcome, const void*) { machine.submit(2, 1s, note_in(outcomes)); });
    SUBCASE("at the destruction") { owner.reset(); }
    SUBCASE("after a fault") {
        IdleReplica replica;
        replica.shown.fault = "a sync has failed";
        CHECK(machine.poll(replica, Time{}) == never);
    }
    CHECK(outcomes == Outcomes{Outcome::unknown, Outcome::no_effect});
}

TEST_CASE("a machine may have no answer, and its transition keeps its size") {
    struct Silent {
        struct Transition {
            std::uint64_t get_size() const { return 7; }
        };
        void apply_transition(const Transition&) {}
    };
    Outcomes outcomes;
    AnsweringMachine<Silent> machine;
    machine.submit({}, 1s, note_in(outcomes));
    const auto call = machine.get_pending_transitions().at(0);
    CHECK(call.get_size() == 7);
    machine.apply_transition(call);
    CHECK(outcomes == Outcomes{Outcome::answered});
}

TEST_CASE("start ends a call at its timeout although the replica wants no poll") {
    Outcomes outcomes;
    Machine machine;
    machine.submit(1, 1ms, note_in(outcomes));
    SleepingReplica replica{{}, outcomes};
    machine.start(replica);
    CHECK(outcomes == Outcomes{Outcome::no_effect});
}

TEST_CASE("an exception from the replica ends all calls") {
    struct Throwing : StandIn {
        [[noreturn]] static void fail() { throw std::runtime_error("it threw"); }
        Time poll(Time) { fail(); }
        void start(const std::any&) { fail(); }
    } replica;
    Outcomes outcomes;
    Machine machine;
    machine.submit(1, 1h, note_in(outcomes));
    SUBCASE("in poll") { CHECK_THROWS_WITH(machine.poll(replica, Time{}), "it threw"); }
    SUBCASE("in start") { CHECK_THROWS_WITH(machine.start(replica), "it threw"); }
    machine.submit(2, 1h, note_in(outcomes));
    CHECK(outcomes == Outcomes{Outcome::no_effect, Outcome::no_effect});
}

TEST_CASE("start answers the clients of several threads, and refuses calls afterwards") {
    Host host;
    host.restart(1, {}, 1);
    host.replica->campaign();
    for (int poll = 0; poll < 3; ++poll) host.machine->poll(*host.replica, Clock::now());
    REQUIRE(host.replica->status().role == Role::leader);
    std::thread polling([&] { host.machine->start(*host.replica); });
    std::array<std::promise<std::size_t>, 200> answers;
    std::array<std::size_t, 200> places{};
    std::atomic<std::size_t> next = 0;
    auto client = [&] {
        for (std::size_t item = next++; item < places.size(); item = next++) {
            auto answer = answers[item].get_future();
            host.machine->submit(item, 1h, [&, item](Outcome, const std::size_t* place) {
                answers[item].set_value(place ? *place : places.size());
            });
            places[item] = answer.get();
        }
    };
    std::array clients{std::thread(client), std::thread(client), std::thread(client)};
    for (std::thread& thread : clients) thread.join();
    host.link.halted = true;
    host.machine->notify();
    polling.join();
    for (std::size_t item = 0; item < places.size(); ++item)
        CHECK(host.machine->items.at(places[item]) == item);
    Outcomes outcomes;
    host.machine->submit(0, 1h, note_in(outcomes));
    CHECK(outcomes == Outcomes{Outcome::no_effect});
}

TEST_CASE("each kind of call wakes start") {
    Machine machine;
    CallingReplica replica;
    SUBCASE("a transition") {
        replica.call = [&] { machine.submit(1, 1h, {}); };
    }
    SUBCASE("a read") {
        replica.call = [&] { machine.read(1h, {}); };
    }
    machine.start(replica);
    CHECK(replica.was_woken);
}

TEST_CASE("each kind of call is refused after a stop, until the replica runs again") {
    Outcomes outcomes;
    Machine machine;
    auto count_refusals = [&] {
        outcomes.clear();
        machine.submit(1, 1h, note_in(outcomes));
        machine.read(1h, note_in(outcomes));
        return outcomes.size();
    };
    for (int run = 0; run < 2; ++run) {
        CallingReplica replica{{}, [&] { CHECK(count_refusals() == 0); }};
        machine.start(replica);
        CHECK(count_refusals() == 2);
    }
    IdleReplica replica;
    machine.poll(replica, Clock::now());
    CHECK(count_refusals() == 0);
}

TEST_CASE("a read ends at its timeout, or when the replica abandons it") {
    Outcomes outcomes;
    Machine machine;
    IdleReplica replica;
    machine.read(1s, note_in(outcomes));
    const auto taken = machine.get_pending_reads();
    CHECK(machine.poll(replica, Time(10s)) == Time(11s));
    SUBCASE("the timeout") { machine.poll(replica, Time(11s)); }
    SUBCASE("abandoned") { machine.abandon_read(taken.at(0)); }
    machine.apply_read(taken.at(0));
    CHECK(outcomes == Outcomes{Outcome::no_effect});
}

TEST_CASE("each state of a transition gives its outcome at once") {
    const std::map<TransitionState, Outcomes> expected{
        {TransitionState::queued, {}},
        {TransitionState::committed, {}},
        {TransitionState::abandoned_not_leader, {Outcome::no_effect}},
        {TransitionState::abandoned_overloaded, {Outcome::no_effect}},
        {TransitionState::abandoned_conflict_with_leader, {Outcome::no_effect}},
        {TransitionState::outcome_unknown, {Outcome::unknown}}};
    for (const auto& row : expected) {
        Outcomes outcomes;
        Machine machine;
        machine.submit(1, 1h, note_in(outcomes));
        machine.register_transition_state(machine.get_pending_transitions().at(0).id, row.first);
        CHECK(outcomes == row.second);
    }
}

TEST_CASE("a call that the replica ends learns the reason, and the leader of that moment") {
    const std::map<TransitionState, std::string> expected{
        {TransitionState::abandoned_not_leader, "no effect: not the leader; ask replica 3 @3"},
        {TransitionState::abandoned_overloaded, "no effect: the replica is overloaded @3"},
        {TransitionState::abandoned_malformed,
         "no effect: the transition is too large, so a retry would fail too @3"},
        {TransitionState::abandoned_conflict_with_leader, "no effect: the leader has changed @3"},
        {TransitionState::outcome_unknown, "outcome unknown: the leader has changed @3"}};
    for (const auto& row : expected) {
        Texts texts;
        Machine machine;
        IdleReplica replica;
        replica.shown.leader = ReplicaId{2};
        machine.poll(replica, Time{});
        machine.submit(1, 1h, describe_in(texts));
        machine.read(1h, describe_in(texts));
        replica.in_poll = [&] {
            replica.shown.leader = ReplicaId{3};
            machine.register_transition_state(machine.get_pending_transitions().at(0).id,
                                              row.first);
            machine.abandon_read(machine.get_pending_reads().at(0));
        };
        machine.poll(replica, Time{});
        CHECK(texts == Texts{row.second, "no effect: no leader is reachable @3"});
    }
}

TEST_CASE("a call that the machine ends learns the reason, and the leader of the last poll") {
    Texts texts;
    Machine machine({.calls_max = 1});
    IdleReplica replica;
    replica.shown.leader = ReplicaId{2};
    machine.submit(1, 1s, describe_in(texts));
    machine.poll(replica, Time{});
    machine.submit(2, 1s, describe_in(texts));
    machine.poll(replica, Time(1s));
    CHECK(std::exchange(texts, {}) ==
          Texts{"no effect: the replica is overloaded @2", "no effect: the call timed out @2"});

    machine.submit(3, 1h, describe_in(texts));
    machine.read(1h, describe_in(texts));
    replica.in_poll = [&] {
        replica.shown.fault = "a sync has failed";
        machine.register_transition_state(machine.get_pending_transitions().at(0).id,
                                          TransitionState::outcome_unknown);
    };
    machine.poll(replica, Time(2s));
    machine.submit(4, 1h, describe_in(texts));
    CHECK(texts == Texts{"outcome unknown: the replica has stopped @0",
                         "no effect: the replica has stopped @0",
                         "no effect: the replica has stopped @0"});
}

TEST_CASE("under start, a call that times out learns of a leader that was elected meanwhile") {
    Texts texts;
    struct Electing : StandIn {
        void start(const std::function<void(Time)>& wait_until) {
            shown.leader = ReplicaId{2};
            wait_until(never);
        }
    } replica;
    Machine machine;
    machine.submit(1, 0s, describe_in(texts));
    machine.start(replica);
    CHECK(texts == Texts{"no effect: the call timed out @2"});
}

TEST_CASE("a real replica that knows no leader says so") {
    Texts texts;
    Host host;
    host.restart(1, {{1}, {2}, {3}}, 1);
    host.machine->submit(1, 1h, describe_in(texts));
    host.machine->poll(*host.replica, Time{});
    CHECK(texts == Texts{"no effect: not the leader, and no leader is known @0"});
}

TEST_CASE("the options may be empty braces, and an answer need not be copyable") {
    struct [[nodiscard]] Ticket {
        std::unique_ptr<int> number;
    };
    struct Counter {
        using Transition = int;
        Ticket apply_transition(int number) { return {std::make_unique<int>(number)}; }
    };
    AnsweringMachine<Counter> machine({});
    static_assert(!std::is_move_constructible_v<decltype(machine)>);
    int answered = 0;
    machine.submit(7, 1h, [&](auto outcome, const Ticket* ticket) {
        if (outcome == Outcome::answered) answered = *ticket->number;
    });
    CHECK(*machine.apply_transition(machine.get_pending_transitions().at(0)).number == 7);
    CHECK(answered == 7);
}
