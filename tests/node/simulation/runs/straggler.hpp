// An upgrade that leaves one member behind, the straggler. Whatever kind of member that is, and
// whatever it lacks, the upgrade must wait for it, and must end once it is upgraded or removed.
#pragma once

#include "little_raft/node/testing/steps/mixed_calls.hpp"
#include "outcomes.hpp"

namespace little_raft::node::detail::simulation {

struct Straggler {
    enum Place { founder, joined_voter, replacement, learner } place;
    enum Lag { nothing, cluster_hold, release, hold } lag;
    enum Presence { running, down, never_started } presence;
    enum Remedy { upgrade, removal, release_version } remedy;

    /// The parts are independent, as far as the setup allows.
    static Straggler draw(Random& random, const Setup& setup) {
        while (true) {
            const Straggler drawn{
                draw_one_of(random, {founder, joined_voter, replacement, learner, learner}),
                draw_one_of(random, {nothing, cluster_hold, release, hold}),
                draw_one_of(random, {running, running, down, never_started}),
                draw_one_of(random, {upgrade, removal, release_version})};
            if (drawn.leaves_majority(setup) && drawn.holds_something_back(setup)) return drawn;
        }
    }

    std::vector<std::string> describe() const {
        constexpr const char* places[] = {"is a founder", "is a joined voter",
                                          "has replaced a founder", "is a learner"};
        constexpr const char* lags[] = {"has the new program", "holds the cluster version",
                                        "has the old release", "holds the version"};
        constexpr const char* presences[] = {"runs", "is down", "has never started"};
        constexpr const char* remedies[] = {"is upgraded", "is removed", "is overridden"};
        return {places[place], lags[lag], presences[presence], remedies[remedy]};
    }

 private:
    bool leaves_majority(const Setup& setup) const {
        if (place == learner) return true;
        const std::size_t voters = setup.initial_members + (place == joined_voter ? 1 : 0);
        return presence != never_started && voters >= (presence == down ? 3U : 2U);
    }

    bool holds_something_back(const Setup& setup) const {
        const bool has_versions = setup.rollout && setup.rollout->releases.back().version > 1;
        if (remedy == release_version && (lag != hold || presence != running)) return false;
        if (lag == nothing)
            return presence != running && (has_versions || setup.holds_cluster_version);
        if (presence == never_started) return false;
        if (lag == cluster_hold) return setup.holds_cluster_version;
        return lag == hold ? has_versions : setup.rollout.has_value();
    }
};

/// Plays one drawn Straggler from start to end, in the simulation's thread between events.
class StragglerRun {
 public:
    /// `step` must be the first step of its schedule. All founders have the old release, if there
    /// is a rollout, and otherwise they hold the cluster version.
    StragglerRun(SimulatedCluster& cluster, const Step& step)
        : cluster_(cluster), step_(step), random_(step.seed) {}

    void run() {
        for (const std::string& part : plan_.describe()) {
            world_.add_to_story("the straggler " + part);
            ++world_.reached["a straggler that " + part];
        }
        await_versions(others_, 0, old_version());
        make_calls();
        enlist();
        leave_behind();
        for (Computer* other : others_) deploy(*other, {}, /*holds_cluster_version=*/false);
        require_held_back();
        remedy();
        await_versions(others_, latest_cluster_version, new_version());
        if (laws_) require_novelty_done(cluster_, any_other());
    }

 private:
    static constexpr Duration patience = 60s, time_to_announce = 3s;

    std::uint64_t old_version() const {
        return laws_ ? laws_->release_of({Rollout::old_release}).version : first_node_version;
    }
    std::uint64_t new_version() const {
        return laws_ ? laws_->release_of({}).version : first_node_version;
    }
    Computer& any_other() { return *others_[random_.index(others_.size())]; }

    void await_versions(const std::vector<Computer*>& members, std::uint64_t cluster_version,
                        std::uint64_t node_version) {
        auto has_them = [&](const Computer* member) {
            const NodeStatus status = member->status();
            return status.raft.leader && !status.identity.empty() &&
                   status.cluster_version >= cluster_version && status.node_version >= node_version;
        };
        auto all_have_them = [&] { return std::all_of(members.begin(), members.end(), has_them); };
        world_.verdict.require(cluster_.run_until(all_have_them, patience),
                               "the version rises when all members have it", [&] {
                                   return fmt::format("cluster version {} or version {} is missing",
                                                      cluster_version, node_version);
                               });
    }

    void make_calls() {
        Step calls = step_;
        calls.seed = random_.next();
        make_mixed_calls(cluster_, calls, any_other());
        cluster_.run_for(time_to_announce);
        cluster_.run_until([this] { return !clients_.has_open_calls(); }, patience);
    }

    /// Repeats the call until the change is committed.
    void change_members(Call::Kind kind, const Member& wanted) {
        auto is_done = [&] {
            Computer& leader = cluster_.find(0);
            const NodeStatus status = leader.status();
            const std::vector<Member>& members = status.membership.members;
            const bool has_it = std::any_of(members.begin(), members.end(), [&](const Member& m) {
                return m.id == wanted.id && (kind == Call::remove || m.learner == wanted.learner);
            });
            if (clients_.has_open_calls() || status.raft.role != Role::leader) return false;
            if (has_it == (kind == Call::add))
                return status.membership.outgoing.empty() &&
                       status.raft.last_applied == status.raft.last_log_index;
            clients_.administer(leader, kind, wanted, 10s);
            return false;
        };
        world_.verdict.require(cluster_.run_until(is_done, patience),
                               "members change during an upgrade",
                               [&] { return fmt::format("replica {} does not", wanted.id.value); });
    }

    /// Chooses a founder as the straggler, or adds a new member for that role.
    void enlist() {
        if (plan_.place == Straggler::founder) {
            straggler_ = &any_other();
            std::erase(others_, straggler_);
            return;
        }
        straggler_ = &cluster_.add_computer();
        straggler_->deployment = others_.front()->deployment;
        straggler_->holds_cluster_version = world_.setup.holds_cluster_version;
        cluster_.initialize(*straggler_);
        if (plan_.presence == Straggler::never_started) straggler_->stay_down_for(indefinitely);
        change_members(Call::add,
                       {straggler_->id, straggler_->address, plan_.place == Straggler::learner});
        if (plan_.place != Straggler::replacement) return;
        Computer* replaced = &any_other();
        change_members(Call::remove, {replaced->id});
        std::erase(others_, replaced);
    }

    void deploy(Computer& at, const Deployment& deployment, bool holds_cluster_version) {
        if (laws_) at.deployment = deployment;
        at.holds_cluster_version = holds_cluster_version;
        at.crash(random_.one_in(3), 100ms);
        cluster_.run_for(draw_one_of<Duration>(random_, {200ms, 1s}));
    }

    /// The other members restart afterwards, so they cannot have an outdated announcement.
    void leave_behind() {
        if (plan_.presence == Straggler::never_started) return;
        Deployment deployment;
        // The cluster version does not hold the application version back.
        if (plan_.lag == Straggler::release || plan_.lag == Straggler::cluster_hold)
            deployment.release = Rollout::old_release;
        if (plan_.lag == Straggler::hold) deployment.hold = old_version();
        deploy(*straggler_, deployment, plan_.lag == Straggler::cluster_hold);
        await_versions({straggler_}, 0, old_version());
        await_record();
        if (plan_.presence == Straggler::down) straggler_->crash(random_.one_in(2), indefinitely);
    }

    /// A member that is down counts with its record. The straggler proposes that record itself.
    void await_record() {
        auto is_level = [this] {
            const Status leader = cluster_.find(0).status().raft;
            return leader.role == Role::leader &&
                   straggler_->status().raft.last_applied == leader.last_log_index;
        };
        cluster_.run_until(is_level, patience);
        cluster_.run_for(time_to_announce);
    }

    bool holds_back_cluster_version() const {
        return world_.setup.holds_cluster_version &&
               (plan_.lag == Straggler::cluster_hold || plan_.presence != Straggler::running);
    }

    void require_held_back() {
        await_versions(
            others_,
            holds_back_cluster_version() ? minimum_cluster_version : latest_cluster_version,
            old_version());
        make_calls();
        for (const Computer* other : others_) {
            const NodeStatus status = other->status();
            auto detail = [&] { return fmt::format("not for replica {}", straggler_->id.value); };
            world_.verdict.require(
                !holds_back_cluster_version() || status.cluster_version <= minimum_cluster_version,
                "the cluster version waits for all members", detail);
            world_.verdict.require(status.node_version == old_version(),
                                   "the version waits for all members", detail);
            world_.verdict.require(new_version() == old_version() || names_straggler(status),
                                   "the status says who holds the version back", detail);
        }
        if (plan_.lag == Straggler::release &&
            !laws_->release_of(straggler_->deployment).has_new_types)
            require_novelty_not_done(cluster_, any_other());
    }

    bool names_straggler(const NodeStatus& status) const {
        const std::vector<NodeMemberVersion>& members = status.member_versions;
        return std::any_of(members.begin(), members.end(), [this](const NodeMemberVersion& member) {
            return member.id == straggler_->id && !member.holds_back.empty();
        });
    }

    void remedy() {
        world_.add_to_story("the straggler holds nothing back any more");
        if (plan_.remedy == Straggler::removal) {
            stall_removal();
            return change_members(Call::remove, {straggler_->id});
        }
        others_.push_back(straggler_);
        if (plan_.remedy == Straggler::release_version) return require_release(cluster_, others_);
        deploy(*straggler_, {}, /*holds_cluster_version=*/false);
        if (straggler_->holds.empty()) return;
        await_versions(others_, latest_cluster_version, old_version());
        await_record();
        world_.verdict.require(any_other().status().node_version == old_version(),
                               "a hold outlasts a restart without --hold-version",
                               [] { return "the version has risen"; });
        require_release(cluster_, others_);
    }

    /// No disk takes the joint configuration for a while. The straggler is still a member then, so
    /// the leader must append no upgrade that the straggler holds back. It may append other
    /// entries, such as the record of a member that has just connected.
    void stall_removal() {
        Computer& leader = cluster_.find(0);
        const Status before = leader.status().raft;
        for (Computer* computer : cluster_.active())
            computer->volume.faults.hangs_until = world_.scheduler.now() + 200ms;
        clients_.administer(leader, Call::remove, {straggler_->id}, 10s);
        cluster_.run_for(150ms);
        const NodeStatus after = leader.status();
        if (!leader.run() || after.raft.term != before.term || after.membership.outgoing.empty())
            return;
        ++world_.reached["a straggler in a joint configuration"];
        if (after.raft.last_log_index > before.last_log_index + 1)
            ++world_.reached["another entry during the removal of a straggler"];
        for (const Proposal::Id& appended : leader.run()->loop->proposals_in_log())
            world_.verdict.require(
                !is_held_back(appended), "the version waits for a member that is being removed",
                [&] { return fmt::format("not for replica {}", straggler_->id.value); });
    }

    /// The sequence of an upgrade is its version.
    bool is_held_back(const Proposal::Id& id) const {
        if (id.kind == Proposal{.command = RaiseNodeVersion{}}.get_id().kind)
            return id.sequence > old_version();
        return id.kind == Proposal{.command = RaiseClusterVersion{}}.get_id().kind &&
               holds_back_cluster_version() && id.sequence > minimum_cluster_version;
    }

    SimulatedCluster& cluster_;
    const Step step_;
    Random random_;
    World& world_ = cluster_.world;
    Clients& clients_ = cluster_.clients;
    const std::optional<UpgradeLaws>& laws_ = world_.upgrade_laws;
    const Straggler plan_ = Straggler::draw(random_, world_.setup);
    std::vector<Computer*> others_ = cluster_.active();  // The straggler is left out.
    Computer* straggler_ = nullptr;
};

}  // namespace little_raft::node::detail::simulation
