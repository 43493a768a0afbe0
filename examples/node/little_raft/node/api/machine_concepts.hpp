// Finds the optional members of a user's machine at compile time. A loose concept sees that a name
// is there, and a strict check follows. So a wrong signature is an error, and is not ignored.
#ifndef LITTLE_RAFT_NODE_MACHINE_CONCEPTS_HPP
#define LITTLE_RAFT_NODE_MACHINE_CONCEPTS_HPP

#include <filesystem>
#include <iosfwd>
#include <optional>

#include "command_faults.hpp"
#include "machine_types.hpp"

namespace little_raft::node::detail {

/// The braces and NoContext rule out an `apply` whose second parameter accepts any type.
struct NoContext {};
template <class M>
concept TakesContext = requires(M& m, const typename M::Command& command,
                                const NodeApplyContext& context) {
    m.apply(command, {context});
}
&&!requires(M & m, const typename M::Command& command) { m.apply(command, {NoContext{}}); };

template <class M>
requires requires(M& m, const typename M::Command& command) { m.apply(command); } || TakesContext<M>
decltype(auto) call_apply(M& machine, const typename M::Command& command,
                          [[maybe_unused]] const NodeApplyContext& context) {
    if constexpr (TakesContext<M>)
        return machine.apply(command, context);
    else
        return machine.apply(command);
}

template <class M>
concept IsOnAdapter = requires(const M& machine) {
    { machine.node_command_faults() } -> std::same_as<CommandFaults&>;
};

/// Has an adapter record the errors of its host, for as long as the result lives.
template <class M>
auto watch_faults([[maybe_unused]] const M& machine) {
    if constexpr (IsOnAdapter<M>)
        return CommandFaults::Scope(machine.node_command_faults());
    else
        return Noop{};
}

/// Tells an adapter that a command, timer or migration runs, for as long as the result lives.
template <class M>
auto enter_command([[maybe_unused]] M& machine, [[maybe_unused]] const NodeApplyContext& context) {
    if constexpr (requires { machine.node_enter_command(context); })
        return machine.node_enter_command(context);
    else
        return Noop{};
}

/// An exception may have skipped the code that changes a database's settings back.
template <class M>
void restore_settings([[maybe_unused]] M& machine) {
    if constexpr (requires { machine.node_restore_settings(); }) machine.node_restore_settings();
}

/// An adapter does not see a command, timer or migration that writes nothing. So the node tells it
/// of each, and the adapter stores the position if that is still missing. Throws an error of the
/// host again, in case the machine has caught it.
template <class M>
void store_position([[maybe_unused]] M& machine, [[maybe_unused]] const NodeApplyContext& context) {
    if constexpr (IsOnAdapter<M>) machine.node_command_faults().rethrow_host_error();
    if constexpr (requires { machine.node_store_position(context); })
        machine.node_store_position(context);
}

template <class M>
concept NamesOnTimer = (requires { &M::on_timer; }) || (requires(M & m) { m.on_timer(); }) ||
                       (requires(M & m, NodeApplyContext& context) { m.on_timer(context); });
template <class M>
concept NamesNextTimer = (requires { &M::next_timer; }) || (requires(M & m) { m.next_timer(); });
template <class M>
concept HasTimers = NamesOnTimer<M> || NamesNextTimer<M>;

template <class M>
constexpr auto check_timer_members() {
    static_assert(
        requires(M & m, const NodeApplyContext& context) {
            { m.on_timer(context) } -> std::same_as<void>;
        },
        "little_raft: a state machine with timers needs void on_timer(const NodeApplyContext&)");
    static_assert(
        requires(const M& m) {
            {
                m.next_timer()
                } -> std::convertible_to<std::optional<std::chrono::system_clock::time_point>>;
        },
        "little_raft: a state machine with timers needs "
        "std::optional<std::chrono::system_clock::time_point> next_timer() const");
}

template <class M>
concept HasOwnDigest = (requires { &M::node_digest; }) || (requires(M & m) { m.node_digest(); });

template <class M>
concept ReturnsDigestWork = requires(const M& m, const NodeOnProgress& on_progress) {
    { m.node_digest()(on_progress) } -> std::convertible_to<std::uint64_t>;
};
template <class M>
concept ReturnsCheckpointWork = requires(M& m, const std::filesystem::path& path,
                                         const NodeOnProgress& on_progress) {
    { m.checkpoint(path)(on_progress) } -> std::same_as<void>;
};

/// A derived class hides the checkpoint() of an adapter that copies only in its returned function.
template <class M>
concept DropsCheckpointWork = M::node_checkpoint_returns_work && !ReturnsCheckpointWork<M>;

template <class M>
concept NamesThread = requires {
    &M::node_has_thread;
};
template <class M>
concept HasConstantThread = requires {
    typename std::bool_constant<M::node_has_thread>;
};

template <class M>
constexpr bool has_thread() {
    static_assert(!NamesThread<M> || HasConstantThread<M>,
                  "little_raft: declare this member as static constexpr bool node_has_thread");
    if constexpr (HasConstantThread<M>) return M::node_has_thread;
    return false;
}

template <class M>
constexpr bool answers_grow_at_end() {
    if constexpr (requires { &M::node_answers_grow_at_end; }) {
        constexpr bool is_constant =
            std::is_same_v<decltype(&M::node_answers_grow_at_end), const bool*>;
        static_assert(
            is_constant,
            "little_raft: declare this member as static constexpr bool node_answers_grow_at_end");
        if constexpr (is_constant) return M::node_answers_grow_at_end;
    }
    return false;
}

template <class M>
concept NamesUnchangingFiles = (requires { &M::node_file_never_changes; }) ||
                               (requires(M & m) { m.node_file_never_changes(""); });
template <class M>
concept DeclaresUnchangingFiles = requires(std::string_view name) {
    { M::node_file_never_changes(name) } -> std::same_as<bool>;
};

template <class M>
constexpr bool declares_unchanging_files() {
    static_assert(!NamesUnchangingFiles<M> || DeclaresUnchangingFiles<M>,
                  "little_raft: declare this member as static bool "
                  "node_file_never_changes(std::string_view)");
    return DeclaresUnchangingFiles<M>;
}

// With std::same_as, clang++ would accept a private alias.
template <class M>
concept IsOffLoop = std::is_same_v<typename M::NodeState, NodeStateOffLoop>;
template <class M>
concept IsOnDisk = std::is_same_v<typename M::NodeState, NodeStateOnDisk>;

template <class M>
concept SavesToStream = (IsOffLoop<M> || has_thread<M>()) &&
                        (
                            requires(M & m, std::ostream& out) { m.save(out); } ||
                            requires(M & m, std::istream& in) { m.load(in); });

/// The braces rule out templates, such as those for an archive of a serialization library.
template <class M>
concept HasStreamMembers = requires(M& m, std::ostream& out, std::istream& in) {
    m.save({out});
    m.load({in});
};

/// The deduced return type makes the compiler report these errors before those of the caller.
template <class M>
constexpr auto check_database_members() {
    using Path = const std::filesystem::path&;
    static_assert(TakesContext<M>,
                  "little_raft: an on-disk state machine needs apply(const Command&, const "
                  "NodeApplyContext&)");
    static_assert(
        requires(M & m, Path path) {
            { m.open(path) } -> std::same_as<void>;
        },
        "little_raft: an on-disk state machine needs void open(const std::filesystem::path&)");
    static_assert(
        requires(const M& m) {
            { m.position() } -> std::convertible_to<std::string>;
        },
        "little_raft: an on-disk state machine needs std::string position() const");
    static_assert(
        ReturnsCheckpointWork<M> ||
            requires(M & m, Path path) {
                { m.checkpoint(path) } -> std::same_as<void>;
            },
        "little_raft: an on-disk state machine needs void checkpoint(const "
        "std::filesystem::path&), which may instead return a NodeCheckpointWork");
    static_assert(!DropsCheckpointWork<M>,
                  "little_raft: checkpoint() must return the function that NodeSqlite::checkpoint "
                  "returns, because only that function makes the copy");
    static_assert(
        requires(M & m) {
            { m.close() } -> std::same_as<void>;
        },
        "little_raft: an on-disk state machine needs void close()");
}

template <class M>
using AnswerOf = std::remove_cvref_t<decltype(detail::call_apply(
    std::declval<M&>(), std::declval<const typename M::Command&>(), NodeApplyContext()))>;

// Either member is enough here, so that a misspelling of the other member does not compile.
template <class M>
concept SavesItself = (requires(M & m) { m.save(); }) ||
                      (requires(M & m) { m.load(std::string()); });
template <class M>
concept SavesAndLoads = requires(M& m) {
    std::as_const(m).save();
    { m.load(std::string_view()) } -> std::same_as<void>;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_MACHINE_CONCEPTS_HPP
