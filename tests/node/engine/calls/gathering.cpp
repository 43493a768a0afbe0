// When the loop takes the commands of other threads.
#include "little_raft/node/engine/calls/gathering.hpp"

#include "tests/node/fixtures/parts.hpp"

using namespace part_tests;

TEST_CASE("commands_that_follow_answers_wait_briefly_for_each_other") {
    int wakes = 0;
    Inbox inbox(SIZE_MAX, [&] { ++wakes; });
    const auto put = [&](Call call) { inbox.put(call); };
    Gathering gathering;
    const Time now(1h);
    CHECK(gathering.after_poll(3, 0, now) == never);
    put({Call::submit});
    REQUIRE(gathering.waits(inbox, now));
    const Time due = gathering.after_poll(0, 0, now);
    CHECK(due < now + 1ms);
    put({Call::submit});
    CHECK(wakes == 1);

    SUBCASE("all callers are back") { put({Call::submit}); }
    SUBCASE("another kind of call comes") { put({Call::read}); }
    SUBCASE("a command is large") {
        gathering.after_poll(9, 0, now);
        REQUIRE(gathering.waits(inbox, now));
        put({Call::submit, std::string(1 << 20, 'x')});
    }
    SUBCASE("the time is over, although further answers have come") {
        CHECK(gathering.after_poll(9, 0, due - 1us) == due);
        CHECK(!gathering.waits(inbox, due));
        return;
    }
    CHECK(wakes == 2);
    CHECK(!gathering.waits(inbox, now));
}
