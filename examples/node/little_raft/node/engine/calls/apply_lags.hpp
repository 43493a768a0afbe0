// For how long committed entries have waited behind the apply of earlier entries, here and on the
// other voters. The time in which nothing is applied, as during a long save, does not count.
//
// A replica with a lag tells the others. Submitters follow the fastest majority, so a slow or hung
// minority stops nobody. A voter that reports nothing has no lag.
#ifndef LITTLE_RAFT_NODE_APPLY_LAGS_HPP
#define LITTLE_RAFT_NODE_APPLY_LAGS_HPP

#include <algorithm>
#include <deque>
#include <map>

#include "../peer_messages.hpp"

namespace little_raft::node::detail {

/// Raft commits an entry once it is stored, so nothing in Raft keeps the log from outrunning a slow
/// machine. ApplyPace uses these lags to prevent that. This runs on the loop.
class ApplyLags {
 public:
    /// The status outlives this. A report counts for `report_lasts`.
    ApplyLags(const Status& status, Duration report_lasts)
        : status_(status), report_lasts_(report_lasts) {}

    /// Called after each poll. The result is for all other members. See ApplyPace for `worked` and
    /// `cost`.
    std::optional<LagReport> advance(Time now, Duration worked, Duration cost) {
        const bool has_lagged = own_.lag > Duration{};
        const Duration lag = measure(worked);
        own_ = {.lag = lag < resolution ? Duration{} : lag, .cost = cost};
        if (lag < resolution ? !has_lagged : now < reported_at_ + resolution) return std::nullopt;
        reported_at_ = now;
        return own_;
    }

    /// A report without a lag still tells how much slower its sender is. So the pace does not jump
    /// when a lag ends.
    void on(ReplicaId from, LagReport report, Time now) {
        const int lasts = report.lag > Duration{} ? 1 : lifetimes_without_lag;
        reports_[from] = {
            .report = report, .own_cost = own_.cost, .until = now + lasts * report_lasts_};
    }

    Duration own() const { return own_.lag; }
    /// Returns the report of the slowest voter in the fastest majority.
    LagReport of_majority(Time now) {
        if (reports_.empty() && own_.lag == Duration{}) return {};
        std::erase_if(reports_, [&](const auto& entry) { return now > entry.second.until; });
        std::vector<LagReport> voters;
        for (const Progress& member : status_.progress)
            if (member.votes) voters.push_back(report_of(member.id));
        std::sort(voters.begin(), voters.end(), [](auto a, auto b) {
            return std::pair(a.lag, a.cost) < std::pair(b.lag, b.cost);
        });
        return voters.empty() ? LagReport{} : voters[voters.size() / 2];
    }

 private:
    struct Commit {
        Index index;
        Duration worked;  // ApplyPace::worked() at the time of the commit.
    };
    struct Received {
        LagReport report;
        Duration own_cost;  // This replica's cost when the report arrived.
        Time until;
    };

    /// A shorter lag counts as none. Reports are this far apart.
    static constexpr std::chrono::milliseconds resolution{20};
    static constexpr int lifetimes_without_lag = 3;

    Duration measure(Duration worked) {
        const Index applied = status_.last_applied;
        while (!commits_.empty() && commits_.front().index <= applied) commits_.pop_front();
        if (status_.commit_index > (commits_.empty() ? applied : commits_.back().index))
            commits_.push_back({status_.commit_index, worked});
        // A slow sync commits many entries at once. They are late only when further entries follow.
        return commits_.size() < 2 ? Duration{} : worked - commits_[1].worked;
    }

    LagReport report_of(ReplicaId member) const {
        if (member == status_.id) return own_;
        const auto found = reports_.find(member);
        if (found == reports_.end()) return {};
        const auto& [report, own_cost, until] = found->second;
        if (report.lag > Duration{}) return report;
        // The commands may have become cheaper since.
        const double share = own_.cost < own_cost ? 1.0 * own_.cost / own_cost : 1;
        return {.cost = std::chrono::duration_cast<Duration>(report.cost * share)};
    }

    const Status& status_;
    Duration report_lasts_;
    std::deque<Commit> commits_;  // Each advance of the commit index that is not applied yet.
    Time reported_at_ = {};
    LagReport own_;
    std::map<ReplicaId, Received> reports_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_APPLY_LAGS_HPP
