// What the tests of the paper share: messages in short, replicas in a given state, and groups.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "../../support/support.hpp"

namespace {

using namespace support;
using lr::AppendEntriesResponse;
using lr::LogPosition;
using lr::RequestVote;
using lr::RequestVoteResponse;
using lr::Role;
using lr::TransitionState;
using Numbers = std::vector<std::uint64_t>;

// ----- Messages and logs in short ----------------------------------------------------------------

/// The entries at prev + 1 and on, of these terms. An entry's id tells its term and its index.
inline std::vector<Entry> entries_after(std::uint64_t prev, const Numbers& terms) {
    std::vector<Entry> entries;
    for (std::uint64_t term : terms) {
        std::uint64_t id = 100 * term + ++prev;
        entries.push_back({Term{term}, Command{id, id}});
    }
    return entries;
}

inline AppendEntries append(std::uint64_t prev, std::uint64_t prev_term, const Numbers& terms,
                            std::uint64_t leader_commit = 0) {
    return {{Term{prev_term}, Index{prev}}, Index{leader_commit}, entries_after(prev, terms)};
}

inline RequestVote vote(std::uint64_t last, std::uint64_t last_term) {
    return {false, {Term{last_term}, Index{last}}};
}

inline RequestVote pre_vote(std::uint64_t last, std::uint64_t last_term) {
    return {true, {Term{last_term}, Index{last}}};
}

inline AppendEntriesResponse success(std::uint64_t match) { return {true, Index{match}, {}}; }

inline AppendEntriesResponse reject(std::uint64_t prev, std::uint64_t hint,
                                    std::uint64_t hint_term) {
    return {false, Index{prev}, {Term{hint_term}, Index{hint}}};
}

inline LogPosition position(std::uint64_t index, std::uint64_t term) {
    return {Term{term}, Index{index}};
}

inline constexpr RequestVoteResponse granted{false, true};
inline constexpr RequestVoteResponse pre_granted{true, true};

/// The state of a Machine that applied these, as its snapshot's data.
inline std::string data_of(const Numbers& ids) {
    Machine machine;
    machine.applied = ids;
    return machine.serialize();
}

/// A whole snapshot in one chunk.
inline InstallSnapshot snapshot(std::uint64_t index, std::uint64_t term, const Numbers& ids) {
    return {position(index, term), 0, data_of(ids), true};
}

// ----- One replica -------------------------------------------------------------------------------

/// Election timeouts that are all the same, so that a test can tell when one ends.
inline Options sharp(Options options = {}) {
    options.election_timeout_range = {500ms, 500ms};
    return options;
}

/// Replica 1 as it comes back after a crash: with this log, term and vote.
inline Node with_log(const Numbers& terms, std::uint64_t term,
                     std::vector<std::uint64_t> others = {2, 3}, Options options = {}) {
    Node node{1, std::move(others), options};
    node.disk.written.term = Term{term};
    node.disk.written.entries = entries_after(0, terms);
    node.disk.durable = node.disk.written;
    return node;
}

/// The same behind a snapshot of the entries 1 to `base`, all of them of term 1.
inline Node with_snapshot(std::uint64_t base, const Numbers& terms, std::uint64_t term,
                          Options options = {}) {
    Node node{1, {2, 3}, options};
    Numbers ids;
    for (const Entry& entry : entries_after(0, Numbers(base, 1))) {
        ids.push_back(std::get<Command>(entry.command).id);
    }
    node.machine.saved = {{Term{1}, Index{base}}, data_of(ids)};
    node.disk.written = {Term{term}, std::nullopt, position(base, 1), entries_after(base, terms)};
    node.disk.durable = node.disk.written;
    return node;
}

/// The terms of the entries that its disk holds.
inline Numbers log_of(const Node& node) { return terms_of(node.disk.durable.entries); }

inline std::uint64_t term_of(Node& node) { return node.status().term.value; }
inline std::uint64_t commit_of(Node& node) { return node.status().commit_index.value; }
inline Role role_of(Node& node) { return node.status().role; }

inline std::uint64_t vote_of(const Node& node) {
    return node.disk.durable.voted_for.value_or(ReplicaId{0}).value;
}

inline std::uint64_t leader_of(Node& node) {
    return node.status().leader.value_or(ReplicaId{0}).value;
}

inline const lr::Progress& progress_of(const lr::Status& status, std::uint64_t peer) {
    auto is_it = [peer](const lr::Progress& member) { return member.id == ReplicaId{peer}; };
    return *std::find_if(status.progress.begin(), status.progress.end(), is_it);
}

inline std::uint64_t match_of(Node& node, std::uint64_t peer) {
    return progress_of(node.status(), peer).match_index.value;
}

inline std::uint64_t next_of(Node& node, std::uint64_t peer) {
    return progress_of(node.status(), peer).next_index.value;
}

inline void propose(Node& node, std::uint64_t id) { node.machine.pending.push_back({id, id}); }

template <class Body>
struct Sent {
    std::uint64_t to;
    std::uint64_t term;
    Body body;
};

/// What was sent of one kind since the last look; the look ends for the other kinds too.
template <class Body>
std::vector<Sent<Body>> take(Node& node) {
    std::vector<Sent<Body>> result;
    for (Message& message : node.sent()) {
        auto* body = std::get_if<Body>(&message.body);
        if (body) result.push_back({message.to.value, message.term.value, std::move(*body)});
    }
    return result;
}

/// The same where it must be exactly one.
template <class Body>
Sent<Body> take_one(Node& node) {
    auto all = take<Body>(node);
    REQUIRE(all.size() == 1);
    return std::move(all.front());
}

/// The same, of what was sent to one peer.
template <class Body>
std::vector<Body> take_to(Node& node, std::uint64_t peer) {
    std::vector<Body> result;
    for (auto& sent : take<Body>(node)) {
        if (sent.to == peer) result.push_back(std::move(sent.body));
    }
    return result;
}

/// The same, and of these the first.
template <class Body>
Body take_first_to(Node& node, std::uint64_t peer) {
    auto all = take_to<Body>(node, peer);
    REQUIRE_FALSE(all.empty());
    return std::move(all.front());
}

/// Hands in one message and takes its answer.
template <class Answer, class Body>
Sent<Answer> ask(Node& node, std::uint64_t peer, std::uint64_t term, Body body) {
    node.sent();
    node.poll({node.from(peer, term, std::move(body))});
    return take_one<Answer>(node);
}

inline Sent<AppendEntriesResponse> ask_append(Node& node, std::uint64_t peer, std::uint64_t term,
                                              AppendEntries body) {
    return ask<AppendEntriesResponse>(node, peer, term, std::move(body));
}

/// Who hears a leader does not answer.
inline bool is_granted(Node& node, std::uint64_t peer, std::uint64_t term, RequestVote body) {
    node.sent();
    node.poll({node.from(peer, term, body)});
    auto answers = take<RequestVoteResponse>(node);
    REQUIRE(answers.size() <= 1);
    return !answers.empty() && answers.front().body.vote_granted;
}

/// Brings it to where it asks for votes in the next term.
inline void make_candidate(Node& node) {
    node.poll();
    node.time_out();
    std::vector<Message> grants;
    for (ReplicaId peer : node.peers) {
        grants.push_back(node.from(peer.value, term_of(node), pre_granted));
    }
    node.poll(std::move(grants));
    REQUIRE(role_of(node) == Role::candidate);
}

/// Makes it the leader of the next term. What it sends upon that is not taken yet.
inline void make_leader(Node& node) {
    make_candidate(node);
    node.sent();
    std::vector<Message> grants;
    for (ReplicaId peer : node.peers) {
        grants.push_back(node.from(peer.value, term_of(node), granted));
    }
    node.poll(std::move(grants));
    REQUIRE(role_of(node) == Role::leader);
}

/// Brings a replica to a role in the term after the one it is in.
inline void bring_to(Node& node, Role role) {
    node.poll();
    if (role == Role::pre_candidate) node.time_out();
    if (role == Role::candidate) make_candidate(node);
    if (role == Role::leader) make_leader(node);
    REQUIRE(role_of(node) == role);
    node.sent();
}

/// A leader whose peers answered that they hold all its log.
inline void make_followed_leader(Node& node) {
    make_leader(node);
    std::uint64_t last = node.status().last_log_index.value;
    for (ReplicaId peer : node.peers) {
        node.poll({node.from(peer.value, term_of(node), success(last))});
    }
    node.sent();
}

// ----- Snapshots ---------------------------------------------------------------------------------

/// A snapshot after every second entry, nothing of the log behind it, two commands a chunk.
inline Options small_snapshots() {
    Options options;
    options.snapshot_delta = 2;
    options.snapshot_trailing = 0;
    options.snapshot_chunk_bytes = 16;
    return options;
}

/// One chunk of a snapshot.
inline InstallSnapshot chunk(std::uint64_t index, std::uint64_t term, std::uint64_t offset,
                             const Numbers& ids, bool done) {
    return {position(index, term), offset, data_of(ids), done};
}

/// A leader of term 2 whose log begins behind a snapshot of entries 101 to 104, and whose peer 2
/// turned out to lack all of it. The first chunk is not taken yet.
inline Node sending_snapshot(Options options = small_snapshots()) {
    options.snapshot_delta = 0;
    return with_snapshot(4, {1}, 1, options);
}

inline void begin_to_send(Node& node) {
    make_leader(node);
    node.sent();
    node.poll({node.from(2, 2, reject(5, 0, 0))});
    node.sent();
    node.poll({node.from(2, 2, reject(4, 0, 0))});
}

inline AppendEntriesResponse got(std::uint64_t index, std::uint64_t offset) {
    return {false, Index{index}, {}, offset};
}

// ----- A group of replicas -----------------------------------------------------------------------

/// Replicas whose messages move when the test says so, between those that it names.
struct Group : GroupOf<Node> {
    using GroupOf::GroupOf;

    void set_log(std::uint64_t id, const Numbers& terms, std::uint64_t term) {
        Node other = with_log(terms, term);
        (*this)[id].disk = std::move(other.disk);
    }

    void boot() {
        for (Node& node : nodes) node.poll();
    }

    /// Moves messages between these replicas until none is left. All others are lost, and so are
    /// those that `passes` turns down.
    template <class Passes>
    void settle(const Numbers& connected, Passes passes) {
        auto is_in = [&](std::uint64_t id) {
            return std::find(connected.begin(), connected.end(), id) != connected.end();
        };
        bool ends = exchange([&](const Message& message) {
            return is_in(message.from.value) && is_in(message.to.value) && passes(message);
        });
        REQUIRE(ends);
    }

    void settle(const Numbers& connected) {
        settle(connected, [](const Message&) { return true; });
    }

    /// Lets one campaign among these, up to four times, until it wins. What it sends as the leader
    /// is lost. Whether it won.
    bool elect(std::uint64_t id, const Numbers& voters) {
        auto is_about_votes = [](const Message& message) { return message.body.index() < 2; };
        for (Node& node : nodes) {
            if (node.status().leader) node.now += node.options.election_timeout_range.min;
            node.poll();
        }
        settle({});
        for (int tries = 0; tries < 4 && role_of((*this)[id]) != Role::leader; ++tries) {
            (*this)[id].time_out();
            settle(voters, is_about_votes);
        }
        return role_of((*this)[id]) == Role::leader;
    }

    /// A heartbeat, and all that follows from it.
    void beat(std::uint64_t leader, const Numbers& connected) {
        (*this)[leader].advance((*this)[leader].options.heartbeat_timeout);
        settle(connected);
    }

    /// The process ends and comes back, and remembers what was durable.
    void crash(std::uint64_t id) {
        (*this)[id].restart();
        (*this)[id].poll();
    }
};

}  // namespace

namespace doctest {
template <>
struct StringMaker<Numbers> {
    static String convert(const Numbers& numbers) {
        String text = "{";
        for (std::uint64_t number : numbers) text += toString(number) + " ";
        return text + "}";
    }
};

template <>
struct StringMaker<std::vector<TransitionState>> {
    static String convert(const std::vector<TransitionState>& states) {
        Numbers numbers;
        for (TransitionState state : states) numbers.push_back(static_cast<std::uint64_t>(state));
        return StringMaker<Numbers>::convert(numbers);
    }
};
}  // namespace doctest
