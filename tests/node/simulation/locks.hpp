// A correct machine whose state and answers have an unordered container.
#pragma once

#include <unordered_map>
#include <unordered_set>

#include "little_raft_node_testing.hpp"

struct Locks {
    static constexpr bool node_ignores_hash_order = true;
    struct Command {
        bool take = true;
        int lock = 0, who = 0;
    };

    /// The locks that this owner has.
    std::unordered_set<int> apply(const Command& command) {
        if (command.take)
            owners.try_emplace(command.lock, command.who);
        else if (owners.erase(command.lock) == 0)
            throw std::invalid_argument("that lock is free");
        std::unordered_set<int> held;
        for (const auto& [lock, who] : owners)
            if (who == command.who) held.insert(lock);
        return held;
    }

    std::unordered_map<int, int> owners;
};

inline Locks::Command draw_lock_command(little_raft::testing::Random& random) {
    return {!random.one_in(3), static_cast<int>(random.below(8)),
            static_cast<int>(random.below(3))};
}

inline auto locks_subject() {
    return little_raft::node::detail::simulation::make_subject<Locks>(
        draw_lock_command, [] { return std::make_shared<Locks>(); });
}
