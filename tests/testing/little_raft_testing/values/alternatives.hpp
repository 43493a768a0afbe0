// The alternatives of a command: their names, and how often each of them changed the state. The
// node's test kit uses these too.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <initializer_list>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "fields.hpp"

namespace little_raft::testing::value_detail {

/// Strips scopes and template arguments from a type name. Returns an empty name for standard
/// library types, whose names vary between implementations.
inline std::string_view short_name(std::string_view name) {
    if (name.starts_with("std::")) return {};
    // The end of a nested type's name follows the arguments of the enclosing template.
    if (name.ends_with('>')) name = name.substr(0, name.find('<'));
    const std::size_t scope = name.rfind("::");
    return scope == name.npos ? name : name.substr(scope + 2);
}

/// A type without a unique short name is "alternative N". Like all reports, N counts from 1.
inline std::string name_among(std::initializer_list<std::string_view> types, std::size_t index) {
    const std::string_view name = short_name(types.begin()[index]);
    std::size_t namesakes = 0;
    for (std::string_view type : types) namesakes += short_name(type) == name ? 1U : 0U;
    if (!name.empty() && namesakes == 1) return std::string(name);
    return "alternative " + std::to_string(index + 1);
}

template <class... Types>
std::string name_of_held(const std::variant<Types...>& value) {
    return name_among({compiler_name_of<Types>()...}, value.index());
}

/// The alternative that a command holds, and a function that lists the names of all alternatives.
struct HeldAlternative {
    std::size_t index = 0;
    std::vector<std::string> (*names)() = nullptr;
};

template <class... Types>
std::vector<std::string> names_of_types() {
    std::vector<std::string> names;
    while (names.size() < sizeof...(Types))
        names.push_back(name_among({compiler_name_of<Types>()...}, names.size()));
    return names;
}

template <class... Types>
HeldAlternative held_by_variant(const std::variant<Types...>& value) {
    return {value.index(), names_of_types<Types...>};
}

template <class T>
concept IsOrExtendsVariant = requires(const T& value) {
    value_detail::held_by_variant(value);
};

template <class Command>
concept WrapsTransition = (compiler_name_of<Command>().starts_with("little_raft::RaftCall<")) ||
                          (compiler_name_of<Command>().starts_with("little_raft::RaftRequest<"));

/// The alternatives are those of the command itself if it is a variant, or else those of its first
/// member that is a variant. A RaftCall or RaftRequest has those of its transition. Any other
/// command is its own only alternative.
template <class Command>
HeldAlternative held_alternative(const Command& command) {
    HeldAlternative found;
    auto look_at = [&]<class T>([[maybe_unused]] const T& value) {
        if constexpr (IsOrExtendsVariant<T>)
            if (!found.names) found = value_detail::held_by_variant(value);
    };
    look_at(command);
    if constexpr (has_plain_members<Command>())
        value_detail::with_members(command, [&](const auto&... member) { (look_at(member), ...); });
    if (found.names) return found;
    if constexpr (WrapsTransition<Command>)
        return value_detail::held_alternative(command.transition);
    return {0, [] {
                const std::string_view name = short_name(compiler_name_of<Command>());
                return std::vector<std::string>(1, std::string(name.empty() ? "command" : name));
            }};
}

/// For each alternative, how often it was applied and how often it changed the state.
class ChangeCounts {
 public:
    void count(const HeldAlternative& held, bool has_changed) {
        if (counts_.empty())
            for (const std::string& name : held.names()) counts_.push_back({name});
        if (held.index >= counts_.size()) return;  // A variant without a value.
        ++counts_[held.index].applied;
        if (has_changed) ++counts_[held.index].changed;
    }

    void add(const ChangeCounts& other) {
        counts_.resize((std::max)(counts_.size(), other.counts_.size()));
        for (std::size_t i = 0; i < other.counts_.size(); ++i) {
            counts_[i].name = other.counts_[i].name;
            counts_[i].applied += other.counts_[i].applied;
            counts_[i].changed += other.counts_[i].changed;
        }
    }

    /// Drops trailing alternatives that were never applied, because a golden file from an earlier
    /// release cannot contain alternatives that were added later.
    void drop_unused_at_end() {
        while (!counts_.empty() && counts_.back().applied == 0) counts_.pop_back();
    }

    bool has_change() const {
        return std::any_of(counts_.begin(), counts_.end(),
                           [](const Count& count) { return count.changed > 0; });
    }

    /// Returns whole lines, or an empty string if no command was counted. The warnings also go to
    /// stderr, because test frameworks do not print the text of a check that passes.
    std::string report() const {
        std::string line, warnings;
        for (const Count& count : counts_) {
            line += (line.empty() ? "Changed the state: " : ", ") + count.name + ' ' +
                    std::to_string(count.changed) + " of " + std::to_string(count.applied);
            if (count.changed > 0) continue;
            const std::string warning =
                "Warning: " + count.name +
                (count.applied == 0
                     ? " was never applied. Make sure that the generator can return it.\n"
                     : " never changed the state. Unless it is read-only, give the generator the "
                       "state machine as a parameter, and choose values from its state.\n");
            std::fprintf(stderr, "little_raft: %s", warning.c_str());
            warnings += warning;
        }
        return line.empty() ? line : line + ".\n" + warnings;
    }

 private:
    struct Count {
        std::string name;
        std::uint64_t applied = 0, changed = 0;
    };
    std::vector<Count> counts_;

 public:
    const std::vector<Count>& all() const { return counts_; }
};

}  // namespace little_raft::testing::value_detail
