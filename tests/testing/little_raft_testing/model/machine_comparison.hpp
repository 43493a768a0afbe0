// Compares the states and results of two state machines, and describes how they differ.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "../values/apply_result.hpp"
#include "../values/first_difference.hpp"
#include "../values/printed.hpp"
#include "subject.hpp"

namespace little_raft::testing::detail {

/// Returns an empty text if the subject cannot print states. Printing must not stop a subject from
/// compiling, so it avoids templates that may have been written for other types: the braces exclude
/// a generic `show`, and `is_unasked` excludes a generic operator<<.
template <class S>
std::string state_text([[maybe_unused]] const typename S::Machine& machine) {
    if constexpr (SubjectTraits<S>::shows_machine && requires { S::show({machine}); }) {
        return S::show(machine);
    } else if constexpr (SubjectTraits<S>::has_state) {
        return detail::printed</*is_unasked=*/true>(S::state(machine));
    } else {
        return {};
    }
}

/// The line that follows two states in a report. `is` and `should_be` are their printed forms.
template <class S>
std::string state_difference_line([[maybe_unused]] const typename S::Machine& actual,
                                  [[maybe_unused]] const typename S::Machine& expected,
                                  const std::string& is, const std::string& should_be) {
    if constexpr (SubjectTraits<S>::has_state) {
        if (const auto found = detail::first_difference(S::state(actual), S::state(expected)))
            return difference_line(found);
    }
    return difference_line(difference_of_texts(is, should_be));
}

inline constexpr std::size_t printed_state_max = 400;

inline std::string result_line(const std::string& transition, const ValueDifference& difference) {
    return "Result of " + transition + ": " + difference.text() + '\n';
}

/// Remembers the last difference that it has found, as lines for a report.
struct MachineComparison {
    std::string lines;

    template <class S>
    bool differ(const typename S::Machine& actual, const typename S::Machine& expected) {
        if (SubjectTraits<S>::equal(actual, expected)) return false;
        const std::string is = state_text<S>(actual), should_be = state_text<S>(expected);
        lines = is == should_be
                    ? ""
                    : "Actual state:   " + abridged(is, printed_state_max) +
                          "\nExpected state: " + abridged(should_be, printed_state_max) + '\n';
        lines += state_difference_line<S>(actual, expected, is, should_be);
        return true;
    }

    template <class S>
    bool results_differ(const typename SubjectTraits<S>::T& transition, const ApplyResult& actual,
                        const ApplyResult& expected) {
        const std::optional<ValueDifference> found = actual.difference_from(expected);
        if (found) lines = result_line(SubjectTraits<S>::show(transition), *found);
        return found.has_value();
    }

    /// Both lists have a result for each of the transitions.
    template <class S>
    bool results_differ(const std::vector<typename SubjectTraits<S>::T>& transitions,
                        const std::vector<ApplyResult>& actual,
                        const std::vector<ApplyResult>& expected) {
        for (std::size_t i = 0; i < transitions.size(); ++i)
            if (results_differ<S>(transitions[i], actual[i], expected[i])) return true;
        return false;
    }
};

}  // namespace little_raft::testing::detail
