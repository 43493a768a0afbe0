// Sessions, AnsweringMachine and ExactlyOnceMachine, each combined with snapshots, membership
// changes, little_raft_encoding.hpp and FileStorage, in clusters that lose power and replace a
// member.
#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>

#include "../../examples/addons/little_raft_answering.hpp"
#include "../../examples/addons/little_raft_exactly_once.hpp"
#include "../../examples/addons/little_raft_sessions.hpp"
#include "durable_cluster.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;

struct Item {
    std::uint64_t number = 0;
    std::uint64_t get_id() const { return number; }
};
void fields(auto& bytes, Item& item) { bytes(item.number); }

using Numbers = std::vector<std::uint64_t>;

/// Appends each item to a list, and answers with the list's new length. Sessions treats snapshots
/// that are strings differently from all others, so Data is either std::string or Numbers.
template <class Data>
struct List {
    using Transition = Item;
    using SnapshotData = Data;
    using Saved = Snapshot<Data, Membership>;

    std::size_t apply_transition(const Item& item) {
        numbers.push_back(item.number);
        return numbers.size();
    }
    Data create_snapshot(Index, Term, const Membership&) {
        if constexpr (std::is_same_v<Data, Numbers>)
            return numbers;
        else
            return encode(numbers);
    }
    void set_snapshot(const Saved& snapshot) {
        if constexpr (std::is_same_v<Data, Numbers>)
            numbers = snapshot.data;
        else
            numbers = decode<Numbers>(snapshot.data).value();
    }

    Numbers numbers;
};

/// Three clients that each repeat their current request, to every replica, until it is answered.
template <class Data>
class SessionClients {
    struct Heard {
        SessionAnswer<std::size_t> answer;
        std::size_t length;
    };
    struct ListWithQueues : List<Data> {
        std::vector<Sessioned<Item>> get_pending_transitions() {
            return std::exchange(pending, {});
        }
        void register_transition_state(std::uint64_t, TransitionState) {}
        void register_answer(const SessionAnswer<std::size_t>& answer) {
            heard.push_back({answer, answer.answer ? *answer.answer : 0});
        }
        std::vector<Sessioned<Item>> pending;
        std::vector<Heard> heard;
    };

 public:
    using Machine = Sessions<ListWithQueues>;
    using Cluster = durable_cluster::Cluster<SessionClients>;

    static void make(std::optional<Machine>& machine, std::uint64_t) { machine.emplace(); }
    static void poll(Machine&, auto& replica, Time now) { replica.poll(now); }
    static const Numbers& numbers_of(const Machine& machine) { return machine.machine().numbers; }

    void call(Cluster& cluster) {
        for (auto& host : cluster.hosts) take_answers(*host.machine, cluster.random);
        for (auto& host : cluster.hosts)
            for (const Client& client : clients_)
                host.machine->machine().pending.push_back(request_of(client));
    }

    void check(Cluster& cluster, const Numbers& list) {
        for (const auto& [number, length] : answered_) RC_ASSERT(list.at(length - 1) == number);
        for (std::uint64_t number : list)
            RC_ASSERT(std::count(list.begin(), list.end(), number) == 1);
        for (std::size_t i = 1; i < cluster.hosts.size(); ++i) {
            RC_ASSERT_FALSE(cluster.hosts[i].machine->fault().has_value());
            RC_ASSERT(
                (cluster.hosts[i].machine->sessions() == cluster.hosts[1].machine->sessions()));
        }
        RC_ASSERT(repeated_ > 0);
    }

 private:
    struct Client {
        std::uint64_t nonce;
        ClientId id = {};
        std::uint64_t sequence = 1;
        std::uint64_t number() const { return nonce * 10'000 + sequence; }
    };

    static Sessioned<Item> request_of(const Client& client) {
        if (client.id == ClientId{}) return {.sequence = client.nonce, .command = OpenSession{}};
        return {client.id, client.sequence, client.sequence, Item{client.number()}};
    }

    /// Most answers are lost on their way to the client, so that many retries are applied again.
    void take_answers(Machine& machine, testing::Random& random) {
        for (const auto& [answer, length] : std::exchange(machine.machine().heard, {})) {
            RC_ASSERT(answer.outcome != SessionOutcome::expired);
            repeated_ += answer.outcome == SessionOutcome::repeated ? 1 : 0;
            if (!random.one_in(4)) continue;
            for (Client& client : clients_) {
                const bool is_opened = answer.outcome == SessionOutcome::opened;
                if (is_opened && answer.sequence == client.nonce && client.id == ClientId{})
                    client.id = answer.client;
                if (length == 0 || answer.client != client.id) continue;
                if (answer.sequence != client.sequence) continue;
                answered_[client.number()] = length;
                ++client.sequence;
            }
        }
    }

    std::vector<Client> clients_ = {{1}, {2}, {3}};
    std::map<std::uint64_t, std::size_t> answered_;
    int repeated_ = 0;
};

/// Submits a new item to every replica, and reads from every replica. Nothing is retried.
class AnsweredClients {
 public:
    using Machine = AnsweringMachine<List<std::string>>;
    using Cluster = durable_cluster::Cluster<AnsweredClients>;

    static void make(std::optional<Machine>& machine, std::uint64_t seed) {
        machine.emplace(RaftCallOptions{.id_seed = seed});
    }
    static void poll(Machine& machine, auto& replica, Time now) { machine.poll(replica, now); }
    static const Numbers& numbers_of(const Machine& machine) { return machine.numbers; }

    void call(Cluster& cluster) {
        for (auto& host : cluster.hosts) {
            Call& write = calls_.emplace_back(Call{false, length_seen_});
            host.machine->submit({calls_.size() - 1}, 2s,
                                 [this, &write](RaftCallOutcome outcome, const auto* length) {
                                     end(write, outcome, length ? *length : 0);
                                 });
            Call& read = calls_.emplace_back(Call{true, length_seen_});
            host.machine->read(2s, [this, &read](RaftCallOutcome outcome, const auto* list) {
                end(read, outcome, list ? list->numbers.size() : 0);
            });
        }
    }

    void check(Cluster&, const Numbers& list) const {
        for (std::size_t number = 0; number < calls_.size(); ++number) {
            const Call& call = calls_[number];
            RC_ASSERT(call.outcomes.size() == 1U);
            RC_ASSERT(std::count(list.begin(), list.end(), number) <=
                      (call.outcomes[0] == RaftCallOutcome::no_effect ? 0 : 1));
            if (call.outcomes[0] != RaftCallOutcome::answered) continue;
            RC_ASSERT(call.length >= call.length_seen_before);
            if (!call.is_read) RC_ASSERT(list.at(call.length - 1) == number);
        }
        RC_ASSERT(length_seen_ > 0U);
    }

 private:
    struct Call {
        bool is_read;
        std::size_t length_seen_before;
        std::vector<RaftCallOutcome> outcomes = {};
        std::size_t length = 0;
    };

    void end(Call& call, RaftCallOutcome outcome, std::size_t length) {
        call.outcomes.push_back(outcome);
        call.length = length;
        length_seen_ = std::max(length_seen_, length);
    }

    std::deque<Call> calls_;
    std::size_t length_seen_ = 0;
};

/// Three clients that each repeat their current request, to every replica, until an answer reaches
/// them. Most answers are lost on the way.
template <class Data>
class RetryingClients {
 public:
    using Machine = ExactlyOnceMachine<List<Data>>;
    using Cluster = durable_cluster::Cluster<RetryingClients>;

    static void make(std::optional<Machine>& machine, std::uint64_t seed) {
        machine.emplace(RaftCallOptions{.id_seed = seed});
    }
    static void poll(Machine& machine, auto& replica, Time now) { machine.poll(replica, now); }
    static const Numbers& numbers_of(const Machine& machine) { return machine.machine().numbers; }

    void call(Cluster& cluster) {
        for (auto& host : cluster.hosts) {
            for (RaftRequestId& next : clients_) {
                if (next.client == ClientId{})
                    open(*host.machine, next);
                else
                    send(*host.machine, next, cluster.random.one_in(4));
            }
        }
    }

    void check(Cluster& cluster, const Numbers& list) const {
        RC_ASSERT(refusals_ == 0);
        for (const auto& [number, length] : answers_) RC_ASSERT(list.at(length - 1) == number);
        for (std::uint64_t number : list)
            RC_ASSERT(std::count(list.begin(), list.end(), number) == 1);
        for (std::size_t i = 2; i < cluster.hosts.size(); ++i)
            RC_ASSERT(
                (cluster.hosts[i].machine->sessions() == cluster.hosts[1].machine->sessions()));
        RC_ASSERT(answers_.size() > list.size());
    }

 private:
    static void open(Machine& machine, RaftRequestId& next) {
        machine.open_session(2s, [&next](RaftCallStatus, const ClientId* client) {
            if (client && next.client == ClientId{}) next = {*client, 1};
        });
    }

    void send(Machine& machine, RaftRequestId& next, bool answer_arrives) {
        const Item item{next.client.value * 10'000 + next.sequence};
        machine.submit(next, item, 2s,
                       [this, &next, item, answer_arrives, sent = next.sequence](
                           RaftCallStatus status, const std::size_t* length) {
                           refusals_ += status.reason >= RaftCallReason::session_expired ? 1 : 0;
                           if (length) answers_.emplace_back(item.number, *length);
                           if (length && answer_arrives && next.sequence == sent) ++next.sequence;
                       });
    }

    std::array<RaftRequestId, 3> clients_ = {};
    std::vector<std::pair<std::uint64_t, std::size_t>> answers_;
    int refusals_ = 0;
};

enum class Action { call, wait, restart, isolate, heal, replace_member };

void act(Action action, auto& cluster, auto& clients) {
    const std::size_t chosen = cluster.random.index(cluster.hosts.size());
    if (action == Action::call) clients.call(cluster);
    if (action == Action::restart) cluster.restart(chosen);
    if (action == Action::isolate) cluster.isolated = {chosen + 1};
    if (action == Action::heal) cluster.isolated = {};
    if (action == Action::replace_member) cluster.request_replacement();
    cluster.run(action == Action::wait ? 500ms : 50ms, true);
}

/// Whatever the schedule has left undone, the new member joins through a snapshot, all hosts
/// restart from their files, and the clients continue.
void finish(auto& cluster, auto& clients) {
    auto serve_clients = [&] {
        cluster.run(3s, false);
        for (int i = 0; i < 15; ++i) {
            clients.call(cluster);
            cluster.run(100ms, false);
        }
    };
    cluster.isolated = {};
    serve_clients();
    for (int attempts = 0; !cluster.is_replaced(); ++attempts) {
        RC_ASSERT(attempts < 30);
        cluster.request_replacement();
        cluster.run(2s, false);
    }
    for (std::size_t i = 0; i < cluster.hosts.size(); ++i) cluster.restart(i);
    serve_clients();
    cluster.run(2500ms, false);
    RC_ASSERT(cluster.is_replaced());
    RC_ASSERT(cluster.hosts[3].replica->status().snapshot.index > Index{});
}

}  // namespace

TEST_CASE_TEMPLATE("clients get correct answers through power losses and a change of members",
                   Clients, SessionClients<std::string>, SessionClients<Numbers>, AnsweredClients,
                   RetryingClients<std::string>, RetryingClients<Numbers>) {
    const auto actions = rc::gen::weightedElement<Action>({{20, Action::call},
                                                           {6, Action::wait},
                                                           {3, Action::restart},
                                                           {1, Action::isolate},
                                                           {2, Action::heal},
                                                           {1, Action::replace_member}});
    CHECK(rc::check([&](std::uint64_t seed) {
        Clients clients;  // The callbacks that end with the cluster still use it.
        typename Clients::Cluster cluster(seed);
        for (Action action : *rc::gen::container<std::vector<Action>>(actions))
            act(action, cluster, clients);
        finish(cluster, clients);
        const Numbers& list = Clients::numbers_of(*cluster.hosts[1].machine);
        RC_ASSERT(Clients::numbers_of(*cluster.hosts[2].machine) == list);
        RC_ASSERT(Clients::numbers_of(*cluster.hosts[3].machine) == list);
        clients.check(cluster, list);
    }));
}
