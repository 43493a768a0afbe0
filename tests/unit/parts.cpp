// The small parts of a Replica, each by itself.
#include <doctest/doctest.h>

#include <set>

#include "../support/support.hpp"

namespace {

using namespace support;
namespace parts = lr::detail;
using Response = lr::AppendEntriesResponse;

const lr::Time now = lr::Time{} + 1h;

parts::Log<Entry> log_of_length(int length) {
    parts::Log<Entry> log;
    for (int i = 0; i < length; ++i) log.append({{1}, Command{}});
    return log;
}

struct BackgroundDisk : Disk {
    std::optional<bool> sync() { return result; }
    std::optional<bool> result;
};

/// Replica 1 leads term 2. The other voters have all 10 entries.
lr::Status leader_of(std::uint64_t voters) {
    lr::Status status;
    status.id = {1};
    status.term = {2};
    status.last_log_index = {10};
    for (std::uint64_t id = 1; id <= voters; ++id)
        status.progress.push_back({.id = {id}, .votes = true, .match_index = {10}});
    return status;
}

struct NoClock {};

/// A millisecond passes with each reading.
struct Ticking {
    lr::Time get_raft_time() const { return time += 1ms; }
    mutable lr::Time time = {};
};

struct Stepping : Machine {
    lr::RaftApplyStep apply_transition(const Command&) { return step; }
    bool is_raft_state_busy() const { return is_busy; }
    lr::RaftApplyStep step = lr::RaftApplyStep::done;
    bool is_busy = false;
};

/// An Applier with a log of 100 committed entries.
template <class M>
struct Applying {
    using Applier = parts::Applier<M, std::uint64_t, Entry, Applying>;

    typename Applier::Job job() { return {*this, machine, log, last_applied, log.last.index}; }
    void on_applied(const Entry&) { ++entries_seen; }
    void on_change_settled(lr::MembershipState state) { changes.push_back(state); }
    template <class C = NoClock>
    std::uint64_t poll(const C& clock = {}) {
        applier.apply_some(job(), parts::WorkBudget<C>{clock, false, 10ms});
        return last_applied.value;
    }

    M machine;
    parts::Log<Entry> log = log_of_length(100);
    Index last_applied;
    Applier applier;
    int entries_seen = 0;
    std::vector<lr::MembershipState> changes;
};

}  // namespace

TEST_CASE("ElectionTimer: timeouts vary within their range, and only a losing candidate's grow") {
    parts::ElectionTimer timer{{100ms, 200ms}};
    std::set<lr::Duration> drawn;
    for (int i = 0; i < 100; ++i) {
        timer.draw();
        drawn.insert(timer.timeout);
    }
    CHECK((drawn.size() > 90 && *drawn.begin() >= 100ms && *drawn.rbegin() <= 200ms));
    for (int factor : {1, 2, 4, 4}) {
        timer.restart(now, lr::Role::candidate);
        CHECK((timer.deadline == now + factor * timer.timeout));
        timer.on_election_lost();
    }
    timer.restart(now, lr::Role::follower);
    CHECK((timer.deadline == now + timer.timeout));
    timer.add_sync_time(1h);
    CHECK((timer.deadline == now + timer.timeout + 800ms));
}

TEST_CASE("OnDisk: a running sync counts only for entries that are still in the log") {
    auto log = log_of_length(5);
    BackgroundDisk storage;
    parts::OnDisk disk;
    REQUIRE(disk.write(storage, {}, log, [] {}));
    CHECK((disk.sync(storage) == parts::SyncState::running));
    std::uint64_t expected = 5;
    SUBCASE("compacted") { disk.on_compaction(log, {{1}, {3}}); }
    SUBCASE("truncated") {
        disk.truncate({2});
        expected = 2;
    }
    SUBCASE("replaced by a snapshot") {
        disk.on_compaction(log, {{2}, {3}});
        expected = 0;
    }
    storage.result = true;
    CHECK((disk.sync(storage) == parts::SyncState::succeeded));
    CHECK(disk.synced.value == expected);
}

TEST_CASE("Deferred: one acknowledgement waits for the running sync, and one for the next") {
    parts::OnDisk disk;
    disk.syncing = true;
    disk.begun = {3};
    parts::Deferred<Message> deferred;
    for (std::uint64_t i = 1; i <= 9; ++i)
        deferred.add({{1}, {2}, {1}, Response{true, {i}, {}}}, disk);
    auto released_at = [&](std::uint64_t synced) {
        std::vector<std::uint64_t> indexes;
        disk.synced = {synced};
        deferred.release(disk, [&](const Message& message) {
            indexes.push_back(std::get<Response>(message.body).match_index.value);
        });
        return indexes;
    };
    CHECK(released_at(2).empty());
    CHECK((released_at(8) == std::vector<std::uint64_t>{3}));
    CHECK((released_at(9) == std::vector<std::uint64_t>{9}));
}

TEST_CASE(
    "SnapshotPolicy: the log stays for a follower that gets a snapshot, unless it is silent") {
    const auto log = log_of_length(100);
    const lr::Options<Machine> options{.snapshot_trailing = 10};
    lr::Status status;
    status.snapshot = log.last;
    status.progress.push_back(
        {.id = {2}, .match_index = {20}, .responded = now, .chunk_sent = now});
    auto base_at = [&](lr::Time time) {
        SnapshotPolicy policy = policy_with({.saved = 100 * sizeof(Entry)});
        return policy.cut(log, status, {}, time, options).index.value;
    };
    CHECK(base_at(now + 4s) == 20);
    CHECK(base_at(now + 5s) == 90);
}

TEST_CASE("OutgoingSnapshot and IncomingSnapshot: chunks are joined once and in order") {
    Machine machine;
    parts::OutgoingSnapshot<std::string, lr::Noop> outgoing{{{{1}, {9}}, "abcde"}};
    parts::IncomingSnapshot<std::string, lr::Noop> incoming;
    lr::Progress peer{};
    for (bool is_last : {false, false, true}) {
        std::vector<InstallSnapshot> sent;
        CHECK(outgoing.send_chunks(machine, peer, Options{.snapshot_chunk_bytes = 2}, now,
                                   [&](const InstallSnapshot& chunk) { sent.push_back(chunk); }));
        const InstallSnapshot& chunk = sent.at(0);
        CHECK(chunk.done == is_last);
        CHECK((incoming.add(machine, chunk) == parts::ChunkState::appended));
        CHECK((incoming.add(machine, chunk) == parts::ChunkState::out_of_order));
        peer.offset = incoming.size();
    }
    CHECK(incoming.snapshot.data == "abcde");
    const InstallSnapshot stray{{{1}, {10}}, 5, "of another one"};
    CHECK((incoming.add(machine, stray) == parts::ChunkState::out_of_order));
}

TEST_CASE("SnapshotPolicy: only snapshots in the background are staggered, or wait to retry") {
    Machine machine;
    const Options options{.snapshot_delta = 100};
    lr::Status status = leader_of(3);
    status.id = {3};
    status.last_applied = {67};
    SnapshotPolicy policy;
    CHECK(!policy.why_begin<false>(machine, status, now, options));
    CHECK(policy.why_begin<true>(machine, status, now, options));
    policy.on_failed(now, 1s);
    CHECK(!policy.why_begin<true>(machine, status, now + 999ms, options));
    policy.request(status, nullptr, options);
    CHECK(std::string(policy.why_begin<false>(machine, status, now, options)) ==
          "it was requested");
    CHECK(std::string(policy.why_begin<true>(machine, status, now + 1s, options)) ==
          "snapshot_delta is reached");
}

TEST_CASE("SnapshotCopies: a former leader sends its spare, unless that is out of date") {
    Machine machine;
    machine.saved = {{{1}, {9}}, "abcde"};
    lr::Status status;
    status.snapshot = machine.saved->last_included;
    parts::SnapshotCopies<std::string, lr::Noop> sender;
    lr::Progress peer{};
    REQUIRE(sender.prepare(machine, peer, status, Index{9}));
    CHECK(peer.next_index == Index{10});
    sender.on_role_ended();
    machine.saved.reset();
    bool has_spare = false;
    SUBCASE("a minute has passed") { sender.maybe_drop_spare(Index{9}, 61s, 1s); }
    SUBCASE("the log begins later") { sender.maybe_drop_spare(Index{10}, 1s, 1s); }
    SUBCASE("neither") {
        sender.maybe_drop_spare(Index{9}, 60s, 1s);
        has_spare = true;
    }
    peer = {};
    CHECK(sender.prepare(machine, peer, status, Index{9}) == has_spare);
}

TEST_CASE("Change: a snapshot counts as progress while the first one grows, and a minute more") {
    auto seconds_until_it_stalls = [](auto each_second) {
        auto change = parts::Change<lr::Membership>::begin({{{{2}}}}, Index{100}, now);
        lr::Status status;
        status.commit_index = {100};
        status.progress.push_back({.id = {2}, .next_index = {50}, .state = lr::Progress::snapshot});
        int seconds = 0;
        for (; seconds < 1000 && !change.has_stalled(now + seconds * 1s, 1s); ++seconds) {
            status.progress[0].responded = now + seconds * 1s;
            each_second(status.progress[0]);
            REQUIRE_FALSE(change.check_ready(status, now + seconds * 1s, 50ms, 1s));
        }
        return seconds;
    };
    CHECK(seconds_until_it_stalls([](lr::Progress& peer) { ++peer.offset; }) == 1000);
    CHECK(seconds_until_it_stalls([](lr::Progress&) {}) == 70);
    CHECK(seconds_until_it_stalls([](lr::Progress& peer) {
              ++peer.offset;
              ++peer.next_index;
          }) == 70);
}

TEST_CASE("Pace: a poll that wrote teaches nothing, and a quick one doubles the limit") {
    parts::Pace pace;
    const std::uint64_t at_first = pace.entries_max();
    pace.on_write();
    CHECK(pace.begin_poll(1s, 50ms, true));
    CHECK(!pace.begin_poll(1ms, 50ms, true));
    CHECK(pace.entries_max() == 2 * at_first);
    pace.begin_poll(1ms, 50ms, false);
    CHECK(pace.entries_max() == at_first);
}

TEST_CASE("Applier: a poll applies what the clock allows, or else what the pace allows") {
    Applying<Machine> applying;
    CHECK(applying.poll(Ticking{}) == 5);
    CHECK(applying.poll() == 5 + 32);
    CHECK(applying.applier.has_backlog());
    applying.poll();
    CHECK(applying.poll() == 100);
    CHECK(!applying.applier.has_backlog());
    CHECK(applying.machine.applied.size() == 100);
    CHECK(applying.entries_seen == 100);
}

TEST_CASE("Applier: what was reported as committed is applied before the rest is given up") {
    using enum lr::TransitionState;
    Applying<Machine> applying;
    applying.applier.outstanding.add({{1}, {20}}, Command{7}, 1);
    applying.applier.outstanding.add({{1}, {90}}, Command{8}, 1);
    applying.applier.outstanding.add_change({{1}, {91}});
    CHECK(applying.poll(Ticking{}) == 5);
    CHECK((applying.machine.states_of(7) == std::vector{committed}));
    applying.applier.conclude({{2}, {200}}, applying.job());
    CHECK(applying.last_applied == Index{32});
    CHECK((applying.machine.states_of(8) == std::vector{outcome_unknown}));
    CHECK((applying.changes == std::vector{outcome_unknown}));
}

TEST_CASE("Applier: a poll ends after a transition that took steps, so that the state is seen") {
    Applying<Stepping> applying;
    applying.machine.step = lr::RaftApplyStep::partly;
    CHECK(applying.poll() == 0);
    CHECK(applying.applier.left_some());
    CHECK(!applying.applier.is_state_readable(applying.machine));
    applying.machine.step = lr::RaftApplyStep::done;
    CHECK(applying.poll() == 1);
    CHECK(applying.applier.is_state_readable(applying.machine));
}

TEST_CASE("Applier: a blocked machine has a backlog, but needs no poll at once") {
    Applying<Stepping> applying;
    const std::uint64_t applied = applying.poll();
    SUBCASE("it declines") { applying.machine.step = lr::RaftApplyStep::not_now; }
    SUBCASE("it is busy") { applying.machine.is_busy = true; }
    CHECK(applying.poll() == applied);
    CHECK(applying.applier.has_backlog());
    CHECK(!applying.applier.left_some());
    CHECK(!applying.applier.check_stuck());
    CHECK(applying.applier.check_stuck());
}

TEST_CASE("Health: a leader whose disk hangs steps down, and campaigns only after its sync") {
    auto steps_down_after = [](parts::Health& health, std::uint64_t voters, Index synced) {
        health.on_elected(now);
        for (int seconds = 1; seconds < 10; ++seconds)
            if (health.check_steps_down(leader_of(voters), synced, now + seconds * 1s, 1s))
                return seconds;
        return 0;
    };
    parts::Health health;
    CHECK(steps_down_after(health, 3, Index{10}) == 0);
    CHECK(steps_down_after(health, 2, Index{9}) == 0);
    CHECK(steps_down_after(health, 3, Index{9}) == 3);
    for (int i = 0; i < 10; ++i) CHECK(!health.check_campaigns(false));
    health.on_synced();
    CHECK(health.check_campaigns(false));
}

TEST_CASE("Health: a backlog delays a campaign three times, and again after each leader") {
    parts::Health health;
    for (int leader = 0; leader < 2; ++leader) {
        CHECK(health.check_campaigns(false));
        for (bool campaigns : {false, false, false, true, true})
            CHECK(health.check_campaigns(true) == campaigns);
        health.on_leader_heard();
    }
}

TEST_CASE("Health: a leader whose machine stalls offers its role to each replica in turn") {
    using Ids = std::vector<std::uint64_t>;
    const lr::Status status = leader_of(3);
    auto offers = [&](bool has_backlog, bool is_stuck, Term applied_term) {
        parts::Health health;
        Ids ids;
        for (int timeout = 0; timeout < 6; ++timeout) {
            const auto* peer = health.check_hands_over(status, has_backlog, is_stuck, applied_term);
            ids.push_back(peer ? peer->id.value : 0);
        }
        return ids;
    };
    CHECK((offers(true, true, Term{2}) == Ids{0, 0, 2, 0, 0, 3}));
    CHECK((offers(true, false, Term{1}) == Ids{0, 0, 2, 0, 0, 3}));
    CHECK((offers(true, false, Term{2}) == Ids(6, 0)));
    CHECK((offers(false, false, Term{1}) == Ids(6, 0)));
}

TEST_CASE("Lease and LeaderContact: each errs on its safe side") {
    parts::Lease lease;
    lease.on_send(now + 10ms, now);
    CHECK(lease.covers(now + 399ms, now + 10ms, 400ms));
    CHECK(!lease.covers(now + 400ms, now + 10ms, 400ms));
    lease.revoked = true;
    CHECK(!lease.covers(now, now, 400ms));

    parts::LeaderContact contact{now, true};
    contact.on_clock(now + 1s);
    CHECK(contact.is_within(500ms, now + 1499ms));
    CHECK(!contact.is_within(500ms, now + 1500ms));
}

TEST_CASE("Members: the last membership in the log is in force, until it is cut off") {
    lr::Status status;
    status.id = {1};
    status.progress.push_back({.id = {1}});
    parts::Members<lr::Membership> members;
    members.applied = {{{{1}}, {{2}}}};
    parts::Log<lr::Entry<Command, lr::Membership>> log;
    log.append({{1}, lr::Membership{{{{3}}}, members.applied.members}});
    log.append({{1}, lr::Membership{{{{3}}}}});
    members.adopt(log, status);
    CHECK((members.vote_lost_at == Index{2} && !parts::find_peer(status.progress, {2})));
    log.truncate_from({2});
    members.adopt(log, status);
    CHECK((!members.vote_lost_at && parts::find_peer(status.progress, {2})->votes_outgoing));
}
