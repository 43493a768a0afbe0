// Compares the initial states of two programs. It needs only the descriptions of their types, whose
// defaults are digests of the initial values.
#ifndef LITTLE_RAFT_NODE_INITIAL_VALUES_HPP
#define LITTLE_RAFT_NODE_INITIAL_VALUES_HPP

#include "../../api/erased_machine.hpp"

namespace little_raft::node::detail {

/// Names a member of a struct for messages. `index` counts from 0.
inline std::string describe_field(const ShapePart& part, std::size_t index) {
    if (index >= part.inner_names.size() || part.inner_names[index].empty())
        return fmt::format("member {} of {}", index + 1, part.name);
    return fmt::format("the field {} of {}", part.inner_names[index], part.name);
}

/// Returns nothing if no digest was recorded, or if the struct has several defaults.
inline std::optional<std::uint64_t> find_default(const DescribedType& type, std::uint32_t place,
                                                 std::size_t index) {
    const std::vector<std::uint64_t>& defaults = type.details_of(place).defaults;
    if (index >= defaults.size() || defaults[index] == 0) return std::nullopt;
    return defaults[index];
}

/// Whether this is the digest of a zero, or of an empty string, optional or container.
inline bool is_blank_digest(std::uint64_t digest) {
    return digest == Digest().add_number(0).value() ||
           digest == Digest().add_number(0).add_number(0).value();
}

inline bool may_be_empty(const ShapePart& part) {
    return ShapeChange::is_counted(part) && !ShapeChange::has_length(part);
}

/// A digest covers its member whole, so it also changes when a type within that member grows. This
/// class compares only what both types have, and reports no change that it cannot be sure of.
class InitialValues {
 public:
    /// Names a member whose initial value has changed. It leaves out the members of `stored`, which
    /// get their values from stored data.
    static std::optional<std::string> find_change(const DescribedType& earlier,
                                                  const DescribedType& own,
                                                  const DescribedType& stored = {}) {
        if (earlier.shape.empty() || own.shape.empty()) return std::nullopt;
        const ShapePart* stored_root = stored.shape.empty() ? nullptr : &stored.shape.front();
        return InitialValues(earlier, own, stored.shape).compare_structs(0, 0, stored_root);
    }

 private:
    InitialValues(const DescribedType& earlier, const DescribedType& own, const Shape& stored)
        : earlier_(earlier), own_(own), stored_(stored) {}

    static bool is_struct(const ShapePart& part) { return part.kind == ShapePart::plain_struct; }

    /// The recursion ends, because no struct of this program contains itself directly.
    std::optional<std::string> compare_structs(std::uint32_t earlier_place, std::uint32_t own_place,
                                               const ShapePart* stored) const {
        const ShapePart &earlier = earlier_.shape[earlier_place], &own = own_.shape[own_place];
        if (!is_struct(earlier) || !is_struct(own) || (stored && !is_struct(*stored)))
            return std::nullopt;
        for (std::size_t i = 0; i < ShapeChange::common_children(earlier, own); ++i) {
            const ShapePart* stored_member =
                stored && i < stored->children.size() ? &stored_[stored->children[i]] : nullptr;
            if (auto found = compare_structs(earlier.children[i], own.children[i], stored_member))
                return found;
            if (!stored_member && has_changed(earlier_place, own_place, i))
                return describe_field(own, i);
        }
        return std::nullopt;
    }

    bool has_changed(std::uint32_t earlier_place, std::uint32_t own_place, std::size_t i) const {
        const auto before = find_default(earlier_, earlier_place, i);
        const auto now = find_default(own_, own_place, i);
        if (!before || !now || before == now) return false;
        const std::uint32_t earlier_member = earlier_.shape[earlier_place].children[i];
        const std::uint32_t own_member = own_.shape[own_place].children[i];
        if (earlier_ids_[earlier_member] == own_ids_[own_member]) return true;

        // The member's type has changed too.
        const ShapePart &earlier = earlier_.shape[earlier_member], &own = own_.shape[own_member];
        if (may_be_empty(earlier) && may_be_empty(own))
            return is_blank_digest(*before) != is_blank_digest(*now);
        return is_single_value(earlier) && is_single_value(own) &&
               !(is_blank_digest(*before) && is_blank_digest(*now));
    }

    static bool is_single_value(const ShapePart& part) {
        return part.children.empty() && !is_struct(part) && part.kind != ShapePart::encoded_by_user;
    }

    const DescribedType &earlier_, &own_;
    const Shape& stored_;
    const std::vector<std::uint64_t> earlier_ids_ = identify_parts(earlier_);
    const std::vector<std::uint64_t> own_ids_ = identify_parts(own_);
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_INITIAL_VALUES_HPP
