// What a replica keeps on disk: term, vote and log in SQLite, the snapshot in a file beside it. It
// satisfies little_raft's Storage, and syncs in a thread of its own, so that the replica goes on
// meanwhile.
//
//     raft.db    sqlite3 raft.db 'select first_index, last_index, length(entries) from log'
//                select marked, hex(identity) from origin: how the replica began, and the cluster
//                select address from start: where the others reach this replica
//     snapshot   written as snapshot.new, synced, and renamed, so that there always is a whole one
//     backup     the same, written when RAFT SNAPSHOT asks for it; see Backup
//     lock       held by the process that has the directory
#ifndef KV_STORAGE_HPP
#define KV_STORAGE_HPP

#include <spdlog/spdlog.h>

#include <atomic>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

#include "disk.hpp"
#include "printable.hpp"

namespace kv {

// ===== The log's table ===========================================================================

/// Entries in runs: what one sync writes is a row or a few, since a row for each entry would cost
/// more than all else that a write does. A row has a checksum, since SQLite has none.
class LogTable {
 public:
    using Index = little_raft::Index;

    static constexpr const char* schema =
        "CREATE TABLE IF NOT EXISTS log (first_index INTEGER PRIMARY KEY,"
        " last_index INTEGER NOT NULL, sha256 BLOB NOT NULL, entries BLOB NOT NULL)";

    explicit LogTable(Database& db)
        : path_(db.path()),
          all_(db,
               "SELECT first_index, last_index, sha256, entries FROM log"
               " WHERE last_index > ? ORDER BY first_index"),
          run_at_(db,
                  "SELECT first_index, last_index, sha256, entries FROM log"
                  " WHERE first_index <= ? ORDER BY first_index DESC LIMIT 1"),
          first_(db, "SELECT min(first_index) FROM log"),
          final_(db, "SELECT last_index FROM log ORDER BY first_index DESC LIMIT 1"),
          cut_front_(db, "DELETE FROM log WHERE first_index <= ? AND last_index <= ?"),
          cut_back_(db, "DELETE FROM log WHERE first_index >= ?"),
          insert_(db, "INSERT INTO log VALUES (?, ?, ?, ?)") {}

    /// Called once, before all else: the entries behind `base`. Says now and then how far it is.
    Entries load(Index base) {
        using Clock = std::chrono::steady_clock;
        auto told = Clock::now();
        Entries entries;
        last_ = compacted_ = cut_ = base;
        std::uint64_t end = final_() ? final_.number(0) : 0;
        final_.reset();
        for (bool row = all_(base.value); row; row = all_.step()) {
            Run run = read(all_);
            if (Clock::now() - told >= std::chrono::seconds(1)) {
                spdlog::info("has read the log up to entry {} of {}", run.last().value, end);
                told = Clock::now();
            }
            bool first = last_ == base && run.first <= base + 1;
            if (!first && run.first != last_ + 1)
                throw DiskError(path_ + ": the log lacks an entry at " +
                                std::to_string(last_.value + 1));
            auto skip = static_cast<std::ptrdiff_t>(last_ + 1 - run.first);
            entries.insert(entries.end(), run.entries.begin() + skip, run.entries.end());
            last_ = run.last();
        }
        if (first_() && !first_.is_null(0)) cut_ = Index{first_.number(0) - 1};
        first_.reset();
        return entries;
    }

    /// The log ends with these, whatever was there from `first` on.
    void append(Index first, const Entries& entries) {
        if (first <= last_) cut_from(first);
        for (std::size_t i = 0; i < entries.size(); i += run_max) {
            std::size_t count = std::min(run_max, entries.size() - i);
            insert(first + i, std::span(entries).subspan(i, count));
        }
        last_ = first + entries.size() - 1;
    }

    /// A log that does not hold the entry was replaced by a snapshot as a whole: what follows that
    /// place may be another history.
    void compact(little_raft::LogPosition at) {
        compacted_ = at.index;
        bool held = false;
        if (run_at_(at.index.value)) {
            Run run = read(run_at_);
            held = at.index <= run.last() && run.entries[at.index - run.first].term == at.term;
        }
        run_at_.reset();
        if (held) return;
        cut_back_(std::uint64_t{0});
        last_ = cut_ = at.index;
    }

    /// What was compacted goes bit by bit, faster than new entries come, since to delete a hundred
    /// thousand rows at once would hold up a sync for as long.
    void cut_some(std::size_t added) {
        if (cut_ >= compacted_) return;
        cut_ = std::min(compacted_, cut_ + (1000 + 4 * added));
        cut_front_(cut_.value, cut_.value);
    }

 private:
    struct Run {
        Index first;
        Entries entries;
        Index last() const { return first + entries.size() - 1; }
    };
    static constexpr std::size_t run_max = 4096;

    Run read(Database::Statement& row) const {
        std::string bytes = row.bytes(3);
        Run run{{row.number(0)}, {}};
        Reader reader(bytes);
        run.entries = take_entries(reader);
        if (sha256({bytes}) != row.bytes(2) || !reader.complete() || run.entries.empty() ||
            run.last().value != row.number(1))
            throw DiskError(path_ + ": the log is damaged at " + std::to_string(run.first.value) +
                            "; if the other replicas are well, replace this one");
        return run;
    }

    void insert(Index first, std::span<const Entry> entries) {
        std::string bytes;
        Writer writer(bytes);
        put_entries(writer, entries);
        insert_(first.value, first.value + entries.size() - 1, std::string_view(sha256({bytes})),
                std::string_view(bytes));
    }

    void cut_from(Index at) {
        cut_back_(at.value);
        bool some = run_at_(at.value);
        Run run = some ? read(run_at_) : Run{};
        run_at_.reset();
        if (!some || run.last() < at) return;
        cut_back_(run.first.value);
        insert(run.first, std::span(run.entries).first(at - run.first));
    }

    std::string path_;
    Database::Statement all_, run_at_, first_, final_, cut_front_, cut_back_, insert_;
    // The last entry in the table, up to where entries are to go, and up to where they have gone.
    Index last_, compacted_, cut_;
};

// ===== Storage ===================================================================================

/// What a replica is told when it starts for the first time, and need not be told again.
struct Start {
    std::string address;  ///< Where others reach it; empty: as before.
    /// Of a new cluster; none for one that joins. Nothing: as before.
    std::optional<std::vector<little_raft::Member>> members;
};

/// Satisfies little_raft's Storage. What it is told is collected, and sync() gives it to a thread
/// that writes it in one transaction, hence with one sync, and then calls `ended`.
///
/// A leader's snapshot is collected in the same way and written before that transaction. So it is
/// durable before the log that it replaces is cut on disk, and before an answer leaves that depends
/// on it: this is what the library wants of a snapshot, and the replica does not wait for it.
class Storage {
 public:
    /// Opens the directory, makes it if there is none, and reads what is there; throws DiskError if
    /// that cannot be, or if it is another replica's. `ended` is called in the storage's thread.
    Storage(const std::string& directory, std::string_view cluster, std::uint64_t replica,
            const Start& told, std::function<void()> ended)
        : ended_(std::move(ended)),
          directory_(make(directory)),
          lock_(directory + "/lock", O_RDWR | O_CREAT | O_CLOEXEC),
          file_(directory + "/snapshot") {
        if (!lock_.lock()) throw DiskError(directory + " is in use by another process");
        log_sizes();
        sync_files();
        db_.emplace(directory + "/raft.db");
        create_tables(cluster, replica);
        statements_.emplace(*db_);
        load_log();
        saved_snapshot_ = file_.read();
        has_snapshot_ = saved_snapshot_.has_value();
        has_log_ = has_snapshot_ || stored_.term.value > 0 || !stored_.entries.empty();
        take_start(told, {replica});
        thread_ = std::thread([this] { work(); });
    }

    /// Ends when the sync that is on has ended.
    ~Storage() {
        {
            std::lock_guard lock(mutex_);
            stops_ = true;
            wakes_.notify_one();
        }
        thread_.join();
    }

    // ----- What the library calls ----------------------------------------------------------------

    little_raft::StoredState<Command, Membership> load() { return std::move(stored_); }

    void save_vote(little_raft::Term term, std::optional<little_raft::ReplicaId> vote) {
        next_.vote = {term, vote};
    }
    void append(little_raft::Index first, const Entries& entries) {
        next_.first = first;
        next_.entries = entries;
    }
    void compact(little_raft::LogPosition last_included) { next_.compacted = last_included; }

    std::optional<bool> sync() {
        if (!busy_) begin();
        std::lock_guard lock(mutex_);
        if (works_) return std::nullopt;
        busy_ = false;
        job_ = {};
        return error_.empty();
    }

    // ----- What the machine calls ----------------------------------------------------------------

    /// With the next sync, before what that writes.
    void save_snapshot(Snapshot snapshot) {
        next_.snapshot = std::make_shared<const Snapshot>(std::move(snapshot));
        has_snapshot_ = true;
    }

    /// For a thread of the caller's; the log is synced meanwhile. On return this snapshot or a
    /// newer one is durable. Throws DiskError.
    void write_snapshot(const Snapshot& snapshot) {
        std::unique_lock lock(mutex_);
        origins_written_.wait(lock, [this] { return origins_.empty(); });  // See identity().
        if (!error_.empty()) throw DiskError(error_);
        lock.unlock();
        write_unless_older(snapshot);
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
    /// When it began to open the directory.
    std::chrono::steady_clock::time_point opened() const { return opened_; }

    /// Whether there was a log, or at least a term, when the directory was opened.
    bool has_log() const { return has_log_; }

    /// Whether this replica takes part in its cluster's first start; see FirstStart. Once it is
    /// durable.
    bool is_marked() const { return marked_; }
    void save_mark(bool marked) { save({marked, {}}); }

    /// The cluster's; empty if none is known. It is durable before any snapshot that is saved
    /// later. From then on version 0.1.0, which would take such a snapshot for an empty one, does
    /// not open the directory.
    const std::string& identity() const { return identity_; }
    void save_identity(const std::string& identity) {
        identity_ = identity;
        save({std::nullopt, identity});
    }

    // ----- What the server asks ------------------------------------------------------------------

    /// True once a sync has ended of which the replica has not heard yet.
    bool has_ended() const { return busy_ && !works_; }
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
    /// Of the directory. 3 is that of version 0.1.0 (commit ce59f29). 4 has the cluster's identity
    /// in `origin` and at the end of the snapshot's data; the directory stays at 3 until there is
    /// one.
    static constexpr std::uint64_t format_first = 3, format_last = 4;

    struct Origin {
        std::optional<bool> marked;
        std::string identity;
    };

    /// What one sync writes.
    struct Job {
        std::shared_ptr<const Snapshot> snapshot;
        std::optional<std::pair<little_raft::Term, std::optional<little_raft::ReplicaId>>> vote;
        std::optional<little_raft::LogPosition> compacted;
        std::optional<little_raft::Index> first;
        Entries entries;
    };

    struct Statements {
        explicit Statements(Database& db)
            : begin(db, "BEGIN IMMEDIATE"),
              commit(db, "COMMIT"),
              vote(db, "UPDATE replica SET term = ?, voted_for = ?"),
              compacted(db, "UPDATE replica SET compacted_index = ?, compacted_term = ?"),
              mark(db, "UPDATE origin SET marked = ?"),
              identity(db, "UPDATE origin SET identity = ?"),
              format(db, "UPDATE replica SET format = ?"),
              log(db) {}
        Database::Statement begin, commit, vote, compacted, mark, identity, format;
        LogTable log;
    };

    static const std::string& make(const std::string& directory) {
        std::error_code error;
        std::filesystem::create_directories(directory, error);
        if (error) throw DiskError("cannot make " + directory + ": " + error.message());
        return directory;
    }

    void log_sizes() const {
        auto megabytes = [this](const char* name) {
            std::error_code absent;
            auto bytes = std::filesystem::file_size(directory_ + name, absent);
            return absent ? 0 : static_cast<double>(bytes) / 1e6;
        };
        if (!std::filesystem::exists(directory_ + "/raft.db")) return;
        spdlog::info("recovers what is in {}: {:.1f} MB of log, {:.1f} MB of snapshot", directory_,
                     megabytes("/raft.db") + megabytes("/raft.db-wal"), megabytes("/snapshot"));
    }

    /// The last process may have ended between a write and its sync, and this one takes what it
    /// reads for durable. Before SQLite opens them: to close a file lets go of its locks.
    void sync_files() const {
        for (const char* name : {"/raft.db", "/raft.db-wal"})
            if (std::filesystem::exists(directory_ + name))
                File(directory_ + name, O_RDONLY | O_CLOEXEC).sync();
    }

    void create_tables(std::string_view cluster, std::uint64_t replica) {
        // WAL and FULL: a transaction is appended to one file, and that is synced when it commits.
        // A page is two writes there, and one when it goes on to the database: large pages take
        // fewer. That is done each 4 MiB, since a sync waits for it. What a large transaction takes
        // there is given back. Debian's SQLite overwrites what is deleted, which would be written
        // twice once more.
        db_->run(
            "PRAGMA page_size = 16384; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
            "PRAGMA wal_autocheckpoint = 250; PRAGMA journal_size_limit = 16777216;"
            "PRAGMA secure_delete = OFF;");
        Database::Statement check(*db_, "PRAGMA quick_check");
        check();
        if (check.bytes(0) != "ok") throw DiskError(directory_ + "/raft.db: " + check.bytes(0));
        check.reset();
        db_->run(
            "CREATE TABLE IF NOT EXISTS replica (format INTEGER, cluster BLOB, id INTEGER,"
            " term INTEGER, voted_for INTEGER, compacted_index INTEGER, compacted_term INTEGER)");
        db_->run(LogTable::schema);
        db_->run(
            "CREATE TABLE IF NOT EXISTS origin (marked INTEGER NOT NULL, identity BLOB);"
            "INSERT INTO origin SELECT 0, NULL WHERE NOT EXISTS (SELECT * FROM origin);"
            "CREATE TABLE IF NOT EXISTS start (address BLOB NOT NULL, members BLOB NOT NULL)");
        if (!belongs_to(cluster, replica)) {
            // Nobody has anything to lose here: whoever had it before has promised nothing.
            db_->run("DELETE FROM replica");
            Database::Statement insert(*db_, "INSERT INTO replica VALUES (?, ?, ?, 0, NULL, 0, 0)");
            insert(format_first, cluster, replica);
        }
        db_->run("PRAGMA wal_checkpoint(TRUNCATE)");
        sync_directory(directory_);
        sync_parents(directory_);
    }

    /// False if it belongs to nobody. Throws if it is another replica's.
    bool belongs_to(std::string_view cluster, std::uint64_t replica) {
        Database::Statement select(
            *db_,
            "SELECT format, cluster, id, term > 0 OR marked OR EXISTS (SELECT * FROM log)"
            " FROM replica, origin");
        if (!select()) return false;
        std::uint64_t format = select.number(0), id = select.number(2);
        std::string of = select.bytes(1);
        bool used = select.number(3) != 0 || std::filesystem::exists(directory_ + "/snapshot");
        select.reset();
        if (format < format_first || format > format_last)
            throw DiskError(directory_ + " is of another version of this program");
        if (of == cluster && id == replica) return true;
        if (used)
            throw DiskError(directory_ + " belongs to replica " + std::to_string(id) +
                            " of cluster '" + printable(of) + "'");
        return false;
    }

    void load_log() {
        Database::Statement select(
            *db_, "SELECT term, voted_for, compacted_index, compacted_term FROM replica");
        select();
        stored_.term = {select.number(0)};
        if (!select.is_null(1)) stored_.voted_for = {{select.number(1)}};
        stored_.last_included = {{select.number(3)}, {select.number(2)}};
        select.reset();
        stored_.entries = statements_->log.load(stored_.last_included.index);
        Database::Statement origin(*db_, "SELECT marked, identity FROM origin");
        origin();
        marked_ = origin.number(0) != 0;
        identity_ = origin.bytes(1);
    }

    /// Of all that is stored, the latest.
    const Membership* find_membership() const {
        for (auto entry = stored_.entries.rbegin(); entry != stored_.entries.rend(); ++entry)
            if (const auto* found = std::get_if<Membership>(&entry->command)) return found;
        return saved_snapshot_ ? &saved_snapshot_->membership : nullptr;
    }

    /// What is not told is as it was, but where the others reach this replica, the log knows best.
    void take_start(const Start& told, little_raft::ReplicaId replica) {
        Database::Statement select(*db_, "SELECT address, members FROM start");
        std::string address, members;
        if (select()) {
            address = select.bytes(0);
            members = select.bytes(1);
        }
        select.reset();
        Reader reader(members);
        start_ = {address, take_membership(reader).members};
        if (const Membership* membership = find_membership())
            for (const little_raft::Member& member : membership->members)
                if (member.id == replica) start_.address = member.address;
        if (!told.address.empty()) start_.address = told.address;
        if (told.members) start_.members = told.members;
        if (start_.address.empty())
            throw DiskError(directory_ +
                            " is of a replica that has not started yet: either "
                            "--bootstrap or --join is needed");
        std::string packed;
        Writer writer(packed);
        put_membership(writer, {*start_.members, {}});
        if (start_.address == address && packed == members) return;
        db_->run("BEGIN IMMEDIATE; DELETE FROM start");
        Database::Statement insert(*db_, "INSERT INTO start VALUES (?, ?)");
        insert(std::string_view(start_.address), std::string_view(packed));
        db_->run("COMMIT");
    }

    void save(Origin origin) {
        std::lock_guard lock(mutex_);
        origins_.push_back(std::move(origin));
        wakes_.notify_one();
    }

    void begin() {
        job_ = std::exchange(next_, {});
        busy_ = true;
        std::lock_guard lock(mutex_);
        works_ = true;
        wakes_.notify_one();
    }

    // ----- The thread ----------------------------------------------------------------------------

    void work() {
        for (std::unique_lock lock(mutex_);;) {
            wakes_.wait(lock, [this] { return works_ || stops_ || !origins_.empty(); });
            if (!origins_.empty()) {
                auto origins = origins_;
                attempt(lock, [&] { write(origins); });
                origins_.erase(origins_.begin(), origins_.begin() + std::ssize(origins));
                origins_written_.notify_all();
                ended_();
                continue;
            }
            if (!works_) return;
            auto began = std::chrono::steady_clock::now();
            attempt(lock, [this] { write(); });
            auto took = std::chrono::duration_cast<std::chrono::microseconds>(
                std::chrono::steady_clock::now() - began);
            ++figures_.syncs;
            figures_.last = took;
            figures_.usual += (took - figures_.usual) / 8;
            works_ = false;
            ended_();
        }
    }

    /// After a failure nobody knows what the disk holds, so nothing that is written later may
    /// succeed.
    void attempt(std::unique_lock<std::mutex>& lock, const std::function<void()>& write) {
        if (!error_.empty()) return;
        lock.unlock();
        std::string error;
        try {
            write();
        } catch (const DiskError& e) {
            error = e.what();
        }
        lock.lock();
        error_ = std::move(error);
    }

    void write(const std::vector<Origin>& origins) {
        Statements& sql = *statements_;
        for (const auto& [marked, identity] : origins) {
            sql.begin();
            if (marked) sql.mark(std::uint64_t{*marked});
            if (!identity.empty()) {
                sql.identity(std::string_view(identity));
                sql.format(format_last);
            }
            sql.commit();
            marked_ = marked.value_or(marked_);
        }
    }

    /// Safety: the log may be cut up to the newer one already.
    void write_unless_older(const Snapshot& snapshot) {
        std::lock_guard lock(file_mutex_);
        if (snapshot.last_included.index < file_index_) return;
        file_.write(snapshot);
        file_index_ = snapshot.last_included.index;
        has_snapshot_ = true;
    }

    void write() {
        if (job_.snapshot) write_unless_older(*job_.snapshot);
        Statements& sql = *statements_;
        sql.begin();
        if (job_.vote) {
            auto [term, vote] = *job_.vote;
            vote ? sql.vote(term.value, vote->value) : sql.vote(term.value, std::nullopt);
        }
        if (job_.compacted) {
            sql.compacted(job_.compacted->index.value, job_.compacted->term.value);
            sql.log.compact(*job_.compacted);
        }
        if (job_.first) sql.log.append(*job_.first, job_.entries);
        sql.log.cut_some(job_.entries.size());
        sql.commit();
    }

    std::chrono::steady_clock::time_point opened_ = std::chrono::steady_clock::now();
    std::function<void()> ended_;
    std::string directory_;
    File lock_;
    SnapshotFile file_;
    std::mutex file_mutex_;          // Held while it is written.
    little_raft::Index file_index_;  // Of the last one that this process wrote.
    std::optional<Database> db_;
    std::optional<Statements> statements_;  // Only the thread uses it, once that is there.
    little_raft::StoredState<Command, Membership> stored_;  // Until load() takes it.
    std::optional<Snapshot> saved_snapshot_;  // Until the library takes it, at its start.
    std::atomic<bool> has_snapshot_ = false;
    bool has_log_ = false;
    Start start_;
    std::string identity_;
    std::atomic<bool> marked_ = false;

    Job next_;           // What was told since the last sync began.
    Job job_;            // What the thread writes; it is left alone while works_ is set.
    bool busy_ = false;  // The replica waits for a sync.

    std::mutex mutex_;  // Of those below.
    std::condition_variable wakes_, origins_written_;
    std::atomic<bool> works_ = false;
    bool stops_ = false;
    std::vector<Origin> origins_;  // What is to be written, besides jobs and before them.
    std::string error_;
    Figures figures_;
    std::thread thread_;
};

}  // namespace kv

#endif  // KV_STORAGE_HPP
