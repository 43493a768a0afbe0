// The end of each schedule: the faults stop, and a majority must elect a leader, commit, answer
// reads and agree.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "../invariants/invariants.hpp"
#include "../model/inspect.hpp"
#include "../model/record.hpp"
#include "../util/random.hpp"
#include "little_raft.hpp"
#include "simulated_delivery.hpp"
#include "simulated_polls.hpp"
#include "simulated_steps.hpp"
#include "simulation_state.hpp"

namespace little_raft::testing::detail {

/// Refers to a function that returns bool. A function that takes it is compiled once, and not for
/// each lambda.
class ConditionRef {
 public:
    template <class Condition>
    ConditionRef(const Condition& condition)
        : condition_(&condition), call_([](const void* erased) -> bool {
              return (*static_cast<const Condition*>(erased))();
          }) {}

    bool operator()() const { return call_(condition_); }

 private:
    const void* condition_;
    bool (*call_)(const void*);
};

template <class S>
class Healing {
 public:
    using Traits = SubjectTraits<S>;
    using Node = typename detail::SimulationState<S>::Node;
    using Flying = typename detail::SimulationState<S>::Flying;
    using Message = typename detail::SimulationState<S>::Message;
    using Entry = typename detail::SimulationState<S>::Entry;
    using AppendEntries = typename detail::SimulationState<S>::AppendEntries;
    using Machine = SimulatedMachine<S>;
    using Disk = SimulatedDisk<S>;
    using Set = std::vector<std::size_t>;

    static constexpr Duration patience = 20 * ElectionTimeoutRange{}.max;

    explicit Healing(detail::SimulationState<S>& shared) : s_(shared) {}

    /// Some of which every membership that may yet count has a majority. Often the least that can
    /// do, since then each of them is needed.
    Set draw_core(Random& random) const {
        if constexpr (Traits::members_change) return draw_members(random);
        Set core;
        std::size_t size = s_.nodes.size() / 2 + 1;
        if (random.one_in(2)) size += random.index(s_.nodes.size() - size + 1);
        while (core.size() < size) {
            std::size_t i = random.index(s_.nodes.size());
            if (std::find(core.begin(), core.end(), i) == core.end()) core.push_back(i);
        }
        std::sort(core.begin(), core.end());
        return core;
    }

    /// As the leader among them has it; without one, all.
    Set members_among(const Set& core) const {
        std::size_t leader = leader_of(core);
        if (leader == s_.nodes.size() || !Traits::members_change) return core;
        Set members;
        for (std::size_t i : core)
            if (contains(s_.ghost.in_force(leader).members, i)) members.push_back(i);
        return members;
    }

    /// These live, on equal clocks and links that work; the others are dead.
    void bring_up(const Set& core) {
        if (s_.recorder.is_on())
            s_.recorder.begin_step(core.size() == s_.nodes.size()
                                       ? "Fault injection stops. All replicas are running."
                                       : "Fault injection stops. A majority is running, and the "
                                         "other replicas stay down.");
        s_.ending.healed = true;
        Time start{};
        for (const Node& node : s_.nodes) start = (std::max)(start, node.now);
        if (s_.has_leases())
            start += ElectionTimeoutRange{}.max;  // Leases do not outlast the jump.
        for (std::size_t i = 0; i < s_.nodes.size(); ++i) {
            Node& node = s_.nodes[i];
            bool lives = std::find(core.begin(), core.end(), i) != core.end();
            if (node.replica && (!lives || node.disk.failed))
                detail::bury(s_, i,
                             mix(s_.configuration.seed, s_.coverage()[Event::crash] * 8 + i));
            node.unreachable = 0;
            node.disk.calls_left.reset();
            node.disk.slow = 0;
            node.disk.fails = node.disk.fails_late = false;
            if (node.disk.begun) node.disk.begun->slow = node.disk.begun->fails = false;
            node.now = start;
            node.rate = 100;
            node.paused = false;
            node.cluster.wanted.reset();  // Nobody knows whether those would live.
        }
        for (std::size_t i : core)
            s_.nodes[i].replica ? detail::poll_replica(s_, i) : detail::boot(s_, i);
        detail::end_step(s_);
    }

    /// Until a leader of these (`only`, if that is one) has committed all it had, and then one
    /// transition more, and all of them agree. Returns the leader.
    std::size_t settle(const Set& alive, std::size_t only, Set others = {}) {
        Time limit = s_.nodes[alive.front()].now + patience;
        Set core = alive;
        Set running = alive;
        running.insert(running.end(), others.begin(), others.end());
        std::size_t leader = s_.nodes.size();
        auto at_rest = [&] {
            core = members_among(alive);
            leader = leader_of(core);
            return leader < s_.nodes.size() && !s_.ghost.in_force(leader).joint &&
                   !Inspect::wanted(*s_.nodes[leader].replica) && agree(core) &&
                   s_.network.flying().empty() && follow(core, leader) && knows(leader, core);
        };
        bool settled = run_until(running, limit, [&] {
            return at_rest() && (only >= s_.nodes.size() || leader == only);
        });
        if (!check_time(settled, running.front(),
                        "after the faults stopped, the majority did not elect a leader that "
                        "commits its whole log"))
            return leader;
        std::uint64_t number = s_.ghost.fates().size();
        Time before = s_.nodes[leader].now;
        const std::uint64_t overflows = s_.network.overflows();
        Steps<S>(s_).propose(leader, 1);
        bool applied = run_until(running, limit, [&] {
            return s_.ghost.fate_of(number).last == TransitionState::applied && at_rest();
        });
        if (!check_time(
                applied, running.front(),
                "after the faults stopped, the majority did not replicate a new transition"))
            return leader;
        const bool overflowed = s_.network.overflows() != overflows;
        // Messages take no time here, so no timer may be what makes it go on, unless one was lost.
        s_.ghost.require(Law::liveness,
                         !others.empty() || overflowed || s_.nodes[leader].now == before,
                         "a transition had to wait for a timer although nothing failed", leader);
        for (std::size_t i : Traits::members_change ? core : running) s_.ghost.rested(i);
        if (others.empty()) settle_reads(core, leader, limit);
        return leader;
    }

    bool check_time(bool in_time, std::size_t i, const char* what) {
        return !s_.failure() && s_.ghost.require(Law::liveness, in_time, what, i);
    }

    bool agree(const Set& core) const {
        const Status& first = s_.status(core.front());
        const Machine& machine = s_.nodes[core.front()].machine;
        return std::all_of(core.begin(), core.end(), [&](std::size_t i) {
            return s_.status(i).term == first.term &&
                   s_.status(i).last_log_index == first.last_log_index &&
                   s_.status(i).last_applied == s_.status(i).last_log_index &&
                   s_.nodes[i].machine.applied_hash == machine.applied_hash;
        });
    }

    /// Clocks agree, messages take no time and arrive in order. False: the time is over, or a law
    /// broke.
    bool run_until(const Set& running, Time limit, detail::ConditionRef done) {
        std::uint64_t events = 0;
        while (!s_.failure() && !done()) {
            // Nobody needs so many events in so little time: somebody asks to be polled for ever.
            if (++events > 400'000) return false;
            std::size_t syncing = s_.syncing_or(0);
            bool syncs = s_.may_end_sync(syncing);
            // A sync takes as long as some messages do.
            std::size_t first = first_to_arrive();
            if (first < s_.network.flying().size() && !(syncs && events % 4 == 0)) {
                Flying flying = s_.network.remove(first);
                if (s_.recorder.is_on())
                    s_.recorder.begin_step(s_.recorder.message_name(flying.record) + " arrives");
                detail::Delivery<S>(s_).hand_over(flying.take(), flying.record);
            } else if (syncs) {
                if (s_.recorder.is_on())
                    s_.recorder.begin_step("A sync on " + detail::replica_name(syncing) +
                                           " completes.");
                s_.nodes[syncing].disk.end_sync();
                detail::poll_replica(s_, syncing);
            } else {
                std::size_t next = running.front();
                for (std::size_t other : running) {
                    if (s_.nodes[other].deadline < s_.nodes[next].deadline) next = other;
                }
                Time now = (std::max)(s_.nodes[next].now, s_.nodes[next].deadline);
                // What is slow comes before that; nothing that arrives at once is left.
                bool arrives =
                    !s_.network.flying().empty() && s_.network.flying().front().arrival < now;
                if (arrives) now = s_.network.flying().front().arrival;
                if (now > limit) return false;
                for (std::size_t other : running) s_.nodes[other].now = now;
                if (arrives) continue;
                if (s_.recorder.is_on())
                    s_.recorder.begin_step("A timer on " + detail::replica_name(next) + " fires.");
                s_.recorder.note(Record::What::time_out, next, "reaches its deadline");
                for (const Message& echo : echoes)
                    if (echo.to == id_of(next)) s_.nodes[next].cluster.inbox.push_back(echo);
                detail::poll_replica(s_, next);
            }
            detail::end_step(s_);
        }
        return !s_.failure();
    }

    std::vector<Message> echoes;  ///< They come once more with each timer of their receiver.

 private:
    /// Those who are no members may be among them, too.
    Set draw_members(Random& random) const {
        std::vector<Electorate> electorates = {s_.ghost.committed_electorate()};
        Index committed{s_.ghost.committed().size()};
        auto add = [&](std::uint64_t number) {
            if (is_membership(number)) electorates.push_back(s_.ghost.electorate_of(number));
        };
        for (std::size_t i = 0; i < s_.nodes.size(); ++i) {
            const LogImage& log = s_.ghost.disk(i).log;
            for (Index k = (std::max)(committed, log.base.index) + 1; k <= log.last_index(); ++k)
                add(log[k].number);
            // What was cut off may come back with a crash.
            for (const auto& write : s_.nodes[i].disk.unsynced)
                if (write.kind == Disk::Write::append)
                    for (const Mark& mark : write.marks) add(mark.number);
            // What it took in at the end of a poll it writes in the next.
            if (s_.is_alive(i) && s_.status(i).last_log_index > log.last_index())
                electorates.push_back(s_.ghost.in_force(i));
            // It makes these the members when it has heard a majority of them, and it has.
            if constexpr (Traits::members_change)
                if (s_.is_alive(i) && Inspect::wanted(*s_.nodes[i].replica))
                    electorates.push_back(Electorate::of(*Inspect::wanted(*s_.nodes[i].replica)));
            for (const Message& message : s_.nodes[i].cluster.inbox)
                each_entry(message, committed, add);
        }
        for (const Flying& flying : s_.network.flying())
            each_entry(*flying.message, committed, add);
        auto suffices = [&](ReplicaSet set) {
            return std::all_of(electorates.begin(), electorates.end(),
                               [&](const Electorate& each) { return each.is_majority(set); });
        };
        ReplicaSet core = (ReplicaSet{1} << s_.nodes.size()) - 1;
        std::uint64_t tries = random.one_in(2) ? 50 : random.below(10);
        for (; tries > 0; --tries) {
            ReplicaSet less = core & ~(ReplicaSet{1} << random.index(s_.nodes.size()));
            if (suffices(less)) core = less;
        }
        Set found;
        for (std::size_t i = 0; i < s_.nodes.size(); ++i)
            if (contains(core, i)) found.push_back(i);
        return found;
    }

    /// The numbers of what a message carries beyond an index.
    void each_entry(const Message& message, Index after, auto use) const {
        const auto* append = std::get_if<AppendEntries>(&message.body);
        if (!append) return;
        Index index = append->prev_log.index;
        for (const Entry& entry : append->entries)
            if (++index > after) use(s_.clients.number_of(entry));
    }

    /// Reads must be answered without waiting for a timer. One of four cases is played:
    /// - all replicas read at once;
    /// - one reads alone, so nobody else causes the messages that it needs;
    /// - a follower's question is lost, and its response to the next transition must ask again;
    /// - an old answer comes again: see settle_echo.
    void settle_reads(const Set& core, std::size_t leader, Time limit) {
        Random random(mix(s_.configuration.seed, 0xead));
        // An echo is a duplicate, and arrives out of order.
        bool may_echo = s_.faults.duplicate && s_.faults.reorder;
        if (may_echo && core.size() > 1 && random.one_in(5))
            return settle_echo(core, leader, limit, random);
        bool loses = s_.faults.drop && core.size() > 1 && random.one_in(3);
        Set askers = core;
        if (loses || random.one_in(2)) askers = {core[random.index(core.size())]};
        while (loses && askers.front() == leader) askers = {core[random.index(core.size())]};
        // Reads that still wait from the time of the faults may need a heartbeat.
        bool idle = std::all_of(core.begin(), core.end(), [&](std::size_t i) {
            return s_.nodes[i].machine.reads.empty() && Inspect::reads(*s_.nodes[i].replica) == 0;
        });
        Time before = s_.nodes[leader].now;
        // A replica that is no longer a member may still abandon reads from that time.
        const std::size_t abandoned = s_.ghost.reads_abandoned_by(core);
        std::uint64_t first = s_.ghost.reads().size();
        s_.ending.roomy = true;  // All at once is more than some networks hold.
        for (std::size_t i : askers) {
            if (s_.recorder.is_on())
                s_.recorder.begin_step(detail::replica_name(i) + " receives a read request.");
            detail::ask_read(s_, i);
            detail::poll_replica(s_, i);
            // What it has to do at once it does before anything is lost.
            for (int k = 0; k < 3 && loses && s_.nodes[i].deadline <= s_.nodes[i].now; ++k)
                detail::poll_replica(s_, i);
            while (loses && !s_.network.flying().empty()) {
                Flying lost = s_.network.remove(0);
                s_.recorder.note(Record::What::drop, lost.to, "lost", lost.record);
            }
            detail::end_step(s_);
        }
        // The follower responds to this transition, and so repeats its question.
        if (loses && !s_.failure()) Steps<S>(s_).propose(leader, 1);
        bool answered = run_until(core, limit, [&] {
            for (std::uint64_t number = first; number < s_.ghost.reads().size(); ++number)
                if (!s_.ghost.read_fate(number).ended) return false;
            return agree(core) && s_.network.flying().empty();
        });
        s_.ending.roomy = false;
        if (!check_time(answered && s_.ghost.reads_abandoned_by(core) == abandoned, leader,
                        "after the faults stopped, the majority did not serve a read"))
            return;
        // Messages take no time here: if the clock moved, somebody waited for a timer.
        s_.ghost.require(Law::liveness, !idle || s_.nodes[leader].now == before,
                         "a read had to wait for a timer although nothing failed", leader);
        for (std::size_t i : core) {
            s_.ghost.read_out(i);
            s_.ghost.require(Law::liveness, s_.nodes[i].machine.reads.empty(),
                             "a replica never fetched the pending reads from its state machine", i);
        }
    }

    /// The follower's process ends, and the next one catches up. False: not within the limit.
    bool start_again(std::size_t i, const Set& core, std::size_t leader, Time limit) {
        if (s_.recorder.is_on())
            s_.recorder.begin_step(detail::replica_name(i) + " crashes and restarts.");
        detail::bury(s_, i, mix(s_.configuration.seed, s_.coverage()[Event::crash]));
        detail::boot(s_, i);
        detail::end_step(s_);
        return run_until(core, limit, [&] { return follow(core, leader) && agree(core); });
    }

    /// A follower must not take the answer to its last question for the answer to its next one.
    /// Sometimes each of the two is the first question of a new process.
    void settle_echo(const Set& core, std::size_t leader, Time limit, Random& random) {
        std::size_t i = leader;
        while (i == leader) i = core[random.index(core.size())];
        std::optional<std::pair<Message, std::uint32_t>> answer;
        auto asks = [&] {
            if (s_.recorder.is_on())
                s_.recorder.begin_step(detail::replica_name(i) + " receives a read request.");
            std::uint64_t number = detail::ask_read(s_, i);
            detail::poll_replica(s_, i);
            for (int k = 0; k < 3 && s_.nodes[i].deadline <= s_.nodes[i].now; ++k)
                detail::poll_replica(s_, i);
            detail::end_step(s_);
            return number;
        };
        auto is_answered = [&](std::uint64_t number) {
            for (const Flying& flying : s_.network.flying()) {
                const auto* append = std::get_if<AppendEntries>(&flying.message->body);
                if (flying.to == i && append && append->read != Time{} && append->read != never)
                    answer = {*flying.message, flying.record};
            }
            return s_.ghost.read_fate(number).is_served();
        };
        s_.ending.roomy = true;
        bool restarts = s_.faults.crash && s_.configuration.finale == 0 && random.one_in(4);
        auto is_ready = [&] {
            return !restarts || check_time(start_again(i, core, leader, limit), i,
                                           "a restarted follower did not catch up");
        };
        if (!is_ready()) return;
        // The follower reads, and a copy of the leader's answer is kept.
        std::uint64_t number = asks();
        bool answered = run_until(core, limit, [&] { return is_answered(number); });
        if (answered && !is_ready()) return;
        // The leader commits one more transition. The follower has not heard of that yet.
        std::size_t known = s_.ghost.committed().size();
        if (answered) Steps<S>(s_).propose(leader, 1);
        answered = answered && answer && !s_.failure() &&
                   run_until(core, limit, [&] { return s_.ghost.committed().size() > known; });
        if (!check_time(answered, i, "after the faults stopped, the majority did not serve a read"))
            return;
        // It reads again and gets the copy. If it believes that, the Ghost sees a stale read.
        number = asks();
        if (s_.recorder.is_on())
            s_.recorder.begin_step(
                detail::replica_name(i) +
                " receives a duplicate of the response to its previous read request.");
        detail::Delivery<S>(s_).hand_over(answer->first, answer->second);
        detail::end_step(s_);
        answered = run_until(core, limit, [&] { return is_answered(number) && agree(core); });
        s_.ending.roomy = false;
        check_time(answered, i, "after the faults stopped, the majority did not serve a read");
    }

    /// The latest of them, whatever terms others know.
    std::size_t leader_of(const Set& core) const {
        std::size_t leader = s_.nodes.size();
        Term highest{};
        for (std::size_t i : core) {
            if (s_.status(i).role != Role::leader || s_.status(i).term < highest) continue;
            highest = s_.status(i).term;
            leader = i;
        }
        return leader;
    }

    /// Whether the leader hands over to nobody and knows that all of these have all it has: answers
    /// that were lost earlier it learns only from the next heartbeat.
    bool knows(std::size_t leader, const Set& core) const {
        const Node& node = s_.nodes[leader];
        if (Inspect::transfer(*node.replica) || !node.machine.pending.empty()) return false;
        const auto& progress = s_.status(leader).progress;
        return std::all_of(progress.begin(), progress.end(), [&](const Progress& peer) {
            bool counts = std::find(core.begin(), core.end(), replica_of(peer.id)) != core.end();
            return !counts || (peer.match_index == s_.status(leader).last_log_index &&
                               peer.internal.inflight.empty() && !peer.internal.waiting);
        });
    }

    /// Nobody is about to ask for votes.
    bool follow(const Set& core, std::size_t leader) const {
        return leader < s_.nodes.size() &&
               std::all_of(core.begin(), core.end(),
                           [&](std::size_t i) { return s_.status(i).leader == id_of(leader); });
    }

    bool is_slow(const Flying& flying) const {
        return s_.ending.slow && (flying.from == *s_.ending.slow || flying.to == *s_.ending.slow);
    }

    /// The oldest whose time has come; those of a slow replica wait until then.
    std::size_t first_to_arrive() const {
        std::size_t k = 0;
        while (k < s_.network.flying().size() && is_slow(s_.network.flying()[k]) &&
               s_.network.flying()[k].arrival > s_.nodes[s_.network.flying()[k].to].now)
            ++k;
        return k;
    }

    detail::SimulationState<S>& s_;
};

}  // namespace little_raft::testing::detail
