// The idempotency keys of recent commands, with their answers. It is replicated state.
//
// Safety: which keys it has follows from the log alone. Which answers it has may differ between
// replicas, because a database is not given its commands again after a restart. So nothing else
// depends on the answers. A missing answer can be supplied later, from AnswerFile or by a peer.
#ifndef LITTLE_RAFT_NODE_KEY_TABLE_HPP
#define LITTLE_RAFT_NODE_KEY_TABLE_HPP

#include <deque>
#include <map>
#include <unordered_map>

#include "../../api/request.hpp"
#include "../../codec/codec.hpp"

namespace little_raft::node::detail {

/// Names the command that added a key to the table, on all replicas alike. The key alone would not
/// do, because it may be used again after it has left the table. This is a stored format.
struct KeyUse {
    std::chrono::microseconds added = {};  ///< By the table's clock.
    std::string key = {};

    friend bool operator==(const KeyUse&, const KeyUse&) = default;
    friend bool operator<(const KeyUse& a, const KeyUse& b) {
        return std::tie(a.added, a.key) < std::tie(b.added, b.key);
    }
};

/// This is a stored format.
struct KeptAnswer {
    KeyUse use = {};
    Answer answer = {};
};

class KeyTable {
    using Microseconds = std::chrono::microseconds;

 public:
    /// Beyond this the oldest answers go, and their keys stay.
    static constexpr std::size_t answer_bytes_max = std::size_t{32} << 20;

    explicit KeyTable(const Tuning& tuning)
        : keys_max_(tuning.keys_max), age_min_(tuning.key_age_min) {}
    KeyTable(const KeyTable&) = delete;

    /// Called for each answer that the table gets, except from a snapshot or by supply().
    std::function<void(const KeyUse&, const Answer&)> on_answer;
    /// Called for each answer before the table keeps it, because version 0.3.0 has signed none.
    std::function<void(Answer&)> sign = [](Answer&) {};

    bool empty() const { return stored_.entries.empty(); }
    /// Rises whenever the table may have got a key without its answer.
    std::uint64_t losses() const { return losses_; }

    /// Null if the key is new.
    const Answer* find(std::string_view key) const {
        const auto found = places_.find(key);
        return found == places_.end() ? nullptr : &at(found->second).answer;
    }
    /// Null if the answer is not here.
    const Answer* find_answer(const KeyUse& use) const {
        if (const auto place = place_of(use); place && !at(*place).answer.is_gone)
            return &at(*place).answer;
        const auto found = early_answers_.find(use);
        return found == early_answers_.end() ? nullptr : &found->second;
    }
    /// Whether supply() would fill a gap with this answer.
    bool is_missing(const KeyUse& use) const {
        const auto place = place_of(use);
        return place && is_missing(*place);
    }
    /// The first answer, or else a gone answer with its KeyUse.
    Answer answer_to_retry(std::string_view key) const {
        LITTLE_RAFT_ASSERT(places_.contains(key), "a retry has a key that is in use");
        const Entry& entry = at(places_.at(key));
        if (!entry.answer.is_gone) return entry.answer;
        return {.bytes = to_bytes(KeyUse{entry.added, entry.key}), .is_gone = true};
    }

    /// Appends missing answers, from place `first` on, until `uses` has `count_max`. Returns the
    /// place at which to continue, or nothing at the end of the table. The first place is 0.
    std::optional<std::uint64_t> list_missing(std::uint64_t first, std::size_t count_max,
                                              std::vector<KeyUse>& uses) const {
        for (std::uint64_t place = std::max(first, first_kept_); place < end(); ++place) {
            if (uses.size() >= count_max) return place;
            if (is_missing(place)) uses.push_back({at(place).added, at(place).key});
        }
        return std::nullopt;
    }

    bool can_promise(std::size_t promised) const { return promised < keys_max_; }

    /// `time` is the entry's. False: the table is full of keys that are too young to go.
    /// `promised` keys of the same entry have their room, and are yet to be added.
    bool make_room(Microseconds time, std::size_t promised = 0) {
        LITTLE_RAFT_ASSERT(can_promise(promised), "no promised key has to go");
        // The table's own clock never steps back, so a leader's that was ahead blocks nothing.
        if (!empty()) stored_.clock += std::max(time - stored_.last_time, Microseconds{});
        stored_.last_time = time;
        if (stored_.entries.size() + promised < keys_max_) return true;
        const Entry& oldest = stored_.entries.front();
        if (stored_.clock - oldest.added < age_min_) return false;
        answer_bytes_ -= oldest.answer.bytes.size();
        places_.erase(oldest.key);
        stored_.entries.pop_front();
        first_kept_ = std::max(first_kept_, ++first_);
        return true;
    }

    void add(std::string key, Answer answer) {
        LITTLE_RAFT_ASSERT(!places_.contains(key), "a key is added once");
        KeyUse use{stored_.clock, std::move(key)};
        const auto early = early_answers_.extract(use);
        if (answer.is_gone && early) answer = std::move(early.mapped());
        sign(answer);
        if (answer.is_gone) ++losses_;
        if (!answer.is_gone && !early && on_answer) on_answer(use, answer);
        stored_.entries.push_back({std::move(use.key), use.added, std::move(answer)});
        index(end() - 1);
        trim();
    }

    /// Takes an answer that the table lacks, or whose command is yet to come.
    void supply(KeptAnswer kept) {
        sign(kept.answer);
        const auto place = place_of(kept.use);
        if (!place && kept.use.added >= stored_.clock)
            early_answers_.emplace(std::move(kept.use), std::move(kept.answer));
        if (!place || !is_missing(*place)) return;
        answer_bytes_ += kept.answer.bytes.size();
        stored_.entries[*place - first_].answer = std::move(kept.answer);
        trim();
    }
    /// As supply(), for an answer that AnswerFile does not have.
    void fill_gap(KeptAnswer kept) {
        if (kept.answer.is_gone || !is_missing(kept.use)) return;
        if (on_answer) on_answer(kept.use, kept.answer);
        supply(std::move(kept));
    }

    /// An empty table takes no bytes, so that earlier programs can read the snapshot.
    void save(std::string& bytes) const {
        if (!empty()) append_bytes(bytes, stored_);
    }
    /// Answers that the snapshot lacks are kept, or its gaps would spread to all replicas.
    void load(Reader& in) {
        places_.clear();
        Stored earlier = std::exchange(stored_, {});
        answer_bytes_ = first_ = first_kept_ = 0;
        ++losses_;
        if (in.has_more()) codec::take(in, stored_, 0);
        for (Entry& entry : stored_.entries) sign(entry.answer);
        for (std::uint64_t place = 0; place < end(); ++place) index(place);
        for (Entry& entry : earlier.entries)
            fill_gap({{entry.added, std::move(entry.key)}, std::move(entry.answer)});
        for (auto& [use, answer] : std::exchange(early_answers_, {}))
            supply({use, std::move(answer)});
    }

 private:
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

    // An entry keeps its place when older entries leave.
    const Entry& at(std::uint64_t place) const { return stored_.entries[place - first_]; }
    std::uint64_t end() const { return first_ + stored_.entries.size(); }
    std::optional<std::uint64_t> place_of(const KeyUse& use) const {
        const auto found = places_.find(use.key);
        if (found == places_.end() || at(found->second).added != use.added) return std::nullopt;
        return found->second;
    }
    bool is_missing(std::uint64_t place) const {
        return place >= first_kept_ && at(place).answer.is_gone;
    }

    void index(std::uint64_t place) {
        places_.emplace(at(place).key, place);
        answer_bytes_ += at(place).answer.bytes.size();
    }

    void trim() {
        while (answer_bytes_ > answer_bytes_max) {
            Answer dropped{.bytes = {}, .is_gone = true};
            std::swap(dropped, stored_.entries[first_kept_++ - first_].answer);
            answer_bytes_ -= dropped.bytes.size();
        }
    }

    std::size_t keys_max_;
    Microseconds age_min_;
    Stored stored_;
    std::unordered_map<std::string_view, std::uint64_t> places_;
    std::uint64_t first_ = 0;       // The place of the oldest entry.
    std::uint64_t first_kept_ = 0;  // The entries before this place have given up their answers.
    std::size_t answer_bytes_ = 0;
    std::map<KeyUse, Answer> early_answers_;  // Of commands that the log has yet to bring again.
    std::uint64_t losses_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_KEY_TABLE_HPP
