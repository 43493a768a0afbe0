// The state machine as little_raft sees it: the store, the writes and reads that wait for the
// replica, and what became of them. It knows no socket: whoever hands over a write or a read gets a
// ticket, and hears of it by that.
#ifndef KV_MACHINE_HPP
#define KV_MACHINE_HPP

#include <functional>

#include "batches.hpp"
#include "little_raft/node/cluster/snapshots/snapshot_adapter.hpp"
#include "little_raft/node/util/out_of_memory.hpp"
#include "loader.hpp"
#include "saver.hpp"
#include "write_cost.hpp"

namespace kv {

/// How a write or a read ended. `unknown`: it may have had its effect, or have it still.
enum class Outcome { done, not_leader, overloaded, unknown };

/// Satisfies little_raft's StateMachine, LinearizableReads, and all that it offers for large
/// snapshots.
class Machine : public node::detail::SnapshotAdapter<Machine, Command, Disk> {
    friend SnapshotAdapter;

 public:
    using Transition = Command;
    struct Read {
        const CommandSpec* spec;  ///< That of EXEC for a Batch.
        std::uint64_t ticket;
        std::string body;  ///< The request's words, packed.
    };

    /// Called with a ticket once what it stands for has ended, and with the reply if that was done.
    using Ended = std::function<void(std::uint64_t ticket, Outcome, std::string_view reply)>;
    /// Called before a read is done. True: it has been taken back, and is not to be done now.
    using TakesBack = std::function<bool(const Read&)>;

    /// The ways back to the server. The defaults suit a recovery, which has no clients.
    struct Callbacks {
        Ended write_ended = [](auto...) {};
        Ended read_ended = [](auto...) {};
        /// As Ended, for the forwarded writes of all replicas.
        std::function<void(CommandId, Outcome, std::string_view)> forwarded_ended = [](auto...) {};
        TakesBack takes_read_back = [](const Read&) { return false; };
        /// Called for a read that has found no leader.
        TakesBack takes_abandoned_read_back = [](const Read&) { return false; };
        /// Liveness: called before a script or transaction that follows a long one. If heartbeats
        /// and their responses waited for its end, a round trip would take four instead of two.
        std::function<void()> send_queued_messages = [] {};
    };

    /// `process`: drawn at random when the process starts.
    Machine(Storage& storage, const LoopSignals& loop, std::uint64_t process, Callbacks server)
        : SnapshotAdapter(storage, loop, {log_event}, Loader::read_outline),
          storage_(storage),
          process_(process),
          server_(std::move(server)) {}

    /// The first word of a write that sets the store's clock, which others only move on. No client
    /// can send it, since find_command() does not know it.
    static constexpr std::string_view clock_word = "set the clock";

    /// From here on, numbers are of writes that a replica has sent to its leader.
    static constexpr std::uint64_t forwarded_min = std::uint64_t{1} << 48;
    static bool is_forwarded(CommandId id) {
        return id.number >= forwarded_min && id.number != version_ticket;
    }
    std::uint64_t process() const { return process_; }

    /// While it is_loading(), this has no keys.
    const Store& store() const { return store_; }
    /// For a recovery, which has no Replica.
    Store& offline_store() { return store_; }
    /// A leader's snapshot. Reads and entries wait meanwhile.
    bool is_loading() const { return loader_.is_busy(); }

    /// Called in each turn of the loop. True: the next turn should come at once.
    bool advance() {
        const bool copies = saver_.advance();
        if (saver_.is_under_way()) on_save_progress(saver_.progress_at());
        try {
            return loader_.advance() || copies;
        } catch (const std::exception& error) {
            loop().fail(std::string("the leader's snapshot cannot be loaded: ") +
                        node::detail::cause_of(error));
            return true;
        }
    }

    /// Ends its threads. Call it before the storage or the loop ends.
    void stop() {
        saver_.stop();
        loader_.stop();
        stop_transfers();
    }

    /// The draft's head names the last applied entry. Precondition: it is not loading.
    void begin_backup(Saver& saver, std::shared_ptr<Saver::Draft> draft) {
        saver.begin(store_.begin_copy(), std::move(draft), &Saver::Draft::replace_target,
                    loop().wake);
    }

    /// The entry gets the highest version that this replica's log has had. Precondition:
    /// cluster_version() has reached the minimum.
    void write(std::uint64_t ticket, std::uint64_t time, const Words& words) {
        write({process_, ticket}, time, words);
    }
    void write(CommandId id, std::uint64_t time, const Words& words) {
        LITTLE_RAFT_ASSERT(cluster_version() >= minimum_version, "writes wait for the minimum");
        auto body = std::make_shared<const std::string>(pack_command(time, words));
        writes_.push_back({id, std::move(body), storage_.cluster_version()});
    }
    void read(std::uint64_t ticket, const CommandSpec& spec, const Words& words) {
        read({&spec, ticket, pack_command(0, words)});
    }
    void read(Read read) { reads_.push_back(std::move(read)); }

    /// Called with each membership that is applied, in its place among the commands.
    void note_members(const Membership& membership) {
        for (const auto* half : {&membership.members, &membership.outgoing})
            for (const auto& member : *half) store_.use_id(member.id.value);
    }
    bool was_member(ReplicaId id) const { return store_.is_used(id.value); }
    std::uint64_t next_id() const { return store_.next_id(); }

    /// Of the cluster; it counts if the log has none by then. Until it has ended, others are
    /// ignored, and this returns false.
    bool propose_identity(std::string_view identity) {
        if (waits_to_retry() || std::exchange(proposes_identity_, true)) return false;
        auto body = std::make_shared<const std::string>(pack_command(0, {identity_word, identity}));
        writes_.push_back({{process_, identity_ticket}, std::move(body), minimum_version});
        return true;
    }

    /// Any entry raises the cluster's version to its own, so this one needs no words.
    std::uint64_t cluster_version() const { return store_.cluster_version(); }
    void propose_cluster_version(std::uint64_t version) {
        if (waits_to_retry() || std::exchange(proposes_version_, true)) return;
        auto body = std::make_shared<const std::string>(pack_command(0, {}));
        writes_.push_back({{process_, version_ticket}, std::move(body), version});
        loop().wake();
    }

    bool has_pending_writes() const { return !writes_.empty(); }

    /// Ends the writes that the replica has not taken yet; none of them was proposed.
    void refuse_pending_writes() {
        for (const Command& write : take_all(writes_))
            register_transition_state(write.id, little_raft::TransitionState::abandoned_not_leader);
    }

    /// ... and the reads, while there is no replica to take them.
    void refuse_pending_reads() {
        for (const Read& read : take_all(reads_)) abandon_read(read);
    }

    /// See Batches.
    bool prepare_scripts() { return batches_.prepare_scripts(storage_.cluster_version()); }
    const BatchWork& batch_work() const { return batches_.work(); }
    const WriteCost& write_cost() const { return write_cost_; }

    // ----- What the library calls ----------------------------------------------------------------

    std::vector<Command> get_pending_transitions() { return take_all(writes_); }

    /// The reply stands in reply_ until the library says, right afterwards, whose it is.
    little_raft::RaftApplyStep apply_transition(const Command& command) {
        try {
            apply(command);
            return little_raft::RaftApplyStep::done;
        } catch (const std::bad_alloc&) {
            throw std::runtime_error(fmt::format(
                "out of memory while applying write {0}: {1} and run one with --alone --skip {0}",
                command.id.text(), node::detail::advice_for_out_of_memory));
        }
    }

    void register_transition_state(CommandId id, little_raft::TransitionState state) {
        using enum little_raft::TransitionState;
        if (id.process != process_ && !is_forwarded(id)) return;
        if (id.number == identity_ticket || id.number == version_ticket) {
            bool& proposes = id.number == identity_ticket ? proposes_identity_ : proposes_version_;
            proposes = proposes && (state == queued || state == committed);
            if (state == abandoned_overloaded) retry_at_ = little_raft::Clock::now() + retry_after;
            return;
        }
        switch (state) {
            case queued:
            case committed:
            case abandoned_malformed:  // No transition is.
                return;
            case applied:
                return end_write(id, Outcome::done, reply_);
            case abandoned_not_leader:
            case abandoned_conflict_with_leader:
                return end_write(id, Outcome::not_leader, {});
            case abandoned_overloaded:
                return end_write(id, Outcome::overloaded, {});
            case outcome_unknown:
                return end_write(id, Outcome::unknown, {});
        }
    }

    std::vector<Read> get_pending_reads() { return take_all(reads_); }

    void apply_read(const Read& read) {
        if (server_.takes_read_back(read)) return;
        reply_.clear();
        unpack_command(read.body, words_);
        if (auto batch = Batch::parse(words_))
            batches_.run(*batch, cluster_version(), reply_);
        else
            read.spec->run(store_, words_, reply_);
        server_.read_ended(read.ticket, Outcome::done, reply_);
    }
    void abandon_read(const Read& read) {
        if (!server_.takes_abandoned_read_back(read))
            server_.read_ended(read.ticket, Outcome::not_leader, {});
    }

    bool is_raft_state_busy() const { return is_loading(); }

    /// At the start, in this thread. The snapshot may be null.
    void load_stored(const Storage::OpenSnapshot& snapshot) {
        if (!snapshot) return;
        if (!load_file(store_, snapshot)) return loop().fail(no_state_in_snapshot);
        save_origin();
    }

 private:
    /// No client can send it, since find_command() does not know it.
    static constexpr std::string_view identity_word = "cluster identity";
    static constexpr std::uint64_t identity_ticket = 0;  // Those of clients begin at 1.
    static constexpr std::uint64_t version_ticket = UINT64_MAX;
    /// While a full log refuses the identity or the raising entry, the loop must not spin.
    static constexpr std::chrono::milliseconds retry_after{100};

    // ----- What the adapter calls ----------------------------------------------------------------

    void begin_save(std::shared_ptr<Saver::Draft> draft, Saver::Install install) {
        saver_.begin(store_.begin_copy(), std::move(draft), std::move(install), loop().wake);
    }

    std::optional<std::uint64_t> take_saved_size() {
        const auto saved = saver_.take_result();
        if (!saved) return std::nullopt;
        spdlog::info("snapshot saved: {:.1f} MB, up to entry {}, in {:.2f} s",
                     static_cast<double>(saved->bytes) / 1e6, saved->index.value, saved->seconds);
        return saved->bytes;
    }

    void give_up_save() { saver_.give_up(); }

    void begin_load(const Storage::OpenSnapshot& snapshot, const std::string& outline) {
        loader_.begin(snapshot, outline);
        save_origin();  // Safety: the storage makes it durable before the snapshot.
    }

    // ---------------------------------------------------------------------------------------------

    bool waits_to_retry() const { return little_raft::Clock::now() < retry_at_; }

    void end_write(CommandId id, Outcome how, std::string_view reply) {
        is_forwarded(id) ? server_.forwarded_ended(id, how, reply)
                         : server_.write_ended(id.number, how, reply);
    }

    void apply(const Command& command) {
        if (command.version > latest_version)
            throw std::runtime_error(
                needs_later_program("write " + command.id.text(), command.version));
        store_.raise_cluster_version(command.version);
        reply_.clear();
        auto time = unpack_command(*command.body, words_);
        if (!time) return reply_error(reply_, "ERR the log holds what is no command");
        store_.advance(*time);
        if (words_.empty()) return;
        if (words_[0] == identity_word) return take_identity();
        if (words_[0] == clock_word) return store_.set_clock(*time);
        run_and_time(command);
    }

    /// Scripts count as free here, because BatchWork bounds them.
    void run_and_time(const Command& command) {
        const auto began = std::chrono::steady_clock::now();
        const auto batch = Batch::parse(words_);
        batch ? run_logged(*batch, command) : run_single(command);
        const bool is_free = batch && batches_.has_run_script();
        write_cost_.add(is_free ? std::chrono::nanoseconds{}
                                : std::chrono::steady_clock::now() - began);
    }

    void run_single(const Command& command) {
        const CommandSpec* spec = find_command(words_[0], command.version);
        if (spec && spec->name == "watch") return watch();
        bool known = spec && spec->kind == Kind::write && fits(*spec, words_.size());
        known ? spec->run(store_, words_, reply_) : reply_unknown_command(reply_, words_);
    }

    /// Only the process that proposed an entry has a use for its reply.
    void run_logged(const Batch& batch, const Command& command) {
        if (batches_.work().was_last_long()) server_.send_queued_messages();
        store_.hide_wall_clock(true);
        add_replay_steps(
            batches_.run_logged(batch, command.version, command.id.process == process_, reply_));
        store_.hide_wall_clock(false);
    }

    /// The reply is for the server: the stamp, in digits.
    void watch() {
        for (std::size_t i = 1; i < words_.size(); ++i)
            reply_ = std::to_string(store_.watch(words_[i]));
    }

    /// The first one in the log counts. Two leaders may have proposed one each.
    void take_identity() {
        bool sound = words_.size() == 2 && words_[1].size() == node::detail::identity_size;
        if (!sound || !store_.identity().empty()) return;
        store_.set_identity(words_[1]);
        save_origin();
    }

    /// What the directory records of the cluster.
    void save_origin() {
        if (cluster_version() > latest_version)
            return loop().fail(needs_later_program("the snapshot", cluster_version()));
        storage_.raise_cluster_version(cluster_version());
        const std::string& identity = store_.identity();
        if (!identity.empty()) storage_.save_identity(identity);
    }

    /// As many will come again, likely.
    template <class T>
    static std::vector<T> take_all(std::vector<T>& pending) {
        std::vector<T> taken;
        if (pending.empty()) return taken;
        taken.reserve(pending.size());
        std::swap(taken, pending);
        return taken;
    }

    Storage& storage_;
    std::uint64_t process_;
    Callbacks server_;
    Store store_;
    Batches batches_{store_};
    WriteCost write_cost_;
    Saver saver_{"saving a snapshot"};
    Loader loader_{store_, loop().wake};
    std::vector<Command> writes_;
    std::vector<Read> reads_;
    Words words_;        // Of the command that runs, kept for its memory.
    std::string reply_;  // What that says.
    bool proposes_identity_ = false, proposes_version_ = false;
    Time retry_at_ = {};
};

}  // namespace kv

#endif  // KV_MACHINE_HPP
