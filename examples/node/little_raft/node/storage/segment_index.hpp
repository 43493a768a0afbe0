// The file `raft.index`: which segments the log has, and how many bytes of each are known to be
// whole.
#ifndef LITTLE_RAFT_NODE_SEGMENT_INDEX_HPP
#define LITTLE_RAFT_NODE_SEGMENT_INDEX_HPP

#include <vector>

#include "files.hpp"
#include "segment_format.hpp"

namespace little_raft::node::detail {

struct SegmentIndex {
    std::string marker;
    /// They are sorted by number. No segment in the first format follows a segment in the second.
    std::vector<SegmentRecord> segments;

    /// Whether a log can have written this index. A start checks that before it reads a segment.
    bool is_consistent() const {
        LITTLE_RAFT_ASSERT(!segments.empty(), "an index without segments is a new log");
        constexpr std::uint64_t block_bytes_max = std::uint64_t{1} << 20;
        SegmentRecord previous;
        for (const SegmentRecord& segment : segments) {
            if (segment.number <= previous.number || segment.block_bytes > block_bytes_max)
                return false;
            const bool needs_second_format =
                previous.has_second_format() || segment.is_reused || segment.is_packed;
            if (needs_second_format && !segment.has_second_format()) return false;
            previous = segment;
        }
        return marker.size() == log_marker_size && !segments.back().is_packed;
    }

    /// A stored index keeps its first format until a segment is added, so that a start which is
    /// refused after it has read the log changes no file.
    template <class Disk>
    static BasicCheckedFile<Disk> file_in(const std::string& directory) {
        return {directory + "/raft.index", "little_raft log 1\n", "little_raft log 2\n"};
    }

    template <class Disk>
    void write_to(const std::string& directory) const {
        auto file = file_in<Disk>(directory);
        if (!segments.back().has_second_format()) return file.write(to_bytes(in_first_format()));
        file.format = file.other_format;
        file.write(to_bytes(*this));
    }

    struct FirstFormat {
        struct Segment {
            std::uint64_t number, size;
        };
        std::string marker;
        std::vector<Segment> segments;
    };
    FirstFormat in_first_format() const {
        FirstFormat index{marker, {}};
        for (const SegmentRecord& segment : segments)
            index.segments.push_back({.number = segment.number, .size = segment.size});
        return index;
    }
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SEGMENT_INDEX_HPP
