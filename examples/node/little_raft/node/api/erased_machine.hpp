// A user's machine as bytes in and bytes out.
#ifndef LITTLE_RAFT_NODE_ERASED_MACHINE_HPP
#define LITTLE_RAFT_NODE_ERASED_MACHINE_HPP

#include "../codec/codec.hpp"
#include "../codec/shape.hpp"
#include "request.hpp"

namespace little_raft::node {

template <class M>
using AnswerOf = std::remove_cvref_t<decltype(std::declval<M&>().apply(
    std::declval<const typename M::Command&>()))>;

// One of the two is enough here, so that a misspelled other one does not compile.
template <class M>
concept SavesItself = (requires(M & m) { m.save(); }) ||
                      (requires(M & m) { m.load(std::string()); });
template <class M>
concept SavesAndLoads = requires(M& m) {
    std::as_const(m).save();
    { m.load(std::string_view()) } -> std::same_as<void>;
};

namespace detail {

template <class T>
void decode_or_throw(T& value, std::string_view bytes, const char* what) {
    if (!detail::decode_into(value, bytes))
        throw std::runtime_error(std::string("this program cannot read ") + what +
                                 "; is that of another version?");
}

}  // namespace detail

template <class T>
T decoded(std::string_view bytes, const char* what) {
    return detail::with_blank<T>([&](T& value) {
        detail::decode_or_throw(value, bytes, what);
        return std::move(value);
    });
}

/// An exception is the same on all replicas, so it is an answer. If it stopped them, the command in
/// the log would stop them again at each start. A lack of memory is this replica's alone.
template <class M>
Answer apply_to(M& machine, const typename M::Command& command) {
    try {
        if constexpr (std::is_void_v<AnswerOf<M>>) {
            machine.apply(command);
            return {};
        } else {
            return {node::to_bytes(machine.apply(command))};
        }
    } catch (const std::bad_alloc&) {
        throw;
    } catch (const std::exception& thrown) {
        return {thrown.what(), true};
    } catch (...) {
        return {"apply threw what is no std::exception", true};
    }
}

/// For what a machine's save() returns: the bytes, or a function that makes them.
template <class Saved>
SavedState to_saved_state(Saved saved) {
    if constexpr (std::is_invocable_v<Saved&>)
        return saved;
    else
        return [bytes = std::string(std::move(saved))]() mutable { return std::move(bytes); };
}

/// The machine outlives the result.
template <class M>
Service service_of(M& machine) {
    using Command = typename M::Command;
    Service service;
    service.apply = [&machine](std::string_view bytes) {
        return detail::with_blank<Command>([&](Command& command) {
            detail::decode_or_throw(command, bytes, "a command");
            return node::apply_to(machine, command);
        });
    };
    detail::MachineShape shape{detail::ShapeBuilder::shape_of<Command>(),
                               {{detail::ShapePart::saved_by_user}}};
    if constexpr (SavesItself<M>) {
        static_assert(SavesAndLoads<M>,
                      "little_raft: a machine has both save() const and void "
                      "load(std::string_view), or neither");
        service.save = [&machine] { return node::to_saved_state(std::as_const(machine).save()); };
        service.load = [&machine](std::string_view bytes) { machine.load(bytes); };
    } else {
        static_assert(std::is_aggregate_v<M> || codec::EncodesItself<M>,
                      "little_raft: the machine is no plain struct, so it needs save and load");
        service.save = [&machine] { return node::to_saved_state(node::to_bytes(machine)); };
        // In place: a member that is newer than the snapshot keeps the value that `initial` gave
        // it, as it does on a replica that replays the log.
        service.load = [&machine](std::string_view bytes) {
            detail::decode_or_throw(machine, bytes, "the snapshot");
        };
        shape.state = detail::ShapeBuilder::shape_of<M>();
    }
    service.shape = node::to_bytes(shape);
    return service;
}

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_ERASED_MACHINE_HPP
