// What the replicated state knows of its cluster: its beginning, its versions, its members'
// programs, and what backups and recoveries make of those.
#include "little_raft/node/engine/state/index_gap.hpp"
#include "tests/node/fixtures/scripted_state.hpp"

namespace {

using namespace state_tests;

Proposal record_of(std::uint64_t id, std::uint64_t version, const std::string& shape) {
    return {.command = RecordPrograms{{{{id}, {{1, version}, shape}}}}};
}

Proposal beginning_at(std::uint64_t version) {
    return {.command = BeginAtNodeVersion{version, std::string(identity_size, 'i')}};
}

}  // namespace

TEST_CASE("cluster_state_begins_at_the_founders_version") {
    ScriptedState plain, founder({.version_min = 3}), middle({.version_min = 2}), oldest;
    CHECK(plain.apply({.command = Batch{{}, plain.identity}}) == "");
    CHECK(plain.state.cluster.version == first_cluster_version);
    CHECK(plain.state.cluster.node_version == 1);
    // A migration has the same number whichever version the program begins with.
    CHECK(founder.apply(beginning_at(3)) == "");
    CHECK(middle.apply(beginning_at(3)) == "upgrade3@1001000 ");
    CHECK(oldest.apply(beginning_at(3)) == "upgrade2@1000999 upgrade3@1001000 ");
    for (ScriptedState* replica : {&founder, &middle, &oldest}) {
        const ClusterState& cluster = replica->state.cluster;
        CHECK((cluster.node_version == 3 && cluster.version == version_of_programs));
        CHECK(cluster.identity == replica->identity);
        replica->apply({.command = Batch{scripted_batch({{"a"}})}});
        CHECK((replica->context.version == 3 && replica->context.cluster == replica->cluster));
    }
}

TEST_CASE("cluster_state_stops_at_a_version_that_the_program_lacks") {
    ScriptedState replica({.version_min = 2, .version_max = 2});
    Proposal entry;
    std::string expected;
    SUBCASE("an earlier beginning") {
        entry.command = Batch{{}, replica.identity};
        expected = "is at version 1";
    }
    SUBCASE("a later beginning") {
        entry = beginning_at(3);
        expected = "is at version 3";
    }
    SUBCASE("an upgrade") {
        entry.command = RaiseNodeVersion{3};
        expected = "is at version 3";
    }
    SUBCASE("a cluster version") {
        entry.command = RaiseClusterVersion{latest_cluster_version + 1};
        expected = "needs cluster version";
    }
    const std::string before = replica.state.save_own();
    CHECK(contains(exception_text([&] { replica.apply(entry); }), expected));
    CHECK((replica.state.save_own() == before && replica.calls.empty()));
}

TEST_CASE("cluster_state_discards_only_a_database_that_lacks_a_dropped_migration") {
    // This program begins at version 3, and the cluster at version 4.
    const auto begin_with = [](const std::string& cluster, std::uint64_t number) {
        ScriptedState replica({.has_database = true, .version_min = 3, .version_max = 4});
        replica.state.runner().skip_up_to({cluster.empty() ? replica.cluster : cluster, number});
        replica.state.discard_database = [&] {
            replica.calls += "discard ";
            replica.state.runner().skip_up_to({});
        };
        std::string calls;
        if (exception_text([&] { calls = replica.apply(beginning_at(4)); }).empty()) return calls;
        return replica.calls + "stop";
    };
    CHECK(begin_with({}, 0) == "upgrade4@1001000 ");
    CHECK(begin_with({}, 1'000'998) == "discard upgrade4@1001000 ");
    CHECK(begin_with({}, 1'000'999) == "upgrade4@1001000 ");
    CHECK(begin_with({}, 1'001'000) == "");
    CHECK(begin_with("another", 1'000'998) == "stop");
}

TEST_CASE("cluster_state_rises_by_one_version_at_a_time") {
    ScriptedState replica;
    replica.begin_cluster();
    CHECK((replica.upgrade(3) == "" && replica.upgrade(1) == ""));
    CHECK(replica.apply({.command = RaiseNodeVersion{2, 8s}}) == "upgrade2@6001000 ");
    CHECK((replica.context.time == WallTime(8s)));
    CHECK((replica.upgrade(2) == "" && replica.state.cluster.node_version == 2));

    ScriptedState without_hook(
        {.has_database = true, .adapt = [](Service& service) { service.on_upgrade = nullptr; }});
    CHECK((without_hook.upgrade(2) == "" && without_hook.state.cluster.node_version == 2));
}

TEST_CASE("cluster_state_remembers_the_shape_to_which_a_member_may_go_back") {
    ScriptedState replica;
    const ClusterState& cluster = replica.state.cluster;
    replica.apply(record_of(2, 2, "second"));
    CHECK(cluster.shape_in_force == "");
    replica.apply(record_of(1, 1, "first"));
    replica.apply(record_of(1, 3, "third"));
    CHECK((cluster.shape_in_force == "first" && cluster.programs.at({1}).shape == "third"));
    replica.upgrade(2);
    CHECK(cluster.shape_in_force == "second");
    replica.apply(record_of(1, 2, "second, corrected"));
    CHECK(cluster.shape_in_force == "second, corrected");
    replica.upgrade(3);
    CHECK(cluster.shape_in_force == "");
}

TEST_CASE("cluster_state_forgets_the_program_of_a_removed_member_but_not_its_id") {
    ScriptedState replica;
    const ClusterState& cluster = replica.state.cluster;
    for (const std::uint64_t id : {1u, 2u}) replica.apply(record_of(id, 1, "shape"));
    replica.state.note_members({{voter(1), learner(3)}, {voter(1), voter(2)}});
    CHECK(cluster.programs.size() == 2);
    replica.state.note_members({{voter(1), learner(3)}});
    CHECK((cluster.programs.size() == 1 && cluster.programs.contains({1})));
    CHECK((cluster.ids == std::set<ReplicaId>{{1}, {2}, {3}}));
}

TEST_CASE("cluster_state_forgets_a_skipped_timer_once_the_machine_has_removed_it") {
    const std::vector<std::function<void(ScriptedState&)>> entries{
        [](ScriptedState& replica) { replica.submit({{"a"}}); },
        [](ScriptedState& replica) { replica.tick(1s); },
        [](ScriptedState& replica) { replica.upgrade(2); }};
    for (const auto& apply_entry : entries) {
        const auto kept_with = [&](const std::set<WallTime>& timers) {
            ScriptedState replica;
            replica.begin_cluster();
            replica.state.cluster.skipped_timers = {WallTime(5s), WallTime(7s)};
            replica.timers = {WallTime(1s)};
            replica.in_machine = [&](Answer&) { replica.timers = timers; };
            apply_entry(replica);
            return replica.state.cluster.skipped_timers.size();
        };
        CHECK(kept_with({WallTime(4s)}) == 2);
        CHECK(kept_with({WallTime(5s)}) == 2);
        CHECK(kept_with({WallTime(6s)}) == 1);
        CHECK(kept_with({}) == 0);
    }
    ScriptedState without_timers(
        {.has_database = true, .adapt = [](Service& service) { service.next_timer = nullptr; }});
    without_timers.state.cluster.skipped_timers = {WallTime(5s)};
    without_timers.upgrade(2);
    CHECK(without_timers.state.cluster.skipped_timers.empty());
}

TEST_CASE("cluster_state_of_a_backup_or_recovery_needs_the_lowest_cluster_version") {
    ScriptedState replica, restored;
    replica.begin_cluster();
    replica.apply(record_of(1, 3, "shape"));
    std::uint64_t needed = first_cluster_version;
    SUBCASE("plain commands") { replica.submit({{"a"}}); }
    SUBCASE("a key") {
        replica.submit({{"a", Conditions{"key"}}});
        needed = version_of_services;
    }
    SUBCASE("an upgrade") {
        replica.upgrade(2);
        needed = version_of_programs;
    }
    restored.state.load_own(replica.state.save_own_for_backup());
    CHECK((restored.state.cluster.version == needed && restored.state.cluster.programs.empty()));
    restored.state.load_own(replica.state.save_own());
    CHECK(restored.state.cluster.version == latest_cluster_version);
    CHECK(restored.state.cluster.programs.size() == 1);
    replica.state.force_new_cluster(std::string(identity_size, 'n'), {1});
    CHECK(replica.state.cluster.version == needed);
}

TEST_CASE("cluster_state_allows_huge_structs_only_without_earlier_programs") {
    ScriptedState replica;
    replica.begin_cluster(version_of_services - 1);
    CHECK(!replica.state.allows_huge_structs());
    SUBCASE("the version has risen") {
        replica.apply({.command = RaiseClusterVersion{version_of_services}});
    }
    SUBCASE("a recovery") { replica.state.force_new_cluster(replica.identity, {1}); }
    CHECK(replica.state.allows_huge_structs());
}

TEST_CASE("cluster_state_loads_no_snapshot_that_the_program_does_not_know") {
    ScriptedState writer, reader({.version_min = 2, .version_max = 3});
    const auto failure_with = [&](std::uint64_t cluster_version, std::uint64_t node_version) {
        writer.state.cluster.version = cluster_version;
        writer.state.cluster.node_version = node_version;
        return exception_text([&] { reader.state.load_own(writer.state.save_own()); });
    };
    CHECK(contains(failure_with(latest_cluster_version + 1, 2), "needs cluster version"));
    CHECK(contains(failure_with(latest_cluster_version, 1), "is at version 1"));
    CHECK(contains(failure_with(latest_cluster_version, 4), "is at version 4"));
    CHECK(failure_with(latest_cluster_version, 3) == "");
    CHECK(contains(exception_text([&] { reader.state.load_own("no snapshot of a node"); }),
                   "another program"));

    std::string with_unknown_part = to_bytes(writer.state.cluster) + "\xc1";
    SessionTable().save(with_unknown_part);
    CHECK(
        contains(exception_text([&] { reader.state.load_own(with_unknown_part); }), "cannot read"));
}

TEST_CASE("proposal_names_the_cluster_version_that_its_kind_needs") {
    const std::vector<std::pair<Proposal, std::uint64_t>> kinds{
        {{.command = CloseSession{}}, 1},
        {{.command = OpenSession{}}, 1},
        {{.command = Batch{}}, 1},
        {{.command = RaiseClusterVersion{9}}, 9},
        {{.command = OrderedBatch{}}, 2},
        {{.command = StampedBatch{}}, 3},
        {{.command = TimerTick{}}, 3},
        {{.command = VerifyState{}}, 3},
        {{.command = RecordPrograms{}}, 4},
        {{.command = RaiseNodeVersion{}}, 4},
        {{.command = BeginAtNodeVersion{}}, 4}};
    REQUIRE(kinds.size() == std::variant_size_v<decltype(Proposal::command)>);
    for (std::size_t kind = 0; kind < kinds.size(); ++kind) {
        CHECK(kinds[kind].first.get_id().kind == kind);  // The order is a stored format.
        CHECK(kinds[kind].first.get_cluster_version() == kinds[kind].second);
    }
}

TEST_CASE("proposal_takes_the_leaders_time_in_whole_microseconds") {
    Proposal batch{.command = StampedBatch{}}, tick{.command = TimerTick{}},
        raise{.command = RaiseNodeVersion{2}}, plain{.command = OrderedBatch{}};
    const auto fraction = std::chrono::floor<WallTime::duration>(999ns);
    for (Proposal* each : {&batch, &tick, &raise, &plain}) each->stamp(WallTime(5s) + fraction);
    CHECK((batch.time() == 5s && plain.time() == 0s));
    CHECK((std::get<TimerTick>(tick.command).time == 5s));
    CHECK((std::get<RaiseNodeVersion>(raise.command).time == 5s));
}

TEST_CASE("proposal_begins_a_cluster_only_with_an_identity_and_without_a_session") {
    const std::string identity(identity_size, 'i');
    const auto beginning = Proposal{.command = Batch{{}, identity}}.beginning();
    CHECK((beginning && beginning->version == 1 && beginning->identity == identity));
    for (const Proposal& other :
         {Proposal{{1}, 1, 1, Batch{{}, identity}}, Proposal{.command = Batch{{}, "short"}},
          Proposal{.command = Batch{{}, identity + "long"}}, Proposal{.command = TimerTick{}}})
        CHECK(!other.beginning());
}

TEST_CASE("index_gap_grows_with_the_age_of_the_data_within_bounds") {
    CHECK(default_index_gap(-1h) == 10'000'000);
    CHECK(default_index_gap(0s) == 10'000'000);
    CHECK(default_index_gap(1h) == 10'360'000);
    CHECK(default_index_gap(24h * 365) == 1'000'000'000);
}

TEST_CASE("index_gap_skips_terms_and_indexes_while_the_numbers_fit") {
    const LogPosition skipped = skip_ahead({{3}, {20}}, 100);
    CHECK((skipped.term.value == 103 && skipped.index.value == 120));
    constexpr std::uint64_t index_max = 9'000'000'000'000;
    CHECK(skip_ahead({{3}, {20}}, index_max - 20).index.value == index_max);
    CHECK_THROWS_AS(skip_ahead({{3}, {20}}, index_max - 19), DiskError);

    CHECK(contains(describe_first_number(skipped, 100), "above 122000000: 100 entries"));
    const std::uint64_t last_exact = exact_number_max / numbers_per_entry - 2;
    CHECK(!contains(describe_first_number({{1}, {last_exact}}, 1), "JavaScript"));
    CHECK(contains(describe_first_number({{1}, {last_exact + 1}}, 1), "JavaScript"));
}
