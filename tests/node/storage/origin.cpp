// The file `replica` through many restarts: each process passes on what the earlier ones stored.
#include "tests/node/fixtures/stored_files.hpp"

using namespace storage_tests;

TEST_CASE("origin_keeps_each_fact_through_the_writes_of_later_processes") {
    using Change = void (*)(Stored&, Origin&);
    const Change changes[] = {
        [](Stored& to, Origin& is) { to.save_identity(is.identity = "ours"); },
        [](Stored& to, Origin& is) { to.save_session(is.session = 7); },
        [](Stored& to, Origin& is) { to.raise_cluster_version(is.cluster_version = 3); },
        [](Stored& to, Origin& is) { to.save_node_version(is.node_version = 4); },
        [](Stored& to, Origin& is) { to.save_lease_timeout(is.lease_timeout = 5s); },
        [](Stored& to, Origin& is) {
            to.save_empty_database_version(is.empty_database_version = 2);
        },
        [](Stored& to, Origin& is) {
            to.save_mark(is.marked = true, is.mark = {5, "ours"});
        },
        [](Stored& to, Origin& is) {
            to.save_forgotten(*(is.forgotten = {{2}, {9}, {8}}));
        }};
    const auto read = [] { return Origin::read_from<SimulatedDisk>("/data").value(); };
    for (std::size_t first = 0; first < std::size(changes); ++first) {
        Directory directory;
        directory.options.cluster_version_max = latest_cluster_version;
        directory.open({address_of(1).text(), three_voters});
        Origin expected = read();
        for (std::size_t step = 0; step < std::size(changes); ++step) {
            INFO("change ", step, " after change ", first);
            changes[(first + step) % std::size(changes)](*directory.storage, expected);
            directory.storage->flush_origin();
            for (int restart = 0; restart < 2; ++restart) {
                directory.open();
                CHECK((to_bytes(read()) == to_bytes(expected)));
            }
        }
    }
}

TEST_CASE("origin_takes_the_placeholder_of_version_0_8_0_for_no_lease") {
    Directory directory;
    directory.options.defers_first_start = true;
    directory.open({address_of(1).text(), three_voters});
    Origin stored = Origin::read_from<SimulatedDisk>("/data").value();
    REQUIRE(stored.awaits_first_start);
    stored.lease_timeout = 1ns;
    stored.write_to<SimulatedDisk>("/data");

    Stored& storage = directory.open();
    CHECK(storage.durable_lease_timeout() == 0ns);
    storage.record_first_start();
    storage.flush_origin();
    stored = Origin::read_from<SimulatedDisk>("/data").value();
    CHECK(!stored.awaits_first_start);
    CHECK(stored.lease_timeout == 0ns);
}
