// Random messages and entries of a subject, and how to compare and show messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <sstream>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "../model/streams.hpp"
#include "../util/random.hpp"
#include "../values/first_difference.hpp"
#include "contract_basics.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

inline constexpr std::size_t message_kinds =
    std::variant_size_v<decltype(MessageOf<DigestMachine>::body)>;

/// Small ones mostly; and the extremes, which encodings get wrong.
inline std::uint64_t draw_number(Random& random) {
    switch (random.below(8)) {
        case 0:
            return 0;
        case 1:
            return ~std::uint64_t{0};
        case 2:
            return std::uint64_t{1} << random.below(64);
        case 3:
            return (std::uint64_t{1} << random.below(64)) - 1;
        case 4:
            return random.next();
        default:
            return random.below(300);
    }
}

template <class D>
D draw_bytes(Random& random, std::uint64_t size) {
    using Byte = std::remove_cv_t<std::remove_pointer_t<decltype(D{}.data())>>;
    D data{};
    for (; size > 0; --size) data.insert(data.end(), static_cast<Byte>(random.next() & 0xff));
    return data;
}

template <class S>
typename SubjectTraits<S>::D draw_data(Random& random, std::uint64_t& number) {
    using Traits = SubjectTraits<S>;
    using D = typename Traits::D;
    if constexpr (little_raft::detail::ByteString<D>) {
        static constexpr std::uint64_t sizes[] = {0, 1, 2, 7, 64, 1000, 5000};
        return draw_bytes<D>(random, random.one_in(50) ? 300'000 : sizes[random.below(7)]);
    } else if constexpr (Traits::snapshotting) {
        if (random.one_in(4)) return D{};
        auto machine = new_machine<S>();
        for (std::uint64_t left = random.below(20); left > 0; --left) {
            Traits::apply(*machine, Traits::transition(random, ++number, {}, machine.get()),
                          {Term{1}, Index{20 - left}});
        }
        D data = create_snapshot<S>(*machine, {Term{1}, Index{20}}, {});
        if constexpr (Traits::streams) {
            if (data.get_raft_size() == 0) return D{};
            const std::uint64_t offset = random.below(data.get_raft_size());
            return Streams<S>::read(*machine, data, offset, 1 + random.below(5000)).value_or(D{});
        }
        return data;
    } else {
        return D{};
    }
}

/// What is no transition. Addresses are printable ASCII, because encodings may carry them as text.
template <class S>
typename SubjectTraits<S>::Config draw_config([[maybe_unused]] Random& random) {
    typename SubjectTraits<S>::Config config;
    if constexpr (SubjectTraits<S>::members_change) {
        for (auto* members : {&config.members, &config.outgoing}) {
            if (members == &config.outgoing && random.one_in(2)) break;
            for (std::uint64_t left = random.below(6); left > 0; --left) {
                members->push_back({ReplicaId{draw_number(random)}, {}, random.one_in(3)});
                std::uint64_t size = random.one_in(20) ? 1'000 : random.below(12);
                for (; size > 0; --size)
                    members->back().address.push_back(
                        static_cast<char>(' ' + random.below('~' - ' ' + 1)));
            }
        }
    }
    return config;
}

template <class S>
std::vector<typename SubjectTraits<S>::LogEntry> draw_entries(Random& random, std::uint64_t count,
                                                              std::uint64_t& number) {
    std::vector<typename SubjectTraits<S>::LogEntry> entries;
    // A subject that sees the state draws some kinds of transitions only after other kinds.
    const auto state = SubjectTraits<S>::sees_state ? new_machine<S>() : nullptr;
    for (std::uint64_t i = 0; i < count; ++i) {
        entries.push_back({Term{draw_number(random)}, draw_config<S>(random)});
        if (random.one_in(4)) continue;
        if (state) SubjectTraits<S>::await_state(*state);
        auto transition = SubjectTraits<S>::transition(random, ++number, {}, state.get());
        detail::widen_id(transition);
        if (state) SubjectTraits<S>::apply(*state, transition, {Term{1}, Index{i + 1}});
        entries.back().command = transition;
    }
    return entries;
}

/// Its body is the one at `kind`. It is well-typed, not well-formed: a transport carries both.
template <class S>
typename SubjectTraits<S>::Message draw_message(Random& random, std::size_t kind,
                                                std::uint64_t& number) {
    using Traits = SubjectTraits<S>;
    auto n = [&] { return draw_number(random); };
    auto yes = [&] { return random.one_in(2); };
    auto time = [&] { return Time(Duration(static_cast<Duration::rep>(n() >> 1))); };
    typename SubjectTraits<S>::Message message{ReplicaId{n()}, ReplicaId{n()}, Term{n()}, {}};
    switch (kind) {
        case 0:
            message.body = RequestVote{yes(), {Term{n()}, Index{n()}}, yes()};
            break;
        case 1:
            message.body = RequestVoteResponse{yes(), yes()};
            break;
        case 2: {
            static constexpr std::uint64_t counts[] = {0, 1, 2, 5, 5, 100};
            auto entries = draw_entries<S>(random, counts[random.below(6)], number);
            message.body = AppendEntries<typename Traits::T, typename Traits::Config>{
                {Term{n()}, Index{n()}}, Index{n()}, std::move(entries), time(), time()};
            break;
        }
        case 3:
            message.body = AppendEntriesResponse{yes(), Index{n()}, {Term{n()}, Index{n()}},
                                                 n(),   time(),     time()};
            break;
        case 4:
            message.body = InstallSnapshot<typename Traits::D, typename Traits::Config>{
                {Term{n()}, Index{n()}}, n(), draw_data<S>(random, number), yes(), time(),
                draw_config<S>(random)};
            break;
        default:
            message.body = TimeoutNow{};
    }
    return message;
}

/// The fields in which two messages differ; empty: none.
template <class S>
class Differences {
 public:
    Differences(const typename SubjectTraits<S>::Message& a,
                const typename SubjectTraits<S>::Message& b) {
        field("the message type", a.body.index() == b.body.index());
        if (!text_.empty()) return;
        field("from", a.from, b.from);
        field("to", a.to, b.to);
        field("term", a.term, b.term);
        std::visit([&](const auto& x) { body(x, std::get<std::decay_t<decltype(x)>>(b.body)); },
                   a.body);
    }
    const std::string& text() const { return text_; }
    /// Lines that show the first part that differs, as far as the kit can see it.
    std::string details() const { return difference_line(first_) + lost_field_; }

 private:
    void field(const char* name, bool equal) {
        if (!equal) text_ += (text_.empty() ? "" : ", ") + std::string(name);
    }
    template <class Value>
    void field(const char* name, const Value& a, const Value& b) {
        field(name, a, b, a == b);
    }
    template <class Value>
    void field(const char* name, const Value& a, const Value& b, bool equal) {
        if (!equal && !first_) first_ = within(name, detail::first_difference(b, a));
        field(name, equal);
    }
    void body(const RequestVote& a, const RequestVote& b) {
        field("pre_vote", a.pre_vote, b.pre_vote);
        field("last_log_index", a.last_log.index, b.last_log.index);
        field("last_log_term", a.last_log.term, b.last_log.term);
        field("transfer", a.transfer, b.transfer);
    }
    void body(const RequestVoteResponse& a, const RequestVoteResponse& b) {
        field("pre_vote", a.pre_vote, b.pre_vote);
        field("vote_granted", a.vote_granted, b.vote_granted);
    }
    template <class T, class Config>
    void body(const AppendEntries<T, Config>& a, const AppendEntries<T, Config>& b) {
        field("prev_log_index", a.prev_log.index, b.prev_log.index);
        field("prev_log_term", a.prev_log.term, b.prev_log.term);
        field("leader_commit", a.leader_commit, b.leader_commit);
        const bool are_same = same_entries<S>(a.entries, b.entries);
        field("entries", a.entries, b.entries, are_same);
        const std::string change = are_same ? "" : changed_transition<S>(a.entries, b.entries);
        if (!change.empty()) lost_field_ = "In the entries, " + change + '\n';
        field("sent", a.sent, b.sent);
        field("read", a.read, b.read);
    }
    void body(const AppendEntriesResponse& a, const AppendEntriesResponse& b) {
        field("success", a.success, b.success);
        field("match_index", a.match_index, b.match_index);
        field("hint.index", a.hint.index, b.hint.index);
        field("hint.term", a.hint.term, b.hint.term);
        field("snapshot_offset", a.snapshot_offset, b.snapshot_offset);
        field("heard", a.heard, b.heard);
        field("read", a.read, b.read);
    }
    void body(const TimeoutNow&, const TimeoutNow&) {}
    template <class D, class Config>
    void body(const InstallSnapshot<D, Config>& a, const InstallSnapshot<D, Config>& b) {
        field("last_included.index", a.last_included.index, b.last_included.index);
        field("last_included.term", a.last_included.term, b.last_included.term);
        field("offset", a.offset, b.offset);
        field("data", a.data, b.data, same_data<S>(a.data, b.data));
        field("done", a.done, b.done);
        field("sent", a.sent, b.sent);
        field("membership", a.membership, b.membership, same(a.membership, b.membership));
    }

    std::string text_;
    std::optional<ValueDifference> first_;
    std::string lost_field_;
};

inline Duration::rep show_time(Time time) { return time.time_since_epoch().count(); }

template <class S>
std::string show_message(const typename SubjectTraits<S>::Message& message) {
    using T = typename SubjectTraits<S>::T;
    using D = typename SubjectTraits<S>::D;
    using Config = typename SubjectTraits<S>::Config;
    std::ostringstream text;
    text << std::boolalpha << kind_of(message) << " from " << message.from.value << " to "
         << message.to.value << " in term " << message.term.value;
    if (auto* vote = std::get_if<RequestVote>(&message.body)) {
        text << ", pre_vote " << vote->pre_vote << ", last entry " << show_position(vote->last_log)
             << ", transfer " << vote->transfer;
    } else if (auto* answer = std::get_if<RequestVoteResponse>(&message.body)) {
        text << ", pre_vote " << answer->pre_vote << ", vote_granted " << answer->vote_granted;
    } else if (auto* append = std::get_if<AppendEntries<T, Config>>(&message.body)) {
        text << ", after entry " << show_position(append->prev_log) << ", leader_commit "
             << append->leader_commit.value << ", entries " << show_entries<S>(append->entries)
             << ", sent " << show_time(append->sent) << ", read " << show_time(append->read);
    } else if (auto* response = std::get_if<AppendEntriesResponse>(&message.body)) {
        text << ", success " << response->success << ", match_index " << response->match_index.value
             << ", hint " << show_position(response->hint) << ", snapshot_offset "
             << response->snapshot_offset << ", heard " << show_time(response->heard) << ", read "
             << show_time(response->read);
    } else if (auto* install = std::get_if<InstallSnapshot<D, Config>>(&message.body)) {
        text << ", last entry " << show_position(install->last_included) << ", offset "
             << install->offset << ", " << little_raft::detail::size_in_chunks(install->data)
             << " bytes, done " << install->done << ", sent " << show_time(install->sent);
        if constexpr (SubjectTraits<S>::members_change)
            text << ", " << show_config(install->membership);
    }
    return text.str();
}

}  // namespace little_raft::testing::detail
