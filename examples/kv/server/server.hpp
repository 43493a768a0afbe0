// The server as a program on the node's Driver: it hands clients' requests to the replica.
//
// One thread does all but the syncs, so no lock is needed anywhere.
#ifndef KV_SERVER_HPP
#define KV_SERVER_HPP

#include <asio/signal_set.hpp>
#include <csignal>

#include "../legacy/raft_db.hpp"
#include "../machine/backup.hpp"
#include "../net/connections.hpp"
#include "../store/transactions.hpp"
#include "changes.hpp"
#include "little_raft/node/cluster/driver.hpp"
#include "metrics.hpp"
#include "waiters.hpp"

namespace kv {

class Server {
 public:
    /// Opens the directory, or throws what prevents that.
    Server(asio::io_context& io, node::StorageOptions storage, TransportOptions transport,
           ServerOptions options)
        : io_(io),
          options_(std::move(options)),
          storage_options_(std::move(storage)),
          transport_options_(std::move(transport)) {
        options_.port = address().port;
        if (!LuaHeap::fits_easily())
            spdlog::warn(
                "the address space is too small for scripts (ulimit -v): this replica refuses "
                "them, and may stop at one that another leader takes");
    }

    const Address& address() const { return transport_.address(); }

    /// Serves until it is told to stop, or has to. Returns the process' exit status: 0 if it was
    /// told, 1 if a fault ended it.
    int run() {
        connections_.listen();
        driver_.start();
        if (options_.metrics_port > 0)
            metrics_.listen(options_.metrics_bind, options_.metrics_port);
        stop_at_signals();
        while (!driver_.has_ended()) {
            io_.run_one();
            take_what_is_ready();
            // Others that wait for this processor may be about to send something, and what is here
            // before the poll shares its sync. Where nobody waits, this returns at once.
            if (machine_.has_pending_writes() || transport_.has_received()) {
                std::this_thread::yield();
                take_what_is_ready();
            }
            driver_.turn();
        }
        storage_.close();
        return exit_status_;
    }

 private:
    using Clock = std::chrono::steady_clock;
    using Driver = node::detail::Driver<Server, Machine, Address>;
    friend Driver;

    struct KeptRead {
        Waiter waiter;
        Machine::Read read;
    };

    /// The leader's clock, as commands carry it.
    static std::uint64_t wall_clock() {
        using namespace std::chrono;
        auto now = system_clock::now().time_since_epoch();
        return static_cast<std::uint64_t>(duration_cast<milliseconds>(now).count());
    }

    // ===== The loop ==============================================================================

    /// Up to a limit, so that the replica is polled in time. Large requests and messages take
    /// longer than others.
    void take_what_is_ready() {
        Time end = Clock::now() + std::chrono::milliseconds(20);
        for (int i = 1; i <= 4096 && io_.poll_one() > 0; ++i)
            if (i % 16 == 0 && Clock::now() >= end) return;
    }

    void stop_at_signals() {
        signals_.async_wait([this](std::error_code error, int) {
            if (error) return;
            if (driver_.is_stopping()) {
                ::alarm(1);  // Told twice: at once, also if the disk hangs.
                return driver_.end({});
            }
            spdlog::info("told to stop");
            connections_.stop_listening();
            driver_.begin_to_stop();
            stop_at_signals();
        });
    }

    /// The loop has ended, and what is left may wait for the disk.
    template <int status>
    void exit_at_signals() {
        exit_status_ = status;
        for (int number : {SIGTERM, SIGINT, SIGALRM})
            std::signal(number, [](int) { std::_Exit(status); });
    }

    // ===== What the driver calls =================================================================

    Storage open_storage(std::function<void()> wake) const {
        return kv::open_storage(storage_options_, std::move(wake));
    }

    TransportOptions transport_options(const node::Start& start) {
        if (start.address.empty())
            throw DiskError(storage_options_.directory +
                            " is of a replica that has not started yet: either --bootstrap or "
                            "--join is needed");
        transport_options_.address = Address::parse(start.address).value();
        return transport_options_;
    }

    Machine make_machine(Storage& storage) {
        return {storage, node::random_number(),
                [this](auto ticket, auto how, auto reply) { end_write(ticket, how, reply); },
                [this](auto ticket, auto how, auto reply) { end_read(ticket, how, reply); },
                [this](const auto& read) { return takes_back(read); }};
    }

    static std::string command_at(const Transport::Peer& peer) {
        return fmt::format("redis-cli -c -h {} -p {} raft", peer.address.host, peer.address.port);
    }

    /// run() makes a turn after any handler.
    void post_turn() {
        asio::post(io_, [] {});
    }

    void before_poll(Time) {
        if (machine_.store().next_expiry()) propose_time(wall_clock());
        if (std::exchange(kept_reads_due_, false)) take_up_kept_reads();
        connections_.resume_waiting();
        if (!driver_.takes_part()) machine_.refuse_pending_reads();
        needs_poll_ = false;
    }

    Time after_poll(Time now) {
        connections_.resume_waiting();
        expire_waiters(now);
        needs_poll_ |= machine_.saver().advance();
        needs_poll_ |= backup_.advance();
        connections_.flush_all();
        return needs_poll_ ? now : now + longest_pause();
    }

    void on_leader() {}
    bool is_idle() const { return writes_.waiters.empty(); }

    /// Nobody is left without an answer: what still waits has an unknown outcome.
    void on_end(const std::string& fault) {
        if (!fault.empty()) {
            spdlog::critical("this replica stops: {}", fault);
            spdlog::critical(
                "nothing that was acknowledged is lost while a majority has its disks");
        }
        machine_.refuse_pending_writes();
        changes_.members.give_up();
        changes_.transfer.give_up();
        take_up_kept_reads();
        while (!writes_.waiters.empty()) end_write(writes_.first, Outcome::unknown, {});
        while (!reads_.waiters.empty()) end_read(reads_.first, Outcome::not_leader, {});
        connections_.flush_all();
        fault.empty() ? exit_at_signals<0>() : exit_at_signals<1>();
        backup_.stop();
        machine_.saver().stop();
        if (fault.empty()) spdlog::info("stopped");
    }

    // ===== Time ==================================================================================

    bool may_propose_time() const {
        return is_leader() && !time_proposed_ && driver_.now() >= retry_time_at_;
    }

    /// Until deadlines are looked at again, or a key expires.
    std::chrono::milliseconds longest_pause() const {
        std::uint64_t pause = 100;
        if (auto next = machine_.store().next_expiry(); next && may_propose_time())
            pause = std::min(pause, *next - std::min(*next, wall_clock()));
        return std::chrono::milliseconds(pause);
    }

    /// The time is a command of its own where no write tells it in time: when a key expires, and
    /// when the store's clock is ahead, because that of a leader was.
    void propose_time(std::uint64_t wall) {
        if (!may_propose_time()) return;
        auto next = machine_.store().next_expiry();
        bool expires = next && *next <= wall, ahead = is_ahead(wall);
        if (!expires && !ahead) return;
        time_proposed_ = writes_.add({{}, 0, 0, 0, driver_.now() + options_.write_timeout});
        machine_.write(*time_proposed_, wall, ahead ? Words{Machine::clock_word} : Words{});
        needs_poll_ = true;
    }

    /// By more than the clocks of replicas differ as a rule. Safety: version 0.1.0 knows no way
    /// back for its clock, and where there is an identity, it takes no part.
    bool is_ahead(std::uint64_t wall) const {
        return machine_.store().time() > wall + 1000 && !storage_.identity().empty();
    }

    bool is_leader() const { return transport_.leader() == id_; }

    // ===== Requests ==============================================================================

    /// Answers at once with an error.
    void answer_now(const std::shared_ptr<Client>& client, std::string_view error) {
        reply_.clear();
        reply_error(reply_, error);
        answer_now(client);
    }
    /// ... or with what stands in reply_.
    void answer_now(const std::shared_ptr<Client>& client) {
        client->fill(client->open_slot(), reply_);
        connections_.mark_dirty(client);
    }

    /// False: not yet. The order of the checks is that of Redis.
    bool take_request(const std::shared_ptr<Client>& client, const Words& words) {
        if (client->awaits != Client::Awaits::nothing) return false;
        if (client->open_slots() >= options_.pipeline_max) {
            answer_now(client, "ERR pipeline too deep: " + std::to_string(options_.pipeline_max) +
                                   " requests are unanswered; nothing was done from this one on");
            client->closes = true;
            return true;
        }
        const CommandSpec* spec = find_command(words[0]);
        reply_.clear();
        if (!spec && is_http(words[0])) {
            client->closes = true;
            connections_.mark_dirty(client);
            return true;
        }
        if (!spec)
            reply_unknown_command(reply_, words);
        else if (!fits(*spec, words.size()))
            commands::reply_arity(reply_, words[0]);
        else if (!client->authenticated && !Admin::is_for_all(spec->name))
            reply_error(reply_, "NOAUTH Authentication required.");
        else if (client->transaction.is_open && !Transaction::is_never_queued(spec->name))
            queue(client->transaction, *spec, words);
        else
            return take_command(client, *spec, words);
        if (client->transaction.is_open && reply_.starts_with('-'))
            client->transaction.is_spoiled = true;
        answer_now(client);
        return true;
    }

    bool take_command(const std::shared_ptr<Client>& client, const CommandSpec& spec,
                      const Words& words) {
        if (spec.kind == Kind::write) return take_write(client, words, needs_of(spec, words));
        if (spec.kind == Kind::read) return take_read(client, spec, words);
        if (spec.kind == Kind::script) return take_script(client, spec, words);
        if (spec.kind == Kind::transaction) return take_transaction_command(client, spec, words);
        bool is_idle = client->reads + client->writes == 0;
        if (spec.name == "raft" && Changes::is_asked(words)) {
            ask_leader(client, words);
        } else if (spec.name == "raft" && Backup::is_asked(words)) {
            if (!is_idle) return false;
            take_backup(client);
        } else {
            // The replies to what is under way are still in the old protocol.
            if (Admin::sets_protocol(spec.name) && !is_idle) return false;
            ask_admin(*client, spec.name, words);
            answer_now(client);
        }
        return true;
    }

    void count_waiters() {
        figures_.clients = connections_.count();
        figures_.waiting_writes = writes_.waiters.size();
        figures_.waiting_reads = reads_.waiters.size();
    }

    void ask_admin(Client& client, std::string_view name, const Words& words) {
        count_waiters();
        admin_.serve(client, name, words);
    }

    void take_backup(const std::shared_ptr<Client>& client) {
        std::uint64_t slot = client->open_slot();
        auto ended = [this, client, slot](std::string_view error) {
            if (!client->is_open) return;
            reply_.clear();
            error.empty() ? reply_bulk(reply_, backup_.path()) : reply_error(reply_, error);
            client->fill(slot, reply_);
            connections_.mark_dirty(client);
        };
        std::string_view refusal =
            backup_.begin(driver_.status(), transport_.membership(), machine_, ended);
        if (!refusal.empty()) ended(refusal);
    }

    /// What takes its time: another membership, or another leader.
    void ask_leader(const std::shared_ptr<Client>& client, const Words& words) {
        reply_.clear();
        if (!is_leader()) {
            reply_not_leader(reply_, id_, transport_, 0);
            return answer_now(client);
        }
        std::uint64_t slot = client->open_slot();
        auto ended = [this, client, slot](std::string_view error) {
            if (!client->is_open) return;
            reply_.clear();
            error.empty() ? reply_ok(reply_) : reply_error(reply_, error);
            client->fill(slot, reply_);
            connections_.mark_dirty(client);
        };
        changes_.begin(words, driver_.now(), ended);
        needs_poll_ = true;
    }

    /// A browser that was lured into talking to this port: nothing that it goes on to say counts.
    bool is_http(std::string_view word) {
        bool http = equals_nocase(word, "post") || equals_nocase(word, "host:");
        if (http) spdlog::warn("a client that speaks HTTP was hung up on");
        return http;
    }

    /// What decides whether a write is taken.
    struct Needs {
        std::size_t key_slot = 0;
        bool grows = false, is_new = false, runs_script = false;
        std::uint64_t growth = 0;
    };

    Needs needs_of(const CommandSpec& spec, const Words& words) const {
        return {slot_of(spec, words), spec.grows, spec.is_new, spec.kind == Kind::script,
                growth_of(spec, machine_.store(), words)};
    }

    /// Safety: version 0.1.0 skips entries that it does not know. It takes part in no first start,
    /// and in no cluster that has an identity.
    bool may_have_old_members() const {
        return storage_.identity().empty() && !storage_.is_marked();
    }

    bool has_to_wait(const Client& client, const Needs& needs) const {
        if (!is_leader()) return false;
        // The identity is on its way through the log.
        if (needs.is_new && may_have_old_members() && transport_.all_know_identities()) return true;
        // Liveness: one poll may apply all scripts that are under way, and each may use all of its
        // steps. A client with a long pipeline leaves room for others.
        std::size_t scripts_max = client.writes > 0 ? 2 : 4;
        if (needs.runs_script && writes_.scripts >= scripts_max) return true;
        return client.reads > 0 || has_enough(writes_);
    }

    /// If so, the reason stands in reply_.
    bool refuses(const Needs& needs) {
        reply_.clear();
        if (!is_leader())
            reply_not_leader(reply_, id_, transport_, needs.key_slot);
        else if (needs.is_new && may_have_old_members())
            reply_error(reply_,
                        "ERR a member may still run version 0.1.0, which cannot do this: upgrade "
                        "and start all members; nothing was written");
        else if (needs.runs_script && !machine_.prepare_scripts())
            reply_error(reply_,
                        "OOM the address space is too small for scripts; nothing was written");
        else if (needs.grows && is_full())
            reply_error(reply_, commands::out_of_memory);
        return !reply_.empty();
    }

    bool take_write(const std::shared_ptr<Client>& client, const Words& words, const Needs& needs) {
        if (has_to_wait(*client, needs)) return false;
        if (refuses(needs)) return answer_now(client), true;
        std::uint64_t wall = wall_clock();
        if (is_ahead(wall)) propose_time(wall);  // What this write says of time counts from there.
        Time deadline = driver_.now() + options_.write_timeout;
        std::uint64_t ticket =
            writes_.add({client, client->open_slot(), needs.key_slot,
                         bytes_of(words) + needs.growth, deadline, needs.runs_script});
        machine_.write(ticket, wall, words);
        needs_poll_ = true;
        ++client->writes;
        return true;
    }

    bool take_script(const std::shared_ptr<Client>& client, const CommandSpec& spec,
                     const Words& words) {
        Needs needs = needs_of(spec, words);
        if (has_to_wait(*client, needs)) return false;
        std::string packed = pack_command(0, words);
        return take_write(client, Batch{false, is_full(), {}, {packed}}.words(), needs);
    }

    bool take_read(const std::shared_ptr<Client>& client, const CommandSpec& spec,
                   const Words& words) {
        // A client that is slow to read what it asked for is not given more before it has.
        if (client->writes > 0 || client->kept_bytes > 0 ||
            client->unread() > Connections::unread_max || has_enough(reads_))
            return false;
        machine_.read(reads_.add({client, client->open_slot(), 0, bytes_of(words)}), spec, words);
        ++client->reads;
        needs_poll_ = true;
        return true;
    }

    /// A read that is due waits on if its client has not taken the replies to those before. In the
    /// order in which they were asked, whatever waits.
    bool takes_back(const Machine::Read& read) {
        const Waiter* found = reads_.find(read.ticket);
        if (!found) return true;
        const Client& client = *found->client;
        if (client.is_open && client.is_next(found->slot) &&
            client.ready() <= Connections::unread_max)
            return false;
        Waiter waiter = *reads_.take(read.ticket);
        if (!waiter.client->is_open) return true;
        waiter.client->kept_bytes += waiter.bytes;
        kept_reads_.push_back({std::move(waiter), read});
        return true;
    }

    void take_up_kept_reads() {
        for (auto& [waiter, read] : std::exchange(kept_reads_, {})) {
            if (!waiter.client->is_open) continue;
            waiter.client->kept_bytes -= waiter.bytes;
            read.ticket = reads_.add(std::move(waiter));
            machine_.read(std::move(read));
        }
    }

    /// Requests wait with their clients rather than be refused by the library's limits.
    bool has_enough(const Waiters& under_way) const {
        return under_way.waiters.size() >= options_.raft.uncommitted_entries_max / 2 ||
               under_way.bytes >= options_.raft.uncommitted_bytes_max / 2;
    }

    static std::uint64_t bytes_of(const Words& words) {
        std::uint64_t bytes = 128;
        for (std::string_view word : words) bytes += word.size();
        return bytes;
    }

    bool is_full() const {
        return options_.memory_max > 0 && machine_.store().used_bytes() > options_.memory_max;
    }

    void end_write(std::uint64_t ticket, Outcome how, std::string_view reply) {
        auto waiter = writes_.take(ticket);
        if (!waiter) return;
        if (ticket == time_proposed_) {
            time_proposed_.reset();
            if (how == Outcome::overloaded)
                retry_time_at_ = driver_.now() + std::chrono::milliseconds(100);
        }
        if (!waiter->client || !waiter->client->is_open) return;
        --waiter->client->writes;
        ++figures_.writes_ended[static_cast<std::size_t>(how)];
        reply_.clear();
        if (how == Outcome::not_leader) reply_not_leader(reply_, id_, transport_, waiter->key_slot);
        if (how == Outcome::overloaded)
            reply_error(reply_, "TRYAGAIN too many writes wait; nothing was written, try again");
        if (how == Outcome::unknown)
            reply_error(reply_,
                        "UNKNOWN the outcome of this write is unknown: it may have been "
                        "carried out, or may be yet, or never");
        answer(*waiter, how == Outcome::done ? reply : reply_);
    }

    void end_read(std::uint64_t ticket, Outcome how, std::string_view reply) {
        auto waiter = reads_.take(ticket);
        if (!waiter || !waiter->client->is_open) return;
        --waiter->client->reads;
        ++(how == Outcome::done ? figures_.reads_done : figures_.reads_abandoned);
        reply_.clear();
        if (how != Outcome::done)
            reply_error(reply_,
                        transport_.was_removed()
                            ? "CLUSTERDOWN this replica was removed; nothing was read, ask another"
                            : "CLUSTERDOWN no leader is known; nothing was read, try again");
        answer(*waiter, how == Outcome::done ? reply : reply_);
    }

    void answer(const Waiter& waiter, std::string_view reply) {
        Client& client = *waiter.client;
        std::string completed;
        if (client.awaits != Client::Awaits::nothing && client.is_last(waiter.slot)) {
            completed = complete(client, std::string(reply));
            reply = completed;
        }
        client.protocol == Protocol::resp2 ? client.fill(waiter.slot, reply)
                                           : client.fill(waiter.slot, to_resp3(reply));
        connections_.mark_dirty(waiter.client);
        connections_.count_bytes(client);
    }

    /// Tells those who have waited too long that nobody knows. Looked at now and then.
    void expire_waiters(Time now) {
        if (now < expire_waiters_at_) return;
        expire_waiters_at_ = now + std::chrono::milliseconds(50);
        for (std::uint64_t i = 0; i < writes_.waiters.size(); ++i) {
            const Waiter& waiter = writes_.waiters[i];
            if (!waiter.waits) continue;
            if (waiter.deadline > now) return;
            // Those that are through at the front go with it.
            std::size_t before = writes_.waiters.size();
            end_write(writes_.first + i, Outcome::unknown, {});
            i -= before - writes_.waiters.size();
        }
    }

    // ===== Transactions ==========================================================================

    static constexpr std::string_view too_large =
        "ERR the transaction is larger than --request-bytes-max";

    bool has_room(const Transaction& transaction, const Words& words) const {
        return transaction.bytes + bytes_of(words) + 5 * words.size() <= options_.request_bytes_max;
    }

    /// The reply goes into reply_. As in Redis Cluster, a write is sent to the leader at once.
    void queue(Transaction& transaction, const CommandSpec& spec, const Words& words) {
        if (spec.name == "raft" || spec.name == "hello")
            return reply_error(reply_, "ERR Command not allowed inside a transaction");
        if (!has_room(transaction, words)) return reply_error(reply_, too_large);
        if (needs_leader(spec) && refuses({slot_of(spec, words), spec.grows})) return;
        transaction.queue(spec, words);
        reply_simple(reply_, "QUEUED");
    }

    static bool needs_leader(const CommandSpec& spec) {
        return spec.kind == Kind::write || spec.kind == Kind::script;
    }

    bool take_transaction_command(const std::shared_ptr<Client>& client, const CommandSpec& spec,
                                  const Words& words) {
        Transaction& transaction = client->transaction;
        if (spec.name == "exec") return take_exec(client, spec, words);
        if (spec.name == "watch" && !transaction.is_open) return take_watch(client, spec, words);
        if (spec.name == "watch") {
            reply_error(reply_, "ERR WATCH inside MULTI is not allowed");
        } else if (spec.name == "multi" && transaction.is_open) {
            reply_error(reply_, "ERR MULTI calls can not be nested");
        } else if (spec.name == "discard" && !transaction.is_open) {
            reply_error(reply_, "ERR DISCARD without MULTI");
        } else {
            if (spec.name != "multi") transaction = {};
            transaction.is_open = spec.name == "multi";
            reply_ok(reply_);
        }
        answer_now(client);
        return true;
    }

    /// WATCH goes through the log, so that every replica can tell later whether EXEC succeeds.
    bool take_watch(const std::shared_ptr<Client>& client, const CommandSpec& spec,
                    const Words& words) {
        if (!has_room(client->transaction, words)) {
            client->transaction.is_spoiled = true;
            return answer_now(client, too_large), true;
        }
        std::uint64_t before = client->writes;
        if (!take_write(client, words, needs_of(spec, words))) return false;
        client->transaction.begin_watch(std::span(words).subspan(1));
        if (client->writes > before) client->awaits = Client::Awaits::watch;
        return true;
    }

    bool take_exec(const std::shared_ptr<Client>& client, const CommandSpec& spec,
                   const Words& words) {
        Transaction& transaction = client->transaction;
        std::uint64_t before = client->reads + client->writes;
        if (words.size() > 1)
            answer_now(client,
                       "EXECABORT Transaction discarded because of: wrong number of arguments for "
                       "'exec' command");
        else if (!transaction.is_open)
            return answer_now(client, "ERR EXEC without MULTI"), true;
        else if (transaction.is_spoiled)
            answer_now(client, "EXECABORT Transaction discarded because of previous errors.");
        else if (!take_batch(client, spec))
            return false;
        if (client->reads + client->writes > before && transaction.has(Transaction::is_local))
            client->awaits = Client::Awaits::exec;
        else
            transaction = {};
        return true;
    }

    /// A transaction that only reads is a read, which any replica answers.
    bool take_batch(const std::shared_ptr<Client>& client, const CommandSpec& exec) {
        const Transaction& transaction = client->transaction;
        std::string buffer;
        Words words = transaction.to_batch(is_full(), buffer).words();
        if (!transaction.has(needs_leader)) return take_read(client, exec, words);
        return take_write(
            client, words,
            {.key_slot = transaction.key_slot,
             .grows = transaction.has([](const CommandSpec& spec) { return spec.grows; }),
             .is_new = true,
             .runs_script = transaction.has(
                 [](const CommandSpec& spec) { return spec.kind == Kind::script; })});
    }

    /// What the client is told, once the reply that it awaits has come.
    std::string complete(Client& client, const std::string& reply) {
        if (std::exchange(client.awaits, Client::Awaits::nothing) == Client::Awaits::watch) {
            auto stamp = to_integer(reply);
            client.transaction.end_watch(static_cast<std::uint64_t>(stamp.value_or(0)));
            return stamp ? "+OK\r\n" : reply;
        }
        auto serve = [&](const CommandSpec& spec, const Words& words) -> std::string_view {
            if (spec.name == "unwatch") return "+OK\r\n";
            reply_.clear();
            ask_admin(client, spec.name, words);
            return reply_;
        };
        return std::exchange(client.transaction, {}).complete(reply, serve);
    }

    // =============================================================================================

    asio::io_context& io_;
    ServerOptions options_;
    node::StorageOptions storage_options_;
    TransportOptions transport_options_;
    ReplicaId id_ = transport_options_.id;
    Driver driver_{*this,
                   io_,
                   io_.get_executor(),
                   {.id = id_,
                    .raft = options_.raft,
                    .change_timeout = options_.change_timeout,
                    .program = "kv_server",
                    .members_option = "--bootstrap",
                    .leads_at_once = true}};
    Storage& storage_ = driver_.storage();
    Transport& transport_ = driver_.transport();
    Machine& machine_ = driver_.machine();
    asio::signal_set signals_{io_, SIGTERM, SIGINT};

    bool needs_poll_ = false;  // Something was put where the replica looks.
    Time expire_waiters_at_ = {};
    int exit_status_ = 0;

    std::vector<KeptRead> kept_reads_;  // Their clients have not read enough.
    bool kept_reads_due_ = false;       // One of those has, or has left.
    std::string reply_;
    ServerFigures figures_;
    Connections connections_{io_, options_, figures_,
                             [this](const std::shared_ptr<Client>& client, const Words& words) {
                                 return take_request(client, words);
                             },
                             [this] { kept_reads_due_ = needs_poll_ = true; }};
    Admin admin_{options_, id_, transport_, machine_, storage_, driver_.status(), figures_, reply_};
    Changes changes_{driver_.administration().members, driver_.administration().transfer};
    Backup backup_{options_.directory};
    Waiters writes_, reads_;
    Metrics metrics_{io_, [this](MetricsText& text) {
                         count_waiters();
                         write_metrics(text, driver_.status(), transport_, machine_, storage_,
                                       figures_);
                     }};
    std::optional<std::uint64_t> time_proposed_;
    Time retry_time_at_ = {};
};

}  // namespace kv

#endif  // KV_SERVER_HPP
