// What a proposer makes of commands and of their answers, and how it opens and closes sessions.
#include "little_raft/node/engine/calls/proposer.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// The test takes the place of the log. Its session has the number 1.
struct Submitting {
    explicit Submitting(std::uint64_t cluster_version = latest_cluster_version) {
        proposer.set_cluster_version(cluster_version);
    }

    Ending& submit(bool has_conditions = false, std::size_t size = 1) {
        Ending& ending = endings.emplace_back();
        proposer.add({now + 1h, ending.of_call(), size, {}, has_conditions}, std::string(size, 'x'),
                     now);
        return ending;
    }
    std::optional<Proposal> next(Duration later = {}) { return proposer.next(now += later); }
    /// Precondition: a command waits.
    void open_session() {
        const Proposal opening = next().value();
        REQUIRE(opening.holds<OpenSession>());
        proposer.on_reply({{1}, opening.sequence, SessionOutcome::opened});
    }
    void answer(std::uint64_t sequence, const Answers& answers, bool are_large = false) {
        proposer.on_reply({{1}, sequence, SessionOutcome::applied, &answers, are_large});
    }

    Time now = Time(1h);
    std::deque<Ending> endings;
    std::uint64_t draws = 0;
    Proposer proposer{1 << 20, 1s, [this] { return ++draws; }};
};

Answer refusal_for(Answer::Refusal reason) { return {.bytes = "text", .refusal = reason}; }

}  // namespace

TEST_CASE("proposer_ends_each_call_with_the_kind_of_its_answer") {
    const struct {
        Answer answer;
        const char *kind, *words;
    } endings[] = {{{"text"}, "done", "text"},
                   {{.bytes = "text", .threw = true}, "threw", "text"},
                   {{.bytes = {}, .is_gone = true}, "unknown", "its answer is gone"},
                   {refusal_for(Answer::term_is_over), "refused", "term"},
                   {refusal_for(Answer::too_many_keys), "not_done", "keys"},
                   {refusal_for(Answer::version_is_too_low), "not_done", "text"}};
    for (const auto& each : endings) {
        Submitting side;
        const Ending& command = side.submit();
        side.open_session();
        side.next();
        side.answer(1, {each.answer});
        CHECK_MESSAGE(command.is(each.kind, each.words), command.text);
    }
}

TEST_CASE("proposer_refuses_only_a_command_that_is_too_large") {
    Submitting side;
    CHECK(side.submit(false, command_bytes_max + 1).kind == "refused");
    CHECK((side.proposer.is_idle() && side.proposer.refusals() == 0));
    CHECK(side.submit(false, command_bytes_max).is_open());
}

TEST_CASE("proposer_uses_only_what_the_cluster_version_allows") {
    for (std::uint64_t version = 1; version <= version_of_services; ++version) {
        Submitting side(version);
        side.submit();
        side.open_session();
        CHECK(side.next().value().get_cluster_version() == version);
        side.submit();
        CHECK(side.next().has_value() == (version >= version_of_ordered_batches));
    }
}

TEST_CASE("proposer_holds_conditions_and_time_back_until_batches_are_stamped") {
    for (const bool needs_time : {false, true})
        for (const bool version_rises : {false, true}) {
            Submitting side(version_of_ordered_batches);
            side.proposer.set_needs_time(needs_time);
            const Ending &before = side.submit(), &conditional = side.submit(true),
                         &behind = side.submit();
            side.open_session();
            CHECK(side.next().has_value() == !needs_time);
            CHECK(!side.next());
            if (version_rises) side.proposer.set_cluster_version(version_of_services);
            side.proposer.refuse_gated("gated");
            CHECK(conditional.is("not_done", "gated") == !version_rises);
            const bool all_end = needs_time && !version_rises;
            CHECK((before.is_open() == !all_end && behind.is_open() == !all_end));
            CHECK(side.next().has_value() == !all_end);
        }
}

TEST_CASE("proposer_closes_the_session_of_an_earlier_process_first") {
    Submitting side;
    side.proposer.close_first({7});
    side.proposer.on_reply({{8}, 0, SessionOutcome::closed});
    const Proposal closing = side.next().value();
    CHECK((closing.holds<CloseSession>() && closing.client == ClientId{7} && !side.next(999ms)));
    side.submit();
    CHECK(side.next(1ms).value().holds<CloseSession>());
    side.proposer.on_reply({{7}, 0, SessionOutcome::closed});
    CHECK(!side.proposer.is_own({}));
    side.open_session();
    CHECK((side.proposer.is_own(side.next().value()) && !side.proposer.is_own({{2}})));
    side.answer(1, {{"small"}});
    CHECK(side.proposer.session_to_close() == ClientId{});
    CHECK(!side.next(1h));
}

TEST_CASE("proposer_releases_large_answers_unless_a_command_does") {
    Submitting side;
    side.submit();
    side.open_session();
    side.next();
    side.answer(1, {{"large"}}, /*are_large=*/true);
    CHECK((side.proposer.session_to_close() == ClientId{1} && !side.next(99ms)));
    const Proposal release = side.next(1ms).value();
    CHECK((release.client == ClientId{1} && release.sequence == 1));
    CHECK((release.first_unanswered == 2 && release.commands().empty() && !side.next()));
    SUBCASE("a command follows") {
        side.next(1s);
        side.submit();
        CHECK(side.next().value().first_unanswered == 2);
        CHECK(side.next(1s));  // The back-off of the release does not count for the batch.
    }
    SUBCASE("the session expires") {
        side.proposer.on_reply({{1}, 1, SessionOutcome::expired});
        CHECK((side.proposer.session_to_close() == ClientId{} && !side.next(1h)));
    }
}

TEST_CASE("proposer_takes_only_the_answers_of_its_first_batch") {
    Submitting side;
    const Ending &first = side.submit(), &second = side.submit();
    side.open_session();
    side.next();
    const Ending& third = side.submit();
    side.next();
    const Answers wrong{{"wrong"}, {"wrong"}};
    side.proposer.on_reply({{2}, 1, SessionOutcome::applied, &wrong});
    side.proposer.on_early_answers({2}, 1, wrong);
    side.proposer.on_early_answers({1}, 2, wrong);
    for (const std::uint64_t sequence : {0u, 1u, 2u, 3u}) side.answer(sequence, {{"wrong"}});
    CHECK((first.is_open() && third.is_open()));
    side.proposer.on_early_answers({1}, 1, {{"early"}});
    CHECK((first.is("done", "early") && second.is_open()));
    side.answer(1, {{.bytes = {}, .is_gone = true}, {"late"}});
    side.answer(1, wrong);
    CHECK((second.is("done", "late") && third.is_open()));
}

TEST_CASE("proposer_repeats_no_batch_for_a_probe_that_was_sent_before_it") {
    Submitting side;
    side.submit();
    side.open_session();
    side.next();
    side.submit();
    side.next();
    CHECK(side.next(1s).value().commands().empty());
    side.answer(1, {{}});
    bool is_repeated = false;
    SUBCASE("the probe has overtaken the second batch") { is_repeated = true; }
    SUBCASE("a third batch has followed the probe") {
        side.answer(2, {{}});
        side.submit();
        CHECK(side.next());
    }
    SUBCASE("the second batch was sent anew") {
        side.proposer.propose_at_once();
        CHECK(side.next());
    }
    side.proposer.on_reply({{1}, 0, SessionOutcome::acknowledged});
    CHECK(side.next().has_value() == is_repeated);
}
