// How the Ghost judges changes of the members.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "invariants.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

inline std::size_t Ghost::known(std::uint64_t number) const {
    for (std::size_t k = memberships_.size(); k > 0; --k)
        if (numbers_[k - 1] == number) return k - 1;
    return 1;  // Nobody's.
}

/// Where the last one up to an index is; at or before the log's base, if it is not in the log.
inline Index Ghost::last_membership_at(std::size_t i, Index index) const {
    const LogImage& log = disks_[i].log;
    while (index > log.base.index && !is_membership(log[index].number)) index = index - 1;
    return index;
}
inline std::size_t Ghost::membership_at(std::size_t i, Index index) const {
    const LogImage& log = disks_[i].log;
    if (index > log.base.index) return known(log[index].number);
    if (log.base.index == Index{}) return seen_[i].first;
    return committed_at(log.base.index).membership;
}

/// Whether replica i has a vote in a membership that it must take into account.
inline bool Ghost::may_stand(std::size_t i) const {
    const LogImage& log = disks_[i].log;
    Index commit = (std::max)(seen_[i].commit_index, log.base.index);
    for (Index k = last_membership_at(i, log.last_index());; k = last_membership_at(i, k - 1)) {
        if (contains(electorates_[membership_at(i, k)].all_voters(), i)) return true;
        if (k <= commit) return false;
    }
}

inline void Ghost::check_members(std::size_t i, const Status& status) {
    constexpr Law law = Law::last_membership_in_force;
    const LogImage& log = disks_[i].log;
    // What it took in at the end of the poll it writes in the next.
    if (status.last_log_index == log.last_index()) {
        std::size_t last = membership_at(i, last_membership_at(i, log.last_index()));
        require(law, seen_[i].in_force == last,
                "the active membership is not the last one in the log", i);
    }
    Electorate used;
    for (const Progress& peer : status.progress) {
        ReplicaSet bit = ReplicaSet{1} << replica_of(peer.id) % 32;
        if (peer.votes) used.voters |= bit;
        if (peer.votes_outgoing) used.outgoing |= bit;
    }
    require(law, used.voters == in_force(i).voters && used.outgoing == in_force(i).outgoing,
            "a replica counts votes from a different set of voters than its active membership has",
            i);
    for (const auto& [index, which] : just_applied_) {
        bool right = index.value > 0 && index.value <= committed_.size() &&
                     committed_at(index).mark.number == numbers_[which];
        require(Law::changes_end_once, right,
                "a membership was reported as applied although it had not been applied", i);
    }
    for (const auto& [index, which] : just_saved_) {
        require(law, index.value <= committed_.size() && committed_at(index).membership == which,
                "a snapshot's membership differs from the membership at its last index", i);
    }
    for (std::size_t change : just_committed_) {
        require(Law::changes_end_once, changes_[change].committed,
                "a membership change was reported as committed although it had not been committed",
                i);
    }
    bool stands = status.role == Role::pre_candidate || status.role == Role::candidate;
    // Whoever is asked for a vote since is a voter to somebody, and may be needed as a leader.
    bool asked = seen_[i].asked_in_poll >= seen_[i].told_in_poll;
    require(law, !stands || may_stand(i) || asked,
            "a replica started an election although it is not a voter in any membership that may "
            "still apply",
            i);
    if (status.role == Role::leader) check_new_memberships(i, status);
}

inline void Ghost::check_new_memberships(std::size_t i, const Status& status) {
    constexpr Law law = Law::members_change_in_order;
    const LogImage& log = disks_[i].log;
    for (Index k = (std::max)(seen_[i].last_index, log.base.index) + 1; k <= log.last_index();
         ++k) {
        if (log[k].term != status.term) continue;
        bool begins = log.term_at(k - 1) < status.term;
        require(law, !begins || is_membership(log[k].number),
                "a leader's first entry is not a membership entry", i);
        if (!is_membership(log[k].number)) continue;
        Index before = last_membership_at(i, k - 1);
        const Membership& last = memberships_[membership_at(i, before)];
        const Membership& next = memberships_[known(log[k].number)];
        if (begins) {
            require(law, same(last, next),
                    "a leader's first entry differs from the membership that it inherited", i);
            continue;
        }
        require(law, before <= status.commit_index,
                "a leader appended a membership before the previous one was committed", i);
        if (!last.outgoing.empty()) {
            ++coverage_[Event::joint_left];
            require(law, same(next, Membership{last.members}),
                    "joint consensus ended in a different membership than its target", i);
            continue;
        }
        if (next.outgoing.empty()) {
            check_newcomers(i, last, next);
            continue;
        }
        ++coverage_[Event::change_begun];
        if (promotes(last.members, next.members)) ++coverage_[Event::learner_promoted];
        require(law, same(next.outgoing, last.members),
                "a membership change did not start from the current members", i);
        const ChangeFate* change = change_to(next.members, i);
        require(law,
                change && change->replica == i && change->taken &&
                    change->end.value_or(TransitionState::committed) == TransitionState::committed,
                "a leader began a membership change that it had not been asked for", i);
        require(law, Electorate::of(next).voters != 0, "a membership change leaves no voters", i);
    }
}

/// Voters whom nobody hears learn first.
inline void Ghost::check_newcomers(std::size_t i, const Membership& last, const Membership& next) {
    constexpr Law law = Law::members_change_in_order;
    Electorate before = Electorate::of(last), after = Electorate::of(next);
    require(law, before.voters == after.voters && (before.members & ~after.members) == 0,
            "a membership change did not start from the current members", i);
    bool asked = std::any_of(changes_.begin(), changes_.end(), [&](const ChangeFate& change) {
        ReplicaSet wanted = Electorate::of({change.wanted}).members;
        return change.replica == i && change.taken && !change.committed &&
               (after.members & ~before.members & ~wanted) == 0;
    });
    require(law, asked, "a leader began a membership change that it had not been asked for", i);
}

inline bool Ghost::promotes(const std::vector<Member>& from, const std::vector<Member>& to) {
    Electorate before = Electorate::of({from});
    return (before.members & ~before.voters & Electorate::of({to}).voters) != 0;
}

/// The latest that was asked of replica i, or else of another: but for that of nobody, no two
/// ask for the same, to the letter.
inline ChangeFate* Ghost::change_to(const std::vector<Member>& members, std::size_t i) {
    ChangeFate* found = nullptr;
    for (ChangeFate& change : changes_) {
        if (same(change.wanted, members) && (!found || found->replica != i || change.replica == i))
            found = &change;
    }
    return found;
}

inline void Ghost::change_committed(std::size_t i, std::size_t membership) {
    ChangeFate* change = change_to(memberships_[membership].members, i);
    if (!change) return;  // The founders.
    require(Law::changes_end_once,
            !change->end || *change->end == TransitionState::committed ||
                *change->end == TransitionState::outcome_unknown,
            "an abandoned membership change was committed", i);
    change->committed = true;
}

inline void Ghost::change_ended(std::size_t i, const Membership& membership,
                                TransitionState state) {
    using enum TransitionState;
    constexpr Law law = Law::changes_end_once;
    ChangeFate* change = change_to(membership.members, i);
    if (!require(law, change != nullptr,
                 "an outcome was reported for a membership change that was never requested", i))
        return;
    bool own = change->replica == i && change->incarnation == seen_[i].incarnation;
    require(law, own && change->taken,
            "a membership change ended on a replica that had not accepted it", i);
    require(law, !change->end, "a membership change ended twice", i);
    change->end = state;
    bool refused = state == abandoned_not_leader || state == abandoned_malformed ||
                   state == abandoned_overloaded;
    bool begun =
        state == committed || state == abandoned_conflict_with_leader || state == outcome_unknown;
    require(law, membership.outgoing.empty() ? refused : begun,
            "a membership change ended in a state that does not match how far it had progressed",
            i);
    require(law,
            (Electorate::of(membership).voters == 0) == (state == abandoned_malformed) ||
                state == abandoned_not_leader,
            "a valid membership change was rejected as malformed, or a malformed one was not", i);
    require(law, !change->committed || state == committed || state == outcome_unknown,
            "a committed membership change was reported as abandoned", i);
    if (state == committed)
        just_committed_.push_back(static_cast<std::size_t>(change - changes_.data()));
    if (state == outcome_unknown) seen_[i].says_unknown = true;
    ++coverage_[refused                    ? Event::change_refused
                : state == committed       ? Event::change_committed
                : state == outcome_unknown ? Event::change_unknown
                                           : Event::change_overruled];
}

}  // namespace little_raft::testing::detail
