// Each waiting command keeps its place and its bytes, and ends when its deadline has come.
#include "little_raft/node/engine/calls/waiting_commands.hpp"

#include "tests/node/engine/calls/queue_model.hpp"

namespace {

using namespace queue_tests;

struct CommandModel : Model {
    using Model::Model;
    static constexpr std::size_t group_cost_max = 8 * sizeof(Call);

    void step() {
        const std::uint64_t choice = random.below(20);
        if (choice < 13) add();
        if (choice >= 13 && choice < 17 && !list.empty()) take(random.below(6), random.below(200));
        if (choice == 17 || choice == 18) expire();
        if (choice == 19) refuse_large();
        compare();
    }

    void add() {
        Expected& call = *list.emplace_back(&draw_call());
        call.bytes = std::to_string(calls.size()) + std::string(random.index(60), '.');
        call.has_conditions = random.one_in(6);
        const bool is_small = !random.one_in(3);
        queue.add({call.deadline, call.ending.of_call(), call.bytes.size(),
                   is_small ? nullptr : std::make_unique<std::string>(call.bytes),
                   call.has_conditions, /*frees=*/false, /*sequence=*/call.has_conditions},
                  is_small ? call.bytes : "");
    }

    void take(std::uint64_t commands_max, std::uint64_t bytes_max) {
        CommandGroup group = queue.take_first(commands_max, bytes_max);
        REQUIRE((group.commands.size() == 1 ||
                 (group.commands.size() <= commands_max && group.bytes() <= bytes_max &&
                  group.cost <= group_cost_max)));
        const SharedBytes batch = group.take_batch();
        std::string_view rest = batch;
        std::size_t cost = 0;
        for (PendingCommand& command : group.commands) {
            const Expected& call = *list.front();
            const BatchItem item = BatchItem::take_first(rest);
            REQUIRE(item.bytes == call.bytes);
            REQUIRE(item.has_conditions == call.has_conditions);
            REQUIRE((group.first_deadline <= call.deadline));
            REQUIRE((group.has_sequences || !call.has_conditions));
            succeed(command.ended, {});
            REQUIRE(call.ending.kind == "done");
            cost += sizeof(Call) + call.bytes.size();
            list.pop_front();
        }
        REQUIRE(rest.empty());
        REQUIRE(cost > 0);
        REQUIRE(group.cost == cost);
    }

    void expire() {
        queue.expire(now += 1ms * random.below(8), "");
        remove_overdue(list);
        REQUIRE(!queue.has_deadline_until(now));
    }
    void refuse_large() {
        queue.refuse_beyond({.usual = 40, .freeing = 40}, "");
        remove_ended(list, [](const Expected& call) { return call.bytes.size() >= 40; });
    }

    void compare() const {
        std::size_t bytes = 0;
        for (const Expected* call : list) {
            bytes += call->bytes.size();
            REQUIRE(queue.has_deadline_until(call->deadline));
        }
        REQUIRE(queue.count() == list.size());
        REQUIRE(queue.empty() == list.empty());
        REQUIRE(queue.bytes() == list.size() + bytes);
    }

    WaitingCommands queue{group_cost_max};
    List list;
};

}  // namespace

TEST_CASE("waiting_commands_equal_a_list") { run_model<CommandModel>(); }
