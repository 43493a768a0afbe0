// Timed scenarios that check progress despite unhealthy replicas: hung and slow disks, slow state
// machines, and applications that poll at a fixed interval.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "../util/random.hpp"
#include "timed_client.hpp"

namespace little_raft::testing::detail::timed {

template <class S>
class HealthScenarios {
 public:
    HealthScenarios(World<S>& world, std::size_t leader, Random& random)
        : world_(world), s_(world.simulator()), client_(world, leader), random_(random) {}

    void run(Scenario scenario) {
        if constexpr (Traits::async_disk) {
            if (scenario == Scenario::hung_leader) hang_disk(client_.leader);
            if (scenario == Scenario::hung_follower) hang_disk(client_.follower(1));
            if (scenario == Scenario::slow_disks) slow_down_disks();
        }
        if (scenario == Scenario::slow_machine) slow_down_machine(client_.follower(1));
        if (scenario == Scenario::fixed_tick) poll_at_a_tick();
        if (scenario == Scenario::costly_burst) send_costly_bursts();
    }

 private:
    using Traits = SubjectTraits<S>;
    static constexpr Duration promptly = Client<S>::promptly;
    static constexpr Duration timeout = ElectionTimeoutRange{}.max;
    /// Without a clock, a poll applies this many entries before the replica knows what they cost.
    static constexpr int blind_entries = 32;

    Duration draw_ms(std::uint64_t least, std::uint64_t most) {
        return std::chrono::milliseconds(least + random_.below(most - least + 1));
    }

    /// A leader with a hung disk must step down, and after that nobody may wait for the disk. The
    /// replica must catch up once its disk recovers.
    void hang_disk(std::size_t sick) {
        // A leader tolerates a sync as slow as those of its followers, so let it first forget how
        // slow they were during the faults.
        if (sick == client_.leader) client_.pause(2 * timeout);
        const Duration hangs_for = (sick == client_.leader ? 12 : 5) * timeout;
        const Duration healthy = std::exchange(world_.speed(sick).sync, hangs_for);
        world_.propose(client_.leader);
        client_.pause(promptly);
        world_.speed(sick).sync = healthy;
        if (sick == client_.leader)
            client_.await_new_leader(hangs_for - timeout,
                                     "a leader with a hung disk was not replaced");
        for (int round = 0; round < 10; ++round) {
            client_.pause(draw_ms(100, 500));
            client_.write(1, promptly);
            const std::size_t reader = random_.index(s_.replicas());
            if (reader != sick) client_.read(reader, 1, promptly);
        }
        client_.await_catch_up(sick, hangs_for);
        ++s_.coverage()[Event::hung_disk_borne];
    }

    /// The leader must stay in office, and no replica may make a read wait for a running sync.
    void slow_down_disks() {
        const Duration sync = draw_ms(1'000, 4'000);
        for (std::size_t i = 0; i < s_.replicas(); ++i) world_.speed(i).sync = sync;
        world_.speed(client_.leader).sync += sync / 10;
        world_.propose(client_.leader);
        for (std::size_t i = 0; i < s_.replicas(); ++i) {
            client_.pause(draw_ms(10, 100));
            client_.read(i, 1, promptly);
        }
        client_.write(1, 3 * sync);
    }

    /// Nobody may wait for the slow state machine, and its backlog must stay bounded.
    void slow_down_machine(std::size_t sick) {
        const Configuration& is = s_.configuration;
        const Duration apply = draw_ms(5, 10);
        set_cost(sick, apply);
        const std::uint64_t window = is.inflight_messages * is.entries_per_message;
        for (int round = 0; round < 20; ++round) {
            client_.write(is.entries_per_message, promptly);
            client_.pause(apply);
        }
        auto is_bounded = [&] {
            const Status& now = s_.status(sick);
            return now.last_log_index - now.last_applied <= is.uncommitted_entries + 2 * window;
        };
        const Index end = s_.status(client_.leader).last_log_index;
        client_.run_until(5 * timeout,
                          [&] { return !is_bounded() || s_.status(sick).last_log_index == end; });
        world_.require(is_bounded(), "the backlog of a slow state machine exceeded its bound",
                       sick);
        client_.await_catch_up(sick, 5 * timeout);
        ++s_.coverage()[Event::slow_machine_borne];
    }

    /// A replica must not mistake the time between polls for time spent in the state machine.
    void poll_at_a_tick() {
        const Duration tick = draw_ms(33, 100);
        for (std::size_t i = 0; i < s_.replicas(); ++i) world_.speed(i).tick = tick;
        client_.write(200, 30 * tick);
        client_.read(client_.follower(1), 1, 30 * tick);
        ++s_.coverage()[Event::fixed_tick_borne];
    }

    /// A burst must be spread over consecutive polls without idle time. For reads, this requires a
    /// clock.
    void send_costly_bursts() {
        constexpr int count = 200;
        const Duration each = draw_ms(2, 8);
        for (std::size_t i = 0; i < s_.replicas(); ++i) {
            set_cost(i, each);
            if (Traits::tells_time) world_.speed(i).read = each;
        }
        client_.write(count, (count + 2 * blind_entries) * each + promptly);
        for (std::size_t i = 0; i < s_.replicas(); ++i) client_.await_catch_up(i, count * each);
        client_.pause(blind_entries * each);
        client_.read(random_.index(s_.replicas()), count, count * each + promptly);
    }

    void set_cost(std::size_t i, Duration apply) {
        world_.speed(i).apply = apply;
        if (!Traits::tells_time) world_.speed(i).poll_max += blind_entries * apply;
    }

    World<S>& world_;
    detail::SimulationState<S>& s_;
    Client<S> client_;
    Random& random_;
};

}  // namespace little_raft::testing::detail::timed
