// The clients of one Load, and how each of their calls has ended.
#pragma once

#include "little_raft/node/testing/world/simulated_cluster.hpp"

namespace little_raft::node::detail::simulation {

/// Calls begin on time even if earlier calls are still open, so a slow cluster does not lower its
/// own load. Events of the simulation's thread make the calls.
class SteadyClients {
 public:
    struct Record {
        /// A call stays open if its process dies. A read that fails counts as not done.
        enum Outcome { open, answered, not_done, unknown } outcome;
        ReplicaId replica;
        Time began, ended;
    };

    /// The load begins now. This object must live until the cluster runs no more events.
    SteadyClients(SimulatedCluster& cluster, Load its_load)
        : load(std::move(its_load)), began(cluster.world.scheduler.now()), cluster_(cluster) {
        for (const std::size_t target : load.replicas) computers_.push_back(&find(cluster, target));
        if (computers_.empty()) computers_ = cluster.active();
        call_those_due();
    }
    SteadyClients(const SteadyClients&) = delete;

    /// See Load::replicas.
    static Computer& find(SimulatedCluster& cluster, std::size_t target) {
        if (target != Load::follower) return cluster.find(target);
        return cluster.find(testing::detail::as_size(cluster.find(Load::leader).id.value) + 1);
    }

    const Load load;
    const Time began;

    /// Lists the calls in the order in which they began. A replica that is down gets no call.
    const std::vector<Record>& records() const { return records_; }
    std::uint64_t answers() const { return answers_; }

    /// No further call begins.
    void stop() { next_ = load.calls; }

 private:
    static constexpr Duration shortest_gap = 1ms;

    Time time_of(std::uint64_t call) const {
        const Duration after = load.duration * static_cast<Duration::rep>(call) /
                               static_cast<Duration::rep>(load.calls);
        return began + (load.pause > Duration{} ? after - after % load.pause : after);
    }

    void call_those_due() {
        const Time now = world_.scheduler.now();
        for (; next_ < load.calls && time_of(next_) <= now; ++next_)
            if (Computer& at = *computers_[testing::detail::as_size(next_ % computers_.size())];
                at.run())
                call(at);
        if (next_ < load.calls)
            world_.scheduler.after(std::max(time_of(next_) - now, shortest_gap),
                                   [this] { call_those_due(); });
    }

    void call(Computer& at) {
        const std::size_t place = records_.size();
        records_.push_back({Record::open, at.id, world_.scheduler.now(), never});
        if (load.has_commands()) return submit(at, place);
        auto on_end = [this, place](bool is_answered) {
            if (is_answered) world_.scheduler.work(load.cost);
            end(place, is_answered ? Record::answered : Record::not_done);
        };
        if (load.kind == Load::reads) return cluster_.clients.read(at, load.timeout, on_end);
        cluster_.clients.watch(at, world_.ledger.applied() + 1, load.timeout, on_end);
    }

    void submit(Computer& at, std::size_t place) {
        ObservedCommand command = world_.draw_command();
        if (load.growth != 0) command.user_command = to_bytes(load.growth);
        command.cost = load.cost;
        command.padding.resize(load.command_bytes);
        command.answer_bytes = load.answer_bytes;
        if (load.timer > Duration{}) command.timer = load.timer;
        Conditions conditions;
        if (load.kind == Load::keyed_commands)
            conditions.key = std::to_string(world_.random.next());
        auto on_end = [this, place](const NodeError* error) {
            if (!error) return end(place, Record::answered);
            end(place, error->may_have_happened() ? Record::unknown : Record::not_done);
        };
        cluster_.clients.submit_only(at, std::move(command), load.timeout, on_end, conditions,
                                     load.frees_room);
    }

    void end(std::size_t place, Record::Outcome outcome) {
        answers_ += outcome == Record::answered;
        records_[place].outcome = outcome;
        records_[place].ended = world_.scheduler.now();
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    std::vector<Computer*> computers_;
    std::uint64_t next_ = 0, answers_ = 0;
    std::vector<Record> records_;
};

}  // namespace little_raft::node::detail::simulation
