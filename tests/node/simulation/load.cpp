// Gives a simulated cluster one load, and prints how it copes. Time is virtual, so the same
// arguments always print the same figures.
//
//     node_load [NAME=NUMBER]...    for example: node_load rate=20000 apply_us=500 at=0
#include <iostream>

#include "little_raft/node/util/numbers.hpp"
#include "runs/scenario.hpp"

using namespace little_raft;
using namespace node::detail::simulation;

namespace {

struct Arguments {
    Scenario scenario;
    Load load{.duration = 6s, .cost = 500us};
    std::uint64_t rate = 1'000, burst = 0, kind = Load::commands, light_rate = 0;
};

struct Setting {
    const char* name;
    const char* meaning;
    std::function<void(std::uint64_t)> set;
};

template <class Number>
auto into(Number& number) {
    return [&number](std::uint64_t value) { number = static_cast<Number>(value); };
}
auto into(Duration& time, Duration unit) {
    return [&time, unit](std::uint64_t value) { time = unit * static_cast<Duration::rep>(value); };
}

std::vector<Setting> settings_of(Arguments& to) {
    Load& load = to.load;
    Setup& setup = to.scenario.setup;
    LatencyShift& shift = to.scenario.shift;
    return {{"rate", "calls per second, in all (1000)", into(to.rate)},
            {"seconds", "of the load (6)", into(load.duration, 1s)},
            {"burst", "so many calls at once, instead of a rate", into(to.burst)},
            {"pause_ms", "the calls of such a period come at once", into(load.pause, 1ms)},
            {"kind", "0 commands, 1 keyed commands, 2 reads, 3 watches", into(to.kind)},
            {"at", "a replica that gets calls; 0 is the leader; may be repeated (all)",
             [&load](std::uint64_t target) {
                 load.replicas.push_back(testing::detail::as_size(target));
             }},
            {"light_rate", "commands per second of a second load, on all replicas",
             into(to.light_rate)},
            {"apply_us", "the time of an apply or a read (500)", into(load.cost, 1us)},
            {"command_bytes", "of padding", into(load.command_bytes)},
            {"answer_bytes", "of padding", into(load.answer_bytes)},
            {"timeout_ms", "of a call (2000)", into(load.timeout, 1ms)},
            {"disk", "bytes per second (no limit)", into(setup.bandwidths.disk)},
            {"link", "bytes per second (no limit)", into(setup.bandwidths.link)},
            {"disk_ms", "latency", into(setup.disk_latency, 1ms)},
            {"link_ms", "latency, one way", into(setup.link_latency, 1ms)},
            {"shift_ms", "when the next two are added to those", into(shift.after, 1ms)},
            {"shift_disk_ms", "latency", into(shift.disk, 1ms)},
            {"shift_link_ms", "latency, one way", into(shift.link, 1ms)},
            {"speed", "of the next computer, in percent; may be repeated (100)",
             [&setup](std::uint64_t percent) {
                 setup.speeds.push_back(static_cast<double>(percent) / 100);
             }},
            {"save_ms", "the time of each replica's first save",
             into(to.scenario.first_save_takes, 1ms)},
            {"members", "of the cluster (3)", into(setup.initial_members)},
            {"heartbeat_ms", "see NodeOptions", into(setup.heartbeat, 1ms)},
            {"election_ms", "see NodeOptions", into(setup.election_timeout, 1ms)},
            {"snapshot_every", "see NodeOptions", into(setup.snapshot_every)},
            {"log_bytes_max", "see NodeOptions", into(setup.log_bytes_max)},
            {"waiting_bytes_max", "see NodeOptions", into(setup.waiting_bytes_max)},
            {"batch_bytes", "see Tuning", into(setup.tuning.batch_bytes)},
            {"in_flight_max", "see Tuning", into(setup.tuning.in_flight_max)},
            {"in_flight_bytes_max", "see Tuning", into(setup.tuning.in_flight_bytes_max)},
            {"controls_overload", "see Tuning (1)", into(setup.tuning.controls_overload)},
            {"seed", "of all that is random (1)", into(to.scenario.seed)}};
}

bool take(std::string_view argument, const std::vector<Setting>& settings) {
    for (const Setting& setting : settings) {
        const std::string prefix = std::string(setting.name) + '=';
        if (!argument.starts_with(prefix)) continue;
        const std::string text(argument.substr(prefix.size()));
        const auto number =
            text == "0" ? std::optional<std::uint64_t>(0) : node::detail::to_positive(text);
        if (number) setting.set(*number);
        return number.has_value();
    }
    return false;
}

Scenario scenario_of(Arguments given) {
    Load& load = given.load;
    Load light{.cost = load.cost, .timeout = load.timeout};
    light.set_rate(static_cast<double>(given.light_rate), load.duration);
    load.kind = static_cast<Load::Kind>(given.kind);
    load.set_rate(static_cast<double>(given.rate), load.duration);
    if (given.burst > 0) {
        load.calls = given.burst;
        load.duration = {};
    }
    given.scenario.loads = {load};
    if (light.calls > 0) given.scenario.loads.push_back(light);
    return given.scenario;
}

}  // namespace

int main(int argc, char** argv) {
    Arguments given;
    const std::vector<Setting> settings = settings_of(given);
    const bool are_known = std::all_of(
        argv + 1, argv + argc, [&](const char* argument) { return take(argument, settings); });
    if (!are_known || given.kind > Load::watches || given.scenario.setup.initial_members == 0) {
        std::cerr << "Usage: node_load [NAME=NUMBER]...\n";
        for (const Setting& setting : settings)
            std::cerr << fmt::format("  {:20} {}\n", setting.name, setting.meaning);
        return 2;
    }
    const Figures figures = run_scenario(scenario_of(given));
    std::cout << to_text(figures);
    return figures.broken_law.empty() ? 0 : 1;
}
