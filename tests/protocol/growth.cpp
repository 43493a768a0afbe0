// What a cluster holds does not grow while it is partitioned and a disk hangs, however long.
//
// Labels: slow nightly_only long_with_sanitizers
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../support/sanitized.hpp"
#include "../support/support.hpp"
#include "../testing/little_raft_testing/model/inspect.hpp"
#include "little_raft.hpp"

namespace {
std::size_t live_bytes = 0;
constexpr std::size_t head = alignof(std::max_align_t);
}  // namespace

// The size stands before each. Not inline: g++ would see new and free meet.
[[gnu::noinline]] void* operator new(std::size_t size) {
    void* memory = std::malloc(head + size);
    if (!memory) std::abort();
    live_bytes += *static_cast<std::size_t*>(memory) = size;
    return static_cast<char*>(memory) + head;
}
[[gnu::noinline]] void operator delete(void* memory) noexcept {
    if (!memory) return;
    void* whole = static_cast<char*>(memory) - head;
    live_bytes -= *static_cast<std::size_t*>(whole);
    std::free(whole);
}
[[gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept {
    operator delete(memory);
}

namespace {

namespace lr = little_raft;
using namespace std::chrono_literals;
using lr::Index;
using lr::ReplicaId;
using lr::Term;

struct Put {
    std::uint64_t id = 0;
    std::string value;
    std::uint64_t get_id() const { return id; }
    std::size_t get_size() const { return value.size(); }
};

/// It keeps the sum of what it applied, and asks for a read in each poll.
struct Machine {
    using Transition = Put;
    using SnapshotData = std::string;
    using Read = std::uint64_t;

    std::vector<Put> pending;
    std::uint64_t sum = 0;
    std::uint64_t applied = 0, abandoned = 0, reads = 0, reads_abandoned = 0, snapshots = 0;
    std::optional<lr::Snapshot<std::string>> saved;

    void register_transition_state(std::uint64_t, lr::TransitionState state) {
        abandoned += state == lr::TransitionState::abandoned_not_leader ? 1 : 0;
    }
    void apply_transition(const Put& put) {
        ++applied;
        sum += put.id * put.value.size();
    }
    std::vector<Put> get_pending_transitions() { return std::exchange(pending, {}); }

    std::optional<lr::Snapshot<std::string>> get_snapshot() { return saved; }
    std::string create_snapshot(Index index, Term term) {
        ++snapshots;
        saved = {{term, index}, std::to_string(sum) + std::string(1'000, ' ')};
        return saved->data;
    }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) {
        saved = snapshot;
        sum = std::stoull(snapshot.data);
    }

    std::vector<Read> get_pending_reads() { return {0}; }
    void apply_read(Read) { ++reads; }
    void abandon_read(Read) { ++reads_abandoned; }
};

using Message = lr::MessageOf<Machine>;

struct Wire {
    std::vector<Message> inbox, sent;
    void send_message(ReplicaId, Message message) { sent.push_back(std::move(message)); }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}
};

/// It keeps nothing, since nobody starts again here.
struct Disk {
    bool hangs = false;
    std::uint64_t asked = 0;
    lr::StoredState<Put> load() { return {}; }
    void save_vote(Term, std::optional<ReplicaId>) {}
    void append(Index, const std::vector<lr::Entry<Put>>&) {}
    void compact(lr::LogPosition) {}
    std::optional<bool> sync() {
        ++asked;
        if (hangs) return std::nullopt;
        return true;
    }
};

using Node = support::NodeOf<Machine, Disk, Wire>;

constexpr std::size_t count = 5;
constexpr lr::Options<Machine> options{.snapshot_delta = 200,
                                       .snapshot_trailing = 50,
                                       .append_bytes_max = 4'000,
                                       .inflight_messages_max = 8,
                                       .inflight_bytes_max = 16'000,
                                       .uncommitted_entries_max = 300};

struct Cluster : support::GroupOf<Node> {
    std::array<lr::Time, count> deadlines{};
    std::uint64_t proposed = 0;

    Cluster() : GroupOf(count, options) {}

    /// A millisecond, in which messages go back and forth a few times.
    void tick(bool proposes) {
        for (Node& node : nodes) {
            node.now += 1ms;
            if (proposes)
                node.machine.pending.push_back({++proposed, std::string(proposed % 100, 'x')});
        }
        for (int round = 0; round < 4; ++round) {
            for (Node& node : nodes) {
                lr::Time& deadline = deadlines[node.id.value - 1];
                bool due = deadline <= node.now || !node.wire.inbox.empty();
                if (!due && !(round == 0 && proposes)) continue;
                deadline = node.poll();
                collect(node);
                deliver();
            }
        }
    }

    bool agree() const {
        return std::all_of(nodes.begin(), nodes.end(), [&](const Node& node) {
            return node.machine.sum == nodes[0].machine.sum;
        });
    }
};

}  // namespace

TEST_CASE("nothing grows in 10^6 ticks of a partition and of a disk that hangs") {
    constexpr std::uint64_t ticks = 1'000'000 / one_in;
    constexpr std::uint64_t samples = 20;
    Cluster cluster;
    while (cluster.leader() == 0) cluster.tick(false);
    // The first leader is cut off for good, and another replica never gets to the end of a sync.
    std::uint64_t first = cluster.leader();
    std::uint64_t hung = first % count + 1;
    for (int i = 0; i < 100; ++i) cluster.tick(true);
    REQUIRE(cluster.agree());
    cluster.isolate(first);
    cluster[hung].disk.hangs = true;
    for (int i = 0; i < 20'000; ++i) cluster.tick(true);
    std::uint64_t leader = cluster.leader();
    REQUIRE(leader != 0);
    REQUIRE(leader != first);

    std::array<std::size_t, samples> most{};  // Bytes, at most in each part of the time.
    std::size_t waiting = 0, length = 0, inflight = 0;
    for (std::uint64_t tick = 0; tick < ticks; ++tick) {
        cluster.tick(true);
        std::size_t& part = most[tick * samples / ticks];
        part = std::max(part, live_bytes);
        for (const Node& node : cluster.nodes) {
            const Node::Replica& replica = *node.replica;
            const lr::Status& status = replica.status();
            waiting = std::max(waiting, lr::detail::Inspect::waiting(replica));
            length = std::max(length, status.last_log_index + 1 - status.first_log_index);
            for (const lr::Progress& peer : status.progress)
                inflight = std::max(inflight, peer.internal.inflight.size());
        }
    }
    std::size_t early = *std::max_element(most.begin(), most.begin() + samples / 2);
    std::size_t late = *std::max_element(most.begin() + samples / 2, most.end());
    CAPTURE(early);
    CHECK(late <= early + early / 50);
    CHECK(waiting <= 10);
    CHECK(length <=
          options.snapshot_delta + options.snapshot_trailing + 2 * options.uncommitted_entries_max);
    CHECK(inflight <= options.inflight_messages_max);

    // It was not idle meanwhile, and what it held back was not lost.
    CHECK(cluster.leader() == leader);
    CHECK(cluster[leader].machine.applied > ticks);
    CHECK(cluster[leader].machine.snapshots > ticks / 300);
    CHECK(cluster[leader].machine.reads > ticks);
    CHECK(cluster[first].machine.abandoned > ticks);
    CHECK(cluster[first].machine.reads_abandoned > ticks);
    CHECK(cluster[hung].disk.asked > ticks / 50);
    CHECK_FALSE(cluster.agree());
    cluster.cut.clear();
    cluster[hung].disk.hangs = false;
    for (int i = 0; i < 20'000 && !cluster.agree(); ++i) cluster.tick(false);
    CHECK(cluster.agree());
    MESSAGE(cluster.proposed, " transitions proposed, ", cluster[leader].machine.applied,
            " applied, ", cluster[leader].machine.snapshots, " snapshots; at most ", early,
            " bytes in the first half and ", late, " in the second; at most ", waiting,
            " messages waited for a disk");
}
