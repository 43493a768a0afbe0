// The files of the log: their formats, what a start accepts, changes and removes, when a segment
// ends, which spare files stay, and how the log goes on during a shortage of descriptors or room.
#include "tests/node/fixtures/first_log_format.hpp"
#include "tests/node/fixtures/stored_files.hpp"

namespace {

using namespace storage_tests;

const std::string large(100, 'L');  // It fills most of a block.
constexpr std::uint64_t second_head = 20;

SegmentIndex stored_index() {
    return SegmentIndex::file_in<SimulatedDisk>("/data").read_value<SegmentIndex>().value();
}

std::string refusal_of_log(LogAccess access = LogAccess::read_write) {
    return disk_error_of([access] { TextLog{1000, access}; });
}

struct BlockLog : TextLog {
    explicit BlockLog(std::uint64_t blocks) : TextLog(blocks * log_block) {}
};

}  // namespace

TEST_CASE("segments_end_when_they_are_full") {
    for (const std::uint64_t room : {0U, 1U}) {
        DataProcess process;
        TextLog log(2 * log_block + room);
        for (const char* text : {"a", "b"}) log.append(text);
        CHECK(log.segments.last() == 1);
        log.append("c");
        CHECK(log.segments.last() == (room == 0 ? 2 : 1));
    }
}

TEST_CASE("segments_continue_a_log_of_the_first_format_in_the_second") {
    for (const bool has_descriptors : {true, false}) {
        DataProcess process;
        BlockLog(8).append("a");
        convert_to_first_format<SimulatedDisk>("/data");
        BlockLog first(8);
        process.volume.faults.opens_without_descriptor = has_descriptors ? 0 : 1;
        first.append("b");
        CHECK(first.segments.last() == (has_descriptors ? 2 : 1));
        BlockLog(8).append("c");
        const BlockLog log(8);
        CHECK(log.found == Texts{"a", "b", "c"});
        CHECK(log.segments.last() == 2);
        CHECK(bytes_at(process.volume, "/data/raft.2").size() ==
              (has_descriptors ? 2 : 1) * log_block);
    }
}

TEST_CASE("segments_that_are_only_read_stay_as_they_are") {
    DataProcess process;
    CHECK(contains(refusal_of_log(LogAccess::read_only), "raft.index is missing"));
    CHECK(names_in_data(process.volume) == "");

    TextLog(1000).append("a");
    bytes_at(process.volume, "/data/raft.1") += "torn";
    put_file(process.volume, "/data/raft.7", "unlisted");
    put_file(process.volume, "/data/spare.3", "spare");
    const std::string before = names_in_data(process.volume);
    std::optional<TextLog> log;
    CHECK(count_operations(process.volume, [&] { log.emplace(1000U, LogAccess::read_only); }) == 0);
    CHECK(log->found == Texts{"a"});
    CHECK(log->events.count("torn") == 1);
    CHECK(names_in_data(process.volume) == before);
}

TEST_CASE("segments_lose_a_torn_write_for_good") {
    DataProcess process;
    TextLog(1000).append("a");
    bytes_at(process.volume, "/data/raft.1") += std::string(200, 'x');
    CHECK(TextLog(1000).events.count("truncating the file at byte 128") == 1);
    CHECK(bytes_at(process.volume, "/data/raft.1").size() == log_block);
    CHECK(TextLog(1000).events.lines.empty());
}

TEST_CASE("segments_remove_only_their_own_leftovers") {
    DataProcess process;
    TextLog(1000).append("a");
    const Texts foreign{"other12", "raft.0", "raft.1.bak", "raft.x.packed", "spare.old", "tree.7"};
    const auto litter = [&] {
        for (const char* name : {"raft.7", "raft.1.packed", "spare.2"})
            put_file(process.volume, std::string("/data/") + name, "left");
    };
    for (const std::string& name : foreign) put_file(process.volume, "/data/" + name, "theirs");
    litter();
    CHECK(TextLog(1000).found == Texts{"a"});
    CHECK(names_in_data(process.volume) ==
          "other12 raft.0 raft.1 raft.1.bak raft.index raft.x.packed spare.old tree.7");
    CHECK(SimulatedSegments::has_batches("/data"));

    litter();
    SimulatedSegments::destroy("/data");
    CHECK(process.volume.list("/data") == foreign);
    CHECK(!SimulatedSegments::has_batches("/data"));
}

TEST_CASE("segments_without_an_index_begin_anew_only_if_they_are_empty") {
    for (const std::string name : {"/data/raft.1", "/data/raft.3.packed"}) {
        DataProcess process;
        put_file(process.volume, name, "x");
        CHECK(contains(refusal_of_log(), "raft.index is missing"));
        SegmentIndex::file_in<SimulatedDisk>("/data").write(to_bytes(SegmentIndex{}));
        CHECK(contains(refusal_of_log(), "raft.index is missing"));
        bytes_at(process.volume, name).clear();
        CHECK(refusal_of_log() == "");
    }
}

TEST_CASE("segments_refuse_an_index_that_no_log_has_written") {
    constexpr std::uint64_t mib = 1 << 20;
    const std::string marker(log_marker_size, 'm');
    const std::pair<SegmentIndex, bool> indexes[] = {
        {{marker, {{1}, {2}, {5, 0, mib, true, true}, {6, 0, 1, true}}}, true},
        {{marker, {{0}}}, false},
        {{marker, {{1}, {1}}}, false},
        {{marker, {{2}, {1}}}, false},
        {{marker, {{1, 0, mib + 1}}}, false},
        {{marker, {{1, 0, UINT64_MAX}}}, false},
        {{marker, {{1, 0, 128, false, /*is_packed=*/true}, {2}}}, false},
        {{marker + "m", {{1}}}, false},
        {{marker, {{1, 0, 128}, {2}}}, false},
        {{marker, {{1, 0, 0, /*is_reused=*/true}}}, false},
        {{marker, {{1, 0, 0, false, /*is_packed=*/true}, {2}}}, false},
        {{marker, {{1, 0, 128, false, /*is_packed=*/true}}}, false},
        {{"short", {{1}}}, false}};
    for (const auto& [index, is_consistent] : indexes) {
        DataProcess process;
        CHECK(index.is_consistent() == is_consistent);
        SegmentIndex::file_in<SimulatedDisk>("/data").write(to_bytes(index));
        CHECK(contains(refusal_of_log(), is_consistent ? "raft.1 is missing" : "index is damaged"));
    }
}

TEST_CASE("segments_name_an_outdated_index_before_other_damage") {
    DataProcess process;
    TextLog log(1);
    log.append(large);
    log.append(large);
    const std::string outdated = bytes_at(process.volume, "/data/raft.index");
    log.append("c");
    bytes_at(process.volume, "/data/raft.index") = outdated;
    bytes_at(process.volume, "/data/raft.1").clear();
    CHECK(contains(refusal_of_log(), "raft.index is older than /data/raft.3"));
}

TEST_CASE("segments_go_only_before_the_one_that_is_named") {
    DataProcess process;
    TextLog log(1);
    for (const char* text : {"a", "b", "c", "d"}) log.append(large + text);
    CHECK(count_operations(process.volume, [&] { log.segments.remove_before(1); }) == 0);

    process.volume.faults.opens_without_descriptor = 1;
    log.segments.remove_before(3);
    CHECK(names_in_data(process.volume, "raft.") == "raft.1 raft.2 raft.3 raft.4 raft.index");
    log.segments.remove_before(3);
    CHECK(names_in_data(process.volume) == "raft.3 raft.4 raft.index synced");
    CHECK(count_operations(process.volume, [&] { log.segments.remove_before(2); }) == 0);
    CHECK(TextLog(1).found == Texts{large + "c", large + "d"});
}

TEST_CASE("segments_notice_that_the_last_one_was_replaced") {
    for (const std::string next : {"a batch", "a new segment", "a stop"}) {
        CAPTURE(next);
        DataProcess process;
        TextLog log(next == "a new segment" ? 1 : 1000);
        log.append("a");
        put_file(process.volume, "/data/raft.1", bytes_at(process.volume, "/data/raft.1"));
        const std::string index = bytes_at(process.volume, "/data/raft.index");
        CHECK(contains(
            disk_error_of([&] { next == "a stop" ? log.segments.seal() : log.append("b"); }),
            "raft.1 was deleted, moved or replaced"));
        CHECK(bytes_at(process.volume, "/data/raft.index") == index);
    }
}

// The append under test reuses a spare file, and packs the segment before it.
TEST_CASE("segments_lose_nothing_when_descriptors_run_out_at_any_step") {
    for (const std::uint64_t refused_opens : {1U, 100U}) {
        bool was_short = true;
        for (std::uint64_t step = 1; was_short; ++step) {
            INFO(refused_opens, " opens are refused from step ", step);
            DataProcess process;
            BlockLog log(2);
            Texts expected{large, large, "a", "b", "c", "d", "e", "f"};
            for (std::size_t i = 0; i < 4; ++i) log.append(expected[i]);
            log.segments.remove_before(2);
            before_operation(process.volume, step, [&] {
                process.volume.faults.opens_without_descriptor = refused_opens;
            });
            log.append("c");
            was_short = process.volume.faults.operations_until_crash == 0;
            process.volume.faults = {};
            for (std::size_t i = 5; i < expected.size(); ++i) log.append(expected[i]);
            CHECK(log.segments.last() > 2);
            std::string listed;
            const SegmentIndex index = stored_index();
            for (const SegmentRecord& segment : index.segments)
                listed +=
                    fmt::format("raft.{}{} ", segment.number, segment.is_packed ? ".packed" : "");
            CHECK(names_in_data(process.volume, "raft.") == listed + "raft.index");
            expected.erase(expected.begin(), expected.begin() + 2);
            const TextLog again(2 * log_block);
            CHECK(again.found == expected);
            CHECK(again.events.lines.empty());
        }
    }
}

TEST_CASE("segments_stay_unpacked_without_room_but_stop_at_other_failures") {
    for (const int code : {ENOSPC, EIO}) {
        DataProcess process;
        BlockLog log(2);
        for (const char* text : {"a", "b"}) log.append(text);
        process.volume.before_rename = [&](const std::string&, const std::string&) {
            if (process.volume.find("/data/raft.1.packed")) throw DiskError::of_code("no", code);
        };
        CHECK(disk_error_of([&] { log.append("c"); }).empty() == (code == ENOSPC));
        if (code == EIO) continue;
        CHECK(names_in_data(process.volume) == "raft.1 raft.2 raft.index synced");
        CHECK_NOTHROW(log.segments.require_files());
        CHECK(TextLog(2 * log_block).found == Texts{"a", "b", "c"});
    }
}

TEST_CASE("segments_are_packed_with_the_batches_of_an_earlier_process") {
    DataProcess process;
    BlockLog(3).append("a");
    TextLog log(3 * log_block);
    for (const char* text : {"b", "c", "d"}) log.append(text);
    CHECK(names_in_data(process.volume) == "raft.1.packed raft.2 raft.index spare.1 synced");
    CHECK(bytes_at(process.volume, "/data/raft.1.packed").size() == 3 * (second_head + 1));
    CHECK(stored_index().segments.at(0).size == 3 * (second_head + 1));

    // A loss of power may leave a hint that still counts the padding.
    SyncedSize<SimulatedDisk>("/data").write(log.segments.marker(), 1, 2 * log_block);
    CHECK(TextLog(3 * log_block).found == Texts{"a", "b", "c", "d"});
}

TEST_CASE("segments_hint_holds_only_for_its_log_and_segment") {
    DataProcess process;
    SyncedSize<SimulatedDisk> hint("/data");
    CHECK(hint.read("ours", 1) == 0);
    CHECK(!hint.can_write_in_memory());
    hint.write("ours", 1, 5);
    REQUIRE(hint.can_write_in_memory());
    CHECK(hint.read("ours", 1) == 5);
    CHECK(hint.read("ours", 2) == 0);
    CHECK(hint.read("theirs", 1) == 0);

    const std::size_t size = bytes_at(process.volume, "/data/synced").size();
    hint.write_in_memory("ours", UINT64_MAX, UINT64_MAX);
    CHECK(hint.read("ours", UINT64_MAX) == UINT64_MAX);
    CHECK(bytes_at(process.volume, "/data/synced").size() == size);

    hint.remove();
    CHECK(names_in_data(process.volume) == "");
    CHECK(!hint.can_write_in_memory());
    hint.write("ours", 1, 7);
    CHECK(hint.read("ours", 1) == 7);
    REQUIRE(hint.can_write_in_memory());
    hint.write_in_memory("ours", 1, 8);
    CHECK(hint.read("ours", 1) == 8);
}

TEST_CASE("segments_take_only_whole_batches_in_their_order") {
    const std::string marker(log_marker_size, 'm');
    for (const SegmentRecord& segment : {SegmentRecord{3}, SegmentRecord{3, 0, 32}}) {
        BatchChain writer(marker, segment);
        Texts batches;
        for (const std::string& content : {std::string(), std::string(12, 'x')}) {
            std::string batch = std::string(writer.head_size(), '\0') + content;
            writer.write_head(batch);
            batch.resize(segment.padded(batch.size()));
            batches.push_back(batch);
        }
        const auto count_in = [&](const std::string& bytes, std::uint64_t number = 3) {
            BatchChain reader(marker, {number, 0, segment.block_bytes});
            int count = 0;
            for (std::string_view rest = bytes; reader.take(rest);) ++count;
            return count;
        };
        const std::string both = batches[0] + batches[1];
        CHECK(both.size() == (segment.has_padding() ? 64 : 60));
        CHECK(count_in(both) == 2);
        CHECK(count_in(both, /*number=*/4) == 0);
        CHECK(count_in(batches[1]) == 0);
        CHECK(count_in(batches[0] + batches[0]) == 1);
        for (std::size_t at = 0; at < both.size(); ++at) {
            std::string changed = both;
            changed[at] ^= 4;
            const int whole = at < batches[0].size() ? 0 : 1;
            CHECK(count_in(changed) == whole);
            CHECK(count_in(both.substr(0, at)) == whole);
        }
        CHECK(!writer.shows_torn_write(""));
        CHECK(!writer.shows_torn_write(std::string(3, '\0')));
        CHECK(writer.shows_torn_write("xxx"));
        CHECK(writer.shows_torn_write(std::string(3, '\0') + "x"));
    }
}

// The simulated disk keeps spare files in the room of two segments.
TEST_CASE("spare_files_take_a_bounded_room") {
    DataProcess process;
    SpareSegments<SimulatedDisk> spares("/data", 100);
    const auto retire = [&](std::uint64_t number, std::size_t size) {
        put_file(process.volume, "/data/old", std::string(size, 'x'));
        spares.keep("/data/old", number);
        return names_in_data(process.volume);
    };
    spares.keep("/data/absent", 1);
    CHECK(!spares.reuse_as("/data/next"));
    CHECK(retire(1, 201) == "");
    CHECK(retire(2, 1) == "spare.2");
    CHECK(retire(3, 101) == "spare.2");
    CHECK(retire(4, 100) == "spare.2 spare.4");
    CHECK(retire(5, 1) == "spare.2 spare.4");

    CHECK(spares.reuse_as("/data/next"));
    CHECK(retire(6, 1) == "next spare.2 spare.6");
    spares.remove_all();
    CHECK(retire(7, 200) == "next spare.7");

    process.volume.faults.operations_until_error = 1;
    CHECK_THROWS_AS(spares.reuse_as("/data/next"), DiskError);
}

TEST_CASE("spare_files_all_go_when_the_disk_is_nearly_full") {
    for (const bool has_room : {true, false}) {
        DataProcess process;
        SpareSegments<SimulatedDisk> spares("/data", 100);
        for (const char* path : {"/data/a", "/data/b"}) put_file(process.volume, path, "x");
        spares.keep("/data/a", 1);
        CHECK(spares.allow(has_room) == !has_room);
        spares.keep("/data/b", 2);
        CHECK(names_in_data(process.volume) == (has_room ? "spare.1 spare.2" : ""));
        CHECK(spares.reuse_as("/data/next") == has_room);
    }
}

// These bytes are on users' disks.
TEST_CASE("segments_keep_their_stored_formats") {
    const std::string marker = "a marker";
    for (const bool is_second : {false, true}) {
        BatchChain chain(marker, {3, 0, is_second ? log_block : 0});
        std::string head = is_second ? sha256({marker, "3"}).substr(0, 8) : marker;
        head += (is_second ? '\x15' : '\x19') + std::string(7, '\0');
        std::string checksum = "3";
        for (const char* content : {"a", "b"}) {
            const std::uint32_t crc = htole32(crc32c(checksum + head + content));
            checksum = is_second ? std::string(reinterpret_cast<const char*>(&crc), sizeof crc)
                                 : sha256({checksum, head, content}).substr(0, 8);
            std::string batch = std::string(chain.head_size(), '\0') + content;
            chain.write_head(batch);
            CHECK(batch == head + checksum + content);
        }
    }
}

TEST_CASE("segments_in_a_spare_file_tell_old_batches_from_torn_and_damaged_ones") {
    for (const std::string harmed : {"none", "the last", "the first"}) {
        CAPTURE(harmed);
        DataProcess process;
        BlockLog log(4);
        for (int batch = 0; batch < 8; ++batch) log.append(large);
        log.segments.remove_before(2);
        for (const char* text : {"a", "b"}) log.append(text);
        process.volume.remove("/data/synced");
        std::string& bytes = bytes_at(process.volume, "/data/raft.3");
        REQUIRE(contains(bytes, large));
        if (harmed != "none") bytes[second_head + (harmed == "the last" ? log_block : 0)] = '?';
        if (harmed == "the first") {
            CHECK(contains(refusal_of_log(), "raft.3 is damaged at byte 0"));
            continue;
        }
        const TextLog again(4 * log_block);
        CHECK(again.found.back() == (harmed == "none" ? "b" : "a"));
        CHECK(again.events.count("torn") == (harmed == "none" ? 0 : 1));
    }
}

// A torn write may ruin the blocks that it touches.
TEST_CASE("segments_rewrite_at_a_start_only_a_last_batch_that_the_disk_lacks") {
    for (const bool is_on_disk : {false, true}) {
        DataProcess process;
        BlockLog log(8);
        for (const char* text : {"a", "b", "c"}) log.append(text);
        const auto segment = process.volume.find("/data/raft.1");
        if (!is_on_disk) segment->durable.resize(2 * log_block);  // As after a sync that failed.
        std::string written;
        before_operation(process.volume, 3, [&] {
            for (const auto& change : segment->unsynced)
                if (change.bytes)
                    written += fmt::format("{} at {}", change.bytes->size(), change.offset);
        });
        CHECK(TextLog(8 * log_block).found.size() == 3);
        CHECK(written == (is_on_disk ? "" : "128 at 256"));
        CHECK(segment->is_durable());
    }
}
