// Adapts a state machine that streams its snapshots, lends its state to a worker, or leaves its
// snapshots to the replica, so that it looks like one with in-memory snapshots and blocking calls.
// This lets check_snapshots and check_restarts test all kinds with the same code.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "../model/streams.hpp"
#include "../model/subject.hpp"
#include "contract_basics.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

template <class S>
inline constexpr bool needs_buffer = SubjectTraits<S>::snapshotting &&
                                     (SubjectTraits<S>::streams || SubjectTraits<S>::may_be_busy ||
                                      !SubjectTraits<S>::keeps_snapshot);

template <class S>
class BufferedMachine {
    using Traits = SubjectTraits<S>;
    using Given = typename Traits::Given;

 public:
    using Transition = typename Traits::T;
    using SnapshotData =
        std::conditional_t<Traits::streams, typename Streams<S>::Copy, typename Traits::D>;
    using Held = Snapshot<SnapshotData, decltype(Given::membership)>;
    using Created = std::conditional_t<Traits::background, void, SnapshotData>;

    explicit BufferedMachine(std::unique_ptr<typename Traits::M> machine)
        : inner_(std::move(machine)) {
        Traits::await_state(*inner_);
    }
    const typename Traits::M& inner() const { return *inner_; }

    /// Loads the storage's snapshot, and saves all later ones there, with the calls of a replica.
    template <class Storage>
    void keep_snapshots_in(std::shared_ptr<Storage> storage) {
        std::optional<typename Traits::Saved> found;
        WatchedStorage(*storage).load();
        WatchedStorage(*storage).load_raft_snapshot(found);
        if (found) last_ = with_same_content<Held>(*found);
        save_ = [storage](const Held& snapshot) {
            WatchedStorage watched(*storage);
            watched.save_vote(snapshot.last_included.term, std::nullopt);
            watched.save_raft_snapshot(with_same_content<typename Traits::Saved>(snapshot));
            watched.compact(snapshot.last_included);
            watched.sync();
        };
    }

    void register_transition_state(const typename Traits::Id& id, TransitionState state) {
        inner_->register_transition_state(id, state);
    }
    void register_raft_position(LogPosition at) { next_ = at; }
    void register_log_position(LogPosition) requires Traits::keeps_own_state {}
    LogPosition get_durable_position() requires Traits::keeps_own_state {
        return inner_->get_durable_position();
    }
    ApplyResult apply_transition(const Transition& transition) {
        return Traits::apply_for_result(*inner_, transition, next_);
    }
    std::vector<Transition> get_pending_transitions() { return inner_->get_pending_transitions(); }

    Created create_snapshot(Index index, Term term, const Membership& membership = {}) {
        const LogPosition at{term, index};
        if constexpr (Traits::background) {
            Traits::begin_snapshot(*inner_, at, membership);
        } else {
            Given made{at, Traits::begin_snapshot(*inner_, at, membership)};
            if constexpr (Traits::keeps_membership) made.membership = membership;
            if constexpr (!Traits::streams) keep(made);
            return data_of(made);
        }
    }
    std::optional<std::uint64_t> sync_snapshot() requires Traits::background {
        return inner_->sync_snapshot();
    }
    std::optional<Held> get_snapshot() {
        if constexpr (Traits::keeps_snapshot) {
            if (save_) return last_;
            std::optional<Given> own = inner_->get_snapshot();
            if (!own) return std::nullopt;
            return Held{own->last_included, data_of(*own), own->membership};
        } else {
            return last_;
        }
    }
    /// Mimics a starting replica, which passes back the handle that get_snapshot returned.
    void set_snapshot(const Held& snapshot) {
        if constexpr (Traits::streams) {
            std::optional<Given> given = inner_->get_snapshot();
            if (!given || given->last_included != snapshot.last_included)
                given = Streams<S>::receive(*inner_, snapshot.data);
            if (given) inner_->set_snapshot(*given);
        } else {
            inner_->set_snapshot(snapshot);
            keep(snapshot);
        }
        Traits::await_state(*inner_);
    }

 private:
    /// The storage's snapshots may have a membership although the machine's have none.
    template <class To>
    static To with_same_content(const auto& snapshot) {
        To result{snapshot.last_included, snapshot.data};
        if constexpr (Traits::keeps_membership) result.membership = snapshot.membership;
        return result;
    }

    void keep(const Held& snapshot) {
        const bool is_new = !last_ || last_->last_included != snapshot.last_included;
        if (save_ && is_new) save_(snapshot);
        if (save_ || !Traits::keeps_snapshot) last_ = snapshot;
    }

    SnapshotData data_of(const Given& snapshot) {
        if constexpr (Traits::streams) {
            return Streams<S>::copy(*inner_, snapshot);
        } else {
            return snapshot.data;
        }
    }

    std::unique_ptr<typename Traits::M> inner_;
    LogPosition next_;
    std::optional<Held> last_;  // Unless the machine's get_snapshot is used.
    std::function<void(const Held&)> save_;
};

template <class S>
struct BufferedSubject : Subject<BufferedMachine<S>> {
    using Traits = SubjectTraits<S>;
    using T = typename Traits::T;
    static constexpr bool members_change = Traits::members_change;

    static BufferedMachine<S> machine() { return BufferedMachine<S>(new_machine<S>()); }
    static T transition(Random& random, std::uint64_t number) requires(!Traits::sees_state) {
        return Traits::transition(random, number);
    }
    static T transition(Random& random, std::uint64_t number, const BufferedMachine<S>& state) {
        return Traits::transition(random, number, {}, &state.inner());
    }
    static decltype(auto) state(const BufferedMachine<S>& machine) requires Traits::has_state {
        return S::state(machine.inner());
    }
    static bool equal(const BufferedMachine<S>& a,
                      const BufferedMachine<S>& b) requires(!Traits::has_state) {
        return Traits::equal(a.inner(), b.inner());
    }
    static std::string show(const T& transition) { return Traits::show(transition); }
    static std::string show(const BufferedMachine<S>& machine) {
        return state_text<S>(machine.inner());
    }
};

/// The buffered subject, or the subject itself if its state machine needs no adapter.
template <class S>
using Buffered = std::conditional_t<needs_buffer<S>, BufferedSubject<S>, S>;

/// Wraps `open` so that it returns the state machines of Buffered<S>.
template <class S, class Open>
auto open_buffered(Open open) {
    if constexpr (needs_buffer<S>) {
        return [open](auto& place) mutable {
            auto machine = open(place);
            return machine ? std::make_unique<BufferedMachine<S>>(std::move(machine)) : nullptr;
        };
    } else {
        return open;
    }
}

/// Wraps a function that opens a Storage, so that it returns a new machine that uses the Storage.
template <class S, class Open>
auto open_with_storage(Open open) {
    return [open](auto& place) mutable -> std::unique_ptr<BufferedMachine<S>> {
        std::shared_ptr storage = open(place);
        if (!storage) return nullptr;
        auto machine = std::make_unique<BufferedMachine<S>>(new_machine<S>());
        machine->keep_snapshots_in(std::move(storage));
        return machine;
    };
}

}  // namespace little_raft::testing::detail
