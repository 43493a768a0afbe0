// An operator's commands as lines of text, for your prompt or your port.
#ifndef LITTLE_RAFT_NODE_ADMINISTER_HPP
#define LITTLE_RAFT_NODE_ADMINISTER_HPP

#include <sstream>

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
    if (status.lost_disk) text += ", disk lost";
    if (status.stopped) text += ", stopped " + status.fault;
    return text;
}

/// Carries out one line and waits for its end. Returns "ok", the status, or "error: " and why.
std::string administer(auto& replica, const std::string& line) {
    std::vector<std::string> words;
    std::istringstream in(line);
    for (std::string word; in >> word;) words.push_back(word);
    const ReplicaId id{words.size() > 1 ? node::to_positive(words[1]).value_or(0) : 0};
    auto is = [&](const char* verb, std::size_t count) {
        return words.size() == count && words[0] == verb;
    };
    if (is("status", 1)) return to_string(replica.status());
    try {
        if (is("add", 3) || (is("add", 4) && words[3] == "learner"))
            replica.add({id, words[2], words.size() == 4}).get();
        else if (is("remove", 2))
            replica.remove(id).get();
        else if (is("transfer", 2))
            replica.transfer(id).get();
        else if (is("backup", 2))
            replica.backup(words[1]).get();
        else
            return "error: try status, add ID HOST:PORT [learner], remove ID, transfer ID or "
                   "backup FILE";
    } catch (const NodeError& error) {
        return std::string("error: ") + error.what();
    }
    return "ok";
}

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_ADMINISTER_HPP
