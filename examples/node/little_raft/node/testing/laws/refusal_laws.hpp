// The laws about refused commands: each refusal needs a reason in the command's own options. The
// Ledger has the opposite laws, about commands that must not be applied.
#ifndef LITTLE_RAFT_NODE_REFUSAL_LAWS_HPP
#define LITTLE_RAFT_NODE_REFUSAL_LAWS_HPP

#include "../world/computer.hpp"

namespace little_raft::node::detail::simulation {

/// Clients reports each command and its outcome to these laws, in the simulation's thread.
class RefusalLaws {
 public:
    /// `other` stands for errors that any command may get, such as a timeout. Clients judges them.
    enum class Refusal { other, term, keys, version, types, old_sequence, forgotten, reused };

    /// A command, and what was true when it was submitted.
    struct Submission {
        std::uint64_t number;
        ReplicaProcess* run;
        bool has_novelty;
        std::size_t applied_here;
        bool has_evicted_key;
        bool has_version = true;      ///< The replica had the version that the command needs.
        bool has_begun_term = false;  ///< The leader of its `in_term` had begun its work.
    };

    explicit RefusalLaws(World& world) : world_(world) {}

    /// Two refusals share Reason::needs_version, and only the text tells a user which it is.
    static Refusal reason_of(const NodeError& error) {
        const std::string_view text = error.what();
        if (error.reason() == Reason::term_is_over) return Refusal::term;
        if (error.reason() == Reason::too_many_keys) return Refusal::keys;
        if (error.reason() == Reason::old_sequence) return Refusal::old_sequence;
        if (error.reason() == Reason::forgotten_client) return Refusal::forgotten;
        if (error.reason() == Reason::key_reused) return Refusal::reused;
        if (error.reason() != Reason::needs_version) return Refusal::other;
        return text.find("the command needs version") != text.npos ? Refusal::version
                                                                   : Refusal::types;
    }

    Submission on_submit(const Computer& at, const ObservedCommand& command) const {
        LITTLE_RAFT_ASSERT(at.run(), "a replica runs");
        const Conditions& conditions = ledger_.conditions_of(command.number);
        Submission submission{
            .number = command.number,
            .run = at.run(),
            .has_novelty = world_.upgrade_laws && novelty_of(command) != Novelty::none,
            .applied_here = at.run()->machine.count(),
            .has_evicted_key = ledger_.has_evicted_key(command.number)};
        if (conditions.needs_version > first_node_version)
            submission.has_version = at.status().node_version >= conditions.needs_version;
        if (conditions.in_term) {
            const std::vector<NodeLeadership>& begun = ledger_.leaderships();
            submission.has_begun_term =
                std::find(begun.begin(), begun.end(), *conditions.in_term) != begun.end();
        }
        return submission;
    }

    void on_answer(const Submission& submission) {
        const auto& [key, in_term, needs_version, sequence, digest] =
            ledger_.conditions_of(submission.number);
        if (!key.empty())
            world_.record_feature(sequence > 0 ? "sequence numbers" : "idempotency keys");
        if (in_term) world_.record_feature("commands for one term");
        if (sequence > 1) ++world_.reached["an answer to a client's later number"];
        if (key.empty() || !in_term) return;
        if (needs_version > first_node_version) ++world_.reached["an answer with all options"];
        if (submission.has_begun_term && *in_term != ledger_.leaderships().back())
            ++world_.reached["an answered retry whose term is over"];
    }

    /// Called in the process of the command's replica.
    void on_error(const Submission& submission, const NodeError& error) {
        const Refusal reason = reason_of(error);
        if (submission.has_evicted_key && error.is_answer_gone())
            ++world_.reached["a retry of an evicted key"];
        if (reason == Refusal::other) return;
        auto detail = [&] {
            return fmt::format("command {}: {}", submission.number, error.what());
        };
        const auto kind = reason == Refusal::term || reason == Refusal::reused ? NodeError::refused
                          : reason >= Refusal::old_sequence                    ? NodeError::unknown
                                                            : NodeError::not_done;
        world_.verdict.require(error.kind == kind && is_justified(submission, reason), law, detail);
        world_.verdict.require(!must_get_first_answer(submission, reason), Ledger::first_answer_law,
                               detail);
        if (reason == Refusal::term && submission.has_begun_term)
            ended_terms_.emplace_back(submission.run->process, submission);
        ++world_.reached[situations[static_cast<int>(reason)]];
    }

    /// Called between events, when each replica has published the term of its last refusal.
    void check_ended_terms() {
        for (const auto& [process, submission] : std::exchange(ended_terms_, {})) {
            if (!process->is_alive) continue;
            const NodeStatus status = submission.run->loop->status();
            const std::uint64_t number = submission.number;
            world_.verdict.require(
                ledger_.conditions_of(number).in_term !=
                    NodeLeadership{status.raft.term, status.identity},
                law,
                [number] { return fmt::format("the term of command {} is not over", number); });
        }
    }

 private:
    static constexpr const char* law = "a refusal is explained by the command's options";
    /// The texts are in the order of Refusal.
    static constexpr const char* situations[] = {"",
                                                 "a refusal for a term",
                                                 "a refusal for too many keys",
                                                 "a refusal for a version",
                                                 "a refusal for new types",
                                                 "an old sequence number",
                                                 "a forgotten client",
                                                 "a reused key"};

    bool is_justified(const Submission& submission, Refusal reason) const {
        const auto& [key, in_term, needs_version, sequence, digest] =
            ledger_.conditions_of(submission.number);
        if (reason == Refusal::term) return in_term.has_value();
        if (reason == Refusal::keys)
            return !key.empty() &&
                   ledger_.may_lack_room_for(ledger_.conditions_of(submission.number));
        if (reason == Refusal::old_sequence)
            return sequence > 0 && sequence < ledger_.clients().highest_of(key);
        if (reason == Refusal::forgotten)
            return sequence > 1 && !ledger_.has_known_client_of(submission.number);
        if (reason == Refusal::reused)
            return ledger_.shares_key_with_other_request(submission.number);
        if (reason == Refusal::version) return !submission.has_version;
        return submission.has_novelty;
    }

    /// Whether the command is a retry that should have got its first answer instead of this
    /// refusal. The log decides about terms and keys. The replica itself may decide about the rest,
    /// by the keys that it has applied. A database may be ahead of those keys.
    bool must_get_first_answer(const Submission& submission, Refusal reason) const {
        if (reason == Refusal::reused)
            return ledger_.is_retry(submission.number, ledger_.applied()) &&
                   ledger_.repeats_last_request(submission.number);
        if (reason == Refusal::term || reason == Refusal::keys || reason >= Refusal::old_sequence)
            return ledger_.is_retry(submission.number, ledger_.applied());
        return world_.setup.storage != StateStorage::database &&
               ledger_.is_retry(submission.number, submission.applied_here);
    }

    World& world_;
    const Ledger& ledger_ = world_.ledger;
    std::vector<std::pair<std::shared_ptr<Process>, Submission>> ended_terms_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_REFUSAL_LAWS_HPP
