// When a replica believes that its disk went back in time, what it then stores and announces, and
// what a leader tells it. The test is the disk and the network.
#include "little_raft/node/cluster/rollback_guard.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

constexpr Acknowledgement entry_20_of_term_5{{5}, {20}, {17}};

/// The storage and the transport of a replica, and its guard.
struct Guarded {
    struct Peer {
        ReplicaId id;
        std::optional<Introduction> said;
    };

    explicit Guarded(std::optional<Acknowledgement> found = {})
        : mark(found), is_durable(found.has_value()) {}
    Guarded(std::uint64_t term, std::uint64_t last_index) : Guarded() {
        status.role = Role::follower;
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
    std::string directory() const { return "/data"; }

    void remind(ReplicaId id, const Acknowledgement& what) {
        reminded[id] = what;
        reminders += fmt::format("<{}: term {}, entry {}, committed {}>", id.value, what.term.value,
                                 what.index.value, what.committed.value);
    }
    const Introduction& introduction() const { return said; }
    void introduce(const Introduction& introduction) { said = introduction; }
    std::vector<Peer> peers() const { return heard; }
    Logger logger() { return log.logger(); }

    Status status = status_with_leader(1);
    std::optional<Acknowledgement> mark;
    bool is_durable;
    std::string own_identity = "own", reminders, witnesses;
    Introduction said{.identity = "own", .next_id = 4};
    std::map<ReplicaId, Acknowledgement> reminded;
    std::vector<Peer> heard;
    RecordedLog log;
    std::function<void(ReplicaId)> on_lost_disk;
    std::function<void(const Introduction&)> on_reminder;
    RollbackGuard<Guarded, Guarded> guard{*this, *this, status, [this](const Peer& witness) {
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

TEST_CASE("reminder_has_what_that_follower_had_acknowledged_by_the_last_poll") {
    Guarded leader;
    const auto reminders_after_poll = [&](std::uint64_t match) {
        leader.reminders.clear();
        leader.status.progress[1].match_index = {match};
        leader.guard.after_poll();
        leader.on_lost_disk({2});
        return leader.reminders;
    };
    leader.status.commit_index = leader.status.progress[2].match_index = {10};
    CHECK(reminders_after_poll(7) == "<2: term 1, entry 7, committed 7>");
    CHECK(reminders_after_poll(12) == "<2: term 1, entry 12, committed 10>");
    leader.status.role = Role::follower;
    CHECK(reminders_after_poll(12) == "");
}

TEST_CASE("reminder_that_has_proved_a_loss_is_kept") {
    Guarded replica;
    replica.on_reminder({.identity = "own", .you_acknowledged = entry_20_of_term_5});
    replica.on_reminder({.identity = "own", .you_acknowledged = Acknowledgement{{6}, {30}, {30}}});
    CHECK(replica.mark.value().index.value == 20);
}

TEST_CASE("reminder_counts_for_a_log_without_an_identity_also_in_a_later_term") {
    for (const std::uint64_t last : {0u, 1u}) {
        Guarded replica;
        replica.own_identity.clear();
        replica.status.term = {6};
        replica.status.last_log_index = {last};
        replica.on_reminder({.identity = "own", .you_acknowledged = entry_20_of_term_5});
        CHECK(replica.guard.has_rolled_back() == (last > 0));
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
    replica.heard = {{{2}, std::nullopt}, {{3}, Introduction{Introduction::lost}}};
    replica.guard.advance();
    CHECK(replica.witnesses == "");
    for (const std::uint64_t id : {4u, 5u}) replica.heard.push_back({{id}, Introduction{}});
    for (int turn = 0; turn < 2; ++turn) replica.guard.advance();
    CHECK(replica.witnesses == "4");
}
