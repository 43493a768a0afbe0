// How large the log may grow: when a snapshot is due because of bytes, what stays behind one, and
// what a leader keeps for a follower that is sent one.
#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../support/support.hpp"
#include "little_raft.hpp"

namespace {

using support::Index;
using support::ReplicaId;
using support::Term;
namespace lr = little_raft;
using lr::AppendEntriesResponse;
using lr::Progress;

struct Blob {
    std::uint64_t id = 0;
    std::uint64_t bytes = 0;
    std::shared_ptr<int> payload = {};
    std::uint64_t get_id() const { return id; }
    std::uint64_t get_size() const { return bytes; }
};

/// Its state takes as many bytes as the test says.
struct Store {
    using Transition = Blob;
    using SnapshotData = std::string;
    std::vector<Blob> pending = {};
    std::size_t state_bytes = 10;
    std::optional<lr::Snapshot<std::string>> saved = {};
    int snapshots = 0;

    void register_transition_state(std::uint64_t, lr::TransitionState) {}
    void apply_transition(const Blob&) {}
    std::vector<Blob> get_pending_transitions() { return std::exchange(pending, {}); }
    std::optional<lr::Snapshot<std::string>> get_snapshot() { return saved; }
    std::string create_snapshot(Index index, Term term) {
        ++snapshots;
        saved = lr::Snapshot<std::string>{{term, index}, std::string(state_bytes, 'x')};
        return saved->data;
    }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) { saved = snapshot; }
};

struct Wire {
    using Message = lr::MessageOf<Store>;
    std::vector<Message> inbox = {}, sent = {};
    void send_message(ReplicaId, Message message) { sent.push_back(std::move(message)); }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}
};

/// Replica 1 leads in term 1. Replica 3 acknowledges all that it is sent, replica 2 what the test
/// says.
struct Leader {
    Store store;
    Wire wire;
    lr::Replica<Wire, Store> replica;
    lr::Time now = {};
    std::uint64_t last_id = 0;

    explicit Leader(const lr::Options<Store>& options)
        : replica(ReplicaId{1}, {{2}, {3}}, wire, store, lr::no_storage, options) {
        replica.poll(now);
        pass(std::chrono::seconds(2));
        answer(2, lr::RequestVoteResponse{true, true}, 0);
        answer(3, lr::RequestVoteResponse{true, true}, 0);
        answer(3, lr::RequestVoteResponse{false, true});
        acknowledge();
    }

    void pass(lr::Duration time) { replica.poll(now += time); }
    void answer(std::uint64_t from, auto body, std::uint64_t term = 1) {
        wire.inbox.push_back({{from}, {1}, {term}, body});
        replica.poll(now);
    }
    void acknowledge() {
        Index last = replica.status().last_log_index;
        answer(3, AppendEntriesResponse{true, last, {}, 0, now});
        while (replica.status().last_applied < last) replica.poll(now);
    }
    void write(std::uint64_t bytes) {
        store.pending.push_back({++last_id, bytes});
        replica.poll(now);
        acknowledge();
    }
    std::uint64_t entries() const {
        return replica.status().last_log_index.value + 1 - replica.status().first_log_index.value;
    }
    /// Replica 2 has nothing. It answers the heartbeat that comes now.
    void send_snapshot_to_2() {
        pass(std::chrono::milliseconds(50));
        Index asked = replica.status().progress.at(1).next_index - 1;
        answer(2, AppendEntriesResponse{false, asked, {}, 0, now});
        REQUIRE(replica.status().progress.at(1).state == Progress::snapshot);
    }
};

}  // namespace

TEST_CASE("a snapshot is due when the log outgrows its limit, however few its entries") {
    Leader leader({.log_bytes_max = 10'000});
    for (int i = 0; i < 100; ++i) {
        leader.write(1'000);
        CHECK(leader.entries() <= 20);
    }
    CHECK(leader.store.snapshots >= 9);
    CHECK(leader.store.snapshots <= 11);
}

TEST_CASE("without a limit in bytes, the number of entries alone decides") {
    Leader leader({.snapshot_delta = 50, .snapshot_trailing = 0, .log_bytes_max = 0});
    for (int i = 0; i < 99; ++i) leader.write(1'000'000);
    CHECK(leader.store.snapshots == 2);
}

TEST_CASE("a state that is larger than the limit is not saved again and again") {
    Leader leader({.log_bytes_max = 10'000});
    leader.store.state_bytes = 100'000;
    for (int i = 0; i < 300; ++i) leader.write(1'000);
    CHECK(leader.store.snapshots >= 3);
    CHECK(leader.store.snapshots <= 4);
}

TEST_CASE("snapshot_delta waits until the log has grown in proportion to the state") {
    struct Row {
        std::uint64_t delta, percent;
        bool incremental;
        int snapshots;
    };
    for (Row row : {Row{10, 0, false, 30},
                    {10, 5, false, 30},
                    {10, 50, false, 6},
                    {10, 200, false, 2},
                    {10, UINT64_MAX, false, 1},
                    {10, 50, true, 30},
                    {UINT64_MAX, 50, false, 0}}) {
        CAPTURE(row.percent);
        Leader leader({.snapshot_delta = row.delta,
                       .snapshot_growth_percent = row.percent,
                       .incremental_snapshots = row.incremental});
        leader.store.state_bytes = 100'000;
        for (int i = 0; i < 300; ++i) leader.write(1'000 - sizeof(lr::Entry<Blob>));
        CHECK(leader.store.snapshots == row.snapshots);
    }
}

TEST_CASE("by default, the bytes of snapshots stay in proportion to the writes") {
    // The scale is a hundredth: 3,000 writes here stand for 300,000.
    Leader leader({.snapshot_delta = 100, .snapshot_trailing = 0});
    std::uint64_t saved = 0;
    const auto saved_after = [&](std::uint64_t writes) {
        while (leader.last_id < writes) {
            const int before = leader.store.snapshots;
            leader.store.state_bytes += 100;
            leader.write(100);
            if (leader.store.snapshots > before) saved += leader.store.state_bytes;
        }
        return saved;
    };
    const std::uint64_t at_first = saved_after(3'000);
    CHECK(saved_after(30'000) <= 30 * at_first);
}

TEST_CASE("with incremental snapshots, the log keeps to its limit however large the state is") {
    Leader leader(
        {.snapshot_delta = UINT64_MAX, .log_bytes_max = 10'000, .incremental_snapshots = true});
    leader.store.state_bytes = 100'000;
    for (int i = 0; i < 100; ++i) {
        leader.write(1'000);
        CHECK(leader.entries() <= 20);
    }
}

TEST_CASE("the log behind a large snapshot stays until it is four times as large") {
    Leader leader({.snapshot_trailing = 0, .log_bytes_max = 10'000});
    leader.store.state_bytes = 100'000;
    for (int i = 0; i < 30; ++i) leader.write(1'000);
    leader.send_snapshot_to_2();
    Index needed = leader.replica.status().progress.at(1).next_index;
    for (int i = 0; i < 350; ++i) leader.write(1'000);
    CHECK(leader.replica.status().first_log_index <= needed);
    for (int i = 0; i < 500; ++i) {
        leader.write(1'000);
        CHECK(leader.entries() <= 500);
    }
}

TEST_CASE("a leader keeps the log for a follower that is sent a snapshot, within a limit") {
    Leader leader({.snapshot_trailing = 0, .log_bytes_max = 10'000});
    for (int i = 0; i < 30; ++i) leader.write(1'000);
    leader.send_snapshot_to_2();
    Index needed = leader.replica.status().progress.at(1).next_index;
    for (int i = 0; i < 25; ++i) leader.write(1'000);
    CHECK(leader.replica.status().snapshot.index > needed);
    CHECK(leader.replica.status().first_log_index <= needed);

    SUBCASE("so it continues where the snapshot ends") {
        leader.wire.sent.clear();
        leader.answer(2, AppendEntriesResponse{true, needed - 1, {}, 0, leader.now});
        CHECK(leader.replica.status().progress.at(1).state == Progress::replicate);
        CHECK(leader.replica.status().counters.snapshots_sent == 1);
    }
    SUBCASE("but not more than four times the limit") {
        for (int i = 0; i < 200; ++i) {
            leader.write(1'000);
            CHECK(leader.entries() <= 55);
        }
    }
    SUBCASE("and not when it is silent") {
        for (int i = 0; i < 100; ++i) {
            leader.pass(std::chrono::milliseconds(50));
            leader.acknowledge();
        }
        for (int i = 0; i < 12; ++i) leader.write(1'000);
        CHECK(leader.replica.status().first_log_index > needed);
        CHECK(leader.entries() <= 12);
    }
}

TEST_CASE("after any number of snapshots, just those entries stay that fit into the limit") {
    Leader leader({.log_bytes_max = 10'000});
    std::vector<std::uint64_t> total = {0, sizeof(lr::Entry<Blob>)};  // The bytes up to each index.
    for (std::uint64_t i = 0; i < 600; ++i) {
        const std::uint64_t bytes = i * i % 7 * 400;
        total.push_back(total.back() + sizeof(lr::Entry<Blob>) + bytes);
        const std::uint64_t unsaved =
            total.back() - total[leader.replica.status().snapshot.index.value];
        leader.write(bytes);
        const lr::Status& status = leader.replica.status();
        REQUIRE(status.log_bytes_since_snapshot == (unsaved > 10'000 ? 0 : unsaved));
        if (unsaved <= 10'000) continue;
        REQUIRE(total.back() - total[status.first_log_index.value - 1] <= 10'000);
        REQUIRE(total.back() - total.at(status.first_log_index.value - 2) > 10'000);
    }
}

TEST_CASE("a follower's claim on the log follows what it acknowledges, and ends with the term") {
    Leader leader({.snapshot_delta = 10, .snapshot_trailing = 0});
    const auto first_after_a_snapshot = [&] {
        for (int i = 0; i < 10; ++i) leader.write(1);
        return leader.replica.status().first_log_index;
    };
    REQUIRE(first_after_a_snapshot() == Index{11});
    leader.send_snapshot_to_2();
    CHECK(first_after_a_snapshot() == Index{11});
    leader.answer(2, AppendEntriesResponse{true, Index{15}, {}, 0, leader.now});
    CHECK(first_after_a_snapshot() == Index{16});
    leader.answer(3, lr::AppendEntries<Blob>{{{1}, {31}}, {32}, {{{2}, Blob{}}}}, 2);
    leader.replica.request_snapshot();
    leader.replica.poll(leader.now);
    CHECK(leader.replica.status().first_log_index == Index{33});
}

TEST_CASE("polls free a long compacted log without waiting for the next snapshot") {
    constexpr std::uint64_t length = 6000;
    Store store;
    Wire wire;
    lr::Replica<Wire, Store> replica(ReplicaId{1}, {}, wire, store, lr::no_storage,
                                     {.snapshot_delta = length, .snapshot_trailing = 0});
    const auto payload = std::make_shared<int>();
    for (int poll = 0; poll < 100; ++poll) {
        if (poll == 5)
            for (std::uint64_t id = 1; id < length; ++id) store.pending.push_back({id, 0, payload});
        replica.poll(lr::Time{} + std::chrono::seconds(poll));
    }
    REQUIRE(store.snapshots == 1);
    CHECK(payload.use_count() == 1);
}
