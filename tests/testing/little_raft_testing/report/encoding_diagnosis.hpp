// Finds out whether the subject's encoding has caused the failure of a cluster.
#pragma once

#include <string>
#include <vector>

#include "../components/drawn_messages.hpp"
#include "../model/schedule.hpp"
#include "../simulator/simulator.hpp"

namespace little_raft::testing::detail {

/// Describes what encode and decode change in a message. The result is empty if nothing changes.
template <class S>
std::string round_trip_loss(const typename SubjectTraits<S>::Message& message) {
    const auto decoded = SubjectTraits<S>::decode(SubjectTraits<S>::encode(message));
    if (!decoded) return "decode rejects " + show_message<S>(message) + '\n';
    const Differences<S> lost(message, *decoded);
    if (lost.text().empty()) return {};
    return "These fields change in a round trip: " + lost.text() +
           ".\n    sent:    " + show_message<S>(message) +
           "\n    decoded: " + show_message<S>(*decoded) + '\n' + lost.details();
}

/// Reruns a failed schedule with encode and decode bypassed. The encoding is blamed if that run
/// does not break `law` and contains a message that the encoding would change. Otherwise the result
/// is empty.
template <class S>
std::string encoding_cause(const Configuration& configuration, const Schedule& schedule,
                           const std::vector<TransitionChoice>& transitions, Law law) {
    std::vector<typename SubjectTraits<S>::Message> messages;
    Simulator<S> simulator(configuration, nullptr, transitions);
    simulator.bypass_encoding(messages);
    // Only the same invariant counts, because a storage that shares the encoding fails here too.
    if (!simulator.run(schedule) && simulator.failure()->law == law) return {};
    for (const auto& message : messages) {
        if (const std::string loss = round_trip_loss<S>(message); !loss.empty())
            return "Likely cause: the encoding, because the invariant holds when encode and decode "
                   "are bypassed. " +
                   loss;
    }
    return {};
}

}  // namespace little_raft::testing::detail
