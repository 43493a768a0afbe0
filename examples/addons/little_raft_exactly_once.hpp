// An AnsweringMachine whose clients may retry: a request is applied once, and each retry on any
// leader gets the first answer.
//
//     little_raft::ExactlyOnceMachine<Bank> bank;
//     little_raft::Replica replica{id, peers, network, bank, storage};
//
//     bank.open_session(1s, [](little_raft::RaftCallStatus, const little_raft::ClientId*) { ... });
//     bank.submit({client, sequence}, payment, 1s,
//                 [](little_raft::RaftCallStatus status, const Receipt* receipt) { ... });
//
// See guide/clients.md.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_EXACTLY_ONCE_HPP
#define LITTLE_RAFT_EXACTLY_ONCE_HPP

#include <bit>
#include <cstdint>
#include <cstring>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "little_raft_all_members.hpp"
#include "little_raft_answering.hpp"
#include "little_raft_encoding.hpp"
#include "little_raft_sessions.hpp"
#include "little_raft_small_bytes.hpp"

namespace little_raft {

/// Identifies a client's request. A retry has the same id, and each new request has a higher
/// sequence number.
struct RaftRequestId {
    ClientId client = {};        ///< The id that open_session returned.
    std::uint64_t sequence = 0;  ///< The client's own number for the request.
};

/// What an ExactlyOnceMachine replicates. Messages and the storage contain it in a RaftCall.
template <class T>
struct RaftRequest {
    T transition = {};                      ///< What your machine applies.
    std::optional<RaftRequestId> id = {};   ///< Empty for a transition outside of all sessions.
    std::optional<OpenSession> opens = {};  ///< If set, the request only opens a session.

    /// Returns the size of your transition; see RaftCall::get_size.
    std::uint64_t get_size() const requires encoding_detail::has_size<T> {
        return encoding_detail::size_of(transition);
    }
};

namespace exactly_once_detail {

// ===== The encoding of a call ====================================================================

/// The part of a call that precedes the transition. Outside of all sessions, that is the call's id
/// alone, as for an AnsweringMachine, so that the two can share their files and their messages.
/// Otherwise it is `escape`, followed by the id and the other fields.
template <class T>
class CallHead {
 public:
    explicit CallHead(RaftCall<RaftRequest<T>>& call) : call_(&call) {}

    friend void fields(auto& bytes, CallHead& head) {
        RaftCall<RaftRequest<T>>& call = *head.call_;
        RaftRequest<T>& request = call.transition;
        std::uint64_t first = request.id || request.opens ? escape : call.id;
        bytes(first);
        if (first == escape)
            bytes(call.id, request.id, request.opens);
        else if (call.id != first)  // A call that is being encoded may be const.
            call.id = first;
    }

 private:
    static constexpr std::uint64_t escape = 0x9d3c5e71a6f0b248;  // Arbitrary: ids are random.
    RaftCall<RaftRequest<T>>* call_;
};

// ===== Recognizing a retry =======================================================================

/// Hashes the members of a transition, a word at a time. Snapshots store the result. A custom
/// encoding is of no use here, since it may give different bytes for equal values.
class Digest : public encoding_detail::Inspector {
 public:
    static std::uint64_t of(const auto& value) {
        Digest digest;
        digest(value);
        return digest.sum_;
    }

    void operator()(const auto&... values) { (write(values), ...); }

    template <class X>
    void write(const X& value) {
        using encoding_detail::Form;
        constexpr Form form = encoding_detail::form<X>;
        if constexpr (form == Form::number)
            add_number(value);
        else if constexpr (requires(X & any) { any.get_raft_identity(); })
            write(value.get_raft_identity());
        else if constexpr (encoding_detail::is_a<X, std::tuple>)  // Even if it has a fields().
            std::apply(std::ref(*this), value);
        else if constexpr (form != Form::none &&
                           (form != Form::fields || encoding_detail::ListsFields<X>))
            encoding_detail::write_parts(*this, value);
        else
            static_assert(sizeof(X*) == 0,
                          "little_raft: to tell a retry from a different transition, this type "
                          "must be a plain struct or another supported type, or have void "
                          "fields(auto& bytes, YourType& value), or a get_raft_identity() const "
                          "that returns a std::string or a std::tie of its members");
    }

    template <class Item>
    void write_packed(const Item* items, std::size_t count) {
        if constexpr (encoding_detail::Number<Item> && sizeof(Item) == 1)
            add_bytes({reinterpret_cast<const char*>(items), count});
        else
            for (std::size_t i = 0; i < count; ++i) write(items[i]);
    }

 private:
    template <class N>
    void add_number(N number) {
        if constexpr (std::is_floating_point_v<N>)
            add_word(std::bit_cast<std::uint64_t>(static_cast<double>(number)));
        else if constexpr (sizeof(N) == 1)  // The sign of a char depends on the platform.
            add_word(static_cast<unsigned char>(number));
        else
            add_word(static_cast<std::uint64_t>(number));
    }
    void add_bytes(std::string_view bytes) {
        std::uint64_t word = 0;
        for (; bytes.size() >= sizeof word; bytes.remove_prefix(sizeof word)) {
            std::memcpy(&word, bytes.data(), sizeof word);
            add_word(word);
        }
        word = 0;
        bytes.copy(reinterpret_cast<char*>(&word), bytes.size());
        add_word(word);
    }
    /// The word is mixed first, or a change in its high bits could cancel one in the next word.
    void add_word(std::uint64_t word) {
        word = (word ^ word >> 32) * odd_factor;
        sum_ = (std::rotl(sum_, 29) ^ word ^ word >> 32) * odd_factor;
    }

    static constexpr std::uint64_t odd_factor = 0x9e3779b97f4a7c15;
    std::uint64_t sum_ = 1;
};

// ===== The layers between AnsweringMachine and M =================================================

/// Lets Sessions pass a request on without copying its transition.
template <class M>
struct Borrowed {
    const typename M::Transition* transition = nullptr;
    std::uint64_t digest = 0;
    std::optional<session_detail::AnswerOf<M>>* answer = nullptr;  // Set if it is applied.
    int get_id() const { return 0; }
};

template <class M>
session_detail::AnswerOf<M> apply_to(M& machine, const typename M::Transition& transition) {
    if constexpr (std::is_void_v<decltype(machine.apply_transition(transition))>) {
        machine.apply_transition(transition);
        return {};
    } else {
        return machine.apply_transition(transition);
    }
}

/// Whether only Sessions sees the type of what it keeps. Otherwise, that type is a part of M's
/// snapshots or of its functions for answers.
template <class M>
inline constexpr bool hides_kept_bytes =
    !session_detail::has_part_of_encoding<M> &&
    (!session_detail::has_part_of_snapshotting<M> || answering_detail::SavesAllMembers<M> ||
     detail::ByteString<detail::SnapshotDataOf<M>>);
template <class M>
using KeptBytes = std::conditional_t<hides_kept_bytes<M>, SmallBytes, std::string>;

// g++ would warn of each parameter below that has the name of a member of M.
#ifdef __GNUC__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#endif

/// Makes M Sessionable. The AnsweringMachine above it has the pending calls. What a session keeps
/// of a request is its digest and its answer as bytes, which makes snapshots cheap.
template <class M>
struct InSession : answering_detail::Snapshotted<M, session_detail::AnswerOf<M>>,
                   session_detail::AddsSessionsLater {
    using Transition = Borrowed<M>;
    using Read = session_detail::NoRead;  // A Read of M is not a part of LinearizableReads.

    template <class... Arguments>
    explicit InSession(std::in_place_t, Arguments&&... arguments)
        : answering_detail::Snapshotted<M, session_detail::AnswerOf<M>>{
              std::forward<Arguments>(arguments)...} {}

    KeptBytes<M> apply_transition(const Transition& request) {
        raft_encoded_answer.bytes.clear();
        raft_encoded_answer(
            request.digest,
            request.answer->emplace(exactly_once_detail::apply_to<M>(*this, *request.transition)));
        return KeptBytes<M>(raft_encoded_answer.bytes);
    }
    std::vector<Transition> get_pending_transitions() { return {}; }
    void register_transition_state(int, TransitionState) {}
    void register_answer(const SessionAnswer<KeptBytes<M>>& answer) { raft_last_answer = answer; }

    SessionAnswer<KeptBytes<M>> raft_last_answer;  // It points into the session table.
    Writer raft_encoded_answer;                    // A buffer, which is kept to avoid allocations.
};

#ifdef __GNUC__
#pragma GCC diagnostic pop
#endif

/// A machine for an AnsweringMachine, with the session table and the snapshots of Sessions.
template <class M>
class WithSessions : public session_detail::SnapshotType<InSession<M>> {
    using Wrapped = Sessions<InSession<M>>;
    // This reports a mistake in M with a shorter backtrace than the aliases below.
    static_assert(sizeof(Wrapped) > 0);
    using Answer = session_detail::AnswerOf<M>;
    using Data = detail::SnapshotDataOf<Wrapped>;
    static constexpr bool saves_all = answering_detail::SavesAllMembers<M>;

 public:
    using Transition = RaftRequest<typename M::Transition>;
    /// Why the request was not applied, or the new session, or M's answer.
    using Reply = std::variant<RaftCallReason, ClientId, Answer>;

    template <class... Arguments>
    explicit WithSessions(Arguments&&... arguments)
        : wrapped_(std::in_place, std::in_place, std::forward<Arguments>(arguments)...) {}

    M& machine() { return wrapped_.machine(); }
    const M& machine() const { return wrapped_.machine(); }
    SessionState<std::string> sessions() const {
        const auto table = wrapped_.sessions();
        SessionState<std::string> copy{table.opened};
        for (const auto& [client, first_unanswered, answers_max, answers] : table.sessions) {
            copy.sessions.push_back({client, first_unanswered, answers_max});
            for (const auto& [sequence, kept] : answers)
                copy.sessions.back().answers.push_back({sequence, std::string(kept)});
        }
        return copy;
    }
    std::optional<std::string_view> get_raft_fault() { return wrapped_.get_raft_fault(); }
    void register_raft_position(LogPosition at) requires session_detail::hears_positions<M> {
        wrapped_.register_raft_position(at);
    }

    Data create_snapshot(Index index, Term term) requires Snapshotting<Wrapped> {
        return wrapped_.create_snapshot(index, term);
    }
    Data create_snapshot(Index index, Term term,
                         const Membership& members) requires Snapshotting<Wrapped, Membership> {
        return wrapped_.create_snapshot(index, term, members);
    }
    template <class Config = typename Wrapped::Config>
    void set_snapshot(
        const Snapshot<Data, Config>& snapshot) requires detail::SetsSnapshot<Wrapped, Config> {
        wrapped_.set_snapshot(snapshot);
        if constexpr (saves_all)
            if (raft_snapshots().has_other_results())
                wrapped_.table_.change_answers([&](KeptBytes<M>& kept) {
                    std::string bytes(kept);
                    raft_snapshots().convert_result(bytes, sizeof(Borrowed<M>::digest));
                    kept = KeptBytes<M>(bytes);
                });
    }
    auto& raft_snapshots() requires saves_all { return wrapped_.machine().raft_snapshots(); }

    Reply apply_transition(const Transition& request) {
        if (wrapped_.fault()) return Reply(std::in_place_index<0>, RaftCallReason::stopped);
        if (request.opens) {
            wrapped_.apply_transition({.command = *request.opens});
            return Reply(std::in_place_index<1>, wrapped_.machine().raft_last_answer.client);
        }
        if (request.id) return apply_once(*request.id, request.transition);
        return Reply(std::in_place_index<2>,
                     exactly_once_detail::apply_to<M>(machine(), request.transition));
    }

 private:
    Reply apply_once(RaftRequestId id, const typename M::Transition& transition) {
        const auto* session = wrapped_.table_.find(id.client);
        if (!session) return Reply(std::in_place_index<0>, RaftCallReason::session_expired);
        // The session keeps the answers to its latest sequence numbers, so no request is ever too
        // far ahead, and clients need not say which answers they have received.
        const std::uint64_t first_kept =
            id.sequence - (std::min)(id.sequence, session->answers_max - 1);
        const std::uint64_t digest = Digest::of(transition);
        std::optional<Answer> answer;
        wrapped_.apply_transition(
            {id.client, id.sequence, first_kept, Borrowed<M>{&transition, digest, &answer}});
        if (answer) return Reply(std::in_place_index<2>, std::move(*answer));
        const KeptBytes<M>* kept = wrapped_.machine().raft_last_answer.answer;
        if (!kept) return Reply(std::in_place_index<0>, RaftCallReason::sequence_too_old);
        return repeat_answer({*kept}, digest);
    }

    static Reply repeat_answer(Reader kept, std::uint64_t digest) {
        std::uint64_t first_digest = 0;
        kept(first_digest);
        if (first_digest != digest)
            return Reply(std::in_place_index<0>, RaftCallReason::sequence_reused);
        std::optional<Answer> answer = little_raft::decode<Answer>(kept.bytes);
        // An earlier version of the program has stored an answer of another type.
        if (!answer) return Reply(std::in_place_index<0>, RaftCallReason::sequence_too_old);
        return Reply(std::in_place_index<2>, std::move(*answer));
    }

    Wrapped wrapped_;
};

/// The callback of open_session or of submit, which gets its own alternative of the reply.
template <class Answer, class Reply>
struct ReplyCallback {
    explicit operator bool() const { return on_session || on_answer; }

    void operator()(RaftCallStatus status, const Reply* reply) const {
        // This attempt was not applied, but an earlier one may have been.
        if (const RaftCallReason* reason = std::get_if<0>(reply))
            status = {RaftCallOutcome::unknown, *reason, status.leader};
        if (on_session)
            on_session(status, std::get_if<1>(reply));
        else
            on_answer(status, std::is_void_v<Answer> ? nullptr : std::get_if<2>(reply));
    }

    answering_detail::CallbackFor<ClientId> on_session = {};
    answering_detail::CallbackFor<Answer> on_answer = {};
};

}  // namespace exactly_once_detail

template <class M, class Reply>
struct answering_detail::StoredCallback<exactly_once_detail::WithSessions<M>, Reply>
    : std::type_identity<
          exactly_once_detail::ReplyCallback<decltype(session_detail::answer_of<M>(0)), Reply>> {};

/// Lists the fields of a call for little_raft_encoding.hpp. The head encodes those that are omitted
/// here.
template <class T>
void fields(auto& bytes, RaftCall<RaftRequest<T>>& call) {
    exactly_once_detail::CallHead<T> head(call);
    RaftRequest<T>& request = call.transition;
    bytes(head, request.transition, bytes.omit(request.id), bytes.omit(request.opens));
}

/// An AnsweringMachine with client sessions [PhD 6.3], which are a part of the replicated state
/// and of its snapshots. It has the same `poll`, `start` and `notify`, and the same rules for
/// callbacks. M needs only `using Transition` and `apply_transition`, whose result
/// little_raft_encoding.hpp must support. M may have snapshots, such as AllMembers, which the
/// Storage saves.
template <class M>
class ExactlyOnceMachine : public AnsweringMachine<exactly_once_detail::WithSessions<M>> {
    using Inner = exactly_once_detail::WithSessions<M>;
    using Base = AnsweringMachine<Inner>;

    static_assert(!AppliesInSteps<M>,
                  "little_raft: an ExactlyOnceMachine cannot apply a transition in steps");
    static_assert(!(requires { &M::get_pending_transitions; }) &&
                      !(requires { &M::get_pending_reads; }),
                  "little_raft: the state machine inside an ExactlyOnceMachine must not have "
                  "get_pending_transitions or get_pending_reads");
    // Safety: a snapshot that M saves by itself lacks the sessions.
    static_assert(!detail::KeepsSnapshot<M>,
                  "little_raft: the state machine inside an ExactlyOnceMachine must not have "
                  "get_snapshot; let a Storage that SavesRaftSnapshots, such as FileStorage, save "
                  "the snapshot. To keep existing files, see guide/changelog.md");

 public:
    /// What M's apply_transition returns. If that is void, the callback's pointer is always null.
    using Answer = std::decay_t<decltype(std::declval<M&>().apply_transition(
        std::declval<const typename M::Transition&>()))>;

    /// Uses the default options.
    ExactlyOnceMachine() = default;
    /// Passes the arguments after the options to M.
    template <class... Arguments>
    explicit ExactlyOnceMachine(const RaftCallOptions& options, Arguments&&... arguments)
        : Base(options, std::forward<Arguments>(arguments)...) {}

    /// Opens a session on the leader, and gives the callback the new client's id. It is safe to
    /// repeat after any outcome, because a session that nobody uses expires. If you pass `limits`,
    /// set answers_max in them too, because OpenSession's own default is higher.
    void open_session(Duration timeout,
                      std::function<void(RaftCallStatus, const ClientId*)> callback,
                      OpenSession limits = {.answers_max = 8}) {
        this->submit_raft_call({.opens = limits}, timeout, {.on_session = std::move(callback)});
    }

    /// Replicates a transition, and applies it unless the request was applied before. Either way,
    /// the callback gets the first answer. Any thread may call it.
    void submit(RaftRequestId id, typename M::Transition transition, Duration timeout,
                std::function<void(RaftCallStatus, const Answer*)> callback) {
        this->submit_raft_call({std::move(transition), id}, timeout,
                               {.on_answer = std::move(callback)});
    }

    /// Replicates a transition outside of all sessions, so a retry would be applied again.
    void submit(typename M::Transition transition, Duration timeout,
                std::function<void(RaftCallStatus, const Answer*)> callback) {
        this->submit_raft_call({std::move(transition)}, timeout,
                               {.on_answer = std::move(callback)});
    }

    /// Performs a linearizable read; see AnsweringMachine::read.
    void read(Duration timeout, std::function<void(RaftCallStatus, const M*)> callback) {
        Base::read(timeout, [tell = std::move(callback)](RaftCallStatus status, const Inner* all) {
            if (tell) tell(status, all ? &all->machine() : nullptr);
        });
    }

    /// Returns your state machine. Only the polling thread may use it.
    M& machine() { return Base::machine(); }
    /// Returns your state machine. Only the polling thread may use it.
    const M& machine() const { return Base::machine(); }
    /// Lets a function that takes your state machine, such as a subject's `state`, take this one.
    operator const M&() const { return machine(); }  // NOLINT(*-explicit-*)
};

}  // namespace little_raft

#endif  // LITTLE_RAFT_EXACTLY_ONCE_HPP
