// What a replica keeps on disk. The replica goes on during a sync: a thread of the storage waits
// for the disk, or the loop submits a direct append and later hears of its end.
//
//     raft.index, raft.N   term, vote and log; see Segments
//     kept/                earlier entries, for members that lag; see KeptLog
//     snapshot             the last one; see SnapshotStore
//     replica              whose directory this is, and how it began; see ReplicaFile
//     voters               the fixed list of voters, only if Config is Noop
//     lock                 held by the process that has the directory
#ifndef LITTLE_RAFT_NODE_STORAGE_HPP
#define LITTLE_RAFT_NODE_STORAGE_HPP

#include <atomic>
#include <functional>
#include <mutex>

#include "../util/out_of_memory.hpp"
#include "compaction_room.hpp"
#include "disk_room.hpp"
#include "history.hpp"
#include "replica_file.hpp"
#include "snapshot_draft.hpp"
#include "snapshot_store.hpp"
#include "wal.hpp"

namespace little_raft::node {

namespace detail {

/// Throws unless the directory's snapshot, which ends at `covered`, reaches the start of its log.
inline void require_snapshot_before_log(const std::string& directory, Index covered,
                                        LogPosition log_base) {
    if (covered >= log_base.index) return;
    const char* state = covered == Index{} ? "is missing" : "is older than the log";
    throw DiskError::of_damage(fmt::format(
        "{}/snapshot {}, so there is a gap between the state and the log", directory, state));
}

}  // namespace detail

/// Satisfies Storage. What it is told is collected, and sync() gives it to a thread that writes it
/// as one batch, hence with one sync, and then calls `ended`.
///
/// A leader's snapshot is collected in the same way and written before that batch. So it is durable
/// before the log that it replaces is cut on disk, and before an answer leaves that depends on it:
/// this is what the library wants of a snapshot, and the replica does not wait for it.
template <class T, class Config = Membership, detail::Disk Disk = detail::PosixDisk>
class DiskStorage : public detail::ReplicaFile<Disk> {
    using ReplicaFile = detail::ReplicaFile<Disk>;

 public:
    using Entries = std::vector<Entry<T, Config>>;
    using Snapshot = little_raft::Snapshot<SharedBytes, Config>;
    using Snapshots = detail::SnapshotStore<Config, Disk>;
    using Draft = typename Snapshots::Draft;
    using OpenSnapshot = std::shared_ptr<const typename Snapshots::Open>;

    /// Opens the directory, makes it if there is none, and reads what is there. Throws DiskError if
    /// that fails, or if it is damaged or another replica's. `ended` is called in the storage's
    /// thread: let it wake the replica's loop. `before_sync` is called on the loop, before each
    /// sync begins.
    DiskStorage(
        const StorageOptions& options, std::function<void()> ended,
        std::function<void()> before_sync = [] {})
        : ReplicaFile(options, {.write_soon = [this] { write_replica_file_soon(); },
                                .fail = [this](const std::string& why) { fail(why); }}),
          ended_(std::move(ended)),
          before_sync_(std::move(before_sync)) {
        if (this->was_found()) log_size({options.on_event});
        if (this->was_found() && !Disk::exists(directory_ + "/raft.index"))
            throw DiskError::of_damage(directory_ + "/raft.index is missing");
        log_.emplace(directory_, detail::Logger{options.on_event}, options.segment_bytes);
        stored_ = log_->load();
        log_allows_direct_appends_ = log_->segments().allows_direct_appends();
        snapshots_.open({options.on_event});
        has_log_ = snapshots_.latest() || stored_.term.value > 0 || !stored_.entries.empty();
        this->claim(options, {.marker = log_->marker(),
                              .exists = has_log_,
                              .address = find_stored_address(options.id)});
        snapshots_.remove_leftovers();
        Disk::sync_parents(directory_);
    }

    ~DiskStorage() { close(); }

    /// Waits for the sync that is on. Nothing may be written afterwards.
    void close() {
        if (closes_.exchange(true)) return;
        await_direct_append();
        worker_.post([this] { attempt([this] { log_->seal(); }); });
        worker_.stop();
    }

    /// Nothing is written any more, and each sync fails.
    void stop_writing() { fail("the replica has stopped"); }

    /// For a program without a Driver. As stop_writing(), and error() then gives this reason.
    void fail(const std::string& why) {
        std::lock_guard lock(mutex_);
        if (!has_failed_) error_ = why;
        has_failed_ = true;
    }

    /// For the same programs: calls `ended`.
    void wake_loop() const { ended_(); }

    /// Changes the fixed list of voters, given the arguments that the Replica will get. Safety:
    /// call it only while all replicas are stopped; see the guide's membership.md. Throws
    /// DiskError.
    void replace_voters(ReplicaId id,
                        std::vector<ReplicaId> peers) requires std::is_same_v<Config, Noop> {
        peers.push_back(id);
        std::sort(peers.begin(), peers.end());
        peers.erase(std::unique(peers.begin(), peers.end()), peers.end());
        voters_file().write(to_bytes(peers));
    }

    // ----- What the library calls ----------------------------------------------------------------

    /// Safety: a fixed list of voters must stay the same; see Storage. The constructor has checked
    /// the id. Throws DiskError.
    bool claim_for_replica(
        ReplicaId id, const std::vector<ReplicaId>& voters) requires std::is_same_v<Config, Noop> {
        const auto stored = voters_file().template read_value<std::vector<ReplicaId>>();
        if (stored && stored->size() > 1) return stored == voters;
        if (stored != voters) replace_voters(id, voters);
        return true;
    }

    StoredState<T, Config> load() { return std::move(stored_); }

    void save_vote(Term term, std::optional<ReplicaId> vote) { next_.vote = {term, vote}; }
    void append(Index first, const Entries& entries) {
        next_.first = first;
        next_.entries = entries;
        if constexpr (requires(const T& transition) { transition.get_cluster_version(); })
            for (const auto& entry : entries)
                if (const T* transition = std::get_if<T>(&entry.command))
                    this->raise_cluster_version(transition->get_cluster_version());
    }
    void compact(LogPosition last_included) { next_.compacted = last_included; }

    std::optional<bool> sync() {
        if (!busy_) begin();
        if (works_) return std::nullopt;
        busy_ = false;
        job_ = {};
        return !has_failed_;
    }

    /// For a program that has no loop. Throws DiskError if the sync fails.
    void sync_and_wait() {
        std::optional<bool> written;
        while (!(written = sync())) {
            await_direct_append();
            worker_.drain();
        }
        if (!*written) throw DiskError(error());
    }

    /// Any thread may call this. On return, the file `replica` is durable. Throws DiskError.
    void flush_origin() {
        if (has_failed_) throw DiskError(error());
        this->write_changes();
    }

    // ----- What the machine calls ----------------------------------------------------------------

    /// With the next sync, before what that writes.
    void save_snapshot(Snapshot snapshot) {
        next_.snapshot = std::make_shared<const Snapshot>(std::move(snapshot));
    }

    /// For a thread of the caller's; the log is synced meanwhile. On return this snapshot or a
    /// newer one is durable. Throws DiskError.
    void write_snapshot(const Snapshot& snapshot) {
        if (has_failed_) throw DiskError(error());
        const std::lock_guard lock(draft_mutex_);
        install(*write_draft(snapshot, snapshots_.begin_own(head_of(snapshot))));
    }

    /// The last one saved, on disk or on its way there.
    std::optional<Snapshot> snapshot() {
        if (next_.snapshot) return *next_.snapshot;
        if (job_.snapshot) return *job_.snapshot;
        const OpenSnapshot open = open_snapshot();
        return open ? std::optional(detail::read_whole(open)) : std::nullopt;
    }

    // ----- Snapshots that are not in memory ------------------------------------------------------
    // These are as the three above, for finished drafts from snapshots().

    Snapshots& snapshots() { return snapshots_; }
    void save_received(std::shared_ptr<Draft> draft) { next_.received = std::move(draft); }
    void install(Draft& draft) {
        flush_origin();  // See identity().
        const std::uint64_t free = manages_room_ ? room_.read_free() : detail::unlimited_room;
        snapshots_.install(draft);
        room_.next_snapshot().on_saved(
            detail::room_beyond(draft.finished()->size(), snapshots_.linked_bytes()), free);
    }
    /// Null if there is none. It does not wait for the disk.
    OpenSnapshot open_snapshot() {
        OpenSnapshot latest = snapshots_.latest();
        const std::shared_ptr<Draft>& received = next_.received ? next_.received : job_.received;
        return received && !Snapshots::is_older(*received, latest) ? received->finished() : latest;
    }

    // ----- What was found ------------------------------------------------------------------------

    /// When it began to open the directory.
    Time opened() const { return opened_; }

    /// Whether there was a log, or at least a term, when the directory was opened.
    bool has_log() const { return has_log_; }
    /// These three look at what was found there. Call them before load().
    Index found_snapshot_index() const {
        const OpenSnapshot found = snapshots_.latest();
        return found ? found->head().last_included.index : Index{};
    }
    void refuse_missing_snapshot() const {
        detail::require_snapshot_before_log(directory_, found_snapshot_index(),
                                            stored_.last_included);
    }
    detail::History follow_found_log(const auto& on_transition) const {
        return detail::follow_log(
            detail::history_of(snapshots_.latest()), stored_,
            [&](const T& transition, LogPosition) { on_transition(transition); });
    }
    /// Before load(). A leader whose log lacks its first entry sends new replicas its snapshot.
    void drop_first_entry_if_in_snapshot() {
        const LogPosition saved = detail::history_of(snapshots_.latest()).last;
        if (stored_.last_included.index > Index{} || stored_.entries.empty()) return;
        const LogPosition first{stored_.entries.front().term, Index{1}};
        if (first.index >= saved.index || first.term > saved.term) return;
        stored_.last_included = first;
        stored_.entries.erase(stored_.entries.begin());
    }

    /// Call this before the replica serves, or it would serve an empty state.
    void refuse_unfinished_restore() const {
        if (!has_log_ && this->expects_identity())
            throw DiskError("a --restore or an import into " + directory_ +
                            " did not finish: repeat it, or empty the directory");
    }

    // ----- Direct appends ------------------------------------------------------------------------

    /// From now on, the loop submits small batches itself where the system allows that. The caller
    /// must watch the writer, and call poll_direct_append() when a write has ended.
    typename Disk::DirectWriter& enable_direct_appends() { return direct_.emplace(); }
    /// As of the last sync. Some batches still go to the thread; see may_append_directly().
    bool uses_direct_appends() const {
        return direct_ && direct_->is_available() && log_allows_direct_appends_;
    }
    void poll_direct_append() {
        if (!is_submitted_) return;
        if (const auto result = direct_->poll()) end_direct_append(*result);
    }

    // ----- The disk's room -----------------------------------------------------------------------

    /// Called before manage_room(). From now on, the log keeps entries for members that lag.
    detail::KeptLog<Disk>& begin_keeping() {
        return log_->begin_keeping(directory_, [this] {
            const OpenSnapshot latest = snapshots_.latest();
            return latest ? latest->size() : 0;
        });
    }

    /// Called before load(). From now on a sync waits for room instead of failing, and
    /// frees segments before the replica compacts its log.
    detail::DiskRoom<Disk>& manage_room(bool has_database = false) {
        if (const OpenSnapshot found = snapshots_.latest())
            room_.next_snapshot().on_found(found->size());
        make_room(/*may_free_segments=*/false);
        if (has_database) room_.next_snapshot().watch_database();
        Index index = stored_.last_included.index;
        for (const auto& entry : stored_.entries) {
            ++index;
            room_.next_snapshot().on_append(index, index, bytes_of(entry));
        }
        manages_room_ = true;
        return room_;
    }
    /// Called before the database is opened. See CompactionRoom.
    void declare_unchanging_files(detail::NeverChanges never_changes) {
        snapshots_.declare_unchanging_files(std::move(never_changes));
        compaction_room_.enable();
    }
    /// Called at the start. The entries up to this index need no more room in the database.
    void on_database_opened(Index applied) {
        room_.next_snapshot().follow_log(applied, applied, Index{UINT64_MAX});
    }
    /// For any thread. See NextSnapshot::committed_backlog.
    std::uint64_t room_for_backlog() { return room_.next_snapshot().committed_backlog(); }
    /// What a backup's file must leave free on this volume. Any thread may call this.
    std::uint64_t room_beside_backup() {
        if (!manages_room_) return 0;
        return detail::room_beyond(room_.report().wanted, room_.next_snapshot().taken());
    }
    /// Any thread may call these three functions. See DiskRoom.
    std::uint64_t room_for_commands() const {
        return manages_room_ ? room_.needed_for_commands() : 0;
    }
    void on_database_loaded() { room_.on_database_loaded(); }
    detail::RoomLevel room_level() const { return room_.level(); }
    /// Called in each turn of the loop. The thread also measures the room before each batch.
    void maybe_measure_room(Time now) {
        if (works_ || measures_ || closes_) return;
        if (!room_.is_outdated(now) && !log_->needs_trimming()) return;
        measures_ = true;
        worker_.post([this] {
            const auto result = [this] {
                return std::tuple(room_.level(), room_.usable(), room_.beyond_snapshot(),
                                  room_.next_snapshot().is_outdated());
            };
            const auto before = result();
            attempt([this] { make_room(/*may_free_segments=*/true); });
            measures_ = false;
            if (before != result()) ended_();
        });
    }

    // ----- What the loop asks --------------------------------------------------------------------

    /// True once a sync has ended of which the replica has not heard yet.
    bool has_ended() const { return busy_ && !works_; }
    /// Whether a sync is under way, on a disk that usually needs less than this.
    bool ends_sync_within(Duration time) { return works_ && figures().usual < time; }
    /// For how long the replica has waited for its sync.
    Duration waited() const { return works_ ? Disk::now() - sync_began_ : Duration{}; }
    /// Why the last sync failed. Empty: it did not.
    std::string error() {
        if (!has_failed_) return {};
        std::lock_guard lock(mutex_);
        return error_;
    }

    struct Figures {
        std::uint64_t syncs = 0;
        std::chrono::microseconds last{};   ///< How long the last one took, its writes included,
        std::chrono::microseconds usual{};  ///< ... and how long they usually do.
        std::uint64_t direct_appends = 0;   ///< The syncs that needed no thread.
    };
    Figures figures() {
        std::lock_guard lock(mutex_);
        return figures_;
    }

 private:
    detail::BasicCheckedFile<Disk> voters_file() const {
        return {directory_ + "/voters", "little_raft voters 1\n"};
    }

    /// What one sync writes.
    struct Job : detail::LogChanges<T, Config> {
        std::shared_ptr<const Snapshot> snapshot;
        std::shared_ptr<Draft> received;
    };

    /// To encode a larger batch would hold up the loop for longer than to wake the thread.
    static constexpr std::size_t direct_bytes_max = std::size_t{256} << 10;
    static constexpr std::chrono::milliseconds shortage_pause{100}, file_check_interval{1000};
    static constexpr int syncs_in_mean = 8;

    void log_size(const detail::Logger& log) const {
        double of_log = 0, of_snapshot = 0;
        for (const std::string& name : Disk::list(directory_)) {
            const auto size = static_cast<double>(Disk::size_of(directory_ + "/" + name));
            if (name.starts_with("raft.")) of_log += size;
            if (name == "snapshot") of_snapshot = size;
        }
        log.info("recovering from {}: {:.1f} MB of log, {:.1f} MB of snapshot", directory_,
                 of_log / 1e6, of_snapshot / 1e6);
    }

    /// This replica's, in the membership that is in force. Empty: it is no member there.
    std::string find_stored_address(ReplicaId id) const {
        if constexpr (std::is_same_v<Config, Membership>) {
            const detail::History history = follow_found_log([](const T&) {});
            for (const Member& member : history.membership.members)
                if (member.id == id) return member.address;
        }
        return {};
    }

    void write_replica_file_soon() {
        ++origin_jobs_;
        worker_.post([this] {
            attempt([this] {
                await_last_room(0);
                await_descriptors([this] { this->write_changes(); });
            });
            --origin_jobs_;
            ended_();
        });
    }

    void begin() {
        before_sync_();
        job_ = std::exchange(next_, {});
        if (const auto first = job_.first; first && manages_room_)
            room_.next_snapshot().on_append(*first, *first + job_.entries.size() - 1,
                                            bytes_of_job());
        busy_ = works_ = true;
        sync_began_ = Disk::now();
        if (may_append_directly()) return begin_direct_append();
        worker_.post([this] { run_job([this] { write(); }); });
    }

    /// Whatever needs more than one write to the last segment is left to the thread.
    bool may_append_directly() {
        if (!direct_ || !direct_->is_available() || has_failed_ || closes_) return false;
        // Safety: a batch must not overtake the file `replica`, or a snapshot.
        if (origin_jobs_ > 0 || job_.snapshot || job_.received || job_.compacted) return false;
        if (measures_ || room_.level() >= detail::RoomLevel::little) return false;
        if (sync_began_ >= next_file_check_) return false;
        if (!log_->segments().takes_direct_appends()) return false;
        return bytes_of_job() <= direct_bytes_max;
    }

    std::uint64_t bytes_of_job() const {
        std::uint64_t bytes = 0;
        for (const auto& entry : job_.entries) bytes += bytes_of(entry);
        return bytes;
    }

    void begin_direct_append() {
        attempt([this] {
            log_->stage(job_);
            is_submitted_ = log_->segments().submit_staged(*direct_);
        });
        if (!is_submitted_) leave_staged_to_thread();
    }

    void end_direct_append(detail::DirectResult result) {
        is_submitted_ = false;
        bool is_durable = false;
        attempt([&] { is_durable = log_->segments().end_submitted(result); });
        if (!is_durable && !has_failed_) return leave_staged_to_thread();
        count_sync(sync_began_, /*is_direct=*/true);
        works_ = false;
    }

    void await_direct_append() {
        if (is_submitted_) end_direct_append(direct_->wait());
    }

    void leave_staged_to_thread() {
        worker_.post([this] { run_job([this] { write_staged(); }); });
    }

    // ----- In the background ---------------------------------------------------------------------

    void run_job(const std::function<void()>& job) {
        const Time began = Disk::now();
        attempt(job);
        count_sync(began, /*is_direct=*/false);
        works_ = false;
        ended_();
    }

    void count_sync(Time began, bool is_direct) {
        const auto took =
            std::chrono::duration_cast<std::chrono::microseconds>(Disk::now() - began);
        log_allows_direct_appends_ = !has_failed_ && log_->segments().allows_direct_appends();
        std::lock_guard lock(mutex_);
        figures_.direct_appends += is_direct;
        ++figures_.syncs;
        figures_.last = took;
        figures_.usual += (took - figures_.usual) / syncs_in_mean;
    }

    /// After a failure nobody knows what the disk holds, so nothing that is written later may
    /// succeed.
    void attempt(const std::function<void()>& write) {
        try {
            if (!has_failed_) write();
        } catch (const std::exception& failure) {
            fail(detail::cause_of(failure));
        }
    }

    /// To the replica this looks like a slow disk.
    void await_descriptors(const std::function<void()>& write) {
        while (!detail::unless_short_of_descriptors(write)) {
            if (closes_) throw DiskError::of_code("cannot write to " + directory_, EMFILE);
            Disk::sleep_for(shortage_pause);
        }
    }

    /// Safety: `may_free_segments` writes a batch, so no other batch may be staged or submitted.
    void make_room(bool may_free_segments) {
        room_.reserve_for_compactions(compaction_room_.measure(room_.level()));
        room_.measure([&](detail::RoomLevel level, bool may_write) {
            if (log_->segments().adapt_to(level)) return true;
            if (level < detail::RoomLevel::little) return false;
            if (room_.is_short_apart_from_save() && log_->trim_kept(0)) return true;
            if (!may_free_segments || !may_write) return false;
            const OpenSnapshot saved = snapshots_.latest();
            return saved && log_->drop_covered(saved->head().last_included);
        });
        log_->trim_kept(room_.beyond_wanted());
    }

    /// A write that fails stops the replica, so it must not begin without room.
    void await_room(const auto& fits, bool may_free_segments) {
        make_room(manages_room_ && may_free_segments);
        while (manages_room_ && !fits()) {
            ended_();
            Disk::sleep_for(shortage_pause);
            if (closes_ || has_failed_)
                throw DiskError::of_code("cannot write to " + directory_, ENOSPC);
            make_room(may_free_segments);
        }
    }
    /// For a small write, which may use the last room. A direct append may be under way.
    void await_last_room(std::uint64_t bytes) {
        await_room([&] { return room_.admits(bytes, /*has_commands=*/false); },
                   /*may_free_segments=*/false);
    }

    /// Entries that a snapshot has covered meanwhile take no room.
    bool fits_job() {
        std::uint64_t bytes = 0;
        bool has_commands = false;
        Index index = job_.first.value_or(Index{});
        for (const auto& entry : job_.entries) {
            if (!log_->stores(std::exchange(index, index + 1))) continue;
            bytes += bytes_of(entry);
            has_commands |=
                std::holds_alternative<T>(entry.command) && bytes_of(entry) > sizeof(entry);
        }
        return room_.admits(bytes, has_commands);
    }

    static detail::SnapshotHead<Config> head_of(const Snapshot& snapshot) {
        return {snapshot.last_included, snapshot.membership};
    }
    static std::shared_ptr<Draft> write_draft(const Snapshot& snapshot,
                                              std::shared_ptr<Draft> draft) {
        draft->write(0, snapshot.data);
        draft->finish();
        return draft;
    }

    void write() {
        if (const auto& snapshot = job_.snapshot)
            await_descriptors([&] {
                snapshots_.install(
                    *write_draft(*snapshot, snapshots_.begin_received(head_of(*snapshot))));
            });
        if (job_.received) {
            await_descriptors([this] { snapshots_.install(*job_.received); });
            room_.next_snapshot().on_found(job_.received->finished()->size());
        }
        await_room([this] { return fits_job(); }, /*may_free_segments=*/true);
        log_->write(job_);
        if (Disk::now() >= next_file_check_) require_files();
    }

    void write_staged() {
        await_last_room(bytes_of_job());
        log_->write_staged();
    }

    /// Each sync checks the segment that it wrote to. The other files are checked once a second.
    void require_files() {
        this->lock().require_in_place();
        log_->require_files();
        detail::require_present<Disk>(this->path());
        if (snapshots_.latest()) detail::require_present<Disk>(snapshots_.path());
        next_file_check_ = Disk::now() + file_check_interval;
    }

    Time opened_ = Disk::now();
    std::function<void()> ended_, before_sync_;
    const std::string& directory_ = this->directory();
    Snapshots snapshots_{directory_, this->lock()};
    std::mutex draft_mutex_;                           // Of write_snapshot.
    std::optional<detail::Wal<T, Config, Disk>> log_;  // For whoever runs the sync.
    StoredState<T, Config> stored_;                    // Until load() takes it.
    Time next_file_check_ = {};
    bool has_log_ = false;
    detail::DiskRoom<Disk> room_{directory_};
    detail::CompactionRoom<Config, Disk> compaction_room_{snapshots_};
    std::atomic<bool> manages_room_ = false;
    std::atomic<bool> measures_ = false;  // A job does, and may use the log.

    Job next_;           // What was told since the last sync began.
    Job job_;            // What the worker writes; it is left alone while works_ is set.
    bool busy_ = false;  // The replica waits for a sync.
    Time sync_began_ = {};
    std::atomic<bool> works_ = false, has_failed_ = false, closes_ = false;
    std::atomic<int> origin_jobs_ = 0;  // That have not ended.
    std::optional<typename Disk::DirectWriter> direct_;
    std::atomic<bool> log_allows_direct_appends_ = false;
    bool is_submitted_ = false;  // The sync that is on is a direct append.

    std::mutex mutex_;  // Of the next two.
    std::string error_;
    Figures figures_;

    typename Disk::Worker worker_;  // Last, because its jobs use the others.
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_STORAGE_HPP
