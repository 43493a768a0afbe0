// --inspect: the members' programs, as the snapshot and the log of a directory record them. It runs
// in the inspecting thread, without a loop.
#ifndef LITTLE_RAFT_NODE_STORED_PROGRAMS_HPP
#define LITTLE_RAFT_NODE_STORED_PROGRAMS_HPP

#include "../../cluster/membership/inspection.hpp"
#include "../state/replicated_state.hpp"

namespace little_raft::node::detail {

template <class Disk>
class StoredPrograms {
 public:
    explicit StoredPrograms(bool has_database) : has_database_(has_database) {}

    /// This outlives the Inspection.
    typename Inspection<Proposal, Disk>::Observer observer() {
        return {[this](const auto& snapshot) {
                    if (snapshot) take_snapshot(snapshot);
                },
                [this](const Proposal& entry) {
                    if (const auto* record = std::get_if<RecordPrograms>(&entry.command))
                        for (const auto& [id, program] : record->programs) programs_[id] = program;
                }};
    }

    /// Returns lines of the form "name: value", or no text if the programs declare no versions.
    std::string text(std::uint64_t in_force, const std::vector<Member>& members) const {
        std::uint64_t latest = in_force;
        std::string versions, holders;
        for (const Member& member : members) {
            const auto record = programs_.find(member.id);
            const ProgramVersions program =
                record == programs_.end() ? ProgramVersions{0, 0} : record->second.versions;
            latest = std::max(latest, program.max);
            versions += fmt::format(" {}={}", member.id.value,
                                    program.max > 0 ? std::to_string(program.max) : "unknown");
            if (program.hold > 0) versions += fmt::format(" (holds {})", program.hold);
            if (program.limit() <= in_force) holders += fmt::format(" {}", member.id.value);
        }
        if (latest == first_node_version) return {};
        return fmt::format(
            "node version: {}\nmember versions:{}\n{}", in_force, versions,
            latest > in_force && !holders.empty() ? "upgrade waits for:" + holders + "\n" : "");
    }

 private:
    void take_snapshot(const std::shared_ptr<const OpenSnapshot<Membership, Disk>>& snapshot) {
        SnapshotReader<Membership, Disk> reader(snapshot);
        std::string own(reader.stream(0).bytes());
        if (has_database_) own = first_value_in<CheckpointFront>(own).own;
        programs_ = first_value_in<ClusterState>(own).programs;
    }

    /// Returns a blank value if the snapshot belongs to another kind of machine.
    template <class T>
    static T first_value_in(std::string_view bytes) {
        Reader in(bytes);
        T value{};
        codec::take(in, value, 0);
        return in.failed() ? T{} : value;
    }

    bool has_database_;
    ProgramRegister programs_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_STORED_PROGRAMS_HPP
