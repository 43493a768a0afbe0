// Notices that this program misreads the commands that the other members have written.
#ifndef LITTLE_RAFT_NODE_TYPE_CONFLICT_HPP
#define LITTLE_RAFT_NODE_TYPE_CONFLICT_HPP

#include <algorithm>

#include "../../codec/loss_check.hpp"

namespace little_raft::node::detail {

/// StoredTypes refuses only the commands that a directory holds at the start, but a new or lagging
/// replica gets older commands from the leader. If the register has only types that this program
/// misreads, one of them has probably written the command. That is no proof, because the register
/// lags when all replicas have changed their type together. So a conflict also needs a running
/// replica that announces such a type. Runs on the loop.
class TypeConflict {
 public:
    using Types = std::vector<DescribedType>;

    explicit TypeConflict(DescribedType own) : own_(std::move(own)) {}

    /// These two functions take the command types of all replicas, including this one's.
    void set_registered(const Types& types) {
        writers_.clear();
        for (const DescribedType& type : types)
            if (LossCheck check(type, own_); check.can_misread())
                writers_.push_back(std::move(check));
        if (writers_.empty()) has_misread_ = false;
        if (writers_.size() < types.size()) writers_.clear();
    }
    void set_announced(const Types& types) {
        announced_.reset();
        for (const DescribedType& type : types)
            if (!announced_) announced_ = find_misreading(type);
    }

    /// If this is false, on_command() is not needed.
    bool watches_commands() const { return !writers_.empty(); }
    void on_command(std::string_view bytes) {
        const auto is_misread = [bytes](const LossCheck& writer) {
            Reader in(bytes);
            return writer.check(in).fate == LossCheck::Fate::misread;
        };
        has_misread_ |= watches_commands() && std::ranges::all_of(writers_, is_misread);
    }

    /// Returns why this replica must stop. The command and the announcement come in any order.
    std::optional<std::string> fault() const {
        if (!has_misread_ || !announced_) return std::nullopt;
        return fmt::format(
            "this binary misreads the commands of the other replicas: {}. Undo that change, and "
            "replace this replica",
            *announced_);
    }

 private:
    std::optional<std::string> find_misreading(const DescribedType& type) const {
        if (type.shape.empty() || own_.shape.empty()) return std::nullopt;
        return ShapeChange::find_misreading(type.shape, own_.shape, "the command");
    }

    DescribedType own_;
    std::vector<LossCheck> writers_;        // Empty unless all registered types are misread.
    std::optional<std::string> announced_;  // How an announced type is misread.
    bool has_misread_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_TYPE_CONFLICT_HPP
