// Lets any Storage whose sync() waits for the disk do so in a thread of its own, while the replica
// goes on:
//
//     little_raft::Notifier notifier;
//     little_raft::SyncsBeside<little_raft::FileStorage<Add>> storage(notifier, directory);
//     little_raft::Replica replica{id, peers, network, machine, storage};
//     replica.start(notifier);
//
// With an AnsweringMachine or an event loop, pass a function that wakes it instead of the notifier.
//
// Copy this file next to little_raft.hpp; it needs nothing else.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_SYNCS_BESIDE_HPP
#define LITTLE_RAFT_SYNCS_BESIDE_HPP

#include <atomic>
#include <functional>
#include <thread>

#include "little_raft.hpp"

namespace little_raft {

/// While a sync is running, the replica calls no other member of the storage. So no lock is needed.
/// Those members, including the optional ones, run on the replica's thread. They should leave slow
/// work to sync(), as FileStorage does with snapshots and compaction.
template <class Disk>
class SyncsBeside : public Disk {
 public:
    /// `replica` is the notifier that start() gets; the other arguments go to the Disk.
    explicit SyncsBeside(Notifier& replica, auto&&... arguments)
        : SyncsBeside([&replica] { replica.notify(); },
                      std::forward<decltype(arguments)>(arguments)...) {}
    /// `wake` is called in the other thread when a sync has ended, and must cause a poll.
    explicit SyncsBeside(std::function<void()> wake, auto&&... arguments)
        : Disk(std::forward<decltype(arguments)>(arguments)...), wake_(std::move(wake)) {}
    SyncsBeside(const SyncsBeside&) = delete;
    ~SyncsBeside() {
        if (worker_.joinable()) worker_.join();
    }

    /// Returns nothing while the sync is running.
    std::optional<bool> sync() {
        if (!worker_.joinable()) {  // No sync is running, so this call starts one.
            done_ = false;
            worker_ = std::thread([this] {
                durable_ = sync_here();
                done_ = true;
                wake_();  // The next poll asks again.
            });
        }
        if (!done_) return std::nullopt;
        worker_.join();
        return durable_;
    }

 private:
    /// Nobody could catch an exception in the other thread, so it counts as a failed sync.
    bool sync_here() {
#ifdef __cpp_exceptions
        try {
            return Disk::sync();
        } catch (...) {
            return false;
        }
#else
        return Disk::sync();
#endif
    }

    std::function<void()> wake_;
    std::thread worker_;
    bool durable_ = false;
    std::atomic<bool> done_ = false;
};

}  // namespace little_raft

#endif
