// Why a call of a Node has no answer.
#ifndef LITTLE_RAFT_NODE_ERROR_HPP
#define LITTLE_RAFT_NODE_ERROR_HPP

#include <stdexcept>
#include <string>
#include <utility>

namespace little_raft {

/// Why a call of a Node has no answer.
struct NodeError : std::runtime_error {
    /// What has become of the call. Later versions will add no kinds.
    enum Kind {
        not_done,  ///< It had no effect and never will. You may ask again.
        unknown,   ///< It may have had its effect, or may have it yet, once at most.
        refused,   ///< It had no effect, and it is no use to ask again.
        threw,     ///< Your apply threw. What it had changed until then stays, on all replicas.
    };
    Kind kind;  ///< Whether the call has had an effect, and whether a retry is of use.

    /// The cause. Later versions may add reasons, so a switch needs a default.
    enum class Reason {
        other,             ///< No other reason fits.
        timeout,           ///< The call's time is over.
        no_leader,         ///< The time is over, and this replica knows no leader.
        overloaded,        ///< The cluster gets more calls than it can serve.
        stopping,          ///< This replica stops, or has stopped.
        no_room,           ///< The disks or the logs are full.
        needs_version,     ///< The machine's version or a member's program is too old.
        takes_no_part,     ///< This replica is no member, has wrong data, or awaits a first start.
        invalid,           ///< The command or its options are wrong.
        term_is_over,      ///< See NodeSubmitOptions::in_term.
        too_many_keys,     ///< The table of keys or of clients is full.
        answer_is_gone,    ///< The command was certainly applied.
        old_sequence,      ///< The client has sent a higher number since.
        forgotten_client,  ///< The client must begin again, with a new key and the number 1.
        key_reused,        ///< The key or the sequence number belongs to a different command.
    };

    /// Makes an error whose what() is `why`.
    NodeError(Kind how, const std::string& why, Reason cause = Reason::other)
        : runtime_error(why), kind(how), reason_(cause) {}
    /// Makes the error of a command that was applied, but whose answer is lost.
    static NodeError of_gone_answer() {
        return {unknown, "the command was applied, but its result is no longer available",
                Reason::answer_is_gone};
    }

    /// Returns the cause of the error.
    Reason reason() const { return reason_; }
    /// Whether the call may have changed the state.
    bool may_have_happened() const { return kind == unknown || kind == threw; }
    /// The kind is `unknown`, but the command was certainly applied. Only its answer is missing.
    bool is_answer_gone() const { return reason_ == Reason::answer_is_gone; }

    /// Returns the name of the kind, for logs and for clients.
    const char* kind_name() const {
        constexpr const char* names[] = {"not_done", "unknown", "refused", "threw"};
        return names[kind];
    }
    /// Returns the name of the reason, for logs and for clients.
    const char* reason_name() const {
        constexpr const char* names[] = {
            "other",         "timeout",        "no_leader",     "overloaded",       "stopping",
            "no_room",       "needs_version",  "takes_no_part", "invalid",          "term_is_over",
            "too_many_keys", "answer_is_gone", "old_sequence",  "forgotten_client", "key_reused"};
        return names[static_cast<int>(reason_)];
    }

 private:
    Reason reason_;
};

namespace node::detail {

using Reason = NodeError::Reason;

/// The text and the reason of an error whose kind depends on the call.
struct Why {
    Why(std::string words = {}) : text(std::move(words)) {}
    Why(const char* words) : text(words) {}
    Why(Reason cause, std::string words) : reason(cause), text(std::move(words)) {}

    friend Why operator+(const char* before, const Why& why) {
        return {why.reason, before + why.text};
    }
    Why followed_by(const std::string& more) const { return {reason, text + more}; }

    Reason reason = Reason::other;
    std::string text;
};

}  // namespace node::detail

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_ERROR_HPP
