// Keeps what apply_transition has returned, to compare it with the result of another state machine.
#pragma once

#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "first_difference.hpp"
#include "little_raft.hpp"

namespace little_raft {
template <class T>
struct RaftCall;  // See little_raft_answering.hpp.
}  // namespace little_raft

namespace little_raft::testing::detail {

/// The result of applying a T. The client of an AnsweringMachine gets the value behind a reference.
template <class T, class Returned>
struct ResultOf : std::type_identity<Returned> {};
template <class T, class Returned>
struct ResultOf<RaftCall<T>, Returned> : std::decay<Returned> {};

template <class Returned>
concept IsResult = !std::is_void_v<Returned> && !std::is_same_v<Returned, RaftApplyStep>;

/// The kit keeps a result after its state machine has moved on. That rules out a reference, and a
/// type that cannot be copied, which may hold a lock or another of the state machine's resources.
template <class Returned>
concept IsComparableResult =
    IsResult<Returned> && !std::is_reference_v<Returned> &&
    std::is_copy_constructible_v<Returned> && ShowsDifferences<std::remove_cv_t<Returned>>;

/// Whether the kit can see what a client gets. An ExactlyOnceMachine returns that within a variant.
template <class M>
concept ShowsAnswer =
    !WrapsTransition<typename M::Transition> || !(requires { typename M::Answer; }) ||
    std::is_void_v<typename M::Answer> || ShowsDifferences<typename M::Answer>;

/// A result of any type. An empty one stands for no result, and differs from nothing.
class ApplyResult {
 public:
    template <class Value>
    static ApplyResult of(Value value) {
        ApplyResult result;
        result.value_ = std::make_shared<const Value>(std::move(value));
        result.compare_ = [](const void* actual, const void* expected) {
            return detail::first_difference(*static_cast<const Value*>(actual),
                                            *static_cast<const Value*>(expected));
        };
        return result;
    }
    /// An adapter passes on the result of the state machine that it wraps.
    static ApplyResult of(ApplyResult result) { return result; }

    /// Precondition: both results come from the same type of state machine.
    std::optional<ValueDifference> difference_from(const ApplyResult& expected) const {
        if (!value_ || !expected.value_) return std::nullopt;
        return compare_(value_.get(), expected.value_.get());
    }

 private:
    std::shared_ptr<const void> value_;
    std::optional<ValueDifference> (*compare_)(const void*, const void*) = nullptr;
};

}  // namespace little_raft::testing::detail
