// Raft does not tell a replica whether other disks are full, or whether its own clock is wrong. So
// replicas tell each other their wall time and their condition. That decides which commands are
// refused for lack of room, and whether a leader may stamp entries. Succession ranks voters by it.
//
// This class runs on the loop, and safety does not depend on it. Until a replica has reported, its
// room counts as unlimited, and its clock counts in no comparison.
#ifndef LITTLE_RAFT_NODE_VITALS_HPP
#define LITTLE_RAFT_NODE_VITALS_HPP

#include "../../codec/codec.hpp"
#include "../../domain/room.hpp"
#include "../snapshots/lagging_members.hpp"
#include "clock_check.hpp"

namespace little_raft::node::detail {

/// This struct and VitalsNote are formats on the wire.
struct ReplicaCondition {
    std::uint64_t room = unlimited_room, beyond_snapshot = unlimited_room;  ///< See DiskRoom.
    bool can_store_vote = true;
    bool has_snapshots = true;     ///< The last save has succeeded, and the snapshot can be sent.
    bool has_wrong_clock = false;  ///< See ClockCheck::judge_own_clock.
    bool has_overdue_log = false;  ///< See FullLog.
    bool has_full_log = false;     ///< Its log, and not its disk, leaves no room for commands.
    bool is_outvoted = false;      ///< See Outvoted.

    bool operator==(const ReplicaCondition&) const = default;
};

struct VitalsNote {
    std::chrono::microseconds wall_time = {};  ///< Since 1970.
    std::uint64_t unused = unlimited_room;     ///< It keeps the later fields in place on the wire.
    /// The sender's steady time, if it wants an answer. The answer repeats that time.
    std::optional<Duration> question = {}, answer = {};
    LogNote log = {};
    std::optional<ReplicaCondition> condition = {};
};

template <class Transport, class Host>
class Vitals {
 public:
    using WallTime = std::chrono::system_clock::time_point;

    /// The transport and `lagging` outlive this. See ClockCheck for `patience`. Without
    /// `uses_time`, a wrong clock only causes a warning.
    Vitals(ReplicaId id, Transport& transport, LaggingMembers<Host>& lagging, Duration patience,
           bool uses_time)
        : id_(id),
          transport_(transport),
          lagging_(lagging),
          uses_time_(uses_time),
          clocks_(
              id, [&transport](const auto& counts) { return transport.is_majority(counts); },
              patience, transport.logger()) {}

    /// Called before each poll. It ignores `own.has_wrong_clock`, because check() judges the clock.
    void advance(Time now, ReplicaCondition own) {
        own.has_wrong_clock = own_.has_wrong_clock;
        const bool is_new = std::exchange(own_, own) != own;
        // A newcomer must tell its condition before the leader can promote it.
        const std::size_t count = transport_.members().size();
        if (std::exchange(member_count_, count) < count) check_at_ = {};
        if (!is_new && now < check_at_) return;
        read_clock();
        check(is_new);
    }

    void receive(ReplicaId from, std::string_view bytes) {
        if (const auto note = from_bytes<VitalsNote>(bytes)) on_note(from, *note);
    }

    void tell_all() {
        for (const auto& [id, address] : transport_.members())
            if (id != id_ && takes_notes(id)) send(id, std::nullopt, std::nullopt);
    }

    /// Returns the time for an entry that the leader appends now. It returns nothing if the entry
    /// must wait, because the clock is wrong or in doubt.
    std::optional<WallTime> time_to_stamp() {
        if (!uses_time_) return Host::wall_time();
        if (read_clock()) check(/*has_news=*/false);
        return holds_stamps_ ? std::nullopt : std::optional(wall_time_);
    }

    /// The smaller of this replica's room and that of the majority.
    const CommandRoom& command_room() const { return command_room_; }
    /// The most room that all voters of some majority have. If no majority is connected, it is this
    /// replica's room.
    const CommandRoom& room_of_majority() const { return room_of_majority_; }
    CommandRoom room_of(ReplicaId id) const {
        const ReplicaCondition condition = condition_of(id);
        return needs_.for_commands(condition.room, condition.beyond_snapshot);
    }
    ReplicaCondition condition_of(ReplicaId id) const {
        if (id == id_) return own_;
        const auto found = conditions_.find(id);
        return found == conditions_.end() ? ReplicaCondition{} : found->second;
    }
    /// Whether the replica's log is closer to refusing commands than the leader's log. The
    /// comparison keeps a cluster in service when all its logs are long.
    bool has_backlog(ReplicaId id) const {
        const ReplicaCondition its = condition_of(id),
                               leader = condition_of(transport_.leader().value_or(ReplicaId{}));
        return (its.has_overdue_log && !leader.has_overdue_log) ||
               (its.has_full_log && !leader.has_full_log);
    }
    /// Whether the replica refuses commands that a majority would accept.
    bool lacks_room_of_majority(ReplicaId id) const {
        return room_of(id).usual == 0 && room_of_majority_.usual > 0;
    }

    const ClockCheck& clocks() const { return clocks_; }

    /// Only connected voters count.
    bool is_majority(const auto& counts) const {
        return transport_.is_majority([&](ReplicaId id) { return takes_part(id) && counts(id); });
    }
    bool has_wrong_clock(ReplicaId id) const {
        if (!uses_time_ || id == id_) return own_.has_wrong_clock;
        const bool is_like_own = clocks_.lead_of(id) && !clocks_.differ(id, id_);
        return condition_of(id).has_wrong_clock || clocks_.is_wrong(id) ||
               (own_.has_wrong_clock && is_like_own);
    }
    /// Whether a connected majority has no known difference from that clock. A clock may be neither
    /// trusted nor proved wrong, because a witness may be down.
    bool has_trusted_clock(ReplicaId id) const {
        return !uses_time_ ||
               is_majority([&](ReplicaId voter) { return !clocks_.differ(id, voter); });
    }

 private:
    static constexpr std::chrono::milliseconds check_interval{100};
    /// Clock steps and new conditions are told at once. Periodic questions make up for lost notes.
    static constexpr std::chrono::seconds usual_interval{10}, interval_in_trouble{1};

    /// Returns whether the wall clock has stepped.
    bool read_clock() {
        wall_time_ = Host::wall_time();
        now_ = Host::now();
        return clocks_.on_own_time(wall_time_.time_since_epoch(), now_);
    }

    bool takes_part(ReplicaId id) const {
        return id == id_ || (transport_.is_connected(id) && !transport_.has_lost_disk(id) &&
                             !transport_.is_contradicted(id));
    }
    bool takes_notes(ReplicaId id) const {
        return transport_.members().contains(id) && takes_part(id) && transport_.is_dialled_by(id);
    }

    void send(ReplicaId to, std::optional<Duration> question, std::optional<Duration> answer) {
        const auto wall =
            std::chrono::floor<std::chrono::microseconds>(Host::wall_time().time_since_epoch());
        const VitalsNote note{.wall_time = wall,
                              .question = question,
                              .answer = answer,
                              .log = lagging_.note(),
                              .condition = own_};
        transport_.send_vitals(to, to_bytes(note));
    }

    void on_note(ReplicaId from, const VitalsNote& note) {
        if (read_clock()) check(/*has_news=*/false);
        conditions_[from] = note.condition.value_or(ReplicaCondition{});
        lagging_.on_note(from, note.log, now_);
        if (note.answer) clocks_.on_answer(from, note.wall_time, Time(*note.answer), now_);
        if (note.question) {
            clocks_.on_question(from, note.wall_time, now_);
            send(from, std::nullopt, note.question);
        }
        check_at_ = {};
    }

    /// Forgets absent peers, judges this replica's clock, and sends the notes that are due.
    /// `has_news` says that this replica's condition has changed.
    void check(bool has_news) {
        check_at_ = now_ + check_interval;
        clocks_.keep_only([this](ReplicaId id) { return takes_notes(id); });
        std::erase_if(conditions_, [this](const auto& entry) { return !takes_notes(entry.first); });
        auto is_member = [this](ReplicaId id) { return transport_.members().contains(id); };
        const bool is_wrong = uses_time_ && clocks_.judge_own_clock(is_member, now_);
        has_news |= std::exchange(own_.has_wrong_clock, is_wrong) != is_wrong;
        for (const auto& [id, address] : transport_.members()) {
            if (id == id_ || !takes_notes(id)) continue;
            const bool is_usual =
                own_ == ReplicaCondition{} && condition_of(id) == ReplicaCondition{};
            if (clocks_.maybe_ask(id, now_, is_usual ? usual_interval : interval_in_trouble))
                send(id, now_.time_since_epoch(), std::nullopt);
            else if (has_news)
                send(id, std::nullopt, std::nullopt);
        }
        update_room_and_stamps();
    }

    /// Derives the room for commands, and whether entries must wait for their time stamps.
    void update_room_and_stamps() {
        const CommandRoom own = room_of(id_);
        room_of_majority_ = {.usual = most_of_majority(&CommandRoom::usual),
                             .freeing = most_of_majority(&CommandRoom::freeing)};
        command_room_ = {.usual = std::min(own.usual, room_of_majority_.usual),
                         .freeing = std::min(own.freeing, room_of_majority_.freeing)};
        command_room_.blames_log = command_room_.usual == 0 && is_log_to_blame();
        command_room_.blames_others = command_room_.usual == 0 && own.usual > 0;
        holds_stamps_ = uses_time_ && (clocks_.is_in_doubt(now_) ||
                                       (own_.has_wrong_clock && knows_better_clock()));
    }

    /// Called while commands are refused. This replica's own cause comes first.
    bool is_log_to_blame() const {
        auto has_room = [this](ReplicaId id) {
            return room_of(id).usual > 0 || condition_of(id).has_full_log;
        };
        return own_.has_full_log || (has_room(id_) && is_majority(has_room));
    }

    /// Liveness: verdicts from different times can declare the clocks of all remaining voters
    /// wrong. The leader then stamps entries with its own clock.
    bool knows_better_clock() const {
        return !is_majority([this](ReplicaId id) { return has_wrong_clock(id); });
    }

    std::uint64_t most_of_majority(std::uint64_t CommandRoom::*kind) const {
        std::optional<std::uint64_t> most;
        for (const auto& [member, address] : transport_.members()) {
            const std::uint64_t room = room_of(member).*kind;
            auto has_room = [&](ReplicaId id) { return room_of(id).*kind >= room; };
            if (room > most && is_majority(has_room)) most = room;
        }
        return most.value_or(room_of(id_).*kind);
    }

    ReplicaId id_;
    Transport& transport_;
    LaggingMembers<Host>& lagging_;
    bool uses_time_;
    const RoomNeeds needs_{Host::tuning()};
    ClockCheck clocks_;
    WallTime wall_time_ = {};  // read_clock() sets this together with now_.
    Time now_ = {};
    Time check_at_ = {};
    std::size_t member_count_ = 0;
    ReplicaCondition own_;
    std::map<ReplicaId, ReplicaCondition> conditions_;

    CommandRoom command_room_, room_of_majority_;
    bool holds_stamps_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_VITALS_HPP
