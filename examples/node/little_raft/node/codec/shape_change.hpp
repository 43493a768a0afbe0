// Whether bytes that were written with one shape mean the same with another.
#ifndef LITTLE_RAFT_NODE_SHAPE_CHANGE_HPP
#define LITTLE_RAFT_NODE_SHAPE_CHANGE_HPP

#include <fmt/format.h>

#include "shape.hpp"

namespace little_raft::node::detail {

/// Finds changes of a type by which old bytes would silently get another meaning. A change that the
/// codec reads correctly or refuses value by value, such as a narrower integer, passes. So does
/// whatever the user's `decode` reads. It needs only the shapes, and runs in its caller's thread.
class ShapeChange {
 public:
    /// The first place that would be misread, and why. `root` is what to call the whole type.
    static std::optional<std::string> find_misreading(const Shape& written, const Shape& reading,
                                                      const std::string& root) {
        return ShapeChange(written, reading).compare(0, 0, root);
    }

    /// Whether the part at `old_place` would be misread, apart from its children.
    static bool misreads_part(const Shape& written, std::uint32_t old_place, const Shape& reading,
                              std::uint32_t new_place) {
        return !reads(written.at(old_place), reading.at(new_place)) ||
               find_moved_name(written, old_place, reading, new_place);
    }

    /// Describes a field, enumerator or alternative of this part that has another position now.
    /// These often have equal shapes, so only their names show that they were reordered.
    static std::optional<std::string> find_moved_name(const Shape& written, std::uint32_t old_place,
                                                      const Shape& reading,
                                                      std::uint32_t new_place) {
        const ShapePart &source = written.at(old_place), &target = reading.at(new_place);
        if (source.kind != target.kind) return std::nullopt;
        if (source.kind != plain_struct && source.kind != variant)
            return find_moved_enumerator(source, target);
        const ShapeChange change(written, reading);
        for (std::size_t from = 0; from < source.children.size(); ++from)
            for (std::size_t to = 0; to < target.children.size(); ++to)
                if (change.has_moved(source, from, target, to))
                    return describe_move(inner_name(reading, target, to), target, from, to);
        return std::nullopt;
    }

    static bool is_counted(const ShapePart& part) {
        return optional <= part.kind && part.kind <= tuple;
    }
    static bool has_length(const ShapePart& part) {
        return part.kind == array || part.kind == tuple;
    }

    /// Counts the pairs of children to compare. A container's child meets each element of a tuple.
    static std::size_t common_children(const ShapePart& source, const ShapePart& target) {
        const std::size_t fewer = std::min(source.children.size(), target.children.size());
        return fewer > 0 && is_counted(target)
                   ? std::max(source.children.size(), target.children.size())
                   : fewer;
    }
    static std::uint32_t child(const ShapePart& part, std::size_t i) {
        return part.children.at(std::min(i, part.children.size() - 1));
    }

 private:
    using enum ShapePart::Kind;
    static constexpr int compared_levels = 4;

    ShapeChange(const Shape& written, const Shape& reading)
        : written_(written), reading_(reading) {}

    /// Describes the first misreading at or below these parts. Each pair is visited only once.
    std::optional<std::string> compare(std::uint32_t old_place, std::uint32_t new_place,
                                       const std::string& path) {
        if (!compared_.emplace(old_place, new_place).second) return std::nullopt;
        const ShapePart &source = written_.at(old_place), &target = reading_.at(new_place);
        if (!reads(source, target))
            return fmt::format("{} was {} but is now {}", path, describe(source), describe(target));
        if (auto moved = find_moved_name(written_, old_place, reading_, new_place))
            return path + ": " + *moved;
        for (std::size_t i = 0; i < common_children(source, target); ++i) {
            const std::string below = path + ", " + name_of_child(target, i);
            if (auto found = compare(child(source, i), child(target, i), below)) return found;
        }
        return std::nullopt;
    }

    /// Whether the part `target` keeps the meaning of the part `source`, apart from their children.
    static bool reads(const ShapePart& source, const ShapePart& target) {
        // The codec refuses bytes that are not its own, but a machine's load() may accept anything.
        if (source.kind == saved_by_user) return true;
        if (target.kind == saved_by_user) return false;
        if (target.kind == encoded_by_user) return is_bytes(source);
        // Any text passes for a struct's members, because each ASCII byte is a number.
        if (source.kind == encoded_by_user) return target.kind == string;
        if (!is_counted(source) || !is_counted(target))
            return source.kind == target.kind && agree(source.unit, target.unit) &&
                   agree(source.clock, target.clock);
        if (has_length(source) && has_length(target)) return source.length == target.length;
        // A set or a map drops items with equal keys.
        if (target.kind == set || target.kind == map)
            return source.kind == target.kind || source.kind == map || source.kind == optional;
        return true;
    }

    static std::optional<std::string> find_moved_enumerator(const ShapePart& source,
                                                            const ShapePart& target) {
        const Enumerators had = parse_stored_names(source.inner_names),
                          has = parse_stored_names(target.inner_names);
        for (const auto& [from, name] : had)
            for (const auto& [to, new_name] : has) {
                if (name != new_name || from == to) continue;
                const bool stays_last = from == had.rbegin()->first && to == has.rbegin()->first;
                return fmt::format("the enumerator {} of {} was {} but is now {}{}", name,
                                   target.name, from, to,
                                   stays_last ? " (if it only marks the end and is never stored, "
                                                "just give it a new name)"
                                              : "");
            }
        return std::nullopt;
    }

    /// The name of a field or alternative. It is empty if it is unknown.
    static std::string_view inner_name(const Shape& shape, const ShapePart& part, std::size_t i) {
        if (part.kind == variant) return shape.at(part.children[i]).name;
        return i < part.inner_names.size() ? part.inner_names[i] : std::string_view();
    }

    static std::string describe_move(std::string_view name, const ShapePart& part, std::size_t from,
                                     std::size_t to) {
        if (part.kind == variant)
            return fmt::format("{} was alternative {} but is now alternative {}", name, from + 1,
                               to + 1);
        return fmt::format("{} was member {} of {} but is now member {}", name, from + 1, part.name,
                           to + 1);
    }

    /// Whether position `from` has become position `to`. An equal name is no proof: it may have
    /// passed to a new type, while the old type stays in its place under another name.
    bool has_moved(const ShapePart& source, std::size_t from, const ShapePart& target,
                   std::size_t to) const {
        auto have_one_name = [&](std::size_t old_place, std::size_t new_place) {
            const std::string_view name = inner_name(written_, source, old_place);
            return !name.empty() && name == inner_name(reading_, target, new_place);
        };
        const std::size_t earlier = std::min(from, to);
        if (!have_one_name(from, to) || have_one_name(earlier, earlier)) return false;
        return look_alike(source.children[from], target.children[to]) ||
               !look_alike(source.children[earlier], target.children[earlier]);
    }

    /// Compares the structure of two parts, and ignores names. The depth ends recursive types.
    bool look_alike(std::uint32_t old_place, std::uint32_t new_place,
                    int depth = compared_levels) const {
        const ShapePart &source = written_.at(old_place), &target = reading_.at(new_place);
        auto alike = [&](std::uint32_t a, std::uint32_t b) {
            return depth == 0 || look_alike(a, b, depth - 1);
        };
        return source.kind == target.kind && source.unit == target.unit &&
               std::equal(source.children.begin(), source.children.end(), target.children.begin(),
                          target.children.end(), alike);
    }

    static bool agree(const std::string& a, const std::string& b) {
        return a.empty() || b.empty() || a == b;
    }
    static bool is_bytes(const ShapePart& part) {
        return part.kind == encoded_by_user || part.kind == string || part.kind == plain_struct;
    }

    static std::string name_of_child(const ShapePart& part, std::size_t i) {
        if (part.kind == plain_struct) return fmt::format("member {} of {}", i + 1, part.name);
        if (part.kind == variant) return fmt::format("alternative {}", i + 1);
        return part.kind == tuple ? fmt::format("element {}", i + 1) : "each item";
    }

    static std::string describe(const ShapePart& part) {
        static constexpr const char* kinds[] = {"a state that the program saves itself",
                                                "a class with encode",
                                                "an unsigned integer",
                                                "a signed integer",
                                                "a floating-point number",
                                                "a string",
                                                "a struct",
                                                "a variant",
                                                "an optional",
                                                "a container that allows duplicates",
                                                "a set",
                                                "a map",
                                                "an array",
                                                "a tuple"};
        std::string text =
            part.kind < std::size(kinds) ? kinds[part.kind] : "a type from a later version";
        if (has_length(part)) text += fmt::format(" of {}", part.length);
        if (!part.unit.empty()) text += " in units of " + part.unit;
        if (!part.clock.empty()) text += " on the " + part.clock + " clock";
        return part.name.empty() ? text : text + " (" + part.name + ")";
    }

    const Shape &written_, &reading_;
    std::set<std::pair<std::uint32_t, std::uint32_t>> compared_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SHAPE_CHANGE_HPP
