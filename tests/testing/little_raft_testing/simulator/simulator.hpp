// A deterministic cluster in one thread: real replicas of the user's machine, virtual clocks, a
// network and disks that a schedule of small steps moves, watched by a Ghost. No wall clock, no
// global, no randomness but the configuration's seed: the same configuration and schedule give the
// same run everywhere.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "../invariants/history.hpp"
#include "../invariants/invariants.hpp"
#include "../model/record.hpp"
#include "../model/schedule.hpp"
#include "../model/subject.hpp"
#include "../util/random.hpp"
#include "finales.hpp"
#include "fingerprint.hpp"
#include "little_raft.hpp"
#include "simulated_delivery.hpp"
#include "simulated_polls.hpp"
#include "simulated_steps.hpp"
#include "simulation_state.hpp"

namespace little_raft::testing {

/// A deterministic cluster of real replicas, with simulated clocks, network and disks. It checks
/// all invariants after each step. `S` is your Subject. Replica `i` has the id `i + 1`.
template <class S>
class Simulator {
 public:
    using Traits = detail::SubjectTraits<S>;  ///< What the subject and its machine offer.
    using T = typename Traits::T;             ///< The machine's Transition.
    using D = typename Traits::D;             ///< The machine's SnapshotData, or Noop.
    using Config = typename Traits::Config;   ///< Membership if the members change, or else Noop.
    using Entry = little_raft::Entry<T, Config>;  ///< An entry of the replicas' logs.
    /// The replicas' message with entries.
    using AppendEntries = little_raft::AppendEntries<T, Config>;
    /// The replicas' message with a chunk of a snapshot.
    using InstallSnapshot = little_raft::InstallSnapshot<D, Config>;
    using Machine = detail::SimulatedMachine<S>;  ///< The wrapper that observes your machine.
    using Cluster = detail::SimulatedCluster<S>;  ///< A replica's simulated transport.
    using Disk = detail::SimulatedDisk<S>;        ///< A replica's simulated Storage.
    using Message = typename Traits::Message;     ///< A message between the replicas.
    using Replica = little_raft::Replica<Cluster, Machine, Disk>;  ///< The type of the replicas.

    /// Starts the replicas. `choices` selects the first transitions; the others follow from the
    /// seed.
    explicit Simulator(const Configuration& configuration, detail::Record* record = nullptr,
                       std::vector<TransitionChoice> choices = {})
        : s_(configuration, record, std::move(choices)) {
        s_.recorder.begin_step("All replicas start.");
        for (std::size_t i = 0; i < s_.nodes.size(); ++i) {
            if (s_.has_leases())
                s_.nodes[i].rate = s_.bounded_rate(detail::mix(configuration.seed, i));
            if (s_.configuration.late != i + 1) detail::boot(s_, i);
        }
        detail::end_step(s_);
    }

    /// A cluster in the same state that goes on independently, without a record. Only for machines
    /// that can be copied and the kit's own disk.
    Simulator(const Simulator& other) : s_(other.s_), steps_(other.steps_) {}
    Simulator& operator=(const Simulator&) = delete;

    /// Runs a schedule, then heals a random majority and lets it converge. True: all was well.
    bool run(const Schedule& schedule) {
        if (schedule.size() >= 1'000) ++coverage()[Event::long_schedule];
        for (const ScheduleStep& op : schedule) {
            apply(op);
            if (failure()) break;
        }
        if (!failure()) converge();
        s_.oracle.judge_history(s_);
        return !failure();
    }

    /// The first law that broke.
    const std::optional<Failure>& failure() const { return s_.ghost.failure(); }
    /// How often each kind of event has happened.
    SimulationCoverage& coverage() { return s_.ghost.coverage(); }
    /// The observer that knows the committed log, and checks the invariants.
    const detail::Ghost& ghost() const { return s_.ghost; }
    /// The size and the limits of the cluster.
    const Configuration& configuration() const { return s_.configuration; }
    /// A hash of everything that was sent, applied and reported, in order.
    std::uint64_t trace() const { return s_.recorder.trace(); }
    /// How many steps apply() took; where a run failed, the last one.
    std::uint64_t steps() const { return steps_; }

    /// The number of replicas, including dead replicas.
    std::size_t replicas() const { return s_.nodes.size(); }
    /// The number of messages that were sent, and are neither delivered nor lost.
    std::size_t messages_in_flight() const { return s_.network.flying().size(); }
    /// Whether replica i has started, and has not crashed since.
    bool is_alive(std::size_t i) const { return s_.is_alive(i); }
    /// Whether a step has paused replica i.
    bool is_paused(std::size_t i) const { return s_.nodes[i].paused; }
    /// The status of replica i. Precondition: is_alive(i).
    const Status& status(std::size_t i) const { return s_.status(i); }
    /// The machine of replica i. Throws if the replica is dead, or aborts without exceptions.
    const typename Traits::M& machine(std::size_t i) const {
        if (i < s_.nodes.size() && s_.nodes[i].machine.machine) return *s_.nodes[i].machine.machine;
        const std::string message = "little_raft: machine(" + std::to_string(i) +
                                    "): this replica is dead or does not exist";
#ifdef __cpp_exceptions
        throw std::logic_error(message);
#else
        std::fprintf(stderr, "%s\n", message.c_str());
        std::abort();
#endif
    }
    /// The time until replica i wants its next poll, by its own clock. Precondition: is_alive(i).
    Duration until_poll(std::size_t i) const { return s_.nodes[i].deadline - s_.nodes[i].now; }
    /// The time until the running sync of replica i ends, or empty if no sync runs.
    std::optional<Duration> until_synced(std::size_t i) const {
        const auto& begun = s_.nodes[i].disk.begun;
        return begun ? std::optional(begun->due - s_.time) : std::nullopt;
    }
    /// What replica i has reported since the last call, if the subject has raft_events.
    std::vector<RaftEvent> take_events(std::size_t i) {
        return std::exchange(s_.nodes[i].cluster.events, {});
    }
    /// The message that deliver would take for this a; precondition: there are messages in flight.
    const Message& message(std::size_t a) const {
        return *s_.network.flying()[s_.network.pick(a)].message;
    }
    /// What the clients of all transitions saw, in the order of their calls.
    std::vector<ClientCall<S>> history() const { return s_.clients.history(); }
    /// The proposed transition with this number.
    const T& transition(std::uint64_t number) const { return s_.clients.transition(number); }
    /// Whether some order explains a history of this run, by the machine itself as the model.
    Linearizability explain(const std::vector<ClientCall<S>>& calls)
        const requires detail::MachineModel<S>::is_possible {
        return s_.clients.explain(calls);
    }

    /// Returns a step that names the exact message or replica which `op` selects at present. Such a
    /// step keeps its meaning when other steps are removed from the schedule.
    ScheduleStep resolve(const ScheduleStep& op) const {
        return detail::Targets<S>(s_).resolve(op);
    }

    /// Performs one step, and checks the invariants. failure() tells whether an invariant broke.
    void apply(const ScheduleStep& op) {
        ++steps_;
        ++coverage()[Event::step];
        if (detail::is_allowed(op.step, s_.faults)) detail::Steps<S>(s_).apply(op);
    }

    /// Every fault ends; a random majority is up, the rest stays dead. It must elect a leader,
    /// commit what the leader has without any new transition, then take one, and agree.
    void converge() {
        if (s_.configuration.untimed != 0) return;  // Only time can tell.
        detail::Finales<S>(s_).run();
    }

    /// A hash of the replicas' states and the messages in flight, without their history. It
    /// includes which timers are due and whether a leader counts as heard, but no times.
    std::uint64_t fingerprint() const {
        using detail::mix;
        std::vector<std::size_t> order(s_.nodes.size());
        for (std::size_t i = 0; i < order.size(); ++i) order[i] = i;
        std::uint64_t hash = s_.ghost.fingerprint(order, [](ReplicaId id) { return id.value; });
        for (const auto& node : s_.nodes) {
            hash = mix(hash, node.machine.fingerprint());
            hash =
                mix(hash, node.machine.saved ? node.machine.saved->last_included.index.value : 0);
            hash = mix(hash, node.unreachable * 4U + (node.paused ? 2U : 0U) +
                                 (node.disk.fails ? 1U : 0U));
            hash = mix(hash, node.disk.calls_left ? *node.disk.calls_left + 1 : 0);
            for (std::uint64_t number : node.machine.pending) hash = mix(hash, number);
            hash = mix(hash, node.machine.reads.size());
            for (const Message& message : node.cluster.inbox) hash = mix(hash, hash_of(message));
            hash = mix(hash, node.replica ? detail::Fingerprint::hash(*node.replica) : 0);
        }
        std::uint64_t messages = 0;  // In any order, unless links keep it.
        for (const auto& flying : s_.network.flying()) {
            std::uint64_t one = hash_of(*flying.message);
            messages = s_.configuration.fifo != 0 ? mix(messages, one) : messages + mix(one, 1);
        }
        return mix(hash, messages);
    }

    /// For the kit's own use: Explorer compares states by it.
    const detail::SimulationState<S>& shared_state() const { return s_; }
    /// For the kit's own use: messages skip the subject's encoding, and are copied to `sent`.
    void bypass_encoding(std::vector<typename detail::SubjectTraits<S>::Message>& sent) {
        s_.unencoded = &sent;
    }

 private:
    std::uint64_t hash_of(const Message& message) const {
        return detail::Fingerprint::hash(message.from.value, message.to.value, message.term,
                                         s_.clients.hash_of_body(message));
    }

    detail::SimulationState<S> s_;
    std::uint64_t steps_ = 0;
};

}  // namespace little_raft::testing
