// Batches of bytes that are appended to files, each with one write and one sync.
//
//     raft.index      see SegmentIndex
//     raft.N          a segment; see segment_format.hpp
//     raft.N.packed   a full segment without its padding; see PackedCopy
//     spare.N         see SpareSegments
//     synced          see SyncedSize
//
// Safety: a batch is written only when the one before it is durable. So only the last one can be
// torn. A wrong checksum is damage if the marker stands anywhere behind it, or if the index or
// `synced` knows that the batch was whole. The index is written at each start, each clean stop and
// each new segment.
//
// New segments have the second format, in which an append touches no block of an earlier batch. A
// stored segment in the first format grows only while there is no descriptor for a new one.
#ifndef LITTLE_RAFT_NODE_SEGMENTS_HPP
#define LITTLE_RAFT_NODE_SEGMENTS_HPP

#include <algorithm>
#include <set>
#include <vector>

#include "../domain/room.hpp"
#include "../util/logger.hpp"
#include "../util/numbers.hpp"
#include "segment_index.hpp"
#include "segment_writer.hpp"
#include "spare_segments.hpp"
#include "synced_size.hpp"

namespace little_raft::node::detail {

/// With `read_only` no file changes, and only const members may be called.
enum class LogAccess { read_write, read_only };

/// Every member throws DiskError when the disk refuses. After that it must not be used any more.
/// Appending needs no free descriptor: without one, the last segment grows and old ones stay.
template <class Disk>
class BasicSegments {
    using File = typename Disk::File;

 public:
    using OnBatch = std::function<void(std::uint64_t segment, std::string_view content)>;
    /// Appends the content of a batch to a string.
    using WriteContent = std::function<void(std::string&)>;

    /// Reads all batches and makes them durable. A damaged log is left as it is.
    BasicSegments(std::string directory, std::uint64_t segment_bytes, const Logger& log,
                  const OnBatch& on_batch, LogAccess access = LogAccess::read_write)
        : directory_(std::move(directory)), segment_bytes_(segment_bytes), access_(access) {
        auto stored = SegmentIndex::file_in<Disk>(directory_).template read_value<SegmentIndex>();
        if (!stored || stored->segments.empty()) {
            create();
            return;
        }
        if (!stored->is_consistent()) throw DiskError::of_damage(index_path() + " is damaged");
        index_ = std::move(*stored);
        for (SegmentRecord& segment : index_.segments) read(segment, log, on_batch);
        if (access_ == LogAccess::read_only) return;
        seal();
        remove_unlisted();
    }

    /// Tells this log from every other one.
    const std::string& marker() const { return index_.marker; }
    /// The segment that was written to last.
    std::uint64_t last() const { return index_.segments.back().number; }
    std::uint64_t first() const { return index_.segments.front().number; }
    const std::vector<SegmentRecord>& records() const { return index_.segments; }
    std::string path_of(const SegmentRecord& segment) const {
        return fmt::format("{}/raft.{}{}", directory_, segment.number,
                           segment.is_packed ? packed_suffix : "");
    }

    /// True: it has removed files.
    bool adapt_to(RoomLevel level) {
        has_little_room_ = level >= RoomLevel::little;
        return spares_.allow(level == RoomLevel::plenty);
    }

    /// Only whole segments can be freed, so they are smaller while there is little room.
    bool is_segment_due() const {
        const SegmentRecord& segment = index_.segments.back();
        return segment.size >= segment_bytes_ / (has_little_room_ ? small_segment_divisor : 1) ||
               !segment.has_second_format();
    }

    /// The batch is durable when this returns.
    void append(const WriteContent& write) {
        begin_segment_if_due();
        stage(write);
        write_staged();
    }

    // ----- The steps of append() -----------------------------------------------------------------

    void begin_segment_if_due() {
        if (!is_segment_due()) return;
        const std::optional<std::string> copy = writer_->take_packed_copy();
        if (unless_short_of_descriptors([&] { begin_segment(last() + 1); }) && copy) pack(*copy);
    }
    void stage(const WriteContent& write) { writer_->stage(write); }
    void write_staged() {
        writer_->write_staged(/*may_add_zeros=*/!has_little_room_);
        const std::uint64_t before = std::exchange(index_.segments.back().size, writer_->size());
        unless_short_of_descriptors([&] { synced_.write(marker(), last(), before); });
    }

    // ----- Instead of write_staged(), without waiting for the disk; see SegmentWriter ------------

    /// Whether the system allows them, as far as is known.
    bool allows_direct_appends() const {
        return writer_->takes_direct_appends() && !synced_.has_unusable_page();
    }
    /// Whether the next batch may be a direct append.
    bool takes_direct_appends() const {
        return !is_segment_due() && allows_direct_appends() && synced_.can_write_in_memory();
    }
    bool submit_staged(typename Disk::DirectWriter& direct) {
        if (!writer_->submit_staged(direct)) return false;
        synced_.write_in_memory(marker(), last(), writer_->size());
        return true;
    }
    bool end_submitted(DirectResult result) {
        if (!writer_->end_submitted(result)) return false;
        index_.segments.back().size = writer_->size();
        return true;
    }

    // ----- The log as a whole --------------------------------------------------------------------

    /// `take` returns true if it has moved the file of a removed segment away.
    void remove_before(std::uint64_t segment,
                       const std::function<bool(const SegmentRecord&)>& take = nullptr) {
        LITTLE_RAFT_ASSERT(segment <= last(), "the last segment stays");
        if (index_.segments.front().number >= segment) return;
        const auto kept =
            std::find_if(index_.segments.begin(), index_.segments.end(),
                         [&](const SegmentRecord& other) { return other.number >= segment; });
        const std::vector<SegmentRecord> removed(index_.segments.begin(), kept);
        SegmentIndex shorter{marker(), {kept, index_.segments.end()}};
        if (!unless_short_of_descriptors([&] { replace_index(std::move(shorter)); })) return;
        for (const SegmentRecord& old : removed)
            if (!take || !take(old)) retire(old, path_of(old));
    }

    /// For a segment that the index no longer names.
    void retire(const SegmentRecord& segment, const std::string& path) {
        if (!segment.has_padding()) return Disk::remove(path);
        spares_.keep(path, segment.number);
    }

    /// Records that all batches are whole, so that damage to the last one is noticed, too. On a
    /// full disk the records stay as they are, and only tell less.
    void seal() {
        spares_.remove_all();  // The next steps may need their room.
        writer_->trim();
        writer_->sync();
        writer_->require_in_place();
        try {
            index_.write_to<Disk>(directory_);
            synced_.remove();
        } catch (const DiskError& error) {
            if (!error.lacks_room()) throw;
        }
    }

    /// Throws if a file of the log is gone.
    void require_files() const {
        require_present<Disk>(index_path());
        for (const SegmentRecord& segment : index_.segments)
            require_present<Disk>(path_of(segment));
    }

    /// Whether anything was ever appended in this directory.
    static bool has_batches(const std::string& directory) {
        for (const std::string& name : Disk::list(directory))
            if (is_segment(name) && Disk::size_of(directory + "/" + name) > 0) return true;
        return false;
    }

    /// Removes a log that nobody has open.
    static void destroy(const std::string& directory) {
        Disk::remove(directory + "/raft.index");
        for (const std::string& name : Disk::list(directory))
            if (is_segment(name)) Disk::remove(directory + "/" + name);
        remove_spare_files<Disk>(directory);
    }

 private:
    static constexpr std::string_view packed_suffix = ".packed";
    static constexpr std::uint64_t small_segment_divisor = 8;

    std::string index_path() const { return SegmentIndex::file_in<Disk>(directory_).path; }
    static bool is_segment(std::string_view name) {
        if (name.ends_with(packed_suffix)) name.remove_suffix(packed_suffix.size());
        return name.starts_with("raft.") && to_positive(name.substr(5));
    }

    void create() {
        if (access_ == LogAccess::read_only || has_batches(directory_))
            throw DiskError::of_damage(index_path() + " is missing");
        index_.marker = Disk::random_bytes(log_marker_size);
        begin_segment(1);
    }

    void replace_index(SegmentIndex next) {
        next.write_to<Disk>(directory_);
        index_ = std::move(next);
    }

    void begin_segment(std::uint64_t number) {
        if (writer_) writer_->require_in_place();
        SegmentRecord next{.number = number, .block_bytes = Disk::tuning().log_block_bytes};
        const std::string path = path_of(next);
        Disk::remove(path);  // An earlier attempt may have lacked descriptors.
        next.is_reused = spares_.reuse_as(path);
        auto file = std::make_unique<File>(path, O_WRONLY | O_CREAT);
        // Safety: the index never names a file that a crash can lose.
        File(directory_, O_RDONLY | O_DIRECTORY).sync();
        SegmentIndex longer = index_;
        longer.segments.push_back(next);
        replace_index(std::move(longer));
        PackedCopy copy(next, segment_bytes_, writer_ && writer_->has_large_batches());
        writer_.emplace(std::move(file), next, BatchChain(marker(), next), std::move(copy),
                        buffer_);
    }

    /// Replaces the segment before the last by its copy. During a shortage it stays as it is.
    void pack(std::string_view copy) {
        SegmentIndex changed = index_;
        SegmentRecord& packed = changed.segments[changed.segments.size() - 2];
        const SegmentRecord padded = packed;
        packed = {.number = padded.number,
                  .size = copy.size(),
                  .block_bytes = padded.block_bytes,
                  .is_packed = true};
        const std::string path = path_of(packed);
        try {
            write_new_file(path, copy);
            replace_index(std::move(changed));
        } catch (const DiskError& error) {
            if (!error.is_shortage()) throw;
            return Disk::discard(path);
        }
        retire(padded, path_of(padded));
    }

    void write_new_file(const std::string& path, std::string_view bytes) const {
        File directory(directory_, O_RDONLY | O_DIRECTORY);
        File file(path, O_WRONLY | O_CREAT | O_TRUNC);
        file.write(bytes);
        file.sync();
        file.drop_from_cache(0, bytes.size());
        sync_renamed(directory);
    }

    void remove_unlisted() const {
        std::set<std::string> listed;
        for (const SegmentRecord& segment : index_.segments) listed.insert(path_of(segment));
        for (const std::string& name : Disk::list(directory_))
            if (is_segment(name) && !listed.contains(directory_ + "/" + name))
                Disk::remove(directory_ + "/" + name);
    }

    // ----- At a start ----------------------------------------------------------------------------

    /// A crash may have come before the index named the next segment. Then the file is empty, or it
    /// is a spare file, whose batches have other markers.
    void refuse_outdated_index() const {
        for (const bool is_packed : {false, true}) {
            const std::string next = path_of({.number = last() + 1, .is_packed = is_packed});
            if (!Disk::exists(next) || Disk::size_of(next) == 0) continue;
            std::string head(log_marker_size, '\0');
            File(next, O_RDONLY).read(0, head);
            if (!index_.segments.back().has_second_format() ||
                head == segment_marker(marker(), last() + 1))
                throw DiskError::of_damage(index_path() + " is older than " + next);
        }
    }

    void read(SegmentRecord& segment, const Logger& log, const OnBatch& on_batch) {
        const std::string path = path_of(segment);
        if (!Disk::exists(path)) throw DiskError::of_damage(path + " is missing");
        if (segment.number == index_.segments.front().number) refuse_outdated_index();
        const std::string bytes = File(path, O_RDONLY).read_all();
        std::string_view rest = bytes;
        BatchChain chain(marker(), segment);
        PackedCopy copy(segment, segment_bytes_);
        std::uint64_t whole = 0, last_begins = 0;
        while (const auto batch = chain.take(rest)) {
            on_batch(segment.number, batch->substr(chain.head_size()));
            last_begins = std::exchange(whole, bytes.size() - rest.size());
            if (segment.number == last()) copy.add(*batch, whole);
        }
        // `synced` counts the padding.
        const std::uint64_t synced = segment.is_packed ? 0 : synced_.read(marker(), segment.number);
        if (whole < std::max(segment.size, synced) || rest.find(chain.marker(), 1) != rest.npos)
            throw DiskError::of_damage(fmt::format("{} is damaged at byte {}", path, whole));
        if (chain.shows_torn_write(rest))
            log.warn("{}: the last write was torn; truncating the file at byte {}", path, whole);
        if (access_ == LogAccess::read_only || segment.number != last()) return;
        spares_.remove_all();  // With copy-on-write, even an overwrite needs room.
        const std::uint64_t durable = std::max(segment.size, last_begins);
        auto file = std::make_unique<File>(path, O_RDWR);
        make_durable(*file, durable, std::string_view(bytes).substr(durable, whole - durable));
        segment.size = whole;
        writer_.emplace(std::move(file), segment, std::move(chain), std::move(copy), buffer_);
    }

    /// For the last batch that a crashed process has written. After a sync that failed, the system
    /// may show bytes that it will never write by itself. seal() syncs what this writes.
    ///
    /// Safety: a batch that is on the disk may have been acknowledged. It is not written again,
    /// because a power loss could tear that write.
    static void make_durable(File& file, std::uint64_t offset, std::string_view batch) {
        if (batch.empty()) return;
        file.sync();
        if (file.read_past_cache(offset, batch.size()) == batch) return;
        file.seek(offset);
        file.write(batch);
    }

    std::string directory_;
    std::uint64_t segment_bytes_;
    LogAccess access_;
    bool has_little_room_ = false;
    SyncedSize<Disk> synced_{directory_};
    SpareSegments<Disk> spares_{directory_, segment_bytes_};
    SegmentIndex index_;
    BatchBuffer buffer_;
    std::optional<SegmentWriter<Disk>> writer_;
};

using Segments = BasicSegments<PosixDisk>;

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SEGMENTS_HPP
