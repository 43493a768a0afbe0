// A simulated cluster that uses the add-ons together: messages travel as bytes of
// little_raft_encoding.hpp, a FileStorage keeps each log and snapshot, and the members can change.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "../../examples/addons/little_raft_file_storage.hpp"
#include "../testing/little_raft_testing/components/memory_disk.hpp"
#include "../testing/little_raft_testing/util/random.hpp"

namespace durable_cluster {

namespace lr = little_raft;
using namespace std::chrono_literals;

template <class Message>
struct Link {
    void send_message(lr::ReplicaId to, const Message& message) {
        outbox.emplace_back(to, lr::encode(message));
    }
    std::vector<Message> receive_messages() {
        std::vector<Message> messages;
        for (const std::string& bytes : std::exchange(inbox, {}))
            messages.push_back(lr::decode<Message>(bytes).value());
        return messages;
    }
    void register_leader(std::optional<lr::ReplicaId>) {}
    bool halt() const { return false; }
    std::optional<lr::Membership> get_pending_membership() { return std::exchange(wanted, {}); }
    void register_membership(const lr::Membership& membership, lr::MembershipState state) {
        if (state == lr::MembershipState::queued) in_force = membership;
    }

    std::vector<std::string> inbox;
    std::vector<std::pair<lr::ReplicaId, std::string>> outbox;
    std::optional<lr::Membership> wanted;
    lr::Membership in_force;
};

/// Replicas 1 to 3 found the cluster, and replica 4 waits until it replaces replica 1.
/// `Service` has `using Machine`, and the static functions `make(optional, seed)` and `poll`.
template <class Service>
class Cluster {
 public:
    using Machine = typename Service::Machine;
    using Storage =
        lr::FileStorage<typename Machine::Transition, lr::Membership, lr::testing::MemoryDisk>;
    using Network = Link<lr::MessageOf<Machine, lr::Membership>>;

    struct Host {
        Network link;
        lr::testing::MemoryDisk disk;
        std::optional<Storage> storage;
        std::optional<Machine> machine;
        std::optional<lr::Replica<Network, Machine, Storage>> replica;
    };

    explicit Cluster(std::uint64_t seed) : random(seed) {
        for (std::size_t i = 0; i < hosts.size(); ++i) {
            Storage::create(hosts[i].disk);
            restart(i);
        }
        run(2s, false);
    }

    /// The host loses power, and with it a random part of what it had not synced.
    void restart(std::size_t i) {
        Host& host = hosts[i];
        host.replica.reset();
        host.disk.lose_power(random);
        host.link = {};
        Service::make(host.machine, ++starts_);
        const lr::Options<Machine> options{.snapshot_delta = 5,
                                           .snapshot_trailing = 1,
                                           .snapshot_chunk_bytes = 100,
                                           .incarnation = starts_,
                                           .snapshot_growth_percent = 0};
        host.replica.emplace(lr::ReplicaId{i + 1}, i < 3 ? members_from(1) : members_from(0, 0),
                             host.link, *host.machine, host.storage.emplace(host.disk), options);
    }

    void request_replacement() {
        for (Host& host : hosts) host.link.wanted = lr::Membership{members_from(2)};
    }
    bool is_replaced() const {
        return std::all_of(hosts.begin() + 1, hosts.end(), [](const Host& host) {
            return lr::encode(host.link.in_force) == lr::encode(lr::Membership{members_from(2)});
        });
    }

    /// With faults, the network drops, duplicates and reorders messages.
    void run(lr::Duration time, bool has_faults) {
        for (const lr::Time end = now_ + time; now_ < end; now_ += 25ms) {
            for (Host& host : hosts) {
                Service::poll(*host.machine, *host.replica, now_);
                if (const auto fault = host.replica->status().fault)
                    throw std::runtime_error(std::string(*fault));
                deliver_from(host, has_faults);
            }
        }
    }

    lr::testing::Random random;
    lr::ReplicaId isolated;
    std::array<Host, 4> hosts;

 private:
    static std::vector<lr::Member> members_from(std::uint64_t first, std::uint64_t count = 3) {
        std::vector<lr::Member> members;
        for (std::uint64_t id = first; id < first + count; ++id)
            members.push_back({{id}, "host" + std::to_string(id)});
        return members;
    }

    void deliver_from(Host& host, bool has_faults) {
        for (const auto& [to, bytes] : std::exchange(host.link.outbox, {})) {
            if (host.replica->status().id == isolated || to == isolated) continue;
            // A message that stays in the outbox is duplicated, or else overtaken.
            if (has_faults && random.one_in(8)) host.link.outbox.emplace_back(to, bytes);
            if (has_faults && random.one_in(8)) continue;
            hosts[static_cast<std::size_t>(to.value - 1)].link.inbox.push_back(bytes);
        }
    }

    lr::Time now_;
    std::uint64_t starts_ = 0;
};

}  // namespace durable_cluster
