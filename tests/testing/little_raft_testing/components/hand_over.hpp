// Checks whether get_pending_transitions returns a transition twice. Simulated replicas get their
// transitions from the kit, so no schedule would reveal a mistake in that function.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "../model/subject.hpp"
#include "../util/random.hpp"

namespace little_raft::testing::detail {

inline std::string hand_over_text(const std::string& transition, std::ptrdiff_t count) {
    return transition + " was returned " + std::to_string(count) + " times.\nLikely cause: " +
           (count == 0 ? "get_pending_transitions drops part of its list, or the transition was "
                         "submitted to a different list."
                       : "get_pending_transitions does not clear its list, so a leader would "
                         "replicate the same transitions in every poll. Return "
                         "std::exchange(pending, {}).");
}

/// Submits batches of rising size with the subject's raft_submit. A machine may hold transitions
/// back, for example until a leader is known, so only a repetition is a fault. The result is empty
/// if nothing is wrong.
template <class S>
std::string find_hand_over_fault(std::uint64_t seed) {
    using Traits = SubjectTraits<S>;
    constexpr std::uint64_t batch_max = 8;
    const std::unique_ptr<typename Traits::M> machine(new typename Traits::M(Traits::machine()));
    Random random(seed);
    std::uint64_t number = 0;
    std::vector<typename Traits::Id> submitted, taken;
    for (std::uint64_t batch = 1; batch <= batch_max; ++batch) {
        for (std::uint64_t k = 0; k < batch; ++k) {
            const typename Traits::T transition = Traits::transition(random, ++number);
            // rc::Arbitrary may repeat an id.
            if (std::count(submitted.begin(), submitted.end(), transition.get_id()) > 0) continue;
            submitted.push_back(transition.get_id());
            S::raft_submit(*machine, transition);
        }
        for (std::uint64_t call = 0; call <= batch; ++call)
            for (const auto& transition : machine->get_pending_transitions()) {
                if (std::count(taken.begin(), taken.end(), transition.get_id()) > 0)
                    return "get_pending_transitions must return each transition once, but " +
                           hand_over_text(Traits::show(transition), 2) + '\n';
                taken.push_back(transition.get_id());
            }
    }
    return {};
}

}  // namespace little_raft::testing::detail
