// A replay must begin with the state on which the commands were first applied, whatever this
// program's initializers say. So the entry that begins a cluster carries the first leader's state,
// and each replica that applies the entry takes that state.
//
// Where the log has only digests of that state, a program with other initial values is refused.
// That is so for a large state, and in a cluster that was begun before 0.9.0. A machine with its
// own save() or a database has neither the bytes nor the digests, and is not checked.
#ifndef LITTLE_RAFT_NODE_INITIAL_STATE_HPP
#define LITTLE_RAFT_NODE_INITIAL_STATE_HPP

#include "initial_values.hpp"
#include "machine_executor.hpp"
#include "proposal.hpp"
#include "type_guard.hpp"

namespace little_raft::node::detail {

/// Encodes a state that the node saves field by field. `on_size` gets the size so far after each
/// block, and may throw to end the work.
template <class Bytes = std::string>
Bytes encode_state(const MachineFunctions& functions, std::size_t block_bytes,
                   const std::function<void(std::uint64_t)>& on_size) {
    Bytes bytes;
    const auto write = [&](std::uint64_t at, std::string_view block) {
        on_size(at + block.size());
        bytes.resize(std::max(bytes.size(), static_cast<std::size_t>(at) + block.size()));
        std::copy(block.begin(), block.end(), bytes.begin() + static_cast<std::ptrdiff_t>(at));
    };
    StreamWriter out(write, {block_bytes});
    functions.fields()->write_unchecked(out);
    out.flush();
    return bytes;
}

inline std::optional<FirstState> first_state_in(const BeginAtNodeVersion& beginning) {
    auto first = from_bytes<FirstState>(beginning.first_state);
    return first && is_well_formed(first->type.shape) ? first : std::nullopt;
}

/// If the beginning has no first state, the first program in the register stands for the founders.
inline std::optional<FirstState> first_state_in(const RecordPrograms& record) {
    if (record.programs.empty()) return std::nullopt;
    const MemberProgram& program = record.programs.begin()->second;
    return FirstState{program.versions.min, parse_shape(program.shape).state_type()};
}

/// Runs on the loop, or during the start.
class InitialState {
 public:
    /// The functions and the executor outlive this. A larger state than `bytes_max` is not put into
    /// the log.
    InitialState(const MachineFunctions& functions, MachineExecutor& executor, DescribedType own,
                 std::size_t bytes_max, Logger log)
        : functions_(functions),
          executor_(executor),
          own_(std::move(own)),
          bytes_max_(bytes_max),
          log_(std::move(log)) {}

    // ----- The start -----------------------------------------------------------------------------

    /// Called first, if the machine still has its initial state.
    void capture() {
        awaits_first_state_ = true;
        if (!has_fields()) return;
        is_provisional_ = true;
        const auto require_small = [this](std::uint64_t size) {
            if (size > bytes_max_) throw std::length_error("the initial state is large");
        };
        try {
            executor_.call_from_job([&] {
                functions_.fields()->require_loadable();
                own_bytes_ = encode_state(functions_, bytes_max_, require_small);
            });
        } catch (const std::exception&) {
            own_bytes_.clear();  // The digests still describe it.
        }
        description_ = SharedBytes(to_bytes(FirstState{functions_.version_min, own_, own_bytes_}));
    }

    /// Called if the stored snapshot was loaded. `writer` is empty if its type is unknown.
    void start_from_snapshot(const DescribedType& writer) {
        stored_type_ = writer;
        if (!writer.shape.empty()) require_previous_values(writer);
    }

    /// Called if there is no snapshot. Throws if the stored log would be replayed differently.
    void start_from_log() {
        const std::optional<FirstState>& first = functions_.state_history.first;
        if (!first) {
            if (functions_.version_min == first_node_version) require_previous_values({});
            return;
        }
        stored_type_ = first->type;
        const bool is_readable = check(*first);
        require_previous_values(is_readable || !is_accepted() ? first->type : DescribedType{});
        if (first->version != functions_.version_min) return;
        is_provisional_ = false;  // A local read need not wait for the replay.
        if (is_readable && first->bytes != own_bytes_) {
            executor_.call_from_job([&] { functions_.fields()->load_first_state(first->bytes); });
            own_bytes_ = first->bytes;
        }
    }

    /// The type of the stored state on which the replay begins. It is empty if it is unknown.
    const DescribedType& stored_type() const { return stored_type_; }
    /// Whether the machine has only this program's initial values, which the cluster may never have
    /// had. No read may see those.
    bool is_provisional() const { return is_provisional_; }

    // ----- Entries and snapshots -----------------------------------------------------------------

    /// Returns BeginAtNodeVersion::first_state.
    const SharedBytes& description() const { return description_; }

    /// Returns whether take() can give the machine this state. If not, it throws unless this
    /// program's initial values are the same.
    bool check(const FirstState& first) const {
        if (!has_fields()) return false;
        if (!first.bytes.empty() && !LossCheck(first.type, own_).find_loss(first.bytes))
            return true;
        // A program with a higher node_version_min begins with the result of the migrations.
        if (first.version != functions_.version_min || is_accepted()) return false;
        if (const auto member = InitialValues::find_change(first.type, own_))
            refuse(*member, "the binary that began the cluster");
        return false;
    }

    /// Called after the migrations of the cluster's first entry. An equal state is left as it is.
    void take(FirstState first) {
        if (first.version == functions_.version_min)
            if (const auto member = InitialValues::find_change(first.type, own_))
                log_.warn(
                    "this binary's initial value of {} is ignored, because every replica starts "
                    "from the state with which the cluster began. Change that value with a "
                    "command, and keep the settings of one replica outside the state",
                    *member);
        if (first.bytes != own_bytes_ || first.version != functions_.version_min)
            executor_.change([this, bytes = std::move(first.bytes)] {
                functions_.fields()->load_first_state(bytes);
            });
    }

    /// Called for each record of programs. Throws as check() does.
    void on_record(const RecordPrograms& record) {
        if (!awaits_first_state_) return;
        if (const auto first = first_state_in(record)) check(*first);
        forget();
    }

    /// The state has come from a snapshot, or was compared with the cluster's first state.
    void forget() {
        awaits_first_state_ = false;
        is_provisional_ = false;
        own_bytes_ = {};
        description_ = {};
    }

 private:
    bool has_fields() const { return functions_.fields() != nullptr; }
    bool is_accepted() const {
        return functions_.type_history.accepts_snapshots ||
               functions_.type_history.accepted_up_to > 0;
    }

    /// A member that is newer than the stored state still gets its value from an initializer.
    void require_previous_values(const DescribedType& stored) const {
        const DescribedType& previous = functions_.state_history.previous;
        if (const auto member = InitialValues::find_change(previous, own_, stored))
            refuse(*member, "the binary that last ran here");
    }

    [[noreturn]] static void refuse(const std::string& member, std::string_view other) {
        throw std::runtime_error(fmt::format(
            "the initial value of {} differs from that in {}, so replaying the log could give "
            "other results. Restore the earlier initial state, and change the value with a "
            "command or in on_node_upgrade. If the value differs at each start and no command "
            "depends on it, start once with --accept-changed-types, and run --admin snapshot",
            member, other));
    }

    const MachineFunctions& functions_;
    MachineExecutor& executor_;
    DescribedType own_, stored_type_;
    std::size_t bytes_max_;
    Logger log_;
    std::string own_bytes_;  // Empty if the state is too large, or cannot be encoded.
    SharedBytes description_;
    bool awaits_first_state_ = false;
    bool is_provisional_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_INITIAL_STATE_HPP
