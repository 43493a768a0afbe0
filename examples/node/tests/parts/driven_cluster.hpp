// Drivers on simulated computers. Their program is the smallest possible: it has no tick of its
// own, so each turn is one that the Driver has asked for.
#pragma once

#include "little_raft/node/cluster/driver.hpp"
#include "little_raft/node/engine/setup.hpp"
#include "simulated_process.hpp"

namespace driver_tests {

using namespace part_tests;

struct Setup {
    NodeOptions options;
    bool leads_at_once = false;
    bool loads_fail = false;
};

class Program {
 public:
    using Machine = BasicMachine<SimulatedEnvironment>;
    using Core = Driver<Program, Machine, Address, SimulatedEnvironment>;

    explicit Program(Setup its_setup) : setup(std::move(its_setup)) {}

    const Status& status() const { return driver.status(); }
    bool leads() const { return !driver.has_ended() && status().role == Role::leader; }
    const Introduction& introduction() { return driver.connections().introduction(); }

    /// On the leader, and one at a time.
    void propose(const std::string& command) {
        driver.machine().propose({}, {.command = Batch{batch_of({command})}});
        driver.wake();
    }
    /// As if a leader had proved that this replica's disk went back in time.
    void hear_of_rollback() {
        const Acknowledgement forgotten{{status().term.value + 1}, {100}, {100}};
        driver.connections().on_reminder(
            {.identity = driver.storage().identity(), .you_acknowledged = forgotten});
        driver.wake();
    }

    // ----- What the driver calls -----------------------------------------------------------------

    Machine::Storage open_storage(std::function<void()> wake) const {
        return {storage_options<SimulatedDisk>(setup.options), std::move(wake)};
    }
    TransportOptions<> transport_options(const Start& start) {
        TransportOptions<> options = node::transport_options(setup.options, start);
        options.on_event = log.logger().hook;
        return options;
    }
    Machine make_machine(Machine::Storage& storage, const LoopSignals& given) {
        signals = given;
        Service service = appending_to(text);
        service.save = [this] {
            if (saves_fail) throw std::runtime_error("it cannot save");
            return to_saved_state(text);
        };
        if (setup.loads_fail)
            service.load = [](std::string_view) { throw std::runtime_error("it cannot load"); };
        return {std::move(service), storage, proposer, log.logger(), given};
    }
    static std::string command_at(const Core::Connections::Peer& peer) {
        return fmt::format("at {}:", peer.id.value);
    }
    void post_turn() {
        if (std::exchange(turns_at_once, false)) return driver.turn();
        ++posted_turns;
        simulation::post([this] {
            --posted_turns;
            driver.turn();
        });
    }
    void before_poll(Time) {
        ++turns;
        driver.machine().advance();
        if (const auto work = std::exchange(before_next_poll, nullptr)) work();
    }
    Time after_poll(Time now) {
        if (const auto work = std::exchange(after_next_poll, nullptr)) work();
        if (now >= alarm) alarm = never, ++alarms;
        return std::min(alarm, now + 1h);
    }
    void on_leader() {
        driver.machine().on_leader_change();
        leaders += status().leader ? std::to_string(status().leader->value) : "-";
    }
    bool is_idle() const { return !has_requests; }
    void on_end(const std::string& fault) { ends.push_back(fault); }

    // What the test controls.
    Setup setup;
    std::function<void()> before_next_poll, after_next_poll;
    Time alarm = never;  ///< By the driver's clock.
    bool has_requests = false, saves_fail = false;
    bool turns_at_once = false;  ///< Only the next turn.

    // What has happened.
    int turns = 0, posted_turns = 0, alarms = 0;
    std::string text;     ///< The machine's state.
    std::string leaders;  ///< Such as "1-2", where "-" is a time without a leader.
    std::vector<std::string> ends;
    RecordedLog log;

    LoopSignals signals;
    Monitor monitor{"name"};
    Proposer proposer{1 << 20, 1s, SimulatedEnvironment::random_number};
    simulation::SimulatedExecutor io;
    Core driver{*this,
                io,
                io,
                {setup.options.id, raft_options<SimulatedEnvironment>(setup.options), 5s, "program",
                 "--members", setup.leads_at_once, setup.options.auto_join,
                 setup.options.test_hooks, setup.options.priority}};
    std::unique_ptr<Machine::Jobs::Job> job;  ///< One that the test has begun.
};

/// The election timeout is between 500 ms and 1 s, and a heartbeat comes every 50 ms. A message or
/// a sync takes up to 1 ms.
class DrivenCluster {
 public:
    /// Replicas from 1 to `founders` are the initial members, and others join. None runs yet.
    explicit DrivenCluster(std::uint64_t founders = 3) : founders_(founders) {}
    DrivenCluster(const DrivenCluster&) = delete;
    ~DrivenCluster() {
        for (const auto& [id, computer] : computers_) kill(id);
        scheduler_.clear();
    }

    /// The test goes on in the process of that replica.
    Program& operator[](std::uint64_t id) {
        enter(id);
        return *computers_.at(id).program;
    }
    /// For its next start.
    Setup& setup(std::uint64_t id) { return computer_of(id).setup; }
    NodeOptions& options(std::uint64_t id) { return setup(id).options; }
    simulation::Volume& volume(std::uint64_t id) { return computer_of(id).volume; }

    /// Kills its last process, and makes a driver that has not started yet.
    Program& construct(std::uint64_t id) {
        kill(id);
        Computer& computer = computer_of(id);
        computer.process = std::make_shared<simulation::Process>(
            scheduler_, computer.volume, wires, testing::as_size(id), random_.next());
        enter(id);
        computer.program = std::make_unique<Program>(computer.setup);
        return *computer.program;
    }
    void start(std::uint64_t id) { construct(id).driver.start(); }
    void start_founders() {
        for (std::uint64_t id = 1; id <= founders_; ++id) start(id);
    }
    /// Starts the founders. On return replica 1 leads, and nothing is under way.
    void found() {
        start_founders();
        REQUIRE(within(5s, [this] { return leader() != 0; }));
        run_for(100ms);
        if (leader() != 1) {
            (*this)[leader()].driver.view().transfer_to({1});
            (*this)[leader()].driver.wake();
            run_for(200ms);
        }
        REQUIRE(leader() == 1);
    }
    void kill(std::uint64_t id) {
        Computer& computer = computer_of(id);
        if (!computer.process) return;
        enter(id);
        computer.process->is_alive = false;
        computer.program.reset();
        computer.process->async_worker.reset();
    }

    /// Replica 1 commits a command.
    void write(const std::string& command) {
        (*this)[1].propose(command);
        run_for(20ms);
        REQUIRE((*this)[1].text.ends_with(command));
    }
    void pause(std::uint64_t id, Duration time) {
        computers_.at(id).process->paused_until = scheduler_.now() + time;
    }
    void hang_disk(std::uint64_t id, Duration time) {
        volume(id).faults.hangs_until = scheduler_.now() + time;
    }

    /// Runs until the condition holds. False: the time is over before that.
    bool within(Duration time, const std::function<bool()>& condition) {
        for (const Time end = scheduler_.now() + time; !condition();)
            if (!scheduler_.run_one(end)) return false;
        return true;
    }
    void run_for(Duration time) {
        within(time, [] { return false; });
    }
    bool leads_within(Duration time, std::uint64_t id) {
        return within(time, [this, id] { return (*this)[id].leads(); });
    }
    bool ends_within(Duration time, std::uint64_t id) {
        return within(time, [this, id] { return !(*this)[id].ends.empty(); });
    }
    /// 0: none.
    std::uint64_t leader() const {
        for (const auto& [id, computer] : computers_)
            if (computer.program && computer.program->leads()) return id;
        return 0;
    }

 private:
    struct Computer {
        Setup setup;
        simulation::Volume volume;
        std::shared_ptr<simulation::Process> process;
        std::unique_ptr<Program> program;
    };

    Computer& computer_of(std::uint64_t id) {
        const auto [found, is_new] = computers_.try_emplace(id);
        if (!is_new) return found->second;
        NodeOptions& first = found->second.setup.options;
        first = {.id = {id}, .directory = "/data", .join = id > founders_, .on_event = {}};
        first.address = address_of(id).text();
        first.test_hooks.is_new = true;
        for (std::uint64_t other = 1; !first.join && other <= founders_; ++other)
            first.members.push_back(voter(other));
        return found->second;
    }
    void enter(std::uint64_t id) {
        in_process_.reset();
        in_process_.emplace(computers_.at(id).process.get());
    }

    std::uint64_t founders_;
    Random random_{1};
    simulation::Scheduler scheduler_;

 public:
    simulation::Wires wires{scheduler_, 1};

 private:
    std::map<std::uint64_t, Computer> computers_;
    std::optional<simulation::InProcess> in_process_;
};

}  // namespace driver_tests
