// The file `replica`: each fact reaches the disk, and does so before whatever depends on it.
#include "tests/node/fixtures/stored_files.hpp"

namespace {

using namespace storage_tests;

struct Fact {
    const char* name;
    void (*save)(Stored&);
    bool (*is_in)(const Stored&);
    bool (*counts_as_durable)(const Stored&) = nullptr;
};

const Fact facts[] = {
    {"identity", [](Stored& to) { to.save_identity("ours"); },
     [](const Stored& in) { return in.identity() == "ours"; }},
    {"session", [](Stored& to) { to.save_session(7); },
     [](const Stored& in) { return in.session() == 7; }},
    {"cluster version", [](Stored& to) { to.raise_cluster_version(2); },
     [](const Stored& in) { return in.cluster_version() == 2; }},
    {"version of an empty database", [](Stored& to) { to.save_empty_database_version(3); },
     [](const Stored& in) { return in.empty_database_version() == 3; }},
    {"node version", [](Stored& to) { to.save_node_version(2); },
     [](const Stored& in) { return in.node_version() == 2; },
     [](const Stored& in) { return in.durable_node_version() == 2; }},
    {"bootstrap mark", [](Stored& to) { to.save_mark(true, BootstrapMark{5}); },
     [](const Stored& in) { return in.bootstrap_mark() == BootstrapMark{5}; },
     [](const Stored& in) { return in.is_marked(); }},
    {"lost acknowledgement", [](Stored& to) { to.save_forgotten({}); },
     [](const Stored& in) { return in.forgotten().has_value(); },
     [](const Stored& in) { return in.is_forgotten_durable(); }}};

struct Site : Directory {
    Site() {
        options.cluster_version_max = 2;
        open_as(1);
    }

    void open_as(std::uint64_t id) {
        options.id = {id};
        open().enable_direct_appends();
    }
    void lose_power() {
        process.crash(/*loses_power=*/true);
        storage.reset();
        process.restart();
        open_as(1);
    }

    /// It returns as soon as the sync has ended.
    void save_vote() {
        storage->save_vote({++term}, std::nullopt);
        while (!storage->sync()) {
            process.run_for(10us);
            storage->poll_direct_append();
        }
    }
    void install_snapshot() {
        const auto draft = storage->snapshots().begin_own({{{1}, {1}}});
        draft->finish();
        storage->install(*draft);
    }

    std::uint64_t term = 0;
};

}  // namespace

TEST_CASE("replica_file_is_durable_before_what_follows") {
    for (const Fact& fact : facts)
        for (const std::string next : {"a pause", "a batch", "a snapshot"}) {
            INFO(std::string(fact.name), " before ", next);
            Site site;
            for (int batch = 0; batch < 10; ++batch) site.save_vote();
            site.process.volume.least_latency = 10ms;
            fact.save(*site.storage);
            site.process.volume.least_latency = {};
            if (fact.counts_as_durable) CHECK(!fact.counts_as_durable(*site.storage));
            if (next == "a pause") site.process.run_for(1s);
            if (next == "a batch") site.save_vote();
            if (next == "a snapshot") site.install_snapshot();
            if (fact.counts_as_durable) CHECK(fact.counts_as_durable(*site.storage));
            site.lose_power();
            CHECK(fact.is_in(*site.storage));
            if (fact.counts_as_durable) CHECK(fact.counts_as_durable(*site.storage));
        }
}

TEST_CASE("replica_file_takes_only_the_identity_of_a_recovery") {
    Site site;
    site.storage->save_identity("old");
    site.storage->save_mark(true, {5, "old"});
    site.storage->save_forgotten({});
    site.storage->expect_identity("new");
    site.process.run_for(1s);
    site.lose_power();
    CHECK((site.storage->bootstrap_mark() == BootstrapMark{}));
    CHECK(site.storage->forgotten().has_value());
    site.storage->save_identity("new");
    CHECK(site.storage->identity() == "new");
    CHECK(!site.storage->forgotten());
    site.storage->save_identity("old");
    CHECK(contains(site.storage->error(), "belongs to another cluster"));
    CHECK_THROWS_AS(site.install_snapshot(), DiskError);
}

TEST_CASE("replica_file_passes_to_another_replica_only_without_promises") {
    Site site;
    site.storage->save_session(7);
    site.open_as(2);
    CHECK(site.storage->session() == 0);
    SUBCASE("a vote") { site.save_vote(); }
    SUBCASE("a bootstrap mark") { site.storage->save_mark(true); }
    SUBCASE("a snapshot") { site.install_snapshot(); }
    CHECK_THROWS_WITH(site.open_as(3), doctest::Contains("belongs to replica 2"));
}

TEST_CASE("replica_file_is_read_in_each_format") {
    Directory directory;
    Origin origin{};
    origin.forgotten = Acknowledgement{{1}, {3}, {2}};
    const auto read = [] { return to_bytes(Origin::read_from<SimulatedDisk>("/data").value()); };
    for (const int format : {1, 2, 3, 4, 5}) {
        const std::string line = fmt::format("little_raft replica {}\n", format);
        BasicCheckedFile<SimulatedDisk>{"/data/replica", line}.write(to_bytes(origin));
        if (format < 5) CHECK(read() == to_bytes(origin));
        if (format == 5) CHECK(contains(disk_error_of(read), "another version"));

        directory.process.volume.faults.opens_without_descriptor = 1;
        CHECK(contains(directory.refusal(), "cannot open"));
        directory.process.volume.faults.opens_without_descriptor = 1;
        CHECK(contains(disk_error_of(read), "cannot open"));
    }
}

TEST_CASE("replica_file_keeps_a_lost_acknowledgement_when_it_learns_its_identity") {
    Directory directory;
    directory.open().save_forgotten({});
    directory.storage->save_identity("ours");
    CHECK(directory.open().forgotten().has_value());
}

TEST_CASE("replica_file_keeps_a_contradiction_until_a_recovery") {
    Directory directory;
    directory.open().save_identity("ours");
    directory.storage->save_contradiction({{2}, {36}});
    for (int starts = 0; starts < 3; ++starts) {
        CHECK(directory.open().contradiction().value().committed.value == 36);
        CHECK(bytes_at(directory.process.volume, "/data/replica")
                  .starts_with("little_raft replica 4\n"));
        directory.storage->save_session(static_cast<std::uint64_t>(starts) + 1);
    }
    directory.storage->expect_identity("recovered");
    CHECK(directory.open().contradiction().has_value());
    directory.storage->save_identity("recovered");
    CHECK_FALSE(directory.open().contradiction().has_value());
}
