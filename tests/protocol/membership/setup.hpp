// What the tests of membership share: user types whose members change, and replicas and groups of
// them.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../../support/sanitized.hpp"
#include "../../support/support.hpp"
#include "../../testing/little_raft_testing/model/inspect.hpp"

using namespace support;
using lr::AppendEntriesResponse;
using lr::LogPosition;
using lr::Member;
using lr::Membership;
using lr::MembershipState;
using lr::RequestVote;
using lr::RequestVoteResponse;
using lr::Role;
using lr::TimeoutNow;
using lr::TransitionState;

namespace {

using Append = lr::AppendEntries<Command, Membership>;
using Install = lr::InstallSnapshot<std::string, Membership>;
using ConfigEntry = lr::Entry<Command, Membership>;
using Ids = std::vector<std::uint64_t>;

/// As support::Machine, but its snapshots say who the members are.
struct MemberMachine : Machine {
    using Taken = lr::Snapshot<std::string, Membership>;

    std::optional<Taken> saved;
    std::vector<std::uint64_t> read;
    std::vector<std::size_t> seen;  // How many transitions each read saw.
    std::vector<std::uint64_t> abandoned;
    std::vector<std::uint64_t> asked;

    std::optional<Taken> get_snapshot() { return saved; }
    std::string create_snapshot(Index index, Term term, const Membership& membership) {
        saved = {{term, index}, Machine::create_snapshot(index, term), membership};
        return saved->data;
    }
    void set_snapshot(const Taken& snapshot) {
        Machine::set_snapshot({snapshot.last_included, snapshot.data});
        saved = snapshot;
    }

    using Read = std::uint64_t;
    std::vector<Read> get_pending_reads() { return std::exchange(asked, {}); }
    void apply_read(const Read& id) {
        read.push_back(id);
        seen.push_back(applied.size());
    }
    void abandon_read(const Read& id) { abandoned.push_back(id); }
};

/// A sync ends when it was asked for so many more times, meanwhile the replica goes on.
struct MemberDisk : DiskOf<Membership> {
    std::uint64_t delay = 0;
    std::uint64_t asked = 0;

    std::optional<bool> sync() {
        if (asked++ < delay) return std::nullopt;
        asked = 0;
        return DiskOf::sync();
    }
    void crash() {
        asked = 0;
        DiskOf::crash();
    }
};

struct Told {
    Membership membership;
    MembershipState state;
};

struct MemberWire {
    using Message = lr::MessageOf<MemberMachine, Membership>;

    std::vector<Message> inbox;
    std::vector<Message> sent;
    std::vector<std::optional<ReplicaId>> leaders;
    std::optional<ReplicaId> transfer_to;
    std::optional<Membership> wanted;
    std::vector<Told> told;
    std::set<std::uint64_t> awaited;

    void send_message(ReplicaId, Message message) { sent.push_back(std::move(message)); }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId> leader) { leaders.push_back(leader); }
    std::optional<ReplicaId> get_pending_transfer() { return std::exchange(transfer_to, {}); }
    std::optional<Membership> get_pending_membership() { return std::exchange(wanted, {}); }
    void register_membership(const Membership& membership, MembershipState state) {
        told.push_back({membership, state});
    }
    void register_raft_event(const lr::RaftEvent& event) {
        if (event.name == "change_waits") awaited.insert(event.peer->value);
    }
};

inline std::vector<Member> members_of(const Ids& voters, const Ids& learners = {}) {
    std::vector<Member> members;
    for (std::uint64_t id : voters) members.push_back({{id}, "at " + std::to_string(id), false});
    for (std::uint64_t id : learners) members.push_back({{id}, "at " + std::to_string(id), true});
    return members;
}

/// Alone it is a newcomer.
struct MemberNode : NodeOf<MemberMachine, MemberDisk, MemberWire, Member> {
    explicit MemberNode(std::uint64_t self, const Ids& others, Options chosen = {})
        : NodeOf(self, {}, std::move(chosen)) {
        if (others.empty()) return;
        Ids ids{self};
        for (std::uint64_t other : others)
            if (other != self) ids.push_back(other);
        peers = members_of(ids);
    }
};

inline Membership of(const Ids& voters, const Ids& learners = {}) {
    return {members_of(voters, learners)};
}

/// "1 2 l3 <- 1 2": voters 1 and 2, 3 as a learner; going out: 1 and 2.
inline std::string text(const Membership& membership) {
    std::string words;
    for (const auto* half : {&membership.members, &membership.outgoing}) {
        if (half == &membership.outgoing && !half->empty()) words += " <-";
        for (const Member& member : *half) {
            if (!words.empty()) words += " ";
            words += (member.learner ? "l" : "") + std::to_string(member.id.value);
        }
    }
    return words;
}

inline const char* text(MembershipState state) {
    switch (state) {
        case MembershipState::queued:
            return "queued";
        case MembershipState::committed:
            return "committed";
        case MembershipState::applied:
            return "applied";
        case MembershipState::abandoned_not_leader:
            return "not leader";
        case MembershipState::abandoned_overloaded:
            return "overloaded";
        case MembershipState::abandoned_conflict_with_leader:
            return "abandoned";
        case MembershipState::abandoned_malformed:
            return "malformed";
        case MembershipState::outcome_unknown:
            return "unknown";
    }
    return "?";
}

/// What it was told of memberships since the last call.
inline std::vector<std::string> told(MemberNode& node) {
    std::vector<std::string> lines;
    for (const Told& line : std::exchange(node.wire.told, {}))
        lines.push_back(text(line.membership) + ": " + text(line.state));
    return lines;
}

using Lines = std::vector<std::string>;

/// Who votes now, and who votes in what goes out, as the replica sees it; its own id first.
inline std::string voters(MemberNode& node) {
    std::string now;
    std::string before;
    std::vector<lr::Progress> progress = node.status().progress;
    std::sort(progress.begin() + 1, progress.end(),
              [](const auto& a, const auto& b) { return a.id < b.id; });
    for (const lr::Progress& member : progress) {
        now += (member.votes ? " " : " l") + std::to_string(member.id.value);
        if (member.votes_outgoing) before += " " + std::to_string(member.id.value);
    }
    return now.substr(1) + (before.empty() ? "" : " <-" + before);
}

inline Index last(MemberNode& node) { return node.status().last_log_index; }

/// All that it has is answered by these.
inline void acknowledge(MemberNode& node, const Ids& ids) {
    std::vector<MemberWire::Message> answers;
    for (std::uint64_t id : ids) {
        answers.push_back(
            node.from(id, node.status().term.value, AppendEntriesResponse{true, last(node), {}}));
    }
    node.poll(std::move(answers));
    node.poll();
}

/// Replica 1, which leads the others in term 1, with its first entry committed. The learners have
/// it too, so a change that gives them votes begins at once.
inline MemberNode leading(const Ids& others = {2, 3}, const Ids& learners = {}) {
    MemberNode node(1, others);
    for (const Member& learner : members_of({}, learners)) node.peers.push_back(learner);
    if (!learners.empty()) node.restart();
    node.elect();
    acknowledge(node, others);
    acknowledge(node, learners);
    REQUIRE(node.status().role == Role::leader);
    REQUIRE(node.status().commit_index == Index{1});
    node.sent();
    told(node);
    return node;
}

/// It is taken at the end of a poll, and sent in the next.
inline void ask(MemberNode& node, const Membership& membership) {
    node.wire.wanted = membership;
    node.poll();
    node.poll();
}

inline ConfigEntry config(std::uint64_t term, Membership membership) {
    return {Term{term}, std::move(membership)};
}

inline ConfigEntry command(std::uint64_t term, std::uint64_t id) {
    return {Term{term}, Command{id, id}};
}

/// A follower of 2, in term 1, that has these entries, as many of them committed as that.
inline MemberNode following(const Ids& others, std::vector<ConfigEntry> entries,
                            std::uint64_t commit = 0, std::uint64_t id = 1) {
    MemberNode node(id, others);
    node.poll({node.from(2, 1, Append{{}, Index{commit}, std::move(entries)})});
    node.sent();
    return node;
}

/// Whether it asks others for their votes when it hears from nobody.
inline bool campaigns(MemberNode& node) {
    node.sent();
    node.time_out();
    node.poll();
    return !node.sent_of<RequestVote>().empty();
}

/// Replicas 1, 2, 3 ..., the first of which begin as a cluster; the rest are newcomers.
struct MemberGroup : GroupOf<MemberNode> {
    std::uint64_t commands = 0;
    lr::Duration patience = 200ms;

    MemberGroup(std::uint64_t members, std::uint64_t newcomers, MemberNode::Options options = {})
        : GroupOf(0, options) {
        for (std::uint64_t id = 1; id <= members + newcomers; ++id) {
            nodes.emplace_back(id, Ids{}, options);
            if (id > members) continue;
            Ids ids;
            for (std::uint64_t other = 1; other <= members; ++other) ids.push_back(other);
            nodes.back().peers = members_of(ids);
        }
    }

    /// The one that leads: one that was cut off may think so, too, until its deadline.
    MemberNode& head() {
        REQUIRE(leader() != 0);
        return (*this)[leader()];
    }

    /// Asks the leader, and lets it take its course.
    void change(const Membership& membership) {
        head().wire.wanted = membership;
        REQUIRE(advance(patience / 2));
    }

    /// Whether all of these apply what the leader is given now.
    bool works(const Ids& ids) {
        std::uint64_t id = ++commands;
        head().machine.pending.push_back({id, id});
        if (!advance(patience)) return false;
        return std::all_of(ids.begin(), ids.end(), [&](std::uint64_t each) {
            const auto& applied = (*this)[each].machine.applied;
            return !applied.empty() && applied.back() == id;
        });
    }

    /// Whether all of these have this membership in force, and know that it is committed.
    bool agree(const Ids& ids, const std::string& expected) {
        return std::all_of(ids.begin(), ids.end(), [&](std::uint64_t id) {
            std::string queued;
            std::string applied;
            for (const Told& line : (*this)[id].wire.told) {
                if (line.state == MembershipState::queued) queued = text(line.membership);
                if (line.state == MembershipState::applied) applied = text(line.membership);
            }
            return queued == expected && applied == expected;
        });
    }
};

}  // namespace
