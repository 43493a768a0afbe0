// Watches are tried in slices, miss no change, and end when their deadline has come.
#include "little_raft/node/engine/calls/watches.hpp"

#include "tests/node/engine/calls/queue_model.hpp"

namespace {

using namespace queue_tests;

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
        const bool rests = watches.advance(executor, applied) == never;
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

    MachineExecutor executor;
    Watches<HastyClock> watches;
    List list;
    std::map<const Expected*, Index> goals;
    Index applied = {1};
};

}  // namespace

TEST_CASE("waiting_watches_equal_a_list") { run_model<WatchModel>(); }

TEST_CASE("watches_are_tried_in_slices_and_miss_no_change") {
    MachineExecutor executor;
    Watches<VirtualClock> watches;
    std::string heard;
    char ready = 0;
    for (const char name : {'a', 'b', 'c', 'd'}) {
        Call watch = costly_read(Call::read, heard, name, name == 'c' ? VirtualClock::time : never);
        watch.condition = std::make_unique<std::function<bool()>>([&ready, name] {
            VirtualClock::time += 1ms;
            return name == ready;
        });
        watches.add(std::move(watch));
    }
    const Time began = VirtualClock::time;
    Time next = watches.advance(executor, {1});
    CHECK(VirtualClock::time == began + 2ms);
    CHECK(next == began + 10ms);
    watches.expire(VirtualClock::time, "");
    ready = 'a';  // In the middle of the pass, which has tried that watch already.
    for (int slices = 0; slices < 10 && next != never; ++slices) {
        VirtualClock::time = next;
        next = watches.advance(executor, {2});
    }
    CHECK(heard == "-a");
    CHECK(next == never);
}
