// Which pairs of features have really been exercised together.
#pragma once

#include "features.hpp"

namespace features {

class Pairs {
 public:
    /// Two features meet if both have an effect in the same run, at most so many seconds apart.
    static constexpr std::int64_t seconds_apart_max = 2;

    /// Throws if the run has noted a feature that is not in the list.
    void add(const Exercises& run) {
        for (const auto& [a, seconds_of_a] : run)
            for (const auto& [b, seconds_of_b] : run)
                if (a < b && !met_.contains({a, b}) && meet(seconds_of_a, seconds_of_b))
                    met_.emplace(find(a).name, find(b).name);
    }

    /// Of the possible pairs, rounded down.
    std::size_t percent_met() const { return 100 * list(true, true).size() / count_possible(); }
    bool has_impossible_pair() const { return !list(false, true).empty(); }

    bool lacks_pair_among(const Names& names) const {
        for (const std::string_view a : names)
            for (const std::string_view b : names)
                if (a < b && !met_.contains({a, b})) return true;
        return false;
    }

    std::string report() const {
        std::string text;
        for (const auto& [a, b] : list(false, false))
            text += fmt::format("impossible: {} with {}, because {}\n", a, b, why_impossible(a, b));
        for (const auto& [a, b] : list(false, true))
            text += fmt::format("listed as impossible, but met: {} with {}\n", a, b);
        for (const auto& [a, b] : list(true, false))
            text += fmt::format("missing: {} with {}\n", a, b);
        return text + fmt::format("{} of {} possible pairs of {} features have met\n",
                                  list(true, true).size(), count_possible(), all.size());
    }

 private:
    using Pair = std::pair<std::string_view, std::string_view>;

    static bool meet(const std::set<std::int64_t>& one, const std::set<std::int64_t>& other) {
        return std::any_of(one.begin(), one.end(), [&](std::int64_t second) {
            const auto near = other.lower_bound(second - seconds_apart_max);
            return near != other.end() && *near <= second + seconds_apart_max;
        });
    }

    std::vector<Pair> list(bool is_possible, bool has_met) const {
        std::vector<Pair> pairs;
        for (const Feature& a : all)
            for (const Feature& b : all)
                if (a.name < b.name && !why_impossible(a.name, b.name) == is_possible &&
                    met_.contains({a.name, b.name}) == has_met)
                    pairs.emplace_back(a.name, b.name);
        return pairs;
    }
    std::size_t count_possible() const {
        return list(true, true).size() + list(true, false).size();
    }

    std::set<Pair> met_;
};

}  // namespace features
