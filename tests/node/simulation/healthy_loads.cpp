// Checks that the overload control seldom harms a healthy load, which is a load that the cluster
// keeps up with when the control is off. A burst looks like an overload for its first round trip,
// so no control spares all healthy loads. This program therefore judges the share of harmed loads.
#include <iostream>

#include "load_shapes.hpp"

using namespace load_shapes;

constexpr std::uint64_t seeds = 300;
constexpr std::uint64_t harmed_percent_max = 2;

static bool is_healthy(Scenario scenario) {
    scenario.setup.tuning.controls_overload = false;
    const Figures figures = run_scenario(scenario);
    if (!figures.broken_law.empty())  // An overload may break the bounds that the control keeps.
        std::cout << fmt::format("seed {}, without the control: {}\n", scenario.seed,
                                 figures.broken_law);
    return figures.broken_law.empty() && keeps_up(scenario, figures);
}

static bool loses_a_call(const LoadFigures& load) { return load.answered < load.calls; }

int main() {
    std::uint64_t healthy = 0, harmed = 0;
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        const Scenario scenario = load_shapes::draw(seed);
        if (!is_healthy(scenario)) continue;
        ++healthy;
        const Figures figures = run_scenario(scenario);
        if (!figures.broken_law.empty()) {
            std::cout << describe(scenario, figures) << figures.broken_law << '\n';
            return 1;
        }
        if (std::any_of(figures.loads.begin(), figures.loads.end(), loses_a_call)) {
            ++harmed;
            std::cout << describe(scenario, figures) << std::endl;
        }
    }
    std::cout << fmt::format("{} of {} loads are healthy, and at least a third must be.\n", healthy,
                             seeds)
              << fmt::format("{} of the healthy loads lost a call, and at most {}% may.\n", harmed,
                             harmed_percent_max);
    return 3 * healthy >= seeds && 100 * harmed <= harmed_percent_max * healthy ? 0 : 1;
}
