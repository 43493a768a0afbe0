// How a node shares an io_context that any number of the user's threads run.
#ifndef LITTLE_RAFT_NODE_LOOP_EXECUTOR_HPP
#define LITTLE_RAFT_NODE_LOOP_EXECUTOR_HPP

#include <asio/execution.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/strand.hpp>
#include <memory>
#include <mutex>

#include "../../util/threads.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// An Asio executor that runs one handler at a time. A strand alone would not do: the node's
/// constructor and destructor must exclude handlers too, whether or not anybody runs the context.
/// With this executor, "the loop" is whichever of the user's threads runs the present handler.
class LoopExecutor {
 public:
    /// The handlers work for that node; see WorksFor.
    explicit LoopExecutor(asio::io_context& io, const void* node = nullptr)
        : strand_(io.get_executor()) {
        shared_->node = node;
    }

    /// No handler runs while the result lives.
    std::unique_lock<std::mutex> exclude_handlers() const {
        return std::unique_lock(shared_->mutex);
    }

    bool is_in_handler() const { return strand_.running_in_this_thread(); }

    void destroy_after_handler(std::shared_ptr<void> object) const {
        LITTLE_RAFT_ASSERT(is_in_handler(), "a handler will end");
        shared_->to_destroy = std::move(object);
    }

    // ----- What Asio calls -----------------------------------------------------------------------

    template <class Handler>
    void execute(Handler handler) const {
        asio::post(strand_, [shared = shared_, handler = std::move(handler)]() mutable {
            std::lock_guard lock(shared->mutex);
            const WorksFor works_for(shared->node);
            handler();
            shared->to_destroy.reset();
        });
    }
    asio::execution_context& query(asio::execution::context_t) const noexcept {
        return strand_.get_inner_executor().context();
    }
    static constexpr asio::execution::blocking_t::never_t query(
        asio::execution::blocking_t) noexcept {
        return {};
    }
    bool operator==(const LoopExecutor& other) const noexcept { return shared_ == other.shared_; }

 private:
    struct Shared {
        const void* node = nullptr;
        std::mutex mutex;
        std::shared_ptr<void> to_destroy;
    };

    asio::strand<asio::io_context::executor_type> strand_;
    std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LOOP_EXECUTOR_HPP
