// Turns a scenario that is written with conditions ("until S1 leads") into actions with times, by
// playing it once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "action.hpp"
#include "subject.hpp"
#include "world.hpp"

namespace playground {

class Director {
 public:
    explicit Director(std::size_t founders) : world(founders) {}

    World world;
    Actions actions;
    std::vector<std::string> captions;

    void act(Do what, std::size_t target = 0) {
        actions.push_back({world.now(), what, static_cast<std::uint32_t>(target)});
        run_to(world.now());
    }

    /// The page pauses here. A scenario opens at its first caption.
    void say(std::string caption) {
        captions.push_back(std::move(caption));
        act(Do::caption, captions.size());
    }

    /// Meanwhile it does `what` to the messages that `chooses` picks, when they are a third of the
    /// way and so have been seen.
    void until(auto is_reached, Do what, auto chooses) {
        constexpr Millis wait_max = 5000;
        for (Millis waited = 0; !is_reached(); ++waited) {
            LITTLE_RAFT_ASSERT(waited < wait_max, "a scenario reaches what it waits for");
            run_to(world.now() + 1);
            for (const Flight& flight : std::vector(world.network().flights)) {
                bool is_there = world.now() == (2 * flight.left + flight.arrival) / 3;
                if (is_there && flight.held_until == flight.left && chooses(message(flight.id)))
                    act(what, flight.id);
            }
        }
    }

    void until(auto is_reached) {
        until(is_reached, Do::drop, [](const Message&) { return false; });
    }

    /// Nobody can start an election in this time.
    void wait(Millis time) {
        until([this, end = world.now() + time] { return world.now() >= end; }, Do::drop,
              asks_for_vote);
    }

    /// Lets a replica time out until it leads, and drops the requests of its rivals.
    void elect(std::size_t i) {
        auto leads = [&] { return world.is(i, raft::Role::leader); };
        auto of_rival = [&](const Message& m) {
            return asks_for_vote(m) && m.from != kit::detail::id_of(i);
        };
        constexpr Millis round_trip = 90;
        for (int tries = 0; !leads(); ++tries) {
            LITTLE_RAFT_ASSERT(tries < 10, "a scenario's candidate wins");
            act(Do::time_out, i);
            Millis end = world.now() + round_trip;
            until([&] { return world.now() >= end && !world.is(i, raft::Role::candidate); },
                  Do::drop, of_rival);
        }
    }

    const raft::Status& status(std::size_t i) const { return world.simulator().status(i); }
    std::uint64_t on_disk(std::size_t i) const {
        return world.simulator().ghost().disk(i).synced_index.value;
    }

    /// Whether all that live have applied so many entries.
    bool all_applied(std::uint64_t count) const {
        for (std::size_t i = 0; i < world.size(); ++i)
            if (world.simulator().is_alive(i) && status(i).last_applied.value < count) return false;
        return true;
    }

    static bool asks_for_vote(const Message& message) {
        return std::holds_alternative<raft::RequestVote>(message.body);
    }

 private:
    void run_to(Millis time) {
        while (world.advance(actions, {time, actions.size()})) continue;
    }

    /// Slots move when a message is dropped.
    const Message& message(std::uint32_t id) const {
        return world.simulator().message(world.network().find(id)->slot);
    }
};

}  // namespace playground
