// Timed scenarios with a membership change while a client writes. A feasible change must end with
// exactly the requested members, an infeasible one must be abandoned, and neither may delay the
// client while it is pending.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>

#include "../model/members.hpp"
#include "../util/random.hpp"
#include "timed_client.hpp"

namespace little_raft::testing::detail::timed {

template <class S>
class Changes {
 public:
    Changes(World<S>& world, std::size_t leader, Random& random)
        : world_(world), s_(world.simulator()), client_(world, leader), random_(random) {}

    /// Each scenario removes a replica and then adds it back as one of two voters, so that the
    /// majority depends on it.
    void run(Scenario scenario) {
        const std::size_t other = client_.follower(2);
        if (scenario == Scenario::dead_member) world_.kill(other);
        succeed(of({client_.leader, client_.follower(1)}), timeout);
        if (s_.is_alive(other))
            await_membership(other, "a removed replica did not learn of its removal");
        client_.write(1 + random_.below(20), promptly);
        if (scenario == Scenario::slow_newcomer) {
            add_slowly(other);
        } else {
            if (scenario != Scenario::returning_member) add_in_vain(other);
            succeed(of({client_.leader, other}), 2 * timeout);
        }
        // Even the leader can be removed.
        if (scenario == Scenario::returning_member) replace_leader(other);
        ++s_.coverage()[Event::change_ended_well];
    }

 private:
    static constexpr Duration promptly = Client<S>::promptly;
    static constexpr Duration timeout = ElectionTimeoutRange{}.max;

    /// A membership with these voters, at new addresses.
    Membership of(std::initializer_list<std::size_t> voters) {
        Membership made;
        for (std::size_t i : voters)
            made.members.push_back({id_of(i), std::to_string(random_.next())});
        return made;
    }

    /// Tries to add a replica that is dead or has a wrong address. Listing the leader twice must
    /// not make up for the missing vote.
    void add_in_vain(std::size_t other) {
        Membership wanted = of({client_.leader, other});
        if (s_.is_alive(other)) wanted.members.back().address = wrong_address;
        if (random_.one_in(2)) wanted.members.push_back(wanted.members.front());
        client_.pause(timeout / 2);
        ask(wanted, 10 * timeout);
        client_.write(1, promptly);
        if (!s_.is_alive(other) && !s_.failure()) world_.restart(other);
    }

    /// Adds a replica that takes longer to catch up than a change would wait without any progress.
    void add_slowly(std::size_t other) {
        const Configuration& is = s_.configuration;
        const std::uint64_t window = is.inflight_messages * is.entries_per_message;
        for (int round = 0; round < 35; ++round) client_.write(window, promptly);
        world_.speed(other).delay = timeout / 4;
        latency_ = 2 * timeout;  // As a new voter, it may still be one round of entries behind.
        const auto lacks = static_cast<std::int64_t>(s_.status(client_.leader).last_log_index -
                                                     s_.status(other).last_log_index);
        succeed(of({client_.leader, other}), lacks * timeout);
    }

    void replace_leader(std::size_t other) {
        if (s_.failure()) return;
        wanted_ = of({client_.follower(1), other});
        world_.change(client_.leader, wanted_);
        client_.await_new_leader(timeout / 2, "a removed leader did not transfer leadership");
        await_membership(other, "the new leader does not have the requested membership");
        client_.write(1, promptly);
    }

    void ask(const Membership& wanted, Duration within) {
        if (s_.failure()) return;
        wanted_ = wanted;
        world_.change(client_.leader, wanted);
        const Time end = world_.now() + within;
        auto is_decided = [&] { return !world_.change_waits(client_.leader); };
        while (!client_.run_until(timeout / 2, is_decided) && !s_.failure()) {
            client_.write(1, latency_);
            world_.require(world_.now() <= end,
                           "a membership change neither started nor was abandoned in time",
                           client_.leader);
        }
    }

    void succeed(const Membership& wanted, Duration within) {
        ask(wanted, within);
        client_.write(1, latency_);
        for (const Member& member : wanted.members)
            await_membership(replica_of(member.id),
                             "a feasible membership change did not complete as requested");
    }

    void await_membership(std::size_t i, const char* otherwise) {
        bool has_it = client_.run_until(latency_, [&] {
            const Status& now = s_.status(i);
            return same(world_.membership(i), wanted_) && now.last_applied == now.last_log_index;
        });
        world_.require(has_it, otherwise, i);
    }

    World<S>& world_;
    detail::SimulationState<S>& s_;
    Client<S> client_;
    Random& random_;
    Membership wanted_;
    Duration latency_ = promptly;
};

}  // namespace little_raft::testing::detail::timed
