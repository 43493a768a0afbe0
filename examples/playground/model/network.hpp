// When the simulator's messages arrive. The simulator holds the messages themselves.
#pragma once

#include <algorithm>
#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "action.hpp"
#include "subject.hpp"

namespace playground {

/// Both directions are one link: 14 is that between the replicas 1 and 4, counted from 0.
inline std::uint32_t link_between(std::size_t a, std::size_t b) {
    return static_cast<std::uint32_t>(10 * std::min(a, b) + std::max(a, b));
}

/// A message on its way. Two copies of one message share a slot.
struct Flight {
    std::uint32_t id = 0;
    std::uint32_t slot = 0;  ///< Its place among the simulator's messages.
    std::uint32_t link = 0;
    Millis left = 0;        ///< It is where it would be if it had left then,
    Millis held_until = 0;  ///< ... and does not move before this.
    Millis arrival = 0;

    void hold(Millis now, Millis duration) {
        held_until = std::max(held_until, now) + duration;
        left += duration;
        arrival += duration;
    }
};

class Network {
 public:
    static constexpr Millis slow_factor = 4;

    std::vector<Flight> flights;
    std::bitset<10 * replicas_max> cut;  ///< By link.
    std::bitset<replicas_max> slow;      ///< By replica.

    /// Launches what the replicas have sent since the last call. Messages follow each other at a
    /// distance, and links differ a little in length.
    void take_new(const Simulator& simulator, Millis now) {
        constexpr Millis distance = 5, latency_min = 34, latency_spread = 7;
        for (; slots_ < simulator.messages_in_flight(); ++slots_) {
            const Message& message = simulator.message(slots_);
            std::size_t from = kit::detail::replica_of(message.from),
                        to = kit::detail::replica_of(message.to);
            std::uint32_t link = link_between(from, to);
            Millis latency = latency_min + link % latency_spread;
            if (slow[from] || slow[to]) latency *= slow_factor;
            Millis left = std::max(now, free_at_[from][to]);
            free_at_[from][to] = left + distance;
            flights.push_back({++last_id_, slots_, link, left, left, left + latency});
        }
    }

    /// On a link that is cut, a message gets half way.
    Millis end_of(const Flight& flight) const {
        return cut[flight.link] ? (flight.left + flight.arrival) / 2 : flight.arrival;
    }

    const Flight* find(std::uint32_t id) const {
        for (const Flight& flight : flights)
            if (flight.id == id) return &flight;
        return nullptr;
    }

    void delay(std::uint32_t id, Millis now, Millis duration) {
        for (Flight& flight : flights)
            if (flight.id == id) flight.hold(now, duration);
    }

    void duplicate(Flight copy, Millis now) {
        constexpr Millis distance = 10;
        copy.id = ++last_id_;
        copy.hold(now, distance);
        flights.push_back(copy);
    }

    /// True: it was the last copy, so the simulator must give up the slot.
    bool remove(Flight gone) {
        std::erase_if(flights, [&](const Flight& flight) { return flight.id == gone.id; });
        for (const Flight& flight : flights)
            if (flight.slot == gone.slot) return false;
        for (Flight& flight : flights)
            if (flight.slot > gone.slot) --flight.slot;
        --slots_;
        return true;
    }

 private:
    std::array<std::array<Millis, replicas_max>, replicas_max> free_at_ = {};
    std::uint32_t slots_ = 0;
    std::uint32_t last_id_ = 0;
};

}  // namespace playground
