// Changes of the members from their beginning to their end, in groups of real replicas.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "setup.hpp"

// ----- Groups in virtual time --------------------------------------------------------------------

namespace {

inline std::string lasting(MemberGroup& group, std::uint64_t id) {
    const auto& told = group[id].wire.told;
    return told.empty() ? "" : text(told.back().membership) + ": " + text(told.back().state);
}

/// All subsets of 1 to 4 with a voter, each id being no member, a voter or a learner.
inline std::vector<Membership> all_memberships() {
    std::vector<Membership> all;
    for (unsigned code = 0; code < 81; ++code) {
        Ids by_kind[3];
        unsigned rest = code;
        for (std::uint64_t id = 1; id <= 4; ++id, rest /= 3) by_kind[rest % 3].push_back(id);
        if (!by_kind[1].empty()) all.push_back(of(by_kind[1], by_kind[2]));
    }
    return all;
}

}  // namespace

TEST_CASE("[PhD 4.3]: any set changes into any other, in one step for who asks") {
    const auto all = all_memberships();
    std::uint64_t changes = 0;
    std::uint64_t handed_over = 0;
    for (const Membership& from : all) {
        for (std::size_t i = changes % 3; i < all.size(); i += 3) {  // A third of all pairs.
            const Membership& to = all[i];
            MemberGroup group(0, 4);
            std::uint64_t first = 0;
            Ids reached;
            for (const Member& member : from.members)
                if (!member.learner && first == 0) first = member.id.value;
            for (const Member& member : to.members) reached.push_back(member.id.value);
            for (const Member& member : from.members) group[member.id.value].peers = from.members;
            CAPTURE(text(from));
            CAPTURE(text(to));
            REQUIRE(group.elect(first));
            REQUIRE(group.works({first}));
            group.change(to);
            bool good = group.agree(reached, text(to)) && group.works(reached);
            CHECK(good);
            ++changes;
            handed_over += group.leader() == first ? 0 : 1;
            if (!good) return;
        }
    }
    CHECK(changes > 1000);
    CHECK(handed_over > 300);
}

TEST_CASE(
    "whoever joins learns of all others, addresses and all, and those removed that they are") {
    MemberGroup group(3, 2);
    REQUIRE(group.elect(1));
    REQUIRE(group.works({1, 2, 3}));
    CHECK(group[4].machine.applied.empty());
    group.change(of({1, 2, 4, 5}));
    CHECK(group.agree({1, 2, 3, 4, 5}, "1 2 4 5"));
    for (std::uint64_t id : Ids{1, 2, 3, 4, 5}) {
        for (const Member& member : group[id].wire.told.back().membership.members)
            CHECK(member.address == "at " + std::to_string(member.id.value));
    }
    CHECK(group.works({1, 2, 4, 5}));
    CHECK(voters(group[4]) == "4 1 2 5");
    CHECK(group.leader() == 1);
}

TEST_CASE("[PhD 4.2.1]: a new replica catches up as a learner, and is promoted then") {
    MemberGroup group(3, 1, {.snapshot_delta = 5, .snapshot_trailing = 0});
    REQUIRE(group.elect(1));
    for (int i = 0; i < 20; ++i) REQUIRE(group.works({1, 2, 3}));
    group.isolate(2);
    group.change(of({1, 2, 3}, {4}));
    CHECK(group.agree({1, 3, 4}, "1 2 3 l4"));
    CHECK(group.works({1, 3, 4}));
    CHECK(group[4].machine.set_snapshot_calls > 0);
    CHECK(group[4].machine.applied == group[1].machine.applied);
    group.isolate(3);
    CHECK_FALSE(group.works({1}));  // The learner does not stand in for a voter.
    group.cut.clear();
    REQUIRE(group.advance(3s));
    CHECK(group.works({1, 2, 3, 4}));
    group.change(of({1, 2, 3, 4}));
    CHECK(group.agree({1, 2, 3, 4}, "1 2 3 4"));
    group.isolate(2);
    CHECK(group.works({group.leader(), 3, 4}));
}

TEST_CASE("a voter becomes a learner, follows on, and elects nobody") {
    MemberGroup group(3, 0);
    REQUIRE(group.elect(1));
    group.change(of({1, 2}, {3}));
    CHECK(group.agree({1, 2, 3}, "1 2 l3"));
    CHECK(group.works({1, 2, 3}));
    group.down = {1};
    REQUIRE(group.advance(10s));
    CHECK(group[2].status().role != Role::leader);  // Of two voters one is left.
    CHECK(group[3].status().role == Role::follower);
    group.down.clear();
    REQUIRE(group.advance(5s));
    CHECK(group.works({1, 2, 3}));
}

TEST_CASE(
    "[PhD 4.2.2]: a leader that is removed hands over at once, and is no trouble afterwards") {
    MemberGroup group(3, 0);
    REQUIRE(group.elect(1));
    REQUIRE(group.works({1, 2, 3}));
    lr::Time before = group[1].now;
    group[1].wire.wanted = of({2, 3});
    REQUIRE(group.settle());
    std::uint64_t next = group.leader();
    CHECK(next != 1);
    CHECK(next != 0);
    CHECK(group[1].now == before);  // In no time.
    CHECK(group[next].status().term == Term{2});
    CHECK(lasting(group, 1) == "2 3: applied");
    REQUIRE(group.advance(20s));
    CHECK(group.leader() == next);
    CHECK(group[next].status().term == Term{2});
    CHECK(group[1].status().term <= Term{2});
    CHECK(group.works({2, 3}));
}

TEST_CASE(
    "regression: a removed leader handed over before it heard what became of its last entries") {
    MemberNode node = leading();
    ask(node, of({2, 3}));
    auto success = [&](std::uint64_t from, std::uint64_t index) {
        return node.from(from, 1, AppendEntriesResponse{true, Index{index}, {}});
    };
    node.poll({success(2, 2), success(3, 2)});
    REQUIRE(last(node) == Index{3});  // It leaves the joint membership.
    node.machine.pending = {{8, 8}};
    node.poll();
    node.sent();
    node.poll({success(2, 4), success(3, 3)});
    node.poll();
    REQUIRE(node.status().commit_index == Index{3});  // It is removed.
    CHECK(node.sent_of<lr::TimeoutNow>().empty());
    CHECK(node.machine.states_of(8) == std::vector{TransitionState::queued});
    node.poll({success(3, 4)});
    node.poll();
    CHECK(node.sent_of<lr::TimeoutNow>().size() == 1);
    CHECK(node.machine.states_of(8) == std::vector{TransitionState::queued,
                                                   TransitionState::committed,
                                                   TransitionState::applied});
}

TEST_CASE("regression: whoever came with no peers forgot in a restart that it may have to lead") {
    // The joint membership is in the snapshot alone, and what it leads to may not be committed.
    for (bool learner : {false, true}) {
        CAPTURE(learner);
        MemberNode node(2, {});
        Membership joint{members_of({3}), learner ? members_of({1}, {2}) : members_of({2})};
        node.machine.saved = {{Term{1}, Index{3}}, "", joint};
        node.disk.written = {Term{1}, std::nullopt, {Term{1}, Index{3}}, {config(1, of({3}))}};
        node.disk.durable = node.disk.written;
        node.poll();
        REQUIRE_FALSE(node.status().fault);
        CHECK(campaigns(node) == !learner);
    }
}

TEST_CASE("voters whom nobody can reach learn first, and do not stop the cluster") {
    MemberGroup group(3, 3);
    REQUIRE(group.elect(1));
    REQUIRE(group.works({1, 2, 3}));
    for (std::uint64_t id : Ids{4, 5, 6}) group.isolate(id);
    group.change(of({1, 2, 3, 4, 5, 6}));
    CHECK(group.works({1, 2, 3}));
    REQUIRE(group.advance(10s));
    CHECK(lasting(group, 1) == "1 2 3 4 5 6: overloaded");
    CHECK(group.leader() == 1);
    CHECK(group.works({1, 2, 3}));
    group.cut.clear();
    group.change(of({1, 2, 3, 4, 5, 6}));
    CHECK(group.agree({1, 2, 3, 4, 5, 6}, "1 2 3 4 5 6"));
    CHECK(group.works({1, 2, 3, 4, 5, 6}));
}

TEST_CASE("a change that waits for its voters ends when its leader loses its office") {
    MemberGroup group(3, 2);
    REQUIRE(group.elect(1));
    REQUIRE(group.works({1, 2, 3}));
    for (std::uint64_t id : Ids{4, 5}) group.isolate(id);
    group.change(of({1, 4, 5}));
    group.isolate(1);
    REQUIRE(group.advance(5s));
    CHECK(lasting(group, 1) == "1 4 5: not leader");
    group.cut.clear();
    REQUIRE(group.advance(2s));
    CHECK(group.agree({1, 2, 3}, "1 2 3 l4 l5"));
    CHECK(group.works({1, 2, 3, 4, 5}));
}

TEST_CASE("one absent voter does not make the others learn") {
    MemberGroup group(3, 1);
    REQUIRE(group.elect(1));
    REQUIRE(group.works({1, 2, 3}));
    group.isolate(4);
    group.change(of({1, 2, 4}));
    CHECK(group.agree({1, 2}, "1 2 4"));
    CHECK(group.works({1, 2}));
}

TEST_CASE("whoever is removed hears of it, also when one replica is left") {
    for (std::uint64_t members : Ids{2, 3}) {
        CAPTURE(members);
        MemberGroup group(members, 0);
        REQUIRE(group.elect(1));
        REQUIRE(group.works({1, 2}));
        SUBCASE("at once") { group.change(of({1})); }
        SUBCASE("when its link works again") {
            group.isolate(2);
            group.change(members == 2 ? of({1, 2}) : of({1}));
            REQUIRE(group.advance(members == 2 ? 100ms : 20s));
            group.cut.clear();
            if (members == 2) {
                REQUIRE(group.advance(3s));
                group.change(of({1}));
            }
        }
        REQUIRE(group.advance(3s));
        CHECK(group.agree({1, 2}, "1"));
        CHECK(group[1].status().progress.size() == 1);
        CHECK(group.works({1}));
    }
}

TEST_CASE("a membership of tens of thousands is refused, because it would take seconds") {
    MemberNode node = leading();
    Ids many;
    for (std::uint64_t id = 1; id <= 64'000; ++id) many.push_back(id);
    ask(node, of(many));
    REQUIRE(node.wire.told.size() == 1);
    CHECK(node.wire.told[0].state == MembershipState::abandoned_malformed);
    CHECK(voters(node) == "1 2 3");
}

TEST_CASE("[PhD 4.2.3]: a removed follower that does not know it does not disturb the rest") {
    MemberGroup group(4, 0);
    REQUIRE(group.elect(1));
    REQUIRE(group.works({1, 2, 3, 4}));
    group.isolate(4);
    group.change(of({1, 2, 3}));
    CHECK(group.agree({1, 2, 3}, "1 2 3"));
    CHECK(lasting(group, 4).substr(0, 7) == "1 2 3 4");
    REQUIRE(group.advance(70s));  // For a minute the leader would tell it.
    group.cut.clear();
    std::uint64_t asked = 0;
    group.on_sent = [&](MemberNode& node, const MemberWire::Message& message) {
        asked += node.id.value == 4 && std::holds_alternative<RequestVote>(message.body) ? 1 : 0;
    };
    REQUIRE(group.advance(20s));
    CHECK(asked > 10);  // It did try.
    CHECK(group.leader() == 1);
    CHECK(group[1].status().term == Term{1});
    CHECK(group[4].status().term == Term{1});
    CHECK(group.works({1, 2, 3}));
}

TEST_CASE("a leader that ends inside the joint membership leaves it to the next") {
    for (unsigned reached = 0; reached < 16; ++reached) {  // Of 2, 3, 4 and 5.
        CAPTURE(reached);
        MemberGroup group(3, 2);
        REQUIRE(group.elect(1));
        REQUIRE(group.works({1, 2, 3}));
        for (std::uint64_t id = 2; id <= 5; ++id) {
            if ((reached >> (id - 2) & 1) == 0) group.cut.emplace(1, id);
            group.cut.emplace(id, 1);  // Nothing is committed.
        }
        group[1].wire.wanted = of({1, 4, 5});
        REQUIRE(group.advance(50ms));
        group.isolate(1);
        group.down = {1};
        group.cut.clear();
        REQUIRE(group.advance(10s));
        group.down.clear();
        REQUIRE(group.advance(5s));
        std::uint64_t leads = group.leader();
        REQUIRE(leads != 0);
        bool joint = voters(group[leads]).find("<-") != std::string::npos;
        CHECK_FALSE(joint);
        bool changed = group.agree({1, 4, 5}, "1 4 5");
        bool stayed = group.agree({1, 2, 3}, "1 2 3") || group.agree({1, 2, 3}, "1 2 3 l4 l5");
        CHECK((changed || stayed));
        CHECK(group.works(changed ? Ids{1, 4, 5} : Ids{1, 2, 3}));
    }
}

TEST_CASE("the process may end at any point of a change: what comes back goes on") {
    // In each run one more poll is made before all end at once.
    std::set<std::string> seen;
    for (int polls = 0; polls < 60; ++polls) {
        CAPTURE(polls);
        MemberGroup group(3, 1, {.snapshot_delta = 2, .snapshot_trailing = 0});
        REQUIRE(group.elect(1));
        REQUIRE(group.works({1, 2, 3}));
        group[1].wire.wanted = of({2, 4}, {3});
        for (int i = 0; i < polls; ++i) {
            MemberNode& node = group.nodes[static_cast<std::size_t>(i) % 4];
            node.poll();
            group.collect(node);
            group.deliver();
        }
        for (MemberNode& node : group.nodes) {
            seen.insert(voters(node));
            node.restart();
        }
        group.flying.clear();
        REQUIRE(group.advance(10s));
        std::uint64_t leads = group.leader();
        REQUIRE(leads != 0);
        bool changed = group.works({2, 3, 4});
        CHECK((changed || group.works({1, 2, 3})));
        CHECK(voters(group[group.leader()]).find("<-") == std::string::npos);
    }
    CHECK(seen.size() > 5);
}

TEST_CASE("a disk that was lost is replaced by way of a change, under another id") {
    MemberGroup group(3, 1);
    REQUIRE(group.elect(1));
    for (int i = 0; i < 5; ++i) REQUIRE(group.works({1, 2, 3}));
    group[3].disk = {};
    group[3].machine.saved = {};
    group[3].restart();
    REQUIRE(group.advance(1s));
    bool lost = false;
    for (const lr::Progress& member : group[1].status().progress)
        lost = lost || (member.id == ReplicaId{3} && member.lost);
    CHECK(lost);
    group.down = {3};
    group.change(of({1, 2, 4}));
    CHECK(group.agree({1, 2, 4}, "1 2 4"));
    CHECK(group.works({1, 2, 4}));
    CHECK(group[4].machine.applied == group[1].machine.applied);
}

TEST_CASE("groups of even size and of one work, and a group that shrinks to one commits at once") {
    MemberGroup group(2, 2);
    REQUIRE(group.elect(1));
    group.change(of({1, 2, 3, 4}));
    CHECK(group.works({1, 2, 3, 4}));
    group.down = {3, 4};
    CHECK_FALSE(group.works({1, 2}));  // Half is no majority.
    group.down.clear();
    REQUIRE(group.advance(5s));
    CHECK(group.works({1, 2, 3, 4}));
    std::uint64_t leads = group.leader();
    group.change(of({leads}));
    CHECK(group.agree({leads}, std::to_string(leads)));
    for (std::uint64_t id = 1; id <= 4; ++id)
        if (id != leads) group.down.insert(id);
    CHECK(group.works({leads}));
}

TEST_CASE("reads go on through a change, and see all that was applied before they came") {
    for (lr::Duration lease : {(lr::Duration::max)(), lr::Duration(10ms)}) {
        MemberGroup group(3, 2, {.lease_reads = lease});
        REQUIRE(group.elect(1));
        std::vector<std::size_t> at_least{0};  // By read.
        for (const Membership& next : {of({1, 2, 3, 4, 5}), of({4, 5}, {1}), of({1, 2, 3})}) {
            group.head().wire.wanted = next;
            for (int i = 0; i < 20; ++i) {
                group.head().machine.pending.push_back({at_least.size(), 0});
                std::size_t applied = 0;
                for (MemberNode& node : group.nodes)
                    applied = std::max(applied, node.machine.applied.size());
                for (MemberNode& node : group.nodes) {
                    node.machine.asked.push_back(at_least.size());
                    at_least.push_back(applied);
                }
                REQUIRE(group.advance(5ms));
            }
        }
        std::uint64_t read = 0;
        std::uint64_t abandoned = 0;
        for (MemberNode& node : group.nodes) {
            for (std::size_t i = 0; i < node.machine.read.size(); ++i)
                CHECK(node.machine.seen[i] >= at_least[node.machine.read[i]]);
            read += node.machine.read.size();
            abandoned += node.machine.abandoned.size();
        }
        CHECK(read > at_least.size() / 2);
        CHECK(read + abandoned < at_least.size());
        CHECK(group.head().machine.applied.size() > 20);
    }
}

TEST_CASE("a change does not wait for disks that take their time, and is acknowledged after them") {
    MemberNode follower(1, {2, 3});
    follower.disk.delay = 3;
    follower.poll(
        {follower.from(2, 1, Append{{}, {}, {config(1, {members_of({1, 4}), members_of({1})})}})});
    CHECK(voters(follower) == "1 4 <- 1");  // In force.
    CHECK(follower.sent_of<AppendEntriesResponse>().empty());
    for (int i = 0; i < 4; ++i) follower.poll();
    REQUIRE(follower.disk.durable.entries.size() == 1);
    CHECK(follower.sent_of<AppendEntriesResponse>().size() == 1);
    MemberNode node = leading();
    node.disk.delay = 1000;
    ask(node, of({1, 2, 4}));
    acknowledge(node, {2, 3, 4});
    CHECK(node.disk.durable.entries.size() == 1);
    CHECK(last(node) == Index{3});  // Majorities without it have the joint one.
    CHECK(voters(node) == "1 2 l3 4");
    acknowledge(node, {2, 4});
    CHECK(told(node).back() == "1 2 4: applied");
}

TEST_CASE("any change is made though all disks take their time, and survives the end of all") {
    for (std::uint64_t delay : Ids{1, 3, 7}) {
        MemberGroup group(3, 2, {.snapshot_delta = 3, .snapshot_trailing = 0});
        REQUIRE(group.elect(1));
        for (MemberNode& node : group.nodes) node.disk.delay = delay;
        group.patience = 3s;
        REQUIRE(group.works({1, 2, 3}));
        group.change(of({2, 4}, {5}));
        CHECK(group.agree({2, 4, 5}, "2 4 l5"));
        CHECK(group.works({2, 4, 5}));
        for (MemberNode& node : group.nodes) node.restart();
        group.flying.clear();
        REQUIRE(group.advance(10s));
        CHECK(group.works({2, 4, 5}));
        group.change(of({1, 2, 3}));
        CHECK(group.agree({1, 2, 3}, "1 2 3"));
        CHECK(group.works({1, 2, 3}));
    }
}
