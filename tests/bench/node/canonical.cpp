// One replica of canonical raft, which makes its own load; see load.hpp.
#include "canonical.hpp"

#include <deque>
#include <optional>
#include <utility>

namespace {

using namespace bench;
using namespace bench::canonical;

struct {
    std::optional<Load> load;
    std::deque<Clock::time_point> began;  // Of all outstanding requests, oldest first.
    unsigned unsent = 0;                  // So many of the newest wait for the end of the turn.
} client;

// ----- The load ----------------------------------------------------------------------------------

void request(Clock::time_point now) {
    client.began.push_back(now);
    ++client.unsent;
}

void on_response() {
    const Clock::time_point began = client.began.front();
    client.began.pop_front();
    if (client.load->record(began)) {
        request(client.load->now());
    } else if (client.load->has_ended()) {
        client.load->print();
        client.load.reset();
    }
}

/// The callback is only for the first of the commands, so apply() counts the responses.
void send_writes(unsigned count) {
    std::vector<raft_buffer> commands(count);
    for (raft_buffer& command : commands)
        command = copy_of(client.load->payload.data(), client.load->payload.size());
    using Request = struct raft_apply;
    const auto done = [](Request* sent, int status, void*) {
        delete sent;
        check(status, "a write");
    };
    check(raft_apply(&replica.server, new Request{}, commands.data(), count, done), "raft_apply");
}

/// The library's only linearizable read is a barrier, which goes through the log.
void send_reads(unsigned count) {
    using Barrier = struct raft_barrier;
    struct Request : Barrier {
        unsigned count;
    };
    const auto done = [](Barrier* barrier, int status) {
        check(status, "a read");
        const auto* sent = static_cast<Request*>(barrier);
        for (unsigned i = 0; i < sent->count; ++i) on_response();
        delete sent;
    };
    check(raft_barrier(&replica.server, new Request{{}, count}, done), "raft_barrier");
}

/// All requests of one turn of the loop share a call, and with it a message and a sync.
void on_end_of_turn(uv_prepare_t*) {
    const unsigned count = std::exchange(client.unsent, 0);
    if (count == 0) return;
    if (client.load->reads)
        send_reads(count);
    else
        send_writes(count);
}

void on_order(uv_poll_t*, int, int) {
    std::string order;
    if (!(std::cin >> order)) std::_Exit(0);
    if (order == "leads") {
        respond(raft_state(&replica.server) == RAFT_LEADER);
    } else if (order == "load") {
        const Load& load = client.load.emplace(std::cin);
        for (std::size_t i = 0; i < load.outstanding; ++i) request(load.now());
    } else {
        throw std::invalid_argument("unknown order: " + order);
    }
}

// ----- The state machine -------------------------------------------------------------------------

int apply(raft_fsm*, const raft_buffer* command, void** result) {
    replica.sum += command->len;
    *result = &replica.sum;
    if (client.load) on_response();
    return 0;
}

}  // namespace

int main(int argc, char** argv) {
    uv_loop_t* loop = uv_default_loop();
    start(loop, {argc, argv}, apply);

    uv_prepare_t end_of_turn;
    uv_prepare_init(loop, &end_of_turn);
    uv_prepare_start(&end_of_turn, on_end_of_turn);
    uv_poll_t orders;
    uv_poll_init(loop, &orders, STDIN_FILENO);
    uv_poll_start(&orders, UV_READABLE, on_order);
    return uv_run(loop, UV_RUN_DEFAULT);
}
