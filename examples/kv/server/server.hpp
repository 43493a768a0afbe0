// The server as a program on the node's Driver: its loop, its shutdown, and the parts that it owns.
//
// The parts of the server run only on the thread of this loop, so they need no lock.
#ifndef KV_SERVER_HPP
#define KV_SERVER_HPP

#include <asio/signal_set.hpp>
#include <csignal>

#include "../legacy/raft_db.hpp"
#include "dispatch.hpp"
#include "forward_inbox.hpp"
#include "little_raft/node/cluster/driver.hpp"
#include "little_raft/node/operations/http_responder.hpp"
#include "little_raft/node/operations/operator_ports.hpp"
#include "metrics.hpp"
#include "shell_commands.hpp"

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
        if (options_.port == 0) options_.port = address().port;
        peers_.on_note = [this](ReplicaId from, std::string_view note) {
            on_note(from, std::string(note));
        };
        if (!LuaHeap::fits_easily())
            spdlog::warn(
                "the address space is too small for scripts (ulimit -v): this replica will refuse "
                "them, and may stop on a script that another leader accepts");
    }

    const Address& address() const { return peers_.address(); }

    /// Serves until it is told to stop, or has to. Returns the process' exit status: 0 if it was
    /// told, 1 if a fault ended it.
    int run() {
        connections_.listen();
        driver_.start();
        driver_.report_to(monitor_, {[this](auto& report) { complete_report(report); },
                                     [this] {
                                         machine_.read({nullptr, monitor_ticket, {}});
                                     }});
        std::optional<node::detail::OperatorPorts> ports(std::in_place, monitor_, port_options(),
                                                         peers_.logger());
        stop_at_signals();
        while (!driver_.has_ended()) {
            io_.run_one();
            take_what_is_ready();
            // Others that wait for this processor may be about to send something, and what is here
            // before the poll shares its sync. Where nobody waits, this returns at once.
            if (machine_.has_pending_writes() || forwarder_.has_unsent() || peers_.has_received()) {
                std::this_thread::yield();
                take_what_is_ready();
            }
            driver_.turn();
        }
        ports.reset();
        storage_.close();
        return exit_status_;
    }

 private:
    using Clock = std::chrono::steady_clock;
    using Driver = node::detail::Driver<Server, Machine, Address>;
    friend Driver;

    /// No client has it, so Reads takes that read back before it is done.
    static constexpr std::uint64_t monitor_ticket = 0;

    // ===== The loop ==============================================================================

    /// Up to a limit, so that the replica is polled in time. Large requests and messages take
    /// longer than others.
    void take_what_is_ready() {
        constexpr std::chrono::milliseconds time_max{20};
        constexpr int handlers_max = 4096, read_clock_every = 16;
        const Time end = Clock::now() + time_max;
        for (int i = 1; i <= handlers_max && io_.poll_one() > 0; ++i)
            if (i % read_clock_every == 0 && Clock::now() >= end) return;
    }

    void stop_at_signals() {
        signals_.async_wait([this](std::error_code error, int) {
            if (error) return;
            if (driver_.is_stopping()) {
                ::alarm(1);  // Told twice: at once, also if the disk hangs.
                return driver_.end({});
            }
            spdlog::info("stopping on request");
            connections_.stop_listening();
            forwarder_.begin_to_stop();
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

    // ===== Forwarding ============================================================================

    void on_forwarded_end(CommandId id, Outcome how, std::string_view reply) {
        inbox_.end(id, how, reply);
        if (how == Outcome::done) forwarder_.on_applied(id, reply);
    }

    bool takes_read_back(const Machine::Read& read) {
        if (read.ticket == monitor_ticket) monitor_.on_read();
        if (read.ticket == Forwarder::barrier_ticket) forwarder_.on_barrier(true);
        if (read.ticket == Backup::read_ticket) backup_.on_read(true);
        return reads_.takes_back(read);
    }

    bool takes_abandoned_read_back(const Machine::Read& read) {
        if (read.ticket == Forwarder::barrier_ticket) forwarder_.on_barrier(false);
        if (read.ticket == Backup::read_ticket) backup_.on_read(false);
        return reads_.takes_back_abandoned(read);
    }

    void send_note(ReplicaId to, std::string note) {
        to == id_ ? on_note(id_, std::move(note)) : peers_.send_note(to, std::move(note));
    }

    void on_note(ReplicaId from, std::string note) {
        forwarder_.on_note(note);
        inbox_.on_note(from, std::move(note));
    }

    void advance_forwarding(Time now) {
        leader_wait_.advance(now);
        forwarder_.advance(now);
        inbox_.advance();
    }

    // ===== Operators =============================================================================

    node::detail::OperatorPortOptions port_options() {
        auto on_admin = [this](const ShellCommands::Asked& command) {
            auto outcome = std::make_shared<std::promise<node::detail::Outcome>>();
            auto future = outcome->get_future().share();
            asio::post(io_, [this, command, outcome] {
                shell_.begin(command, driver_.now(), [outcome](const node::detail::Outcome& how) {
                    outcome->set_value(how);
                });
            });
            return future;
        };
        if (options_.metrics_port == 0)
            return {.directory = options_.directory, .on_admin = on_admin};
        node::detail::OwnHosts own_hosts;
        own_hosts.add(options_.allowed_hosts);
        return {.directory = options_.directory,
                .on_admin = on_admin,
                .http = node::Address{options_.metrics_bind, options_.metrics_port},
                .on_http = node::detail::HttpResponder(metrics_prefix),
                .own_hosts = own_hosts};
    }

    void complete_report(node::detail::Report& report) {
        dispatcher_.count_waiters();
        if (machine_.snapshot_failures().age(Clock::now()) > Clock::duration{})
            report.snapshots.push_back({node::detail::SnapshotActivity::saving});
        if (backup_.is_writing())
            report.snapshots.push_back({node::detail::SnapshotActivity::backup});
        for (std::uint64_t writes : context_.figures.writes_ended) report.commands += writes;
        if (options_.metrics_port > 0)
            report.own_metrics = server_metrics(machine_.store(), context_.figures,
                                                connections_.certificate_expiry());
    }

    // ===== What the driver calls =================================================================

    Storage open_storage(std::function<void()> wake, std::function<void()> before_sync) const {
        return kv::open_storage(storage_options_, std::move(wake), std::move(before_sync));
    }

    TransportOptions transport_options(const node::detail::Start& start) {
        if (start.address.empty())
            throw DiskError(storage_options_.directory +
                            " belongs to a replica that has never been started: either --bootstrap "
                            "or --join is needed");
        transport_options_.address = Address::parse(start.address).value();
        transport_options_.on_event = monitor_.recording(transport_options_.on_event);
        return transport_options_;
    }

    Machine make_machine(Storage& storage, const LoopSignals& loop) {
        Machine::Callbacks callbacks{
            .write_ended = [this](auto... result) { writes_.end(result...); },
            .read_ended = [this](auto... result) { reads_.end(result...); },
            .forwarded_ended = std::bind_front(&Server::on_forwarded_end, this),
            .takes_read_back = std::bind_front(&Server::takes_read_back, this),
            .takes_abandoned_read_back = std::bind_front(&Server::takes_abandoned_read_back, this),
            .send_queued_messages = [this] { peers_.flush(); }};
        return {storage, loop, node::detail::random_number(), std::move(callbacks)};
    }

    static std::string command_at(const Transport::Peer& peer) {
        return fmt::format("redis-cli -c -h {} -p {} raft", peer.address.host, peer.address.port);
    }

    /// run() makes a turn after any handler.
    void post_turn() {
        asio::post(io_, [] {});
    }

    void before_poll(Time now) {
        writes_.propose_time_if_due();
        if (std::exchange(kept_reads_due_, false) || reads_.is_retry_due(now))
            reads_.take_up_kept();
        connections_.resume_waiting();
        advance_forwarding(now);
        if (!driver_.takes_part()) machine_.refuse_pending_reads();
        context_.needs_poll = false;
    }

    Time after_poll(Time now) {
        advance_forwarding(now);
        connections_.resume_waiting();
        writes_.expire(now);
        context_.needs_poll |= machine_.advance();
        context_.needs_poll |= backup_.advance();
        shell_.advance(now);
        connections_.flush_all();
        return context_.needs_poll ? now : now + writes_.longest_pause();
    }

    void on_leader() { kept_reads_due_ = context_.needs_poll = true; }
    bool is_idle() const { return writes_.count() + forwarder_.count() == 0; }

    /// Nobody is left without an answer: what still waits has an unknown outcome.
    void on_end(const std::string& fault) {
        if (!fault.empty()) {
            spdlog::critical("this replica is stopping: {}", fault);
            spdlog::critical(
                "no acknowledged write is lost as long as a majority of the replicas still have "
                "their disks");
        }
        machine_.refuse_pending_writes();
        changes_.members.give_up();
        changes_.transfer.give_up();
        reads_.take_up_kept();
        writes_.end_all();
        forwarder_.end_all();
        reads_.end_all();
        connections_.flush_all();
        fault.empty() ? exit_at_signals<0>() : exit_at_signals<1>();
        backup_.stop();
        machine_.stop();
        driver_.stop_reading();
        if (fault.empty()) spdlog::info("stopped");
    }

    // =============================================================================================

    asio::io_context& io_;
    ServerOptions options_;
    node::StorageOptions storage_options_;
    TransportOptions transport_options_;
    ReplicaId id_ = transport_options_.id;
    node::detail::Monitor monitor_{transport_options_.cluster};
    // Before the driver, which may take long to load the keys.
    ClientCertificates client_certificates_{options_.tls, transport_options_.check_tls_files};
    Driver driver_{*this,
                   io_,
                   io_.get_executor(),
                   {.id = id_,
                    .raft = options_.raft,
                    .change_timeout = options_.change_timeout,
                    .program = "kv_server",
                    .members_option = "--bootstrap",
                    .auto_join = options_.auto_join,
                    .priority = options_.priority,
                    .uses_time = true,
                    .cluster_version_min = minimum_version}};
    Storage& storage_ = driver_.storage();
    PeerConnections& peers_ = driver_.connections();
    Machine& machine_ = driver_.machine();
    asio::signal_set signals_{io_, SIGTERM, SIGINT};

    int exit_status_ = 0;

    bool kept_reads_due_ = false;  // Their client has read or left, or the leader has changed.
    ServerContext context_{options_,
                           id_,
                           driver_.view(),
                           peers_,
                           driver_.peer_info(),
                           machine_,
                           storage_,
                           driver_.status(),
                           [this] { return driver_.now(); },
                           [this] { return driver_.time_to_stamp(); },
                           driver_.vitals().command_room(),
                           [this] { return driver_.is_left_out(); }};
    Connections connections_{io_,
                             options_,
                             client_certificates_,
                             context_.figures,
                             [this](const std::shared_ptr<Client>& client, const Words& words) {
                                 return dispatcher_.take_request(client, words);
                             },
                             [this] { kept_reads_due_ = context_.needs_poll = true; }};
    Changes changes_{driver_.administration().members, driver_.administration().transfer};
    Backup backup_{context_};
    Responder responder_{connections_, [this](Client& client, const std::string& reply) {
                             return dispatcher_.complete(client, reply);
                         }};
    Writes writes_{context_, responder_};
    LeaderWait leader_wait_{context_};
    Forwarder forwarder_{context_, leader_wait_, writes_, responder_,
                         std::bind_front(&Server::send_note, this)};
    ForwardInbox inbox_{context_, writes_, std::bind_front(&Server::send_note, this)};
    Reads reads_{context_, leader_wait_, responder_};
    RaftCommands raft_{context_, changes_, backup_, connections_, responder_};
    Dispatcher dispatcher_{context_, connections_, writes_, forwarder_, reads_, raft_, responder_};
    ShellCommands shell_{context_, changes_, backup_};
};

}  // namespace kv

#endif  // KV_SERVER_HPP
