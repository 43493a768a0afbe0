// What a replica and its leader tell each other about forwarded writes. This is a format on the
// wire. Each note begins with its kind; one of an unknown kind is ignored.
#ifndef KV_FORWARD_NOTES_HPP
#define KV_FORWARD_NOTES_HPP

#include "../base/parts.hpp"

namespace kv {

enum class NoteKind : std::uint8_t { writes, refusal };

/// Writes for the leader of one term, and for no other. The head is followed by each write's
/// number and its WriteRequest, packed. Numbers rise.
struct WritesHead {
    little_raft::Term term;
    std::uint64_t process = 0;  ///< With a number, a write's CommandId.

    std::string text() const {
        std::string note;
        Writer(note)
            .number(static_cast<std::uint64_t>(NoteKind::writes))
            .number(term.value)
            .number(process);
        return note;
    }

    /// Nothing if the note is of another kind.
    static std::optional<WritesHead> take(Reader& note) {
        if (note.number() != static_cast<std::uint64_t>(NoteKind::writes)) return std::nullopt;
        const WritesHead head{{note.number()}, note.number()};
        return note.failed() ? std::nullopt : std::optional(head);
    }
};

/// The leader has not logged this write, and never will.
struct Refusal {
    little_raft::Term term;
    CommandId id;
    std::string_view error;  ///< For the client, in RESP.

    std::string text() const {
        std::string note;
        Writer(note)
            .number(static_cast<std::uint64_t>(NoteKind::refusal))
            .number(term.value)
            .number(id.process)
            .number(id.number)
            .bytes(error);
        return note;
    }

    /// The result views the note.
    static std::optional<Refusal> parse(std::string_view text) {
        Reader note(text);
        if (note.number() != static_cast<std::uint64_t>(NoteKind::refusal)) return std::nullopt;
        const Refusal refusal{{note.number()}, {note.number(), note.number()}, note.bytes()};
        const std::string_view error = refusal.error;
        const bool is_one_line = error.starts_with('-') && error.ends_with("\r\n") &&
                                 error.find('\n') + 1 == error.size();
        return is_one_line ? std::optional(refusal) : std::nullopt;
    }
};

}  // namespace kv

#endif  // KV_FORWARD_NOTES_HPP
