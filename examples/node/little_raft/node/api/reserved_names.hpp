// A machine's member that has one of the node's own names must be public. Otherwise the node would
// not find it, and would silently run without that timer, migration or setting.
#ifndef LITTLE_RAFT_NODE_RESERVED_NAMES_HPP
#define LITTLE_RAFT_NODE_RESERVED_NAMES_HPP

#include "declared_versions.hpp"

namespace little_raft::node::detail {

struct ReservedNames {
    int next_timer, on_timer, on_node_upgrade, node_digest, node_file_never_changes;
    int node_version, node_version_min, node_has_thread, node_answers_grow_at_end;
    int node_checkpoint_returns_work, NodeState;
};

/// Name lookup precedes access checks, so a name that M has is ambiguous here, even a private name.
/// That does not work for a final class.
template <class M>
struct WithReservedNames : std::conditional_t<std::is_final_v<M> || std::is_union_v<M>, Noop, M>,
                           ReservedNames {
 protected:
    ~WithReservedNames();  // An implicit one would be an error if that of M is private and virtual.
};

/// The name of a class is also a member of that class. After `typename`, clang++ would take it for
/// the constructor.
template <class M>
concept IsCalledNodeState = std::is_base_of_v<struct M::NodeState, M>;

#define LITTLE_RAFT_HAS_NAME(member) (!requires { &WithReservedNames<M>::member; })

#define LITTLE_RAFT_PUBLIC_CONSTANT(member)                                 \
    static_assert(                                                          \
        !LITTLE_RAFT_HAS_NAME(member) || requires { &M::member; } ||        \
            requires { typename std::type_identity<decltype(M::member)>; }, \
        "little_raft: " #member " must be public")

// A function whose constraints are not satisfied counts as absent. Only a using-declaration tells
// it from a private function, for which the compiler reports an error of its own too.
#define LITTLE_RAFT_PUBLIC_FUNCTION(member, IsFound)                                      \
    if constexpr (LITTLE_RAFT_HAS_NAME(member) && !IsFound<M>) {                          \
        struct MustBePublic : M {                                                         \
            using M::member;                                                              \
        };                                                                                \
        static_assert(!IsFound<MustBePublic>, "little_raft: " #member " must be public"); \
    }

/// The code that uses a member checks its type. The deduced return type makes the compiler report
/// these errors before those of the caller.
template <class M>
constexpr auto check_reserved_names() {
    LITTLE_RAFT_PUBLIC_FUNCTION(next_timer, NamesNextTimer)
    LITTLE_RAFT_PUBLIC_FUNCTION(on_timer, NamesOnTimer)
    LITTLE_RAFT_PUBLIC_FUNCTION(on_node_upgrade, NamesUpgradeHook)
    LITTLE_RAFT_PUBLIC_FUNCTION(node_digest, HasOwnDigest)
    LITTLE_RAFT_PUBLIC_FUNCTION(node_file_never_changes, NamesUnchangingFiles)
    LITTLE_RAFT_PUBLIC_CONSTANT(node_version);
    LITTLE_RAFT_PUBLIC_CONSTANT(node_version_min);
    LITTLE_RAFT_PUBLIC_CONSTANT(node_has_thread);
    LITTLE_RAFT_PUBLIC_CONSTANT(node_answers_grow_at_end);
    LITTLE_RAFT_PUBLIC_CONSTANT(node_checkpoint_returns_work);
    static_assert(
        !LITTLE_RAFT_HAS_NAME(NodeState) || IsOffLoop<M> || IsOnDisk<M> || IsCalledNodeState<M>,
        "little_raft: NodeState must be a public alias of NodeStateOffLoop or "
        "NodeStateOnDisk");
}

#undef LITTLE_RAFT_HAS_NAME
#undef LITTLE_RAFT_PUBLIC_CONSTANT
#undef LITTLE_RAFT_PUBLIC_FUNCTION

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_RESERVED_NAMES_HPP
