// The ready scenarios. They consist of actions that a visitor could take as well.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <variant>

#include "director.hpp"

namespace playground {

enum : std::size_t { s1, s2, s3, s4, s5 };

/// After a leader has fallen silent, its followers vote for nobody else for this long.
inline constexpr Millis leader_forgotten = 500;

/// Picks the messages that carry the entry at this index.
inline auto carries_entry(std::uint64_t index) {
    return [index](const Message& message) {
        const auto* append = std::get_if<Simulator::AppendEntries>(&message.body);
        return append && !append->entries.empty() && append->prev_log.index.value + 1 == index;
    };
}

inline void split_vote(Director& d) {
    d.say(
        "Four replicas start without a leader. The election timers of S1 and S3 are about to run "
        "out at the same moment.");
    d.act(Do::time_out, s1);
    d.act(Do::time_out, s3);
    d.until([&] {
        return d.world.is(s1, raft::Role::candidate) && d.world.is(s3, raft::Role::candidate);
    });
    d.say(
        "Both are candidates in term 1, and each has voted for itself. Two of their requests will "
        "be delayed, so that S2 hears S1 first and S4 hears S3 first.");
    d.until([&] { return d.status(s2).voted_for && d.world.network().flights.empty(); }, Do::delay,
            [](const Message& m) {
                auto link =
                    link_between(kit::detail::replica_of(m.from), kit::detail::replica_of(m.to));
                return Director::asks_for_vote(m) &&
                       (link == link_between(s1, s4) || link == link_between(s2, s3));
            });
    d.say(
        "The vote is split: two each, and three are needed. Nobody may vote twice in a term, so "
        "term 1 has no leader. Watch the rings: each timeout is drawn at random.");
    d.until([&] { return d.all_applied(1); });
    d.say(
        fill("{} timed out ahead of the others and won term {}. Random timeouts make repeated "
             "splits unlikely (§5.2).",
             kit::detail::id_of(*d.world.leader()), d.status(*d.world.leader()).term));
}

/// With the paper's replicas, terms and indexes. The entries are the leaders' no-ops.
inline void figure_8(Director& d) {
    d.elect(s3);
    d.until([&] { return d.all_applied(1); });
    d.act(Do::crash, s3);
    d.act(Do::restart, s3);
    d.wait(leader_forgotten);
    d.elect(s1);
    d.until([&] { return d.on_disk(s2) == 2; }, Do::drop,
            [](const Message& m) { return carries_entry(2)(m) && m.to != kit::detail::id_of(s2); });
    d.say(
        "(a) S1 leads term 2, and its entry at index 2 has reached only S2: the other copies were "
        "dropped. Next, S1 crashes and S5 is made to time out. So that the paper's candidates win, "
        "their rivals' vote requests are dropped.");
    d.act(Do::crash, s1);
    d.wait(leader_forgotten);
    d.elect(s5);
    d.until([&] { return d.on_disk(s5) == 2; }, Do::drop, carries_entry(2));
    d.say(
        "(b) S5 won term 3 with the votes of S3 and S4, and has a different entry at index 2, "
        "whose copies were dropped. Next, S5 crashes, and S1 returns and is made to time out. A "
        "rival's vote requests are dropped.");
    d.act(Do::crash, s5);
    d.act(Do::restart, s1);
    d.elect(s1);
    d.act(Do::toggle_link, link_between(s1, s2));
    d.act(Do::toggle_link, link_between(s1, s4));
    d.say(
        "S1 leads again, in term 4. Cut off from S2 and S4, it will copy its old entry 2 to S3. "
        "Then the link to S2 returns, and S1 hears that S2 has it too. Every message with its new "
        "entry 3 is dropped.");
    auto acknowledged = [&](std::size_t i) {
        return d.status(s1).progress[i].match_index.value == 2;
    };
    d.until([&] { return acknowledged(s3); }, Do::drop, carries_entry(3));
    // Had S2 answered first, the planted bug would commit entry 1, which does no harm.
    d.act(Do::toggle_link, link_between(s1, s2));
    d.until([&] { return acknowledged(s2); }, Do::drop, carries_entry(3));
    d.say(
        "(c) S1 knows that a majority has entry 2, yet does not commit it, because it is from an "
        "earlier term. To see why, S1 crashes, and S5 returns and is made to time out. A rival's "
        "vote requests are dropped.");
    d.act(Do::crash, s1);
    d.act(Do::heal);
    d.act(Do::restart, s5);
    d.until([&] { return d.world.network().flights.empty(); }, Do::drop, carries_entry(3));
    d.wait(leader_forgotten);
    d.elect(s5);
    d.until([&] { return d.all_applied(3); });
    d.say(
        "(d) S5 won term 5 and overwrote entry 2, although a majority had it. So a leader counts "
        "replicas only for entries of its own term (§5.4.2). Had S1's entry 3 reached a majority, "
        "as in (e), S5 could not have won.");
}

inline void isolated_leader(Director& d) {
    d.elect(s1);
    d.act(Do::write, s1);
    d.until([&] { return d.all_applied(2); });
    d.say(
        "S1 leads, and all agree on x=1. Next, all links of S1 are cut, and a client asks it to "
        "write x=2.");
    d.act(Do::isolate, s1);
    d.act(Do::write, s1);
    constexpr Millis until_caption = 80, latency = 30;
    d.wait(until_caption);
    d.say(
        "S1 has x=2 on its disk, but cannot commit it without a majority. The others hear no "
        "heartbeats. Next, S3 is made to time out first, a rival's vote requests are dropped, and "
        "a client asks S3 to write x=3.");
    d.wait(leader_forgotten - until_caption - latency);
    d.elect(s3);
    d.act(Do::write, s3);
    d.until([&] { return d.status(s3).last_applied.value == 4; });
    d.say(
        "Two replicas now call themselves leader, in different terms. S3 has committed x=3. Next, "
        "a client reads from S1, which still has x=1.");
    d.act(Do::read, s1);
    d.until([&] { return !d.world.is(s1, raft::Role::leader); });
    d.say(
        "S1 did not answer with the old value: it first asks a majority whether it still leads. "
        "Hearing nobody, it has stepped down. Next, the links are repaired.");
    d.act(Do::heal);
    d.until([&] { return d.all_applied(4); });
    d.say(
        "S1 follows S3 and has deleted x=2, which was never confirmed to its client. No client saw "
        "a wrong value (§5.3, §8).");
}

inline void slow_follower(Director& d) {
    d.elect(s1);
    d.until([&] { return d.all_applied(1); });
    d.act(Do::toggle_slow, s3);
    d.say(
        "Messages to and from S3 take four times as long. Next, clients write eight values in "
        "quick succession.");
    for (int writes = 0; writes < 8; ++writes) {
        d.act(Do::write, s1);
        d.wait(20);
    }
    d.until([&] { return d.status(s1).counters.snapshots_sent > 0; });
    d.wait(20);
    d.say(
        "S1 and S2 are a majority and did not wait. S1 has replaced old entries by a snapshot, "
        "including some that S3 still needs. So it sends the snapshot, in two chunks.");
    d.until([&] { return d.status(s3).snapshot.index.value > 0; });
    d.say(
        "S3 has installed the snapshot and skipped the entries that it missed. The rest arrives as "
        "ordinary entries.");
    d.until([&] { return d.all_applied(9); });
    d.say("All agree on x=8. Snapshots keep logs short, and a slow follower holds nobody up (§7).");
}

struct Scenario {
    const char* name;
    std::size_t founders;
    int bug;  ///< The one that breaks an invariant here; 0: none.
    void (*script)(Director&);
};

/// The first has no script, and as many founders as the visitor likes.
inline constexpr std::array<Scenario, 5> scenarios = {{
    {"Free play", 5, 0, nullptr},
    {"Split vote", 4, 1, split_vote},
    {"Figure 8", 5, 2, figure_8},
    {"Isolated leader", 5, 3, isolated_leader},
    {"Slow follower", 3, 0, slow_follower},
}};

}  // namespace playground
