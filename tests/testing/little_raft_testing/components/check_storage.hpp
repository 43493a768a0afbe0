// The contract of a Storage: it keeps its promises through crashes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "../util/random.hpp"
#include "../util/warning.hpp"
#include "../util/watch.hpp"
#include "contract_basics.hpp"
#include "crash_media.hpp"
#include "drawn_messages.hpp"
#include "drawn_storage_calls.hpp"
#include "little_raft.hpp"

namespace little_raft::testing {

namespace detail {

template <class S, class Medium>
inline constexpr bool creates_log_in = SubjectTraits<S>::template creates_log<
    std::remove_reference_t<decltype(Medium::argument(std::declval<typename Medium::Place&>()))>>;

/// The files with which a new replica starts: none, or those of the subject's raft_create_log.
template <class S, class Medium>
typename Medium::Image image_of_new_log(Medium& medium) {
    auto place = medium.make({});
    if constexpr (creates_log_in<S, Medium>) S::raft_create_log(Medium::argument(place));
    auto image = medium.image(place);
    medium.drop(place);
    return image;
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
    static constexpr bool saves_snapshots = SubjectTraits<S>::template saves_snapshots_in<
        std::remove_reference_t<decltype(*std::declval<Pointer&>())>>;

    explicit StorageTrial(Medium& medium)
        : medium_(medium), new_log_(image_of_new_log<S>(medium)) {}

    /// A storage whose log is created in a step of its own must not also open without that step.
    bool opens_without_log() {
        if (!creates_log_in<S, Medium>) return false;
        Place place = medium_.make(Image{});
        const bool opens = load(place).state.has_value();
        medium_.drop(place);
        return opens;
    }

    /// What is wrong; empty: nothing. Each seed is a poll.
    std::string run(const std::vector<std::uint64_t>& seeds) {
        trace_.clear();
        number_ = 0;
        snapshots_ = {std::nullopt};
        Place place = medium_.make(new_log_);
        std::string fault = drive(place, seeds);
        medium_.drop(place);
        return fault;
    }
    const std::string& trace() const { return trace_; }
    std::uint64_t crashes() const { return crashes_; }
    std::uint64_t damaged() const { return damaged_; }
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
            if (!loaded.storage) return;
            State state{WatchedStorage(*loaded.storage).load()};
            if constexpr (saves_snapshots)
                WatchedStorage(*loaded.storage).load_raft_snapshot(state.snapshot);
            loaded.state = std::move(state);
        });
        if (!loaded.state) loaded.refusal = error.value_or("open returned a null pointer");
        return loaded;
    }

    /// Whether it holds one of these, and what to say if not.
    std::string compare(const Loaded& loaded, const std::vector<State>& legal) {
        if (!loaded.state) return "it could not be opened: " + loaded.refusal + "\n";
        for (const State& state : legal) {
            if (!same_stored<S>(*loaded.state, state)) continue;
            return saves_snapshots ? compare_snapshot(*loaded.state, legal) : "";
        }
        std::string text = "it loaded\n" + show_stored<S>(*loaded.state) +
                           "but should have loaded\n" + show_stored<S>(legal.front());
        if (legal.size() > 1)
            text += "which is the state at the last sync, or any later state up to\n" +
                    show_stored<S>(legal.back());
        if (loaded.state->last_included == legal.back().last_included)
            text += difference_line(within(
                "log", detail::first_difference(loaded.state->entries, legal.back().entries)));
        const std::string change =
            changed_transition<S>(legal.back().entries, loaded.state->entries);
        return change.empty() ? text : text + "In that log, " + change + '\n';
    }

    /// The snapshot may be ahead of the log or behind it, but must cover what the log has dropped.
    static std::string compare_snapshot(const State& loaded, const std::vector<State>& legal) {
        const LogPosition at = loaded.snapshot ? loaded.snapshot->last_included : LogPosition{};
        const std::string text = loaded.snapshot
                                     ? "it loaded a snapshot up to entry " + show_position(at)
                                     : "it loaded no snapshot";
        if (at.index < loaded.last_included.index)
            return text + ", although its log was compacted up to entry " +
                   show_position(loaded.last_included) + '\n';
        for (const State& state : legal)
            if (same_snapshot<S>(loaded.snapshot, state.snapshot)) return {};
        return text + ", which is neither the one at the last sync nor a later one\n";
    }

    std::string drive(Place& place, const std::vector<std::uint64_t>& seeds) {
        Loaded live;
        std::vector<State> moments{State{}};
        Random opening(seeds.empty() ? 0 : ~seeds.front());
        std::string fault = open(place, live, moments, opening);
        if (!live.state && !creates_log_in<S, Medium>)
            fault += "If its log must be created first, give the subject a raft_create_log.\n";
        if (!fault.empty()) return "on an empty disk, " + fault;
        std::vector<Image> synced;
        for (std::uint64_t seed : seeds) {
            Random random(seed);
            for (const auto& call :
                 draw_poll<S, saves_snapshots>(moments.back(), random, number_)) {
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
            if (fault.empty() && moments.back().snapshot) fault = damage_snapshot(place, random);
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
        call.template make<saves_snapshots>(storage);
        call.add_moments(moments);
        if (call.snapshot) snapshots_.push_back(call.snapshot);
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
        for (const auto& call : draw_poll<S, saves_snapshots>(found.back(), random, number_)) {
            call.template make<saves_snapshots>(storage);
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

    /// Any file may hold the snapshot, so each has a bit flipped in turn. The storage may refuse to
    /// open, and a replica notices a missing snapshot, but nothing would notice an altered one.
    std::string damage_snapshot(const Place& intact, Random& random) {
        for (const auto& [name, bytes] : Medium::files(medium_.image(intact))) {
            if (bytes.empty()) continue;
            Image image = medium_.image(intact);
            const std::size_t at = random.index(bytes.size());
            Medium::flip(image, name, at, static_cast<unsigned>(random.below(8)));
            ++damaged_;
            Place place = medium_.make(image);
            const std::optional<State> state = load(place).state;
            medium_.drop(place);
            const auto is_loaded = [&](const auto& saved) {
                return same_snapshot<S>(state->snapshot, saved);
            };
            if (state && std::none_of(snapshots_.begin(), snapshots_.end(), is_loaded))
                return "byte " + std::to_string(at) + " of " + name +
                       " was corrupted, and the storage loaded an altered snapshot\n";
        }
        return {};
    }

    void note(const std::string& what) { trace_ += "    " + what + "\n"; }

    Medium& medium_;
    Image new_log_;
    std::vector<decltype(State::snapshot)> snapshots_;  // All that this run has saved.
    std::uint64_t number_ = 0;
    std::uint64_t crashes_ = 0;
    std::uint64_t damaged_ = 0;
    std::string trace_;
    std::string overwrite_;
};

template <class S, class Medium>
Check check_storage_in(Medium& medium, ContractSettings settings) {
    SubjectTraits<S>::check();
    Watch watch;
    StorageTrial<S, Medium> trial(medium);
    if (trial.opens_without_log())
        return {false,
                "The storage violates its contract: it opened an empty disk, although "
                "raft_create_log had not been called. A replica on an unmounted volume would vote "
                "with an empty log.\n"};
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
    Check check = verdict_of("check_storage", trial.crashes() > 0,
                             std::to_string(trial.crashes()) + " crashes, " +
                                 std::to_string(trial.damaged()) + " corrupted files");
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
/// A Storage that SavesRaftSnapshots must also keep the snapshot that its log relies on, unaltered.
/// If the log has to be created before it can be opened, give the subject a `raft_create_log`.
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
