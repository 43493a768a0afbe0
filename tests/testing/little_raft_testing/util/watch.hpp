// A call of the user's that does not return would make a test hang without a word. So the kit makes
// calls of storages and encodings under watch, and one that takes long is named on stderr:
//
//     little_raft: still waiting for the Storage's sync(), for 2 s now
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <utility>

#include "supported_header.hpp"
#include "threads.hpp"

namespace little_raft::testing::detail {

#ifdef __cpp_lib_shared_mutex
/// While it lives, it looks after the calls that its thread makes. The kit's own checks make one
/// each; to be told sooner or elsewhere, make another one before you call them: it takes their
/// place.
class Watch {
 public:
    explicit Watch(std::chrono::milliseconds patience = std::chrono::seconds(2),
                   std::FILE* out = stderr) {
        if (current) return;
        current = this;
        watcher_ = std::thread([this, patience, out] { watch(patience, out); });
    }
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;
    ~Watch() {
        if (!watcher_.joinable()) return;
        current = nullptr;
        {
            std::lock_guard lock(mutex_);
            over_ = true;
        }
        changed_.notify_one();
        watcher_.join();
    }

    /// Returns what `function` does. `name` must outlive the Watch.
    static decltype(auto) call(const char* name, auto&& function) {
        struct Call {
            Watch* watch = current;
            explicit Call(const char* name) {
                if (!watch) return;
                ++watch->calls_;
                watch->name_ = name;
            }
            ~Call() {
                if (watch) watch->name_ = nullptr;
            }
        } under_watch(name);
        return function();
    }

 private:
    void watch(std::chrono::milliseconds patience, std::FILE* out) {
        std::unique_lock lock(mutex_);
        std::uint64_t seen = 0;
        Time since = Clock::now();
        Duration limit = patience;
        while (!changed_.wait_for(lock, Duration(patience) / 4, [this] { return over_; })) {
            std::uint64_t calls = calls_;
            const char* name = name_;
            Time now = Clock::now();
            if (!name || std::exchange(seen, calls) != calls) {
                since = now;
                limit = patience;
            } else if (now - since >= limit) {
                auto seconds = std::chrono::duration_cast<std::chrono::seconds>(now - since);
                std::fprintf(out, "little_raft: still waiting for %s, for %lld s now\n", name,
                             static_cast<long long>(seconds.count()));
                std::fflush(out);
                limit *= 2;
            }
        }
    }

    static inline thread_local Watch* current = nullptr;

    std::atomic<const char*> name_ = nullptr;  // Null: no call is on.
    std::atomic<std::uint64_t> calls_ = 0;     // It tells one call from the next.
    std::mutex mutex_;
    std::condition_variable changed_;
    bool over_ = false;
    std::thread watcher_;
};
#else
/// Without a second thread, calls are not watched.
struct Watch {
    explicit Watch(std::chrono::milliseconds = {}, std::FILE* = nullptr) {}
    static decltype(auto) call(const char*, auto&& function) { return function(); }
};
#endif

/// A user's Storage as the kit calls it: under watch, and until a sync has ended.
template <class Storage>
class WatchedStorage {
 public:
    explicit WatchedStorage(Storage& storage) : storage_(storage) {}

    auto load() {
        return Watch::call("the Storage's load()", [&] { return storage_.load(); });
    }
    void save_vote(Term term, std::optional<ReplicaId> voted_for) {
        Watch::call("the Storage's save_vote()", [&] { storage_.save_vote(term, voted_for); });
    }
    void append(Index first_index, const auto& entries) {
        Watch::call("the Storage's append()", [&] { storage_.append(first_index, entries); });
    }
    void compact(LogPosition last_included) {
        Watch::call("the Storage's compact()", [&] { storage_.compact(last_included); });
    }
    void save_raft_snapshot(const auto& snapshot) {
        Watch::call("the Storage's save_raft_snapshot()",
                    [&] { storage_.save_raft_snapshot(snapshot); });
    }
    void load_raft_snapshot(auto& snapshot) {
        Watch::call("the Storage's load_raft_snapshot()",
                    [&] { storage_.load_raft_snapshot(snapshot); });
    }
    /// One that syncs in the background is asked again, as a replica does.
    bool sync() {
        return Watch::call("the Storage's sync()", [&] {
            for (;; threading::yield())
                if (std::optional<bool> durable = storage_.sync()) return *durable;
        });
    }

 private:
    Storage& storage_;
};

}  // namespace little_raft::testing::detail
