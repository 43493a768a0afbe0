// The server: the event loop, which hands clients' requests to the replica.
//
// One thread does all but the syncs. Each turn of the loop takes in what has arrived from clients
// and replicas, polls the replica once (or more often, while it says that more is due), and sends
// what came of it. So all that arrived in one turn shares one entry in each follower's queue and
// one sync, and no lock is needed anywhere.
#ifndef KV_SERVER_HPP
#define KV_SERVER_HPP

#include <asio/signal_set.hpp>

#include "../machine/backup.hpp"
#include "../net/connections.hpp"
#include "../store/transactions.hpp"
#include "changes.hpp"
#include "little_raft/node/cluster/bootstrap.hpp"
#include "little_raft/node/cluster/cluster_id.hpp"
#include "metrics.hpp"
#include "waiters.hpp"

namespace kv {

class Server {
 public:
    using Replica = little_raft::Replica<Transport, Machine, Storage>;

    Server(asio::io_context& io, Storage& storage, TransportOptions transport,
           ServerOptions options)
        : io_(io),
          options_(std::move(options)),
          id_(transport.id),
          storage_(storage),
          transport_(io, std::move(transport)),
          machine_(
              storage, node::random_number(),
              [this](auto ticket, auto how, auto reply) { end_write(ticket, how, reply); },
              [this](auto ticket, auto how, auto reply) { end_read(ticket, how, reply); },
              [this](const auto& read) { return takes_back(read); }),
          replica_(id_, options_.bootstrap, transport_, machine_, storage, options_.raft),
          timer_(io) {
        machine_.started();
        if (storage_.has_log()) log_recovery();
        if (!LuaHeap::fits_easily())
            spdlog::warn(
                "the address space is too small for scripts (ulimit -v): this replica refuses "
                "them, and may stop at one that another leader takes");
        transport_.on_leader = [this] {
            log_leader();
            maybe_propose_identity();
        };
    }

    /// Serves until it is told to stop, or has to. Returns the process' exit status: 0 if it was
    /// told, 1 if a fault ended it.
    int run() {
        if (!is_sound()) return 1;
        connections_.listen();
        transport_.listen();
        if (options_.metrics_port > 0)
            metrics_.listen(options_.metrics_bind, options_.metrics_port);
        stop_at_signals();
        turn();  // Nobody may be there to wake the loop up.
        while (!ended_) {
            io_.run_one();
            take_what_is_ready();
            // Others that wait for this processor may be about to send something, and what is here
            // before the poll shares its sync. Where nobody waits, this returns at once.
            if (machine_.has_pending_writes() || transport_.has_received()) {
                std::this_thread::yield();
                take_what_is_ready();
            }
            turn();
        }
        return exit_status_;
    }

 private:
    using Clock = std::chrono::steady_clock;
    using FirstStart = node::FirstStart<Transport, Storage>;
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

    /// By the clock of the replica and of all that waits here. It is ahead of the system's by what
    /// nobody had to wait for.
    Time time() const { return Clock::now() + skipped_; }

    // ===== The loop ==============================================================================

    /// Up to a limit, so that the replica is polled in time. Large requests and messages take
    /// longer than others.
    void take_what_is_ready() {
        Time end = Clock::now() + std::chrono::milliseconds(20);
        for (int i = 1; i <= 4096 && io_.poll_one() > 0; ++i)
            if (i % 16 == 0 && Clock::now() >= end) return;
    }

    void turn() {
        if (ended_) return;
        if (machine_.store().next_expiry()) propose_time(wall_clock());
        if (std::exchange(kept_reads_due_, false)) take_up_kept_reads();
        connections_.resume_waiting();
        Time now = time();
        if (!first_start_.advance(now)) stand_aside(now);
        for (int polls = 0; takes_part() && is_due(now) && polls < 16; ++polls, now = time()) {
            news_ = false;
            due_ = replica_.poll(now);
            if (!is_sound()) return stop(1);
            if (may_lead_at_once() && due_ > now) skipped_ += due_ - now;
            connections_.resume_waiting();
        }
        expire_waiters(now);
        news_ = changes_.members.advance(now) || news_;
        news_ = changes_.handover.advance(now) || news_;
        maybe_propose_identity();
        news_ = machine_.saver().advance() || news_;
        news_ = backup_.advance() || news_;
        if (stopping_) maybe_stop(now);
        transport_.flush();
        connections_.flush_all();
        arm_timer(now);
    }

    FirstStart::Program program() const {
        return {[this] { return machine_.store().next_id(); },
                [](const Transport::Peer& peer) {
                    return fmt::format("redis-cli -c -h {} -p {} raft", peer.address.host,
                                       peer.address.port);
                },
                "kv_server", "--bootstrap"};
    }

    void maybe_propose_identity() {
        if (auto identity = node::identity_to_propose(id_, transport_, storage_))
            machine_.propose_identity(*identity);
    }

    bool takes_part() const { return first_start_.takes_part() && !ended_; }

    /// An election timeout is for others, who may lead; whoever has the only vote waits for nobody.
    /// A leader that removes itself is left to hand over, or it would never learn the outcome.
    /// Safety: with leases it may be that the last process has promised another its patience.
    bool may_lead_at_once() const {
        return replica_.status().role == little_raft::Role::follower && !transport_.leader() &&
               transport_.votes_alone() &&
               options_.raft.lease_reads == (little_raft::Duration::max)();
    }

    /// While this replica takes no part, nobody is left waiting for it, and nothing is promised.
    void stand_aside(Time now) {
        transport_.receive_messages();
        machine_.refuse_pending_reads();
        news_ = false;
        due_ = now + std::chrono::milliseconds(20);
        if (storage_.error().empty()) return;
        spdlog::critical("this replica stops: {}", storage_.error());
        stop(1);
    }

    /// What the replica did not take in its last poll is no reason for another: it will ask for
    /// that when it can.
    bool is_due(Time now) const {
        return now >= due_ || news_ || transport_.has_received() || storage_.has_ended();
    }

    /// The loop wakes up when something is due. A timer that fires early does no harm, so it is set
    /// anew only when it would be late.
    void arm_timer(Time now) {
        Time wake = std::min(due_, now + std::chrono::milliseconds(100));
        if (auto next = machine_.store().next_expiry(); next && is_leader() && !time_proposed_) {
            std::uint64_t wall = wall_clock();
            std::uint64_t left = *next > wall ? std::min<std::uint64_t>(*next - wall, 100) : 0;
            wake = std::min(wake, now + std::chrono::milliseconds(left));
        }
        if (is_due(now)) wake = now;
        if (armed_ <= wake && armed_ > now) return;
        armed_ = wake;
        timer_.expires_at(wake - skipped_);
        timer_.async_wait([this](std::error_code cancelled) {
            if (!cancelled) armed_ = Time::max();
        });
    }

    /// The time is a command of its own where no write tells it in time: when a key expires, and
    /// when the store's clock is ahead, because that of a leader was.
    void propose_time(std::uint64_t wall) {
        if (time_proposed_ || !is_leader()) return;
        auto next = machine_.store().next_expiry();
        bool expires = next && *next <= wall, ahead = is_ahead(wall);
        if (!expires && !ahead) return;
        time_proposed_ = writes_.add({{}, 0, 0, 0, time() + options_.write_timeout});
        machine_.write(*time_proposed_, wall, ahead ? Words{Machine::clock_word} : Words{});
        news_ = true;
    }

    /// By more than the clocks of replicas differ as a rule. Safety: version 0.1.0 knows no way
    /// back for its clock, and where there is an identity, it takes no part.
    bool is_ahead(std::uint64_t wall) const {
        return machine_.store().time() > wall + 1000 && !storage_.identity().empty();
    }

    bool is_leader() const { return transport_.leader() == id_; }

    /// False once something has stopped the replica for good. It has told all who waited by then.
    bool is_sound() {
        auto fault = replica_.status().fault;
        if (!fault && machine_.has_failed()) fault = "a snapshot could not be saved or loaded";
        if (!fault && !storage_.error().empty()) fault = "the storage has failed";
        if (!fault) return true;
        spdlog::critical("this replica stops: {}", *fault);
        if (!storage_.error().empty()) spdlog::critical("{}", storage_.error());
        if (!machine_.error().empty()) spdlog::critical("{}", machine_.error());
        spdlog::critical("nothing that was acknowledged is lost while a majority has its disks");
        return false;
    }

    /// What the log holds besides is done again as soon as there is a leader, who knows how far.
    void log_recovery() {
        const little_raft::Status& status = replica_.status();
        std::chrono::duration<double> took = Clock::now() - storage_.opened();
        spdlog::info("recovered in {:.1f} s: term {}, snapshot up to entry {}, log up to entry {}",
                     took.count(), status.term.value, status.snapshot.index.value,
                     status.last_log_index.value);
    }

    void log_leader() {
        auto leader = transport_.leader();
        std::uint64_t term = replica_.status().term.value;
        if (leader)
            spdlog::info("term {}: replica {} leads", term, leader->value);
        else
            spdlog::info("term {}: no leader is known", term);
    }

    // ===== Stopping ==============================================================================

    void stop_at_signals() {
        signals_.async_wait([this](std::error_code error, int) {
            if (error) return;
            if (stopping_) return stop(0);  // Told twice: at once.
            spdlog::info("told to stop");
            stopping_ = time() + 2 * options_.raft.election_timeout_range.max;
            connections_.stop_listening();
            choose_heir();
            news_ = true;
            stop_at_signals();
        });
    }

    void choose_heir() {
        auto heir = is_leader() ? changes_.handover.best_heir(time()) : std::nullopt;
        if (heir && heir != heir_) spdlog::info("handing over to replica {}", heir->value);
        heir_ = heir;
    }

    /// Once another leads, and has told what became of the writes that were under way; or when so
    /// many others have stopped, too, that nobody ever will.
    void maybe_stop(Time now) {
        bool other_leads = transport_.leader() && !is_leader();
        if (other_leads) machine_.refuse_pending_writes();
        if (heir_ && !transport_.is_connected(*heir_)) choose_heir();
        if (heir_ && is_leader()) transport_.transfer_to(*heir_);
        bool done = writes_.waiters.empty() && (other_leads || !heir_);
        if (done || !transport_.has_majority() || now >= *stopping_) stop(0);
    }

    /// Nobody is left without an answer: what still waits has an unknown outcome.
    void stop(int status) {
        machine_.refuse_pending_writes();
        changes_.members.give_up();
        changes_.handover.give_up();
        take_up_kept_reads();
        while (!writes_.waiters.empty()) end_write(writes_.first, Outcome::unknown, {});
        while (!reads_.waiters.empty()) end_read(reads_.first, Outcome::not_leader, {});
        connections_.flush_all();
        transport_.stop();
        backup_.stop();
        machine_.saver().stop();
        if (status == 0) spdlog::info("stopped");
        exit_status_ = status;
        ended_ = true;
    }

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
            backup_.begin(replica_.status(), transport_.membership(), machine_, ended);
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
        changes_.begin(words, time(), ended);
        news_ = true;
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
        Time deadline = time() + options_.write_timeout;
        std::uint64_t ticket =
            writes_.add({client, client->open_slot(), needs.key_slot,
                         bytes_of(words) + needs.growth, deadline, needs.runs_script});
        machine_.write(ticket, wall, words);
        news_ = true;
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
        news_ = true;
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
        if (ticket == time_proposed_) time_proposed_.reset();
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
            reply_error(reply_, "CLUSTERDOWN no leader is known; nothing was read, try again");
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
    ReplicaId id_;
    Storage& storage_;
    Transport transport_;
    Machine machine_;
    Replica replica_;
    asio::steady_timer timer_;
    asio::signal_set signals_{io_, SIGTERM, SIGINT};

    little_raft::Duration skipped_{};
    Time due_ = {};             // When the replica wants to be polled,
    bool news_ = false;         // ... or sooner, since something was put where it looks.
    Time armed_ = Time::max();  // When the timer will fire.
    Time expire_waiters_at_ = {};
    std::optional<Time> stopping_;   // Told to stop: when that is to end.
    std::optional<ReplicaId> heir_;  // It led then, and hands over.
    bool ended_ = false;
    int exit_status_ = 0;

    std::vector<KeptRead> kept_reads_;  // Their clients have not read enough.
    bool kept_reads_due_ = false;       // One of those has, or has left.
    std::string reply_;
    ServerFigures figures_;
    Connections connections_{io_, options_, figures_,
                             [this](const std::shared_ptr<Client>& client, const Words& words) {
                                 return take_request(client, words);
                             },
                             [this] { kept_reads_due_ = news_ = true; }};
    Admin admin_{options_,          id_,      transport_, machine_, storage_,
                 replica_.status(), figures_, reply_};
    Changes changes_{
        {id_, transport_, machine_, replica_.status(), options_.change_timeout},
        {id_, transport_, replica_.status(), options_.raft.election_timeout_range.min}};
    FirstStart first_start_{id_,      options_.bootstrap, transport_,
                            storage_, program(),          replica_.status()};
    Backup backup_{options_.directory};
    Waiters writes_, reads_;
    Metrics metrics_{io_, [this](MetricsText& text) {
                         count_waiters();
                         write_metrics(text, replica_.status(), transport_, machine_, storage_,
                                       figures_);
                     }};
    std::optional<std::uint64_t> time_proposed_;
};

}  // namespace kv

#endif  // KV_SERVER_HPP
