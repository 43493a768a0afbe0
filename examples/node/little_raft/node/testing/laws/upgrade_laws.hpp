// The laws about the releases of a program: what their states must be, when the version in force
// may rise, and when a release may be refused.
#ifndef LITTLE_RAFT_NODE_UPGRADE_LAWS_HPP
#define LITTLE_RAFT_NODE_UPGRADE_LAWS_HPP

#include "../schedules/releases.hpp"
#include "ledger.hpp"

namespace little_raft::node::detail::simulation {

/// What a process runs.
struct Deployment {
    std::size_t release = Rollout::new_release;
    std::optional<std::uint64_t> hold = {};

    friend bool operator==(const Deployment&, const Deployment&) = default;
};

/// During faults, a leader may act on an outdated announcement. So these laws judge by the best
/// program that each member has run, and forbid only what no announcement could justify. Computers,
/// machines and clients report to them in the simulation's thread.
class UpgradeLaws {
 public:
    using Reached = std::map<std::string, std::uint64_t>;

    /// The arguments must outlive this object.
    UpgradeLaws(Verdict& verdict, const Ledger& ledger, const Rollout& rollout, Reached& reached)
        : verdict_(verdict), ledger_(ledger), rollout_(rollout), reached_(reached) {}

    /// Returns the highest version that any replica of the present cluster has had in force.
    std::uint64_t version_in_force() const { return in_force_; }
    const Release& release_of(const Deployment& deployment) const {
        return rollout_.releases[deployment.release];
    }
    std::uint64_t version_offered_by(const Deployment& deployment) const {
        return std::min(release_of(deployment).version, deployment.hold.value_or(UINT64_MAX));
    }

    /// Counts the replica as a certain member. The cluster must not know of any program that the
    /// member has run before now.
    void watch_member(ReplicaId id) { members_[id] = {}; }
    void forget_member(ReplicaId id) { members_.erase(id); }
    void on_start(ReplicaId id, const Deployment& deployment) {
        add_abilities(ever_[id], deployment);
        if (const auto found = members_.find(id); found != members_.end())
            add_abilities(found->second, deployment);
    }

    /// The member has had the time to save a snapshot after its first migration.
    void on_oldest_rules_obsolete(ReplicaId id) {
        if (members_.contains(id)) members_[id].may_need_oldest_rules = false;
    }

    /// It counts the calls of release-version that may have had an effect.
    std::uint64_t possible_releases = 0;

    bool has_novelties() const { return !novelties_.empty(); }
    void on_novelty(std::uint64_t number) {
        novelties_.insert(number);
        if (!novelties_need_version(number)) early_novelties_.insert(number);
    }

    /// The cluster has recorded the old release. If that release has a version of its own, a member
    /// may go back to it while that version is in force.
    void on_old_release_recorded() {
        if (newest_version() > 1) guarded_from_ = std::min(guarded_from_, ledger_.submitted());
    }
    /// Whether this command, if it has a novelty, must wait for Rollout::version_of_novelties.
    bool novelties_need_version(std::uint64_t number) const {
        return rollout_.names_versions || number >= guarded_from_;
    }

    void on_version(std::uint64_t version) {
        if (version <= in_force_) return;
        in_force_ = version;
        ++reached_["a raised version"];
        for (const auto& [id, best] : members_) require_able(id, best, version);
    }
    /// This replica was a member when the version came into force.
    void on_raised_with(ReplicaId id, std::uint64_t version) {
        require_able(id, ever_[id], version);
    }

    /// A replica applies this committed command.
    void on_apply(std::uint64_t number, std::uint64_t version) {
        on_version(version);
        for (const Refusal& refusal : refusals_)
            verdict_.require(number < refusal.next_command || version > refusal.version,
                             refusal_law, [&] { return refusal.text; });
        if (!novelties_.contains(number)) return;
        ++reached_["a new command that was applied"];
        if (version >= Rollout::version_of_novelties) early_novelties_.erase(number);
        verdict_.require(
            !novelties_need_version(number) || version >= Rollout::version_of_novelties,
            "a command waits for the version that it needs",
            [&] { return fmt::format("command {} was applied too early", number); });
        for (const auto& [id, best] : members_)
            verdict_.require(best.has_new_types, unreadable_law, [number, id = id] {
                return fmt::format("replica {} cannot read command {}", id.value, number);
            });
    }

    /// Each migration raises the state's version by one.
    void check_context(const Release& release, std::uint64_t of_state, std::uint64_t of_context) {
        verdict_.require(release.version_min <= of_context && of_context <= release.version,
                         "a binary applies only the versions that it supports", [&] {
                             return fmt::format("a binary with {} was given version {}",
                                                release.text(), of_context);
                         });
        verdict_.require(of_state == of_context, "each migration runs once", [&] {
            return fmt::format("the state's version is {}, and the context's is {}", of_state,
                               of_context);
        });
    }

    /// Recomputes the account from its history, by the rules in releases.hpp. A lost field or a
    /// repeated migration gives another result. Called when a state is served, changed or saved.
    void check_state(const AccountView& state) {
        std::uint64_t balance = 0, bonus = 0, version = 1;
        for (std::size_t position = 0;; ++position) {
            for (; version < state.version() && state.migrations[version - 1] == position;
                 ++version)
                balance *= 3;
            if (position == state.history.size()) break;
            balance += version;
            bonus += novelties_.contains(state.history[position]);
        }
        verdict_.require(state.balance == balance && state.bonus == bonus,
                         "the state equals the result of applying its history", [&] {
                             return fmt::format("balance {} and bonus {} instead of {} and {}",
                                                state.balance, state.bonus, balance, bonus);
                         });
    }

    /// Called for each line that a replica logs.
    void on_event(std::string_view text) {
        if (text.find("new fields at their defaults") != text.npos)
            ++reached_["a check of new fields"];
    }

    /// Whether its release justifies that a replica on a working disk stops or does not start.
    ///
    /// The replica may be the first to know of a higher version. That version's entry is committed
    /// then, so it precedes all commands that are submitted later. on_apply() checks that.
    bool excuses_stop(ReplicaId id, const Deployment& deployment, const std::string& text) {
        const Release& release = release_of(deployment);
        if (deployment.release == Rollout::new_release || blames_program(text)) return false;
        if (release.version_min > 1) {
            ++reached_["a stop for lack of old rules"];
            return !members_.contains(id) || members_[id].may_need_oldest_rules;
        }
        if (would_lose_data(release)) return ++reached_["a stop for lack of new types"], true;
        if (release.version == newest_version()) return false;
        ++reached_["a stop outside the version in force"];
        refusals_.push_back({release.version, ledger_.submitted(), text});
        return true;
    }

    /// It is like excuses_stop(), but for --restore and --alone. The new release takes over.
    bool excuses_failed_recovery(const Deployment& deployment, const std::string& text) {
        const Release& release = release_of(deployment);
        if (deployment.release == Rollout::new_release || blames_program(text)) return false;
        ++reached_["a refused recovery"];
        if (release.version_min == 1 && !would_lose_data(release))
            refused_recovery_ = {release.version, 0, text};
        return true;
    }

    /// A recovery makes this replica the only member. on_recovered() follows.
    void on_new_cluster(ReplicaId id) {
        members_.clear();
        watch_member(id);
        refusals_.clear();
        possible_releases = 0;
        guarded_from_ = UINT64_MAX;
    }
    void on_recovered(std::uint64_t version) {
        in_force_ = version;
        if (version > 1) ++reached_["a recovery of a raised version"];
        if (const auto refusal = std::exchange(refused_recovery_, std::nullopt))
            verdict_.require(version > refusal->version, refusal_law,
                             [&] { return refusal->text; });
    }

    static constexpr const char* unreadable_law =
        "a command that a member cannot decode is not applied";

 private:
    /// The highest abilities among the programs that a replica has run.
    struct Abilities {
        std::uint64_t known = 1, offered = 1;
        bool has_new_types = false;
        bool may_need_oldest_rules = true;
    };
    struct Refusal {
        std::uint64_t version;  // It is the release's highest version.
        std::uint64_t next_command;
        std::string text;
    };

    static constexpr const char* refusal_law =
        "a binary stops only if it does not support the active version";

    /// Whether the refusal names a mistake that no release makes.
    static bool blames_program(std::string_view text) {
        return std::ranges::any_of(
            std::array{"the initial value of", "is new, but", "schema differs"},
            [text](std::string_view words) { return text.find(words) != text.npos; });
    }

    std::uint64_t newest_version() const { return release_of({}).version; }

    void add_abilities(Abilities& best, const Deployment& deployment) const {
        best.known = std::max(best.known, release_of(deployment).version);
        best.offered = std::max(best.offered, version_offered_by(deployment));
        best.has_new_types |= release_of(deployment).has_new_types;
    }

    void require_able(ReplicaId id, const Abilities& best, std::uint64_t version) {
        auto detail = [&] {
            return fmt::format("version {} became active despite replica {}", version, id.value);
        };
        verdict_.require(version <= best.known,
                         "the application version is raised only when all members support it",
                         detail);
        verdict_.require(version <= best.offered || possible_releases > 0,
                         "--hold-version keeps the version from being raised", detail);
    }

    bool would_lose_data(const Release& release) const {
        if (release.has_new_types) return false;
        return std::any_of(early_novelties_.begin(), early_novelties_.end(),
                           [this](std::uint64_t number) { return !ledger_.is_denied(number); });
    }

    Verdict& verdict_;
    const Ledger& ledger_;
    const Rollout& rollout_;
    Reached& reached_;
    std::uint64_t in_force_ = 1, guarded_from_ = UINT64_MAX;
    std::map<ReplicaId, Abilities> members_;   // These replicas certainly are members.
    std::map<ReplicaId, Abilities> ever_;      // It covers all starts of all replicas.
    std::set<std::uint64_t> novelties_;        // These commands have a novelty.
    std::set<std::uint64_t> early_novelties_;  // These may apply before their version.
    std::vector<Refusal> refusals_;
    std::optional<Refusal> refused_recovery_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_UPGRADE_LAWS_HPP
