// Numbers in text.
#ifndef LITTLE_RAFT_NODE_NUMBERS_HPP
#define LITTLE_RAFT_NODE_NUMBERS_HPP

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace little_raft::node::detail {

/// Parses a number from 1 to `max`. The text must be digits alone, without a leading zero.
inline std::optional<std::uint64_t> to_positive(std::string_view text,
                                                std::uint64_t max = INT64_MAX) {
    std::uint64_t value = 0;
    auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
    if (text[0] == '0' || value > max) return std::nullopt;
    return value;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_NUMBERS_HPP
