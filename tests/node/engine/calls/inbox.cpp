// The inbox hands calls to the loop unchanged and in order, and sheds those beyond its bound.
#include "little_raft/node/engine/calls/inbox.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

struct Posting {
    explicit Posting(std::size_t bytes_max) : inbox(bytes_max, [this] { ++wakes; }) {}

    Inbox::Put put(Call call) { return inbox.put(call); }
    /// The bytes of each call. Other calls than commands are in brackets.
    std::vector<std::string> take() {
        std::vector<std::string> taken;
        inbox.take_each(
            [&](const PendingCommand& command, std::string_view small) {
                CHECK((!command.own_bytes || small.empty()));
                taken.emplace_back(command.own_bytes ? *command.own_bytes : std::string(small));
                CHECK(taken.back().size() == command.size);
            },
            [&](const Call& call) {
                taken.push_back("[" + call.bytes + (call.is_shed ? "shed]" : "]"));
            });
        return taken;
    }

    int wakes = 0;
    Inbox inbox;
};

}  // namespace

TEST_CASE("inbox_keeps_the_order_and_the_bytes_of_calls") {
    Posting box(1 << 20);
    for (int round = 1; round <= 4; ++round) {
        const std::string name = std::to_string(round), large = name + std::string(5000, 'x');
        box.put({Call::backup, name});
        for (const std::string& command : {"a" + name, large, std::string()})
            box.put({Call::submit, command});
        box.put({Call::read});
        box.put({Call::submit, "b" + name});
        CHECK(box.wakes == round);
        CHECK(box.take() ==
              std::vector<std::string>{"[" + name + "]", "a" + name, large, "", "[]", "b" + name});
    }
}

TEST_CASE("inbox_sheds_a_call_with_a_callback_and_keeps_none_of_its_bytes") {
    Posting box(sizeof(Call) + 1);
    for (const char* command : {"a", "b"})
        CHECK(box.put({Call::submit, command}) == Inbox::Put::taken);
    Call refused{Call::submit, "c"};
    CHECK(box.inbox.put(refused) == Inbox::Put::full);
    CHECK(refused.bytes == "c");
    CHECK(!refused.has_ended());
    CHECK(box.put({.kind = Call::submit, .bytes = "d", .calls_back = true}) == Inbox::Put::taken);
    box.inbox.close();
    CHECK(box.take() == std::vector<std::string>{"a", "b", "[shed]"});
    CHECK(box.put({Call::submit}) == Inbox::Put::closed);
    CHECK(box.wakes == 1);
}

TEST_CASE("inbox_keeps_a_call_from_a_callback_for_the_next_turn") {
    Posting box(1 << 20);
    box.put({.kind = Call::submit, .bytes = "a", .deadline = Time(1h), .has_conditions = true});
    box.inbox.take_each(
        [&](const PendingCommand& command, std::string_view bytes) {
            box.put({Call::submit, "b"});
            CHECK(bytes == "a");
            CHECK(command.deadline == Time(1h));
            CHECK(command.has_conditions);
        },
        [](const Call&) { FAIL("there is only a command"); });
    CHECK(box.wakes == 2);
    CHECK(box.take() == std::vector<std::string>{"b"});
}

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
