// The fields that this program has appended to the state of a predecessor. Replicas replay their
// logs from different snapshots, so such a field differs for good if an old command changes it.
#ifndef LITTLE_RAFT_NODE_NEW_FIELDS_HPP
#define LITTLE_RAFT_NODE_NEW_FIELDS_HPP

#include "initial_values.hpp"
#include "proposal.hpp"

namespace little_raft::node::detail {

/// Tells which entries the predecessor would have applied too, and whether they have left the new
/// fields at their defaults. It never changes after its construction, so any thread may use it.
class NewFields {
 public:
    NewFields(const MachineShape& own, const Predecessor& predecessor)
        : has_timers_(predecessor.has_timers),
          log_end_(predecessor.log_end),
          commands_(own.command_type(), predecessor.command),
          state_(own.state_type(), without_new_fields(own.state_type(), predecessor.state.shape)) {}

    /// Whether a struct of the later type has more fields than in the earlier type.
    static bool exist(const DescribedType& later, const DescribedType& earlier) {
        const auto lengths = earlier_lengths(later.shape, earlier.shape);
        return std::ranges::any_of(lengths, [&](const auto& length) {
            return length.second < later.shape[length.first].children.size();
        });
    }

    /// Whether there is no new field whose default is known.
    bool empty() const { return names_.empty(); }

    /// Whether no old entry can follow this applied entry.
    bool is_past_old_log(LogPosition applied) const {
        return applied.index >= log_end_.index || applied.term > log_end_.term;
    }

    /// New commands may have replaced uncommitted entries of the old log, but only in a later term.
    /// The old log may also have an entry at which the predecessor has stopped.
    bool is_old(const Proposal& entry, LogPosition at) const {
        if (at.index > log_end_.index || at.term > log_end_.term) return false;
        if (entry.holds<RaiseNodeVersion>()) return false;
        if (entry.holds<TimerTick>()) return has_timers_;
        for (std::string_view rest = entry.commands(); commands_.can_lose() && !rest.empty();) {
            BatchItem item = BatchItem::take_first(rest);
            if (item.has_conditions && !ReadConditions().take_from(item.bytes)) return false;
            if (commands_.find_loss(item.bytes)) return false;
        }
        return true;
    }

    /// Reads the encoded state, and names a new field that has left its default.
    std::optional<std::string> find_changed(StreamReader& in) const {
        LossCheck::Losses losses;
        state_.list_losses(in, losses);
        for (const auto& [loss, fate] : losses)
            if (const auto name = names_.find(loss); name != names_.end()) return name->second;
        return std::nullopt;
    }

 private:
    /// Returns how many fields each struct of the later type had, by its place.
    static std::map<std::uint32_t, std::size_t> earlier_lengths(const Shape& later,
                                                                const Shape& earlier) {
        std::map<std::uint32_t, std::size_t> lengths;
        for_each_part_pair(earlier, later, [&](std::uint32_t before, std::uint32_t now) {
            if (ShapeChange::misreads_part(earlier, before, later, now)) return false;
            if (earlier[before].kind == ShapePart::plain_struct)
                lengths[now] = std::max(lengths[now], earlier[before].children.size());
            return true;
        });
        return lengths;
    }

    /// Returns this program's type with each struct cut to its earlier length, and fills `names_`.
    /// With the earlier type itself, a wider number would end the LossCheck as well.
    DescribedType without_new_fields(const DescribedType& own, const Shape& earlier) {
        DescribedType cut = own;
        for (const auto& [place, length] : earlier_lengths(own.shape, earlier)) {
            const ShapePart& part = own.shape[place];
            for (std::size_t i = length; i < part.children.size(); ++i) {
                cut.shape[place].children.pop_back();
                if (has_known_default(own, place, i))
                    names_.emplace(describe_child(own.shape, part, i), describe_field(part, i));
            }
        }
        return cut;
    }

    /// No digest covers a custom encoding, but an empty optional or container holds no such value.
    static bool has_known_default(const DescribedType& type, std::uint32_t place, std::size_t i) {
        const auto digest = find_default(type, place, i);
        if (!digest) return false;
        const std::uint32_t member = type.shape[place].children[i];
        return (may_be_empty(type.shape[member]) && is_blank_digest(*digest)) ||
               !has_custom_encoding(type.shape, member);
    }

    static bool has_custom_encoding(const Shape& shape, std::uint32_t root) {
        std::set<std::uint32_t> seen;
        for (std::vector waiting{root}; !waiting.empty();) {
            const ShapePart& part = shape[waiting.back()];
            waiting.pop_back();
            if (part.kind == ShapePart::encoded_by_user) return true;
            for (const std::uint32_t child : part.children)
                if (seen.insert(child).second) waiting.push_back(child);
        }
        return false;
    }

    bool has_timers_;
    LogPosition log_end_;
    std::map<std::string, std::string> names_;  // By their descriptions in LossCheck::Losses.
    LossCheck commands_, state_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_NEW_FIELDS_HPP
