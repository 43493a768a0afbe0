// Files and background jobs of a simulated process. They replace the system's in the node's code,
// and act on Process::current, in the simulation's thread.
#ifndef LITTLE_RAFT_NODE_SIMULATED_DISK_HPP
#define LITTLE_RAFT_NODE_SIMULATED_DISK_HPP

#include <fcntl.h>
#include <sys/file.h>

#include <span>

#include "../../storage/direct_writer.hpp"
#include "../../storage/segment_format.hpp"
#include "simulated_machine_thread.hpp"
#include "volume.hpp"

namespace little_raft::node::detail::simulation {

/// Stands in for a thread that runs jobs in order. A job runs as one event, after the time that the
/// disk takes. The process can still die within it, before any of its operations. If the disk has a
/// bandwidth, a job also waits within each sync of the log. If the disk is limited, a job may wait
/// for room.
class SimulatedWorker {
 public:
    /// Without `may_wait`, the bytes of its jobs only delay the syncs of other workers.
    explicit SimulatedWorker(bool may_wait = true) { queue_->may_wait = may_wait; }
    SimulatedWorker(const SimulatedWorker&) = delete;
    ~SimulatedWorker() {
        while (queue_->waiting_job) queue_->resume();
    }

    void post(Action job) {
        queue_->jobs.push_back(std::move(job));
        schedule(queue_, *Process::current);
    }
    void drain() {
        while (queue_->has_work()) queue_->resume();
    }
    void stop() { drain(); }

 private:
    struct Queue {
        std::deque<Action> jobs;
        std::unique_ptr<Fiber> waiting_job;
        Duration wait = {};  // waiting_job resumes after this time.
        bool is_scheduled = false, may_wait = true;

        bool has_work() const { return waiting_job || !jobs.empty(); }

        /// Resumes the waiting job, or begins the next job. A fiber costs a thread, so a job gets a
        /// fiber only if the disk could make it wait.
        void resume() {
            std::unique_ptr<Fiber> fiber = std::move(waiting_job);
            if (!fiber) {
                Action job = std::move(jobs.front());
                jobs.pop_front();
                const Volume& volume = Process::current->volume;
                const bool stalls =
                    volume.faults.reads_stall_until > Process::current->scheduler.now();
                if (!may_wait || (volume.bytes_per_second == 0 && !volume.is_limited() && !stalls))
                    return job();
                fiber = std::make_unique<Fiber>(std::move(job));
            }
            if (const std::optional<Duration> waits = fiber->resume()) {
                wait = *waits;
                waiting_job = std::move(fiber);
            }
        }

        Duration draw_delay(Process& process) const {
            const Volume::Faults& faults = process.volume.faults;
            if (faults.hangs_until > process.scheduler.now()) return 100ms;
            if (waiting_job) return wait;
            return process.volume.least_latency + draw_duration(process.random, faults.latency);
        }
    };

    static void schedule(const std::shared_ptr<Queue>& queue, Process& process) {
        if (!queue->has_work() || std::exchange(queue->is_scheduled, true)) return;
        const Volume::Faults& faults = process.volume.faults;
        auto run = [queue, &process, &faults] {
            if (queue->has_work() && faults.hangs_until <= process.scheduler.now()) queue->resume();
            queue->is_scheduled = false;
            schedule(queue, process);
        };
        process.scheduler.after_in_background(queue->draw_delay(process), run, process);
    }

    std::shared_ptr<Queue> queue_ = std::make_shared<Queue>();
};

struct SimulatedHost : SimulatedClock {
    using Worker = SimulatedWorker;
    using MachineThread = SimulatedMachineThread;
    using Job = std::future<void>;

    /// These jobs run in order, so one may wait for an earlier one.
    template <class Work>
    static Job async(Work work) {
        if (Process::current->lacks_threads)
            throw std::system_error(make_error_code(std::errc::resource_unavailable_try_again));
        auto task = std::make_shared<std::packaged_task<void()>>(std::move(work));
        std::shared_ptr<void>& worker = Process::current->async_worker;
        if (!worker) worker = std::make_shared<SimulatedWorker>(/*may_wait=*/false);
        static_cast<SimulatedWorker*>(worker.get())->post([task] {
            Process::current->is_in_job = true;
            (*task)();
            Process::current->is_in_job = false;
        });
        return task->get_future();
    }

    /// With a chance of 1 in `once_in`, stalls the current job or machine's thread, while all else
    /// goes on, including its own loop. The caller must hold no lock.
    static void let_others_run(std::uint64_t once_in) {
        Process& process = *Process::current;
        const bool is_off_loop = process.is_in_job || MachineThread::is_current();
        if (!is_off_loop || !process.random.one_in(once_in)) return;
        const Duration longest = process.random.one_in(50) ? Duration(1500ms) : 20ms;
        take_time(draw_duration(process.random, longest));
    }

    /// Keeps the current loop, job or machine's thread busy for `time`. A job must hold no lock.
    static void take_time(Duration time) {
        Process& process = *Process::current;
        if (process.is_in_job || MachineThread::is_current()) process.time_off_loop += time;
        if (MachineThread::is_current()) return Fiber::wait(time);
        if (!process.is_in_job) return process.scheduler.work(time);
        process.is_in_job = false;
        process.scheduler.run_inside(time);
        process.is_in_job = true;
    }
};

/// Begins an operation that changes the volume.
inline Volume& operate(const std::string& what) {
    Volume& volume = Process::current->volume;
    if (!volume.begin_operation(what)) throw DiskError::of_code("cannot " + what, EIO);
    return volume;
}

/// Returns how the process appends to its log. The choice is derived from its clock's offset, so
/// Step::clock_jump can change the choice while the process runs.
inline Volume::Appends appends_of(const Process& process) {
    if (process.volume.copies_on_write) return Volume::Appends::through_cache;
    const auto draw = mix(static_cast<std::uint64_t>(process.clock_offset.count()), 0) % 6;
    return process.volume.appends.value_or(Volume::Appends{std::min(static_cast<int>(draw), 2)});
}

class SimulatedFile {
 public:
    SimulatedFile(const std::string& path, int flags) : path_(path), inode_(volume_.find(path)) {
        if (!volume_.take_descriptor()) throw DiskError::of_code("cannot open " + path, EMFILE);
        if (!inode_ && (flags & O_CREAT) && volume_.find(Volume::parent_of(path)))
            inode_ = operate("open " + path).create(path);
        if (!inode_) throw DiskError::of_code("cannot open " + path, ENOENT);
        if ((flags & O_TRUNC) && !inode_->visible.empty()) truncate(0);
    }
    SimulatedFile(const SimulatedFile&) = delete;
    ~SimulatedFile() {
        if (holds_lock_) inode_->is_locked = false;
    }

    const std::string& path() const { return path_; }
    std::uint64_t size() const { return inode_->visible.size(); }
    std::size_t read(std::uint64_t offset, std::span<char> into) const {
        const bool is_segment =
            path_.starts_with("/data/raft.") || path_.starts_with("/data/kept/");
        if (is_segment && into.size() > log_marker_size) return read_kept_log(offset, into);
        return copy(offset, into);
    }
    std::string read_all() const { return inode_->visible; }
    std::string read_past_cache(std::uint64_t offset, std::size_t size) const {
        const std::string& durable = inode_->durable;
        return offset < durable.size() ? durable.substr(as_size(offset), size) : "";
    }
    void seek(std::uint64_t offset) { offset_ = offset; }
    void write(std::string_view bytes) {
        if (bytes.empty()) return;
        operate("write " + path_);
        const std::size_t reused = volume_.copies_on_write ? 0 : inode_->visible.size();
        const std::size_t overwritten = reused - std::min(reused, offset_);
        const std::string_view fitting =
            bytes.substr(0, overwritten + volume_.bytes_free().value_or(bytes.size()));
        Process::current->scheduler.add_to_trace(fitting);
        inode_->change({offset_, std::string(fitting), bypasses_cache_});
        volume_.use_bandwidth(fitting, Process::current->scheduler.now());
        offset_ += fitting.size();
        if (fitting.size() == bytes.size()) return;
        ++volume_.errors_injected;
        volume_.was_limited = true;
        throw DiskError::of_code("cannot write " + path_, ENOSPC);
    }
    void truncate(std::uint64_t size) {
        operate("cut " + path_);
        inode_->change({size, std::nullopt});
    }
    void bypass_cache() {
        bypasses_cache_ = appends_of(*Process::current) != Volume::Appends::through_cache;
    }
    bool bypasses_cache() const { return bypasses_cache_; }
    bool syncs_direct_writes() const { return bypasses_cache_; }
    void sync() {
        if (volume_.begin_operation(path_)) return inode_->sync();
        // As in Linux, what failed stays visible, and no later sync writes it.
        if (Process::current->is_alive) inode_->unsynced.clear();
        throw DiskError::of_code("cannot sync " + path_, EIO);
    }
    void sync_data() {
        if (volume_.bytes_per_second > 0)
            Fiber::wait(volume_.busy_until - Process::current->scheduler.now());
        sync();
    }
    void write_back(std::uint64_t, std::uint64_t) { SimulatedHost::let_others_run(40); }
    void drop_from_cache(std::uint64_t, std::uint64_t) const {}
    void free_if_deleted() const {}
    bool lock(int = LOCK_EX) { return holds_lock_ = !std::exchange(inode_->is_locked, true); }
    void require_in_place() const {
        if (volume_.find(path_) != inode_) throw DiskError::of_removal(path_);
    }

 private:
    friend class SimulatedPage;

    std::size_t copy(std::uint64_t offset, std::span<char> into) const {
        return inode_->visible.copy(into.data(), into.size(), std::min(offset, size()));
    }

    /// Reads with the faults of the kept log. A start is not affected, because it uses read_all().
    std::size_t read_kept_log(std::uint64_t offset, std::span<char> into) const {
        Process& process = *Process::current;
        const Volume::Faults& faults = volume_.faults;
        if (const Duration stall = faults.reads_stall_until - process.scheduler.now(); stall > 0s)
            Fiber::is_current() ? Fiber::wait(stall) : process.scheduler.work(stall);
        const std::size_t count = copy(offset, into);
        if (process.scheduler.now() >= faults.reads_damaged_until || count == 0) return count;
        if (faults.reports_damage) throw DiskError::of_code("cannot read " + path_, EIO);
        into[process.random.index(count)] ^= 1;
        return count;
    }

    Volume& volume_ = Process::current->volume;
    std::string path_;
    std::shared_ptr<Inode> inode_;
    std::size_t offset_ = 0;
    bool holds_lock_ = false, bypasses_cache_ = false;
};

/// Stands in for MappedPage.
class SimulatedPage {
 public:
    explicit SimulatedPage(const SimulatedFile& file) : inode_(file.inode_) {}

    bool is_usable() const { return true; }
    void overwrite(std::string_view bytes) {
        if (Process::current->is_alive) inode_->change({0, std::string(bytes)});
    }

 private:
    std::shared_ptr<Inode> inode_;
};

/// Stands in for AioWriter. The bytes reach the disk in one job, and become durable at its end.
class SimulatedDirectWriter {
 public:
    /// Called on the loop when a write has ended.
    std::function<void()> on_end;

    bool is_available() const { return appends_of(process_) == Volume::Appends::direct_on_loop; }

    bool submit(SimulatedFile& file, std::uint64_t offset, std::string_view bytes) {
        if (offset + bytes.size() > file.size())
            throw std::logic_error("a direct append that extends its file blocks the loop");
        if (process_.random.one_in(32)) return false;
        worker_.post([this, &file, offset, bytes] {
            result_ = write(file, offset, bytes);
            process_.scheduler.after(
                {}, [life = std::weak_ptr(self_)] { tell_loop(life); }, &process_);
        });
        return true;
    }
    std::optional<DirectResult> poll() { return std::exchange(result_, std::nullopt); }
    DirectResult wait() {
        worker_.drain();
        return poll().value();
    }

 private:
    static void tell_loop(const std::weak_ptr<SimulatedDirectWriter*>& life) {
        if (const auto self = life.lock(); self && (*self)->on_end) (*self)->on_end();
    }

    /// Now and then the system declines a write, of which a part may have reached the disk.
    DirectResult write(SimulatedFile& file, std::uint64_t offset, std::string_view bytes) {
        const bool declines = process_.random.one_in(16);
        try {
            file.seek(offset);
            file.write(declines ? bytes.substr(0, bytes.size() / 2) : bytes);
            if (declines) return {};
            file.sync_data();
        } catch (const DiskError& error) {
            return {.error = error.code};
        }
        ++process_.volume.direct_appends;
        return {.is_durable = true};
    }

    Process& process_ = *Process::current;
    std::shared_ptr<SimulatedDirectWriter*> self_ = std::make_shared<SimulatedDirectWriter*>(this);
    std::optional<DirectResult> result_;
    SimulatedWorker worker_;  // It is declared last, because its jobs use the other members.
};

/// Satisfies Disk.
struct SimulatedDisk : SimulatedHost {
    using File = SimulatedFile;
    using DirectWriter = SimulatedDirectWriter;
    using MappedPage = SimulatedPage;

    /// The log's blocks and its spare files suit the small segments of a run.
    static Tuning tuning() { return with_small_log(SimulatedHost::tuning()); }
    static Tuning with_small_log(Tuning lowered) {
        lowered.log_block_bytes = Inode::block_bytes;
        lowered.spare_segments_max = 2;
        return lowered;
    }

    /// The storage sleeps while it waits for room. A job without a fiber cannot wait, because the
    /// disk filled after that job began. The fault ends instead.
    static void sleep_for(Duration time) {
        Fiber::is_current() ? Fiber::wait(time) : volume().faults.capacity.reset();
    }

    static bool exists(const std::string& path) { return volume().find(path) != nullptr; }
    static bool is_regular_file(const std::string& path) {
        return exists(path) && !volume().find(path)->is_directory;
    }
    static std::vector<std::string> list(const std::string& directory) {
        return volume().list(directory);
    }
    static std::vector<std::string> list_directories(const std::string& directory) {
        return volume().list(directory, true);
    }
    static bool is_same_file(const std::string& one, const std::string& other) {
        return exists(one) && volume().find(one) == volume().find(other);
    }
    static std::uint64_t size_of(const std::string& file) {
        if (!exists(file)) throw DiskError::of_code("cannot measure " + file, ENOENT);
        return volume().find(file)->visible.size();
    }
    static std::optional<std::uint64_t> free_bytes(const std::string&) {
        volume().shortages += volume().is_limited();
        volume().was_limited |= volume().is_limited();
        return volume().bytes_free();
    }
    static std::string absolute(const std::string& path) { return path; }
    static bool is_in(const std::string& file, const std::string& directory) {
        return Volume::parent_of(file) == directory;
    }

    static void make_directories(const std::string& directory) {
        if (!exists(directory)) operate("make " + directory).create(directory, true);
    }
    static void sync_parents(const std::string&) { operate("sync /").sync_root(); }
    static void rename(const std::string& from, const std::string& to) {
        if (!exists(from)) throw DiskError::of_code("cannot rename " + from, ENOENT);
        operate("rename " + from).rename(from, to);
    }
    static void link(const std::string& from, const std::string& to) {
        if (!exists(from)) throw DiskError::of_code("cannot link " + from, ENOENT);
        operate("link " + to).link(from, to);
    }
    static void remove(const std::string& file) {
        if (exists(file)) operate("remove " + file).remove(file);
    }
    static void remove_tree(const std::string& path) {
        for (const bool of_directories : {false, true})
            for (const std::string& name : volume().list(path, of_directories))
                remove_tree(path + "/" + name);
        remove(path);
    }
    static void discard(const std::string& file) {
        if (exists(file) && Process::current->is_alive) volume().remove(file);
    }

 private:
    static Volume& volume() { return Process::current->volume; }
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SIMULATED_DISK_HPP
