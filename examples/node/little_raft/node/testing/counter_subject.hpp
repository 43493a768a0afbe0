// The machine for runs that judge only the node, such as its timing or its load.
#ifndef LITTLE_RAFT_NODE_COUNTER_SUBJECT_HPP
#define LITTLE_RAFT_NODE_COUNTER_SUBJECT_HPP

#include "typed_subject.hpp"

namespace little_raft::node::detail::simulation {

struct CommandCounter {
    using Command = bool;
    void apply(bool) { ++count; }
    std::uint64_t count = 0;
};

inline Subject counter_subject() {
    return make_subject<CommandCounter>([](Random&) { return true; },
                                        [] { return std::make_shared<CommandCounter>(); });
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_COUNTER_SUBJECT_HPP
