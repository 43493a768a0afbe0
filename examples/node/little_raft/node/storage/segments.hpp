// Batches of bytes that are appended to files, each with one write and one sync.
//
//     raft.index   which segments there are, and how many bytes of each are known to be whole
//     raft.N       a segment: batches of marker, size, checksum and content; then maybe zeros
//     synced       see SyncedSize
//
// A checksum covers the one before it, so no batch can be left out or moved. The marker is drawn at
// random when the log is made, so no client can put it into a batch.
//
// Safety: a batch is written only when the one before it is durable. So only the last one can be
// torn. A wrong checksum is damage if the marker stands anywhere behind it, or if the index or
// `synced` knows that the batch was whole. The index is written at each start, each clean stop and
// each new segment.
//
// Batches share sectors. So the disk must leave the bytes outside a write as they were, even when
// power fails during that write.
#ifndef LITTLE_RAFT_NODE_SEGMENTS_HPP
#define LITTLE_RAFT_NODE_SEGMENTS_HPP

#include <algorithm>
#include <vector>

#include "../util/logger.hpp"
#include "../util/numbers.hpp"
#include "files.hpp"
#include "synced_size.hpp"

namespace little_raft::node {

namespace detail {

/// With `read_only` no file changes, and only const members may be called.
enum class LogAccess { read_write, read_only };

/// Every member throws DiskError when the disk refuses. After that it must not be used any more.
/// Appending needs no free descriptor: without one, the last segment grows and old ones stay.
template <class Disk>
class BasicSegments {
    using File = typename Disk::File;

 public:
    using OnBatch = std::function<void(std::uint64_t segment, std::string_view content)>;

    /// Reads all batches and makes them durable. A damaged log is left as it is.
    BasicSegments(std::string directory, std::uint64_t segment_bytes, const Logger& log,
                  const OnBatch& on_batch, LogAccess access = LogAccess::read_write)
        : directory_(std::move(directory)), segment_bytes_(segment_bytes), access_(access) {
        auto stored = index_file_.template read_value<Contents>();
        if (!stored || stored->segments.empty()) {
            create();
            return;
        }
        index_ = std::move(*stored);
        for (Segment& segment : index_.segments) read(segment, log, on_batch);
        if (access_ == LogAccess::read_only) return;
        file_ = std::make_unique<File>(path_of(last()), O_WRONLY);
        seal();
        remove_unlisted();
    }

    /// Tells this log from every other one.
    const std::string& marker() const { return index_.marker; }
    /// The segment that was written to last.
    std::uint64_t last() const { return index_.segments.back().number; }

    /// `write` appends the content to a string. The batch is durable when this returns.
    void append(const std::function<void(std::string&)>& write) {
        if (index_.segments.back().size >= segment_bytes_)
            unless_short_of_descriptors([&] { begin_segment(last() + 1); });
        std::uint64_t& end = index_.segments.back().size;
        batch_.assign(marker()).resize(head_size);
        write(batch_);
        const std::uint64_t size = batch_.size();
        for (std::size_t i = 0; i < 8; ++i)
            batch_[marker_size + i] = static_cast<char>(size >> (8 * i));
        checksum_ = checksum_of(batch_);
        batch_.replace(checksum_at, checksum_size, checksum_);
        // To sync a file that grew costs several times as much, so small batches find zeros ready.
        if (end + size > file_size_ && size < zeros_max / 4)
            batch_.append(std::min(end, zeros_max), '\0');
        file_->seek(end);
        file_->write(batch_);
        file_->sync_data();
        file_->require_in_place();
        unless_short_of_descriptors([&] { synced_.write(marker(), last(), end); });
        file_size_ = std::max(file_size_, end + batch_.size());
        // The log is read only at a start, and pages that are used again cost less than new ones.
        if (const std::uint64_t units = (end + size) / cache_unit; units > end / cache_unit)
            file_->drop_from_cache(0, units * cache_unit);
        end += size;
        if (batch_.capacity() > 4 * zeros_max) std::string().swap(batch_);
    }

    /// Precondition: segment <= last().
    void remove_before(std::uint64_t segment) {
        const std::uint64_t first = index_.segments.front().number;
        if (first >= segment) return;
        Contents shorter = index_;
        std::erase_if(shorter.segments,
                      [&](const Segment& other) { return other.number < segment; });
        if (!unless_short_of_descriptors([&] { replace_index(std::move(shorter)); })) return;
        for (std::uint64_t number = first; number < segment; ++number)
            Disk::remove(path_of(number));
    }

    /// Records that all batches are whole, so that damage to the last one is noticed, too.
    void seal() {
        file_size_ = index_.segments.back().size;
        file_->truncate(file_size_);
        file_->sync();
        file_->require_in_place();
        index_file_.write(to_bytes(index_));
        synced_.remove();
    }

    /// Throws if a file of the log is gone.
    void require_files() const {
        require_present<Disk>(index_file_.path);
        for (const Segment& segment : index_.segments)
            require_present<Disk>(path_of(segment.number));
    }

    /// Whether anything was ever appended in this directory.
    static bool has_batches(const std::string& directory) {
        for (const std::string& name : Disk::list(directory))
            if (number_of(name) && Disk::size_of(directory + "/" + name) > 0) return true;
        return false;
    }

    /// Removes a log that nobody has open.
    static void destroy(const std::string& directory) {
        Disk::remove(directory + "/raft.index");
        for (const std::string& name : Disk::list(directory))
            if (number_of(name)) Disk::remove(directory + "/" + name);
    }

 private:
    struct Segment {
        std::uint64_t number, size;
    };
    struct Contents {
        std::string marker;
        std::vector<Segment> segments;
    };

    static constexpr std::size_t marker_size = 8, checksum_at = 16, checksum_size = 8,
                                 head_size = 24;
    static constexpr std::uint64_t zeros_max = std::uint64_t{512} << 10;
    static constexpr std::uint64_t cache_unit = std::uint64_t{512} << 10;

    std::string path_of(std::uint64_t segment) const {
        return fmt::format("{}/raft.{}", directory_, segment);
    }
    static std::optional<std::uint64_t> number_of(const std::string& name) {
        return name.starts_with("raft.") ? to_positive(name.substr(5)) : std::nullopt;
    }

    /// Of the batch that comes next.
    std::string checksum_of(std::string_view batch) const {
        return sha256({checksum_, batch.substr(0, checksum_at), batch.substr(head_size)})
            .substr(0, checksum_size);
    }

    void create() {
        if (access_ == LogAccess::read_only || has_batches(directory_))
            throw DiskError::of_damage(index_file_.path + " is missing");
        index_.marker = Disk::random_bytes(marker_size);
        begin_segment(1);
    }

    void replace_index(Contents next) {
        index_file_.write(to_bytes(next));
        index_ = std::move(next);
    }

    void begin_segment(std::uint64_t number) {
        if (file_) file_->require_in_place();
        auto next = std::make_unique<File>(path_of(number), O_WRONLY | O_CREAT | O_TRUNC);
        // Safety: the index never names a file that a crash can lose.
        File(directory_, O_RDONLY | O_DIRECTORY).sync();
        const std::uint64_t used = file_ ? index_.segments.back().size : 0;
        Contents longer = index_;
        longer.segments.push_back({number, 0});
        replace_index(std::move(longer));
        if (file_) file_->truncate(used);
        file_ = std::move(next);
        checksum_ = std::to_string(number);
        file_size_ = 0;
    }

    void remove_unlisted() const {
        for (const std::string& name : Disk::list(directory_))
            if (auto number = number_of(name); number && *number < index_.segments[0].number)
                Disk::remove(path_of(*number));
    }

    /// The content of the batch that `rest` begins with, if that is whole.
    std::optional<std::string_view> take_batch(std::string_view& rest) {
        if (rest.size() < head_size || !rest.starts_with(marker())) return std::nullopt;
        std::uint64_t size = 0;
        for (std::size_t i = 8; i-- > 0;)
            size = size << 8 | static_cast<unsigned char>(rest[marker_size + i]);
        if (size < head_size || size > rest.size()) return std::nullopt;
        std::string_view batch = rest.substr(0, size);
        if (batch.substr(checksum_at, checksum_size) != checksum_of(batch)) return std::nullopt;
        checksum_ = batch.substr(checksum_at, checksum_size);
        rest.remove_prefix(size);
        return batch.substr(head_size);
    }

    void read(Segment& segment, const Logger& log, const OnBatch& on_batch) {
        const std::string path = path_of(segment.number), next = path_of(last() + 1);
        if (!Disk::exists(path)) throw DiskError::of_damage(path + " is missing");
        if (Disk::exists(next) && Disk::size_of(next) > 0)
            throw DiskError::of_damage(index_file_.path + " is older than " + next);
        const std::string bytes = File(path, O_RDONLY).read_all();
        std::string_view rest = bytes;
        checksum_ = std::to_string(segment.number);
        while (auto content = take_batch(rest)) on_batch(segment.number, *content);
        const std::uint64_t whole = bytes.size() - rest.size();
        const std::uint64_t durable =
            std::max(segment.size, synced_.read(marker(), segment.number));
        if (whole < durable || rest.find(marker(), 1) != rest.npos)
            throw DiskError::of_damage(fmt::format("{} is damaged at byte {}", path, whole));
        if (rest.find_first_not_of('\0') != rest.npos)
            log.warn("{}: the last write was torn, and is cut off at byte {}", path, whole);
        if (access_ == LogAccess::read_only) return;
        // After a sync that failed, the system may show bytes that it will never write by itself.
        File file(path, O_WRONLY);
        file.seek(segment.size);
        file.write(std::string_view(bytes).substr(segment.size, whole - segment.size));
        segment.size = whole;
    }

    std::string directory_;
    std::uint64_t segment_bytes_;
    LogAccess access_;
    SyncedSize<Disk> synced_{directory_};
    BasicCheckedFile<Disk> index_file_{directory_ + "/raft.index", "little_raft log 1\n"};
    Contents index_;
    std::unique_ptr<File> file_;   // The last segment,
    std::uint64_t file_size_ = 0;  // ... with its zeros.
    std::string checksum_;         // Of the last batch.
    std::string batch_;            // Kept for its memory.
};

}  // namespace detail

using Segments = detail::BasicSegments<detail::PosixDisk>;

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_SEGMENTS_HPP
