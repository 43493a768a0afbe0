// The calls of release_version(), which overrides --hold-version. They wait on the loop.
//
// A call asks the leader again and again, and the leader remembers nothing. So no release is left
// pending when the call has ended.
#ifndef LITTLE_RAFT_NODE_VERSION_RELEASES_HPP
#define LITTLE_RAFT_NODE_VERSION_RELEASES_HPP

#include "../engine_context.hpp"
#include "version_survey.hpp"

namespace little_raft::node::detail {

template <Environment Env>
class VersionReleases {
    static constexpr auto released = VersionSurvey::Holds::are_released;

 public:
    /// The context outlives this. `end_holds` is called if a release finds nothing to raise.
    VersionReleases(const EngineContext<Env>& context, std::function<void()> end_holds)
        : context_(context), end_holds_(std::move(end_holds)) {}

    bool is_idle() const { return releases_.empty(); }
    void add(Call call) { releases_.push_back({std::move(call)}); }

    /// Ends the calls that can end. Returns the version to ask the leader for now, or 0.
    std::uint64_t advance(const VersionSurvey& survey) {
        std::uint64_t wanted = 0;
        if (context_.status.leader && context_.view.members().contains(context_.status.id))
            for (Release& release : releases_) wanted = std::max(wanted, advance(release, survey));
        std::erase_if(releases_, [](const Release& release) { return release.call.has_ended(); });
        return wanted;
    }

    /// Ends the overdue calls. Once the leader was asked, the version may still rise. An ended
    /// call stays until advance(), and ignores further results.
    void expire(Time now, const Why& why) {
        for (Release& release : releases_) {
            if (release.call.deadline > now) continue;
            const Why reason =
                why.followed_by((release.obstacles.empty() ? "" : "; ") + release.obstacles);
            if (release.version == 0)
                release.call.fail(NodeError::not_done, "not done: " + reason);
            else
                release.call.fail(NodeError::unknown, "outcome unknown: " + reason);
        }
    }

 private:
    struct Release {
        Call call;
        std::uint64_t version = 0;  // The version that the leader was asked for, or 0 before that.
        std::string obstacles = {};
    };

    /// Ends the call, or returns the version to ask for, or 0 to wait. A member that is not
    /// connected may be about to start, so the call waits for that member.
    std::uint64_t advance(Release& release, const VersionSurvey& survey) const {
        const std::uint64_t in_force = context_.keeper.state().cluster.node_version;
        release.obstacles = survey.describe_obstacles(released);
        if (release.version == 0 && survey.agreed(released) > in_force)
            release.version = survey.agreed(released);
        if (release.version == 0 && in_force >= survey.latest() && !release.call.has_ended())
            end_holds_();
        if (in_force >= (release.version > 0 ? release.version : survey.latest()))
            release.call.succeed();
        else if (release.version == 0 && survey.is_held_by_connected(released))
            release.call.fail(NodeError::not_done,
                              {Reason::needs_version, "not done: " + release.obstacles});
        return release.call.has_ended() ? 0 : release.version;
    }

    const EngineContext<Env>& context_;
    std::function<void()> end_holds_;
    std::vector<Release> releases_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_VERSION_RELEASES_HPP
