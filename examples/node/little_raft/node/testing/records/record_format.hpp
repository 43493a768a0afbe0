// The file that record_node writes. Users keep it for years, so all of this is a stored format:
// append members to the structs, and change nothing.
//
// The file is text, so that version control may convert its line ends:
//
//     little_raft node record, format 1
//     lines of Base64: compress_repetitions(to_bytes(ReleaseRecord))
//     sha256 CHECKSUM, in hex, of the bytes that those lines stand for
#ifndef LITTLE_RAFT_NODE_TESTING_RECORD_FORMAT_HPP
#define LITTLE_RAFT_NODE_TESTING_RECORD_FORMAT_HPP

#include <sstream>

#include "../../codec/shape.hpp"
#include "../../storage/checkpoint_files.hpp"
#include "../../util/crypto.hpp"
#include "../../util/printable.hpp"
#include "../../util/text_file.hpp"
#include "../machine_checks/machine_copy.hpp"
#include "compression.hpp"

namespace little_raft::node::detail::simulation {

/// What a machine did with a command, a timer or an upgrade.
struct Reaction {
    /// `not_called`: the machine had no timer, or has no on_node_upgrade.
    enum Kind : unsigned char { returned, threw, not_called } kind = returned;
    std::string answer = {};
    std::optional<std::chrono::microseconds> next_timer = {};  ///< The input left this timer.
};

struct RecordedInput {
    MachineInput::Kind kind = MachineInput::command;
    std::string command = {};
    std::string text = {};  ///< Reports need it if a later program cannot decode the command.

    // These fields are the context. A timer that is due after `time` fires at its own time.
    std::uint64_t number = 0, term = 0;
    std::string cluster = {};
    std::chrono::microseconds time = {};
    std::uint64_t version = 1;

    Reaction reaction = {};

    NodeApplyContext context() const { return {number, {term}, cluster, WallTime(time), version}; }
};

struct RecordedSnapshot {
    std::size_t count = 0;      ///< It was taken after so many inputs.
    std::uint64_t version = 1;  ///< This version was in force then.
    SnapshotFiles files = {};
    std::string position = {};  ///< Only an on-disk machine has a position.
};

/// It begins with a new machine. There is a snapshot before the first input and after the last.
struct RecordedList {
    std::vector<RecordedInput> inputs = {};
    std::vector<RecordedSnapshot> snapshots = {};
    /// If it is not 0, the list begins as a cluster that is founded at this version: with the
    /// upgrades up to this version, at time 0.
    std::uint64_t founded_at = 0;
};

struct RecordedType {
    Shape shape = {};
    /// A std::vector<PartDetails>. It is kept as bytes, so the record opens without understanding
    /// them.
    std::string details = {};

    static RecordedType of(const DescribedType& type) {
        return {type.shape, to_bytes(type.details)};
    }
    DescribedType described() const {
        return {shape,
                from_bytes<std::vector<PartDetails>>(details).value_or(std::vector<PartDetails>())};
    }
};

struct ReleaseRecord {
    std::uint64_t version_min = 1, version = 1;
    bool is_on_disk = false;
    RecordedType command = {}, state = {};
    Shape answer_shape = {};  ///< Empty if apply returns void.
    std::vector<RecordedList> lists = {};
};

class RecordText {
 public:
    static std::string of(const ReleaseRecord& record) {
        const std::string bytes = compress_repetitions(to_bytes(record));
        std::string text = fmt::format("{}{}\n", title, format);
        for (std::size_t at = 0; at < bytes.size(); at += bytes_per_line)
            text += to_base64(std::string_view(bytes).substr(at, bytes_per_line)) + '\n';
        return text + checksum_line(bytes) + '\n';
    }

    /// Throws std::runtime_error, whose text calls the file "it" and says what is wrong.
    static ReleaseRecord parse(std::string_view file) {
        const std::vector<std::string> lines =
            split_lines(node::detail::to_text(file).value_or(""));
        if (lines.empty() || !lines.front().starts_with(title))
            throw std::runtime_error("it was not written by record_node");
        if (const std::string found = lines.front().substr(title.size()); found != format)
            throw std::runtime_error(
                fmt::format("it has format {}, but this version of little_raft reads format {}",
                            printable(found), format));
        std::string bytes;
        for (std::size_t i = 1; i + 1 < lines.size(); ++i) bytes += from_base64(lines[i]);
        if (lines.back() != checksum_line(bytes)) throw_damaged("its checksum is wrong or missing");
        auto record = from_bytes<ReleaseRecord>(expand_repetitions(bytes).value_or(""));
        if (!record || !is_sound(*record)) throw_damaged("its contents are invalid");
        return std::move(*record);
    }

 private:
    static constexpr std::string_view title = "little_raft node record, format ", format = "1";
    static constexpr std::size_t bytes_per_line = 57;

    [[noreturn]] static void throw_damaged(const char* why) {
        throw std::runtime_error(
            fmt::format("it is damaged ({}); restore it from version control", why));
    }

    static std::string checksum_line(std::string_view bytes) {
        return "sha256 " + to_hex(sha256({bytes}));
    }

    /// Leaves out empty lines, and the spaces at the end of a line.
    static std::vector<std::string> split_lines(const std::string& text) {
        std::vector<std::string> lines;
        std::istringstream in(text);
        for (std::string line; std::getline(in, line);)
            if (!trim_back(line).empty()) lines.emplace_back(trim_back(line));
        return lines;
    }

    static std::string to_base64(std::string_view bytes) {
        std::string text(2 * bytes.size() + 4, '\0');
        const int size = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                         reinterpret_cast<const unsigned char*>(bytes.data()),
                                         static_cast<int>(bytes.size()));
        return text.substr(0, static_cast<std::size_t>(size));
    }

    static std::string from_base64(const std::string& line) {
        std::string bytes(line.size(), '\0');
        const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                                         reinterpret_cast<const unsigned char*>(line.data()),
                                         static_cast<int>(line.size()));
        if (size < 3) throw_damaged("a line is not valid Base64");
        // Some versions of OpenSSL count a byte for each `=`.
        const auto padding = static_cast<std::size_t>(line.ends_with("=") + line.ends_with("=="));
        return bytes.substr(0, line.size() / 4 * 3 - padding);
    }

    static bool is_sound(const ReleaseRecord& record) {
        for (const Shape* shape :
             {&record.command.shape, &record.state.shape, &record.answer_shape})
            if (!is_well_formed(*shape)) return false;
        return !record.command.shape.empty() && !record.lists.empty() &&
               std::all_of(record.lists.begin(), record.lists.end(), [&](const RecordedList& list) {
                   return !list.inputs.empty() && !list.snapshots.empty() &&
                          list.snapshots.back().count == list.inputs.size() &&
                          list.snapshots.back().version == record.version &&
                          are_sound(list.snapshots);
               });
    }

    /// Safety: the names of the files become paths in a temporary directory.
    static bool are_sound(const std::vector<RecordedSnapshot>& snapshots) {
        std::size_t count = 0;
        for (const RecordedSnapshot& snapshot : snapshots) {
            if (snapshot.count < std::exchange(count, snapshot.count)) return false;
            for (const auto& [name, bytes] : snapshot.files)
                if (!name.empty() && !stays_inside(name)) return false;
        }
        return true;
    }
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TESTING_RECORD_FORMAT_HPP
