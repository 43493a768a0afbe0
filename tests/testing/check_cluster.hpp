// The contract of a transport: what arrives is what was sent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "contract_basics.hpp"
#include "drawn_messages.hpp"
#include "little_raft.hpp"
#include "random.hpp"

namespace little_raft::testing {

/// Messages must arrive whole and at the right replica, if they arrive. `endpoints[i]` is the
/// Cluster of the replica with id i + 1; `settle()` is called between sending and asking, and lets
/// the transport work: it waits a moment, or turns an event loop. Loss, repetition and another
/// order are allowed; but something must arrive on every way.
template <class S, class C, class Settle>
Check check_cluster(const std::vector<C*>& endpoints, Settle settle,
                    ContractSettings settings = {}) {
    using Message = typename SubjectTraits<S>::Message;
    SubjectTraits<S>::check();
    static_assert(Cluster<C, typename S::Machine, typename SubjectTraits<S>::Config>,
                  "little_raft: the cluster is no Cluster");
    struct Sent {
        Message message;
        bool arrived = false;
    };
    std::string fault;
    if (endpoints.size() < 2) return {false, "check_cluster needs two endpoints"};
    Random random(settings.seed);
    std::uint64_t number = 0;
    std::uint64_t received = 0;
    std::vector<Sent> all;  // Of all rounds: a message may be late.
    std::map<std::uint64_t, std::size_t> by_term;
    auto take = [&](ReplicaId self, const Message& message) {
        ++received;
        auto found = by_term.find(message.term.value);
        Sent* sent = found == by_term.end() ? nullptr : &all[found->second];
        std::string apart = sent ? detail::difference<S>(sent->message, message) : "";
        if (sent && apart.empty() && sent->message.to == self) return void(sent->arrived = true);
        fault = "Replica " + std::to_string(self.value) + " received\n    " +
                detail::show_message<S>(message) + "\n";
        if (!sent) {
            fault += "which nobody had sent: no message has that term.\n";
        } else if (apart.empty()) {
            fault += "which was sent to replica " + std::to_string(sent->message.to.value) + ".\n";
        } else {
            fault += "which differs in " + apart + " from what was sent:\n    " +
                     detail::show_message<S>(sent->message) + "\n";
        }
    };
    for (std::uint64_t round = 0; round < settings.rounds && fault.empty(); ++round) {
        std::size_t first = all.size();
        for (std::uint64_t left = 1 + random.below(settings.length); left > 0; --left) {
            std::uint64_t from = random.below(endpoints.size());
            std::uint64_t to = (from + 1 + random.below(endpoints.size() - 1)) % endpoints.size();
            auto kind = static_cast<std::size_t>(random.below(6));
            Message message = detail::draw_message<S>(random, kind, number);
            message.from = {from + 1};
            message.to = {to + 1};
            message.term = {mix(settings.seed, ++number)};  // It tells the message from all others.
            by_term[message.term.value] = all.size();
            all.push_back({message});
            endpoints[static_cast<std::size_t>(from)]->send_message(ReplicaId{to + 1}, message);
        }
        bool complete = false;
        for (int poll = 0; poll < 20 && fault.empty() && !complete; ++poll) {
            settle();
            for (std::size_t at = 0; at < endpoints.size(); ++at) {
                for (const Message& message : endpoints[at]->receive_messages()) {
                    if (fault.empty()) take(ReplicaId{at + 1}, message);
                }
            }
            complete = true;
            for (std::size_t i = first; i < all.size(); ++i) complete = complete && all[i].arrived;
        }
    }
    // A transport that delivers nothing would pass all of the above.
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::pair<std::uint64_t, bool>> ways;
    for (const Sent& sent : all) {
        auto& way = ways[{sent.message.from.value, sent.message.to.value}];
        ++way.first;
        way.second = way.second || sent.arrived;
    }
    for (const auto& way : ways) {
        if (!fault.empty() || way.second.second || way.second.first < 5) continue;
        fault = "Of " + std::to_string(way.second.first) + " messages from replica " +
                std::to_string(way.first.first) + " to replica " +
                std::to_string(way.first.second) + " none arrived\n";
    }
    if (!fault.empty()) return {false, fault};
    return {true, std::to_string(all.size()) + " messages sent, " + std::to_string(received) +
                      " received"};
}

}  // namespace little_raft::testing
