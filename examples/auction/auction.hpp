// The auction's state machine, which tracks the highest bid for each item. See guide/header.md.
#pragma once

#include <cstdlib>
#include <iostream>

#include "little_raft_exactly_once.hpp"
#include "little_raft_file_storage.hpp"

namespace lr = little_raft;

inline void require(bool holds, const char* problem) {
    if (holds) return;
    std::cerr << problem << std::endl;
    std::_Exit(1);
}

struct Bid {
    std::string item;
    int amount = 0;
    std::uint64_t get_size() const { return item.size(); }  // for the limits in Options
};
void fields(auto& bytes, Bid& bid) { bytes(bid.item, bid.amount); }

class Auction {
 public:
    using Transition = Bid;
    using SnapshotData = std::string;  // A snapshot that is a string is sent in chunks.

    // The result is the client's answer.
    std::string apply_transition(const Bid& bid) {
        if (bid.amount <= highest[bid.item]) return "too low";
        highest[bid.item] = bid.amount;
        return "accepted";
    }

    std::string create_snapshot(lr::Index, lr::Term) { return lr::encode(highest); }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) {
        auto decoded = lr::decode<decltype(highest)>(snapshot.data);
        require(decoded.has_value(), "cannot decode the snapshot");
        highest = std::move(*decoded);
    }

    std::map<std::string, int> highest;
};

using Machine = lr::ExactlyOnceMachine<Auction>;
