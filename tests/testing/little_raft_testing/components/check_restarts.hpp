// The contract of a machine's own files: after a crash they hold its last snapshot and, if it keeps
// its state, a state together with its position. A Storage may hold the snapshot in its place.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "../util/random.hpp"
#include "../util/watch.hpp"
#include "buffered_machine.hpp"
#include "check_storage.hpp"
#include "contract_basics.hpp"
#include "crash_media.hpp"
#include "little_raft.hpp"

namespace little_raft::testing {

namespace detail {

/// One machine, driven as a replica drives it, and started again from what each crash would leave.
template <class S, class Medium>
class RestartTrial {
 public:
    RestartTrial(Medium& medium, typename Medium::Image initial)
        : medium_(medium), initial_(std::move(initial)) {}

    /// What is wrong; empty: nothing. Each seed is a call of the machine.
    std::string run(const std::vector<std::uint64_t>& seeds) {
        Place place = medium_.make(initial_);
        std::string fault = drive(place, seeds);
        medium_.drop(place);
        return fault;
    }
    const std::string& trace() const { return trace_; }
    const std::string& difference() const { return comparison_.lines; }
    std::uint64_t crashes() const { return crashes_; }
    bool has_saved_a_change() const {
        return !Traits::equal(*model_at(Traits::keeps_own_state ? last() : promised_),
                              *model_at({}));
    }

 private:
    using Traits = SubjectTraits<S>;
    using M = typename Traits::M;
    using Place = typename Medium::Place;
    using Image = typename Medium::Image;

    /// Terms rise along the log, so that a term which is not stored shows.
    static LogPosition position_of(Index index) { return {Term{(index.value + 2) / 3}, index}; }
    static Membership members_at(Index index) { return {{{ReplicaId{index.value}, "an address"}}}; }
    Index last() const { return Index{log_.size()}; }

    std::vector<ApplyResult> apply(M& machine, Index after, Index end) const {
        std::vector<ApplyResult> results;
        for (; after < end; ++after)
            results.push_back(apply_as_follower<S>(
                machine, log_[static_cast<std::size_t>(after.value)], position_of(after + 1)));
        return results;
    }
    auto model_at(Index index) const {
        auto model = new_machine<S>();
        apply(*model, {}, index);
        return model;
    }

    std::string drive(Place& place, const std::vector<std::uint64_t>& seeds) {
        random_ = Random(seeds.empty() ? 0 : ~seeds.front());
        std::string fault = recover(initial_);
        if (!fault.empty()) return "on an empty disk, " + fault;
        auto machine = medium_.open(place);
        for (std::uint64_t seed : seeds) {
            Random random(seed);
            Index promised_before = promised_;
            if constexpr (Medium::loses_power) medium_.before_call(place);
            call(*machine, random);
            if constexpr (Medium::loses_power) {
                for (auto& [when, image] : medium_.crashes(place, random)) {
                    fault = recover(image, promised_before);
                    if (!fault.empty()) return "when " + when + ", " + fault;
                }
            }
            // A directory cannot be copied while a thread of the machine may be writing to it.
            if (!Medium::loses_power && may_be_writing_) continue;
            fault = recover(medium_.after_power_loss(place, random), promised_);
            if (!fault.empty()) return "after a crash following the last call, " + fault;
        }
        return destroy(machine, place);
    }

    std::string destroy(auto& machine, Place& place) {
        if constexpr (Medium::loses_power) medium_.before_call(place);
        machine.reset();
        if constexpr (Medium::loses_power) {
            for (const auto& [what, image] : medium_.interruptions(place, random_).crashes) {
                const std::string fault = recover(image, promised_);
                if (!fault.empty()) return "when " + what + " during its destructor, " + fault;
            }
        }
        const std::string fault = recover(medium_.image(place), promised_);
        return fault.empty() ? fault : "after it was destroyed and reopened, " + fault;
    }

    void call(M& machine, Random& random) {
        if constexpr (Traits::snapshotting) {
            if (random.one_in(8)) return install(machine, random);
            if (!saving_ && promised_ < last() && random.one_in(4)) return save(machine);
        }
        if constexpr (Traits::background) {
            if (saving_ && random.one_in(3)) {
                trace_ += "    sync_snapshot, until the snapshot is saved\n";
                Traits::await_snapshot(machine);
                promised_ = *std::exchange(saving_, {});
                may_be_writing_ = false;
                return;
            }
        }
        log_.push_back(draw_after<S>(log_, random, log_.size() + 1));
        note("apply_transition of " + Traits::show(log_.back()));
        apply(machine, last() - 1, last());
    }

    void save(M& machine) {
        note("create_snapshot");
        Traits::begin_snapshot(machine, position_of(last()), members_at(last()));
        if constexpr (Traits::background) {
            saving_ = last();
            may_be_writing_ = true;
        } else {
            promised_ = last();
        }
    }

    /// A leader's snapshot, of some transitions that this machine never sees.
    void install(M& machine, Random& random) {
        for (std::uint64_t left = 1 + random.below(3); left > 0; --left)
            log_.push_back(draw_after<S>(log_, random, log_.size() + 1));
        note("set_snapshot");
        typename Traits::Given snapshot{position_of(last()), {}};
        snapshot.data =
            create_snapshot<S>(*model_at(last()), position_of(last()), members_at(last()));
        if constexpr (Traits::keeps_membership) snapshot.membership = members_at(last());
        machine.set_snapshot(snapshot);
        saving_.reset();
        installed_ = promised_ = last();
    }

    /// The machine must start from this image, even if it crashes again while it does so.
    /// `promised`: the log may have been cut up to there.
    std::string recover(const Image& image, Index promised = {}) {
        std::string fault = recover_once(image, promised);
        if (!fault.empty() || !Medium::loses_power) return fault;
        Place place = medium_.make(image);
        medium_.before_call(place);
        auto machine = medium_.open(place);
        if (machine) restore(*machine);
        const auto crashes = medium_.interruptions(place, random_).crashes;
        if (crashes.empty()) return {};
        fault = recover_once(crashes.front().second, promised);
        if (fault.empty()) return {};
        return "and after a restart during which " + crashes.front().first + ", " + fault;
    }

    /// Makes the calls with which a replica starts a machine.
    static void restore(M& machine) {
        [[maybe_unused]] LogPosition kept;
        if constexpr (Traits::keeps_own_state) kept = machine.get_durable_position();
        if constexpr (Traits::snapshotting) {
            auto snapshot = machine.get_snapshot();
            if (snapshot && kept.index < snapshot->last_included.index)
                machine.set_snapshot(*snapshot);
        }
    }

    std::string recover_once(const Image& image, Index promised) {
        ++crashes_;
        Place place = medium_.make(image);
        std::string fault;
        auto error = thrown_by([&] {
            auto machine = Watch::call("the machine's open()", [&] { return medium_.open(place); });
            fault = machine ? resume(*machine, promised) : "it could not be opened";
        });
        medium_.drop(place);
        return error.value_or(fault);
    }

    /// Does what a replica does at its start, and then applies the rest of the log.
    std::string resume(M& machine, [[maybe_unused]] Index promised) {
        auto is_in_log = [&](LogPosition at) {
            return at.index <= last() && at == position_of(at.index);
        };
        LogPosition kept;
        if constexpr (Traits::keeps_own_state) kept = machine.get_durable_position();
        if (!is_in_log(kept))
            return "its durable position is entry " + show_position(kept) +
                   ", which it was never given";
        if constexpr (Traits::snapshotting) {
            auto snapshot = machine.get_snapshot();
            LogPosition at = snapshot ? snapshot->last_included : LogPosition{};
            if (at.index < promised || !is_in_log(at))
                return "its snapshot ends at entry " + show_position(at) +
                       ", although the snapshot up to entry " +
                       show_position(position_of(promised)) + " was already durable";
            // The replica's log does not reach a leader's snapshot.
            if (at.index < installed_ && installed_ <= kept.index)
                return "it has the state of an installed snapshot, but has not saved that snapshot";
            if (snapshot && !is_right(*snapshot))
                return "its snapshot up to entry " + show_position(at) +
                       " differs from the one that it was asked to save";
            if (kept.index < at.index) machine.set_snapshot(*snapshot);
            kept = (std::max)(kept, at);
        }
        return catch_up(machine, kept);
    }

    /// Compares the machine, which claims to be at `kept`, with one that has never restarted.
    std::string catch_up(M& machine, LogPosition kept) {
        const auto model = model_at(kept.index);
        if (comparison_.differ<S>(machine, *model))
            return "its state does not match its position, entry " + show_position(kept);
        const std::vector<typename Traits::T> rest(
            log_.begin() + static_cast<std::ptrdiff_t>(kept.index.value), log_.end());
        const std::vector<ApplyResult> actual = apply(machine, kept.index, last());
        const std::vector<ApplyResult> expected = apply(*model, kept.index, last());
        if (comparison_.differ<S>(machine, *model))
            return "its state diverges when the rest of the log is applied";
        if (comparison_.results_differ<S>(rest, actual, expected))
            return "it returns a different result when the rest of the log is applied";
        return {};
    }

    bool is_right(const typename Traits::Given& snapshot) {
        Index index = snapshot.last_included.index;
        if constexpr (Traits::keeps_membership)
            if (!same(snapshot.membership, members_at(index))) return false;
        auto restored = new_machine<S>();
        restored->set_snapshot(snapshot);
        return !comparison_.differ<S>(*restored, *model_at(index));
    }

    void note(const std::string& what) {
        trace_ += "    " + what + " at " + show_position(position_of(last())) + "\n";
    }

    Medium& medium_;
    Image initial_;  // The files before the first start.
    std::vector<typename Traits::T> log_;
    Index promised_;               // The latest snapshot that the machine has called durable.
    Index installed_;              // The latest that it was given.
    std::optional<Index> saving_;  // The one in the background.
    bool may_be_writing_ = false;  // Also after that one was given up.
    Random random_{0};             // Chooses the crashes while the machine starts and ends.
    std::uint64_t crashes_ = 0;
    std::string trace_;
    MachineComparison comparison_;
};

template <class S, class Medium>
Check check_restarts_in(Medium& medium, const typename Medium::Image& initial,
                        ContractSettings settings) {
    using Trial = RestartTrial<S, Medium>;
    static_assert(SubjectTraits<S>::keeps_own_state || SubjectTraits<S>::snapshotting,
                  "little_raft: check_restarts requires a state machine that persists its own "
                  "state or takes snapshots");
    Watch watch;
    Random random(settings.seed);
    std::uint64_t crashes = 0;
    bool has_tested = false;
    for (std::uint64_t round = 0; round < settings.rounds; ++round) {
        std::vector<std::uint64_t> seeds;
        for (std::uint64_t left = 1 + random.below(settings.length); left > 0; --left)
            seeds.push_back(random.next());
        std::string text;
        auto fails = [&](const std::vector<std::uint64_t>& calls) {
            Trial trial(medium, initial);
            std::string fault = trial.run(calls);
            crashes += trial.crashes();
            has_tested = has_tested || trial.has_saved_a_change();
            if (!fault.empty())
                text = fault + ". The calls so far:\n" + trial.trace() + trial.difference();
            return !fault.empty();
        };
        if (!fails(seeds)) continue;
        shrink(seeds, 1, fails);
        return {false, "The state machine does not survive a restart: " + text};
    }
    return verdict_of("check_restarts", has_tested, std::to_string(crashes) + " crashes");
}

/// `Opened` is what `open` returns a pointer to: the machine, or a Storage that saves its
/// snapshots.
template <class S, template <class> class Medium, class Opened, class Open>
Check check_restarts_of(Open open, ContractSettings settings, const auto&... medium_arguments) {
    using Traits = SubjectTraits<S>;
    Traits::check();
    if constexpr (Traits::template saves_snapshots_in<Opened>) {
        auto open_machine = open_with_storage<S>(open);
        Medium<decltype(open_machine)> medium(open_machine, medium_arguments...);
        return check_restarts_in<BufferedSubject<S>>(medium, image_of_new_log<S>(medium), settings);
    } else {
        static_assert(!Traits::snapshotting || Traits::keeps_snapshot,
                      "little_raft: a state machine without get_snapshot has no files, so give "
                      "check_restarts a function that opens a Storage with save_raft_snapshot");
        auto open_machine = open_buffered<S>(open);
        Medium<decltype(open_machine)> medium(open_machine, medium_arguments...);
        return check_restarts_in<Buffered<S>>(medium, {}, settings);
    }
}

template <class Open, class Place>
using OpenedBy = std::remove_reference_t<decltype(*std::declval<Open&>()(std::declval<Place&>()))>;

}  // namespace detail

/// A machine must find in its files what a replica counts on after a crash: the last snapshot that
/// it called durable, or a later one. If it keeps its own state, that must be the state of the
/// position that it reports. `open(directory)` gives a std::unique_ptr to your machine, or to your
/// Storage if that SavesRaftSnapshots for the machine.
///
/// It sees what the end of the process leaves between two calls. For crashes inside a call, and for
/// power losses, see check_restarts_on_memory_disk.
template <class S, class Open>
Check check_restarts(Open open, const StorageSettings& settings = {}) {
    using Opened = detail::OpenedBy<Open, const std::filesystem::path>;
    return detail::check_restarts_of<S, detail::DirectoryMedium, Opened>(open, settings.contract,
                                                                         settings.parent);
}

/// Like check_restarts, but also with power losses and crashes inside calls, including the
/// machine's start and its destructor. `open(MemoryDisk&)` returns a std::unique_ptr to your
/// machine or Storage. It must use that disk only while the kit calls it, and not from another
/// thread.
template <class S, class Open>
Check check_restarts_on_memory_disk(Open open, ContractSettings settings = {.length = 12}) {
    using Opened = detail::OpenedBy<Open, MemoryDisk>;
    return detail::check_restarts_of<S, detail::MemoryMedium, Opened>(open, settings);
}

}  // namespace little_raft::testing
