// Where other threads leave things for a loop, which is woken up for them.
#ifndef LITTLE_RAFT_NODE_MAILBOX_HPP
#define LITTLE_RAFT_NODE_MAILBOX_HPP

#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "little_raft.hpp"

namespace little_raft::node {

/// Any thread may call any member. Return take() from get_pending_transitions, get_pending_reads or
/// receive_messages.
template <class T>
class Mailbox {
 public:
    /// `wake` is called under the mailbox's lock, so it must not call the mailbox.
    explicit Mailbox(std::function<void()> wake) : wake_(std::move(wake)) {}
    /// For Replica::start. The notifier outlives this.
    explicit Mailbox(Notifier& notifier) : wake_([&notifier] { notifier.notify(); }) {}

    /// False if the mailbox is closed. The item is left as it was then.
    bool put(T&& item) {
        std::lock_guard lock(mutex_);
        if (closed_) return false;
        items_.push_back(std::move(item));
        if (items_.size() == 1) wake_();
        return true;
    }
    bool put(const T& item) { return put(T(item)); }

    /// All that was put since the last call, in that order.
    std::vector<T> take() {
        std::lock_guard lock(mutex_);
        return std::exchange(items_, {});
    }

    /// Nothing more is put, and nobody is woken any more. What is there can still be taken.
    void close() {
        std::lock_guard lock(mutex_);
        closed_ = true;
    }

 private:
    std::function<void()> wake_;
    std::mutex mutex_;
    std::vector<T> items_;
    bool closed_ = false;
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_MAILBOX_HPP
