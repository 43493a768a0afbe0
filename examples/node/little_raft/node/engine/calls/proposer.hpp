// The commands that were submitted on this replica, from there to their answers.
//
// The process is one client with one session. It proposes what waits as a batch, and repeats that
// until it sees the answers in its own machine. Several batches may be in flight, because the
// session applies each only after its predecessor. So commands take effect once, and in the order
// in which they were submitted. In the first cluster version, one batch is in flight at a time.
//
// FlightWindow bounds the work in flight, and Admission refuses what would wait too long. A batch
// whose calls have all expired is given up. It is not repeated, but may still be in the log. So it
// keeps its room until it, or an entry behind it, is applied.
//
// A session keeps answers in the state of every replica, until a later proposal says that they have
// arrived. If they are large and no batch follows, a proposal without commands says so.
#ifndef LITTLE_RAFT_NODE_PROPOSER_HPP
#define LITTLE_RAFT_NODE_PROPOSER_HPP

#include <algorithm>
#include <deque>

#include "../../util/crypto.hpp"
#include "../state/session_table.hpp"
#include "admission.hpp"
#include "answer_exchange.hpp"
#include "waiting_commands.hpp"

namespace little_raft::node {

namespace detail {

class Proposer {
 public:
    /// Without progress, proposals are repeated after `timeout`, and then less and less often.
    Proposer(std::size_t bytes_max, Duration timeout,
             std::function<std::uint64_t()> draw_nonce = random_number, Tuning tuning = {})
        : bytes_max_(bytes_max),
          timeout_(timeout),
          draw_nonce_(std::move(draw_nonce)),
          tuning_(tuning) {}

    bool is_idle() const { return waiting_.empty() && in_flight_.empty(); }

    /// The commands that were refused for their load, since the start.
    std::uint64_t refusals() const { return refusals_; }
    /// For how long a new command would wait before it is proposed. Zero if that is short or
    /// unknown.
    Duration expected_wait() const { return admission_.time_for(waiting_.work()); }

    /// Whether the state holds large answers for this process.
    bool has_kept_answers() const { return has_kept_answers_; }
    /// What the next process should give to close_first(), in case this one is killed.
    ClientId session_to_close() const { return to_close_; }
    /// Closes an earlier process's session, and with it drops its answers.
    void close_first(ClientId session) { to_close_ = session; }
    /// The one that this replica has applied.
    void set_cluster_version(std::uint64_t version) {
        pipelines_ = version >= version_of_ordered_batches;
        stamps_ = version >= version_of_services;
    }
    /// All commands then wait for the cluster version that stamps them, as those with conditions
    /// do.
    void set_needs_time(bool needs_time) { needs_time_ = needs_time; }
    /// A batch with gone answers then waits for the exchange, which outlives all further replies.
    void look_up_gone_answers(AnswerExchange& exchange) { exchange_ = &exchange; }
    /// The exchange has asked the other members. The session answers again when the batch is
    /// repeated.
    void on_answers_looked_up() {
        if (in_flight_.empty() || in_flight_.front().look_up != LookUp::under_way) return;
        in_flight_.front().look_up = LookUp::done;
        propose_at_once();
    }
    /// Ends the commands that wait for it.
    void refuse_gated(const std::string& why) {
        if (!stamps_) needs_time_ ? waiting_.expire(never, why) : waiting_.refuse_conditions(why);
    }

    /// The bytes are in the command, or else beside it.
    void add(PendingCommand&& command, std::string_view small_command, Time now = {}) {
        if (command.size > command_bytes_max)
            return fail(command.ended, NodeError::refused, "the command takes over 16 MiB");
        if (!waiting_.empty() && waiting_.cost() + command.cost() > bytes_max_)
            return refuse(command, "too many commands wait");
        const Duration timeout = std::max(command.deadline, now) - now;
        if (admission_.knows_speed() && !waiting_.empty() &&
            !admission_.admits(waiting_.work(), timeout - window_.latency()))
            return refuse(command, overloaded);
        if (is_idle() && session_ != ClientId{}) propose_at_once();  // It replaces a release.
        call_timeout_ = waiting_.empty() ? timeout : std::max(timeout, call_timeout_);
        waiting_.add(std::move(command), small_command);
    }
    void add(Call call) {
        add({call.deadline, std::move(call.ended), call.bytes.size(), {}, call.has_conditions},
            call.bytes);
    }

    /// What is to go to the leader now; ask until there is nothing. Called only while one is known.
    std::optional<Proposal> next(Time now) {
        if (window_.has_measurement()) end_round(now);
        if (waiting_.empty()) end_backlog();
        if (!is_idle()) busy_at_ = now;
        if (session_ == ClientId{} || is_idle()) return next_for_session(now);
        if (in_flight_.empty() && !has_room()) return probe_given_up(now);
        if (proposed_ > 0 && repeat_at_ && now >= *repeat_at_) {
            back_off(now);
            if (proposed_ > 1) return probe();
            proposed_ = 0;
        }
        if (!repeat_at_) back_off(now);
        if (proposed_ == in_flight_.size() && !maybe_make_batch(now)) return std::nullopt;
        const Flight& flight = in_flight_[proposed_++];
        // Safety: once this is applied, no batch before the first in flight can be, so one that
        // was given up never overtakes it.
        Proposal proposal{session_, flight.sequence, in_flight_.front().sequence};
        if (stamps_)
            proposal.command = StampedBatch{flight.commands};
        else if (pipelines_)
            proposal.command = OrderedBatch{flight.commands};
        else
            proposal.command = Batch{flight.commands};
        return proposal;
    }

    /// While a long save holds the state, nothing is answered here. That is no sign of overload.
    void set_held_by_save(bool is_held) {
        if (is_held) end_backlog();
    }

    void on_new_leader() { window_.on_new_leader(); }
    /// What was proposed is lost, likely: there is another leader, or another connection to it.
    void propose_at_once() {
        proposed_ = 0;
        probed_up_to_ = 0;
        restart_timer();
    }

    /// The snapshot may hold batches. The session then answers when they are repeated.
    void on_snapshot() {
        for (Flight& flight : in_flight_) flight.may_be_applied = true;
        propose_at_once();
    }

    void on_reply(const SessionReply& reply) {
        if (reply.outcome == SessionOutcome::opened) {
            if (session_ != ClientId{} || reply.sequence != nonce_) return;
            session_ = reply.client;
            window_.on_settled(0, 0);
            return propose_at_once();
        }
        if (reply.outcome == SessionOutcome::closed) {
            if (reply.client != to_close_) return;
            to_close_ = {};
            return propose_at_once();
        }
        if (reply.outcome == SessionOutcome::applied)
            window_.on_applied(reply.client.value,
                               work_of(reply.answers->size(), reply.command_bytes));
        if (reply.client != session_) return;
        if (!given_up_.empty()) settle_given_up(reply.sequence);
        has_kept_answers_ = reply.keeps_large_answers;
        if (has_kept_answers_) to_close_ = session_;
        if (reply.outcome == SessionOutcome::expired) return on_expired();
        if (reply.outcome == SessionOutcome::acknowledged) return on_probe();
        if (reply.answers) on_answers(reply.sequence, *reply.answers);
    }

    void on_apply_step(std::uint64_t commands, Duration took) {
        window_.on_apply_step(commands, took);
    }

    /// The first answers of a batch that is being applied. The state drops them afterwards.
    void on_early_answers(ClientId client, std::uint64_t sequence, const Answers& answers) {
        if (client != session_ || in_flight_.empty() || in_flight_.front().sequence != sequence)
            return;
        in_flight_.front().may_be_applied = true;
        auto& commands = in_flight_.front().group.commands;
        for (std::size_t i = 0; i < std::min(answers.size(), commands.size()); ++i)
            if (commands[i].ended) deliver(answers[i], commands[i].ended);
    }

    /// Ends the calls whose deadline is `now` or earlier.
    void expire(Time now, const std::string& why) {
        for (Flight& flight : in_flight_) flight.expire(now, why);
        while (!in_flight_.empty() && in_flight_.front().is_given_up()) {
            given_up_.push_back(take_first_batch());
            if (proposed_ > 0) repeat_at_ = Time{};  // If it was lost, the others were refused.
        }
        waiting_.expire(now, "not done: " + why);
        if (waiting_.empty()) end_backlog();
    }

 private:
    enum class LookUp { none, under_way, done };
    struct Flight {
        std::uint64_t sequence;
        SharedBytes commands;
        CommandGroup group;
        bool may_be_applied = false;    // Although this process has not taken its answers.
        LookUp look_up = LookUp::none;  // Of its gone answers.

        void expire(Time now, const std::string& why) {
            if (group.first_deadline > now) return;
            for (PendingCommand& command : group.commands)
                if (command.deadline <= now && command.ended)
                    fail(command.ended, NodeError::unknown, "outcome unknown: " + why);
        }
        bool is_given_up() const {
            return std::none_of(group.commands.begin(), group.commands.end(),
                                [](const PendingCommand& command) { return bool(command.ended); });
        }
    };

    /// What a batch takes while it is in flight.
    struct Room {
        std::uint64_t sequence, work;
        std::size_t bytes;
    };

    static constexpr std::chrono::milliseconds release_after{100};

    void refuse(PendingCommand& command, const char* why) {
        ++refusals_;
        has_refused_ = true;
        fail(command.ended, NodeError::not_done, std::string("not done: ") + why);
    }

    void restart_timer() {
        repeat_at_.reset();
        repeats_ = 0;
    }
    void back_off(Time now) {
        repeat_at_ = now + timeout_ * (1 << repeats_);
        repeats_ = std::min(repeats_ + 1, 3);
    }

    /// Closes the last session, opens a new one, or releases answers.
    std::optional<Proposal> next_for_session(Time now) {
        const bool closes = session_ == ClientId{} && to_close_ != ClientId{};
        const bool releases = has_kept_answers_ && now >= busy_at_ + release_after;
        if ((is_idle() && !closes && !releases) || now < repeat_at_) return std::nullopt;
        back_off(now);
        if (closes) return Proposal{to_close_, 0, 0, CloseSession{}};
        if (is_idle()) return release_before(sequence_ + 1);
        window_.on_opening(now);
        return Proposal{{}, nonce_, 0, OpenSession{tuning_.sessions_max, 1}};
    }

    /// It applies nothing, and its outcome is `acknowledged`.
    Proposal release_before(std::uint64_t sequence) const {
        return {session_, sequence - 1, sequence, Batch{}};
    }

    /// To repeat all batches after each timeout would flood a link that is only slow. So a small
    /// entry follows them, and those that it overtakes were lost.
    Proposal probe() {
        probed_up_to_ = in_flight_[proposed_ - 1].sequence;
        return release_before(in_flight_.front().sequence);
    }
    void on_probe() {
        if (!in_flight_.empty() && in_flight_.front().sequence <= probed_up_to_) propose_at_once();
    }

    /// Batches that were given up fill the window. They may be lost, and the probe finds that out.
    std::optional<Proposal> probe_given_up(Time now) {
        if (now < repeat_at_) return std::nullopt;
        back_off(now);
        return release_before(sequence_ + 1);
    }
    /// The log has applied an entry of this session with this sequence.
    void settle_given_up(std::uint64_t sequence) {
        for (; !given_up_.empty() && given_up_.front().sequence <= sequence; given_up_.pop_front())
            settle(given_up_.front());
        if (in_flight_.empty()) restart_timer();
    }
    void settle(const Room& room) {
        in_flight_bytes_ -= room.bytes;
        window_.on_settled(room.sequence, room.work);
        admission_.on_done(room.work);
    }

    void end_round(Time now) {
        if (window_.take_measurement(now, call_timeout_)) admission_.reset();
        if (!waiting_.empty()) admission_.on_backlog(now);
    }

    /// A little room does not count, or the batches would get ever smaller.
    bool has_room() const {
        const bool may_follow = pipelines_ && in_flight_.size() < tuning_.in_flight_max;
        return (in_flight_.empty() || may_follow) &&
               in_flight_bytes_ < tuning_.in_flight_bytes_max &&
               window_.room() > std::min(waiting_.work(), window_.size() / 8);
    }

    /// On a long link, small batches would use up the count early in each round trip.
    bool comes_too_soon(Time now) const {
        const std::size_t half = (tuning_.in_flight_max + 1) / 2;
        return in_flight_.size() > half &&
               now < batch_made_at_ + window_.latency() / static_cast<Duration::rep>(half);
    }

    void end_backlog() {
        admission_.reset();
        has_refused_ = false;
    }

    /// A command that would be answered after its deadline could only end as unknown. A burst that
    /// just fits its timeout must pass, so there is no margin before the first refusal.
    void refuse_late_commands(Time now) {
        Duration needed = window_.latency();
        if (has_refused_)
            needed = std::max(needed, std::min(window_.latency_bound(), call_timeout_ / 4 * 3));
        if (!waiting_.has_deadline_until(now + needed)) return;
        const std::size_t count = waiting_.count();
        waiting_.expire(now + needed, std::string("not done: ") + overloaded);
        refusals_ += count - waiting_.count();
        has_refused_ |= count > waiting_.count();
    }

    bool maybe_make_batch(Time now) {
        if (waiting_.empty() || !has_room() || comes_too_soon(now)) return false;
        window_.prepare(now);
        const bool has_backlog = waiting_.work() > window_.room();
        // Liveness: a batch goes if no other is in flight, and corrects a latency that is too high.
        if (admission_.knows_speed() || !in_flight_.empty()) refuse_late_commands(now);
        if (waiting_.empty()) return false;
        if (!stamps_ && (needs_time_ || waiting_.first_has_conditions())) return false;
        // Answers come at the end of a batch, so several batches keep the cluster busy.
        const std::uint64_t share = has_backlog && pipelines_ ? window_.size() / 4 : UINT64_MAX;
        CommandGroup group = waiting_.take_first(std::min(window_.room(), share));
        batch_made_at_ = now;
        window_.on_proposed(sequence_ + 1, group.work(), group.commands.size(), now);
        SharedBytes commands = group.take_batch();
        in_flight_bytes_ += group.cost;
        in_flight_.push_back({++sequence_, std::move(commands), std::move(group)});
        return true;
    }

    /// Calls end in the order of their submission, so a batch whose predecessor was applied within
    /// a snapshot is answered when it is repeated.
    void on_answers(std::uint64_t sequence, const Answers& answers) {
        if (in_flight_.empty() || sequence < in_flight_.front().sequence || sequence > sequence_)
            return;
        Flight& flight = in_flight_[sequence - in_flight_.front().sequence];
        flight.may_be_applied = true;
        auto& commands = flight.group.commands;
        if (&flight != &in_flight_.front() || answers.size() != commands.size()) return;
        if (exchange_ && waits_for_look_up(flight, answers)) return;
        for (std::size_t i = 0; i < answers.size(); ++i) deliver(answers[i], commands[i].ended);
        settle(take_first_batch());
    }

    bool waits_for_look_up(Flight& flight, const Answers& answers) {
        if (flight.look_up == LookUp::none)
            for (const Answer& answer : answers)
                if (answer.is_gone && exchange_->ask_for(answer))
                    flight.look_up = LookUp::under_way;
        return flight.look_up == LookUp::under_way;
    }

    void deliver(const Answer& answer, CallEnd& ended) const {
        if (answer.threw) return fail(ended, NodeError::threw, answer.bytes);
        if (answer.is_gone) {
            const Answer* found = exchange_ ? exchange_->find(answer) : nullptr;
            return found ? deliver(*found, ended) : fail(ended, NodeError::of_gone_answer());
        }
        if (answer.refusal == Answer::term_is_over)
            return fail(ended, NodeError::refused, "the term of that leader is over");
        if (answer.refusal == Answer::too_many_keys)
            return fail(ended, NodeError::not_done,
                        "not done: too many idempotency keys are in use");
        succeed(ended, answer.bytes);
    }

    Room take_first_batch() {
        const Flight& flight = in_flight_.front();
        const Room room{flight.sequence, flight.group.work(), flight.group.cost};
        in_flight_.pop_front();
        if (proposed_ > 0) --proposed_;
        restart_timer();
        return room;
    }

    /// Safety: a batch goes into a new session only if it was certainly not applied in the old one.
    void on_expired() {
        session_ = to_close_ = {};
        nonce_ = draw_nonce_();
        while (std::any_of(in_flight_.begin(), in_flight_.end(),
                           std::mem_fn(&Flight::may_be_applied))) {
            in_flight_.front().expire(never, "this replica was away for too long");
            settle(take_first_batch());
        }
        settle_given_up(sequence_);
        propose_at_once();
    }

    std::size_t bytes_max_;
    Duration timeout_;
    std::function<std::uint64_t()> draw_nonce_;
    Tuning tuning_;
    AnswerExchange* exchange_ = nullptr;
    bool pipelines_ = false, stamps_ = false, needs_time_ = false;

    WaitingCommands waiting_{tuning_.batch_bytes};
    std::deque<Flight> in_flight_;     // With consecutive sequences, up to sequence_.
    std::deque<Room> given_up_;        // Before those in flight.
    std::size_t in_flight_bytes_ = 0;  // Of both.
    std::size_t proposed_ = 0;         // So many of those in flight are on their way to the leader.
    std::uint64_t probed_up_to_ = 0;
    std::optional<Time> repeat_at_;
    int repeats_ = 0;

    FlightWindow window_{tuning_.first_window, timeout_};
    Admission admission_;
    Duration call_timeout_ = Duration::max();  // The longest since no command waited.
    std::uint64_t refusals_ = 0;
    bool has_refused_ = false;  // Since no command waited.

    ClientId session_, to_close_;
    std::uint64_t nonce_ = draw_nonce_(), sequence_ = 0;
    bool has_kept_answers_ = false;
    Time batch_made_at_ = {};
    Time busy_at_ = {};  // When commands last waited.
};

}  // namespace detail

/// The name of earlier versions.
using Commands = detail::Proposer;

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_PROPOSER_HPP
