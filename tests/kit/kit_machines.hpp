// Subjects whose machines keep their own state, make their snapshots in the background, or stream
// them. Each can be given one of the mistakes that such machines invite.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "../testing/little_raft_testing/model/subject.hpp"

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
    late_state,      // Saves the state at which the snapshot ends, not that at which it began.
    not_given_up,    // Goes on with a snapshot that set_snapshot has overtaken.
    last_removed,    // Removes the last snapshot when it begins the next.
    step_survives,   // set_snapshot does not give up a transition that is applied in part.
    handle_follows,  // A handle reads the last snapshot, whichever that is by now.
    chunk_too_long,  // Reads to the end of the snapshot.
    old_part_stays,  // Appends a new transfer to what an earlier one has left.
    never_busy,      // Does not say that its worker still loads the state.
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
    using Transition = lrt::detail::Command;
    using SnapshotData = std::string;
    using Snapshot = lr::Snapshot<std::string>;

    Machine() = default;
    explicit Machine(Files files) : files_(std::move(files)), saved_(load("snapshot")) {
        if (std::optional<Snapshot> state = load("state")) take(*state);
    }

    std::vector<lrt::detail::Command> pending;
    std::uint64_t digest = 0;

    void register_transition_state(std::uint64_t, lr::TransitionState) {}
    std::vector<lrt::detail::Command> get_pending_transitions() {
        return std::exchange(pending, {});
    }
    auto apply_transition(const lrt::detail::Command& command) {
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
    void apply(const lrt::detail::Command& command) {
        // This way a kit that tells no position, or one that does not rise, is found out.
        if (keeps_state && next_.index <= position_.index) return;
        position_ = next_;
        if (mistake == Mistake::term_not_stored) position_.term = lr::Term{1};
        if (mistake == Mistake::position_apart) store_state();
        digest = lrt::detail::mix(digest, command.id);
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
    std::optional<lrt::detail::Command> prepared_;
    int steps_left_ = 0;
    lr::LogPosition position_, next_;
};

template <bool keeps_state, bool background>
struct Test : lrt::Subject<Machine<keeps_state, background>> {
    static constexpr bool async_disk = true;
    static lrt::detail::Command transition(lrt::Random&, std::uint64_t number) { return {number}; }
    static std::uint64_t digest(const machines::Machine<keeps_state, background>& machine) {
        return machine.digest;
    }
};

/// A chunk, or the handle of a file.
struct Streamed {
    std::shared_ptr<const std::string> bytes;
    std::uint64_t size = 0;
    std::uint64_t get_raft_size() const { return size; }
};

/// Streams its snapshots, and loads them in the background. Its workers go on whenever the machine
/// is asked, as if they were threads. Its digest includes the positions of the transitions.
class StreamingMachine {
 public:
    using Transition = lrt::detail::Command;
    using SnapshotData = Streamed;
    using Snapshot = lr::Snapshot<Streamed>;

    StreamingMachine() = default;
    explicit StreamingMachine(Files files) : inner_(std::move(files)) {}
    std::uint64_t digest() const { return inner_.digest; }

    void register_transition_state(std::uint64_t, lr::TransitionState) {}
    std::vector<lrt::detail::Command> get_pending_transitions() { return {}; }
    void register_raft_position(lr::LogPosition at) { next_ = at; }
    lr::RaftApplyStep apply_transition(const lrt::detail::Command& command) {
        inner_.apply(
            {lrt::detail::mix(command.id, lrt::detail::mix(next_.index.value, next_.term.value))});
        return lr::RaftApplyStep::done;
    }

    void create_snapshot(lr::Index index, lr::Term term) { inner_.create_snapshot(index, term); }
    std::optional<std::uint64_t> sync_snapshot() { return inner_.sync_snapshot(); }
    std::optional<Snapshot> get_snapshot() {
        auto saved = inner_.get_snapshot();
        if (!saved) return std::nullopt;
        if (saved->last_included != opened_.last_included)
            opened_ = {saved->last_included, make(saved->data)};
        return opened_;
    }
    void set_snapshot(const Snapshot& snapshot) {
        inner_.set_snapshot({snapshot.last_included, *snapshot.data.bytes});
        loading_ = std::exchange(inner_.digest, 0);
    }
    bool is_raft_state_busy() {
        if (!loading_ || mistake == Mistake::never_busy) return false;
        if (is_ready()) inner_.digest = *std::exchange(loading_, {});
        return true;
    }

    std::optional<Streamed> read_raft_chunk(const Streamed& file, std::uint64_t offset,
                                            std::uint64_t bytes_max) {
        if (!is_ready()) return std::nullopt;
        if (mistake == Mistake::handle_follows && file.bytes != get_snapshot()->data.bytes)
            return Streamed{};
        if (mistake == Mistake::chunk_too_long) bytes_max = file.size;
        return make(
            file.bytes->substr(lrt::detail::as_size(offset), lrt::detail::as_size(bytes_max)));
    }
    bool append_raft_chunk(Streamed& received, const lr::InstallSnapshot<Streamed>& chunk) {
        if (!is_ready()) return false;
        if (chunk.data.size == 0) return true;
        if (mistake != Mistake::old_part_stays) part_ = received.bytes ? *received.bytes : "";
        part_ += *chunk.data.bytes;
        received = {make(part_).bytes, received.size + chunk.data.size};
        return !chunk.done;  // It has yet to sync.
    }

 private:
    static Streamed make(const std::string& bytes) {
        return {std::make_shared<const std::string>(bytes), bytes.size()};
    }
    bool is_ready() { return ++calls_ % 3 == 0; }

    Machine<false, true> inner_;
    Snapshot opened_;
    std::string part_;
    std::optional<std::uint64_t> loading_;
    lr::LogPosition next_;
    std::uint64_t calls_ = 0;
};

}  // namespace machines

struct DurableTest : machines::Test<true, false> {};
struct BackgroundTest : machines::Test<false, true> {};
/// Both, in clusters whose members change.
struct DatabaseTest : machines::Test<true, true> {
    static constexpr bool members_change = true;
};
struct StreamingTest : little_raft::testing::Subject<machines::StreamingMachine> {
    static constexpr bool async_disk = true;
    static constexpr bool members_change = true;
    static Machine::Transition transition(little_raft::testing::Random&, std::uint64_t number) {
        return {number};
    }
    static std::uint64_t digest(const Machine& machine) { return machine.digest(); }
};
