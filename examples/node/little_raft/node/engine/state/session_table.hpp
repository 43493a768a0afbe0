// Which batches of each session were applied, and with which answers [PhD 6.3]. It is replicated
// state: all that it decides follows from the log.
#ifndef LITTLE_RAFT_NODE_SESSION_TABLE_HPP
#define LITTLE_RAFT_NODE_SESSION_TABLE_HPP

#include <algorithm>

#include "../../api/request.hpp"
#include "proposal.hpp"

namespace little_raft::node::detail {

using Answers = std::vector<Answer>;

/// The outcome of a session's entry, as the Proposer gets it.
struct SessionReply {
    ClientId client;
    std::uint64_t sequence = 0;
    SessionOutcome outcome = SessionOutcome::closed;
    const Answers* answers = nullptr;  ///< Set if `applied` or `repeated`; valid during the call.
    bool keeps_large_answers = false;  ///< The session's answers are worth an entry to free them.
    std::size_t command_bytes = 0;     ///< The size of the batch's commands.
};

inline std::size_t bytes_in(const Answers& answers) {
    std::size_t bytes = 0;
    for (const Answer& answer : answers) bytes += answer.bytes.size();
    return bytes;
}

/// Frees the answer's memory. A small answer stays, since nothing would be gained.
inline void drop_bytes(Answer& answer) {
    if (answer.is_gone || answer.bytes.size() <= sizeof(Answer)) return;
    Answer gone{.bytes = {}, .is_gone = true};
    std::swap(answer, gone);
}

/// A proposer repeats batches that may be lost, so the log can hold duplicates. Invariant: each
/// batch passes refuse() at most once, and ordered batches pass in order. Runs on the loop.
class SessionTable {
 public:
    ClientId open(const OpenSession& limits) { return table_.open(limits); }
    void close(ClientId client) { table_.close(client); }
    void close_all() {
        for (const auto& session : table_.save().sessions) table_.close(session.client);
    }

    /// Frees the answers that the sender has acknowledged, and returns why the batch must not be
    /// applied now. If it returns nothing, the caller applies the batch and calls record().
    std::optional<SessionReply> refuse(const Proposal& batch) {
        Session<Answers>* session = table_.use(batch.client);
        // Safety: it may have been applied while there was a session.
        if (!session)
            return SessionReply{.client = batch.client,
                                .sequence = batch.sequence,
                                .outcome = SessionOutcome::expired};
        release(*session, batch.first_unanswered);
        // Safety: it was answered or given up, and later batches may have been applied.
        if (batch.sequence < session->first_unanswered)
            return reply(*session, batch, SessionOutcome::acknowledged);
        for (const auto& [sequence, answers] : session->answers)
            if (sequence == batch.sequence)
                return reply(*session, batch, SessionOutcome::repeated, &answers);
        const std::uint64_t ahead = batch.sequence - session->first_unanswered;
        const bool is_next = ahead == session->answers.size();
        if (batch.is_ordered() ? is_next : ahead < session->answers_max) return std::nullopt;
        return reply(*session, batch, SessionOutcome::too_far_ahead);
    }

    /// Returns the number of the next ordered batch, unless the session is unknown or has a gap.
    std::optional<std::uint64_t> next_sequence(ClientId client) const {
        const Session<Answers>* session = table_.find(client);
        if (!session) return std::nullopt;
        std::uint64_t next = session->first_unanswered;
        for (const auto& kept : session->answers)
            if (kept.sequence != next++) return std::nullopt;
        return next;
    }

    SessionReply record(const Proposal& batch, Answers answers) {
        Session<Answers>& session = use_open(batch.client);
        session.answers.push_back({batch.sequence, std::move(answers)});
        session.answers_max = std::max<std::uint64_t>(session.answers_max, session.answers.size());
        return reply(session, batch, SessionOutcome::applied, &session.answers.back().answer);
    }

    /// Drops the oldest answers beyond `bytes_max`. Safety: the count of kept batches stays,
    /// because it decides which batch applies next.
    void trim(ClientId client, std::size_t bytes_max) {
        auto& batches = use_open(client).answers;
        std::size_t bytes = 0;
        for (auto batch = batches.rbegin(); batch != batches.rend(); ++batch)
            for (auto answer = batch->answer.rbegin(); answer != batch->answer.rend(); ++answer)
                if ((bytes += answer->bytes.size()) > bytes_max) drop_bytes(*answer);
    }

    /// Drops what the machine has answered. Refusals stay, because they follow from the log.
    void discard_answers() {
        table_.change_answers([](Answers& answers) {
            for (Answer& answer : answers)
                if (answer.refusal == Answer::none && !answer.is_gone)
                    answer = {.bytes = {}, .is_gone = true};
        });
    }

    /// Counts the answers that all sessions keep. It copies the table, so only tests call it.
    std::size_t answer_bytes() const {
        std::size_t bytes = 0;
        for (const Session<Answers>& session : table_.save().sessions)
            for (const auto& kept : session.answers) bytes += bytes_in(kept.answer);
        return bytes;
    }

    /// Appends the table, in the format of Sessions' snapshots. `sign` gets a copy of each answer.
    void save(
        std::string& bytes, const std::function<void(Answer&)>& sign = [](Answer&) {}) const {
        const std::size_t begin = bytes.size();
        auto number = [&](std::uint64_t value) { session_detail::append_number(bytes, value); };
        SessionState<Answers> state = table_.save();
        number(state.opened);
        number(state.sessions.size());
        for (Session<Answers>& session : state.sessions) {
            number(session.client.value);
            number(session.first_unanswered);
            number(session.answers_max);
            number(session.answers.size());
            for (auto& [sequence, answers] : session.answers) {
                for (Answer& answer : answers) sign(answer);
                const std::string encoded = to_bytes(answers);
                number(sequence);
                number(encoded.size());
                bytes += encoded;
            }
        }
        number(bytes.size() - begin);
        number(magic);
    }

    /// Loads and removes what save() has appended to `bytes`. Returns false if that is no table.
    bool load(std::string_view& bytes) {
        if (bytes.size() < trailer_size) return false;
        session_detail::Reader trailer{bytes.substr(bytes.size() - trailer_size)};
        bytes.remove_suffix(trailer_size);
        const std::uint64_t size = trailer.number();
        if (trailer.number() != magic || size > bytes.size()) return false;
        session_detail::Reader in{bytes.substr(bytes.size() - size)};
        bytes.remove_suffix(size);
        SessionState<Answers> state{in.number()};
        for (std::uint64_t count = in.number(); count > 0 && in.good; --count)
            state.sessions.push_back(read_session(in));
        return in.good && in.left.empty() && table_.load(std::move(state));
    }

 private:
    static constexpr std::uint64_t magic = 0x73657373696f6e73;
    static constexpr std::size_t trailer_size = 16;
    /// Smaller answers are not worth an entry that releases them: all sessions keep only 256 KiB.
    static constexpr std::size_t small_answers_bytes_max = 1024;

    Session<Answers>& use_open(ClientId client) {
        Session<Answers>* session = table_.use(client);
        LITTLE_RAFT_ASSERT(session, "a session stays open while its batch is applied");
        return *session;
    }

    static void release(Session<Answers>& session, std::uint64_t first_unanswered) {
        session.first_unanswered = std::max(session.first_unanswered, first_unanswered);
        std::erase_if(session.answers,
                      [&](const auto& kept) { return kept.sequence < session.first_unanswered; });
    }

    static bool keeps_large_answers(const Session<Answers>& session) {
        std::size_t bytes = 0;
        for (const auto& [sequence, answers] : session.answers)
            for (const Answer& answer : answers) {
                bytes += sizeof(answer) + answer.bytes.size();
                if (bytes > small_answers_bytes_max) return true;
            }
        return false;
    }

    static SessionReply reply(const Session<Answers>& session, const Proposal& batch,
                              SessionOutcome outcome, const Answers* answers = nullptr) {
        return {.client = batch.client,
                .sequence = batch.sequence,
                .outcome = outcome,
                .answers = answers,
                .keeps_large_answers = keeps_large_answers(session),
                .command_bytes = batch.commands().size()};
    }

    static Session<Answers> read_session(session_detail::Reader& in) {
        Session<Answers> session{
            .client = {in.number()}, .first_unanswered = in.number(), .answers_max = in.number()};
        for (std::uint64_t count = in.number(); count > 0 && in.good; --count) {
            const std::uint64_t sequence = in.number();
            std::optional<Answers> answers = from_bytes<Answers>(in.take(in.number()));
            in.good = in.good && answers;
            if (in.good) session.answers.push_back({sequence, std::move(*answers)});
        }
        return session;
    }

    session_detail::Table<Answers> table_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SESSION_TABLE_HPP
