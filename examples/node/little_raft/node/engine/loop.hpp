// The parts of a Node, put together on an asio::io_context.
//
// Whatever happens asks for a turn. A turn takes the calls that have come, polls the replica, and
// sends what came of that. So all that arrives together shares one sync.
#ifndef LITTLE_RAFT_NODE_LOOP_HPP
#define LITTLE_RAFT_NODE_LOOP_HPP

#include "../cluster/bootstrap.hpp"
#include "../cluster/cluster_id.hpp"
#include "../util/mailbox.hpp"
#include "admin_requests.hpp"
#include "backups.hpp"
#include "setup.hpp"
#include "watchdog.hpp"

namespace little_raft::node {

class Loop {
 public:
    /// Throws what prevents a start. `on_end` is called on the loop when the replica has stopped.
    /// The executor belongs to `io`, and runs one handler at a time.
    Loop(asio::io_context& io, asio::any_io_executor executor, NodeOptions options, Service service,
         std::function<void()> on_end)
        : io_(io),
          executor_(std::move(executor)),
          options_(std::move(options)),
          on_end_(std::move(on_end)),
          types_(storage_, options_, service.shape),
          machine_(std::move(service), storage_, commands_, log_) {
        if (std::string why = fault(); !why.empty()) throw std::runtime_error(why);
        storage_.refuse_unfinished_restore();
        machine_.started();
        commands_.close_first({storage_.session()});
        transport_.on_news = [this] { wake(); };
        transport_.on_note = [this](ReplicaId from, std::string_view note) { on_note(from, note); };
        transport_.on_leader = [this] { on_leader(); };
        transport_.listen();
        types_.record();
        log_.info("replica {} of cluster '{}' is at {}, with its data in {}", options_.id.value,
                  options_.cluster, transport_.address().text(), options_.directory);
        if (!options_.members.empty())
            detail::warn_of_second_cluster(log_, options_.members.size(), "--members");
        publish();
        wake();
    }
    Loop(asio::io_context& io, NodeOptions options, Service service, std::function<void()> on_end)
        : Loop(io, io.get_executor(), std::move(options), std::move(service), std::move(on_end)) {}
    Loop(const Loop&) = delete;

    /// From any thread, like status().
    void ask(Call call) {
        if (call.kind != Call::stop && is_too_much(mailbox_bytes_)) {
            if (!call.calls_back) return call.fail(NodeError::not_done, too_many_calls);
            call.is_shed = true;
            std::string().swap(call.bytes);
        }
        const std::size_t bytes = call.size();
        mailbox_bytes_ += bytes;
        if (mailbox_.put(std::move(call))) return;
        mailbox_bytes_ -= bytes;
        // NOLINTNEXTLINE(bugprone-use-after-move): a closed mailbox takes nothing.
        call.fail(NodeError::not_done, "not done: this replica has stopped");
    }
    NodeStatus status() {
        std::lock_guard lock(mutex_);
        return published_;
    }

    /// Stops at once, and leaves no call without an end. Called on the loop, or while none runs.
    void end(const std::string& fault) {
        if (!std::exchange(alive_, nullptr)) return;
        publish_end(fault);  // First, so that a callback knows better than to ask again.
        mailbox_.close();
        transport_.stop();
        timer_.cancel();
        const std::string why = "this replica has stopped" + (fault.empty() ? "" : ": " + fault);
        log_.tell(fault.empty() ? Event::info : Event::critical, why);
        expire(never, why);
        for (Call& call : take_calls()) call.fail(NodeError::not_done, "not done: " + why);
        watchdog_.stop();
        on_end_();
    }

    /// For a destructor that cannot wait for the loop. A leader tells a follower to take over, if
    /// that has the whole log already.
    void hand_over_and_end() {
        const Time now = Clock::now();
        const auto target =
            alive_ && status_.leader == status_.id ? wishes_.best_heir(now) : std::nullopt;
        if (target) {
            machine_.freeze();  // This may be another thread than the loop's.
            transport_.receive_messages();
            transport_.transfer_to(*target);
            replica_.poll(now);
            transport_.flush();
        }
        end({});
    }

 private:
    /// Deadlines and repetitions are looked at this often.
    static constexpr std::chrono::milliseconds tick{20};
    static constexpr const char* too_many_calls = "not done: too many calls wait";

    /// Bounds the mailbox, and the reads that wait. It leaves room for all that Commands takes.
    bool is_too_much(std::size_t bytes) const {
        return bytes > command_bytes_max && bytes - command_bytes_max > options_.waiting_bytes_max;
    }

    std::vector<Call> take_calls() {
        std::vector<Call> calls = mailbox_.take();
        std::size_t bytes = 0;
        for (const Call& call : calls) bytes += call.size();
        mailbox_bytes_ -= bytes;
        return calls;
    }

    /// From any thread.
    void wake() {
        if (woken_.exchange(true)) return;
        asio::post(executor_, [this, life = life_] {
            if (life.expired()) return;
            woken_ = false;
            turn();
        });
    }

    void turn() {
        const Time now = Clock::now();
        watchdog_.on_turn();
        for (Call& call : take_calls()) take(std::move(call), now);
        Time due = now + tick;
        if (first_start_.advance(now)) {
            ask_leader(now);
            due = std::min(due, replica_.poll(now));
        } else {
            transport_.receive_messages();
        }
        publish();
        if (std::string why = fault(); !why.empty()) return end(why);
        storage_.save_session(commands_.session_to_close().value);
        if (now >= expire_at_) {
            expire(now, why_late());
            expire_at_ = now + tick;
        }
        if (wishes_.advance(now)) wake();
        if (ask_leader(now)) wake();
        transport_.flush();
        if (stop_at_ && (now >= *stop_at_ || has_handed_over(now))) return end({});
        if (due <= now) return wake();
        // A timer that fires early does no harm, so it is set anew only if it would be late.
        if (timer_.expiry() > now && timer_.expiry() <= due) return;
        timer_.expires_at(due);
        timer_.async_wait([this, life = life_](std::error_code cancelled) {
            if (!cancelled && !life.expired()) wake();
        });
    }

    void take(Call call, Time now) {
        if (stop_at_) return call.fail(NodeError::not_done, "not done: this replica stops");
        if (call.is_shed) return call.fail(NodeError::not_done, too_many_calls);
        switch (call.kind) {
            case Call::submit:
                return commands_.add(std::move(call));
            case Call::read:
                if (is_too_much(machine_.read_count() * call.size()))
                    return call.fail(NodeError::not_done, "not done: too many reads wait");
                return machine_.add_read(std::move(call));
            case Call::add:
            case Call::remove:
            case Call::transfer:
                return wishes_.add(std::move(call));
            case Call::backup:
                return backups_.add(std::move(call));
            case Call::stop:
                stop_at_ = now + 4 * options_.election_timeout;
        }
    }

    /// True: there is news for this replica.
    bool ask_leader(Time now) {
        if (!status_.leader) return false;
        const ReplicaId leader = *status_.leader;
        if (storage_.identity().empty()) return maybe_propose_identity();
        bool news = machine_.ask_for_reads();
        if (leader != status_.id && !transport_.is_connected(leader)) return news;
        const std::pair way(status_.term, transport_.counters().connects);
        if (std::exchange(way_, way) != way) commands_.propose_at_once();
        auto proposal = commands_.next(now);
        if (!proposal) return news;
        if (leader == status_.id)
            machine_.propose(leader, std::move(*proposal));
        else
            transport_.send_note(leader, to_bytes(Note(std::move(*proposal))));
        return news || leader == status_.id;
    }

    /// Once in a term.
    bool maybe_propose_identity() {
        auto identity = identity_to_propose(status_.id, transport_, storage_);
        if (!identity || std::exchange(identity_term_, status_.term) == status_.term) return false;
        machine_.propose({}, {.command = Batch{{}, *identity}});
        return true;
    }

    void on_note(ReplicaId from, std::string_view bytes) {
        auto note = from_bytes<Note>(bytes);
        if (!note) return;
        if (const auto* reply = std::get_if<WishReply>(&*note)) wishes_.on(*reply);
        if (!transport_.members().contains(from)) return;
        if (const auto* wish = std::get_if<Wish>(&*note)) wishes_.on(from, *wish, Clock::now());
        if (auto* proposal = std::get_if<Proposal>(&*note))
            machine_.propose(from, std::move(*proposal));
    }

    void on_leader() {
        machine_.on_leader_change();
        if (!status_.leader) return log_.info("term {}: no leader is known", status_.term.value);
        log_.info("term {}: replica {} leads", status_.term.value, status_.leader->value);
    }

    /// Whether all calls have ended and another replica leads, or there is no use in waiting.
    bool has_handed_over(Time now) {
        if (!transport_.has_majority()) return true;
        if (!commands_.is_idle() || commands_.has_kept_answers() || machine_.has_reads() ||
            !wishes_.is_idle() || !backups_.is_idle())
            return false;
        // The heir may still need this replica's vote.
        if (status_.leader != status_.id) return status_.leader || !heir_;
        heir_ = wishes_.best_heir(now);
        if (heir_) transport_.transfer_to(*heir_);
        return !heir_;
    }

    void expire(Time now, const std::string& why) {
        commands_.expire(now, why);
        machine_.expire_reads(now, why);
        wishes_.expire(now, why);
        backups_.advance(now);
    }

    bool has_lost_disk() const { return transport_.introduction().disk == Introduction::lost; }

    const char* why_late() const {
        if (has_lost_disk()) return "this replica has lost its disk, and must be replaced";
        if (!first_start_.takes_part())
            return "this replica waits for all members of a new cluster";
        if (!transport_.find_member(status_.id)) return "this replica is no member";
        return status_.leader ? "the time is over" : "no leader is known";
    }

    /// The machine's errors are the storage's, too. Empty: all is well.
    std::string fault() {
        std::string error = storage_.error();
        return error.empty() ? std::string(status_.fault.value_or("")) : error;
    }

    void publish() {
        std::lock_guard lock(mutex_);
        published_.raft = status_;
        published_.membership = transport_.membership();
        if (published_.identity.empty()) published_.identity = to_hex(storage_.identity());
        published_.takes_part = first_start_.takes_part();
        published_.lost_disk = has_lost_disk();
    }

    void publish_end(const std::string& fault) {
        std::lock_guard lock(mutex_);
        published_.stopped = true;
        published_.fault = fault;
        published_.raft.role = Role::follower;
        published_.raft.leader.reset();
    }

    using Beginning = FirstStart<NodeTransport, DiskStorage<Proposal>>;
    Beginning::Program program() {
        return {[this] { return machine_.next_id(); },
                [](const NodeTransport::Peer& peer) {
                    return fmt::format("on replica {}:", peer.id.value);
                },
                options_.program, "--members"};
    }

    asio::io_context& io_;
    asio::any_io_executor executor_;
    NodeOptions options_;
    Logger log_{options_.on_event};
    std::function<void()> on_end_;
    // Handlers hold `life_`, because a user's loop may call them when this has ended or is gone.
    std::shared_ptr<bool> alive_ = std::make_shared<bool>();
    const std::weak_ptr<bool> life_ = alive_;
    std::atomic<bool> woken_ = false;
    Mailbox<Call> mailbox_{[this] { wake(); }};
    std::atomic<std::size_t> mailbox_bytes_ = 0;
    asio::steady_timer timer_{executor_};

    DiskStorage<Proposal> storage_{storage_options(options_), [this] { wake(); }};
    detail::StoredTypes types_;
    const std::vector<Member> founders_ = storage_.start().members.value_or(std::vector<Member>());
    NodeTransport transport_{io_, transport_options(options_, storage_.start()), executor_};
    Commands commands_{options_.waiting_bytes_max, options_.election_timeout};
    Machine machine_;
    Replica<NodeTransport, Machine, DiskStorage<Proposal>> replica_{
        options_.id, founders_, transport_, machine_, storage_, raft_options(options_)};
    const Status& status_ = replica_.status();
    Beginning first_start_{options_.id, founders_, transport_, storage_, program(), status_};
    Wishes wishes_{transport_, machine_, status_, options_.election_timeout};
    Backups backups_{machine_, status_, storage_.directory(), types_.shape()};

    std::pair<Term, std::uint64_t> way_;  // To the leader: its term, and the count of connects.
    Term identity_term_;                  // In which this replica proposed an identity.
    Time expire_at_ = {};
    std::optional<Time> stop_at_;  // It was told to stop, and does so by then.
    std::optional<ReplicaId> heir_;

    std::mutex mutex_;  // Of published_.
    NodeStatus published_;
    detail::Watchdog watchdog_{options_.id};
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_LOOP_HPP
