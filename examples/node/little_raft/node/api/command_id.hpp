// The name of one command in the log, as an operator gives it to --skip.
#ifndef LITTLE_RAFT_NODE_COMMAND_ID_HPP
#define LITTLE_RAFT_NODE_COMMAND_ID_HPP

#include <fmt/format.h>

#include <compare>
#include <string>

#include "../util/numbers.hpp"

namespace little_raft::node::detail {

/// Written session.sequence.offset, each from 1 on. A log index would not do, because a batch that
/// was sent again stands at several.
struct CommandId {
    std::uint64_t session = 0, sequence = 0, offset = 0;

    static std::optional<CommandId> parse(std::string_view text) {
        const std::size_t first = text.find('.'), last = text.rfind('.');
        if (first == last) return std::nullopt;
        const auto of_session = to_positive(text.substr(0, first));
        const auto of_batch = to_positive(text.substr(first + 1, last - first - 1));
        const auto in_batch = to_positive(text.substr(last + 1));
        if (!of_session || !of_batch || !in_batch) return std::nullopt;
        return CommandId{*of_session, *of_batch, *in_batch};
    }
    std::string text() const { return fmt::format("{}.{}.{}", session, sequence, offset); }

    friend auto operator<=>(const CommandId&, const CommandId&) = default;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_COMMAND_ID_HPP
