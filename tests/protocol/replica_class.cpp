// What programs may do with Replica as a C++ class. Its implementation must not show through.
#include <doctest/doctest.h>

#include "../build/minimal.hpp"

namespace replica_class {

using namespace little_raft;
using namespace std::chrono_literals;

using Machine = minimal::SnapshotMachine;
using Network = minimal::Network<Machine>;
using Plain = Replica<Network, Machine>;

Role role_after_timeouts(auto& replica) {
    for (Time now; now < Time(3s); now += 10ms) replica.poll(now);
    return replica.status().role;
}

// A pointer to an inherited member would have the type of the base class.
template <auto member, class Signature>
constexpr bool is_own = std::is_same_v<decltype(member), Signature Plain::*>;

static_assert(is_own<&Plain::poll, Time(Time)>);
static_assert(is_own<&Plain::status, const Status&() const>);
static_assert(is_own<&Plain::committed_entry, const Entry<minimal::Add>*(Index) const>);
static_assert(is_own<&Plain::campaign, void()>);
static_assert(is_own<&Plain::forget_leader, void()>);
static_assert(is_own<&Plain::yield_first_campaign, void(bool)>);
static_assert(is_own<&Plain::set_sync_waits_for_room, void(bool)>);
static_assert(is_own<&Plain::limit_lease, void(Time)>);
static_assert(is_own<&Plain::cancel_transfer, void()>);
static_assert(is_own<&Plain::drop_covered_entries, void(Index)>);
static_assert(is_own<&Plain::request_snapshot, Index(const char*)>);
static_assert(is_own<&Plain::cancel_snapshot_request, void()>);
static_assert(is_own<&Plain::set_first_kept_entry, void(Index)>);
static_assert(is_own<&Plain::awaits_kept_entries, bool(const Progress&) const>);
static_assert(is_own<&Plain::send_kept_entries,
                     bool(ReplicaId, LogPosition, std::vector<Entry<minimal::Add>>)>);
static_assert(is_own<&Plain::start<Notifier>, void(Notifier&)>);

// A copy could vote a second time.
static_assert(!std::is_copy_constructible_v<Plain> && !std::is_move_constructible_v<Plain>);
static_assert(!std::is_copy_assignable_v<Plain> && !std::is_move_assignable_v<Plain>);
static_assert(std::is_nothrow_destructible_v<Plain>);

template <class R>
concept TakesSnapshots = requires(R& replica) {
    replica.request_snapshot();
};
static_assert(TakesSnapshots<Plain>);
static_assert(!TakesSnapshots<Replica<minimal::Network<minimal::Machine>, minimal::Machine>>);

TEST_CASE("the arguments of the template are deduced") {
    Machine machine;
    Network network;
    minimal::Disk disk;
    Replica plain({1}, {}, network, machine, no_storage);
    Replica durable({1}, {{1}}, network, machine, disk, {.snapshot_delta = 5});
    static_assert(std::is_same_v<decltype(plain), Plain>);
    static_assert(std::is_same_v<decltype(durable), Replica<Network, Machine, minimal::Disk>>);
    CHECK(!plain.status().fault);
    CHECK(!durable.status().fault);
}

// The library uses these names too, or might use them.
struct ReplicaCore {
    int core_ = 1;
};
struct Core {
    int core = 2;
};
constexpr int size_in_chunks(const auto&) { return 3; }

struct Derived : Plain, ReplicaCore, Core {
    using Replica::Replica;
    int sum() const { return ReplicaCore{}.core_ + Core{}.core + core_ + core; }
};

TEST_CASE("a derived class keeps the names of its program") {
    Machine machine;
    Network network;
    Derived derived({1}, {}, network, machine, no_storage);
    CHECK(derived.sum() == 6);
    CHECK(size_in_chunks(derived) == 3);  // Lookup must not find detail::size_in_chunks.
    CHECK(role_after_timeouts(derived) == Role::leader);
}

struct OwningCluster : Network {
    Machine machine;
    Replica<OwningCluster, Machine> replica{{1}, {}, *this, machine, no_storage};

    // This member follows the replica, and must still be detected.
    void register_raft_event(const RaftEvent&) { ++events; }
    int events = 0;
};

TEST_CASE("a replica is a member of its cluster") {
    OwningCluster cluster;
    CHECK(role_after_timeouts(cluster.replica) == Role::leader);
    CHECK(cluster.events > 0);
}

struct OwningMachine : Machine {
    void create_snapshot(Index, Term) { ++begun; }
    std::optional<std::uint64_t> sync_snapshot() { return std::nullopt; }

    int begun = 0;
    Network network;
    Replica<Network, OwningMachine> replica{{1},   {},         network,
                                            *this, no_storage, {.snapshot_delta = 1}};
};

TEST_CASE("a replica is a member of its machine, and waits for a background snapshot") {
    OwningMachine machine;
    CHECK(role_after_timeouts(machine.replica) == Role::leader);
    CHECK(machine.begun == 1);
    CHECK(machine.replica.status().snapshot.index == Index{});
}

class PrivateNotifier {
    friend Replica<Network, Machine>;
    void wait_until(little_raft::Time) {}
};

/// This function only has to compile.
void start_with_friend(Replica<Network, Machine>& replica, PrivateNotifier& notifier) {
    replica.start(notifier);
}

}  // namespace replica_class

template class little_raft::Replica<replica_class::Network, replica_class::Machine>;

// The name of the test kit's friend is free in programs that do not include the kit.
struct Inspect {};
using namespace little_raft;
static_assert(std::is_empty_v<Inspect>);
