// The laws of Raft and of this library, by name and in words: the five properties of the paper's
// Figure 3, and what makes them hold.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "../util/supported_header.hpp"

namespace little_raft::testing {

enum class Law : std::uint8_t {
    election_safety,
    vote_once,
    votes_are_earned,
    terms_never_fall,
    leader_append_only,
    log_matching,
    leader_completeness,
    state_machine_safety,
    commit_rule,
    order_of_indexes,
    committed_is_never_cut,
    persist_before_send,
    nothing_synced_is_lost,
    exactly_one_final_state,
    committed_once,
    bounded_memory,
    leader_bookkeeping,
    calls_as_promised,
    faults_have_causes,
    snapshots_come_back,
    messages_survive,
    linearizability,
    reads_see_commits,
    leases_exclude,
    last_membership_in_force,
    members_change_in_order,
    changes_end_once,
    liveness,
    stability,
    progress,
    own_invariant,
};

namespace detail {

inline constexpr std::size_t law_kinds = 31;

struct LawText {
    const char* name;
    const char* words;
    const char* source;
};

inline const LawText& text_of(Law law) {
    static constexpr std::array<LawText, law_kinds> texts = {{
        {"Election Safety", "At most one leader is elected in a term, and it is elected only once.",
         "[Raft Figure 3, 5.2]"},
        {"Vote Once", "A replica votes for at most one candidate in a term, even across restarts.",
         "[Raft 5.2, Figure 2: votedFor]"},
        {"Votes Are Earned",
         "A replica grants a vote or a PreVote only to a candidate whose log is at least as up to "
         "date as its own. It becomes a candidate only after a majority has granted it a PreVote, "
         "or after a leader whose log it has caught up with has transferred leadership to it.",
         "[Raft 5.4.1, PhD 3.10, 9.6]"},
        {"Terms Never Fall", "A replica's term never decreases, even across a crash.",
         "[Raft 5.1]"},
        {"Leader Append-Only",
         "A leader never overwrites or deletes entries in its log; it only appends new ones.",
         "[Raft Figure 3, 5.3]"},
        {"Log Matching",
         "If two logs contain an entry with the same index and term, then the logs are identical "
         "in all entries up through the given index. Terms never decrease along a log.",
         "[Raft Figure 3, 5.3]"},
        {"Leader Completeness",
         "If an entry is committed in a term, then it is in the logs of the leaders of all "
         "higher-numbered terms.",
         "[Raft Figure 3, 5.4]"},
        {"State Machine Safety",
         "If a state machine has applied an entry at an index, no other state machine ever applies "
         "a different entry there. Only proposed transitions are applied, and the same sequence of "
         "transitions always produces the same state.",
         "[Raft Figure 3, 5.4.3]"},
        {"Commit Rule",
         "A leader commits an entry of its own term only after a majority has it on disk, and no "
         "replica considers an entry committed before a leader does.",
         "[Raft 5.3, 5.4.2]"},
        {"Order of Indexes",
         "Snapshot index <= applied index <= commit index <= last log index, and the commit index "
         "never decreases while a process is running.",
         "[Raft Figure 2]"},
        {"Committed Is Never Cut",
         "A committed entry is never removed from a replica that knows it is committed, or from "
         "the majority that holds it, unless a snapshot covers it.",
         "[Raft 5.4.3]"},
        {"Persist Before Send",
         "Whatever a message promises about its sender's term, vote and log is on the sender's "
         "disk before the message is sent.",
         "[Raft Figure 2: persistent state]"},
        {"Nothing Synced Is Lost",
         "A replica restarts with everything that it had synced, and possibly with some of its "
         "later writes.",
         "the Storage concept"},
        {"Exactly One Final State",
         "On the replica that accepted it, each transition goes through its states in order and "
         "reaches exactly one final state. An abandoned transition is never committed.",
         "the enumeration TransitionState"},
        {"Committed Once", "A transition appears at most once in the committed log.", "[PhD 6.3]"},
        {"Bounded Memory",
         "The log, its uncommitted part, and the entries in flight to a follower stay within the "
         "configured limits, even across crashes.",
         "Options"},
        {"Leader Bookkeeping",
         "A follower has on disk every entry that its leader believes it has. The leader sends "
         "entries without gaps, and every message that needs a response asks for one. It considers "
         "a disk lost only if that disk has lost data, and then does not count it again in that "
         "term. It does not send extra heartbeats to make up for missed ones.",
         "[Raft Figure 2: nextIndex, matchIndex]"},
        {"Calls as Promised",
         "A poll calls save_vote, compact and append at most once each, and then syncs. Appended "
         "entries leave no gaps, and the log is compacted only as far as a saved snapshot covers "
         "it. Only one snapshot is in progress at a time, none starts before it is due, and the "
         "trailing entries are retained. A state machine that persists its own state is given only "
         "synced entries, together with their positions. The state is not accessed while it is "
         "busy. Snapshot chunks are appended in order, and the snapshot is installed only when the "
         "state machine is ready.",
         "the Storage and Snapshotting concepts"},
        {"Faults Have Causes", "A replica stops itself only after its disk has failed.",
         "the documentation of Status::fault"},
        {"Snapshots Come Back",
         "The state machine returns the snapshot that it most recently created or installed, with "
         "unchanged data.",
         "the Snapshotting concept"},
        {"Messages Survive", "Encoding and then decoding a message leaves it unchanged.",
         "the subject's encode and decode"},
        {"Linearizability",
         "Every result equals that of a single state machine that applies the committed "
         "transitions in order, and in that order each transition takes effect between its call "
         "and its response.",
         "[PhD 6.3]"},
        {"Reads See Commits",
         "A read sees every entry that any replica knew to be committed when the read arrived. "
         "Unless its replica crashes, the read is served or abandoned exactly once.",
         "[PhD 6.4]"},
        {"Leases Exclude",
         "As long as clock drift stays within its bound, no leader is elected before the leases of "
         "earlier leaders have expired. No read is served from a lease that has expired or was "
         "given up for a leadership transfer.",
         "[PhD 6.4.1]"},
        {"Last Membership In Force",
         "A replica always uses the last membership in its log, or that of its snapshot if the log "
         "has none, even after a truncation or a restart. It starts an election only if it is a "
         "voter in the last membership that it knows to be committed or in a later one, or if "
         "another replica has asked for its vote.",
         "[PhD 4.1, 4.2.2]"},
        {"Members Change in Order",
         "A leader's first entry repeats the membership that it inherited. After that, changes "
         "happen one at a time, and each step waits until the previous membership is committed: "
         "first to joint consensus, and then to the requested members.",
         "[PhD 4.1, 4.3]"},
        {"Changes End Once",
         "Each membership change that a replica accepts reaches exactly one final state on that "
         "replica. An abandoned change is never committed, and a change that is reported as "
         "committed or applied really is.",
         "the alias MembershipState"},
        {"Liveness",
         "Once the faults have stopped and a majority can communicate, it elects a leader and "
         "commits that leader's whole log without needing a new transition. It then commits a new "
         "transition and serves reads on all replicas without waiting for a timer, and the "
         "replicas converge. A leadership transfer ends within an election timeout, and a leader "
         "that has been removed steps down.",
         "[Raft 5.4.2, 5.6; PhD 3.10, 4.2, 6.2, 6.4]"},
        {"Stability",
         "A healthy leader stays in office as long as at most a minority fails. A candidate yields "
         "to "
         "the leader of its term, a replica that hears from the leader does not help to depose it, "
         "and a PreVote never starts a new term.",
         "[Raft 5.2; PhD 4.2.3, 9.6]"},
        {"Progress",
         "While nothing fails, the leader stays in office unless it transfers leadership, however "
         "slow the links, disks and state machines are. Each transition is either rejected because "
         "of overload, or applied on all replicas within twice the expected time for it and the "
         "work ahead of it. A read does not wait for a disk, unless the state machine persists its "
         "own state. No poll applies transitions for longer than a heartbeat interval, and "
         "transfers to a dead replica delay the work only once. If the leader dies, the others "
         "elect a new one, however slow their disks are. A returning replica is sent at most one "
         "snapshot, and catches up within twice the expected time. An unhealthy replica that is "
         "not needed for a majority delays nobody, and a feasible membership change completes.",
         "[PhD 3.10, 6.2, 6.4, 10.2]"},
        {"Own Invariant",
         "The subject's invariant function accepts every state that its state machine reaches.",
         "the subject's invariant"},
    }};
    return texts[static_cast<std::size_t>(law)];
}

}  // namespace detail

/// The first law that broke in a run.
struct Failure {
    Law law = Law::election_safety;
    std::string detail;  ///< What was seen.
    std::size_t replica = 0;
    std::string explanation = {};  ///< More of it, in lines, where there is more to say.
};

}  // namespace little_raft::testing
