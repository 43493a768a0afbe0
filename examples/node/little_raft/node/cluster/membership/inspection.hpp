// --inspect reports what the directory of a stopped replica holds. It changes no file, and reads on
// after damage as far as it can. It runs in the caller's thread, without a loop.
#ifndef LITTLE_RAFT_NODE_INSPECTION_HPP
#define LITTLE_RAFT_NODE_INSPECTION_HPP

#include "recovery.hpp"

namespace little_raft::node::detail {

/// T is the transition in the log.
template <class T, class Disk = PosixDisk>
class Inspection {
 public:
    /// These hooks let a program report more. The snapshot comes first, and may be null.
    struct Observer {
        std::function<void(const std::shared_ptr<const OpenSnapshot<Membership, Disk>>&)>
            on_snapshot = [](const auto&) {};
        std::function<void(const T&)> on_transition = [](const T&) {};
    };

    /// Throws DiskError if there is no data, or if a replica uses it.
    explicit Inspection(const std::string& directory, Observer observer = {})
        : observer_(std::move(observer)) {
        if (!has_data<Disk>(directory) && !Disk::exists(directory + "/raft.index"))
            throw DiskError("there is no data in " + directory);
        std::optional<typename Disk::File> lock;
        if (Disk::exists(directory + "/lock") &&
            !lock.emplace(directory + "/lock", O_RDONLY).lock(LOCK_SH))
            throw DiskError(directory + " is in use by another process");
        has_origin_ = attempt([&] { read_origin(directory); });
        has_read_snapshot_ = attempt([&] {
            const auto snapshot = open_checked<Membership, Disk>(
                directory + "/snapshot", SnapshotCheck::with_checkpoint, {}, PageCache::drop);
            snapshot_ = history_of(snapshot);
            observer_.on_snapshot(snapshot);
        });
        attempt([&] { read_log(directory); });
    }

    bool found_damage() const { return !damage_.empty(); }

    std::uint64_t node_version() const { return origin_.node_version; }
    std::vector<Member> members() const {
        return history_ ? history_->membership.members : std::vector<Member>();
    }

    /// Lines of the form "name: value". The program's own lines come before the damage.
    std::string text(std::string_view own_lines = {}) const {
        const std::string unknown = "unknown";
        return fmt::format(
            "replica: {}\nidentity: {}\nmembers: {}\nsnapshot: {}\nlast entry: {}\n{}{}{}{}",
            has_origin_ ? describe_replica() : unknown, has_origin_ ? describe_identity() : unknown,
            history_ ? describe(history_->membership) : unknown,
            has_read_snapshot_ ? describe(snapshot_.last) : unknown,
            history_ ? describe(history_->last) : unknown, own_lines, describe_rollback(), notes_,
            found_damage() ? damage_ : "damage: none\n");
    }

    /// Reads a further file. If that throws DiskError, records the damage and returns false.
    bool attempt(const std::function<void()>& read) {
        try {
            read();
            return true;
        } catch (const DiskError& error) {
            damage_ += fmt::format("damage: {}\n", error.what());
            return false;
        }
    }

 private:
    void read_origin(const std::string& directory) {
        auto origin = Origin::read_from<Disk>(directory);
        if (!origin)
            throw DiskError::of_damage(Origin::file_in<Disk>(directory).path + " is missing");
        origin_ = std::move(*origin);
    }

    void read_log(const std::string& directory) {
        const Logger findings{[this](const Event& event) {
            if (event.level >= Event::warning)
                notes_ += fmt::format("at the next start: {}\n", event.text);
        }};
        Wal<T, Membership, Disk> log(directory, findings, segment_bytes_default,
                                     LogAccess::read_only);
        if (has_origin_ && origin_.log_marker != log.marker())
            throw DiskError::of_damage("the log in " + directory + " belongs to another replica");
        if (!has_read_snapshot_) return;
        const auto stored = log.load();
        require_snapshot_before_log(directory, snapshot_.last.index, stored.last_included);
        history_ = follow_log(snapshot_, stored, [this](const T& transition, LogPosition) {
            observer_.on_transition(transition);
        });
        if (history_->last.index > Index{}) return;
        history_->membership.members = origin_.members;
        if (!origin_.next_identity.empty()) throw DiskError("a --restore did not finish");
    }

    std::string describe_replica() const {
        return fmt::format("{} of cluster '{}'", origin_.id.value, printable(origin_.cluster));
    }
    std::string describe_identity() const {
        const std::string& known =
            origin_.identity.empty() ? origin_.mark.identity : origin_.identity;
        return known.empty() ? "none" : to_hex(known);
    }
    std::string describe_rollback() const {
        if (origin_.contradiction)
            return fmt::format(
                "keep this directory: it has committed entries up to {} that leader {} did not "
                "have, so the replica is quarantined\n",
                origin_.contradiction->committed.value, origin_.contradiction->leader.value);
        if (!origin_.forgotten) return {};
        return fmt::format(
            "went back in time: it had acknowledged entry {} in term {}, so the replica does not "
            "participate\n",
            origin_.forgotten->index.value, origin_.forgotten->term.value);
    }
    static std::string describe(LogPosition at) {
        if (at.index == Index{}) return "none";
        return fmt::format("term {}, index {}", at.term.value, at.index.value);
    }
    static std::string describe(const Membership& membership) {
        if (membership.outgoing.empty()) return describe(membership.members);
        return describe(membership.members) + ", changing from " + describe(membership.outgoing);
    }
    static std::string describe(const std::vector<Member>& members) {
        std::string text;
        for (const auto& [id, address, learner] : members)
            text += fmt::format(" {}={}{}", id.value, address, learner ? " (learner)" : "");
        return text.empty() ? "none" : text.substr(1);
    }

    Observer observer_;
    Origin origin_;
    History snapshot_;
    bool has_origin_ = false, has_read_snapshot_ = false;
    std::optional<History> history_;
    std::string notes_, damage_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_INSPECTION_HPP
