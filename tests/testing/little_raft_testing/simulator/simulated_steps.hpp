// What each step of a schedule does to a simulated cluster.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "../invariants/invariants.hpp"
#include "../model/inspect.hpp"
#include "../model/record.hpp"
#include "../model/schedule.hpp"
#include "little_raft.hpp"
#include "simulated_delivery.hpp"
#include "simulated_polls.hpp"
#include "simulated_time.hpp"
#include "simulation_state.hpp"

namespace little_raft::testing::detail {

/// Which replica, message or members the numbers of a step mean at present.
template <class S>
class Targets {
 public:
    using Flying = typename detail::SimulationState<S>::Flying;

    explicit Targets(const detail::SimulationState<S>& shared) : s_(shared) {}

    ScheduleStep resolve(const ScheduleStep& op) const {
        ScheduleStep exact{op.step, static_cast<std::uint32_t>(op.a % s_.nodes.size()), op.b};
        switch (op.step) {
            case Step::deliver:
            case Step::duplicate:
            case Step::drop:
            case Step::corrupt: {
                std::optional<std::size_t> at = find(op);
                if (!at) return op;
                const Flying& found = s_.network.flying()[*at];
                std::uint32_t place = 0;
                for (std::size_t k = 0; k < *at; ++k)
                    place += s_.network.flying()[k].from == found.from &&
                                     s_.network.flying()[k].to == found.to
                                 ? 1
                                 : 0;
                return {op.step, ScheduleStep::on_link(found.from, found.to, place),
                        op.b | ScheduleStep::exact};
            }
            case Step::time_out:
                if (s_.configuration.untimed != 0 || op.b % 4 >= 2) return exact;
                return {op.step, static_cast<std::uint32_t>(leader_or(exact.a)), 2};
            case Step::propose:
                if (op.b / 4 % 4 != 0) exact.a = static_cast<std::uint32_t>(leader_or(exact.a));
                exact.b = op.b % 4;
                return exact;
            case Step::read:
                if (op.b / 4 % 4 == 0) exact.a = static_cast<std::uint32_t>(leader_or(exact.a));
                exact.b = 4 + op.b % 4;
                return exact;
            case Step::transfer:
                exact.a = static_cast<std::uint32_t>(leader_or(exact.a));
                [[fallthrough]];
            case Step::one_way:
                exact.b = static_cast<std::uint32_t>(op.b % s_.nodes.size());
                return exact;
            case Step::partition:
                return op;
            case Step::end_sync:
                exact.a = static_cast<std::uint32_t>(s_.syncing_or(exact.a));
                return exact;
            case Step::change:
                exact.a = static_cast<std::uint32_t>(asked_to_change(op.a));
                exact.b = members_of(op.b, exact.a);
                return exact;
            default:
                return exact;
        }
    }

    /// Some replica that takes itself for the leader; a if there is none.
    std::size_t leader_or(std::size_t a) const {
        for (std::size_t k = 0; k < s_.nodes.size(); ++k) {
            std::size_t i = (a + k) % s_.nodes.size();
            if (s_.nodes[i].replica && s_.status(i).role == Role::leader) return i;
        }
        return a;
    }

    /// The message that a step is about, if there is one.
    std::optional<std::size_t> find(const ScheduleStep& op) const {
        if (s_.network.flying().empty()) return std::nullopt;
        if (op.b < ScheduleStep::exact) return s_.network.pick(op.a);
        std::uint32_t place = op.a;
        for (std::size_t k = 0; k < s_.network.flying().size(); ++k) {
            if (ScheduleStep::on_link(s_.network.flying()[k].from, s_.network.flying()[k].to, 0) !=
                op.a % ScheduleStep::links)
                continue;
            if (place < ScheduleStep::links) return k;
            place -= ScheduleStep::links;
        }
        return std::nullopt;
    }

    /// Mostly a leader.
    std::size_t asked_to_change(std::uint32_t a) const {
        return a / 16 % 8 == 0 ? a % s_.nodes.size() : leader_or(a % s_.nodes.size());
    }

    // The bits of b are a set of members; above a set of those of them who are learners, which
    // counts from with_learners on. From twice that on, one replica comes or goes, with a vote;
    // from three times on, without one.
    static constexpr std::uint32_t learner_bits = Configuration::replicas_max;
    static constexpr std::uint32_t with_learners = 1U << 2 * Configuration::replicas_max;

    static std::uint32_t exactly(ReplicaSet members, ReplicaSet learners) {
        return with_learners | members | learners << learner_bits;
    }

    /// The same as two sets.
    std::uint32_t members_of(std::uint32_t b, std::size_t i) const {
        ReplicaSet all = (ReplicaSet{1} << s_.nodes.size()) - 1;
        if (b < with_learners) return with_learners | (b & all);
        if (b < 2 * with_learners) return with_learners | (b & (all | all << learner_bits));
        const Electorate& now = s_.ghost.in_force(i);
        std::size_t k = b % with_learners % s_.nodes.size();
        ReplicaSet one = ReplicaSet{1} << k;
        ReplicaSet members = now.members;
        ReplicaSet learners = now.members & ~now.all_voters();
        // Whoever is no member comes with or without a vote; who is one goes, or gets or loses it.
        bool votes = b < 3 * with_learners;
        if (contains(members, k)) {
            (votes ? members : learners) ^= one;
        } else {
            members |= one;
            if (!votes) learners |= one;
        }
        return exactly(members, learners & members);
    }

 private:
    const detail::SimulationState<S>& s_;
};

template <class S>
class Steps {
 public:
    using Traits = SubjectTraits<S>;
    using Node = typename detail::SimulationState<S>::Node;
    using Flying = typename detail::SimulationState<S>::Flying;
    using Message = typename detail::SimulationState<S>::Message;
    using Disk = SimulatedDisk<S>;

    explicit Steps(detail::SimulationState<S>& shared) : s_(shared), targets_(shared) {}

    void apply(const ScheduleStep& op) {
        std::size_t a = op.a % s_.nodes.size();
        switch (op.step) {
            case Step::deliver:
                return take_message(op, Take::deliver);
            case Step::duplicate:
                return take_message(op, Take::duplicate);
            case Step::drop:
                return take_message(op, Take::drop);
            case Step::corrupt:
                return take_message(op, Take::corrupt);
            case Step::time_out:
                return time_out(a, op.b % 4);
            case Step::run:
                return run_for(std::chrono::milliseconds(op.b % 100));
            case Step::advance:
                return advance(std::chrono::milliseconds(op.b % 700));
            case Step::propose:
                return propose((op.b / 4) % 4 == 0 ? a : targets_.leader_or(a), 1 + op.b % 4);
            case Step::crash:
                return crash(a, op.b % 6, op.b / 6);
            case Step::restart:
                return restart(a);
            case Step::partition:
                return partition(op.a);
            case Step::one_way:
                return one_way(a, op.b % s_.nodes.size());
            case Step::heal:
                return heal();
            case Step::pause:
                return pause(a);
            case Step::resume:
                return resume(a);
            case Step::clock_rate:
                return clock_rate(a, op.b);
            case Step::clock_jump:
                return clock_jump(a, std::chrono::milliseconds(op.b % 1500));
            case Step::slow_disk:
                return slow_disk(a, 1 + op.b % 1000);
            case Step::fail_sync:
                return fail_sync(a, op.b % 2 == 1);
            case Step::transfer:
                return transfer(targets_.leader_or(a), op.b % s_.nodes.size());
            case Step::end_sync:
                return end_sync(s_.syncing_or(a));
            case Step::change:
                return change(targets_.asked_to_change(op.a), op.b);
            case Step::read:
                return read((op.b / 4) % 4 == 0 ? targets_.leader_or(a) : a, 1 + op.b % 4);
            case Step::campaign:
            case Step::forget_leader:
            case Step::yield:
            case Step::drop_entries:
                return steer(a, op);
        }
    }

    void propose(std::size_t i, std::uint64_t count) {
        if (s_.recorder.is_on()) {
            s_.recorder.begin_step(detail::replica_name(i) + " is asked to propose " +
                                   std::to_string(count) +
                                   (count == 1 ? " transition." : " transitions."));
        }
        if (s_.nodes[i].replica) {
            for (; count > 0; --count) {
                std::uint64_t number = s_.clients.new_transition(s_.ghost, i);
                s_.nodes[i].machine.pending.push_back(number);
                ++s_.coverage()[Event::proposed];
                if (s_.recorder.is_on())
                    s_.recorder.note(Record::What::propose, i,
                                     Traits::show(s_.clients.transition(number)));
            }
            detail::poll_replica(s_, i);
        }
        detail::end_step(s_);
    }

    void read(std::size_t i, std::uint64_t count) {
        if (s_.recorder.is_on()) {
            s_.recorder.begin_step(detail::replica_name(i) + " is asked for " +
                                   std::to_string(count) + (count == 1 ? " read." : " reads."));
        }
        if (s_.nodes[i].replica) {
            for (; count > 0; --count) detail::ask_read(s_, i);
            detail::poll_replica(s_, i);
        }
        detail::end_step(s_);
    }

    void partition(std::uint32_t inside) {
        for (std::size_t i = 0; i < s_.nodes.size(); ++i) {
            s_.nodes[i].unreachable = ((inside >> i) & 1U) != 0 ? ~inside : inside;
        }
        if (s_.recorder.is_on()) {
            std::string names;
            for (std::size_t i = 0; i < s_.nodes.size(); ++i) {
                if (((inside >> i) & 1U) != 0) names += ' ' + std::to_string(i + 1);
            }
            s_.recorder.begin_step("The network is partitioned, with replicas {" + names +
                                   " } on one side and the rest on the other.");
            detail::end_step(s_);
        }
    }

    void heal() {
        for (Node& node : s_.nodes) node.unreachable = 0;
        if (s_.recorder.is_on()) s_.recorder.begin_step("All links are restored.");
        detail::end_step(s_);
    }

    void transfer(std::size_t i, std::size_t to) {
        if (s_.recorder.is_on())
            s_.recorder.begin_step("A leadership transfer is requested from " +
                                   detail::replica_name(i) + " to " + detail::replica_name(to) +
                                   ".");
        if (s_.nodes[i].replica) {
            s_.nodes[i].cluster.transfer_to = id_of(to);
            detail::poll_replica(s_, i);
            if (s_.nodes[i].replica && Inspect::transfer(*s_.nodes[i].replica))
                ++s_.coverage()[Event::transfer_begun];
        }
        detail::end_step(s_);
    }

    void change(std::size_t i, std::uint32_t b) {
        Membership wanted;
        b = targets_.members_of(b, i);
        std::string address = "change " + std::to_string(s_.clients.new_change());
        for (std::size_t k = 0; k < s_.nodes.size(); ++k) {
            if (contains(b, k))
                wanted.members.push_back(
                    {id_of(k), address, contains(b, k + Targets<S>::learner_bits)});
        }
        if (s_.recorder.is_on())
            s_.recorder.begin_step(detail::replica_name(i) +
                                   " is asked to change the membership to: " + to_text(wanted) +
                                   '.');
        if (Traits::members_change && s_.nodes[i].replica) {
            s_.ghost.change_asked(i, wanted);
            s_.nodes[i].cluster.wanted = wanted;
            detail::poll_replica(s_, i);
        }
        detail::end_step(s_);
    }

 private:
    enum class Take { deliver, duplicate, drop, corrupt };

    void take_message(const ScheduleStep& op, Take how) {
        std::optional<std::size_t> found = targets_.find(op);
        if (!found) return;
        std::size_t at = *found;
        bool arrives = how == Take::deliver || how == Take::duplicate;
        if (arrives && s_.configuration.next_lives != 0 &&
            !s_.nodes[s_.network.flying()[at].to].replica)
            return;
        if (arrives && s_.network.oldest_beside(at) != at) ++s_.coverage()[Event::overtaken];
        Flying flying = how == Take::duplicate ? s_.network.flying()[at] : s_.network.remove(at);
        Message message = flying.take();
        static constexpr std::array<Event, 4> events = {Event::delivery, Event::duplicate,
                                                        Event::drop, Event::corrupted};
        if (how != Take::deliver) ++s_.coverage()[events[static_cast<std::size_t>(how)]];
        if (s_.recorder.is_on()) {
            static constexpr std::array<const char*, 4> words = {
                "arrives", "arrives, and a duplicate stays in flight", "is lost",
                "is corrupted and dropped"};
            s_.recorder.begin_step(s_.recorder.message_name(flying.record) + ' ' +
                                   words[static_cast<std::size_t>(how)]);
            if (how == Take::drop)
                s_.recorder.note(Record::What::drop, flying.to, "lost", flying.record);
            if (how == Take::corrupt)
                s_.recorder.note(Record::What::corrupt, flying.to, "corrupted", flying.record);
        }
        if (how == Take::corrupt) decode_damaged(message, op.b % ScheduleStep::exact);
        if (arrives)
            detail::Delivery<S>(s_).hand_over(std::move(message), flying.record,
                                              how == Take::duplicate);
        detail::end_step(s_);
    }

    /// A transport notices damage; but its decoder has seen the bytes.
    void decode_damaged([[maybe_unused]] const Message& message, [[maybe_unused]] std::uint32_t b) {
        if constexpr (Traits::encodes) {
            std::string text = Traits::encode(message);
            if (!text.empty()) {
                std::size_t at = b % text.size();
                text[at] = static_cast<char>(text[at] ^ (1 << (b / 7 % 8)));
                if (b % 3 == 0) text.resize(at);
            }
            static_cast<void>(Traits::decode(text));
        }
    }

    /// 0 and 1: a leader's next deadline; 2: that of a; 3: that of a, and all clocks move as far.
    void time_out(std::size_t a, std::uint32_t whose) {
        if (whose < 2 && s_.configuration.untimed == 0) a = targets_.leader_or(a);
        Node& node = s_.nodes[a];
        if (s_.recorder.is_on())
            s_.recorder.begin_step("A timer on " + detail::replica_name(a) + " fires.");
        if (node.replica && node.deadline != never) {
            Duration ahead = (std::max)(node.deadline - node.now, Duration{});
            s_.recorder.note(Record::What::time_out, a, "reaches its deadline");
            if (s_.configuration.untimed != 0) {
                ahead = {};
                node.due = whose == 0 ? detail::DueTimer::election : detail::DueTimer::heartbeat;
            } else if (s_.has_leases()) {
                pass_for(node, ahead);
            } else if (whose == 3 || !s_.faults.clock_skew) {
                detail::skip_time(s_, ahead);
            } else {
                node.now += ahead;
            }
            detail::poll_replica(s_, a);
        }
        detail::end_step(s_);
    }

    /// All clocks move, this one by so much at least.
    void pass_for(const Node& node, Duration time) {
        detail::pass_time(s_, time * 100 / static_cast<Duration::rep>(node.rate) + Duration{2});
    }

    void advance(std::chrono::milliseconds by) {
        if (s_.recorder.is_on()) s_.recorder.begin_step(std::to_string(by.count()) + " ms pass.");
        detail::pass_time(s_, by);
        detail::end_step(s_);
    }

    /// Ordinary operation: whatever comes first, a deadline or a message, comes.
    void run_for(Duration by) {
        if (s_.recorder.is_on()) s_.recorder.begin_step("The cluster runs.");
        detail::run_events(s_, by);
        detail::end_step(s_);
    }

    void crash(std::size_t i, std::uint64_t calls, std::uint64_t entropy) {
        Node& node = s_.nodes[i];
        if (s_.recorder.is_on()) {
            s_.recorder.begin_step(calls > 0
                                       ? detail::replica_name(i) + " will crash after " +
                                             std::to_string(calls - 1) + " more storage calls."
                                       : detail::replica_name(i) + " crashes.");
        }
        if (node.replica && calls > 0) {
            node.disk.calls_left = calls - 1;
            node.entropy = entropy;
        } else if (node.replica) {
            detail::bury(s_, i, entropy);
        }
        detail::end_step(s_);
    }

    void restart(std::size_t i) {
        if (s_.recorder.is_on()) s_.recorder.begin_step(detail::replica_name(i) + " restarts.");
        if (s_.nodes[i].replica && s_.nodes[i].disk.failed)
            detail::bury(s_, i, mix(s_.configuration.seed, s_.coverage()[Event::crash]));
        if (!s_.nodes[i].replica) {
            if (!s_.nodes[i].has_lived) ++s_.coverage()[Event::late_start];
            if (!s_.nodes[i].has_lived || s_.configuration.next_lives != 0) s_.nodes[i].now = {};
            detail::boot(s_, i);
        }
        detail::end_step(s_);
    }

    void one_way(std::size_t i, std::size_t k) {
        if (i != k) s_.nodes[i].unreachable |= 1U << k;
        if (s_.recorder.is_on())
            s_.recorder.begin_step(detail::replica_name(i) + " can no longer reach " +
                                   detail::replica_name(k) + '.');
        detail::end_step(s_);
    }

    void pause(std::size_t i) {
        if (s_.recorder.is_on()) s_.recorder.begin_step(detail::replica_name(i) + " is paused.");
        if (s_.nodes[i].replica && !s_.nodes[i].paused) {
            s_.nodes[i].paused = true;
            ++s_.coverage()[Event::paused];
            s_.recorder.note(Record::What::pause, i, "is paused");
        }
        detail::end_step(s_);
    }

    void resume(std::size_t i) {
        if (s_.recorder.is_on()) s_.recorder.begin_step(detail::replica_name(i) + " resumes.");
        if (s_.nodes[i].paused) {
            s_.nodes[i].paused = false;
            s_.recorder.note(Record::What::resume, i, "resumes");
            detail::poll_replica(s_, i);
        }
        detail::end_step(s_);
    }

    void clock_rate(std::size_t i, std::uint64_t drawn) {
        std::uint64_t percent =
            s_.has_leases() ? detail::SimulationState<S>::bounded_rate(drawn) : 50 + drawn % 151;
        s_.nodes[i].rate = percent;
        ++s_.coverage()[Event::clock_changed];
        if (s_.recorder.is_on())
            s_.recorder.begin_step("The clock of " + detail::replica_name(i) + " runs at " +
                                   std::to_string(percent) + "%.");
        detail::end_step(s_);
    }

    void clock_jump(std::size_t i, std::chrono::milliseconds by) {
        if (s_.has_leases()) return advance(by);
        s_.nodes[i].now += by;
        ++s_.coverage()[Event::clock_changed];
        if (s_.recorder.is_on()) {
            s_.recorder.begin_step("The clock of " + detail::replica_name(i) + " jumps by " +
                                   std::to_string(by.count()) + " ms.");
        }
        detail::end_step(s_);
    }

    void slow_disk(std::size_t i, std::uint64_t milliseconds) {
        s_.nodes[i].disk.slow = milliseconds;
        if (s_.recorder.is_on()) {
            s_.recorder.begin_step("The next sync of " + detail::replica_name(i) + " will take " +
                                   std::to_string(milliseconds) + " ms.");
        }
        detail::end_step(s_);
    }

    void fail_sync(std::size_t i, bool late) {
        Disk& disk = s_.nodes[i].disk;
        if (s_.nodes[i].replica && !disk.failed)
            (late && s_.syncs_meanwhile() ? disk.fails_late : disk.fails) = true;
        if (s_.recorder.is_on())
            s_.recorder.begin_step("The next sync of " + detail::replica_name(i) + " will fail.");
        detail::end_step(s_);
    }

    void steer(std::size_t i, const ScheduleStep& op) {
        if (s_.recorder.is_on())
            s_.recorder.begin_step("The application on " + detail::replica_name(i) + " requests '" +
                                   name_of(op.step) + "'.");
        Node& node = s_.nodes[i];
        if (node.replica && !node.paused) {
            auto& replica = *node.replica;
            if (op.step == Step::campaign) replica.campaign();
            if (op.step == Step::forget_leader) replica.forget_leader();
            if (op.step == Step::yield) replica.yield_first_campaign(op.b % 2 == 1);
            if constexpr (Traits::snapshotting)
                if (op.step == Step::drop_entries) drop_entries(node, op.b % 4);
            detail::poll_replica(s_, i);
        }
        detail::end_step(s_);
    }

    /// With `kept` 0, it also names entries that no snapshot covers.
    static void drop_entries(Node& node, std::uint64_t kept) {
        const Index end = node.replica->status().snapshot.index;
        node.witnessed.drops_entries = true;
        if (kept == 0) return node.replica->drop_covered_entries();
        node.replica->drop_covered_entries(end - (std::min)(kept, end.value));
    }

    void end_sync(std::size_t i) {
        if (s_.recorder.is_on())
            s_.recorder.begin_step("A sync on " + detail::replica_name(i) + " completes.");
        Node& node = s_.nodes[i];
        if (node.replica && s_.may_end_sync(i)) {
            node.disk.end_sync();
            detail::poll_replica(s_, i);
        }
        detail::end_step(s_);
    }

    detail::SimulationState<S>& s_;
    Targets<S> targets_;
};

}  // namespace little_raft::testing::detail
