// What a cluster must bear after it has healed: one situation for each Finale.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "../invariants/invariants.hpp"
#include "../model/schedule.hpp"
#include "../util/random.hpp"
#include "healing.hpp"
#include "little_raft.hpp"
#include "narration.hpp"
#include "simulated_delivery.hpp"
#include "simulated_polls.hpp"
#include "simulated_steps.hpp"
#include "simulated_time.hpp"
#include "simulation_state.hpp"
#include "timed_changes.hpp"
#include "timed_health.hpp"
#include "timed_work.hpp"

namespace little_raft::testing::detail {

template <class S>
class Finales {
 public:
    using Traits = SubjectTraits<S>;
    using Message = typename detail::SimulationState<S>::Message;
    using AppendEntries = typename detail::SimulationState<S>::AppendEntries;
    using Node = typename detail::SimulationState<S>::Node;
    using Set = typename Healing<S>::Set;

    explicit Finales(detail::SimulationState<S>& shared) : s_(shared), healing_(shared) {}

    /// Heals a random majority, and then plays the finale of the configuration.
    void run() {
        s_.ending.has_begun = true;
        s_.recorder.begin_healing();
        Random random(mix(s_.configuration.seed, 0xc0e));
        Set core = s_.faults.crash ? healing_.draw_core(random) : everybody();
        healing_.bring_up(core);
        std::size_t leader = healing_.settle(core, s_.nodes.size());
        if (s_.failure()) return;
        ++s_.coverage()[Event::healed];
        finale(random, healing_.members_among(core), leader);
    }

 private:
    static constexpr Duration patience = Healing<S>::patience;

    void finale(Random& random, const Set& core, std::size_t leader) {
        const auto which = static_cast<Finale>(s_.configuration.finale);
        bool needs_fixed_members = which > Finale::none && which < Finale::costs;
        if (Traits::members_change && needs_fixed_members) return bring_all();
        switch (which) {
            case Finale::none:
                return;
            case Finale::calm:
                return stay_calm(core, leader, Event::calm, random.one_in(8) ? 50 : 10);
            case Finale::deaf:
                return make_deaf(random);
            case Finale::bridge:
                return build_bridge(random);
            case Finale::outsider:
                return bring_outsider(core, leader);
            case Finale::cut_off:
                return cut_off(random);
            case Finale::minority:
                return read_in_minority(random);
            case Finale::restarts:
                return start_others_again(random);
            case Finale::slow:
                return slow_down(random);
            case Finale::costs:
                return work(random);
            case Finale::lease_end:
                return end_lease(random, core, leader);
            case Finale::lost_disk:
                return lose_disk(random);
        }
    }

    /// Election timeouts pass in which nothing gives cause for an election.
    void stay_calm(const Set& running, std::size_t leader, Event event, int timeouts = 10) {
        Term term = s_.status(leader).term;
        Time end = s_.nodes[leader].now + timeouts * ElectionTimeoutRange{}.max;
        bool changed = healing_.run_until(running, end, [&] {
            return s_.status(leader).role != Role::leader || s_.status(leader).term != term;
        });
        if (s_.failure()) return;
        s_.ghost.require(Law::stability, !changed, "a healthy leader was deposed", leader);
        ++s_.coverage()[event];
    }

    Set everybody() const {
        Set all;
        for (std::size_t i = 0; i < s_.nodes.size(); ++i) all.push_back(i);
        return all;
    }

    std::size_t settle_all() {
        healing_.bring_up(everybody());
        return healing_.settle(everybody(), s_.nodes.size());
    }

    /// All are up, those who are no members any more among them: they must disturb nobody.
    void bring_all() {
        std::size_t leader = settle_all();
        if (s_.failure()) return;
        stay_calm(everybody(), leader, Event::removed_ignored);
    }

    /// The leader is heard by all and hears nobody, or only what they answered before, again and
    /// again: it must make way.
    void make_deaf(Random& random) {
        if (s_.nodes.size() < 3) return;
        std::size_t leader = settle_all();
        if (s_.failure()) return;
        if (random.one_in(2)) {
            for (const Progress& peer : s_.status(leader).progress) {
                AppendEntriesResponse last;
                last.success = true;
                last.match_index = peer.match_index;
                last.heard = peer.last_contact;
                if (peer.id != id_of(leader))
                    healing_.echoes.push_back(
                        {peer.id, id_of(leader), s_.status(leader).term, last});
            }
        }
        if (s_.recorder.is_on())
            s_.recorder.begin_step("All links to " + detail::replica_name(leader) +
                                   " fail, but its outgoing links still work.");
        for (Node& node : s_.nodes) node.unreachable = 1U << leader;
        s_.nodes[leader].unreachable = 0;
        detail::end_step(s_);
        Set rest = everybody();
        rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(leader));
        healing_.settle(rest, s_.nodes.size(), {leader});
        healing_.echoes.clear();
        if (!s_.failure()) ++s_.coverage()[Event::deaf_leader_replaced];
    }

    /// Nobody but one reaches a majority: that one must lead.
    void build_bridge(Random& random) {
        if (s_.nodes.size() < 4) return;
        std::size_t leader = settle_all();
        if (s_.failure()) return;
        std::size_t bridge = (leader + 1 + random.index(s_.nodes.size() - 1)) % s_.nodes.size();
        if (s_.recorder.is_on())
            s_.recorder.begin_step("All links fail except those to and from " +
                                   detail::replica_name(bridge) + '.');
        for (Node& node : s_.nodes) node.unreachable = ~(1U << bridge);
        s_.nodes[bridge].unreachable = 0;
        detail::end_step(s_);
        healing_.settle(everybody(), bridge);
        if (!s_.failure()) ++s_.coverage()[Event::bridge_led];
    }

    /// What one sends and is sent takes three heartbeats. It must depose nobody, and it gets all
    /// that there is; where it is not needed for a majority, nobody waits for it.
    void slow_down(Random& random) {
        if (s_.nodes.size() < 2) return;
        std::size_t leader = settle_all();
        if (s_.failure()) return;
        s_.ending.slow = random.index(s_.nodes.size());
        if (s_.recorder.is_on())
            s_.recorder.begin_step("Every message to or from " +
                                   detail::replica_name(*s_.ending.slow) + " takes 150 ms.");
        detail::end_step(s_);
        s_.ending.roomy = true;
        Term term = s_.status(leader).term;
        Time before = s_.nodes[leader].now;
        for (int i = 0; i < 3 && !s_.failure(); ++i) {
            std::uint64_t number = s_.ghost.fates().size();
            Steps<S>(s_).propose(leader, 1);
            Time limit = s_.nodes[leader].now + patience;
            bool applied = healing_.run_until(everybody(), limit, [&] {
                return s_.ghost.fate_of(number).last == TransitionState::applied;
            });
            bool agreed = applied && (i < 2 || healing_.run_until(everybody(), limit, [&] {
                              return healing_.agree(everybody());
                          }));
            if (!healing_.check_time(agreed, leader,
                                     "a transition was not replicated while one replica was slow"))
                return;
            bool waits = s_.nodes.size() < 3 || *s_.ending.slow == leader || i == 2;
            s_.ghost.require(Law::liveness, waits || s_.nodes[leader].now == before,
                             "a fast majority waited for a slow replica", leader);
            before = s_.nodes[leader].now;
        }
        bool stays = s_.status(leader).role == Role::leader && s_.status(leader).term == term;
        s_.ghost.require(Law::stability, stays, "a slow replica caused the leader to be deposed",
                         leader);
        if (!s_.failure()) stay_calm(everybody(), leader, Event::slow_borne);
        s_.ending.slow.reset();
        s_.ending.roomy = false;
        if (!s_.failure()) healing_.settle(everybody(), s_.nodes.size());
    }

    /// Links, disks and machines take their time. A subject's own disk takes it anyway.
    void work(Random& random) {
        if (Traits::stores) return;
        std::size_t leader = settle_all();
        if (s_.failure()) return;
        const auto scenario = static_cast<timed::Scenario>(s_.configuration.scenario);
        timed::World<S> world(s_, leader);
        if (scenario == timed::Scenario::none) {
            Work<S>(world, leader).run();
        } else if (s_.configuration != timed::prepared(s_.configuration)) {
            return;  // Its deadlines would not hold, so shrinking must not go there.
        } else if (scenario < timed::Scenario::returning_member) {
            timed::HealthScenarios<S>(world, leader, random).run(scenario);
        } else if constexpr (Traits::members_change) {
            timed::Changes<S>(world, leader, random).run(scenario);
        }
        detail::end_step(s_);
    }

    void break_links(std::size_t a, std::size_t b) {
        if (s_.recorder.is_on())
            s_.recorder.begin_step("All links between " + detail::replica_name(a) + " and " +
                                   detail::replica_name(b) + " fail.");
        s_.nodes[a].unreachable = 1U << b;
        s_.nodes[b].unreachable = 1U << a;
        detail::end_step(s_);
    }

    /// Who no longer hears the leader is helped by nobody who does.
    void cut_off(Random& random) {
        if (s_.nodes.size() < 3) return;
        std::size_t leader = settle_all();
        if (s_.failure()) return;
        std::size_t other = (leader + 1 + random.index(s_.nodes.size() - 1)) % s_.nodes.size();
        break_links(leader, other);
        stay_calm(everybody(), leader, Event::cut_off_ignored);
    }

    /// The leader and as many others as are no majority do not notice that the rest goes on without
    /// them.
    void read_in_minority(Random& random) {
        if (s_.nodes.size() < 3) return;
        std::size_t leader = settle_all();
        if (s_.failure()) return;
        Set few = {leader};
        while (few.size() < (s_.nodes.size() - 1) / 2) {
            std::size_t i = random.index(s_.nodes.size());
            if (std::find(few.begin(), few.end(), i) == few.end()) few.push_back(i);
        }
        std::uint32_t side = 0;
        for (std::size_t i : few) side |= 1U << i;
        Steps<S>(s_).partition(side);
        std::size_t known = s_.ghost.committed().size();
        Time limit = s_.nodes[leader].now + patience;
        bool elected = healing_.run_until(everybody(), limit,
                                          [&] { return s_.ghost.committed().size() > known; });
        if (!healing_.check_time(elected, leader,
                                 "the majority side of a partition did not elect a leader"))
            return;
        if (s_.status(leader).role == Role::leader) ++s_.coverage()[Event::minority_asked];
        std::uint64_t first = s_.ghost.reads().size();
        for (std::size_t i : few) {
            if (s_.recorder.is_on())
                s_.recorder.begin_step(detail::replica_name(i) + " receives a read request.");
            detail::ask_read(s_, i);
            detail::poll_replica(s_, i);
            detail::end_step(s_);
        }
        bool ended = healing_.run_until(everybody(), limit, [&] {
            const auto& reads = s_.ghost.reads();
            return std::all_of(reads.begin() + static_cast<std::ptrdiff_t>(first), reads.end(),
                               [](const ReadFate& read) { return read.ended; });
        });
        if (!healing_.check_time(ended, leader,
                                 "reads on the minority side of a partition were not abandoned"))
            return;
        Steps<S>(s_).heal();
        healing_.settle(everybody(), s_.nodes.size());
    }

    /// Those who granted a lease forget that when they start again, and may not vote before it
    /// ends.
    void start_others_again(Random& random) {
        if (s_.nodes.size() < 3 || !s_.has_leases()) return;
        std::size_t leader = settle_all();
        if (s_.failure()) return;
        std::size_t other = (leader + 1 + random.index(s_.nodes.size() - 1)) % s_.nodes.size();
        break_links(leader, other);
        healing_.run_until(everybody(), s_.nodes[leader].now + patience, [&] {
            return s_.network.flying().empty() &&
                   s_.nodes[other].deadline < s_.nodes[other].now + std::chrono::milliseconds(60);
        });
        if (s_.failure()) return;
        if (s_.recorder.is_on())
            s_.recorder.begin_step(
                "All replicas except those two restart, and the timer of the disconnected follower "
                "fires.");
        for (std::size_t i = 0; i < s_.nodes.size(); ++i) {
            if (i == leader || i == other) continue;
            detail::bury(s_, i, random.next());
            detail::boot(s_, i);
        }
        for (Node& node : s_.nodes) node.now = (std::max)(node.now, s_.nodes[other].deadline);
        detail::poll_replica(s_, other);
        detail::end_step(s_);
        if (!s_.failure()) stay_calm(everybody(), leader, Event::lease_outlasted_restarts);
    }

    /// The first AppendEntries that is on its way to a replica from another; null: none is.
    const AppendEntries* append_for(std::size_t i, std::size_t from) const {
        for (const auto& flying : s_.network.flying()) {
            const auto* append = std::get_if<AppendEntries>(&flying.message->body);
            if (append && flying.to == i && flying.from == from) return append;
        }
        return nullptr;
    }

    /// The cluster is at rest, and nothing more reaches the followers. At the tick at which the
    /// lease ends, no read may be answered by it. At the last tick of the election timeout, nobody
    /// may vote yet.
    void end_lease(Random& random, const Set& core, std::size_t leader) {
        if (!s_.has_leases() || s_.ghost.in_force(leader).is_majority(ReplicaSet{1} << leader))
            return;
        std::size_t follower = leader;
        while (follower == leader) follower = core[random.index(core.size())];
        // A last transition, so that all have heard the leader just now.
        Steps<S>(s_).propose(leader, 1);
        healing_.run_until(core, s_.nodes[leader].now, [] { return false; });
        if (s_.failure()) return;
        s_.network.remove_all();
        s_.ending.roomy = true;
        detail::pass_time(s_, detail::SimulationState<S>::lease);

        std::uint64_t read = s_.ghost.reads().size();
        Steps<S>(s_).read(leader, 1);
        Steps<S>(s_).read(follower, 1);
        s_.recorder.begin_step(
            "The lease has just expired, and the follower's read request arrives.");
        detail::poll_replica(s_, follower);
        for (auto& flying : s_.network.remove_all())
            if (flying.to == leader)
                detail::Delivery<S>(s_).hand_over(flying.take(), flying.record);
        s_.network.remove_all();
        detail::poll_replica(s_, leader);
        const AppendEntries* answer = append_for(follower, leader);
        bool answered =
            s_.ghost.read_fate(read).ended ||
            (answer && answer->read != Time{} && answer->read != AppendEntries::needs_no_response);
        s_.ghost.require(Law::leases_exclude, !answered,
                         "a leader served a read after its lease had expired", leader);
        detail::end_step(s_);
        if (s_.failure()) return;

        detail::pass_time(s_, detail::SimulationState<S>::drift_max - Duration{1});
        const Status& led = s_.status(leader);
        // hand_over judges the response.
        tell({id_of(leader), id_of(follower), led.term,
              RequestVote{true, {led.term, led.last_log_index}}},
             "A PreVote arrives one tick before the election timeout expires.");
        ++s_.coverage()[Event::lease_ended];
    }

    /// Delivers a message that the simulator has made up.
    void tell(const Message& message, const char* words) {
        s_.recorder.begin_step(words);
        std::uint32_t record =
            s_.recorder.is_on() ? s_.recorder.add_message(Narration<S>::tell(message)) : 0;
        s_.recorder.note(Record::What::send, replica_of(message.from), "sends", record);
        detail::Delivery<S>(s_).hand_over(message, record);
        detail::end_step(s_);
    }

    /// A follower dies, and the simulator answers in its name: first that it has no log, and later
    /// that it has all of it. The Ghost checks that the leader never counts on it again, whatever
    /// else happens in the term.
    void lose_disk(Random& random) {
        std::size_t leader = settle_all();
        if (s_.failure()) return;
        const Electorate members = s_.ghost.in_force(leader);
        Set spare;
        for (std::size_t i : healing_.members_among(everybody()))
            if (i != leader && members.is_majority(~(ReplicaSet{1} << i))) spare.push_back(i);
        if (spare.empty()) return;
        std::size_t lost = spare[random.index(spare.size())];
        Set rest = everybody();
        std::erase(rest, lost);
        detail::bury(s_, lost, 0);
        s_.ending.roomy = true;
        Time died = s_.nodes[leader].clock();
        bool beats = healing_.run_until(rest, s_.nodes[leader].now + patience, [&] {
            return append_for(lost, leader) &&
                   append_for(lost, leader)->sent > died + std::chrono::milliseconds(1);
        });
        if (!healing_.check_time(beats, leader, "a leader sent no heartbeat to a follower")) return;

        const Status& led = s_.status(leader);
        AppendEntriesResponse response{
            false, led.last_log_index, {}, 0, append_for(lost, leader)->sent};
        s_.ghost.disk_lost(lost, led.term);
        tell({id_of(lost), id_of(leader), led.term, response},
             "A follower reports that it has lost its log.");
        for (int round = 0; round < 3 && !s_.failure(); ++round) {
            Steps<S>(s_).propose(leader, 1);
            if (Traits::members_change) {
                // The same members at other addresses, and the lost one with or without its vote.
                ReplicaSet learners = members.members & ~members.voters;
                if (random.one_in(2)) learners |= ReplicaSet{1} << lost;
                Steps<S>(s_).change(leader, Targets<S>::exactly(members.members, learners));
            }
            Duration time = std::chrono::milliseconds(random.below(700));
            healing_.run_until(rest, s_.nodes[leader].now + time, [] { return false; });
            if (s_.failure()) return;
            response = {true, led.last_log_index, {}, 0, Inspect::stamp(*s_.nodes[leader].replica)};
            tell({id_of(lost), id_of(leader), led.term, response},
                 "The same follower now claims to have the whole log.");
        }
        ++s_.coverage()[Event::lost_disk_ignored];
    }

    /// One more comes back, which hears nobody. PreVote keeps it from raising terms.
    void bring_outsider(const Set& core, std::size_t leader) {
        std::size_t outsider = s_.nodes.size();
        for (std::size_t i = 0; i < s_.nodes.size(); ++i) {
            if (!s_.nodes[i].replica) outsider = i;
        }
        if (outsider == s_.nodes.size()) return;
        if (s_.recorder.is_on())
            s_.recorder.begin_step(detail::replica_name(outsider) +
                                   " restarts, but cannot receive any messages.");
        for (Node& node : s_.nodes) node.unreachable = 1U << outsider;
        s_.nodes[outsider].unreachable = 0;
        s_.nodes[outsider].now = s_.nodes[leader].now;
        detail::boot(s_, outsider);
        detail::end_step(s_);
        Term term = s_.status(outsider).term;
        Set running = core;
        running.push_back(outsider);
        stay_calm(running, leader, Event::outsider_ignored);
        if (s_.failure()) return;
        s_.ghost.require(Law::stability, s_.status(outsider).term == term,
                         "a replica increased its term although its PreVotes got no response",
                         outsider);
    }

    detail::SimulationState<S>& s_;
    Healing<S> healing_;
};

}  // namespace little_raft::testing::detail
