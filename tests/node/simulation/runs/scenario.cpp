// Runs a Scenario, and sums up its calls.
#include "scenario.hpp"

#include <fmt/ranges.h>

#include "counter_subject.hpp"
#include "steady_clients.hpp"

namespace little_raft::node::detail::simulation {

inline Duration percentile_of(const std::vector<Duration>& times, std::size_t percent) {
    LITTLE_RAFT_ASSERT(std::is_sorted(times.begin(), times.end()), "the times are sorted");
    return times.empty() ? Duration{} : times[(times.size() - 1) * percent / 100];
}

inline void count_answer(const SteadyClients& clients, const SteadyClients::Record& call,
                         LoadFigures& figures) {
    const Duration after = call.ended - clients.began;
    if (after < clients.load.duration)
        figures.answered_per_second += 1 / to_seconds(clients.load.duration);
    ++figures.answered;
    ++figures.answered_by_replica[call.replica];
    const auto second = static_cast<std::size_t>(after / 1s);
    figures.answered_by_second.resize(std::max(figures.answered_by_second.size(), second + 1));
    figures.slowest_by_second.resize(figures.answered_by_second.size());
    ++figures.answered_by_second[second];
    figures.slowest_by_second[second] =
        std::max(figures.slowest_by_second[second], call.ended - call.began);
}

inline LoadFigures sum_up(const SteadyClients& clients, const Bandwidths& bandwidths) {
    using Record = SteadyClients::Record;
    LoadFigures figures{.calls = clients.records().size(),
                        .capacity = clients.load.capacity(bandwidths)};
    std::vector<Duration> answers, refusals;
    for (const Record& call : clients.records()) {
        figures.answered_by_replica.try_emplace(call.replica);
        figures.unknown += call.outcome == Record::unknown;
        if (call.outcome == Record::not_done) refusals.push_back(call.ended - call.began);
        if (call.outcome != Record::answered) {
            figures.last_failure = call.began - clients.began;
            continue;
        }
        answers.push_back(call.ended - call.began);
        count_answer(clients, call, figures);
    }
    std::sort(answers.begin(), answers.end());
    std::sort(refusals.begin(), refusals.end());
    figures.not_done = refusals.size();
    figures.median = percentile_of(answers, 50);
    figures.p99 = percentile_of(answers, 99);
    figures.slowest = percentile_of(answers, 100);
    figures.median_refusal = percentile_of(refusals, 50);
    return figures;
}

/// Runs the loads in the simulation's thread, and waits for their backlog to drain. The usual laws
/// hold, but the caller judges the figures.
class ScenarioRun {
 public:
    explicit ScenarioRun(const Scenario& scenario) : scenario_(scenario) {}

    Figures run() {
        cluster_.wait_until_begun();
        slow_down_saves();
        world_.scheduler.after(scenario_.shift.after, [this] { shift_latencies(); });
        const Term first_term = latest_term();
        figures_.first_leader = cluster_.find(0).id;
        sample();
        Duration longest = {};
        for (const Load& load : scenario_.loads) {
            loads_.emplace_back(cluster_, load);
            longest = std::max(longest, load.duration);
        }
        world_.scheduler.after(longest + 3s, [this] { call_afterwards(); });
        cluster_.run_for(longest + 3s + sample_gap);
        cluster_.run_until([this] { return has_drained(); }, drain_time_max);
        figures_.elections = latest_term().value - first_term.value;
        figures_.saves = world_.reached["a save"];
        std::sort(reads_afterwards_.begin(), reads_afterwards_.end());
        figures_.read_afterwards = reads_afterwards_.back();
        figures_.read_on_majority = reads_afterwards_[reads_afterwards_.size() / 2];
        figures_.peak_backlog = world_.ledger.peak_backlog();
        for (const SteadyClients& load : loads_)
            figures_.loads.push_back(sum_up(load, scenario_.setup.bandwidths));
        figures_.broken_law = world_.verdict.text();
        return figures_;
    }

 private:
    static constexpr Duration sample_gap = 50ms, drain_time_max = 300s;

    void slow_down_saves() {
        if (!scenario_.saver) {
            for (Computer& at : cluster_.computers) at.next_save_takes = scenario_.first_save_takes;
            return;
        }
        Computer& saver = SteadyClients::find(cluster_, *scenario_.saver);
        saver.next_save_takes = scenario_.first_save_takes;
        world_.scheduler.after(1s, [this, &saver] { cluster_.clients.snapshot(saver, 60s); });
    }

    void shift_latencies() {
        world_.wires.least_latency += scenario_.shift.link;
        for (Computer& computer : cluster_.computers)
            computer.volume.least_latency += scenario_.shift.disk;
    }

    Term latest_term() const {
        Term latest;
        for (const Computer& computer : cluster_.computers)
            latest = std::max(latest, computer.status().raft.term);
        return latest;
    }

    bool has_drained() const {
        return !cluster_.clients.has_open_calls() &&
               std::all_of(cluster_.computers.begin(), cluster_.computers.end(),
                           [](auto& computer) { return computer.unapplied_entries() == 0; });
    }

    void sample() {
        for (const Computer& computer : cluster_.computers) {
            figures_.peak_unapplied_entries =
                std::max(figures_.peak_unapplied_entries, computer.unapplied_entries());
            figures_.peak_kept_answer_bytes =
                std::max(figures_.peak_kept_answer_bytes, computer.kept_answer_bytes());
        }
        world_.scheduler.after(sample_gap, [this] { sample(); });
    }

    void call_afterwards() {
        auto measure = [this](Duration& slowest) {
            return [this, &slowest, began = world_.scheduler.now()](bool is_answered) {
                slowest = is_answered ? std::max(slowest, world_.scheduler.now() - began)
                                      : Duration::max();
            };
        };
        for (std::size_t place = 0; Computer & computer : cluster_.computers) {
            cluster_.clients.submit(computer, world_.draw_command(), 60s,
                                    measure(figures_.command_afterwards));
            cluster_.clients.read(computer, 60s, measure(reads_afterwards_[place++]));
        }
    }

    const Scenario& scenario_;
    const Subject subject_ = counter_subject();
    Figures figures_;
    SimulatedCluster cluster_{subject_, {scenario_.seed, scenario_.setup, {}}, false};
    World& world_ = cluster_.world;
    std::deque<SteadyClients> loads_;
    std::vector<Duration> reads_afterwards_ = std::vector<Duration>(cluster_.computers.size());
};

inline std::string in_milliseconds(Duration time) {
    return time == Duration::max() ? "no answer" : fmt::format("{:.1f} ms", 1e3 * to_seconds(time));
}

inline std::string to_text(const LoadFigures& load) {
    std::vector<std::string> by_replica;
    for (const auto& [id, answered] : load.answered_by_replica)
        by_replica.push_back(fmt::format("{}: {}", id.value, answered));
    std::vector<Duration::rep> slowest;
    for (const Duration time : load.slowest_by_second) slowest.push_back(time / 1ms);
    return fmt::format(
        "{} calls: {} answered, {} not done, {} unknown ({:.1f}%)\n"
        "  answered per second: {:.0f}, or {:.1f}% of the capacity\n"
        "  answers took: median {}, p99 {}, slowest {}; refusals: median {}\n"
        "  answers by replica: {}\n"
        "  answers by second: {}\n"
        "  slowest by second, in ms: {}\n",
        load.calls, load.answered, load.not_done, load.unknown, 100 * load.share_unknown(),
        load.answered_per_second, 100 * load.share_of_capacity(), in_milliseconds(load.median),
        in_milliseconds(load.p99), in_milliseconds(load.slowest),
        in_milliseconds(load.median_refusal), fmt::join(by_replica, ", "),
        fmt::join(load.answered_by_second, " "), fmt::join(slowest, " "));
}

Figures run_scenario(const Scenario& scenario) { return ScenarioRun(scenario).run(); }

std::string to_text(const Figures& figures) {
    std::string text;
    if (!figures.broken_law.empty()) text = "Invariant violated: " + figures.broken_law + "\n";
    for (const LoadFigures& load : figures.loads) text += to_text(load);
    return text + fmt::format(
                      "replica {} led at first; {} elections, {} saves\n"
                      "peaks: a backlog of {} commands, {} unapplied entries, {} bytes of kept "
                      "answers\n"
                      "3 s after the load: a command {}, a read {} ({} on a majority)\n",
                      figures.first_leader.value, figures.elections, figures.saves,
                      figures.peak_backlog, figures.peak_unapplied_entries,
                      figures.peak_kept_answer_bytes, in_milliseconds(figures.command_afterwards),
                      in_milliseconds(figures.read_afterwards),
                      in_milliseconds(figures.read_on_majority));
}

}  // namespace little_raft::node::detail::simulation
