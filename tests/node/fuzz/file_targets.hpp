// Targets for the log and the snapshot in a replica's directory. They give the input the right
// checksums, so that it reaches the parsers. Nothing but a DiskError may come out.
#pragma once

#include "little_raft/node/storage/snapshot_reader.hpp"
#include "little_raft/node/storage/wal.hpp"
#include "wire_targets.hpp"

namespace fuzz {

using Disk = internal::PosixDisk;

inline void expect_names(const DiskError& error, const std::string& directory) {
    EXPECT(std::string_view(error.what()).find(directory) != std::string_view::npos);
}

// ----- The log -----------------------------------------------------------------------------------
//
// The first part of an input is the content of the index. The first byte of each further part says
// what the rest of that part is.

enum SegmentPart : char { batch_content = 'b', raw_bytes = 'r', next_segment = 'n' };

using Wal = internal::Wal<Proposal, Membership>;
using Changes = LogChanges<Proposal, Membership>;
inline constexpr std::uint64_t segment_bytes = 16 << 10;

/// The contents of batches that append, overwrite and compact.
inline std::vector<std::string> some_batches() {
    const std::string& directory = empty_directory();
    const Proposal proposal = some_proposals().front();
    {
        Wal wal(directory, {});
        wal.write({.vote = {{Term{1}, ReplicaId{2}}}});
        wal.write({{}, {}, Index{1}, {{{1}, some_membership()}, {{1}, proposal}, {{1}, proposal}}});
        wal.write({{{Term{2}, std::nullopt}}, {}, Index{3}, {{{2}, proposal}}});
        wal.write({.compacted = LogPosition{{1}, {2}}});
    }
    std::vector<std::string> batches;
    const Segments segments(
        directory, segment_bytes, {},
        [&](std::uint64_t, std::string_view batch) { batches.emplace_back(batch); });
    return batches;
}

inline Seeds segment_seeds() {
    const std::vector<std::string> batches = some_batches();
    const std::vector<std::vector<internal::SegmentRecord>> layouts{
        {{1}, {2}},
        {{1}, {2, 0, 4096}},
        {{1, 0, 4096}},  // It is full, so the next write packs it.
        {{.number = 1, .block_bytes = 4096, .is_packed = true}, {2, 0, 4096, true}}};
    Seeds seeds;
    for (const auto& segments : layouts) {
        std::string seed = to_bytes(internal::SegmentIndex{"a marker", segments});
        for (std::size_t i = 0; i < batches.size(); ++i) {
            if (segments.size() > 1 && i == batches.size() / 2)
                seed += separator + char{next_segment};
            seed += separator + char{batch_content} + batches[i];
        }
        seeds.push_back(seed);
        seeds.push_back(seed + separator + char{raw_bytes} + "a marker and a torn write");
    }
    return seeds;
}

inline void write_segments(const std::string& directory, const internal::SegmentIndex& index,
                           std::span<const std::string_view> parts) {
    for (const internal::SegmentRecord& segment : index.segments) {
        internal::BatchChain chain(index.marker, segment);
        std::string file;
        while (!parts.empty()) {
            const std::string_view part = parts.front();
            parts = parts.subspan(1);
            if (part.starts_with(next_segment)) break;
            if (part.starts_with(raw_bytes)) file += part.substr(1);
            if (!part.starts_with(batch_content)) continue;
            std::string batch = std::string(chain.head_size(), '\0').append(part.substr(1));
            chain.write_head(batch);
            batch.resize(std::min(segment.padded(batch.size()), segment_bytes));
            file += batch;
        }
        const char* suffix = segment.is_packed ? ".packed" : "";
        write_file(fmt::format("{}/raft.{}{}", directory, segment.number, suffix), file);
    }
}

inline std::string bytes_of_log(const StoredState<Proposal, Membership>& stored) {
    std::string bytes = to_bytes(std::tuple(stored.term, stored.voted_for, stored.last_included));
    Writer out(bytes);
    put_entries(out, stored.entries);
    return bytes;
}

/// A log that opens takes a further entry, and then opens with all that it had.
inline void run_segments(std::string_view input) {
    const std::string& directory = empty_directory();
    const std::vector<std::string_view> parts = split(input);
    internal::SegmentIndex::file_in<Disk>(directory).write(parts.front());
    if (const auto index = from_bytes<internal::SegmentIndex>(parts.front()))
        write_segments(directory, *index, std::span(parts).subspan(1));
    std::optional<Wal> wal;
    try {
        wal.emplace(directory, Logger{}, segment_bytes);
    } catch (const DiskError& error) {
        return expect_names(error, directory);
    }
    StoredState<Proposal, Membership> stored = wal->load();
    // No log lives long enough to use up its numbers.
    constexpr std::uint64_t limit = little_raft::detail::constants::number_limit;
    if (stored.last_included.index.value >= limit || wal->segments().last() >= limit) return;
    stored.entries.push_back({stored.term, Proposal{}});
    const Index last = stored.last_included.index + stored.entries.size();
    wal->write({{}, {}, last, {stored.entries.back()}});
    wal.emplace(directory, Logger{}, segment_bytes);
    EXPECT(bytes_of_log(wal->load()) == bytes_of_log(stored));
}

// ----- Snapshots ---------------------------------------------------------------------------------

inline const std::string checkpoint_content = "a database";

/// Without the checksum.
inline Seeds snapshot_seeds() {
    const std::string data = "the state";
    internal::SnapshotHead<Membership> head{{{2}, {300}}, some_membership(), {}, data.size()};
    Seeds seeds{head.to_file_bytes() + data};
    const internal::CheckpointFile file{"f", checkpoint_content.size(),
                                        sha256({checkpoint_content})};
    head.checkpoint = {"c", {file, file}};
    seeds.push_back(head.to_file_bytes() + data);
    return seeds;
}

/// A snapshot that opens returns its own data, and then the files of its checkpoint.
inline void run_snapshot(std::string_view input) {
    const std::string& directory = empty_directory();
    std::filesystem::create_directory(directory + "/c");
    write_file(directory + "/c/f", checkpoint_content);
    write_file(directory + "/snapshot", std::string(input) + sha256({input}));
    // The fuzzer must not name files outside its own directory.
    if (input.find("..") != input.npos) return;
    try {
        const auto open = internal::open_checked<Membership, Disk>(
            directory + "/snapshot", internal::SnapshotCheck::with_checkpoint);
        std::string expected(input.substr(input.size() - open->head().data_size));
        for (const auto& file : open->head().checkpoint.files)
            expected += checkpoint_content.substr(0, file.size);
        EXPECT(std::string_view(internal::read_whole(open).data) == expected);
    } catch (const DiskError& error) {
        expect_names(error, directory);
    }
}

}  // namespace fuzz
