// Makes a failing list shorter, within a time limit.
#ifndef LITTLE_RAFT_NODE_SHRINK_HPP
#define LITTLE_RAFT_NODE_SHRINK_HPP

#include <vector>

#include "little_raft.hpp"

#if __has_include(<little_raft_testing/util/list_shrinker.hpp>)
#include <little_raft_testing/util/list_shrinker.hpp>
#else
#include "../../../../../../tests/testing/little_raft_testing/util/list_shrinker.hpp"
#endif

namespace little_raft::node::detail::simulation {

/// Leaves out ever smaller parts while `fails(items)` holds. It begins no attempt after `end`, so
/// it also ends if a failure comes and goes.
template <class T>
void shrink(std::vector<T>& items, Time end, const auto& fails) {
    little_raft::testing::detail::shrink_list(items, (items.size() + 1) / 2, fails,
                                              [end] { return Clock::now() < end; });
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SHRINK_HPP
