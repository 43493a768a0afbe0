// Keeps a user's io_context alive for a replica that ends after its Node was destroyed.
#ifndef LITTLE_RAFT_NODE_CONTEXT_HOLDS_HPP
#define LITTLE_RAFT_NODE_CONTEXT_HOLDS_HPP

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <future>
#include <mutex>
#include <vector>

#include "../../util/threads.hpp"

namespace little_raft::node::detail {

/// Asio shuts its services down in reverse order. So those that a replica uses still work while
/// this service waits.
class ContextHolds : public asio::execution_context::service {
 public:
    static inline asio::execution_context::id id;

    explicit ContextHolds(asio::execution_context& context) : service(context) {}

    /// Called in the machine's thread or in a job that destroys the Node. While the result lives,
    /// run() does not run out of work, and the context's destructor waits.
    static std::shared_ptr<void> hold(asio::io_context& io) {
        auto& self = asio::use_service<ContextHolds>(static_cast<asio::execution_context&>(io));
        auto hold = std::make_shared<Hold>(Hold{{}, asio::make_work_guard(io)});
        const std::lock_guard lock(self.mutex_);
        self.holds_.emplace_back(WorksFor::node(), hold->released.get_future());
        return hold;
    }

 private:
    struct Hold {
        std::promise<void> released;  // Destroying the promise ends the wait in shutdown().
        asio::executor_work_guard<asio::io_context::executor_type> work;
    };

    /// Asio calls this in the thread that destroys the context.
    void shutdown() override {
        // If a thread of that node is here, it has called exit(), and its work never ends.
        for (const auto& [node, released] : holds_)
            if (node != WorksFor::node()) released.wait();
    }

    std::mutex mutex_;
    std::vector<std::pair<const void*, std::future<void>>> holds_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CONTEXT_HOLDS_HPP
