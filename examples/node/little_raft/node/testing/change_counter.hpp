// Counts how often the commands of a list change the state.
#ifndef LITTLE_RAFT_NODE_TESTING_CHANGE_COUNTER_HPP
#define LITTLE_RAFT_NODE_TESTING_CHANGE_COUNTER_HPP

#include "machine_copy.hpp"

namespace little_raft::node::detail::simulation {

/// The machine's operator== decides if the checks use it, and otherwise the saved bytes decide.
/// Copy is MachineCopy or DatabaseCopy.
template <class Copy>
class ChangeCounter {
 public:
    /// `make` returns a Copy with the state in which the list begins.
    ChangeCounter(const Subject& subject, const auto& make, ChangeCounts& counts)
        : subject_(subject), counts_(counts) {
        if (subject.is_on_disk && !subject.are_equal) return;
        copy_.emplace(make());
        if (subject.are_equal)
            behind_.emplace(make());
        else
            saved_ = copy_->take_snapshot();
    }

    void run(const MachineInput& input, const NodeApplyContext& context) {
        if (!copy_) return;
        copy_->run(input, context);
        bool has_changed = false;
        if (behind_) {
            has_changed = !subject_.are_equal(copy_->instance, behind_->instance);
            behind_->run(input, context);
        } else {
            const SnapshotFiles before = std::exchange(saved_, copy_->take_snapshot());
            has_changed = before != saved_;
        }
        if (input.kind == MachineInput::command)
            counts_.count(subject_.alternative_of(input.bytes), has_changed);
    }

 private:
    const Subject& subject_;
    ChangeCounts& counts_;
    std::optional<Copy> copy_, behind_;
    SnapshotFiles saved_;
};

/// The end of the text of a check that has passed. Like that text, it has no final line break.
inline std::string describe_changes(const Subject& subject, const ChangeCounts& counts) {
    if (subject.is_on_disk && !subject.are_equal)
        return "\nChanges of an on-disk state are counted only if the machine has an operator==.";
    std::string text = '\n' + counts.report();
    text.pop_back();
    return text;
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TESTING_CHANGE_COUNTER_HPP
