// The file `types` in a Node's directory, and FILE.types beside a backup: the shapes with which the
// commands and the state there may have been written. Data without that file opens unchecked.
#ifndef LITTLE_RAFT_NODE_STORED_TYPES_HPP
#define LITTLE_RAFT_NODE_STORED_TYPES_HPP

#include "../../api/options.hpp"
#include "../../codec/shape_change.hpp"
#include "../../storage/storage.hpp"
#include "proposal.hpp"

namespace little_raft::node::detail {

/// Construct it before the machine loads anything, and call record() once that has worked. A
/// `shape` is that of Service.
template <class Disk>
class StoredTypes {
 public:
    /// Throws DiskError if a machine of this shape would misread the directory.
    StoredTypes(const DiskStorage<Proposal, Membership, Disk>& storage, const NodeOptions& options,
                const std::string& shape)
        : StoredTypes(storage.directory() + "/types", shape) {
        if (options.accept_changed_types || !options.restore.empty()) return;
        log_ = {options.on_event};
        bool has_commands = false;
        auto note = [&](const Proposal& proposal) { has_commands |= proposal.get_size() > 0; };
        last_index_ = storage.follow_found_log(note).last.index;
        snapshot_index_ = storage.found_snapshot_index();
        check(has_commands, snapshot_index_ > Index{});
    }

    /// Throws DiskError if the directory's file is damaged.
    static void check_file(const std::string& directory) {
        StoredTypes(directory + "/types", {}).read();
    }
    static void check_backup(const std::string& backup, const std::string& shape) {
        StoredTypes(backup + ".types", shape).check(false, true);
    }
    static void record_backup(const std::string& backup, const std::string& shape) {
        Disk::discard(backup + ".types.new");  // An existing draft would keep its mode and owner.
        StoredTypes(backup + ".types", shape).record();
    }

    const std::string& shape() const { return shape_; }
    void record() const {
        if (!is_recorded_) file_.write(to_bytes(contents_));
    }

 private:
    struct Version {
        Shape shape;
        std::optional<Index> replaced_at = {};  // Where the log ended when the next one started.
    };
    /// The latest comes first. An earlier one stays until a snapshot has replaced all that it
    /// wrote.
    struct Contents {
        std::vector<Version> commands, states;
    };

    StoredTypes(std::string path, std::string shape)
        : file_{std::move(path), "little_raft types 1\n"}, shape_(std::move(shape)) {
        const Shape unknown{{ShapePart::saved_by_user}};
        auto own = from_bytes<MachineShape>(shape_).value_or(MachineShape{unknown, unknown});
        contents_ = {{Version{std::move(own.command)}}, {Version{std::move(own.state)}}};
    }

    void check(bool has_commands, bool has_state) {
        const std::optional<Contents> stored = read();
        if (!stored) return;
        check_and_keep(has_commands, stored->commands, contents_.commands, "the command");
        check_and_keep(has_state, stored->states, contents_.states, "the state");
        is_recorded_ = to_bytes(*stored) == to_bytes(contents_);
    }

    std::optional<Contents> read() const {
        try {
            return file_.template read_value<Contents>();
        } catch (const DiskError& error) {
            throw DiskError(fmt::format(
                "{}. To open the data without that file, give --accept-changed-types once",
                error.with_advice("the data itself may be sound").what()));
        }
    }

    void check_and_keep(bool has_data, const std::vector<Version>& stored,
                        std::vector<Version>& kept, const std::string& root) const {
        for (const Version& earlier : stored) {
            const Index replaced_at = earlier.replaced_at.value_or(last_index_);
            if (earlier.shape == kept.front().shape || replaced_at < snapshot_index_) continue;
            const auto place =
                ShapeChange::find_misreading(earlier.shape, kept.front().shape, root);
            if (place && has_data)
                throw DiskError(fmt::format(
                    "this program would misread the data that {} describes: {}. Undo that change "
                    "or, if no stored value is affected, give --accept-changed-types once",
                    file_.path, *place));
            if (place)
                log_.warn(
                    "{}. None is stored here, but this program would misread one from a replica "
                    "with the earlier types",
                    *place);
            if (has_data) kept.push_back({earlier.shape, replaced_at});
        }
    }

    Logger log_;
    Index snapshot_index_, last_index_;
    BasicCheckedFile<Disk> file_;
    std::string shape_;
    Contents contents_;
    bool is_recorded_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_STORED_TYPES_HPP
