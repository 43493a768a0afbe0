// The commands that were submitted on this replica, from there to their answers.
//
// The process is one client with one session. It proposes all that waits as one batch, repeats that
// until it sees the answers in its own machine, and only then proposes the next. So commands take
// effect once, and in the order in which they were submitted.
//
// The session keeps the answers of its last batch in the state of every replica. The next batch
// releases them. If they are large and none follows, a proposal without commands does.
#ifndef LITTLE_RAFT_NODE_PROPOSER_HPP
#define LITTLE_RAFT_NODE_PROPOSER_HPP

#include <algorithm>
#include <deque>

#include "../../../little_raft_node/sessions.hpp"
#include "../api/request.hpp"
#include "../codec/codec.hpp"
#include "../util/crypto.hpp"

namespace little_raft::node {

struct Batch {
    SharedBytes commands = {};  ///< Written one after the other by Writer::bytes.
    std::string identity = {};  ///< Of the cluster, in its first batch.

    int get_id() const { return 0; }  // Session and sequence tell batches apart.
    std::uint64_t get_size() const { return commands.size(); }
};
using Proposal = Sessioned<Batch>;
using Answers = std::vector<Answer>;

class Commands {
 public:
    /// A proposal is repeated after `patience`, and then less and less often.
    Commands(std::size_t bytes_max, Duration patience)
        : bytes_max_(bytes_max), patience_(patience) {}

    bool is_idle() const { return waiting_.empty() && proposed_.empty(); }

    /// Whether the state holds large answers for this process.
    bool has_kept_answers() const { return has_kept_answers_; }
    /// What the next process should give to close_first(), in case this one is killed.
    ClientId session_to_close() const { return to_close_; }
    /// Closes an earlier process's session, and with it drops its answers.
    void close_first(ClientId session) { to_close_ = session; }

    void add(Call call) {
        if (call.bytes.size() > command_bytes_max)
            return call.fail(NodeError::refused, "the command takes over 16 MiB");
        if (!waiting_.empty() && bytes_ + call.size() > bytes_max_)
            return call.fail(NodeError::not_done, "not done: too many commands wait");
        if (is_idle() && has_kept_answers_) propose_at_once();  // It need not wait for a release.
        bytes_ += call.size();
        waiting_.push_back(std::move(call));
    }

    /// What is to go to the leader now. Called only while one is known.
    std::optional<Proposal> next(Time now) {
        if (!is_idle()) busy_at_ = now;
        const bool closes = session_ == ClientId{} && to_close_ != ClientId{};
        const bool releases = has_kept_answers_ && now >= busy_at_ + release_after;
        if ((is_idle() && !closes && !releases) || now < repeat_at_) return std::nullopt;
        repeat_at_ = now + patience_ * (1 << std::min(repeats_++, 3));
        if (closes) return Proposal{to_close_, 0, 0, CloseSession{}};
        if (is_idle()) return Proposal{session_, sequence_, sequence_ + 1, Batch{}};
        if (session_ == ClientId{}) return Proposal{{}, nonce_, 0, OpenSession{sessions_max, 1}};
        if (proposed_.empty()) make_batch();
        // Safety: once this is applied, no earlier batch can be, so one that was given up never
        // overtakes it.
        return Proposal{session_, sequence_, sequence_, batch_};
    }

    /// What was proposed is lost, likely: there is another leader, or another connection to it.
    void propose_at_once() {
        repeat_at_ = {};
        repeats_ = 0;
    }

    /// The snapshot may hold the batch. The session then answers when that is repeated.
    void on_snapshot() {
        saw_all_ = false;
        propose_at_once();
    }

    void on_answer(const SessionAnswer<Answers>& told) {
        if (told.outcome == SessionOutcome::opened) {
            if (session_ != ClientId{} || told.sequence != nonce_) return;
            session_ = told.client;
            return propose_at_once();
        }
        if (told.outcome == SessionOutcome::closed) {
            if (told.client != to_close_) return;
            to_close_ = {};
            return propose_at_once();
        }
        if (told.client != session_ || told.sequence != sequence_) return;
        has_kept_answers_ = told.answer && are_large(*told.answer);
        if (has_kept_answers_) to_close_ = session_;
        if (told.outcome == SessionOutcome::expired) return on_expired();
        if (proposed_.empty()) return propose_at_once();
        if (!told.answer || told.answer->size() != proposed_.size()) return;
        for (std::size_t i = 0; i < proposed_.size(); ++i) {
            const auto& [bytes, threw] = (*told.answer)[i];
            if (threw)
                proposed_[i].fail(NodeError::threw, bytes);
            else
                proposed_[i].succeed(bytes);
        }
        forget_batch();
    }

    /// Ends the calls whose deadline is `now` or earlier.
    void expire(Time now, const std::string& why) {
        fail_overdue(proposed_, now, NodeError::unknown, "outcome unknown: " + why);
        if (!proposed_.empty() &&
            std::all_of(proposed_.begin(), proposed_.end(), std::mem_fn(&Call::has_ended)))
            forget_batch();
        fail_overdue(waiting_, now, NodeError::not_done, "not done: " + why);
        for (const Call& call : waiting_)
            if (call.has_ended()) bytes_ -= call.size();
        std::erase_if(waiting_, std::mem_fn(&Call::has_ended));
    }

 private:
    /// More than there can be members. Sessions of processes that have ended expire first.
    static constexpr std::uint64_t sessions_max = 256;
    static constexpr std::size_t batch_bytes = std::size_t{256} << 10;
    /// Smaller answers are not worth an entry: all sessions together keep 256 KiB of them at most.
    static constexpr std::size_t kept_bytes_max = 1024;
    static constexpr std::chrono::milliseconds release_after{100};

    static bool are_large(const Answers& answers) {
        std::size_t bytes = 0;
        for (const Answer& answer : answers) bytes += sizeof(answer) + answer.bytes.size();
        return bytes > kept_bytes_max;
    }

    void make_batch() {
        std::string bytes;
        Writer out(bytes);
        for (std::size_t before = bytes_; !waiting_.empty() && before - bytes_ < batch_bytes;
             waiting_.pop_front()) {
            bytes_ -= waiting_.front().size();
            out.bytes(std::exchange(waiting_.front().bytes, {}));
            proposed_.push_back(std::move(waiting_.front()));
        }
        batch_ = {SharedBytes(std::move(bytes))};
        ++sequence_;
        saw_all_ = true;
    }

    void forget_batch() {
        proposed_.clear();
        batch_ = {};
        propose_at_once();
    }

    /// Safety: the batch goes into a new session only if it was certainly not applied in the old
    /// one.
    void on_expired() {
        session_ = to_close_ = {};
        nonce_ = random_number();
        if (saw_all_) return propose_at_once();
        fail_overdue(proposed_, never, NodeError::unknown,
                     "outcome unknown: this replica was away for too long");
        forget_batch();
    }

    std::size_t bytes_max_;
    Duration patience_;
    std::deque<Call> waiting_;
    std::size_t bytes_ = 0;  // Of those that wait.
    std::vector<Call> proposed_;
    Batch batch_;          // Of those proposed.
    bool saw_all_ = true;  // No snapshot has skipped entries since the batch was made.
    ClientId session_, to_close_;
    bool has_kept_answers_ = false;
    Time busy_at_ = {};  // When commands last waited.
    std::uint64_t nonce_ = random_number(), sequence_ = 0;
    Time repeat_at_ = {};
    int repeats_ = 0;
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_PROPOSER_HPP
