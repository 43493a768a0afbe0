// Makes a failing list shorter.
#ifndef LITTLE_RAFT_NODE_SHRINK_HPP
#define LITTLE_RAFT_NODE_SHRINK_HPP

#include "little_raft.hpp"

namespace little_raft::node::detail::simulation {

/// Leaves out ever smaller parts while `fails(items)` holds. It begins no attempt after `end`, so
/// it also ends if a failure comes and goes.
template <class T>
void shrink(std::vector<T>& items, Time end, const auto& fails) {
    for (std::size_t size = (items.size() + 1) / 2; size > 0; size /= 2)
        for (std::size_t at = 0; at < items.size() && Clock::now() < end;) {
            std::vector<T> fewer = items;
            const auto first = fewer.begin() + static_cast<std::ptrdiff_t>(at);
            fewer.erase(first,
                        first + static_cast<std::ptrdiff_t>(std::min(size, items.size() - at)));
            if (fails(fewer))
                items = std::move(fewer);
            else
                at += size;
        }
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SHRINK_HPP
