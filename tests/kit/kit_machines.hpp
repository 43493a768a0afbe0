// Subjects whose machines keep their own state, make their snapshots in the background, or both.
// Each can be given one of the mistakes that such machines invite.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "../testing/subject.hpp"

namespace machines {

namespace lr = little_raft;
namespace lrt = little_raft::testing;

enum class Mistake {
    none,
    position_apart,        // Stores the position first, and the transition's effect afterwards.
    term_not_stored,       // Stores only the index of the position.
    state_first,           // set_snapshot replaces the state before it saves the snapshot.
    skips_after_snapshot,  // Takes the first transition after set_snapshot for one that it has.
    not_synced,            // Calls a snapshot durable that is not.
    late_state,     // Saves the state at which the snapshot ends, not that at which it began.
    not_given_up,   // Goes on with a snapshot that set_snapshot has overtaken.
    last_removed,   // Removes the last snapshot when it begins the next.
    step_survives,  // set_snapshot does not give up a transition that is applied in part.
};
inline Mistake mistake = Mistake::none;

/// Files that are replaced as a whole. Without these functions a machine stores nothing.
struct Files {
    std::function<std::string(const std::string& name)> read;
    std::function<void(const std::string& name, const std::string& text, bool syncs)> replace;
};

/// Its state is a digest of all that it applied. With both abilities, it also applies in two steps.
template <bool keeps_state, bool background>
class Machine {
 public:
    using Transition = lrt::Command;
    using SnapshotData = std::string;
    using Snapshot = lr::Snapshot<std::string>;

    Machine() = default;
    explicit Machine(Files files) : files_(std::move(files)), saved_(load("snapshot")) {
        if (std::optional<Snapshot> state = load("state")) take(*state);
    }

    std::vector<lrt::Command> pending;
    std::uint64_t digest = 0;

    void register_transition_state(std::uint64_t, lr::TransitionState) {}
    std::vector<lrt::Command> get_pending_transitions() { return std::exchange(pending, {}); }
    auto apply_transition(const lrt::Command& command) {
        if constexpr (keeps_state && background) {
            if (!prepared_) {
                prepared_ = command;
                return lr::RaftApplyStep::partly;
            }
            apply(*std::exchange(prepared_, {}));
            return lr::RaftApplyStep::done;
        } else {
            apply(command);
        }
    }
    void apply(const lrt::Command& command) {
        // This way a kit that tells no position, or one that does not rise, is found out.
        if (keeps_state && next_.index <= position_.index) return;
        position_ = next_;
        if (mistake == Mistake::term_not_stored) position_.term = lr::Term{1};
        if (mistake == Mistake::position_apart) store_state();
        digest = lrt::mix(digest, command.id);
        store_state();
        work();
    }

    lr::LogPosition get_durable_position() const requires keeps_state { return position_; }
    void register_log_position(lr::LogPosition at) requires keeps_state { next_ = at; }

    std::optional<Snapshot> get_snapshot() { return saved_; }
    auto create_snapshot(lr::Index index, lr::Term term) {
        begun_ = {{term, index}, std::to_string(digest)};
        if (mistake == Mistake::last_removed) {
            saved_.reset();
            if (files_.replace) files_.replace("snapshot", "", true);
        }
        if constexpr (background) {
            steps_left_ = 4;
        } else {
            save(begun_);
            return begun_.data;
        }
    }
    std::optional<std::uint64_t> sync_snapshot() requires background {
        work();
        if (steps_left_ > 0) return std::nullopt;
        return begun_.data.size();
    }
    void set_snapshot(const Snapshot& snapshot) {
        if (mistake != Mistake::not_given_up) steps_left_ = 0;
        if (mistake != Mistake::step_survives) prepared_.reset();
        take(snapshot);
        if (mistake == Mistake::state_first) store_state();
        save(snapshot);
        store_state();
        if (mistake == Mistake::skips_after_snapshot) ++position_.index;
    }

 private:
    /// A snapshot goes on whenever the machine is called, as if a thread made it.
    void work() {
        if (steps_left_ == 0 || --steps_left_ > 0) return;
        if (mistake == Mistake::late_state) begun_.data = std::to_string(digest);
        save(begun_);
    }
    void take(const Snapshot& state) {
        position_ = state.last_included;
        std::istringstream(state.data) >> digest;
    }
    void save(const Snapshot& snapshot) {
        saved_ = snapshot;
        if (files_.replace) store("snapshot", snapshot, mistake != Mistake::not_synced);
    }
    void store_state() {
        if (keeps_state && files_.replace)
            store("state", {position_, std::to_string(digest)}, false);
    }
    void store(const std::string& name, const Snapshot& what, bool syncs) {
        const auto& [term, index] = what.last_included;
        files_.replace(
            name, std::to_string(term.value) + ' ' + std::to_string(index.value) + ' ' + what.data,
            syncs);
    }
    std::optional<Snapshot> load(const std::string& name) const {
        Snapshot found;
        std::istringstream in(files_.read(name));
        in >> found.last_included.term.value >> found.last_included.index.value >> found.data;
        return in ? std::optional(found) : std::nullopt;
    }

    Files files_;
    std::optional<Snapshot> saved_;
    Snapshot begun_;
    std::optional<lrt::Command> prepared_;
    int steps_left_ = 0;
    lr::LogPosition position_, next_;
};

template <bool keeps_state, bool background>
struct Test : lrt::Subject<Machine<keeps_state, background>> {
    static constexpr bool async_disk = true;
    static lrt::Command transition(lrt::Random&, std::uint64_t number) { return {number}; }
    static std::uint64_t digest(const machines::Machine<keeps_state, background>& machine) {
        return machine.digest;
    }
};

}  // namespace machines

struct DurableTest : machines::Test<true, false> {};
struct BackgroundTest : machines::Test<false, true> {};
/// Both, in clusters whose members change.
struct DatabaseTest : machines::Test<true, true> {
    static constexpr bool members_change = true;
};
