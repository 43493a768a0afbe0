// Writes and checks the record of a release.
#ifndef LITTLE_RAFT_NODE_TESTING_RECORD_FILES_IMPL_HPP
#define LITTLE_RAFT_NODE_TESTING_RECORD_FILES_IMPL_HPP

#include <cstdio>

#include "checks.hpp"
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

/// The texts for reports do not count, because versions of this library word them differently.
inline bool is_recorded_in(const std::string& contents, const ReleaseRecord& record) {
    const auto without_texts = [](ReleaseRecord stripped) {
        for (RecordedList& list : stripped.lists)
            for (RecordedInput& input : list.inputs) input.text.clear();
        return to_bytes(stripped);
    };
    try {
        return without_texts(RecordText::parse(contents)) == without_texts(record);
    } catch (const std::runtime_error&) {
        return false;
    }
}

/// Returns what it has done, or throws why it has not written the file.
inline std::string record_and_write(const Subject& subject, const std::filesystem::path& file,
                                    const testing::NodeRecordSettings& settings) {
    if (settings.rounds == 0) throw std::runtime_error("`rounds` must be at least 1");
    const std::string text = RecordText::of(record_release(subject, settings));
    const ReleaseRecord record = RecordText::parse(text);
    UpgradeCheck check(subject, record, file.string(), {});
    const testing::NodeCheck replay = check.run();
    if (!replay)
        throw std::runtime_error(
            "the machine fails the replay of its own record. It is not deterministic, or does not "
            "load what it saves; check_node finds the cause. The replay says:\n" +
            replay.text);
    if (!std::filesystem::exists(file)) {
        create_file(file, text);
        return "wrote " + replay.text + describe_changes(subject, check.changes);
    }
    if (is_recorded_in(read_whole_file(file), record))
        return "already recorded in " + replay.text + describe_changes(subject, check.changes);
    throw std::runtime_error(
        "the file exists with other contents, and may be the record of an earlier release. Choose "
        "a new name, or delete the file if that release was never deployed");
}

// NOLINTBEGIN(misc-definitions-in-headers): they are inline, or only one source file includes them.
LITTLE_RAFT_NODE_TESTING_INLINE testing::NodeCheck write_record(
    const Subject& subject, const std::filesystem::path& file,
    const testing::NodeRecordSettings& settings, SimulationLinkCheck) {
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
    const testing::NodeUpgradeCheckSettings& settings, SimulationLinkCheck) {
    if (!subject.can_be_compared()) return {false, cannot_be_compared};
    ReleaseRecord record;
    try {
        record = RecordText::parse(read_whole_file(file));
    } catch (const std::exception& thrown) {
        return {false,
                fmt::format("Cannot read the record {}: {}", whole_path(file), thrown.what())};
    }
    UpgradeCheck check(subject, record, file.string(), settings);
    testing::NodeCheck result = check.run();
    check.changes.drop_unused_at_end();
    if (result) result.text += describe_changes(subject, check.changes);
    return result;
}
// NOLINTEND(misc-definitions-in-headers)

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TESTING_RECORD_FILES_IMPL_HPP
