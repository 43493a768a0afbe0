// A simulated run in which steady clients call throughout, and steps disturb the cluster.
#pragma once

#include "little_raft/node/testing/steps/finale.hpp"
#include "little_raft/node/testing/steps/steps.hpp"
#include "load_laws.hpp"

namespace little_raft::node::detail::simulation {

/// The throughput must return after the steps, and again while one replica of at least three stays
/// down. LoadLaws judges it. The run is driven by the simulation's thread.
class LoadedRun {
 public:
    /// The first load has the commands.
    LoadedRun(SimulatedCluster& cluster, const Schedule& schedule)
        : cluster_(cluster), schedule_(schedule) {}

    /// The result has the same meaning as that of Finale::run.
    bool run() {
        cluster_.wait_until_begun();
        for (const Load& load : schedule_.loads) {
            world_.add_to_story(to_text(load));
            loads_.emplace_back(cluster_, load);
        }
        laws_.emplace(cluster_, loads_);
        check_often();
        for (const Step& step : schedule_.steps) {
            cluster_.run_for(step.wait);
            if (!world_.verdict.has_failed()) take(step);
        }
        require_recovery();
        if (world_.setup.initial_members >= 3 && !world_.verdict.has_failed()) lose_minority();
        for (SteadyClients& load : loads_) load.stop();
        laws_.reset();
        return !world_.verdict.has_failed() && Finale(cluster_).run();
    }

 private:
    static constexpr std::size_t large_answer_bytes = 50'000;

    void check_often() {
        if (!laws_) return;
        laws_->check();
        world_.scheduler.after(100ms, [this] { check_often(); });
    }

    void take(const Step& step) {
        laws_->excuse_until(world_.scheduler.now() + step.duration);
        if (step.kind < Step::long_save) {
            steps_.take(step);
            if (step.kind == Step::lead_again) laws_->excuse_until(steps_.faults_end());
            return;
        }
        Computer& at = cluster_.find(step.target);
        world_.add_to_story(to_text(step, at.id));
        step.kind == Step::long_save ? slow_down_saves(step) : submit_burst(step, at);
    }

    /// A long save on the loop would be the same as a pause.
    void slow_down_saves(const Step& step) {
        constexpr Duration begins_within = 6s;
        if (world_.setup.storage < StateStorage::streams_off_loop) return;
        for (Computer& at : cluster_.computers) {
            at.next_save_takes = step.duration;
            world_.scheduler.after(begins_within, [&at] { at.next_save_takes = {}; });
        }
        laws_->excuse_until(world_.scheduler.now() + begins_within + step.duration);
    }

    void submit_burst(const Step& step, const Computer& at) {
        Load burst = schedule_.loads.front();
        burst.kind = Load::commands;
        burst.duration = {};
        burst.replicas = {testing::detail::as_size(at.id.value)};
        burst.calls = (step.kind == Step::burst ? 50 : 5) * step.count;
        if (step.kind == Step::burst_of_large_answers) burst.answer_bytes = large_answer_bytes;
        bursts_.emplace_back(cluster_, burst);
    }

    /// The laws end the wait earlier, unless good and poor periods alternate.
    void require_recovery() {
        const bool has_recovered =
            cluster_.run_until([this] { return laws_->has_recovered(); }, 90s);
        world_.verdict.require(has_recovered, "throughput returns", [] { return "not to stay"; });
    }

    void lose_minority() {
        Computer& lost = cluster_.find(world_.random.index(3));
        world_.add_to_story(fmt::format("replica {} stays down", lost.id.value));
        lost.crash(true, indefinitely);
        laws_->excuse_until(world_.scheduler.now() + 2 * world_.setup.election_timeout);
        require_recovery();
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    const Schedule& schedule_;
    Steps steps_{cluster_};
    std::deque<SteadyClients> loads_, bursts_;
    std::optional<LoadLaws> laws_;  // It is empty before and after the loads.
};

}  // namespace little_raft::node::detail::simulation
