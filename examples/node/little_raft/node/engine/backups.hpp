// Backups of a Node, written beside its loop.
#ifndef LITTLE_RAFT_NODE_BACKUPS_HPP
#define LITTLE_RAFT_NODE_BACKUPS_HPP

#include "../storage/backup_target.hpp"
#include "machine.hpp"
#include "state/stored_types.hpp"

namespace little_raft::node {

namespace detail {

/// One at a time. It begins after a linearizable read, as soon as the state can be saved.
template <Environment Env>
class BasicBackups {
    using Disk = typename Env::Disk;
    using Keeper = StateKeeper<Env>;

 public:
    /// Keeper, reads and status outlive this.
    BasicBackups(Keeper& keeper, ReadQueue<Env>& reads, const Status& status, std::string directory,
                 std::string shape = {}, Logger log = {})
        : keeper_(keeper),
          reads_(reads),
          status_(status),
          directory_(std::move(directory)),
          shape_(std::move(shape)),
          log_(std::move(log)) {}
    BasicBackups(MachineWithCalls<Env>& machine, const Status& status, std::string directory,
                 std::string shape = {}, Logger log = {})
        : BasicBackups(machine.keeper(), machine.calls.reads(), status, std::move(directory),
                       std::move(shape), std::move(log)) {}

    bool is_idle() const { return step_ == Step::none; }

    void add(Call call) {
        if (!is_idle())
            return call.fail(NodeError::not_done, "not done: another backup is being written");
        const std::string refusal =
            refusal_of_backup<Disk>({call.bytes, call.bytes + ".types"}, directory_);
        if (!refusal.empty()) return call.fail(NodeError::refused, refusal);
        call_ = std::move(call);
        step_ = Step::reading;
        reads_.add_own(call_.deadline, [this](const NodeError* error, auto) {
            step_ = Step::waiting;
            if (error) fail(error->kind, {error->reason(), error->what()});
        });
    }

    /// Called after each poll. Ends the call if the file is written, or its deadline is `now` or
    /// earlier.
    void advance(Time now) {
        try {
            if (step_ == Step::waiting) maybe_begin(now);
            if (step_ == Step::writing) maybe_end(now);
        } catch (const std::exception& wrong) {
            fail(NodeError::refused,
                 {is_lack_of_room(wrong) ? Reason::no_room : Reason::other, wrong.what()});
        } catch (...) {
            fail(NodeError::refused, "the state machine threw what is no std::exception");
        }
    }

    void list_snapshot_work(std::vector<NodeSnapshotWork>& work) const {
        if (job_) work.push_back({NodeSnapshotWork::backup, job_->bytes_done()});
    }

 private:
    enum class Step { none, reading, waiting, writing };

    static Reason reason_at(Time now) { return now == never ? Reason::stopping : Reason::timeout; }

    void fail(NodeError::Kind how, const Why& why) {
        step_ = Step::none;
        job_.reset();
        call_.fail(how, why);
    }

    void maybe_begin(Time now) {
        if (now >= call_.deadline)
            return fail(NodeError::not_done,
                        {reason_at(now), "not done: the state was not free to be saved"});
        if (!keeper_.is_at_rest()) return;
        const SnapshotHead<Membership> head{{status_.term, status_.last_applied}};
        auto backup = std::make_shared<typename Keeper::Storage::Draft>(call_.bytes, head);
        backup->create_exclusively();
        backup->set_replica_directory(directory_);
        job_ = keeper_.jobs().save(Keeper::Files::Target::backup, std::move(backup),
                                   [path = call_.bytes, shape = shape_](auto& draft) {
                                       draft.replace_target();
                                       StoredTypes<Disk>::record_backup(path, shape);
                                   });
        step_ = Step::writing;
    }

    void maybe_end(Time now) {
        job_->report(Env::now(), log_);
        if (job_->has_ended()) {
            job_->rethrow_failure();
            step_ = Step::none;
            job_.reset();
            call_.succeed();
        } else if (now >= call_.deadline) {
            call_.fail(NodeError::unknown,
                       {reason_at(now), "outcome unknown: the backup is still being written"});
        }
    }

    Keeper& keeper_;
    ReadQueue<Env>& reads_;
    const Status& status_;
    std::string directory_, shape_;
    Logger log_;
    Call call_{Call::backup};
    Step step_ = Step::none;
    std::unique_ptr<typename Keeper::Jobs::Job> job_;
};

}  // namespace detail

using Backups = detail::BasicBackups<detail::SystemEnvironment>;

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_BACKUPS_HPP
