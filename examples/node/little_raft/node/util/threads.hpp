// How the node starts its threads, and how a thread knows for which node it works.
//
// A thread keeps the signal mask that it inherits. It may run the user's functions, and the
// processes that those start would inherit a blocked signal.
#ifndef LITTLE_RAFT_NODE_THREADS_HPP
#define LITTLE_RAFT_NODE_THREADS_HPP

#include <pthread.h>

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <future>
#include <thread>
#include <utility>

#include "out_of_memory.hpp"

namespace little_raft::node::detail {

/// While this lives, the present thread works for that node, and so do the threads that it starts.
class WorksFor {
 public:
    explicit WorksFor(const void* node) : outer_(std::exchange(node_, node)) {}
    WorksFor(const WorksFor&) = delete;
    ~WorksFor() { node_ = outer_; }

    /// Returns null in a thread that works for no node.
    static const void* node() { return node_; }

    /// A thread cannot join itself, but a user's function may destroy the node in any of its
    /// threads. So `destroy` runs in a new thread once the present job has ended, and never after
    /// exit().
    static void destroy_after_job(std::function<void()> destroy) {
        destroy_ = new std::function<void()>(std::move(destroy));
    }
    /// Starts the destruction that destroy_after_job() has left for this thread, if there is any.
    static inline void on_job_end();

 private:
    static inline thread_local const void* node_ = nullptr;
    // A plain pointer, because exit() would call a destructor.
    static inline thread_local std::function<void()>* destroy_ = nullptr;

    const void* outer_;
};

/// Every thread of the node begins here. Linux allows 15 characters for the name. Throws
/// std::system_error if there is no thread.
template <class Work>
std::thread start_thread(const char* name, Work work) {
    return std::thread([name, node = WorksFor::node(), work = std::move(work)]() mutable {
        ::pthread_setname_np(::pthread_self(), name);
        const WorksFor works_for(node);
        try {
            work();
        } catch (const std::bad_alloc&) {
            // Any exception that leaves a thread ends the process. This one hides its cause.
            std::fprintf(stderr, "little_raft: the thread '%s' is %s\n", name, out_of_memory);
            std::abort();
        }
        WorksFor::on_job_end();
    });
}

void WorksFor::on_job_end() {
    if (!destroy_) return;
    const std::unique_ptr<std::function<void()>> destroy(std::exchange(destroy_, nullptr));
    start_thread("raft shutdown", std::move(*destroy)).detach();
}

/// A result that a thread computes. As with std::async, the destructor waits for that thread.
template <class T>
class ThreadJob {
 public:
    ThreadJob() = default;
    template <class Work>
    ThreadJob(const char* name, Work work) {
        std::packaged_task<T()> task(std::move(work));
        result_ = task.get_future();
        thread_ = start_thread(name, std::move(task));
    }
    ThreadJob(ThreadJob&&) noexcept = default;
    ThreadJob& operator=(ThreadJob other) noexcept {
        std::swap(result_, other.result_);
        std::swap(thread_, other.thread_);
        return *this;
    }
    ~ThreadJob() {
        if (thread_.joinable()) thread_.join();
    }

    bool valid() const { return result_.valid(); }
    std::future_status wait_for(auto time) const { return result_.wait_for(time); }
    T get() { return result_.get(); }

 private:
    std::future<T> result_;
    std::thread thread_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_THREADS_HPP
