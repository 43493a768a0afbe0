// What the tests of single parts share: calls that record their end, and a cluster view that the
// test controls.
#pragma once

#include <doctest/doctest.h>

#include "little_raft/node/api/request.hpp"
#include "little_raft/node/cluster/outcome.hpp"
#include "little_raft/node/transport/cluster_view.hpp"
#include "little_raft/node/util/address.hpp"
#include "little_raft/node/util/logger.hpp"
#include "little_raft_testing/random.hpp"

namespace part_tests {

using namespace little_raft;
using namespace little_raft::node;
using namespace little_raft::node::detail;
using namespace std::chrono_literals;
using little_raft::testing::Random;

inline bool contains(std::string_view text, std::string_view part) {
    return text.find(part) != text.npos;
}

/// How a call or an operator's request has ended. It outlives that call.
struct Ending {
    CallEnd of_call() {
        return [this](const NodeError* error, std::string_view answer) {
            constexpr const char* kinds[] = {"not_done", "unknown", "refused", "threw"};
            note(error ? kinds[error->kind] : "done", error ? error->what() : answer);
        };
    }
    OnOutcome of_request() {
        return [this](const Outcome& outcome) {
            constexpr const char* kinds[] = {"done", "refused", "try_again", "unknown"};
            note(kinds[outcome.kind], outcome.why + outcome.obstacle);
        };
    }
    Call call(Call::Kind call_kind, Time deadline = never, std::string bytes = {}) {
        return {call_kind, std::move(bytes), {}, deadline, of_call()};
    }

    bool is_open() const { return kind == "open"; }
    bool is(std::string_view expected_kind, std::string_view words) const {
        return kind == expected_kind && contains(text, words);
    }

    std::string kind = "open";
    std::string text;  ///< The answer, or the reason of the failure.

 private:
    void note(const char* new_kind, std::string_view new_text) {
        CHECK(is_open());
        kind = new_kind;
        text = new_text;
    }
};

struct RecordedLog {
    Logger logger() {
        return {[this](const node::Event& event) { lines.emplace_back(event.text); }};
    }
    int count(std::string_view words) const {
        int found = 0;
        for (const std::string& line : lines) found += contains(line, words);
        return found;
    }

    std::vector<std::string> lines;
};

/// In the simulated network, this is computer `id`.
inline Address address_of(std::uint64_t id) { return {"127.0.0." + std::to_string(id), 7000}; }
inline Member voter(std::uint64_t id) { return {{id}, address_of(id).text()}; }
inline Member learner(std::uint64_t id) { return {{id}, address_of(id).text(), true}; }

inline const std::vector<Member> three_voters{voter(1), voter(2), voter(3)};

/// Such as "1 2 3L", where L marks a learner.
inline std::string describe_members(const std::vector<Member>& members) {
    std::string text;
    for (const Member& member : members)
        text += " " + std::to_string(member.id.value) + (member.learner ? "L" : "");
    return text.empty() ? text : text.substr(1);
}

/// The view of replica 1. The test takes the place of the Replica and of the connections.
struct ScriptedView : ClusterView<Address> {
    ScriptedView()
        : ClusterView({1}, {[this](ReplicaId id) { return !disconnected.contains(id.value); },
                            [this] { return is_refused_as_removed; }}) {}

    void report(const Membership& membership, MembershipState state) {
        if (state == MembershipState::queued) roster_.enter(membership);
        if (state == MembershipState::applied) roster_.settle(membership);
        on_membership(membership, state);
    }
    void establish(const Membership& membership) {
        using enum TransitionState;
        for (const MembershipState state : {queued, committed, applied}) report(membership, state);
    }
    /// Goes through the joint membership.
    void change_to(const std::vector<Member>& members) {
        establish({members, membership().members});
        establish({members});
    }

    std::set<std::uint64_t> disconnected;
    bool is_refused_as_removed = false;
};

/// The part of a machine that remembers who has been a member.
struct MemberIds {
    void note_members(const Membership& membership) {
        for (const Member& member : membership.members) ids.insert(member.id);
    }
    bool was_member(ReplicaId id) const { return ids.contains(id); }

    std::set<ReplicaId> ids;
};

/// Of replica 1 among three voters, in term 1.
inline Status status_with_leader(std::uint64_t leader) {
    Status status;
    status.id = {1};
    status.term = {1};
    status.leader = ReplicaId{leader};
    status.role = leader == 1 ? Role::leader : Role::follower;
    for (const Member& member : three_voters)
        status.progress.push_back({.id = member.id, .votes = true});
    return status;
}

}  // namespace part_tests
