// The parts that decide on snapshots, each by itself: when one is due, how much of the log stays
// behind it, and how much of it is on its way to a follower.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "../support/support.hpp"

namespace {

using namespace support;
namespace parts = lr::detail;
using Numbers = std::vector<std::uint64_t>;

const lr::Time now = lr::Time{} + 1h;

struct Sized {
    std::uint64_t size = 0;
    std::uint64_t get_id() const { return 0; }
    std::uint64_t get_size() const { return size; }
};
using SizedLog = parts::Log<lr::Entry<Sized>>;

/// Entries of 1000 bytes. Those up to 50 are of term 1, and those up to 100 of term 2.
SizedLog hundred_entries() {
    SizedLog log;
    for (std::uint64_t i = 1; i <= 100; ++i)
        log.append({{i <= 50 ? 1U : 2U}, Sized{1000 - sizeof(lr::Entry<Sized>)}});
    return log;
}

lr::Status leader_status() {
    lr::Status status;
    status.id = {1};
    status.role = lr::Role::leader;
    status.last_applied = {10};
    status.progress.push_back({.id = {1}});
    return status;
}

/// Cuts hundred_entries() behind a snapshot at 80.
struct Cutting {
    Cutting() { status.snapshot = log.position_of({80}); }

    /// Adds a follower that was sent a snapshot, and has the log up to `match` now.
    lr::Progress& add_follower(std::uint64_t match) {
        return status.progress.emplace_back(lr::Progress{.id = {status.progress.size() + 1},
                                                         .next_index = {101},
                                                         .state = lr::Progress::replicate,
                                                         .match_index = {match},
                                                         .responded = now,
                                                         .chunk_sent = now});
    }

    /// Where the log is to begin. The policy must go on counting exactly what stays.
    std::uint64_t base() {
        SnapshotPolicy policy =
            policy_with({.snapshot = snapshot_bytes, .saved = 80'000, .unsaved = 7});
        const lr::LogPosition at = policy.cut(log, status, spare, now, options);
        CHECK(log.holds(at));
        CHECK(policy.saved() == (80 - at.index.value) * 1000);
        CHECK(policy.unsaved() == 7);
        return at.index.value;
    }

    SizedLog log = hundred_entries();
    lr::Status status = leader_status();
    Options options{.snapshot_trailing = 10};
    std::uint64_t snapshot_bytes = 0;
    Index spare;
};

// ----- When a snapshot is due --------------------------------------------------------------------

TEST_CASE("SnapshotPolicy: a snapshot is due exactly when one of the limits is reached") {
    struct Row {
        std::uint64_t delta, bytes_max, growth_percent, snapshot, percent, entries, bytes;
        std::string reason;
    };
    const std::string by_entries = "snapshot_delta is reached";
    const std::string by_bytes = "log_bytes_max is reached";
    const Row rows[] = {
        {10, 500, 0, 0, 100, 9, 500, ""},
        {10, 500, 0, 0, 100, 10, 1, by_entries},
        {10, 500, 0, 0, 100, 9, 501, by_bytes},
        {10, 500, 0, 0, 100, 10, 501, by_entries},
        {10, 500, 0, 800, 100, 9, 800, ""},
        {10, 500, 0, 800, 100, 9, 801, by_bytes},
        {10, 0, 0, 800, 100, 9, 9000, ""},
        {0, 500, 0, 0, 100, 99, 9000, ""},
        {10, 500, 25, 800, 100, 10, 199, ""},
        {10, 500, 25, 800, 100, 10, 200, by_entries},
        {10, 500, 25, 800, 100, 9, 200, ""},
        {10, 500, 200, 800, 100, 10, 801, by_bytes},
        {10, 500, 0, 0, 75, 7, 375, ""},
        {10, 500, 0, 0, 75, 8, 1, by_entries},
        {10, 500, 0, 0, 75, 7, 376, by_bytes},
        {10, 500, 25, 800, 75, 8, 149, ""},
        {10, 500, 25, 800, 75, 8, 150, by_entries},
    };
    for (const Row& row : rows) {
        CAPTURE(&row - rows);
        const Options options{.snapshot_delta = row.delta,
                              .log_bytes_max = row.bytes_max,
                              .snapshot_growth_percent = row.growth_percent};
        // What an earlier snapshot covers never counts.
        const SnapshotPolicy policy =
            policy_with({.snapshot = row.snapshot, .saved = 1'000'000, .unsaved = row.bytes});
        lr::Status status = leader_status();
        status.progress.push_back({.id = {2}});
        status.id = {row.percent == 100 ? 1U : 2U};
        REQUIRE(parts::staggered_percent(status) == row.percent);
        status.last_applied = {row.entries};
        Machine machine;
        const char* why = policy.why_begin<true>(machine, status, now, options);
        CHECK(std::string(why ? why : "") == row.reason);
    }
}

TEST_CASE("SnapshotPolicy: snapshot_delta counts the applied entries after the last snapshot") {
    Machine machine;
    lr::Status status = leader_status();
    status.first_log_index = {1};
    status.snapshot.index = {100};
    status.commit_index = status.last_log_index = {500};
    const SnapshotPolicy policy;
    for (const std::uint64_t applied : {109U, 110U}) {
        status.last_applied = {applied};
        const char* why =
            policy.why_begin<false>(machine, status, now, Options{.snapshot_delta = 10});
        CHECK((why != nullptr) == (applied == 110));
    }
}

TEST_CASE("SnapshotPolicy: replicas take turns by the order of their ids, whatever those are") {
    lr::Status status;
    for (const std::uint64_t id : {70U, 900U, 5U}) status.progress.push_back({.id = {id}});
    Numbers percents;
    for (const std::uint64_t id : {5U, 70U, 900U}) {
        status.id = {id};
        percents.push_back(parts::staggered_percent(status));
    }
    CHECK((percents == Numbers{100, 84, 67}));
}

TEST_CASE("SnapshotPolicy: each applied entry counts once, however its snapshot ends") {
    SnapshotPolicy policy = policy_with({.saved = 5, .unsaved = 100});
    // The entries that the next snapshot would newly cover.
    const auto uncovered = [&] {
        SnapshotPolicy copy = policy;
        copy.on_saved(1);
        return copy.unsaved();
    };
    policy.cover();
    policy.on_applied(30);
    CHECK(policy.unsaved() == 130);
    SUBCASE("it is durable") {
        policy.on_saved(50);
        CHECK((Numbers{policy.saved(), uncovered(), policy.unsaved()} == Numbers{105, 30, 30}));
    }
    SUBCASE("it fails, and so does the next") {
        for (int failure = 0; failure < 2; ++failure) {
            policy.on_failed(now, 1s);
            CHECK((Numbers{policy.saved(), uncovered(), policy.unsaved()} == Numbers{5, 130, 130}));
            policy.cover();
        }
    }
    SUBCASE("a leader's snapshot takes its place") {
        policy.cover();
        policy.on_saved(50);
        CHECK((Numbers{policy.saved(), uncovered(), policy.unsaved()} == Numbers{135, 0, 0}));
    }
}

TEST_CASE("SnapshotPolicy: the pause after a failure doubles up to a bound, until one succeeds") {
    Machine machine;
    const lr::Status status = leader_status();
    SnapshotPolicy policy;
    const auto begins_at = [&](lr::Time time) {
        return policy.why_begin<true>(machine, status, time,
                                      Options{.snapshot_delta = 1, .snapshot_growth_percent = 0});
    };
    for (int round = 0; round < 2; ++round) {
        for (const int timeouts : {1, 2, 4, 8, 16, 32, 32}) {
            policy.on_failed(now, 300ms);
            CHECK(!begins_at(now + timeouts * 300ms - 1ns));
            CHECK(begins_at(now + timeouts * 300ms));
        }
        policy.on_saved(1);
    }
}

// ----- The bound of the log ----------------------------------------------------------------------

TEST_CASE("SnapshotPolicy: the log is full at a multiple of its limit, by role and by failures") {
    struct Row {
        lr::Role role;
        bool has_failed;
        std::uint64_t snapshot, full_at;
    };
    for (const Row& row :
         {Row{lr::Role::leader, false, 0, 16 * 101}, Row{lr::Role::leader, true, 0, 4 * 101},
          Row{lr::Role::leader, true, 300, 4 * 301}, Row{lr::Role::follower, false, 0, 32 * 101},
          Row{lr::Role::follower, true, 0, 8 * 101}}) {
        CAPTURE(row.full_at);
        lr::Status status = leader_status();
        status.role = row.role;
        SnapshotPolicy policy = policy_with({.snapshot = row.snapshot, .saved = 1'000'000});
        if (row.has_failed) policy.on_failed(now, 1s);
        policy.on_applied(row.full_at - 1);
        policy.cover();  // A snapshot that is not durable has freed nothing.
        CHECK(!policy.is_full(status, Options{.log_bytes_max = 100}));
        policy.on_applied(1);
        CHECK(policy.is_full(status, Options{.log_bytes_max = 100}));
        CHECK(!policy.is_full(status, Options{.log_bytes_max = 0}));
        CHECK(!policy.is_full(status, Options{.snapshot_delta = 0, .log_bytes_max = 100}));
        policy.on_saved(row.snapshot);
        CHECK(!policy.is_full(status, Options{.log_bytes_max = 100}));
    }
}

TEST_CASE("SnapshotPolicy: a second request has its own index and reason, and excuses no growth") {
    Machine machine;
    const Options options{.snapshot_delta = 0, .log_bytes_max = 100};
    lr::Status status = leader_status();
    SnapshotPolicy policy = policy_with({.unsaved = 5'000});
    policy.request(status, "first", options);
    policy.on_applied(15 * 101);  // The request began at the limit of 100.
    status.last_applied = {20};
    policy.request(status, "second", options);
    CHECK(!policy.is_full(status, options));
    policy.on_applied(1);
    CHECK(policy.is_full(status, options));
    status.snapshot.index = {19};
    const char* why = policy.why_begin<false>(machine, status, now, options);
    CHECK(std::string(why ? why : "") == "second");
    status.snapshot.index = {20};
    CHECK(!policy.why_begin<false>(machine, status, now, options));
}

TEST_CASE("SnapshotPolicy: what a request has excused is forgotten with its snapshot") {
    const Options options{.snapshot_delta = 0, .log_bytes_max = 100};
    lr::Status status = leader_status();
    SnapshotPolicy policy = policy_with({.unsaved = 5'000});
    policy.request(status, nullptr, options);
    policy.cover();
    status.last_applied = {20};
    policy.request(status, nullptr, options);
    policy.on_saved(1);
    status.snapshot.index = {10};
    policy.on_applied(16 * 101 - 1);
    CHECK(!policy.is_full(status, options));
    policy.on_applied(1);
    CHECK(policy.is_full(status, options));
}

TEST_CASE("SnapshotPolicy: at the start it finds the entries after the snapshot, and no others") {
    SnapshotPolicy policy;
    SizedLog log = hundred_entries();
    log.append({{2}, Sized{500 - sizeof(lr::Entry<Sized>)}});
    policy.on_start(log, Index{80});
    CHECK(policy.unsaved() == 0);
    // A request excuses all growth, except for what was found.
    const lr::Status status = leader_status();
    const Options options{.snapshot_delta = 0, .log_bytes_max = 2'000};
    policy.on_applied(100'000);
    policy.request(status, nullptr, options);
    policy.on_applied(16 * 2'001 - 20'500 - 1);
    CHECK(!policy.is_full(status, options));
    policy.on_applied(1);
    CHECK(policy.is_full(status, options));
}

// ----- What stays behind a snapshot --------------------------------------------------------------

TEST_CASE("SnapshotPolicy: trailing entries stay as far as they fit into log_bytes_max") {
    struct Row {
        std::uint64_t trailing, bytes_max, base;
    };
    for (const Row& row :
         {Row{0, 0, 80}, Row{10, 0, 70}, Row{30, 0, 50}, Row{80, 0, 0}, Row{UINT64_MAX, 0, 0},
          Row{10, 10'000, 70}, Row{10, 9'999, 71}, Row{10, 999, 80}, Row{500, 40'000, 40}}) {
        Cutting cutting;
        cutting.snapshot_bytes = 1'000'000;  // It raises only what a follower may claim.
        cutting.options = {.snapshot_trailing = row.trailing, .log_bytes_max = row.bytes_max};
        CHECK(cutting.base() == row.base);
    }
}

TEST_CASE("SnapshotPolicy: the log stays for the follower that needs most of it") {
    Cutting cutting;
    cutting.add_follower(75);
    CHECK(cutting.base() == 70);
    cutting.add_follower(40);
    cutting.add_follower(60);
    CHECK(cutting.base() == 40);
    lr::Progress& peer = cutting.add_follower(5);
    parts::set_state(peer, lr::Progress::snapshot, {31});
    CHECK(cutting.base() == 30);
    cutting.spare = {35};
    CHECK(cutting.base() == 30);
    cutting.spare = {20};
    CHECK(cutting.base() == 20);
}

TEST_CASE("SnapshotPolicy: only a follower that was sent a snapshot and responds has a claim") {
    Cutting cutting;
    lr::Progress& peer = cutting.add_follower(40);
    SUBCASE("it was never sent one") { peer.chunk_sent = {}; }
    SUBCASE("it lost its disk") { peer.lost = true; }
    SUBCASE("it is silent for four timeouts longer than it ever was") {
        peer.internal.longest_silence = 10s;
        peer.responded = now - 14s;
        CHECK(cutting.base() == 40);
        peer.responded -= 1ms;
    }
    CHECK(cutting.base() == 70);
}

TEST_CASE("SnapshotPolicy: a claim ends at four times the limit, or four times the snapshot") {
    Cutting cutting;
    cutting.options.log_bytes_max = 5'000;
    SUBCASE("of a follower") { cutting.add_follower(1); }
    SUBCASE("of the spare snapshot") { cutting.spare = {1}; }
    CHECK(cutting.base() == 60);
    cutting.snapshot_bytes = 10'000;
    CHECK(cutting.base() == 40);
    cutting.options.log_bytes_max = 0;
    CHECK(cutting.base() == 1);
}

TEST_CASE("SnapshotPolicy: a log that does not hold the snapshot's last entry counts for nothing") {
    for (const lr::LogPosition at : {lr::LogPosition{{3}, {80}}, lr::LogPosition{{2}, {200}}}) {
        Cutting cutting;
        cutting.add_follower(40);
        cutting.status.snapshot = at;
        SnapshotPolicy policy = policy_with({.saved = 80'000});
        CHECK(policy.cut(cutting.log, cutting.status, {}, now, cutting.options) == at);
        CHECK(policy.saved() == 0);
    }
}

// ----- Chunks ------------------------------------------------------------------------------------

TEST_CASE("ChunkWindow: it is as large as what arrived in the last period") {
    parts::ChunkWindow window;
    const auto after = [&](std::uint64_t arrived, lr::Duration trip, lr::Duration at) {
        window.measure(arrived, trip, now + at, 50ms);
        return window.bytes_max;
    };
    CHECK(after(5, 0ms, 0ms) == 0);  // No chunk has made this trip.
    CHECK(window.end == 5);
    // A period is one and a half of the shortest trips, and a heartbeat.
    CHECK(after(15, 100ms, 199ms) == 0);
    CHECK(after(35, 900ms, 200ms) == 30);
    CHECK(after(45, 900ms, 399ms) == 30);
    window.end = 90;
    CHECK(after(55, 900ms, 400ms) == 20);
    CHECK(after(60, 20ms, 480ms) == 5);
    CHECK(window.end == 90);
}

TEST_CASE("ChunkWindow: one chunk always has room, and more only within each of the limits") {
    Options options{.snapshot_chunk_bytes = 10};
    parts::ChunkWindow window{.end = 130, .bytes_max = 1000};
    SUBCASE("its own") { window.bytes_max = 30; }
    SUBCASE("in bytes") { options.inflight_bytes_max = 30; }
    SUBCASE("in messages") { options.inflight_messages_max = 3; }
    CHECK(window.has_room(101, 500, options));
    CHECK(!window.has_room(100, 500, options));
    window.bytes_max = 0;
    CHECK(window.has_room(130, 130, options));
}

TEST_CASE("Progress: chunks go on after a response with more bytes, and again after a gap") {
    for (const std::uint64_t arrived : {0U, 10U, 20U}) {
        lr::Progress peer{};
        parts::set_state(peer, lr::Progress::snapshot, {9});
        peer.offset = 10;
        peer.internal.chunks = {.end = 50, .bytes_max = 40};
        peer.internal.waiting = peer.internal.overdue = true;
        parts::on_reject(peer, {false, {8}, {}, arrived, now}, Shares{});
        CHECK(peer.offset == arrived);
        CHECK(peer.internal.chunks.end == (arrived > 10 ? 50 : 0));
        CHECK((!peer.internal.waiting && !peer.internal.overdue));
    }
}

TEST_CASE("Progress: the bytes of an earlier transfer do not hide the progress of the next") {
    lr::Progress peer{.id = {2}, .last_contact = now};
    parts::set_state(peer, lr::Progress::snapshot, {9});
    parts::on_reject(peer, {false, {8}, {}, 500, now}, Shares{});
    peer.internal.chunks = {
        .end = 600, .bytes_max = 100, .period_began = now, .arrived_before = 400};
    parts::set_state(peer, lr::Progress::snapshot, {20});
    CHECK(parts::is_new(peer, {false, {19}, {}, 10, now}));
    CHECK((peer.internal.chunks.end == 0 && peer.internal.chunks.bytes_max == 0 &&
           !peer.internal.chunks.period_began));
}

TEST_CASE("OutgoingSnapshot: it fills the window from where the last chunk ended") {
    Machine machine;
    const Options options{.snapshot_chunk_bytes = 2};
    parts::OutgoingSnapshot<std::string, lr::Noop> outgoing{{{{1}, {9}}, "abcdefghijk"}};
    lr::Progress peer{};
    const auto sent_at = [&](lr::Time stamp) {
        std::string chunks;
        CHECK(
            outgoing.send_chunks(machine, peer, options, stamp, [&](const InstallSnapshot& chunk) {
                CHECK((chunk.sent == stamp && chunk.last_included == lr::LogPosition{{1}, {9}}));
                chunks += std::to_string(chunk.offset) + chunk.data + (chunk.done ? "." : " ");
            }));
        return chunks;
    };
    CHECK(sent_at(now) == "0ab ");
    CHECK(sent_at(now + 1ms) == "");
    CHECK((peer.chunk_sent == now));
    peer.offset = 2;
    peer.last_contact = now;
    peer.internal.chunks.bytes_max = 5;
    CHECK(sent_at(now + 2ms) == "2cd 4ef 6gh ");
    CHECK((peer.chunk_sent == now + 2ms && peer.internal.chunks.shortest_trip == 2ms));
    peer.offset = 8;
    CHECK(sent_at(now + 3ms) == "8ij 10k.");
    peer.offset = 11;
    CHECK(sent_at(now + 4ms) == "11.");
}

TEST_CASE("IncomingSnapshot: another snapshot begins empty, and has its own members") {
    using Chunk = lr::InstallSnapshot<std::string, lr::Membership>;
    Machine machine;
    for (const lr::LogPosition other : {lr::LogPosition{{2}, {9}}, lr::LogPosition{{1}, {8}}}) {
        parts::IncomingSnapshot<std::string, lr::Membership> incoming;
        incoming.add(machine, Chunk{{{1}, {9}}, 0, "ab", false, now, {{{{1}}}}});
        Chunk chunk{other, 2, "cd", false, now, {{{{7}}}}};
        CHECK((incoming.add(machine, chunk) == parts::ChunkState::out_of_order));
        CHECK(incoming.size() == 0);
        chunk.offset = 0;
        CHECK((incoming.add(machine, chunk) == parts::ChunkState::appended));
        CHECK((incoming.snapshot.last_included == other && incoming.snapshot.data == "cd"));
        CHECK(incoming.snapshot.membership.members.at(0).id == ReplicaId{7});
    }
}

TEST_CASE("SnapshotCopies: a copy is replaced only for a new transfer that the log has left") {
    Machine machine;
    lr::Status status;
    parts::SnapshotCopies<std::string, lr::Noop> sender;
    const auto save = [&](std::uint64_t index) {
        status.snapshot = {{1}, {index}};
        machine.saved = {status.snapshot, "abcde"};
    };
    const auto sent_to = [&](lr::Progress& peer, std::uint64_t log_base) {
        return sender.prepare(machine, peer, status, {log_base}) ? peer.next_index.value - 1 : 0;
    };
    lr::Progress first{}, second{}, third{};
    save(9);
    CHECK(sent_to(first, 5) == 9);
    save(20);
    CHECK(sent_to(second, 9) == 9);
    CHECK(sent_to(first, 10) == 9);
    CHECK(status.counters.snapshots_sent == 2);
    status.snapshot.index = {19};  // The machine returns another one than the replica knows.
    CHECK(sent_to(third, 10) == 0);
    CHECK((third.state == lr::Progress::probe));
    save(20);
    CHECK(sent_to(third, 10) == 20);
    CHECK(status.counters.snapshots_sent == 3);
}

TEST_CASE("SnapshotCopies: the spare outlasts further roles, and ends when it is sent again") {
    Machine machine;
    lr::Status status;
    parts::SnapshotCopies<std::string, lr::Noop> sender;
    sender.outgoing.snapshot = {{{1}, {9}}, "abcde"};
    for (int role = 0; role < 3; ++role) sender.on_role_ended();
    CHECK((sender.outgoing.empty() && sender.spare.index() == Index{9}));
    lr::Progress peer{};
    REQUIRE(sender.prepare(machine, peer, status, Index{9}));
    CHECK((sender.spare.empty() && sender.outgoing.snapshot.data == "abcde"));
}

}  // namespace
