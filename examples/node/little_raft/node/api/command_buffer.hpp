// The string into which a thread encodes its commands. It is used again, so that a small command
// costs neither an allocation nor a lock.
#ifndef LITTLE_RAFT_NODE_COMMAND_BUFFER_HPP
#define LITTLE_RAFT_NODE_COMMAND_BUFFER_HPP

#include <string>

#include "../util/limits.hpp"

namespace little_raft::node::detail {

/// While this lives, an empty string has the memory of this thread's buffer. A nested command, as
/// from a user's encode(), gets new memory.
class BorrowedCommandBuffer {
 public:
    explicit BorrowedCommandBuffer(std::string& borrower) : borrower_(borrower) {
        if (!is_gone_) borrower_ = std::move(buffer().bytes);
    }
    BorrowedCommandBuffer(const BorrowedCommandBuffer&) = delete;
    ~BorrowedCommandBuffer() {
        if (is_gone_ || borrower_.capacity() > 2 * small_command_bytes_max) return;
        borrower_.clear();
        buffer().bytes = std::move(borrower_);
    }

 private:
    struct Buffer {
        ~Buffer() { is_gone_ = true; }
        std::string bytes;
    };
    static Buffer& buffer() {
        static thread_local Buffer own;
        return own;
    }

    /// The destructor of a global variable may submit after the buffer's destructor has run.
    static inline thread_local bool is_gone_ = false;

    std::string& borrower_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_COMMAND_BUFFER_HPP
