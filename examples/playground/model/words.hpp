// Replicas, entries and messages in words.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "journal.hpp"
#include "subject.hpp"

namespace playground {

inline std::string text_of(std::string_view text) { return std::string(text); }
inline std::string text_of(std::uint64_t number) { return std::to_string(number); }
inline std::string text_of(raft::Term term) { return text_of(term.value); }
inline std::string text_of(raft::Index index) { return text_of(index.value); }
inline std::string text_of(raft::ReplicaId id) { return "S" + text_of(id.value); }

/// Replaces each {} by the next argument, as std::format would, which Debian's Emscripten lacks.
inline std::string fill(std::string pattern, const auto&... arguments) {
    for (const std::string& argument : {text_of(arguments)...})
        if (auto at = pattern.find("{}"); at != std::string::npos) pattern.replace(at, 2, argument);
    return pattern;
}

inline std::string names_of(kit::detail::ReplicaSet replicas) {
    std::string names;
    for (std::size_t i = 0; i < replicas_max; ++i)
        if (kit::detail::contains(replicas, i))
            names += (names.empty() ? "" : ", ") + text_of(kit::detail::id_of(i));
    return names;
}

/// A leader's first entry repeats the members, so it changes nothing.
inline std::string label_of(const kit::detail::LogImage& log, raft::Index index) {
    if (!kit::detail::is_hidden(log[index].number)) return fill("x={}", log[index].number);
    return log.term_at(index - 1) < log[index].term ? "no-op" : "config";
}

struct Description {
    const char* kind;  ///< Chooses its look.
    std::string name;
    Sentence meaning;
    bool is_routine = true;
};

inline Description describe(const Message& m, const raft::RequestVote& request) {
    const char* pattern =
        request.pre_vote
            ? "{} asks whether {} would vote for it after term {}; its log ends at index {}."
            : "{} asks {} for its vote in term {}; its log ends at index {}.";
    return {"vote",
            request.pre_vote ? "PreVote" : "RequestVote",
            {fill(pattern, m.from, m.to, m.term, request.last_log.index),
             request.pre_vote ? "thesis §9.6" : "§5.2"}};
}

inline Description describe(const Message& m, const raft::RequestVoteResponse& response) {
    if (!response.vote_granted)
        return {"refusal", "vote refused", {fill("{} does not support {}.", m.from, m.to), "§5.2"}};
    if (response.pre_vote)
        return {"vote reply",
                "PreVote granted",
                {fill("{} would vote for {}.", m.from, m.to), "thesis §9.6"}};
    return {"vote reply",
            "vote granted",
            {fill("{} gives {} its vote in term {}.", m.from, m.to, m.term), "§5.2"}};
}

inline Description describe(const Message& m, const Simulator::AppendEntries& append) {
    if (append.entries.empty())
        return {"heartbeat",
                "heartbeat",
                {fill("{} tells {} that it leads term {}, with commit index {}.", m.from, m.to,
                      m.term, append.leader_commit),
                 "§5.2"}};
    return {"entry",
            "AppendEntries",
            {fill("{} sends {} entry {}, valid only after an entry of term {}.", m.from, m.to,
                  append.prev_log.index + 1, append.prev_log.term),
             "§5.3"}};
}

inline Description describe(const Message& m, const raft::AppendEntriesResponse& response) {
    if (response.success)
        return {"heartbeat reply",
                "acknowledgement",
                {fill("{} tells {} that it has the log on disk up to index {}.", m.from, m.to,
                      response.match_index),
                 "§5.3"}};
    if (response.snapshot_offset > 0)
        return {"snapshot reply",
                "snapshot progress",
                {fill("{} tells {} that it has {} bytes of the snapshot.", m.from, m.to,
                      response.snapshot_offset),
                 "§7"}};
    if (response.match_index == raft::Index{})
        return {"refusal",
                "rejection",
                {fill("{} tells {} that term {} has begun.", m.from, m.to, m.term), "§5.1"}};
    return {"refusal",
            "rejection",
            {fill("{} tells {} that it lacks the leader's entry {}.", m.from, m.to,
                  response.match_index),
             "§5.3"}};
}

inline Description describe(const Message& m, const Simulator::InstallSnapshot& chunk) {
    return {"snapshot",
            "InstallSnapshot",
            {fill("{} sends {} {} chunk of its snapshot up to index {}.", m.from, m.to,
                  chunk.done ? "the last" : "a", chunk.last_included.index),
             "§7"},
            false};
}

inline Description describe(const Message& m, const raft::TimeoutNow&) {
    return {
        "vote",
        "TimeoutNow",
        {fill("{} hands over: {} is to start an election at once.", m.from, m.to), "thesis §3.10"},
        false};
}

inline Description describe(const Message& message) {
    return std::visit([&](const auto& body) { return describe(message, body); }, message.body);
}

}  // namespace playground
