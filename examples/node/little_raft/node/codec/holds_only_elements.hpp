// This declaration has its own file, so that a state machine's header can use it without the codec.
#ifndef LITTLE_RAFT_NODE_HOLDS_ONLY_ELEMENTS_HPP
#define LITTLE_RAFT_NODE_HOLDS_ONLY_ELEMENTS_HPP

namespace little_raft {

/// Specialize it as true, also partially, for a container whose elements are its whole state, so
/// that inserting them at its end in their order restores it. The standard containers and those of
/// Boost.Container and Boost.CircularBuffer need no such declaration. A container with any other
/// state, such as a counter or a second order, needs a NodeCodec instead. A derived class does not
/// inherit the declaration.
template <class T>
inline constexpr bool node_holds_only_elements = false;

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_HOLDS_ONLY_ELEMENTS_HPP
