// Watched replicas in virtual time, for tests that cross features with each other.
#pragma once

#include "watched_replica.hpp"

namespace support::watched {

using Ids = std::vector<std::uint64_t>;

inline std::vector<lr::Member> members_of(const Ids& voters, const Ids& learners) {
    std::vector<lr::Member> members;
    for (std::uint64_t id : voters) members.push_back({{id}, "", false});
    for (std::uint64_t id : learners) members.push_back({{id}, "", true});
    return members;
}

/// Replica 1 leads at first. Replicas up to 4 exist; those that are no founders are not started.
template <class M>
class WatchedCluster {
 public:
    using Replica = WatchedReplica<M>;
    static constexpr lr::Duration delay = 1ms;  ///< Of each message.
    static constexpr lr::Duration timeout = lr::ElectionTimeoutRange{}.max;

    lr::Time now = lr::Time(1s);
    History history;
    std::deque<Replica> replicas;
    std::set<std::uint64_t> isolated;
    std::map<std::uint64_t, std::size_t> entries_sent;  ///< By their receiver.
    std::function<void(Replica&)> after_poll = [](Replica&) {};

    WatchedCluster(const Ids& voters, const Ids& learners, const lr::Options<M>& options) {
        for (std::uint64_t id = 1; id <= 4; ++id)
            replicas.emplace_back(ReplicaId{id}, options, history);
        const std::vector<lr::Member> founders = members_of(voters, learners);
        for (const lr::Member& member : founders) {
            (*this)[member.id.value].founders = founders;
            start(member.id.value);
        }
        make_leader(1);
    }

    Replica& operator[](std::uint64_t id) { return replicas[id - 1]; }

    /// The replica that leads the highest term, or 0.
    std::uint64_t leader() const {
        const Replica* found = nullptr;
        for (const Replica& replica : replicas)
            if (replica.replica && replica.status().role == lr::Role::leader &&
                (!found || found->status().term < replica.status().term))
                found = &replica;
        return found ? found->id.value : 0;
    }

    // ----- Time

    /// Asks `holds` after each poll. False: the time is over.
    bool run_until(lr::Duration most, const std::function<bool()>& holds) {
        for (const lr::Time end = now + most; !holds(); step(end))
            if (now >= end) return false;
        return true;
    }

    void run(lr::Duration time) {
        run_until(time, [] { return false; });
    }

    /// Until each request has ended, and each member that can be reached has applied the whole log.
    void settle(lr::Duration most = 10 * timeout) {
        expect(run_until(most, [this] { return is_settled(); }), "the cluster does not settle");
    }

    // ----- What users and operators do

    void start(std::uint64_t id) { (*this)[id].start(now); }

    void restart(std::uint64_t id) {
        (*this)[id].stop();
        start(id);
    }

    /// Has the replica polled after this time. Returns when that is.
    lr::Time wake(std::uint64_t id, lr::Duration after = {}) {
        return *(*this)[id].clock.alarms.insert(now + after).first;
    }

    /// Returns the id of the last transition.
    std::uint64_t propose(std::uint64_t id, std::uint64_t count, std::uint64_t milliseconds = 0) {
        for (; count > 0; --count) {
            (*this)[id].machine.pending.push_back({++requests_, milliseconds});
            (*this)[id].machine.open[requests_] = std::nullopt;
        }
        wake(id);
        return requests_;
    }

    /// The leader commits so many transitions, one after the other.
    void write(std::uint64_t count) {
        for (; count > 0; --count) {
            const std::uint64_t id = leader();
            expect(id != 0, "nobody leads");
            expect(await_applied(id, propose(id, 1), timeout), "a transition is not applied");
        }
    }

    bool await_applied(std::uint64_t id, std::uint64_t transition, lr::Duration most) {
        return run_until(most, [&] { return (*this)[id].machine.applied_at.contains(transition); });
    }

    void ask_reads(std::uint64_t id, std::uint64_t count) {
        for (; count > 0; --count) {
            (*this)[id].machine.pending_reads.push_back(++requests_);
            (*this)[id].machine.open_reads[requests_] = history.applied.size();
        }
        wake(id);
    }

    /// Whether a new read is served in time.
    bool serves_read(std::uint64_t id, lr::Duration most) {
        const std::size_t before = (*this)[id].machine.reads_served;
        ask_reads(id, 1);
        return run_until(most, [&] { return (*this)[id].machine.reads_served > before; });
    }

    void ask_transfer(std::uint64_t to) {
        (*this)[leader()].wire.transfer_to = ReplicaId{to};
        wake(leader());
    }

    void make_leader(std::uint64_t id) {
        settle();
        ask_transfer(id);
        expect(run_until(timeout, [&] { return leader() == id; }), "a transfer fails");
        settle();
    }

    void ask_change(const Ids& voters, const Ids& learners) {
        (*this)[leader()].wire.wanted = lr::Membership{members_of(voters, learners)};
        wake(leader());
    }

    void change(const Ids& voters, const Ids& learners) {
        ask_change(voters, learners);
        const lr::Membership& applied = (*this)[leader()].wire.applied;
        const std::vector<lr::Member> wanted = members_of(voters, learners);
        auto is_same = [](const lr::Member& a, const lr::Member& b) {
            return a.id == b.id && a.learner == b.learner;
        };
        auto is_made = [&] {
            const auto& [members, outgoing] = applied;
            return outgoing.empty() && std::equal(members.begin(), members.end(), wanted.begin(),
                                                  wanted.end(), is_same);
        };
        expect(run_until(timeout, is_made), "a change of the members is not made");
        settle();
    }

 private:
    bool is_settled() {
        const std::uint64_t id = leader();
        if (id == 0 || isolated.contains(id)) return false;
        for (const Replica& replica : replicas)
            if (replica.machine.has_open_requests() && replica.is_running()) return false;
        const lr::Status& leading = (*this)[id].status();
        for (const lr::Progress& peer : leading.progress) {
            const Replica& member = (*this)[peer.id.value];
            if (!peer.member || !member.is_running() || isolated.contains(peer.id.value)) continue;
            if (member.status().last_applied != leading.last_log_index) return false;
            if (peer.match_index != leading.last_log_index) return false;
            if (member.machine.is_busy() || member.machine.saving) return false;
        }
        return true;
    }

    /// One message arrives, or one replica is polled, or it is `end`.
    void step(lr::Time end) {
        Replica* first = nullptr;
        for (Replica& replica : replicas) {
            if (replica.due() >= end) continue;
            end = replica.due();
            first = &replica;
        }
        if (!flying_.empty() && flying_.begin()->first <= end) return deliver();
        now = std::max(now, end);
        if (!first) return;
        first->poll(now);
        after_poll(*first);
        for (auto& [left, message] : first->wire.sent) {
            if (const auto* append = std::get_if<Append>(&message.body))
                entries_sent[message.to.value] += append->entries.size();
            flying_.emplace(left + delay, std::move(message));
        }
        first->wire.sent.clear();
    }

    void deliver() {
        auto arrived = flying_.extract(flying_.begin());
        now = std::max(now, arrived.key());
        const std::uint64_t from = arrived.mapped().from.value, to = arrived.mapped().to.value;
        if (isolated.contains(from) || isolated.contains(to) || !(*this)[to].is_running()) return;
        (*this)[to].wire.inbox.push_back(std::move(arrived.mapped()));
        wake(to);
    }

    std::multimap<lr::Time, Message> flying_;
    std::uint64_t requests_ = 0;
};

}  // namespace support::watched
