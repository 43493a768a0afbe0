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

using Change = void (*)(std::vector<Member>&);

void add_learners(std::vector<Member>& members) {
    members.push_back({{2}, "host2:7000", true});
    members.push_back({{3}, "host3:7000", true});
}
void promote_learners(std::vector<Member>& members) {
    for (Member& member : members) member.learner = false;
}
void remove_first(std::vector<Member>& members) {
    std::erase_if(members, [](const Member& member) { return member.id.value == 1; });
}

struct Host {
    using Message = little_raft::MessageOf<Nothing, Membership>;
    void send_message(little_raft::ReplicaId to, Message message) {
        hosts[to.value - 1].inbox.push_back(std::move(message));
    }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    void register_leader(std::optional<little_raft::ReplicaId> leader) { leads = leader == id; }
    bool halt() const { return false; }

    std::optional<Membership> get_pending_membership() {
        if (!change) return std::nullopt;
        Membership wanted{members};  // as they are now, not as they were when it was requested
        std::exchange(change, {})(wanted.members);
        return wanted;
    }
    void register_membership(const Membership& now, MembershipState state) {
        if (state != MembershipState::applied || !now.outgoing.empty()) return;
        members = now.members;
        if (id.value != 2) return;  // Only replica 2 prints.
        std::cout << "members:";
        for (const Member& member : now.members)
            std::cout << ' ' << member.id.value << (member.learner ? " (learner)" : "");
        std::cout << '\n';
    }

    little_raft::ReplicaId id;
    Host* hosts;
    std::vector<Member> first_members = {};  // empty: it waits until it is added
    std::vector<Member> members = {};
    Change change = {};
    std::vector<Message> inbox = {};
    bool leads = false;
    Nothing machine = {};
    little_raft::Replica<Host, Nothing> replica{id, first_members, *this, machine,
                                                little_raft::no_storage};
};

int main() {
    const Member one{{1}, "host1:7000"};
    Host hosts[] = {{{1}, hosts, {one}}, {{2}, hosts}, {{3}, hosts}};
    const Change changes[] = {add_learners, promote_learners, remove_first};
    for (int ms = 0; ms < 8000; ++ms) {
        for (Host& host : hosts) {
            if (host.leads && ms % 2000 == 0 && ms > 0) host.change = changes[ms / 2000 - 1];
            host.replica.poll(little_raft::Time{} + std::chrono::milliseconds(ms));
        }
    }
}
