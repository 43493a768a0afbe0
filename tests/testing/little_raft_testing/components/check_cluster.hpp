// The contract of a transport: what arrives is what was sent.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../util/random.hpp"
#include "../util/warning.hpp"
#include "contract_basics.hpp"
#include "drawn_messages.hpp"
#include "little_raft.hpp"

namespace little_raft::testing {

namespace detail {

/// The limits in a user's Options that bound the size of a message.
struct MessageLimits {
    std::uint64_t append_bytes = 0, chunk_bytes = 0, transition_bytes = 0;
};

/// Sends messages through a transport, and keeps account of what arrives.
template <class S, class C, class Settle>
class TransportTrial {
 public:
    TransportTrial(const std::vector<C*>& endpoints, Settle& settle, ContractSettings settings)
        : endpoints_(endpoints), settle_(settle), settings_(settings), random_(settings.seed) {}

    Check run(std::optional<MessageLimits> limits) {
        for (std::uint64_t round = 0; round < settings_.rounds && fault_.empty(); ++round) {
            const std::size_t first = sent_.size();
            for (std::uint64_t left = 1 + random_.below(settings_.length); left > 0; --left)
                send(draw_message<S>(
                    random_, static_cast<std::size_t>(random_.below(message_kinds)), number_));
            await_from(first);
        }
        if (fault_.empty()) find_dead_link();
        has_small_terms_ = true;
        if (fault_.empty()) judge_counts();
        if (fault_.empty()) find_dead_kind();
        std::string text = std::to_string(sent_.size()) + " messages sent, " +
                           std::to_string(received_) + " received";
        if (fault_.empty() && limits) find_lost_size(*limits);
        if (fault_.empty() && !limits) warn_of_large_messages(text);
        return {fault_.empty(), fault_.empty() ? text : fault_};
    }

 private:
    using Traits = SubjectTraits<S>;
    using Message = typename Traits::Message;
    using Append = AppendEntries<typename Traits::T, typename Traits::Config>;
    using Chunk = InstallSnapshot<typename Traits::D, typename Traits::Config>;
    static constexpr bool has_chunks = little_raft::detail::ByteString<typename Traits::D>;
    static constexpr const char* short_read_hint =
        "If the transport has no size limit, the cause may be a short read: one read from a stream "
        "can return only part of a message.";

    struct Sent {
        Message message;
        bool arrived = false;
    };
    struct Tally {
        std::uint64_t sent = 0, arrived = 0;
        void add(const Sent& message) {
            ++sent;
            if (message.arrived) ++arrived;
        }
        bool is_dead() const { return sent >= 5 && arrived == 0; }
    };

    void send(Message message) {
        const std::uint64_t from = random_.below(endpoints_.size());
        const std::uint64_t to =
            (from + 1 + random_.below(endpoints_.size() - 1)) % endpoints_.size();
        message.from = {from + 1};
        message.to = {to + 1};
        ++number_;
        // The term tells the message from all others.
        message.term = {has_small_terms_ ? number_ : mix(settings_.seed, number_)};
        by_term_[message.term.value] = sent_.size();
        sent_.push_back({message});
        endpoints_[static_cast<std::size_t>(from)]->send_message(ReplicaId{to + 1}, message);
    }

    /// Lets the transport work until the messages from `first` on have arrived, or seem lost.
    /// A stream needs more calls of `settle` for a message of many `bytes`.
    void await_from(std::size_t first, std::uint64_t bytes = 0) {
        const std::uint64_t polls_max = 20 + bytes / (64 * 1024);
        for (std::uint64_t poll = 0; poll < polls_max && fault_.empty() && first < sent_.size();
             ++poll) {
            settle_();
            for (std::size_t at = 0; at < endpoints_.size(); ++at)
                for (const Message& message : endpoints_[at]->receive_messages())
                    if (fault_.empty()) take(ReplicaId{at + 1}, message);
            while (first < sent_.size() && sent_[first].arrived) ++first;
        }
    }

    void take(ReplicaId self, const Message& message) {
        ++received_;
        auto found = by_term_.find(message.term.value);
        Sent* sent = found == by_term_.end() ? nullptr : &sent_[found->second];
        const Differences<S> differences(sent ? sent->message : message, message);
        const std::string& apart = differences.text();
        if (sent && apart.empty() && sent->message.to == self) return void(sent->arrived = true);
        fault_ = "Replica " + std::to_string(self.value) + " received\n    " +
                 show_message<S>(message) + "\n";
        if (!sent) {
            fault_ += "which was never sent: no message has that term.\n";
        } else if (apart.empty()) {
            fault_ += "which was sent to replica " + std::to_string(sent->message.to.value) + ".\n";
        } else {
            fault_ += "which differs in " + apart + " from what was sent:\n    " +
                      show_message<S>(sent->message) + "\n" + differences.details();
        }
    }

    void find_dead_link() {
        std::map<std::pair<std::uint64_t, std::uint64_t>, Tally> links;
        for (const Sent& sent : sent_)
            links[{sent.message.from.value, sent.message.to.value}].add(sent);
        for (const auto& [ends, tally] : links) {
            if (!tally.is_dead()) continue;
            fault_ = "None of the " + std::to_string(tally.sent) + " messages from replica " +
                     std::to_string(ends.first) + " to replica " + std::to_string(ends.second) +
                     " arrived\n";
            return;
        }
    }

    void judge_counts() {
        constexpr std::uint64_t copies_max = 5;
        Tally all;
        for (const Sent& sent : sent_) all.add(sent);
        if (received_ == 0) {
            fault_ = "check_cluster has tested nothing, because no message arrived.\n";
        } else if (received_ > copies_max * all.arrived) {
            fault_ =
                "The same messages arrive repeatedly. Check that receive_messages clears its "
                "list.\n";
        } else if (all.arrived < all.sent / 2) {
            resend_accepted();
        }
    }

    /// A transport may reject implausible or large messages, and the kit draws many of those. Loss
    /// is therefore a fault only if it also hits most of the messages that have arrived before.
    void resend_accepted() {
        constexpr std::size_t sample = 200;
        std::vector<Message> accepted;
        for (const Sent& sent : sent_)
            if (sent.arrived) accepted.push_back(sent.message);
        const std::size_t begin = sent_.size();
        while (sent_.size() < begin + sample && fault_.empty()) {
            const std::size_t first = sent_.size();
            for (std::uint64_t left = 1 + random_.below(settings_.length); left > 0; --left)
                send(random_.pick(accepted));
            await_from(first);
        }
        Tally again;
        for (std::size_t i = begin; i < sent_.size(); ++i) again.add(sent_[i]);
        if (!fault_.empty() || again.arrived >= again.sent / 2) return;
        fault_ = "Only " + std::to_string(again.arrived) + " of " + std::to_string(again.sent) +
                 " messages arrived. Check how the transport frames and queues messages that "
                 "arrive together, and that settle waits long enough.\n";
    }

    /// A type of which nothing has arrived gets more attempts, to rule out chance and size limits.
    void find_dead_kind() {
        constexpr int attempts = 10;
        std::vector<Tally> kinds(message_kinds);
        for (const Sent& sent : sent_) kinds[sent.message.body.index()].add(sent);
        for (std::size_t kind = 0; kind < message_kinds; ++kind) {
            for (int attempt = 1; kinds[kind].arrived == 0 && fault_.empty(); ++attempt) {
                const Message message = draw_message<S>(random_, kind, number_);
                if (!Traits::snapshotting && std::holds_alternative<Chunk>(message.body)) break;
                if (carries(message)) break;
                if (attempt == attempts && fault_.empty())
                    fault_ = std::string("No message of type ") + kind_of(message) + " arrived.\n";
            }
        }
    }

    void find_lost_size(const MessageLimits& limits) {
        if (!carries_entries(limits.append_bytes))
            return report_lost("append_bytes_max", limits.append_bytes);
        if (!carries_chunk(limits.chunk_bytes))
            return report_lost("snapshot_chunk_bytes", limits.chunk_bytes);
        if (!Traits::has_sizes || limits.transition_bytes <= limits.append_bytes) return;
        // The kit cannot make one transition of a given size, so it sends as many bytes otherwise.
        if (!(has_chunks ? carries_chunk(limits.transition_bytes)
                         : carries_encoded(limits.transition_bytes)))
            report_lost("transition_bytes_max", limits.transition_bytes);
    }

    void report_lost(const std::string& option, std::uint64_t bytes) {
        if (!fault_.empty()) return;
        fault_ = "The transport loses messages with " + std::to_string(bytes) +
                 " bytes of content, which Options::" + option +
                 " allows, so a follower may never catch up. If the transport has a size limit, "
                 "set that option to at most half of it. If it is slow, let settle wait longer. " +
                 short_read_hint + '\n';
    }

    /// Tries the largest messages that a replica with default options sends.
    void warn_of_large_messages(std::string& text) {
        const Options<DigestMachine> usual;
        if (suits(usual.append_bytes_max, usual.snapshot_chunk_bytes) || !fault_.empty()) return;
        std::uint64_t lost = 1024;
        while (lost < usual.snapshot_chunk_bytes &&
               suits(std::min<std::uint64_t>(lost, usual.append_bytes_max), lost))
            lost *= 2;
        if (!fault_.empty()) return;
        add_warning(
            text,
            "the transport loses large messages (" + std::to_string(lost / 1024) +
                " KiB of content), so a follower may never catch up. Set "
                "Options::snapshot_chunk_bytes and Options::append_bytes_max to at most "
                "half of that, and Options::transition_bytes_max as well. Pass your Options to "
                "check_cluster to have them checked. " +
                short_read_hint);
    }

    /// Whether the transport carries the largest messages that these limits allow.
    bool suits(std::uint64_t append_bytes, std::uint64_t chunk_bytes) {
        return carries_chunk(chunk_bytes) && carries_entries(append_bytes);
    }

    bool carries_chunk([[maybe_unused]] std::uint64_t bytes) {
        if constexpr (has_chunks) {
            Chunk chunk{};
            chunk.data = draw_bytes<typename Traits::D>(random_, bytes);
            return carries({{}, {}, {}, chunk}, bytes);
        } else {
            return true;
        }
    }

    bool carries_entries(std::uint64_t bytes) {
        return carries({{}, {}, {}, full_append(bytes)}, bytes);
    }

    /// Small entries take fewer bytes in a message than they count for, so there must be more.
    bool carries_encoded(std::uint64_t bytes) {
        if constexpr (Traits::encodes) {
            constexpr std::uint64_t sample = 64 * 1024;
            const std::uint64_t encoded = Traits::encode({{}, {}, {}, full_append(sample)}).size();
            bytes = bytes * sample / std::clamp(encoded, sample / 8, sample);
        }
        return carries_entries(bytes);
    }

    Append full_append(std::uint64_t bytes_max) {
        Append append{};
        for (std::uint64_t bytes = 0;;) {
            const auto transition = Traits::transition(random_, ++number_);
            bytes += sizeof(typename Traits::LogEntry);
            if constexpr (Traits::has_sizes)
                bytes += static_cast<std::uint64_t>(transition.get_size());
            if (bytes > bytes_max) return append;
            append.entries.push_back({Term{1}, transition});
        }
    }

    bool carries(const Message& message, std::uint64_t bytes = 0) {
        constexpr int attempts = 10;
        const auto first = static_cast<std::ptrdiff_t>(sent_.size());
        auto has_arrived = [](const Sent& sent) { return sent.arrived; };
        for (int attempt = 0; attempt < attempts && fault_.empty(); ++attempt) {
            const auto exchange = [&] {
                send(message);
                await_from(sent_.size() - 1, bytes);
            };
            if (thrown_by(exchange)) return false;  // A size limit may take this form too.
            if (std::any_of(sent_.begin() + first, sent_.end(), has_arrived)) return true;
        }
        return false;
    }

    const std::vector<C*>& endpoints_;
    Settle& settle_;
    ContractSettings settings_;
    Random random_;
    std::uint64_t number_ = 0;
    std::uint64_t received_ = 0;
    bool has_small_terms_ = false;  // For the trials after the rounds, whose messages must arrive.
    std::vector<Sent> sent_;        // Of all rounds, because a message may be late.
    std::map<std::uint64_t, std::size_t> by_term_;
    std::string fault_;
};

template <class S, class C, class Settle>
Check check_transport(const std::vector<C*>& endpoints, Settle& settle, ContractSettings settings,
                      std::optional<MessageLimits> limits) {
    SubjectTraits<S>::check();
    static_assert(Cluster<C, typename S::Machine, typename SubjectTraits<S>::Config>,
                  "little_raft: the endpoints of check_cluster must satisfy the Cluster concept");
    if (endpoints.size() < 2) return {false, "check_cluster needs at least two endpoints"};
    return TransportTrial<S, C, Settle>(endpoints, settle, settings).run(limits);
}

}  // namespace detail

/// Messages must arrive whole and at the right replica, if they arrive. `endpoints[i]` is the
/// Cluster of the replica with id i + 1; `settle()` is called between sending and asking, and lets
/// the transport work: it waits a moment, or turns an event loop. Loss, repetition and another
/// order are allowed; but most messages must arrive, and some on every way and of every type. The
/// check warns if large messages are lost.
template <class S, class C, class Settle>
Check check_cluster(const std::vector<C*>& endpoints, Settle settle,
                    ContractSettings settings = {}) {
    return detail::check_transport<S>(endpoints, settle, settings, std::nullopt);
}

/// Like the function above, but fails if the transport loses messages of a size that `options`
/// allow, up to 64 MiB. Pass the Options that your replicas have.
template <class S, class C, class Settle, class M>
Check check_cluster(const std::vector<C*>& endpoints, Settle settle, const Options<M>& options,
                    ContractSettings settings = {}) {
    constexpr std::uint64_t tried_max = 64 * 1024 * 1024;
    const detail::MessageLimits limits{
        std::min<std::uint64_t>(options.append_bytes_max, tried_max),
        std::min<std::uint64_t>(options.snapshot_chunk_bytes, tried_max),
        std::min<std::uint64_t>(options.transition_bytes_max, tried_max)};
    return detail::check_transport<S>(endpoints, settle, settings, limits);
}

}  // namespace little_raft::testing
