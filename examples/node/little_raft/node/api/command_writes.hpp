// The rules for an adapter's write(). A crash between two writes of one command would leave half of
// its effect, so each position gets exactly one commit.
//
// From cluster version 7 on, the node groups the writes of a command, timer or migration, and they
// are committed when it ends. Any other write is committed at once, and so must be the only one.
#ifndef LITTLE_RAFT_NODE_COMMAND_WRITES_HPP
#define LITTLE_RAFT_NODE_COMMAND_WRITES_HPP

#include <filesystem>
#include <optional>
#include <utility>

#include "command_faults.hpp"

namespace little_raft::node::detail {

/// An adapter has one for as long as its database is open, and returns it from node_writes(). It
/// belongs to the thread that has the machine.
class CommandWrites {
 public:
    /// Spans a command, timer or migration. Without commit(), it discards the writes, because the
    /// replica is about to stop, and will run the command again.
    class Group {
     public:
        Group(CommandWrites& writes, const NodeApplyContext& context) : writes_(writes) {
            if (context.number != 0 && context.cluster_version >= version_of_whole_commands)
                writes_.group_.emplace(context);
        }
        /// A new machine is migrated to the version at which its cluster has begun in the log's
        /// first entry, before any raise of the cluster version. That migration only catches up
        /// with the founders' schema, so no other replica has to run it by the same rules.
        static Group of_migration(CommandWrites& writes, NodeApplyContext context) {
            if (context.cluster_version < minimum_cluster_version)
                context.cluster_version = version_of_whole_commands;
            return {writes, context};
        }
        Group(const Group&) = delete;
        ~Group() {
            if (writes_.group_) writes_.discard();
            writes_.group_.reset();
        }

        /// Returns the reason if it has undone the writes instead, so that the command must fail.
        [[nodiscard]] std::optional<std::string> commit(bool has_thrown) {
            return writes_.group_ ? writes_.commit_group(has_thrown) : std::nullopt;
        }

     private:
        CommandWrites& writes_;
    };

    CommandWrites(const CommandWrites&) = delete;
    virtual ~CommandWrites() = default;

    /// The position of the last commit.
    const std::string& position() const { return position_; }

    /// Calls `change()` as one write, and returns its result.
    auto write(const NodeApplyContext& context, const auto& change) {
        if (is_writing_) refuse_nested_write();
        const Raised writing(is_writing_);
        try {
            return faults_.watch([&] {
                start(context);
                if constexpr (std::is_void_v<decltype(change())>) {
                    change();
                    finish();
                } else {
                    auto result = change();
                    finish();
                    return result;
                }
            });
        } catch (...) {
            discard();
            if (group_ && group_->writes > 0) fail_group();
            throw;
        }
    }

    /// Called when a migration has failed. Before cluster version 7, its first write is committed
    /// by then, and a restart would take the migration for complete.
    void disown(const NodeApplyContext& context) {
        if (position_ != context.position()) return;
        next_position_ = unfinished_mark;
        begin_write(context);
        end_write(next_position_);
        commit_next_position();
    }

    /// The directory that the node has passed to the machine's open().
    std::filesystem::path directory;

    /// Has a machine drop its caches, which may contain writes that were undone. The adapter's own
    /// close() and open() do nothing meanwhile, because a copy or a digest may be in progress.
    void reopen(auto& machine) {
        const Raised reopening(is_reopening_);
        machine.close();
        machine.open(std::as_const(directory));
    }
    bool is_reopening() const { return is_reopening_; }

 protected:
    /// In place of the position, it has the next start rebuild the database.
    static constexpr std::string_view unfinished_mark = "unfinished";

    /// The faults outlive this.
    CommandWrites(std::filesystem::path its_directory, std::string position, CommandFaults& faults)
        : directory(std::move(its_directory)), position_(std::move(position)), faults_(faults) {
        if (position_ == unfinished_mark)
            throw DatabaseNeedsRebuild(
                "it has writes of a command or migration that did not finish");
    }

    CommandFaults& faults() const { return faults_; }

 private:
    struct Raised {
        explicit Raised(bool& its_flag) : flag(its_flag) { flag = true; }
        Raised(const Raised&) = delete;
        ~Raised() { flag = false; }
        bool& flag;
    };

    struct RunningGroup {
        explicit RunningGroup(const NodeApplyContext& context) : number(context.number) {}

        std::uint64_t number;
        std::uint64_t writes = 0;  // Those that have returned.
        std::optional<std::string> failure;
    };

    virtual void begin_write(const NodeApplyContext& context) = 0;
    /// Throws if the write is invalid. The position is empty for an import.
    virtual void end_write(const std::string& position) = 0;
    /// Keeps the write for a later commit, and throws whatever the command's data would make that
    /// commit throw.
    virtual void hold() = 0;
    /// Throws if the command has spoiled the writes that are being held.
    virtual void check_held(const std::string& position) = 0;
    virtual void commit(const std::string& position) = 0;
    /// Drops all that has not been committed, if anything.
    virtual void discard() noexcept = 0;
    /// Throws ReplicaFault if discard() could not undo all writes of the group.
    virtual void require_undone(const std::string& reason) const = 0;

    void start(const NodeApplyContext& context) {
        if (context.number == 0 && (group_ || !position_.empty()))
            throw std::logic_error(
                "write() was called with an empty context, which is only for imports: pass the "
                "context of the current command");
        if (group_ && context.number != group_->number)
            throw std::logic_error("write() was called with the context of another command");
        require_sound_group();
        next_position_ = context.number == 0 ? std::string() : context.position();
        if (context.number != 0 && next_position_ == position_) refuse_second_write(context);
        begin_write(context);
    }

    void finish() {
        faults_.rethrow_host_error();
        require_sound_group();
        end_write(next_position_);
        if (!group_) return commit_next_position();
        hold();
        ++group_->writes;
    }

    void commit_next_position() {
        commit(next_position_);
        position_.swap(next_position_);
    }

    std::optional<std::string> commit_group(bool has_thrown) {
        LITTLE_RAFT_ASSERT(!is_writing_, "a command ends after its writes");
        if (has_thrown && group_->writes > 1 && !group_->failure)
            group_->failure = "the command has thrown an exception after several writes";
        if (group_->writes > 0 && !group_->failure) try {
                faults_.watch([&] { check_held(next_position_); });
            } catch (...) {
                fail_group();
            }
        faults_.rethrow_host_error();
        if (group_->failure) {
            discard();
            require_undone(*group_->failure);
        } else if (group_->writes > 0) {
            commit_next_position();
        }
        return std::exchange(group_, std::nullopt)->failure;
    }

    /// The exception that is being handled fails the command, even if the machine catches it.
    /// Safety: if the host may have caused it, the other replicas may commit the command.
    void fail_group() {
        if (group_->failure) return;
        try {
            throw;
        } catch (const std::exception& error) {
            group_->failure = error.what();
        } catch (...) {
            group_->failure = "write() threw something that is not a std::exception";
        }
        if (!faults_.fails_only_command())
            faults_.on_host_error(std::make_exception_ptr(ReplicaFault(*group_->failure)));
    }

    void require_sound_group() const {
        if (group_ && group_->failure)
            throw CommandError("an earlier write() has failed the whole command: " +
                               *group_->failure);
    }

    [[noreturn]] void refuse_nested_write() {
        constexpr const char* refusal =
            "write() was called inside another write(): call it after that one has returned";
        if (group_ && !group_->failure) group_->failure = refusal;
        throw std::logic_error(refusal);
    }

    [[noreturn]] static void refuse_second_write(const NodeApplyContext& context) {
        throw std::logic_error(
            "write() was called twice with the same context, which " +
            (context.cluster_version < version_of_whole_commands
                 ? "requires cluster version " + std::to_string(version_of_whole_commands)
                 : "works only while a node or the test kit runs the command"));
    }

    std::string position_, next_position_;
    CommandFaults& faults_;
    std::optional<RunningGroup> group_;
    bool is_writing_ = false, is_reopening_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_COMMAND_WRITES_HPP
