// Starts a cluster with one replica, adds two more, and then removes the first. Time is simulated.
#include <iostream>

#include "little_raft.hpp"

using little_raft::Member, little_raft::Membership, little_raft::MembershipState;

struct Nothing {  // the smallest state machine there is
    struct Transition {
        int get_id() const { return 0; }
    };
    void apply_transition(const Transition&) {}
    std::vector<Transition> get_pending_transitions() { return {}; }
    void register_transition_state(int, little_raft::TransitionState) {}
};

struct Host {
    using Message = little_raft::MessageOf<Nothing, Membership>;
    void send_message(little_raft::ReplicaId to, Message message) {
        hosts[to.value - 1].inbox.push_back(std::move(message));
    }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    void register_leader(std::optional<little_raft::ReplicaId> leader) { leads = leader == id; }
    bool halt() const { return false; }

    std::optional<Membership> get_pending_membership() { return std::exchange(wanted, {}); }
    void register_membership(const Membership& now, MembershipState state) {
        // Replica 2 prints each membership that is applied and is not a joint membership.
        if (state != MembershipState::applied || !now.outgoing.empty() || id.value != 2) return;
        std::cout << "members:";
        for (const Member& member : now.members)
            std::cout << ' ' << member.id.value << (member.learner ? " (learner)" : "");
        std::cout << '\n';
    }

    little_raft::ReplicaId id;
    Host* hosts;
    std::vector<Member> first_members = {};  // empty: it waits until it is added
    std::optional<Membership> wanted = {};
    std::vector<Message> inbox = {};
    bool leads = false;
    Nothing machine = {};
    little_raft::Replica<Host, Nothing> replica{id, first_members, *this, machine,
                                                little_raft::no_storage};
};

int main() {
    const Member one{{1}, "host1:7000"}, two{{2}, "host2:7000"}, three{{3}, "host3:7000"};
    Host hosts[] = {{{1}, hosts, {one}}, {{2}, hosts}, {{3}, hosts}};
    const std::vector<Member> changes[] = {
        {one, {{2}, "host2:7000", true}, {{3}, "host3:7000", true}},  // first as learners,
        {one, two, three},                                            // then as voters
        {two, three},                                                 // the leader leaves
    };
    for (int ms = 0; ms < 8000; ++ms) {
        for (Host& host : hosts) {
            if (host.leads && ms % 2000 == 0 && ms > 0) host.wanted = {changes[ms / 2000 - 1]};
            host.replica.poll(little_raft::Time{} + std::chrono::milliseconds(ms));
        }
    }
}
