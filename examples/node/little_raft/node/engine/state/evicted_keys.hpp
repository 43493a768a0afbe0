// The idempotency keys that have left the rows of a KeyTable while they were young. Only digests
// remain, which show that a command was applied, but not what it returned. It is replicated state.
//
// Keys are added to the newest of a few segments, and leave with the oldest segment as a whole. So
// nothing is erased from an index, no index grows, and a snapshot can share the segments.
#ifndef LITTLE_RAFT_NODE_EVICTED_KEYS_HPP
#define LITTLE_RAFT_NODE_EVICTED_KEYS_HPP

#include <deque>

#include "../../util/limits.hpp"
#include "key_segment.hpp"

namespace little_raft::node::detail {

/// All times are by the KeyTable's clock. Runs on the loop.
class EvictedKeys {
    using Microseconds = std::chrono::microseconds;

 public:
    /// This is a stored format.
    struct StoredSegment {
        Microseconds newest = {};  ///< When the last of its keys was used.
        std::string records = {};  ///< See KeySegment.
    };

    /// A cheap copy, which a snapshot job encodes while the loop adds further keys.
    struct Copy {
        struct Part {
            std::shared_ptr<const KeySegment> owner;
            Microseconds newest;
            std::string_view records;

            std::size_t size() const { return least_size(newest) + size_of_bytes(records.size()); }
        };
        std::vector<Part> parts;

        /// Writes a container of StoredSegment, or nothing if there are no keys.
        void put(Writer& out) const {
            if (!parts.empty()) out.number(parts.size());
            for (const Part& part : parts)
                out.nested(part.size(), [&] {
                    codec::put(out, part.newest, 1);
                    out.bytes(part.records);
                });
        }
        std::size_t encoded_size() const {
            std::size_t size = parts.empty() ? 0 : size_of_number(parts.size());
            for (const Part& part : parts) size += size_of_bytes(part.size());
            return size;
        }
    };

    explicit EvictedKeys(const Tuning& tuning)
        : segment_keys_(tuning.keys_max),
          segments_max_(tuning.key_segments_max),
          age_min_(tuning.key_age_min),
          age_kept_(tuning.key_age_kept) {}

    /// Returns the digest of the command that has used this key.
    std::optional<std::uint64_t> find(std::string_view key) const {
        if (segments_.empty()) return std::nullopt;
        const KeySegment::KeyDigest digest = KeySegment::digest_of(key);
        for (const Segment& segment : segments_) segment.keys->prefetch(digest);
        for (const Segment& segment : segments_)
            if (const auto found = segment.keys->find(digest)) return found;
        return std::nullopt;
    }

    /// Takes over a key that was used at `used`, unless it has expired. Keys come in the order of
    /// their use. Returns false if making room would forget a key that is too young.
    bool add(std::string_view key, std::uint64_t command_digest, Microseconds used,
             Microseconds now) {
        while (!segments_.empty() && now - segments_.front().newest >= age_kept_)
            segments_.pop_front();
        if (now - used >= age_kept_) return true;
        if (segments_.empty() || segments_.back().keys->is_full()) {
            if (segments_.size() == segments_max_) {
                if (now - segments_.front().newest < age_min_) return false;
                segments_.pop_front();
            }
            segments_.push_back({std::make_shared<KeySegment>(segment_keys_)});
        }
        segments_.back().keys->add(KeySegment::digest_of(key), command_digest);
        segments_.back().newest = used;
        return true;
    }

    Copy copy() const {
        Copy copy;
        for (const auto& [keys, newest] : segments_)
            copy.parts.push_back({keys, newest, keys->records()});
        return copy;
    }

    /// Replaces all keys. Returns false if the segments cannot come from copy().
    bool load(std::deque<StoredSegment> stored) {
        segments_.clear();
        if (stored.size() > segments_max_) return false;
        for (; !stored.empty(); stored.pop_front()) {
            segments_.push_back({std::make_shared<KeySegment>(segment_keys_), stored[0].newest});
            if (!segments_.back().keys->load(stored[0].records)) return false;
        }
        return true;
    }

 private:
    struct Segment {
        std::shared_ptr<KeySegment> keys;
        Microseconds newest = {};
    };

    std::size_t segment_keys_, segments_max_;
    Microseconds age_min_, age_kept_;
    std::deque<Segment> segments_;  // The oldest comes first.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_EVICTED_KEYS_HPP
