// The file `types` in a Node's directory, and FILE.types beside a backup: the shapes with which the
// commands and the state there may have been written. Data without that file opens unchecked.
#ifndef LITTLE_RAFT_NODE_STORED_TYPES_HPP
#define LITTLE_RAFT_NODE_STORED_TYPES_HPP

#include "commands.hpp"
#include "options.hpp"
#include "shape_change.hpp"
#include "storage.hpp"

namespace little_raft::node::detail {

/// Construct it before the machine loads anything, and call record() once that has worked. A
/// `shape` is that of Service.
class StoredTypes {
 public:
    /// Throws DiskError if a machine of this shape would misread the directory.
    StoredTypes(const DiskStorage<Proposal>& storage, const NodeOptions& options,
                const std::string& shape)
        : StoredTypes(storage.directory() + "/types", shape) {
        if (options.accept_changed_types || !options.restore.empty()) return;
        const bool has_commands = storage.has_after_snapshot(
            [](const Proposal& proposal) { return proposal.get_size() > 0; });
        check(has_commands, storage.has_snapshot());
    }

    static void check_backup(const std::string& backup, const std::string& shape) {
        StoredTypes(backup + ".types", shape).check(false, true);
    }
    static void record_backup(const std::string& backup, const std::string& shape) {
        StoredTypes(backup + ".types", shape).record();
    }

    const std::string& shape() const { return shape_; }
    void record() const {
        if (!is_recorded_) file_.write(to_bytes(contents_));
    }

 private:
    /// The latest comes first. Earlier ones stay, because their data may.
    struct Contents {
        std::vector<Shape> commands, states;
    };

    StoredTypes(std::string path, std::string shape)
        : file_{std::move(path), "little_raft types 1\n"}, shape_(std::move(shape)) {
        const Shape unknown{{ShapePart::saved_by_user}};
        auto own = from_bytes<MachineShape>(shape_).value_or(MachineShape{unknown, unknown});
        contents_ = {{std::move(own.command)}, {std::move(own.state)}};
    }

    void check(bool has_commands, bool has_state) {
        const std::optional<Contents> stored = read();
        if (!stored) return;
        if (has_commands) check_and_keep(stored->commands, contents_.commands, "the command");
        if (has_state) check_and_keep(stored->states, contents_.states, "the state");
        is_recorded_ = to_bytes(*stored) == to_bytes(contents_);
    }

    std::optional<Contents> read() const {
        try {
            return file_.read_value<Contents>();
        } catch (const DiskError& error) {
            throw DiskError(fmt::format(
                "{}. To open the data without that file, give --accept-changed-types once",
                error.what()));
        }
    }

    void check_and_keep(const std::vector<Shape>& stored, std::vector<Shape>& kept,
                        const std::string& root) const {
        for (const Shape& earlier : stored) {
            if (earlier == kept.front()) continue;
            if (auto place = ShapeChange::find_misreading(earlier, kept.front(), root))
                throw DiskError(fmt::format(
                    "this program would misread the data that {} describes: {}. Undo that change "
                    "or, if no stored value is affected, give --accept-changed-types once",
                    file_.path, *place));
            kept.push_back(earlier);
        }
    }

    CheckedFile file_;
    std::string shape_;
    Contents contents_;
    bool is_recorded_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_STORED_TYPES_HPP
