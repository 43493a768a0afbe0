// errors: 7
// expect: BackgroundSnapshots .* needs void create_snapshot\(Index, Term, const Membership&\)
// expect: or void create_snapshot\(Index, Term, const Membership&\) for BackgroundSnapshots
// expect: BackgroundSnapshots .* needs void create_snapshot\(Index, Term\)
// expect: pass the cluster: HasRaftCapability<capability, Machine, Cluster>
// expect: pass the cluster and the storage: .*<capability, Machine, Cluster, Storage>
// expect: a Snapshotting machine needs using SnapshotData =
// Mistakes for which another member could be blamed, and members that a Replica would never call.
#include "minimal.hpp"

using namespace little_raft;

template <class Created, class... Config>
struct Saving : minimal::Machine {
    using SnapshotData = std::string;
    Created create_snapshot(Index, Term, const Config&...);
    std::optional<Snapshot<std::string, Config...>> get_snapshot();
    void set_snapshot(const Snapshot<std::string, Config...>&);
};

template <class Created, class... Config>
struct Syncing : Saving<Created, Config...> {
    std::optional<std::uint64_t> sync_snapshot();
};

struct Deferring : Saving<std::string> {
    bool defers_raft_snapshot();
};

struct WithoutMembership : Syncing<void, Membership> {
#ifndef FIXED
    void create_snapshot(Index, Term);
#endif
};
static_assert(InMemoryRaftProfile<WithoutMembership, minimal::MemberNetwork<WithoutMembership>>);

struct Misspelled : minimal::Machine {
#ifdef FIXED
    using SnapshotData = std::string;
#endif
    std::string create_snapshot(Index, Term);
    std::optional<Snapshot<std::string>> get_snapshot();
    void set_snapshot(const Snapshot<std::string>&);
};
static_assert(InMemoryRaftProfile<Misspelled, minimal::Network<Saving<std::string>>>);

struct Logging : minimal::Network<minimal::Machine> {
    void register_raft_event(const RaftEvent&);
};

#ifdef FIXED
static_assert(HasRaftCapability<RaftCapability::background_snapshots, Syncing<void, Membership>>);
static_assert(InMemoryRaftProfile<Syncing<void>>);
static_assert(HasRaftCapability<RaftCapability::events, minimal::Machine, Logging>);
static_assert(HasRaftCapability<RaftCapability::storage, minimal::Machine, Logging, minimal::Disk>);
#else
static_assert(
    HasRaftCapability<RaftCapability::background_snapshots, Saving<std::string, Membership>>);
static_assert(InMemoryRaftProfile<Syncing<std::string>>);
static_assert(InMemoryRaftProfile<Deferring>);
static_assert(HasRaftCapability<RaftCapability::events, minimal::Machine>);
static_assert(HasRaftCapability<RaftCapability::storage, minimal::Machine, minimal::Disk>);
#endif

// A Replica accepts what only the profiles report.
void use(Syncing<std::string>& machine, minimal::Network<Syncing<std::string>>& network) {
    Replica replica{{1}, {}, network, machine, no_storage};
}
