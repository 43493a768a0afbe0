// Several commands that are sent at once, as client libraries send a transaction.
#pragma once

#include "cluster.hpp"

namespace kv_tests {

using Commands = std::vector<std::vector<std::string>>;

/// A reply for each command, in RESP.
inline std::vector<std::string> pipeline(RawConnection& connection, const Commands& commands,
                                         Milliseconds limit = patience) {
    std::string bytes;
    for (const auto& command : commands) bytes += encode(command);
    std::vector<std::string> replies;
    if (connection.send(bytes, limit))
        while (replies.size() < commands.size()) {
            auto reply = connection.receive_reply(limit);
            if (!reply) break;
            replies.push_back(std::move(*reply));
        }
    replies.resize(commands.size(), "(no reply)");
    return replies;
}

}  // namespace kv_tests
