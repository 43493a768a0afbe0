// Each step of a replica with an empty disk: what it waits for, what it tells the others and the
// operator, and which identity it proposes. A bootstrap mark counts only for the cluster that began
// with it. The test is the clock, the disk and the network.
#include "little_raft/node/cluster/membership/bootstrap.hpp"

#include "little_raft/node/cluster/membership/cluster_id.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

constexpr Duration listening_time = 1200ms;

/// The storage and the transport of one replica.
struct Surroundings {
    struct Peer {
        ReplicaId id;
        Introduction said;
    };
    static constexpr std::chrono::milliseconds backoff_max{1000};

    bool has_log() const { return found_log; }
    bool is_marked() const { return durable.has_value(); }
    std::optional<BootstrapMark> bootstrap_mark() const { return durable; }
    void save_mark(bool marked, const BootstrapMark& mark) {
        saved = marked ? std::optional(mark) : std::nullopt;
        ++saves;
    }
    const std::string& identity() const { return stored_identity; }

    const Introduction& introduction() const { return said; }
    void introduce(const Introduction& introduction) {
        said = introduction;
        ++introductions;
    }
    std::vector<Peer> peers() const { return heard; }
    Logger logger() { return log.logger(); }
    Address address() const { return address_of(1); }
    std::optional<ReplicaId> leader() const { return known_leader; }

    std::optional<BootstrapMark> durable = {}, saved = durable;
    bool found_log = false;
    std::string stored_identity = {};
    int saves = 0, introductions = 0;
    Introduction said = {};
    std::vector<Peer> heard = {};
    RecordedLog log = {};
    std::optional<ReplicaId> known_leader = ReplicaId{1};
};

struct Newcomer {
    explicit Newcomer(std::vector<Member> initial = three_voters, Surroundings given = {},
                      ReplicaId its_id = {1})
        : id(its_id), members(std::move(initial)), around(std::move(given)) {}

    /// True: it takes part.
    bool turn(Duration later = {}) { return bootstrap.advance(now += later); }
    void listen() {
        turn();
        turn(listening_time);
    }
    /// Replicas 2 and 3 answer the latest question.
    void hear_founders(Introduction::Disk disk, const std::string& identity = {}) {
        around.heard.clear();
        for (const std::uint64_t other : {2u, 3u})
            around.heard.push_back({{other},
                                    Introduction{.disk = disk,
                                                 .answer = around.said.question,
                                                 .founders = around.said.founders,
                                                 .mark = {other, identity}}});
    }
    void sync() { around.durable = around.saved; }
    /// A long turn and a sync, in which these others answer the latest question. True: it takes
    /// part.
    bool hear(const std::map<std::uint64_t, Introduction>& others) {
        around.heard.clear();
        for (const auto& [other, said] : others) {
            around.heard.push_back({{other}, said});
            around.heard.back().said.answer = around.said.question;
        }
        const bool takes_part = turn(listening_time);
        sync();
        return takes_part;
    }
    /// The commands in the log.
    std::string commands() const {
        std::string text;
        for (const std::string& line : around.log.lines)
            if (line.starts_with("    ")) text += line.substr(4) + "\n";
        return text;
    }

    ReplicaId id;
    std::vector<Member> members;
    Surroundings around;
    Status status;
    std::uint64_t next_id = 0;
    Time now = Time(1h);
    Bootstrap<Surroundings, Surroundings> bootstrap{
        id,
        members,
        around,
        around,
        {[this] { return next_id; },
         [](const Surroundings::Peer& peer) { return fmt::format("at {}:", peer.id.value); },
         "program", "--members"},
        status};
};

Surroundings::Peer with_log(std::uint64_t id, const std::string& identity, bool counts_on_vote,
                            std::uint64_t next_id = 0) {
    return {{id}, Introduction{Introduction::log, identity, counts_on_vote, next_id}};
}

const std::vector<Member> only_one{voter(1)}, both{voter(1), voter(2)};

/// The mark with which replica 1 begins a cluster on empty disks.
BootstrapMark begin_cluster(const std::vector<Member>& members) {
    Newcomer one(members), two(both, {}, {2});
    for (int turns = 0; !one.hear({{2, two.around.said}}); ++turns) {
        REQUIRE(turns < 20);
        two.hear({{1, one.around.said}});
    }
    if (members.size() > 1)
        CHECK(two.around.durable.value().identity == one.around.durable->identity);
    CHECK(identity_to_propose({1}, one.around, one.around).value() == one.around.durable->identity);
    return one.around.durable.value();
}

}  // namespace

TEST_CASE("first_start_takes_each_step_only_after_the_one_before") {
    Newcomer one;
    Surroundings& around = one.around;
    CHECK(around.said.disk == Introduction::empty);
    const std::uint64_t first_question = around.said.question;
    const BootstrapMark offered = around.said.mark;
    CHECK(offered.number != 0);

    one.hear_founders(Introduction::empty);
    CHECK(!(one.turn() || one.turn(listening_time - 1ms)));
    CHECK(around.said.question == first_question);
    CHECK(!one.turn(1ms));
    CHECK(around.said.question != first_question);

    CHECK(!one.turn(1s));  // The answers are still those to the first question.
    const std::uint64_t second_question = around.said.question;
    around.heard[0].said.answer = second_question;
    CHECK(!one.turn());
    CHECK(around.saves == 0);
    one.hear_founders(Introduction::empty);
    CHECK(!(one.turn() || one.turn()));
    CHECK((around.saved == offered));
    CHECK(around.saves == 1);
    CHECK(around.said.disk == Introduction::empty);

    one.sync();
    CHECK(!one.turn());
    CHECK(around.said.disk == Introduction::marked);
    CHECK(around.saves == 1);

    one.hear_founders(Introduction::marked);
    CHECK(!one.turn());
    const BootstrapMark agreed = around.saved.value();
    CHECK(agreed.number == offered.number);
    CHECK(agreed.identity.size() == identity_size);
    one.hear_founders(Introduction::marked, agreed.identity);
    CHECK(!one.turn());
    CHECK(around.said.mark.identity.empty());

    one.sync();
    around.heard[1].said.mark.identity.clear();
    CHECK(!one.turn());
    CHECK((around.said.mark == agreed));
    one.hear_founders(Introduction::marked, agreed.identity);
    CHECK(one.turn());
    CHECK(around.said.identity.empty());
    CHECK(around.said.question == second_question);
    CHECK(around.saves == 2);
    CHECK(around.log.lines.empty());
}

TEST_CASE("first_start_yields_another_identity_from_any_other_mark") {
    std::set<std::string> identities;
    using Numbers = std::array<std::uint64_t, 3>;
    for (const Numbers& numbers : {Numbers{1, 2, 3}, {9, 2, 3}, {1, 9, 3}, {1, 2, 9}, {1, 3, 2}}) {
        Newcomer one(three_voters, {BootstrapMark{numbers[0]}});
        one.hear_founders(Introduction::marked);
        one.around.heard[0].said.mark.number = numbers[1];
        one.around.heard[1].said.mark.number = numbers[2];
        one.turn();
        CHECK(identities.insert(one.around.saved.value().identity).second);
    }
}

TEST_CASE("first_start_beside_a_mark_without_a_number_waits_until_no_mark_has_one") {
    Newcomer one(three_voters, {BootstrapMark{5}});
    one.hear_founders(Introduction::marked);
    one.around.heard[0].said.mark = {};
    CHECK(!one.turn());
    CHECK((one.around.saved == BootstrapMark{}));
    one.sync();
    CHECK(!one.turn());
    one.around.heard[1].said.mark = {};
    CHECK(one.turn());
}

TEST_CASE("first_start_compares_the_founders_by_their_ids_in_any_order") {
    const auto founders = [](const std::vector<Member>& members) {
        return Newcomer(members).around.said.founders;
    };
    CHECK(founders({}) == 0);
    CHECK(founders({voter(3), {{1}, "elsewhere:1"}, voter(2)}) == founders(three_voters));
    CHECK(founders({voter(1), voter(2)}) != founders(three_voters));
    CHECK(founders({voter(1), voter(4), voter(3)}) != founders(three_voters));
    CHECK(founders({voter(1), voter(5)}) != founders(three_voters));
}

TEST_CASE("first_start_is_over_with_a_log_or_a_term") {
    for (const std::string sign : {"a stored log", "a term", "an entry"}) {
        INFO(sign);
        Newcomer one(three_voters, {.found_log = sign == "a stored log"});
        CHECK(one.bootstrap.takes_part() == (sign == "a stored log"));
        one.status.term.value = sign == "a term";
        one.status.last_log_index.value = sign == "an entry";
        one.around.heard = {with_log(2, "theirs", true)};
        CHECK(one.turn());
        one.status = {};
        CHECK(one.turn(1h));
        CHECK(one.around.said.disk == Introduction::log);
        CHECK(one.around.saves == 0);
        CHECK(one.around.log.lines.empty());
    }
}

TEST_CASE("first_start_introduces_each_change_once") {
    Newcomer one(three_voters, {BootstrapMark{5, "of the marks"}});
    const Introduction& said = one.around.said;
    const auto introductions_of_two_turns = [&] {
        one.around.introductions = 0;
        one.turn();
        one.turn();
        return one.around.introductions;
    };
    CHECK(introductions_of_two_turns() == 0);
    CHECK(said.identity.empty());
    one.status.term = {1};
    CHECK(introductions_of_two_turns() == 1);
    CHECK(said.identity == "of the marks");
    one.around.stored_identity = "committed";
    CHECK(introductions_of_two_turns() == 1);
    CHECK(said.identity == "committed");
    one.next_id = 4;
    CHECK(introductions_of_two_turns() == 1);
    CHECK(said.next_id == 4);

    const Newcomer joined({}, {.durable = BootstrapMark{5, "of the marks"}, .found_log = true});
    CHECK(joined.around.said.identity.empty());
}

TEST_CASE("first_start_stays_out_until_it_is_started_again") {
    Newcomer one(std::vector<Member>{});
    one.listen();
    one.around.heard = {with_log(2, "theirs", /*counts_on_vote=*/false)};
    CHECK(one.turn());
    one.around.heard[0].said.you_vote = true;
    CHECK(!(one.turn() || one.turn()));
    one.around.heard.clear();
    CHECK(!one.turn(1h));
    CHECK(one.around.said.disk == Introduction::lost);
    CHECK(one.around.log.count("its disk is empty, but replica 2 already has a log") == 1);
    CHECK(one.around.log.count("mount the disk") == 1);
}

TEST_CASE("first_start_judges_no_log_while_its_mark_is_not_durable") {
    Newcomer one(three_voters, {BootstrapMark{5, "earlier"}});
    one.hear_founders(Introduction::marked);
    one.turn();
    const std::string identity = one.around.saved.value().identity;
    bool is_own_cluster = false;
    SUBCASE("a log of the identity on its way to the disk") { is_own_cluster = true; }
    SUBCASE("a log of the identity that is being replaced") {}
    one.around.heard = {with_log(2, is_own_cluster ? identity : "earlier", true)};
    CHECK(!one.turn());
    CHECK(one.around.said.disk == Introduction::marked);
    one.sync();
    CHECK(one.turn() == is_own_cluster);
    CHECK(one.around.saved.has_value() == is_own_cluster);
}

TEST_CASE("first_start_with_a_mark_is_lost_only_by_a_witness_that_can_tell") {
    const Surroundings::Peer cannot_tell = with_log(2, "", true);
    const Surroundings::Peer without_log{{3}, Introduction{Introduction::lost, "other"}};
    const struct {
        std::vector<Member> members;
        BootstrapMark mark;
        std::vector<Surroundings::Peer> peers;
        bool is_lost;
    } cases[] = {{three_voters, {5, "ours"}, {cannot_tell, without_log}, false},
                 {three_voters, {5, "ours"}, {cannot_tell, with_log(3, "other", false)}, true},
                 {{voter(1)}, {}, {with_log(2, "other", true)}, true},
                 {{voter(1), voter(2)}, {}, {with_log(3, "other", true)}, false}};
    for (const auto& each : cases) {
        INFO("case ", &each - cases);
        Newcomer one(each.members, {each.mark});
        one.around.heard = each.peers;
        CHECK(!one.turn());
        CHECK((one.around.said.disk == Introduction::lost) == each.is_lost);
    }
}

TEST_CASE("first_start_advises_commands_with_an_id_that_nobody_had") {
    const auto commands = [](std::uint64_t at, std::uint64_t id, bool removes) {
        return (removes ? fmt::format("at {}: remove 1\n", at) : "") +
               fmt::format("program --id {1} --join --address {2}\nat {0}: add {1} {2}\n", at, id,
                           address_of(1).text());
    };
    const struct {
        std::vector<Member> members;
        std::vector<Surroundings::Peer> peers;
        std::string expected;
    } cases[] = {{three_voters,
                  {with_log(2, "", true, 6), with_log(3, "", true, 8), with_log(4, "", true, 7)},
                  commands(3, 8, true)},
                 {three_voters, {with_log(2, "", false, 6)}, commands(2, 6, false)},
                 {three_voters, {with_log(2, "", true)}, commands(2, 4, true)},
                 {{voter(5), voter(1)}, {with_log(2, "", true, 3)}, commands(2, 6, true)},
                 {{}, {with_log(7, "", true)}, commands(7, 2, true)}};
    for (const auto& each : cases) {
        Newcomer one(each.members);
        one.around.heard = each.peers;
        one.turn();
        CHECK(one.commands() == each.expected);
    }
}

TEST_CASE("first_start_says_for_whom_it_waits_when_that_changes") {
    Newcomer one;
    const auto new_line = [&](Duration later = {}) {
        one.around.log.lines.clear();
        one.turn(later);
        const std::vector<std::string>& lines = one.around.log.lines;
        return lines.empty() ? "" : lines[0].substr(0, lines[0].find(':'));
    };
    CHECK(new_line() == "");
    CHECK(new_line(listening_time) == "waiting for members 2, 3");
    CHECK(new_line(1h) == "");
    one.hear_founders(Introduction::empty);
    one.around.heard[0].said.founders = 1;
    CHECK(new_line() == "waiting for members 2 (started with a different member list)");
    one.hear_founders(Introduction::empty);
    one.around.heard[1].said.disk = Introduction::lost;
    CHECK(new_line() == "waiting for members 3");
    one.hear_founders(Introduction::empty);
    CHECK(new_line() == "");
    one.around.heard.pop_back();
    CHECK(new_line() == "waiting for members 3");

    Newcomer left_behind(three_voters, {BootstrapMark{5, "ours"}});
    left_behind.around.heard = {with_log(2, "ours", true)};
    left_behind.listen();
    CHECK(left_behind.around.log.lines.empty());
}

TEST_CASE("first_start_warns_of_a_command_line_that_can_found_a_second_cluster") {
    RecordedLog log;
    warn_of_second_cluster(log.logger(), 1, "--members");
    warn_of_second_cluster(log.logger(), 2, "--members");
    CHECK(contains(log.lines.at(0), "if this replica is wiped"));
    CHECK(contains(log.lines.at(1), "if all the listed replicas are wiped"));
}

TEST_CASE("bootstrap_begins_no_cluster_at_an_address_that_another_cluster_dials") {
    Newcomer founder({voter(1)});
    founder.turn();
    founder.bootstrap.on_other_cluster();
    for (int round = 0; round < 10; ++round) CHECK(!founder.hear({}));
    founder.bootstrap.on_other_cluster();
    CHECK(founder.around.saves == 0);
    CHECK(founder.around.log.count("is not participating") == 1);
}

TEST_CASE("bootstrap_gives_no_second_advice_when_its_successor_is_dialed") {
    for (const bool votes : {false, true}) {
        Newcomer wiped;
        Introduction witness{.disk = Introduction::log, .next_id = 4};
        witness.you_vote = votes;
        CHECK(!wiped.hear({{2, witness}}));
        wiped.bootstrap.on_other_cluster();
        CHECK(wiped.around.log.count("is not participating") == 1);
    }
}

TEST_CASE("bootstrap_ignores_another_cluster_once_it_has_a_mark_or_if_it_joins") {
    Newcomer founder({voter(1)}), successor(std::vector<Member>{});
    for (int round = 0; round < 10 && !founder.around.saved; ++round) founder.hear({});
    REQUIRE(founder.around.saved);
    for (Newcomer* replica : {&founder, &successor}) {
        replica->bootstrap.on_other_cluster();
        for (int round = 0; round < 10; ++round) replica->hear({});
        CHECK(replica->turn());
        CHECK(replica->around.log.count("is not participating") == 0);
    }
}

TEST_CASE("bootstrap_mark_of_another_cluster") {
    for (const auto& members : {only_one, both}) {
        const BootstrapMark first = begin_cluster(members), after_wipe = begin_cluster(members);
        const Introduction added_later{Introduction::log, first.identity, true};
        for (const auto& restarted_with : {members, std::vector<Member>()}) {
            Newcomer late(restarted_with, {first}), wiped(restarted_with, {after_wipe});
            CHECK(late.hear({{3, added_later}}));
            wiped.hear({});
            CHECK(!wiped.hear({{3, {Introduction::log, "", true}}}));
            CHECK(!wiped.hear({{3, added_later}}));
            CHECK(!wiped.hear({}));
            CHECK(wiped.around.said.disk == Introduction::lost);
        }
    }
}

TEST_CASE("bootstrap_mark_counts_only_with_proof") {
    const BootstrapMark ours{5, "ours"}, unfinished{5}, of_first_version{};
    const auto says = [](const char* identity, const char* marked, Introduction::Disk disk = {}) {
        return Introduction{.disk = disk, .identity = identity, .mark = {7, marked}};
    };
    const struct {
        BootstrapMark mark;
        std::uint64_t peer;  // Replica 2 is an initial member.
        Introduction said;
        const char* result;
    } cases[] = {{ours, 3, says("ours", ""), "takes part"},
                 {ours, 2, says("", "ours"), "takes part"},
                 {ours, 2, says("chosen", "ours"), "takes part"},
                 {ours, 2, says("ours", "ours", Introduction::lost), "waits"},
                 {ours, 3, says("", ""), "waits"},
                 {ours, 2, says("other", "other"), "is lost"},
                 {unfinished, 3, says("", ""), "waits"},
                 {unfinished, 2, says("", "other"), "waits"},
                 {unfinished, 3, says("other", ""), "is lost"},
                 {of_first_version, 2, says("other", ""), "takes part"},
                 {of_first_version, 2, {.founders = 1}, "waits"},
                 {of_first_version, 2, says("other", "other"), "waits"},
                 {of_first_version, 3, says("other", ""), "waits"}};
    for (const auto& each : cases) {
        INFO("case ", &each - cases);
        Newcomer one(both, {each.mark});
        const bool takes_part = one.hear({{each.peer, each.said}});
        const bool is_lost = one.around.said.disk == Introduction::lost;
        CHECK(std::string(takes_part ? "takes part"
                          : is_lost  ? "is lost"
                                     : "waits") == each.result);
        CHECK(one.around.is_marked() != is_lost);
    }
}

TEST_CASE("bootstrap_of_a_joining_replica_listens_first") {
    for (const bool is_counted_on : {false, true}) {
        Newcomer joining({}, {}, {3});
        CHECK(!joining.hear({}));
        CHECK(joining.hear({{1, {Introduction::log, "ours", is_counted_on}}}) != is_counted_on);
        CHECK(joining.hear({}) != is_counted_on);
    }
}

TEST_CASE("bootstrap_waits_for_a_member_that_cannot_begin") {
    for (const Introduction& said : {Introduction{.disk = Introduction::lost},
                                     Introduction{.disk = Introduction::empty, .founders = 1}}) {
        Newcomer one(both);
        for (int turns = 0; turns < 5; ++turns) CHECK(!one.hear({{2, said}}));
        CHECK(!one.around.is_marked());
    }
}

TEST_CASE("bootstrap_identity_before_commit") {
    const BootstrapMark mark = begin_cluster(only_one);
    Newcomer one(only_one, {mark});
    one.status.term = {1};
    one.hear({});
    CHECK(one.around.said.identity == mark.identity);
}

TEST_CASE("bootstrap_beside_the_first_version") {
    Newcomer one(both);
    for (int turns = 0; turns < 5; ++turns) CHECK(!one.hear({{2, {Introduction::empty}}}));
    CHECK(one.hear({{2, {Introduction::marked}}}));
    const Introduction has_log{Introduction::log, "an identity", true};
    CHECK(one.hear({{2, has_log}}));
    CHECK(!one.hear({{3, has_log}}));
}

TEST_CASE("cluster_identity_is_proposed_only_by_a_leader_that_has_none") {
    Surroundings around;
    const auto proposed = [&] {
        return identity_to_propose({1}, around, around).value_or("nothing");
    };
    const std::string drawn = proposed();
    CHECK(drawn.size() == identity_size);
    CHECK(proposed() != drawn);
    around.said.mark = around.durable.emplace(BootstrapMark{5, "of the marks"});
    around.heard = {with_log(3, "", true)};
    CHECK(proposed() == "of the marks");
    around.heard.push_back(with_log(4, "of the others", true));
    CHECK(proposed() == "of the others");
    SUBCASE("another replica leads") { around.known_leader = ReplicaId{2}; }
    SUBCASE("none leads") { around.known_leader.reset(); }
    SUBCASE("it has one") { around.stored_identity = "stored"; }
    CHECK(proposed() == "nothing");
}

TEST_CASE("first_start_corrects_the_advice_of_a_witness_that_lags") {
    Newcomer one(three_voters);
    one.around.heard = {with_log(2, "", false, 3)};
    one.turn();
    CHECK(!contains(one.commands(), "remove"));
    one.around.heard.push_back(with_log(3, "", true, 4));
    one.turn();
    CHECK(contains(one.commands(), "at 3: remove 1"));
}
