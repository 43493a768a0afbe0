// The parts that decide who leads and who is a member, each by itself and at its exact limits.
#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "../support/support.hpp"

namespace {

using namespace support;
namespace parts = lr::detail;
namespace constants = lr::detail::constants;
using Ids = std::vector<std::uint64_t>;

const lr::Time now = lr::Time{} + 1h;

/// Replica 1 leads so many voters in term 2.
lr::Status leader_of(std::uint64_t voters) {
    lr::Status status;
    status.id = {1};
    status.role = lr::Role::leader;
    status.term = {2};
    for (std::uint64_t id = 1; id <= voters; ++id)
        status.progress.push_back({.id = {id}, .votes = true});
    return status;
}

// ----- Elections and health ----------------------------------------------------------------------

TEST_CASE("ElectionTimer: both bounds of the range are drawn, and nothing beyond them") {
    parts::ElectionTimer timer{{lr::Duration(10), lr::Duration(12)}};
    std::set<lr::Duration::rep> drawn;
    for (int i = 0; i < 100; ++i) {
        timer.draw();
        drawn.insert(timer.timeout.count());
    }
    CHECK((drawn == std::set<lr::Duration::rep>{10, 11, 12}));
}

TEST_CASE("ElectionTimer: a candidate allows for its own sync, and once for a vote that was late") {
    parts::ElectionTimer timer{{100ms, 200ms}, 0, 100ms};
    for (int lost = 0; lost < 5; ++lost) timer.on_election_lost();
    timer.on_late_vote(constants::late_vote_timeouts_max * 200ms);
    lr::Status status = leader_of(5);
    status.role = lr::Role::candidate;
    status.progress[0].responded = status.progress[1].responded = now;

    timer.restart(now, lr::Role::candidate);
    timer.add_sync_time(30ms);
    CHECK((timer.deadline == now + 430ms));
    CHECK(timer.awaits_slow_voter(status, timer.deadline + 3199ms));
    CHECK(!timer.awaits_slow_voter(status, timer.deadline + 3200ms));
    SUBCASE("a majority has responded") { status.progress[4].responded = now; }
    SUBCASE("the next election") { timer.add_sync_time(30ms); }
    CHECK(!timer.awaits_slow_voter(status, timer.deadline));

    timer.restart(now, lr::Role::pre_candidate);
    CHECK((timer.deadline == now + 100ms));
}

/// A leader of three that appends an entry in each second, and checks its disk then.
struct Watching {
    /// Returns the second in which the disk first counts as hung, or 0. Follower 2 syncs all that
    /// there is each `follower` seconds. Follower 3 is dead.
    int run(int seconds, int follower, bool own_disk_works) {
        for (const int end = second + seconds; second < end;) {
            ++second;
            if (second % follower == 0) status.progress[1].match_index = status.last_log_index;
            if (own_disk_works) synced = status.last_log_index;
            ++status.last_log_index;
            if (watch.check_hangs(status, synced, now + second * 1s, timeout)) return second;
        }
        return 0;
    }

    lr::Status status = leader_of(3);
    parts::DiskWatch watch{.round_began = now};
    lr::Duration timeout = 1s;
    Index synced;
    int second = 0;
};

TEST_CASE("DiskWatch: a disk hangs when it has lagged for two rounds of the quickest follower") {
    struct Row {
        int follower;
        lr::Duration timeout;
        int hangs_at;
    };
    // The follower is first ahead in its first sync after second 30.
    for (const Row& row : {Row{1, 1s, 33}, Row{5, 1s, 45}, Row{1, 3s, 37}}) {
        Watching watching;
        watching.timeout = row.timeout;
        CHECK(watching.run(30, row.follower, true) == 0);
        CHECK(watching.run(99, row.follower, false) == row.hangs_at);
    }
}

TEST_CASE("DiskWatch: a lag that has ended does not count towards the next one") {
    Watching watching;
    for (int stall = 0; stall < 10; ++stall) {
        CHECK(watching.run(1, 1, true) == 0);
        CHECK(watching.run(2, 1, false) == 0);
    }
    CHECK(watching.run(1, 1, false) == 31);
}

TEST_CASE("DiskWatch: a slow round before the lag counts, until a later one has held a sync") {
    for (const bool follower_syncs_more : {false, true}) {
        lr::Status status = leader_of(3);
        parts::DiskWatch watch{.round_began = now};
        const auto hangs_at = [&](int second, std::uint64_t follower, std::uint64_t own) {
            status.progress[2].match_index = status.last_log_index = {follower};
            return watch.check_hangs(status, {own}, now + second * 1s, 1s);
        };
        CHECK(!hangs_at(1, 5, 5));
        status.last_log_index = {6};
        CHECK(!watch.check_hangs(status, {5}, now + 11s, 1s));  // A round of ten seconds.
        status.progress[2].match_index = {6};
        CHECK(!watch.check_hangs(status, {5}, now + 12s, 1s));
        int second = 13;
        while (second < 99 && !hangs_at(second, follower_syncs_more ? 7 : 6, 5)) ++second;
        CHECK(second == (follower_syncs_more ? 14 : 32));
    }
}

TEST_CASE("DiskWatch: a leader can be replaced only if each half has a majority without it") {
    lr::Status status = leader_of(3);
    CHECK(parts::DiskWatch::can_be_replaced(status));
    status.progress[0].votes_outgoing = status.progress[1].votes_outgoing = true;
    CHECK(!parts::DiskWatch::can_be_replaced(status));
    status.progress[2].votes_outgoing = true;
    CHECK(parts::DiskWatch::can_be_replaced(status));
}

TEST_CASE("Health: what a disk lacked in an earlier term does not count in the next") {
    parts::Health health;
    lr::Status status = leader_of(3);
    status.progress[1].match_index = status.last_log_index = {10};
    for (const lr::Time elected : {now, now + 1h}) {
        health.on_elected(elected);
        CHECK(!health.check_steps_down(status, {9}, elected + 1s, 1s));
        CHECK(!health.check_steps_down(status, {9}, elected + 2s, 1s));
        CHECK(health.check_campaigns(false));
    }
    CHECK(health.check_steps_down(status, {9}, now + 1h + 3s, 1s));
    health.on_leader_heard();
    CHECK(!health.check_campaigns(false));
}

TEST_CASE("Health: only stalls in a row count, and the offers go round and round") {
    parts::Health health;
    const lr::Status status = leader_of(3);
    for (const bool stalls : {true, true, false, true, true, false}) {
        CHECK(!health.check_hands_over(status, true, stalls, status.term));
        CHECK(health.machine_stalls() == stalls);
    }
    Ids offers;
    for (int timeout = 0; timeout < 15; ++timeout)
        if (const auto* peer = health.check_hands_over(status, true, true, status.term))
            offers.push_back(peer->id.value);
    CHECK((offers == Ids{2, 3, 1, 2, 3}));
}

// ----- Leases and transfers ----------------------------------------------------------------------

TEST_CASE("Lease: a leader has led until a majority heard it, or until this poll within a lease") {
    parts::Log<Entry> log;
    log.append({{1}, Command{}});
    log.append({{2}, Command{}});
    lr::Status status = leader_of(3);
    parts::Lease lease;
    const auto led_until = [&](lr::Duration at) {
        return lease.led_until(status, log, now + at, now + at - 1ms, 400ms);
    };
    status.commit_index = {2};
    status.progress[0].last_contact = now + 1s;
    CHECK((led_until(0ms) == lr::Time{}));
    status.progress[2].last_contact = now;
    CHECK((led_until(0ms) == now));
    CHECK((led_until(399ms) == now + 398ms));
    CHECK((led_until(400ms) == now));
    // The largest lead of any stamp shortens it, not that of the latest.
    lease.on_send(now + 100ms, now);
    lease.on_send(now + 200ms, now + 200ms);
    CHECK((led_until(299ms) == now + 298ms));
    CHECK((led_until(300ms) == now));
    CHECK(!lease.covers(now, now + 100ms, 100ms));
    status.commit_index = {1};
    CHECK((led_until(0ms) == lr::Time{}));
}

TEST_CASE("Transfer: a pause ends after three silent heartbeats, and the next one counts anew") {
    parts::Transfer transfer{.to = {2}, .from = {10}};
    lr::Progress successor{.id = {2}, .match_index = {10}, .responded = now};
    CHECK(!transfer.update_pause(successor, now, 10ms));
    CHECK(!transfer.update_pause(successor, now + 30ms, 10ms));
    CHECK(transfer.pauses);
    CHECK(transfer.update_pause(successor, now + 31ms, 10ms));
    CHECK(!transfer.update_pause(successor, now + 32ms, 10ms));
    CHECK(!transfer.pauses);
    successor.responded = now + 500ms;
    CHECK(!transfer.update_pause(successor, now + 500ms, 10ms));
    transfer.on_timeout_now(now + 520ms);
    CHECK((transfer.campaigns_by == now + 560ms));
}

// ----- Members -----------------------------------------------------------------------------------

lr::Membership of(const Ids& voters, const Ids& learners = {}) {
    lr::Membership membership;
    for (const std::uint64_t id : voters) membership.members.push_back({{id}});
    for (const std::uint64_t id : learners) membership.members.push_back({{id}, "", true});
    return membership;
}

/// Replica 1 leads 2 and 3, which have the first entry and have just responded.
struct Led {
    Led() {
        append(of({1, 2, 3}));
        for (lr::Progress& peer : status.progress) {
            peer.match_index = {1};
            peer.responded = now;
        }
    }
    void append(lr::Membership membership) {
        log.append({{2}, std::move(membership)});
        members.adopt(log, status);
    }
    lr::Progress* find(std::uint64_t id) { return parts::find_peer(status.progress, {id}); }

    lr::Status status = leader_of(1);
    parts::Log<lr::Entry<Command, lr::Membership>> log;
    parts::Members<lr::Membership> members;
};

TEST_CASE("Members: a removed replica is forgotten once it has heard that its removal is applied") {
    for (const bool has_entry : {false, true})
        for (const bool is_applied : {false, true})
            for (const bool heard_since : {false, true}) {
                Led led;
                led.append(of({1, 2}));
                REQUIRE(led.members.apply(led.log[{is_applied ? 2U : 1U}], now));
                led.status.last_applied = {is_applied ? 2U : 1U};
                led.status.commit_index = {2};
                for (lr::Progress& peer : led.status.progress) {
                    peer.match_index = {has_entry ? 2U : 1U};
                    peer.last_contact = heard_since ? now + 1ms : now;
                }
                led.members.forget_removed(led.status, now + 1ms, 1s);
                CHECK(!led.find(3) == (has_entry && is_applied && heard_since));
                CHECK(led.find(2));
            }
}

TEST_CASE("Members: a removed replica is forgotten after a long silence, and a member never") {
    Led led;
    led.append(of({1}, {2}));
    const lr::Time limit = now + constants::forget_removed_after_timeouts * 1s;
    led.members.forget_removed(led.status, limit, 1s);
    CHECK(led.status.progress.size() == 3);
    led.members.forget_removed(led.status, limit + 1ms, 1s);
    CHECK((led.find(1) && led.find(2) && !led.find(3)));
}

TEST_CASE("Members: a removed replica keeps the entry that removed it, and returns as a new one") {
    Led led;
    led.append({of({1, 2}).members, of({1, 2, 3}).members});
    CHECK((led.find(3)->member && !led.find(3)->votes && led.find(3)->votes_outgoing));
    led.append(of({1, 2}));
    led.append(of({1}, {2}));
    CHECK((!led.find(3)->member && !led.find(3)->votes_outgoing));
    CHECK(led.find(3)->internal.removed_by == Index{3});
    CHECK(led.find(3)->match_index == Index{1});
    led.append(of({1, 2, 3}));
    CHECK((led.find(2)->votes && led.find(2)->match_index == Index{1}));
    CHECK((led.find(3)->votes && led.find(3)->member && led.find(3)->match_index == Index{}));
    CHECK((led.find(3)->next_index == Index{6} && led.find(3)->responded == lr::Time{}));
}

TEST_CASE("Members: a removed replica's response counts only in the present term") {
    Led led;
    led.append(of({1}, {2}));
    const auto counts = [&](std::uint64_t from, std::uint64_t term) {
        const lr::MessageOf<Machine, lr::Membership> message{
            {from}, {1}, {term}, lr::AppendEntriesResponse{}};
        return led.members.counts_as_response(message, led.status);
    };
    CHECK((counts(2, 2) && counts(2, 3) && counts(3, 2)));
    CHECK((!counts(3, 3) && !counts(4, 2)));
}

TEST_CASE("Members: a replica may lead until the first entry that takes its vote is committed") {
    Led led;
    led.append({of({2, 3}).members, of({1, 2, 3}).members});
    CHECK(led.members.may_lead({2}, {}));
    led.append(of({2, 3}, {1}));
    led.append(of({2}, {1}));
    CHECK(led.members.may_lead({2}, {}));
    CHECK(!led.members.may_lead({3}, {}));
    CHECK(led.members.may_lead({3}, {4}));
    CHECK(!led.members.may_lead({4}, {4}));
    led.append(of({1, 2}));
    CHECK(led.members.may_lead({5}, {}));
    led.append(of({2}));
    CHECK(led.members.may_lead({5}, {}));
    CHECK(!led.members.may_lead({6}, {}));
}

// ----- Changes -----------------------------------------------------------------------------------

using Change = parts::Change<lr::Membership>;

TEST_CASE("Change: it needs more than half of the new voters, with the log and a recent response") {
    lr::Status status = leader_of(6);
    status.commit_index = {100};
    for (const std::size_t slot : {0U, 1U, 4U, 5U}) {  // Of these, only 1 and 2 are new voters.
        status.progress[slot].match_index = {100};
        status.progress[slot].responded = now;
    }
    Change change = Change::begin(of({1, 2, 3, 4}, {5}), {100}, now);
    const auto is_ready_with = [&](std::uint64_t match, lr::Duration silence) {
        status.progress[2].match_index = {match};
        status.progress[2].responded = now - silence;
        return change.check_ready(status, now, 50ms, 1s);
    };
    CHECK(is_ready_with(100, 150ms));
    CHECK(!is_ready_with(100, 151ms));
    CHECK(!is_ready_with(99, 0ms));
}

TEST_CASE("Change: it stalls unless a voter that is not ready responds with its least lag yet") {
    Change change = Change::begin(of({1, 2}), {100}, now);
    lr::Status status = leader_of(2);
    const auto check_at = [&](lr::Duration at, std::uint64_t lag, bool responds = true) {
        status.commit_index = status.commit_index + 100;
        status.progress[0].match_index = status.commit_index;
        status.progress[0].responded = now + at;
        status.progress[1].match_index = status.commit_index - lag;
        if (responds) status.progress[1].responded = now + at;
        change.maybe_begin_round(status.commit_index, now + at, 1s);
        REQUIRE(!change.check_ready(status, now + at, 50ms, 1s));
    };
    CHECK(!change.has_stalled(now + 8s, 1s));
    check_at(1s, 50);
    check_at(2s, 40);
    check_at(3s, 60);
    check_at(4s, 40);
    check_at(5s, 30, false);
    CHECK(!change.has_stalled(now + 10s, 1s));
    CHECK(change.has_stalled(now + 10s + 1ms, 1s));
    check_at(6s, 39);
    CHECK(!change.has_stalled(now + 14s, 1s));
}

TEST_CASE("Change: a snapshot that begins anew is progress only beyond what had arrived of it") {
    Change::Voter voter{{2}};
    lr::Progress peer{.id = {2}, .next_index = {50}, .state = lr::Progress::snapshot};
    const auto counts = [&](lr::Duration at, std::uint64_t offset) {
        peer.offset = offset;
        return Change::gets_snapshot(voter, peer, now + at, 1s);
    };
    CHECK(counts(0s, 10));
    CHECK(counts(10s, 100));
    CHECK(counts(20s, 0));
    CHECK(counts(70s, 100));
    CHECK(!counts(70s + 1ms, 100));
    CHECK(counts(80s, 101));
}

TEST_CASE("Change: while it waits, newcomers learn and all present members stay as they are") {
    const lr::Membership present = {{{{1}, "a"}, {{2}, "b"}, {{3}, "c", true}, {{4}, "d", true}}};
    const lr::Membership wanted = {
        {{{5}, "e"}, {{6}, "f", true}, {{5}, "e"}, {{3}, "moved"}, {{1}, "moved", true}}};
    const auto learning = Change::begin(wanted, {}, now).with_learners(present);
    REQUIRE(learning);
    std::string text;
    for (const lr::Member& member : learning->members)
        text += (member.learner ? " l" : " ") + std::to_string(member.id.value) + member.address;
    CHECK(text == " 1a 2b l3moved l4d l5e l6f");
    CHECK(learning->outgoing.empty());
    CHECK(!Change::begin({{{{1}, "moved"}}}, {}, now).with_learners(present));
}

TEST_CASE("a membership may have as many members as the limit says, and needs one voter") {
    lr::Membership membership = of({1}, Ids(constants::members_max - 1, 2));
    CHECK(parts::is_valid(membership));
    membership.members.push_back({{3}});
    CHECK(!parts::is_valid(membership));
    CHECK(!parts::is_valid(lr::Membership{of({}, {1}).members, of({1}).members}));
}

}  // namespace
