// RAFT ADD, RAFT REMOVE and RAFT TRANSFER: from their words to the node's parts, and back.
#ifndef KV_CHANGES_HPP
#define KV_CHANGES_HPP

#include "../base/parts.hpp"
#include "../machine/machine.hpp"
#include "little_raft/node/cluster/leadership/leader_transfer.hpp"
#include "little_raft/node/cluster/membership/membership_change.hpp"

namespace kv {

struct Changes {
    node::detail::MembershipChange<ClusterView, Machine>& members;
    node::detail::LeaderTransfer<ClusterView>& transfer;

    /// Whether a RAFT command is one of these.
    static bool is_asked(const Words& words) {
        return equals_nocase(words[1], "add") || equals_nocase(words[1], "remove") ||
               equals_nocase(words[1], "transfer");
    }

    /// Such a transfer also succeeds on a follower, so that it can be repeated on the old leader.
    static bool transfers_to(std::optional<ReplicaId> leader, const Words& words) {
        return leader && words.size() == 3 && equals_nocase(words[1], "transfer") &&
               to_replica(words[2]) == leader;
    }

    /// The error for a client whose command has not succeeded.
    static std::string error_of(const node::detail::Outcome& outcome) {
        static constexpr const char* codes[] = {"", "ERR ", "TRYAGAIN ", "UNKNOWN "};
        return codes[outcome.kind] + outcome.why + outcome.obstacle;
    }

    /// Called on a leader. `ended` is called once, and maybe at once.
    void begin(const Words& words, Time now, const node::detail::OnOutcome& ended) {
        auto refuse = [&](const char* why) { ended({node::detail::Outcome::refused, why}); };
        if (equals_nocase(words[1], "transfer")) {
            if (words.size() != 3) return refuse("usage: RAFT TRANSFER id");
            ReplicaId to = to_replica(words[2]).value_or(ReplicaId{});
            return transfer.begin(to, now, logged("TRANSFER", to, "begins", ended));
        }
        bool adds = equals_nocase(words[1], "add");
        bool learner = adds && words.size() == 5 && equals_nocase(words[4], "learner");
        if (words.size() != (adds ? 4u : 3u) && !learner)
            return refuse("usage: RAFT ADD id host:port@peer_port [LEARNER], or RAFT REMOVE id");
        auto id = to_replica(words[2]);
        if (!id) return refuse("an id must be a positive integer");
        if (!adds) return members.remove(*id, now, logged("REMOVE", *id, "done", ended));
        auto address = Address::parse(words[3]);
        if (!address) return refuse("an address must have the form host:port@peer_port");
        members.add(*id, *address, learner, now, logged("ADD", *id, "done", ended));
    }

 private:
    static std::optional<ReplicaId> to_replica(std::string_view text) {
        auto id = to_integer(text);
        return id && *id > 0 ? std::optional(ReplicaId{static_cast<std::uint64_t>(*id)})
                             : std::nullopt;
    }

    static node::detail::OnOutcome logged(const char* verb, ReplicaId id, const char* success,
                                          const node::detail::OnOutcome& ended) {
        return [=](const node::detail::Outcome& outcome) {
            spdlog::info("RAFT {} {}: {}", verb, id.value,
                         outcome.kind == node::detail::Outcome::done ? success : error_of(outcome));
            ended(outcome);
        };
    }
};

}  // namespace kv

#endif  // KV_CHANGES_HPP
