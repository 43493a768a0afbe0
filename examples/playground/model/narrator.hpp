// Explains what one poll of a replica did, from the header's own events and from what changed.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "journal.hpp"
#include "subject.hpp"
#include "words.hpp"

namespace playground {

/// For a RaftEvent. The first that fits counts; an empty reason fits any. The text is filled with
/// the replica, the event's peer or else the term, and the reason.
struct Explanation {
    std::string_view name, reason;
    const char* text;
    const char* source;
    bool is_routine = false;
};

inline constexpr Explanation explanations[] = {
    {"pre_vote_started", "", "{} times out and asks who would vote for it (PreVote).",
     "thesis §9.6"},
    {"election_started", "", "{} becomes a candidate in term {}, because {}.", "§5.2"},
    {"election_won", "", "{} has the votes of a majority and leads term {}.", "§5.2"},
    {"election_lost", "a later term has begun", "{} learns of term {} and stops campaigning.",
     "§5.1"},
    {"election_lost", "", "{} stops campaigning in term {}: {}.", "§5.2"},
    {"stepped_down", "no majority responded", "{} steps down in term {}: {}.", "thesis §6.2"},
    {"stepped_down", "a later term has begun", "{} learns of term {} and steps down.", "§5.1"},
    {"stepped_down", "", "{} steps down in term {}: {}.", "§6"},
    {"vote_refused", "its log is behind", "{} refuses {}, whose log is less up to date.", "§5.4.1"},
    {"vote_refused", "leader is alive", "{} ignores {}: it believes that a leader is alive.", "§6"},
    {"vote_refused", "its term is over", "{} refuses {}, whose term is out of date.", "§5.1"},
    {"vote_refused", "", "{} refuses {}: it has already voted in this term.", "§5.2"},
    {"message_dropped", "its term is over", "{} disregards a message of {} from an old term.",
     "§5.1", true},
    {"change_waits", "", "{} delays the change of members until {} has caught up.",
     "thesis §4.2.1"},
};

/// Construct it before the poll, and call tell() after it. The replica must be alive.
class Narrator {
 public:
    Narrator(Simulator& simulator, std::size_t replica, Journal& journal)
        : simulator_(simulator),
          ghost_(simulator.ghost()),
          journal_(journal),
          i_(replica),
          id_(kit::detail::id_of(replica)),
          before_(simulator.status(replica)),
          disk_before_(ghost_.disk(replica)),
          counts_before_(ghost_.coverage()) {
        for (std::size_t n = 1; n < ghost_.fates().size(); ++n)
            if (is_own(ghost_.fate_of(n)) && !ghost_.fate_of(n).is_final()) writes_.push_back(n);
        for (std::size_t n = 0; n < ghost_.reads().size(); ++n)
            if (is_own(ghost_.read_fate(n)) && !ghost_.read_fate(n).ended) reads_.push_back(n);
        first_new_write_ = ghost_.fates().size();
        first_new_read_ = ghost_.reads().size();
    }

    void tell() {
        const raft::Status& now = simulator_.status(i_);
        for (const raft::RaftEvent& event : simulator_.take_events(i_)) tell_event(event, now);
        tell_vote(now);
        // A leader's new entry may follow from a commit; a follower's commit, from a new entry.
        bool leads = now.role == raft::Role::leader;
        if (leads) tell_commit(now);
        tell_log(now);
        if (!leads) tell_commit(now);
        tell_snapshot(now);
        for (auto n = first_new_write_; n < ghost_.fates().size(); ++n) writes_.push_back(n);
        for (auto n = first_new_read_; n < ghost_.reads().size(); ++n) reads_.push_back(n);
        for (std::size_t n : writes_) tell_write(n);
        for (std::size_t n : reads_) tell_read(n);
        if (happened(kit::Event::change_refused) || happened(kit::Event::change_overruled))
            journal_.event({fill("{} abandons the change of members.", id_), "§6"});
    }

    /// Call this instead of tell() if the replica is about to crash.
    void tell_lost_requests() {
        for (std::size_t n : writes_)
            journal_.event(
                {fill("{} will never tell its client whether x={} was applied.", id_, n), "§8"});
        for (std::size_t n = 0; n < reads_.size(); ++n)
            journal_.event({fill("{} will never answer the read.", id_), "§8"});
    }

 private:
    bool is_own(const auto& request) const {
        return request.replica == i_ && request.incarnation == ghost_.incarnation(i_);
    }

    bool happened(kit::Event event) const {
        return ghost_.coverage()[event] > counts_before_[event];
    }

    void tell_event(const raft::RaftEvent& event, const raft::Status& now) {
        for (const Explanation& known : explanations) {
            if (known.name != event.name) continue;
            if (!known.reason.empty() && known.reason != event.reason) continue;
            std::string second = event.peer ? text_of(*event.peer) : text_of(now.term);
            Sentence sentence{fill(known.text, id_, second, event.reason), known.source};
            return known.is_routine ? journal_.detail(sentence) : journal_.event(sentence);
        }
    }

    void tell_vote(const raft::Status& now) {
        if (now.term == before_.term && now.voted_for == before_.voted_for) return;
        if (!now.voted_for)
            journal_.detail({fill("{} sees term {} and adopts it.", id_, now.term), "§5.1"});
        else if (now.term == before_.term && before_.voted_for)
            journal_.event({fill("{} votes for {} in term {}, although it has voted for {}.", id_,
                                 *now.voted_for, now.term, *before_.voted_for),
                            "§5.2"});
        else if (now.voted_for != id_)
            journal_.event(
                {fill("{} votes for {} in term {}.", id_, *now.voted_for, now.term), "§5.2"});
    }

    void tell_log(const raft::Status& now) {
        const kit::detail::DiskImage& disk = ghost_.disk(i_);
        const kit::detail::LogImage &log = disk.log, &old = disk_before_.log;
        raft::Index index = std::max(log.base.index, old.base.index) + 1;
        while (index <= old.last_index() && log.hash_at(index) == old.hash_at(index)) ++index;
        if (index <= old.last_index())
            journal_.event(
                {fill("{} deletes its entries from index {} on, which conflict with the leader's.",
                      id_, index),
                 "§5.3"});
        for (; index <= log.last_index(); ++index) {
            if (now.role == raft::Role::leader)
                journal_.event(explain_new_entry(log, index));
            else
                journal_.detail(
                    {fill("{} appends entry {} and writes it to disk.", id_, index), "§5.3"});
        }
    }

    Sentence explain_new_entry(const kit::detail::LogImage& log, raft::Index index) const {
        std::string label = label_of(log, index);
        if (label == "no-op")
            return {fill("{} begins its term with a no-op at index {}.", id_, index), "§8"};
        if (label != "config")
            return {fill("{} appends {} at index {} and replicates it.", id_, label, index),
                    "§5.3"};
        const kit::detail::Electorate& members = ghost_.electorate_of(log[index].number);
        if (members.joint)
            return {fill("{} enters joint consensus: decisions need majorities of both {} and {}.",
                         id_, names_of(members.outgoing), names_of(members.voters)),
                    "§6"};
        if (kit::detail::ReplicaSet learners = members.members & ~members.voters)
            return {fill("{} lets {} catch up without a vote.", id_, names_of(learners)), "§6"};
        return {fill("{} appends the new configuration: {}.", id_, names_of(members.voters)), "§6"};
    }

    void tell_commit(const raft::Status& now) {
        if (now.commit_index <= before_.commit_index) return;
        if (now.role == raft::Role::leader)
            journal_.event({fill("{} commits up to index {}, which a majority has on disk.", id_,
                                 now.commit_index),
                            "§5.3"});
        else
            journal_.detail(
                {fill("{} learns of the commit and applies up to index {}.", id_, now.commit_index),
                 "§5.3"});
    }

    void tell_snapshot(const raft::Status& now) {
        if (now.snapshot == before_.snapshot) return;
        const char* pattern =
            happened(kit::Event::snapshot_installed)
                ? "{} replaces its state by the leader's snapshot up to index {}."
                : "{} takes a snapshot up to index {} and discards older entries.";
        journal_.event({fill(pattern, id_, now.snapshot.index), "§7"});
    }

    void tell_write(std::size_t number) {
        if (number >= first_new_write_ && !ghost_.fate_of(number).taken)
            journal_.event(
                {fill("{} lets x={} wait, because it is about to hand over.", id_, number),
                 "thesis §3.10"});
        if (!ghost_.fate_of(number).is_final()) return;
        using State = raft::TransitionState;
        State state = *ghost_.fate_of(number).last;
        const char* pattern = "{} cannot tell its client whether x={} was applied.";
        if (state == State::applied) pattern = "{} applies x={} and confirms it to the client.";
        if (state == State::abandoned_not_leader)
            pattern = "{} refuses x={}: it is not the leader.";
        if (state == State::abandoned_overloaded)
            pattern = "{} refuses x={}: too many entries wait.";
        if (state == State::abandoned_conflict_with_leader)
            pattern = "{} tells its client that x={} will never be applied.";
        journal_.event({fill(pattern, id_, number), "§8"});
    }

    /// The reads that end in one poll end in the same way.
    void tell_read(std::size_t number) {
        if (!ghost_.read_fate(number).ended) return;
        auto tell = [&](const char* pattern, const char* source) {
            journal_.event({fill(pattern, id_, simulator_.machine(i_).x), source});
        };
        if (happened(kit::Event::read_abandoned))
            tell("{} refuses the read: no leader can confirm that its x={} is current.", "§8");
        else if (happened(kit::Event::read_on_follower))
            tell("{} answers the read: x={}. It first asked the leader for the commit index.",
                 "thesis §6.4");
        else
            tell("{} answers the read: x={}.", "§8");
    }

    Simulator& simulator_;
    const kit::detail::Ghost& ghost_;
    Journal& journal_;
    std::size_t i_;
    raft::ReplicaId id_;
    raft::Status before_;
    kit::detail::DiskImage disk_before_;
    kit::SimulationCoverage counts_before_;
    std::vector<std::size_t> writes_, reads_;  // The numbers of those that were open before.
    std::size_t first_new_write_, first_new_read_;
};

}  // namespace playground
