// errors: 18
// expect: needs std::uint64_t get_size\(\) const
// expect: needs std::optional<ReplicaId> get_pending_transfer\(\)
// expect: needs void register_lost_disk\(ReplicaId\)
// expect: needs void register_raft_event\(const RaftEvent&\)
// expect: needs Time get_raft_time\(\) const
// expect: needs bool has_raft_snapshot_failed\(\)
// expect: needs bool defers_raft_snapshot\(\)
// expect: needs bool is_raft_state_busy\(\)
// expect: needs void register_raft_position\(LogPosition\)
// expect: needs using SnapshotData =
// expect: a Storage needs StoredState<Transition> load\(\)
// expect: a Cluster needs bool halt\(\) const
// expect: needs using Read =
// expect: needs void register_membership\(const Membership&, MembershipState\)
// expect: needs void register_log_position\(LogPosition\)
// expect: needs RaftApplyStep apply_transition\(const Transition&\)
// expect: needs void create_snapshot\(Index, Term\)
// expect: needs std::uint64_t get_raft_size\(\) const
// A Replica takes a single optional member for absent if its name is misspelled. A profile finds
// each of the nine.
#include "minimal.hpp"

using namespace little_raft;

struct Sized : minimal::Add {
    std::uint64_t get_size() const;
};
struct File {
    std::uint64_t get_raft_size() const;
};

template <class T>
struct Streaming {
    using Transition = T;
    void register_transition_state(std::uint64_t, TransitionState);
    RaftApplyStep apply_transition(const T&);
    std::vector<T> get_pending_transitions();

    using SnapshotData = File;
    void create_snapshot(Index, Term);
    std::optional<std::uint64_t> sync_snapshot();
    std::optional<Snapshot<File>> get_snapshot();
    void set_snapshot(const Snapshot<File>&);
    std::optional<File> read_raft_chunk(const File&, std::uint64_t, std::uint64_t);
    bool append_raft_chunk(File&, const InstallSnapshot<File>&);
};

template <class T>
struct DiskOf : minimal::Disk {
    StoredState<T> load();
    void append(Index, const std::vector<Entry<T>>&);
};

struct Fails {
    bool has_raft_snapshot_failed();
};
struct Busy {
    bool is_raft_state_busy();
};
struct Transfers {
    std::optional<ReplicaId> get_pending_transfer();
};
struct LostDisks {
    void register_lost_disk(ReplicaId);
};
struct Events {
    void register_raft_event(const RaftEvent&);
};
struct TellsTime {
    Time get_raft_time() const;
};

template <class... Parts>
struct All : Parts... {};

template <class T>
using Large = All<Streaming<T>, Fails, Busy>;
using Small = minimal::SnapshotMachine;
template <class M>
using Net = minimal::Network<M>;
template <class M, class... More>
using Operated = All<Net<M>, Transfers, LostDisks, Events, More...>;

#ifdef FIXED
#define NAME(right, misspelled) right
#else
#define NAME(right, misspelled) misspelled
#endif

struct Put : minimal::Add {
    std::uint64_t NAME(get_size, getsize)() const;
};
static_assert(LargeStateRaftProfile<Large<Put>, Operated<Large<Put>, TellsTime>, DiskOf<Put>>);

struct Failing : Streaming<Sized>, Busy {
    bool NAME(has_raft_snapshot_failed, has_snapshot_failed)();
};
static_assert(LargeStateRaftProfile<Failing, Operated<Failing, TellsTime>, DiskOf<Sized>>);

struct Loading : Streaming<Sized>, Fails {
    bool NAME(is_raft_state_busy, is_state_busy)();
};
static_assert(LargeStateRaftProfile<Loading, Operated<Loading, TellsTime>, DiskOf<Sized>>);

struct Timed : Operated<Large<Sized>> {
    Time NAME(get_raft_time, get_time)() const;
};
static_assert(LargeStateRaftProfile<Large<Sized>, Timed, DiskOf<Sized>>);

struct Transferring : Net<Small>, LostDisks, Events {
    std::optional<ReplicaId> NAME(get_pending_transfer, get_pending_transfers)();
};
static_assert(DurableRaftProfile<Small, Transferring, minimal::Disk>);

struct Watching : Net<Small>, Transfers, Events {
    void NAME(register_lost_disk, register_lost_disc)(ReplicaId);
};
static_assert(DurableRaftProfile<Small, Watching, minimal::Disk>);

struct Logging : Net<Small>, Transfers, LostDisks {
    void NAME(register_raft_event, register_event)(const RaftEvent&);
};
static_assert(DurableRaftProfile<Small, Logging, minimal::Disk>);
static_assert(DurableRaftProfile<Small, Operated<Small>, NAME(minimal::Disk, Volatile)>);

struct Deferring : Streaming<Sized> {
    bool NAME(defers_raft_snapshot, defer_raft_snapshot)();
};
static_assert(HasRaftCapability<RaftCapability::deferred_snapshots, Deferring>);

struct Positioned : minimal::Machine {
    void NAME(register_raft_position, register_position)(LogPosition);
};
static_assert(HasRaftCapability<RaftCapability::positions, Positioned>);

struct Halting : Net<Small> {
    NAME(bool, void) halt() const;
};
static_assert(InMemoryRaftProfile<Small, Halting>);
static_assert(InMemoryRaftProfile<NAME(Small, minimal::Machine)>);

// Machines whose members change pass with and without their cluster.
using Members = minimal::MemberMachine;
static_assert(InMemoryRaftProfile<Members>);
static_assert(InMemoryRaftProfile<Members, minimal::MemberNetwork<Members>>);

// A capability that is asked for, and of which the types have no member.
struct Database : minimal::Machine {
    void register_log_position(LogPosition);
    LogPosition get_durable_position();
};
static_assert(HasRaftCapability<RaftCapability::reads, NAME(minimal::ReadMachine, Small)>);
static_assert(HasRaftCapability<RaftCapability::membership, Members,
                                NAME(minimal::MemberNetwork<Members>, Net<Members>)>);
static_assert(HasRaftCapability<RaftCapability::own_state, NAME(Database, Small)>);
static_assert(HasRaftCapability<RaftCapability::steps, NAME(Streaming<Sized>, Small)>);
static_assert(
    HasRaftCapability<RaftCapability::background_snapshots, NAME(Streaming<Sized>, Small)>);
static_assert(HasRaftCapability<RaftCapability::streamed_snapshots, NAME(Streaming<Sized>, Small)>);
