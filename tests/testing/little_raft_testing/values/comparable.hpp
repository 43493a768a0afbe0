// Whether == compiles for a type. The containers, pairs, tuples and variants of the standard
// library declare an operator== even if their elements have none, so std::equality_comparable is
// not enough.
#pragma once

#include <array>
#include <concepts>
#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "little_raft.hpp"

namespace little_raft {
template <class D, class A>
struct SessionedSnapshot;  // See examples/addons/little_raft_sessions.hpp.
}

namespace little_raft::testing::detail {

template <class T>
struct ComparesElements : std::true_type {};

template <class T>
concept Comparable = std::equality_comparable<T> && ComparesElements<std::remove_cv_t<T>>::value;

template <class Argument, class Container>
concept ElementOf = std::same_as<Argument, typename Container::value_type> ||
    std::same_as<Argument, typename Container::key_type> ||
    std::same_as<Argument, typename Container::mapped_type>;

/// Only template arguments are followed, so the recursion also ends for a type that contains
/// itself.
template <template <class...> class Container, class... Arguments>
struct ComparesElements<Container<Arguments...>>
    : std::bool_constant<(
          (!ElementOf<Arguments, Container<Arguments...>> || Comparable<Arguments>)&&...)> {};

template <class T, std::size_t size>
struct ComparesElements<std::array<T, size>> : std::bool_constant<Comparable<T>> {};

template <class First, class Second>
struct ComparesElements<std::pair<First, Second>>
    : std::bool_constant<Comparable<First> && Comparable<Second>> {};

template <class D, class A>
struct ComparesElements<SessionedSnapshot<D, A>>
    : std::bool_constant<Comparable<D> && Comparable<A>> {};

template <class... Elements>
struct ComparesElements<std::tuple<Elements...>>
    : std::bool_constant<(Comparable<Elements> && ...)> {};

template <class... Elements>
struct ComparesElements<std::variant<Elements...>>
    : std::bool_constant<(Comparable<Elements> && ...)> {};

}  // namespace little_raft::testing::detail
