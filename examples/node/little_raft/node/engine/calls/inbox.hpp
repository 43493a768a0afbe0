// Where any thread leaves calls for the loop.
#ifndef LITTLE_RAFT_NODE_INBOX_HPP
#define LITTLE_RAFT_NODE_INBOX_HPP

#include <mutex>

#include "waiting_commands.hpp"

namespace little_raft::node::detail {

/// The loop's queues have no locks, so callers leave their calls here, under a mutex. The loop
/// takes all calls at once, in the order of their arrival. Small commands share one buffer, which
/// saves an allocation for each command.
class Inbox {
 public:
    enum class Put { taken, full, closed };

    /// `wake` is called under the lock, for the first call that waits.
    Inbox(std::size_t bytes_max, std::function<void()> wake)
        : bytes_max_(bytes_max), wake_(std::move(wake)) {}

    /// Runs in the caller's thread. The call is left as it was unless it is taken. Beyond the
    /// bound, a call with a callback is taken without its bytes and marked as shed. The loop then
    /// refuses that call, because callbacks belong on the loop.
    Put put(Call& call) {
        std::lock_guard lock(mutex_);
        if (is_closed_) return Put::closed;
        if (bytes_ > bytes_max_ && may_be_refused(call.kind)) {
            if (!call.calls_back) return Put::full;
            call.is_shed = true;
            std::string().swap(call.bytes);
        }
        bytes_ += call.size();
        const bool was_empty = is_empty();
        if (call.kind == Call::submit && !call.is_shed)
            put_command(call);
        else
            waiting_.others.emplace_back(std::move(call), waiting_.commands.size());
        if (was_empty || (awaited_ > 0 && !lacks_commands())) {
            awaited_ = 0;
            wake_();
        }
        return Put::taken;
    }

    /// Gathering calls this on the loop. Returns the number of small commands that wait here, if
    /// they are fewer than `count` and nothing else waits. `wake` is then called when that changes.
    /// Otherwise returns 0.
    std::size_t await_commands(std::size_t count) {
        std::lock_guard lock(mutex_);
        awaited_ = count;
        if (lacks_commands()) return waiting_.commands.size();
        return awaited_ = 0;
    }

    /// Empties the inbox on the loop. In the order in which the calls were put, it calls
    /// `on_command(command, bytes)`, as for Proposer::add, and `on_other(call)`.
    void take_each(const auto& on_command, const auto& on_other) {
        std::unique_lock lock(mutex_);
        if (is_empty()) return;  // Most turns are for a message or a sync.
        Contents taken = std::exchange(waiting_, std::exchange(spare_, {}));
        bytes_ = awaited_ = 0;
        lock.unlock();
        std::string_view small = taken.small_commands;
        std::size_t next = 0;
        auto take_commands_before = [&](std::size_t end) {
            for (; next < end; ++next) {
                const std::size_t size =
                    taken.commands[next].own_bytes ? 0 : taken.commands[next].size;
                on_command(taken.commands[next], small.substr(0, size));
                small.remove_prefix(size);
            }
        };
        for (auto& [call, commands_before] : taken.others) {
            take_commands_before(commands_before);
            on_other(call);
        }
        take_commands_before(taken.commands.size());
        if (std::max(next, taken.others.size()) > kept_calls_max ||
            taken.small_commands.size() > kept_bytes_max)
            return;
        taken.commands.clear();
        taken.small_commands.clear();
        taken.others.clear();
        spare_ = std::move(taken);
    }

    /// Nothing more is put, and nobody is woken any more. What is there can still be taken.
    void close() {
        std::lock_guard lock(mutex_);
        is_closed_ = true;
    }

 private:
    struct Contents {
        std::vector<PendingCommand> commands;
        std::string small_commands;
        // Each call is paired with the number of commands that came before it.
        std::vector<std::pair<Call, std::size_t>> others;
    };
    /// The memory of a larger burst is given back.
    static constexpr std::size_t kept_calls_max = 8192, kept_bytes_max = std::size_t{1} << 20;
    /// A larger batch saves little, so the loop does not wait for it.
    static constexpr std::size_t gathered_bytes_max = 64 << 10;

    /// An operator's calls must get through an overload.
    static bool may_be_refused(Call::Kind kind) {
        return kind == Call::submit || kind == Call::read || kind == Call::read_local ||
               kind == Call::log_error;
    }

    bool is_empty() const { return waiting_.commands.empty() && waiting_.others.empty(); }

    /// Whether the loop should wait for more commands.
    bool lacks_commands() const {
        return waiting_.commands.size() < awaited_ && waiting_.others.empty() &&
               bytes_ < gathered_bytes_max;
    }

    void put_command(Call& call) {
        // Safety: if emplace_back threw, the bytes left behind would be taken for the next
        // command's.
        if (waiting_.commands.size() == waiting_.commands.capacity())
            waiting_.commands.reserve(2 * waiting_.commands.size() + 1);
        const std::size_t size = call.bytes.size();
        std::unique_ptr<std::string> own_bytes;
        if (size > small_command_bytes_max)
            own_bytes = std::make_unique<std::string>(std::move(call.bytes));
        else
            waiting_.small_commands += call.bytes;
        waiting_.commands.emplace_back(call.deadline, std::move(call.ended), size,
                                       std::move(own_bytes), call.has_conditions, call.frees_room,
                                       call.has_sequence);
    }

    std::size_t bytes_max_;
    std::function<void()> wake_;
    Contents spare_;  // The loop reuses these buffers.

    std::mutex mutex_;  // It guards the members below.
    Contents waiting_;
    std::size_t bytes_ = 0, awaited_ = 0;
    bool is_closed_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_INBOX_HPP
