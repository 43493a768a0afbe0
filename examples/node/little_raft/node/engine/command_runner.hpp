// Gives commands and timers to the user's machine: each with its context, and only if its
// conditions hold and the machine's database lacks it.
#ifndef LITTLE_RAFT_NODE_COMMAND_RUNNER_HPP
#define LITTLE_RAFT_NODE_COMMAND_RUNNER_HPP

#include "../api/command_id.hpp"
#include "../codec/digest.hpp"
#include "answer_history.hpp"
#include "database.hpp"
#include "key_table.hpp"
#include "proposal.hpp"

namespace little_raft::node::detail {

/// A command's number is its entry's index times this, and its place in the entry from 1 on. So it
/// is the same on all replicas without being stored.
inline constexpr std::uint64_t numbers_per_entry = 1'000'000;

class CommandRunner {
 public:
    /// The service outlives this.
    CommandRunner(const Service& service, const Tuning& tuning) : keys(tuning), service_(service) {}

    KeyTable keys;
    AnswerHistory history;
    /// For recovery. Called before each command; false leaves the command out.
    std::function<bool(const CommandId&)> before_command;

    /// In hex.
    const std::string& cluster() const { return cluster_; }
    void set_cluster(std::string identity) { cluster_ = std::move(identity); }
    /// The user's database has these commands already.
    void skip_up_to(DatabasePosition position) { in_database_ = std::move(position); }
    bool is_behind_database(Index index) const {
        return in_database_.number > index.value * numbers_per_entry;
    }

    void begin_entry(LogPosition position, std::chrono::microseconds time) {
        position_ = position;
        time_ = time;
        digest_ = Digest().add_number(position.index.value);
        has_skipped_ = false;
    }
    void end_entry() {
        if (has_skipped_) return history.clear();
        history.add(position_.index, digest_.value());
    }

    Answer run(const CommandId& id, const BatchItem& item) {
        return item.has_conditions ? run_if_they_hold(id, item.bytes) : apply(id, item.bytes);
    }

    /// The leader found the timer due, but commands before this entry may have moved it.
    Answer run_timer() {
        const NodeApplyContext context = context_of(1);
        // Safety: if it skipped the entry, its state would differ from the others' for ever.
        if (!service_.on_timer)
            throw std::runtime_error(
                "the log has a timer, and this program has no on_timer; is it of another version?");
        if (is_in_database(context.number)) return {};
        const std::optional<WallTime> due = next_timer();
        const bool fires = due && *due <= context.time;
        digest_.add_number(fires);
        if (!fires) return {};
        Answer answer = service_.on_timer(context);
        note(answer);
        return answer;
    }

    /// What it throws on one replica it throws on all, so that counts as no timer.
    std::optional<WallTime> next_timer() const {
        try {
            return service_.next_timer();
        } catch (const std::bad_alloc&) {
            throw;
        } catch (const ReplicaFault&) {
            throw;
        } catch (...) {
            if (service_.database) throw;
            return std::nullopt;
        }
    }

 private:
    NodeApplyContext context_of(std::uint64_t offset) const {
        return {position_.index.value * numbers_per_entry + offset, position_.term, cluster_,
                WallTime(time_)};
    }

    /// A retry gets the first answer even if its term is over by now.
    Answer run_if_they_hold(const CommandId& id, std::string_view bytes) {
        Reader in(bytes);
        Conditions conditions;
        codec::take(in, conditions, 0);
        if (in.failed())
            throw std::runtime_error("this program cannot read the conditions of a command");
        const auto& [key, in_term] = conditions;
        if (const Answer* first = key.empty() ? nullptr : keys.find(key)) return *first;
        if (in_term && (in_term->term != position_.term || in_term->cluster != cluster_))
            return {.bytes = {}, .refusal = Answer::term_is_over};
        if (!key.empty() && !keys.make_room(time_))
            return {.bytes = {}, .refusal = Answer::too_many_keys};
        Answer answer = apply(id, bytes.substr(bytes.size() - in.remaining()));
        if (!key.empty()) keys.add(key, answer);
        return answer;
    }

    Answer apply(const CommandId& id, std::string_view bytes) {
        const bool is_skipped = before_command && !before_command(id);
        if (service_.database && is_in_database(context_of(id.offset).number)) {
            if (!is_skipped) return {.bytes = {}, .is_gone = true};
            throw std::runtime_error(fmt::format(
                "command {} cannot be skipped: this replica's snapshot has it", id.text()));
        }
        if (is_skipped) return {"the command was skipped", true};
        try {
            Answer answer = call(bytes, id.offset);
            if (service_.database && !std::exchange(has_checked_position_, true))
                require_position();
            return answer;
        } catch (const std::exception& wrong) {
            throw std::runtime_error(
                fmt::format("command {0} failed (if it does on every replica, stop them all and "
                            "run one with --alone --skip {0}): {1}",
                            id.text(), wrong.what()));
        }
    }

    Answer call(std::string_view bytes, std::uint64_t offset) {
        Answer answer = service_.apply_in_context
                            ? service_.apply_in_context(bytes, context_of(offset))
                            : service_.apply(bytes);
        note(answer);
        return answer;
    }

    /// Safety: without one, each start would apply the log to the database again.
    void require_position() const {
        if (service_.database->position().empty())
            throw std::runtime_error("position() is empty: apply must store context.position()");
    }

    /// The text of an exception may differ, so it counts only that there was one.
    void note(const Answer& answer) {
        digest_.add_number(answer.threw ? UINT64_MAX : answer.digest);
    }

    bool is_in_database(std::uint64_t number) {
        if (in_database_.number == 0) return false;
        if (in_database_.cluster != cluster_)
            throw std::runtime_error(
                "the database in the directory `state` belongs to another cluster");
        has_skipped_ |= number <= in_database_.number;
        return number <= in_database_.number;
    }

    const Service& service_;
    std::string cluster_;
    DatabasePosition in_database_;
    bool has_checked_position_ = false;

    // Of the entry that is being applied.
    LogPosition position_;
    std::chrono::microseconds time_ = {};
    Digest digest_;
    bool has_skipped_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_COMMAND_RUNNER_HPP
