// The kept log has exactly the committed entries, whatever else its segments hold, and keeps them
// within its limits.
#include "little_raft/node/cluster/snapshots/kept_sender.hpp"
#include "tests/node/fixtures/stored_files.hpp"

namespace {

using namespace storage_tests;

/// A Wal with a KeptLog. The text of each entry is its position.
struct Keeper {
    explicit Keeper(std::uint64_t seed = 1) : process(seed) {
        process.make_directory("/data");
        open();
    }

    void open() {
        wal.reset();
        process.restart();
        wal.emplace("/data", Logger{}, 4 * log_block);
        kept = &wal->begin_keeping("/data", [this] { return snapshot_bytes; });
    }

    Index last() const { return {terms.size() - 1}; }
    LogPosition at(Index index) const { return {terms[index.value], index}; }
    std::string text_at(Index index) const {
        return fmt::format("<{}/{}>", at(index).term.value, index.value) + padding;
    }

    void append(std::uint64_t count) {
        LogChanges<Proposal, Membership> changes{.first = last() + 1};
        for (; count > 0; --count) {
            terms.push_back(term);
            changes.entries.push_back(entry_with(term.value, text_at(last())));
        }
        wal->write(changes);
    }
    /// A later leader has other entries after this entry.
    void overrule_after(Index index) {
        terms.resize(index.value + 1);
        ++term.value;
    }
    void compact(Index index) { wal->write({.compacted = at(base = index)}); }
    void append_and_compact(int batches) {
        for (; batches > 0; --batches) append(1);
        compact(last());
    }
    void trim(std::uint64_t room = unlimited_room) {
        while (wal->trim_kept(room)) continue;
    }

    Stored::Entries read(const KeptSegment& segment) const {
        return read_kept_entries<Proposal, Membership, SimulatedDisk>(segment, kept->marker());
    }
    void require_committed_entries() const {
        for (Index index = kept->base(); index < base;) {
            const KeptSegment segment = kept->find(index + 1).value();
            if (segment.range.before.index == index) REQUIRE(segment.range.before == at(index));
            index = segment.range.before.index;
            for (const auto& [its_term, command] : read(segment)) {
                REQUIRE(its_term == at(++index).term);
                REQUIRE(contains(to_bytes(std::get<Proposal>(command)), text_at(index)));
            }
        }
    }
    std::size_t count_files() const { return process.volume.list("/data/kept").size(); }

    SimulatedProcess process;
    std::string padding;
    std::uint64_t snapshot_bytes = 1 << 30;
    std::optional<Wal<Proposal, Membership, SimulatedDisk>> wal;
    KeptLog<SimulatedDisk>* kept = nullptr;
    std::vector<Term> terms{Term{}};  ///< By index. Up to the base, they are committed.
    Term term{1};
    Index base;
};

/// Stands for the Replica of a leader. Its follower 3 has only entry 1, and takes all messages.
struct SendingLeader {
    explicit SendingLeader(Index base) {
        present.first_log_index = base + 1;
        for (Progress& peer : present.progress) peer.next_index = base + 1;
        present.progress.back().next_index = {2};
    }

    const Status& status() const { return present; }
    bool awaits_kept_entries(const Progress& peer) const {
        return peer.next_index < present.first_log_index;
    }
    bool send_kept_entries(ReplicaId, LogPosition prev, Stored::Entries entries) {
        present.progress.back().next_index = prev.index + entries.size() + 1;
        messages.push_back(std::move(entries));
        return true;
    }

    Status present = status_with_leader(1);
    std::vector<Stored::Entries> messages;
};

/// The messages of a KeptSender that gets a turn only when it asks for a turn.
std::vector<Stored::Entries> send_all(Keeper& log, std::uint64_t message_bytes) {
    ScriptedView view;
    view.establish({three_voters});
    SendingLeader leader(log.base);
    bool is_woken = true;
    auto wake = [&] { is_woken = true; };
    KeptSender<Proposal, SimulatedDisk> sender(*log.kept, message_bytes, wake, {});
    for (; std::exchange(is_woken, false); log.process.run_for(1s))
        sender.advance(leader, view, log.process.now());
    REQUIRE(!leader.awaits_kept_entries(leader.present.progress.back()));
    sender.advance(leader, view, log.process.now());
    CHECK(sender.is_idle());
    return leader.messages;
}

}  // namespace

TEST_CASE("kept_entries_are_the_committed_entries") {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        INFO("seed ", seed);
        Keeper log(seed);
        log.padding.resize(seed % 2 * log_block);  // Without padding, segments are packed.
        Random& random = log.process.random;
        auto draw_index = [&] { return log.base + random.below(log.last() - log.base + 1); };
        Index may_lack{1};
        for (int step = 0; step < 120; ++step) {
            if (random.one_in(8)) log.overrule_after(draw_index());
            log.append(1 + random.below(3));
            if (random.one_in(6)) log.compact(draw_index());
            if (random.one_in(
                    25)) {  // A leader's snapshot ends within a conflicting tail, or later.
                log.overrule_after(draw_index());
                log.terms.insert(log.terms.end(), 1 + random.index(6), log.term);
                log.compact(may_lack = log.last());
            }
            if (random.one_in(15)) {
                const bool loses_power = random.one_in(3);
                // Without a file, the term before the first segment is unknown.
                if (loses_power || log.count_files() == 0 || log.kept->needs_trimming())
                    may_lack = log.base + 1;
                log.process.crash(loses_power);
                log.open();
            }
            log.trim();
            REQUIRE(log.kept->base() <= may_lack);
            if (step % 4 == 0) log.require_committed_entries();
        }
    }
}

TEST_CASE("kept_log_notices_damage_that_hides_an_overruling_batch") {
    Keeper log;
    log.append(3);
    log.overrule_after({1});
    log.append(2);
    log.compact({3});
    const KeptSegment segment = log.kept->find({2}).value();
    std::string& bytes = bytes_at(log.process.volume, segment.path);
    bytes[bytes.find(log.text_at({2}))] = '?';
    CHECK(contains(disk_error_of([&] { log.read(segment); }), "is damaged"));
}

TEST_CASE("kept_log_gives_up_its_oldest_files_first") {
    Keeper log;
    log.append_and_compact(100);
    const std::uint64_t bytes = log.kept->bytes_on_disk();
    std::string cause;
    SUBCASE("no member claims them") {
        log.kept->release({50});
        CHECK(log.kept->base() <= Index{50});
        cause = "silent";
    }
    SUBCASE("the snapshot is smaller") {
        log.snapshot_bytes = bytes / 2;
        log.append_and_compact(1);
        cause = "larger than the snapshot";
    }
    SUBCASE("there is no spare room") {
        while (log.kept->bytes_on_disk() > bytes / 2) REQUIRE(log.wal->trim_kept(0));
        cause = "not enough disk space";
    }
    SUBCASE("a file cannot be read") {
        REQUIRE(log.kept->capacity() > 0);
        while (log.kept->bytes_on_disk() > bytes / 2) {
            log.kept->give_up(log.kept->base() + 1);
            log.trim();
        }
        CHECK(log.kept->capacity() == 0);  // So a transfer relies on the log in memory.
        cause = "cannot be read";
    }
    SUBCASE("another file needs their room") {
        remove_spare_files<SimulatedDisk>("/data");
        log.process.volume.faults.capacity = log.process.volume.bytes_used();
        require_room<SimulatedDisk>("/data/snapshot.new", bytes / 2, "/data");
        cause = "gap";
    }
    log.trim();
    CHECK(contains(log.kept->why_cut(), cause));
    CHECK(log.kept->bytes_on_disk() > bytes / 3);
    CHECK(log.kept->bytes_on_disk() < bytes * 6 / 10);
    log.require_committed_entries();
}

TEST_CASE("kept_log_takes_half_of_the_spare_room_where_no_snapshot_fits") {
    Keeper log;
    const std::uint64_t half = 40 * log_block;
    const std::uint64_t spare = 2 * half + SimulatedDisk::tuning().segment_bytes;
    REQUIRE(spare < log.snapshot_bytes);
    for (int round = 0; round < 50; ++round) {
        while (log.wal->trim_kept(spare - log.kept->bytes_on_disk())) continue;
        CHECK(log.kept->bytes_on_disk() <= half);
        log.padding.resize(log_block);
        log.append_and_compact(2);
    }
    CHECK(log.kept->bytes_on_disk() > half * 3 / 4);
    log.require_committed_entries();
}

TEST_CASE("kept_log_stays_while_a_save_uses_the_room_that_was_reserved_for_it") {
    constexpr std::uint64_t snapshot_bytes = 1 << 30;
    Directory data;
    data.options.segment_bytes = log_block;
    Stored& storage = data.open();
    const KeptLog<SimulatedDisk>& kept = storage.begin_keeping();
    for (Index index{1}; index <= Index{10}; ++index) {
        storage.append(index, {entry_with(1, std::string(log_block, 'e'))});
        storage.sync_and_wait();
    }
    storage.write_snapshot(snapshot_at(10, std::string(100'000, 's')));
    storage.compact({{1}, {10}});
    storage.sync_and_wait();
    const std::uint64_t bytes = kept.bytes_on_disk();
    REQUIRE(bytes > 0);

    DiskRoom<SimulatedDisk>& room = storage.manage_room();
    room.expect({.last = snapshot_bytes, .has_news = true});
    const auto kept_with = [&](std::uint64_t free) {
        data.process.volume.faults.steady_room = free;
        data.process.run_for(2s);
        storage.maybe_measure_room(data.process.now());
        data.process.run_for(1s);
        return kept.bytes_on_disk();
    };
    CHECK(kept_with(snapshot_bytes * 3 / 2) == bytes);
    room.next_snapshot().set_saving(true);
    CHECK(kept_with(snapshot_bytes / 2) == bytes);
    CHECK(kept_with(0) == 0);
}

TEST_CASE("kept_log_reuses_only_the_files_of_its_own_process") {
    for (const bool restarts : {false, true}) {
        Keeper log;
        log.padding.resize(log_block * 3 / 2);
        log.append_and_compact(20);
        put_file(log.process.volume, "/data/kept/notes", "of an operator");
        if (restarts) log.open();
        log.kept->release(log.last());
        log.trim();
        CHECK(names_in_data(log.process.volume, "spare.").empty() == restarts);
        CHECK(log.process.volume.list("/data/kept") == Texts{"notes"});
    }
}

TEST_CASE("kept_log_offers_nothing_of_an_earlier_log") {
    Keeper log;
    log.append_and_compact(20);
    SimulatedSegments::destroy("/data");
    log.open();
    log.trim();
    CHECK(!log.kept->find({5}));
    CHECK(log.count_files() == 0);
}

TEST_CASE("kept_log_leaves_room_for_a_whole_snapshot_beyond_the_wanted_room") {
    constexpr std::uint64_t snapshot_bytes = 100 * log_block;
    Directory directory;
    directory.options.segment_bytes = log_block;
    Stored& storage = directory.open();
    const auto& kept = storage.begin_keeping();
    const auto& room = storage.manage_room();
    for (Index index{1}; index <= Index{20}; ++index) {
        storage.append(index, {entry_with(1, std::string(log_block, 'e'))});
        storage.sync_and_wait();
    }
    storage.save_snapshot(snapshot_at(20, std::string(snapshot_bytes, 's')));
    storage.compact({{1}, {20}});
    storage.sync_and_wait();

    Volume& volume = directory.process.volume;
    const std::uint64_t bytes = kept.bytes_on_disk();
    volume.faults.capacity =
        volume.bytes_used() + room.report().wanted + snapshot_bytes - bytes / 2;
    for (int turn = 0; turn < 30; ++turn) {
        storage.maybe_measure_room(directory.process.now());
        directory.process.run_for(1s);
    }
    CHECK(kept.bytes_on_disk() > bytes / 3);
    CHECK(kept.bytes_on_disk() < bytes * 2 / 3);
}

TEST_CASE("kept_entries_travel_in_messages_of_limited_size") {
    Keeper log;
    log.padding.resize(1'000);
    for (int batch = 0; batch < 4; ++batch) log.append(10);
    log.compact(log.last());
    for (const auto& message : send_all(log, 3'000)) CHECK(message.size() <= 2);
    CHECK(send_all(log, 1).size() == 39);
}

TEST_CASE("kept_memberships_travel_with_the_present_addresses") {
    Keeper log;
    log.append(1);
    const std::vector<Member> old{{{2}, "before-the-move:1"}, {{9}, "removed:1"}};
    log.wal->write({.first = Index{2}, .entries = {{log.term, Membership{old, old}}}});
    log.terms.push_back(log.term);
    log.compact({2});
    const auto sent = std::get<Membership>(send_all(log, 1).at(0).at(0).command);
    for (const auto& half : {sent.members, sent.outgoing}) {
        CHECK(half.at(0).address == voter(2).address);
        CHECK(half.at(1).address == "removed:1");
    }
}
