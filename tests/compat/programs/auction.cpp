// Opens what the auctions of examples/guide/header.md and across_hosts.md have stored: a
// FileStorage with the calls of an AnsweringMachine, and a snapshot file. It runs two replicas in
// virtual time, prints the highest bid that each has for each ITEM, and then bids 7 for the item
// "new".
//
//     auction fixed ITEM...      the directories replica1 and replica3, of the members 1, 2 and 3
//     auction changing ITEM...   the directories host2 and host4, which say who the members are
//     auction sessions ITEM...   like `fixed`, after a switch to an ExactlyOnceMachine
#include <iostream>
#include <little_raft_answering.hpp>
#include <little_raft_exactly_once.hpp>
#include <little_raft_file_storage.hpp>

#include "holds.hpp"

namespace lr = little_raft;
using namespace std::literals;

struct Bid {
    std::string item;
    int amount = 0;
    std::uint64_t get_size() const { return item.size(); }
};
void fields(auto& bytes, Bid& bid) { bytes(bid.item, bid.amount); }

/// In this file, `Members` is lr::Membership if the members can change, and otherwise empty.
template <class... Members>
struct Bids {
    using Transition = Bid;
    using SnapshotData = std::string;
    using Snapshot = lr::Snapshot<std::string, Members...>;

    explicit Bids(const std::string&) {}

    int apply_transition(const Bid& bid) {
        int& amount = highest[bid.item];
        return amount = std::max(amount, bid.amount);
    }
    std::string create_snapshot(lr::Index, lr::Term, const Members&...) {
        return lr::encode(highest);
    }
    void set_snapshot(const Snapshot& snapshot) {
        highest = lr::decode<decltype(highest)>(snapshot.data).value();
    }

    std::map<std::string, int> highest;
};

/// Saves its snapshot by itself, as the auction did before FileStorage could.
template <class... Members>
class Auction : public Bids<Members...> {
 public:
    using Snapshot = lr::Snapshot<std::string, Members...>;

    explicit Auction(const std::string& path) : Bids<Members...>(path), files_(path) {}

    std::string create_snapshot(lr::Index index, lr::Term term, const Members&... members) {
        save({{term, index}, lr::encode(this->highest), members...});
        return lr::encode(this->highest);
    }
    void set_snapshot(const Snapshot& snapshot) {
        Bids<Members...>::set_snapshot(snapshot);
        save(snapshot);
    }
    std::optional<Snapshot> get_snapshot() {
        const std::string bytes = files_.read("snapshot");
        if (bytes.empty()) return std::nullopt;
        return lr::decode<Snapshot>(bytes).value();
    }

 private:
    void save(const Snapshot& snapshot) {
        HOLDS(lr::replace_file(files_, "snapshot", lr::encode(snapshot)));
    }

    lr::Directory files_;
};

template <class Machine, class... Members>
struct Network {
    using Message = lr::Message<typename Machine::Transition, std::string, Members...>;

    void send_message(lr::ReplicaId to, const Message& message) { inboxes[to].push_back(message); }
    std::vector<Message> receive_messages() { return std::exchange(inboxes[id], {}); }
    void register_leader(std::optional<lr::ReplicaId>) {}
    bool halt() const { return false; }

    static inline std::map<lr::ReplicaId, std::vector<Message>> inboxes;
    lr::ReplicaId id;
};

using FixedMachine = lr::AnsweringMachine<Auction<>>;
using ChangingMachine = lr::AnsweringMachine<Auction<lr::Membership>>;
using SessionsMachine = lr::ExactlyOnceMachine<Bids<>>;

struct ChangingNetwork : Network<ChangingMachine, lr::Membership> {
    std::optional<lr::Membership> get_pending_membership() { return std::nullopt; }
    void register_membership(const lr::Membership&, lr::MembershipState) {}
};

template <class Machine, class Cluster, class... Members>
struct Host {
    using State = Bids<Members...>;
    using Storage = lr::FileStorage<typename Machine::Transition, Members...>;

    /// One replica of the archives has never run.
    static lr::Directory& with_log(lr::Directory& its_directory) {
        if (its_directory.read("log").empty()) Storage::create(its_directory);
        return its_directory;
    }

    Host(lr::ReplicaId id, const std::string& path, const auto& founders)
        : directory(path),
          storage(with_log(directory)),
          auction({}, path + "/state"),
          network{id},
          replica(id, founders, network, auction, storage) {}

    const auto& highest() const { return static_cast<const State&>(auction).highest; }

    lr::Directory directory;
    Storage storage;
    Machine auction;
    Cluster network;
    lr::Replica<Cluster, Machine, Storage> replica;
};

template <class H>
void check(H first, H second, const std::vector<std::string>& items) {
    lr::Time now;
    const auto run = [&](lr::Duration time) {
        for (const lr::Time end = now + time; now < end; now += 10ms) {
            for (H* host : {&first, &second}) {
                host->auction.poll(host->replica, now);
                HOLDS(!host->replica.status().fault);
            }
        }
    };
    run(10s);
    for (H* host : {&first, &second}) {
        for (const std::string& item : items) {
            const auto& highest = host->highest();
            std::cout << item << ' ' << (highest.contains(item) ? highest.at(item) : 0) << '\n';
        }
        host->auction.submit({"new", 7}, 5s, [](lr::RaftCallOutcome, const int*) {});
    }
    run(5s);
    HOLDS(first.highest().at("new") == 7 && second.highest().at("new") == 7);
}

int main(int argc, char** argv) {
    HOLDS(argc > 2);
    const std::vector<std::string> items(argv + 2, argv + argc);
    const std::vector<lr::ReplicaId> members{{1}, {2}, {3}};
    if (argv[1] == "fixed"sv) {
        check<Host<FixedMachine, Network<FixedMachine>>>({{1}, "replica1", members},
                                                         {{3}, "replica3", members}, items);
    } else if (argv[1] == "sessions"sv) {
        check<Host<SessionsMachine, Network<SessionsMachine>>>({{1}, "replica1", members},
                                                               {{3}, "replica3", members}, items);
    } else {
        const std::vector<lr::Member> none;
        check<Host<ChangingMachine, ChangingNetwork, lr::Membership>>({{2}, "host2", none},
                                                                      {{4}, "host4", none}, items);
    }
}
