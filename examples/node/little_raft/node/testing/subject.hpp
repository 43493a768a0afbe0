// A user's machine as the simulation sees it, without its types, and what a check returns.
#ifndef LITTLE_RAFT_NODE_SUBJECT_HPP
#define LITTLE_RAFT_NODE_SUBJECT_HPP

#include <ostream>

#include "../api/request.hpp"

namespace little_raft::testing {

struct NodeCheckSettings {
    std::uint64_t seed = 1;  ///< Of the first schedule. The others have the next ones.
    std::uint64_t schedules = 20;
    std::uint64_t rounds = 50;  ///< Lists of commands with which the machine is tried alone.
    Duration shrink_time = std::chrono::seconds(20);  ///< At most, after a failure.
};

struct NodeCheck {
    bool passed = true;
    std::string text = {};  ///< What is wrong; or, when it passed, how much was checked.

    explicit operator bool() const { return passed; }
    friend std::ostream& operator<<(std::ostream& out, const NodeCheck& check) {
        return out << check.text;
    }
};

}  // namespace little_raft::testing

namespace little_raft::node::detail::simulation {

/// What can be seen of a state.
struct StateView {
    std::vector<std::string> members =
        {};  ///< Empty if they cannot be seen, or must not be compared.
    bool has_unordered = false, is_complete = false;
};

struct Subject {
    struct Instance {
        std::shared_ptr<void> machine;
        Service service;

        Answer apply(std::string_view command, const NodeApplyContext& context) const {
            return service.apply_in_context ? service.apply_in_context(command, context)
                                            : service.apply(command);
        }
        /// As for a replica, an exception counts as no timer unless it stops that.
        std::optional<WallTime> next_timer() const {
            try {
                return service.next_timer ? service.next_timer() : std::nullopt;
            } catch (const ReplicaFault&) {
                throw;
            } catch (...) {
                if (service.database) throw;
                return std::nullopt;
            }
        }
    };

    bool is_on_disk = false;
    bool has_answers = false;  ///< Its apply does not return void.

    std::function<Instance()> make_machine;
    std::function<std::string(std::uint64_t seed)> make_command;
    std::function<std::string(std::string_view command)> describe_command;
    /// The same text for equal answers.
    std::function<std::string(const Answer&)> describe_answer;
    std::function<StateView(const Instance&)> view;
    /// The machine's operator==, if that decides.
    std::function<bool(const Instance&, const Instance&)> are_equal;

    bool have_same_state(const Instance& a, const Instance& b) const {
        return are_equal ? are_equal(a, b) : view(a).members == view(b).members;
    }
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SUBJECT_HPP
