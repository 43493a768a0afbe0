// Whether get_pending_transitions returns each submitted transition once. Simulated replicas get
// their transitions from the kit, so no schedule would show a mistake in that function.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "random.hpp"
#include "subject.hpp"

namespace little_raft::testing::detail {

inline std::string hand_over_text(const std::string& transition, std::ptrdiff_t count) {
    return transition + " was handed over " + std::to_string(count) + " times.\nLikely cause: " +
           (count == 0 ? "get_pending_transitions drops a part of its list, or the transition "
                         "was submitted to another list."
                       : "get_pending_transitions does not clear its list, so a leader would "
                         "replicate the same transitions in every poll. Return "
                         "std::exchange(pending, {}).");
}

/// What is wrong with what was handed over; empty: each was, once.
template <class S, class Id>
std::string hand_over_fault(const std::vector<typename SubjectTraits<S>::T>& submitted,
                            const std::vector<Id>& taken) {
    for (const auto& transition : submitted) {
        auto count = std::count(taken.begin(), taken.end(), transition.get_id());
        if (count != 1) return hand_over_text(SubjectTraits<S>::show(transition), count);
    }
    if (taken.size() != submitted.size())
        return "transitions were handed over that nobody had submitted";
    return {};
}

/// Submits batches of rising size with the subject's raft_submit. The machine may hand over a batch
/// in several calls. The result is empty if nothing is wrong.
template <class S>
std::string find_hand_over_fault(std::uint64_t seed) {
    using Traits = SubjectTraits<S>;
    constexpr std::uint64_t batch_max = 8;
    const std::unique_ptr<typename Traits::M> machine(new typename Traits::M(Traits::machine()));
    Random random(seed);
    std::uint64_t number = 0;
    for (std::uint64_t batch = 1; batch <= batch_max; ++batch) {
        std::vector<typename Traits::T> submitted;
        std::vector<typename Traits::Id> ids, taken;
        for (std::uint64_t k = 0; k < batch; ++k) {
            const typename Traits::T transition = Traits::transition(random, ++number);
            // rc::Arbitrary may repeat an id.
            if (std::count(ids.begin(), ids.end(), transition.get_id()) > 0) continue;
            ids.push_back(transition.get_id());
            submitted.push_back(transition);
            S::raft_submit(*machine, transition);
        }
        for (std::uint64_t call = 0; call <= batch; ++call)
            for (const auto& transition : machine->get_pending_transitions())
                taken.push_back(transition.get_id());
        if (std::string fault = hand_over_fault<S>(submitted, taken); !fault.empty())
            return "get_pending_transitions must return each transition once, but " + fault + '\n';
    }
    return {};
}

}  // namespace little_raft::testing::detail
