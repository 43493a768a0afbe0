// The Ghost, which puts the laws to the test after every step.
//
// Ghost knows what no replica can: all disks, everything that was ever committed, every leader of
// every term. A hash chain along each log (a hash at an index stands for all entries up to it)
// makes most questions a single comparison. It knows nothing of the user's types, so it can be fed
// by hand: tests show for each law that it can break.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "../model/members.hpp"
#include "../util/random.hpp"
#include "coverage.hpp"
#include "ghost_state.hpp"
#include "laws.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// Watches a cluster. It is told what happens in the order in which it happens: what disks do, what
/// is sent, what is reported, and, after every poll, the replica's Status.
class Ghost {
 public:
    Ghost(std::size_t replicas, const Limits& limits)
        : limits_(limits), disks_(replicas), seen_(replicas), fates_(1) {
        know(founders(replicas, limits.newcomers));
        know({});
        for (std::size_t i = 0; i < replicas; ++i) {
            seen_[i].first = contains(electorates_[0].members, i) ? 0 : 1;
            seen_[i].in_force = seen_[i].in_force_before = seen_[i].first;
        }
    }

    const std::optional<Failure>& failure() const { return failure_; }
    SimulationCoverage& coverage() { return coverage_; }
    const SimulationCoverage& coverage() const { return coverage_; }
    DiskImage& disk(std::size_t i) { return disks_[i]; }
    const DiskImage& disk(std::size_t i) const { return disks_[i]; }
    const std::vector<Committed>& committed() const { return committed_; }
    const std::vector<Fate>& fates() const { return fates_; }
    const std::vector<ReadFate>& reads() const { return reads_; }
    const Fate& fate_of(std::uint64_t number) const { return fates_[as_size(number)]; }
    const ReadFate& read_fate(std::uint64_t number) const { return reads_[as_size(number)]; }
    /// Which process of replica i is on, counted from 1.
    std::uint64_t incarnation(std::size_t i) const { return seen_[i].incarnation; }

    /// Counts that a law was put to the test; the first one that does not hold stays.
    bool require(Law law, bool holds, const char* what, std::size_t replica) {
        ++coverage_[law];
        if (!holds) fail(law, what, replica);
        return holds;
    }
    void fail(Law law, std::string what, std::size_t replica) {
        if (!failure_) failure_ = Failure{law, std::move(what), replica, {}};
    }
    /// Precondition: failure().
    void explain(std::string text) { failure_->explanation = std::move(text); }

    std::uint64_t committed_hash(Index index) const {
        return index.value == 0 ? 0 : committed_at(index).mark.hash;
    }
    /// Precondition: the entry there is committed.
    const Committed& committed_at(Index index) const {
        return committed_[as_size(index.value - 1)];
    }
    LogPosition position_of(Index index) const { return {committed_at(index).mark.term, index}; }
    std::uint64_t applied_hash(Index index) const {
        return index.value == 0 ? 0 : committed_at(index).applied_hash;
    }

    // ----- Transitions

    /// Returns its number.
    std::uint64_t proposed(std::size_t i) {
        fates_.push_back({i, seen_[i].incarnation, std::nullopt, false, {}});
        return fates_.size() - 1;
    }
    void taken(std::uint64_t number) { fates_[as_size(number)].taken = true; }

    // ----- Members

    /// Must be told of each that gets into a log. Returns a number for who belongs to it.
    std::size_t know(const Membership& membership) {
        for (std::size_t k = memberships_.size(); k > 0; --k)
            if (same(memberships_[k - 1], membership)) return k - 1;
        memberships_.push_back(membership);
        electorates_.push_back(Electorate::of(membership));
        numbers_.push_back(number_of(membership));
        return memberships_.size() - 1;
    }
    /// What replica i was told to have in force.
    const Electorate& in_force(std::size_t i) const { return electorates_[seen_[i].in_force]; }
    const Membership& membership(std::size_t i) const { return memberships_[seen_[i].in_force]; }
    /// The last one that is committed.
    const Electorate& committed_electorate() const {
        return electorates_[committed_.empty() ? 0 : committed_.back().membership];
    }
    /// The one that an entry stands for.
    const Electorate& electorate_of(std::uint64_t number) const {
        return electorates_[known(number)];
    }

    void change_asked(std::size_t i, const Membership& wanted) {
        changes_.push_back({i, seen_[i].incarnation, wanted.members});
        ++coverage_[Event::change_asked];
    }
    void change_taken(std::size_t i, const Membership& wanted) {
        if (ChangeFate* change = change_to(wanted.members, i)) change->taken = true;
    }

    /// A request for a vote is about to arrive: where a poll is on, in the next.
    void vote_asked(std::size_t i) { seen_[i].asked_in_poll = seen_[i].polls + 1; }

    /// A snapshot of everything up to there is saved, with that membership.
    void snapshot_taken(Index index, const Membership& membership) {
        std::size_t which = know(membership);
        just_saved_.emplace_back(index, which);
    }

    /// As register_membership tells it. `applied` says up to where the machine has applied the log;
    /// `log_end`, where the log ends by now.
    void membership_reported(std::size_t i, const Membership& membership, TransitionState state,
                             Index applied, Index log_end) {
        Seen& seen = seen_[i];
        std::size_t which = know(membership);
        for (std::size_t k = 0; k < seen_.size() && k < replicas_max; ++k) {
            // Whoever was no member is taken to have what the leader has, until it says what.
            bool added = !contains(in_force(i).members, k);
            if (state == TransitionState::queued && added) seen.sent[k] = seen.added[k] = log_end;
            // Whoever is removed is forgotten.
            bool gone = state == TransitionState::applied && !contains(in_force(i).members, k);
            if (gone) seen.matches[k] = {};
        }
        if (state == TransitionState::queued) {
            // It may have stood in this poll, and ask others later.
            Term next{seen.term.value + 1};
            if (was_preferred(i, next)) seen.preferred_in_poll = next;
            seen.in_force_before = std::exchange(seen.in_force, which);
            seen.told_in_poll = seen.polls;
        } else if (state == TransitionState::applied) {
            just_applied_.emplace_back(applied, which);
        } else {
            change_ended(i, membership, state);
        }
    }

    // ----- Reads

    /// Returns its number. Whatever anybody knows to be committed by now it must see.
    std::uint64_t asked(std::size_t i) {
        reads_.push_back({i, seen_[i].incarnation, Index{committed_.size()}, false, false});
        ++coverage_[Event::read];
        return reads_.size() - 1;
    }
    void read_taken(std::uint64_t number) { reads_[as_size(number)].taken = true; }

    /// How many reads these replicas have abandoned so far.
    std::size_t reads_abandoned_by(const std::vector<std::size_t>& replicas) const {
        std::size_t count = 0;
        for (const ReadFate& read : reads_)
            if (read.abandoned && std::count(replicas.begin(), replicas.end(), read.replica) > 0)
                ++count;
        return count;
    }

    /// `sees`: up to where the machine has applied the log; nothing: the read is abandoned.
    void read_ended(std::size_t i, std::uint64_t number, std::optional<Index> sees) {
        constexpr Law law = Law::reads_see_commits;
        if (number >= reads_.size()) {
            fail(law, "a read completed that no client had requested", i);
            return;
        }
        ReadFate& read = reads_[as_size(number)];
        bool own = read.replica == i && read.incarnation == seen_[i].incarnation;
        require(law, own && read.taken, "a read completed on a replica that had not accepted it",
                i);
        require(law, !read.ended, "a read completed twice", i);
        read.ended = true;
        read.abandoned = !sees;
        if (!sees) ++coverage_[Event::read_abandoned];
        if (!sees) return;
        require(law, *sees >= read.must_see,
                "a read missed an entry that was already committed when the read arrived", i);
    }

    void reported(std::size_t i, std::uint64_t number, TransitionState state) {
        using enum TransitionState;
        constexpr Law law = Law::exactly_one_final_state;
        if (number == noop_number || number >= fates_.size()) {
            fail(law, "a state was reported for a transition that was never proposed", i);
            return;
        }
        Fate& fate = fates_[as_size(number)];
        if (fate.replica != i || fate.incarnation != seen_[i].incarnation) {
            // Another replica, or a later process that knows nothing of having taken it.
            require(law, state == applied,
                    "a state other than `applied` was reported on a replica that had not accepted "
                    "the transition",
                    i);
            require(law, !fate.is_abandoned(), "an abandoned transition was applied", i);
            return;
        }
        require(law, fate.taken,
                "a state was reported for a transition before the replica had accepted it", i);
        bool legal = false;
        if (!fate.last) {
            legal =
                state == queued || state == abandoned_not_leader || state == abandoned_overloaded;
        } else if (*fate.last == queued) {
            legal = state == committed || state == abandoned_conflict_with_leader ||
                    state == outcome_unknown;
        } else {
            legal = *fate.last == committed && state == applied;
        }
        require(law, legal,
                fate.is_final()
                    ? "a state was reported for a transition that had already reached a final state"
                    : "a transition's states were reported out of order",
                i);
        fate.last = state;
        if (state == applied) just_acked_.push_back(number);
        if (state == outcome_unknown) seen_[i].says_unknown = true;
        if (fate.is_abandoned()) {
            require(law, fate.committed_at == Index{},
                    "a committed transition was reported as abandoned", i);
        }
        count(state);
    }

    // ----- Disks

    /// Before entries replace all from `first` on. False: they cannot.
    bool cuts(std::size_t i, Index first) {
        LogImage& log = disks_[i].log;
        bool follows = first > log.base.index && first <= log.last_index() + 1;
        if (!require(Law::calls_as_promised, follows,
                     "appended entries are not contiguous with the log on disk", i))
            return false;
        if (first > log.last_index()) return true;
        ++coverage_[Event::entries_truncated];
        for (Index k = first; k <= log.last_index(); ++k)
            if (is_membership(log[k].number)) ++coverage_[Event::membership_rolled_back];
        require(Law::committed_is_never_cut, first > seen_[i].commit_index,
                "a replica truncated entries that it knew to be committed", i);
        if (first.value <= committed_.size() && log.hash_at(first) == committed_hash(first)) {
            // One that lags may lose it to a leader of the past, and gets it back; but those who
            // made it committed, a majority, never do.
            ReplicaSet others = holders(first, committed_hash(first)) & ~(ReplicaSet{1} << i);
            const Committed& entry = committed_at(first);
            require(Law::committed_is_never_cut, electorates_[entry.decided_by].is_majority(others),
                    "a committed entry was truncated, so a majority no longer holds it", i);
        }
        return true;
    }

    /// The leader of this term is about to learn that replica i has lost what it acknowledged.
    void disk_lost(std::size_t i, Term term) { seen_[i].disk_lost_in = term; }

    /// A sync ended well: of all that was written, or of what was when it began.
    void synced(std::size_t i) { synced(i, Synced::of(disks_[i])); }
    void synced(std::size_t i, const Synced& now) {
        DiskImage& disk = disks_[i];
        Seen& seen = seen_[i];
        require(Law::terms_never_fall, now.term >= disk.synced_term, "the term on disk decreased",
                i);
        if (now.term == seen.vote_term && seen.vote) {
            require(Law::vote_once, now.vote == seen.vote, "the vote on disk changed within a term",
                    i);
        }
        if (now.vote && now.term >= seen.vote_term) {
            seen.vote_term = now.term;
            seen.vote = now.vote;
        }
        disk.synced_term = now.term;
        disk.synced_vote = now.vote;
        disk.synced_index = now.index;
        disk.synced_last = now.last;
    }

    // ----- Processes

    /// A process begins, and has loaded its disk. `saved` is its machine's snapshot, and `kept`
    /// says how far the machine's own state reaches.
    void booted(std::size_t i, const Status& status, LogPosition saved, Index kept = {}) {
        Seen& seen = seen_[i];
        const DiskImage& disk = disks_[i];
        constexpr Law law = Law::nothing_synced_is_lost;
        require(Law::faults_have_causes, !status.fault,
                "a replica rejected the contents of an intact disk", i);
        require(law, status.term == (std::max)(disk.term, saved.term),
                "a replica started with a different term than the one on disk", i);
        Index last = disk.log.holds(saved) || saved.index < disk.log.base.index
                         ? disk.log.last_index()
                         : saved.index;
        require(law, status.last_log_index == last,
                "a replica started with a different log than the one on disk", i);
        require(law, status.commit_index == (std::max)(saved.index, kept),
                kept > saved.index
                    ? "a replica did not resume from the state that its state machine had persisted"
                    : "a replica did not resume from its snapshot",
                i);
        require(law, status.last_applied >= kept,
                "a replica did not count the state machine's persisted entries as applied", i);
        ++seen.incarnation;
        seen.term = status.term;
        seen.role = Role::follower;
        seen.commit_index = status.commit_index;
        seen.last_index = disk.log.last_index();
        if (last > seen.finished_index) seen.unfinished += last - seen.finished_index;
        seen.finished_index = last;
        seen.says_unknown = seen.installed = false;
        ++coverage_[Event::restart];
    }

    /// A machine that keeps its own state is about to apply the transition there.
    void keeps(std::size_t i, LogPosition at, std::uint64_t number) {
        const DiskImage& disk = disks_[i];
        constexpr Law law = Law::calls_as_promised;
        require(law, at.index <= disk.synced_index,
                "a state machine that persists its own state was given an entry that its replica "
                "had not synced",
                i);
        require(law,
                at.index > disk.log.base.index && disk.log.holds(at) &&
                    disk.log[at.index].number == number,
                "a state machine was given the wrong log position for a transition", i);
    }

    /// In the poll that is on, the replica looked after a snapshot in the background.
    void saves(std::size_t i) { seen_[i].saves = true; }

    /// In the poll that is on, a worker had the machine's state.
    void is_busy(std::size_t i) { seen_[i].busy = seen_[i].saves = true; }

    /// A former leader may send the snapshot that ends there again, so it keeps the log behind it.
    void keeps_spare(std::size_t i, Index index) { held_[i].spare = index; }

    /// In the poll that is on, the machine's state was replaced.
    void installed(std::size_t i) { seen_[i].installed = true; }

    // ----- Messages

    /// As it leaves: what it says of its sender must be on the sender's disk. `answered`: the only
    /// request that its receiver sent here and that can have caused it, where there is one.
    template <class T, class D, class Config>
    void sent(std::size_t i, const Message<T, D, Config>& message,
              const std::optional<RequestVote>& answered = std::nullopt) {
        const DiskImage& disk = disks_[i];
        constexpr Law law = Law::persist_before_send;
        const auto* request = std::get_if<RequestVote>(&message.body);
        const auto* vote = std::get_if<RequestVoteResponse>(&message.body);
        const auto* response = std::get_if<AppendEntriesResponse>(&message.body);
        const auto* append = std::get_if<AppendEntries<T, Config>>(&message.body);
        // What a later term on disk has overtaken can no longer be contradicted.
        bool overtaken = message.term < disk.synced_term;
        require(law, message.from == id_of(i),
                "a replica sent a message with another replica's id as the sender", i);
        require(law, message.term <= disk.synced_term,
                "a message carries a higher term than its sender has on disk", i);
        if (request && !request->pre_vote) {
            ++coverage_[Event::election_started];
            require(law, overtaken || disk.synced_vote == message.from,
                    "a candidate requested votes before its own vote was on disk", i);
            if (request->transfer) {
                ++coverage_[Event::transfer_done];
                require(
                    Law::votes_are_earned, was_handed(i, message.term),
                    "a candidate claimed a leadership transfer that the leader had not requested",
                    i);
            } else {
                require(Law::votes_are_earned, !limits_.prevote || was_preferred(i, message.term),
                        "a replica started an election without PreVotes from a majority", i);
            }
        }
        if (vote && !vote->pre_vote && vote->vote_granted) {
            require(law, overtaken || disk.synced_vote == message.to,
                    "a replica sent its vote before the vote was on disk", i);
        }
        std::size_t to = replica_of(message.to);
        if (vote && vote->vote_granted && to < seen_.size())
            (vote->pre_vote ? seen_[to].prevotes : seen_[to].votes).add(i, message.term);
        if (std::holds_alternative<TimeoutNow>(message.body)) hand_over(i, message);
        if (vote && vote->vote_granted && answered) {
            const LogImage& log = disk.log;
            LogPosition own{log.term_at(log.last_index()), log.last_index()};
            require(Law::votes_are_earned, answered->last_log >= own,
                    "a replica voted for a candidate whose log is less up to date than its own", i);
        }
        if (response && response->success) {
            // A later leader's entries may have been written meanwhile, in place of those.
            Index durable = message.term < disk.term ? disk.synced_last : disk.synced_index;
            require(law, overtaken || response->match_index <= durable,
                    "a follower acknowledged entries before they were on disk", i);
        }
        if (append) {
            note_leader(i, message.term);
            Index end = append->prev_log.index + append->entries.size();
            require(Law::leader_bookkeeping, append->prev_log.index <= sent_up_to(i, message, end),
                    "a leader skipped entries that it had never sent to the follower", i);
            // A leader may die before anybody sees its Status.
            if (append->leader_commit.value > committed_.size())
                leader_commits(i, append->leader_commit, message.term);
        }
        if (const auto* install = std::get_if<InstallSnapshot<D, Config>>(&message.body)) {
            note_leader(i, message.term);
            Index end = install->last_included.index;
            sent_up_to(i, message, end);
        }
    }

    // ----- Leases

    /// Replica i has just been elected. `other` leads too, for all it knows, and has a lease of
    /// that length from when a majority heard it; `now` is by its clock.
    void elected(std::size_t i, const Status& status, const Status& other, Duration lease,
                 Time now) {
        if (other.term > status.term) return;
        // Times of polls in quick succession may run ahead of the clock.
        Time heard = little_raft::detail::quorum(other.progress, &Progress::last_contact, now);
        require(Law::leases_exclude, (std::min)(heard, now) + lease <= now,
                "a leader was elected while another leader's lease was still valid", i);
    }

    // ----- After each poll

    /// `now` is the time of that poll, `deadline` what it returned. `fault_is_due`: its disk
    /// failed. `syncs`: it waits for the end of a sync.
    void polled(std::size_t i, const Status& status, Time now, Time deadline, bool fault_is_due,
                bool syncs = false) {
        Seen& seen = seen_[i];
        const DiskImage& disk = disks_[i];
        require(Law::faults_have_causes, fault_is_due == status.fault.has_value(),
                fault_is_due ? "a replica kept running although its disk had failed"
                             : "a replica stopped itself although its disk had not failed",
                i);
        if (seen.says_unknown) {
            require(Law::exactly_one_final_state, seen.installed || fault_is_due,
                    "an outcome was reported as unknown although no snapshot had replaced the log",
                    i);
        }
        seen.says_unknown = seen.installed = false;
        require(Law::terms_never_fall, status.term >= seen.term, "a replica's term decreased", i);
        if (!status.fault) {
            bool goes_on = deadline <= now;  // It asked to be polled again at once.
            require(Law::calls_as_promised, goes_on || status.term == disk.term,
                    "a poll ended without writing the term to disk", i);
            require(Law::calls_as_promised, goes_on || status.voted_for == disk.voted_for,
                    "a poll ended without writing the vote to disk", i);
            require(Law::calls_as_promised,
                    goes_on || status.last_log_index == disk.log.last_index(),
                    "a poll ended without writing the log to disk", i);
            check_commit(i, status);
            check_role(i, status);
            if (seen.log_changed) check_log_matching(i);
            // Its requests may leave when others are in force.
            if (status.role == Role::candidate && was_preferred(i, status.term))
                seen.preferred_in = status.term;
            if (limits_.members_change) check_members(i, status);
            if (status.role == Role::leader) check_bookkeeping(i, status);
            check_order(i, status, goes_on, syncs);
            check_memory(i, status, now);
            seen.finished_index = status.last_log_index;
            settle_acks(i);
        }
        seen.in_force_before = seen.in_force;
        ++seen.polls;
        just_applied_.clear();
        just_saved_.clear();
        just_committed_.clear();
        seen.log_changed = seen.saves = seen.busy = false;
        seen.term = status.term;
        seen.role = status.role;
        seen.commit_index = status.commit_index;
        seen.last_index = disk.log.last_index();
        seen.last_hash = *disk.log.hash_at(disk.log.last_index());
    }

    /// To be called by whoever changes a disk's log.
    void log_changed(std::size_t i) { seen_[i].log_changed = true; }

    /// When the cluster has come to rest, for each replica that lives.
    void rested(std::size_t i) {
        for (std::size_t number = 1; number < fates_.size(); ++number) {
            const Fate& fate = fates_[as_size(number)];
            if (fate.replica != i || fate.incarnation != seen_[i].incarnation) continue;
            require(Law::exactly_one_final_state, fate.is_final(),
                    "a transition never reached a final state", i);
        }
        for (const ChangeFate& change : changes_) {
            bool own = change.replica == i && change.incarnation == seen_[i].incarnation;
            if (!own || !change.taken) continue;
            require(Law::changes_end_once, change.end.has_value(),
                    "a membership change never reached a final state", i);
        }
    }

    /// When all reads that were taken should have ended, for a replica that lives.
    void read_out(std::size_t i) {
        for (const ReadFate& read : reads_) {
            bool own = read.replica == i && read.incarnation == seen_[i].incarnation;
            if (!own || !read.taken) continue;
            require(Law::reads_see_commits, read.ended, "a read was neither served nor abandoned",
                    i);
        }
    }

    /// Of all that decides what may still go wrong: disks, what is committed, who led, who voted,
    /// what is promised. Replica order[k] is taken for the k-th, and rank_of says which k an id
    /// stands for.
    template <class Order, class RankOf>
    std::uint64_t fingerprint(const Order& order, RankOf rank_of) const {
        std::uint64_t hash = committed_.empty() ? 0 : committed_.back().mark.hash;
        for (const Committed& entry : committed_) hash = mix(hash, entry.known_in.value);
        std::uint64_t leaders = 0;  // In any order.
        for (const auto& [term, replica] : leaders_)
            leaders += mix(term.value, rank_of(id_of(replica)));
        hash = mix(hash, leaders);
        for (const Fate& fate : fates_) {
            std::uint64_t last = fate.last ? 1 + static_cast<std::uint64_t>(*fate.last) : 0;
            bool lives = fate.incarnation == seen_[fate.replica].incarnation;
            hash = mix(hash, last * 4 + (fate.taken ? 2U : 0U) + (lives ? 1U : 0U));
            if (lives && !fate.is_final()) hash = mix(hash, rank_of(id_of(fate.replica)));
        }
        for (std::size_t i : order) {
            const DiskImage& disk = disks_[i];
            const Seen& seen = seen_[i];
            hash = mix(hash, disk.term.value);
            hash = mix(hash, disk.voted_for ? rank_of(*disk.voted_for) : ~0ULL);
            hash = mix(hash, disk.log.base.index.value);
            hash = mix(hash, disk.log.last_index().value);
            hash =
                mix(hash, disk.log.marks.empty() ? disk.log.base_hash : disk.log.marks.back().hash);
            hash = mix(hash, seen.vote_term.value << 32 | seen.led_in.value);
            hash = mix(hash, seen.vote ? rank_of(*seen.vote) : ~0ULL);
            if (limits_.members_change) hash = mix(hash, number_of(membership(i)));
        }
        for (const ChangeFate& change : changes_) {
            std::uint64_t end = change.end ? 1 + static_cast<std::uint64_t>(*change.end) : 0;
            bool lives = change.incarnation == seen_[change.replica].incarnation;
            hash = mix(hash, number_of(Membership{change.wanted, {}}));
            hash = mix(hash, end * 8 + (change.taken ? 4U : 0U) + (change.committed ? 2U : 0U) +
                                 (lives ? 1U : 0U));
            hash = mix(hash, rank_of(id_of(change.replica)));
        }
        return hash;
    }

 private:
    static constexpr std::size_t replicas_max = 7;

    /// Who granted a candidate the vote, or the PreVote, in the latest term in which anybody did.
    struct Grants {
        ReplicaSet from = 0;
        Term term = {};
        void add(std::size_t i, Term in_term) {
            if (in_term < term) return;
            if (in_term > term) from = 0;
            term = in_term;
            from |= ReplicaSet{1} << i;
        }
        ReplicaSet in(Term in_term) const { return term == in_term ? from : 0; }
    };

    struct Held {
        Index snapshot;
        std::uint64_t entries = 0;
        Index spare = {};
    };
    /// Of one replica, after its last poll.
    struct Seen {
        std::uint64_t incarnation = 0;
        Term term;
        Role role = Role::follower;
        Index commit_index;
        Index finished_index;          // The same, but of the last poll that came to its end.
        std::uint64_t unfinished = 0;  // Entries on disk that polls took in which did not.
        Index last_index;              // On disk.
        std::uint64_t last_hash = 0;
        Term vote_term;  // Of the last vote on disk.
        std::optional<ReplicaId> vote;
        std::array<Index, replicas_max> matches{};  // As leader, of each follower.
        std::array<Index, replicas_max> sent{};     // As leader, to each follower, ...
        Term sent_in;                               // ... in this term, ...
        std::array<Index, replicas_max> added{};    // ... and where it began with each.
        Grants prevotes;
        Grants votes;
        std::size_t first = 0;  // The membership that it had before there was a log.
        std::size_t in_force = 0;
        std::size_t in_force_before = 0;  // Within this poll.
        std::uint64_t polls = 1;          // Which one is on.
        std::uint64_t told_in_poll = 1;   // In which it was told what is in force.
        std::uint64_t asked_in_poll = 0;  // In which it was asked for a vote, or a later one.
        Term preferred_in;                // In which it last stood with a majority's PreVotes, ...
        Term preferred_in_poll;           // ... or may have, before other members were in force.
        Term handed_in;                   // The term whose leader told it to stand for election.
        Term led_in;                      // The last term in which it was seen to become leader.
        bool says_unknown = false;
        bool installed = false;
        bool log_changed = false;
        std::optional<Term> disk_lost_in;
        bool saves = false;
        bool busy = false;
    };

    void count(TransitionState state) {
        using enum TransitionState;
        if (state == abandoned_not_leader) ++coverage_[Event::abandoned_not_leader];
        if (state == abandoned_overloaded) ++coverage_[Event::abandoned_overloaded];
        if (state == abandoned_conflict_with_leader) ++coverage_[Event::abandoned_conflict];
        if (state == outcome_unknown) ++coverage_[Event::outcome_unknown];
    }

    /// How far a leader had sent its log to this receiver, which it now sends up to `end`. It may
    /// begin with the end of the log with which it was elected, and what it has compacted is gone.
    template <class Message>
    Index sent_up_to(std::size_t i, const Message& message, Index end) {
        Seen& seen = seen_[i];
        if (seen.sent_in != message.term) {
            seen.sent_in = message.term;
            for (std::size_t k = 0; k < replicas_max; ++k)
                seen.sent[k] = (std::max)(disks_[i].log.last_index(), seen.added[k]);
        }
        Index& sent = seen.sent[replica_of(message.to) % replicas_max];
        Index before = (std::max)(sent, seen.commit_index);
        sent = (std::max)(sent, end);
        return before;
    }

    /// A leader tells nobody to lead whose log is not its own. What both have on disk may be more.
    template <class T, class D, class Config>
    void hand_over(std::size_t i, const Message<T, D, Config>& message) {
        std::size_t to = replica_of(message.to);
        if (to >= seen_.size()) return;                                       // A stranger.
        seen_[to].handed_in = (std::max)(seen_[to].handed_in, message.term);  // One may be late.
        if (disks_[to].term > message.term) return;  // It has heard of another, durably or not.
        const LogImage& own = disks_[i].log;
        const LogImage& other = disks_[to].log;
        Index last = own.last_index();
        require(Law::votes_are_earned,
                seen_[i].role == Role::leader && seen_[i].term == message.term,
                "a replica that is not the leader sent TimeoutNow", i);
        require(Law::votes_are_earned,
                other.last_index() >= last && other.hash_at(last) == own.hash_at(last),
                "a leader transferred leadership to a replica that does not have its whole log", i);
    }
    bool was_handed(std::size_t i, Term term) const {
        return seen_[i].handed_in > Term{} && seen_[i].handed_in.value + 1 == term.value;
    }
    bool was_preferred(std::size_t i, Term term) const {
        ReplicaSet others = seen_[i].prevotes.in({term.value - 1});
        const Seen& seen = seen_[i];
        return seen.preferred_in == term || seen.preferred_in_poll == term ||
               in_force(i).is_majority(others | ReplicaSet{1} << i);
    }

    // ----- In ghost_consensus.hpp

    bool note_leader(std::size_t i, Term term);
    void check_role(std::size_t i, const Status& status);
    void check_completeness(std::size_t i, Term term);
    void check_commit(std::size_t i, const Status& status);
    ReplicaSet holders(Index index, std::uint64_t hash) const;
    void leader_commits(std::size_t i, Index index, Term term);
    void commit(std::size_t i, const Mark& mark, Index index, Term term, std::size_t by);
    void settle_acks(std::size_t i);
    void check_log_matching(std::size_t i);
    void check_order(std::size_t i, const Status& status, bool is_due, bool syncs);

    // ----- In ghost_limits.hpp

    std::uint64_t held_for_followers(std::size_t i, const Status& status, Time now);
    void check_memory(std::size_t i, const Status& status, Time now);
    void check_bookkeeping(std::size_t i, const Status& status);

    // ----- In ghost_members.hpp

    std::size_t known(std::uint64_t number) const;
    Index last_membership_at(std::size_t i, Index index) const;
    std::size_t membership_at(std::size_t i, Index index) const;
    bool may_stand(std::size_t i) const;
    void check_members(std::size_t i, const Status& status);
    void check_new_memberships(std::size_t i, const Status& status);
    void check_newcomers(std::size_t i, const Membership& last, const Membership& next);
    static bool promotes(const std::vector<Member>& from, const std::vector<Member>& to);
    ChangeFate* change_to(const std::vector<Member>& members, std::size_t i);
    void change_committed(std::size_t i, std::size_t membership);
    void change_ended(std::size_t i, const Membership& membership, TransitionState state);

    Limits limits_;
    std::vector<DiskImage> disks_;
    std::vector<Seen> seen_;
    std::array<Held, replicas_max> held_{};
    std::uint64_t most_unsaved_ = 0;  // Applied entries, while a snapshot was in the background.
    std::vector<Fate> fates_;
    std::vector<ReadFate> reads_;
    std::vector<Committed> committed_;
    std::vector<std::pair<Term, std::size_t>> leaders_;
    std::vector<std::uint64_t> just_acked_;
    std::vector<Membership> memberships_;  // The founders', nobody's, and all that were seen;
    std::vector<Electorate> electorates_;  // ... and who is in them.
    std::vector<std::uint64_t> numbers_;
    std::vector<ChangeFate> changes_;
    std::vector<std::pair<Index, std::size_t>> just_applied_;  // In this poll, memberships,
    std::vector<std::pair<Index, std::size_t>> just_saved_;    // ... those of snapshots,
    std::vector<std::size_t> just_committed_;                  // ... and changes.
    std::optional<Failure> failure_;
    SimulationCoverage coverage_;
};

}  // namespace little_raft::testing::detail

#include "ghost_consensus.hpp"
#include "ghost_limits.hpp"
#include "ghost_members.hpp"
