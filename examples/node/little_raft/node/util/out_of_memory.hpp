// What operators are told when an allocation fails. Any thread may use this.
#ifndef LITTLE_RAFT_NODE_OUT_OF_MEMORY_HPP
#define LITTLE_RAFT_NODE_OUT_OF_MEMORY_HPP

#include <new>

namespace little_raft::node::detail {

inline constexpr const char* out_of_memory = "out of memory: std::bad_alloc";

/// The first half of the advice for a command that has run out of memory; --skip follows. A state
/// that has grown too large fails on every replica too, so that is no reason to skip a command.
inline constexpr const char* advice_for_out_of_memory =
    "restart the replica with more memory, which loses nothing; only if no amount of memory is "
    "enough, stop all replicas";

inline bool is_out_of_memory(const std::exception& failure) {
    return dynamic_cast<const std::bad_alloc*>(&failure) != nullptr;
}

/// Replaces what() in a message, because std::bad_alloc says only its own name.
inline const char* cause_of(const std::exception& failure) {
    return is_out_of_memory(failure) ? out_of_memory : failure.what();
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OUT_OF_MEMORY_HPP
