// little_raft as a C++20 module: `import little_raft;` gives all names of the header but its
// macros.
module;

#include "little_raft.hpp"

export module little_raft;

export namespace little_raft {
using v0::AppendEntries;
using v0::AppendEntriesResponse;
using v0::AppliesInSteps;
using v0::BackgroundSnapshots;
using v0::bytes_of;
using v0::Clock;
using v0::Cluster;
using v0::Counters;
using v0::DurableRaftProfile;
using v0::Duration;
using v0::ElectionTimeoutRange;
using v0::Entry;
using v0::HasRaftCapability;
using v0::Index;
using v0::InMemoryRaftProfile;
using v0::InstallSnapshot;
using v0::KeepsOwnState;
using v0::LargeStateRaftProfile;
using v0::LeadershipTransfer;
using v0::LinearizableReads;
using v0::LogPosition;
using v0::Member;
using v0::Membership;
using v0::MembershipState;
using v0::Message;
using v0::MessageOf;
using v0::never;
using v0::no_storage;
using v0::Noop;
using v0::Options;
using v0::Progress;
using v0::RaftApplyStep;
using v0::RaftCapability;
using v0::RaftEvent;
using v0::Reconfigurable;
using v0::Replica;
using v0::ReplicaId;
using v0::ReportsRaftStateBusy;
using v0::ReportsSnapshotFailure;
using v0::RequestVote;
using v0::RequestVoteResponse;
using v0::Role;
using v0::SavesRaftSnapshots;
using v0::Snapshot;
using v0::Snapshotting;
using v0::StateMachine;
using v0::Status;
using v0::Storage;
using v0::StoredState;
using v0::StreamsRaftSnapshots;
using v0::TellsRaftTime;
using v0::Term;
using v0::Time;
using v0::TimeoutNow;
using v0::Transition;
using v0::TransitionState;
using v0::Volatile;
#ifdef __cpp_lib_shared_mutex
using v0::Notifier;
#endif
}  // namespace little_raft
