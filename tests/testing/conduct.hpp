// The laws that depend on a replica's clock or on its private state, which the Ghost does not see.
#pragma once

#include <cstddef>
#include <variant>

#include "inspect.hpp"
#include "invariants.hpp"
#include "little_raft.hpp"

namespace little_raft::testing {

template <class S>
class Simulator;

template <class S>
class Conduct {
 public:
    using Node = typename Simulator<S>::Node;
    using Message = typename Simulator<S>::Message;
    using AppendEntries = typename Simulator<S>::AppendEntries;

    explicit Conduct(Simulator<S>& simulator) : s_(simulator) {}

    /// After a poll that began at `now`.
    void polled(std::size_t i, Time now) {
        if (s_.configuration_.untimed != 0 || s_.failure()) return;
        check_transfer(i, now);
        check_removed(i, now);
        if (s_.has_leases()) check_leases(i);
    }

    /// Who answered a read, and how. Without a lease a majority has heard something that was sent
    /// in a later poll than the one that took the read.
    void count_read(std::size_t i) {
        const Status& now = s_.status(i);
        Time heard = little_raft::quorum(now.progress, &Progress::last_contact, never);
        bool leads = now.role == Role::leader;
        bool asked = heard > s_.nodes_[i].machine.reads_taken;
        ++s_.coverage()[!leads  ? Event::read_on_follower
                        : asked ? Event::read_on_leader
                                : Event::read_by_lease];
    }

    /// News of a commit is not answered, so that nothing which waits for an answer may pass for it.
    void check_news(std::size_t i, const Message& message) {
        const auto* append = std::get_if<AppendEntries>(&message.body);
        if (!append || append->read != AppendEntries::needs_no_response) return;
        for (const Progress& peer : s_.status(i).progress) {
            if (peer.id != message.to) continue;
            s_.ghost_.require(Law::leader_bookkeeping, append->entries.empty() && !peer.waiting,
                              "what must be answered passes for news, which are not", i);
        }
    }

 private:
    /// Whoever is elected waited until no leader of the past may answer reads without asking.
    void check_leases(std::size_t i) {
        if (s_.status(i).role != Role::leader || s_.nodes_[i].led == s_.status(i).term) return;
        s_.nodes_[i].led = s_.status(i).term;
        for (std::size_t k = 0; k < s_.nodes_.size(); ++k) {
            if (k == i || !s_.nodes_[k].replica || s_.status(k).role != Role::leader) continue;
            s_.ghost_.elected(i, s_.status(i), s_.status(k), Inspect::lease(*s_.nodes_[k].replica),
                              s_.nodes_[k].now);
        }
    }

    /// A leader that hands over takes no transitions, so it must not do that for long.
    void check_transfer(std::size_t i, Time now) {
        Node& node = s_.nodes_[i];
        if (!Inspect::transfer(*node.replica)) return node.transfer_since.reset();
        if (!node.transfer_since) node.transfer_since = now;
        Time end = *node.transfer_since + ElectionTimeoutRange{}.max;
        // It is another: one that it was asked for, or that of a leader which was removed.
        bool removed = !contains(s_.ghost_.in_force(i).all_voters(), i);
        if ((node.cluster.wished || removed) && now >= end) node.transfer_since = now;
        s_.ghost_.require(Law::liveness, now < end || node.transfer_since == now,
                          "a leader hands over for longer than an election timeout", i);
    }

    /// Nor may one lead for long that has no vote any more, once this is committed. Before another
    /// leads it may be asked to hand over, which takes as long once more.
    void check_removed(std::size_t i, Time now) {
        Node& node = s_.nodes_[i];
        const Status& is = s_.status(i);
        bool removed = is.role == Role::leader &&
                       !contains(s_.ghost_.in_force(i).all_voters(), i) &&
                       is.commit_index == is.last_log_index;
        if (!removed) return node.removed_since.reset();
        if (!node.removed_since) node.removed_since = now;
        s_.ghost_.require(Law::liveness, now < *node.removed_since + 3 * ElectionTimeoutRange{}.max,
                          "a leader without a vote goes on and on", i);
    }

    Simulator<S>& s_;
};

}  // namespace little_raft::testing
