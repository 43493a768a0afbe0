// Which batches a session applies, and which of their answers it keeps.
#include "little_raft/node/engine/state/session_table.hpp"

#include "tests/node/fixtures/scripted_state.hpp"

namespace {

using namespace state_tests;

struct InSession : ScriptedState {
    explicit InSession(std::uint64_t cluster_version = latest_cluster_version,
                       const StateHooks& hooks = {})
        : ScriptedState({.tuning = {.kept_answer_bytes_max = 1000}, .hooks = hooks}) {
        begin_cluster(cluster_version);
    }

    /// Returns the outcome.
    std::string offer(const Proposal& entry) {
        constexpr const char* names[] = {"opened",    "closed",       "applied",       "repeated",
                                         "ask_again", "acknowledged", "too_far_ahead", "expired"};
        replies.clear();
        const bool has_called_machine = !apply(entry).empty();
        REQUIRE(replies.size() == 1);
        CHECK(replies[0].sequence == entry.sequence);
        CHECK(has_called_machine == (replies[0].outcome == SessionOutcome::applied));
        return names[static_cast<int>(replies[0].outcome)];
    }
    /// Each command of the batch has an answer of that size.
    std::string offer(std::uint64_t number, std::uint64_t first_unanswered,
                      const std::vector<std::size_t>& sizes = {1}, std::uint64_t client = 1) {
        std::vector<ScriptedCommand> commands;
        for (const std::size_t size : sizes) commands.push_back({std::string(size, 'a')});
        return offer({{client}, number, first_unanswered, OrderedBatch{scripted_batch(commands)}});
    }

    /// Such as "300 gone ".
    static std::string sizes_of(const Answers& all) {
        std::string text;
        for (const Answer& answer : all)
            text += answer.is_gone ? "gone " : fmt::format("{} ", answer.bytes.size());
        return text;
    }
    std::string kept_for(std::uint64_t number) {
        CHECK(offer(number, 1) == "repeated");
        return sizes_of(answers);
    }
};

}  // namespace

TEST_CASE("session_applies_ordered_batches_once_and_without_a_gap") {
    InSession site;
    CHECK(site.offer(2, 1) == "too_far_ahead");
    CHECK(site.offer(1, 1, {1}) == "applied");
    CHECK(site.offer(3, 1) == "too_far_ahead");
    CHECK(site.offer(2, 1, {2, 3}) == "applied");
    CHECK(site.kept_for(1) == "1 ");
    CHECK(site.kept_for(2) == "2 3 ");
    CHECK(site.offer(3, 2) == "applied");
    CHECK(site.offer(1, 1) == "acknowledged");
    CHECK(site.answers.empty());
    CHECK(site.kept_for(2) == "2 3 ");
    CHECK(site.offer(5, 5) == "applied");  // Batch 4 was given up.
    CHECK(site.offer(4, 2) == "acknowledged");
    CHECK(site.state.kept_answer_bytes() == 1);
}

TEST_CASE("session_applies_unordered_batches_only_within_its_window") {
    InSession site;
    CHECK(site.offer({{}, 77, 0, OpenSession{8, 2}}) == "opened");
    CHECK(site.replies.at(0).client.value == 2);
    const auto offer = [&](std::uint64_t sequence) {
        return site.offer({{2}, sequence, 1, Batch{scripted_batch({{"a"}})}});
    };
    CHECK(offer(3) == "too_far_ahead");
    CHECK(offer(2) == "applied");
    CHECK(offer(3) == "too_far_ahead");
    CHECK(offer(1) == "applied");
    CHECK(offer(2) == "repeated");
}

TEST_CASE("session_applies_nothing_after_its_end") {
    InSession site;
    site.offer(1, 1);
    site.offer({{}, 77, 0, OpenSession{2, 1}});
    SUBCASE("it is closed") { CHECK(site.offer({{1}, 0, 0, CloseSession{}}) == "closed"); }
    SUBCASE("it was used least recently") { site.offer({{}, 78, 0, OpenSession{2, 1}}); }
    CHECK(site.state.kept_answer_bytes() == 0);
    CHECK(site.offer(1, 1) == "expired");
    CHECK(site.offer(2, 2) == "expired");
    CHECK(site.replies.at(0).client.value == 1);
    CHECK(site.offer(1, 1, {1}, 2) == "applied");
}

TEST_CASE("session_is_not_needed_for_a_batch_of_nobody") {
    InSession site;
    site.replies.clear();
    const Proposal entry{.command = Batch{scripted_batch({{"a"}})}};
    CHECK(site.apply(entry) == "a@4000001 ");
    CHECK(site.apply(entry) == "a@5000001 ");
    CHECK(site.replies.empty());
    CHECK(site.state.kept_answer_bytes() == 0);
}

TEST_CASE("session_tells_whether_its_answers_are_worth_a_release") {
    InSession site;
    const std::size_t half = 512 - sizeof(Answer);
    site.offer(1, 1, {half});
    CHECK(site.replies.at(0).command_bytes == scripted_batch({{std::string(half, 'a')}}).size());
    site.offer(2, 1, {half});
    CHECK(!site.replies.at(0).keeps_large_answers);
    site.offer(3, 2, {half + 1});
    CHECK(site.replies.at(0).keeps_large_answers);
    site.offer(3, 2);
    CHECK(site.replies.at(0).keeps_large_answers);
    CHECK(site.offer(3, 4) == "acknowledged");
    CHECK(!site.replies.at(0).keeps_large_answers);
}

TEST_CASE("session_drops_its_oldest_large_answers_beyond_the_bound") {
    InSession site;
    site.offer(1, 1, {200, sizeof(Answer), 300});
    site.offer(2, 1, {500 - sizeof(Answer)});
    CHECK(site.state.kept_answer_bytes() == 1000);
    site.offer(3, 1, {100});
    CHECK(site.kept_for(1) == fmt::format("gone {} 300 ", sizeof(Answer)));
    site.offer(4, 1, {900});
    CHECK(site.kept_for(1) == fmt::format("gone {} gone ", sizeof(Answer)));
    CHECK(site.kept_for(2) == "gone ");
    CHECK(site.kept_for(3) == "100 ");
    CHECK(site.offer(5, 1) == "applied");
}

TEST_CASE("session_hands_over_the_answers_of_a_large_batch_before_it_drops_them") {
    std::string early;
    const auto take = [&](ClientId client, std::uint64_t sequence, const Answers& all) {
        early += fmt::format("{}.{}: {}", client.value, sequence, InSession::sizes_of(all));
    };
    InSession site(latest_cluster_version, {.on_early_answers = take});
    site.offer(2, 2, {500, 500, 100, 600, 500, 300});
    CHECK(early == "1.2: 500 500 100 1.2: gone gone gone 600 500 ");
    CHECK(InSession::sizes_of(site.answers) == "gone gone gone gone gone 300 ");
}

TEST_CASE("session_drops_no_answer_while_an_earlier_program_may_be_a_member") {
    for (const std::uint64_t version : {version_of_services - 1, version_of_services}) {
        InSession site(version);
        site.offer(1, 1, {600, 600});
        site.offer(2, 1, {600});
        site.offer(3, 1, {600});
        CHECK(site.state.kept_answer_bytes() == (version < version_of_services ? 2400 : 600));
    }
}

TEST_CASE("session_keeps_the_key_by_which_a_gone_answer_is_looked_up") {
    Answer gone{.bytes = std::string(200, 'k'), .is_gone = true};
    drop_bytes(gone);
    CHECK(gone.bytes.size() == 200);
}

TEST_CASE("session_discards_results_but_no_refusals") {
    SessionTable table;
    const Proposal batch{table.open({}), 0, 0, OrderedBatch{}};
    table.record(
        batch,
        {{"1"}, {.bytes = "no", .threw = true}, {.bytes = {}, .refusal = Answer::key_reused}});
    table.discard_answers();
    CHECK(InSession::sizes_of(*table.refuse(batch).value().answers) == "gone gone 0 ");
}

TEST_CASE("session_table_loads_only_what_it_has_saved") {
    SessionTable table;
    const ClientId client = table.open({8, 1});
    for (const std::uint64_t sequence : {1u, 2u}) {
        const Proposal batch{client, sequence, 1, OrderedBatch{}};
        REQUIRE(!table.refuse(batch));
        table.record(batch, {Answer{"answer"}});
    }
    std::string saved = "front";
    table.save(saved);
    SessionTable loaded;
    std::string_view rest = saved;
    CHECK(loaded.load(rest));
    CHECK(rest == "front");
    CHECK(loaded.answer_bytes() == 12);
    CHECK(loaded.open({8, 1}).value == 2);

    const auto loads = [](std::string_view bytes) { return SessionTable().load(bytes); };
    for (std::size_t size = 0; size < saved.size(); ++size) CHECK(!loads(saved.substr(0, size)));
    CHECK(loads(saved.substr(5)));
    CHECK(!loads(saved.substr(6)));
    const auto loads_with = [&](std::size_t place, char byte) {
        std::string changed = saved;
        changed.at(place) = byte;
        return loads(changed);
    };
    CHECK(!loads_with(saved.size() - 1, '?'));
    CHECK(!loads_with(saved.find(to_bytes(Answers{Answer{"answer"}})), '\xc1'));
    const std::size_t session_count = 5 + 8;
    CHECK(!loads_with(session_count, 0));
    CHECK(!loads_with(session_count, 2));
}
