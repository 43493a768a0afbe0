// The messages in flight in a simulated cluster.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "../util/supported_header.hpp"

namespace little_raft::testing::detail {

template <class Message>
class SimulatedNetwork {
 public:
    /// Copies of a simulator share the message.
    struct Flying {
        Time arrival;            // Used only while virtual time runs.
        std::uint64_t hash = 0;  // The hash of the body, in untimed runs only.
        std::shared_ptr<Message> message;
        std::uint32_t record = 0;
        std::uint8_t from = 0;
        std::uint8_t to = 0;

        Message take() {
            return message.use_count() == 1 ? std::move(*message) : Message(*message);
        }
    };

    explicit SimulatedNetwork(bool keeps_order) : keeps_order_(keeps_order) {}

    /// The messages in flight, in the order in which they were sent.
    const std::vector<Flying>& flying() const { return flying_; }
    /// How many messages were lost because the network was full.
    std::uint64_t overflows() const { return overflows_; }

    /// Adds a message, and drops the oldest one if more than `room` are then in flight.
    void add(Flying flying, std::uint64_t room) {
        flying_.push_back(std::move(flying));
        if (flying_.size() <= room) return;
        remove(0);
        ++overflows_;
    }

    Flying remove(std::size_t at) {
        Flying flying = std::move(flying_[at]);
        flying_.erase(flying_.begin() + static_cast<std::ptrdiff_t>(at));
        return flying;
    }
    std::vector<Flying> remove_all() { return std::exchange(flying_, {}); }

    /// The position of message `a`, or of the oldest message on the same link if links are FIFO.
    std::size_t pick(std::size_t a) const {
        std::size_t at = a % flying_.size();
        return keeps_order_ ? oldest_beside(at) : at;
    }

    std::size_t oldest_beside(std::size_t at) const {
        for (std::size_t k = 0; k < at; ++k) {
            if (flying_[k].from == flying_[at].from && flying_[k].to == flying_[at].to) return k;
        }
        return at;
    }

    bool is_in_flight(const Message& message, std::uint64_t hash) const {
        return std::any_of(flying_.begin(), flying_.end(), [&](const Flying& flying) {
            return flying.hash == hash && flying.message->term == message.term &&
                   flying.message->from == message.from && flying.message->to == message.to;
        });
    }

 private:
    std::vector<Flying> flying_;
    std::uint64_t overflows_ = 0;
    bool keeps_order_;
};

}  // namespace little_raft::testing::detail
