// What a user of the kit writes: a subject, which says how to test a state machine.
//
//     struct BankTest : little_raft::testing::Subject<Bank> {
//         static Transfer transition(little_raft::testing::Random& random, std::uint64_t number);
//         static bool equal(const Bank& a, const Bank& b) { return a.balances == b.balances; }
//     };
//
// Members of a subject. It needs a way to make transitions and a way to compare states; the other
// members are optional. A member of the wrong form does not compile.
// - `transition(random, number)`: one to propose. `number` is never the same twice in a run: make
//   get_id() from it.
// - `generator(number)`: the same as an rc::Gen, whose transitions shrink. Without either member,
//   rc::Arbitrary is asked. Both need "rapidcheck.hpp".
// - `transition(random, number, machine)` or `generator(number, machine)`: the same, with the
//   committed state as a `const Machine&`, from which to choose ids that exist.
// - `raft_submit(machine, transition)`: adds it to what get_pending_transitions returns, as your
//   clients do. The kit then checks that the machine hands over no transition twice, and that a
//   waiting client does not influence the state.
// - `state(machine)`: the replicated state, as a value that the kit compares and prints. It is
//   ignored if there is a `digest` or an `equal`.
// - `equal(a, b)`: whether two machines are in the same state. Left out, `state` or `operator==`.
// - `digest(machine)`: a number that differs where the states do; faster than `equal`, and the one
//   to have where the machine cannot be copied.
// - `machine()`: a new machine. Left out, `M{}`. If it keeps files, each needs empty ones of its
// own.
// - `observe(machine, transition)`: what a client is answered once its transition was applied.
// - `encode(message)` and `decode(text)`, an optional message: each message takes this way.
// - `using Storage` and `open(directory)`, a std::unique_ptr<Storage>: your own disk. It is opened
//   again after each crash; after a power loss the directory is as it was at the last sync or load.
// - `raft_create_log(directory)`: makes the empty log of a Storage that refuses to open without
//   one. For the checks on a MemoryDisk, it takes a `MemoryDisk&` instead.
// - `invariant(machine)`: a text that says what is wrong with it; empty: nothing.
// - `show(transition)`: for people. Left out, the members of a plain struct, or else its id.
// - `show(machine)`: for people, who then see which state is wrong, and how.
// - `static constexpr bool async_disk = true`: a share of the schedules runs on disks that sync
//   while their replicas go on, for who has an AsyncStorage. It costs another compilation, and has
//   no effect beside `open`.
// - `static constexpr bool members_change = true`: its replicas are those of a Cluster that is
//   Reconfigurable, and their members change. Messages, entries and a Storage of your own have a
//   Membership then; the machine's snapshots may have one.
// - `static constexpr bool raft_clock = true`: its replicas have a Cluster that TellsRaftTime.
// - `static constexpr bool raft_events = true`: a Simulator keeps RaftEvents for take_events().
#pragma once

#include <concepts>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "../util/random.hpp"
#include "../util/threads.hpp"
#include "../util/watch.hpp"
#include "../values/apply_result.hpp"
#include "../values/printed.hpp"
#include "little_raft.hpp"
#include "subject_mistakes.hpp"

namespace little_raft::testing {

namespace detail {

/// Where Storages have their directories: a file system in memory, if there is one. Syncs cost
/// nothing there, and power stays on.
inline std::filesystem::path default_parent() {
    std::error_code none;
    auto status = std::filesystem::status("/dev/shm", none);
    bool writable = (status.permissions() & std::filesystem::perms::others_write) !=
                    std::filesystem::perms::none;
    if (std::filesystem::is_directory(status) && writable) return "/dev/shm";
    return std::filesystem::temp_directory_path();
}

/// What a message is, by the name that the paper and the library give it.
const char* kind_of(const auto& message) {
    static constexpr const char* names[] = {"RequestVote",     "RequestVoteResponse",
                                            "AppendEntries",   "AppendEntriesResponse",
                                            "InstallSnapshot", "TimeoutNow"};
    return names[message.body.index()];
}

}  // namespace detail

/// The base of a subject: a struct that tells the kit how to test the machine `M`. Add a static
/// `transition(random, number)` or `generator(number)` to make transitions, and a static
/// `state(machine)` to compare machines. The top of subject.hpp lists the optional members.
template <class M>
struct Subject {
    using Machine = M;  ///< The state machine under test.
};

namespace detail {

template <class S>
struct GeneratedTransition;

/// What a subject has, told by its members.
template <class S>
struct SubjectTraits {
    static_assert(
        requires { typename S::Machine; },
        "little_raft: a subject must be a struct that derives from Subject<Machine>");
    static_assert(little_raft::detail::TypeCheck<typename S::Machine>::explain());
    using M = typename S::Machine;
    using T = typename M::Transition;
    using D = little_raft::detail::SnapshotDataOf<M>;
    static constexpr bool members_change = requires { requires S::members_change; };
    using Config = std::conditional_t<members_change, Membership, Noop>;
    using Id = std::decay_t<decltype(std::declval<const T&>().get_id())>;

    /// Whether the machine keeps the membership with its snapshots; otherwise the kit does.
    static constexpr bool keeps_membership = members_change && Snapshotting<M, Membership>;
    static constexpr bool snapshotting = Snapshotting<M> || keeps_membership;
    static constexpr bool keeps_snapshot = snapshotting && little_raft::detail::KeepsSnapshot<M>;
    static constexpr bool has_sizes = requires(const T& transition) { transition.get_size(); };
    static constexpr bool tells_time = requires { requires S::raft_clock; };
    static constexpr bool keeps_events = requires { requires S::raft_events; };
    static constexpr bool keeps_own_state = KeepsOwnState<M>;
    static constexpr bool background =
        snapshotting && (BackgroundSnapshots<M> || BackgroundSnapshots<M, Membership>);
    static constexpr bool streams = little_raft::detail::Streamed<D>;
    static constexpr bool may_be_busy = ReportsRaftStateBusy<M>;
    static constexpr bool hears_positions = requires(M & machine) {
        machine.register_raft_position(LogPosition{});
    };
    static constexpr bool draws_blindly = requires(Random & random, std::uint64_t number) {
        { S::transition(random, number) } -> std::convertible_to<T>;
    };
    static constexpr bool generates_blindly = requires(std::uint64_t number) {
        requires std::same_as<typename decltype(S::generator(number))::ValueType, T>;
    };
    /// Beside a form without the machine, a form with it may be an unrelated helper.
    static constexpr bool draws_by_state =
        requires(Random & random, std::uint64_t number, const M& machine) {
        requires !draws_blindly && !generates_blindly;
        { S::transition(random, number, machine) } -> std::convertible_to<T>;
    };
    static constexpr bool generates_by_state = requires(std::uint64_t number, const M& machine) {
        requires !draws_blindly && !generates_blindly && !draws_by_state;
        requires std::same_as<typename decltype(S::generator(number, machine))::ValueType, T>;
    };
    static constexpr bool draws = draws_blindly || draws_by_state;
    static constexpr bool generates = generates_blindly || generates_by_state;
    static constexpr bool sees_state = draws_by_state || generates_by_state;
    static constexpr bool submits = requires(M & machine, const T& transition) {
        S::raft_submit(machine, transition);
    };
    static constexpr bool makes = requires {
        { S::machine() } -> std::same_as<M>;
    };
    static constexpr bool digests = requires(const M& machine) {
        { S::digest(machine) } -> std::convertible_to<std::uint64_t>;
    };
    static constexpr bool equals = requires(const M& machine) {
        { S::equal(machine, machine) } -> std::convertible_to<bool>;
    };
    /// Beside `digest` or `equal`, a member called `state` may be an unrelated helper.
    static constexpr bool has_state = requires(const M& machine, const M& other) {
        requires !digests && !equals;
        { S::state(machine) == S::state(other) } -> std::convertible_to<bool>;
    };
    static constexpr bool observes = requires(const M& machine, const T& transition) {
        requires !std::is_void_v<decltype(S::observe(machine, transition))>;
    };
    using Returned = typename ResultOf<T, decltype(std::declval<M&>().apply_transition(
                                              std::declval<const T&>()))>::type;
    static constexpr bool compares_results =
        IsComparableResult<Returned> || std::is_same_v<Returned, ApplyResult>;
    using Message = MessageOf<M, Config>;
    using LogEntry = Entry<T, Config>;
    using Saved = Snapshot<D, Config>;
    /// What the machine itself takes and gives.
    using Given = std::conditional_t<keeps_membership, Saved, Snapshot<D>>;
    static constexpr bool encodes = requires(const Message& message, std::string_view text) {
        { S::encode(message) } -> std::convertible_to<std::string>;
        { S::decode(text) } -> std::same_as<std::optional<Message>>;
    };
    static constexpr bool stores = requires(const std::filesystem::path& directory) {
        { S::open(directory) } -> std::same_as<std::unique_ptr<typename S::Storage>>;
    };
    /// Whether a replica leaves the machine's snapshots to this Storage.
    template <class Storage>
    static constexpr bool saves_snapshots_in =
        snapshotting && !background && !streams && !keeps_own_state &&
        SavesRaftSnapshots<Storage, D, Config>;
    /// `Place` is a const path or a MemoryDisk.
    template <class Place>
    static constexpr bool creates_log = requires(Place& place) {
        S::raft_create_log(place);
    };
    /// Whether some schedules are run on disks that sync meanwhile.
    static constexpr bool async_disk = !stores && requires { requires S::async_disk; };
    static constexpr bool has_invariant = requires(const M& machine) {
        { S::invariant(machine) } -> std::convertible_to<std::string>;
    };
    static constexpr bool shows = requires(const T& transition) {
        { S::show(transition) } -> std::convertible_to<std::string>;
    };
    static constexpr bool shows_machine = requires(const M& machine) {
        { S::show(machine) } -> std::convertible_to<std::string>;
    };

    /// Says in words what is missing, or of the wrong form.
    static constexpr void check() { static_assert(detail::SubjectCheck<S>::explain()); }

    /// The optional members that it does not have; a misspelled one is among them.
    static std::string absent() {
        std::string names;
        auto add = [&](bool has, const char* name) {
            if (!has) names += std::string(names.empty() ? "" : ", ") + name;
        };
        add(observes, "observe");
        add(has_invariant, "invariant");
        add(encodes, "encode and decode");
        add(stores, "Storage and open");
        add(async_disk || stores, "async_disk");
        add(snapshotting, "snapshots");
        add(members_change, "members_change");
        add(submits, "raft_submit");
        add((compares_results && ShowsAnswer<M>) || !IsResult<Returned>,
            "a result of apply_transition that can be copied and compared");
        return names;
    }

    static M machine() {
        if constexpr (makes) {
            return S::machine();
        } else {
            return M{};
        }
    }

    /// `shrinks` are those of a TransitionChoice. A subject that sees the state gets `state`, or a
    /// new machine if that is null.
    static T transition(Random& random, std::uint64_t number,
                        [[maybe_unused]] const std::vector<std::uint32_t>& shrinks = {},
                        [[maybe_unused]] const M* state = nullptr) {
        if constexpr (sees_state) {
            if (!state) {
                const std::unique_ptr<M> unused(new M(machine()));
                await_state(*unused);
                return transition(random, number, shrinks, unused.get());
            }
        }
        if constexpr (draws_by_state) {
            return S::transition(random, number, *state);
        } else if constexpr (draws) {
            return S::transition(random, number);
        } else if constexpr (generates) {
            return detail::GeneratedTransition<S>::draw(random, number, shrinks, state).value();
        } else {
            return DrawTransition<T>::draw(random);
        }
    }

    /// Waits while a worker has the machine's state.
    static void await_state([[maybe_unused]] M& machine) {
        if constexpr (may_be_busy) {
            Watch::call("the end of the machine's is_raft_state_busy()", [&] {
                while (machine.is_raft_state_busy()) threading::yield();
            });
        }
    }

    /// What a replica does before it applies: a machine that asks for the position is told it.
    static void prepare_step(M& machine, [[maybe_unused]] LogPosition at) {
        await_state(machine);
        if constexpr (keeps_own_state) machine.register_log_position(at);
        if constexpr (hears_positions) machine.register_raft_position(at);
    }

    /// One call, as a replica makes it.
    static RaftApplyStep step(M& machine, const T& transition, LogPosition at) {
        prepare_step(machine, at);
        if constexpr (AppliesInSteps<M>) {
            return machine.apply_transition(transition);
        } else {
            static_cast<void>(machine.apply_transition(transition));
            return RaftApplyStep::done;
        }
    }

    /// All steps of a transition.
    static void apply(M& machine, const T& transition, LogPosition at) {
        if (step(machine, transition, at) == RaftApplyStep::done) return;
        Watch::call("the machine's apply_transition()", [&] {
            for (RaftApplyStep made; (made = step(machine, transition, at)) != RaftApplyStep::done;)
                if (made == RaftApplyStep::not_now) threading::yield();
        });
    }

    /// Like apply(). The result is empty unless the kit compares this machine's results.
    static ApplyResult apply_for_result(M& machine, const T& transition, LogPosition at) {
        if constexpr (compares_results) {
            prepare_step(machine, at);
            return ApplyResult::of(machine.apply_transition(transition));
        } else {
            apply(machine, transition, at);
            return {};
        }
    }

    /// Calls create_snapshot, with the membership if the machine keeps it. The machine has its
    /// state back when this returns.
    static auto begin_snapshot(M& machine, LogPosition at,
                               [[maybe_unused]] const auto& membership) {
        struct Await {
            M& awaited;
            ~Await() { await_state(awaited); }
        } after_the_call{machine};
        if constexpr (keeps_membership) {
            return machine.create_snapshot(at.index, at.term, membership);
        } else {
            return machine.create_snapshot(at.index, at.term);
        }
    }

    /// Calls set_snapshot, with the membership if the machine keeps it.
    static void restore(M& machine, const Saved& snapshot) {
        if constexpr (std::is_same_v<Given, Saved>) {
            machine.set_snapshot(snapshot);
        } else {
            machine.set_snapshot({snapshot.last_included, snapshot.data});
        }
        await_state(machine);
    }

    /// Waits for the snapshot that the machine makes in the background, and returns its size.
    static std::uint64_t await_snapshot(M& machine) requires background {
        return Watch::call("the machine's sync_snapshot()", [&] {
            for (;; threading::yield())
                if (std::optional<std::uint64_t> bytes = machine.sync_snapshot()) return *bytes;
        });
    }

    static std::string encode(const Message& message) requires encodes {
        return Watch::call("the subject's encode()", [&] { return S::encode(message); });
    }
    static std::optional<Message> decode(std::string_view text) requires encodes {
        return Watch::call("the subject's decode()", [&] { return S::decode(text); });
    }

    static bool equal(const M& a, const M& b) {
        if constexpr (digests) {
            return S::digest(a) == S::digest(b);
        } else if constexpr (equals) {
            return S::equal(a, b);
        } else if constexpr (has_state) {
            return S::state(a) == S::state(b);
        } else {
            return a == b;
        }
    }

    static std::string show_state(const M& machine) requires(shows_machine || has_state) {
        if constexpr (shows_machine) {
            return S::show(machine);
        } else {
            return detail::printed(S::state(machine));
        }
    }

    static std::string show(const T& transition) {
        if constexpr (shows) {
            return S::show(transition);
        } else if constexpr (detail::has_several_members<T>() || detail::IsOrExtendsVariant<T>) {
            constexpr std::size_t length_max = 200;
            const std::string text = detail::printed</*is_unasked=*/true>(transition);
            return text.size() > length_max ? text.substr(0, length_max) + "..." : text;
        } else if constexpr (std::is_arithmetic_v<Id>) {
            return std::to_string(transition.get_id());
        } else if constexpr (std::convertible_to<Id, std::string>) {
            return transition.get_id();
        } else {
            return "a transition";
        }
    }

    /// What clients are answered; where the subject does not say, nothing of interest.
    static auto observe(const M& machine, const T& transition) {
        if constexpr (observes) {
            return S::observe(machine, transition);
        } else {
            return std::monostate{};
        }
    }
};

template <class S>
using AnswerOf =
    decltype(SubjectTraits<S>::observe(std::declval<const typename S::Machine&>(),
                                       std::declval<const typename S::Machine::Transition&>()));

// ----- The kit's own subject ---------------------------------------------------------------------

/// A transition that is nothing but a number.
struct Command {
    std::uint64_t id = 0;
    std::uint64_t get_id() const { return id; }
    friend bool operator==(const Command&, const Command&) = default;
};

/// Its state is a digest of everything applied, in order; so any slip shows at once. Snapshots of
/// one state differ from machine to machine, as those of a hash table would, so that pieces of two
/// do not fit together.
struct DigestMachine {
    using Transition = Command;
    using SnapshotData = std::string;

    std::uint64_t digest = 0;
    std::uint64_t calls = 0;  // Of this very machine.
    std::optional<Snapshot<std::string>> saved;

    void register_transition_state(std::uint64_t, TransitionState) {}
    void apply_transition(const Command& command) {
        digest = mix(digest, command.id);
        ++calls;
    }
    std::vector<Command> get_pending_transitions() { return {}; }
    std::optional<Snapshot<std::string>> get_snapshot() { return saved; }
    std::string create_snapshot(Index last_included_index, Term last_included_term) {
        auto salt = static_cast<unsigned char>(mix(digest, calls));
        std::string data(15, static_cast<char>(salt));
        for (unsigned i = 0; i < 8; ++i) {
            data[3 + i] = static_cast<char>(static_cast<unsigned char>(digest >> (8 * i)) ^ salt);
        }
        saved = {{last_included_term, last_included_index}, data};
        return data;
    }
    void set_snapshot(const Snapshot<std::string>& snapshot) {
        saved = snapshot;
        const std::string& data = snapshot.data;
        digest = ~std::uint64_t{0};  // What does not fit together is no state.
        if (data.size() != 15 || data.front() != data.back()) return;
        digest = 0;
        for (unsigned i = 0; i < 8; ++i) {
            digest |= std::uint64_t{static_cast<unsigned char>(data[3 + i] ^ data[0])} << (8 * i);
        }
    }
};

}  // namespace detail

/// For volume: it costs next to nothing.
struct DigestTest : Subject<detail::DigestMachine> {
    static constexpr bool async_disk = true;
    static detail::Command transition(Random&, std::uint64_t number) { return {number}; }
    static std::uint64_t digest(const detail::DigestMachine& machine) { return machine.digest; }
};

namespace detail {

/// Like DigestTest, for clusters whose members change, and that have a clock.
struct MembersTest : DigestTest {
    static constexpr bool raft_clock = true;
    static constexpr bool members_change = true;
};

}  // namespace detail

}  // namespace little_raft::testing
