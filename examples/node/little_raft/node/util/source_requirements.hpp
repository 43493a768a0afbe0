// What the node's sources need of the compiler's settings. Each of them includes this file first.
#ifndef LITTLE_RAFT_NODE_SOURCE_REQUIREMENTS_HPP
#define LITTLE_RAFT_NODE_SOURCE_REQUIREMENTS_HPP

#include "requirements.hpp"

#if __cplusplus <= 202002L
#include <little_raft: compile the sources of the node with -std=c++23; your own files may stay C++20>
#endif

#endif  // LITTLE_RAFT_NODE_SOURCE_REQUIREMENTS_HPP
