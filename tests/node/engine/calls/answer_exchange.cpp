// Whom a replica asks for the answers that it lacks, how long it waits, and when it asks again.
#include "little_raft/node/engine/calls/answer_exchange.hpp"

#include "tests/node/fixtures/keys.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

KeptAnswer answer_for(const std::string& key, std::size_t size = 1) {
    return {{{}, key}, {std::string(size, 'a')}};
}

/// Replica 1 of three. The others have a second to reply.
struct Exchanging {
    Exchanging() { view.establish({three_voters}); }

    /// Returns the answer that a retry would get.
    Answer lose(const std::string& key) {
        add_key(keys, key, {.bytes = {}, .is_gone = true});
        return retry_key(keys, key);
    }
    bool advance(Duration later = {}) { return exchange.advance(now += later, view, connects); }
    void sleep() { advance(exchange.next_deadline() - now); }
    /// To the last request.
    void reply(std::uint64_t from, std::vector<KeptAnswer> answers = {}, bool has_more = false) {
        exchange.on({from}, {last.number, std::move(answers), has_more});
    }
    /// Such as "2:ab 3:ab ", since the last call.
    std::string asked() { return std::exchange(sent, {}); }
    void note_sent(ReplicaId to, const AnswerRequest& request) {
        last = request;
        sent += std::to_string(to.value) + ":";
        for (const KeyUse& use : request.uses) sent += use.key;
        sent += " ";
    }

    /// Sleeps until each deadline, and lets all reply in vain. Returns the pauses.
    std::vector<Duration> pauses(int count_max) {
        std::vector<Duration> all;
        for (advance(); count_max > 0 && exchange.next_deadline() != never; --count_max) {
            const Duration pause = exchange.next_deadline() - now;
            all.push_back(pause);
            asked();
            CHECK(!advance(pause - 1ms));
            CHECK(asked().empty());
            CHECK(!advance(1ms));
            for (const std::uint64_t id : {2u, 3u}) reply(id);
            CHECK(!advance());
        }
        return all;
    }

    RetryTables tables{Tuning{}};
    KeyTable &keys = tables.keys, &clients = tables.clients;
    ScriptedView view;
    Time now = Time(1h);
    std::uint64_t connects = 0;
    std::string sent;
    AnswerRequest last;
    AnswerExchange exchange{tables, {1}, 1s, std::bind_front(&Exchanging::note_sent, this)};
};

}  // namespace

TEST_CASE("exchange_asks_only_for_answers_that_are_missing") {
    Exchanging site;
    const Answer gone = site.lose("a"), without_key{.bytes = {}, .is_gone = true};
    CHECK(!site.exchange.ask_for(without_key));
    CHECK(!site.exchange.find(without_key));
    site.reply(2, {answer_for("a")});
    CHECK(!site.exchange.ask_for(gone));
    CHECK(site.exchange.find(gone)->bytes == "a");
    CHECK(site.pauses(10).size() == 1);
    CHECK(site.last.uses.empty());
}

TEST_CASE("exchange_waits_for_each_connected_member") {
    Exchanging site;
    CHECK(site.exchange.ask_for(site.lose("a")));
    SUBCASE("both") {
        CHECK(!site.advance());
        CHECK(site.asked() == "2:a 3:a ");
        CHECK((site.exchange.next_deadline() == site.now + 1s));
        site.reply(2);
        site.exchange.on({3}, {site.last.number - 1});  // To an earlier request.
        CHECK(!site.advance());
    }
    SUBCASE("one") {
        site.view.disconnected = {2};
        CHECK(!site.advance());
        CHECK(site.asked() == "3:a ");
    }
    site.reply(3);
    CHECK(site.advance());
    CHECK(!site.advance());
    CHECK(site.asked() == "");
}

TEST_CASE("exchange_waits_again_for_a_silent_member_that_has_replied") {
    Exchanging site;
    const Answer gone = site.lose("a");
    const auto waits_for_third = [&] {
        site.exchange.ask_for(gone);
        site.advance();
        site.reply(2);
        return !site.advance();
    };
    CHECK(waits_for_third());
    CHECK(site.advance(1s));
    site.reply(2);
    CHECK(!waits_for_third());
    site.reply(3);
    CHECK(waits_for_third());
}

TEST_CASE("exchange_ends_a_look_up_only_when_all_was_asked_for") {
    Exchanging site;
    site.view.disconnected = {3};
    const Answer first = site.lose("a"), second = site.lose("b");
    SUBCASE("a retry comes during a pass") {
        site.advance();
        site.sleep();
        CHECK(site.asked() == "2:ab ");
        site.exchange.ask_for(second);
        CHECK(!site.advance());
        CHECK(site.asked() == "");
        site.reply(2);
    }
    SUBCASE("a retry comes during the look-up for another") {
        site.exchange.ask_for(first);
        site.advance();
        site.exchange.ask_for(second);
        CHECK(!site.advance());
        CHECK(site.asked() == "2:a ");
        site.reply(2);
    }
    SUBCASE("a reply was full") {
        for (const Answer& gone : {first, second}) site.exchange.ask_for(gone);
        CHECK(!site.advance());
        CHECK(site.asked() == "2:ab ");
        site.reply(2, {answer_for("a")}, /*has_more=*/true);
    }
    CHECK(!site.advance());
    CHECK(site.asked() == "2:b ");
    site.reply(2);
    CHECK(site.advance());
}

TEST_CASE("exchange_repeats_a_request_only_if_more_can_come") {
    const std::pair<std::string, bool> replies[] = {{"a", false}, {"", true}, {"ab", true}};
    for (const auto& each : replies) {
        Exchanging site;
        for (const char* key : {"a", "b"}) site.exchange.ask_for(site.lose(key));
        site.advance();
        site.asked();
        std::vector<KeptAnswer> answers;
        for (const char key : each.first) answers.push_back(answer_for({key}));
        site.reply(2, answers, each.second);
        site.reply(3);
        CHECK(site.advance());
        CHECK(site.asked() == "");
    }
}

TEST_CASE("exchange_passes_over_its_gaps_less_and_less_often") {
    Exchanging site;
    CHECK(site.pauses(100).empty());
    site.lose("a");
    const std::vector<Duration> pauses = site.pauses(100);
    REQUIRE(pauses.size() > 4);
    CHECK(pauses.size() < 100);
    CHECK(std::is_sorted(pauses.begin(), pauses.end()));
    CHECK(pauses.back() > pauses.front());
    ++site.connects;
    CHECK(site.pauses(4) == std::vector(pauses.begin(), pauses.begin() + 4));
    site.lose("b");
    CHECK(site.pauses(3) == std::vector(pauses.begin(), pauses.begin() + 3));

    // Further news does not postpone a pass.
    site.lose("c");
    site.advance();
    const Time due = site.exchange.next_deadline();
    site.lose("d");
    site.advance(pauses.front() / 2);
    CHECK((site.exchange.next_deadline() == due));
}

TEST_CASE("exchange_asks_for_many_gaps_in_several_requests") {
    const auto size_of_first_request = [](Exchanging& asking, std::size_t gaps) {
        asking.view.disconnected = {3};
        for (std::size_t key = 0; key < gaps; ++key) asking.lose(std::to_string(key));
        asking.advance();
        asking.sleep();
        return asking.last.uses.size();
    };
    Exchanging crowded, site;
    const std::size_t full = size_of_first_request(crowded, 10'000);
    CHECK(size_of_first_request(site, full + 1) == full);
    const std::string rest = std::to_string(full);
    SUBCASE("the rest follows at once") {
        site.reply(2);
        site.advance();
        CHECK(site.last.uses == std::vector{KeyUse{{}, rest}});
        site.reply(2);
    }
    SUBCASE("the rest has come meanwhile") { site.reply(2, {answer_for(rest)}); }
    site.advance();
    site.asked();
    site.sleep();
    CHECK(site.asked().starts_with("2:012"));
}

TEST_CASE("exchange_replies_with_what_it_has_up_to_a_bound") {
    Exchanging site;
    site.lose("gone");
    for (const char* key : {"a", "b"}) add_key(site.keys, key, answer_for(key).answer);
    for (const char* key : {"x", "y", "z"})
        add_key(site.keys, key, answer_for(key, 1 << 20).answer);
    const auto reply_to = [&](std::initializer_list<const char*> keys) {
        AnswerRequest request{7};
        for (const char* key : keys) request.uses.push_back({{}, key});
        const AnswerReply reply = site.exchange.reply_to(request);
        std::string text = std::to_string(reply.number);
        for (const KeptAnswer& kept : reply.answers) text += kept.use.key;
        return text + (reply.has_more ? "..." : "");
    };
    CHECK(reply_to({"gone", "a", "unknown", "b", "gone"}) == "7ab");
    const std::string cut = reply_to({"x", "y", "z"});
    CHECK(cut.starts_with("7x"));
    CHECK(cut.ends_with("..."));
}

TEST_CASE("answer_exchange_fills_the_gaps_of_keys_and_clients") {
    Exchanging site;
    site.lose("a");
    add_key(site.clients, "a", {.bytes = {}, .is_gone = true}, {}, 7);
    site.advance();
    site.sleep();
    CHECK(site.asked() == "2:aa 3:aa ");
    site.reply(2, {{{{}, "a", 6}, {"earlier"}}, {{{}, "a", 7}, {"client"}}, {{{}, "a"}, {"key"}}});
    CHECK(retry_key(site.clients, "a").bytes == "client");
    CHECK(retry_key(site.keys, "a").bytes == "key");
}
