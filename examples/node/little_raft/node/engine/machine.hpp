// The user's machine as a Replica sees it: with sessions, the cluster's identity, and the ids that
// were used.
#ifndef LITTLE_RAFT_NODE_MACHINE_HPP
#define LITTLE_RAFT_NODE_MACHINE_HPP

#include <future>

#include "../cluster/health.hpp"
#include "../storage/storage.hpp"
#include "applier.hpp"
#include "read_queue.hpp"

namespace little_raft::node {

/// Satisfies StateMachine, BackgroundSnapshots and LinearizableReads.
class Machine {
 public:
    using Transition = Proposal;
    using SnapshotData = SharedBytes;
    using Snapshot = little_raft::Snapshot<SharedBytes, Membership>;
    /// Stands for all reads that were asked for together.
    struct Read {};

    /// Storage and commands outlive this.
    Machine(Service service, DiskStorage<Proposal>& storage, Commands& commands, Logger log = {})
        : storage_(storage),
          commands_(commands),
          log_(std::move(log)),
          sessions_(std::in_place, detail::Applier{std::move(service), commands}) {}
    Machine(const Machine&) = delete;

    /// Safety: once this is set, nobody knows the state. Nothing is applied, read or saved any
    /// more.
    const std::string& error() const { return error_; }
    /// The user's machine is not called any more. Safety: the replica must get no further message,
    /// because a snapshot in it would not be saved.
    void freeze() { error_ = "the state machine has stopped"; }
    /// The constructor of Replica has returned: the next snapshot is a leader's.
    void started() { started_ = true; }

    /// Each replica has one proposal under way, so a later one replaces it.
    void propose(ReplicaId from, Proposal proposal) {
        proposals_.insert_or_assign(from, std::move(proposal));
    }

    /// Once for each leader. False: that was done already.
    bool propose_identity(const std::string& identity) {
        if (std::exchange(proposed_identity_, true)) return false;
        propose({}, {.command = Batch{{}, identity}});
        return true;
    }

    /// Its log may have lost what it was given in an earlier term.
    void on_leader_change() {
        in_log_.clear();
        proposed_identity_ = false;
    }

    const detail::SnapshotFailures& snapshot_failures() const { return snapshot_failures_; }
    detail::Applier& applier() { return sessions_.machine(); }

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

    /// The state becomes that of another cluster, which has had this replica alone.
    void begin_anew(const std::string& identity, ReplicaId id) {
        cluster_ = {identity, {id}};
        for (const auto& session : sessions_.sessions().sessions)
            sessions_.apply_transition({session.client, 0, 0, CloseSession{}});
    }
    /// Takes the state, and tells the storage nothing of the cluster that it comes from.
    void load_backup(const Snapshot& backup) {
        attempt([&] { load(backup); });
    }
    /// The whole state: the node's own part, and then the user's. Both steps throw what the user's
    /// machine throws.
    SavedState begin_save() {
        return [own = to_bytes(sessions_.create_snapshot({}, {})),
                users = applier().service.save()] { return own + users(); };
    }
    std::string save() { return begin_save()(); }

    // ----- What the library calls ----------------------------------------------------------------

    std::vector<Proposal> get_pending_transitions() {
        std::vector<Proposal> all;
        for (auto& [from, proposal] : std::exchange(proposals_, {}))
            if (std::find(in_log_.begin(), in_log_.end(), proposal.get_id()) == in_log_.end())
                all.push_back(std::move(proposal));
        return all;
    }
    void apply_transition(const Proposal& proposal) {
        applier().command = {proposal.client.value, proposal.sequence, 0};
        attempt([&] { sessions_.apply_transition(proposal); });
        if (proposal.client == ClientId{}) save_identity();
    }
    /// Whoever proposed it repeats it until it is applied, but a slow commit needs no second copy.
    void register_transition_state(const Proposal::Id& id, TransitionState state) {
        if (state == TransitionState::queued)
            in_log_.push_back(id);
        else if (state != TransitionState::committed)
            std::erase(in_log_, id);
    }

    std::vector<Read> get_pending_reads() { return std::vector<Read>(reads_.take_round() ? 1 : 0); }
    void apply_read(const Read&) { error_.empty() ? reads_.serve_round() : reads_.abandon_round(); }
    void abandon_read(const Read&) { reads_.abandon_round(); }

    void create_snapshot(Index index, Term term, const Membership& membership) {
        snapshot_failures_.on_begin(Clock::now());
        attempt_to_save([&] {
            SavedState state = begin_save();
            written_ = std::async(std::launch::async, &Machine::write, this, std::move(given_up_),
                                  Snapshot{{term, index}, {}, membership}, std::move(state));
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
            load(snapshot);
            save_identity();
            if (started_) storage_.save_snapshot(snapshot);
            commands_.on_snapshot();
        });
    }

 private:
    void save_identity() {
        if (!cluster_.identity.empty()) storage_.save_identity(cluster_.identity);
    }

    void load(const Snapshot& snapshot) {
        const std::string_view bytes = snapshot.data;
        Reader in(bytes);
        sessions_.set_snapshot({snapshot.last_included, std::string(in.bytes())});
        if (in.failed() || sessions_.fault())
            throw std::runtime_error("the snapshot is of another program");
        applier().service.load(bytes.substr(bytes.size() - in.remaining()));
    }

    /// Runs in a thread. `given_up` is a snapshot that a leader's has overtaken, if there is one.
    std::uint64_t write(std::future<std::uint64_t> given_up, Snapshot snapshot, SavedState state) {
        try {
            if (given_up.valid()) given_up.get();
        } catch (const std::exception& wrong) {
            if (!detail::may_pass(wrong)) throw;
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

    DiskStorage<Proposal>& storage_;
    Commands& commands_;
    Logger log_;
    std::string logged_;  // Why a snapshot could not be read.
    Sessions<detail::Applier> sessions_;
    detail::ClusterState& cluster_ = applier().cluster;
    std::map<ReplicaId, Proposal> proposals_;
    std::vector<Proposal::Id> in_log_;  // Taken as leader, and not yet applied.
    detail::ReadQueue reads_;
    bool proposed_identity_ = false;
    bool started_ = false;
    std::string error_;
    detail::SnapshotFailures snapshot_failures_;
    std::future<std::uint64_t> given_up_, written_;  // Their destructors wait for the threads.
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_MACHINE_HPP
