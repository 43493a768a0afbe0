// The Cluster that a simulated replica is given: its end of the simulated network.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "../invariants/conduct.hpp"
#include "../invariants/invariants.hpp"
#include "../model/inspect.hpp"
#include "../model/record.hpp"
#include "../model/subject.hpp"
#include "little_raft.hpp"
#include "narration.hpp"

namespace little_raft::testing::detail {

template <class S>
struct SimulationState;

template <class S>
struct SimulatedClusterBase {
    using Traits = SubjectTraits<S>;
    using Message = typename Traits::Message;

    detail::SimulationState<S>* shared = nullptr;
    std::size_t node = 0;
    std::vector<Message> inbox;

    void send_message(ReplicaId to, Message message);
    std::vector<Message> receive_messages();
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}
    std::optional<ReplicaId> get_pending_transfer() {
        wished = transfer_to.has_value();
        return std::exchange(transfer_to, {});
    }
    /// Within a poll, time passes only where things have costs.
    Time get_raft_time() const requires Traits::tells_time {
        const auto* world = shared->work;
        return shared->nodes[node].clock() + (world ? world->spent(node) : Duration{});
    }
    void register_raft_event(const RaftEvent& event) requires Traits::keeps_events {
        events.push_back(event);
    }
    std::vector<RaftEvent> events;
    bool wished = false;  // In the latest poll.
    std::optional<ReplicaId> transfer_to;

    bool granted = false;  // A vote or a PreVote, in this poll.

    // Where a poll takes in a single message, what it answers is known.
    std::optional<RequestVote> request;
    ReplicaId asks;

    std::optional<Membership> wanted;  // Not taken yet.
};

template <class S, bool members_change = SubjectTraits<S>::members_change>
struct SimulatedCluster : SimulatedClusterBase<S> {};

template <class S>
struct SimulatedCluster<S, true> : SimulatedClusterBase<S> {
    std::optional<Membership> get_pending_membership();
    void register_membership(const Membership& membership, MembershipState state);
};

// ----- What it does ------------------------------------------------------------------------------

template <class S>
auto SimulatedClusterBase<S>::receive_messages() -> std::vector<Message> {
    request.reset();
    shared->nodes[node].witnessed.poll.only_applies = false;
    if (inbox.size() == 1 && shared->is_quiet(node)) {
        if (auto* asked = std::get_if<RequestVote>(&inbox.front().body)) request = *asked;
        asks = inbox.front().from;
    }
    for (const Message& message : inbox) Conduct<S>(*shared).receives(node, message);
    return std::exchange(inbox, {});
}

template <class S>
void SimulatedClusterBase<S>::send_message(ReplicaId to, Message message) {
    detail::SimulationState<S>& s = *shared;
    auto& sender = s.nodes[node];
    if (sender.dead) return;
    ++s.coverage()[Event::message];
    s.ghost.sent(node, message, to == asks ? request : std::nullopt);
    if (auto* vote = std::get_if<RequestVoteResponse>(&message.body))
        granted = granted || vote->vote_granted;
    std::size_t receiver = replica_of(to);
    if (to != message.to || receiver >= s.nodes.size()) {
        return s.ghost.fail(
            Law::persist_before_send,
            "a message was sent to the wrong replica, or to one that does not exist", node);
    }
    Conduct<S>(s).sends(node, message);
    if (s.unencoded) {
        s.unencoded->push_back(message);
    } else if constexpr (Traits::encodes) {
        std::string text = Traits::encode(message);
        std::optional<Message> decoded = Traits::decode(text);
        bool same = decoded && Traits::encode(*decoded) == text &&
                    decoded->body.index() == message.body.index();
        if (!s.ghost.require(Law::messages_survive, same,
                             "a message changed when it was encoded and decoded", node)) {
            return s.ghost.explain("The message type is " + std::string(kind_of(message)) +
                                   ". Run check_serialization to see which fields change.\n");
        }
        message = *std::move(decoded);
    }
    s.recorder.trace(message.from.value << 40 | message.to.value << 32 | message.term.value << 8 |
                     message.body.index());
    if (s.work) return s.work->send(node, receiver, std::move(message));
    // Without time, one copy of a message is as good as any number, since it can be repeated.
    std::uint64_t hash = s.configuration.untimed != 0 ? s.clients.hash_of_body(message) : 0;
    if (s.configuration.untimed != 0 && s.network.is_in_flight(message, hash)) return;
    std::uint32_t record =
        s.recorder.is_on() ? s.recorder.add_message(Narration<S>::tell(message)) : 0;
    if (s.recorder.is_on()) s.recorder.note(Record::What::send, node, "sends", record);
    Duration travel = std::chrono::microseconds(200 + s.random.below(20'000));
    Time arrival = s.time + sender.delay + travel;
    if (s.ending.slow)
        arrival = sender.now +
                  (s.ending.slow == node || s.ending.slow == receiver ? s.slowness : Duration{});
    s.network.add({arrival, hash, std::make_shared<Message>(std::move(message)), record,
                   static_cast<std::uint8_t>(node), static_cast<std::uint8_t>(receiver)},
                  s.room());
}

template <class S>
auto SimulatedCluster<S, true>::get_pending_membership() -> std::optional<Membership> {
    if (this->wanted) this->shared->ghost.change_taken(this->node, *this->wanted);
    return std::exchange(this->wanted, {});
}

template <class S>
void SimulatedCluster<S, true>::register_membership(const Membership& membership,
                                                    MembershipState state) {
    detail::SimulationState<S>& s = *this->shared;
    const auto& owner = s.nodes[this->node];
    if (owner.dead) return;
    bool lives = owner.replica != nullptr;
    // A constructor passes over the entries that its machine has kept. Their indexes cannot be seen
    // from here, but the next snapshot shows whether it arrived at the right members.
    if (SubjectTraits<S>::keeps_own_state && !lives && state == MembershipState::applied) return;
    if (state == MembershipState::applied)
        Conduct<S>(s).uses_state(this->node, "a membership was applied while the state was busy");
    s.recorder.trace(detail::number_of(membership) * 16 + static_cast<std::uint64_t>(state));
    s.ghost.membership_reported(this->node, membership, state,
                                lives ? s.status(this->node).last_applied : Index{},
                                lives ? Inspect::log(*owner.replica).last.index : Index{});
    if (s.recorder.is_on()) {
        s.recorder.note(Record::What::members, this->node,
                        "members " + to_text(membership) + ": " + Narration<S>::name_of(state));
    }
}

}  // namespace little_raft::testing::detail
