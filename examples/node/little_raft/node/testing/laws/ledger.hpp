// What the clients of a simulated cluster were told, what the replicas applied, and the laws that
// tie the two together.
#ifndef LITTLE_RAFT_NODE_LEDGER_HPP
#define LITTLE_RAFT_NODE_LEDGER_HPP

#include <fmt/format.h>

#include <map>
#include <set>

#include "../../api/request.hpp"
#include "../../engine/state/proposal.hpp"
#include "../common/excerpts.hpp"
#include "../environment/volume.hpp"
#include "../schedules/schedule.hpp"
#include "client_model.hpp"

namespace little_raft::node::detail::simulation {

/// Commands are numbered from 0 in the order of their submission.
using CommandNumbers = std::vector<std::uint64_t>;

using KeyAndSequence = std::pair<std::string, std::uint64_t>;

/// Keeps the first broken law of a run. It does not throw, because many laws are checked within the
/// node's code, which could catch the exception.
class Verdict {
 public:
    void require(bool holds, const char* law, const auto& detail) {
        if (holds || has_failed()) return;
        law_ = law;
        detail_ = detail();
    }
    bool has_failed() const { return !law_.empty(); }
    const std::string& law() const { return law_; }
    const std::string& detail() const { return detail_; }
    /// The law with its detail. Empty if no law is broken.
    std::string text() const { return has_failed() ? law_ + " (" + detail_ + ")" : ""; }

 private:
    std::string law_, detail_;
};

/// The single history with which all replicas and clients must agree. The first replica that
/// reaches a position defines the command there. Each later apply, loaded state, answer and read is
/// compared with that history. A position counts commands and timers from 0, and is no log index.
///
/// The history only grows, until a recovery begins a new cluster. Machines and clients report to
/// the ledger in the simulation's thread.
class Ledger {
 public:
    /// A timer counts as a command. Its number is its context's number with this bit set.
    static constexpr std::uint64_t timer_mark = std::uint64_t{1} << 63;
    static constexpr const char* first_answer_law =
        "a retry with an idempotency key gets the original result";
    static constexpr const char* reused_key_law =
        "a command that reuses a key does not get the other command's outcome";

    /// The arguments must outlive this object.
    Ledger(Verdict& verdict, const Setup& setup) : verdict_(verdict), setup_(setup) {}

    /// Lists the terms in which leader work has begun, including those of earlier clusters.
    const std::vector<NodeLeadership>& leaderships() const { return leaderships_; }
    /// Counts the commands that at least one replica has applied.
    std::size_t applied() const { return history_.size(); }
    /// Returns the time in the context of the last command or timer.
    WallTime last_time() const {
        LITTLE_RAFT_ASSERT(!history_.empty(), "a command was applied");
        return history_.back().time;
    }
    /// The count of submitted commands is also the number of the next command.
    std::uint64_t submitted() const { return commands_.size(); }
    /// Whether the command's call has ended as not_done or refused.
    bool is_denied(std::uint64_t number) const { return commands_.at(as_size(number)).is_denied; }
    const Conditions& conditions_of(std::uint64_t number) const {
        return commands_.at(as_size(number)).conditions;
    }
    /// Whether the command's key was applied before its submission and among the first `count`
    /// commands, and must still be known.
    bool is_retry(std::uint64_t number, std::size_t count) const {
        const Command& command = commands_.at(as_size(number));
        if (command.conditions.sequence > 0) {
            const auto* client = clients_.find(command.conditions.key);
            return client && client->sequence == command.conditions.sequence &&
                   client->position < std::min(count, command.applied_before);
        }
        const auto found = keys_.find(command.conditions.key);
        if (found == keys_.end()) return false;
        const Key& key = found->second;
        return *key.positions.rbegin() < std::min(count, command.applied_before) &&
               keyed_ - key.keyed_before <= setup_.tuning.keys_max;
    }
    /// Whether the command's key was applied, and has lost its row since then.
    bool has_evicted_key(std::uint64_t number) const {
        const Conditions& conditions = conditions_of(number);
        const auto found = keys_.find(conditions.key);
        return conditions.sequence == 0 && found != keys_.end() &&
               keyed_ - found->second.keyed_before > setup_.tuning.keys_max;
    }
    /// Returns the digest of the last command that was applied with this key, which must be known.
    std::uint64_t last_digest_of(const KeyAndSequence& key) const {
        const std::size_t position = key.second > 0 ? clients_.known.at(key.first).position
                                                    : *keys_.at(key.first).positions.rbegin();
        return conditions_of(history_[position].number).command_digest;
    }
    /// Whether the command is the same request as the last one that was applied with its key.
    /// Precondition: is_retry().
    bool repeats_last_request(std::uint64_t number) const {
        const Conditions& own = conditions_of(number);
        return !differ(own.command_digest, last_digest_of({own.key, own.sequence}));
    }
    /// Whether a different request was ever applied with the command's key and number.
    bool shares_key_with_other_request(std::uint64_t number) const {
        const Command& command = commands_.at(as_size(number));
        for (std::size_t position = 0; position < history_.size(); ++position)
            if (has_key_of(command, position) && is_other_request(command, position)) return true;
        return false;
    }
    bool may_lack_room_for(const Conditions& conditions) const {
        const std::size_t count = conditions.sequence > 0 ? clients_.known.size() : keyed_;
        return count >= setup_.tuning.keys_max && setup_.tuning.key_age_min > 0ms;
    }
    const ClientModel& clients() const { return clients_; }
    /// Whether the command's client has been in the table ever since the submission.
    bool has_known_client_of(std::uint64_t number) const {
        const Command& command = commands_.at(as_size(number));
        const auto* client = clients_.find(command.conditions.key);
        return client && client->known_since < command.applied_before;
    }
    /// Clients have seen this many commands, so a read that begins now must see them too.
    std::size_t seen() const { return seen_; }

    /// The most commands that were applied between the submission of a command and its own turn.
    /// So much work was ahead of it.
    std::size_t peak_backlog() const { return peak_backlog_; }
    /// Only commands that are submitted from now on count for peak_backlog().
    void forget_backlog() {
        backlog_counts_from_ = commands_.size();
        peak_backlog_ = 0;
    }

    std::uint64_t on_submit(std::uint64_t process, Conditions conditions,
                            std::size_t answer_bytes) {
        commands_.push_back({.process = process,
                             .conditions = std::move(conditions),
                             .applied_before = history_.size(),
                             .answer_bytes = answer_bytes});
        return commands_.size() - 1;
    }

    /// A replica that had applied `position` commands applies the next. The context is empty if the
    /// machine takes none.
    void on_apply(std::size_t position, std::uint64_t number, const NodeApplyContext& context,
                  const std::string& answer) {
        if (position == history_.size()) append(number, context);
        if (!require_same(position, number)) return;
        const Applied& applied = history_[position];
        verdict_.require(
            applied.context_position == context.position() && applied.term == context.term &&
                applied.time == context.time && applied.version == context.version,
            "all replicas pass the same context to apply",
            [&] { return fmt::format("the contexts differ at position {}", position); });
        std::optional<std::string>& first = history_[position].answer;
        verdict_.require(
            first.value_or(answer) == answer, "all replicas return the same results", [&] {
                return fmt::format("command {} returned {}", number, both_excerpts(*first, answer));
            });
        first = answer;
    }

    /// A replica has applied this position, and has had the time to store the answer on this
    /// volume.
    void on_kept(std::size_t position, const Volume& volume) {
        if (position < history_.size())
            history_[position].keepers[&volume] = volume.unsynced_losses;
    }
    /// An outvoted replica is about to discard its answers. From now on a retry may be told that
    /// its answer is gone, because another member must supply it in time.
    void on_results_discarded(const Volume& volume) {
        has_discarded_results_ = true;
        for (Applied& applied : history_) applied.keepers.erase(&volume);
    }
    /// The keys that replicas must still know, and whose answer this volume must still have.
    std::set<KeyAndSequence> keys_kept_on(const Volume& volume) const {
        auto is_kept = [&](std::size_t position) {
            const auto found = history_[position].keepers.find(&volume);
            return found != history_[position].keepers.end() &&
                   found->second == volume.unsynced_losses;
        };
        std::set<KeyAndSequence> kept;
        if (changes_answers()) return kept;
        for (const auto& [text, key] : keys_)
            if (key.positions.size() == 1 && keyed_ - key.keyed_before <= setup_.tuning.keys_max &&
                is_kept(*key.positions.begin()))
                kept.emplace(text, 0);
        for (const auto& [text, client] : clients_.known)
            if (is_kept(client.position) && !was_forgotten_.contains(text))
                kept.emplace(text, client.sequence);
        return kept;
    }

    /// A loaded state must be a prefix of the history, unless it is the result of a recovery.
    void on_load(const CommandNumbers& numbers) {
        if (const auto kept = std::exchange(kept_by_recovery_, std::nullopt))
            return rebase(numbers, *kept);
        for (std::size_t position = 0; position < numbers.size(); ++position)
            if (!require_same(position, numbers[position])) return;
    }

    /// Leader work begins on a replica that has applied `count` commands.
    void on_leadership(const NodeLeadership& leadership, std::size_t count) {
        auto detail = [&] { return fmt::format("violated in term {}", leadership.term.value); };
        verdict_.require(std::count(leaderships_.begin(), leaderships_.end(), leadership) == 0,
                         "leader work starts only once per term", detail);
        leaderships_.push_back(leadership);
        const bool lacks_earlier =
            count < history_.size() &&
            history_[count].context_position.starts_with(leadership.cluster) &&
            history_[count].term < leadership.term;
        verdict_.require(!lacks_earlier, "leader work sees what earlier leaders committed", detail);
    }

    /// The next state that is loaded begins a new cluster, and has at least so many commands.
    void on_recovery(std::size_t kept) { kept_by_recovery_ = kept; }
    /// An imported state has no history, so the numbers of the contexts begin anew.
    void on_import() { last_number_ = 0; }
    bool awaits_recovery() const { return kept_by_recovery_.has_value(); }

    /// `position` comes from the answer. It must be the position of the command itself or, for a
    /// retry, of a command with the same key.
    void on_answer(std::uint64_t number, std::size_t position) {
        const Command& command = commands_[number];
        const bool has_first_answer = !command.position && has_key_of(command, position);
        verdict_.require(command.position == position || has_first_answer,
                         "a call gets the result of its own command", [&] {
                             return fmt::format("command {} got the result of position {}", number,
                                                position);
                         });
        verdict_.require(
            !has_first_answer || !is_other_request(command, position), reused_key_law, [&] {
                return fmt::format("command {} got the result of position {}", number, position);
            });
        std::uint64_t& next = next_answered_[command.process];
        verdict_.require(
            std::exchange(next, number + 1) <= number, "results arrive in the order of submission",
            [&] { return fmt::format("command {} was answered after a later one", number); });
        seen_ = std::max(seen_, position + 1);
    }

    void on_error(std::uint64_t number, const NodeError& error) {
        commands_[number].is_denied = !error.may_have_happened();
        require_not_denied(number);
        if (error.is_answer_gone()) check_gone_answer(number);
    }

    void on_read(std::size_t seen_before, std::size_t count) {
        verdict_.require(count >= seen_before, "reads are linearizable", [&] {
            return fmt::format("a read saw {} commands after a client had seen {}", count,
                               seen_before);
        });
        seen_ = std::max(seen_, count);
    }

 private:
    struct Command {
        std::uint64_t process;
        Conditions conditions;
        std::size_t applied_before;  // The history had this length at the submission.
        std::size_t answer_bytes;
        std::optional<std::size_t> position = {};
        bool is_denied = false;  // Its call has ended as not_done or refused.
    };
    struct Applied {
        std::uint64_t number;
        // The next four fields come from the command's context.
        std::string context_position;
        Term term;
        WallTime time;
        std::uint64_t version;
        std::optional<std::string> answer = {};
        // The values are Volume::unsynced_losses.
        std::map<const Volume*, std::uint64_t> keepers = {};
    };
    struct Key {
        std::set<std::size_t> positions;
        std::size_t keyed_before = 0;  // It counts the keyed commands before this key's last use.
        bool outlasts_row = false;     // Its last use was under version_of_evicted_keys.
    };

    /// A program does not get an answer that a program with another type of answers has kept.
    bool changes_answers() const { return setup_.rollout && setup_.rollout->changes_answers(); }

    bool has_key_of(const Command& retry, std::size_t position) const {
        if (position >= history_.size() || history_[position].number >= timer_mark) return false;
        const Conditions& first = conditions_of(history_[position].number);
        return !first.key.empty() && first.key == retry.conditions.key &&
               first.sequence == retry.conditions.sequence;
    }

    /// A command without a digest may be an attempt of any request.
    static bool differ(std::uint64_t a, std::uint64_t b) {
        return a != b && a != CommandDigest::unknown && b != CommandDigest::unknown;
    }
    bool is_other_request(const Command& command, std::size_t position) const {
        return differ(command.conditions.command_digest,
                      conditions_of(history_[position].number).command_digest);
    }

    void check_sequence(const std::string& key, std::uint64_t sequence) {
        if (!clients_.find(key) && clients_.highest_of(key) > 0) was_forgotten_.insert(key);
        verdict_.require(
            clients_.apply(key, sequence, history_.size(), setup_.tuning.keys_max),
            "a sequence number prevents a command from being applied twice",
            [&] { return fmt::format("number {} of client {} was applied again", sequence, key); });
    }

    void append(std::uint64_t number, const NodeApplyContext& context = {}) {
        if (context.number != 0) check_context(context);
        if (number < timer_mark) take_command(number, context);
        history_.push_back({.number = number,
                            .context_position = context.position(),
                            .term = context.term,
                            .time = context.time,
                            .version = context.version});
    }

    void check_context(const NodeApplyContext& context) {
        auto detail = [&] {
            return fmt::format("violated by the command with number {}", context.number);
        };
        // The numbers must also rise from one cluster to the next.
        verdict_.require(std::exchange(last_number_, context.number) < context.number,
                         "command numbers increase", detail);
        const WallTime began = wall_time_at({});
        verdict_.require(context.time > began - 1000h && context.time < began + 1000h,
                         "a command's time comes from a leader's clock", detail);
    }

    /// A key may return once it has left a full table, and is old enough. If evicted keys are kept,
    /// it must also have expired, or have been followed by enough keys to fill all later segments.
    void check_key(const std::string& text, const NodeApplyContext& context) {
        Key& key = keys_[text];
        if (!key.positions.empty()) {
            const WallTime first = history_[*key.positions.rbegin()].time;
            const bool knows_age = !setup_.clocks_differ && first != WallTime{};
            const auto is_as_old_as = [&](Duration age) {
                return !knows_age || context.time - first >= age;
            };
            const Tuning& limits = setup_.tuning;
            const std::size_t later = keyed_ - key.keyed_before;
            const bool has_left_segments = !key.outlasts_row || is_as_old_as(limits.key_age_kept) ||
                                           later > limits.keys_max * limits.key_segments_max;
            verdict_.require(
                later > limits.keys_max && is_as_old_as(limits.key_age_min) && has_left_segments,
                "an idempotency key prevents a command from being applied twice",
                [&] { return fmt::format("key {} was applied again", text); });
        }
        key.positions.insert(history_.size());
        key.keyed_before = keyed_++;
        key.outlasts_row =
            context.number != 0 && context.cluster_version >= version_of_evicted_keys;
    }

    /// Checks the conditions and the order of a command that enters the history.
    void take_command(std::uint64_t number, const NodeApplyContext& context) {
        Command& command = commands_.at(number);
        const auto& [key, in_term, needs_version, sequence, digest] = command.conditions;
        if (!key.empty()) sequence > 0 ? check_sequence(key, sequence) : check_key(key, context);
        verdict_.require(!in_term || context.number == 0 ||
                             *in_term == NodeLeadership{context.term, std::string(context.cluster)},
                         "a command with in_term is applied only in that term", [&] {
                             return fmt::format("command {} was applied in another term", number);
                         });
        verdict_.require(context.number == 0 || context.version >= needs_version,
                         "a command is applied only once the version that it needs is active",
                         [&] { return fmt::format("command {} was applied too early", number); });
        verdict_.require(!command.position, "a command is applied at most once",
                         [&] { return fmt::format("command {} was applied twice", number); });
        std::uint64_t& next = next_applied_[command.process];
        verdict_.require(std::exchange(next, number + 1) <= number,
                         "commands are applied in the order of submission", [&] {
                             return fmt::format("command {} was applied after a later one", number);
                         });
        command.position = history_.size();
        if (number >= backlog_counts_from_ && history_.size() > command.applied_before)
            peak_backlog_ = std::max(peak_backlog_, history_.size() - command.applied_before);
        require_not_denied(number);
    }

    bool require_same(std::size_t position, std::uint64_t number) {
        const bool is_same = position < history_.size() && history_[position].number == number;
        verdict_.require(is_same, "no applied command is lost", [&] {
            return fmt::format(
                "a replica has command {} at position {}, where another one was applied", number,
                position);
        });
        return is_same;
    }

    /// An answer may be gone only if its command or key was applied. It must also be large, or have
    /// changed its type, or belong to a database whose disk need not have kept it.
    void check_gone_answer(std::uint64_t number) {
        const Command& command = commands_[number];
        const std::string& key = command.conditions.key;
        auto detail = [&] {
            return fmt::format("the result of command {} was reported as gone", number);
        };
        const std::uint64_t sequence = command.conditions.sequence;
        const bool is_used =
            sequence > 0 ? clients_.highest_of(key) >= sequence : keys_.contains(key);
        verdict_.require(command.position || is_used,
                         "answer_is_gone is reported only for a command that was applied", detail);
        verdict_.require(!is_retry(number, applied()) || repeats_last_request(number),
                         reused_key_law, detail);
        if (sequence == 0 && keys_.contains(key)) {
            const std::set<std::size_t>& uses = keys_.at(key).positions;
            const auto is_other = [&](std::size_t use) { return is_other_request(command, use); };
            verdict_.require(!std::ranges::all_of(uses, is_other), reused_key_law, detail);
            // An answer leaves with its row, and a key that was used again has lost a row before.
            if (has_evicted_key(number) || uses.size() > 1) return;
        }
        if (command.answer_bytes > 0) return;  // A session keeps only some large answers.
        if (changes_answers() || has_discarded_results_) return;
        const std::set<KeyAndSequence> kept = keys_kept_on(Process::current->volume);
        verdict_.require(
            setup_.storage == StateStorage::database && !kept.contains({key, sequence}),
            first_answer_law, detail);
    }

    void require_not_denied(std::uint64_t number) {
        const Command& command = commands_[number];
        verdict_.require(!command.is_denied || !command.position,
                         "a command that fails with not_done or refused has no effect", [&] {
                             return fmt::format("command {} took effect nevertheless", number);
                         });
    }

    /// Replaces the history by that of a recovered state. The first `kept` commands must stay.
    void rebase(const CommandNumbers& numbers, std::size_t kept) {
        verdict_.require(
            numbers.size() >= kept, "a recovery preserves the commands that it promises to",
            [&] { return fmt::format("it has only {} of {} commands", numbers.size(), kept); });
        for (std::size_t position = 0; position < std::min(kept, numbers.size()); ++position)
            require_same(position, numbers[position]);
        for (const Applied& applied : std::exchange(history_, {}))
            if (applied.number < timer_mark) commands_[applied.number].position.reset();
        keys_.clear();
        clients_ = {};
        next_applied_.clear();
        for (std::uint64_t number : numbers) append(number);
        seen_ = numbers.size();
    }

    Verdict& verdict_;
    const Setup& setup_;
    std::vector<Command> commands_;
    std::vector<Applied> history_;
    std::size_t seen_ = 0, keyed_ = 0;
    std::size_t peak_backlog_ = 0, backlog_counts_from_ = 0;
    std::uint64_t last_number_ = 0;
    std::map<std::string, Key> keys_;
    ClientModel clients_;
    std::set<std::string> was_forgotten_;  // These clients may have used a number twice.
    std::vector<NodeLeadership> leaderships_;
    // The key is ReplicaProcess::number.
    std::map<std::uint64_t, std::uint64_t> next_applied_, next_answered_;
    std::optional<std::size_t> kept_by_recovery_;
    bool has_discarded_results_ = false;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_LEDGER_HPP
