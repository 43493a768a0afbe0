// Random calls of a Storage, the states that they may leave on its disk, and how to compare and
// show those states.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../model/subject.hpp"
#include "../util/random.hpp"
#include "contract_basics.hpp"
#include "drawn_messages.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

template <class S>
struct Stored : StoredState<typename SubjectTraits<S>::T, typename SubjectTraits<S>::Config> {
    std::optional<typename SubjectTraits<S>::Saved> snapshot = {};  ///< If the Storage saves them.
};

template <class S, class Saved = typename SubjectTraits<S>::Saved>
bool same_snapshot(const std::optional<Saved>& a, const std::optional<Saved>& b) {
    if (!a || !b) return !a && !b;
    return a->last_included == b->last_included && same(a->membership, b->membership) &&
           same_data<S>(a->data, b->data);
}

/// A snapshot of the state that the log's transitions produce.
template <class S>
typename SubjectTraits<S>::Saved draw_snapshot(const Stored<S>& stored, LogPosition at,
                                               Random& random) {
    const auto machine = machine_after<S>(detail::transitions_in(stored.entries));
    typename SubjectTraits<S>::Saved snapshot{at, {}, draw_config<S>(random)};
    snapshot.data = SubjectTraits<S>::begin_snapshot(*machine, at, snapshot.membership);
    return snapshot;
}

template <class S>
bool same_stored(const Stored<S>& a, const Stored<S>& b) {
    return a.term == b.term && a.voted_for == b.voted_for && a.last_included == b.last_included &&
           same_entries<S>(a.entries, b.entries);
}

template <class S>
std::string show_stored(const Stored<S>& stored) {
    return "    term " + std::to_string(stored.term.value) + ", vote " +
           (stored.voted_for ? std::to_string(stored.voted_for->value) : "none") +
           ", log after entry " + show_position(stored.last_included) + ": " +
           show_entries<S>(stored.entries) + "\n";
}

/// One call of a Storage that changes it.
template <class S>
struct StorageCall {
    enum Kind { save_vote, append, compact, save_snapshot };
    Kind kind;
    Term term = {};
    std::optional<ReplicaId> vote = {};
    Index first = {};
    std::vector<typename SubjectTraits<S>::LogEntry> entries = {};
    LogPosition last_included = {};
    std::optional<typename SubjectTraits<S>::Saved> snapshot = {};

    template <bool saves_snapshots>
    void make(auto& storage) const {
        if constexpr (saves_snapshots)
            if (kind == save_snapshot) storage.save_raft_snapshot(*snapshot);
        if (kind == save_vote) storage.save_vote(term, vote);
        if (kind == append) storage.append(first, entries);
        if (kind == compact) storage.compact(last_included);
    }

    std::string show() const {
        if (kind == append)
            return "append at " + std::to_string(first.value) + ": " + show_entries<S>(entries);
        if (kind == save_snapshot)
            return "save_raft_snapshot up to " + show_position(snapshot->last_included);
        if (kind == compact) return "compact up to " + show_position(last_included);
        return "save_vote: term " + std::to_string(term.value) + ", vote " +
               (vote ? std::to_string(vote->value) : "none");
    }

    /// What the disk may hold if this call is the last that reaches it, in whole or in part.
    void add_moments(std::vector<Stored<S>>& moments) const {
        Stored<S> state = moments.back();
        if (kind == save_vote) {
            state.term = term;
            state.voted_for = vote;
        } else if (kind == save_snapshot) {
            state.snapshot = snapshot;
        } else if (kind == append) {
            // What it replaces is gone before any of it is there, or the log would be of two minds.
            std::uint64_t kept = first - state.last_included.index - 1;
            state.entries.resize(static_cast<std::size_t>(kept));
            for (const auto& entry : entries) {
                moments.push_back(state);
                state.entries.push_back(entry);
            }
        } else {
            std::uint64_t count = last_included.index - state.last_included.index;
            bool held =
                count <= state.entries.size() &&
                state.entries[static_cast<std::size_t>(count) - 1].term == last_included.term;
            auto end = held ? state.entries.begin() + static_cast<std::ptrdiff_t>(count)
                            : state.entries.end();
            state.entries.erase(state.entries.begin(), end);
            state.last_included = last_included;
        }
        moments.push_back(std::move(state));
    }
};

/// What a replica in this state may write in one poll.
template <class S, bool saves_snapshots>
std::vector<StorageCall<S>> draw_poll(const Stored<S>& before, Random& random,
                                      std::uint64_t& number) {
    using Call = StorageCall<S>;
    std::vector<Call> calls;
    std::vector<Stored<S>> states{before};
    auto add = [&](Call call) {
        call.add_moments(states);
        calls.push_back(std::move(call));
    };
    bool new_term = before.term == Term{} || random.one_in(3);
    if (new_term) {
        bool votes = random.one_in(2);
        add({.kind = Call::save_vote,
             .term = {before.term.value + 1 + random.below(2)},
             .vote = votes ? std::optional(ReplicaId{1 + random.below(3)}) : std::nullopt});
    } else if (!before.voted_for && random.one_in(3)) {
        add({.kind = Call::save_vote, .term = before.term, .vote = ReplicaId{1 + random.below(3)}});
    }
    Term term = states.back().term;
    const LogPosition base = before.last_included;
    std::uint64_t held = before.entries.size();
    if (random.one_in(4)) {
        // Of what the log holds; or, a leader's snapshot, of what it does not.
        LogPosition at{term, base.index + 1 + random.below(held + 4)};
        if (held > 0 && !random.one_in(4)) {
            std::uint64_t count = 1 + random.below(held);
            at = {before.entries[static_cast<std::size_t>(count - 1)].term, base.index + count};
        }
        if constexpr (saves_snapshots)
            if (!before.snapshot || before.snapshot->last_included.index < at.index)
                add({.kind = Call::save_snapshot,
                     .snapshot = draw_snapshot<S>(before, at, random)});
        // A replica may keep the entries that its snapshot covers.
        if (!saves_snapshots || !random.one_in(4))
            add({.kind = Call::compact, .last_included = at});
    }
    if (calls.empty() || !random.one_in(4)) {
        const Stored<S>& now = states.back();
        std::uint64_t size = now.entries.size();
        // Only what an older term's leader appended is ever replaced.
        std::uint64_t kept = new_term && size > 0 && random.one_in(2) ? random.below(size) : size;
        Call call{.kind = Call::append, .first = now.last_included.index + kept + 1};
        auto earlier = detail::transitions_in(now.entries);
        for (std::uint64_t left = 1 + random.below(5); left > 0; --left) {
            call.entries.push_back({term, draw_config<S>(random)});
            if (!random.one_in(4)) {
                earlier.push_back(draw_after<S>(earlier, random, ++number));
                detail::widen_id(earlier.back());
                call.entries.back().command = earlier.back();
            }
        }
        add(std::move(call));
    }
    return calls;
}

}  // namespace little_raft::testing::detail
