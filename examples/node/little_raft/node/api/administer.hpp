// An operator's commands as lines of text, for your prompt or your port.
#ifndef LITTLE_RAFT_NODE_ADMINISTER_HPP
#define LITTLE_RAFT_NODE_ADMINISTER_HPP

#include <sstream>

#include "../operations/admin_command.hpp"
#include "../util/address.hpp"
#include "../util/logger.hpp"
#include "request.hpp"

namespace little_raft {

/// One line for people.
inline std::string to_string(const NodeStatus& status) {
    const Status& raft = status.raft;
    std::string text = fmt::format(
        "replica {}, leader {}, term {}, applied {}, identity {}, members", raft.id.value,
        raft.leader ? std::to_string(raft.leader->value) : "none", raft.term.value,
        raft.last_applied.value, status.identity.empty() ? "none" : status.identity);
    for (const Member& member : status.membership.members)
        text += fmt::format(" {}={}{}", member.id.value, member.address,
                            member.learner ? " (learner)" : "");
    if (status.membership.members.empty()) text += " none";
    if (status.node_version > 1) text += fmt::format(", version {}", status.node_version);
    if (status.lost_disk) text += ", disk lost";
    if (status.is_contradicted) text += ", has commits that the cluster has lost";
    if (status.stopped) text += ", stopped " + status.fault;
    return text;
}

/// Carries out one line and waits for its end. Returns "ok", the status, or "error: " and why.
std::string administer(auto& replica, const std::string& line) {
    std::vector<std::string> words;
    std::istringstream in(line);
    for (std::string word; in >> word;) words.push_back(word);
    using Command = node::detail::AdminCommand;
    const auto command = Command::parse(words);
    if (!command || command->verb == Command::verify)
        return "error: try status, add ID HOST:PORT [learner], remove ID, transfer ID, "
               "backup FILE, snapshot or release-version";
    if (command->verb == Command::status) return to_string(replica.status());
    try {
        if (command->verb == Command::add) replica.add(command->member).get();
        if (command->verb == Command::remove) replica.remove(command->member.id).get();
        if (command->verb == Command::transfer) replica.transfer(command->member.id).get();
        if (command->verb == Command::backup) replica.backup(command->file).get();
        if constexpr (requires { replica.release_version(); })
            if (command->verb == Command::release_version) replica.release_version().get();
        if constexpr (requires { replica.snapshot(); })
            if (command->verb == Command::snapshot) replica.snapshot().get();
    } catch (const NodeError& error) {
        return std::string("error: ") + error.what();
    }
    return "ok";
}

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_ADMINISTER_HPP
