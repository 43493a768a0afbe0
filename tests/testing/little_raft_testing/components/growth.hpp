// Generates long runs that favour one kind of transition. A balanced generator keeps the state
// small, but some mistakes, such as depending on the order of a hash table, need a large state.
#pragma once

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../model/machine_comparison.hpp"
#include "../model/subject.hpp"
#include "../util/random.hpp"
#include "contract_basics.hpp"

namespace little_raft::testing::detail {

inline std::vector<std::string> words_in(const std::string& text) {
    std::vector<std::string> words(1);
    for (const char letter : text) {
        if (std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '-')
            words.back() += letter;
        else if (!words.back().empty())
            words.emplace_back();
    }
    return words;
}

/// The transitions whose printed form has a certain word in a certain place. That definition covers
/// the alternatives of a variant, flags, enumerations, operation codes and names alike.
struct TransitionKind {
    std::size_t place = 0;
    std::string word;

    bool includes(const std::string& shown) const {
        const std::vector<std::string> words = words_in(shown);
        return place < words.size() && words[place] == word;
    }
};

/// The kinds among these printed transitions. Places with few different words come first, because
/// they are the most likely to select the operation.
inline std::vector<TransitionKind> kinds_among(const std::vector<std::string>& samples) {
    constexpr std::size_t kinds_wanted = 20;
    std::vector<std::map<std::string, std::size_t>> counts;  // For each place.
    for (const std::string& sample : samples) {
        const std::vector<std::string> words = words_in(sample);
        counts.resize((std::max)(counts.size(), words.size()));
        for (std::size_t place = 0; place < words.size(); ++place) ++counts[place][words[place]];
    }
    // A later place that some transitions do not have belongs to a single operation.
    std::multimap<std::pair<bool, std::size_t>, std::size_t> places;
    for (std::size_t place = 0; place < counts.size(); ++place) {
        std::size_t present = 0;
        for (const auto& counted : counts[place]) present += counted.second;
        if (counts[place].size() > 1 && counts[place].size() <= samples.size() / 4)
            places.insert({{present < samples.size(), counts[place].size()}, place});
    }
    std::vector<TransitionKind> kinds;
    for (auto at = places.begin(); at != places.end() && kinds.size() < kinds_wanted; ++at)
        for (const auto& counted : counts[at->second]) kinds.push_back({at->second, counted.first});
    return kinds;
}

/// Returns nothing if the generator throws, as it may when every seat is taken, for example. A
/// balanced generator does not reach such a state, so that is no mistake.
template <class Draw>
auto draw_unless_exhausted(Draw draw) {
    std::optional<decltype(draw())> drawn;
    thrown_by([&] { drawn.emplace(draw()); });
    return drawn;
}

/// Every second run favours one of the kinds that made the printed state longest. The others take
/// all kinds in turn, because the subject may not print its state, or may have several containers.
template <class S>
class GrowthRuns {
 public:
    using Traits = SubjectTraits<S>;
    using T = typename Traits::T;

    /// `number` counts the generated transitions of the whole check.
    GrowthRuns(Random& random, std::uint64_t& number) : random_(random), number_(number) {}

    /// Favours a kind for between `length` and three times as many transitions, and then avoids it
    /// for a while. A container that has grown and shrunk differs the most from a restored one.
    std::vector<T> next(std::uint64_t length) {
        if (runs_ == 0) find_kinds();
        const std::size_t rank = runs_ % 2 == 0 ? runs_ / 2 % 2 : runs_ / 2;
        const TransitionKind* favoured = kinds_.empty() ? nullptr : &kinds_[rank % kinds_.size()];
        ++runs_;
        const std::uint64_t growing = length + random_.below(2 * length + 1);
        return draw_run(growing + random_.below(growing + 1), favoured, growing);
    }

 private:
    void find_kinds() {
        constexpr std::uint64_t samples = 100, trial_length = 20;
        std::vector<std::string> shown;
        for (const T& transition : draw_run(samples, nullptr, 0))
            shown.push_back(Traits::show(transition));
        std::multimap<std::size_t, TransitionKind, std::greater<>> by_growth;
        for (const TransitionKind& kind : kinds_among(shown)) {
            const std::vector<T> trial = draw_run(trial_length, &kind, trial_length);
            std::size_t size = 0;
            thrown_by([&] {
                const auto machine = machine_after<S>(trial);
                Traits::await_state(*machine);
                size = state_text<S>(*machine).size();
            });
            by_growth.emplace(size, kind);
        }
        for (const auto& ranked : by_growth) kinds_.push_back(ranked.second);
    }

    /// Some transitions are of any kind, because the favoured kind may depend on another one.
    std::vector<T> draw_run(std::uint64_t length, const TransitionKind* kind,
                            std::uint64_t growing) {
        const auto state = Traits::sees_state ? new_machine<S>() : nullptr;
        std::vector<T> run;
        while (run.size() < length) {
            if (state) Traits::await_state(*state);
            const std::optional<T> drawn = draw_unless_exhausted([&] {
                return draw(random_.one_in(8) ? nullptr : kind, run.size() < growing, state.get());
            });
            if (!drawn) break;
            run.push_back(*drawn);
            const LogPosition at{Term{1}, Index{run.size()}};
            // large_state_report() explains the exception.
            if (state && thrown_by([&] { apply_as_follower<S>(*state, *drawn, at); })) break;
        }
        return run;
    }

    T draw(const TransitionKind* kind, bool is_wanted, const typename Traits::M* state) {
        constexpr int attempts = 30;
        ++number_;
        for (int attempt = 1;; ++attempt) {
            T transition = Traits::transition(random_, number_, {}, state);
            if (!kind || attempt == attempts ||
                kind->includes(Traits::show(transition)) == is_wanted)
                return transition;
        }
    }

    Random& random_;
    std::uint64_t& number_;
    std::vector<TransitionKind> kinds_;
    std::size_t runs_ = 0;
};

/// Like draw_after(), in a round that may have grown the state.
template <class S, class T = typename SubjectTraits<S>::T>
std::optional<T> draw_in_round(bool has_grown, const std::vector<T>& earlier, Random& random,
                               std::uint64_t number) {
    const auto draw = [&] { return draw_after<S>(earlier, random, number); };
    return has_grown ? draw_unless_exhausted(draw) : std::optional<T>(draw());
}

/// Reports an exception or a broken invariant during a run, whose states no schedule reaches.
template <class S>
std::string large_state_report(std::vector<typename SubjectTraits<S>::T> run) {
    std::string what;
    const auto fails = [&](const auto& candidate) {
        std::string broken;
        const auto error = thrown_by([&] {
            const auto machine = new_machine<S>();
            for (std::size_t i = 0; i < candidate.size() && broken.empty(); ++i) {
                apply_as_follower<S>(*machine, candidate[i], {Term{1}, Index{i + 1}});
                SubjectTraits<S>::await_state(*machine);
                if constexpr (SubjectTraits<S>::has_invariant) broken = S::invariant(*machine);
            }
        });
        if (!error && broken.empty()) return false;
        what = error ? *error : "it broke the subject's invariant: " + broken;
        return true;
    };
    if (run.empty() || !fails(run)) return {};
    shrink(run, 1, fails);
    return "The state machine failed in a run that favours one kind of transition: " + what +
           ". The transitions:\n" + show_transitions<S>(run);
}

/// How many of a check's rounds grow the state. They come last, so that small cases fail first.
constexpr std::uint64_t growth_rounds_of(std::uint64_t rounds) { return rounds / 4; }

}  // namespace little_raft::testing::detail
