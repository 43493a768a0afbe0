// Refuses the data members of a state machine on an adapter. They look like replicated state, but
// no snapshot has them, and a restart resets them.
#ifndef LITTLE_RAFT_NODE_ADAPTER_MEMBERS_HPP
#define LITTLE_RAFT_NODE_ADAPTER_MEMBERS_HPP

#include "machine_concepts.hpp"

namespace little_raft::node::detail {

template <class Adapter>
Adapter* adapter_with(CommandFaults& (Adapter::*)() const);
template <class M>
using AdapterOf = std::remove_pointer_t<decltype(detail::adapter_with(&M::node_command_faults))>;

template <class Adapter>
struct WithOneByte : Adapter {
    char byte;
};
template <class Adapter>
struct WithVirtualFunction : Adapter {
    virtual ~WithVirtualFunction() = default;
};

/// C++ cannot list the members of such a class, so this compares sizes.
template <IsOnAdapter M>
constexpr bool adds_data_members() {
    using Adapter = AdapterOf<M>;
    static_assert(sizeof(WithOneByte<Adapter>) > sizeof(Adapter),
                  "an adapter must not end with padding, where a member could hide");
    return sizeof(M) >
           (std::is_polymorphic_v<M> ? sizeof(WithVirtualFunction<Adapter>) : sizeof(Adapter));
}

template <class M>
concept DeclaresLocalMembers =
    std::same_as<decltype(&M::node_members_are_local), const bool*> && M::node_members_are_local;

template <class M>
constexpr auto check_adapter_members() {
    if constexpr (IsOnAdapter<M>)
        static_assert(
            !adds_data_members<M>() || DeclaresLocalMembers<M>,
            "little_raft: a data member of a state machine on an adapter is not replicated, and a "
            "restart resets it, so keep all state in the database. If every member is only "
            "configuration or a cache, declare static constexpr bool node_members_are_local = "
            "true. A cache must not change any result, so update it only after write() has "
            "returned, and clear it in your own close() before you call the adapter's. The node "
            "also calls your close() and open() after it has undone a command's writes");
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ADAPTER_MEMBERS_HPP
