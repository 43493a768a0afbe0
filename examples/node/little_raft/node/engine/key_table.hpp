// The idempotency keys of recent commands, with their answers. It is replicated state.
//
// Safety: which keys it has follows from the log alone. Which answers it has may differ between
// replicas, since those of a database are gone after a restart, so nothing else depends on that.
#ifndef LITTLE_RAFT_NODE_KEY_TABLE_HPP
#define LITTLE_RAFT_NODE_KEY_TABLE_HPP

#include <deque>
#include <unordered_map>

#include "../api/request.hpp"
#include "../codec/codec.hpp"

namespace little_raft::node::detail {

class KeyTable {
    using Microseconds = std::chrono::microseconds;

 public:
    explicit KeyTable(const Tuning& tuning)
        : keys_max_(tuning.keys_max), age_min_(tuning.key_age_min) {}
    KeyTable(const KeyTable&) = delete;

    bool empty() const { return stored_.entries.empty(); }

    /// Null if the key is new.
    const Answer* find(std::string_view key) const {
        const auto found = answers_.find(key);
        return found == answers_.end() ? nullptr : found->second;
    }

    /// `time` is the entry's. False: the table is full of keys that are too young to go.
    bool make_room(Microseconds time) {
        // The table's own clock never steps back, so a leader's that was ahead blocks nothing.
        if (!empty()) stored_.clock += std::max(time - stored_.last_time, Microseconds{});
        stored_.last_time = time;
        if (stored_.entries.size() < keys_max_) return true;
        const Entry& oldest = stored_.entries.front();
        if (stored_.clock - oldest.added < age_min_) return false;
        answer_bytes_ -= oldest.answer.bytes.size();
        answers_.erase(oldest.key);
        stored_.entries.pop_front();
        if (trimmed_ > 0) --trimmed_;
        return true;
    }

    /// Precondition: the key is new, and there is room.
    void add(std::string key, Answer answer) {
        index(
            stored_.entries.emplace_back(Entry{std::move(key), stored_.clock, std::move(answer)}));
        while (answer_bytes_ > answer_bytes_max) {
            Answer dropped{.bytes = {}, .is_gone = true};
            std::swap(dropped, stored_.entries[trimmed_++].answer);
            answer_bytes_ -= dropped.bytes.size();
        }
    }

    /// An empty table takes no bytes, so that earlier programs can read the snapshot.
    void save(std::string& bytes) const {
        if (!empty()) append_bytes(bytes, stored_);
    }
    void load(Reader& in) {
        answers_.clear();
        stored_ = {};
        answer_bytes_ = trimmed_ = 0;
        if (in.has_more()) codec::take(in, stored_, 0);
        for (const Entry& entry : stored_.entries) index(entry);
    }

 private:
    /// Beyond this the oldest answers go, and their keys stay.
    static constexpr std::size_t answer_bytes_max = std::size_t{32} << 20;

    // These two are a stored format.
    struct Entry {
        std::string key;
        Microseconds added = {};
        Answer answer = {};
    };
    struct Stored {
        Microseconds clock = {}, last_time = {};
        std::deque<Entry> entries = {};  // The oldest comes first.
    };

    void index(const Entry& entry) {
        answers_.emplace(entry.key, &entry.answer);
        answer_bytes_ += entry.answer.bytes.size();
    }

    std::size_t keys_max_;
    Microseconds age_min_;
    Stored stored_;
    std::unordered_map<std::string_view, const Answer*> answers_;
    std::size_t answer_bytes_ = 0;
    std::size_t trimmed_ = 0;  // So many of the oldest entries have given up their answers.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_KEY_TABLE_HPP
