// A function that is marked LITTLE_RAFT_NODE_INLINE has its definition in a file NAME_impl.hpp.
// With LITTLE_RAFT_NODE_COMPILED only engine.cpp includes that file, and otherwise every user's
// file does.
#ifndef LITTLE_RAFT_NODE_LINKAGE_HPP
#define LITTLE_RAFT_NODE_LINKAGE_HPP

#include <cstddef>

#include "little_raft.hpp"

#ifdef LITTLE_RAFT_NODE_COMPILED
#define LITTLE_RAFT_NODE_INLINE
#else
#define LITTLE_RAFT_NODE_INLINE inline
#endif

namespace little_raft::node::detail {

/// If the linker misses a function with one of these parameters, compile the library's source
/// files again, with the headers and flags of your program.
template <int Release, std::size_t... Sizes>
struct CompiledForReleaseAndSizes {};
template <int Version>
struct CompiledForAsioVersion {};

/// The last parameter of each entry point into compiled code that shares these types with its
/// caller. So the linker refuses code that would crash.
template <class... Shared>
using LinkCheck = CompiledForReleaseAndSizes<LITTLE_RAFT_VERSION_NUMBER, sizeof(Shared)...>;

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LINKAGE_HPP
