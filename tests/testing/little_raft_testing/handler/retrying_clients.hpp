// The clients of check_handler. Each has one request at a time, which it sends to any replica, and
// repeats until it has a final reply or gives up.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "client_history.hpp"
#include "served_cluster.hpp"

namespace little_raft::testing::detail {

template <class S>
class RetryingClients {
 public:
    using Request = typename ClientHistory<S>::Request;
    using Attempt = typename ClientHistory<S>::Attempt;

    RetryingClients(ClientHistory<S>& history, ServedCluster<S>& cluster)
        : history_(history), cluster_(cluster) {
        HandlerServer<S> server;
        for (std::uint64_t id = 1; id <= 3; ++id) open_session(server, clients_.emplace_back(id));
    }

    /// Lets one client go on.
    void act(Random& random) {
        Client& client = clients_[random.index(clients_.size())];
        std::size_t replica = random.index(cluster_.simulator().replicas());
        if (!random.one_in(3)) replica = cluster_.leader_or(replica);
        const bool is_reply_lost = random.one_in(6);
        if (client.is_busy() && !client.latest->reply && !random.one_in(3)) return;  // It waits.
        if (!may_repeat(client) || random.one_in(10)) begin_request(client, random);
        send(client, replica, !is_reply_lost);
    }

    /// Delivers a late copy of a request, for whose reply nobody waits.
    void duplicate(Random& random) {
        if (history_.requests.empty()) return;
        Request& request = history_.requests[random.index(history_.requests.size())];
        if (!is_repeatable<S>(request.content)) return;
        const std::size_t replica = random.index(cluster_.simulator().replicas());
        cluster_.deliver(add_attempt(request, cluster_.leader_or(replica), false));
    }

    /// Lets each client finish its request on a healthy cluster. Returns the requests that still
    /// get no final reply. The last attempts cannot time out, however short the handler's timeout
    /// is.
    std::vector<const Request*> finish() {
        constexpr int attempts_max = 4;
        std::vector<const Request*> stuck;
        for (Client& client : clients_) {
            for (int attempt = 0; attempt < attempts_max && may_repeat(client); ++attempt) {
                cluster_.allow_timeouts(attempt < attempts_max / 2);
                send(client, cluster_.leader_or(0), true);
                await_reply(client);
            }
            if (may_repeat(client)) stuck.push_back(client.request);
        }
        return stuck;
    }

 private:
    struct Client {
        explicit Client(std::uint64_t number) : id(number) {}
        bool is_busy() const { return request && !request->answered_by; }

        std::uint64_t id;
        Request* request = nullptr;
        Attempt* latest = nullptr;
    };

    void open_session([[maybe_unused]] HandlerServer<S>& server, [[maybe_unused]] Client& client) {
        if constexpr (HasSessions<typename S::Machine>) {
            server.machine().open_session(std::chrono::hours(1), [&](auto, const auto* id) {
                if (id) client.id = id->value;
            });
            for (const auto& call : server.machine().get_pending_transitions()) {
                history_.begin_with(call);
                server.apply(call);
            }
        }
    }

    static bool may_repeat(const Client& client) {
        if (!client.is_busy()) return false;
        const Attempt& latest = *client.latest;
        return is_repeatable<S>(client.request->content) ||
               (latest.is_awaited && latest.reply && denies_effect<S>(*latest.reply));
    }

    void begin_request(Client& client, Random& random) {
        const std::uint64_t sequence = client.request ? client.request->sequence + 1 : 1;
        history_.requests.push_back(
            {client.id, sequence, S::request(random, client.id, sequence), history_.now()});
        client.request = &history_.requests.back();
    }

    void send(Client& client, std::size_t replica, bool is_awaited) {
        if (client.latest) client.latest->is_awaited = false;
        client.latest = &add_attempt(*client.request, replica, is_awaited);
        cluster_.deliver(*client.latest);
    }

    /// A retry comes more than a second later, so that even a coarse time stamp differs.
    Attempt& add_attempt(Request& request, std::size_t replica, bool is_awaited) {
        const bool is_first = request.attempts.empty();
        time_ += std::chrono::milliseconds(is_first ? 107 : 1'013);
        history_.attempts.push_back({&request, replica, time_, is_awaited});
        request.attempts.push_back(&history_.attempts.back());
        history_.tell([&] {
            return request.name() + (is_first ? " goes to " : " goes again to ") +
                   replica_name(replica) + ": " + show_with<S>(request.content);
        });
        return history_.attempts.back();
    }

    /// A refusal is followed by a pause, in which an overloaded leader can catch up.
    void await_reply(const Client& client) {
        constexpr int steps_max = 50, steps_of_pause = 10;
        for (int step = 0; step < steps_max && client.is_busy(); ++step) {
            if (client.latest->reply && step >= steps_of_pause) return;
            cluster_.apply({Step::run, 0, 99});
        }
    }

    ClientHistory<S>& history_;
    ServedCluster<S>& cluster_;
    std::vector<Client> clients_;
    Duration time_{};
};

}  // namespace little_raft::testing::detail
