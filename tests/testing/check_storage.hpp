// The contract of a Storage: it keeps its promises through crashes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "contract_basics.hpp"
#include "crash_media.hpp"
#include "drawn_messages.hpp"
#include "little_raft.hpp"
#include "random.hpp"
#include "watch.hpp"

namespace little_raft::testing {

namespace detail {

template <class S>
using Stored = StoredState<typename SubjectTraits<S>::T, typename SubjectTraits<S>::Config>;

template <class S>
bool same_stored(const Stored<S>& a, const Stored<S>& b) {
    return a.term == b.term && a.voted_for == b.voted_for && a.last_included == b.last_included &&
           same_entries<S>(a.entries, b.entries);
}

template <class S>
std::string show_stored(const Stored<S>& stored) {
    return "    term " + std::to_string(stored.term.value) + ", vote " +
           (stored.voted_for ? std::to_string(stored.voted_for->value) : "none") +
           ", log after entry " + show_position(stored.last_included) + ": " +
           show_entries<S>(stored.entries) + "\n";
}

/// One call of a Storage that changes it.
template <class S>
struct StorageCall {
    enum Kind { save_vote, append, compact };
    Kind kind;
    Term term = {};
    std::optional<ReplicaId> vote = {};
    Index first = {};
    std::vector<typename SubjectTraits<S>::LogEntry> entries = {};
    LogPosition last_included = {};

    void make(auto& storage) const {
        if (kind == save_vote) storage.save_vote(term, vote);
        if (kind == append) storage.append(first, entries);
        if (kind == compact) storage.compact(last_included);
    }

    std::string show() const {
        if (kind == append)
            return "append at " + std::to_string(first.value) + ": " + show_entries<S>(entries);
        if (kind == compact) return "compact up to " + show_position(last_included);
        return "save_vote: term " + std::to_string(term.value) + ", vote " +
               (vote ? std::to_string(vote->value) : "none");
    }

    /// What the disk may hold if this call is the last that reaches it, in whole or in part.
    void add_moments(std::vector<Stored<S>>& moments) const {
        Stored<S> state = moments.back();
        if (kind == save_vote) {
            state.term = term;
            state.voted_for = vote;
        } else if (kind == append) {
            // What it replaces is gone before any of it is there, or the log would be of two minds.
            std::uint64_t kept = first - state.last_included.index - 1;
            state.entries.resize(static_cast<std::size_t>(kept));
            for (const auto& entry : entries) {
                moments.push_back(state);
                state.entries.push_back(entry);
            }
        } else {
            std::uint64_t count = last_included.index - state.last_included.index;
            bool held =
                count <= state.entries.size() &&
                state.entries[static_cast<std::size_t>(count) - 1].term == last_included.term;
            auto end = held ? state.entries.begin() + static_cast<std::ptrdiff_t>(count)
                            : state.entries.end();
            state.entries.erase(state.entries.begin(), end);
            state.last_included = last_included;
        }
        moments.push_back(std::move(state));
    }
};

/// What a replica in this state may write in one poll.
template <class S>
std::vector<StorageCall<S>> draw_poll(const Stored<S>& before, Random& random,
                                      std::uint64_t& number) {
    using Call = StorageCall<S>;
    std::vector<Call> calls;
    std::vector<Stored<S>> states{before};
    auto add = [&](Call call) {
        call.add_moments(states);
        calls.push_back(std::move(call));
    };
    bool new_term = before.term == Term{} || random.one_in(3);
    if (new_term) {
        bool votes = random.one_in(2);
        add({.kind = Call::save_vote,
             .term = {before.term.value + 1 + random.below(2)},
             .vote = votes ? std::optional(ReplicaId{1 + random.below(3)}) : std::nullopt});
    } else if (!before.voted_for && random.one_in(3)) {
        add({.kind = Call::save_vote, .term = before.term, .vote = ReplicaId{1 + random.below(3)}});
    }
    Term term = states.back().term;
    const LogPosition base = before.last_included;
    std::uint64_t held = before.entries.size();
    if (random.one_in(4)) {
        // Of what the log holds; or, a leader's snapshot, of what it does not.
        LogPosition at{term, base.index + 1 + random.below(held + 4)};
        if (held > 0 && !random.one_in(4)) {
            std::uint64_t count = 1 + random.below(held);
            at = {before.entries[static_cast<std::size_t>(count - 1)].term, base.index + count};
        }
        add({.kind = Call::compact, .last_included = at});
    }
    if (calls.empty() || !random.one_in(4)) {
        const Stored<S>& now = states.back();
        std::uint64_t size = now.entries.size();
        // Only what an older term's leader appended is ever replaced.
        std::uint64_t kept = new_term && size > 0 && random.one_in(2) ? random.below(size) : size;
        Call call{.kind = Call::append, .first = now.last_included.index + kept + 1};
        auto earlier = detail::transitions_in(now.entries);
        for (std::uint64_t left = 1 + random.below(5); left > 0; --left) {
            call.entries.push_back({term, draw_config<S>(random)});
            if (!random.one_in(4)) {
                earlier.push_back(draw_after<S>(earlier, random, ++number));
                detail::widen_id(earlier.back());
                call.entries.back().command = earlier.back();
            }
        }
        add(std::move(call));
    }
    return calls;
}

/// One storage, driven as a replica drives it, crashed in every way that its medium has, and
/// compared with what it must hold.
template <class S, class Medium>
class StorageTrial {
 public:
    using State = Stored<S>;
    using Place = typename Medium::Place;
    using Image = typename Medium::Image;
    using Pointer = decltype(std::declval<Medium&>().open(std::declval<Place&>()));

    explicit StorageTrial(Medium& medium) : medium_(medium) {}

    /// What is wrong; empty: nothing. Each seed is a poll.
    std::string run(const std::vector<std::uint64_t>& seeds) {
        trace_.clear();
        number_ = 0;
        Place place = medium_.make(Image{});
        std::string fault = drive(place, seeds);
        medium_.drop(place);
        return fault;
    }
    const std::string& trace() const { return trace_; }
    std::uint64_t crashes() const { return crashes_; }
    std::uint64_t damaged() const { return damaged_; }
    /// A transition that was loaded with a changed field, but with the same effect.
    const std::string& change() const { return change_; }
    /// Describes an overwrite of a file in which the medium could not simulate a crash.
    const std::string& overwrite() const { return overwrite_; }

 private:
    /// Opened and loaded, or why not.
    struct Loaded {
        Pointer storage = nullptr;
        std::optional<State> state = {};
        std::string refusal = {};
    };

    Loaded load(Place& place) {
        Loaded loaded;
        auto error = thrown_by([&] {
            loaded.storage =
                Watch::call("the Storage's open()", [&] { return medium_.open(place); });
            if (loaded.storage) loaded.state = WatchedStorage(*loaded.storage).load();
        });
        if (!loaded.state) loaded.refusal = error.value_or("open returned a null pointer");
        return loaded;
    }

    /// Whether it holds one of these, and what to say if not.
    std::string compare(const Loaded& loaded, const std::vector<State>& legal) {
        if (!loaded.state) return "it could not be opened: " + loaded.refusal + "\n";
        for (const State& state : legal) {
            if (!same_stored<S>(*loaded.state, state)) continue;
            if (change_.empty())
                change_ = changed_transition<S>(state.entries, loaded.state->entries);
            return {};
        }
        std::string text = "it loaded\n" + show_stored<S>(*loaded.state) +
                           "but should have loaded\n" + show_stored<S>(legal.front());
        if (legal.size() > 1)
            text += "which is the state at the last sync, or any later state up to\n" +
                    show_stored<S>(legal.back());
        const std::string change =
            changed_transition<S>(legal.back().entries, loaded.state->entries);
        return change.empty() ? text : text + "In that log, " + change + '\n';
    }

    std::string drive(Place& place, const std::vector<std::uint64_t>& seeds) {
        Loaded live;
        std::vector<State> moments{State{}};
        Random opening(seeds.empty() ? 0 : ~seeds.front());
        std::string fault = open(place, live, moments, opening);
        if (!fault.empty()) return "on an empty disk, " + fault;
        std::vector<Image> synced;
        for (std::uint64_t seed : seeds) {
            Random random(seed);
            for (const auto& call : draw_poll<S>(moments.back(), random, number_)) {
                fault = make_call(place, WatchedStorage(*live.storage), call, moments, random);
                if (!fault.empty()) return fault;
            }
            if (Medium::loses_power && random.one_in(12))
                return fail_a_sync(place, WatchedStorage(*live.storage), moments, random);
            if (random.one_in(6)) {
                fault = reopen(place, live, moments, random);
                if (!fault.empty()) return fault;
                continue;
            }
            fault = sync(place, WatchedStorage(*live.storage), moments, random);
            if (fault.empty()) fault = damage(synced, medium_.image(place), moments, random);
            if (!fault.empty()) return fault;
            synced.push_back(medium_.image(place));
        }
        return {};
    }

    std::string open(Place& place, Loaded& live, std::vector<State>& moments, Random& random) {
        medium_.before_call(place);
        live = load(place);
        std::string fault = compare(live, moments);
        if (fault.empty()) fault = crash_during("open() and load()", place, moments, random);
        if (fault.empty()) moments = {*live.state};
        return fault;
    }

    std::string reopen(Place& place, Loaded& live, std::vector<State>& moments, Random& random) {
        note("destroyed without a sync, and reopened");
        medium_.before_call(place);
        live.storage.reset();
        const std::string fault = crash_during("the destructor", place, moments, random);
        return fault.empty() ? open(place, live, moments, random) : fault;
    }

    std::string sync(Place& place, auto storage, std::vector<State>& moments, Random& random) {
        note("sync");
        medium_.before_call(place);
        if (!storage.sync()) return "sync returned false although the disk is healthy\n";
        std::string fault = crash_during("sync()", place, moments, random);
        if (!fault.empty()) return fault;
        moments = {moments.back()};
        fault = recover(medium_.after_power_loss(place, random), moments, random);
        return fault.empty() ? fault : "after a power loss just after sync, " + fault;
    }

    /// Recovers from crashes in the call that was made since the medium's before_call().
    std::string crash_during(const std::string& call, Place& place, const std::vector<State>& legal,
                             Random& random) {
        const auto found = medium_.interruptions(place, random);
        if (overwrite_.empty() && !found.untested_file.empty())
            overwrite_ = "during " + call + ", the storage overwrote " + found.untested_file;
        for (const auto& [what, image] : found.crashes) {
            const std::string fault = recover(image, legal, random);
            if (!fault.empty()) return "when " + what + " during " + call + ", " + fault;
        }
        return {};
    }

    std::string make_call(Place& place, auto storage, const StorageCall<S>& call,
                          std::vector<State>& moments, Random& random) {
        note(call.show());
        medium_.before_call(place);
        call.make(storage);
        call.add_moments(moments);
        for (auto& crash : medium_.crashes(place, random)) {
            std::string fault = recover(crash.second, moments, random);
            if (!fault.empty()) return "when " + crash.first + ", " + fault;
        }
        return {};
    }

    /// The storage says so, and nothing that an earlier sync promised is lost.
    std::string fail_a_sync(Place& place, auto storage, const std::vector<State>& moments,
                            Random& random) {
        note("sync, with an injected disk failure");
        medium_.fail_next_sync(place);
        if (storage.sync()) return "sync returned true although the disk's sync had failed\n";
        std::string fault = recover(medium_.after_power_loss(place, random), moments, random);
        return fault.empty() ? fault : "after a failed sync and a power loss, " + fault;
    }

    /// The storage must recover from this image, even if it crashes again while it does so.
    std::string recover(const Image& image, const std::vector<State>& legal, Random& random) {
        std::string fault = recover_once(image, legal, random);
        if (!fault.empty() || !Medium::loses_power) return fault;
        Place place = medium_.make(image);
        medium_.before_call(place);
        const Loaded recovering = load(place);
        const auto crashes = medium_.interruptions(place, random).crashes;
        if (crashes.empty()) return {};
        fault = recover_once(crashes.front().second, legal, random);
        if (fault.empty()) return {};
        return "and then " + crashes.front().first + " during its recovery, " + fault;
    }

    /// Comes back from a crash, twice, and goes on: what was torn must not get between.
    std::string recover_once(const Image& image, const std::vector<State>& legal, Random& random) {
        ++crashes_;
        Place place = medium_.make(image);
        std::string fault = recover_in(place, legal, random);
        medium_.drop(place);
        return fault;
    }

    std::string recover_in(Place& place, const std::vector<State>& legal, Random& random) {
        Loaded first = load(place);
        std::string fault = compare(first, legal);
        if (!fault.empty()) return fault;
        const std::vector<State> found{*first.state};
        if (Medium::loses_power) {
            // A replica acknowledges what it loaded without another sync.
            fault = compare_image(medium_.after_power_loss(place, random), found);
            if (!fault.empty())
                return "after it was opened and lost power again before any sync, " + fault;
        }
        first.storage.reset();
        Loaded again = load(place);
        fault = compare(again, found);
        if (!fault.empty()) return "after it was opened a second time, " + fault;
        std::vector<State> moments = found;
        WatchedStorage storage(*again.storage);
        std::string calls;
        for (const auto& call : draw_poll<S>(found.back(), random, number_)) {
            call.make(storage);
            call.add_moments(moments);
            calls += "    " + call.show() + "\n";
        }
        if (!storage.sync()) return "sync returned false although the disk is healthy\n";
        fault = compare_image(medium_.after_power_loss(place, random), {moments.back()});
        if (fault.empty()) return {};
        return "it recovered\n" + show_stored<S>(found.back()) + "then received the calls\n" +
               calls + "    sync\nand then" +
               (Medium::loses_power ? ", after a power loss, " : " ") + fault;
    }

    std::string compare_image(const Image& image, const std::vector<State>& legal) {
        Place place = medium_.make(image);
        std::string fault = compare(load(place), legal);
        medium_.drop(place);
        return fault;
    }

    /// A bit turns over in what was synced before the last sync: no crash does that, so to cut the
    /// log there would lose what was promised.
    std::string damage(const std::vector<Image>& synced, Image image,
                       const std::vector<State>& moments, Random& random) {
        if (synced.empty()) return {};
        Files files = Medium::files(image);
        Files old = Medium::files(synced[static_cast<std::size_t>(random.below(synced.size()))]);
        for (const auto& [name, bytes] : old) {
            // Only where a file went on behind these bytes can the storage know that they were
            // whole once.
            auto found = files.find(name);
            bool grew = found != files.end() && bytes.size() < found->second.size() &&
                        found->second.compare(0, bytes.size(), bytes) == 0;
            if (!grew || bytes.empty()) continue;
            auto at = static_cast<std::size_t>(random.below(bytes.size()));
            Medium::flip(image, name, at, static_cast<unsigned>(random.below(8)));
            ++damaged_;
            Place place = medium_.make(image);
            Loaded loaded = load(place);
            std::string fault = loaded.state ? compare(loaded, moments) : "";
            loaded.storage.reset();
            medium_.drop(place);
            if (fault.empty()) return {};
            return "byte " + std::to_string(at) + " of " + name +
                   ", which had been synced much earlier, was corrupted. The storage may refuse to "
                   "open in that case, but " +
                   fault;
        }
        return {};
    }

    void note(const std::string& what) { trace_ += "    " + what + "\n"; }

    Medium& medium_;
    std::uint64_t number_ = 0;
    std::uint64_t crashes_ = 0;
    std::uint64_t damaged_ = 0;
    std::string trace_;
    std::string change_;
    std::string overwrite_;
};

template <class S, class Medium>
Check check_storage_in(Medium& medium, ContractSettings settings) {
    SubjectTraits<S>::check();
    Watch watch;
    StorageTrial<S, Medium> trial(medium);
    Random random(settings.seed);
    for (std::uint64_t round = 0; round < settings.rounds; ++round) {
        std::vector<std::uint64_t> seeds;
        for (std::uint64_t left = 1 + random.below(settings.length); left > 0; --left) {
            seeds.push_back(random.next());
        }
        std::string fault = trial.run(seeds);
        if (fault.empty()) continue;
        shrink(seeds, 1, [&](const auto& candidate) { return !trial.run(candidate).empty(); });
        std::string least = trial.run(seeds);
        return {false, "The storage violates its contract: " + (least.empty() ? fault : least) +
                           "The calls so far:\n" + trial.trace()};
    }
    Check check = passed_check("check_storage", trial.crashes() > 0,
                               std::to_string(trial.crashes()) + " crashes, " +
                                   std::to_string(trial.damaged()) + " corrupted files");
    warn_of_lost_field(check, trial.change());
    if (!trial.overwrite().empty())
        add_warning(check.text,
                    trial.overwrite() +
                        " in place, without a journal. A crash at that moment may destroy synced "
                        "data, which only check_storage_on_memory_disk can test.");
    return check;
}

}  // namespace detail

/// Where check_storage has its directories, which it removes, and how much it does there.
struct StorageSettings {
    ContractSettings contract = {.rounds = 30, .length = 8};  ///< The number and size of the cases.
    std::filesystem::path parent =
        detail::default_parent();  ///< Where the check creates its directories.
};

/// A Storage must keep its promises through crashes: nothing synced is lost; what is loaded is what
/// the disk held at some moment since, with the last append there in part at most; torn ends are
/// cut, and what is written later is not lost behind them; and damage to what was synced is not
/// loaded as a shorter log. `open(directory)` gives a std::unique_ptr to your Storage; a null
/// pointer, or an exception from it or from load(), is a refusal, allowed for damaged files alone.
///
/// It sees from outside what a crash of the process leaves, and makes of it what a power loss may
/// leave of the call that was under way. It cannot see whether sync() reached the disk itself, nor
/// in which order sync() made its writes: see check_storage_on_memory_disk.
template <class S, class Open>
Check check_storage(Open open, StorageSettings settings = {}) {
    detail::DirectoryMedium<Open> medium(open, settings.parent);
    return detail::check_storage_in<S>(medium, settings.contract);
}

/// Checks that a Storage keeps all synced writes through crashes. The subject's `open` creates it.
template <class S>
Check check_storage(StorageSettings settings = {}) {
    static_assert(
        detail::SubjectTraits<S>::stores,
        "little_raft: check_storage without a factory requires a subject with Storage and open");
    return check_storage<S>([](const std::filesystem::path& place) { return S::open(place); },
                            settings);
}

/// Checks that a Storage keeps all synced writes through crashes and power losses. It also finds
/// missing syncs, tests syncs that fail, and crashes the Storage between any two writes, including
/// those of sync() and of a recovery. `open(MemoryDisk&)` returns a std::unique_ptr to your
/// Storage.
template <class S, class Open>
Check check_storage_on_memory_disk(Open open, ContractSettings settings = {.length = 8}) {
    detail::MemoryMedium<Open> medium(open);
    return detail::check_storage_in<S>(medium, settings);
}

}  // namespace little_raft::testing
