// What a command's uncommitted writes have changed in one column family, so that its reads can see
// them. RocksDB's WriteBatchWithIndex supports neither DeleteRange nor, in 7.8, PutEntity.
#ifndef LITTLE_RAFT_NODE_ROCKS_OVERLAY_HPP
#define LITTLE_RAFT_NODE_ROCKS_OVERLAY_HPP

#include <rocksdb/comparator.h>

#include <algorithm>
#include <functional>
#include <optional>

#include "rocks_instance.hpp"

namespace little_raft::node::detail {

class RocksOverlay {
 public:
    using Value = std::optional<std::string>;  ///< It is empty for a key that was deleted.
    using Visit = std::function<bool(std::string_view key, std::string_view value)>;

    explicit RocksOverlay(const rocksdb::Comparator* comparator)
        : precedes_{comparator}, values_(precedes_), deleted_ranges_(precedes_) {}

    /// It replaces the key too, because a comparator may find keys with different bytes equal.
    void set(std::string_view key, Value value) {
        const auto [first, last] = values_.equal_range(key);
        values_.emplace_hint(values_.erase(first, last), key, std::move(value));
    }

    /// `end` does not precede `begin`.
    void erase_range(std::string begin, std::string end) {
        values_.erase(values_.lower_bound(begin), values_.lower_bound(end));
        if (const auto around = range_with(begin); around != deleted_ranges_.end())
            begin = around->first;
        for (auto at = deleted_ranges_.lower_bound(begin);
             at != deleted_ranges_.end() && !precedes_(end, at->first);
             at = deleted_ranges_.erase(at))
            if (precedes_(end, at->second)) end = at->second;
        deleted_ranges_.emplace(std::move(begin), std::move(end));
    }

    /// Returns whether the writes decide the key's value, and if so, stores that in `value`.
    bool find(std::string_view key, Value& value) const {
        const auto found = values_.find(key);
        if (found == values_.end() && range_with(key) == deleted_ranges_.end()) return false;
        value = found == values_.end() ? std::nullopt : found->second;
        return true;
    }

    /// Visits the keys of the database and of the writes from `first` on, in order, until `visit`
    /// returns false or the iterator fails. An empty `first` stands for the first key.
    void scan(rocksdb::Iterator& stored, std::string_view first, const Visit& visit) const {
        first.empty() ? stored.SeekToFirst() : stored.Seek(first);
        auto written = first.empty() ? values_.begin() : values_.lower_bound(first);
        while (skip_deleted_ranges(stored) && (stored.Valid() || written != values_.end())) {
            if (written == values_.end() ||
                (stored.Valid() && precedes_(stored.key(), written->first))) {
                if (!visit(stored.key().ToStringView(), stored.value().ToStringView())) return;
                stored.Next();
                continue;
            }
            const auto& [key, value] = *written++;
            if (value && !visit(key, *value)) return;
            if (stored.Valid() && !precedes_(key, stored.key())) stored.Next();
        }
    }

 private:
    struct Order {
        using is_transparent = void;
        bool operator()(const rocksdb::Slice& first, const rocksdb::Slice& second) const {
            return comparator->Compare(first, second) < 0;
        }
        const rocksdb::Comparator* comparator;
    };
    using Ranges = std::map<std::string, std::string, Order>;

    Ranges::const_iterator range_with(const rocksdb::Slice& key) const {
        auto range = deleted_ranges_.upper_bound(key);
        if (range == deleted_ranges_.begin()) return deleted_ranges_.end();
        --range;
        return precedes_(key, range->second) ? range : deleted_ranges_.end();
    }

    /// Returns false if the iterator has failed.
    bool skip_deleted_ranges(rocksdb::Iterator& stored) const {
        while (stored.Valid()) {
            const auto range = range_with(stored.key());
            if (range == deleted_ranges_.end()) return true;
            stored.Seek(range->second);
        }
        return stored.status().ok();
    }

    Order precedes_;
    std::map<std::string, Value, Order> values_;  // They are newer than any range around them.
    Ranges deleted_ranges_;                       // Each begin has its end. They do not overlap.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_OVERLAY_HPP
