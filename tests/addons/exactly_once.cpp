// ExactlyOnceMachine: what a retry gets, what is stored, and how a program that used an
// AnsweringMachine switches to it. together.cpp runs it under random faults.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include <set>

#include "../../examples/addons/little_raft_exactly_once.hpp"
#include "durable_cluster.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;

struct Payment {
    std::string account;
    std::int32_t amount = 0;
    std::uint64_t get_size() const { return account.size(); }
};
void fields(auto& bytes, Payment& payment) { bytes(payment.account, payment.amount); }

struct Receipt {
    std::string account;
    std::int32_t balance = 0;
};
void fields(auto& bytes, Receipt& receipt) { bytes(receipt.account, receipt.balance); }

struct Bank {
    using Transition = Payment;
    using SnapshotData = std::string;

    Receipt apply_transition(const Payment& payment) {
        return {payment.account, balances[payment.account] += payment.amount};
    }
    std::string create_snapshot(Index, Term, const Membership&) const { return encode(balances); }
    void set_snapshot(const Snapshot<std::string, Membership>& snapshot) {
        balances = decode<decltype(balances)>(snapshot.data).value();
    }

    std::map<std::string, std::int32_t> balances = {};
};

template <class Wrapper>
struct Service {
    using Machine = Wrapper;
    static void make(std::optional<Machine>& machine, std::uint64_t seed) {
        machine.emplace(RaftCallOptions{.id_seed = seed});
    }
    static void poll(Machine& machine, auto& replica, Time now) { machine.poll(replica, now); }
};
using Machine = ExactlyOnceMachine<Bank>;
using Hosts = durable_cluster::Cluster<Service<Machine>>;

/// Notes the balance in a receipt, or else why there is none.
auto note_in(std::string& text) {
    return [&text](RaftCallStatus status, const Receipt* receipt) {
        text = receipt ? std::to_string(receipt->balance) : status.text();
    };
}

/// Returns the position of the leader among the hosts.
std::size_t await_leader(auto& cluster) {
    cluster.run(5s, false);
    for (std::size_t i = 0; i < cluster.hosts.size(); ++i) {
        const Status& status = cluster.hosts[i].replica->status();
        if (status.role == Role::leader && status.id != cluster.isolated) return i;
    }
    throw std::runtime_error("there is no leader");
}

ClientId open_session(Hosts& cluster) {
    ClientId opened;
    cluster.hosts[await_leader(cluster)].machine->open_session(
        1s, [&](RaftCallStatus, const ClientId* client) { opened = client ? *client : opened; });
    cluster.run(1s, false);
    REQUIRE(opened != ClientId{});
    return opened;
}

/// `id` is a RaftRequestId, or nothing.
std::string pay(auto& cluster, const Payment& payment, auto... id) {
    std::string text;
    cluster.hosts[await_leader(cluster)].machine->submit(id..., payment, 1s, note_in(text));
    cluster.run(1100ms, false);
    return text;
}

/// A machine without a replica, which applies each call at once.
template <class M>
struct Alone {
    ClientId open(OpenSession limits = {}) {
        ClientId opened;
        machine.open_session(
            1s, [&](RaftCallStatus, const ClientId* client) { opened = *client; }, limits);
        apply_pending();
        return opened;
    }
    RaftCallStatus submit(RaftRequestId id, const typename M::Transition& transition) {
        RaftCallStatus seen;
        machine.submit(id, transition, 1s, [&](RaftCallStatus status, const void* answer) {
            seen = status;
            CHECK((answer != nullptr) == (status == RaftCallOutcome::answered &&
                                          !std::is_void_v<typename decltype(machine)::Answer>));
        });
        apply_pending();
        return seen;
    }
    void apply_pending() {
        for (const auto& call : machine.get_pending_transitions()) machine.apply_transition(call);
    }

    ExactlyOnceMachine<M> machine;
};

template <class T>
struct Counter {
    using Transition = T;
    void apply_transition(const T&) { ++applied; }
    int applied = 0;
};

/// Whether a session takes `second` for a retry of `first`.
template <class T>
bool is_retry(const T& first, const T& second) {
    Alone<Counter<T>> counter;
    const RaftRequestId id{counter.open(), 1};
    CHECK(counter.submit(id, first).reason == RaftCallReason::none);
    const RaftCallReason reason = counter.submit(id, second).reason;
    CHECK((reason == RaftCallReason::none || reason == RaftCallReason::sequence_reused));
    CHECK(counter.submit(id, first).reason == RaftCallReason::none);
    CHECK(counter.machine.machine().applied == 1);
    return reason == RaftCallReason::none;
}

struct Stamped {
    std::string item;
    Time received;
    auto get_raft_identity() const { return std::tie(item); }
};
void fields(auto& bytes, Stamped& stamped) { bytes(stamped.item, stamped.received); }

struct Opaque {
    std::string bytes;
    std::string get_raft_identity() const { return bytes; }
};
[[maybe_unused]] void fields(Writer& bytes, Opaque& opaque) { bytes(opaque.bytes); }

struct OnConnection {
    int amount = 0;
    int connection = 0;
};
void fields(auto& bytes, OnConnection& call) { bytes(call.amount, bytes.omit(call.connection)); }

std::string hex(std::string_view bytes) {
    std::string digits;
    for (const char byte : bytes)
        for (const int shift : {4, 0})
            digits += "0123456789abcdef"[(static_cast<unsigned char>(byte) >> shift) & 15];
    return digits;
}

}  // namespace

TEST_CASE("a retry gets the first answer after the leader was killed before it responded") {
    std::string first;
    Hosts cluster(1);
    const RaftRequestId id{open_session(cluster), 1};
    const std::size_t leader = await_leader(cluster);
    cluster.hosts[leader].machine->submit(id, {"ann", 5}, 1h, note_in(first));
    cluster.run(25ms, false);  // The leader sends the entry.
    cluster.isolated = {leader + 1};
    cluster.restart(leader);
    CHECK(first == "outcome unknown: the replica has stopped");

    CHECK(pay(cluster, {"ann", 100}) == "105");
    CHECK(pay(cluster, {"ann", 5}, id) == "5");
    CHECK(pay(cluster, {"ann", 5}, RaftRequestId{id.client, 2}) == "110");
}

TEST_CASE("a follower names the leader, and serves a read of your machine") {
    Hosts cluster(1);
    const RaftRequestId id{open_session(cluster), 1};
    CHECK(pay(cluster, {"ann", 5}, id) == "5");
    const std::size_t leader = await_leader(cluster);
    Machine& follower = *cluster.hosts[(leader + 1) % 3].machine;
    std::string refusal;
    int balance = 0;
    follower.submit(id, {"ann", 5}, 1s, note_in(refusal));
    follower.read(1s, [&](RaftCallOutcome, const Bank* bank) {
        balance = bank ? bank->balances.at("ann") : -1;
    });
    follower.read(1s, {});
    follower.open_session(1s, {});
    cluster.run(1100ms, false);
    CHECK(refusal == "no effect: not the leader; ask replica " + std::to_string(leader + 1));
    CHECK(balance == 5);
}

TEST_CASE("a request without a session is never applied") {
    Alone<Counter<int>> counter;
    const ClientId evicted = counter.open();
    CHECK(counter.submit({evicted, 1}, 0) == RaftCallOutcome::answered);
    const ClientId other = counter.open({.sessions_max = 1});
    for (const RaftRequestId id : {RaftRequestId{evicted, 1}, RaftRequestId{}, RaftRequestId{{}, 1},
                                   RaftRequestId{{other.value + 1}, 1}}) {
        const RaftCallStatus status = counter.submit(id, 0);
        CHECK(status.outcome == RaftCallOutcome::unknown);
        CHECK(status.reason == RaftCallReason::session_expired);
    }
    CHECK(counter.machine.machine().applied == 1);
}

TEST_CASE("a session keeps the answers to its latest sequence numbers, in any order") {
    Alone<Counter<int>> counter;
    const ClientId client = counter.open({.answers_max = 3});
    const auto reason_for = [&](std::uint64_t sequence) {
        return counter.submit({client, sequence}, 0).reason;
    };
    for (const std::uint64_t sequence : {2U, 0U, 1U, 0U, 3U, 1U, 2U})
        CHECK(reason_for(sequence) == RaftCallReason::none);
    CHECK(reason_for(0) == RaftCallReason::sequence_too_old);
    CHECK(counter.machine.machine().applied == 4);

    CHECK(reason_for(UINT64_MAX) == RaftCallReason::none);
    CHECK(reason_for(UINT64_MAX - 2) == RaftCallReason::none);
    CHECK(reason_for(UINT64_MAX - 3) == RaftCallReason::sequence_too_old);
    CHECK(counter.machine.machine().applied == 6);
    CHECK(counter.machine.sessions().sessions.at(0).answers.size() == 2);
}

TEST_CASE("a sequence number that is reused for a different transition gets no answer") {
    CHECK(is_retry(Payment{"ann", 5}, Payment{"ann", 5}));
    CHECK_FALSE(is_retry(Payment{"ann", 5}, Payment{"bob", 5}));
    CHECK_FALSE(is_retry(Payment{"ann", 5}, Payment{"ann", 6}));
    CHECK_FALSE(is_retry(0.25, 0.5));
    CHECK_FALSE(is_retry('a', 'b'));
    CHECK_FALSE(is_retry(Time(1s), Time(2s)));
    CHECK_FALSE(is_retry<std::vector<std::string>>({"a", "b"}, {"ab", ""}));
    CHECK_FALSE(is_retry<std::vector<std::vector<int>>>({{1}, {}}, {{}, {1}}));
    CHECK_FALSE(is_retry<std::map<int, int>>({{1, 2}}, {{1, 3}}));
    CHECK_FALSE(is_retry<std::map<int, int>>({{1, 2}}, {{3, 2}}));
    CHECK_FALSE(is_retry<std::optional<int>>(1, 2));
    CHECK_FALSE(is_retry<std::optional<Noop>>(Noop{}, std::nullopt));
    CHECK_FALSE(is_retry<std::variant<int, long>>(1, 1L));
    CHECK_FALSE(is_retry<std::variant<int, long>>(1, 2));
}

TEST_CASE("a retry may differ outside its identity, and in members that are not encoded") {
    using Command = std::variant<Payment, Stamped>;
    CHECK(is_retry<Command>(Stamped{"vase", Time(1s)}, Stamped{"vase", Time(2s)}));
    CHECK_FALSE(is_retry<Command>(Stamped{"vase", Time(1s)}, Stamped{"lamp", Time(1s)}));
    CHECK_FALSE(is_retry(Opaque{"vase"}, Opaque{"lamp"}));
    CHECK(is_retry(OnConnection{1, 2}, OnConnection{1, 3}));
}

TEST_CASE("a reused sequence number does not return another client's receipt") {
    Hosts cluster(1);
    const RaftRequestId id{open_session(cluster), 1};
    CHECK(pay(cluster, {"ann", 5}, id) == "5");
    const std::size_t leader = await_leader(cluster);
    RaftCallStatus seen;
    cluster.hosts[leader].machine->submit(id, {"bob", 7}, 1s,
                                          [&](RaftCallStatus status, const Receipt* receipt) {
                                              seen = status;
                                              CHECK(receipt == nullptr);
                                          });
    cluster.run(1s, false);
    CHECK(seen.reason == RaftCallReason::sequence_reused);
    CHECK(seen.leader == ReplicaId{leader + 1});
    CHECK(pay(cluster, {"bob", 0}) == "0");
}

TEST_CASE("each kind of call has its own timeout") {
    std::vector<int> ended;
    Hosts cluster(1);
    const RaftRequestId id{open_session(cluster), 1};
    const std::size_t leader = await_leader(cluster);
    cluster.isolated = {leader + 1};
    cluster.run(25ms, false);
    const auto note = [&](int call) {
        return [&ended, call](RaftCallStatus status, const void*) {
            ended.push_back(status.reason == RaftCallReason::timed_out ? call : -call);
        };
    };
    Machine& machine = *cluster.hosts[leader].machine;
    machine.read(75ms, note(1));
    machine.submit(id, {"ann", 5}, 175ms, note(2));
    machine.open_session(275ms, note(3));
    machine.submit({"ann", 5}, 375ms, note(4));
    for (int call = 1; call <= 4; ++call) {
        cluster.run(100ms, false);
        CHECK(std::exchange(ended, {}) == std::vector{call});
    }
}

TEST_CASE("the options limit the calls, and a session covers eight sequence numbers by default") {
    RaftCallReason reason = RaftCallReason::none;
    ExactlyOnceMachine<Counter<int>> machine({.calls_max = 1});
    machine.open_session(1s, {});
    machine.submit(1, 1s, [&](RaftCallStatus status, const void*) { reason = status.reason; });
    CHECK(reason == RaftCallReason::overloaded);
    CHECK(machine.get_pending_transitions().at(0).transition.opens == OpenSession{10'000, 8});
}

TEST_CASE("after the answer's type has changed, only the retries of older requests are refused") {
    struct NewBank : Bank {
        struct Read {};  // A type of this name is not a part of LinearizableReads here.
        std::int64_t apply_transition(const Payment& payment) {
            return Bank::apply_transition(payment).balance;
        }
    };
    Alone<Bank> before;
    const ClientId client = before.open();
    before.submit({client, 1}, {"ann", 5});
    Alone<NewBank> after;
    after.machine.set_snapshot({{}, before.machine.create_snapshot({}, {}, {})});
    CHECK(after.submit({client, 1}, {"ann", 5}).reason == RaftCallReason::sequence_too_old);
    CHECK(after.submit({client, 2}, {"ann", 5}).reason == RaftCallReason::none);
    CHECK(after.machine.machine().balances.at("ann") == 10);
}

TEST_CASE("a transition that is a variant has the size of its alternative") {
    using Command = std::variant<int, Payment>;
    CHECK(RaftCall<Command>{1, Payment{"ann", 5}}.get_size() == 3);
    CHECK(RaftCall<Command>{1, 5}.get_size() == 0);
    CHECK(RaftCall<RaftRequest<Command>>{1, {Payment{"ann", 5}}}.get_size() == 3);
}

TEST_CASE("calls and snapshots have the bytes of an AnsweringMachine until sessions are used") {
    const Payment payment{"ann", 5};
    CHECK(encode(Machine::Transition{7, {payment}}) == encode(RaftCall<Payment>{7, payment}));
    CHECK(Machine::Transition{7, {payment}}.get_size() == 3);
    Alone<Bank> bank;
    bank.machine.apply_transition({7, {payment}});
    CHECK(bank.machine.create_snapshot({}, {}, {}) == encode(bank.machine.machine().balances));
}

TEST_CASE("the formats of calls and snapshots are stable") {
    const Machine::Transition call{7, {{"a", 5}, RaftRequestId{{1}, 2}}};
    CHECK(hex(encode(call)) ==
          "48b2f0a6715e3c9d0700000000000000010100000000000000020000000000000000"
          "01000000000000006105000000");
    const Machine::Transition open{7, {.opens = OpenSession{2, 3}}};
    CHECK(hex(encode(open)) ==
          "48b2f0a6715e3c9d0700000000000000000102000000000000000300000000000000"
          "000000000000000000000000");
    Machine machine;
    machine.apply_transition(open);
    machine.apply_transition(call);
    CHECK(hex(machine.create_snapshot({}, {}, {})) ==
          "010000000000000001000000000000006105000000"  // The balances.
          "01000000000000000100000000000000"            // One session was opened, and it is open.
          "0100000000000000000000000000000003000000000000000100000000000000"  // It has one answer.
          "02000000000000001500000000000000d8f7ea50afc37b3a01000000000000006105000000"
          "5500000000000000736e6f6973736573");
}

TEST_CASE("each call survives its encoding, even one whose id is the escape") {
    const std::uint64_t escape = 0x9d3c5e71a6f0b248;
    for (const std::uint64_t id : {std::uint64_t{0}, std::uint64_t{7}, escape}) {
        for (const Machine::Transition& call :
             {Machine::Transition{id, {{"a", 5}}},
              Machine::Transition{id, {{"a", 5}, RaftRequestId{{1}, 2}}},
              Machine::Transition{id, {.opens = OpenSession{}}}}) {
            const auto decoded = decode<Machine::Transition>(encode(call)).value();
            CHECK(decoded.id == id);
            CHECK(encode(decoded) == encode(call));
            CHECK(decoded.transition.id.has_value() == call.transition.id.has_value());
            CHECK(decoded.transition.opens == call.transition.opens);
        }
    }
}

TEST_CASE("a state that ends like a session table is not taken for one") {
    struct Text {
        using Transition = std::string;
        using SnapshotData = std::string;
        void apply_transition(const std::string& more) { text += more; }
        std::string create_snapshot(Index, Term) const { return text; }
        void set_snapshot(const Snapshot<std::string>& snapshot) { text = snapshot.data; }
        std::string text;
    };
    Alone<Text> with_session;
    with_session.open();
    const std::string table = with_session.machine.create_snapshot({}, {});
    ExactlyOnceMachine<Text> machine({}, table), restored({});
    restored.set_snapshot({{}, machine.create_snapshot({}, {})});
    CHECK(restored.machine().text == table);
    CHECK(restored.sessions().sessions.empty());
}

TEST_CASE("a snapshot with unreadable sessions stops the replica") {
    Alone<Bank> bank;
    bank.submit({bank.open(), 1}, {"ann", 5});
    std::string data = bank.machine.create_snapshot({}, {}, {});
    data.erase(data.size() - 17, 1);
    bank.machine.set_snapshot({{}, data});
    CHECK(bank.machine.get_raft_fault().has_value());
    CHECK(bank.submit({{1}, 2}, {"ann", 5}).reason == RaftCallReason::stopped);
}

TEST_CASE("a cluster switches from an AnsweringMachine, and keeps its files") {
    durable_cluster::Cluster<Service<AnsweringMachine<Bank>>> before(1);
    for (int i = 1; i <= 7; ++i) CHECK(pay(before, {"ann", 1}) == std::to_string(i));
    const Status& stored = before.hosts[0].replica->status();
    REQUIRE(stored.snapshot.index > Index{});
    REQUIRE(stored.last_log_index > stored.snapshot.index);

    Hosts after(2);
    for (std::size_t i = 0; i < after.hosts.size(); ++i) {
        after.hosts[i].disk = before.hosts[i].disk;
        after.restart(i);
    }
    const RaftRequestId id{open_session(after), 1};
    CHECK(pay(after, {"ann", 10}, id) == "17");
    for (int i = 1; i <= 7; ++i) CHECK(pay(after, {"bob", 1}) == std::to_string(i));
    for (std::size_t i = 0; i < after.hosts.size(); ++i) after.restart(i);
    CHECK(pay(after, {"ann", 10}, id) == "17");
    CHECK(pay(after, {"ann", 0}) == "17");
}

TEST_CASE("the stored digest never changes, and depends on each byte of a long text") {
    using exactly_once_detail::Digest;
    const std::string text = "more than a word, twice";
    CHECK(Digest::of(std::tuple(text.substr(0, 16), std::vector<char>{'a', -1}, std::optional(0.5),
                                -1)) == 12488589681189412243u);
    std::set<std::uint64_t> digests{Digest::of(text), Digest::of(text + '\0')};
    for (std::size_t i = 0; i < text.size(); ++i) {
        std::string changed = text;
        changed[i] ^= '\x80';
        digests.insert(Digest::of(changed));
    }
    CHECK(digests.size() == text.size() + 2);
}
