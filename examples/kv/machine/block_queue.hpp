// Bytes on their way from the loop to a thread that writes them.
#ifndef KV_BLOCK_QUEUE_HPP
#define KV_BLOCK_QUEUE_HPP

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>

namespace kv {

/// Only pop() waits. The loop keeps it short by looking at bytes().
class BlockQueue {
 public:
    struct Abandoned : std::runtime_error {
        using runtime_error::runtime_error;
    };

    std::uint64_t bytes() const {
        const std::lock_guard lock(mutex_);
        return bytes_;
    }

    void push(std::string block) {
        const std::lock_guard lock(mutex_);
        bytes_ += block.size();
        blocks_.push_back(std::move(block));
        changed_.notify_one();
    }

    /// No block follows. `garbage` would take the loop long to free, so the thread does that.
    void close(std::shared_ptr<const void> garbage) {
        const std::lock_guard lock(mutex_);
        garbage_ = std::move(garbage);
        is_closed_ = true;
        changed_.notify_one();
    }

    /// Drops the blocks, and makes pop() throw Abandoned.
    void abandon(std::string reason) {
        const std::lock_guard lock(mutex_);
        blocks_.clear();
        bytes_ = 0;
        abandoned_for_ = std::move(reason);
        changed_.notify_one();
    }

    /// Nothing: it is closed and empty.
    std::optional<std::string> pop() {
        std::shared_ptr<const void> garbage;  // Freed after the lock is released.
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [this] { return abandoned_for_ || is_closed_ || !blocks_.empty(); });
        garbage = std::move(garbage_);
        if (abandoned_for_) throw Abandoned(*abandoned_for_);
        if (blocks_.empty()) return std::nullopt;
        std::string block = std::move(blocks_.front());
        blocks_.pop_front();
        bytes_ -= block.size();
        return block;
    }

 private:
    mutable std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<std::string> blocks_;
    std::uint64_t bytes_ = 0;
    std::shared_ptr<const void> garbage_;
    bool is_closed_ = false;
    std::optional<std::string> abandoned_for_;
};

}  // namespace kv

#endif  // KV_BLOCK_QUEUE_HPP
