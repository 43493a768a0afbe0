// An index of the log that has the right checksum and decodes, but that contradicts itself.
#include "little_raft/node/storage/segments.hpp"
#include "tests/node/fixtures/scratch.hpp"

using namespace little_raft::node;
using namespace little_raft::node::detail;

TEST_CASE("malformed_log_index_is_refused") {
    const std::string marker(log_marker_size, 'm');
    const SegmentRecord packed{.number = 1, .block_bytes = 4096, .is_packed = true};
    auto open = [](const SegmentIndex& index) {
        Scratch scratch;
        for (const char* name : {"/raft.1", "/raft.1.packed", "/raft.2"})
            File(scratch.path + name, O_WRONLY | O_CREAT).sync();
        SegmentIndex::file_in<PosixDisk>(scratch.path).write(to_bytes(index));
        Segments(scratch.path, 1 << 20, {}, [](std::uint64_t, std::string_view) {});
    };
    CHECK_NOTHROW(open({marker, {{1}, {2, 0, 4096}}}));
    CHECK_NOTHROW(open({marker, {packed, {2, 0, 4096}}}));
    const std::vector<SegmentIndex> malformed{{marker, {packed, {2}}},
                                              {marker, {packed}},
                                              {marker, {{.number = 1, .is_packed = true}, {2}}},
                                              {marker, {{2}, {1}}},
                                              {marker, {{1}, {1}}},
                                              {marker, {{1, 0, UINT64_MAX}}},
                                              {marker + "m", {{1}}}};
    for (std::size_t i = 0; i < malformed.size(); ++i) {
        CAPTURE(i);
        CHECK_THROWS_WITH(open(malformed[i]), doctest::Contains("raft.index is damaged"));
    }
}
