// A user's machine without its types.
#ifndef LITTLE_RAFT_NODE_SERVICE_HPP
#define LITTLE_RAFT_NODE_SERVICE_HPP

#include <functional>

#include "../codec/streams.hpp"
#include "machine_types.hpp"

namespace little_raft::node {

/// What a command came to: the bytes of its answer, or the text of an exception.
struct Answer {
    std::string bytes;
    bool threw = false;
    bool is_gone = false;  ///< A database had the command from before a restart.
};

/// Returns the bytes of a state as it was when this was made. Called once, in any thread.
using SavedState = std::function<std::string()>;

namespace detail {

/// The members of a machine with NodeStateOnDisk.
struct DatabaseCalls {
    std::function<void(const std::string&directory)> open, checkpoint;
    std::function<std::string()> position;
    std::function<void()> close;
};

}  // namespace detail

/// If one of these throws, the replica stops. Saving is tried again instead.
struct Service {
    std::function<Answer(std::string_view command)> apply;
    std::function<SavedState()> save;
    std::function<void(std::string_view state)> load;
    std::string shape = {};  ///< A detail::MachineShape as bytes. Empty: types are not checked.

    // Each of the following that is there takes the place of one above.
    std::function<Answer(std::string_view command, const NodeApplyContext&)> apply_in_context = {};
    std::function<void(detail::StreamWriter&)> write_state = {};
    std::function<void(detail::StreamReader&)> read_state = {};
    bool streams_off_loop = false;  ///< Another thread may call these two.
    std::optional<detail::DatabaseCalls> database = {};
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_SERVICE_HPP
