// What a leader tells a replica whose disk went back in time, and what that replica stores and
// announces.
#include "little_raft/node/cluster/rollback_guard.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

constexpr Acknowledgement lost_entry{{5}, {20}, {17}};

/// The storage and the transport of a replica, and its guard.
struct Guarded {
    struct Peer {
        ReplicaId id;
        std::optional<Introduction> said;
    };

    explicit Guarded(std::optional<Acknowledgement> found = {})
        : mark(found), is_durable(found.has_value()) {}

    const std::optional<Acknowledgement>& forgotten() const { return mark; }
    bool is_forgotten_durable() const { return is_durable; }
    void save_forgotten(const Acknowledgement& acknowledged) { mark = acknowledged; }
    std::string identity() const { return own_identity; }
    std::string directory() const { return "/data"; }

    void remind(ReplicaId id, const Acknowledgement& what) {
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
    std::vector<Peer> heard;
    RecordedLog log;
    std::function<void(ReplicaId)> on_lost_disk;
    std::function<void(const Introduction&)> on_reminder;
    RollbackGuard<Guarded, Guarded> guard{*this, *this, status, [this](const Peer& witness) {
                                              witnesses += std::to_string(witness.id.value);
                                          }};
};

}  // namespace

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
    replica.on_reminder({.identity = "own", .you_acknowledged = lost_entry});
    replica.on_reminder({.identity = "own", .you_acknowledged = Acknowledgement{{6}, {30}, {30}}});
    CHECK(replica.mark.value().index.value == 20);
}

TEST_CASE("reminder_counts_for_a_log_without_an_identity_also_in_a_later_term") {
    for (const std::uint64_t last : {0u, 1u}) {
        Guarded replica;
        replica.own_identity.clear();
        replica.status.term = {6};
        replica.status.last_log_index = {last};
        replica.on_reminder({.identity = "own", .you_acknowledged = lost_entry});
        CHECK(replica.guard.has_rolled_back() == (last > 0));
    }
}

TEST_CASE("reminder_in_the_directory_is_announced_before_the_replica_listens") {
    CHECK(Guarded().said.disk == Introduction::log);
    Guarded replica(lost_entry);
    CHECK(replica.said.disk == Introduction::lost);
    CHECK((replica.said.identity == "own" && replica.said.next_id == 4));
    replica.guard.advance();
    CHECK(replica.log.count("entry 20, which it had acknowledged in term 5") == 1);
    CHECK(replica.log.count("run --alone") == 1);
    CHECK(replica.log.count("empty /data, and add a replica with a new id") == 1);
}

TEST_CASE("reminder_is_followed_once_by_commands_for_a_replica_with_a_log") {
    Guarded replica(lost_entry);
    replica.heard = {{{2}, std::nullopt}, {{3}, Introduction{Introduction::lost}}};
    replica.guard.advance();
    CHECK(replica.witnesses == "");
    for (const std::uint64_t id : {4u, 5u}) replica.heard.push_back({{id}, Introduction{}});
    for (int turn = 0; turn < 2; ++turn) replica.guard.advance();
    CHECK(replica.witnesses == "4");
}
