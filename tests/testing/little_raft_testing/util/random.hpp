// The kit's own random numbers: the distributions of <random> differ between standard libraries,
// and a seed must mean the same schedule everywhere.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <stdexcept>

// It has a namespace `testing` within its inline one, which must be seen first.
#include "little_raft.hpp"

namespace little_raft::testing {

namespace detail {

/// The kit counts in 64 bits on every machine. This is for such a number that stands for a place in
/// memory, and so fits.
constexpr std::size_t as_size(std::uint64_t number) { return static_cast<std::size_t>(number); }

[[noreturn]] inline void refuse_empty_choice() {
    const char* text = "little_raft: Random was asked to choose from an empty range or container";
#ifdef __cpp_exceptions
    throw std::invalid_argument(text);
#else
    std::fprintf(stderr, "%s\n", text);
    std::abort();
#endif
}

}  // namespace detail

/// A generator of random numbers (SplitMix64). A seed gives the same numbers on every platform.
class Random {
 public:
    /// Starts the sequence of this seed.
    explicit Random(std::uint64_t seed) : state_(seed) {}
    /// Returns 64 random bits.
    std::uint64_t next() {
        std::uint64_t z = (state_ += 0x9e3779b97f4a7c15);
        z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
        z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
        return z ^ (z >> 31);
    }
    /// One of 0 to bound - 1. Throws std::invalid_argument if bound is 0.
    std::uint64_t below(std::uint64_t bound) {
        if (bound == 0) detail::refuse_empty_choice();
        return next() % bound;
    }
    /// Returns a position in a container of this size. Precondition: size > 0.
    std::size_t index(std::size_t size) { return detail::as_size(below(size)); }
    /// An element of a container. Precondition: the container is not empty.
    template <class Container>
    const auto& pick(const Container& container) {
        return *std::next(std::begin(container),
                          static_cast<std::ptrdiff_t>(index(std::size(container))));
    }
    /// True once in so many times.
    bool one_in(std::uint64_t times) { return below(times) == 0; }

 private:
    std::uint64_t state_;
};

namespace detail {

/// A hash of two numbers, the same everywhere.
inline std::uint64_t mix(std::uint64_t a, std::uint64_t b) {
    return Random(a * 0x9e3779b97f4a7c15 ^ (b + 0x2545f4914f6cdd1d)).next();
}

}  // namespace detail

}  // namespace little_raft::testing
