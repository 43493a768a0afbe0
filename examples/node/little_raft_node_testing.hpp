// Tests a Node's machine, alone and in simulated clusters with faults.
//
//     auto check = little_raft::testing::check_node<Stock>([](little_raft::testing::Random& random)
//     {
//         return Stock::Command{random.one_in(2) ? "apples" : "pears", int(random.below(9)) - 4};
//     });
//     CHECK_MESSAGE(check.passed, check.text);
//
// The guide is examples/guide/node_testing.md. It needs what the node needs.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_NODE_TESTING_HPP
#define LITTLE_RAFT_NODE_TESTING_HPP

#include "little_raft/node/testing/search.hpp"
#include "little_raft/node/testing/typed_subject.hpp"
#ifndef LITTLE_RAFT_NODE_TESTING_COMPILED
#include "little_raft/node/testing/search_impl.hpp"
#endif

namespace little_raft::testing {

/// M is as for Node<M>. The generator takes a Random& and returns a command, or is an
/// rc::Gen<M::Command>. LITTLE_RAFT_SEED and LITTLE_RAFT_SCHEDULES override the settings.
template <class M, class Generator>
NodeCheck check_node(Generator generator, const NodeCheckSettings& settings = {}) {
    using namespace node::detail::simulation;
    return search(make_subject<M>(std::move(generator), [] { return std::make_shared<M>(); }),
                  settings);
}

/// Each replica begins with a copy of `initial`.
template <class M, class Generator>
NodeCheck check_node(Generator generator, const NodeCheckSettings& settings, const M& initial) {
    using namespace node::detail::simulation;
    return search(
        make_subject<M>(std::move(generator), [&initial] { return std::make_shared<M>(initial); }),
        settings);
}

}  // namespace little_raft::testing

#endif  // LITTLE_RAFT_NODE_TESTING_HPP
