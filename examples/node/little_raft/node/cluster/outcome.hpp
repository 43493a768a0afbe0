// How a change of the members or of the leader ended.
#ifndef LITTLE_RAFT_NODE_OUTCOME_HPP
#define LITTLE_RAFT_NODE_OUTCOME_HPP

#include <functional>
#include <string>

namespace little_raft::node::detail {

struct Outcome {
    enum Kind : unsigned char {
        done,
        refused,    ///< Nothing changed, and it is no use to ask again.
        try_again,  ///< It was not completed, and will not be.
        unknown,    ///< It may have been completed, or may be yet.
    } kind = done;
    std::string why = {};
    std::string obstacle = {};  ///< For whom a change has waited, if anybody. It continues `why`.
};

/// Called once, and maybe at once.
using OnOutcome = std::function<void(const Outcome&)>;

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OUTCOME_HPP
