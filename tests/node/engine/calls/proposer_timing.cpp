// When a proposer repeats its proposals, and what it does when its session has expired.
#include "little_raft/node/engine/calls/proposer.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Session 1 is open, and a batch with the command of `first` is in flight. The timeout is 1 s.
struct Proposing {
    Proposing() {
        proposer.set_cluster_version(latest_cluster_version);
        proposer.add(first.call(Call::submit, now + 1h));
        nonce = proposer.next(now).value().sequence;
        proposer.on_reply({{1}, nonce, SessionOutcome::opened});
        REQUIRE(proposer.next(now));
    }

    /// The seconds before each of the next proposals.
    std::string pauses(int count) {
        std::string text;
        for (; count > 0; --count) {
            int seconds = 0;
            for (; seconds < 20 && !proposer.next(now); now += 1s) ++seconds;
            text += std::to_string(seconds);
        }
        return text;
    }

    Time now = Time(1h);
    Ending first, second;
    std::uint64_t draws = 0, nonce = 0;
    Proposer proposer{1 << 20, 1s, [this] { return ++draws; }};
};

}  // namespace

TEST_CASE("proposer_backs_off_until_something_changes") {
    Proposing side;
    CHECK(side.pauses(5) == "12488");
    SUBCASE("a new leader") { side.proposer.propose_at_once(); }
    SUBCASE("a snapshot") { side.proposer.on_snapshot(); }
    SUBCASE("an expired session") { side.proposer.on_reply({{1}, 1, SessionOutcome::expired}); }
    SUBCASE("an answer") {
        const Answers answers{Answer{"answer"}};
        side.proposer.on_reply({{1}, 1, SessionOutcome::applied, &answers});
        side.proposer.add(side.second.call(Call::submit, side.now + 1h));
    }
    CHECK(side.pauses(3) == "012");
}

TEST_CASE("proposer_takes_no_late_copy_of_its_expired_session") {
    Proposing side;
    side.proposer.on_reply({{1}, 1, SessionOutcome::expired});
    side.proposer.on_reply({{2}, side.nonce, SessionOutcome::opened});
    CHECK(side.proposer.next(side.now).value().holds<OpenSession>());
}

TEST_CASE("proposer_repeats_no_batch_in_a_new_session_that_was_applied_in_part") {
    Proposing side;
    side.proposer.on_early_answers({1}, 1, {});
    side.proposer.on_reply({{1}, 1, SessionOutcome::expired});
    CHECK(side.first.kind == "unknown");
}
