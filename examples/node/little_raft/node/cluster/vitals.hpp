// Replicas tell each other their wall time and the room on their disks. That decides which commands
// are refused for lack of room, whether a leader may stamp entries, and who is fit to lead.
//
// Safety does not depend on anything here. A replica of an earlier version tells nothing. Its room
// counts as unlimited, and its clock abstains.
#ifndef LITTLE_RAFT_NODE_VITALS_HPP
#define LITTLE_RAFT_NODE_VITALS_HPP

#include "../codec/codec.hpp"
#include "../util/room.hpp"
#include "clock_check.hpp"
#include "lagging_members.hpp"

namespace little_raft::node::detail {

/// This is a format on the wire.
struct VitalsNote {
    std::chrono::microseconds wall_time = {};  ///< Since 1970.
    std::uint64_t room = unlimited_room;       ///< See DiskRoom::usable.
    /// The sender's steady time, if it wants an answer. The answer repeats that time.
    std::optional<Duration> question = {}, answer = {};
    LogNote log = {};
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
              patience, transport.logger()) {
        transport.on_vitals = [this](ReplicaId from, std::string_view bytes) {
            if (const auto note = from_bytes<VitalsNote>(bytes)) on_note(from, *note);
        };
    }
    Vitals(const Vitals&) = delete;

    /// Called before each poll. See DiskRoom::usable.
    void advance(Time now, std::uint64_t own_room) {
        const bool is_new = std::exchange(own_room_, own_room) != own_room;
        if (!is_new && now < check_at_) return;
        read_clock();
        check(is_new);
    }

    void tell_all() {
        for (const auto& [id, address] : transport_.members())
            if (id != id_ && takes_notes(id)) send(id, std::nullopt, std::nullopt);
    }

    /// The time for an entry that the leader appends now. Nothing: the entry must wait, because the
    /// clock is wrong or in doubt.
    std::optional<WallTime> time_to_stamp() {
        if (!uses_time_) return Host::wall_time();
        if (read_clock()) check(/*is_room_new=*/false);
        return holds_stamps_ ? std::nullopt : std::optional(wall_time_);
    }

    /// On this replica, and on the majority that has most.
    const CommandRoom& command_room() const { return command_room_; }
    bool is_own_disk_full() const { return is_full(own_room_); }
    const ClockCheck& clocks() const { return clocks_; }

    /// Why another replica would be a better leader. Null: none would.
    const char* reason_to_hand_over() const { return reason_to_hand_over_; }
    /// It is not enough that a clock cannot be proved wrong, because a witness may be down.
    bool is_fit_to_lead(ReplicaId id) const {
        auto agrees = [&](ReplicaId voter) {
            return takes_part(voter) && !clocks_.differ(id, voter);
        };
        return !is_full(room_of(id)) && (!uses_time_ || transport_.is_majority(agrees));
    }

 private:
    static constexpr std::chrono::milliseconds check_interval{100};
    /// A step of a clock and a change of the room are told at once. These make up for lost notes.
    static constexpr std::chrono::seconds usual_interval{10}, interval_with_little_room{1};

    bool is_full(std::uint64_t room) const { return needs_.for_commands(room).usual == 0; }

    std::uint64_t room_of(ReplicaId id) const {
        const auto found = rooms_.find(id);
        return id == id_ ? own_room_ : found == rooms_.end() ? unlimited_room : found->second;
    }

    /// True: it has stepped.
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
        return transport_.members().contains(id) && takes_part(id) && transport_.takes_vitals(id);
    }

    void send(ReplicaId to, std::optional<Duration> question, std::optional<Duration> answer) {
        const auto wall =
            std::chrono::floor<std::chrono::microseconds>(Host::wall_time().time_since_epoch());
        transport_.send_vitals(
            to, to_bytes(VitalsNote{wall, own_room_, question, answer, lagging_.note()}));
    }

    void on_note(ReplicaId from, const VitalsNote& note) {
        if (read_clock()) check(/*is_room_new=*/false);
        rooms_[from] = note.room;
        lagging_.on_note(from, note.log, now_);
        if (note.answer) clocks_.on_answer(from, note.wall_time, Time(*note.answer), now_);
        if (note.question) {
            clocks_.on_question(from, note.wall_time, now_);
            send(from, std::nullopt, note.question);
        }
        check_at_ = {};
    }

    void check(bool is_room_new) {
        check_at_ = now_ + check_interval;
        clocks_.keep_only([this](ReplicaId id) { return takes_notes(id); });
        std::erase_if(rooms_, [this](const auto& entry) { return !takes_notes(entry.first); });
        for (const auto& [id, address] : transport_.members()) {
            if (id == id_ || !takes_notes(id)) continue;
            const bool is_usual = room_of(id) == unlimited_room;
            if (clocks_.maybe_ask(id, now_, is_usual ? usual_interval : interval_with_little_room))
                send(id, now_.time_since_epoch(), std::nullopt);
            else if (is_room_new)
                send(id, std::nullopt, std::nullopt);
        }
        judge();
    }

    void judge() {
        const std::optional<std::uint64_t> of_majority = room_of_majority();
        command_room_ = needs_.for_commands(std::min(own_room_, of_majority.value_or(own_room_)));
        const bool is_in_doubt = uses_time_ && clocks_.is_in_doubt(now_);
        const bool is_wrong = uses_time_ && !is_in_doubt && clocks_.is_wrong(id_);
        holds_stamps_ = is_in_doubt || is_wrong;
        reason_to_hand_over_ = nullptr;
        if (is_full(own_room_) && of_majority && !is_full(*of_majority))
            reason_to_hand_over_ = "its disk is full";
        if (is_wrong) reason_to_hand_over_ = "its clock differs from those of a majority";
    }

    /// Nothing if no majority is connected.
    std::optional<std::uint64_t> room_of_majority() const {
        std::optional<std::uint64_t> most;
        for (const auto& [member, address] : transport_.members()) {
            const std::uint64_t room = room_of(member);
            auto has_room = [&](ReplicaId id) { return takes_part(id) && room_of(id) >= room; };
            if (room > most && transport_.is_majority(has_room)) most = room;
        }
        return most;
    }

    ReplicaId id_;
    Transport& transport_;
    LaggingMembers<Host>& lagging_;
    bool uses_time_;
    const RoomNeeds needs_{Host::tuning()};
    ClockCheck clocks_;
    WallTime wall_time_ = {};  // Of the last reading, like the next.
    Time now_ = {};
    Time check_at_ = {};
    std::uint64_t own_room_ = unlimited_room;
    std::map<ReplicaId, std::uint64_t> rooms_;

    CommandRoom command_room_;
    bool holds_stamps_ = false;
    const char* reason_to_hand_over_ = nullptr;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_VITALS_HPP
