// How a simulated cluster copes with a chosen load. node_load prints the figures of other loads.
#include <doctest/doctest.h>

#include "little_raft/node/testing/scenario.hpp"

namespace {

using namespace little_raft;
using namespace node::detail::simulation;

constexpr std::size_t leader = 0;  // See Load::replicas.

/// 2,000 such calls per second are the capacity.
Load costly(Load::Kind kind = Load::commands) { return {.kind = kind, .cost = 500us}; }

/// The load has so many times the capacity.
Scenario scenario_of(Load load, double times, Bandwidths bandwidths = {}, Duration lasts = 6s) {
    load.set_rate(times * load.capacity(bandwidths), lasts);
    Scenario scenario{{load}};
    scenario.setup.bandwidths = bandwidths;
    return scenario;
}

/// 200 such commands per second are the capacity.
Scenario limited_by(std::uint64_t Bandwidths::*limit, double times) {
    Bandwidths bandwidths;
    bandwidths.*limit = 2'000'000;
    return scenario_of({.command_bytes = 10'000}, times, bandwidths);
}

Figures run(const Scenario& scenario) {
    Figures figures = run_scenario(scenario);
    REQUIRE_MESSAGE(figures.broken_law.empty(), to_text(figures));
    return figures;
}

void check_all_answered(const Scenario& scenario) {
    const Figures figures = run(scenario);
    INFO(to_text(figures));
    for (const LoadFigures& load : figures.loads) CHECK(load.answered == load.calls);
    CHECK(figures.elections == 0);
}

}  // namespace

TEST_CASE("same_scenario_same_figures") {
    const Scenario scenario = limited_by(&Bandwidths::disk, 0.5);
    CHECK(to_text(run(scenario)) == to_text(run(scenario)));
}

TEST_CASE("each_limit_takes_its_time") {
    // Each burst is a second of work. The replicas do that work side by side.
    for (Scenario scenario : {scenario_of(costly(), 1), limited_by(&Bandwidths::disk, 1),
                              limited_by(&Bandwidths::link, 1)}) {
        Load& burst = scenario.loads[0];
        burst.calls = static_cast<std::uint64_t>(burst.per_second());
        burst.lasts = {};
        burst.replicas = {leader};
        const Figures figures = run(scenario);
        INFO(to_text(figures));
        CHECK(figures.loads[0].answered == burst.calls);
        CHECK(figures.loads[0].slowest > 950ms);
        CHECK(figures.loads[0].slowest < 1300ms);
    }
}

TEST_CASE("below_capacity_nothing_is_refused") {
    check_all_answered(scenario_of(costly(), 0.8));
    check_all_answered(scenario_of(costly(Load::keyed_commands), 0.8));
    check_all_answered(scenario_of(costly(Load::reads), 0.8));
    check_all_answered(limited_by(&Bandwidths::disk, 0.7));
    check_all_answered(limited_by(&Bandwidths::link, 0.7));
}

TEST_CASE("a_burst_that_fits_its_timeout_is_not_refused") {
    for (const std::size_t replica : {1U, 2U, 3U}) {
        Load burst = costly();
        burst.calls = 3'000;
        burst.replicas = {replica};
        check_all_answered({{burst}});
    }
}
