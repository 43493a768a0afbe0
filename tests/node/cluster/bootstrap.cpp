// A bootstrap mark counts only for the cluster that began with it. The test is clock, disk and
// network.
//
// Group: node
#include "little_raft/node/cluster/bootstrap.hpp"

#include "little_raft/node/cluster/cluster_id.hpp"
#include "little_raft/node/transport/transport.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;
using node::Introduction;
using Mark = node::detail::BootstrapMark;

/// The storage and the transport of one replica.
struct Host {
    using Peer = node::Transport<int, Noop>::Peer;
    static constexpr std::chrono::milliseconds backoff_max{0};

    bool has_log() const { return false; }
    bool is_marked() const { return mark.has_value(); }
    std::optional<Mark> bootstrap_mark() const { return mark; }
    void save_mark(bool marked, const Mark& next) {
        mark = marked ? std::optional(next) : std::nullopt;
    }
    std::string identity() const { return {}; }

    const Introduction& introduction() const { return said; }
    void introduce(const Introduction& introduction) { said = introduction; }
    std::vector<Peer> peers() const { return heard; }
    node::Logger logger() const { return {}; }
    node::Address address() const { return {}; }
    ReplicaId leader() const { return {1}; }
    bool all_know_identities() const { return true; }

    std::optional<Mark> mark;
    Introduction said = {};
    std::vector<Peer> heard = {};
};

struct Starting {
    /// One turn, in which these others are connected. True: it takes part.
    bool hear(const std::map<std::uint64_t, Introduction>& others) {
        host.heard.clear();
        for (const auto& [other, said] : others) {
            host.heard.push_back({{other}, {}, said});
            host.heard.back().said->answer = host.said.question;
        }
        return start.advance(now += 1s);
    }

    ReplicaId id;
    std::vector<Member> members;
    Host host = {};
    Status status = {};
    Time now = {};
    node::FirstStart<Host, Host> start{
        id,    members, host, host, {[] { return 0u; }, [](const auto&) { return ""; }, "", ""},
        status};
};

const std::vector<Member> only_one{{{1}}}, both{{{1}}, {{2}}};

/// The mark with which replica 1 begins a cluster on empty disks.
Mark begin_cluster(const std::vector<Member>& members) {
    Starting one{{1}, members}, two{{2}, both};
    for (int turns = 0; !one.hear({{2, two.host.said}}); ++turns) {
        REQUIRE(turns < 20);
        two.hear({{1, one.host.said}});
    }
    if (members.size() > 1) CHECK(two.host.mark.value().identity == one.host.mark->identity);
    CHECK(node::identity_to_propose({1}, one.host, one.host).value() == one.host.mark->identity);
    return one.host.mark.value();
}

TEST_CASE("bootstrap_mark_of_another_cluster") {
    for (const auto& members : {only_one, both}) {
        const Mark first = begin_cluster(members), after_wipe = begin_cluster(members);
        const Introduction added_later{Introduction::log, first.identity, true};
        for (const auto& restarted_with : {members, std::vector<Member>()}) {
            Starting late{{1}, restarted_with, {first}}, wiped{{1}, restarted_with, {after_wipe}};
            CHECK(late.hear({{3, added_later}}));
            wiped.hear({});
            CHECK(!wiped.hear({{3, {Introduction::log, "", true}}}));
            CHECK(!wiped.hear({{3, added_later}}));
            CHECK(!wiped.hear({}));
            CHECK(wiped.host.said.disk == Introduction::lost);
        }
    }
}

TEST_CASE("bootstrap_mark_counts_only_with_proof") {
    const Mark ours{5, "ours"}, unfinished{5}, of_first_version{};
    const auto says = [](const char* identity, const char* marked, Introduction::Disk disk = {}) {
        return Introduction{.disk = disk, .identity = identity, .mark = {7, marked}};
    };
    const struct {
        Mark mark;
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
        Starting one{{1}, both, {each.mark}};
        const bool takes_part = one.hear({{each.peer, each.said}});
        const bool is_lost = one.host.said.disk == Introduction::lost;
        CHECK(std::string(takes_part ? "takes part"
                          : is_lost  ? "is lost"
                                     : "waits") == each.result);
        CHECK(one.host.is_marked() != is_lost);
    }
}

TEST_CASE("bootstrap_of_a_joining_replica_listens_first") {
    for (const bool is_counted_on : {false, true}) {
        Starting joining{{3}, {}};
        CHECK(!joining.hear({}));
        CHECK(joining.hear({{1, {Introduction::log, "ours", is_counted_on}}}) != is_counted_on);
        CHECK(joining.hear({}) != is_counted_on);
    }
}

TEST_CASE("bootstrap_waits_for_a_member_that_cannot_begin") {
    for (const Introduction& said : {Introduction{.disk = Introduction::lost},
                                     Introduction{.disk = Introduction::empty, .founders = 1}}) {
        Starting one{{1}, both};
        for (int turns = 0; turns < 5; ++turns) CHECK(!one.hear({{2, said}}));
        CHECK(!one.host.is_marked());
    }
}

TEST_CASE("bootstrap_identity_before_commit") {
    const Mark mark = begin_cluster(only_one);
    Starting one{{1}, only_one, {mark}};
    one.status.term = {1};
    one.hear({});
    CHECK(one.host.said.identity == mark.identity);
}

TEST_CASE("bootstrap_beside_the_first_version") {
    Starting one{{1}, both};
    for (int turns = 0; turns < 5; ++turns) CHECK(!one.hear({{2, {Introduction::empty}}}));
    CHECK(one.hear({{2, {Introduction::marked}}}));
    const Introduction has_log{Introduction::log, "an identity", true};
    CHECK(one.hear({{2, has_log}}));
    CHECK(!one.hear({{3, has_log}}));
}

}  // namespace
