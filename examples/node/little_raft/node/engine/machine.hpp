// A Node's replicated state as a Replica sees it: proposals, reads and snapshots.
#ifndef LITTLE_RAFT_NODE_MACHINE_HPP
#define LITTLE_RAFT_NODE_MACHINE_HPP

#include "../cluster/environment.hpp"
#include "../cluster/snapshot_adapter.hpp"
#include "calls/proposal_queue.hpp"
#include "calls/proposer.hpp"
#include "calls/read_queue.hpp"
#include "calls/watches.hpp"
#include "checks/state_digests.hpp"

namespace little_raft::node {

namespace detail {

/// Satisfies StateMachine, LinearizableReads, and all that the library offers for large snapshots.
template <Environment Env>
class BasicMachine : public SnapshotAdapter<BasicMachine<Env>, Proposal, typename Env::Disk> {
    using Disk = typename Env::Disk;
    using Adapter = SnapshotAdapter<BasicMachine, Proposal, Disk>;
    friend Adapter;

 public:
    using typename Adapter::Storage;
    using Files = StateFiles<Disk>;
    using Jobs = StateJobs<Disk>;
    using Transition = Proposal;
    /// Stands for all reads that were asked for together.
    struct Read {};

    /// Storage and proposer outlive this.
    BasicMachine(Service service, Storage& storage, Proposer& proposer, Logger log = {})
        : BasicMachine(std::move(service), storage, proposer, std::move(log),
                       LoopSignals::without_driver(storage)) {}
    BasicMachine(Service service, Storage& storage, Proposer& proposer, Logger log,
                 const LoopSignals& loop)
        : Adapter(storage, loop, log, Files::read_front),
          storage_(storage),
          proposer_(proposer),
          log_(std::move(log)),
          state_(
              std::move(service),
              [&proposer](const SessionReply& reply) { proposer.on_reply(reply); }, Env::tuning(),
              log_) {
        proposer_.set_needs_time(state_.service().needs_time());
        proposer_.can_read = [this](const Answer& kept) { return state_.runner().can_read(kept); };
        state_.on_early_answers = std::bind_front(&Proposer::on_early_answers, &proposer);
    }
    BasicMachine(const BasicMachine&) = delete;

    /// Safety: once this is set, nobody knows the state. Nothing is applied, read or saved any
    /// more.
    const std::string& error() const { return error_; }
    /// The user's machine is not called any more. Safety: the replica must get no further message,
    /// because a snapshot in it would not be saved.
    void freeze() { error_ = "the state machine has stopped"; }
    /// The constructor of Replica has returned: the next snapshot is a leader's. Throws what
    /// prevents a start.
    void started() {
        if (!storage_.open_snapshot()) files_.load(nullptr, ignore_bytes);
        Adapter::started();
    }
    /// Called before each poll.
    void advance() {
        answered_in_turn_ = 0;
        attempt([this] {
            jobs_.advance(log_);
            digests_.advance();
        });
        if (save_job_ && save_job_->report(Env::now(), log_)) this->on_save_progress(Env::now());
    }

    void propose(ReplicaId from, Proposal proposal) { proposals_.add(from, std::move(proposal)); }

    /// Once for each leader. False: that was done already.
    bool propose_identity(const std::string& identity) {
        if (std::exchange(proposed_identity_, true)) return false;
        const std::uint64_t version = state_.service().version_min;
        if (version == first_node_version)
            propose({}, {.command = Batch{{}, identity}});
        else
            propose({}, {.command = BeginAtNodeVersion{version, identity}});
        return true;
    }

    std::uint64_t cluster_version() const { return cluster_.version; }
    void propose_cluster_version(std::uint64_t version) {
        propose({}, {.sequence = version, .command = RaiseClusterVersion{version}});
    }

    void on_leader_change() {
        proposals_.on_leader_change();
        proposed_identity_ = false;
    }

    /// Called for each entry of verify() that is applied, with its sequence.
    std::function<void(std::uint64_t, Index)> on_verify_entry = [](std::uint64_t, Index) {};

    /// Called when an entry or a snapshot may have changed the ClusterState.
    std::function<void()> on_cluster_change = [] {};
    /// For a recovery, which also applies entries that a later leader could still overrule.
    void leave_node_version_unrecorded() { records_node_version_ = false; }

    const ProposalQueue& proposals() const { return proposals_; }
    ReplicatedState& state() { return state_; }
    Files& files() { return files_; }
    Jobs& jobs() { return jobs_; }
    StateDigests<Disk>& digests() { return digests_; }
    /// Whether the state may be read or saved now.
    bool is_at_rest() const {
        return error_.empty() && !jobs_.is_busy() && !state_.is_inside_entry() &&
               !files_.is_in_doubt();
    }

    /// Of this replica's own snapshot. One that hangs counts as none.
    SavePhase save_phase() const {
        if (!save_job_ || this->snapshot_failures().hangs(Env::now())) return SavePhase::none;
        return jobs_.is_busy() ? SavePhase::holds_state : SavePhase::finishes;
    }

    void list_snapshot_work(std::vector<NodeSnapshotWork>& work) const {
        if (save_job_) work.push_back({NodeSnapshotWork::saving, save_job_->bytes_done()});
        if (const auto bytes = this->bytes_received())
            work.push_back({NodeSnapshotWork::receiving, *bytes});
        if (const auto* job = jobs_.load_job())
            work.push_back({NodeSnapshotWork::loading, job->bytes_done(), jobs_.load_size()});
    }

    /// See ReadQueue.
    std::size_t read_count() const { return reads_.size(); }
    ReadQueue<Env>& reads() { return reads_; }
    /// Those that found too many others, since the start.
    std::uint64_t refused_watches() const { return refused_watches_; }
    void add_read(Call call) { reads_.add(std::move(call)); }
    bool has_reads() const { return reads_.size() > 0; }
    bool ask_for_reads() { return reads_.maybe_begin_round(); }
    void expire_reads(Time now, const std::string& why) { reads_.expire(now, why); }
    void expire_watches(Time now, const std::string& why) { watches_.expire(now, why); }
    Time first_watch_deadline() const { return watches_.first_deadline(); }
    /// Serves the reads that are ready, and watches, after a poll. Returns when it wants to be
    /// called again.
    Time serve_at_rest(Index applied) {
        if (!is_at_rest()) return never;
        serve_reads();
        const Time for_watches = watches_.advance(applied);
        return reads_.has_ready() ? Time{} : for_watches;
    }

    /// Precondition: it is at rest, and has timers.
    std::optional<WallTime> next_timer() {
        std::optional<WallTime> due;
        attempt([&] {
            try {
                due = state_.runner().next_timer();
            } catch (const std::exception& wrong) {
                throw std::runtime_error(fmt::format("next_timer() failed: {}", wrong.what()));
            }
        });
        return due;
    }

    void note_members(const Membership& membership) { state_.note_members(membership); }
    bool was_member(ReplicaId id) const { return cluster_.ids.contains(id); }
    std::uint64_t next_id() const {
        return cluster_.ids.empty() ? 0 : cluster_.ids.rbegin()->value + 1;
    }

    /// Takes the state, and tells the storage nothing of the cluster that it comes from. The
    /// snapshot may be null.
    void load_backup(const typename Storage::OpenSnapshot& backup) {
        const std::uint64_t size = backup ? backup->size() : 0;
        attempt([&] { files_.load(backup, log_progress<Env>("loads the state", size, log_)); });
    }
    void load_stored(const typename Storage::OpenSnapshot& snapshot) {
        load_backup(snapshot);
        if (error_.empty()) on_cluster_state();
    }

    // ----- What the library calls ----------------------------------------------------------------

    std::vector<Proposal> get_pending_transitions() {
        std::vector<Proposal> taken = proposals_.take();
        for (Proposal& proposal : taken) proposal.stamp(time_for(proposal));
        return taken;
    }
    void register_raft_position(LogPosition position) { state_.set_position(position); }
    /// Liveness: a batch of costly commands is applied in steps, so that heartbeats go on.
    RaftApplyStep apply_transition(const Proposal& proposal) {
        if (proposal.holds<VerifyState>()) return take_digest(proposal);
        if (proposal.holds<RaiseNodeVersion>() && !prepare_upgrade(proposal))
            return RaftApplyStep::not_now;
        if (maybe_end_turn()) return RaftApplyStep::not_now;
        TimeSlice<Env> slice;
        std::uint64_t commands = 1;
        const auto should_pause = [&] {
            if (slice.is_over_promptly()) return true;
            ++commands;
            return false;
        };
        bool is_done = true;
        attempt([&] { is_done = state_.apply(proposal, should_pause); });
        if (proposal.client == ClientId{}) on_cluster_state();
        if (!proposal.commands().empty()) {
            const Duration took = Env::now() - slice.began;
            if (proposer_.is_own(proposal)) answered_in_turn_ += commands;
            proposer_.on_apply_step(commands, took);
            reads_.on_apply_step(took);
        }
        return is_done ? RaftApplyStep::done : RaftApplyStep::partly;
    }
    void register_transition_state(const Proposal::Id& id, TransitionState state) {
        proposals_.on_state(id, state);
    }

    std::vector<Read> get_pending_reads() { return std::vector<Read>(reads_.take_round() ? 1 : 0); }
    void apply_read(const Read&) {
        if (!error_.empty() || files_.is_in_doubt()) return reads_.abandon_round();
        reads_.confirm_round();
        serve_reads();
    }
    void abandon_read(const Read&) { reads_.abandon_round(); }

    bool is_raft_state_busy() const { return jobs_.is_busy(); }

 private:
    // ----- What the adapter calls ----------------------------------------------------------------

    void begin_save(std::shared_ptr<typename Storage::Draft> draft, auto install) {
        // Safety: a recovery from that snapshot would migrate the database a second time.
        if (storage_.node_version() > cluster_.node_version &&
            state_.runner().is_behind_database(state_.position().index + 1))
            throw std::runtime_error("the database has an upgrade that the log has yet to reach");
        save_job_ =
            jobs_.save(Files::Target::snapshot, std::move(draft), install, std::move(given_up_));
    }

    std::optional<std::uint64_t> take_saved_size() {
        if (!save_job_ || !save_job_->has_ended()) return std::nullopt;
        std::exchange(save_job_, nullptr)->rethrow_failure();
        return storage_.open_snapshot()->size();
    }

    void give_up_save() {
        if (save_job_) given_up_ = std::move(save_job_);
        if (given_up_) given_up_->cancel();
    }

    void begin_load(const typename Storage::OpenSnapshot& snapshot, std::string_view front) {
        digests_.on_snapshot();
        jobs_.load(snapshot, front, [this] { on_cluster_state(); });
        proposer_.on_snapshot();
    }

    // ---------------------------------------------------------------------------------------------

    void serve_reads() {
        reads_.serve([this](Call watch) {
            if (!watches_.is_full()) return watches_.add(std::move(watch));
            ++refused_watches_;
            watch.fail(NodeError::not_done, "not done: too many watches wait");
        });
    }

    /// The entry of a timer stays before all timers that a recovery has skipped. So it fires none
    /// of those, whatever the commands before that entry do.
    WallTime time_for(const Proposal& proposal) const {
        const WallTime now = Env::wall_time();
        if (cluster_.skipped_timers.empty() || !proposal.holds<TimerTick>()) return now;
        return std::min(now, *cluster_.skipped_timers.begin() - std::chrono::microseconds(1));
    }

    /// Answers usually cause further commands. If the turn ends after many answers, those commands
    /// travel and are synced while the remaining entries are applied.
    bool maybe_end_turn() {
        if (answered_in_turn_ < Env::tuning().answers_per_turn || state_.is_inside_entry())
            return false;
        answered_in_turn_ = 0;
        this->loop().wake();
        return true;
    }

    RaftApplyStep take_digest(const Proposal& entry) {
        const Index index = state_.position().index;
        if (error_.empty() && !digests_.take(index)) {
            if (digests_.waits_to_begin()) this->loop().wake();
            return RaftApplyStep::not_now;
        }
        on_verify_entry(entry.sequence, index);
        return RaftApplyStep::done;
    }

    /// False: the entry must wait for the directory. Safety: once the hook has changed a database,
    /// no earlier program may open that database.
    bool prepare_upgrade(const Proposal& entry) {
        const std::uint64_t version = std::get<RaiseNodeVersion>(entry.command).to;
        if (version != cluster_.node_version + 1 || !records_node_version_ || !error_.empty())
            return true;
        record_node_version(version);
        if (storage_.durable_node_version() < version) return false;
        // A snapshot follows, so that a restart no longer needs the earlier rules.
        if (version == storage_.node_version()) this->add_migration();
        return true;
    }

    void record_node_version(std::uint64_t version) {
        if (records_node_version_ && version > storage_.node_version())
            storage_.save_node_version(version);
    }

    void on_cluster_state() {
        if (!cluster_.identity.empty()) {
            record_node_version(cluster_.node_version);
            storage_.save_identity(cluster_.identity);
            attempt([this] { files_.on_identity(); });
        }
        storage_.raise_cluster_version(cluster_.version);
        proposer_.set_cluster_version(cluster_.version);
        on_cluster_change();
    }

    /// Safety: the storage stops, too, or the replica would cut its log for a snapshot that failed.
    template <class Work>
    void attempt(const Work& work) {
        if (!error_.empty()) return;
        try {
            work();
        } catch (const std::exception& wrong) {
            error_ = std::string("the state machine cannot go on: ") + wrong.what();
        } catch (...) {
            error_ = "the state machine cannot go on: it threw what is no std::exception";
        }
        if (!error_.empty()) this->loop().fail(error_);
    }

    Storage& storage_;
    Proposer& proposer_;
    Logger log_;
    ReplicatedState state_;
    ClusterState& cluster_ = state_.cluster;
    ProposalQueue proposals_;
    std::uint64_t answered_in_turn_ = 0;  // Commands of this replica.
    ReadQueue<Env> reads_;
    Watches<Env> watches_;
    std::uint64_t refused_watches_ = 0;
    bool proposed_identity_ = false, records_node_version_ = true;
    std::string error_;
    Files files_{state_, storage_, log_};
    Jobs jobs_{files_, this->loop().wake};
    StateDigests<Disk> digests_{state_, jobs_};
    std::unique_ptr<typename Jobs::Job> save_job_;
    std::unique_ptr<typename Jobs::Job> given_up_;  // A leader's snapshot has overtaken it.
};

}  // namespace detail

using Machine = detail::BasicMachine<detail::SystemEnvironment>;

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_MACHINE_HPP
