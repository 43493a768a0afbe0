// All that a Node replicates: the user's state, sessions, keys, and what is known of the cluster.
#ifndef LITTLE_RAFT_NODE_REPLICATED_STATE_HPP
#define LITTLE_RAFT_NODE_REPLICATED_STATE_HPP

#include <fmt/format.h>

#include <set>

#include "../../api/declared_versions.hpp"
#include "../../api/erased_machine.hpp"
#include "batch_plans.hpp"

namespace little_raft::node::detail {

struct ClusterState {
    std::string identity;
    std::set<ReplicaId> ids;  ///< Of all who are or were members.
    std::uint64_t version = first_cluster_version;
    // Version 0.2.0 ignores the following. What is applied depends on neither.
    std::optional<WallTime> saved_at = {};  ///< By the clock of the replica that saved the state.
    /// A recovery has skipped the timers of these times. No leader lets them become due.
    std::set<WallTime> skipped_timers = {};
    std::string types_of_writer = {};  ///< Of the program that saved the state.
    // The following keep these values until version_of_programs is in force.
    std::uint64_t node_version = first_node_version;  ///< Of the user's machine.
    ProgramRegister programs = {};
    /// Of a program whose node_version is in force, to which a member may still go back. It stays
    /// when that program is replaced. Empty: no such program was recorded.
    std::string shape_in_force = {};
};

/// If a member throws, nobody knows the state any more.
class ReplicatedState {
 public:
    using OnReply = std::function<void(const SessionReply&)>;

    ReplicatedState(Service service, OnReply on_reply, const Tuning& tuning = {}, Logger log = {},
                    std::optional<MachineExecutor::Thread> thread = {})
        : executor_(std::move(thread)),
          service_(executor_.bind(std::move(service))),
          on_reply_(std::move(on_reply)),
          kept_answer_bytes_max_(tuning.kept_answer_bytes_max),
          runner_(service_, tuning, log),
          log_(std::move(log)) {
        cluster.node_version = service_.version_min;
    }

    ClusterState cluster;
    /// Gets the answers so far of the batch that is being applied, before their bytes are dropped.
    std::function<void(ClientId, std::uint64_t sequence, const Answers&)> on_early_answers =
        [](ClientId, std::uint64_t, const Answers&) {};
    /// Replaces the user's database with an empty database.
    std::function<void()> discard_database = [] {};

    /// These two are for a machine with a thread. The second is optional.
    BatchPlans::OnStep on_thread_step = [](auto...) {};
    BatchPlans::FindCommitted find_committed;

    MachineExecutor& executor() { return executor_; }
    const MachineExecutor& executor() const { return executor_; }
    const Service& service() const { return service_; }
    CommandRunner& runner() { return runner_; }
    /// Earlier programs cannot read them. They have no part in a cluster that a recovery begins.
    bool allows_huge_structs() const {
        return cluster.version >= version_of_services || is_recovered_;
    }
    /// In sessions, and of the batch that is being applied.
    std::size_t kept_answer_bytes() const {
        return sessions_.answer_bytes() + (batch_ ? bytes_in(batch_->answers) : 0);
    }
    bool is_inside_entry() const { return has_begun_entry() || !plans_.empty(); }
    /// `cluster` has the new version already, but its migration has yet to return.
    bool is_migrating() const { return is_unfinished_ && upgraded_at_ == position_.index; }

    /// Of the entry that is applied next.
    LogPosition position() const { return position_; }
    void set_position(LogPosition position) { position_ = position; }

    /// False: it must be called with the same entry again, once the executor is not changing the
    /// state. Without a thread, it asks `should_pause()` between two commands.
    bool apply(const Proposal& entry, const auto& should_pause) {
        LITTLE_RAFT_ASSERT(!executor_.is_changing(), "the last step has ended");
        if (!has_begun_entry()) begin(entry);
        if (batch_ && !executor_.is_changing())
            if (executor_.has_thread() ? apply_in_thread(entry) : apply_here(entry, should_pause))
                end_batch(entry);
        is_unfinished_ = executor_.is_changing();
        return !has_begun_entry();
    }

    /// The lowest that can hold the state, so that a backup leads back to an earlier program.
    std::uint64_t version_after_recovery() const {
        if (!runner_.tables.clients.empty()) return version_of_sequences;
        if (cluster.node_version > first_node_version) return version_of_programs;
        return runner_.tables.keys.empty() ? first_cluster_version : version_of_services;
    }
    /// It becomes the state of another cluster, which has had this replica alone.
    void force_new_cluster(const std::string& identity, ReplicaId id) {
        std::set<WallTime> skipped = runner_.skipped_timers();
        skipped.merge(cluster.skipped_timers);
        cluster = {identity,
                   {id},
                   version_after_recovery(),
                   {},
                   std::move(skipped),
                   {},
                   cluster.node_version,
                   {},
                   cluster.shape_in_force};
        runner_.set_cluster(to_hex(identity));
        is_recovered_ = true;
        sessions_.close_all();
    }

    /// Called with each membership that is applied.
    void add_member_ids(const Membership& membership) {
        std::set<ReplicaId> ids;
        for (const auto* half : {&membership.members, &membership.outgoing})
            for (const Member& member : *half) ids.insert(member.id);
        if (std::erase_if(cluster.programs,
                          [&](const auto& record) { return !ids.contains(record.first); }) > 0)
            take_shape_in_force(cluster.programs);
        cluster.ids.merge(ids);
    }

    /// All but the user's state, as it is now. The result does most of the work.
    SavedState begin_save() const { return save_with(cluster); }
    /// A backup names the lowest cluster version that it needs, so that an earlier release can
    /// restore it.
    SavedState begin_save_for_backup() const {
        ClusterState saved = cluster;
        saved.version = version_after_recovery();
        saved.programs.clear();
        return save_with(saved);
    }

    /// Changes the bytes of one of those two. False: it has that cluster version already.
    static bool raise_version_in(std::string& own, std::uint64_t version) {
        Reader in(own);
        ClusterState saved;
        codec::take(in, saved, 0);
        if (std::exchange(saved.version, version) >= version) return false;
        own.replace(0, own.size() - in.remaining(), to_bytes(saved));
        return true;
    }

    void load_own(std::string_view own) {
        batch_.reset();
        plans_.clear();
        is_unfinished_ = false;
        executor_.abandon_changes();
        if (!sessions_.load(own)) throw std::runtime_error("the snapshot is of another program");
        Reader in(own);
        cluster = {};
        codec::take(in, cluster, 0);
        require_known(cluster.version);
        require_node_version(cluster.node_version, "the snapshot");
        runner_.set_version(cluster.node_version);
        runner_.tables.load(in);
        if (!in.complete()) throw_unreadable("the snapshot");
        runner_.set_cluster(to_hex(cluster.identity));
        runner_.clear_histories();
        on_programs();
    }

 private:
    struct BatchUnderWay {
        std::size_t bytes_decided = 0;
        Answers answers = {};
        std::size_t answer_bytes = 0;  // Since they were last dropped.
    };

    bool has_begun_entry() const { return batch_ || is_unfinished_; }

    /// True: all commands are applied, as for the next.
    bool apply_here(const Proposal& entry, const auto& should_pause) {
        const std::string_view commands = entry.commands();
        for (std::string_view rest = commands.substr(batch_->bytes_decided); !rest.empty();) {
            const CommandId id{entry.client.value, entry.sequence, batch_->answers.size() + 1};
            if (entry.holds<SequencedBatch>()) runner_.look_ahead(id, rest);
            add_answer(entry, runner_.run(id, BatchItem::take_first(rest)));
            if (!rest.empty() && should_pause()) {
                batch_->bytes_decided = commands.size() - rest.size();
                return false;
            }
        }
        return true;
    }

    bool apply_in_thread(const Proposal& entry) {
        // A skipped timer must be looked up after each entry.
        if (plans_.empty())
            plans_.begin(entry, position_,
                         cluster.skipped_timers.empty() ? find_committed : nullptr);
        return plans_.advance([&](Answer&& answer) { add_answer(entry, std::move(answer)); });
    }

    void add_answer(const Proposal& entry, Answer&& answer) {
        batch_->answer_bytes += answer.bytes.size();
        batch_->answers.push_back(std::move(answer));
        if (batch_->answer_bytes > kept_answer_bytes_max_) drop_answers_so_far(entry);
    }

    static void require_known(std::uint64_t version) {
        if (version > latest_cluster_version)
            throw std::runtime_error(
                fmt::format("the data needs cluster version {}: start a later program", version));
    }

    void require_node_version(std::uint64_t version, std::string_view data) const {
        if (!service_.versions().has(version))
            throw std::runtime_error(explain_missing_version(service_.versions(), version, data));
    }

    SavedState save_with(const ClusterState& saved) const {
        LITTLE_RAFT_ASSERT(!is_inside_entry(), "a state is saved between two entries");
        std::string sessions;
        sessions_.save(sessions, [this](Answer& answer) { runner_.sign(answer); });
        return [own = to_bytes(saved), tables = runner_.tables.begin_save(),
                sessions = std::move(sessions)]() mutable {
            Writer out(own);
            for (const auto& save : std::exchange(tables, {})) save(out);
            return std::move(own.append(sessions));
        };
    }

    /// Does all but the entry's commands. If those are to be applied, it sets batch_.
    void begin(const Proposal& entry) {
        if (const auto* open = std::get_if<OpenSession>(&entry.command)) {
            on_reply_({sessions_.open(*open), entry.sequence, SessionOutcome::opened});
        } else if (std::holds_alternative<CloseSession>(entry.command)) {
            sessions_.close(entry.client);
            on_reply_({entry.client, entry.sequence, SessionOutcome::closed});
        } else if (const auto* raise = std::get_if<RaiseClusterVersion>(&entry.command)) {
            require_known(raise->to);
            cluster.version = std::max(cluster.version, raise->to);
        } else if (const auto* tick = std::get_if<TimerTick>(&entry.command)) {
            run_timer(tick->time);
        } else if (entry.client == ClientId{}) {
            apply_to_cluster(entry);
            if (!entry.commands().empty()) batch_.emplace(BatchUnderWay{});
        } else if (const auto refusal = sessions_.refuse(entry)) {
            on_reply_(*refusal);
        } else {
            batch_.emplace(BatchUnderWay{});
        }
        LITTLE_RAFT_ASSERT(batch_ || plans_.empty(), "a planned batch is applied");
        if (!batch_) return;
        batch_->answers.reserve(estimate_count(entry.commands()));
        runner_.begin_entry(position_, entry.time());
    }

    void end_batch(const Proposal& entry) {
        // The batches in flight stay within the bound if each is below its share.
        const bool is_large =
            batch_->answer_bytes > kept_answer_bytes_max_ / Tuning().in_flight_max;
        Answers answers = std::move(batch_->answers);
        batch_.reset();
        if (!answers.empty()) runner_.end_entry();
        if (!cluster.skipped_timers.empty()) forget_removed_timers();
        if (entry.client == ClientId{}) return;
        on_reply_(sessions_.record(entry, std::move(answers)));
        if (is_large && may_drop_answers()) sessions_.trim(entry.client, kept_answer_bytes_max_);
    }

    /// Safety: version 0.1.0b would take a dropped answer for an empty result.
    bool may_drop_answers() const { return cluster.version >= version_of_services; }

    /// The submitter has taken them, unless it gets this batch within a snapshot.
    void drop_answers_so_far(const Proposal& entry) {
        if (!may_drop_answers()) return;
        on_early_answers(entry.client, entry.sequence, batch_->answers);
        for (Answer& answer : batch_->answers) drop_bytes(answer);
        batch_->answer_bytes = 0;
    }

    void run_timer(std::chrono::microseconds time) {
        runner_.begin_entry(position_, time);
        runner_.run_timer(executor_, [this](const Answer& answer) {
            if (answer.threw && !timer_has_thrown_)
                log_.error("on_timer threw, and is called again while next_timer() is due: {}",
                           answer.bytes);
            timer_has_thrown_ = answer.threw;
            runner_.end_entry();
        });
        if (!cluster.skipped_timers.empty()) forget_removed_timers();
    }

    /// A skipped timer is gone once the next timer is later. An earlier timer only hides it.
    void forget_removed_timers() {
        executor_.change(
            [this] { return service_.next_timer ? runner_.next_timer() : std::nullopt; },
            [this](std::optional<WallTime> due) {
                std::erase_if(cluster.skipped_timers,
                              [&](WallTime skipped) { return !due || *due > skipped; });
            });
    }

    void apply_to_cluster(const Proposal& entry) {
        if (const auto* record = std::get_if<RecordPrograms>(&entry.command)) {
            for (const auto& [id, program] : record->programs) cluster.programs[id] = program;
            take_shape_in_force(record->programs);
        } else if (const auto* raise = std::get_if<RaiseNodeVersion>(&entry.command)) {
            if (raise->to == cluster.node_version + 1) upgrade(raise->to, raise->time);
        } else if (const auto beginning = entry.beginning()) {
            // The first one counts. Two leaders may have proposed one each.
            if (cluster.identity.empty()) begin_cluster(*beginning);
        }
    }

    /// The machine is at this program's node_version_min, and the founder's may have been higher.
    void begin_cluster(const BeginAtNodeVersion& beginning) {
        require_node_version(beginning.version, "the beginning of the cluster's log");
        cluster.identity = beginning.identity;
        runner_.set_cluster(to_hex(cluster.identity));
        if (beginning.version > first_node_version)
            cluster.version = std::max(cluster.version, version_of_programs);
        // Another program may have stopped before a migration that this program has dropped.
        if (runner_.is_database_of(runner_.cluster()) &&
            runner_.database_ends_before(position_.index,
                                         offset_of_hook(cluster.node_version, beginning.version)))
            discard_database();
        if (beginning.version > cluster.node_version) upgrade(beginning.version, {});
    }

    /// The place of a migration within an entry that leads to `last_version`. Safety: databases
    /// store it, so it must not depend on this program's node_version_min.
    static std::uint64_t offset_of_hook(std::uint64_t version, std::uint64_t last_version) {
        return node_versions_max - (last_version - version);
    }

    void upgrade(std::uint64_t version, std::chrono::microseconds time) {
        require_node_version(version, "the cluster");
        upgraded_at_ = position_.index;
        runner_.begin_entry(position_, time);
        while (cluster.node_version < version) {
            runner_.set_version(++cluster.node_version);
            runner_.run_upgrade(executor_, offset_of_hook(cluster.node_version, version));
        }
        if (!cluster.skipped_timers.empty()) forget_removed_timers();
        cluster.shape_in_force.clear();
        take_shape_in_force(cluster.programs);
    }

    /// Called when the programs in `cluster` may have changed.
    void on_programs() { runner_.types.set_registered(cluster.programs); }

    void take_shape_in_force(const ProgramRegister& programs) {
        for (const auto& [id, program] : programs)
            if (program.versions.max == cluster.node_version)
                cluster.shape_in_force = program.shape;
        on_programs();
    }

    MachineExecutor executor_;
    Service service_;
    OnReply on_reply_;
    std::size_t kept_answer_bytes_max_;
    CommandRunner runner_;
    Logger log_;
    SessionTable sessions_;
    BatchPlans plans_{executor_, runner_, sessions_, on_thread_step, kept_answer_bytes_max_};
    std::optional<BatchUnderWay> batch_;
    bool is_unfinished_ = false;  // The last step of the entry has gone to the thread.
    LogPosition position_;
    Index upgraded_at_;
    bool is_recovered_ = false;
    bool timer_has_thrown_ = false;  // The last time, which was logged.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_REPLICATED_STATE_HPP
