// The prices of Lua's interpreter from cluster version 2 on.
//
// Safety: they decide what the log's entries do; see versions.hpp. They depend on Lua's objects
// alone, which are equal on all replicas, down to their places in the heap.
#ifndef KV_LUA_METER_HPP
#define KV_LUA_METER_HPP

#include "lua_strings.hpp"
#include "lua_tables.hpp"

namespace kv {

/// Looks at each instruction, call and allocation before Lua does the work, and returns its price
/// in steps. A step stands for some tens of nanoseconds at most, whatever the values are.
class LuaMeter {
 public:
    using Value = lua_layout::Value;
    using Table = lua_layout::Table;

    /// What it refers to must stay in the state for ever.
    explicit LuaMeter(lua_State* lua)
        : lua_(lua), state_(lua_layout::State::of(lua)), strings_(checked_strings(lua)) {
        for (auto [name, value] : {std::pair{"__index", &index_name_},
                                   {"__newindex", &new_index_name_},
                                   {"__mode", &mode_name_}}) {
            lua_pushstring(lua, name);
            *value = state_.top[-1];
            lua_pop(lua, 1);
        }
        lua_pushstring(lua, "");
        lua_getmetatable(lua, -1);
        string_metatable_ = state_.top[-1].table();
        lua_pop(lua, 2);
    }

    /// For a fresh state.
    void reset() {
        strings_ = StringCost(*state_.strings);
        written_.clear();
        source_size_ = 0;
    }

    const lua_layout::State& state() const { return state_; }
    StringCost& strings() { return strings_; }

    /// Of the one that comes next.
    std::uint64_t instruction() {
        written_.clear();
        const std::uint64_t steps = strings_.has_new_block() ? strings_.examine_new_block() : 0;
        return steps + 1 + beyond_one_step({state_.next_instruction[-1]});
    }

    /// Of any function, once its arguments are on the stack.
    std::uint64_t call() {
        written_.clear();
        const auto values = static_cast<std::uint64_t>(state_.top - state_.frame->function);
        std::uint64_t steps = strings_.examine_new_block() + 1 + values / 16;
        // From C, as for each comparison of a sort, Lua enters its interpreter anew.
        const lua_layout::Function* caller = state_.frame[-1].function->function();
        if (caller && caller->is_c) steps += 2;
        // The handler of an error can cause another, and no pcall sees that.
        if (state_.c_calls > nested_c_calls_max) steps += error();
        if (!state_.frame->function->function()->is_c) return steps;
        for (const Value& argument : std::span(state_.base, state_.top))
            steps += metamethod(argument);
        return steps + 1 + values / 4;
    }

    /// Called before the allocator does anything, with its arguments.
    std::uint64_t before_allocation(const void* block, std::size_t size) {
        using lua_layout::Node;
        if (std::ranges::find(written_, block) != written_.end()) written_.clear();
        TableCost cost;
        if (!block && size > 0 && size % sizeof(Node) == 0)
            for (const Table* table : written_)
                if (table->is_being_rehashed()) cost.rehash(*table, size / sizeof(Node), chains_);
        return strings_.examine_new_block() + cost.steps();
    }

    /// For its message, Lua goes through the code of the function and through the frames. Besides,
    /// the function that failed may have built a string.
    std::uint64_t error() const {
        const auto depth = static_cast<std::uint64_t>(state_.frame - state_.frames);
        return 32 + source_size_ / 16 + depth / 16 + strings_.longest() / 64 +
               4 * (strings_.search(strings_.longest()) +
                    strings_.search_pieces(strings_.longest()));
    }

    // ----- Tables --------------------------------------------------------------------------------

    /// Of `object[key]`, through metatables.
    std::uint64_t get(Value object, const Value& key) {
        return follow(object, index_name_,
                      [&](TableCost& cost, const Table& table) { return cost.find(table, key); });
    }

    /// Of rawset().
    std::uint64_t raw_set(const Table& table, const Value& key) {
        TableCost cost;
        store(cost, table, key);
        return cost.steps();
    }

    /// Until the next instruction or call, rehashing this table has its price.
    void on_write(const Table& table) { written_.push_back(&table); }

    /// Of looking one up, at most.
    std::uint64_t metamethod(const Value& value) const {
        const Table* metatable = metatable_of(value);
        return metatable ? metatable->node_count() / 8 : 0;
    }

    std::uint64_t compare(const Value& one, const Value& other) const {
        if (one.string() && other.string())
            return StringCost::compare(*one.string(), *other.string());
        return metamethod(one) + metamethod(other);
    }

    // ----- The compiler --------------------------------------------------------------------------

    /// Two things take quadratic time in it: lists of jumps, and numbers that collide among the
    /// constants. Words in strings and comments count, too.
    std::uint64_t begin_source(std::string_view source) {
        source_size_ = source.size();
        std::uint64_t jumps = 0, numbers = 0;
        for (std::size_t at = 0, end = 0; at < source.size(); at = end + 1) {
            for (end = at; end < source.size() && is_in_word(source[end]);) ++end;
            const std::string_view word = source.substr(at, end - at);
            if (!word.empty() && word[0] <= '9') ++numbers;
            if (word == "and" || word == "or" || word == "elseif" || word == "break") ++jumps;
        }
        return (jumps * jumps + numbers * numbers) / 32 + strings_.expect(source.size() / 2, 0);
    }

    /// Each name is looked up among the variables of all enclosing functions, which the compiler
    /// keeps on the stack.
    std::uint64_t part_of_source(std::size_t size) const {
        constexpr int locals_max = 200;
        std::uint64_t variables = 0;
        for (const Value& value : std::span(state_.base, state_.top))
            if (const auto* function = value.prototype())
                variables +=
                    static_cast<std::uint64_t>(4 + std::min(function->local_capacity, locals_max) +
                                               function->upvalue_capacity);
        return size * variables / 128;
    }

 private:
    static constexpr int nested_c_calls_max = 16;
    static constexpr int metatables_max = 100;           // Lua follows no more.
    static constexpr std::uint64_t key_bytes_max = 128;  // Of most keys that scripts put together.

    static const lua_layout::StringTable& checked_strings(lua_State* lua) {
        lua_layout::check(lua);
        return *lua_layout::State::of(lua).strings;
    }

    static bool is_in_word(char c) {
        return c == '_' || (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
    }

    const lua_layout::Function& function() const { return *state_.frame->function->function(); }
    const Value& constant(std::uint32_t index) const {
        return function().prototype->constants[index];
    }
    const Value& operand(std::uint32_t index) const {
        constexpr std::uint32_t first_constant = 256;
        return index < first_constant ? state_.base[index] : constant(index - first_constant);
    }
    Value globals() const { return {{.object = function().environment}, LUA_TTABLE}; }

    std::uint64_t beyond_one_step(lua_layout::Instruction next) {
        using enum lua_layout::Operation;
        switch (next.operation()) {
            case get_global:
                return get(globals(), constant(next.wide()));
            case get_field:
            case get_method:
                return get(operand(next.b()), operand(next.c()));
            case set_global:
                return set(globals(), constant(next.wide()));
            case set_field:
                return set(operand(next.a()), operand(next.b()));
            case add:
            case subtract:
            case multiply:
            case divide:
            case modulo:
                return arithmetic(operand(next.b())) + arithmetic(operand(next.c()));
            case power:
                return 2 + arithmetic(operand(next.b())) + arithmetic(operand(next.c()));
            case negate:
                return arithmetic(operand(next.b()));
            case begin_loop:
                return arithmetic(operand(next.a())) + arithmetic(operand(next.a() + 1)) +
                       arithmetic(operand(next.a() + 2));
            case length:
                return length_of(operand(next.b()));
            case concatenate:
                return concatenation({state_.base + next.b(), state_.base + next.c() + 1});
            case equal:
                return metamethod(operand(next.b())) + metamethod(operand(next.c()));
            case less:
            case less_or_equal:
                return compare(operand(next.b()), operand(next.c()));
            case load_nil:
                return (next.b() - next.a()) / 16;
            case return_values:
            case set_list:  // With 0, they take all values up to the top.
                return (next.b() > 0 ? next.b() : values_from(next.a())) / 4;
            case copy_arguments:  // They lie between the function and its registers.
                return (next.b() > 0
                            ? next.b()
                            : static_cast<std::uint64_t>(state_.base - state_.frame->function)) /
                       8;
            case make_closure:  // Each upvalue is searched among those of the registers.
                return function().prototype->inner[next.wide()]->upvalues *
                       (4U + function().prototype->registers) / 16;
        }
        return 0;
    }

    std::uint64_t values_from(std::uint32_t first) const {
        return static_cast<std::uint64_t>(state_.top - state_.base) - first;
    }

    const Table* metatable_of(const Value& value) const {
        if (value.string()) return string_metatable_;
        return value.table() ? value.table()->metatable : nullptr;
    }

    /// Accesses one table after the other, until one has the key or a function takes over.
    std::uint64_t follow(Value object, const Value& event, auto access) const {
        TableCost cost;
        std::uint64_t passed = 0;
        for (; passed < metatables_max; ++passed) {
            if (object.table() && !access(cost, *object.table()).is_nil()) break;
            const Table* metatable = metatable_of(object);
            if (!metatable) break;
            object = cost.find(*metatable, event);
        }
        return passed + cost.steps();
    }

    std::uint64_t set(Value object, const Value& key) {
        return follow(object, new_index_name_,
                      [&](TableCost& cost, const Table& table) { return store(cost, table, key); });
    }

    Value store(TableCost& cost, const Table& table, const Value& key) {
        // The collector looks this key up for each table that it visits, and no price sees that.
        if (key.string() == mode_name_.string()) lua_gc(lua_, LUA_GCSTOP, 0);
        const Value old = cost.find_for_store(table, key);
        if (old.is_nil()) on_write(table);
        return old;
    }

    std::uint64_t arithmetic(const Value& value) const {
        if (value.type == LUA_TNUMBER) return 0;
        return metamethod(value) + (value.string() ? StringCost::to_number(*value.string()) : 0);
    }

    static std::uint64_t length_of(const Value& value) {
        TableCost cost;
        if (value.table()) cost.find_length(*value.table());
        return cost.steps();
    }

    std::uint64_t concatenation(std::span<const Value> values) const {
        std::uint64_t steps = 1 + values.size() / 4, size = 0;
        bool has_metamethod = false;
        for (const Value& value : values) {
            if (value.string()) {
                size += value.string()->size;
            } else if (value.type == LUA_TNUMBER) {
                steps +=
                    StringCost::from_number(value.number) + strings_.search_number(value.number);
            } else {  // Its metamethod may return any string.
                has_metamethod = true;
                size += strings_.longest();
                steps += metamethod(value) + metamethod(values.front()) + strings_.search(size);
            }
        }
        steps += size / 128;
        if (has_metamethod || size > key_bytes_max || !strings_.is_crowded())
            return steps + strings_.search(size);
        return steps + values.size() + strings_.search_text(joined(values));
    }

    static std::string joined(std::span<const Value> values) {
        std::string text;
        for (const Value& value : values) {
            if (value.string())
                text += value.string()->text();
            else
                text += StringCost::text_of(value.number);
        }
        return text;
    }

    lua_State* lua_;
    const lua_layout::State& state_;
    StringCost strings_;
    Value index_name_ = {}, new_index_name_ = {}, mode_name_ = {};
    const Table* string_metatable_ = nullptr;
    std::vector<const Table*> written_;
    std::vector<std::uint32_t> chains_;
    std::uint64_t source_size_ = 0;
};

}  // namespace kv

#endif  // KV_LUA_METER_HPP
