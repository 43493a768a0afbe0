// The boundary between users' files and the sources in little_raft_node/, which they compile once.
// Each entry point is in an inline namespace such as link_node_compiled_or_engine_cpp, so that the
// linker's error names the remedy if a program leaves out the source.
#ifndef LITTLE_RAFT_NODE_LINKAGE_HPP
#define LITTLE_RAFT_NODE_LINKAGE_HPP

#include <cstddef>

#include "little_raft.hpp"

namespace little_raft::node::detail {

/// If the linker misses a function with one of these parameters although you link the library's
/// source files, compile those again, with the headers and flags of your program.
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
