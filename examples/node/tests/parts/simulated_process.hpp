// Runs single parts on the simulation's disk and clock, without a Replica.
#pragma once

#include "little_raft/node/engine/machine.hpp"
#include "little_raft/node/testing/simulated_network.hpp"
#include "parts.hpp"

namespace part_tests {

using simulation::SimulatedDisk, simulation::SimulatedEnvironment;

/// While this lives, the test's code runs in a simulated process.
class SimulatedProcess {
 public:
    explicit SimulatedProcess(std::uint64_t seed = 1) : random(seed) { restart(); }
    SimulatedProcess(const SimulatedProcess&) = delete;
    ~SimulatedProcess() { end(); }

    Time now() const { return simulation::SimulatedClock::now(); }
    bool is_alive() const { return process_->is_alive; }
    void run_for(Duration time) {
        for (const Time until = scheduler_.now() + time; scheduler_.run_one(until);) continue;
    }
    /// No background job runs for so long.
    void hang_disk(Duration time) { volume.faults.hangs_until = scheduler_.now() + time; }

    /// The objects of the process have no effect any more.
    void crash(bool loses_power) {
        process_->is_alive = false;
        if (loses_power) volume.lose_power(random);
    }
    /// Precondition: the objects of the last process are destroyed.
    void restart() {
        if (process_) end();
        process_ =
            std::make_shared<simulation::Process>(scheduler_, volume, wires_, 1, random.next());
        in_process_.emplace(process_.get());
    }

    void make_directory(const std::string& path) {
        volume.create(path, /*is_directory=*/true);
        volume.sync_root();
    }

    simulation::Volume volume;
    Random random;

 private:
    void end() {
        process_->is_alive = false;
        process_->async_worker.reset();
        scheduler_.clear();
        in_process_.reset();
    }

    simulation::Scheduler scheduler_;
    simulation::Wires wires_{scheduler_, 0};
    std::shared_ptr<simulation::Process> process_;
    std::optional<simulation::InProcess> in_process_;
};

/// The state of its machine is `text`, to which each command is appended.
inline Service appending_to(std::string& text) {
    return {[&text](std::string_view command) { return Answer{text += command}; },
            [&text] { return to_saved_state(text); },
            [&text](std::string_view bytes) { text = bytes; }};
}

inline SharedBytes batch_of(const std::vector<std::string>& commands) {
    std::string bytes;
    for (const std::string& command : commands) Writer(bytes).bytes(command);
    return SharedBytes(std::move(bytes));
}

/// A node's machine with its storage. The test takes the place of the Replica.
struct DrivenMachine {
    using Machine = BasicMachine<SimulatedEnvironment>;

    /// `adapt` may add members to the service.
    DrivenMachine(SimulatedProcess& its_process, const std::string& directory,
                  const std::function<void(Service&)>& adapt = {})
        : process(its_process),
          storage({.directory = directory, .id = {1}, .on_event = {}}, [] {}),
          machine(make_service(adapt), storage, proposer, log.logger()) {
        machine.started();
    }

    /// Applies the entries with which a cluster begins.
    void begin_cluster(std::uint64_t cluster_version = latest_cluster_version) {
        apply({.command = Batch{{}, std::string(identity_size, 'i')}});
        apply({.command = RaiseClusterVersion{cluster_version}});
    }
    void apply(const Proposal& entry) {
        status.commit_index = ++status.last_applied;
        status.last_log_index = std::max(status.last_log_index, status.commit_index);
        machine.register_raft_position({status.term, status.last_applied});
        while (machine.apply_transition(entry) != RaftApplyStep::done) run_for(10ms);
    }
    void apply_command(const std::string& command) {
        apply({.command = Batch{batch_of({command})}});
    }
    /// Applies only the first command of an entry, so that the state is not at rest.
    void stop_inside_entry() {
        machine.state().apply({.command = Batch{batch_of({"first", "second"})}},
                              [] { return true; });
    }

    void run_for(Duration time) {
        process.run_for(time);
        machine.advance();
    }

    SimulatedProcess& process;
    Status status = status_with_leader(1);
    std::string text;
    RecordedLog log;
    Machine::Storage storage;
    Proposer proposer{1 << 20, 1s, SimulatedEnvironment::random_number};
    Machine machine;

 private:
    Service make_service(const std::function<void(Service&)>& adapt) {
        Service service = appending_to(text);
        if (adapt) adapt(service);
        return service;
    }
};

}  // namespace part_tests
