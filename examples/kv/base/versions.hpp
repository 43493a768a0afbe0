// The cluster versions of this server; see the node's cluster/version_gate.hpp.
//
// Each entry of the log has a version, and is applied by the rules of that version for ever.
// Safety: whatever changes the result of an entry needs a new version here: a limit, a price, a
// command, a reply that a script can see. tests/kv/versions.cpp pins the existing ones.
#ifndef KV_VERSIONS_HPP
#define KV_VERSIONS_HPP

#include <cstdint>
#include <string>

namespace kv {

/// That of entries which name none.
inline constexpr std::uint64_t first_version = 1;
/// Steps follow the real work of commands and of Lua. Scripts can reply with the types of RESP3.
inline constexpr std::uint64_t version_of_metering = 2;
/// The log has its second format on disk. Entries follow the rules of the version before.
inline constexpr std::uint64_t version_of_log_blocks = 3;
/// No entry is proposed below this version. Stored entries of earlier versions are still replayed.
inline constexpr std::uint64_t minimum_version = version_of_log_blocks;
inline constexpr std::uint64_t latest_version = version_of_log_blocks;

/// What a transaction or a script may take. The second version has higher prices, and more steps
/// to make up for that. They must end well within an election timeout.
constexpr std::uint64_t steps_max_of(std::uint64_t version) {
    return version == first_version ? 5'000'000 : 8'000'000;
}
/// No version has more.
inline constexpr std::uint64_t steps_max = steps_max_of(latest_version);

/// `what` is, for example, "the snapshot".
inline std::string needs_later_program(const std::string& what, std::uint64_t version) {
    return what + " needs cluster version " + std::to_string(version) +
           ", but this binary supports only up to " + std::to_string(latest_version) +
           ": start a newer binary";
}

}  // namespace kv

#endif  // KV_VERSIONS_HPP
