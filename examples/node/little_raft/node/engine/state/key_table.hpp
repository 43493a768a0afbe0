// The idempotency keys of recent commands, with their answers. It is replicated state.
//
// Safety: which keys it has follows from the log alone. Which answers it has may differ between
// replicas, because a database is not given its commands again after a restart. So nothing else
// depends on the answers. A missing answer can be supplied later, from AnswerFile or by a peer.
// The commands' digests may differ too, because snapshots from before 0.8.0 have none. They only
// choose between a retry's answer and a refusal, neither of which applies the command.
#ifndef LITTLE_RAFT_NODE_KEY_TABLE_HPP
#define LITTLE_RAFT_NODE_KEY_TABLE_HPP

#include <deque>
#include <map>

#include "../../api/request.hpp"
#include "evicted_keys.hpp"
#include "key_rows.hpp"

namespace little_raft::node::detail {

/// Names the command that used a key, on all replicas alike. Key and number alone would not do,
/// because they may be used again after they have left the table. This is a stored format.
struct KeyUse {
    std::chrono::microseconds added = {};  ///< The time of the use, by the table's clock.
    std::string key = {};
    std::uint64_t sequence = 0;

    friend bool operator==(const KeyUse&, const KeyUse&) = default;
    friend bool operator<(const KeyUse& a, const KeyUse& b) {
        return std::tie(a.added, a.key, a.sequence) < std::tie(b.added, b.key, b.sequence);
    }
};

/// This is a stored format.
struct KeptAnswer {
    KeyUse use = {};
    Answer answer = {};
};

struct KeyTableHooks {
    /// Called for each answer before the table keeps it, because version 0.3.0 has signed none.
    std::function<void(Answer&)> sign = [](Answer&) {};
    /// Called for each answer that the table gets, except from a snapshot or by supply().
    std::function<void(const KeptAnswer&)> on_answer = {};
};

/// Lets a client's retry get the first answer instead of being applied again. A command claims its
/// key before the machine runs, and settles the claim with its answer. Runs on the loop.
class KeyTable {
    using Microseconds = std::chrono::microseconds;

 public:
    using Place = KeyRows::Place;
    static constexpr Place none = KeyRows::none;
    /// Beyond this size, the oldest answers are dropped, but their keys stay.
    static constexpr std::size_t answer_bytes_max = std::size_t{32} << 20;

    explicit KeyTable(const Tuning& tuning, KeyTableHooks hooks = {})
        : keys_max_(tuning.keys_max),
          age_min_(tuning.key_age_min),
          hooks_(std::move(hooks)),
          evicted_(tuning) {}
    KeyTable(const KeyTable&) = delete;

    /// Whether a key that loses its row moves to EvictedKeys. It must follow from the log.
    bool keeps_evicted_keys = false;

    bool empty() const { return size() == 0; }
    std::size_t size() const { return rows_.size(); }
    /// Rises whenever the table may have got a key without its answer, which alerts AnswerExchange.
    std::uint64_t losses() const { return losses_; }

    /// Returns `none` if the key has no row.
    Place find(std::string_view key, Place guess = none) const { return rows_.find(key, guess); }
    /// Returns the digest of the command that has used a key without a row.
    std::optional<std::uint64_t> find_evicted(std::string_view key) const {
        return evicted_.find(key);
    }
    KeyRows::Guesses prefetch(std::span<const std::string_view> keys) const {
        return rows_.prefetch(keys);
    }
    const KeyRow& operator[](Place place) const { return rows_[place]; }
    KeyUse use_at(Place place) const {
        const KeyRow& row = rows_[place];
        return {.added = row.added, .key = row.key, .sequence = row.sequence};
    }
    /// Whether a command with this key and number is a retry.
    bool has_seen(std::string_view key, std::uint64_t sequence) const {
        const Place place = find(key);
        return place == none ? find_evicted(key).has_value() : sequence <= rows_[place].sequence;
    }
    /// Returns the first answer, or else a gone answer with the KeyUse by which to ask peers.
    Answer answer_to_retry(Place place) const {
        if (!rows_[place].answer.is_gone) return rows_[place].answer;
        return {.bytes = to_bytes(use_at(place)), .is_gone = true};
    }

    // ----- A new command takes these three steps -------------------------------------------------

    /// Returns false if earlier claims must be settled first. `place` is the result of find().
    bool can_decide(Place place) const {
        return claims_ == 0 ||
               (place == none ? claims_ < keys_max_ : states_[place] != State::claimed);
    }

    /// Reserves the key's row, and evicts the oldest key from a full table. `time` is the entry's
    /// time. Returns the row's place, or `none` if a key that is too young would be forgotten.
    Place claim(Place place, std::string_view key, std::uint64_t sequence, Microseconds time,
                std::uint64_t command_digest) {
        LITTLE_RAFT_ASSERT(can_decide(place), "no claim is replaced");
        // Only forward steps count, so keys still age after a leader whose clock was ahead.
        if (!empty()) clock_ += std::max(time - last_time_, Microseconds{});
        last_time_ = time;
        if (place != none) {
            forget_answer(place);
            rows_.renew(place);
        } else if (size() < keys_max_) {
            place = rows_.add(key);
            rows_.change(place).answer.is_gone = true;
            states_.emplace_back();
        } else {
            place = rows_.oldest();
            if (!evict(rows_[place])) return none;
            forget_answer(place);
            rows_.replace_key(place, key);
        }
        KeyRow& row = rows_.change(place);
        row.added = clock_;
        row.sequence = sequence;
        row.command_digest = command_digest;
        states_[place] = State::claimed;
        ++claims_;
        if (first_kept_ == none) first_kept_ = place;
        return place;
    }

    /// Stores a command's answer. If a replay has skipped the machine, an answer from supply()
    /// takes its place. Claims must be settled in the order in which they were made.
    void settle(Place place, Answer answer) {
        LITTLE_RAFT_ASSERT(states_[place] == State::claimed, "a claim is settled once");
        states_[place] = State::kept;
        --claims_;
        hooks_.sign(answer);
        if (!awaiting_replay_.empty())
            if (const auto early = awaiting_replay_.extract(use_at(place)))
                return keep(place, std::move(answer.is_gone ? early.mapped() : answer));
        if (answer.is_gone) ++losses_;
        if (!answer.is_gone && hooks_.on_answer) hooks_.on_answer({use_at(place), answer});
        keep(place, std::move(answer));
    }

    // ----- Missing answers -----------------------------------------------------------------------

    const Answer* find_answer(const KeyUse& use) const {
        if (const Place place = place_of(use); place != none && !rows_[place].answer.is_gone)
            return &rows_[place].answer;
        const auto found = awaiting_replay_.find(use);
        return found == awaiting_replay_.end() ? nullptr : &found->second;
    }
    /// Whether supply() would fill a gap with this answer.
    bool is_missing(const KeyUse& use) const {
        const Place place = place_of(use);
        return place != none && is_missing(place);
    }

    /// Appends missing answers, from place `first` on, until `uses` has `count_max`. Returns the
    /// place at which to continue, or nothing at the end of the table. The first place is 0.
    std::optional<std::uint64_t> list_missing(std::uint64_t first, std::size_t count_max,
                                              std::vector<KeyUse>& uses) const {
        for (auto place = static_cast<Place>(first); place < size(); ++place) {
            if (uses.size() >= count_max) return place;
            if (is_missing(place)) uses.push_back(use_at(place));
        }
        return std::nullopt;
    }

    /// Takes an answer that the table lacks, or whose command is yet to come.
    void supply(KeptAnswer kept) {
        hooks_.sign(kept.answer);
        const Place place = place_of(kept.use);
        if (place == none && kept.use.added >= clock_)
            awaiting_replay_.emplace(std::move(kept.use), std::move(kept.answer));
        else if (place != none && is_missing(place))
            keep(place, std::move(kept.answer));
    }
    /// Takes a missing answer that AnswerFile does not have, and passes it to on_answer too.
    void fill_gap(KeptAnswer kept) {
        if (kept.answer.is_gone || !is_missing(kept.use)) return;
        if (hooks_.on_answer) hooks_.on_answer(kept);
        supply(std::move(kept));
    }

    /// Turns all answers into missing answers.
    void discard_answers() {
        LITTLE_RAFT_ASSERT(claims_ == 0, "answers are discarded between two entries");
        for (Place place = 0; place < size(); ++place) free_answer(place);
        awaiting_replay_.clear();
        ++losses_;
    }

    // ----- Snapshots -----------------------------------------------------------------------------

    /// Returns a function that writes the table as it is now. Any thread may call that function.
    auto begin_save() const {
        LITTLE_RAFT_ASSERT(claims_ == 0, "a table is saved between two entries");
        return [rows = rows_.copy(), evicted = evicted_.copy(), clock = clock_,
                last_time = last_time_](Writer& out) {
            const std::size_t size = least_size(clock) + least_size(last_time) +
                                     rows.encoded_size() + evicted.encoded_size();
            const std::size_t room_for_sessions = size / 8;  // They follow in the same buffer.
            out.reserve(size + room_for_sessions);
            out.nested(size, [&] {
                codec::put(out, clock, 1);
                codec::put(out, last_time, 1);
                rows.put(out);
                evicted.put(out);
            });
        };
    }
    /// Replaces the table with a snapshot's table, which is empty if no bytes remain. Answers that
    /// the snapshot lacks are kept, or its gaps would spread to all replicas.
    void load(Reader& in) {
        Stored stored;
        if (in.has_more()) codec::take(in, stored, 0);
        if (!evicted_.load(std::move(stored.evicted))) in.refuse();
        KeyRows earlier = std::exchange(rows_, {});
        clock_ = stored.clock;
        last_time_ = stored.last_time;
        answer_bytes_ = claims_ = 0;
        ++losses_;
        for (KeyRow& row : stored.rows) {
            hooks_.sign(row.answer);
            answer_bytes_ += row.answer.bytes.size();
            const Place place = rows_.add(row.key);
            rows_.change(place) = std::move(row);
        }
        states_.assign(size(), State::kept);
        first_kept_ = rows_.oldest();
        for (Place place = earlier.oldest(); place != none; place = earlier.next_newer(place)) {
            KeyRow& row = earlier.change(place);
            fill_gap({{row.added, std::move(row.key), row.sequence}, std::move(row.answer)});
        }
        for (auto& [use, answer] : std::exchange(awaiting_replay_, {}))
            supply({use, std::move(answer)});
    }

 private:
    /// This is a stored format.
    struct Stored {
        Microseconds clock = {}, last_time = {};
        std::deque<KeyRow> rows = {};  // The oldest comes first.
        std::deque<EvictedKeys::StoredSegment> evicted = {};
    };
    /// The state of a row's answer. A `dropped` answer has made room, and is not missing.
    enum class State : unsigned char { kept, claimed, dropped };

    Place place_of(const KeyUse& use) const {
        const Place place = find(use.key);
        if (place == none) return none;
        const KeyRow& row = rows_[place];
        return row.added == use.added && row.sequence == use.sequence ? place : none;
    }
    bool is_missing(Place place) const {
        return states_[place] == State::kept && rows_[place].answer.is_gone;
    }

    /// Returns false if the key must keep its row.
    bool evict(const KeyRow& row) {
        if (!keeps_evicted_keys) return clock_ - row.added >= age_min_;
        return evicted_.add(row.key, row.command_digest, row.added, clock_);
    }

    /// Stores the answer, and drops the oldest answers while the table is over its limit.
    void keep(Place place, Answer&& answer) {
        answer_bytes_ += answer.bytes.size();
        rows_.change(place).answer = std::move(answer);
        while (answer_bytes_ > answer_bytes_max) {
            LITTLE_RAFT_ASSERT(states_[first_kept_] != State::claimed, "no claim is dropped");
            states_[first_kept_] = State::dropped;
            forget_answer(first_kept_);
        }
    }

    void forget_answer(Place place) {
        if (place == first_kept_) first_kept_ = rows_.next_newer(place);
        free_answer(place);
    }
    void free_answer(Place place) {
        Answer& answer = rows_.change(place).answer;
        answer_bytes_ -= answer.bytes.size();
        std::destroy_at(&answer);  // An assignment would keep the memory of its bytes.
        std::construct_at(&answer)->is_gone = true;
    }

    std::size_t keys_max_;
    Microseconds age_min_;
    KeyTableHooks hooks_;
    Microseconds clock_ = {}, last_time_ = {};
    EvictedKeys evicted_;
    KeyRows rows_;
    std::vector<State> states_;
    Place first_kept_ = none;  // The older rows have dropped their answers.
    std::size_t answer_bytes_ = 0, claims_ = 0;
    std::map<KeyUse, Answer> awaiting_replay_;
    std::uint64_t losses_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_KEY_TABLE_HPP
