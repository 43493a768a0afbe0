// A Storage in one directory: term, vote, log and snapshot survive a crash and a power loss.
//
//     little_raft::Directory directory("data1");          // this replica's own
//     little_raft::FileStorage<Put>::create(directory);   // only once, before its first start
//
//     little_raft::FileStorage<Put> storage(directory);
//     little_raft::Replica replica{id, peers, network, machine, storage};
//
// The constructors throw std::runtime_error if the directory is in use or cannot be read, or if the
// log is missing, damaged or of another type. load_raft_snapshot() does the same for the snapshot.
// If a write fails later, sync() returns false, and the replica stops with the reason as its fault.
//
// The file `log` is a list of records, each with a checksum. A power loss may tear the end of the
// file if it was not synced yet; such an end is cut off. Each record says how much of the file was
// synced before it. If a record before that mark is unreadable, the file was damaged, not torn.
// Each sync is followed by a record that changes nothing, so that the last writes get a mark too.
// That record is not synced itself, so after a power loss they may have none until the next start.
// While the log is open, and after a crash, zeros may follow its records. They count as a torn end.
//
// The other files hold one record each, and are replaced as a whole: `log.snapshot`, `log.owner`
// with the replica's id, `log.voters` with a fixed list of voters, and `log.types` and
// `log.snapshot.types` with the layouts of the stored types; see little_raft_layout.hpp. Releases
// before 0.8.0 neither wrote nor read them, and 0.8.0 ignores `log.voters`.
//
// It needs a POSIX system. Once the replica runs, only sync() uses the disk (see
// little_raft_syncs_beside.hpp). After a compact(), it writes the rest of the log anew.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_FILE_STORAGE_HPP
#define LITTLE_RAFT_FILE_STORAGE_HPP

#include <algorithm>
#include <stdexcept>

#include "little_raft_checksum.hpp"
#include "little_raft_directory.hpp"  // IWYU pragma: export
#include "little_raft_encoded_log.hpp"
#include "little_raft_encoding.hpp"
#include "little_raft_layout.hpp"

namespace little_raft {

/// Replaces a file durably: after a crash, the directory has the old file or the new one, complete.
/// Returns false if it failed.
bool replace_file(auto& directory, const std::string& name, std::string_view bytes) {
    directory.truncate(name + ".new", 0);  // A crash may have left one.
    directory.append(name + ".new", bytes);
    if (!directory.sync(name + ".new")) return false;
    directory.rename(name + ".new", name);
    return directory.sync_directory();
}

namespace file_storage_detail {

using checksum_detail::checksum;

struct Record {
    std::uint64_t synced;  // How much of the file was synced when this was written.
    std::string_view body;
};
inline constexpr std::size_t header_size = 4 * sizeof(std::uint64_t);

/// Encodes values behind a blank header, which seal() fills in.
void add_draft(Writer& out, const auto&... values) {
    out.bytes.append(header_size, '\0');
    out(values...);
}

/// Completes the record from `begin` to `end`, and returns it.
inline std::string_view seal(std::string& bytes, std::size_t begin, std::size_t end,
                             std::uint64_t synced = 0) {
    char* const record = bytes.data() + begin;
    const std::string_view body(record + header_size, end - begin - header_size);
    const std::uint64_t header[] = {body.size(), synced, checksum(body)};
    std::memcpy(record, header, sizeof(header));
    const std::uint64_t header_sum = checksum({record, sizeof(header)});
    std::memcpy(record + sizeof(header), &header_sum, sizeof(header_sum));
    return {record, end - begin};
}

/// Completes the only record in a buffer.
inline std::string_view seal(Writer& draft, std::uint64_t synced = 0) {
    return seal(draft.bytes, 0, draft.bytes.size(), synced);
}

std::string to_record(const auto& value) {
    Writer record;
    file_storage_detail::add_draft(record, value);
    seal(record);
    return std::move(record.bytes);
}

/// Empties a buffer. Unless it is large, it keeps its memory, which spares the page faults.
inline void recycle(Writer& buffer) {
    buffer.bytes.clear();
    if (buffer.bytes.capacity() > std::size_t{4} << 20) buffer.bytes.shrink_to_fit();
}

inline std::optional<Record> record_at(std::string_view log, std::size_t at) {
    Reader header{log.substr(at)};
    std::uint64_t size = 0, synced = 0, body_sum = 0, header_sum = 0;
    header(size, synced, body_sum, header_sum);
    if (!header.good || size > header.bytes.size()) return std::nullopt;
    if (header_sum != checksum(log.substr(at, header_size - sizeof(header_sum))))
        return std::nullopt;
    Record record{synced, header.bytes.substr(0, static_cast<std::size_t>(size))};
    if (body_sum != checksum(record.body)) return std::nullopt;
    return record;
}

/// Reads a file that holds one record. Returns nothing if there is no such file.
template <class X>
std::optional<X> read_value(auto& disk, const std::string& name) {
    const std::string bytes = disk.read(name);
    if (bytes.empty()) return std::nullopt;
    const std::optional<Record> record = record_at(bytes, 0);
    if (!record) throw std::runtime_error("the file " + name + " is damaged");
    std::optional<X> value = decode<X>(record->body);
    if (!value) throw std::runtime_error("the file " + name + " was written for a different type");
    return value;
}

}  // namespace file_storage_detail

/// little_raft_encoding.hpp must support T and the state machine's SnapshotData. The stored
/// log is kept in memory, too, as encoded bytes, for compact().
template <class T, class Config = Noop, class Disk = Directory>
class FileStorage {
 public:
    /// Makes the empty log of a new replica, and throws if the directory has been used before.
    /// Safety: call it only on an operator's request, never because a log is missing. A replica
    /// that has lost its log would otherwise vote as if it had acknowledged nothing.
    static void create(Disk& disk) {
        for (const char* name : {"log", "log.owner", "log.voters", "log.snapshot"})
            if (!disk.read(name).empty())
                throw std::runtime_error(
                    "cannot create a log: the directory already has the file " + std::string(name));
        if (!replace_file(disk, "log", to_record(Change{})))
            throw write_error(disk, "cannot create a log");
    }

    /// Changes the fixed list of voters that the directory remembers. `peers` is the list that the
    /// replica will be started with. Safety: call it only on an operator's request, while all
    /// replicas are stopped, as the guide's membership.md describes.
    static void replace_voters(Disk& disk, std::vector<ReplicaId> peers) {
        if (disk.read("log").empty())
            throw std::runtime_error("cannot replace the voters: the directory has no log");
        const auto owner = file_storage_detail::read_value<ReplicaId>(disk, "log.owner");
        if (!owner) return;  // Its first start adopts any list.
        peers.push_back(*owner);
        std::sort(peers.begin(), peers.end());
        peers.erase(std::unique(peers.begin(), peers.end()), peers.end());
        if (!replace_file(disk, "log.voters", to_record(peers)))
            throw write_error(disk, "cannot replace the voters");
    }

    /// Reads the log, and drops a torn end. Throws if the log is missing, damaged or cannot be
    /// synced, or if `T` cannot read what it holds. The disk must outlive the storage.
    explicit FileStorage(Disk& disk) : disk_(&disk) {
        const std::string log = disk_->read("log");
        if (log.empty())
            throw std::runtime_error(
                "the directory has no log. Check that its volume is mounted. Only for a replica "
                "that has never run, make a log with FileStorage::create");
        StoredState<T, Config> state = replay(log);
        bool damaged = size_ == 0;  // The first record is never torn.
        const std::size_t zeros_begin = log.find_last_not_of('\0') + 1;
        for (std::size_t at = size_; at < zeros_begin && !damaged; ++at) {
            auto later = file_storage_detail::record_at(log, at);
            damaged = later && later->synced > size_;
        }
        if (damaged)
            throw std::runtime_error("the log is damaged at byte " + std::to_string(size_));
        owner_ = file_storage_detail::read_value<ReplicaId>(*disk_, "log.owner");
        voters_ = file_storage_detail::read_value<std::vector<ReplicaId>>(*disk_, "log.voters");
        check_layout<T>("log", std::any_of(state.entries.begin(), state.entries.end(),
                                           [](const auto& e) { return e.command.index() == 1; }));
        for (const char* draft : {"log.new", "log.snapshot.new"})  // It could keep the disk full.
            if (!disk_->read(draft).empty()) disk_->truncate(draft, 0);
        adopt(std::move(state));
        // What is loaded must be durable, since the replica may promise it to others at once.
        disk_->truncate("log", size_);
        if (!sync() || !disk_->sync_directory()) throw write_error(disk, "cannot sync the log");
    }

    /// The first replica that uses the directory becomes its owner, and its voters must stay the
    /// same. Only a cluster of one may gain voters; see Storage.
    bool claim_for_replica(ReplicaId id, const std::vector<ReplicaId>& voters = {}) {
        if (owner_.value_or(id) != id) {
            refusal_ = "the storage belongs to another replica";
            return false;
        }
        const bool has_new_voters = !voters.empty() && voters != voters_;
        if (has_new_voters && owner_ && voters_ && voters_->size() > 1) {
            refusal_ = file_storage_detail::lasting(
                "the log belongs to the voters " + to_text(*voters_) +
                ", but the list of peers now gives " + to_text(voters) + ". Restore the list, or " +
                (vote_.term == Term{} ? "delete log.owner if the first list was wrong"
                                      : "replace a replica with FileStorage::replace_voters"));
            return false;
        }
        // The voters come first, because they count only once there is an owner.
        if (has_new_voters) replace("log.voters", to_record(voters_.emplace(voters)));
        if (!owner_) replace("log.owner", to_record(owner_.emplace(id)));
        return works_;
    }

    /// Says why claim_for_replica() or sync() has failed, if the reason is known.
    std::optional<std::string_view> get_raft_fault() const {
        return refusal_ || works_ ? refusal_ : first_failure_of(*disk_);
    }

    /// Returns the stored term, vote and log; see Storage.
    StoredState<T, Config> load() {
        if (unchanged_) return *std::exchange(unchanged_, std::nullopt);
        StoredState<T, Config> state{vote_.term, vote_.voted_for, last_included_, {}};
        state.entries.reserve(entries_.size());
        entries_.for_each_piece([&](std::string_view piece) {
            Reader in{piece};
            while (in.good && !in.bytes.empty()) in(state.entries.emplace_back());
            if (!in.good) throw std::runtime_error("an entry of the log cannot be decoded");
        });
        return state;
    }

    /// Queues the term and the vote for the next sync().
    void save_vote(Term term, std::optional<ReplicaId> voted_for) {
        vote_ = {term, voted_for};
        queue([&] { file_storage_detail::add_draft(drafts_, vote_tag, vote_); });
    }

    /// Queues entries for the next sync(). They replace all entries from index `first` on.
    void append(Index first, const std::vector<Entry<T, Config>>& log) {
        queue([&] {
            entries_.keep_first(static_cast<std::size_t>(first - last_included_.index - 1));
            file_storage_detail::add_draft(drafts_, append_tag, first, std::uint64_t{log.size()});
            for (const Entry<T, Config>& entry : log) keep(entry, drafts_);
        });
    }

    /// Reads the snapshot of a state machine that leaves saving it to the storage, if there is one.
    template <class D>
    void load_raft_snapshot(std::optional<Snapshot<D, Config>>& snapshot) {
        auto found = file_storage_detail::read_value<Snapshot<D, Config>>(*disk_, "log.snapshot");
        check_layout<D>("log.snapshot", found.has_value());
        snapshot = std::move(found);
    }
    /// Queues the state machine's snapshot for the next sync().
    template <class D>
    void save_raft_snapshot(const Snapshot<D, Config>& snapshot) {
        snapshot_.bytes.clear();
        guard([&] { file_storage_detail::add_draft(snapshot_, snapshot); });
    }

    /// Drops the entries up to `last`, or all if the log does not have that entry. The next sync()
    /// rewrites the log.
    void compact(LogPosition last) {
        const std::uint64_t count = last.index - last_included_.index;
        const bool held = count > 0 && count <= entries_.size() &&
                          entries_.term_at(static_cast<std::size_t>(count - 1)) == last.term;
        entries_.drop_first(held ? static_cast<std::size_t>(count) : entries_.size());
        last_included_ = last;
        unchanged_.reset();
        needs_rewrite_ = true;
    }

    /// Makes all queued changes durable. After a failure, it always returns false.
    bool sync() {
        guard([&] { write_and_sync(); });
        return works_;
    }

 private:
    struct Vote {
        Term term;
        std::optional<ReplicaId> voted_for;
    };
    struct Append {
        Index first;
        std::vector<Entry<T, Config>> entries;
    };
    using Change = std::variant<StoredState<T, Config>, Vote, Append>;  // A file begins with all.
    // A Change is written as its index and its members, so that no entry has to be copied into one.
    static constexpr std::uint8_t state_tag = 0, vote_tag = 1, append_tag = 2;

    static std::string to_record(const auto& value) {
        return file_storage_detail::to_record(value);
    }

    static std::string to_text(const std::vector<ReplicaId>& ids) {
        std::string text;
        for (ReplicaId id : ids) text += (text.empty() ? "{" : ", ") + std::to_string(id.value);
        return text + "}";
    }

    /// A Disk other than Directory need not know the reason.
    static std::optional<std::string_view> first_failure_of([[maybe_unused]] Disk& disk) {
        if constexpr (requires { disk.first_failure(); }) return disk.first_failure();
        return std::nullopt;
    }

    static std::runtime_error write_error(Disk& disk, const std::string& what) {
        const std::string_view why = first_failure_of(disk).value_or("a write has failed");
        return std::runtime_error(what + ": " + std::string(why));
    }

    /// Applies the records up to the first unreadable one. The first record tells whether a 32-bit
    /// host wrote the log before 0.8.0, in which case the next sync converts it.
    StoredState<T, Config> replay(std::string_view log) {
        StoredState<T, Config> state = {};
        bool has_short_lengths = false;
        while (auto record = file_storage_detail::record_at(log, size_)) {
            if (size_ == 0) has_short_lengths = !encoding_detail::read_all<Change>({record->body});
            auto change = encoding_detail::read_all<Change>(
                {.bytes = record->body, .has_short_lengths = has_short_lengths});
            if (!change)
                throw std::runtime_error(
                    "the log was written for a different type or format version");
            const Vote* vote = std::get_if<Vote>(&*change);
            const bool is_mark = vote && vote->term == state.term &&
                                 vote->voted_for == state.voted_for && record->synced == size_;
            is_marked_ = size_ == 0 || is_mark;
            apply(std::move(*change), state);
            size_ += file_storage_detail::header_size + record->body.size();
        }
        needs_rewrite_ = has_short_lengths;
        return state;
    }

    /// Records the layout of X, unless the file holds values that X would misread.
    template <class X>
    void check_layout(const std::string& file, bool holds_values) {
        using layout_detail::Layout;
        const std::string name = file + ".types";
        const Layout layout = layout_detail::layout_of<X>();
        const auto stored = file_storage_detail::read_value<Layout>(*disk_, name);
        if (stored == layout) return;
        if (const auto conflict = stored && holds_values
                                      ? layout.conflict_with(*stored, Layout::Appending::refused)
                                      : std::nullopt)
            throw std::runtime_error("the file " + file + " was written for a different type: " +
                                     *conflict + ". Restore the old type, or delete " + name +
                                     " if the new one gives the stored bytes the same meaning");
        replace(name, to_record(layout));
    }

    void replace(const std::string& name, std::string_view record) {
        works_ = works_ && replace_file(*disk_, name, record);
    }

    static void apply(Change&& change, StoredState<T, Config>& state) {
        if (auto* vote = std::get_if<Vote>(&change)) {
            state.term = vote->term;
            state.voted_for = vote->voted_for;
        } else if (auto* append = std::get_if<Append>(&change)) {
            auto& log = state.entries;
            log.erase(log.begin() + std::ptrdiff_t(append->first - state.last_included.index - 1),
                      log.end());
            for (auto& entry : append->entries) log.push_back(std::move(entry));
        } else {
            state = std::move(std::get<0>(change));
        }
    }

    void adopt(StoredState<T, Config>&& state) {
        vote_ = {state.term, state.voted_for};
        last_included_ = state.last_included;
        Writer scratch;
        for (const Entry<T, Config>& entry : state.entries) {
            scratch.bytes.clear();
            keep(entry, scratch);
        }
        unchanged_ = std::move(state);
    }

    /// Appends an entry to `record`, and to the log in memory.
    void keep(const Entry<T, Config>& entry, Writer& record) {
        const std::size_t begin = record.bytes.size();
        record(entry);
        entries_.push_back(entry.term, std::string_view(record.bytes).substr(begin));
    }

    /// An exception, such as one from a user's fields(), may leave half a record in a buffer. That
    /// must never reach the disk, so it counts as an error.
    void guard(auto work) {
        if (std::exchange(is_interrupted_, true)) works_ = false;
        work();
        is_interrupted_ = false;
    }

    /// The checksum and the write are left to sync(), which may run in another thread.
    void queue(auto add_draft) {
        unchanged_.reset();
        const std::size_t begin = drafts_.bytes.size();
        guard(add_draft);
        if (needs_rewrite_)
            drafts_.bytes.resize(begin);
        else
            draft_ends_.push_back(drafts_.bytes.size());
    }

    /// Safety: the changes that preceded a snapshot are durable before it, and the snapshot is
    /// durable before the log loses the entries that it covers.
    void write_and_sync() {
        // A file that is about to be replaced needs no sync for its mark.
        if (!needs_rewrite_ || !draft_ends_.empty()) {
            write_drafts();
            works_ = works_ && disk_->sync("log");
        }
        if (works_ && !snapshot_.bytes.empty())
            replace("log.snapshot", file_storage_detail::seal(snapshot_));
        file_storage_detail::recycle(snapshot_);
        if (needs_rewrite_) write_anew();
        if (!works_) return;
        synced_ = size_;
        if (!is_marked_) write_mark();
    }

    void write_drafts() {
        if (works_ && !draft_ends_.empty()) {
            std::size_t begin = 0;
            for (const std::size_t end : draft_ends_)
                file_storage_detail::seal(drafts_.bytes, std::exchange(begin, end), end, synced_);
            if constexpr (requires { disk_->preallocate("log", drafts_.bytes.size()); })
                disk_->preallocate("log", drafts_.bytes.size());
            disk_->append("log", drafts_.bytes);
            size_ += drafts_.bytes.size();
            is_marked_ = false;
        }
        draft_ends_.clear();
        file_storage_detail::recycle(drafts_);
    }

    void write_mark() {
        file_storage_detail::add_draft(drafts_, vote_tag, vote_);
        disk_->append("log", file_storage_detail::seal(drafts_, synced_));
        size_ += drafts_.bytes.size();
        drafts_.bytes.clear();
        is_marked_ = true;
    }

    void write_anew() {
        file_storage_detail::add_draft(drafts_, state_tag, vote_, last_included_,
                                       std::uint64_t{entries_.size()});
        drafts_.bytes.reserve(drafts_.bytes.size() + entries_.bytes());
        entries_.for_each_piece([&](std::string_view piece) { drafts_.bytes += piece; });
        replace("log", file_storage_detail::seal(drafts_));
        size_ = drafts_.bytes.size();
        file_storage_detail::recycle(drafts_);
        needs_rewrite_ = false;
        is_marked_ = true;
    }

    Disk* disk_;
    Vote vote_ = {};  // These three are what the log holds after the next sync.
    LogPosition last_included_ = {};
    file_storage_detail::EncodedLog entries_;
    std::optional<StoredState<T, Config>> unchanged_;  // It spares the first load() the decoding.
    Writer drafts_;  // The records that the next sync appends, and where each ends.
    std::vector<std::size_t> draft_ends_;
    std::size_t size_ = 0;  // Of the file, and how much of it is synced.
    std::size_t synced_ = 0;
    std::optional<ReplicaId> owner_;
    std::optional<std::vector<ReplicaId>> voters_;
    std::optional<std::string_view> refusal_;  // Why claim_for_replica() has refused.
    Writer snapshot_;                          // The draft that the next sync writes, if any.
    bool needs_rewrite_ = false;               // The file gets no more records, but is replaced.
    bool is_marked_ = false;       // No change in the file could be taken for a torn one.
    bool is_interrupted_ = false;  // See guard().
    bool works_ = true;            // False after the first error, for good: see Storage.
};

}  // namespace little_raft

#endif
