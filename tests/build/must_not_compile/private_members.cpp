// errors: any
// expect: get_raft_fault.* (is private within|is a private member)
// expect: get_size.* (is private within|is a private member)
// expect: register_raft_event.* (is private within|is a private member)
// expect: claim_for_replica.* (is private within|is a private member)
// expect: apply_read.* (is private within|is a private member)
// expect: get_snapshot.* (is private within|is a private member)
// expect: little_raft: register_lost_disk must be public
// expect: little_raft: get_raft_fault must be public
// An optional member that is not public would count as absent.
#include "minimal.hpp"

using namespace little_raft;

#ifdef FIXED
#define PRIVATE public
#define PROTECTED public
#else
#define PRIVATE private
#define PROTECTED protected
#endif

template <class M, class C = minimal::Network<M>, class S = Volatile>
void use(M* machine = nullptr, C* cluster = nullptr, S* storage = nullptr) {
    Replica replica{{1}, {}, *cluster, *machine, *storage};
    replica.poll({});
}

class Faulty : public minimal::Machine {
    PRIVATE : std::optional<std::string_view> get_raft_fault() const;
};

class Sized : public minimal::Add {
    PRIVATE : std::uint64_t get_size() const;
};
struct SizedMachine {
    using Transition = Sized;
    void register_transition_state(std::uint64_t, TransitionState);
    void apply_transition(const Sized&);
    std::vector<Sized> get_pending_transitions();
};

class Reading : public minimal::Machine {
    PRIVATE : using Read = int;
    std::vector<int> get_pending_reads();
    void apply_read(int);
    void abandon_read(int);
};

struct Keeper {
    std::optional<Snapshot<int>> get_snapshot();
};
struct PrivatelyKept : minimal::Machine, PRIVATE Keeper {
    using SnapshotData = int;
    int create_snapshot(Index, Term);
    void set_snapshot(const Snapshot<int>&);
};

class Logging : public minimal::Network<minimal::Machine> {
    PRIVATE : void register_raft_event(const auto&) {}
};

class Watching : public minimal::Network<minimal::Machine> {
    PROTECTED : void register_lost_disk(ReplicaId);
};

class Overloaded : public minimal::Machine {
    PROTECTED : std::optional<std::string_view> get_raft_fault();
    std::optional<std::string_view> get_raft_fault() const;
};

class Owned : public minimal::Disk {
    PRIVATE : bool claim_for_replica(ReplicaId);
};

// These are no mistakes: a member that its constraint turns off, a class that has no subclass, and
// private members that the replica does not need.
template <bool has_faults>
struct Constrained : minimal::Machine {
    std::optional<std::string_view> get_raft_fault() const requires has_faults;
};
struct Final final : minimal::Machine {};
class WithHelpers : public minimal::SnapshotMachine {
 public:
    void register_raft_position(LogPosition);
    using SnapshotMachine::create_snapshot;

 private:
    virtual ~WithHelpers();
    void register_raft_position(Index, Term);
    std::string create_snapshot();
};

void use_all() {
    use<Faulty>();
    use<SizedMachine>();
    use<Reading>();
    use<PrivatelyKept>();
    use<minimal::Machine, Logging>();
    use<minimal::Machine, Watching>();
    use<minimal::Machine, minimal::Network<minimal::Machine>, Owned>();
    use<Constrained<false>>();
    use<Final>();
    use<Overloaded>();
    use<WithHelpers>();
}
