// The parts of the header's test kit that the node's kit uses.
#ifndef LITTLE_RAFT_NODE_TESTING_KIT_PARTS_HPP
#define LITTLE_RAFT_NODE_TESTING_KIT_PARTS_HPP

#if __has_include(<little_raft_testing/values/alternatives.hpp>)
#include <little_raft_testing/util/random.hpp>
#include <little_raft_testing/values/alternatives.hpp>
#else
#include "../../../../../../tests/testing/little_raft_testing/util/random.hpp"
#include "../../../../../../tests/testing/little_raft_testing/values/alternatives.hpp"
#endif

namespace little_raft::node::detail::simulation {

using testing::Random, testing::detail::as_size, testing::detail::mix;
using testing::value_detail::ChangeCounts, testing::value_detail::HeldAlternative;

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TESTING_KIT_PARTS_HPP
