// How two replicas prove to each other that they belong to the same cluster.
#ifndef LITTLE_RAFT_NODE_HANDSHAKE_HPP
#define LITTLE_RAFT_NODE_HANDSHAKE_HPP

#include <algorithm>
#include <chrono>
#include <optional>

#include "../codec/codec.hpp"
#include "../domain/acknowledgement.hpp"
#include "../domain/bootstrap_mark.hpp"
#include "../domain/placement_notice.hpp"
#include "../domain/program_versions.hpp"
#include "../util/crypto.hpp"
#include "../util/host.hpp"
#include "../util/limits.hpp"

namespace little_raft::node::detail {

/// What a replica says of itself to another. In the handshake it stands behind the random bytes of
/// the nonce, so that the proofs cover it. Later it is a frame of its own, whenever it changes.
///
/// This is how versions negotiate: a new ability is a new field of Extensions, and is used only
/// towards a replica that has named it. A peer without an introduction is refused.
struct Introduction {
    enum Disk : std::uint8_t {
        log,     ///< A log, or at least a term.
        marked,  ///< No log yet. It takes part in the cluster's first start.
        empty,   ///< Nothing, and it does not know yet whether there was something.
        lost,    ///< Less than it once had, or may have had: it must not take part.
    };
    /// It is encoded by the node's codec, so it may grow at its end. A field that the sender does
    /// not know keeps its default, which must therefore describe a replica without that field.
    struct Extensions {};
    static constexpr std::chrono::milliseconds lease_max{(1 << 22) - 1};

    Disk disk = log;
    std::string identity = {};  ///< The cluster's; empty if it knows none.
    bool you_vote = false;      ///< The other side is a voter, as far as it knows.
    std::uint64_t next_id = 0;  ///< No replica ever had this id or a higher one. 0: it cannot say.
    std::uint64_t question = 0, answer = 0;  ///< See Bootstrap.
    std::uint64_t process = 0;               ///< Tells two runs under one id apart. 0: unknown.
    std::uint64_t founders = 0;  ///< A digest of the ids that begin the cluster. 0: unknown.
    /// On its disk; while that is `empty`, the one it would write.
    BootstrapMark mark = {};
    /// The cluster versions with which it works: from the one it requires to its program's highest.
    std::uint64_t version_min = detail::first_cluster_version;
    std::uint64_t version_max = detail::first_cluster_version;
    bool starts_tls = false;               ///< See TransportOptions::plaintext_handshake.
    std::chrono::milliseconds lease = {};  ///< The length that it grants. See LeaseGuard.
    /// What the other side has acknowledged to this process. See RollbackGuard.
    std::optional<Acknowledgement> you_acknowledged = {};
    /// Only in a cluster with priorities. See LeaderPlacement.
    std::optional<PlacementNotice> placement = {};
    /// It may be unset if the program declares no versions, and holds none back.
    std::optional<ProgramNotice> program = {};
    /// It takes no part; see Contradiction.
    bool is_contradicted = false;
    bool has_leader = false;  ///< Only in a dialer's hello. See OldClusterWatch.
    Extensions extensions = {};

    ProgramNotice program_or_default() const {
        return program.value_or(
            ProgramNotice{{}, identity.empty() ? 0 : detail::first_node_version});
    }

    std::string text() const {
        std::string out(magic);
        Writer(out)
            .number(disk)
            .bytes(identity)
            .number(you_vote)
            .number(next_id)
            .number(question)
            .number(answer)
            .number(true)  // It takes parts.
            .number(process)
            .number(founders)
            .number(mark.number)
            .bytes(mark.identity)
            .number(true)  // It answers pings.
            .number(version_min)
            .number(version_max)
            .number(starts_tls)
            .number(packed_bits());
        write(you_acknowledged, out);
        Writer(out).number(true);  // It takes acknowledgements, which version 0.8.0 looks at.
        write(placement.value_or(PlacementNotice{}), out);
        write_program(out);
        append_bytes(out, extensions);
        return out;
    }

    /// Nothing if these bytes are none.
    static std::optional<Introduction> parse(std::string_view text) {
        if (!text.starts_with(magic)) return std::nullopt;
        Reader reader(text.substr(magic.size()));
        Introduction parsed;
        parsed.disk = static_cast<Disk>(reader.number_below(lost + 1));
        parsed.identity = reader.bytes(identity_size);
        parsed.you_vote = reader.number_below(2) == 1;
        parsed.next_id = reader.number();
        parsed.question = reader.number();
        parsed.answer = reader.number();
        reader.number();  // It takes parts.
        parsed.process = reader.number();
        parsed.founders = reader.number();
        parsed.mark = {.number = reader.number(),
                       .identity = std::string(reader.bytes(identity_size))};
        reader.number();  // It answers pings.
        parsed.version_min = reader.number();
        parsed.version_max = reader.number();
        parsed.starts_tls = reader.number() == 1;
        // From here on, version 0.8.0 leaves out the fields at the end that are unset.
        if (reader.has_more()) parsed.unpack_bits(reader.number());
        if (reader.has_more()) parsed.you_acknowledged = read_acknowledgement(reader);
        if (reader.has_more()) reader.number();  // It takes acknowledgements.
        if (reader.has_more()) parsed.placement = read_placement(reader);
        if (reader.has_more()) parsed.read_program(reader);
        if (reader.has_more()) codec::take(reader, parsed.extensions, 0);
        bool sound = parsed.identity.empty() || parsed.identity.size() == identity_size;
        return sound && !reader.failed() ? std::optional(parsed) : std::nullopt;
    }

    template <class Host = SystemHost>
    std::string nonce() const {
        return Host::random_bytes(random_size) + text();
    }
    static std::optional<Introduction> parse_nonce(std::string_view nonce) {
        return parse(nonce.substr(std::min(nonce.size(), random_size)));
    }

 private:
    static constexpr std::string_view magic = "kv introduction ";
    static constexpr std::size_t random_size = 32;

    /// These fields share one number, in which the lease has the bits 40 to 61.
    static constexpr std::uint64_t contradicted_bit = std::uint64_t{1} << 63;
    static constexpr std::uint64_t leader_bit = std::uint64_t{1} << 39;
    static constexpr int lease_shift = 40;
    /// Version 0.8.0 sends Vitals only to a replica that sets this bit.
    static constexpr std::uint64_t vitals_bit = std::uint64_t{1} << 62;

    std::uint64_t packed_bits() const {
        LITTLE_RAFT_ASSERT(lease <= lease_max, "the lease fits its bits");
        return (is_contradicted ? contradicted_bit : 0) | vitals_bit |
               static_cast<std::uint64_t>(lease.count()) << lease_shift |
               (has_leader ? leader_bit : 0);
    }
    void unpack_bits(std::uint64_t bits) {
        is_contradicted = (bits & contradicted_bit) != 0;
        lease = std::chrono::milliseconds((bits & ~(contradicted_bit | vitals_bit)) >> lease_shift);
        has_leader = (bits & leader_bit) != 0;
    }

    /// Term 0 stands for no acknowledgement.
    static void write(const std::optional<Acknowledgement>& acknowledged, std::string& out) {
        const auto [term, index, committed] = acknowledged.value_or(Acknowledgement{});
        Writer(out).number(term.value).number(index.value).number(committed.value);
    }
    static std::optional<Acknowledgement> read_acknowledgement(Reader& reader) {
        const Acknowledgement read{
            .term = {reader.number()}, .index = {reader.number()}, .committed = {reader.number()}};
        return read.term > Term{} ? std::optional(read) : std::nullopt;
    }

    static void write(const PlacementNotice& notice, std::string& out) {
        Writer(out)
            .number(notice.priority)
            .number(notice.condition)
            .number(notice.chosen.value)
            .number(notice.chosen_in.value)
            .number(notice.backoffs.size());
        for (const auto& [id, term, seconds_left] : notice.backoffs)
            Writer(out).number(id.value).number(term.value).number(seconds_left);
        Writer(out).number(notice.connected_voters);
    }
    static PlacementNotice read_placement(Reader& reader) {
        using Notice = PlacementNotice;
        Notice notice;
        notice.priority = reader.number_below(detail::priority_max + 1);
        notice.condition = static_cast<Notice::Condition>(reader.number_below(Notice::ready + 1));
        notice.chosen = {reader.number()};
        notice.chosen_in = {reader.number()};
        for (auto left = reader.number_below(Notice::backoffs_max + 1); left > 0; --left)
            notice.backoffs.push_back({.id = {reader.number()},
                                       .term = {reader.number()},
                                       .seconds_left = reader.number()});
        notice.connected_voters = reader.number();
        return notice;
    }

    /// It begins with whether the placement notice before it counts.
    void write_program(std::string& out) const {
        const auto [versions, in_force] = program_or_default();
        Writer(out)
            .number(placement.has_value())
            .number(versions.min)
            .number(versions.max)
            .number(versions.hold)
            .number(in_force);
    }
    void read_program(Reader& reader) {
        if (reader.number_below(2) == 0) placement.reset();
        program = {
            .program = {.min = reader.number(), .max = reader.number(), .hold = reader.number()},
            .in_force = reader.number()};
    }
};

inline std::string refusal_of_removed(std::uint64_t id) {
    return "replica " + std::to_string(id) + " was removed";
}

/// What both ends of a connection say about it, and what follows from that.
struct Handshake {
    std::string cluster;
    std::uint64_t from = 0, to = 0;
    std::string address;  ///< Of the dialer.
    std::string acceptor_nonce = {}, dialer_nonce = {};

    std::string proof(const std::string& secret, std::string_view of_whom) const {
        std::string signed_text;
        Writer(signed_text)
            .bytes(of_whom)
            .bytes(cluster)
            .number(from)
            .number(to)
            .bytes(address)
            .bytes(acceptor_nonce)
            .bytes(dialer_nonce);
        return hmac(secret, signed_text);
    }
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_HANDSHAKE_HPP
