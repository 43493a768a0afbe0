// Targets for the frames of a handshake, as a real listener and a real dialer take them.
//
// Each input first comes from a stranger. Then the target adds the proof of the secret, which no
// mutation would find, so that the checks after the proof are reached too.
#pragma once

#include "little_raft/node/transport/dialer.hpp"
#include "little_raft/node/transport/listener.hpp"
#include "target.hpp"
#include "tests/node/fixtures/scripted_network.hpp"

namespace fuzz {

using transport_tests::FarEnd;
using transport_tests::ScriptedNetwork;
using transport_tests::shared_secret;
using transport_tests::two_fields;

/// What the listener and the dialers of replica 1 share.
struct FirstEndpoint {
    transport_tests::NetworkScript script;
    part_tests::RecordedLog log;
    transport_tests::ScriptedExecutor io;
    Endpoint<Address, ScriptedNetwork> endpoint{io, transport_tests::options_of_first(log, {})};
};

/// Of a peer without an introduction, of a new replica, and of a member of a cluster.
inline Seeds nonce_seeds() {
    const transport_tests::NetworkScript script;
    Introduction member;
    member.identity = std::string(identity_size, 'i');
    member.program = {{1, 3, 2}, 2};
    member.placement = {.priority = 2, .backoffs = {{{2}, {3}, 60}}};
    using transport_tests::nonce_with;
    return {nonce_with(std::nullopt), nonce_with(Introduction{}), nonce_with(member)};
}

// ----- The listener takes a hello ----------------------------------------------------------------

inline constexpr std::uint64_t removed_id = 4;

/// It lacks the proof. A request to join is addressed to replica 0.
inline std::string make_hello(std::uint64_t from, std::uint64_t to, std::string_view nonce) {
    std::string hello;
    Writer(hello).bytes("node").number(from).number(to).bytes("127.0.0.2:7000").bytes(nonce);
    return hello;
}

inline std::string hello_of_member() { return make_hello(2, 1, nonce_seeds().back()); }

inline Seeds hello_seeds() {
    Seeds seeds;
    for (const std::string& nonce : nonce_seeds()) {
        std::string hello = make_hello(2, 1, nonce);
        seeds.insert(seeds.end(), {hello, make_hello(removed_id, 1, nonce), make_hello(9, 0, nonce),
                                   make_hello(removed_id, 0, nonce)});
        Writer(hello).bytes(std::string(32, 'p'));
        seeds.push_back(hello);
    }
    return seeds;
}

inline std::uint64_t count_refusals(const TransportCounters& counted) {
    return counted.refused_cluster + counted.refused_secret + counted.refused_unknown +
           counted.refused_garbage + counted.refused_tls;
}

/// An established listener has an identity, and takes requests to join. True: it has admitted the
/// dialer.
inline bool send_hello(std::string hello, bool knows_secret, bool is_established) {
    using part_tests::three_voters;
    FirstEndpoint first;
    Roster<Address> roster;
    roster.settle({three_voters, {part_tests::voter(removed_id)}});
    roster.settle({three_voters});
    bool is_admitted = false, asks_to_join = false;
    Listener<Address, ScriptedNetwork>::Hooks hooks{
        [&](auto&) { is_admitted = true; }, [](auto&, auto) { return true; }, [](ReplicaId) {}};
    if (is_established) {
        first.endpoint.introduction.identity = std::string(identity_size, 'i');
        first.endpoint.introduction.program = {{1, 3, 2}, 2};
        hooks.on_join_request = [&](ReplicaId, const Address&) {
            asks_to_join = true;
            return std::string("later");
        };
    }
    Listener<Address, ScriptedNetwork> listener(first.endpoint, roster, hooks);
    listener.listen();

    transport_tests::IncomingDial dial(2);
    Handshake& said = dial.said;
    Reader in(hello);
    said.cluster = in.bytes();
    said.from = in.number();
    said.to = in.number();
    said.address = in.bytes();
    said.dialer_nonce = in.bytes();
    if (knows_secret) Writer(hello).bytes(said.proof(shared_secret, "dialer"));
    dial.end.send(hello);
    first.script.pass(first.endpoint.options.handshake_timeout);

    EXPECT(dial.end.is_closed != is_admitted);
    EXPECT(count_refusals(first.endpoint.counters) == (is_admitted || asks_to_join ? 0 : 1));
    if (is_admitted || asks_to_join) EXPECT(knows_secret && said.cluster == "node");
    if (is_admitted) EXPECT(said.to == 1 && said.from != 1 && said.from != removed_id);
    if (is_admitted || asks_to_join)
        EXPECT(Introduction::parse_nonce(said.dialer_nonce).has_value());
    if (asks_to_join) EXPECT(said.to == 0 && said.from != 0 && said.from != removed_id);
    listener.stop();
    first.script.run();
    return is_admitted;
}

inline void run_listener(std::string_view input) {
    static const std::string of_member = hello_of_member();
    const std::string hello(input);
    send_hello(hello, /*knows_secret=*/false, /*is_established=*/true);
    send_hello(hello, /*knows_secret=*/true, /*is_established=*/false);
    const bool is_admitted = send_hello(hello, /*knows_secret=*/true, /*is_established=*/true);
    EXPECT(is_admitted || hello != of_member);
}

// ----- The dialer takes a challenge and a welcome ------------------------------------------------

inline Seeds challenge_seeds() {
    Seeds seeds;
    for (const std::string& nonce : nonce_seeds())
        for (const std::string& reply : {two_fields(std::string(32, 'p'), {}),
                                         two_fields({}, internal::refusal_of_removed(1))})
            seeds.push_back(two_fields(TransportOptions<>{}.protocol, nonce) + separator + reply);
    return seeds;
}

/// The welcome that fits this challenge and the dialer's hello.
inline std::string make_welcome(std::string_view challenge, std::string_view hello) {
    Handshake said;
    Reader of_acceptor(challenge), of_dialer(hello);
    EXPECT(of_acceptor.bytes() == TransportOptions<>{}.protocol);
    said.acceptor_nonce = of_acceptor.bytes();
    said.cluster = of_dialer.bytes();
    said.from = of_dialer.number();
    said.to = of_dialer.number();
    said.address = of_dialer.bytes();
    said.dialer_nonce = of_dialer.bytes();
    EXPECT(of_dialer.bytes() == said.proof(shared_secret, "dialer") && of_dialer.complete());
    return two_fields(said.proof(shared_secret, "acceptor"), {});
}

inline void send_challenge(const std::vector<std::string_view>& frames, bool knows_secret) {
    FirstEndpoint first;
    bool is_welcomed = false;
    const auto dialer = std::make_shared<internal::Dialer<Address, ScriptedNetwork>>(
        first.endpoint, ReplicaId{2}, part_tests::address_of(2),
        [&] { return first.endpoint.introduction; }, [&] { is_welcomed = true; });
    dialer->dial();
    first.script.run();
    FarEnd& end = first.script.ends.back();
    end.answer();

    end.send(std::string(frames.front()));
    const bool has_greeted = !end.written.empty();
    if (knows_secret && has_greeted)
        end.send(make_welcome(frames.front(), end.take_one()));
    else if (frames.size() > 1)
        end.send(std::string(frames[1]));
    first.script.pass(first.endpoint.options.handshake_timeout);

    EXPECT(is_welcomed == (knows_secret && has_greeted));
    EXPECT(is_welcomed || end.is_closed);
    dialer->stop();
    first.script.run();
}

inline void run_dialer(std::string_view input) {
    if (input.starts_with(internal::frames::part_magic)) return;  // The target `frames` has parts.
    for (const bool knows_secret : {false, true}) send_challenge(split(input), knows_secret);
}

}  // namespace fuzz
