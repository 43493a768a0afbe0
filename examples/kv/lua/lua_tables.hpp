// How much work Lua will have with a table.
#ifndef KV_LUA_TABLES_HPP
#define KV_LUA_TABLES_HPP

#include <algorithm>
#include <climits>
#include <span>
#include <vector>

#include "../base/versions.hpp"
#include "lua_layout.hpp"

namespace kv {

/// Keys that collide form a chain, and removed keys leave empty nodes. Both make an access slow.
/// This class goes the same way beforehand, and counts what it passes.
class TableCost {
 public:
    using Table = lua_layout::Table;
    using Value = lua_layout::Value;
    using Node = lua_layout::Node;

    /// An ordinary access is part of its instruction's step.
    std::uint64_t steps() const { return probes_ / probes_per_step; }
    /// It is more than any script may take, so counting can end.
    bool is_excessive() const { return steps() > steps_max; }

    /// Nil if the key is not there.
    Value find(const Table& table, const Value& key) {
        ++probes_;
        if (const int index = index_in_array(table, key)) return table.array[index - 1];
        const Node* node = find_node(table, key);
        return node ? node->value : Value{};
    }

    /// As find(). A new key moves the one that is in its place, which Lua looks up first.
    Value find_for_store(const Table& table, const Value& key) {
        const Value value = find(table, key);
        if (!value.is_nil() || key.is_nil() || index_in_array(table, key) > 0) return value;
        const Node& occupant = table.nodes[place_of(key, table.node_count())];
        if (!occupant.value.is_nil()) find_node(table, occupant.key);
        return value;
    }

    /// Each index from `first` to `last`.
    void find_range(const Table& table, std::int64_t first, std::int64_t last) {
        for (std::int64_t i = first; i <= last && !is_excessive(); ++i) {
            if (i >= 1 && i <= table.array_size) {
                i = table.array_size;
                continue;
            }
            probes_ += probes_per_step;
            find_for_store(table, Value::of(static_cast<double>(i)));
        }
    }

    /// Lua searches an index that is followed by nil: by bisection, within the array if it can.
    void find_length(const Table& table) {
        std::int64_t present = table.array_size, absent = present + 1;
        if (present > 0 && table.array[present - 1].is_nil()) {
            probes_ +=
                static_cast<unsigned>(std::bit_width(static_cast<std::uint64_t>(present)) / 2);
            return;
        }
        for (; has(table, absent); absent *= 2) {
            present = absent;
            if (2 * absent > INT_MAX - 2) return count_from_one(table);
        }
        while (absent - present > 1) {
            const std::int64_t middle = (present + absent) / 2;
            (has(table, middle) ? present : absent) = middle;
        }
    }

    /// next() finds the key, and passes the empty places after it: in the array, then the nodes.
    void find_next(const Table& table, const Value& key) {
        const auto array_size = static_cast<std::size_t>(table.array_size);
        auto first = static_cast<std::size_t>(index_in_array(table, key));
        if (first == 0 && !key.is_nil()) {
            const Node* node = find_node(table, key);
            if (!node) return;
            first = array_size + static_cast<std::size_t>(node - table.nodes) + 1;
        }
        std::size_t at = first;
        while (at < array_size && table.array[at].is_nil()) ++at;
        while (at >= array_size && at - array_size < table.node_count() &&
               table.nodes[at - array_size].value.is_nil())
            ++at;
        probes_ += (at - first) / 2;
    }

    /// Lua counts all elements, and inserts the keys into new nodes, where others may collide than
    /// before. `chains` is for its memory.
    void rehash(const Table& table, std::size_t node_count, std::vector<std::uint32_t>& chains) {
        probes_ += static_cast<std::size_t>(table.array_size) / 2;
        probes_ += probes_per_step * table.node_count();
        chains.assign(node_count, 0);
        for (const Node& node : std::span(table.nodes, table.node_count()))
            if (!node.value.is_nil() && index_in_array(table, node.key) == 0)
                probes_ += chains[place_of(node.key, node_count)]++;
    }

 private:
    static constexpr std::uint64_t probes_per_step = 4;

    /// 0: it is not there.
    static int index_in_array(const Table& table, const Value& key) {
        if (key.type != LUA_TNUMBER || !(key.number >= 1 && key.number <= table.array_size))
            return 0;
        const int index = static_cast<int>(key.number);
        return index == key.number ? index : 0;
    }

    /// Where the key's chain begins among so many nodes.
    static std::size_t place_of(const Value& key, std::size_t node_count) {
        const auto mask = static_cast<std::uint32_t>(node_count - 1);
        if (const auto* string = key.string()) return string->hash & mask;
        if (key.type == LUA_TBOOLEAN) return static_cast<std::uint32_t>(key.boolean) & mask;
        if (key.type != LUA_TNUMBER)
            return static_cast<std::uint32_t>(reinterpret_cast<std::uintptr_t>(key.object)) %
                   (mask | 1);
        const auto bits = key.number == 0 ? 0 : std::bit_cast<std::uint64_t>(key.number);
        return static_cast<std::uint32_t>(bits + (bits >> 32)) % (mask | 1);
    }

    static bool is_same(const Value& stored, const Value& key) {
        if (key.type == LUA_TNUMBER) return stored.type == key.type && stored.number == key.number;
        if (key.type == LUA_TBOOLEAN)
            return stored.type == key.type && stored.boolean == key.boolean;
        return stored.type == key.type && stored.object == key.object;
    }

    /// The collector marks a key as dead once its value is nil. next() still finds it.
    const Node* find_node(const Table& table, const Value& key) {
        if (key.is_nil()) return nullptr;
        if (table.node_count() > lua_layout::cached_entries_max) probes_ += 2 * probes_per_step;
        const Node* dead = nullptr;
        const Node* node = &table.nodes[place_of(key, table.node_count())];
        for (; node && !is_same(node->key, key); node = node->next, ++probes_)
            if (!dead && key.type >= LUA_TSTRING && node->key.type == lua_layout::dead_key_type &&
                node->key.object == key.object)
                dead = node;
        return node ? node : dead;
    }

    bool has(const Table& table, std::int64_t index) {
        return !find(table, Value::of(static_cast<double>(index))).is_nil();
    }

    void count_from_one(const Table& table) {
        for (std::int64_t i = 1; !is_excessive() && has(table, i);) ++i;
    }

    std::uint64_t probes_ = 0;
};

}  // namespace kv

#endif  // KV_LUA_TABLES_HPP
