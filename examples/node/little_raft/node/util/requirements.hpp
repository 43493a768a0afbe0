// What the node needs of the compiler's settings. Each public header includes this file first.
#ifndef LITTLE_RAFT_NODE_REQUIREMENTS_HPP
#define LITTLE_RAFT_NODE_REQUIREMENTS_HPP

// A missing file ends the compilation. After #error, hundreds of other errors would follow.
#if !defined(__cpp_exceptions) || !defined(__cpp_rtti)
#include <little_raft: the node needs exceptions and RTTI; remove -fno-exceptions and -fno-rtti>
#endif
// Safety: older releases of GCC miscompile the node, without any warning.
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 16
#include <little_raft: the node needs GCC 16 or later>
#endif

#endif  // LITTLE_RAFT_NODE_REQUIREMENTS_HPP
