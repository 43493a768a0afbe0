// The queues in which calls wait, compared with plain lists on random operations. Each call keeps
// its place, and ends when its deadline has come.
#include "little_raft/node/engine/calls/inbox.hpp"
#include "little_raft/node/engine/calls/read_queue.hpp"
#include "little_raft/node/engine/calls/watches.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Each reading takes a third of a time slice.
struct HastyClock {
    static Time now() { return time += 700us; }
    static inline Time time = {};
};

struct Expected {
    Time deadline;
    std::string bytes = {};
    bool has_conditions = false;
    Ending ending = {};
};
using List = std::deque<Expected*>;

struct Model {
    explicit Model(std::uint64_t seed) : random(seed) {}

    Expected& draw_call() { return calls.emplace_back(Expected{now + 1ms * random.below(30)}); }

    /// Exactly the calls for which `should_end` holds have ended as not done.
    static void remove_ended(List& list, const std::function<bool(const Expected&)>& should_end) {
        for (const Expected* call : list)
            REQUIRE(call->ending.kind == (should_end(*call) ? "not_done" : "open"));
        std::erase_if(list, [](const Expected* call) { return !call->ending.is_open(); });
    }
    void remove_overdue(List& list) const {
        remove_ended(list, [this](const Expected& call) { return call.deadline <= now; });
    }

    Random random;
    std::deque<Expected> calls;
    Time now = {};
};

struct CommandModel : Model {
    using Model::Model;
    static constexpr std::size_t group_cost_max = 8 * sizeof(Call);

    void step() {
        const std::uint64_t choice = random.below(20);
        if (choice < 13) add();
        if (choice >= 13 && choice < 17 && !list.empty()) take(work_of(random.below(6), 100));
        if (choice == 17 || choice == 18) expire();
        if (choice == 19) refuse_conditions();
        compare();
    }

    void add() {
        Expected& call = *list.emplace_back(&draw_call());
        call.bytes = std::to_string(calls.size()) + std::string(random.index(60), '.');
        call.has_conditions = random.one_in(6);
        const bool is_small = !random.one_in(3);
        queue.add(
            {call.deadline, call.ending.of_call(), call.bytes.size(),
             is_small ? nullptr : std::make_unique<std::string>(call.bytes), call.has_conditions},
            is_small ? call.bytes : "");
    }

    void take(std::uint64_t work_max) {
        CommandGroup group = queue.take_first(work_max);
        REQUIRE((group.commands.size() == 1 ||
                 (group.work() <= work_max && group.cost <= group_cost_max)));
        const SharedBytes batch = group.take_batch();
        std::string_view rest = batch;
        std::size_t cost = 0;
        for (PendingCommand& command : group.commands) {
            const Expected& call = *list.front();
            const BatchItem item = BatchItem::take_first(rest);
            REQUIRE((item.bytes == call.bytes && item.has_conditions == call.has_conditions));
            REQUIRE((group.first_deadline <= call.deadline));
            REQUIRE((group.has_conditions || !call.has_conditions));
            succeed(command.ended, {});
            REQUIRE(call.ending.kind == "done");
            cost += sizeof(Call) + call.bytes.size();
            list.pop_front();
        }
        REQUIRE((rest.empty() && cost > 0 && group.cost == cost));
    }

    void expire() {
        queue.expire(now += 1ms * random.below(8), "");
        remove_overdue(list);
        REQUIRE(!queue.has_deadline_until(now));
    }
    void refuse_conditions() {
        queue.refuse_conditions("");
        remove_ended(list, std::mem_fn(&Expected::has_conditions));
    }

    void compare() const {
        std::size_t bytes = 0;
        for (const Expected* call : list) {
            bytes += call->bytes.size();
            REQUIRE(queue.has_deadline_until(call->deadline));
        }
        REQUIRE((queue.count() == list.size() && queue.empty() == list.empty()));
        REQUIRE(queue.work() == work_of(list.size(), bytes));
        if (!list.empty() && list.front()->has_conditions) REQUIRE(queue.first_has_conditions());
    }

    WaitingCommands queue{group_cost_max};
    List list;
};

struct ReadModel : Model {
    using Model::Model;

    void step() {
        const std::uint64_t choice = random.below(10);
        if (choice < 5) add(random.one_in(3) ? Call::read_local : Call::read);
        if (choice == 5) begin_round();
        if (choice == 6 && has_round) end_round();
        if (choice == 7 || choice == 8) serve();
        if (choice == 9) expire();
        REQUIRE(queue.size() == waiting.size() + in_round.size() + ready.size());
        REQUIRE(queue.has_ready() == !ready.empty());
    }

    void add(Call::Kind kind) {
        Expected& call = *(kind == Call::read ? waiting : ready).emplace_back(&draw_call());
        queue.add(call.ending.call(kind, call.deadline));
    }
    void begin_round() {
        const bool begins = !has_round && !(waiting.empty() && in_round.empty());
        REQUIRE(queue.maybe_begin_round() == begins);
        REQUIRE(queue.take_round() == begins);
        has_round |= begins;
        if (begins) move_all(waiting, in_round);
    }
    void end_round() {
        has_round = false;
        if (random.one_in(3)) return queue.abandon_round();
        queue.confirm_round();
        move_all(in_round, ready);
    }
    void serve() {
        queue.serve([](Call) { FAIL("the read has no condition"); });
        if (!ready.empty()) REQUIRE(ready.front()->ending.kind == "done");
        while (!ready.empty() && ready.front()->ending.kind == "done") ready.pop_front();
    }
    void expire() {
        queue.expire(now += 1ms * random.below(8), "");
        for (List* list : {&waiting, &in_round, &ready}) remove_overdue(*list);
    }
    static void move_all(List& from, List& to) {
        for (Expected* call : std::exchange(from, {})) to.push_back(call);
    }

    ReadQueue<HastyClock> queue;
    List waiting, in_round, ready;
    bool has_round = false;
};

struct WatchModel : Model {
    using Model::Model;

    void step() {
        const std::uint64_t choice = random.below(10);
        if (choice < 4) add();
        if (choice == 4) ++applied;
        if (choice > 4 && choice < 9) advance();
        if (choice == 9) expire();
        if (random.below(50) == 0) interrupt_a_long_pass();
        for (const Expected* call : list) REQUIRE((watches.first_deadline() <= call->deadline));
    }

    void add() {
        Expected& call = *list.emplace_back(&draw_call());
        const Index goal = goals[&call] = applied + 1 + random.below(3);
        Call watch = call.ending.call(Call::read, call.deadline);
        watch.condition =
            std::make_unique<std::function<bool()>>([this, goal] { return applied >= goal; });
        watches.add(std::move(watch));
    }
    void advance() {
        HastyClock::time += 1ms * random.below(10);
        const bool rests = watches.advance(applied) == never;
        for (const Expected* call : list) {
            const bool holds = applied >= goals.at(call);
            REQUIRE((call->ending.is_open() ? !(holds && rests) : holds));
        }
        std::erase_if(list, [](const Expected* call) { return call->ending.kind == "done"; });
    }
    void expire() {
        watches.expire(now += 1ms * random.below(8), "");
        remove_overdue(list);
        REQUIRE((watches.first_deadline() > now));
    }
    /// Watches expire in the middle of a pass, and the conditions of all other watches hold.
    void interrupt_a_long_pass() {
        for (int count = 0; count < 40; ++count) add();
        applied = applied + 3;
        for (int slices = 0; !list.empty(); ++slices) {
            REQUIRE(slices < 1000);
            advance();
            expire();
        }
    }

    Watches<HastyClock> watches;
    List list;
    std::map<const Expected*, Index> goals;
    Index applied = {1};
};

template <class M>
void run_model() {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        CAPTURE(seed);
        M model(seed);
        for (int step = 0; step < 400; ++step) model.step();
    }
}

}  // namespace

TEST_CASE("waiting_commands_equal_a_list") { run_model<CommandModel>(); }
TEST_CASE("waiting_reads_equal_a_list") { run_model<ReadModel>(); }
TEST_CASE("waiting_watches_equal_a_list") { run_model<WatchModel>(); }

TEST_CASE("waiting_calls_of_operators_pass_a_full_inbox") {
    int wakes = 0;
    Inbox inbox(100, [&] { ++wakes; });
    const auto is_taken = [&](Call::Kind kind) {
        Call call{kind, std::string(100, 'x')};
        return inbox.put(call) == Inbox::Put::taken;
    };
    for (int round = 1; round <= 2; ++round) {
        CHECK(is_taken(Call::submit));
        for (const auto kind : {Call::submit, Call::read, Call::read_local, Call::log_error})
            CHECK(!is_taken(kind));
        for (const auto kind : {Call::add, Call::remove, Call::transfer, Call::backup, Call::stop,
                                Call::verify, Call::release_version})
            CHECK(is_taken(kind));
        CHECK(wakes == round);
        std::string order;
        inbox.take_each([&](PendingCommand&, std::string_view) { order += 'c'; },
                        [&](Call&) { order += 'o'; });
        CHECK(order == "cooooooo");
    }
    inbox.close();
    CHECK(!is_taken(Call::stop));
}
