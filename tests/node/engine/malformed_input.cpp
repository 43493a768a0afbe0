// Input that has the right checksum and decodes, but that contradicts itself.
//
// Group: node
#include "little_raft/node/engine/state/replicated_state.hpp"
#include "little_raft/node/engine/state/stored_types.hpp"
#include "little_raft/node/engine/state/type_guard.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;

struct Pair {
    int first = 0, second = 0;
};
struct Single {
    int first = 0;
};

/// A struct whose first member refers to a part that does not exist.
Shape shape_with_missing_part() {
    Shape shape = ShapeBuilder::shape_of<Pair>();
    shape[0].children[0] = static_cast<std::uint32_t>(shape.size());
    return shape;
}

}  // namespace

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

TEST_CASE("malformed_shape_of_a_member_counts_as_unknown") {
    const Shape sound = ShapeBuilder::shape_of<Pair>(), malformed = shape_with_missing_part();
    CHECK(parse_shape(to_bytes(MachineShape{sound, sound})).command.size() == sound.size());
    CHECK(parse_shape(to_bytes(MachineShape{malformed, sound})).command.empty());
    CHECK(parse_shape(to_bytes(MachineShape{sound, malformed})).state.empty());
}

TEST_CASE("malformed_types_of_a_snapshot_count_as_unknown") {
    const Shape own = ShapeBuilder::shape_of<Single>(), sound = ShapeBuilder::shape_of<Pair>();
    Service service;
    service.shape = to_bytes(MachineShape{own, own});
    service.command_usage = std::make_shared<TypeUsage>(ShapeBuilder::type_of<Single>());
    auto load = [&](const SnapshotTypes& types) {
        const std::string state = to_bytes(Pair{1, 2});
        TypeGuard(service).on_snapshot(to_bytes(types), {1}, false)([&](const auto& check) {
            StreamReader in(state);
            check(in);
        });
    };
    CHECK_THROWS_WITH(load({.state = {sound}}), doctest::Contains("member 2"));
    CHECK_THROWS_WITH(load({.commands = {sound, {{2}, {}}}}), doctest::Contains("member 2"));
    CHECK_NOTHROW(load({.state = {shape_with_missing_part()}}));
    CHECK_NOTHROW(load({.commands = {shape_with_missing_part(), {{}, {}}}}));
    CHECK_NOTHROW(load({.commands = {sound, {}}}));
    CHECK_NOTHROW(load({.commands = {sound, {{3}, {}}}}));
}

TEST_CASE("malformed_types_file_is_refused") {
    const Shape sound = ShapeBuilder::shape_of<Pair>(), malformed = shape_with_missing_part();
    auto check = [&](const MachineShape& stored) {
        Scratch scratch;
        StoredTypes<PosixDisk>::record_backup(scratch.path + "/backup", to_bytes(stored));
        StoredTypes<PosixDisk>::check_backup(scratch.path + "/backup",
                                             to_bytes(MachineShape{sound, sound}));
    };
    CHECK_NOTHROW(check({sound, sound}));
    CHECK_THROWS_WITH(check({malformed, sound}), doctest::Contains("backup.types is damaged"));
    CHECK_THROWS_WITH(check({sound, malformed}), doctest::Contains("backup.types is damaged"));
}

TEST_CASE("malformed_entry_or_entry_of_a_later_program_is_not_applied") {
    int applied = 0;
    const auto apply = [&](const Proposal& entry) {
        ReplicatedState state({[&](std::string_view) { return ++applied, Answer{}; }, {}, {}},
                              [](const SessionReply&) {});
        state.apply(entry, [](auto&&...) { return false; });
    };
    const auto batch_with = [](const std::string& conditions) {
        std::string bytes;
        Writer out(bytes);
        BatchItem{conditions, /*has_conditions=*/true}.put(out);
        return Proposal{.command = StampedBatch{SharedBytes(std::move(bytes))}};
    };
    CHECK_THROWS_WITH(apply({.command = RaiseClusterVersion{latest_cluster_version + 1}}),
                      doctest::Contains("start a later program"));
    CHECK_THROWS_WITH(apply(batch_with("\xc1")), doctest::Contains("cannot read the conditions"));
    CHECK(applied == 0);
    apply(batch_with(to_bytes(Conditions{})));
    CHECK(applied == 1);
}
