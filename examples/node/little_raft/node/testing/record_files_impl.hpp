// Writes and checks the record of a release.
#ifndef LITTLE_RAFT_NODE_TESTING_RECORD_FILES_IMPL_HPP
#define LITTLE_RAFT_NODE_TESTING_RECORD_FILES_IMPL_HPP

#include <cstdio>

#include "record_files.hpp"
#include "upgrade_check.hpp"

namespace little_raft::node::detail::simulation {

/// Tests often run in another directory than their author expects, so errors name the whole path.
inline std::string whole_path(const std::filesystem::path& file) {
    std::error_code error;
    const std::filesystem::path whole = std::filesystem::absolute(file, error);
    return (error ? file : whole).string();
}

/// Never replaces a file, and leaves no file if it fails.
inline void create_file(const std::filesystem::path& file, const std::string& text) {
    std::FILE* out = std::fopen(file.c_str(), "wbx");
    if (out == nullptr) throw std::system_error(errno, std::generic_category());
    const bool is_written = std::fwrite(text.data(), 1, text.size(), out) == text.size();
    if (std::fclose(out) == 0 && is_written) return;
    const int error = errno;
    std::remove(file.c_str());
    throw std::system_error(error, std::generic_category());
}

/// Returns what it has done, or throws why it has not written the file.
inline std::string record_and_write(const Subject& subject, const std::filesystem::path& file,
                                    const testing::NodeRecordSettings& settings) {
    if (settings.rounds == 0) throw std::runtime_error("`rounds` must be at least 1");
    const std::string text = RecordText::of(record_release(subject, settings));
    const ReleaseRecord record = RecordText::parse(text);
    const testing::NodeCheck replay = UpgradeCheck(subject, record, file.string(), {}).run();
    if (!replay)
        throw std::runtime_error(
            "the machine fails the replay of its own record. It is not deterministic, or does not "
            "load what it saves; check_node finds the cause. The replay says:\n" +
            replay.text);
    if (!std::filesystem::exists(file)) {
        create_file(file, text);
        return "wrote " + replay.text;
    }
    if (node::to_text(read_whole_file(file)) == text) return "already recorded in " + replay.text;
    throw std::runtime_error(
        "the file exists with other contents, and may be the record of an earlier release. Choose "
        "a new name, or delete the file if that release was never deployed");
}

// NOLINTBEGIN(misc-definitions-in-headers): they are inline, or only one source file includes them.
LITTLE_RAFT_NODE_TESTING_INLINE testing::NodeCheck write_record(
    const Subject& subject, const std::filesystem::path& file,
    const testing::NodeRecordSettings& settings) {
    if (!subject.can_be_compared()) return {false, cannot_be_compared};
    try {
        return {true, record_and_write(subject, file, settings)};
    } catch (const std::exception& thrown) {
        return {false, fmt::format("Cannot record {}: {}", whole_path(file), thrown.what())};
    } catch (...) {
        return {false, fmt::format("Cannot record {}: the machine throws what is no std::exception",
                                   whole_path(file))};
    }
}

LITTLE_RAFT_NODE_TESTING_INLINE testing::NodeCheck check_record(
    const Subject& subject, const std::filesystem::path& file,
    const testing::NodeUpgradeCheckSettings& settings) {
    if (!subject.can_be_compared()) return {false, cannot_be_compared};
    ReleaseRecord record;
    try {
        record = RecordText::parse(read_whole_file(file));
    } catch (const std::exception& thrown) {
        return {false,
                fmt::format("Cannot read the record {}: {}", whole_path(file), thrown.what())};
    }
    return UpgradeCheck(subject, record, file.string(), settings).run();
}
// NOLINTEND(misc-definitions-in-headers)

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TESTING_RECORD_FILES_IMPL_HPP
