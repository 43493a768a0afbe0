// What a replica keeps on disk. It syncs in a thread of its own, so that the replica goes on
// meanwhile.
//
//     raft.index, raft.N   term, vote and log; see Segments
//     snapshot             the last one
//     replica              whose directory this is, and how it began; see Origin
//     lock                 held by the process that has the directory
#ifndef LITTLE_RAFT_NODE_STORAGE_HPP
#define LITTLE_RAFT_NODE_STORAGE_HPP

#include <atomic>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

#include "../util/printable.hpp"
#include "history.hpp"
#include "origin.hpp"
#include "snapshot_file.hpp"
#include "wal.hpp"

namespace little_raft::node {

struct StorageOptions {
    std::string directory;
    ReplicaId id = {};  ///< With `cluster`: the directory of any other replica is refused.
    std::string cluster = "node";
    Start start = {};
    EventHook on_event = print_event;  ///< Called in the constructor only.
    std::uint64_t segment_bytes = segment_bytes_default;
    bool restores = false;  ///< From its first file on, the directory is an unfinished restore.
};

/// Satisfies Storage. What it is told is collected, and sync() gives it to a thread that writes it
/// as one batch, hence with one sync, and then calls `ended`.
///
/// A leader's snapshot is collected in the same way and written before that batch. So it is durable
/// before the log that it replaces is cut on disk, and before an answer leaves that depends on it:
/// this is what the library wants of a snapshot, and the replica does not wait for it.
template <class T, class Config = Membership>
class DiskStorage {
 public:
    using Entries = std::vector<Entry<T, Config>>;
    using Snapshot = little_raft::Snapshot<SharedBytes, Config>;

    /// Opens the directory, makes it if there is none, and reads what is there. Throws DiskError if
    /// that fails, or if it is damaged or another replica's. `ended` is called in the storage's
    /// thread: let it wake the replica's loop.
    DiskStorage(const StorageOptions& options, std::function<void()> ended)
        : ended_(std::move(ended)),
          directory_(absolute(options.directory)),
          lock_(directory_),
          file_(directory_ + "/snapshot") {
        auto found = origin_file_.read_value<Origin>();
        if (found) log_size({options.on_event});
        if (found && !std::filesystem::exists(directory_ + "/raft.index"))
            throw DiskError::of_damage(directory_ + "/raft.index is missing");
        log_.emplace(directory_, Logger{options.on_event}, options.segment_bytes);
        stored_ = log_->load();
        saved_snapshot_ = file_.read();
        has_snapshot_ = saved_snapshot_.has_value();
        has_log_ = has_snapshot_ || stored_.term.value > 0 || !stored_.entries.empty();
        if (!found && has_log_) throw DiskError::of_damage(origin_file_.path + " is missing");
        if (found) take_origin(*found, options);
        take_start(options);
        if (options.restores && origin_.next_identity.empty()) origin_.next_identity = "not drawn";
        if (!found || to_bytes(*found) != to_bytes(origin_)) origin_file_.write(to_bytes(origin_));
        ::unlink((file_.path() + ".new").c_str());  // What a crash has left may fill the disk.
        sync_parents(directory_);
        thread_ = std::thread([this] { work(); });
    }

    ~DiskStorage() { close(); }

    /// Waits for the sync that is on. Nothing may be written afterwards.
    void close() {
        if (!thread_.joinable()) return;
        {
            std::lock_guard lock(mutex_);
            stops_ = true;
            wakes_.notify_one();
        }
        thread_.join();
    }

    // ----- What the library calls ----------------------------------------------------------------

    StoredState<T, Config> load() { return std::move(stored_); }

    void save_vote(Term term, std::optional<ReplicaId> vote) { next_.vote = {term, vote}; }
    void append(Index first, const Entries& entries) {
        next_.first = first;
        next_.entries = entries;
    }
    void compact(LogPosition last_included) { next_.compacted = last_included; }

    std::optional<bool> sync() {
        if (!busy_) begin();
        std::lock_guard lock(mutex_);
        if (works_) return std::nullopt;
        busy_ = false;
        job_ = {};
        return error_.empty();
    }

    /// For a program that has no loop. Throws DiskError if the sync fails.
    void sync_and_wait() {
        std::optional<bool> written;
        while (!(written = sync())) std::this_thread::sleep_for(std::chrono::microseconds(100));
        if (!*written) throw DiskError(error());
    }

    // ----- What the machine calls ----------------------------------------------------------------

    /// With the next sync, before what that writes.
    void save_snapshot(Snapshot snapshot) {
        next_.snapshot = std::make_shared<const Snapshot>(std::move(snapshot));
    }

    /// For a thread of the caller's; the log is synced meanwhile. On return this snapshot or a
    /// newer one is durable. Throws DiskError.
    void write_snapshot(const Snapshot& snapshot) {
        std::unique_lock lock(mutex_);
        origin_written_.wait(lock, [this] { return origin_is_durable_ || awaits_descriptor_; });
        if (!origin_is_durable_)  // See identity().
            throw DiskError::of_code("cannot write " + origin_file_.path, EMFILE);
        if (!error_.empty()) throw DiskError(error_);
        lock.unlock();
        require_room(snapshot.data.size());
        write_unless_older(snapshot);
    }

    /// Nothing is written any more, and each sync fails.
    void fail(const std::string& why) {
        std::lock_guard lock(mutex_);
        if (error_.empty()) error_ = why;
    }

    /// The last one saved, on disk or on its way there.
    std::optional<Snapshot> snapshot() {
        if (next_.snapshot) return *next_.snapshot;
        if (job_.snapshot) return *job_.snapshot;
        if (saved_snapshot_) return std::exchange(saved_snapshot_, std::nullopt);
        return has_snapshot_ ? file_.read() : std::nullopt;
    }

    // ----- How it began --------------------------------------------------------------------------
    // Little, and seldom written; it does not wait for the library's next sync.

    /// Whole: nothing is left out.
    const Start& start() const { return start_; }
    /// An absolute path.
    const std::string& directory() const { return directory_; }
    /// When it began to open the directory.
    Time opened() const { return opened_; }

    /// Whether there was a log, or at least a term, when the directory was opened.
    bool has_log() const { return has_log_; }
    /// These two look at what was found there. Call them before load() and snapshot().
    Index found_snapshot_index() const {
        return saved_snapshot_ ? saved_snapshot_->last_included.index : Index{};
    }
    History follow_found_log(const auto& on_transition) const {
        return detail::follow_log(saved_snapshot_, stored_, on_transition);
    }

    /// Whether this replica takes part in its cluster's first start; see FirstStart. Once it is
    /// durable.
    bool is_marked() const { return marked_; }
    void save_mark(bool marked, detail::BootstrapMark mark = {}) {
        origin_.marked = marked;
        origin_.mark = std::move(mark);
        save_origin();
    }
    /// The durable one, if there is one.
    std::optional<detail::BootstrapMark> bootstrap_mark() const {
        std::lock_guard lock(mutex_);
        return marked_ ? std::optional(mark_) : std::nullopt;
    }

    /// The cluster's; empty if none is known. It is durable before any snapshot that is saved
    /// later.
    const std::string& identity() const { return origin_.identity; }
    /// Safety: the identity of another cluster is an error(), and nothing is written any more.
    void save_identity(const std::string& identity) {
        if (identity == origin_.identity) return;
        if (!origin_.identity.empty() && identity != origin_.next_identity)
            return fail(DiskError::of_damage(file_.path() + " belongs to another cluster").what());
        origin_.identity = identity;
        save_origin();
    }
    /// A recovery is about to save a snapshot with this one.
    void expect_identity(const std::string& identity) {
        origin_.next_identity = identity;
        origin_.mark = {};
        save_origin();
    }
    /// A recovery may be about to give this replica another address.
    void expect_move() {
        if (!stored_address_.empty()) origin_.former_addresses.insert(stored_address_);
        save_origin();
    }
    /// Call this before the replica serves, or it would serve an empty state.
    void refuse_unfinished_restore() const {
        if (!has_log_ && !origin_.next_identity.empty())
            throw DiskError("a --restore to " + directory_ +
                            " did not finish: repeat it, or empty the directory");
    }

    /// See Origin::session.
    std::uint64_t session() const { return origin_.session; }
    void save_session(std::uint64_t session) {
        if (std::exchange(origin_.session, session) == session) return;
        std::lock_guard lock(mutex_);
        next_origin_ = origin_;  // Only a hint, so nothing waits for it; see write_origin().
        wakes_.notify_one();
    }

    // ----- What the loop asks --------------------------------------------------------------------

    /// True once a sync has ended of which the replica has not heard yet.
    bool has_ended() const { return busy_ && !works_; }
    /// For how long the replica has waited for its sync.
    Duration waited() const { return works_ ? Clock::now() - sync_began_ : Duration{}; }
    /// Why the last sync failed. Empty: it did not.
    std::string error() {
        std::lock_guard lock(mutex_);
        return error_;
    }

    struct Figures {
        std::uint64_t syncs = 0;
        std::chrono::microseconds last{};   ///< How long the last one took, its writes included,
        std::chrono::microseconds usual{};  ///< ... and how long they usually do.
    };
    Figures figures() {
        std::lock_guard lock(mutex_);
        return figures_;
    }

 private:
    /// What one sync writes.
    struct Job : LogChanges<T, Config> {
        std::shared_ptr<const Snapshot> snapshot;
    };

    /// The program may change its working directory later.
    static std::string absolute(const std::string& directory) {
        std::error_code error;
        std::string path = std::filesystem::absolute(directory, error);
        if (error) throw DiskError("cannot make " + directory + ": " + error.message());
        return path;
    }

    void log_size(const Logger& log) const {
        double of_log = 0, of_snapshot = 0;
        for (const auto& file : std::filesystem::directory_iterator(directory_)) {
            if (!file.is_regular_file()) continue;
            if (file.path().stem() == "raft") of_log += static_cast<double>(file.file_size());
            if (file.path().filename() == "snapshot")
                of_snapshot = static_cast<double>(file.file_size());
        }
        log.info("recovers what is in {}: {:.1f} MB of log, {:.1f} MB of snapshot", directory_,
                 of_log / 1e6, of_snapshot / 1e6);
    }

    /// Another replica may take a directory whose owner has promised nothing, if it says where it
    /// is.
    void take_origin(const Origin& found, const StorageOptions& options) {
        if (found.log_marker != log_->marker())
            throw DiskError::of_damage("the log in " + directory_ + " is that of another replica");
        bool own = found.cluster == options.cluster && found.id == options.id;
        bool loses_start = !found.address.empty() && options.start.address.empty();
        if (!own && (has_log_ || found.marked || loses_start))
            throw DiskError(fmt::format("{} belongs to replica {} of cluster '{}'", directory_,
                                        found.id.value, printable(found.cluster)));
        if (own) origin_ = found;
        marked_ = origin_.marked;
        mark_ = origin_.mark;
    }

    /// This replica's, in the membership that is in force. Empty: it is no member there.
    std::string find_stored_address() const {
        if constexpr (std::is_same_v<Config, Membership>) {
            const History history = follow_found_log([](const T&) {});
            for (const Member& member : history.membership.members)
                if (member.id == origin_.id) return member.address;
        }
        return {};
    }

    /// What is not told stays as it was, but the log knows best where the others reach this
    /// replica.
    void take_start(const StorageOptions& options) {
        const Start& told = options.start;
        origin_.cluster = options.cluster;
        origin_.id = options.id;
        origin_.log_marker = log_->marker();
        stored_address_ = find_stored_address();
        if (!stored_address_.empty()) origin_.address = stored_address_;
        // A supervisor repeats the first command line, also after a move.
        const bool is_outdated = told.members && origin_.former_addresses.contains(told.address);
        if (!told.address.empty() && !is_outdated) origin_.address = told.address;
        if (!stored_address_.empty() && origin_.address != stored_address_)
            Logger{options.on_event}.warn(
                "this replica was started at {}, but the others look for it at {}: see --move",
                origin_.address, stored_address_);
        if (told.members) origin_.members = *told.members;
        start_ = {origin_.address, origin_.members};
    }

    void save_origin() {
        std::lock_guard lock(mutex_);
        next_origin_ = origin_;
        origin_is_durable_ = false;
        origin_is_needed_ = true;
        wakes_.notify_one();
    }

    void begin() {
        job_ = std::exchange(next_, {});
        busy_ = true;
        sync_began_ = Clock::now();
        {
            std::lock_guard lock(mutex_);
            works_ = true;
        }
        wakes_.notify_one();
    }

    // ----- The thread ----------------------------------------------------------------------------

    void work() {
        for (std::unique_lock lock(mutex_);;) {
            wakes_.wait(lock, [this] { return works_ || stops_ || next_origin_; });
            if (auto origin = std::exchange(next_origin_, std::nullopt)) {
                write_origin(lock, *origin);
                ended_();
                continue;
            }
            if (!works_) return attempt(lock, [this] { log_->seal(); });
            auto began = Clock::now();
            attempt(lock, [this] { write(); });
            auto took = std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - began);
            ++figures_.syncs;
            figures_.last = took;
            figures_.usual += (took - figures_.usual) / 8;
            works_ = false;
            lock.unlock();  // The loop takes it as soon as it wakes up.
            ended_();
            lock.lock();
        }
    }

    /// Without descriptors, one that only has another session is dropped.
    void write_origin(std::unique_lock<std::mutex>& lock, const Origin& origin) {
        const bool is_needed = std::exchange(origin_is_needed_, false);
        auto write_file = [&] {
            lock_.require_in_place();
            origin_file_.write(to_bytes(origin));
        };
        attempt(lock, [&] {
            if (!detail::unless_short_of_descriptors(write_file) && is_needed)
                await_descriptors(write_file);
        });
        if (error_.empty()) {
            marked_ = origin.marked;
            mark_ = origin.mark;
        }
        origin_is_durable_ = !origin_is_needed_;
        origin_written_.notify_all();
    }

    /// After a failure nobody knows what the disk holds, so nothing that is written later may
    /// succeed.
    void attempt(std::unique_lock<std::mutex>& lock, const std::function<void()>& write) {
        if (!error_.empty()) return;
        lock.unlock();
        std::string error;
        try {
            write();
        } catch (const std::exception& e) {
            error = e.what();
        }
        lock.lock();
        if (!error.empty()) error_ = std::move(error);
    }

    /// To the replica this looks like a slow disk.
    void await_descriptors(const std::function<void()>& write) {
        while (!detail::unless_short_of_descriptors(write)) {
            std::unique_lock lock(mutex_);
            awaits_descriptor_ = true;
            origin_written_.notify_all();
            wakes_.wait_for(lock, std::chrono::milliseconds(100), [this] { return stops_; });
            awaits_descriptor_ = false;
            if (stops_) throw DiskError::of_code("cannot write to " + directory_, EMFILE);
        }
    }

    /// A snapshot that filled the disk, if only for a moment, could make a write of the log fail.
    void require_room(std::uint64_t bytes) const {
        std::error_code unknown;
        const std::filesystem::space_info space = std::filesystem::space(directory_, unknown);
        if (!unknown && space.capacity > 0 && space.available < bytes)
            throw DiskError::of_code("cannot write " + file_.path(), ENOSPC);
    }

    /// Safety: the log may be cut up to the newer one already.
    void write_unless_older(const Snapshot& snapshot) {
        std::lock_guard lock(file_mutex_);
        if (snapshot.last_included.index < file_index_) return;
        lock_.require_in_place();
        file_.write(snapshot);
        file_index_ = snapshot.last_included.index;
        has_snapshot_ = true;
    }

    void write() {
        if (job_.snapshot) await_descriptors([this] { write_unless_older(*job_.snapshot); });
        log_->write(job_);
        if (Clock::now() >= next_file_check_) require_files();
    }

    /// Each sync checks the segment that it wrote to. The other files are checked once a second.
    void require_files() {
        lock_.require_in_place();
        log_->require_files();
        detail::require_present(origin_file_.path);
        if (has_snapshot_) detail::require_present(file_.path());
        next_file_check_ = Clock::now() + std::chrono::seconds(1);
    }

    Time opened_ = Clock::now();
    std::function<void()> ended_;
    std::string directory_;
    DirectoryLock lock_;
    SnapshotFile<Config> file_;
    std::mutex file_mutex_;  // Held while it is written.
    Index file_index_;       // Of the last one that this process wrote.
    CheckedFile origin_file_ = Origin::file_in(directory_);
    std::optional<LogFiles<T, Config>> log_;  // Only the thread uses it, once that is there.
    StoredState<T, Config> stored_;           // Until load() takes it.
    std::optional<Snapshot> saved_snapshot_;  // Until the library takes it, at its start.
    std::atomic<bool> has_snapshot_ = false;  // In its file.
    Time next_file_check_ = {};
    bool has_log_ = false;
    Start start_;
    std::string stored_address_;
    Origin origin_;
    std::atomic<bool> marked_ = false;

    Job next_;           // What was told since the last sync began.
    Job job_;            // What the thread writes; it is left alone while works_ is set.
    bool busy_ = false;  // The replica waits for a sync.
    Time sync_began_ = {};

    mutable std::mutex mutex_;    // Of those below.
    detail::BootstrapMark mark_;  // As on disk.
    std::condition_variable wakes_, origin_written_;
    std::atomic<bool> works_ = false;
    bool stops_ = false, origin_is_durable_ = true, awaits_descriptor_ = false;
    std::optional<Origin> next_origin_;  // What is to be written, besides jobs and before them.
    bool origin_is_needed_ = false;      // It has more news than the session.
    std::string error_;
    Figures figures_;
    std::thread thread_;
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_STORAGE_HPP
