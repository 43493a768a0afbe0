// The operator's ports must respond even while the loop is blocked, and must not touch its data. So
// the loop leaves a report here once a second, and on request. Readers copy the report under a
// mutex, and the loop waits for nothing but that copy.
#ifndef LITTLE_RAFT_NODE_MONITOR_HPP
#define LITTLE_RAFT_NODE_MONITOR_HPP

#include <atomic>
#include <condition_variable>
#include <mutex>

#include "report.hpp"

namespace little_raft::node::detail {

class Monitor {
 public:
    explicit Monitor(std::string cluster, Time (*now)() = Clock::now)
        : cluster_(std::move(cluster)), now_(now) {}

    /// Wraps the hook, so that its events name the cluster and the monitor records them. Any thread
    /// may call the result, as long as the monitor lives.
    EventHook recording(EventHook hook) {
        return [this, hook = naming_cluster(std::move(hook), cluster_)](const Event& event) {
            if (event.level != Event::debug) record(event);
            if (hook) hook(event);
        };
    }

    // ----- On the loop ---------------------------------------------------------------------------

    struct Program {
        /// Adds what only the program knows.
        std::function<void(Report&)> complete_report;
        /// Begins a linearizable read of nothing, and calls on_read() if that succeeds. A follower
        /// has no other way to know that it has caught up.
        std::function<void()> begin_read;
        /// See ApplyTimes. It may be null.
        std::shared_ptr<const std::atomic<Time>> migrated_at = {};
    };

    /// `wake` asks for a turn, from any thread.
    void start(const Status& status, Program program, std::function<void()> wake) {
        stopwatch_.start(status);
        program_ = std::move(program);
        wake_ = std::move(wake);
    }

    void on_read() { has_read_ = true; }

    void before_poll(const Status& status) {
        poll_began_ = now_();
        if (has_read_ || !status.leader || poll_began_ < next_read_) return;
        next_read_ = poll_began_ + read_every;
        program_.begin_read();
    }

    /// Returns whether it is time to publish a report.
    bool after_poll(const Status& status, const auto& storage_figures) {
        const Time now = now_();
        stopwatch_.on_poll(status, poll_began_, now);
        stopwatch_.on_syncs(storage_figures.syncs, storage_figures.last);
        return is_wanted_ || now >= sampled_.taken + sample_every;
    }

    void publish(Report report) {
        program_.complete_report(report);
        report.taken = now_();
        // Only the first catch-up counts, or slow saves could take all replicas out of service.
        const MemberReport* own = report.find_member(report.raft.id);
        has_caught_up_ |= has_read_ && !(own && own->has_backlog);
        report.has_caught_up = has_caught_up_;
        report.cluster = cluster_;
        report.timings = stopwatch_.timings();
        report.apply_wait = stopwatch_.apply_wait(report.taken);
        std::lock_guard lock(mutex_);
        if (report.taken >= sampled_.taken + sample_every) sample(report);
        latest_ = std::move(report);
        is_wanted_ = false;
        published_.notify_all();
    }

    // ----- In one other thread -------------------------------------------------------------------

    /// Asks the loop for a new report, and waits briefly. If the loop does not respond, it returns
    /// the last report with `blocked_for` set.
    Report report() {
        const bool is_overdue = is_wanted_.exchange(true);
        std::unique_lock lock(mutex_);
        if (!is_overdue && !latest_.has_stopped) {
            lock.unlock();
            wake_();
            lock.lock();
            published_.wait_for(lock, wait_max, [this] { return !is_wanted_; });
        }
        Report report = latest_;
        if (is_wanted_ && !report.has_stopped) report.blocked_for = now_() - report.taken;
        if (program_.migrated_at) report.migrated_at = *program_.migrated_at;
        report.history = history_;
        report.events = events_;
        return report;
    }

    /// For the simulation, which cannot wait for the loop. The report may be a second old.
    Report last_report() {
        std::lock_guard lock(mutex_);
        return latest_;
    }

 private:
    static constexpr std::chrono::seconds sample_every{1};
    static constexpr std::chrono::milliseconds wait_max{250}, read_every{250};
    static constexpr std::size_t samples_max = 300, events_max = 50, event_bytes_max = 400;

    /// Some events end with the text of a user's exception, which may show the user's data.
    static std::string public_text_of(const Event& event) {
        const bool is_private = event.has_private_detail || event.level == Event::critical;
        const std::size_t colon = is_private ? event.text.find(':') : event.text.npos;
        return printable(event.text.substr(0, colon), event_bytes_max) +
               (colon == event.text.npos ? "" : " (see the log for details)");
    }

    void record(const Event& event) {
        RecentEvent recent{std::chrono::system_clock::now(), event.level, public_text_of(event)};
        std::lock_guard lock(mutex_);
        events_.push_back(std::move(recent));
        if (events_.size() > events_max) events_.pop_front();
    }

    /// Adds the rates since the last sample to the history. The loop calls it with the mutex held.
    void sample(const Report& report) {
        const Report before = std::exchange(sampled_, report);
        if (before.taken == Time{}) return;
        auto rate = [took = Seconds(report.taken - before.taken)](std::uint64_t count) {
            return static_cast<double>(count) / took.count();
        };
        const Timings& timings = report.timings;
        history_.push_back(
            {.time = std::chrono::system_clock::now(),
             .commands_per_second = rate(report.commands - before.commands),
             .entries_per_second = rate(timings.apply.count - before.timings.apply.count),
             .sync = timings.sync.mean_since(before.timings.sync),
             .commit = timings.commit.mean_since(before.timings.commit),
             .apply = timings.apply.mean_since(before.timings.apply)});
        if (report.overload && before.overload)
            history_.back().refusals_per_second =
                rate(report.overload->refusals - before.overload->refusals);
        if (history_.size() > samples_max) history_.pop_front();
    }

    std::string cluster_;
    Time (*now_)();
    std::function<void()> wake_;
    std::atomic<bool> is_wanted_ = false;

    // Only the loop changes these members.
    Stopwatch stopwatch_;
    Program program_;
    Time poll_began_, next_read_;
    bool has_read_ = false, has_caught_up_ = false;
    Report sampled_;

    std::mutex mutex_;  // It guards the members below.
    std::condition_variable published_;
    Report latest_;
    std::deque<Sample> history_;
    std::deque<RecentEvent> events_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_MONITOR_HPP
