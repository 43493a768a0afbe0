// Simulated time and processes. Everything that happens is an event of one thread, and all
// randomness comes from one seed.
//
// That thread is the test's own, and is called "the simulation's thread". The node's loop and its
// other threads become events in it. To wait midway, a job of SimulatedHost::async calls
// run_inside(), whereas the disk's workers and the machine's thread use a Fiber. A fiber counts as
// part of the simulation's thread, because the two never run at the same time. So the simulation
// needs no locks. Code that drives a run stands "between events": it calls
// SimulatedCluster::run_until.
#ifndef LITTLE_RAFT_NODE_SCHEDULER_HPP
#define LITTLE_RAFT_NODE_SCHEDULER_HPP

#include <deque>
#include <future>
#include <map>

#include "../../util/limits.hpp"
#include "../common/kit_parts.hpp"

namespace little_raft::node::detail::simulation {

using namespace std::chrono_literals;
using Action = std::function<void()>;

class Scheduler;
class Volume;
class Wires;

inline Duration draw_duration(Random& random, Duration below) {
    return Duration(random.below(static_cast<std::uint64_t>(below.count())));
}

inline Duration share_of(Duration time, double share) {
    return Duration(static_cast<Duration::rep>(static_cast<double>(time.count()) * share));
}

inline Duration transfer_time(std::uint64_t bytes, std::uint64_t bytes_per_second) {
    LITTLE_RAFT_ASSERT(bytes_per_second > 0, "a link has a bandwidth");
    return std::chrono::nanoseconds(bytes * 1'000'000'000 / bytes_per_second);
}

/// A run begins in 2030.
inline std::chrono::system_clock::time_point wall_time_at(Time time) {
    return std::chrono::sys_days(std::chrono::days(21'915)) +
           std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch());
}

/// One run of a program on a computer.
struct Process : std::enable_shared_from_this<Process> {
    Process(
        Scheduler& its_scheduler, Volume& its_volume, Wires& its_wires, std::size_t on_computer,
        std::uint64_t seed, Action its_before_poll = [] {})
        : scheduler(its_scheduler),
          volume(its_volume),
          wires(its_wires),
          computer(on_computer),
          random(seed),
          before_poll(std::move(its_before_poll)) {}

    /// What its steady clock shows at this time of the world.
    Time clock_at(Time time) const {
        return time + share_of(time.time_since_epoch(), clock_gain) + clock_offset;
    }
    /// How long the world takes until its steady clock has advanced by so much.
    Duration time_until_clock_advances(Duration by) const {
        return by - share_of(by, clock_gain / (1 + clock_gain));
    }

    /// The process whose code is running. The environment's static functions find their state here.
    static inline thread_local Process* current = nullptr;

    Scheduler& scheduler;
    Volume& volume;
    Wires& wires;
    std::size_t computer;
    Random random;
    Tuning tuning;
    Duration clock_offset = draw_duration(random, 1000h);
    double clock_gain = 0;          ///< With 0.02, its steady clock runs 2% too fast.
    bool has_coarse_ticks = false;  ///< Otherwise its coarse clock is exact.
    Duration wall_offset = {};
    Time paused_until = {};
    Time busy_until = {};  ///< The loop's events wait until then; see Scheduler::work.
    /// False from the moment of its death, which may be within an event. It has no effect then.
    bool is_alive = true;
    bool has_lost_power = false;         ///< Its connections were not closed.
    std::shared_ptr<void> async_worker;  ///< See SimulatedHost::async.
    bool lacks_threads = false;          ///< SimulatedHost::async fails.
    bool is_in_job = false;              ///< The running code is a job of async_worker.
    std::size_t events = 0;              ///< It counts the process's scheduled events.
    std::uint64_t turns = 0;             ///< It counts the turns of the loop.
    const Action before_poll;            ///< Called in each of those turns.
    /// Its jobs and its machine's thread took this long. probe_laws.hpp excuses such a delay.
    Duration time_off_loop = {};
};

/// Sets Process::current for a scope.
class InProcess {
 public:
    explicit InProcess(Process* process) : outer_(std::exchange(Process::current, process)) {}
    InProcess(const InProcess&) = delete;
    ~InProcess() { Process::current = outer_; }

 private:
    Process* outer_;
};

/// Runs events in the order of their times, and jumps over the time between them. Ties are broken
/// by a counter, so a run is repeatable. The events of a paused process wait, and those of a dead
/// process are dropped.
class Scheduler {
 public:
    /// Returns the time as the running code sees it, which includes that code's work().
    Time now() const { return now_ + running_.ahead; }
    /// Code takes time, too. This passes for all processes, so it must be short.
    void spend(Duration time) { now_ += time; }
    /// The loop that runs is busy for so long. The rest of its event happens that much later, and
    /// its other events wait. Its jobs and the other processes go on meanwhile.
    void work(Duration time) {
        if (!running_.is_loop) return spend(time);
        running_.ahead += time;
    }

    /// Schedules an event on the loop of `process`. Without a process, no pause or crash affects
    /// it.
    void after(Duration delay, Action action, Process* process = nullptr) {
        add(delay, std::move(action), process, /*is_loop=*/process != nullptr);
    }
    /// Schedules an event of another thread of the process. A busy loop does not delay that event.
    void after_in_background(Duration delay, Action action, Process& process) {
        add(delay, std::move(action), &process, /*is_loop=*/false);
    }

    /// Runs or postpones the next event. If none is due by `end`, it advances the time to `end` and
    /// returns false.
    bool run_one(Time end) {
        if (events_.empty() || events_.begin()->first.time > end) {
            now_ = std::max(now_, end);
            return false;
        }
        auto next = events_.extract(events_.begin());
        now_ = std::max(now_, next.key().time);
        const std::shared_ptr<Process> process = next.mapped().process;
        if (const auto later = find_later_place(next.key(), next.mapped())) {
            next.key() = *later;
            events_.insert(std::move(next));
            return true;
        }
        const InProcess in_process(process.get());
        const Action action = std::move(next.mapped().action);
        if (process) --process->events;
        add_to_trace(static_cast<std::uint64_t>(now_.time_since_epoch().count()));
        if (!process || process->is_alive) run(action, next.mapped());
        if (thrown_inside_) std::rethrow_exception(std::exchange(thrown_inside_, nullptr));
        return true;
    }

    /// Lets `time` pass within the current event, and runs the other events that come due. Their
    /// exceptions are rethrown after the current event, so that the node's code cannot catch them.
    void run_inside(Duration time) {
        const Time end = now_ + time;
        // These calls nest, also across processes. So an outer wait cannot end before this wait.
        for (auto& [process, its_end] : waits_)
            if (end > its_end) process->time_off_loop += end - std::exchange(its_end, end);
        waits_.emplace_back(Process::current, end);
        try {
            while (now_ < end && run_one(end)) continue;
        } catch (...) {
            thrown_inside_ = std::current_exception();
        }
        waits_.pop_back();
    }

    /// Called when no process is alive.
    void clear() {
        while (!events_.empty()) events_.extract(events_.begin());
    }

    /// Returns a digest of all events and written bytes, which shows whether two runs were equal.
    std::uint64_t trace() const { return trace_; }
    void add_to_trace(std::uint64_t number) { trace_ = mix(trace_, number); }
    void add_to_trace(std::string_view bytes) {
        add_to_trace(std::hash<std::string_view>()(bytes));
    }

 private:
    struct Event {
        std::shared_ptr<Process> process;
        Action action;
        bool is_loop;
    };
    struct Place {
        Time time;
        std::uint64_t number;  // Events of one time stay in order.

        bool operator<(const Place& other) const {
            return time != other.time ? time < other.time : number < other.number;
        }
    };
    struct Running {
        bool is_loop = false;
        Duration ahead = {};  // work() has put the event this far ahead of the world.
    };

    void add(Duration delay, Action action, Process* process, bool is_loop) {
        if (process && !process->is_alive) return;
        if (process) ++process->events;
        events_.emplace(
            Place{now() + std::max(delay, Duration{}), ++places_},
            Event{process ? process->shared_from_this() : nullptr, std::move(action), is_loop});
    }

    /// An event that waits for a busy loop keeps its number, so the loop's next turn does not
    /// overtake it.
    std::optional<Place> find_later_place(const Place& place, const Event& event) {
        const Process* process = event.process.get();
        if (!process || !process->is_alive) return std::nullopt;
        if (process->paused_until > now_) return Place{process->paused_until, ++places_};
        if (event.is_loop && process->busy_until > place.time)
            return Place{process->busy_until, place.number};
        return std::nullopt;
    }

    void run(const Action& action, const Event& event) {
        const Running outer = std::exchange(running_, {event.is_loop});
        action();
        if (running_.ahead > Duration{}) event.process->busy_until = now();
        running_ = outer;
    }

    Time now_ = {};
    Running running_;
    std::map<Place, Event> events_;
    std::uint64_t places_ = 0;
    std::uint64_t trace_ = 0;
    std::vector<std::pair<Process*, Time>> waits_;  // It has the open calls of run_inside().
    std::exception_ptr thrown_inside_;
};

/// Satisfies Host except for the jobs, which SimulatedHost adds.
struct SimulatedClock {
    struct Watchdog {
        explicit Watchdog(ReplicaId) {}
        void on_turn() {
            ++Process::current->turns;
            Process::current->before_poll();
        }
        void stop() {}
    };
    /// Simulated replicas share the test's allocator, and leave it alone.
    struct StoredLogMemory {
        explicit StoredLogMemory(Index) {}
        void advance(Index) {}
    };

    static Time now() {
        Process::current->scheduler.spend(100ns);
        return Process::current->clock_at(Process::current->scheduler.now());
    }
    /// As on Linux at its worst, it ticks every 10 ms, and now and then it misses five ticks.
    static Time coarse_now() {
        const Time exact = Process::current->clock_at(Process::current->scheduler.now());
        if (!Process::current->has_coarse_ticks) return exact;
        const Duration phase = exact.time_since_epoch() % 200ms;
        return exact - (phase < 60ms ? phase : phase % 10ms);
    }
    static std::chrono::system_clock::time_point wall_time() {
        return wall_time_at(Process::current->scheduler.now() + Process::current->wall_offset);
    }
    static std::uint64_t random_number() { return Process::current->random.next(); }
    static std::string random_bytes(std::size_t count) {
        std::string bytes(count, '\0');
        for (char& byte : bytes) byte = static_cast<char>(random_number());
        return bytes;
    }
    static Tuning tuning() { return Process::current->tuning; }
    /// Only the storage sleeps; see SimulatedDisk.
    static void sleep_for(Duration) {}
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SCHEDULER_HPP
