// Reads are served in order and in slices, and end when their deadline has come.
#include "little_raft/node/engine/calls/read_queue.hpp"

#include "tests/node/engine/calls/queue_model.hpp"

namespace {

using namespace queue_tests;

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
        queue.serve(executor, [](Call) { FAIL("the read has no condition"); });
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

    MachineExecutor executor;
    ReadQueue<HastyClock> queue;
    List waiting, in_round, ready;
    bool has_round = false;
};

}  // namespace

TEST_CASE("waiting_reads_equal_a_list") { run_model<ReadModel>(); }

TEST_CASE("reads_are_served_in_slices_and_in_order") {
    MachineExecutor executor;
    ReadQueue<VirtualClock> reads;
    std::string heard;
    const auto no_watch = [](Call) { FAIL("it is no watch"); };
    for (const char name : {'a', 'b', 'c'}) reads.add(costly_read(Call::read, heard, name));
    REQUIRE(reads.maybe_begin_round());
    REQUIRE(reads.take_round());
    reads.add(costly_read(Call::read, heard, 'z'));
    reads.confirm_round();
    reads.add(costly_read(Call::read_local, heard, 'd', VirtualClock::time));
    reads.add(costly_read(Call::read_local, heard, 'e'));
    reads.serve(executor, no_watch);
    CHECK(heard == "ab");
    reads.expire(VirtualClock::time, "");
    reads.serve(executor, no_watch);
    CHECK(heard == "ab-ce");
    CHECK(!reads.has_ready());
    CHECK(reads.size() == 1);
}
