// The idempotency keys of recent commands, with their answers. It is replicated state.
//
// Safety: which keys it has follows from the log alone. Which answers it has may differ between
// replicas, because a database is not given its commands again after a restart. So nothing else
// depends on the answers. A missing answer can be supplied later, from AnswerFile or by a peer.
#ifndef LITTLE_RAFT_NODE_KEY_TABLE_HPP
#define LITTLE_RAFT_NODE_KEY_TABLE_HPP

#include <deque>
#include <map>

#include "../../api/request.hpp"
#include "key_rows.hpp"

namespace little_raft::node::detail {

/// Names the command that used a key, on all replicas alike. Key and number alone would not do,
/// because they may be used again after they have left the table. This is a stored format.
struct KeyUse {
    std::chrono::microseconds added = {};  ///< By the table's clock.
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

class KeyTable {
    using Microseconds = std::chrono::microseconds;

 public:
    using Place = KeyRows::Place;
    static constexpr Place none = KeyRows::none;
    /// Beyond this the oldest answers go, and their keys stay.
    static constexpr std::size_t answer_bytes_max = std::size_t{32} << 20;

    explicit KeyTable(const Tuning& tuning)
        : keys_max_(tuning.keys_max), age_min_(tuning.key_age_min) {}
    KeyTable(const KeyTable&) = delete;

    /// Called for each answer that the table gets, except from a snapshot or by supply().
    std::function<void(const KeyUse&, const Answer&)> on_answer;
    /// Called for each answer before the table keeps it, because version 0.3.0 has signed none.
    std::function<void(Answer&)> sign = [](Answer&) {};

    bool empty() const { return size() == 0; }
    std::size_t size() const { return rows_.size(); }
    /// Rises whenever the table may have got a key without its answer.
    std::uint64_t losses() const { return losses_; }

    /// `none` if the key is new.
    Place find(std::string_view key, Place guess = none) const { return rows_.find(key, guess); }
    KeyRows::Guesses prefetch(std::span<const std::string_view> keys) const {
        return rows_.prefetch(keys);
    }
    const KeyRow& operator[](Place place) const { return rows_[place]; }
    KeyUse use_at(Place place) const {
        return {rows_[place].added, rows_[place].key, rows_[place].sequence};
    }
    /// Whether a command with this key and number is a retry.
    bool has_seen(std::string_view key, std::uint64_t sequence) const {
        const Place place = find(key);
        return place != none && sequence <= rows_[place].sequence;
    }
    /// The first answer, or else a gone answer with its KeyUse.
    Answer answer_to_retry(Place place) const {
        if (!rows_[place].answer.is_gone) return rows_[place].answer;
        return {.bytes = to_bytes(use_at(place)), .is_gone = true};
    }

    // ----- A new command takes these three steps -------------------------------------------------

    /// False: first settle the earlier claims. `place` is the result of find(), as below.
    bool can_decide(Place place) const {
        return claims_ == 0 ||
               (place == none ? claims_ < keys_max_ : states_[place] != State::claimed);
    }

    /// `time` is the entry's. Returns the key's place, or `none` if the table is full of keys that
    /// are too young to go.
    Place claim(Place place, std::string_view key, std::uint64_t sequence, Microseconds time) {
        LITTLE_RAFT_ASSERT(can_decide(place), "no claim is replaced");
        // The table's own clock never steps back, so a leader's that was ahead blocks nothing.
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
            if (clock_ - rows_[place].added < age_min_) return none;
            forget_answer(place);
            rows_.replace_key(place, key);
        }
        KeyRow& row = rows_.change(place);
        row.added = clock_;
        row.sequence = sequence;
        states_[place] = State::claimed;
        ++claims_;
        if (first_kept_ == none) first_kept_ = place;
        return place;
    }

    /// In the order of the claims.
    void settle(Place place, Answer answer) {
        LITTLE_RAFT_ASSERT(states_[place] == State::claimed, "a claim is settled once");
        states_[place] = State::kept;
        --claims_;
        sign(answer);
        if (!early_answers_.empty())
            if (const auto early = early_answers_.extract(use_at(place)))
                return keep(place, std::move(answer.is_gone ? early.mapped() : answer));
        if (answer.is_gone) ++losses_;
        if (!answer.is_gone && on_answer) on_answer(use_at(place), answer);
        keep(place, std::move(answer));
    }

    // ----- Missing answers -----------------------------------------------------------------------

    /// Null if the answer is not here.
    const Answer* find_answer(const KeyUse& use) const {
        if (const Place place = place_of(use); place != none && !rows_[place].answer.is_gone)
            return &rows_[place].answer;
        const auto found = early_answers_.find(use);
        return found == early_answers_.end() ? nullptr : &found->second;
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
        sign(kept.answer);
        const Place place = place_of(kept.use);
        if (place == none && kept.use.added >= clock_)
            early_answers_.emplace(std::move(kept.use), std::move(kept.answer));
        else if (place != none && is_missing(place))
            keep(place, std::move(kept.answer));
    }
    /// As supply(), for an answer that AnswerFile does not have.
    void fill_gap(KeptAnswer kept) {
        if (kept.answer.is_gone || !is_missing(kept.use)) return;
        if (on_answer) on_answer(kept.use, kept.answer);
        supply(std::move(kept));
    }

    // ----- Snapshots -----------------------------------------------------------------------------

    /// Returns a function that writes the table as it is now. Any thread may call that function.
    auto begin_save() const {
        LITTLE_RAFT_ASSERT(claims_ == 0, "a table is saved between two entries");
        return [rows = rows_.copy(), clock = clock_, last_time = last_time_](Writer& out) {
            const std::size_t size =
                least_size(clock) + least_size(last_time) + rows.encoded_size();
            out.reserve(size + size / 8);  // A little follows.
            out.nested(size, [&] {
                codec::put(out, clock, 1);
                codec::put(out, last_time, 1);
                rows.put(out);
            });
        };
    }
    /// Without bytes, the table is empty. Answers that the snapshot lacks are kept, or its gaps
    /// would spread to all replicas.
    void load(Reader& in) {
        Stored stored;
        if (in.has_more()) codec::take(in, stored, 0);
        KeyRows earlier = std::exchange(rows_, {});
        clock_ = stored.clock;
        last_time_ = stored.last_time;
        answer_bytes_ = claims_ = 0;
        ++losses_;
        for (KeyRow& row : stored.rows) {
            sign(row.answer);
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
        for (auto& [use, answer] : std::exchange(early_answers_, {}))
            supply({use, std::move(answer)});
    }

 private:
    /// This is a stored format.
    struct Stored {
        Microseconds clock = {}, last_time = {};
        std::deque<KeyRow> rows = {};  // The oldest comes first.
    };
    /// Of a row's answer.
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

    void keep(Place place, Answer&& answer) {
        answer_bytes_ += answer.bytes.size();
        rows_.change(place).answer = std::move(answer);
        while (answer_bytes_ > answer_bytes_max) {
            states_[first_kept_] = State::dropped;
            forget_answer(first_kept_);
        }
    }

    void forget_answer(Place place) {
        if (place == first_kept_) first_kept_ = rows_.next_newer(place);
        Answer& answer = rows_.change(place).answer;
        answer_bytes_ -= answer.bytes.size();
        std::destroy_at(&answer);  // An assignment would keep the memory of its bytes.
        std::construct_at(&answer)->is_gone = true;
    }

    std::size_t keys_max_;
    Microseconds age_min_;
    Microseconds clock_ = {}, last_time_ = {};
    KeyRows rows_;
    std::vector<State> states_;
    Place first_kept_ = none;  // The older rows have dropped their answers.
    std::size_t answer_bytes_ = 0, claims_ = 0;
    std::map<KeyUse, Answer> early_answers_;  // Of commands that the log has yet to bring again.
    std::uint64_t losses_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_KEY_TABLE_HPP
