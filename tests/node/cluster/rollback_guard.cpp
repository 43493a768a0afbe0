// When a replica believes that its disk went back in time. The test is the disk and the network.
//
// Group: node
#include "little_raft/node/cluster/rollback_guard.hpp"

#include "little_raft/node/transport/transport.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace rollback_guard_tests {

using namespace little_raft;
using node::Introduction;
using node::detail::Acknowledgement;

/// One replica, with its storage and its transport.
struct Guarded {
    using Peer = node::Transport<int, Noop>::Peer;

    Guarded(std::uint64_t term, std::uint64_t last_index) {
        status.term = {term};
        status.last_log_index = {last_index};
    }

    bool believes(Acknowledgement acknowledged, const std::string& cluster = "own") {
        on_reminder({.identity = cluster, .you_acknowledged = acknowledged});
        guard.advance();
        return guard.has_rolled_back();
    }

    const std::optional<Acknowledgement>& forgotten() const { return mark; }
    bool is_forgotten_durable() const { return is_durable; }
    void save_forgotten(const Acknowledgement& acknowledged) { mark = acknowledged; }
    std::string identity() const { return own_identity; }
    std::string directory() const { return "data"; }

    void remind(ReplicaId id, const Acknowledgement& acknowledged) { reminded[id] = acknowledged; }
    const Introduction& introduction() const { return said; }
    void introduce(const Introduction& introduction) { said = introduction; }
    std::vector<Peer> peers() const { return {}; }
    node::Logger logger() const { return {}; }

    Status status;
    std::optional<Acknowledgement> mark;
    bool is_durable = false;
    std::string own_identity = "own";
    Introduction said;
    std::map<ReplicaId, Acknowledgement> reminded;
    std::function<void(ReplicaId)> on_lost_disk;
    std::function<void(const Introduction&)> on_reminder;
    node::detail::RollbackGuard<Guarded, Guarded> guard{*this, *this, status, nullptr};
};

constexpr Acknowledgement entry_20_of_term_5{{5}, {20}, {17}};

TEST_CASE("rollback_needs_proof") {
    CHECK(Guarded(4, 30).believes(entry_20_of_term_5));
    CHECK(Guarded(5, 19).believes(entry_20_of_term_5));
    CHECK_FALSE(Guarded(5, 20).believes(entry_20_of_term_5));
    // A later leader may have overwritten entries, but only those that were not committed.
    CHECK_FALSE(Guarded(6, 17).believes(entry_20_of_term_5));
    CHECK(Guarded(6, 16).believes(entry_20_of_term_5));

    CHECK_FALSE(Guarded(4, 3).believes(entry_20_of_term_5, "another"));
    CHECK_FALSE(Guarded(4, 3).believes(entry_20_of_term_5, ""));
    Guarded before_identity(1, 1);
    before_identity.own_identity.clear();
    CHECK(before_identity.believes(entry_20_of_term_5));
}

TEST_CASE("rollback_reminder_spares_a_new_replica") {
    const auto believes = [](std::uint64_t term, const char* founded) {
        Guarded replica(term, 0);
        replica.own_identity.clear();
        replica.said.mark.identity = founded;
        return replica.believes(entry_20_of_term_5);
    };
    CHECK_FALSE(believes(0, ""));
    CHECK_FALSE(believes(1, "another"));
    CHECK_FALSE(believes(10'000'006, ""));
    CHECK(believes(0, "own"));
    CHECK(believes(5, ""));
}

TEST_CASE("rollback_is_announced_once_durable") {
    Guarded replica(5, 19);
    REQUIRE(replica.believes(entry_20_of_term_5));
    CHECK(replica.said.disk == Introduction::log);
    replica.is_durable = true;
    replica.guard.advance();
    CHECK(replica.said.disk == Introduction::lost);
}

TEST_CASE("rollback_reminder_names_what_was_acknowledged") {
    Guarded leader(5, 25);
    leader.status.role = Role::leader;
    leader.status.commit_index = {17};
    leader.status.progress = {{.id = {1}, .match_index = {25}}, {.id = {2}, .match_index = {20}}};
    leader.guard.after_poll();
    leader.status.progress[1].reset({1});
    leader.on_lost_disk({2});
    REQUIRE(leader.reminded.size() == 1);

    const std::string text = Introduction{.you_acknowledged = leader.reminded.at({2})}.text();
    const Acknowledgement heard = Introduction::parse(text).value().you_acknowledged.value();
    CHECK(heard.term == Term{5});
    CHECK(heard.index == Index{20});
    CHECK(heard.committed == Index{17});
    CHECK_FALSE(Introduction::parse(Introduction{.abilities = 1}.text()).value().you_acknowledged);
    CHECK_FALSE(Introduction::parse(text.substr(0, text.size() - 1)));
    // Earlier versions read the fields that they know, and ignore the rest.
    CHECK(text.starts_with(Introduction{}.text()));
}

}  // namespace rollback_guard_tests
