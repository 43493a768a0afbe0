// A deterministic cluster in one thread: real replicas of the user's machine, virtual clocks, a
// network and disks that a schedule of small steps moves, watched by a Ghost. No wall clock, no
// global, no randomness but the configuration's seed: the same configuration and schedule give the
// same run everywhere.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "conduct.hpp"
#include "finales.hpp"
#include "fingerprint.hpp"
#include "history.hpp"
#include "invariants.hpp"
#include "little_raft.hpp"
#include "machine_oracle.hpp"
#include "narration.hpp"
#include "random.hpp"
#include "record.hpp"
#include "schedule.hpp"
#include "simulated_cluster.hpp"
#include "simulated_disk.hpp"
#include "simulated_machine.hpp"
#include "simulated_steps.hpp"
#include "subject.hpp"
#include "timed_world.hpp"

namespace little_raft::testing {

template <class S>
class Explorer;

template <class S>
class Simulator {
 public:
    using Traits = SubjectTraits<S>;
    using T = typename Traits::T;
    using D = typename Traits::D;
    using Config = typename Traits::Config;
    using Entry = little_raft::Entry<T, Config>;
    using AppendEntries = little_raft::AppendEntries<T, Config>;
    using InstallSnapshot = little_raft::InstallSnapshot<D, Config>;
    using Machine = SimulatedMachine<S>;
    using Cluster = SimulatedCluster<S>;
    using Disk = SimulatedDisk<S>;
    using Message = typename Traits::Message;
    using Replica = little_raft::Replica<Cluster, Machine, Disk>;

    /// Starts the replicas. `choices` selects the first transitions; the others follow from the
    /// seed.
    explicit Simulator(const Configuration& configuration, Record* record = nullptr,
                       std::vector<TransitionChoice> choices = {})
        : configuration_(configuration.without_spared_faults()),
          choices_(std::move(choices)),
          random_(configuration.seed),
          ghost_(as_size(configuration.replicas), limits_of(configuration)),
          nodes_(as_size(configuration.replicas)),
          calls_(1),
          oracle_(nodes_.size()),
          record_(record) {
        Traits::check();
        transitions_.push_back(T{draw_transition(0)});
        own_storage_.make(nodes_.size());
        begin_step("All replicas start.");
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            bind(i);
            if (has_leases()) nodes_[i].rate = bounded_rate(mix(configuration.seed, i));
            if (configuration_.late != i + 1) boot(i);
        }
        end_step();
    }

    /// A cluster in the same state that goes on independently, without a record. Only for machines
    /// that can be copied and the kit's own disk.
    Simulator(const Simulator& other)
        : configuration_(other.configuration_),
          choices_(other.choices_),
          random_(other.random_),
          ghost_(other.ghost_),
          nodes_(other.nodes_.size()),
          flying_(other.flying_),
          transitions_(other.transitions_),
          calls_(other.calls_),
          moment_(other.moment_),
          highest_id_(other.highest_id_),
          changes_(other.changes_),
          oracle_(other.oracle_),
          time_(other.time_),
          boots_(other.boots_),
          steps_(other.steps_),
          trace_(other.trace_) {
        static_assert(!Traits::stores, "little_raft: a subject's own Storage cannot be copied");
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            nodes_[i].take(other.nodes_[i]);
            bind(i);
            if (other.nodes_[i].replica) {
                nodes_[i].replica = Inspect::branch(*other.nodes_[i].replica, nodes_[i].cluster,
                                                    nodes_[i].machine, nodes_[i].disk);
            }
        }
    }
    Simulator& operator=(const Simulator&) = delete;

    /// Runs a schedule, then heals a random majority and lets it converge. True: all was well.
    bool run(const Schedule& schedule) {
        if (schedule.size() >= 1'000) ++coverage()[Event::long_schedule];
        for (const Op& op : schedule) {
            apply(op);
            if (failure()) break;
        }
        if (!failure()) converge();
        oracle_.judge_history(*this);
        return !failure();
    }

    /// The first law that broke.
    const std::optional<Failure>& failure() const { return ghost_.failure(); }
    Coverage& coverage() { return ghost_.coverage(); }
    const Ghost& ghost() const { return ghost_; }
    const Configuration& configuration() const { return configuration_; }
    /// Of all that was sent, applied and reported, in order.
    std::uint64_t trace() const { return trace_; }
    /// How many steps apply() took; where a run failed, the last one.
    std::uint64_t steps() const { return steps_; }

    std::size_t replicas() const { return nodes_.size(); }
    std::size_t messages_in_flight() const { return flying_.size(); }
    bool is_alive(std::size_t i) const { return nodes_[i].replica != nullptr; }
    bool is_paused(std::size_t i) const { return nodes_[i].paused; }
    /// Precondition: is_alive(i).
    const Status& status(std::size_t i) const { return nodes_[i].replica->status(); }
    /// Throws if the replica is dead. Without exceptions, it prints the message and aborts.
    const typename Traits::M& machine(std::size_t i) const {
        if (i < nodes_.size() && nodes_[i].machine.machine) return *nodes_[i].machine.machine;
        const std::string message = "little_raft: machine(" + std::to_string(i) +
                                    "): this replica is dead or does not exist";
#ifdef __cpp_exceptions
        throw std::logic_error(message);
#else
        std::fprintf(stderr, "%s\n", message.c_str());
        std::abort();
#endif
    }
    /// By its own clock, until replica i wants its next poll. Precondition: is_alive(i).
    Duration until_poll(std::size_t i) const { return nodes_[i].deadline - nodes_[i].now; }
    /// Until the sync that is running on its disk is due to end.
    std::optional<Duration> until_synced(std::size_t i) const {
        const auto& begun = nodes_[i].disk.begun;
        return begun ? std::optional(begun->due - time_) : std::nullopt;
    }
    /// What replica i has reported since the last call, if the subject has raft_events.
    std::vector<RaftEvent> take_events(std::size_t i) {
        return std::exchange(nodes_[i].cluster.events, {});
    }
    /// The message that deliver would take for this a; precondition: there are messages in flight.
    const Message& message(std::size_t a) const { return *flying_[pick(a)].message; }
    /// What the clients of all transitions saw, in the order of their calls.
    std::vector<ClientCall<S>> history() const { return {calls_.begin() + 1, calls_.end()}; }
    const T& transition(std::uint64_t number) const { return transitions_[as_size(number)]; }
    /// Whether some order explains a history of this run, by the machine itself as the model.
    Linearizability explain(const std::vector<ClientCall<S>>& calls) const requires
        MachineModel<S>::is_possible {
        // Many times what is needed where answers are right: then hardly any choice is wrong.
        return check_history<S>(calls, transitions_, {.steps = 20'000});
    }

    /// The same step, but in terms that do not depend on what else is there: a schedule of such
    /// keeps its meaning where others of its steps are taken out.
    Op resolve(const Op& op) const { return Targets<S>(*this).resolve(op); }

    void apply(const Op& op) {
        ++steps_;
        ++coverage()[Event::step];
        if (detail::is_allowed(op.step, faults_)) Steps<S>(*this).apply(op);
    }

    /// Every fault ends; a random majority is up, the rest stays dead. It must elect a leader,
    /// commit what the leader has without any new transition, then take one, and agree.
    void converge() {
        if (configuration_.untimed != 0) return;  // Only time can tell.
        healing_ = true;
        Finales<S>(*this).run();
    }

    /// Of the complete state, less what is only history: equal for states from which the same can
    /// follow, as far as who holds what and what is in flight goes. Of time it knows whether a
    /// leader counts as heard and which timers are due, not how long ago. For machines of any kind,
    /// since their states follow from what they applied.
    std::uint64_t fingerprint() const {
        std::vector<std::size_t> order(nodes_.size());
        for (std::size_t i = 0; i < order.size(); ++i) order[i] = i;
        std::uint64_t hash = ghost_.fingerprint(order, [](ReplicaId id) { return id.value; });
        for (const Node& node : nodes_) {
            hash = mix(hash, node.machine.fingerprint());
            hash =
                mix(hash, node.machine.saved ? node.machine.saved->last_included.index.value : 0);
            hash = mix(hash, node.unreachable * 4U + (node.paused ? 2U : 0U) +
                                 (node.disk.fails ? 1U : 0U));
            hash = mix(hash, node.disk.calls_left ? *node.disk.calls_left + 1 : 0);
            for (std::uint64_t number : node.machine.pending) hash = mix(hash, number);
            hash = mix(hash, node.machine.reads.size());
            for (const Message& message : node.cluster.inbox) hash = mix(hash, hash_of(message));
            hash = mix(hash, node.replica ? Fingerprint::hash(*node.replica) : 0);
        }
        std::uint64_t messages = 0;  // In any order, unless links keep it.
        for (const Flying& flying : flying_) {
            std::uint64_t one = hash_of(*flying.message);
            messages = configuration_.fifo != 0 ? mix(messages, one) : messages + mix(one, 1);
        }
        return mix(hash, messages);
    }

 private:
    friend SimulatedMachineBase<S>;
    friend SimulatedMachine<S>;
    friend SimulatedClusterBase<S>;
    friend Cluster;
    friend Disk;
    friend Explorer<S>;
    friend timed::World<S>;
    friend Conduct<S>;
    friend Finales<S>;
    friend Healing<S>;
    friend MachineOracle<S>;
    friend Steps<S>;
    friend Targets<S>;

    enum class Timer : std::uint8_t { none, election, heartbeat };

    struct Node {
        Cluster cluster;
        Machine machine;
        Disk disk;
        std::unique_ptr<Replica> replica;
        Time now{};  // Both since the origin.
        Time deadline{};
        Duration origin{};  // What its clock showed when `now` was 0.
        Witnessed witnessed;
        std::optional<Time> transfer_since;
        std::optional<Time> removed_since;
        std::uint64_t rate = 100;       // Percent.
        Term led;                       // The term whose beginning was checked.
        std::uint32_t unreachable = 0;  // Bit set of the replicas that its messages do not reach.
        Duration delay{};               // Of what it sends in this poll, by a slow disk.
        std::uint64_t entropy = 0;      // Of the crash to come.
        Timer due = Timer::none;        // The one that the next poll fires, without time.
        bool has_lived = false;
        bool paused = false;
        bool busy = false;  // Its poll waits for its disk.
        bool booting = false;
        bool dead = false;  // Died within the poll that is on.

        /// What its replica is told the time is.
        Time clock() const { return now + origin; }

        /// All but the replica.
        void take(const Node& other) {
            cluster.inbox = other.cluster.inbox;
            cluster.transfer_to = other.cluster.transfer_to;
            cluster.wanted = other.cluster.wanted;
            machine.pending = other.machine.pending;
            machine.reads = other.machine.reads;

            machine.applied_hash = other.machine.applied_hash;
            machine.touched = other.machine.touched;
            machine.inside = other.machine.inside;
            machine.saved = other.machine.saved;
            machine.saved_bytes = other.machine.saved_bytes;
            machine.saved_chunks = other.machine.saved_chunks;
            machine.position = other.machine.position;
            machine.saving = other.machine.saving;
            if (other.machine.machine)
                machine.machine = std::make_unique<typename Traits::M>(*other.machine.machine);
            disk = other.disk;
            now = other.now;
            origin = other.origin;
            witnessed = other.witnessed;
            deadline = other.deadline;
            transfer_since = other.transfer_since;
            removed_since = other.removed_since;
            rate = other.rate;
            led = other.led;
            unreachable = other.unreachable;
            entropy = other.entropy;
            has_lived = other.has_lived;
            paused = other.paused;
        }
    };

    /// A message in flight, in the order of sending. Copies of a simulator share it.
    struct Flying {
        Time arrival;            // Where time passes by itself.
        std::uint64_t hash = 0;  // Where it does not: of the message's body.
        std::shared_ptr<Message> message;
        std::uint32_t record = 0;
        std::uint8_t from = 0;
        std::uint8_t to = 0;

        Message take() {
            return message.use_count() == 1 ? std::move(*message) : Message(*message);
        }
    };

    using HighestId = std::conditional_t<std::is_integral_v<typename Traits::Id>,
                                         typename Traits::Id, std::monostate>;

    static constexpr bool measures = Traits::has_sizes;

    static constexpr Duration slowness = 3 * Options<SimulatedMachine<S>>{}.heartbeat_timeout;

    static Limits limits_of(const Configuration& configuration) {
        Limits limits;
        limits.snapshot_delta = Traits::snapshotting ? configuration.snapshot_delta : 0;
        limits.snapshot_trailing = configuration.snapshot_trailing;
        limits.entries_per_message = configuration.entries_per_message;
        limits.inflight_messages = configuration.inflight_messages;
        limits.inflight_bytes = configuration.inflight_entries * sizeof(Entry);
        // A single entry may exceed the limits, and only get_size knows by how much.
        limits.bytes_per_message =
            measures ? ~std::uint64_t{0} / 2 : configuration.entries_per_message * sizeof(Entry);
        limits.uncommitted_entries = configuration.uncommitted_entries;
        limits.prevote = configuration.untimed != 2;
        limits.members_change = Traits::members_change;
        limits.applies_synced = Traits::keeps_own_state;
        if (Traits::members_change) limits.newcomers = as_size(configuration.newcomers);
        return limits;
    }

    void bind(std::size_t i) {
        Node& node = nodes_[i];
        node.machine.simulator = node.cluster.simulator = node.disk.simulator = this;
        node.machine.node = node.cluster.node = node.disk.node = i;
    }

    // ----- Leases
    //
    // A leader's lease ends, by its clock, before the least election timeout does by any other.
    // Between 80% and 120% two clocks drift apart by 167 ms while one of them counts 500.

    static constexpr Duration drift_max = std::chrono::milliseconds(170);
    static constexpr Duration lease = ElectionTimeoutRange{}.min - drift_max;
    static std::uint64_t bounded_rate(std::uint64_t drawn) { return 80 + drawn % 41; }
    bool has_leases() const { return configuration_.leases != 0 && configuration_.untimed == 0; }
    bool syncs_meanwhile() const {
        return Traits::async_disk && configuration_.async_disk != 0 && configuration_.untimed == 0;
    }

    /// Whether a machine may keep its replica waiting. After the faults, work has deadlines.
    bool has_faults() const { return !healing_ && configuration_.untimed == 0; }
    bool has_disk_faults() const { return has_faults() && faults_.slow_disk; }

    void trace(std::uint64_t what) { trace_ = mix(trace_, what); }

    bool may_end_sync(std::size_t i) const {
        const auto& begun = nodes_[i].disk.begun;
        return begun && (!begun->slow || begun->due <= time_);
    }
    /// The next replica from a on, a included, of which a sync may end; a if there is none.
    std::size_t syncing_or(std::size_t a) const {
        for (std::size_t k = 0; k < nodes_.size(); ++k) {
            std::size_t i = (a + k) % nodes_.size();
            if (nodes_[i].replica && may_end_sync(i)) return i;
        }
        return a;
    }

    // ----- Transitions

    T draw_transition(std::uint64_t number) {
        if (number > 0 && number <= choices_.size()) {
            const TransitionChoice& choice = choices_[as_size(number - 1)];
            Random random(choice.seed);
            return Traits::transition(random, number, choice.shrinks);
        }
        Random random(mix(configuration_.seed, number));
        return Traits::transition(random, number);
    }

    /// Returns its number.
    std::uint64_t new_transition(std::size_t i) {
        std::uint64_t number = ghost_.proposed(i);
        T transition = draw_transition(number);
        for (std::uint64_t k = 0; known(transition.get_id()) && k < 100; ++k) {
            transition = draw_transition(mix(number, k));  // An id that was seen before.
        }
        const bool had_failed = failure().has_value();
        ghost_.require(Law::committed_once, !known(transition.get_id()),
                       "the subject draws the same id again and again", i);
        if (failure() && !had_failed) {
            ghost_.explain(
                "Likely cause: get_id() is not unique. Make it from the number that the subject's "
                "transition or generator is given.\n");
        }
        if constexpr (std::is_integral_v<typename Traits::Id>) {
            highest_id_ =
                number == 1 ? transition.get_id() : (std::max)(highest_id_, transition.get_id());
        }
        transitions_.push_back(std::move(transition));
        calls_.push_back({number, ++moment_, std::nullopt, std::nullopt, false, false});
        return number;
    }

    /// Ids that rise are all new: that is told without a search.
    bool known(const typename Traits::Id& id) const {
        if constexpr (std::is_integral_v<typename Traits::Id>) {
            if (transitions_.size() > 1 && id > highest_id_) return false;
        }
        return transitions_.size() > 1 && number_of(id) != unknown_number;
    }

    /// Most ids are the number itself, or lie at a fixed distance from it.
    std::uint64_t number_of(const typename Traits::Id& id) const {
        if constexpr (std::is_integral_v<typename Traits::Id>) {
            auto guess = static_cast<std::uint64_t>(id) -
                         static_cast<std::uint64_t>(transitions_[0].get_id());
            if (guess > 0 && guess < transitions_.size() &&
                transitions_[as_size(guess)].get_id() == id)
                return guess;
        }
        for (std::size_t k = transitions_.size(); k > 1; --k) {
            if (transitions_[k - 1].get_id() == id) return k - 1;
        }
        return unknown_number;
    }

    std::uint64_t number_of(const Entry& entry) const {
        if (const T* transition = std::get_if<T>(&entry.command))
            return number_of(transition->get_id());
        return number_of_config(*std::get_if<Config>(&entry.command));
    }
    static std::uint64_t number_of_config(const Noop&) { return noop_number; }
    static std::uint64_t number_of_config(const Membership& membership) {
        return testing::number_of(membership);
    }

    // ----- The life of a replica

    /// Some clocks are less than a timeout apart, some years.
    Duration draw_origin() const {
        if (configuration_.origins == 0 || configuration_.untimed != 0) return {};
        Random random(mix(configuration_.seed, ~boots_));
        std::uint64_t bound = random.one_in(2) ? 2'000 : 100'000'000'000;
        return std::chrono::milliseconds(random.below(bound));
    }

    void boot(std::size_t i) {
        // The first step says that all replicas start.
        if (record_ && record_->steps.size() > 1) note(Record::What::restart, i, "starts");
        Node& node = nodes_[i];
        std::vector<std::conditional_t<Traits::members_change, Member, ReplicaId>> peers;
        if constexpr (Traits::members_change) {
            if (i + configuration_.newcomers < nodes_.size())
                peers = founders(nodes_.size(), as_size(configuration_.newcomers)).members;
        } else {
            for (std::size_t k = 0; k < nodes_.size(); ++k) peers.push_back(id_of(k));
        }
        Options<Machine> options;
        options.snapshot_delta = configuration_.snapshot_delta;
        options.snapshot_trailing = configuration_.snapshot_trailing;
        options.snapshot_chunk_bytes = configuration_.chunk_bytes;
        options.append_bytes_max = configuration_.entries_per_message * sizeof(Entry);
        options.inflight_messages_max = configuration_.inflight_messages;
        options.inflight_bytes_max = configuration_.inflight_entries * sizeof(Entry);
        options.uncommitted_entries_max = configuration_.uncommitted_entries;
        // Work with costs is planned in entries.
        if (configuration_.finale == static_cast<std::uint64_t>(Finale::costs))
            options.uncommitted_bytes_max = UINT64_MAX / 2;
        options.seed = configuration_.seed + boots_++;
        options.incarnation = boots_;
        if (has_leases()) options.lease_reads = drift_max;
        node.machine.start();
        Index kept = node.machine.position.index;
        node.cluster.inbox.clear();
        node.cluster.wanted.reset();
        node.disk.failed = false;
        if (!node.has_lived || configuration_.next_lives != 0) node.origin = draw_origin();
        node.witnessed = {};
        node.has_lived = true;
        node.booting = true;
        node.replica = std::make_unique<Replica>(id_of(i), peers, node.cluster, node.machine,
                                                 node.disk, std::move(options));
        node.booting = false;
        LogPosition saved = node.machine.saved ? node.machine.saved->last_included : LogPosition{};
        ghost_.booted(i, status(i), saved, kept);
        node.deadline = node.now;
        poll(i);
    }

    /// The process is gone; the disk keeps what it synced and, maybe, some of what it did not.
    void bury(std::size_t i, std::uint64_t entropy) {
        Node& node = nodes_[i];
        ++coverage()[Event::crash];
        note(Record::What::crash, i, "dies");
        node.replica.reset();
        node.machine.crash(entropy);
        node.dead = node.paused = false;
        node.disk.calls_left.reset();
        node.disk.slow = 0;
        node.disk.fails = node.disk.fails_late = node.disk.failed = false;
        node.disk.crash(entropy);
    }

    void poll(std::size_t i) {
        Node& node = nodes_[i];
        if (!node.replica || node.paused || node.busy) return;
        Time now = node.now;
        node.disk.called = 0;
        node.delay = {};
        const auto before = Narration<S>::before(status(i));
        if (configuration_.untimed != 0) set_timers(node);
        Conduct<S>(*this).will_poll(i);
        node.machine.will_poll();
        Time deadline = node.replica->poll(now + node.origin);
        if (std::exchange(node.machine.held, false) && deadline != never)
            deadline = now + node.origin;
        node.deadline = deadline == never ? never : deadline - node.origin;
        if (record_) {
            Narration<S>::tell_changes(before, status(i), [&](Record::What what, std::string text) {
                note(what, i, std::move(text));
            });
        }
        if (node.dead) {
            ++coverage()[Event::crash_inside_poll];
            return bury(i, node.entropy);
        }
        // A poll that only applies does not ask the disk, but wants the next one at once.
        bool asks_later = node.disk.syncing && node.deadline <= now;
        bool fails = node.disk.failed && !asks_later;
        if (syncs_meanwhile() && !fails) node.disk.keep_up(*node.replica);
        if (node.machine.is_busy()) ghost_.is_busy(i);
        if (node.machine.inside) ghost_.saves(i);  // A snapshot that is due has to wait.
        ghost_.keeps_spare(i, Inspect::spare(*node.replica));
        ghost_.polled(i, status(i), now + node.origin, deadline, fails, node.disk.syncing);
        if (fails) return ghost_.read_out(i);
        // What its own snapshot covers may wait for the next poll, whenever that is.
        bool unsynced = !node.disk.unsynced.empty();
        if (syncs_meanwhile() && node.machine.saved) {
            bool covered = std::as_const(ghost_).disk(i).log.last_index() <=
                           node.machine.saved->last_included.index;
            using Write = typename SimulatedDisk<S>::Write;
            unsynced = std::any_of(
                node.disk.unsynced.begin(), node.disk.unsynced.end(), [&](const Write& write) {
                    return write.kind == Write::vote || (write.kind == Write::append && !covered);
                });
        }
        bool goes_on = node.deadline <= now;  // To begin the next sync.
        if (unsynced && !node.disk.begun && !goes_on) {
            ghost_.fail(Law::calls_as_promised, "a poll ends with writes that were not synced", i);
        }
        if (node.machine.touched && !failure()) oracle_.check_machine(*this, i);
        Conduct<S>(*this).polled(i, now);
        if constexpr (Traits::background) node.machine.work();
        // Without time, what it has to do at once is a part of the same step.
        if (configuration_.untimed == 0 || failure()) return;
        if (node.deadline <= now) poll(i);
    }

    /// Where there is no time, a timer fires when its step says so and never otherwise, and nobody
    /// counts as heard: whatever a clock could make of it, a schedule can.
    void set_timers(Node& node) {
        auto& replica = *node.replica;
        constexpr Duration ages = std::chrono::hours(1000);
        Timer due = std::exchange(node.due, Timer::none);
        Inspect::set_leader_contact(replica, node.now - ages);
        Inspect::election_deadline(replica) = due == Timer::election ? node.now : node.now + ages;
        Time& heartbeat = Inspect::heartbeat_deadline(replica);
        if (heartbeat != never) heartbeat = due == Timer::heartbeat ? node.now : node.now + ages;
        if (due != Timer::election) return;
        // A PreVote that fails changes nothing, so it is no loss of behaviour to take it for won.
        if (configuration_.untimed == 2 && replica.status().role != Role::leader) {
            Inspect::election_deadline(replica) = node.now + ages;
            Inspect::campaign(replica);
        }
        for (Progress& peer : Inspect::progress(replica)) peer.responded = node.now - ages;
    }

    /// Returns the number of the read.
    std::uint64_t ask(std::size_t i) {
        std::uint64_t number = ghost_.asked(i);
        nodes_[i].machine.reads.push_back({number});
        if (record_) note(Record::What::read, i, "read " + std::to_string(number) + " comes");
        return number;
    }

    // ----- The network

    /// Where links keep the order, the oldest on the same link.
    std::size_t pick(std::size_t a) const {
        std::size_t at = a % flying_.size();
        return configuration_.fifo == 0 ? at : oldest_beside(at);
    }

    std::size_t oldest_beside(std::size_t at) const {
        for (std::size_t k = 0; k < at; ++k) {
            if (flying_[k].from == flying_[at].from && flying_[k].to == flying_[at].to) return k;
        }
        return at;
    }

    /// How many messages may be in flight. Of more the oldest is lost; where time stands still as
    /// long as messages move, that could be the same one again and again.
    std::uint64_t room() const {
        if (roomy_) return 1000;
        return healed_ ? (std::max)(configuration_.flying_max, std::uint64_t{3} * nodes_.size())
                       : configuration_.flying_max;
    }

    bool is_in_flight(const Message& message, std::uint64_t hash) const {
        return std::any_of(flying_.begin(), flying_.end(), [&](const Flying& flying) {
            return flying.hash == hash && flying.message->term == message.term &&
                   flying.message->from == message.from && flying.message->to == message.to;
        });
    }

    /// What changes nothing any more, whenever it arrives, arrives at once and is not kept: states
    /// that differ only in that are one. It does arrive, so that where it does change something,
    /// the laws see what comes of it.
    void deliver_spent() {
        for (std::size_t at = 0; at < flying_.size();) {
            if (!is_spent(*flying_[at].message)) {
                ++at;
                continue;
            }
            Flying flying = forget(at);
            hand_over(flying.take(), flying.record);
            at = 0;
        }
    }

    /// An answer of a past term, since terms never fall. Or, since within a term a replica goes
    /// from candidate to leader or to follower and never back, an answer that nobody waits for; and
    /// a request for a vote that was given already, if no candidate waits for the answer.
    bool is_spent(const Message& message) const {
        const auto* request = std::get_if<RequestVote>(&message.body);
        const auto* vote = std::get_if<RequestVoteResponse>(&message.body);
        bool appended = std::holds_alternative<AppendEntriesResponse>(message.body);
        auto [term, role, voted_for] = standing(replica_of(message.to));
        if (vote || appended) {
            if (message.term != term) return message.term < term;
            if (vote) return vote->pre_vote || !vote->vote_granted || role != Role::candidate;
            return role != Role::leader && role != Role::candidate;
        }
        // Where members change a request tells that somebody counts on this one's vote, too.
        if (Traits::members_change) return false;
        if (!request || request->pre_vote || message.term != term || !voted_for) return false;
        Standing asks = standing(replica_of(message.from));
        return voted_for != message.from || asks.term > term || asks.role != Role::candidate;
    }

    struct Standing {
        Term term;
        Role role = Role::follower;
        std::optional<ReplicaId> voted_for = {};
    };
    Standing standing(std::size_t i) const {
        const DiskImage& disk = ghost_.disk(i);
        if (!is_alive(i)) return {disk.term, Role::follower, disk.voted_for};
        return {status(i).term, status(i).role, status(i).voted_for};
    }

    Flying forget(std::size_t at) {
        Flying flying = std::move(flying_[at]);
        flying_.erase(flying_.begin() + static_cast<std::ptrdiff_t>(at));
        return flying;
    }

    void hand_over(Message message, std::uint32_t record, bool stays = false) {
        std::size_t from = replica_of(message.from);
        std::size_t to = replica_of(message.to);
        Node& node = nodes_[to];
        if (((nodes_[from].unreachable >> to) & 1U) != 0) {
            ++coverage()[Event::blocked];
            return note(Record::What::blocked, to, "cannot pass", record);
        }
        if (!node.replica) return note(Record::What::blocked, to, "finds nobody", record);
        ++coverage()[Event::delivery];
        note(stays ? Record::What::duplicate : Record::What::deliver, to, "arrives", record);
        const auto* request = std::get_if<RequestVote>(&message.body);
        if (request) ghost_.vote_asked(to);
        bool batched = configuration_.batches != 0 && !healed_ && random_.one_in(2);
        // Where nothing waits for a sync either, all that leaves in this poll comes of this.
        bool alone =
            !batched && node.cluster.inbox.empty() && !node.paused && !node.busy && is_quiet(to);
        // Whoever is a majority by itself needs nobody's vote.
        bool only_asks = alone && request && request->pre_vote &&
                         !ghost_.in_force(to).is_majority(ReplicaSet{1} << to);
        bool leads = alone && (std::holds_alternative<AppendEntries>(message.body) ||
                               std::holds_alternative<InstallSnapshot>(message.body));
        Term term = status(to).term;
        Term sent_in = message.term;
        bool unwelcome = alone && request && !request->transfer && hears_leader(to);
        node.cluster.granted = false;
        // What waits for one that is paused has its bounds too.
        if (node.cluster.inbox.size() < configuration_.flying_max)
            node.cluster.inbox.push_back(std::move(message));
        if (batched) add_batch(to);
        poll(to);
        if (failure() || node.busy || !is_alive(to) || status(to).fault) return;
        if (unwelcome) {
            ghost_.require(Law::stability, !node.cluster.granted,
                           "one that hears its leader helps another to depose it", to);
        }
        if (only_asks) {
            ghost_.require(Law::stability, status(to).term <= (std::max)(term, sent_in),
                           "a PreVote brings about a term that nobody entered", to);
        }
        if (leads && sent_in == term) {
            ghost_.require(Law::stability, status(to).role != Role::candidate,
                           "a candidate goes on in a term that has a leader", to);
        }
    }

    /// More arrives before a replica is polled for its latest message: the entries behind a
    /// snapshot, or some of what else is on its way there.
    void add_batch(std::size_t to) {
        std::vector<Message>& inbox = nodes_[to].cluster.inbox;
        if (std::optional<Message> entries = entries_behind(inbox.back())) {
            ++coverage()[Event::entries_with_snapshot];
            ghost_.sent(replica_of(entries->from), *entries);
            note(Record::What::append, to, "is sent entries together with a snapshot");
            inbox.push_back(*std::move(entries));
        }
        for (std::size_t k = 0; k < flying_.size() && inbox.size() < 4;) {
            if (flying_[k].to != to || contains(nodes_[flying_[k].from].unreachable, to)) {
                ++k;
                continue;
            }
            Flying flying = forget(k);
            ++coverage()[Event::delivery];
            note(Record::What::deliver, to, "arrives", flying.record);
            inbox.push_back(flying.take());
            if (std::holds_alternative<RequestVote>(inbox.back().body)) ghost_.vote_asked(to);
        }
        if (inbox.size() > 1) ++coverage()[Event::batch];
    }

    /// What the leader could have sent right behind the last chunk of a snapshot. This library's
    /// leaders wait for the response, so otherwise only a message that was delayed for long arrives
    /// at this moment.
    std::optional<Message> entries_behind(const Message& message) const {
        const auto* chunk = std::get_if<InstallSnapshot>(&message.body);
        std::size_t from = replica_of(message.from);
        if (!chunk || !chunk->done || !is_alive(from) || nodes_[from].busy) return std::nullopt;
        const Status& leader = status(from);
        const auto& log = Inspect::log(*nodes_[from].replica);
        LogPosition at = chunk->last_included;
        bool leads = leader.role == Role::leader && leader.term == message.term;
        if (!leads || !log.holds(at) || at == log.last) return std::nullopt;
        auto entries =
            log.slice(at.index + 1, configuration_.entries_per_message * sizeof(Entry)).first;
        return Message{message.from, message.to, message.term,
                       AppendEntries{at, leader.commit_index, std::move(entries), chunk->sent}};
    }

    bool is_quiet(std::size_t i) const { return !Inspect::waits_for_disk(*nodes_[i].replica); }

    /// Of this term or an earlier one, since that one may count on it.
    bool hears_leader(std::size_t i) const {
        if (configuration_.untimed != 0) return false;
        Time contact = Inspect::leader_contact(*nodes_[i].replica);
        return status(i).role == Role::leader ||
               nodes_[i].clock() - ElectionTimeoutRange{}.min < contact;
    }

    // ----- Time

    void pass(Duration time) {
        time_ += time;
        for (Node& node : nodes_) node.now += local(node, time);
    }
    static Duration local(const Node& node, Duration time) {
        return time * static_cast<Duration::rep>(node.rate) / 100;
    }

    /// The others go on while a poll waits for its disk. What is sent to its replica waits, and a
    /// client asks it for a read: that is handed over in the same poll, whose time is long past.
    void meanwhile(std::size_t i, Duration time) {
        Node& node = nodes_[i];
        ++coverage()[Event::long_poll];
        node.busy = true;
        auto answered = std::exchange(oracle_.answered_now, {});
        Time end = time_ + time;
        go_on(time);
        if (time_ < end) pass(end - time_);
        if (time % std::chrono::milliseconds(2) == Duration{}) ask(i);
        oracle_.answered_now = std::move(answered);
        node.busy = false;
    }

    void go_on(Duration by) {
        Time end = time_ + by;
        for (int events = 0; events < 200 && time_ <= end && !failure(); ++events) {
            Time next = end;
            std::size_t who = nodes_.size();
            for (std::size_t i = 0; i < nodes_.size(); ++i) {
                const Node& node = nodes_[i];
                if (!node.replica || node.paused || node.busy || node.deadline == never) continue;
                Duration left = (std::max)(node.deadline - node.now, Duration{});
                Time due = time_ + left * 100 / static_cast<Duration::rep>(node.rate) +
                           Duration{left > Duration{} ? 2 : 0};  // What the divisions cut off.
                if (due < next) next = due, who = i;
            }
            std::size_t first = flying_.size();
            for (std::size_t k = 0; k < flying_.size(); ++k) {
                if ((std::max)(flying_[k].arrival, time_) < next) {
                    next = (std::max)(flying_[k].arrival, time_);
                    first = k;
                }
            }
            std::size_t syncs = nodes_.size();
            if (syncs_meanwhile()) {
                for (std::size_t i = 0; i < nodes_.size(); ++i) {
                    const auto& begun = nodes_[i].disk.begun;
                    if (!begun || (std::max)(begun->due, time_) >= next) continue;
                    next = (std::max)(begun->due, time_);
                    syncs = i;
                }
            }
            pass(next - time_);
            if (syncs < nodes_.size()) {
                nodes_[syncs].disk.end_sync();
                poll(syncs);
            } else if (first < flying_.size()) {
                first = configuration_.fifo != 0 ? pick(first) : first;
                Flying flying = forget(first);
                hand_over(flying.take(), flying.record);
            } else if (who < nodes_.size()) {
                note(Record::What::time_out, who, "reaches its deadline");
                poll(who);
            } else {
                break;
            }
        }
    }

    // ----- Fingerprints

    std::uint64_t hash_of(const Message& message) const {
        return Fingerprint::hash(message.from.value, message.to.value, message.term,
                                 hash_of_body(message));
    }
    std::uint64_t hash_of_body(const Message& message) const {
        return Fingerprint::hash_of_body(message,
                                         [this](const Entry& entry) { return number_of(entry); });
    }

    // ----- The record: only where somebody wants to read it

    std::string name_of(std::size_t i) const { return "replica " + std::to_string(i + 1); }
    std::string name_of(const Flying& flying) const {
        const Record::Message& message = record_->messages[flying.record];
        return message.kind + " from " + std::to_string(message.from + 1) + " to " +
               std::to_string(message.to + 1) + " (" + message.fields + ")";
    }

    void begin_step(std::string text) {
        if (!record_) return;
        if (!text.empty())
            text[0] =
                static_cast<char>(text[0] >= 'a' && text[0] <= 'z' ? text[0] - 'a' + 'A' : text[0]);
        record_->steps.push_back({});
        record_->steps.back().text = std::move(text);
        record_->steps.back().healing = healing_;
    }

    void end_step() {
        if (configuration_.untimed != 0 && !failure()) deliver_spent();
        if (!record_ || record_->steps.empty()) return;
        Record::Step& step = record_->steps.back();
        step.states.clear();
        for (std::size_t i = 0; i < nodes_.size(); ++i)
            step.states.push_back(Narration<S>::state_of(nodes_[i], ghost_.disk(i)));
    }

    void note(Record::What what, std::size_t i, std::string text,
              std::optional<std::size_t> message = std::nullopt) {
        if (!record_ || record_->steps.empty()) return;
        record_->steps.back().events.push_back({what, i, message, std::move(text)});
    }
    void note(Record::What what, std::size_t i, const char* text,
              std::optional<std::size_t> message = std::nullopt) {
        if (record_) note(what, i, std::string(text), message);
    }

    std::uint32_t record_message(const Message& message) {
        record_->messages.push_back(Narration<S>::tell(message));
        return static_cast<std::uint32_t>(record_->messages.size() - 1);
    }

    Configuration configuration_;
    InjectedFaults faults_ = InjectedFaults::except(configuration_.spared);
    std::vector<TransitionChoice> choices_;  // Of the transitions from number 1 on.
    Random random_;
    Ghost ghost_;
    OwnStorage<S> own_storage_;
    std::vector<Node> nodes_;
    std::vector<Flying> flying_;
    bool healed_ = false;               // The network holds what goes to all and comes back,
    bool roomy_ = false;                // ... as much as need be.
    std::optional<std::size_t> slow_;   // All that goes to this one or comes from it takes long.
    bool overflowed_ = false;           // The network lost one of them, since it holds no more.
    std::vector<T> transitions_;        // By number.
    std::vector<ClientCall<S>> calls_;  // By number.
    std::uint64_t moment_ = 0;          // Of the last call or answer.
    HighestId highest_id_{};
    std::uint64_t changes_ = 0;  // Of the members, that were asked for.
    MachineOracle<S> oracle_;
    Time time_{};
    std::uint64_t boots_ = 0;
    std::uint64_t steps_ = 0;
    std::uint64_t trace_ = 0;
    Record* record_ = nullptr;
    bool healing_ = false;
    timed::World<S>* work_ = nullptr;  // Where things have costs.
};

}  // namespace little_raft::testing
