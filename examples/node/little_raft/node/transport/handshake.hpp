// How two replicas prove to each other that they belong to the same cluster.
#ifndef LITTLE_RAFT_NODE_HANDSHAKE_HPP
#define LITTLE_RAFT_NODE_HANDSHAKE_HPP

#include <algorithm>
#include <optional>

#include "../codec/msgpack_io.hpp"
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
/// This is how versions negotiate: a new ability is a new field at the end, and is used only
/// towards a replica that has named it. A peer without an introduction is refused.
struct Introduction {
    enum Disk : std::uint8_t {
        log,     ///< A log, or at least a term.
        marked,  ///< No log yet. It takes part in the cluster's first start.
        empty,   ///< Nothing, and it does not know yet whether there was something.
        lost,    ///< Less than it once had, or may have had: it must not take part.
    };

    Disk disk = log;
    std::string identity = {};  ///< The cluster's; empty if it knows none.
    bool you_vote = false;      ///< The other side is a voter, as far as it knows.
    std::uint64_t next_id = 0;  ///< No replica ever had this id or a higher one. 0: it cannot say.
    std::uint64_t question = 0, answer = 0;  ///< See Bootstrap.
    bool takes_parts = false;                ///< Always sent as true, because 0.7.0 looks at it.
    std::uint64_t process = 0;               ///< Tells two runs under one id apart. 0: unknown.
    std::uint64_t founders = 0;  ///< A digest of the ids that begin the cluster. 0: unknown.
    /// On its disk; while that is `empty`, the one it would write.
    BootstrapMark mark = {};
    bool answers_pings = false;  ///< Always sent as true, like `takes_parts`.
    /// The cluster versions with which it works: from the one it requires to its program's highest.
    std::uint64_t version_min = detail::first_cluster_version;
    std::uint64_t version_max = detail::first_cluster_version;
    bool starts_tls = false;      ///< See TransportOptions::plaintext_handshake.
    std::uint64_t abilities = 0;  ///< See TransportOptions::abilities.
    /// What the other side has acknowledged to this process. See RollbackGuard.
    std::optional<Acknowledgement> you_acknowledged = {};
    /// Only in a cluster with priorities. See LeaderPlacement.
    std::optional<PlacementNotice> placement = {};
    /// Only from a program that declares versions, or holds the version back.
    std::optional<ProgramNotice> program = {};
    /// It takes acknowledgements of entries on the connections that it has dialled.
    bool takes_acknowledgements = false;
    /// It takes no part; see Contradiction.
    bool is_contradicted = false;
    bool takes_vitals = false;  ///< See Vitals.
    bool has_leader = false;    ///< Only in a dialer's hello. See OldClusterWatch.
    /// On the wire, the last three fields are bits of `abilities`, around those of LeaseGuard.
    static constexpr std::uint64_t contradicted_bit = std::uint64_t{1} << 63;
    static constexpr std::uint64_t vitals_bit = std::uint64_t{1} << 62;
    static constexpr std::uint64_t leader_bit = std::uint64_t{1} << 39;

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
            .number(starts_tls);
        const bool writes_placement = placement || program;
        const bool writes_flag = takes_acknowledgements || writes_placement;
        const std::uint64_t bits = abilities | (is_contradicted ? contradicted_bit : 0) |
                                   (takes_vitals ? vitals_bit : 0) | (has_leader ? leader_bit : 0);
        if (bits != 0 || you_acknowledged || writes_flag) Writer(out).number(bits);
        if (you_acknowledged || writes_flag) write(you_acknowledged, out);
        if (writes_flag) Writer(out).number(takes_acknowledgements);
        if (writes_placement) write(placement.value_or(PlacementNotice{}), out);
        if (program) write_program(out);
        return out;
    }

    /// Nothing if these bytes are none. What follows is of later versions.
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
        parsed.takes_parts = reader.remaining() > 0 && reader.number() == 1;
        parsed.process = reader.remaining() > 0 ? reader.number() : 0;
        parsed.founders = reader.remaining() > 0 ? reader.number() : 0;
        if (reader.remaining() > 0)
            parsed.mark = {.number = reader.number(),
                           .identity = std::string(reader.bytes(identity_size))};
        parsed.answers_pings = reader.remaining() > 0 && reader.number() == 1;
        if (reader.remaining() > 0) {
            parsed.version_min = reader.number();
            parsed.version_max = reader.number();
        }
        parsed.starts_tls = reader.remaining() > 0 && reader.number() == 1;
        const std::uint64_t bits = reader.remaining() > 0 ? reader.number() : 0;
        parsed.abilities = bits & ~(contradicted_bit | vitals_bit | leader_bit);
        parsed.has_leader = (bits & leader_bit) != 0;
        parsed.takes_vitals = (bits & vitals_bit) != 0;
        parsed.is_contradicted = (bits & contradicted_bit) != 0;
        if (reader.remaining() > 0) parsed.you_acknowledged = read_acknowledgement(reader);
        parsed.takes_acknowledgements = reader.remaining() > 0 && reader.number() == 1;
        if (reader.remaining() > 0) parsed.placement = read_placement(reader);
        if (reader.remaining() > 0) parsed.read_program(reader);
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
        const auto& [versions, in_force] = *program;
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
