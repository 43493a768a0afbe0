// Gets the answers of idempotency keys that this replica lacks from the other members.
//
// One request is under way at a time, to all connected members. It names the answers for which a
// retry waits, or else the next gaps in the key table. Gaps are filled although nobody waits for
// them, because the next power loss may hit the last replica that has their answers.
#ifndef LITTLE_RAFT_NODE_ANSWER_EXCHANGE_HPP
#define LITTLE_RAFT_NODE_ANSWER_EXCHANGE_HPP

#include <set>

#include "../peer_messages.hpp"
#include "../state/retry_tables.hpp"

namespace little_raft::node::detail {

/// After a restart, a database skips the commands that it already holds, so their answers may be
/// missing. So may those that an outvoted replica has discarded, there and wherever its snapshot
/// goes. The exchange only fills such gaps, and never applies a command. A round is one request
/// with its replies, and a pass asks for all gaps, round by round. This runs on the loop.
class AnswerExchange {
 public:
    using Send = std::function<void(ReplicaId, const AnswerRequest&)>;

    /// The tables outlive this. A member has `timeout` to reply.
    AnswerExchange(RetryTables& tables, ReplicaId own, Duration timeout, Send send)
        : tables_(tables), own_(own), timeout_(timeout), send_(std::move(send)) {}

    /// Returns the recovered answer for this placeholder, or null if the answer is still gone.
    const Answer* find(const Answer& gone) const {
        const auto use = from_bytes<KeyUse>(gone.bytes);
        return use ? table_of(*use).find_answer(*use) : nullptr;
    }
    /// Returns true if the members will be asked for this gone answer, and advance() says when that
    /// is over.
    bool ask_for(const Answer& gone) {
        auto use = from_bytes<KeyUse>(gone.bytes);
        if (!use || !table_of(*use).is_missing(*use)) return false;
        wanted_.push_back(std::move(*use));
        return true;
    }

    AnswerReply reply_to(const AnswerRequest& request) const {
        AnswerReply reply{.number = request.number};
        std::size_t bytes = 0;
        for (const KeyUse& use : request.uses) {
            const Answer* answer = table_of(use).find_answer(use);
            if (!answer) continue;
            reply.has_more = bytes >= reply_bytes_max;
            if (reply.has_more) break;
            reply.answers.push_back({use, *answer});
            bytes += answer->bytes.size();
        }
        return reply;
    }

    void on(ReplicaId from, AnswerReply reply) {
        silent_.erase(from);
        for (KeptAnswer& kept : reply.answers) {
            KeyTable& table = table_of(kept.use);
            table.fill_gap(std::move(kept));
        }
        if (!round_ || round_->request.number != reply.number) return;
        round_->awaited.erase(from);
        round_->has_more |= reply.has_more;
    }

    /// Called after each poll. `connects` counts the connections since the start. Returns true when
    /// the rounds for all answers given to ask_for() have just ended, with or without success.
    bool advance(Time now, const auto& view, std::uint64_t connects) {
        bool has_asked = false;
        if (round_ && (round_->awaited.empty() || now >= round_->deadline))
            has_asked = end_round(now, view);
        watch_for_gaps(now, connects);
        if (round_) return false;
        if (!wanted_.empty())
            begin_round(std::exchange(wanted_, {}), /*is_for_retry=*/true, now, view);
        else if (now >= next_pass_)
            continue_pass(now, view);
        return has_asked;
    }

    /// When advance() has work, unless a message arrives before.
    Time next_deadline() const { return round_ ? round_->deadline : next_pass_; }

 private:
    static constexpr std::size_t gaps_per_request = 1024;
    static constexpr std::size_t reply_bytes_max = std::size_t{256} << 10;
    /// A member may be behind, or get an answer from a third member later. So a pass over the gaps
    /// is repeated, each time after twice the pause.
    static constexpr std::chrono::milliseconds first_pause{250}, last_pause{32'000};

    struct Round {
        AnswerRequest request;
        bool is_for_retry;
        Time deadline;
        std::set<ReplicaId> awaited = {};
        bool has_more = false;
    };

    KeyTable& table_of(const KeyUse& use) const { return tables_.of(use.sequence); }

    void begin_round(std::vector<KeyUse> uses, bool is_for_retry, Time now, const auto& view) {
        round_.emplace(Round{.request = {.number = ++requests_, .uses = std::move(uses)},
                             .is_for_retry = is_for_retry,
                             .deadline = now + timeout_});
        for (const auto& [id, address] : view.members()) {
            if (id == own_ || !view.is_connected(id)) continue;
            send_(id, round_->request);
            if (!silent_.contains(id)) round_->awaited.insert(id);
        }
    }

    /// Asks again if a reply was cut short. Returns true if this was the last round for which a
    /// retry waits.
    bool end_round(Time now, const auto& view) {
        Round ended = *std::exchange(round_, std::nullopt);
        silent_.merge(ended.awaited);
        std::erase_if(silent_, [&](ReplicaId id) { return !view.members().contains(id); });
        std::vector<KeyUse>& uses = ended.request.uses;
        const auto is_settled = [this](const KeyUse& use) {
            return !table_of(use).is_missing(use);
        };
        if (std::erase_if(uses, is_settled) > 0 && ended.has_more && !uses.empty())
            begin_round(std::move(uses), ended.is_for_retry, now, view);
        return ended.is_for_retry && !round_ && wanted_.empty();
    }

    /// New gaps and new connections both begin the passes anew.
    void watch_for_gaps(Time now, std::uint64_t connects) {
        const std::pair counts(tables_.losses(), connects);
        if (std::exchange(seen_losses_and_connects_, counts) == counts) return;
        pause_ = first_pause;
        next_pass_ = std::min(next_pass_, now + first_pause);
    }

    void continue_pass(Time now, const auto& view) {
        std::vector<KeyUse> gaps;
        const bool begins = pass_cursor_ == 0;
        const auto next = tables_.list_missing(pass_cursor_, gaps_per_request, gaps);
        pass_cursor_ = next.value_or(0);
        if (!next) {
            const bool is_complete = begins && gaps.empty();
            next_pass_ = is_complete || pause_ > last_pause ? never : now + pause_;
            pause_ *= 2;
        }
        if (!gaps.empty()) begin_round(std::move(gaps), /*is_for_retry=*/false, now, view);
    }

    RetryTables& tables_;
    ReplicaId own_;
    Duration timeout_;
    Send send_;
    std::vector<KeyUse> wanted_;  // Retries wait for these answers, which no request has named yet.
    std::optional<Round> round_;
    std::uint64_t requests_ = 0;
    // These members have missed a deadline. No round waits for them until they reply again.
    std::set<ReplicaId> silent_;

    std::pair<std::uint64_t, std::uint64_t> seen_losses_and_connects_;
    std::uint64_t pass_cursor_ = 0;  // The present pass continues at this place in the tables.
    Time next_pass_ = never;
    Duration pause_ = first_pause;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ANSWER_EXCHANGE_HPP
