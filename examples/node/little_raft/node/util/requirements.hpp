// What the node needs of the compiler's settings. Each public header includes this file first.
#ifndef LITTLE_RAFT_NODE_REQUIREMENTS_HPP
#define LITTLE_RAFT_NODE_REQUIREMENTS_HPP

// A missing file ends the compilation. After #error, hundreds of other errors would follow.
#if !defined(__cpp_exceptions) || !defined(__cpp_rtti)
#include <little_raft: the node needs exceptions and RTTI; remove -fno-exceptions and -fno-rtti>
#endif

#endif  // LITTLE_RAFT_NODE_REQUIREMENTS_HPP
