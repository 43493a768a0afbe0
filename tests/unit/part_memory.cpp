// What the parts of a Replica remember from one call to the next, and when they forget it.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;
namespace parts = lr::detail;
namespace constants = lr::detail::constants;
using Response = lr::AppendEntriesResponse;

const lr::Time now = lr::Time{} + 1h;

template <class T = Command>
parts::Log<lr::Entry<T>> log_of_length(int length) {
    parts::Log<lr::Entry<T>> log;
    for (int i = 0; i < length; ++i) log.append({{1}, T{}});
    return log;
}

Response acknowledgement_of(std::uint64_t index, lr::Time heard) {
    return {true, {index}, {}, 0, heard};
}

/// The response to a chunk of a snapshot.
Response has_bytes(std::uint64_t bytes, lr::Time heard = now) {
    return {false, {}, {}, bytes, heard};
}

/// Replica 1 leads three voters and the learner 4. The log has 10 entries, which nobody has synced.
lr::Status leader_status() {
    lr::Status status;
    status.id = {1};
    status.role = lr::Role::leader;
    status.last_log_index = {10};
    for (std::uint64_t id = 1; id <= 4; ++id)
        status.progress.push_back({.id = {id}, .votes = id < 4});
    return status;
}

TEST_CASE(
    "Log: a cut of any length leaves the earlier entries, and appending continues behind it") {
    constexpr std::uint64_t length = 12;
    for (std::uint64_t cut = 1; cut <= length; ++cut) {
        parts::Log<Entry, 4> log;
        for (std::uint64_t id = 1; id <= length; ++id) log.append({{1}, Command{id}});
        log.truncate_from({cut});
        for (std::uint64_t id = cut; id <= length; ++id) log.append({{2}, Command{id}});
        for (std::uint64_t id = 1; id <= length; ++id) {
            REQUIRE(log[{id}].term == Term{id < cut ? 1u : 2u});
            REQUIRE(std::get<Command>(log[{id}].command).id == id);
        }
    }
}

TEST_CASE("Log: a long compacted part is freed step by step, and a short one at once") {
    struct Counted {
        lr::Term term;
        std::shared_ptr<int> command;
    };
    const auto counter = std::make_shared<int>();
    const auto entries_alive = [&] { return counter.use_count() - 1; };
    parts::Log<Counted, 4> log;
    const auto append_and_compact = [&](int count) {
        for (int i = 0; i < count; ++i) log.append({{1}, counter});
        log.compact(log.position_of(log.last.index - 1));
    };
    append_and_compact(60);
    CHECK(entries_alive() == 1);
    append_and_compact(400);
    CHECK(entries_alive() > 300);
    for (long before = entries_alive(); before > 1; before -= 4) {
        log.free_retired_chunk();
        REQUIRE(entries_alive() == before - 4);
    }
    log.free_retired_chunk();
    CHECK(entries_alive() == 1);
    // What an earlier compaction has left never adds up.
    append_and_compact(400);
    append_and_compact(4);
    CHECK(entries_alive() == 1);
}

TEST_CASE("Progress: a response is new if it is later, or if it reports more than any before") {
    lr::Progress peer{.id = {2}, .match_index = {5}, .last_contact = now};
    CHECK(parts::is_new(peer, acknowledgement_of(5, now + 1ms)));
    CHECK(parts::is_new(peer, acknowledgement_of(6, now)));
    CHECK(!parts::is_new(peer, acknowledgement_of(5, now)));

    CHECK(!parts::is_new(peer, has_bytes(8)));
    parts::set_state(peer, lr::Progress::snapshot, {9});
    CHECK(parts::is_new(peer, has_bytes(8)));
    parts::on_reject(peer, has_bytes(8), Shares{});
    parts::on_reject(peer, has_bytes(4), Shares{});
    CHECK(!parts::is_new(peer, has_bytes(8)));
    CHECK(parts::is_new(peer, has_bytes(9)));
}

TEST_CASE("Progress: an overdue chunk is lost only if the follower has heard a later message") {
    for (const lr::Time heard : {now - 1ms, now}) {
        lr::Progress peer{};
        parts::set_state(peer, lr::Progress::snapshot, {9});
        peer.chunk_sent = now;
        peer.internal.waiting = peer.internal.overdue = true;
        parts::on_reject(peer, has_bytes(0, heard), Shares{});
        CHECK(peer.internal.waiting == (heard < now));
    }
}

TEST_CASE("ChunkWindow: it has no room behind the last chunk") {
    const parts::ChunkWindow window{.end = 10, .bytes_max = 100};
    CHECK(window.has_room(5, 11, Options{}));
    CHECK(!window.has_room(5, 10, Options{}));
}

TEST_CASE("OnDisk: nothing counts as synced after a snapshot of another history") {
    const auto log = log_of_length(5);
    Disk storage;
    parts::OnDisk disk;
    REQUIRE(disk.write(storage, {}, log, [] {}));
    REQUIRE((disk.sync(storage) == parts::SyncState::succeeded));
    disk.on_compaction(log, {{1}, {2}});
    CHECK(disk.synced == Index{5});
    disk.on_compaction(log, {{2}, {3}});
    CHECK(disk.synced == Index{});
}

TEST_CASE(
    "Deferred: a refusal does not replace a granted vote, and no vote replaces other bodies") {
    using Waiting = parts::Deferred<Message>;
    const auto vote = [](bool granted) {
        return Message{{1}, {2}, {1}, lr::RequestVoteResponse{false, granted}};
    };
    const parts::OnDisk disk;
    for (const bool later : {false, true})
        for (const bool earlier : {false, true})
            CHECK(Waiting::replaces(vote(later), vote(earlier), disk) == (later || !earlier));
    const Message acknowledgement = {{1}, {2}, {1}, Response{}};
    const Message request = {{1}, {2}, {1}, lr::RequestVote{}};
    CHECK(!Waiting::replaces(vote(true), acknowledgement, disk));
    CHECK(!Waiting::replaces(request, acknowledgement, disk));
}

TEST_CASE("Deferred: while no sync runs, only the latest acknowledgement waits") {
    const auto up_to = [](std::uint64_t index) {
        return Message{{1}, {2}, {1}, acknowledgement_of(index, now)};
    };
    parts::OnDisk disk;
    disk.begun = {5};
    for (const bool syncing : {false, true}) {
        disk.syncing = syncing;
        CHECK(parts::Deferred<Message>::replaces(up_to(6), up_to(5), disk) == !syncing);
    }
}

TEST_CASE("SnapshotPolicy: a follower's log may grow further than a leader's") {
    const Options options{.snapshot_delta = 1, .log_bytes_max = 100};
    lr::Status status = leader_status();
    SnapshotPolicy policy;
    policy.on_applied(101 * policy.growth_max());
    CHECK(policy.is_full(status, options));
    status.role = lr::Role::follower;
    CHECK(!policy.is_full(status, options));
    policy.on_applied((constants::follower_growth_factor - 1) * policy.unsaved());
    CHECK(policy.is_full(status, options));
}

TEST_CASE("SnapshotPolicy: a request excuses earlier growth only if no snapshot_delta is set") {
    lr::Status status = leader_status();
    status.last_applied = {10};
    for (const std::uint64_t delta : {0u, 1u}) {
        const Options options{.snapshot_delta = delta, .log_bytes_max = 100};
        SnapshotPolicy policy = policy_with({.unsaved = 100'000});
        policy.request(status, nullptr, options);
        status.last_applied = {11};
        CHECK(policy.is_full(status, options) == (delta > 0));
    }
}

TEST_CASE("SnapshotPolicy: a durable snapshot ends the effects of the start and of failures") {
    const Options options{.snapshot_delta = 0, .log_bytes_max = 100};
    lr::Status status = leader_status();
    status.last_applied = {10};
    SnapshotPolicy policy = policy_with({.unsaved = 100'000});
    policy.on_start(log_of_length(1000), Index{});
    policy.request(status, nullptr, options);
    policy.on_failed(now, 1s);
    policy.cover();
    policy.on_saved(10);
    Machine machine;
    CHECK(policy.why_begin<true>(machine, status, now - 1ms, options));
    CHECK(!policy.is_full(status, options));

    status.snapshot.index = {10};
    status.last_applied = {20};
    policy.on_applied(100'000);
    policy.request(status, nullptr, options);
    CHECK(!policy.is_full(status, options));
}

TEST_CASE("OutgoingSnapshot: data that travel whole are sent again only after many timeouts") {
    struct Whole {};
    using Outgoing = parts::OutgoingSnapshot<Whole, lr::Noop>;
    lr::Progress peer{};
    peer.chunk_sent = now;
    CHECK(!Outgoing::may_be_under_way(peer, now, 1s));
    peer.state = lr::Progress::snapshot;
    const lr::Time limit = now + constants::resend_after_timeouts * 1s;
    CHECK(Outgoing::may_be_under_way(peer, limit - 1ms, 1s));
    CHECK(!Outgoing::may_be_under_way(peer, limit, 1s));
}

TEST_CASE("SnapshotCopies: a transfer begins anew unless that follower gets this snapshot") {
    Machine machine;
    lr::Status status;
    status.snapshot = {{1}, {9}};
    parts::SnapshotCopies<std::string, lr::Noop> sender;
    lr::Progress peer{.id = {2}, .next_index = {10}};
    CHECK(!sender.prepare(machine, peer, status, Index{9}));

    machine.saved = {status.snapshot, "abcde"};
    REQUIRE(sender.prepare(machine, peer, status, Index{9}));
    CHECK((peer.state == lr::Progress::snapshot));
    peer.offset = 3;
    peer.internal.chunks.awaits_read = true;
    REQUIRE(sender.prepare(machine, peer, status, Index{9}));
    CHECK((peer.offset == 3 && !peer.internal.chunks.awaits_read));

    status.snapshot = {{1}, {20}};
    machine.saved = {status.snapshot, "fghij"};
    lr::Progress other{};
    REQUIRE(sender.prepare(machine, other, status, Index{20}));
    REQUIRE(sender.prepare(machine, peer, status, Index{20}));
    CHECK((peer.offset == 0 && peer.next_index == Index{21}));
}

TEST_CASE("Pace: it allows for a caller's slow tick, until the polls come early several times") {
    parts::Pace pace;
    for (int poll = 0; poll < 7; ++poll) pace.begin_poll(1s, 50ms, true);
    const std::uint64_t learned = pace.entries_max();
    REQUIRE(2 * learned < constants::paced_entries_at_first);
    pace.on_write();
    CHECK(!pace.begin_poll(1s, 50ms, true));
    CHECK(pace.entries_max() == 2 * learned);
    pace.begin_poll(1s, 50ms, false);
    CHECK(pace.entries_max() == 2 * learned);

    for (int poll = 0; poll < constants::early_polls_max; ++poll) pace.begin_poll(1ms, 50ms, false);
    CHECK(pace.entries_max() == 2 * learned);
    pace.begin_poll(1ms, 50ms, false);
    CHECK(pace.entries_max() == constants::paced_entries_at_first);
}

TEST_CASE("ApplySteps: only a blocked machine is stuck") {
    parts::ApplySteps steps;
    CHECK(!steps.check_stuck());
    steps.on_step(lr::RaftApplyStep::not_now);
    CHECK(steps.check_stuck());
}

struct Large {
    std::uint64_t get_id() const { return 0; }
    std::size_t get_size() const { return 1000; }
};

TEST_CASE("Backlog: a follower acknowledges a bounded number of bytes beyond what it has applied") {
    auto log = log_of_length<Large>(100);
    Options options;
    options.uncommitted_bytes_max = 10 * lr::bytes_of(log[{1}]);
    parts::Backlog backlog;
    const auto limit = [&](std::uint64_t match, std::uint64_t applied) {
        return backlog.limit(Index{match}, Index{applied}, log, options).value;
    };
    CHECK(limit(4, 0) == 4);
    CHECK(limit(100, 0) == 10);
    CHECK(limit(100, 3) == 13);
    CHECK(limit(5, 3) == 5);
    CHECK(limit(2, 3) == 2);
    CHECK(limit(100, 50) == 60);
    log.compact({{1}, {55}});
    CHECK(limit(100, 55) == 65);
    CHECK(limit(100, 95) == 100);
}

TEST_CASE("ElectionTimer: it waits for a slow voter only after doubling has failed") {
    parts::ElectionTimer timer{{100ms, 200ms}, 0, 100ms};
    const auto extra_wait = [&] {
        timer.restart(now, lr::Role::candidate);
        timer.add_sync_time(0s);
        return timer.slow_votes_until - timer.deadline;
    };
    timer.on_late_vote(1s);
    CHECK((extra_wait() == 0s));
    for (int i = 0; i < constants::election_doublings_max; ++i) timer.on_election_lost();
    timer.on_late_vote(constants::late_vote_timeouts_max * 200ms + 1ms);
    CHECK((extra_wait() == 0s));
    timer.on_late_vote(1s);
    CHECK((extra_wait() == 1s));

    lr::Status status = leader_status();
    for (const lr::Role role : {lr::Role::candidate, lr::Role::follower}) {
        status.role = role;
        CHECK(timer.awaits_slow_voter(status, now) == (role == lr::Role::candidate));
    }
    timer.on_late_vote(1s);
    timer.on_leader_heard();
    CHECK((extra_wait() == 0s));
    CHECK((timer.deadline == now + 100ms));
}

TEST_CASE("DiskWatch: a disk hangs only in comparison with a voter that keeps up") {
    const auto hangs_behind = [](std::uint64_t id, bool keeps_up) {
        lr::Status status = leader_status();
        status.progress[id - 1].match_index = {10};
        parts::DiskWatch watch{.round_began = now};
        bool hangs = false;
        for (int second = 1; second < 20; ++second) {
            status.last_log_index = status.last_log_index + 1;
            if (keeps_up) status.progress[id - 1].match_index = status.last_log_index;
            hangs |= watch.check_hangs(status, Index{}, now + second * 1s, 1s);
        }
        return hangs;
    };
    CHECK(hangs_behind(2, true));
    CHECK(!hangs_behind(2, false));
    CHECK(!hangs_behind(4, true));
}

TEST_CASE("Health: an election ends the counts of stalls and of skipped campaigns") {
    parts::Health health;
    while (!health.check_campaigns(true)) continue;
    health.check_hands_over(leader_status(), true, true, Term{});
    REQUIRE(health.machine_stalls());
    health.on_elected(now);
    CHECK(!health.machine_stalls());
    CHECK(!health.check_campaigns(true));
}

TEST_CASE("LeaderContact: a leader that was heard after the clock was read is recent") {
    parts::LeaderContact contact{.at = now, .after_reading = true};
    CHECK(contact.is_within(1s, now + 1h));
    contact.on_clock(now + 1h);
    CHECK(!contact.is_within(1s, now + 2h));
}

TEST_CASE("Transfer: the pause begins when the successor has caught up, and outlasts its vote") {
    parts::Transfer transfer{.to = {2}, .from = {10}};
    lr::Progress successor{.id = {2}, .match_index = {9}};
    const auto pauses_at = [&](lr::Time at, bool responds) {
        if (responds) successor.responded = at;
        transfer.update_pause(successor, at, 10ms);
        return transfer.pauses;
    };
    CHECK(!pauses_at(now - 1s, true));
    successor.match_index = {10};
    CHECK(pauses_at(now, true));
    CHECK(pauses_at(now + 100ms, true));
    transfer.on_timeout_now(now + 100ms);
    transfer.on_timeout_now(now + 200ms);
    const lr::Time end = now + 100ms + constants::successor_pause_factor * 100ms;
    CHECK(pauses_at(end - 1ms, false));
    CHECK(!pauses_at(end, false));
}

using Change = parts::Change<lr::Membership>;

TEST_CASE("Change: each round asks for what was committed when that round began") {
    Change change = Change::begin({{{{2}}}}, Index{100}, now);
    lr::Status status = leader_status();
    status.commit_index = {200};
    status.progress[1].match_index = {150};
    const auto is_ready_at = [&](lr::Time at) {
        status.progress[1].responded = at;
        change.maybe_begin_round(status.commit_index, at, 1s);
        return change.check_ready(status, at, 50ms, 1s);
    };
    CHECK(is_ready_at(now + 999ms));
    CHECK(!is_ready_at(now + 1s));
    status.commit_index = {300};
    status.progress[1].match_index = {200};
    CHECK(is_ready_at(now + 1999ms));
}

TEST_CASE("Change: entries are no snapshot, and the lag counts anew after a snapshot") {
    Change change = Change::begin({{{{2}}}}, Index{100}, now);
    lr::Status status = leader_status();
    lr::Progress& peer = status.progress[1];
    const auto progresses_at = [&](lr::Time at) {
        peer.responded = at;
        change.check_ready(status, at, 50ms, 1s);
        return change.progressed == at;
    };
    status.commit_index = {100};
    CHECK(progresses_at(now + 1s));
    CHECK(!progresses_at(now + 2s));
    parts::set_state(peer, lr::Progress::snapshot, {50});
    peer.offset = 10;
    CHECK(progresses_at(now + 3s));
    CHECK(progresses_at(now + 30s));
    const lr::Time given_up = now + 4s + constants::newcomer_snapshot_timeouts_max * 1s;
    CHECK(progresses_at(given_up));  // The first measurement of the lag.
    CHECK(!progresses_at(given_up + 1s));
}

TEST_CASE("Change: it adds no entry for learners that are members at the same address") {
    const lr::Membership present = {{{{1}, "a"}, {{2}, "b", true}}};
    CHECK(!Change::begin({{{{1}, "a"}, {{2}, "b"}}}, {}, now).with_learners(present));
    CHECK(Change::begin({{{{1}, "a"}, {{2}, "c"}}}, {}, now).with_learners(present));
}

}  // namespace
