// Puts the messages and states of a simulated cluster into words, for a Record.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <variant>

#include "../invariants/ghost_state.hpp"
#include "../model/members.hpp"
#include "../model/record.hpp"
#include "../model/subject.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

template <class S>
class Narration {
 public:
    using Traits = SubjectTraits<S>;
    using T = typename Traits::T;
    using D = typename Traits::D;
    using Config = typename Traits::Config;
    using Entry = little_raft::Entry<T, Config>;
    using AppendEntries = little_raft::AppendEntries<T, Config>;
    using InstallSnapshot = little_raft::InstallSnapshot<D, Config>;

    struct Before {
        Role role = Role::follower;
        Term term = {};
        std::optional<ReplicaId> voted_for = std::nullopt;
        Index commit_index = {};
        bool fault = false;
    };

    static Before before(const Status& now) {
        return {now.role, now.term, now.voted_for, now.commit_index, now.fault.has_value()};
    }

    static void tell_changes(const Before& before, const Status& now, auto note) {
        using enum Record::What;
        if (now.term != before.term) note(term, "term " + std::to_string(now.term.value));
        if (now.voted_for && (now.term != before.term || now.voted_for != before.voted_for)) {
            note(vote, "votes for " + std::to_string(now.voted_for->value));
        }
        if (now.role != before.role) note(role, std::string("is ") + name_of(now.role));
        if (now.commit_index != before.commit_index) {
            note(commit, "commits up to " + std::to_string(now.commit_index.value));
        }
        if (now.fault && !before.fault) note(fault, std::string(*now.fault));
    }

    static const char* name_of(TransitionState state) {
        static constexpr std::array<const char*, 8> names = {"queued",
                                                             "committed",
                                                             "applied",
                                                             "abandoned: not leader",
                                                             "abandoned: overloaded",
                                                             "abandoned: conflict with leader",
                                                             "outcome unknown",
                                                             "abandoned: malformed"};
        return names[static_cast<std::size_t>(state)];
    }

    static const char* name_of(Role role) {
        static constexpr std::array<const char*, 4> names = {"follower", "pre_candidate",
                                                             "candidate", "leader"};
        return names[static_cast<std::size_t>(role)];
    }

    static std::string show(const Entry& entry) {
        const T* transition = std::get_if<T>(&entry.command);
        return transition ? Traits::show(*transition) : show(*std::get_if<Config>(&entry.command));
    }
    static std::string show(const Noop&) { return "no-op"; }
    static std::string show(const Membership& membership) {
        return "members " + to_text(membership);
    }

    static Record::State state_of(const auto& node, const DiskImage& disk) {
        Record::State state;
        state.alive = node.replica != nullptr;
        state.paused = node.paused;
        state.clock_ms =
            std::chrono::duration_cast<std::chrono::milliseconds>(node.now.time_since_epoch())
                .count();
        state.durable_index = disk.synced_index.value;
        state.term = disk.term.value;
        if (disk.voted_for) state.voted_for = disk.voted_for->value;
        state.role = name_of(Role::follower);
        state.first_log_index = disk.log.base.index.value + 1;
        for (std::size_t k = 0; k < disk.log.marks.size(); ++k) {
            state.log_terms.push_back(disk.log.marks[k].term.value);
            state.log_texts.push_back(show(node.disk.entries[k]));
        }
        if (!node.replica) return state;
        const Status& now = node.replica->status();
        state.role = name_of(now.role);
        state.term = now.term.value;
        state.voted_for.reset();
        if (now.voted_for) state.voted_for = now.voted_for->value;
        if (now.leader) state.leader = now.leader->value;
        state.commit_index = now.commit_index.value;
        state.last_applied = now.last_applied.value;
        state.snapshot_index = now.snapshot.index.value;
        if (now.fault) state.fault = std::string(*now.fault);
        return state;
    }

    static Record::Message tell(const typename Traits::Message& message) {
        Record::Message told;
        told.from = replica_of(message.from);
        told.to = replica_of(message.to);
        told.term = message.term.value;
        told.kind = kind_of(message);
        told.fields = "term " + std::to_string(message.term.value) + ", " +
                      std::visit([](const auto& body) { return describe(body); }, message.body);
        return told;
    }

 private:
    static std::string at(Index index, Term term) {
        return std::to_string(index.value) + " in term " + std::to_string(term.value);
    }
    static std::string describe(const RequestVote& body) {
        return std::string(body.pre_vote ? "PreVote, " : "") +
               (body.transfer ? "leadership transfer, " : "") + "log ends at " +
               at(body.last_log.index, body.last_log.term);
    }
    static std::string describe(const RequestVoteResponse& body) {
        return std::string(body.pre_vote ? "PreVote " : "vote ") +
               (body.vote_granted ? "granted" : "refused");
    }
    static std::string describe(const AppendEntries& body) {
        std::string text = "after " + at(body.prev_log.index, body.prev_log.term) + ", commit " +
                           std::to_string(body.leader_commit.value) + ", ";
        if (body.entries.empty()) return text + "no entries";
        for (const Entry& entry : body.entries) {
            if (&entry != &body.entries.front()) text += ' ';
            text += show(entry);
            text += '@' + std::to_string(entry.term.value);
        }
        return text;
    }
    static std::string describe(const AppendEntriesResponse& body) {
        if (body.success) return "success up to " + std::to_string(body.match_index.value);
        return "refused " + std::to_string(body.match_index.value) + ", try " +
               at(body.hint.index, body.hint.term) + ", has " +
               std::to_string(body.snapshot_offset) + " bytes";
    }
    static std::string describe(const TimeoutNow&) { return "start an election now"; }
    static std::string describe(const InstallSnapshot& body) {
        return "up to " + at(body.last_included.index, body.last_included.term) + ", from byte " +
               std::to_string(body.offset) + (body.done ? ", last chunk" : "");
    }
};

}  // namespace little_raft::testing::detail
