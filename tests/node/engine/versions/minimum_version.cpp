// A cluster whose data is below the minimum cluster version raises it at once, whatever else is
// wrong, and only then proposes commands.
//
// Labels: slow nightly_only long_with_sanitizers
#include "little_raft/node/engine/setup.hpp"
#include "tests/node/fixtures/loop_cluster.hpp"

namespace {

using namespace loop_tests;

/// Three replicas whose logs end at an old cluster version. Each of the `commands` has a batch.
struct OldCluster : LoopCluster {
    explicit OldCluster(std::uint64_t version, const std::vector<std::string>& commands = {"old"})
        : LoopCluster(3, 50ms) {
        const std::string identity(identity_size, 'i');
        std::vector<Entry<Proposal, Membership>> log{
            {{1}, Membership{three_voters}},
            {{1}, Proposal{.command = Batch{{}, identity}}},
            {{1}, Proposal{.command = OpenSession{}}}};
        if (version > first_cluster_version)
            log.push_back({{1}, Proposal{.command = RaiseClusterVersion{version}}});
        for (std::uint64_t sequence = 1; sequence <= commands.size(); ++sequence) {
            const Batch batch{batch_of({commands[testing::detail::as_size(sequence - 1)]})};
            log.push_back({{1}, Proposal{{1}, sequence, sequence, batch}});
        }
        for (std::uint64_t id = 1; id <= 3; ++id)
            write(id, [&](auto& storage) {
                storage.save_vote({1}, std::nullopt);
                storage.append({1}, log);
                storage.save_identity(identity);
            });
    }

    /// Changes the directory of a replica that is stopped.
    void write(std::uint64_t id,
               const std::function<void(DrivenMachine::Machine::Storage&)>& change) {
        LoopSite& site = (*this)[id];
        const auto process = make_process(id, site.volume);
        const simulation::InProcess inside(process.get());
        DrivenMachine::Machine::Storage storage(storage_options<SimulatedDisk>(site.options),
                                                [] {});
        change(storage);
        storage.sync_and_wait();
        process->is_alive = false;
    }

    std::uint64_t version_of(std::uint64_t id) { return (*this)[id].status().cluster_version; }
};

}  // namespace

TEST_CASE("minimum_version_does_not_wait_for_an_absent_member") {
    for (std::uint64_t version = 1; version < minimum_cluster_version; ++version) {
        CAPTURE(version);
        OldCluster cluster(version);
        cluster.start(1);
        cluster.start(2);
        const std::string numbered = to_bytes(Conditions{.key = "ann", .sequence = 1}) + "b";
        const Ending& plain = cluster.ask(2, {Call::submit, "a"});
        const Ending& last = cluster.finish(2, {.kind = Call::submit,
                                                .bytes = numbered,
                                                .has_conditions = true,
                                                .has_sequence = true});
        CHECK(plain.text == "olda");
        CHECK(last.text == "oldab");
        CHECK(cluster.version_of(2) == minimum_cluster_version);

        cluster.start(3);
        cluster.wait_until([&] { return cluster[3].text == "oldab"; });
        cluster.wait_until([&] { return cluster.version_of(3) == latest_cluster_version; });
    }
}

TEST_CASE("minimum_version_is_not_taken_from_an_entry_that_was_never_committed") {
    OldCluster cluster(first_cluster_version);
    // The directory keeps that version when the entry is overwritten.
    cluster.write(1, [](auto& storage) { storage.raise_cluster_version(latest_cluster_version); });
    cluster.start(1);
    cluster.start(2);
    CHECK(cluster.finish(1, {Call::submit, "a"}).text == "olda");
    cluster.run_for(1s);
    REQUIRE(cluster[1].status().raft.role == Role::leader);
    CHECK(cluster.version_of(1) == minimum_cluster_version);

    cluster.start(3);
    cluster.wait_until([&] { return cluster.version_of(1) == latest_cluster_version; });
}

TEST_CASE("minimum_version_is_skipped_on_an_adapter_unless_the_log_has_reached_it") {
    for (const std::uint64_t version : {first_cluster_version, minimum_cluster_version}) {
        CAPTURE(version);
        OldCluster cluster(version, {});
        cluster.for_each([](LoopSite& site) { site.functions.groups_writes = true; });
        // The leader crashed after it had recorded the version, and before it stored the entry.
        cluster.write(1,
                      [](auto& storage) { storage.raise_cluster_version(latest_cluster_version); });
        cluster.start(1);
        cluster.start(2);
        CHECK(cluster.finish(1, {Call::submit, "a"}).text == "a");
        REQUIRE(cluster[1].status().raft.role == Role::leader);
        const bool is_new = version == first_cluster_version;
        CHECK(cluster.version_of(1) == (is_new ? latest_cluster_version : version));
    }
}

TEST_CASE("minimum_version_is_raised_in_a_full_log") {
    for (const bool saves : {true, false}) {
        CAPTURE(saves);
        OldCluster cluster(first_cluster_version, std::vector(30, std::string(1000, 'x')));
        cluster.for_each([saves](LoopSite& site) {
            site.options.log_bytes_max = 5000;
            if (!saves)
                std::get<ByteCalls>(site.functions.state).save = []() -> SavedState {
                    throw std::runtime_error("no");
                };
        });
        for (std::uint64_t id = 1; id <= 3; ++id) cluster.start(id);
        const Call::Kind submit = Call::submit;
        CHECK(cluster.finish(2, {.kind = submit, .bytes = "-", .frees_room = true}).kind == "done");
        CHECK(cluster.version_of(2) == latest_cluster_version);
        cluster.run_for(1s);
        CHECK(cluster.finish(2, {submit, "+"}).kind == (saves ? "done" : "not_done"));
    }
}

TEST_CASE("minimum_version_is_raised_once_the_leader_can_stamp_entries_again") {
    OldCluster cluster(first_cluster_version);
    cluster.for_each([](LoopSite& site) {
        site.functions.apply_in_context = [&site](std::string_view command,
                                                  const NodeApplyContext&) {
            return Answer{site.text += command};
        };
    });
    for (std::uint64_t id = 1; id <= 3; ++id) cluster.start(id);
    const Ending& command = cluster.ask(1, {Call::submit, "a"});
    cluster.wait_until([&] { return cluster[1].status().raft.role == Role::leader; });
    const Status before = cluster[1].status().raft;
    // The clock stays in doubt while the followers do not tell their time.
    for (const std::uint64_t follower : {2u, 3u}) cluster.pause(follower, 200ms);
    cluster[1].process->wall_offset = 1h;
    cluster.run_for(100ms);
    REQUIRE(cluster[1].status().raft.last_log_index == before.last_log_index);

    cluster[1].process->wall_offset = {};
    cluster.wait_for(command);
    CHECK(command.text == "olda");
    CHECK(cluster.version_of(1) == latest_cluster_version);
    CHECK(cluster[1].status().raft.term == before.term);
}

TEST_CASE("minimum_version_is_announced_before_the_directory_has_it") {
    OldCluster cluster(first_cluster_version);
    cluster.start(1);
    BareReplica old_peer(cluster, minimum_cluster_version - 1);
    CHECK(cluster.version_of(1) == first_cluster_version);
    CHECK(!old_peer.is_connected());
    CHECK(cluster[1].log.count("--cluster-version-max") > 0);
}

TEST_CASE("minimum_version_cannot_be_held_back") {
    OldCluster cluster(minimum_cluster_version - 1);
    const std::uint64_t bytes_written = cluster[1].volume.bytes_written;
    cluster[1].options.cluster_version_max = minimum_cluster_version - 1;
    CHECK_THROWS_WITH_AS(cluster.start(1),
                         doctest::Contains("--cluster-version-max must be at least 5"),
                         std::invalid_argument);
    CHECK(cluster[1].volume.bytes_written == bytes_written);
}
