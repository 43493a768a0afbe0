// --admin: what an operator asks of this replica from a shell.
#ifndef KV_SHELL_COMMANDS_HPP
#define KV_SHELL_COMMANDS_HPP

#include "backup.hpp"
#include "changes.hpp"
#include "context.hpp"
#include "little_raft/node/operations/admin_command.hpp"

namespace kv {

class ShellCommands {
 public:
    using Asked = node::detail::AdminCommand;

    /// All of these outlive it.
    ShellCommands(const ServerContext& server, Changes& changes, Backup& backup)
        : server_(server), changes_(changes), backup_(backup) {}

    void begin(const Asked& command, Time now, node::detail::OnOutcome ended) {
        if (command.verb == Asked::verify)
            return ended(
                {node::detail::Outcome::refused, "kv_server cannot compare the replicas' states"});
        if (command.verb == Asked::release_version)
            return ended({node::detail::Outcome::refused, "kv_server has no versions to release"});
        if (command.verb == Asked::snapshot)
            return ended({node::detail::Outcome::refused,
                          "kv_server takes snapshots only when they are due"});
        if (command.verb == Asked::backup) return backup_.begin(command.file, std::move(ended));
        if (command.verb == Asked::transfer && server_.status.leader == command.member.id)
            return ended({});
        if (!server_.status.leader)
            return ended({node::detail::Outcome::try_again, "no leader is known"});
        if (server_.status.leader != server_.status.id)
            return ended({node::detail::Outcome::try_again, ask_the_leader()});
        begin_change(command, now, std::move(ended));
    }

    /// Called in each turn of the loop.
    void advance(Time now) {
        std::erase_if(transfers_, [&](const Transfer& transfer) {
            const bool is_done = server_.status.leader == transfer.to;
            if (is_done) transfer.ended({});
            if (!is_done && now >= transfer.deadline)
                transfer.ended(
                    {node::detail::Outcome::unknown, "that replica has not become the leader yet"});
            return is_done || now >= transfer.deadline;
        });
    }

 private:
    static constexpr int timeouts_per_transfer = 4;

    /// One whose target was asked to lead.
    struct Transfer {
        ReplicaId to;
        Time deadline;
        node::detail::OnOutcome ended;
    };

    std::string ask_the_leader() const {
        const auto leader = server_.view.members().find(*server_.status.leader);
        return fmt::format(
            "run this on replica {}, which is the leader{}", server_.status.leader->value,
            leader == server_.view.members().end() ? "" : " at " + leader->second.text());
    }

    void begin_change(const Asked& command, Time now, node::detail::OnOutcome ended) {
        const std::string id = std::to_string(command.member.id.value);
        Words words = {"raft", command.verb == Asked::transfer ? "transfer" : "remove", id};
        if (command.verb == Asked::add) words = {"raft", "add", id, command.member.address};
        if (command.member.learner) words.push_back("learner");
        changes_.begin(words, now, [=, this](const node::detail::Outcome& outcome) {
            if (command.verb != Asked::transfer || outcome.kind != node::detail::Outcome::done)
                return ended(outcome);
            const auto timeout =
                timeouts_per_transfer * server_.options.raft.election_timeout_range.max;
            transfers_.push_back({command.member.id, now + timeout, ended});
        });
    }

    const ServerContext& server_;
    Changes& changes_;
    Backup& backup_;
    std::vector<Transfer> transfers_;
};

}  // namespace kv

#endif  // KV_SHELL_COMMANDS_HPP
