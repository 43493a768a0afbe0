// A leader stamps entries with its wall time, so its wrong clock would mislead the machines of all
// replicas. This class therefore compares this replica's wall clock with those of the others. A
// clock is wrong only if it differs from a majority that agrees. A reading is an interval that
// covers the round trip, so a slow network never makes clocks differ.
//
// Vitals calls this class on the loop. The class reads no clock and does no I/O.
//
// A clock is kept as its distance from this replica's steady clock. That distance stays the same
// until the clock is set. So when this replica's clock steps, the difference shows at once. But the
// other clocks may have stepped too, so only new readings can prove it wrong.
#ifndef LITTLE_RAFT_NODE_CLOCK_CHECK_HPP
#define LITTLE_RAFT_NODE_CLOCK_CHECK_HPP

#include <map>
#include <set>

#include "../../util/logger.hpp"
#include "../health/timings.hpp"

namespace little_raft::node::detail {

/// Whether the replicas for which the argument holds are a majority of the voters.
using IsMajority = std::function<bool(const std::function<bool(ReplicaId)>&)>;

class ClockCheck {
 public:
    /// Clocks that are no further apart agree.
    static constexpr Seconds tolerance{1};

    /// A reading that was asked for is awaited for `patience`.
    ClockCheck(ReplicaId own, IsMajority is_majority, Duration patience, Logger log)
        : own_(own),
          is_majority_(std::move(is_majority)),
          patience_(patience),
          log_(std::move(log)) {}

    /// Returns whether this replica's clock has stepped, which outdates all other readings. Every
    /// `wall` in this class counts from 1970.
    bool on_own_time(Seconds wall, Time now) {
        const Seconds distance = wall - now.time_since_epoch();
        own_clock_ = {distance, distance};
        if (abs(distance - before_step_) <= step_min) return false;
        before_step_ = distance;
        witnesses_.clear();
        for (auto& [id, peer] : peers_) peer.outdate(now);
        return true;
    }

    /// Returns whether the caller must ask that replica for its time now.
    bool maybe_ask(ReplicaId id, Time now, Duration interval) {
        Peer& peer =
            peers_.try_emplace(id, Peer{.outdated_at = now, .awaited_since = now}).first->second;
        if (peer.asked_at && now < *peer.asked_at + (peer.outdated_at ? patience_ : interval))
            return false;
        peer.asked_at = now;
        return true;
    }
    /// A question carries its sender's time. So a step of that clock is noticed early.
    void on_question(ReplicaId from, Seconds wall, Time now) {
        const auto found = peers_.find(from);
        if (found == peers_.end() || found->second.outdated_at) return;
        LITTLE_RAFT_ASSERT(found->second.clock, "a peer is outdated until its first reading");
        if (abs(wall - now.time_since_epoch() - found->second.clock->low) > step_min)
            found->second.outdate(now);
    }
    /// The other replica has read its clock at some time between `asked_at` and `now`.
    void on_answer(ReplicaId from, Seconds wall, Time asked_at, Time now) {
        const auto found = peers_.find(from);
        if (found == peers_.end() || asked_at > now) return;
        Peer& peer = found->second;
        if (asked_at < peer.outdated_at) return;
        peer.clock = {.low = wall - now.time_since_epoch(),
                      .high = wall - asked_at.time_since_epoch()};
        peer.outdated_at.reset();
        log_difference(from, peer);
    }
    /// Forgets the clocks of all other peers, which then count neither for nor against any clock.
    void keep_only(const auto& is_wanted) {
        std::erase_if(peers_, [&](const auto& entry) { return !is_wanted(entry.first); });
    }

    /// Whether readings that are under way could prove this replica's clock wrong, or right.
    bool is_in_doubt(Time now) const {
        auto is_suspicious = [&](const Peer& peer) {
            return peer.clock ? differ(*peer.clock, own_clock_) : peer.is_awaited(now, patience_);
        };
        const bool awaits = std::any_of(peers_.begin(), peers_.end(), [&](const auto& entry) {
            return entry.second.is_awaited(now, patience_) && is_suspicious(entry.second);
        });
        return awaits && is_majority_([&](ReplicaId id) {
                   return peers_.contains(id) && is_suspicious(peers_.at(id));
               });
    }

    /// Whether that clock differs from a majority of clocks that agree with each other. Any two
    /// majorities overlap, so no clock of that majority is wrong.
    bool is_wrong(ReplicaId id) const {
        const std::optional<Offset> judged = clock_of(id);
        auto leads_majority = [&](const std::optional<Offset>& earliest) {
            if (!earliest || !differ(*earliest, *judged)) return false;
            return is_majority_([&](ReplicaId voter) {
                const std::optional<Offset> clock = clock_of(voter);
                return clock && differ(*clock, *judged) && clock->high >= earliest->high &&
                       !differ(*clock, *earliest);
            });
        };
        return judged && (leads_majority(own_clock_) ||
                          std::any_of(peers_.begin(), peers_.end(), [&](const auto& entry) {
                              return leads_majority(entry.second.clock);
                          }));
    }

    /// Whether this replica's clock has been proved wrong. The verdict outlasts the connections to
    /// its witnesses. It ends when the clock steps or agrees with a witness, or when all witnesses
    /// are removed. A restart forgets it.
    bool judge_own_clock(const auto& is_member, Time now) {
        std::erase_if(witnesses_, std::not_fn(is_member));
        auto agrees = [this](ReplicaId id) { return clock_of(id) && is_near_own(*clock_of(id)); };
        if (std::any_of(witnesses_.begin(), witnesses_.end(), agrees)) witnesses_.clear();
        if (!is_in_doubt(now) && is_wrong(own_))
            for (const auto& [id, peer] : peers_)
                if (differ(own_, id)) witnesses_.insert(id);
        return !witnesses_.empty();
    }

    /// Returns false if either clock is unknown.
    bool differ(ReplicaId one, ReplicaId other) const {
        const std::optional<Offset> first = clock_of(one), second = clock_of(other);
        return first && second && differ(*first, *second);
    }

    /// By how much that clock is certainly ahead of this replica's clock, or behind it.
    std::optional<Seconds> lead_of(ReplicaId id) const {
        const std::optional<Offset> clock = clock_of(id);
        return clock ? std::optional(lead(*clock, own_clock_)) : std::nullopt;
    }

    Duration largest_difference() const {
        Seconds largest{};
        for (const auto& [id, peer] : peers_)
            largest = std::max(largest, abs(lead_of(id).value_or(Seconds{})));
        return std::chrono::duration_cast<Duration>(
            std::min<Seconds>(largest, std::chrono::years(100)));
    }

    static std::string describe(ReplicaId id, Seconds ahead) {
        return fmt::format("the clock of replica {} is {:.1f} s {} this replica's clock", id.value,
                           abs(ahead).count(), ahead > Seconds{} ? "ahead of" : "behind");
    }

 private:
    /// The bounds of a wall clock's distance from this replica's steady clock.
    struct Offset {
        Seconds low, high;
    };
    struct Peer {
        std::optional<Time> outdated_at;  // It is set until a later question is answered.
        Time awaited_since;
        std::optional<Time> asked_at = {};
        std::optional<Offset> clock = {};
        bool has_warned = false;

        void outdate(Time now) {
            if (!outdated_at) awaited_since = now;  // Liveness: a silent replica is awaited once.
            outdated_at = now;
            asked_at.reset();
        }
        bool is_awaited(Time now, Duration patience) const {
            return outdated_at && now < awaited_since + patience;
        }
    };

    static constexpr Seconds step_min = tolerance / 4;

    static Seconds lead(const Offset& one, const Offset& other) {
        return std::clamp(Seconds{}, one.low - other.high, one.high - other.low);
    }
    static bool differ(const Offset& one, const Offset& other) {
        return abs(lead(one, other)) > tolerance;
    }

    std::optional<Offset> clock_of(ReplicaId id) const {
        if (id == own_) return own_clock_;
        const auto found = peers_.find(id);
        return found == peers_.end() ? std::nullopt : found->second.clock;
    }

    /// Whether the whole interval is within the tolerance. A slow answer gives a wide interval,
    /// which may neither differ nor be near.
    bool is_near_own(const Offset& clock) const {
        return std::max(clock.high - own_clock_.low, own_clock_.high - clock.low) < tolerance;
    }

    void log_difference(ReplicaId id, Peer& peer) const {
        const Seconds ahead = lead(*peer.clock, own_clock_);
        if (abs(ahead) > tolerance && !std::exchange(peer.has_warned, true))
            log_.warn("{}", describe(id, ahead));
        if (is_near_own(*peer.clock) && std::exchange(peer.has_warned, false))
            log_.info("the clock of replica {} agrees with this replica's clock again", id.value);
    }

    ReplicaId own_;
    IsMajority is_majority_;
    Duration patience_;
    Logger log_;
    Offset own_clock_ = {};
    Seconds before_step_ = {};
    std::map<ReplicaId, Peer> peers_;
    std::set<ReplicaId> witnesses_;  // Their clocks have proved this replica's clock wrong.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CLOCK_CHECK_HPP
