// A function that is marked LITTLE_RAFT_NODE_INLINE has its definition in a file NAME_impl.hpp.
// With LITTLE_RAFT_NODE_COMPILED only engine.cpp includes that file, and otherwise every user's
// file does.
#ifndef LITTLE_RAFT_NODE_LINKAGE_HPP
#define LITTLE_RAFT_NODE_LINKAGE_HPP

#ifdef LITTLE_RAFT_NODE_COMPILED
#define LITTLE_RAFT_NODE_INLINE
#else
#define LITTLE_RAFT_NODE_INLINE inline
#endif

#endif  // LITTLE_RAFT_NODE_LINKAGE_HPP
