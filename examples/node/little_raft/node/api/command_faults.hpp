// Decides whether an error in a state machine on an adapter is the command's or the host's.
//
// An error that the command causes is the same on all replicas, so it fails only that command. An
// error of the host stops the replica even if the state machine catches it, because this replica
// alone would skip the command. If the cause is in doubt, the replica stops.
#ifndef LITTLE_RAFT_NODE_COMMAND_FAULTS_HPP
#define LITTLE_RAFT_NODE_COMMAND_FAULTS_HPP

#include <atomic>
#include <exception>
#include <mutex>
#include <new>

#include "machine_types.hpp"

namespace little_raft::node::detail {

/// An adapter throws this if it knows that every replica meets the same error.
struct CommandError : std::runtime_error {
    using runtime_error::runtime_error;
};

/// An adapter has one for as long as its database is open, and returns it from
/// node_command_faults(). Any thread may report to it, because apply may read in threads of its
/// own.
class CommandFaults {
 public:
    /// Spans a call of the user's code that all replicas must finish alike. It may be nested.
    class Scope {
     public:
        explicit Scope(CommandFaults& faults) : faults_(faults) {
            if (faults_.depth_++ == 0) faults_.has_used_raw_handle_ = false;
        }
        Scope(const Scope&) = delete;
        ~Scope() { --faults_.depth_; }

     private:
        CommandFaults& faults_;
    };

    /// The user's code has got the database's own handle, whose errors the adapter does not see.
    void on_raw_handle() { has_used_raw_handle_ = true; }
    bool has_used_raw_handle() const { return has_used_raw_handle_; }

    /// The first error within a Scope is kept. Any other error concerns only a read or an import.
    void on_host_error(const std::exception_ptr& error) {
        if (depth_ == 0) return;
        const std::lock_guard lock(mutex_);
        if (!host_error_) host_error_ = error;
    }

    /// Safety: the adapter must call this before it stores a position.
    void rethrow_host_error() const {
        const std::lock_guard lock(mutex_);
        if (host_error_) std::rethrow_exception(host_error_);
    }

    /// Calls `work`, and records the exceptions that are always the host's as they pass.
    decltype(auto) watch(auto&& work) {
        try {
            return work();
        } catch (const std::bad_alloc&) {
            on_host_error(std::current_exception());
            throw;
        } catch (const ReplicaFault&) {
            on_host_error(std::current_exception());
            throw;
        }
    }

    /// Calls `work`. If that throws during a command, the replica stops, even if `apply` catches
    /// it.
    void blame_host_for(const auto& work) {
        try {
            work();
        } catch (...) {
            on_host_error(std::current_exception());
            throw;
        }
    }

    /// Whether the exception that is being handled fails only the command, provided that it is
    /// neither std::bad_alloc nor ReplicaFault. Throws an earlier error of the host instead.
    bool fails_only_command() const {
        rethrow_host_error();
        try {
            throw;
        } catch (const CommandError&) {
            return true;
        } catch (...) {
            return !has_used_raw_handle_;
        }
    }

 private:
    std::atomic<int> depth_ = 0;
    std::atomic<bool> has_used_raw_handle_ = false;
    mutable std::mutex mutex_;
    std::exception_ptr host_error_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_COMMAND_FAULTS_HPP
