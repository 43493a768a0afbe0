// Which first starts need --init.
#include "little_raft/node/engine/first_start.hpp"

#include "little_raft/node/engine/setup.hpp"
#include "tests/node/fixtures/simulated_process.hpp"

TEST_CASE("first_start_needs_init_unless_all_members_are_on_loopback") {
    using namespace part_tests;
    const SimulatedProcess process;
    std::map<std::string, std::vector<std::string>> names{{"own", {"::1", "127.0.1.1"}},
                                                          {"both", {"127.0.0.1", "192.0.2.1"}}};
    NodeOptions options{.id = {1}, .directory = "/data", .on_event = {}};
    const auto start_beside = [&](const std::string& host) {
        options.members = {{{1}, "127.0.0.1:1"}, {{2}, host + ":2"}};
        require_init_beyond_loopback<SimulatedDisk>(
            options, [&](const std::string& name) { return names[name]; });
    };
    for (const char* host : {"127.0.0.2", "[::1]", "localhost", "own"})
        CHECK_NOTHROW(start_beside(host));
    const auto beyond = {"192.0.2.1", "[fd00::1]", "0.0.0.0", "both", "unknown"};
    for (const char* host : beyond)
        CHECK_THROWS_WITH(start_beside(host), doctest::Contains("--init"));
    CHECK(!SimulatedDisk::exists("/data"));

    DiskStorage<Proposal, Membership, SimulatedDisk>(storage_options<SimulatedDisk>(options),
                                                     [] {});
    for (const char* host : beyond) CHECK_NOTHROW(start_beside(host));
}

TEST_CASE("wildcard_address_is_refused_unless_the_directory_has_it_already") {
    using namespace part_tests;
    const SimulatedProcess process;
    NodeOptions options{.id = {1}, .directory = "/data", .on_event = {}};
    options.members = {{{1}, options.address = "127.0.0.1:1"}};
    StorageOptions earlier = storage_options<SimulatedDisk>(options);
    for (const char* address : {"[::]:1", "[::ffff:0.0.0.0]:1", "0:1", "0.0.0.0:1"}) {
        options.members = {{{1}, options.address = address}};
        CHECK_THROWS_WITH(storage_options<SimulatedDisk>(options), doctest::Contains("--bind"));
    }
    earlier.start = {options.address, options.members};
    DiskStorage<Proposal, Membership, SimulatedDisk>(earlier, [] {});
    CHECK_NOTHROW(storage_options<SimulatedDisk>(options));
    options.moves = options.members;
    CHECK_THROWS_WITH(storage_options<SimulatedDisk>(options), doctest::Contains("--bind"));
}
