// The conditions decide whether a command is applied. The caller's thread writes them before the
// command's bytes, and the loop of each replica reads them.
#ifndef LITTLE_RAFT_NODE_CONDITIONS_HPP
#define LITTLE_RAFT_NODE_CONDITIONS_HPP

#include "../codec/command_digest.hpp"
#include "service_types.hpp"

namespace little_raft::node::detail {

/// This is a stored format.
struct Conditions {
    std::string key = {};
    std::optional<NodeLeadership> in_term = {};
    std::uint64_t needs_version = 0;
    std::uint64_t sequence = 0;  ///< It is 0 except in a SequencedBatch.
    /// Entries from before 0.8.0 have none. It never decides whether a command is applied.
    std::uint64_t command_digest = CommandDigest::unknown;
};

/// Writes the Conditions of these options, without a copy of the key.
template <class Command>
void append_conditions(std::string& bytes, const NodeSubmitOptions& how, const Command& command) {
    const std::uint64_t command_digest =
        how.key.empty() ? CommandDigest::unknown : CommandDigest::of_call(command, how.fingerprint);
    Writer out(bytes);
    const std::size_t size = size_of_bytes(how.key.size()) + least_size(how.in_term) +
                             size_of_number(how.needs_version) + size_of_number(how.sequence) +
                             size_of_number(command_digest);
    out.nested(size, [&] {
        out.bytes(how.key);
        codec::put(out, how.in_term, 1);
        out.number(how.needs_version).number(how.sequence).number(command_digest);
    });
}

/// Conditions whose key stays in the bytes that were read.
struct ReadConditions {
    std::string_view key = {};
    std::optional<NodeLeadership> in_term = {};
    std::uint64_t needs_version = 0, sequence = 0, command_digest = CommandDigest::unknown;

    static std::string_view key_in(std::string_view bytes) {
        return Reader(Reader(bytes).bytes()).bytes();
    }

    /// Reads and removes the conditions at the front of `bytes`. Returns false if they are invalid.
    bool take_from(std::string_view& bytes) {
        Reader in(bytes);
        in.nested([this](Reader& fields) {
            if (fields.has_more()) key = fields.bytes();
            if (fields.has_more()) codec::take(fields, in_term, 1);
            if (fields.has_more()) needs_version = fields.number();
            if (fields.has_more()) sequence = fields.number();
            if (fields.has_more()) command_digest = fields.number();
        });
        bytes.remove_prefix(bytes.size() - in.remaining());
        return !in.failed();
    }
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CONDITIONS_HPP
