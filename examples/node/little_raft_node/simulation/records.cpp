// Writes and checks the record of a release, in the test's thread.
#include "../../little_raft/node/util/source_requirements.hpp"
// The other includes must follow that check.
#include <cstdio>

#include "../../little_raft/node/testing/checks.hpp"
#include "../../little_raft/node/testing/records/upgrade_check.hpp"

namespace little_raft::node::detail::simulation {

/// Tests often run in another directory than their author expects, so errors name the whole path.
static std::string whole_path(const std::filesystem::path& file) {
    std::error_code error;
    const std::filesystem::path whole = std::filesystem::absolute(file, error);
    return (error ? file : whole).string();
}

/// Never replaces a file, and leaves no file if it fails.
static void create_file(const std::filesystem::path& file, const std::string& text) {
    std::FILE* out = std::fopen(file.c_str(), "wbx");
    if (out == nullptr) throw std::system_error(errno, std::generic_category());
    const bool is_written = std::fwrite(text.data(), 1, text.size(), out) == text.size();
    if (std::fclose(out) == 0 && is_written) return;
    const int error = errno;
    std::remove(file.c_str());
    throw std::system_error(error, std::generic_category());
}

/// The texts for reports do not count, because versions of this library word them differently.
static bool is_recorded_in(const std::string& contents, const ReleaseRecord& record) {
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

struct Recording {
    std::string contents, summary;
    Changes changes;
};

/// A program must pass its own record, or later programs would get the blame for its faults.
static Recording record_and_replay(const Subject& subject, const std::filesystem::path& file,
                                   const testing::NodeRecordSettings& settings) {
    const std::string text = RecordText::of(record_release(subject, settings));
    const ReleaseRecord record = RecordText::parse(text);
    UpgradeCheck check(subject, record, file.string(), {});
    const testing::NodeCheck replay = check.run();
    if (!replay)
        throw std::runtime_error(
            "the state machine fails to replay its own record. Either it is not deterministic, or "
            "it does not load what it saves; check_node can find the cause. The replay reports:\n" +
            replay.text);
    if (subject.has_timers && !check.changes.timer) check.changes.timer = {"on_timer"};
    return {text, replay.text, check.changes};
}

/// Adds lists until the coverage reaches changes_min. Later lists are longer, so they also reach
/// states that take many commands.
static Recording record_enough(const Subject& subject, const std::filesystem::path& file,
                               testing::NodeRecordSettings settings) {
    constexpr std::uint64_t rounds_max = 64;
    const auto is_rare = [&](const testing::NodeCoverage& one) {
        return one.changed < settings.changes_min;
    };
    for (;; settings.rounds = std::min(settings.rounds * 3 / 2 + 1, rounds_max)) {
        Recording recording = record_and_replay(subject, file, settings);
        const auto coverage = recording.changes.coverage();
        if (settings.rounds >= rounds_max ||
            std::none_of(coverage.begin(), coverage.end(), is_rare))
            return recording;
    }
}

/// Returns what it has done, or throws why it has not written the file.
static testing::NodeCheck record_and_write(const Subject& subject,
                                           const std::filesystem::path& file,
                                           const testing::NodeRecordSettings& settings) {
    if (settings.rounds == 0) throw std::runtime_error("`rounds` must be at least 1");
    const auto [contents, summary, changes] = record_enough(subject, file, settings);
    const bool is_new = !std::filesystem::exists(file);
    if (is_new)
        create_file(file, contents);
    else if (!is_recorded_in(read_whole_file(file), RecordText::parse(contents)))
        throw std::runtime_error(
            "the file already exists with different contents, and may be the record of an earlier "
            "release. Choose a new name, or delete the file if that release was never deployed");
    testing::NodeCheck check =
        passed_with((is_new ? "wrote " : "already recorded in ") + summary, subject, changes);
    if (check.coverage.empty() && settings.changes_min > 0)
        add_warning(check,
                    "changes_min cannot be checked, because the state machine has no operator==.");
    for (const testing::NodeCoverage& one : check.coverage)
        if (one.changed > 0 && one.changed < settings.changes_min)
            add_warning(check, one.name +
                                   " changed the state fewer than changes_min times. Adjust the "
                                   "generator so that this happens more often.");
    return check;
}

testing::NodeCheck link_node_testing_or_simulation_cpp::write_record(
    const Subject& subject, const std::filesystem::path& file,
    const testing::NodeRecordSettings& settings, SimulationLinkCheck) {
    if (!subject.can_be_compared()) return {false, cannot_be_compared};
    try {
        return record_and_write(subject, file, settings);
    } catch (const std::exception& thrown) {
        return {false, fmt::format("Cannot record {}: {}", whole_path(file), thrown.what())};
    } catch (...) {
        return {false, fmt::format("Cannot record {}: the state machine throws an exception that "
                                   "is not a std::exception",
                                   whole_path(file))};
    }
}

testing::NodeCheck link_node_testing_or_simulation_cpp::check_record(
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
    check.changes.commands.drop_unused_at_end();
    return result ? passed_with(result.text, subject, check.changes) : result;
}

}  // namespace little_raft::node::detail::simulation
