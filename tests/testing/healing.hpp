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

#include "inspect.hpp"
#include "invariants.hpp"
#include "little_raft.hpp"
#include "random.hpp"
#include "record.hpp"
#include "simulated_steps.hpp"

namespace little_raft::testing {

template <class S>
class Simulator;

namespace detail {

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

}  // namespace detail

template <class S>
class Healing {
 public:
    using Traits = typename Simulator<S>::Traits;
    using Node = typename Simulator<S>::Node;
    using Flying = typename Simulator<S>::Flying;
    using Message = typename Simulator<S>::Message;
    using Entry = typename Simulator<S>::Entry;
    using AppendEntries = typename Simulator<S>::AppendEntries;
    using Machine = typename Simulator<S>::Machine;
    using Disk = typename Simulator<S>::Disk;
    using Set = std::vector<std::size_t>;

    static constexpr Duration patience = 20 * ElectionTimeoutRange{}.max;

    explicit Healing(Simulator<S>& simulator) : s_(simulator) {}

    /// Some of which every membership that may yet count has a majority. Often the least that can
    /// do, since then each of them is needed.
    Set draw_core(Random& random) const {
        if constexpr (Traits::members_change) return draw_members(random);
        Set core;
        std::size_t size = s_.nodes_.size() / 2 + 1;
        if (random.one_in(2)) size += random.index(s_.nodes_.size() - size + 1);
        while (core.size() < size) {
            std::size_t i = random.index(s_.nodes_.size());
            if (std::find(core.begin(), core.end(), i) == core.end()) core.push_back(i);
        }
        std::sort(core.begin(), core.end());
        return core;
    }

    /// As the leader among them has it; without one, all.
    Set members_among(const Set& core) const {
        std::size_t leader = leader_of(core);
        if (leader == s_.nodes_.size() || !Traits::members_change) return core;
        Set members;
        for (std::size_t i : core)
            if (contains(s_.ghost_.in_force(leader).members, i)) members.push_back(i);
        return members;
    }

    /// These live, on equal clocks and links that work; the others are dead.
    void bring_up(const Set& core) {
        if (s_.record_)
            s_.begin_step(core.size() == s_.nodes_.size()
                              ? "The faults are over. All live."
                              : "The faults are over. The others stay dead.");
        s_.healed_ = true;
        Time start{};
        for (const Node& node : s_.nodes_) start = (std::max)(start, node.now);
        if (s_.has_leases())
            start += ElectionTimeoutRange{}.max;  // Leases do not outlast the jump.
        for (std::size_t i = 0; i < s_.nodes_.size(); ++i) {
            Node& node = s_.nodes_[i];
            bool lives = std::find(core.begin(), core.end(), i) != core.end();
            if (node.replica && (!lives || node.disk.failed))
                s_.bury(i, mix(s_.configuration_.seed, s_.coverage()[Event::crash] * 8 + i));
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
        for (std::size_t i : core) s_.nodes_[i].replica ? s_.poll(i) : s_.boot(i);
        s_.end_step();
    }

    /// Until a leader of these (`only`, if that is one) has committed all it had, and then one
    /// transition more, and all of them agree. Returns the leader.
    std::size_t settle(const Set& alive, std::size_t only, Set others = {}) {
        Time limit = s_.nodes_[alive.front()].now + patience;
        Set core = alive;
        Set running = alive;
        running.insert(running.end(), others.begin(), others.end());
        std::size_t leader = s_.nodes_.size();
        auto at_rest = [&] {
            core = members_among(alive);
            leader = leader_of(core);
            return leader < s_.nodes_.size() && !s_.ghost_.in_force(leader).joint &&
                   !Inspect::wanted(*s_.nodes_[leader].replica) && agree(core) &&
                   s_.flying_.empty() && follow(core, leader) && knows(leader, core);
        };
        bool settled = run_until(running, limit, [&] {
            return at_rest() && (only >= s_.nodes_.size() || leader == only);
        });
        if (!check_time(settled, running.front(),
                        "a healed majority does not elect a leader that commits its whole log"))
            return leader;
        std::uint64_t number = s_.ghost_.fates().size();
        Time before = s_.nodes_[leader].now;
        s_.overflowed_ = false;
        Steps<S>(s_).propose(leader, 1);
        bool applied = run_until(running, limit, [&] {
            return s_.ghost_.fate_of(number).last == TransitionState::applied && at_rest();
        });
        if (!check_time(applied, running.front(),
                        "a healed majority does not replicate a new transition"))
            return leader;
        // Messages take no time here, so no timer may be what makes it go on, unless one was lost.
        s_.ghost_.require(Law::liveness,
                          !others.empty() || s_.overflowed_ || s_.nodes_[leader].now == before,
                          "a transition waits for a timer, though nothing fails", leader);
        for (std::size_t i : Traits::members_change ? core : running) s_.ghost_.rested(i);
        if (others.empty()) settle_reads(core, leader, limit);
        return leader;
    }

    bool check_time(bool in_time, std::size_t i, const char* what) {
        return !s_.failure() && s_.ghost_.require(Law::liveness, in_time, what, i);
    }

    bool agree(const Set& core) const {
        const Status& first = s_.status(core.front());
        const Machine& machine = s_.nodes_[core.front()].machine;
        return std::all_of(core.begin(), core.end(), [&](std::size_t i) {
            return s_.status(i).term == first.term &&
                   s_.status(i).last_log_index == first.last_log_index &&
                   s_.status(i).last_applied == s_.status(i).last_log_index &&
                   s_.nodes_[i].machine.applied_hash == machine.applied_hash;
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
            if (first < s_.flying_.size() && !(syncs && events % 4 == 0)) {
                Flying flying = s_.forget(first);
                if (s_.record_) s_.begin_step(s_.name_of(flying) + " arrives");
                s_.hand_over(flying.take(), flying.record);
            } else if (syncs) {
                if (s_.record_) s_.begin_step("A sync of " + s_.name_of(syncing) + " ends.");
                s_.nodes_[syncing].disk.end_sync();
                s_.poll(syncing);
            } else {
                std::size_t next = running.front();
                for (std::size_t other : running) {
                    if (s_.nodes_[other].deadline < s_.nodes_[next].deadline) next = other;
                }
                Time now = (std::max)(s_.nodes_[next].now, s_.nodes_[next].deadline);
                // What is slow comes before that; nothing that arrives at once is left.
                bool arrives = !s_.flying_.empty() && s_.flying_.front().arrival < now;
                if (arrives) now = s_.flying_.front().arrival;
                if (now > limit) return false;
                for (std::size_t other : running) s_.nodes_[other].now = now;
                if (arrives) continue;
                if (s_.record_) s_.begin_step("A timer of " + s_.name_of(next) + " is due.");
                s_.note(Record::What::time_out, next, "reaches its deadline");
                for (const Message& echo : echoes)
                    if (echo.to == id_of(next)) s_.nodes_[next].cluster.inbox.push_back(echo);
                s_.poll(next);
            }
            s_.end_step();
        }
        return !s_.failure();
    }

    std::vector<Message> echoes;  ///< They come once more with each timer of their receiver.

 private:
    /// Those who are no members may be among them, too.
    Set draw_members(Random& random) const {
        std::vector<Electorate> electorates = {s_.ghost_.committed_electorate()};
        Index committed{s_.ghost_.committed().size()};
        auto add = [&](std::uint64_t number) {
            if (is_membership(number)) electorates.push_back(s_.ghost_.electorate_of(number));
        };
        for (std::size_t i = 0; i < s_.nodes_.size(); ++i) {
            const LogImage& log = s_.ghost_.disk(i).log;
            for (Index k = (std::max)(committed, log.base.index) + 1; k <= log.last_index(); ++k)
                add(log[k].number);
            // What was cut off may come back with a crash.
            for (const auto& write : s_.nodes_[i].disk.unsynced)
                if (write.kind == Disk::Write::append)
                    for (const Mark& mark : write.marks) add(mark.number);
            // What it took in at the end of a poll it writes in the next.
            if (s_.is_alive(i) && s_.status(i).last_log_index > log.last_index())
                electorates.push_back(s_.ghost_.in_force(i));
            // It makes these the members when it has heard a majority of them, and it has.
            if constexpr (Traits::members_change)
                if (s_.is_alive(i) && Inspect::wanted(*s_.nodes_[i].replica))
                    electorates.push_back(Electorate::of(*Inspect::wanted(*s_.nodes_[i].replica)));
            for (const Message& message : s_.nodes_[i].cluster.inbox)
                each_entry(message, committed, add);
        }
        for (const Flying& flying : s_.flying_) each_entry(*flying.message, committed, add);
        auto suffices = [&](ReplicaSet set) {
            return std::all_of(electorates.begin(), electorates.end(),
                               [&](const Electorate& each) { return each.is_majority(set); });
        };
        ReplicaSet core = (ReplicaSet{1} << s_.nodes_.size()) - 1;
        std::uint64_t tries = random.one_in(2) ? 50 : random.below(10);
        for (; tries > 0; --tries) {
            ReplicaSet less = core & ~(ReplicaSet{1} << random.index(s_.nodes_.size()));
            if (suffices(less)) core = less;
        }
        Set found;
        for (std::size_t i = 0; i < s_.nodes_.size(); ++i)
            if (contains(core, i)) found.push_back(i);
        return found;
    }

    /// The numbers of what a message carries beyond an index.
    void each_entry(const Message& message, Index after, auto use) const {
        const auto* append = std::get_if<AppendEntries>(&message.body);
        if (!append) return;
        Index index = append->prev_log.index;
        for (const Entry& entry : append->entries)
            if (++index > after) use(s_.number_of(entry));
    }

    /// Reads must be answered without waiting for a timer. One of four cases is played:
    /// - all replicas read at once;
    /// - one reads alone, so nobody else causes the messages that it needs;
    /// - a follower's question is lost, and its response to the next transition must ask again;
    /// - an old answer comes again: see settle_echo.
    void settle_reads(const Set& core, std::size_t leader, Time limit) {
        Random random(mix(s_.configuration_.seed, 0xead));
        // An echo is a duplicate, and arrives out of order.
        bool may_echo = s_.faults_.duplicate && s_.faults_.reorder;
        if (may_echo && core.size() > 1 && random.one_in(5))
            return settle_echo(core, leader, limit, random);
        bool loses = s_.faults_.drop && core.size() > 1 && random.one_in(3);
        Set askers = core;
        if (loses || random.one_in(2)) askers = {core[random.index(core.size())]};
        while (loses && askers.front() == leader) askers = {core[random.index(core.size())]};
        // Reads that still wait from the time of the faults may need a heartbeat.
        bool idle = std::all_of(core.begin(), core.end(), [&](std::size_t i) {
            return s_.nodes_[i].machine.reads.empty() && Inspect::reads(*s_.nodes_[i].replica) == 0;
        });
        Time before = s_.nodes_[leader].now;
        std::uint64_t abandoned = s_.coverage()[Event::read_abandoned];
        std::uint64_t first = s_.ghost_.reads().size();
        s_.roomy_ = true;  // All at once is more than some networks hold.
        for (std::size_t i : askers) {
            if (s_.record_) s_.begin_step(s_.name_of(i) + " is asked for a read.");
            s_.ask(i);
            s_.poll(i);
            // What it has to do at once it does before anything is lost.
            for (int k = 0; k < 3 && loses && s_.nodes_[i].deadline <= s_.nodes_[i].now; ++k)
                s_.poll(i);
            while (loses && !s_.flying_.empty()) {
                Flying lost = s_.forget(0);
                s_.note(Record::What::drop, lost.to, "lost", lost.record);
            }
            s_.end_step();
        }
        // The follower responds to this transition, and so repeats its question.
        if (loses && !s_.failure()) Steps<S>(s_).propose(leader, 1);
        bool answered = run_until(core, limit, [&] {
            for (std::uint64_t number = first; number < s_.ghost_.reads().size(); ++number)
                if (!s_.ghost_.read_fate(number).ended) return false;
            return agree(core) && s_.flying_.empty();
        });
        s_.roomy_ = false;
        if (!check_time(answered && s_.coverage()[Event::read_abandoned] == abandoned, leader,
                        "a healed majority does not answer a read"))
            return;
        // Messages take no time here: if the clock moved, somebody waited for a timer.
        s_.ghost_.require(Law::liveness, !idle || s_.nodes_[leader].now == before,
                          "a read waits for a timer, though nothing fails", leader);
        for (std::size_t i : core) {
            s_.ghost_.read_out(i);
            s_.ghost_.require(Law::liveness, s_.nodes_[i].machine.reads.empty(),
                              "reads are never taken from the machine", i);
        }
    }

    /// The follower's process ends, and the next one catches up. False: not within the limit.
    bool start_again(std::size_t i, const Set& core, std::size_t leader, Time limit) {
        if (s_.record_) s_.begin_step(s_.name_of(i) + " dies, and is started again.");
        s_.bury(i, mix(s_.configuration_.seed, s_.coverage()[Event::crash]));
        s_.boot(i);
        s_.end_step();
        return run_until(core, limit, [&] { return follow(core, leader) && agree(core); });
    }

    /// A follower must not take the answer to its last question for the answer to its next one.
    /// Sometimes each of the two is the first question of a new process.
    void settle_echo(const Set& core, std::size_t leader, Time limit, Random& random) {
        std::size_t i = leader;
        while (i == leader) i = core[random.index(core.size())];
        std::optional<std::pair<Message, std::uint32_t>> answer;
        auto asks = [&] {
            if (s_.record_) s_.begin_step(s_.name_of(i) + " is asked for a read.");
            std::uint64_t number = s_.ask(i);
            s_.poll(i);
            for (int k = 0; k < 3 && s_.nodes_[i].deadline <= s_.nodes_[i].now; ++k) s_.poll(i);
            s_.end_step();
            return number;
        };
        auto is_answered = [&](std::uint64_t number) {
            for (const Flying& flying : s_.flying_) {
                const auto* append = std::get_if<AppendEntries>(&flying.message->body);
                if (flying.to == i && append && append->read != Time{} && append->read != never)
                    answer = {*flying.message, flying.record};
            }
            return s_.ghost_.read_fate(number).ended;
        };
        s_.roomy_ = true;
        bool restarts = s_.faults_.crash && s_.configuration_.finale == 0 && random.one_in(4);
        auto is_ready = [&] {
            return !restarts || check_time(start_again(i, core, leader, limit), i,
                                           "a follower that is started again does not catch up");
        };
        if (!is_ready()) return;
        // The follower reads, and a copy of the leader's answer is kept.
        std::uint64_t number = asks();
        bool answered = run_until(core, limit, [&] { return is_answered(number); });
        if (answered && !is_ready()) return;
        // The leader commits one more transition. The follower has not heard of that yet.
        std::size_t known = s_.ghost_.committed().size();
        if (answered) Steps<S>(s_).propose(leader, 1);
        answered = answered && answer && !s_.failure() &&
                   run_until(core, limit, [&] { return s_.ghost_.committed().size() > known; });
        if (!check_time(answered, i, "a healed majority does not answer a read")) return;
        // It reads again and gets the copy. If it believes that, the Ghost sees a stale read.
        number = asks();
        if (s_.record_) s_.begin_step(s_.name_of(i) + " gets an answer once more.");
        s_.hand_over(answer->first, answer->second);
        s_.end_step();
        answered = run_until(core, limit, [&] { return is_answered(number) && agree(core); });
        s_.roomy_ = false;
        check_time(answered, i, "a healed majority does not answer a read");
    }

    /// The latest of them, whatever terms others know.
    std::size_t leader_of(const Set& core) const {
        std::size_t leader = s_.nodes_.size();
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
        const Node& node = s_.nodes_[leader];
        if (Inspect::transfer(*node.replica) || !node.machine.pending.empty()) return false;
        const auto& progress = s_.status(leader).progress;
        return std::all_of(progress.begin(), progress.end(), [&](const Progress& peer) {
            bool counts = std::find(core.begin(), core.end(), replica_of(peer.id)) != core.end();
            return !counts || (peer.match_index == s_.status(leader).last_log_index &&
                               peer.inflight.empty() && !peer.waiting);
        });
    }

    /// Nobody is about to ask for votes.
    bool follow(const Set& core, std::size_t leader) const {
        return leader < s_.nodes_.size() &&
               std::all_of(core.begin(), core.end(),
                           [&](std::size_t i) { return s_.status(i).leader == id_of(leader); });
    }

    bool is_slow(const Flying& flying) const {
        return s_.slow_ && (flying.from == *s_.slow_ || flying.to == *s_.slow_);
    }

    /// The oldest whose time has come; those of a slow replica wait until then.
    std::size_t first_to_arrive() const {
        std::size_t k = 0;
        while (k < s_.flying_.size() && is_slow(s_.flying_[k]) &&
               s_.flying_[k].arrival > s_.nodes_[s_.flying_[k].to].now)
            ++k;
        return k;
    }

    Simulator<S>& s_;
};

}  // namespace little_raft::testing
