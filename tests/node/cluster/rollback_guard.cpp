// When a replica believes that its disk went back in time, what it then stores and announces, and
// what a leader tells it. The test is the disk and the network.
#include "little_raft/node/cluster/health/rollback_guard.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

constexpr Acknowledgement entry_20_of_term_5{{5}, {20}, {17}};

/// The storage and the transport of a replica, and its guard.
struct Guarded {
    struct Peer {
        ReplicaId id;
        Introduction said;
    };

    explicit Guarded(std::optional<Acknowledgement> found = {})
        : mark(found), is_durable(found.has_value()) {}
    Guarded(std::uint64_t term, std::uint64_t last_index) : Guarded() {
        status.role = Role::follower;
        status.term = {term};
        status.last_log_index = {last_index};
    }

    bool believes(Acknowledgement acknowledged, const std::string& cluster = "own") {
        guard.check_reminder({.identity = cluster, .you_acknowledged = acknowledged});
        guard.advance();
        return guard.keeps_replica_out();
    }

    const std::optional<Acknowledgement>& forgotten() const { return mark; }
    bool is_forgotten_durable() const { return is_durable; }
    void save_forgotten(const Acknowledgement& acknowledged) { mark = acknowledged; }
    std::string identity() const { return own_identity; }
    std::string directory() const { return "/data"; }

    const std::optional<Contradiction>& contradiction() const { return contradicted; }
    void save_contradiction(const Contradiction& found) { contradicted = found; }
    bool has_log() const { return true; }

    /// What it would tell replica 2 after a poll.
    std::string reminder() {
        guard.after_poll();
        const std::optional<Acknowledgement> what = guard.acknowledged_by({2});
        if (!what) return "";
        return fmt::format("term {}, entry {}, committed {}", what->term.value, what->index.value,
                           what->committed.value);
    }
    std::map<ReplicaId, int> members() const { return {{{2}, 0}, {{3}, 0}}; }
    bool is_connected(ReplicaId id) const { return id.value == 2; }
    bool is_dialled_by(ReplicaId) const { return is_dialled; }
    const Introduction& introduction() const { return said; }
    void introduce(const Introduction& introduction) { said = introduction; }
    std::vector<Peer> peers() const { return heard; }
    Logger logger() { return log.logger(); }

    Status status = status_with_leader(1);
    std::optional<Acknowledgement> mark;
    std::optional<Contradiction> contradicted;
    bool is_durable, is_dialled = false;
    std::string own_identity = "own", witnesses;
    Introduction said{.identity = "own", .next_id = 4};
    std::vector<Peer> heard;
    RecordedLog log;
    RollbackGuard<Guarded, Guarded> guard{*this, *this, status, 1s, [this](const Peer& witness) {
                                              witnesses += std::to_string(witness.id.value);
                                          }};
};

}  // namespace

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
    little_raft::detail::reset_progress(leader.status.progress[1], {1});

    const std::string text =
        Introduction{.you_acknowledged = leader.guard.acknowledged_by({2})}.text();
    const Acknowledgement heard = Introduction::parse(text).value().you_acknowledged.value();
    CHECK(heard.term == Term{5});
    CHECK(heard.index == Index{20});
    CHECK(heard.committed == Index{17});
    CHECK_FALSE(Introduction::parse(Introduction{}.text()).value().you_acknowledged);
    CHECK_FALSE(Introduction::parse(text.substr(0, text.size() - 1)));
}

TEST_CASE("reminder_has_the_last_acknowledgement_with_its_own_term") {
    Guarded leader;
    Progress& follower = leader.status.progress[1];
    follower.match_index = {};
    CHECK(leader.reminder() == "");
    leader.status.commit_index = {10};
    follower.match_index = {7};
    CHECK(leader.reminder() == "term 1, entry 7, committed 7");
    follower.match_index = {12};
    CHECK(leader.reminder() == "term 1, entry 12, committed 10");

    leader.status.term = {3};
    follower.match_index = {};
    for (const Role role : {Role::follower, Role::leader}) {
        leader.status.role = role;
        CHECK(leader.reminder() == "term 1, entry 12, committed 10");
    }
}

TEST_CASE("reminders_are_awaited_from_reachable_members_for_one_election_timeout") {
    Guarded replica;
    const Time start(1h);
    CHECK(replica.guard.awaits_reminders(start));
    CHECK(replica.guard.awaits_reminders(start + 999ms));
    CHECK_FALSE(replica.guard.awaits_reminders(start + 1s));

    Guarded dialled;
    dialled.is_dialled = true;
    CHECK_FALSE(dialled.guard.awaits_reminders(start));
}

TEST_CASE("contradiction_is_stored_once_and_is_no_lost_disk") {
    Guarded replica;
    replica.status.commit_index = {36};
    replica.guard.on_contradiction({2});
    replica.guard.on_contradiction({3});
    CHECK(replica.guard.keeps_replica_out());
    CHECK(replica.contradicted.value().leader.value == 2);
    CHECK(replica.contradicted.value().committed.value == 36);
    replica.believes({{9}, {99}, {99}});
    CHECK_FALSE(replica.mark);
    CHECK(replica.said.disk == Introduction::log);
    CHECK(replica.said.is_contradicted);
    CHECK(replica.log.count("Keep /data") == 1);
    CHECK(replica.log.count("empty") == 0);
}

TEST_CASE("late_reminder_warns_of_writes_since_the_restore") {
    Guarded replica(2, 10);
    replica.is_durable = true;
    REQUIRE(replica.believes(entry_20_of_term_5));
    CHECK(replica.log.count("copy it to a safe place first") == 1);
}

TEST_CASE("reminder_that_has_proved_a_loss_is_kept") {
    Guarded replica;
    replica.guard.check_reminder({.identity = "own", .you_acknowledged = entry_20_of_term_5});
    replica.guard.check_reminder(
        {.identity = "own", .you_acknowledged = Acknowledgement{{6}, {30}, {30}}});
    CHECK(replica.mark.value().index.value == 20);
}

TEST_CASE("reminder_counts_for_a_log_without_an_identity_also_in_a_later_term") {
    for (const std::uint64_t last : {0u, 1u}) {
        Guarded replica;
        replica.own_identity.clear();
        replica.status.term = {6};
        replica.status.last_log_index = {last};
        replica.guard.check_reminder({.identity = "own", .you_acknowledged = entry_20_of_term_5});
        CHECK(replica.guard.keeps_replica_out() == (last > 0));
    }
}

TEST_CASE("reminder_in_the_directory_is_announced_before_the_replica_listens") {
    CHECK(Guarded().said.disk == Introduction::log);
    Guarded replica(entry_20_of_term_5);
    CHECK(replica.said.disk == Introduction::lost);
    CHECK(replica.said.identity == "own");
    CHECK(replica.said.next_id == 4);
    replica.guard.advance();
    CHECK(replica.log.count("entry 20, which it had acknowledged in term 5") == 1);
    CHECK(replica.log.count("run --alone") == 1);
    CHECK(replica.log.count("empty /data, and add a replica with a new id") == 1);
}

TEST_CASE("reminder_is_followed_once_by_commands_for_a_replica_with_a_log") {
    Guarded replica(entry_20_of_term_5);
    replica.heard = {{{3}, Introduction{Introduction::lost}}};
    replica.guard.advance();
    CHECK(replica.witnesses == "");
    for (const std::uint64_t id : {4u, 5u}) replica.heard.push_back({{id}, Introduction{}});
    for (int turn = 0; turn < 2; ++turn) replica.guard.advance();
    CHECK(replica.witnesses == "4");
}
