// Backups of a Node, written beside its loop.
#ifndef LITTLE_RAFT_NODE_BACKUPS_HPP
#define LITTLE_RAFT_NODE_BACKUPS_HPP

#include <future>

#include "machine.hpp"
#include "stored_types.hpp"

namespace little_raft::node {

namespace detail {

/// One at a time. The state is taken as a linearizable read.
template <Environment Env>
class BasicBackups {
    using Disk = typename Env::Disk;
    using Machine = BasicMachine<Env>;

 public:
    /// Machine and status outlive this.
    BasicBackups(Machine& machine, const Status& status, std::string directory,
                 std::string shape = {})
        : machine_(machine),
          status_(status),
          directory_(std::move(directory)),
          shape_(std::move(shape)) {}

    bool is_idle() const { return !reads_ && !written_.valid(); }

    void add(Call call) {
        if (!is_idle())
            return call.fail(NodeError::not_done, "not done: another backup is being written");
        if (Disk::is_in(call.bytes, directory_))
            return call.fail(NodeError::refused,
                             "a backup belongs outside the replica's directory");
        call_ = std::move(call);
        reads_ = true;
        machine_.add_read(
            {Call::read, {}, {}, call_.deadline, [this](const NodeError* error, auto) {
                 write(error);
             }});
    }

    /// Ends the call if the file is written, or its deadline is `now` or earlier.
    void advance(Time now) {
        if (!written_.valid()) return;
        if (written_.wait_for(Duration{}) != std::future_status::ready) {
            if (now >= call_.deadline)
                call_.fail(NodeError::unknown,
                           "outcome unknown: the backup is still being written");
            return;
        }
        try {
            written_.get();
            call_.succeed();
        } catch (const std::exception& wrong) {
            call_.fail(NodeError::refused, wrong.what());
        }
    }

 private:
    void write(const NodeError* error) {
        reads_ = false;
        if (error) return call_.fail(error->kind, error->what());
        try {
            written_ =
                Env::async([path = call_.bytes, shape = shape_, state = machine_.begin_save(),
                            at = LogPosition{status_.term, status_.last_applied}] {
                    SnapshotFile<Membership, Disk>(path).write({at, SharedBytes(state())});
                    StoredTypes<Disk>::record_backup(path, shape);
                });
        } catch (const std::exception& wrong) {
            call_.fail(NodeError::refused, wrong.what());
        }
    }

    Machine& machine_;
    const Status& status_;
    std::string directory_, shape_;
    Call call_{Call::backup};
    bool reads_ = false;
    std::future<void> written_;
};

}  // namespace detail

using Backups = detail::BasicBackups<detail::SystemEnvironment>;

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_BACKUPS_HPP
