// Calls the hook of Node::export_metrics in a thread of its own, so that a slow hook delays neither
// the loop nor the operator ports.
#ifndef LITTLE_RAFT_NODE_USER_METRICS_HPP
#define LITTLE_RAFT_NODE_USER_METRICS_HPP

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

#include "../cluster/health/report.hpp"
#include "../util/threads.hpp"
#include "metrics_check.hpp"

namespace little_raft::node::detail {

/// At most one call of the hook runs at a time. If the hook is late or fails, the scrape still gets
/// the node's own metrics.
class UserMetrics {
 public:
    using Hook = std::function<std::string()>;
    using LogError = std::function<void(std::string error)>;

    struct Result {
        std::string text = {};
        std::string problem = {};  ///< It is empty if the hook has worked.
    };
    /// One call of the hook. All requests that arrive during the call share it.
    struct Collection {
        Time deadline;
        std::optional<Result> result = {};
    };

    /// `log_error` is called in the thread that calls poll().
    explicit UserMetrics(LogError log_error) : log_error_(std::move(log_error)) {}
    UserMetrics(const UserMetrics&) = delete;
    ~UserMetrics() { close(/*may_wait=*/true); }

    // ----- In any thread -------------------------------------------------------------------------

    /// Replaces the hook. An empty function removes it.
    void set(Hook hook) {
        std::shared_ptr<Hook> other = hook ? std::make_shared<Hook>(std::move(hook)) : nullptr;
        const std::lock_guard lock(shared_->mutex);
        if (shared_->is_closed) return;
        const WorksFor no_node(nullptr);  // close() knows this thread.
        if (!thread_.joinable())
            thread_ = start_thread("raft metrics", std::bind_front(work, shared_));
        shared_->hook.swap(other);  // The earlier hook is destroyed after the lock is released.
    }

    /// No call of the hook begins afterwards. The thread is detached if it is the caller, or if the
    /// hook is running and the caller may not wait.
    void close(bool may_wait) {
        std::unique_lock lock(shared_->mutex);
        shared_->is_closed = true;
        shared_->changed.notify_all();
        std::thread thread = std::move(thread_);
        const bool is_in_hook = shared_->running != nullptr;
        lock.unlock();
        if (!thread.joinable()) return;
        if ((may_wait || !is_in_hook) && thread.get_id() != std::this_thread::get_id())
            thread.join();
        else
            thread.detach();
    }

    // ----- In the thread of the operator ports ---------------------------------------------------

    /// Begins a call of the hook, or joins the running call. Returns null if there is no hook.
    std::shared_ptr<const Collection> begin(Time now) {
        const std::lock_guard lock(shared_->mutex);
        if (!shared_->hook || shared_->is_closed) return nullptr;
        if (!shared_->running) {
            shared_->running = std::make_shared<Collection>(Collection{now + wait_max});
            shared_->changed.notify_all();
        }
        return shared_->running;
    }

    /// Returns nothing while the request must go on waiting.
    std::optional<UserMetricsReport> poll(const Collection& collection, Time now) {
        std::unique_lock lock(shared_->mutex);
        if (!collection.result && now < collection.deadline) return std::nullopt;
        Result result = collection.result.value_or(Result{{}, "did not return within 1 s"});
        lock.unlock();
        if (!result.problem.empty() && now >= quiet_until_) {
            quiet_until_ = now + log_every;
            log_error_("the application's metrics are omitted, because its hook " + result.problem);
        }
        return UserMetricsReport{result.problem.empty(), std::move(result.text)};
    }

 private:
    static constexpr std::chrono::seconds wait_max{1}, log_every{60};

    struct Shared {
        std::mutex mutex;  // It also guards each Collection, and thread_.
        std::condition_variable changed;
        std::shared_ptr<Hook> hook;
        std::shared_ptr<Collection> running;
        bool is_closed = false;
    };

    /// This is the hook's thread. It uses only `shared`, because it may outlive the UserMetrics.
    static void work(const std::shared_ptr<Shared>& shared) {
        for (std::unique_lock lock(shared->mutex);;) {
            shared->changed.wait(lock, [&] { return shared->is_closed || shared->running; });
            if (shared->is_closed) return;
            std::shared_ptr<Hook> hook = shared->hook;
            lock.unlock();
            Result result = hook ? call(*hook) : Result{};
            hook.reset();
            lock.lock();
            std::exchange(shared->running, nullptr)->result = std::move(result);
        }
    }

    static Result call(const Hook& hook) {
        std::optional<std::string> text;
        try {
            text = hook();
            return {MetricsCheck::normalized(*text)};
        } catch (const std::exception& thrown) {
            return {{}, (text ? "returned invalid text: " : "threw: ") + printable(thrown.what())};
        } catch (...) {
            return {{}, "threw"};
        }
    }

    Time quiet_until_;
    LogError log_error_;
    std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
    std::thread thread_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_USER_METRICS_HPP
