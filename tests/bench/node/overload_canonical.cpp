// One replica of canonical raft with a slow `apply`, under an open-loop load; see open_load.hpp.
#include <atomic>
#include <utility>

#include "canonical.hpp"
#include "open_load.hpp"

namespace {

using namespace bench;
using namespace bench::canonical;

/// The 16 bytes of an entry. The library reports only the first command of a call, so `apply` finds
/// the load through the entry.
struct Command {
    OpenLoad* load;
    Clock::time_point due;
};

/// Passes commands from the main thread to the loop, and the replica's role back.
class Client {
 public:
    void attach(uv_loop_t* loop) {
        wake_.data = this;
        uv_async_init(loop, &wake_,
                      [](uv_async_t* wake) { static_cast<Client*>(wake->data)->send_waiting(); });
    }

    bool leads() const { return leads_; }
    std::uint64_t term() const { return term_; }
    /// Only one replica of a cluster gets commands, so the pointers in all entries are its own.
    bool has_submitted() const { return has_submitted_; }

    void submit(OpenLoad& load, Clock::time_point due) {
        const std::lock_guard lock(mutex_);
        waiting_.push_back({&load, due});
        uv_async_send(&wake_);
    }

    /// On the loop.
    void publish_role() {
        leads_ = raft_state(&replica.server) == RAFT_LEADER;
        term_ = replica.server.current_term;
    }

 private:
    std::vector<Command> take_waiting() {
        const std::lock_guard lock(mutex_);
        return std::exchange(waiting_, {});
    }

    /// All commands of one turn of the loop share a call, and with it a message and a sync.
    void send_waiting() {
        const std::vector<Command> commands = take_waiting();
        if (commands.empty()) return;
        if (raft_state(&replica.server) != RAFT_LEADER) {
            for (const auto& [load, due] : commands) load->record(due, Ending::not_done);
            return;
        }
        has_submitted_ = true;
        std::vector<raft_buffer> entries;
        entries.reserve(commands.size());
        for (const Command& command : commands)
            entries.push_back(copy_of(&command, sizeof(command)));
        using Request = struct raft_apply;
        check(raft_apply(&replica.server, new Request{}, entries.data(),
                         static_cast<unsigned>(entries.size()),
                         [](Request* sent, int, void*) { delete sent; }),
              "raft_apply");
    }

    uv_async_t wake_{};
    std::atomic<bool> leads_ = false;
    std::atomic<std::uint64_t> term_ = 0;
    bool has_submitted_ = false;
    std::mutex mutex_;
    std::vector<Command> waiting_;
};

Client client;

int apply(raft_fsm*, const raft_buffer* entry, void** result) {
    sleep_as_apply();
    replica.sum += entry->len;
    *result = &replica.sum;
    client.publish_role();
    if (!client.has_submitted()) return 0;
    Command command{};
    std::memcpy(&command, entry->base, sizeof(command));
    command.load->record(command.due, Ending::answered);
    return 0;
}

}  // namespace

int main(int argc, char** argv) {
    uv_loop_t* loop = uv_default_loop();
    start(loop, {argc, argv}, apply);
    client.attach(loop);
    uv_prepare_t end_of_turn;
    uv_prepare_init(loop, &end_of_turn);
    uv_prepare_start(&end_of_turn, [](uv_prepare_t*) { client.publish_role(); });
    std::thread(uv_run, loop, UV_RUN_DEFAULT).detach();
    obey_orders(client);
}
