// What an operator is told about snapshots on their way between replicas.
#include "little_raft/node/transport/snapshot_log.hpp"

#include "tests/node/fixtures/parts.hpp"

using namespace part_tests;

TEST_CASE("snapshot_log_tells_of_each_transfer_once") {
    RecordedLog log;
    SnapshotLog snapshots(log.logger(), "sent to");
    const std::string data(100'000, 'x');
    /// The offset is in megabytes. Returns the line, if there is one.
    const auto note = [&](std::uint64_t to, std::uint64_t up_to, std::uint64_t offset, bool done,
                          Duration after) {
        const InstallSnapshot<std::string> chunk{{{1}, {up_to}}, offset * 1'000'000, data, done};
        snapshots.on_chunk({to}, chunk, Time{} + 12h + after);
        REQUIRE(log.lines.size() <= 1);
        return log.lines.empty() ? "" : std::exchange(log.lines, {}).front();
    };
    CHECK(note(2, 7, 0, false, 0s) == "");
    CHECK(note(3, 8, 0, true, 1s) ==
          "snapshot sent to replica 3: 0.1 MB, up to entry 8, in 0.00 s");
    CHECK(note(2, 7, 0, false, 2s) == "");  // It is sent again.
    CHECK(note(2, 7, 1, false, 5s) == "snapshot sent to replica 2: 1 MB so far");
    CHECK(note(2, 7, 2, true, 6s) ==
          "snapshot sent to replica 2: 2.1 MB, up to entry 7, in 6.00 s");
    CHECK(note(2, 7, 1, false, 20s) == "");
    CHECK(note(2, 7, 2, true, 20s) == "");

    // The same snapshot from its beginning, and then a newer one that replaces a transfer.
    CHECK(note(2, 7, 0, false, 30s) == "");
    CHECK(contains(note(2, 7, 2, true, 31s), "entry 7, in 1.00 s"));
    CHECK(note(2, 7, 0, false, 40s) == "");
    CHECK(note(2, 9, 0, false, 50s) == "");
    CHECK(contains(note(2, 9, 2, true, 52s), "entry 9, in 2.00 s"));
}
