// What all parts of a timeline share: how much of a run they show, and the words and colours for
// it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "../model/record.hpp"
#include "timeline_text.hpp"

namespace little_raft::testing::detail {

// A file stays of a size that a browser can open, however long the run was: it shows the last
// steps, since there it went wrong, and of a step, a text or a log so much.
// The replay alone is never cut.
inline constexpr std::size_t timeline_steps = 1000;  ///< Shown, at most; those before are counted.
inline constexpr std::size_t timeline_lines = 30;    ///< Lines of one step in the picture.
inline constexpr std::size_t timeline_events = 100;  ///< Events of one step in the panel.
inline constexpr std::size_t timeline_entries = 64;  ///< The newest of each log.

namespace timeline {

using What = Record::What;
using State = Record::State;
using Event = Record::Event;

/// "AppendEntriesResponse" is "AER" on an arrow.
inline std::string abbreviation(std::string_view kind) {
    std::string capitals;
    for (char c : kind) {
        if (c >= 'A' && c <= 'Z') capitals += c;
    }
    return capitals.size() >= 2 ? capitals.substr(0, 5) : std::string(kind.substr(0, 5));
}

/// Its fields without the message's own term, which is told beside them.
inline std::string_view fields_of(const Record::Message& message) {
    std::string_view fields = message.fields;
    const std::string own = text_of("term ", message.term);
    if (fields.substr(0, own.size() + 2) == own + ", ") fields.remove_prefix(own.size() + 2);
    return fields == own ? std::string_view() : fields;
}

inline const char* words_of(What what) {
    static constexpr const char* words[] = {"sent",
                                            "received",
                                            "received a duplicate",
                                            "lost",
                                            "corrupted",
                                            "blocked",
                                            "timer",
                                            "proposed",
                                            "read",
                                            "crashed",
                                            "restarted",
                                            "paused",
                                            "resumed",
                                            "links",
                                            "clock",
                                            "disk",
                                            "fault",
                                            "role",
                                            "term",
                                            "vote",
                                            "appended",
                                            "truncated",
                                            "commit",
                                            "applied",
                                            "state",
                                            "members",
                                            "snapshot",
                                            "installed",
                                            "broken invariant"};
    static_assert(std::size(words) == static_cast<std::size_t>(What::violation) + 1);
    return words[static_cast<std::size_t>(what)];
}

inline bool is_of_message(const Event& event) { return event.what <= What::blocked; }

/// Terms have six colours in turn, and 0 is grey. The number always stands with the colour.
inline std::string colour(std::uint64_t term) {
    return text_of("t", term == 0 ? 0 : 1 + (term - 1) % 6);
}

/// Behind its last entry.
inline std::uint64_t log_end(const State& state) {
    return state.first_log_index + state.log_terms.size();
}
inline std::uint64_t term_at(const State& state, std::uint64_t index) {
    return state.log_terms[static_cast<std::size_t>(index - state.first_log_index)];
}
inline std::string content_at(const State& state, std::uint64_t index) {
    const auto at = static_cast<std::size_t>(index - state.first_log_index);
    return at < state.log_texts.size() ? state.log_texts[at] : std::string();
}

/// The steps of a record that a timeline shows. It is the base of each part of the page.
class ShownRun {
 protected:
    explicit ShownRun(const Record& record) : record_(record) {
        if (record.steps.size() > timeline_steps) first_ = record.steps.size() - timeline_steps;
        for (const Record::Step& step : record.steps) {
            replicas_ = (std::max)(replicas_, step.states.size());
        }
    }

    bool failed() const { return !record_.violation.empty() || !record_.invariant.empty(); }
    bool is_wrong(std::size_t i) const { return failed() && i + 1 == record_.steps.size(); }

    const State& state(std::size_t i, std::size_t replica) const {
        static const State unknown{};
        const std::vector<State>& states = record_.steps[i].states;
        return replica < states.size() ? states[replica] : unknown;
    }

    std::string message_text(std::size_t m) const {
        const Record::Message& message = record_.messages[m];
        return text_of(escaped(message.kind), " from ", message.from + 1, " to ", message.to + 1,
                       ", term ", message.term, fields_of(message).empty() ? "" : ": ",
                       escaped(fields_of(message)));
    }

    const Record& record_;
    std::size_t first_ = 0;  ///< The first step that is shown.
    std::size_t replicas_ = 0;
};

}  // namespace timeline

}  // namespace little_raft::testing::detail
