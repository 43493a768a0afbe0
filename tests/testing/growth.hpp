// Generates long runs that favour one kind of transition. A balanced generator keeps the state
// small, but some mistakes, such as depending on the order of a hash table, need a large state.
#pragma once

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "contract_basics.hpp"
#include "random.hpp"
#include "subject.hpp"

namespace little_raft::testing::detail {

inline std::vector<std::string> words_in(const std::string& text) {
    std::vector<std::string> words(1);
    for (const char letter : text) {
        if (std::isalnum(static_cast<unsigned char>(letter)) != 0)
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
    constexpr std::size_t kinds_wanted = 4;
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

/// Successive runs favour each kind in turn, because the kit cannot know which one adds data.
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
        const TransitionKind* favoured = kinds_.empty() ? nullptr : &kinds_[runs_ % kinds_.size()];
        ++runs_;
        const std::uint64_t growing = length + random_.below(2 * length + 1);
        return draw_run(growing + random_.below(growing + 1), favoured, growing);
    }

 private:
    void find_kinds() {
        constexpr std::uint64_t samples = 100;
        std::vector<std::string> shown;
        for (const T& transition : draw_run(samples, nullptr, 0))
            shown.push_back(Traits::show(transition));
        kinds_ = kinds_among(shown);
    }

    /// Some transitions are of any kind, because the favoured kind may depend on another one.
    std::vector<T> draw_run(std::uint64_t length, const TransitionKind* kind,
                            std::uint64_t growing) {
        const auto state = Traits::sees_state ? new_machine<S>() : nullptr;
        std::vector<T> run;
        while (run.size() < length) {
            if (state) Traits::await_state(*state);
            run.push_back(
                draw(random_.one_in(8) ? nullptr : kind, run.size() < growing, state.get()));
            if (state) apply_as_follower<S>(*state, run.back(), {Term{1}, Index{run.size()}});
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

/// How many of a check's rounds grow the state. They come last, so that small cases fail first.
constexpr std::uint64_t growth_rounds_of(std::uint64_t rounds) { return rounds / 4; }

}  // namespace little_raft::testing::detail
