// Whole loops on the simulation's disks, network and clock, without random faults. A loop takes
// long to compile, so only loop.cpp includes this.
#pragma once

#include "little_raft/node/engine/loop.hpp"
#include "simulated_process.hpp"

namespace loop_tests {

using namespace part_tests;

/// A computer. Its options and its service count from the next start on.
struct LoopSite {
    NodeOptions options;
    std::string text;
    Service service = appending_to(text);
    RecordedLog log;
    std::vector<std::string> alarms;  ///< The events from the level `error` on, with that level.
    int ends = 0;
    simulation::Volume volume;
    std::shared_ptr<simulation::Process> process;
    std::optional<Monitor> monitor;
    std::optional<BasicLoop<SimulatedEnvironment>> loop;

    NodeStatus status() { return loop->status(); }
};

/// Replica 1 wins the first election. With the default timing, no heartbeat and no election timeout
/// wakes a loop during a test, so a loop that sleeps for too long is noticed.
class LoopCluster {
 public:
    explicit LoopCluster(std::uint64_t voters, Duration heartbeat = 1min)
        : heartbeat_(heartbeat), voters_(voters) {
        for (std::uint64_t id = 1; id <= voters; ++id) {
            NodeOptions& options = add_site(id).options;
            for (std::uint64_t each = 1; each <= voters; ++each)
                options.members.push_back(voter(each));
            options.test_hooks.campaigns_at_once = id == 1;
        }
    }
    LoopCluster(const LoopCluster&) = delete;
    ~LoopCluster() {
        for (const auto& [id, site] : sites_) kill(id);
        scheduler.clear();
    }

    LoopSite& operator[](std::uint64_t id) { return sites_.at(id); }
    void for_each(const std::function<void(LoopSite&)>& change) {
        for (auto& [id, site] : sites_) change(site);
    }

    // ----- Processes -----------------------------------------------------------------------------

    /// Starts all voters, and waits until they have written the entries of a new cluster.
    void begin() {
        for (std::uint64_t id = 1; id <= voters_; ++id) start(id);
        wait_until([this] { return !sites_.at(voters_).status().identity.empty(); });
        run_for(300ms);
        REQUIRE(sites_.at(1).status().raft.role == Role::leader);
    }
    void start(std::uint64_t id) {
        kill(id);
        LoopSite& site = sites_.at(id);
        site.text.clear();
        site.process = make_process(id, site.volume);
        const simulation::InProcess inside(site.process.get());
        site.loop.emplace(io, checked(site.options), site.service, [&site] { ++site.ends; });
        if (site.monitor) site.loop->report_to(*site.monitor);
        site.options.test_hooks.campaigns_at_once = false;
    }
    void start_joining(std::uint64_t id) {
        add_site(id).options.join = true;
        start(id);
    }
    /// Its connections close, and its disk keeps what was written.
    void kill(std::uint64_t id) {
        LoopSite& site = sites_.at(id);
        if (!site.process) return;
        const simulation::InProcess inside(site.process.get());
        site.process->is_alive = false;
        site.loop.reset();
        site.process->async_worker.reset();
    }
    void end(std::uint64_t id, const std::string& fault = {}) {
        const simulation::InProcess inside(sites_.at(id).process.get());
        sites_.at(id).loop->end(fault);
    }
    /// Its connections stay open.
    void pause(std::uint64_t id, Duration time) {
        sites_.at(id).process->paused_until = scheduler.now() + time;
    }
    std::shared_ptr<simulation::Process> make_process(std::uint64_t id,
                                                      simulation::Volume& volume) {
        return std::make_shared<simulation::Process>(scheduler, volume, wires_,
                                                     testing::as_size(id), random_.next());
    }

    // ----- Calls ---------------------------------------------------------------------------------

    Ending& ask(std::uint64_t id, Call call, Duration timeout = 1h) {
        Ending& ending = endings_.emplace_back();
        const simulation::InProcess inside(sites_.at(id).process.get());
        call.deadline = SimulatedEnvironment::now() + timeout;
        call.ended = [first = std::move(call.ended), second = ending.of_call()](
                         const NodeError* error, std::string_view answer) mutable {
            first(error, answer);
            second(error, answer);
        };
        sites_.at(id).loop->ask(std::move(call));
        return ending;
    }
    /// Also waits for its end.
    Ending& finish(std::uint64_t id, Call call, Duration timeout = 1h) {
        Ending& ending = ask(id, std::move(call), timeout);
        wait_for(ending);
        return ending;
    }
    /// A read that waits until the state of that replica has these words.
    Call watch(std::uint64_t id, const std::string& words) {
        Call call{Call::read_local};
        call.condition = std::make_unique<std::function<bool()>>(
            [&site = sites_.at(id), words] { return contains(site.text, words); });
        return call;
    }

    // ----- Time ----------------------------------------------------------------------------------

    void run_for(Duration time) {
        for (const Time until = scheduler.now() + time; scheduler.run_one(until);) continue;
    }
    /// These two return how long it took.
    Duration wait_until(const std::function<bool()>& holds) {
        const Time began = scheduler.now();
        while (!holds())
            if (!scheduler.run_one(began + 20s)) FAIL("it has not happened in 20 s");
        return scheduler.now() - began;
    }
    Duration wait_for(const Ending& ending) {
        return wait_until([&ending] { return !ending.is_open(); });
    }

    simulation::Scheduler scheduler;
    simulation::SimulatedExecutor io;

 private:
    LoopSite& add_site(std::uint64_t id) {
        LoopSite& site = sites_[id];
        site.options = {.id = {id}, .directory = "/data", .address = address_of(id).text()};
        site.volume.create("/backups", /*is_directory=*/true);
        site.options.heartbeat = heartbeat_;
        site.options.election_timeout = 10 * heartbeat_;
        site.options.test_hooks.is_new = true;
        site.options.on_event = [&site](const node::Event& event) {
            site.log.lines.emplace_back(event.text);
            if (event.level < node::Event::error) return;
            const char* level = event.level == node::Event::error ? "error: " : "critical: ";
            site.alarms.push_back(level + std::string(event.text));
        };
        site.service.digest_state = [&site] { return StateDigest{site.text.size()}; };
        return site;
    }

    Duration heartbeat_;
    std::uint64_t voters_;
    Random random_{1};
    simulation::Wires wires_{scheduler, 1};
    std::deque<Ending> endings_;
    std::map<std::uint64_t, LoopSite> sites_;
};

/// Replica 9, which has only a transport, and is connected to replica 1.
class BareReplica {
 public:
    explicit BareReplica(LoopCluster& cluster)
        : cluster_(cluster), process_(cluster.make_process(9, volume_)) {
        TransportOptions<> options{.id = {9}, .address = address_of(9), .on_event = {}};
        options.cluster_version_max = latest_cluster_version;
        const simulation::InProcess inside(process_.get());
        transport_.emplace(cluster.io, options);
        transport_->on_note = [this](ReplicaId, std::string_view note) {
            heard.push_back(from_bytes<PeerMessage>(note).value());
        };
        transport_->listen();
        transport_->set_members({voter(1), voter(9)});
        cluster.run_for(200ms);
    }
    BareReplica(const BareReplica&) = delete;
    ~BareReplica() {
        const simulation::InProcess inside(process_.get());
        process_->is_alive = false;
        transport_.reset();
    }

    void send_bytes(const std::string& note) {
        const simulation::InProcess inside(process_.get());
        transport_->send_note({1}, note);
        transport_->flush();
        cluster_.run_for(50ms);
    }
    void send(const PeerMessage& message) { send_bytes(to_bytes(message)); }

    std::vector<PeerMessage> heard;

 private:
    LoopCluster& cluster_;
    simulation::Volume volume_;
    std::shared_ptr<simulation::Process> process_;
    std::optional<
        Transport<Proposal, StreamedSnapshot, Membership, Address, simulation::SimulatedNetwork>>
        transport_;
};

}  // namespace loop_tests
