// A database of 200 GB gets 10 MB/s of writes, on links of 1 Gbit/s and in virtual time. Entries
// and chunks only claim their size. The leader's program keeps entries up to the size of the
// database.
//
// Labels: slow long_with_sanitizers
#include <doctest/doctest.h>

#include <array>
#include <map>

#include "little_raft.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;

constexpr std::uint64_t database_bytes = 200'000'000'000, write_bytes = 200'000;
constexpr Duration tick = 20ms;  // Each tick has a write.
constexpr Duration link_time_per_byte = 8ns, disk_time_per_byte = 5ns, apply_time_per_byte = 10ns;

struct Write {
    std::uint64_t id = 0;
    std::uint64_t get_id() const { return id; }
    std::uint64_t get_size() const { return write_bytes; }
};

struct Bytes {
    std::uint64_t size = 0;
    std::uint64_t get_raft_size() const { return size; }
};

struct Database {
    using Transition = Write;
    using SnapshotData = Bytes;

    std::vector<Write> get_pending_transitions() { return std::exchange(pending, {}); }
    void register_transition_state(std::uint64_t, TransitionState) {}
    RaftApplyStep apply_transition(const Write& write) {
        if (time_left <= 0ns) return RaftApplyStep::not_now;
        time_left -= apply_time_per_byte * write_bytes;
        if (write.id != ++last_write) FAIL("a write is lost or repeated");
        return RaftApplyStep::done;
    }

    Bytes create_snapshot(Index index, Term term) {
        return saved.emplace(Snapshot<Bytes>{{term, index}, {database_bytes}}).data;
    }
    std::optional<Snapshot<Bytes>> get_snapshot() { return saved; }
    void set_snapshot(const Snapshot<Bytes>& snapshot) {
        saved = snapshot;
        last_write = snapshot.last_included.index.value;
    }
    std::optional<Bytes> read_raft_chunk(const Bytes& all, std::uint64_t offset,
                                         std::uint64_t most) {
        return Bytes{std::min(most, all.size - offset)};
    }
    bool append_raft_chunk(Bytes& received, const InstallSnapshot<Bytes>& chunk) {
        received.size += chunk.data.size;
        return true;
    }

    std::vector<Write> pending;
    std::optional<Snapshot<Bytes>> saved;
    std::uint64_t last_write = 1;  // The id of a write is its index.
    Duration time_left = {};       // In this tick.
};

struct Mailboxes {
    void send_message(ReplicaId, MessageOf<Database> message) { out.push_back(std::move(message)); }
    std::vector<MessageOf<Database>> receive_messages() { return std::exchange(in, {}); }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}

    std::vector<MessageOf<Database>> in, out;
};

struct Host {
    ReplicaId id;
    Mailboxes mail = {};
    Database database = {};
    Replica<Mailboxes, Database> replica{id,
                                         {{1}, {2}, {3}},
                                         mail,
                                         database,
                                         no_storage,
                                         {.snapshot_delta = UINT64_MAX,
                                          .snapshot_chunk_bytes = 2 << 20,
                                          .incremental_snapshots = true}};
};

/// Replica 1 leads, and replica 3 may be away.
class Site {
 public:
    explicit Site(bool begins_away) : is_away(begins_away) {
        leader.campaign();
        run_for(30s);
        REQUIRE(status.role == Role::leader);
    }

    void run_for(Duration time) {
        for (const Time end = now + time; now < end;) step();
    }
    bool is_level_within(Duration time) {
        is_away = false;
        bytes_sent = 0;
        for (const Time end = now + time; now < end; step())
            if (hosts[2].database.last_write + 10 > status.commit_index.value) return true;
        return false;
    }

    std::array<Host, 3> hosts{{{{1}}, {{2}}, {{3}}}};
    Replica<Mailboxes, Database>& leader = hosts[0].replica;
    const Status& status = leader.status();
    Time now = Time(1s), disk_free_at;
    bool is_away;
    std::uint64_t bytes_sent = 0, most_in_memory = 0, most_uncommitted = 0;

 private:
    void step() {
        now += tick;
        for (; !flying_.empty() && flying_.begin()->first <= now; flying_.erase(flying_.begin()))
            hosts[flying_.begin()->second.to.value - 1].mail.in.push_back(flying_.begin()->second);
        if (status.role == Role::leader) hosts[0].database.pending = {{++last_write_}};
        for (Host& host : hosts) {
            host.database.time_left = tick;
            host.replica.poll(now);
            if (&host.replica == &leader) send_kept_entries();
            for (auto& message : std::exchange(host.mail.out, {})) transmit(std::move(message));
        }
        const std::uint64_t entries = status.last_log_index + 1 - status.first_log_index;
        most_in_memory = std::max(most_in_memory, entries * write_bytes);
        most_uncommitted = std::max(most_uncommitted, last_write_ - status.commit_index.value);
    }

    void send_kept_entries() {
        const Index first = status.first_log_index;
        leader.set_first_kept_entry(first - std::min(first.value, database_bytes / write_bytes));
        for (const Progress& peer : status.progress)
            while (disk_free_at < now + tick && leader.awaits_kept_entries(peer)) {
                disk_free_at = std::max(disk_free_at, now) + disk_time_per_byte * write_bytes;
                leader.send_kept_entries(peer.id, {status.term, peer.next_index - 1},
                                         {{status.term, Write{peer.next_index.value}}});
            }
    }

    void transmit(MessageOf<Database> message) {
        const bool is_for_third = message.to.value == 3;
        if (is_away && (is_for_third || message.from.value == 3)) return;
        std::uint64_t bytes = 50;
        if (const auto* append = std::get_if<AppendEntries<Write>>(&message.body))
            bytes += append->entries.size() * write_bytes;
        if (const auto* chunk = std::get_if<InstallSnapshot<Bytes>>(&message.body))
            bytes += chunk->data.size;
        Time& free_at = links_free_at_[message.to];
        free_at = std::max(free_at, now) + link_time_per_byte * bytes;
        if (is_for_third) bytes_sent += bytes;
        flying_.emplace(free_at, std::move(message));
    }

    std::multimap<Time, MessageOf<Database>> flying_;
    std::map<ReplicaId, Time> links_free_at_;
    std::uint64_t last_write_ = 1;
};

constexpr std::uint64_t log_limit = Options<Database>().log_bytes_max;

}  // namespace

TEST_CASE("a large database is level within a minute after an absence of five minutes") {
    Site site(/*begins_away=*/false);
    const Index had = site.status.commit_index;
    site.is_away = true;
    site.run_for(5min);
    CHECK(site.is_level_within(1min));
    CHECK(site.status.counters.snapshots_sent == 0);
    CHECK(site.bytes_sent < (site.status.commit_index - had) * write_bytes / 10 * 11);
    CHECK(site.most_in_memory < 3 * log_limit);
}

TEST_CASE("reads of kept entries that stall cause no election, and delay no write") {
    Site site(/*begins_away=*/false);
    site.is_away = true;
    site.run_for(2min);
    for (int stall = 0; stall < 3; ++stall) {
        site.disk_free_at = site.now + 5s;
        REQUIRE(!site.is_level_within(6s));
    }
    CHECK(site.is_level_within(1min));
    CHECK(site.most_uncommitted < 10);
    CHECK(site.status.term == Term{1});
    CHECK(site.hosts[2].replica.status().counters.elections_started == 0);
}

TEST_CASE("a large database reaches an empty replica in one transfer") {
    Site site(/*begins_away=*/true);
    CHECK(site.is_level_within(40min));
    CHECK(site.status.counters.snapshots_sent == 1);
    CHECK(site.most_in_memory < 6 * log_limit);
}
