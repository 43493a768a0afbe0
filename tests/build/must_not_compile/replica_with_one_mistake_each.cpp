// errors: 24
// expect: a Transition needs a copy constructor and a copy assignment
// expect: a Transition needs Id get_id\(\) const
// expect: the Id that get_id\(\) returns must be assignable
// expect: needs std::uint64_t get_size\(\) const
// expect: a StateMachine needs using Transition =
// expect: a StateMachine needs void register_transition_state\(Id, TransitionState\)
// expect: a StateMachine needs std::vector<Transition> get_pending_transitions\(\)
// expect: needs void register_raft_position\(LogPosition\)
// expect: needs using SnapshotData = .* copied and default-constructed
// expect: needs using Read = .* copied
// expect: needs void create_snapshot\(Index, Term\)
// expect: needs bool has_raft_snapshot_failed\(\)
// expect: needs bool defers_raft_snapshot\(\)
// expect: needs std::optional<SnapshotData> read_raft_chunk\(const SnapshotData&, std::uint64_t
// expect: needs bool is_raft_state_busy\(\)
// expect: a Cluster needs std::vector<MessageOf<Machine>> receive_messages\(\)
// expect: a Cluster needs bool halt\(\) const
// expect: needs Time get_raft_time\(\) const
// expect: a Storage needs StoredState<Transition> load\(\)
// expect: a Storage needs void save_vote\(Term, std::optional<ReplicaId>\)
// expect: a Storage needs void append\(Index, const std::vector<Entry<Transition>>&\)
// The mistakes that have no file of their own. Each replica is made, polled and started, and gives
// one error. They share a file because that compiles faster.
#include <memory>

#include "minimal.hpp"

using namespace little_raft;
using minimal::Add;
using minimal::Disk;
using minimal::Machine;
using Network = minimal::Network<Machine>;

template <class M, class C = minimal::Network<M>, class S = Volatile>
void use(M* machine = nullptr, C* cluster = nullptr, S* storage = nullptr) {
    Replica replica{{1}, {}, *cluster, *machine, *storage};
    replica.poll({});
    Notifier notifier;
    replica.start(notifier);
}

template <class T>
struct MachineOf {
    using Transition = T;
    void register_transition_state(std::uint64_t, TransitionState);
    void apply_transition(const T&);
    std::vector<T> get_pending_transitions();
};

template <class D, class Created = D>
struct SnapshotsOf : Machine {
    using SnapshotData = D;
    Created create_snapshot(Index, Term);
    std::optional<Snapshot<D>> get_snapshot();
    void set_snapshot(const Snapshot<D>&);
};

struct Background : SnapshotsOf<std::string, void> {
    std::optional<std::uint64_t> sync_snapshot();
};

struct ConstMember : Add {
    const int key;
};
struct IdWithoutConst {
    std::uint64_t get_id();
};
struct VoidId {
    void get_id() const;
};
struct ConstId {
    struct Id {
        const std::uint64_t value;
        operator std::uint64_t() const;
    };
    Id get_id() const;
};
struct SizeWithoutConst : Add {
    std::uint64_t get_size();
};
struct Unnamed {
    void register_transition_state(std::uint64_t, TransitionState);
    void apply_transition(const Add&);
    std::vector<Add> get_pending_transitions();
};
struct WrongId : Machine {
    void register_transition_state(std::string, TransitionState);
};
struct StateByReference : Machine {
    void register_transition_state(std::uint64_t, TransitionState&);
};
struct OnePending : Machine {
    Add get_pending_transitions();
};
struct WrongPosition : Machine {
    void register_raft_position(Index);
};
struct NoDefault {
    explicit NoDefault(int);
};
struct MoveOnlyRead : minimal::ReadMachine {
    using Read = std::unique_ptr<int>;
};
struct FailsInForeground : minimal::SnapshotMachine {
    bool has_raft_snapshot_failed();
};
struct WrongFailure : Background {
    int has_raft_snapshot_failed();
};
struct WrongDeferral : Background {
    void defers_raft_snapshot();
};
struct File {
    std::uint64_t get_raft_size() const;
};
struct Unreadable : SnapshotsOf<File> {
    bool append_raft_chunk(File&, const InstallSnapshot<File>&);
};
struct WrongBusy : Machine {
    RaftApplyStep apply_transition(const Add&);
    void is_raft_state_busy();
};
struct OneMessage : Network {
    Message receive_messages();
};
struct HaltWithoutConst : Network {
    bool halt();
};
struct TimeWithoutConst : Network {
    Time get_raft_time();
};
struct WrongLoad : Disk {
    std::optional<StoredState<Add>> load();
};
struct WrongVote : Disk {
    void save_vote(Term, ReplicaId);
};

void use_all() {
#ifdef FIXED
    use<Background, minimal::Network<Background>, Disk>();
#else
    struct LocalDisk : Disk {
        void append(Index, const Entry<Add>&) {}
    };
    use<MachineOf<ConstMember>>();
    use<MachineOf<IdWithoutConst>>();
    use<MachineOf<VoidId>>();
    use<MachineOf<ConstId>>();
    use<MachineOf<SizeWithoutConst>>();
    use<Unnamed, Network>();
    use<WrongId>();
    use<StateByReference>();
    use<OnePending>();
    use<WrongPosition>();
    use<SnapshotsOf<NoDefault>>();
    use<SnapshotsOf<std::unique_ptr<int>>>();
    use<MoveOnlyRead>();
    use<FailsInForeground>();
    use<WrongFailure>();
    use<WrongDeferral>();
    use<Unreadable>();
    use<WrongBusy>();
    use<Machine, OneMessage>();
    use<Machine, HaltWithoutConst>();
    use<Machine, TimeWithoutConst>();
    use<Machine, Network, WrongLoad>();
    use<Machine, Network, WrongVote>();
    use<Machine, Network, LocalDisk>();
#endif
}
