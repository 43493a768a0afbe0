// Random changes of the members under faults, judged without the test kit.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "setup.hpp"

// ----- At random ---------------------------------------------------------------------------------

namespace {

/// A group that is asked for changes all the time while messages are lost, repeated, delayed and
/// overtake each other, and replicas end and come back. After each poll it checks what must hold.
class Storm {
 public:
    struct Counts {
        std::uint64_t changes = 0;    // That were begun,
        std::uint64_t completed = 0;  // ... and known to be over where they were asked for.
        std::uint64_t abandoned = 0;
        std::uint64_t unknown = 0;
        std::uint64_t refused = 0;
        std::uint64_t rolled_back = 0;  // A log was cut before the membership in force.
        std::uint64_t installed = 0;    // Snapshots.
        std::uint64_t snapshots = 0;    // Looked at, after each poll.
        std::uint64_t terms = 0;        // That had a leader.
        std::uint64_t restarts = 0;
        std::uint64_t committed = 0;     // Entries, each as the first replica came to know it,
        std::uint64_t jointly = 0;       // ... by two majorities,
        std::uint64_t by_strangers = 0;  // ... by a leader that is no voter any more.
        std::uint64_t healed_in_part = 0;
        std::uint64_t elected_from_without = 0;  // By a vote from a membership not in force.
    };

    Storm(std::uint64_t seed, Counts& counts)
        : random_(seed), counts_(counts), group_(3, 3, options()), slow_(seed % 2 == 0) {
        for (MemberNode& node : group_.nodes) {
            node.options.seed = seed;
            node.disk.delay = slow_ ? below(4) : 0;
        }
    }

    /// False: something did not hold, and was reported.
    bool run(int steps) {
        for (int i = 0; i < steps && good_; ++i) step();
        return good_ && heal();
    }

 private:
    static constexpr std::uint64_t size = 6;

    struct Known {
        std::uint64_t term;
        std::string what;
        friend bool operator==(const Known&, const Known&) = default;
    };

    static MemberNode::Options options() { return {.snapshot_delta = 6, .snapshot_trailing = 2}; }

    std::uint64_t below(std::uint64_t bound) { return random_() % bound; }
    bool chance(std::uint64_t percent) { return below(100) < percent; }

    void expect(bool holds, const char* law) {
        if (holds || !good_) return;
        good_ = false;
        FAIL_CHECK(std::string(law));
    }

    void step() {
        now_ += lr::Duration(1ms) * static_cast<int>(below(20));
        std::uint64_t id = below(size) + 1;
        MemberNode& node = group_[id];
        if (chance(10)) node.machine.pending.push_back({++commands_, commands_});
        if (chance(2)) {
            node.wire.wanted = any_membership();
            if (chance(30) && now_ >= split_until_) isolate(node);
        }
        if (chance(1)) node.wire.transfer_to = ReplicaId{below(size) + 1};
        if (below(1000) < 3) return restart(node);
        if (below(1000) < 5 && now_ >= split_until_) group_.split(below(1U << size));
        if (below(1000) < 7 && now_ >= split_until_) group_.split(0);
        poll(node);
    }

    /// A leader's change is overwritten only if the others have the time to elect another leader.
    void isolate(MemberNode& node) {
        group_.split(1U << (node.id.value - 1));
        if (node.boot().status().role == Role::leader && chance(40)) split_until_ = now_ + 2s;
    }

    void poll(MemberNode& node) {
        node.now = now_;
        group_.deliver();
        if (group_.down.contains(node.id.value)) return;
        bool asks = node.wire.wanted.has_value();
        Membership asked = asks ? *node.wire.wanted : Membership{};
        lr::Index before = node.boot().status().commit_index;
        Membership in_force_before = in_force(node);
        Role role = node.boot().status().role;
        std::uint64_t installed = node.machine.set_snapshot_calls;
        node.poll();
        for (auto& message : node.sent()) send(std::move(message));
        bool taken = asks && !node.wire.wanted;
        check(node, before, in_force_before, taken ? &asked : nullptr);
        const lr::Status& status = node.boot().status();
        if (role != Role::leader && status.role == Role::leader && !status.progress[0].votes)
            ++counts_.elected_from_without;
        counts_.installed += node.machine.set_snapshot_calls - installed;
    }

    void send(MemberWire::Message message) {
        if (!calm_ && chance(8)) return;
        int copies = !calm_ && chance(5) ? 2 : 1;
        for (int i = 0; i < copies; ++i) {
            std::uint64_t delay = !calm_ && chance(5) ? below(700) : below(15);
            group_.flying.push_back({message, now_ + lr::Duration(1ms) * static_cast<int>(delay)});
        }
    }

    void restart(MemberNode& node) {
        ++counts_.restarts;
        pending_.erase(node.id.value);
        node.restart();
        check(node, {}, in_force(node), nullptr);
    }

    /// Each is another, so that a change is known by its text; nearly always small.
    Membership any_membership() {
        Membership membership;
        for (std::uint64_t id = 1; id <= size; ++id)
            if (chance(50)) membership.members.push_back({{id}, label(), chance(25)});
        return membership;
    }
    std::string label() { return std::to_string(++labels_); }

    static std::string exact(const Membership& membership) {
        std::string words;
        for (const auto* half : {&membership.members, &membership.outgoing}) {
            words += "/";
            for (const Member& member : *half)
                words += std::to_string(member.id.value) + (member.learner ? "l" : "v") +
                         member.address + " ";
        }
        return words;
    }

    /// What is in force by the book: the last one in the log, or that of the snapshot, or the
    /// first.
    static const Membership& in_force(const MemberNode& node) {
        const auto& log = lr::detail::Inspect::log(*node.replica);
        for (Index i = log.last.index; i >= log.base.index + 1; i = i - 1)
            if (const auto* found = std::get_if<Membership>(&log[i].command)) return *found;
        if (node.machine.saved) return node.machine.saved->membership;
        static const Membership none;
        static const Membership first = of({1, 2, 3});
        return node.peers.empty() ? none : first;
    }

    static bool votes(const std::vector<Member>& members, std::uint64_t id) {
        return std::any_of(members.begin(), members.end(), [&](const Member& member) {
            return member.id.value == id && !member.learner;
        });
    }

    /// Whether more than half of the voters are among these; nobody is more than half of nobody.
    static bool majority(const std::vector<Member>& members, const std::set<std::uint64_t>& ids) {
        std::size_t all = 0;
        std::size_t among = 0;
        for (const Member& member : members) {
            if (member.learner) continue;
            ++all;
            among += ids.contains(member.id.value) ? 1 : 0;
        }
        return all == 0 || 2 * among > all;
    }

    /// Nothing, if it is on its disk but in the snapshot, or not there.
    static std::optional<Known> durable_entry(const MemberNode& node, std::uint64_t index) {
        const auto& log = node.disk.durable;
        if (index <= log.last_included.index.value) return std::nullopt;
        std::uint64_t offset = index - log.last_included.index.value - 1;
        if (offset >= log.entries.size()) return std::nullopt;
        return known(log.entries[offset]);
    }

    static std::optional<Known> entry_of(const MemberNode& node, std::uint64_t index) {
        const auto& log = lr::detail::Inspect::log(*node.replica);
        if (index < (log.base.index + 1).value || index > log.last.index.value) return std::nullopt;
        return known(log[Index{index}]);
    }

    static Known known(const ConfigEntry& entry) {
        const auto* membership = std::get_if<Membership>(&entry.command);
        return Known{entry.term.value,
                     membership ? exact(*membership)
                                : std::to_string(std::get_if<Command>(&entry.command)->id)};
    }

    void check(MemberNode& node, Index committed_before, const Membership& in_force_before,
               const Membership* asked) {
        const lr::Status& status = node.boot().status();
        expect(!status.fault, "no replica has a fault");
        const Membership& now = in_force(node);
        for (const lr::Progress& member : status.progress) {
            expect(member.votes == votes(now.members, member.id.value) &&
                       member.votes_outgoing == votes(now.outgoing, member.id.value),
                   "the last membership in the log is in force");
        }
        for (const auto* half : {&now.members, &now.outgoing}) {
            for (const Member& member : *half) {
                bool known = false;
                for (const lr::Progress& each : status.progress)
                    known = known || each.id == member.id;
                expect(known, "the leader knows all members");
            }
        }
        if (status.role == Role::leader) {
            auto [place, first] = leaders_.emplace(status.term.value, node.id.value);
            expect(place->second == node.id.value, "Election Safety");
            counts_.terms += first ? 1 : 0;
        }
        std::uint64_t& end = ends_[node.id.value];
        bool grew = end != std::exchange(end, status.last_log_index.value);
        if (status.role == Role::leader && grew) check_leader(node);
        // A leader appends memberships at the end of a poll.
        check_commit(node, committed_before, in_force_before);
        if (node.machine.saved) check_snapshot(*node.machine.saved);
        check_told(node, asked);
    }

    /// How many memberships in its log, after what anybody knows to be committed, are not the one
    /// before them.
    int changes_in_flight(const MemberNode& node) const {
        const auto& log = lr::detail::Inspect::log(*node.replica);
        std::uint64_t committed = committed_.empty() ? 0 : committed_.rbegin()->first;
        std::string last;
        if (node.machine.saved) last = exact(node.machine.saved->membership);
        if (last.empty()) last = exact({node.peers, {}});
        int changes = 0;
        for (Index i = log.base.index + 1; i <= log.last.index; ++i) {
            const auto* membership = std::get_if<Membership>(&log[i].command);
            if (!membership) continue;
            std::string text = exact(*membership);
            changes += i.value > committed && text != last ? 1 : 0;
            last = text;
        }
        return changes;
    }

    void check_commit(MemberNode& node, Index before, const Membership& now) {
        const lr::Status& status = node.boot().status();
        for (std::uint64_t i = before.value + 1; i <= status.commit_index.value; ++i) {
            std::optional<Known> entry = entry_of(node, i);
            if (!entry && node.disk.delay == 0) entry = durable_entry(node, i);
            if (!entry) continue;  // In the snapshot.
            auto [place, first] = committed_.emplace(i, *entry);
            expect(place->second == *entry, "State Machine Safety: one entry for each index");
            // What a leader commits before it has it on disk may be in its snapshot at once.
            if (!first || (status.role != Role::leader && slow_)) continue;
            ++counts_.committed;
            expect(status.role == Role::leader, "a leader knows first what is committed");
            std::set<std::uint64_t> holders;
            for (const MemberNode& each : group_.nodes) {
                std::optional<Known> held = durable_entry(each, i);
                bool covered = each.disk.durable.last_included.index.value >= i;
                if (covered || (held && *held == *entry)) holders.insert(each.id.value);
            }
            expect(majority(now.members, holders) && majority(now.outgoing, holders),
                   "what is committed is on the disks of both majorities");
            counts_.jointly += now.outgoing.empty() ? 0 : 1;
            counts_.by_strangers += votes(now.members, node.id.value) ? 0 : 1;
        }
    }

    /// Its membership is the last one up to its last entry, where all since then are known.
    void check_snapshot(const MemberMachine::Taken& snapshot) {
        std::uint64_t index = snapshot.last_included.index.value;
        for (auto known = committed_.find(index); known != committed_.end();
             known = committed_.find(--index)) {
            if (known->second.what[0] != '/') continue;
            ++counts_.snapshots;
            return expect(known->second.what == exact(snapshot.membership),
                          "a snapshot has the membership of its last entry");
        }
    }

    /// Leader Completeness: whoever led the last of the terms, so far, holds all that was
    /// committed.
    void check_leader(const MemberNode& node) {
        expect(changes_in_flight(node) <= 1, "one change at a time");
        if (leaders_.rbegin()->second != node.id.value) return;
        for (const auto& [index, known] : committed_) {
            std::optional<Known> entry = entry_of(node, index);
            bool covered = lr::detail::Inspect::log(*node.replica).base.index.value >= index;
            expect(covered || (entry && *entry == known), "Leader Completeness");
        }
    }

    /// Each change that was taken ends in exactly one way.
    void check_told(MemberNode& node, const Membership* asked) {
        if (asked) {
            pending_[node.id.value].insert(exact({asked->members, {}}));
        }
        auto settle = [&](const Membership& membership) {
            return pending_[node.id.value].erase(exact({membership.members, {}})) == 1;
        };
        std::string& in_force_now = in_force_[node.id.value];
        for (const Told& line : std::exchange(node.wire.told, {})) {
            const auto& [membership, state] = line;
            switch (state) {
                case MembershipState::queued:
                    in_force_now = exact(membership);
                    break;
                case MembershipState::applied:
                    committed_memberships_.insert(exact(membership));
                    break;
                case MembershipState::committed:
                    ++counts_.completed;
                    expect(settle(membership), "only what was asked is committed, once");
                    committed_memberships_.insert(exact(membership));
                    break;
                case MembershipState::abandoned_not_leader:
                case MembershipState::abandoned_malformed:
                    ++counts_.refused;
                    expect(settle(membership), "only what was asked is refused");
                    break;
                case MembershipState::abandoned_conflict_with_leader:
                    ++counts_.abandoned;
                    expect(settle(membership), "only what was asked is abandoned, once");
                    abandoned_.insert(exact(membership));
                    break;
                case MembershipState::outcome_unknown:
                    ++counts_.unknown;
                    expect(settle(membership), "only what was asked is unknown, once");
                    break;
                case MembershipState::abandoned_overloaded:
                    ++counts_.abandoned;
                    expect(settle(membership), "only what was asked is abandoned, once");
                    break;
            }
        }
        for (const std::string& gone : abandoned_)
            expect(!committed_memberships_.contains(gone), "what was abandoned is never committed");
        std::size_t open = pending_[node.id.value].size();
        counts_.changes += asked && open > 0 ? 1 : 0;
        expect(open < 2, "a change is taken when the last has ended");
        expect(in_force_now == exact(in_force(node)), "what is in force was told last");
        // By the index of the last membership in the log: it never falls but where that is cut.
        const auto& log = lr::detail::Inspect::log(*node.replica);
        Index at = log.last.index;
        while (at > log.base.index && log[at].command.index() != 0) at = at - 1;
        auto& [last_at, last_text] = tails_[node.id.value];
        counts_.rolled_back += at < last_at || (at == last_at && last_text != in_force_now) ? 1 : 0;
        last_at = at;
        last_text = in_force_now;
    }

    /// All that is in any log from the last known commit on, for whoever must have majorities.
    std::vector<Membership> alive_memberships() const {
        std::vector<Membership> all;
        for (const MemberNode& node : group_.nodes) {
            const auto& log = lr::detail::Inspect::log(*node.replica);
            const Membership* base = node.machine.saved ? &node.machine.saved->membership : nullptr;
            if (base) all.push_back(*base);
            if (!node.peers.empty() && !base) all.push_back({node.peers});
            for (Index i = log.base.index + 1; i <= log.last.index; ++i)
                if (const auto* membership = std::get_if<Membership>(&log[i].command))
                    all.push_back(*membership);
            // It may have heard enough of them, and begin the change though they die now.
            if (const auto* wanted = lr::detail::Inspect::wanted(*node.replica))
                all.push_back(*wanted);
        }
        return all;
    }

    /// Faults end. Of the replicas, some never come back, but a majority of every membership does
    /// that may matter. Then one leads, commits, and changes the membership once more.
    bool heal() {
        calm_ = true;
        group_.split(0);
        for (MemberNode& node : group_.nodes) node.wire.wanted.reset();
        std::vector<Membership> all = alive_memberships();
        std::set<std::uint64_t> core{1, 2, 3, 4, 5, 6};
        for (int tries = 0; tries < 6; ++tries) {
            std::set<std::uint64_t> less = core;
            less.erase(below(size) + 1);
            bool enough = std::all_of(all.begin(), all.end(), [&](const Membership& membership) {
                return majority(membership.members, less) && majority(membership.outgoing, less);
            });
            if (enough) core = less;
        }
        counts_.healed_in_part += core.size() < size ? 1 : 0;
        for (std::uint64_t id = 1; id <= size; ++id)
            if (!core.contains(id)) group_.down.insert(id);
        std::uint64_t last = pass(core, 20);
        expect(last != 0, "Liveness: a majority elects a leader, and it commits");
        if (last == 0) return false;
        // Those who are there, all of them: it takes a majority of what was, and of these.
        Membership final;
        for (std::uint64_t id : core) final.members.push_back({{id}, label(), false});
        for (int tries = 0; tries < 20 && good_; ++tries) {
            MemberNode& leader = group_[last];
            if (exact(in_force(leader)) == exact(final)) break;
            leader.wire.wanted = final;
            last = pass(core, 2);
            if (last == 0) break;
        }
        expect(last != 0 && exact(in_force(group_[last])) == exact(final),
               "Liveness: a change that is possible is made");
        if (!good_) return false;
        expect(pass(core, 20) != 0, "Liveness: it goes on after that");
        for (std::uint64_t id : core)
            expect(group_[id].machine.applied == group_[*core.begin()].machine.applied,
                   "all have applied the same");
        for (std::uint64_t id : core) expect(pending_[id].empty(), "each change has ended");
        return good_;
    }

    /// Some election timeouts pass; the leader whose transition got applied by then, or 0.
    std::uint64_t pass(const std::set<std::uint64_t>& core, int timeouts) {
        std::uint64_t leader = 0;
        Term term;
        for (lr::Time end = now_ + timeouts * lr::Duration(1s); now_ < end && good_;) {
            now_ += 10ms;
            for (std::uint64_t id : core) poll(group_[id]);
            std::uint64_t leads = group_leader(core);
            if (leads == 0 || group_[leads].boot().status().term == term) continue;
            leader = leads;
            term = group_[leads].boot().status().term;
            group_[leads].machine.pending = {{++commands_, commands_}};
        }
        if (leader == 0 || group_leader(core) != leader) return 0;
        const auto& applied = group_[leader].machine.applied;
        return std::find(applied.begin(), applied.end(), commands_) != applied.end() ? leader : 0;
    }

    std::uint64_t group_leader(const std::set<std::uint64_t>& core) {
        std::uint64_t leader = 0;
        for (std::uint64_t id : core) {
            const lr::Status& status = group_[id].boot().status();
            if (status.role != Role::leader) continue;
            if (leader == 0 || status.term > group_[leader].boot().status().term) leader = id;
        }
        return leader;
    }

    std::mt19937_64 random_;
    lr::Time split_until_;
    Counts& counts_;
    MemberGroup group_;
    bool slow_;  // Disks take their time.
    lr::Time now_{};
    bool calm_ = false;
    bool good_ = true;
    std::uint64_t commands_ = 0;
    std::uint64_t labels_ = 0;
    std::map<std::uint64_t, std::uint64_t> leaders_;          // By term.
    std::map<std::uint64_t, Known> committed_;                // By index.
    std::map<std::uint64_t, std::set<std::string>> pending_;  // What a replica took, by its id.
    std::map<std::uint64_t, std::uint64_t> ends_;             // Of its log, by replica.
    std::map<std::uint64_t, std::pair<Index, std::string>> tails_;  // By replica: see rolled_back.
    std::map<std::uint64_t, std::string> in_force_;  // What was told last, by replica.
    std::set<std::string> abandoned_;
    std::set<std::string> committed_memberships_;
};

}  // namespace

TEST_CASE("in a storm of losses, repetitions, crashes and changes, all that must hold does") {
    const char* schedules = std::getenv("LITTLE_RAFT_SCHEDULES");
    const char* seeds = std::getenv("LITTLE_RAFT_SEED");
    constexpr std::uint64_t full_count = 40;
    std::uint64_t count = schedules ? std::strtoull(schedules, nullptr, 10) : full_count / one_in;
    std::uint64_t first = seeds ? std::strtoull(seeds, nullptr, 10) : 1;
    Storm::Counts counts;
    const std::pair<std::string, const std::uint64_t&> table[]{
        {"changes begun", counts.changes},
        {"changes made where they were asked for", counts.completed},
        {"changes abandoned", counts.abandoned},
        {"changes refused", counts.refused},
        {"memberships cut off", counts.rolled_back},
        {"snapshots installed", counts.installed},
        {"snapshots whose membership is known otherwise", counts.snapshots},
        {"terms with a leader", counts.terms},
        {"restarts", counts.restarts},
        {"entries committed", counts.committed},
        {"entries committed by two majorities", counts.jointly},
        {"entries committed by a leader that is no voter", counts.by_strangers},
        {"leaders that were elected without a vote of their own", counts.elected_from_without},
        {"healed with some who never came back", counts.healed_in_part},
    };
    const auto is_covered = [&](const auto& row) { return row.second > count / 10; };
    // A shortened run may miss a rare event, and then continues with the seeds of a full run.
    for (std::uint64_t run = 0;
         run < count || (run < full_count && !std::ranges::all_of(table, is_covered)); ++run) {
        const std::uint64_t seed = first + run;
        CAPTURE(seed);
        if (!Storm(seed, counts).run(10000)) return;
    }
    for (const auto& row : table) {
        MESSAGE(row.first, ": ", row.second);
        CHECK_MESSAGE(is_covered(row), row.first);
    }
}
