// The replicated state of a running replica, and the jobs that save, load and digest it. After a
// failure, nothing touches that state any more.
#ifndef LITTLE_RAFT_NODE_STATE_KEEPER_HPP
#define LITTLE_RAFT_NODE_STATE_KEEPER_HPP

#include "../cluster/environment.hpp"
#include "../cluster/health/health.hpp"
#include "../cluster/health/work_report.hpp"
#include "../cluster/snapshots/snapshot_turns.hpp"
#include "../util/out_of_memory.hpp"
#include "calls/time_slice.hpp"
#include "snapshots/replay_check.hpp"
#include "snapshots/state_digests.hpp"

namespace little_raft::node::detail {

/// Entries, reads and snapshot jobs all need the user's machine, and none may see a half-changed
/// state. So reads and saves begin only while is_at_rest() holds. An exception inside attempt()
/// stops the replica. The methods run on the loop unless they say otherwise; a recovery calls them
/// in its own thread.
template <Environment Env>
class StateKeeper {
    using Disk = typename Env::Disk;

 public:
    using Storage = DiskStorage<Proposal, Membership, Disk>;
    using Files = StateFiles<Disk>;
    using Jobs = StateJobs<Disk>;

    /// The storage outlives this. The keeper supplies `hooks.database` itself.
    StateKeeper(MachineFunctions functions, Storage& storage, StateHooks hooks, Logger log,
                LoopSignals loop)
        : storage_(storage),
          log_(std::move(log)),
          loop_(std::move(loop)),
          thread_(functions.has_thread ? std::make_unique<typename Env::MachineThread>() : nullptr),
          state_(std::move(functions), with_files(std::move(hooks)), Env::tuning(), log_,
                 access_to_thread()) {}
    StateKeeper(const StateKeeper&) = delete;
    ~StateKeeper() {
        executor().close();
        await_machine();
    }

    ReplicatedState& state() { return state_; }
    const ReplicatedState& state() const { return state_; }
    MachineExecutor& executor() { return state_.executor(); }
    Files& files() { return files_; }
    Jobs& jobs() { return jobs_; }
    const Jobs& jobs() const { return jobs_; }
    StateDigests<Disk>& digests() { return digests_; }
    ReplayCheck<Disk>& replay_check() { return replay_check_; }
    const ReplayCheck<Disk>& replay_check() const { return replay_check_; }

    /// Whether the state may be read or saved now.
    bool is_at_rest() const {
        return error_.empty() && !jobs_.is_busy() && !state_.is_inside_entry() &&
               !files_.is_in_doubt() && !replay_check_.is_in_doubt();
    }

    /// Whether reads must wait, because the state may be one that the cluster never had.
    bool is_unconfirmed() const {
        return replay_check_.is_in_doubt() || state_.initial().is_provisional();
    }

    /// Called before each poll. Returns true if the save of a snapshot has come further.
    bool advance() {
        attempt([this] {
            executor().advance();
            jobs_.advance(log_);
            digests_.advance();
            replay_check_.advance();
        });
        if (thread_) watch_thread();
        return save_job_ && save_job_->report(Env::now(), log_);
    }

    /// Waits for the function that runs in the machine's thread. Any other thread may call it.
    void await_machine() {
        if (thread_) thread_->drain();
    }

    /// `take` is called on the loop, unless the replica stops.
    void ask_next_timer(std::function<void(std::optional<WallTime>)> take) {
        LITTLE_RAFT_ASSERT(is_at_rest() && state_.functions().on_timer, "timers can be asked for");
        const auto ask = [this] {
            try {
                return state_.runner().next_timer();
            } catch (const std::exception& wrong) {
                throw std::runtime_error(fmt::format("next_timer() failed: {}", cause_of(wrong)));
            }
        };
        attempt([&] { executor().look(ask, std::move(take)); });
    }

    // ----- Failures ------------------------------------------------------------------------------

    /// Safety: once this is set, nobody knows the state. Nothing is applied, read or saved any
    /// more.
    const std::string& error() const { return error_; }
    /// The user's machine is not called any more. Safety: the replica must get no further message,
    /// because a snapshot in it would not be saved.
    void freeze() { error_ = "the state machine has stopped"; }

    /// Safety: the storage stops, too, or the replica would cut its log for a snapshot that failed.
    template <class Work>
    void attempt(const Work& work) {
        if (!error_.empty()) return;
        try {
            work();
        } catch (const std::exception& wrong) {
            error_ = std::string("the state machine cannot continue: ") + cause_of(wrong);
        } catch (...) {
            error_ =
                "the state machine cannot continue: it threw something that is not a "
                "std::exception";
        }
        if (!error_.empty()) loop_.fail(error_);
    }

    // ----- Entries of the node's own -------------------------------------------------------------

    /// Applies an entry of verify(). Returns false while that entry must wait for a job.
    bool take_digest() {
        if (!error_.empty() || digests_.take(state_.position().index)) return true;
        if (digests_.waits_to_begin()) loop_.wake();
        return false;
    }

    enum class Upgrade { waits_for_directory, is_recorded_now, is_not_new };

    /// Called before an entry raises the version. Safety: once the hook has changed a database, no
    /// earlier program may open that database.
    Upgrade prepare_upgrade(std::uint64_t version) {
        if (version != cluster_.node_version + 1 || !records_node_version_ || !error_.empty())
            return Upgrade::is_not_new;
        record_node_version(version);
        if (storage_.durable_node_version() < version) return Upgrade::waits_for_directory;
        return version == storage_.node_version() ? Upgrade::is_recorded_now : Upgrade::is_not_new;
    }
    /// A recovery calls this, because it also applies entries that a later leader could still
    /// overrule.
    void leave_node_version_unrecorded() { records_node_version_ = false; }

    /// Tells the storage what the ClusterState says now.
    void record_cluster_state() {
        if (!cluster_.identity.empty()) {
            record_node_version(cluster_.node_version);
            storage_.save_identity(cluster_.identity);
            attempt([this] { files_.on_identity(); });
        }
        storage_.raise_cluster_version(cluster_.version);
    }

    // ----- Snapshots -----------------------------------------------------------------------------

    /// Takes the state in this thread, and tells the storage nothing of the cluster that it comes
    /// from. The snapshot may be null.
    void load(const typename Storage::OpenSnapshot& snapshot) {
        const std::uint64_t size = snapshot ? snapshot->size() : 0;
        attempt([&] { files_.load(snapshot, log_progress<Env>("loading the state", size, log_)); });
    }

    /// Called once the stored state is loaded. Throws if this program's initial state could change
    /// the results of the stored log.
    void check_initial_state() {
        InitialState& initial = state_.initial();
        if (cluster_.identity.empty()) initial.capture();
        if (storage_.open_snapshot()) {
            const auto types = from_bytes<SnapshotTypes>(cluster_.types_of_writer);
            initial.start_from_snapshot(types && types->is_well_formed() ? types->state
                                                                         : DescribedType{});
        } else {
            initial.start_from_log();
        }
    }

    /// See SnapshotAdapter for begin_save(), take_saved_size() and give_up_save().
    void begin_save(std::shared_ptr<typename Storage::Draft> draft,
                    std::function<void(typename Storage::Draft&)> install) {
        // Safety: a recovery from that snapshot would migrate the database a second time.
        if (storage_.node_version() > cluster_.node_version &&
            state_.runner().is_behind_database(state_.position().index + 1))
            throw std::runtime_error(
                "the database has already been migrated to a newer application version, but the "
                "log has not been applied that far. Snapshots resume once this replica catches "
                "up; if it does not, check that its cluster has a leader");
        save_job_ = jobs_.save(Files::Target::snapshot, std::move(draft), std::move(install),
                               std::move(cancelled_save_));
    }
    std::optional<std::uint64_t> take_saved_size() {
        if (!save_job_ || !save_job_->has_ended()) return std::nullopt;
        std::exchange(save_job_, nullptr)->rethrow_failure();
        const std::uint64_t size = storage_.open_snapshot()->size();
        const bool is_copy =
            state_.functions().database() && storage_.snapshots().linked_bytes() == 0;
        size_of_whole_copy_ = is_copy ? size : 0;
        return size;
    }
    void give_up_save() {
        if (save_job_) cancelled_save_ = std::move(save_job_);
        if (cancelled_save_) cancelled_save_->cancel();
    }

    /// The size of the last checkpoint that this replica has saved, or 0 if that has linked files.
    std::uint64_t size_of_whole_copy() const { return size_of_whole_copy_; }

    /// Returns how far the save of this replica's own snapshot has come. A save that hangs counts
    /// as none.
    SavePhase save_phase(const SnapshotFailures& failures) const {
        if (!save_job_ || failures.hangs(Env::now())) return SavePhase::none;
        return jobs_.is_busy() ? SavePhase::holds_state : SavePhase::finishes;
    }

    /// `received` are the bytes of a leader's snapshot that is arriving.
    void list_snapshot_work(std::vector<NodeSnapshotWork>& work,
                            std::optional<std::uint64_t> received) const {
        if (save_job_) work.push_back({NodeSnapshotWork::saving, save_job_->bytes_done()});
        if (received) work.push_back({NodeSnapshotWork::receiving, *received});
        if (const auto* job = jobs_.load_job())
            work.push_back({NodeSnapshotWork::loading,
                            std::min(job->bytes_done(), jobs_.load_size()), jobs_.load_size()});
    }

    void report_jobs(std::vector<SnapshotReport>& jobs) const {
        if (save_job_) jobs.push_back(report_job(SnapshotActivity::saving, save_job_->progress()));
        if (const auto* job = jobs_.load_job())
            jobs.push_back(
                report_job(SnapshotActivity::loading, job->progress(), jobs_.load_size()));
        if (const auto* job = digests_.job())
            jobs.push_back(report_job(SnapshotActivity::digest, job->progress()));
    }

 private:
    static constexpr Duration first_warning = std::chrono::seconds(5);
    static constexpr Duration warning_interval = std::chrono::minutes(1);
    static constexpr std::chrono::milliseconds thread_slice{10};

    StateHooks with_files(StateHooks hooks) {
        hooks.database = Files::hooks_of(files_);
        return hooks;
    }

    std::optional<MachineExecutor::Thread> access_to_thread() const {
        if (!thread_) return std::nullopt;
        auto* thread = thread_.get();
        return MachineExecutor::Thread{
            .post = [thread](std::function<void()> job) { thread->post(std::move(job)); },
            .drain = [thread] { thread->drain(); },
            .wake_loop = loop_.wake,
            .now = Env::now,
            .run_slice = run_slice};
    }

    /// Runs in the machine's thread. After each slice, the loop hears of the progress, and can end
    /// the work.
    static Duration run_slice(const std::function<bool()>& step) {
        TimeSlice<Env> slice(thread_slice);
        while (step())
            if (slice.is_over_promptly()) break;
        return Env::now() - slice.began;
    }

    void watch_thread() {
        const Duration waited = executor().waited();
        if (waited < first_warning) warn_after_ = first_warning;
        if (waited < warn_after_) return;
        log_.warn(
            "a function on the state machine's thread has not returned after {} s. Is it waiting "
            "for one of the node's futures?",
            waited / std::chrono::seconds(1));
        warn_after_ = waited + warning_interval;
    }

    void record_node_version(std::uint64_t version) {
        if (records_node_version_ && version > storage_.node_version())
            storage_.save_node_version(version);
    }

    Storage& storage_;
    Logger log_;
    LoopSignals loop_;
    // The pointer is null if the machine runs on the loop.
    std::unique_ptr<typename Env::MachineThread> thread_;
    Duration warn_after_ = first_warning;
    ReplicatedState state_;
    const ClusterState& cluster_ = state_.cluster;
    bool records_node_version_ = true;
    std::uint64_t size_of_whole_copy_ = 0;
    std::string error_;
    Files files_{state_, storage_, log_};
    Jobs jobs_{files_, loop_.wake};
    StateDigests<Disk> digests_{state_, jobs_};
    ReplayCheck<Disk> replay_check_{state_, jobs_, log_, loop_.wake};
    std::unique_ptr<typename Jobs::Job> save_job_;
    // A cancelled save, which a leader's snapshot has overtaken.
    std::unique_ptr<typename Jobs::Job> cancelled_save_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_STATE_KEEPER_HPP
