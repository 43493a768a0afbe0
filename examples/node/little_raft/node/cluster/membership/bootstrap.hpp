// Whether a replica whose disk is empty is there for the first time, or has lost its disk.
//
// One that has lost its disk may have voted, or acknowledged writes, and no longer knows. It must
// not take part again, or writes could be lost. And if most of them lost their disks, they could
// begin a second history beside the first. So a replica with an empty disk first asks the others.
//
//     started with the members of a new cluster
//         another replica has a log                       it takes no part: its disk was lost, or
//                                                         the cluster began without it
//         a cluster dials its address for another id      it writes no mark: that cluster goes on
//         all others say twice that they have none        it writes a mark to its disk
//         it has a mark, and so have all others           it adds the identity that these yield
//         all marks have that identity                    the cluster begins
//         another one has a log of the mark's identity    they began without it: it goes on there
//         another one has a log of another identity       its disk was lost: it takes no part
//     started to join
//         a replica with a log counts on its vote         its disk was lost: it takes no part
//         no such replica is heard for a while            it waits to be added
//
// Safety: when a replica writes its mark, there was a moment since its disk was empty in which no
// other one in the list had a log. So there is no promise that it could have forgotten. They are
// asked twice because a log can move: from a replica that is asked later to one that was asked
// before. Whatever is said the second time was said after all had answered the first time.
//
// That says nothing of members that were added later. So each mark has a random number, and the
// cluster's identity is a digest of all these numbers. A mark that is written after the loss of a
// disk yields another identity, and never counts for the cluster that the disk belonged to.
//
// The mark makes the order not matter in which they begin, and a process may die at any moment: all
// that it does not have on disk it finds out again.
#ifndef LITTLE_RAFT_NODE_BOOTSTRAP_HPP
#define LITTLE_RAFT_NODE_BOOTSTRAP_HPP

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "../../transport/handshake.hpp"
#include "../../util/logger.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// For each start whose command line names initial members, by the option `members_option`.
inline void warn_of_second_cluster(const Logger& log, std::size_t members,
                                   std::string_view members_option) {
    log.warn(
        "with {0}, this command line will create a second, empty cluster if {1} wiped while no "
        "other replica is reachable. Start without {0}; to create a new cluster, run the command "
        "once with --init",
        members_option, members == 1 ? "this replica is" : "all the listed replicas are");
}

/// Transport and Storage are those beside this file; the tests have others.
template <class Transport, class Storage, class Host = SystemHost>
class Bootstrap {
 public:
    using Peer = typename Transport::Peer;

    /// What only the program knows.
    struct Program {
        /// No replica ever had this id or a higher one. 0: it cannot say.
        std::function<std::uint64_t()> next_id;
        /// How an operator's `add` and `remove` begin, if they are given to this replica.
        std::function<std::string(const Peer&)> command_at;
        std::string name, members_option;  ///< As on its command line.
        bool is_new = false;               ///< See TestHooks.
    };

    /// `bootstrap`: the members that begin the cluster, this one among them; none for one that
    /// joins. All others outlive this.
    Bootstrap(ReplicaId id, const std::vector<Member>& bootstrap, Transport& transport,
              Storage& storage, Program program, const Status& status)
        : id_(id),
          bootstrap_(bootstrap),
          transport_(transport),
          storage_(storage),
          program_(std::move(program)),
          status_(status) {
        introduce();
    }

    /// Called in each turn of the loop, from when the others can reach this replica. True: it takes
    /// part.
    bool advance(Time now) {
        if (!has_log()) decide(now);
        introduce();
        return takes_part_;
    }
    bool takes_part() const { return takes_part_; }

    /// Called when a running cluster dials this address for another id. An initial member would
    /// begin a second cluster there, whereas one that joins may be the successor of that replica.
    void on_other_cluster() {
        if (bootstrap_.empty() || has_log_ || saved_mark_ || program_.is_new) return;
        if (is_lost_ || is_left_out_ || std::exchange(is_address_taken_, true)) return;
        log_.critical(
            "this replica is not participating: it would create a new cluster, but an existing "
            "cluster with the same name has a member at this address. To join that cluster, stop "
            "this replica, empty its directory, and start it with --join or --auto-join. To create "
            "a new cluster instead, stop all old replicas, and then restart this one");
    }

    /// It was started as an initial member, but a cluster runs that does not count on it.
    bool is_left_out() const { return is_left_out_; }

    /// Logs the commands that replace this replica. They can be run as they are, but for the
    /// options that only the operator knows.
    void tell_commands(const Peer& witness, bool needs_removal) const {
        std::uint64_t free_id = std::max(witness.said.next_id, id_.value + 1);
        for (const auto& member : bootstrap_) free_id = std::max(free_id, member.id.value + 1);
        if (is_left_out_ && id_.value >= witness.said.next_id) free_id = id_.value;
        const std::string own = transport_.address().text();
        const std::string raft = program_.command_at(witness);
        if (needs_removal) log_.critical("    {} remove {}", raft, id_.value);
        log_.critical("    {} --id {} --join --address {}", program_.name, free_id, own);
        log_.critical("    {} add {} {}", raft, free_id, own);
    }

 private:
    using Disk = Introduction::Disk;
    using Mark = BootstrapMark;

    /// Whoever has a log dials its members at least once a second.
    static constexpr std::chrono::milliseconds listening_time =
        Transport::backoff_max + std::chrono::milliseconds(200);

    bool has_log() {
        has_log_ = has_log_ || storage_.has_log() || status_.term.value > 0 ||
                   status_.last_log_index.value > 0;
        takes_part_ = takes_part_ || has_log_;
        return has_log_;
    }

    void decide(Time now) {
        if (listens_until_ == Time{}) listens_until_ = now + listening_time;
        if (is_left_out_) return check_left_out();
        if (is_lost_) return;
        mark_ = read_mark();
        const std::vector<Peer> peers = transport_.peers();
        const Peer* witness = find_witness(peers);
        bool listened = now >= listens_until_;
        if (mark_ && witness)
            meet_cluster(peers);
        else if (witness)
            stay_out(*witness);
        else if (bootstrap_.empty())
            takes_part_ = listened || program_.is_new;
        else if (mark_ && all_are(Introduction::marked, peers))
            agree_on_identity(peers);
        else if (!mark_ && (listened || program_.is_new) && all_are(Introduction::empty, peers))
            ask_again_or_mark(peers);
        if (!takes_part_ && listened) log_missing(peers);
    }

    /// This replica has a mark, and others have logs. It waits while none of them can tell whether
    /// their cluster began with that mark.
    void meet_cluster(const std::vector<Peer>& peers) {
        auto confirms = [this](const Peer& peer) { return began_with_mark(peer); };
        takes_part_ = mark_ == saved_mark_ && std::any_of(peers.begin(), peers.end(), confirms);
        if (takes_part_ || mark_ != saved_mark_) return;
        const bool can_compare = mark_->number != 0 || bootstrap_.size() <= 1;
        for (const Peer& peer : peers)
            if (can_compare && is_witness(peer) && !peer.said.identity.empty())
                return stay_out(peer);
    }

    bool began_with_mark(const Peer& peer) const {
        if (peer.said.disk != Introduction::log) return false;
        // All that a mark without a number proves is that the initial members had no log then.
        if (mark_->number == 0)
            return is_initial_member(peer.id) && !disagrees(peer.said) &&
                   peer.said.mark.identity.empty();
        const std::string& own = mark_->identity;
        return !own.empty() && (peer.said.identity == own || peer.said.mark.identity == own);
    }

    bool is_initial_member(ReplicaId id) const {
        return std::any_of(bootstrap_.begin(), bootstrap_.end(),
                           [id](const Member& member) { return member.id == id; });
    }

    /// Liveness: nobody begins before all have the identity on disk, so one that is left behind
    /// recognizes its cluster later.
    void agree_on_identity(const std::vector<Peer>& peers) {
        const std::map<ReplicaId, Mark> marks = marks_of(peers);
        Mark agreed;
        if (all_have_numbers(marks)) {
            std::string numbers;
            for (const auto& [id, mark] : marks)
                Writer(numbers).number(id.value).number(mark.number);
            agreed = {mark_->number, sha256({numbers}).substr(0, identity_size)};
        }
        save_mark(agreed);
        takes_part_ = std::all_of(marks.begin(), marks.end(), [&](const auto& entry) {
            const Mark& mark = entry.second;
            return agreed.number == 0 ? mark.number == 0 : mark.identity == agreed.identity;
        });
    }

    /// Of all initial members.
    std::map<ReplicaId, Mark> marks_of(const std::vector<Peer>& peers) const {
        std::map<ReplicaId, Mark> marks;
        for (const Member& member : bootstrap_) {
            const Introduction* theirs = find(member.id, peers);
            LITTLE_RAFT_ASSERT(member.id == id_ || theirs, "all initial members are connected");
            marks[member.id] = member.id == id_ ? own_mark() : theirs->mark;
        }
        return marks;
    }
    static bool all_have_numbers(const std::map<ReplicaId, Mark>& marks) {
        return std::all_of(marks.begin(), marks.end(),
                           [](const auto& entry) { return entry.second.number != 0; });
    }
    const Mark& own_mark() const { return mark_ ? *mark_ : new_mark_; }

    std::optional<Mark> read_mark() const {
        if constexpr (KeepsBootstrapMark<Storage>)
            return storage_.bootstrap_mark();
        else
            return storage_.is_marked() ? std::optional(Mark{}) : std::nullopt;
    }
    void save_mark(const std::optional<Mark>& mark) {
        if (std::exchange(saved_mark_, mark) == mark) return;
        if constexpr (KeepsBootstrapMark<Storage>)
            storage_.save_mark(mark.has_value(), mark.value_or(Mark{}));
        else
            storage_.save_mark(mark.has_value());
    }

    /// Until it is started again. Without the mark, its successor may take the directory.
    void stay_out(const Peer& witness) {
        is_left_out_ = witness.said.next_id > 0 && !witness.said.you_vote && !mark_;
        is_lost_ = !is_left_out_;
        takes_part_ = false;
        save_mark(std::nullopt);
        is_lost_ ? tell_how_to_replace(witness) : tell_how_to_join(witness);
    }

    /// The first witness may have missed the entry that made this replica a voter.
    void check_left_out() {
        for (const Peer& peer : transport_.peers())
            if (is_witness(peer) && peer.said.you_vote) return stay_out(peer);
    }

    /// A replica that shows that the cluster has begun; of those the one that knows most.
    const Peer* find_witness(const std::vector<Peer>& peers) const {
        const Peer* found = nullptr;
        for (const Peer& peer : peers)
            if (is_witness(peer) && (!found || peer.said.next_id > found->said.next_id))
                found = &peer;
        return found;
    }
    bool is_witness(const Peer& peer) const {
        return peer.said.disk == Introduction::log && (!bootstrap_.empty() || peer.said.you_vote);
    }

    /// Whether all others of the list have answered the last question, and have this on their disks
    /// or, where `empty` will do, the mark.
    bool all_are(Disk disk, const std::vector<Peer>& peers) const {
        return std::all_of(bootstrap_.begin(), bootstrap_.end(), [&](const auto& member) {
            const Introduction* theirs = find(member.id, peers);
            return member.id == id_ ||
                   (may_begin(theirs) && theirs->answer == question_ &&
                    (theirs->disk == disk || theirs->disk == Introduction::marked));
        });
    }
    bool may_begin(const Introduction* theirs) const {
        return theirs && theirs->disk != Introduction::lost && !disagrees(*theirs);
    }
    /// Safety: majorities of two different lists need not meet.
    bool disagrees(const Introduction& theirs) const {
        return theirs.founders != 0 && theirs.founders != founders_;
    }
    /// The same in any order, and 0 of nobody.
    static std::uint64_t digest_of(const std::vector<Member>& members) {
        std::uint64_t sum = 0;
        for (const Member& member : members) {
            std::uint64_t part = 0;
            for (char byte : sha256({std::to_string(member.id.value)}))
                part = part << 8 | static_cast<unsigned char>(byte);
            sum += part;
        }
        return sum;
    }
    static const Introduction* find(ReplicaId id, const std::vector<Peer>& peers) {
        for (const Peer& peer : peers)
            if (peer.id == id) return &peer.said;
        return nullptr;
    }

    void ask_again_or_mark(const std::vector<Peer>& peers) {
        if (is_address_taken_) return;
        if (!std::exchange(asked_twice_, true))
            ++question_;
        else
            save_mark(all_have_numbers(marks_of(peers)) ? new_mark_ : Mark{});
    }

    /// What others may count on.
    void introduce() {
        Disk disk = has_log()  ? Introduction::log
                    : is_lost_ ? Introduction::lost
                    : mark_    ? Introduction::marked
                               : Introduction::empty;
        std::uint64_t next_id = program_.next_id();
        // Safety: a new log keeps other clusters away even before its identity is committed.
        const bool is_founding = has_log_ && storage_.identity().empty() && !bootstrap_.empty();
        const std::string& identity = is_founding ? own_mark().identity : storage_.identity();
        const Introduction& last = transport_.introduction();
        bool same = last.disk == disk && last.next_id == next_id && last.question == question_ &&
                    last.identity == identity && last.mark == own_mark();
        if (!same)
            transport_.introduce({.disk = disk,
                                  .identity = identity,
                                  .next_id = next_id,
                                  .question = question_,
                                  .founders = founders_,
                                  .mark = own_mark()});
    }

    void tell_how_to_replace(const Peer& witness) const {
        log_.critical(
            "this replica is not participating: its disk is empty, but replica {} already has a "
            "log. This replica may have voted or acknowledged writes before, and has no record of "
            "that",
            witness.id.value);
        log_.critical(
            "If the disk is just not mounted, stop this replica, mount the disk, and start it "
            "again. If the disk is lost, remove this replica, stop it, start a replacement with a "
            "new id and otherwise the same options, and add the replacement:");
        tell_commands(witness, witness.said.you_vote);
    }

    void tell_how_to_join(const Peer& witness) const {
        log_.critical(
            "this replica is not participating: the cluster of replica {} is already running "
            "without it. Stop this replica, start it with --join instead of {}, and add it:",
            witness.id.value, program_.members_option);
        tell_commands(witness, /*needs_removal=*/false);
    }

    /// Says for whom it waits, when that changes.
    void log_missing(const std::vector<Peer>& peers) {
        std::string missing;
        for (const auto& member : bootstrap_) {
            const Introduction* theirs = find(member.id, peers);
            if (member.id == id_ || may_begin(theirs)) continue;
            missing += (missing.empty() ? "" : ", ") + std::to_string(member.id.value);
            if (theirs && disagrees(*theirs)) missing += " (started with a different member list)";
        }
        if (std::exchange(logged_, missing) == missing || missing.empty()) return;
        log_.warn(
            "waiting for members {}: this replica's disk is empty, and they may have the cluster's "
            "data. Start them, or restart them if they are running. A new cluster starts once all "
            "of its members are up. Only if the missing members have no data may you start without "
            "them, by restarting the others with a {} list that omits them",
            missing, program_.members_option);
    }

    ReplicaId id_;
    std::vector<Member> bootstrap_;
    Transport& transport_;
    Storage& storage_;
    Program program_;
    Logger log_ = transport_.logger();
    std::uint64_t founders_ = digest_of(bootstrap_);
    const Status& status_;

    bool takes_part_ = false, has_log_ = false, is_lost_ = false, is_left_out_ = false;
    // It stays set until the replica is started again.
    bool is_address_taken_ = false;
    Time listens_until_ = {};  // Before that, nobody that was not heard is taken for absent.
    // Others repeat the number of the last question that they have heard. Random, since a process
    // before this one may have asked, too.
    std::uint64_t question_ = Host::random_number();
    bool asked_twice_ = false;
    std::optional<Mark> mark_ = read_mark();  // On disk.
    std::optional<Mark> saved_mark_ = mark_;  // On disk, or on its way there.
    Mark new_mark_{KeepsBootstrapMark<Storage> ? Host::random_number() | 1 : 0};
    std::string logged_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_BOOTSTRAP_HPP
