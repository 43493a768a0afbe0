// The calls that a simulated cluster gets, and the laws about their ends.
#ifndef LITTLE_RAFT_NODE_CLIENTS_HPP
#define LITTLE_RAFT_NODE_CLIENTS_HPP

#include "../laws/backup_laws.hpp"
#include "../laws/refusal_laws.hpp"

namespace little_raft::node::detail::simulation {

using Computers = std::deque<Computer>;  ///< Replica N runs on the computer at index N - 1.

/// Makes all calls of a run, so that no outcome escapes the laws. Each call must end by its
/// deadline, and the Ledger judges the results of commands and reads.
///
/// It runs in the simulation's thread. Clients live in the replicas' processes, and die with them.
/// So `on_end` is never called if the replica is down or wiped, or dies during the call.
class Clients {
 public:
    using OnEnd = std::function<void(bool has_succeeded)>;
    using OnError = std::function<void(const NodeError*)>;  ///< It gets null after a success.

    struct Backup {
        Computer* computer;
        std::string file;
        std::size_t commands;  ///< The backup has at least this many commands.
    };

    Clients(World& world, Computers& computers) : world_(world), computers_(computers) {}

    std::optional<Backup> last_backup;
    std::uint64_t answers = 0;

    /// Some answers are followed at once by a read on any replica.
    void submit(Computer& at, ObservedCommand command, Duration timeout, const OnEnd& on_end = {},
                const Conditions& conditions = {}) {
        auto read_afterwards = [this, on_end](const NodeError* error) {
            if (on_end) on_end(!error);
            if (!error && world_.random.one_in(4))
                read(computers_[world_.random.index(computers_.size())], 2s);
        };
        submit_only(at, std::move(command), timeout, read_afterwards, conditions);
    }

    /// Mostly returns the client's next number or, for a retry, its last number.
    std::uint64_t draw_sequence(const std::string& key, Random& random) const {
        const auto* client = world_.ledger.clients().find(key);
        const std::uint64_t last = client ? client->sequence : 0;
        return std::max<std::uint64_t>(
                   last + draw_one_of<std::uint64_t>(random, {0, 1, 1, 2, 2, 2, 3}), 2) -
               1;
    }

    /// Each simulated command is unique, so its digest alone says which request it is an attempt
    /// of. Most uses of a key are the same request. Some are another, and some have no digest, as
    /// in a log from before 0.8.0.
    static std::uint64_t draw_digest(std::uint64_t seed) {
        Random random(seed);
        if (random.one_in(8)) return CommandDigest::unknown;
        return CommandDigest::of(random.one_in(4) ? 1 + random.below(2) : 0);
    }

    /// Does nothing unless the replica's release has the new types. Nor does it before the cluster
    /// has begun, because the types of a member that has not been heard are then unknown.
    void submit_novelty(
        Computer& at, Novelty novelty, Duration timeout, const OnError& on_end = [](auto) {},
        Conditions conditions = {}) {
        UpgradeLaws& laws = *world_.upgrade_laws;
        if (!takes_calls(at) || !laws.release_of(at.run()->deployment).has_new_types) return;
        if (at.status().identity.empty()) return;
        if (world_.setup.rollout->names_versions)
            conditions.needs_version =
                std::max(conditions.needs_version, Rollout::version_of_novelties);
        laws.on_novelty(world_.ledger.submitted());
        submit_only(at, {0, mark_of(novelty)}, timeout, on_end, conditions);
    }

    /// Registers the command in the Ledger, and submits it. Unlike submit(), it adds no read.
    void submit_only(Computer& at, ObservedCommand command, Duration timeout, const OnError& on_end,
                     const Conditions& conditions, bool frees_room = false) {
        if (!takes_calls(at)) return;
        command.number =
            world_.ledger.on_submit(at.run()->number, conditions, command.answer_bytes);
        // Without a context, the machine counts a timer from 1970.
        if (command.timer && !world_.setup.apply_takes_context)
            *command.timer += at.wall_time().time_since_epoch();
        Call submit{Call::submit, at.run()->machine.encode(command)};
        submit.frees_room = frees_room;
        submit.has_sequence = conditions.sequence > 0;
        submit.has_conditions =
            !conditions.key.empty() || conditions.in_term || conditions.needs_version > 1;
        if (submit.has_conditions) submit.bytes.insert(0, to_bytes(conditions));
        const RefusalLaws::Submission submission = refusal_laws_.on_submit(at, command);
        call(at, std::move(submit), timeout,
             [this, submission, on_end, is_large = command.padding.size() > large_padding_bytes](
                 const NodeError* error, std::string_view answer) {
                 if (error) {
                     world_.ledger.on_error(submission.number, *error);
                     refusal_laws_.on_error(submission, *error);
                 } else {
                     require_right_if_cleared(submission.number, answer);
                     world_.ledger.on_answer(submission.number,
                                             submission.run->machine.read_answer(answer));
                     if (is_large) world_.record_feature("large commands");
                     refusal_laws_.on_answer(submission);
                     ++answers;
                 }
                 on_end(error);
             });
    }

    void read(Computer& at, Duration timeout, const OnEnd& on_end = {}) {
        if (!takes_calls(at)) return;
        call(at, {Call::read}, timeout,
             [=, this, run = at.run(), seen = world_.ledger.seen()](const NodeError* error, auto) {
                 if (on_end) on_end(!error);
                 if (!error) world_.ledger.on_read(seen, run->machine.checked_count());
             });
    }

    void read_local(Computer& at, Duration timeout, const OnEnd& on_end = {}) {
        if (!takes_calls(at)) return;
        call(at, {Call::read_local}, timeout,
             [on_end, run = at.run()](const NodeError* error, auto) {
                 if (on_end) on_end(!error);
                 if (!error) run->machine.checked_count();
             });
    }

    /// The watch waits until the replica has applied `count` commands.
    void watch(Computer& at, std::size_t count, Duration timeout, const OnEnd& on_end = {}) {
        if (!takes_calls(at)) return;
        const WatchedMachine* machine = &at.run()->machine;
        Call watch{Call::read};
        watch.condition = std::make_unique<std::function<bool()>>(
            [=] { return machine->checked_count() >= count; });
        call(at, std::move(watch), timeout,
             [=, this, seen = world_.ledger.seen()](const NodeError* error, auto) {
                 if (on_end) on_end(!error);
                 if (error) return;
                 world_.verdict.require(
                     machine->checked_count() >= count, "a watch waits for its condition", [=] {
                         return fmt::format("it completed before {} commands were applied", count);
                     });
                 world_.ledger.on_read(seen, machine->checked_count());
             });
    }

    /// `on_end` gets null after an error.
    void verify(
        Computer& at, Duration timeout,
        const std::function<void(const NodeVerification*)>& on_end = [](auto) {}) {
        if (!takes_calls(at)) return;
        call(at, {Call::verify}, timeout,
             [=, this](const NodeError* error, std::string_view answer) {
                 if (error) return on_end(nullptr);
                 const auto result = decoded<NodeVerification>(answer, "the answer");
                 world_.verdict.require(result.different.empty() || world_.diverged,
                                        "a correct state machine raises no alarm", [&] {
                                            return fmt::format("verify reports replica {}",
                                                               result.different.front().value);
                                        });
                 on_end(&result);
             });
    }

    void backup(Computer& at, Duration timeout, const OnEnd& on_end = {}) {
        if (!takes_calls(at)) return;
        const Backup backup{&at, fmt::format("/backups/{}", calls_), world_.ledger.seen()};
        if (!at.volume.find("/backups")) {
            at.volume.create("/backups", true);
            at.volume.sync_root();
        }
        call(at, {Call::backup, backup.file}, timeout,
             [this, backup, on_end, run = at.run(), claims = BackupClaims(world_, at)](
                 const NodeError* error, auto) {
                 if (on_end) on_end(!error);
                 run->had_late_backup |= error && error->kind == NodeError::unknown;
                 if (error) return;
                 last_backup = backup;
                 if (world_.setup.combines_features && !backup.computer->has_lost_data)
                     claims.check(backup.file);
                 // A database has no state while a job replaces it.
                 world_.verdict.require(world_.setup.storage == StateStorage::database ||
                                            run->machine.count() >= backup.commands,
                                        "a backup contains all answered commands",
                                        [&] { return "violated by " + backup.file; });
             });
    }

    void snapshot(Computer& at, Duration timeout, const OnEnd& on_end = {}) {
        if (!takes_calls(at)) return;
        call(at, {Call::snapshot}, timeout, [on_end](const NodeError* error, auto) {
            if (on_end) on_end(!error);
        });
    }

    /// Requests an addition, a removal or a transfer, and keeps the outcome for check_members().
    void administer(Computer& at, Call::Kind kind, const Member& member, Duration timeout) {
        if (!takes_calls(at)) return;
        MembershipCalls* changes = kind == Call::transfer
                                       ? nullptr
                                       : &(kind == Call::add ? additions_ : removals_)[member.id];
        if (changes) ++changes->possible;
        if (kind == Call::remove && world_.upgrade_laws)
            world_.upgrade_laws->forget_member(member.id);
        call(at, {kind, {}, member}, timeout, [changes](const NodeError* error, auto) {
            if (!changes) return;
            changes->is_done |= !error;
            if (error && !error->may_have_happened()) --changes->possible;
        });
    }

    void release_version(
        Computer& at, Duration timeout, const OnError& on_end = [](auto) {}) {
        if (!takes_calls(at)) return;
        std::uint64_t& possible = world_.upgrade_laws->possible_releases;
        ++possible;
        call(at, {Call::release_version}, timeout,
             [&possible, on_end](const NodeError* error, auto) {
                 if (error && !error->may_have_happened()) --possible;
                 on_end(error);
             });
    }

    /// Called while no replica runs.
    void on_new_cluster() {
        last_backup.reset();
        additions_.clear();
        removals_.clear();
    }

    void on_auto_join(ReplicaId id) { ++additions_[id].possible; }
    bool may_be_removed(ReplicaId id) { return removals_[id].possible > 0; }

    /// The final membership must agree with the outcomes of all additions and removals.
    void check_members(const Membership& membership) {
        for (const Computer& computer : computers_) {
            const auto& members = membership.members;
            const bool is_member =
                std::any_of(members.begin(), members.end(),
                            [&](const Member& member) { return member.id == computer.id; });
            const MembershipCalls &added = additions_[computer.id],
                                  &removed = removals_[computer.id];
            const bool began = computer.is_initial_member();
            const bool may_be_member = (began || added.possible > 0) && !removed.is_done;
            const bool must_be_member = (began || added.is_done) && removed.possible == 0;
            world_.verdict.require(
                computer.is_retired() || (is_member ? may_be_member : !must_be_member),
                "add and remove report their true outcome", [&] {
                    return fmt::format("replica {} is {} member", computer.id.value,
                                       is_member ? "a" : "not a");
                });
        }
    }

    bool has_open_calls() const { return !open_.empty(); }

    /// Called periodically, between events. No open call may be overdue, apart from pauses of its
    /// process. The commands that a replica has accepted must fit into its limits.
    void check_open_calls() {
        refusal_laws_.check_ended_terms();
        std::map<std::uint64_t, std::size_t> bytes;
        std::erase_if(open_, [](const auto& entry) { return !entry.second.process->is_alive; });
        for (const auto& [number, open] : open_) {
            const Time now = world_.scheduler.now();
            if (open.process->paused_until + grace > now) continue;
            const Duration late = now - open.deadline - (open.run->stalled - open.stalled_before);
            world_.verdict.require(late < grace, "calls complete by their deadline",
                                   [&open = open, late] {
                                       return fmt::format("a call on replica {} is {} ms late",
                                                          open.process->computer, late / 1ms);
                                   });
            if (now > open.began + grace) require_bounded(bytes[open.run->number] += open.bytes);
        }
    }

 private:
    struct MembershipCalls {
        std::uint64_t possible = 0;  // It counts the calls that may have had an effect.
        bool is_done = false;
    };
    struct OpenCall {
        std::shared_ptr<Process> process;
        const ReplicaProcess* run;
        Time began, deadline;
        Duration stalled_before;
        std::size_t bytes;
        Call::Kind kind;
    };
    /// The loop looks at deadlines every 20 ms, unless it is busy.
    static constexpr Duration grace = 400ms;
    static constexpr std::size_t large_padding_bytes = 50'000;
    /// The calls of a calm cluster do not fill a queue of this size.
    static constexpr std::size_t ample_queue_bytes = 100'000;

    /// A wiped replica may found a second cluster, of which it warns.
    static bool takes_calls(const Computer& computer) {
        return computer.run() && !computer.has_lost_data;
    }

    void require_right_if_cleared(std::uint64_t number, std::string_view answer) {
        world_.verdict.require(
            !world_.is_cleared || !answer.ends_with(WatchedMachine::wrong_answer),
            "a cleared replica repeats none of its wrong results",
            [number] { return fmt::format("command {} got one", number); });
    }

    void require_bounded(std::size_t bytes) {
        const Tuning& tuning = world_.setup.tuning;
        const std::size_t bound = world_.setup.waiting_bytes_max + tuning.in_flight_bytes_max +
                                  tuning.batch_bytes + 3 * largest_call_;
        world_.verdict.require(bytes <= bound, "memory is bounded", [&] {
            return fmt::format("a replica holds {} bytes of commands", bytes);
        });
    }

    /// Called in the process of the call.
    void require_not_early(const NodeError& error, Time deadline) {
        const bool is_timeout =
            error.reason() == Reason::timeout || error.reason() == Reason::no_leader;
        world_.verdict.require(!is_timeout || SimulatedClock::now() >= deadline,
                               "no call times out before its deadline",
                               [&] { return error.what(); });
    }

    /// An error that is passed on must keep its reason, and not only its text.
    static bool names_a_reason(std::string_view text) {
        for (const char* words :
             {"the timeout expired", "no leader is known", "this replica is stopping",
              "this replica has stopped", "this replica is not a member", "too many"})
            if (text.find(words) != text.npos) return true;
        return false;
    }

    /// A refusal that blames another call needs such a call. A backup can outlast its deadline.
    bool blames_absent_call(std::string_view text, const ReplicaProcess& run) const {
        auto is_absent = [&](Call::Kind kind) {
            return std::none_of(open_.begin(), open_.end(), [&](const auto& entry) {
                return entry.second.run == &run && entry.second.kind == kind;
            });
        };
        if (text.find("another verify") != text.npos) return is_absent(Call::verify);
        return text.find("another backup") != text.npos && is_absent(Call::backup) &&
               !run.had_late_backup;
    }

    bool has_limited_disk() const {
        return std::any_of(computers_.begin(), computers_.end(), [](const Computer& computer) {
            return computer.volume.was_limited && !computer.is_retired();
        });
    }

    /// No run fills a log with the default limit.
    bool may_have_full_log() const {
        return world_.setup.log_bytes_max < NodeOptions().log_bytes_max &&
               std::any_of(computers_.begin(), computers_.end(), [](const Computer& computer) {
                   return computer.warnings.find("the log is full") != std::string::npos;
               });
    }

    /// Whether the call must succeed in a calm cluster. Other calls may wait for a newcomer or a
    /// condition.
    bool needs_only_time(const Call& call, const Computer& at, Duration timeout) const {
        // Each entry fills such a log. The leader then drops the next batch, whose repetition takes
        // at least an election timeout.
        const bool has_tiny_log =
            world_.setup.log_bytes_max == 1 && world_.setup.storage == StateStorage::database;
        if (call.kind == Call::submit && has_tiny_log) return false;
        return timeout >= ample_timeout && at.is_initial_member() && !call.condition &&
               call.kind != Call::add;
    }

    /// Whether anything in this run justifies the error. `is_easy` comes from needs_only_time().
    /// The switch has no default, so the compiler warns of a new reason.
    bool has_cause(const NodeError& error, const Computer& at, ReplicaProcess& run, bool is_easy) {
        // A user's machine can have larger commands, and exceptions with any text.
        if (!world_.setup.combines_features) return true;
        switch (error.reason()) {
            case Reason::other:
                return !names_a_reason(error.what()) && !blames_absent_call(error.what(), run);
            case Reason::no_room:
                return has_limited_disk() || may_have_full_log();
            case Reason::stopping:
                return run.was_asked_to_stop || run.loop->status().stopped;
            case Reason::takes_no_part:
                return at.has_lost_data || may_be_removed(at.id) || world_.setup.uses_auto_join ||
                       world_.diverged == at.id || !at.is_initial_member() ||
                       run.loop->status().raft.last_applied == Index{};
            case Reason::invalid:
                return false;
            case Reason::timeout:
            case Reason::no_leader:
                return !world_.is_calm || !is_easy;
            case Reason::overloaded:
                return !world_.is_calm || !is_easy ||
                       (world_.setup.waiting_bytes_max < ample_queue_bytes && has_open_calls());
            // RefusalLaws and the Ledger judge these.
            case Reason::needs_version:
            case Reason::term_is_over:
            case Reason::too_many_keys:
            case Reason::answer_is_gone:
            case Reason::old_sequence:
            case Reason::forgotten_client:
            case Reason::key_reused:
                break;
        }
        return true;
    }

    /// Names the feature that the call exercises if it succeeds, or returns null.
    const char* feature_of(const Call& call) const {
        if (call.condition) return "watches";
        switch (call.kind) {
            case Call::submit:
                return call.frees_room ? "commands that free room" : nullptr;
            case Call::read:
                return world_.setup.uses_leases ? "leases" : "reads without leases";
            case Call::read_local:
                return "local reads";
            case Call::add:
                return "an addition";
            case Call::remove:
                return "a removal";
            case Call::transfer:
                return "a transfer of leadership";
            case Call::backup:
                return "a backup";
            case Call::verify:
                return "verify";
            case Call::release_version:
                return "release-version";
            case Call::snapshot:
                return "a snapshot on request";
            case Call::stop:
            case Call::log_error:
            case Call::renew:
                break;
        }
        return nullptr;
    }

    /// Gives the call to the loop, and checks the laws that hold for every kind of call.
    void call(Computer& at, Call call, Duration timeout,
              std::function<void(const NodeError*, std::string_view)> ended) {
        ReplicaProcess& run = *at.run();
        const InProcess in_process(run.process.get());
        const Time now = world_.scheduler.now();
        open_.emplace(++calls_, OpenCall{.process = run.process,
                                         .run = &run,
                                         .began = now,
                                         .deadline = now + timeout,
                                         .stalled_before = run.stalled,
                                         .bytes = call.bytes.size(),
                                         .kind = call.kind});
        largest_call_ = std::max(largest_call_, call.bytes.size());
        call.deadline = SimulatedClock::now() + timeout;
        call.ended = [this, &at, &run, number = calls_, feature = feature_of(call),
                      deadline = call.deadline, is_easy = needs_only_time(call, at, timeout),
                      ended = std::move(ended)](const NodeError* error, std::string_view answer) {
            if (!Process::current->is_alive) return;
            open_.erase(number);
            if (error) {
                require_not_early(*error, deadline);
                world_.verdict.require(
                    has_cause(*error, at, run, is_easy), "a refusal has a cause", [&] {
                        return fmt::format("replica {} reports: {}", at.id.value, error->what());
                    });
                if (error->reason() == Reason::overloaded) world_.record_feature("overload");
            } else if (feature) {
                world_.record_feature(feature);
            }
            ended(error, answer);
        };
        run.loop->ask(std::move(call));
    }

    World& world_;
    Computers& computers_;
    RefusalLaws refusal_laws_{world_};
    std::uint64_t calls_ = 0;
    std::size_t largest_call_ = 0;  // Each limit may be exceeded by this many bytes.
    std::map<std::uint64_t, OpenCall> open_;
    std::map<ReplicaId, MembershipCalls> additions_, removals_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_CLIENTS_HPP
