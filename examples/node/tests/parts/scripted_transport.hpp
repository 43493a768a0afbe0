// The transport of replica 1. The test takes the place of its Replica and of all other replicas.
#pragma once

#include "little_raft/node/cluster/streamed_snapshot.hpp"
#include "little_raft/node/engine/state/proposal.hpp"
#include "little_raft/node/transport/transport.hpp"
#include "scripted_network.hpp"

namespace transport_tests {

using ScriptedTransport =
    Transport<Proposal, StreamedSnapshot, Membership, Address, ScriptedNetwork>;
using WireMessage = ScriptedTransport::Message;
using PeerAppend = AppendEntries<Proposal, Membership>;

inline std::string frame_of(const WireMessage& message) {
    std::string frame;
    encode_message(message, frame);
    return frame;
}

/// Replicas 1 to 3 are members. It has begun to dial the others.
struct FirstReplica {
    explicit FirstReplica(const std::function<void(TransportOptions<>&)>& change = {})
        : transport(io, options_of_first(log, change)) {
        transport.on_news = [this] { ++news; };
        transport.listen();
        transport.set_members(three_voters);
        script.run();
    }

    /// The latest connection that it has dialled to that computer.
    FarEnd& dial_to(std::uint64_t computer) {
        script.run();
        FarEnd* latest = nullptr;
        for (FarEnd& end : script.ends)
            if (end.dialled == address_of(computer).text()) latest = &end;
        REQUIRE(latest);
        return *latest;
    }
    long dials_to(std::uint64_t computer) {
        script.run();
        return std::count(script.lookups.begin(), script.lookups.end(),
                          address_of(computer).text());
    }
    /// That replica welcomes this one.
    FarEnd& outgoing(std::uint64_t id, const std::optional<Introduction>& said = Introduction{}) {
        AcceptedDial dial{dial_to(id)};
        dial.challenge(said);
        dial.welcome();
        REQUIRE(transport.is_connected({id}));
        return dial.end;
    }
    /// That replica dials this one, and is let in.
    FarEnd& incoming(std::uint64_t id, const std::optional<Introduction>& said = Introduction{}) {
        IncomingDial dial(id, said);
        REQUIRE(dial.greet() == "welcome");
        return dial.end;
    }
    /// Flushes, and returns what has left on that connection, without pings.
    Texts sent_on(FarEnd& end) {
        transport.flush();
        Texts found = end.take();
        std::erase(found, "ping");
        return found;
    }
    Texts received() {
        Texts found;
        for (const WireMessage& message : transport.receive_messages())
            found.push_back(frame_of(message));
        return found;
    }

    NetworkScript script;
    RecordedLog log;
    ScriptedExecutor io;
    int news = 0;
    ScriptedTransport transport;
};

}  // namespace transport_tests
