// Delivers a message to a simulated replica, and checks the invariants about its response.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "../model/inspect.hpp"
#include "little_raft.hpp"
#include "narration.hpp"
#include "simulated_polls.hpp"
#include "simulation_state.hpp"

namespace little_raft::testing::detail {

template <class S>
class Delivery {
 public:
    using Message = typename SimulationState<S>::Message;

    explicit Delivery(SimulationState<S>& shared) : s_(shared) {}

    /// Removes the message at this position from the network, and delivers it.
    void deliver(std::size_t at) {
        Flying flying = s_.network.remove(at);
        hand_over(flying.take(), flying.record);
    }

    /// Polls the receiver with the message, unless the link is broken or the receiver is dead.
    /// `stays` says that a copy is still in flight.
    void hand_over(Message message, std::uint32_t record, bool stays = false) {
        std::size_t from = replica_of(message.from);
        std::size_t to = replica_of(message.to);
        SimulatedNode<S>& node = s_.nodes[to];
        if (((s_.nodes[from].unreachable >> to) & 1U) != 0) {
            ++s_.coverage()[Event::blocked];
            return s_.recorder.note(Record::What::blocked, to,
                                    "not delivered because the link is down", record);
        }
        if (!node.replica)
            return s_.recorder.note(Record::What::blocked, to,
                                    "not delivered because the replica is down", record);
        ++s_.coverage()[Event::delivery];
        s_.recorder.note(stays ? Record::What::duplicate : Record::What::deliver, to, "arrives",
                         record);
        if (std::holds_alternative<RequestVote>(message.body)) s_.ghost.vote_asked(to);
        bool batched = s_.configuration.batches != 0 && !s_.ending.healed && s_.random.one_in(2);
        // If the message arrives alone and nothing waits for a sync, it is the cause of everything
        // that this poll sends.
        bool alone =
            !batched && node.cluster.inbox.empty() && !node.paused && !node.busy && s_.is_quiet(to);
        const Arrival arrival = alone ? arrival_of(message, to) : Arrival{};
        node.cluster.granted = false;
        // Even a paused replica's inbox is bounded.
        if (node.cluster.inbox.size() < s_.configuration.flying_max)
            node.cluster.inbox.push_back(std::move(message));
        if (batched) add_batch(to);
        detail::poll_replica(s_, to);
        if (s_.failure() || node.busy || !s_.is_alive(to) || s_.status(to).fault) return;
        check_response(arrival, to);
    }

    /// Delivers every message that can no longer have an effect, whenever it arrives, so that the
    /// exhaustive search merges states that differ only in such messages. They are delivered rather
    /// than dropped so that the invariants catch a replica that does react to one.
    void deliver_spent() {
        for (std::size_t at = 0; at < s_.network.flying().size();) {
            if (!is_spent(*s_.network.flying()[at].message)) {
                ++at;
                continue;
            }
            deliver(at);
            at = 0;
        }
    }

 private:
    using Flying = typename SimulationState<S>::Flying;
    using AppendEntries = typename SimulationState<S>::AppendEntries;
    using InstallSnapshot = typename SimulationState<S>::InstallSnapshot;

    /// What is known before a poll that receives a single message.
    struct Arrival {
        bool unwelcome = false;    // A vote request to a replica that has a live leader.
        bool only_asks = false;    // It is a PreVote.
        bool from_leader = false;  // It comes from the leader of the receiver's term.
        Term highest_term = {};    // The higher of the message's term and the receiver's.
    };

    Arrival arrival_of(const Message& message, std::size_t to) const {
        const auto* request = std::get_if<RequestVote>(&message.body);
        const Term term = s_.status(to).term;
        Arrival arrival;
        arrival.unwelcome = request && !request->transfer && hears_leader(to);
        // A replica that is a majority by itself may start a term without any other vote.
        arrival.only_asks =
            request && request->pre_vote && !s_.ghost.in_force(to).is_majority(ReplicaSet{1} << to);
        arrival.from_leader =
            message.term == term && (std::holds_alternative<AppendEntries>(message.body) ||
                                     std::holds_alternative<InstallSnapshot>(message.body));
        arrival.highest_term = (std::max)(term, message.term);
        return arrival;
    }

    void check_response(const Arrival& arrival, std::size_t to) {
        if (arrival.unwelcome) {
            s_.ghost.require(
                Law::stability, !s_.nodes[to].cluster.granted,
                "a replica granted a vote or a PreVote although it had just heard from its leader",
                to);
        }
        if (arrival.only_asks) {
            s_.ghost.require(Law::stability, s_.status(to).term <= arrival.highest_term,
                             "a PreVote caused a replica to start a new term", to);
        }
        if (arrival.from_leader) {
            s_.ghost.require(
                Law::stability, s_.status(to).role != Role::candidate,
                "a candidate kept campaigning after it had heard from the leader of its term", to);
        }
    }

    /// A leader of an earlier term counts too, since it may rely on its lease.
    bool hears_leader(std::size_t i) const {
        if (s_.configuration.untimed != 0) return false;
        Time contact = Inspect::leader_contact(*s_.nodes[i].replica);
        return s_.status(i).role == Role::leader ||
               s_.nodes[i].clock() - ElectionTimeoutRange{}.min < contact;
    }

    /// Adds more messages to the inbox before the replica is polled: the entries that follow a
    /// snapshot, or other messages that are in flight to it.
    void add_batch(std::size_t to) {
        std::vector<Message>& inbox = s_.nodes[to].cluster.inbox;
        if (std::optional<Message> entries = entries_behind(inbox.back())) {
            ++s_.coverage()[Event::entries_with_snapshot];
            s_.ghost.sent(replica_of(entries->from), *entries);
            s_.recorder.note(Record::What::append, to,
                             "entries that arrived together with a snapshot");
            inbox.push_back(*std::move(entries));
        }
        for (std::size_t k = 0; k < s_.network.flying().size() && inbox.size() < 4;) {
            const Flying& next = s_.network.flying()[k];
            if (next.to != to || contains(s_.nodes[next.from].unreachable, to)) {
                ++k;
                continue;
            }
            Flying flying = s_.network.remove(k);
            ++s_.coverage()[Event::delivery];
            s_.recorder.note(Record::What::deliver, to, "arrives", flying.record);
            inbox.push_back(flying.take());
            if (std::holds_alternative<RequestVote>(inbox.back().body)) s_.ghost.vote_asked(to);
        }
        if (inbox.size() > 1) ++s_.coverage()[Event::batch];
    }

    /// Builds the AppendEntries that the leader could have sent right after the last chunk of a
    /// snapshot. This library's leaders wait for the response first, so without this function only
    /// a long-delayed message would arrive at that moment.
    std::optional<Message> entries_behind(const Message& message) const {
        const auto* chunk = std::get_if<InstallSnapshot>(&message.body);
        std::size_t from = replica_of(message.from);
        if (!chunk || !chunk->done || !s_.is_alive(from) || s_.nodes[from].busy)
            return std::nullopt;
        const Status& leader = s_.status(from);
        const auto& log = Inspect::log(*s_.nodes[from].replica);
        LogPosition at = chunk->last_included;
        bool leads = leader.role == Role::leader && leader.term == message.term;
        if (!leads || !log.holds(at) || at == log.last) return std::nullopt;
        const std::uint64_t bytes_max =
            s_.configuration.entries_per_message * sizeof(typename SimulationState<S>::Entry);
        auto entries = log.slice(at.index + 1, bytes_max).first;
        return Message{message.from, message.to, message.term,
                       AppendEntries{at, leader.commit_index, std::move(entries), chunk->sent}};
    }

    /// Whether a message can no longer have an effect. That holds for a response from an earlier
    /// term, because terms never decrease, and for a response that nobody waits for, because a
    /// replica never becomes a candidate again within a term. It also holds for a vote request to a
    /// replica that has already voted, unless a candidate still waits for that vote.
    bool is_spent(const Message& message) const {
        const auto* request = std::get_if<RequestVote>(&message.body);
        const auto* vote = std::get_if<RequestVoteResponse>(&message.body);
        bool appended = std::holds_alternative<AppendEntriesResponse>(message.body);
        auto [term, role, voted_for] = standing(replica_of(message.to));
        if (vote || appended) {
            if (message.term != term) return message.term < term;
            if (vote) return vote->pre_vote || !vote->vote_granted || role != Role::candidate;
            return role != Role::leader && role != Role::candidate;
        }
        // With membership changes, a request also tells the receiver that it is somebody's voter.
        if (SubjectTraits<S>::members_change) return false;
        if (!request || request->pre_vote || message.term != term || !voted_for) return false;
        Standing asks = standing(replica_of(message.from));
        return voted_for != message.from || asks.term > term || asks.role != Role::candidate;
    }

    struct Standing {
        Term term;
        Role role = Role::follower;
        std::optional<ReplicaId> voted_for = {};
    };
    Standing standing(std::size_t i) const {
        const DiskImage& disk = std::as_const(s_.ghost).disk(i);
        if (!s_.is_alive(i)) return {disk.term, Role::follower, disk.voted_for};
        return {s_.status(i).term, s_.status(i).role, s_.status(i).voted_for};
    }

    SimulationState<S>& s_;
};

/// Drivers call this after each step. It delivers the spent messages if the run is untimed, and
/// then records the states of the replicas.
template <class S>
void end_step(SimulationState<S>& s) {
    if (s.configuration.untimed != 0 && !s.failure()) Delivery<S>(s).deliver_spent();
    if (s.recorder.steps() == 0) return;
    std::vector<Record::State> states;
    for (std::size_t i = 0; i < s.nodes.size(); ++i)
        states.push_back(Narration<S>::state_of(s.nodes[i], s.ghost.disk(i)));
    s.recorder.set_states(std::move(states));
}

}  // namespace little_raft::testing::detail
