// What a report means: whether the replica is live and ready, and what a command waits for. These
// functions read only their arguments. The thread of the operator's ports calls them, so they work
// while the loop hangs. The loop also calls obstacle_at().
#ifndef LITTLE_RAFT_NODE_DIAGNOSIS_HPP
#define LITTLE_RAFT_NODE_DIAGNOSIS_HPP

#include "../cluster/health/report.hpp"
#include "admin_command.hpp"

namespace little_raft::node::detail {

inline std::int64_t whole_seconds(Duration duration) { return duration / std::chrono::seconds(1); }

inline std::string blocked_loop(const Report& report) {
    return fmt::format("the event loop has been blocked for {} s",
                       whole_seconds(report.blocked_for));
}

inline bool has_hung_loop(const Report& report) {
    constexpr std::chrono::seconds blocked_max{30};
    // A restart would only repeat a long migration.
    const Duration migration = std::max(report.migrated_at, report.taken) - report.taken;
    return report.blocked_for - migration > blocked_max;
}

/// Returns why a restart is due, or an empty text. A failure of other replicas is never a reason.
inline std::string why_not_live(const Report& report) {
    if (report.has_fault)
        return "this replica has stopped after a fault; see the log for the cause";
    if (report.has_stopped) return "this replica has stopped";
    if (report.hangs_alone)
        return "the state machine's thread is stuck on an entry that another replica has already "
               "applied";
    return has_hung_loop(report) ? blocked_loop(report) : "";
}

inline std::string describe(const SnapshotReport& snapshot) {
    auto megabytes = [](std::uint64_t bytes) { return static_cast<double>(bytes) / 1e6; };
    const bool is_backup = snapshot.activity == SnapshotActivity::backup;
    if (snapshot.bytes_to_check > 0)
        return fmt::format("verifying the written {}, {:.1f} MB left",
                           is_backup ? "backup" : "snapshot", megabytes(snapshot.bytes_to_check));
    std::string text =
        is_backup ? "writing a backup" : activity_name(snapshot.activity) + " a snapshot";
    if (snapshot.activity == SnapshotActivity::digest) text = "hashing its state";
    if (snapshot.to) text += fmt::format(" to replica {}", snapshot.to->value);
    if (snapshot.bytes_total > 0)
        text += fmt::format(", {:.1f} of {:.1f} MB", megabytes(snapshot.bytes_done),
                            megabytes(snapshot.bytes_total));
    else if (snapshot.bytes_done > 0)
        text += fmt::format(", {:.1f} MB so far", megabytes(snapshot.bytes_done));
    else if (snapshot.steps > 0)
        text += fmt::format(", step {} of reading the data", snapshot.steps);
    return text;
}

/// Returns why this replica cannot serve commands now, or an empty text if it can.
inline std::string why_not_ready(const Report& report) {
    constexpr std::chrono::seconds wait_max{2};
    if (report.has_stopped) return why_not_live(report);
    if (report.blocked_for > wait_max) return blocked_loop(report);
    if (report.is_stopping) return "this replica is stopping";
    if (report.lost_disk) return "this replica has lost its disk, and must be replaced";
    if (report.is_contradicted) return why_contradicted;
    if (report.is_outvoted) return why_outvoted;
    if (report.is_beside_old_cluster) return why_beside_old_cluster;
    if (report.is_left_out) return why_left_out;
    if (report.was_removed) return "this replica was removed from the cluster";
    if (!report.takes_part)
        return "this replica is waiting for all members of the new cluster to start";
    if (!report.find_member(report.raft.id))
        return "this replica is not a member yet; waiting for it to be added";
    if (!report.raft.leader) return "no leader is known";
    for (const SnapshotReport& snapshot : report.snapshots)
        if (snapshot.activity == SnapshotActivity::receiving ||
            snapshot.activity == SnapshotActivity::loading)
            return "this replica is " + describe(snapshot);
    if (report.sync_wait > wait_max && report.room.holds_up_log)
        return "the log is waiting for free disk space";
    if (report.sync_wait > wait_max)
        return fmt::format("a disk sync has not finished after {} s",
                           whole_seconds(report.sync_wait));
    if (report.apply_wait > wait_max)
        return fmt::format("{} committed entries have not been applied yet",
                           report.raft.commit_index.value - report.raft.last_applied.value);
    if (report.machine_wait > wait_max)
        return fmt::format("the state machine's thread has been blocked for {} s",
                           whole_seconds(report.machine_wait));
    for (const CatchUp& own : report.catch_ups)
        if (own.id == report.raft.id && !own.is_transfer &&
            report.raft.commit_index.value < own.total)
            return describe(own);
    if (!report.has_caught_up && report.find_member(report.raft.id)->has_backlog)
        return "this replica must save a snapshot of its backlog first";
    // A rollout would stop the next replica while the cluster has a voter too few.
    if (report.is_joining) return "this replica is joining, and does not vote yet";
    return report.has_caught_up ? "" : "this replica has not caught up since it started";
}

/// Why a member cannot catch up. The result is empty if no cause is known.
inline std::string obstacle_at(const MemberReport& member) {
    const std::string name = fmt::format("replica {}", member.id.value);
    if (member.lost_disk) return name + " has lost its disk";
    if (member.is_contradicted) return name + " has committed entries that the cluster has lost";
    if (!member.is_connected)
        return name + " is not connected at " + member.address +
               (member.complaint.empty() ? "" : ": " + member.complaint);
    if (member.work.lacks_room) return name + " does not have enough disk space";
    return member.work.has_slow_sync ? name + " is waiting for a disk sync" : "";
}

/// The job that keeps a member busy, or an empty text. The leader knows more about a transfer.
inline std::string job_of(const MemberReport& member) {
    const std::uint64_t entries = member.work.entries_to_apply;
    for (const SnapshotReport& job : member.work.jobs)
        if (job.activity != SnapshotActivity::receiving)
            return fmt::format(
                "replica {} is {}{}", member.id.value, describe(job),
                entries > 0 ? fmt::format("; entries left to apply: {}", entries) : "");
    return "";
}

/// A follower acknowledges chunks before it writes them, so a slow disk may be far behind.
inline std::string describe(const CatchUp& catch_up, const WorkReport& work) {
    if (catch_up.is_transfer && catch_up.rest() == 0)
        for (const SnapshotReport& job : work.jobs)
            if (job.activity == SnapshotActivity::receiving && job.bytes_done < catch_up.total)
                return fmt::format("replica {} is writing the received snapshot, {:.1f} MB left",
                                   catch_up.id.value,
                                   static_cast<double>(catch_up.total - job.bytes_done) / 1e6);
    return describe(catch_up);
}

inline std::string progress_of(const MemberReport& member, const Report& report) {
    const std::string name = fmt::format("replica {}", member.id.value);
    if (std::string why = obstacle_at(member); !why.empty()) return why;
    if (std::string job = job_of(member); !job.empty()) return job;
    for (const CatchUp& catch_up : report.catch_ups)
        if (catch_up.id == member.id) return describe(catch_up, member.work);
    for (const SnapshotReport& snapshot : report.snapshots)
        if (snapshot.to == member.id) return describe(snapshot);
    if (member.has_backlog) return name + " must save a snapshot of its backlog first";
    // The distance from index 0 says nothing, because the log need not begin there.
    if (member.match_index == Index{}) return name + " has not acknowledged any entry yet";
    if (const auto lag = report.lag_of(member)) return name + " has " + describe_entries_left(*lag);
    return fmt::format("{} is catching up; see the status of replica {} for its progress", name,
                       report.raft.leader.value_or(ReplicaId{}).value);
}

/// The job that writes the file for `backup` or `snapshot`. The result is null if there is no such
/// job.
inline const SnapshotReport* find_own_job(const AdminCommand& command, const Report& report) {
    for (const SnapshotReport& job : report.snapshots)
        if ((command.verb == AdminCommand::backup && job.activity == SnapshotActivity::backup) ||
            (command.verb == AdminCommand::snapshot && job.activity == SnapshotActivity::saving))
            return &job;
    return nullptr;
}

/// The job for which a command waits, or an empty text. Such a job often keeps its replica from
/// being ready, and tells more than that fact.
inline std::string job_for(const AdminCommand& command, const Report& report) {
    if (const SnapshotReport* job = find_own_job(command, report))
        return describe(*job) +
               (job->bytes_to_check > 0 ? "" : "; the file will be verified afterwards");
    const bool awaits_leader =
        command.verb == AdminCommand::add && !report.find_member(command.member.id);
    for (const MemberReport& member : report.members)
        if (command.verb == AdminCommand::verify ||
            (awaits_leader && member.id == report.raft.leader))
            if (std::string job = job_of(member); !job.empty()) return job;
    return "";
}

inline bool is_absent(const MemberReport& member) {
    return !member.is_connected || member.lost_disk || member.is_contradicted;
}

/// Whether a change of this member can commit without the absent voters. It needs a majority both
/// with and without that member.
inline bool has_majorities(const Report& report, ReplicaId changed) {
    int lead_of_others = 0, lead_of_all = 0;
    for (const MemberReport& member : report.members) {
        const int vote = !member.votes ? 0 : is_absent(member) ? -1 : 1;
        lead_of_all += vote;
        if (member.id != changed) lead_of_others += vote;
    }
    return lead_of_others > 0 && lead_of_all > 0;
}

/// What a command that has not ended is doing, or waits for.
inline std::string progress_of(const AdminCommand& command, const Report& report) {
    if (std::string job = job_for(command, report); !job.empty()) return job;
    if (std::string why = why_not_ready(report); !why.empty()) return why;
    if (command.verb == AdminCommand::snapshot) return "the snapshot is being prepared";
    if (command.verb == AdminCommand::backup) return "the backup is being prepared";
    const MemberReport* target = report.find_member(command.member.id);
    if (target && command.verb == AdminCommand::add && !target->votes)
        return progress_of(*target, report);
    if (target && command.verb == AdminCommand::transfer) return progress_of(*target, report);
    const bool changes_members =
        command.verb == AdminCommand::add || command.verb == AdminCommand::remove;
    if (!changes_members || !has_majorities(report, command.member.id))
        for (const MemberReport& member : report.members)
            if (member.id != command.member.id && is_absent(member) &&
                (member.votes || !changes_members))
                return progress_of(member, report);
    if (command.verb == AdminCommand::verify) return "the replicas are comparing their states";
    std::string text = "the leader has not committed the change yet";
    for (const MemberReport& member : report.members)
        if (member.votes && !is_absent(member) && report.lag_of(member) > 0U)
            text += "; " + progress_of(member, report);
    return text;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_DIAGNOSIS_HPP
