// A Node's replicated state as a Replica sees it: proposals, reads and snapshots.
#ifndef LITTLE_RAFT_NODE_MACHINE_HPP
#define LITTLE_RAFT_NODE_MACHINE_HPP

#include <future>

#include "../cluster/environment.hpp"
#include "../cluster/health.hpp"
#include "../storage/storage.hpp"
#include "proposal_queue.hpp"
#include "proposer.hpp"
#include "read_queue.hpp"
#include "replicated_state.hpp"

namespace little_raft::node {

namespace detail {

/// Satisfies StateMachine, BackgroundSnapshots and LinearizableReads.
template <Environment Env>
class BasicMachine {
 public:
    using Storage = DiskStorage<Proposal, Membership, typename Env::Disk>;
    using Transition = Proposal;
    using SnapshotData = SharedBytes;
    using Snapshot = little_raft::Snapshot<SharedBytes, Membership>;
    /// Stands for all reads that were asked for together.
    struct Read {};

    /// Storage and commands outlive this.
    BasicMachine(Service service, Storage& storage, Commands& commands, Logger log = {})
        : storage_(storage),
          commands_(commands),
          log_(std::move(log)),
          state_(std::move(service),
                 [&commands](const SessionReply& reply) { commands.on_reply(reply); }) {}
    BasicMachine(const BasicMachine&) = delete;

    /// Safety: once this is set, nobody knows the state. Nothing is applied, read or saved any
    /// more.
    const std::string& error() const { return error_; }
    /// The user's machine is not called any more. Safety: the replica must get no further message,
    /// because a snapshot in it would not be saved.
    void freeze() { error_ = "the state machine has stopped"; }
    /// The constructor of Replica has returned: the next snapshot is a leader's.
    void started() { started_ = true; }

    void propose(ReplicaId from, Proposal proposal) { proposals_.add(from, std::move(proposal)); }

    /// Once for each leader. False: that was done already.
    bool propose_identity(const std::string& identity) {
        if (std::exchange(proposed_identity_, true)) return false;
        propose({}, {.command = Batch{{}, identity}});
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

    const SnapshotFailures& snapshot_failures() const { return snapshot_failures_; }
    ReplicatedState& state() { return state_; }

    /// See ReadQueue.
    std::size_t read_count() const { return reads_.size(); }
    void add_read(Call call) { reads_.add(std::move(call)); }
    bool has_reads() const { return reads_.size() > 0; }
    bool ask_for_reads() { return reads_.maybe_begin_round(); }
    void expire_reads(Time now, const std::string& why) { reads_.expire(now, why); }

    void note_members(const Membership& membership) {
        for (const auto* half : {&membership.members, &membership.outgoing})
            for (const Member& member : *half) cluster_.ids.insert(member.id);
    }
    bool was_member(ReplicaId id) const { return cluster_.ids.contains(id); }
    std::uint64_t next_id() const {
        return cluster_.ids.empty() ? 0 : cluster_.ids.rbegin()->value + 1;
    }

    /// Takes the state, and tells the storage nothing of the cluster that it comes from.
    void load_backup(const Snapshot& backup) {
        attempt([&] { state_.load(backup.data); });
    }
    /// Both steps throw what the user's machine throws.
    SavedState begin_save() { return state_.save(); }
    std::string save() { return begin_save()(); }

    // ----- What the library calls ----------------------------------------------------------------

    std::vector<Proposal> get_pending_transitions() { return proposals_.take(); }
    /// Liveness: a batch of costly commands is applied in steps, so that heartbeats go on.
    RaftApplyStep apply_transition(const Proposal& proposal) {
        const Time pause_at = Env::now() + step_time;
        bool is_done = true;
        attempt([&] { is_done = state_.apply(proposal, [&] { return Env::now() >= pause_at; }); });
        if (proposal.client == ClientId{}) on_cluster_state();
        return is_done ? RaftApplyStep::done : RaftApplyStep::partly;
    }
    void register_transition_state(const Proposal::Id& id, TransitionState state) {
        proposals_.on_state(id, state);
    }

    std::vector<Read> get_pending_reads() { return std::vector<Read>(reads_.take_round() ? 1 : 0); }
    void apply_read(const Read&) { error_.empty() ? reads_.serve_round() : reads_.abandon_round(); }
    void abandon_read(const Read&) { reads_.abandon_round(); }

    void create_snapshot(Index index, Term term, const Membership& membership) {
        snapshot_failures_.on_begin(Env::now());
        attempt_to_save([&] {
            written_ = Env::async([this, state = begin_save(), given_up = std::move(given_up_),
                                   snapshot = Snapshot{{term, index}, {}, membership}]() mutable {
                return write(std::move(given_up), std::move(snapshot), std::move(state));
            });
        });
    }
    std::optional<std::uint64_t> sync_snapshot() {
        std::optional<std::uint64_t> bytes;
        if (written_.valid() && written_.wait_for(Duration{}) == std::future_status::ready)
            attempt_to_save([&] { bytes = written_.get(); });
        if (bytes) snapshot_failures_.on_success();
        return bytes;
    }
    bool has_raft_snapshot_failed() { return snapshot_failures_.take(); }
    /// The library asks again for one that cannot be read just now. The storage has already read
    /// the one for the start.
    std::optional<Snapshot> get_snapshot() {
        try {
            return storage_.snapshot();
        } catch (const std::exception& wrong) {
            if (std::exchange(logged_, wrong.what()) != wrong.what()) log_.error("{}", logged_);
            return std::nullopt;
        }
    }
    void set_snapshot(const Snapshot& snapshot) {
        // Safety: its result must not be taken for that of a later one.
        if (written_.valid()) given_up_ = std::move(written_);
        snapshot_failures_ = {};
        attempt([&] {
            state_.load(snapshot.data);
            on_cluster_state();
            if (started_) storage_.save_snapshot(snapshot);
            commands_.on_snapshot();
        });
    }

 private:
    static constexpr std::chrono::milliseconds step_time{2};

    void on_cluster_state() {
        if (!cluster_.identity.empty()) storage_.save_identity(cluster_.identity);
        storage_.raise_cluster_version(cluster_.version);
        commands_.set_cluster_version(cluster_.version);
    }

    /// Runs in a thread. `given_up` is a snapshot that a leader's has overtaken, if there is one.
    std::uint64_t write(std::future<std::uint64_t> given_up, Snapshot snapshot, SavedState state) {
        try {
            if (given_up.valid()) given_up.get();
        } catch (const std::exception& wrong) {
            if (!may_pass(wrong)) throw;
        }
        snapshot.data = SharedBytes(state());
        storage_.write_snapshot(snapshot);
        return snapshot.data.size();
    }

    /// Saving changes nothing in the state, so the replica can go on without that snapshot.
    void attempt_to_save(const std::function<void()>& work) {
        attempt([&] {
            try {
                work();
            } catch (const std::exception& wrong) {
                snapshot_failures_.add(wrong, storage_, log_);
            }
        });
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
        if (!error_.empty()) storage_.fail(error_);
    }

    Storage& storage_;
    Commands& commands_;
    Logger log_;
    std::string logged_;  // Why a snapshot could not be read.
    ReplicatedState state_;
    ClusterState& cluster_ = state_.cluster;
    ProposalQueue proposals_;
    ReadQueue reads_;
    bool proposed_identity_ = false;
    bool started_ = false;
    std::string error_;
    SnapshotFailures snapshot_failures_;
    std::future<std::uint64_t> given_up_, written_;  // Their destructors wait for the threads.
};

}  // namespace detail

using Machine = detail::BasicMachine<detail::SystemEnvironment>;

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_MACHINE_HPP
