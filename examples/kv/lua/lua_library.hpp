// What functions of Lua's library cost from cluster version 2 on, beyond their prices in the first.
//
// Safety: these prices decide what the log's entries do; see versions.hpp.
#ifndef KV_LUA_LIBRARY_HPP
#define KV_LUA_LIBRARY_HPP

#include "lua_meter.hpp"
#include "lua_patterns.hpp"

namespace kv {

/// Knows a function by its address, so it also sees those that a script cannot name, such as the
/// iterators of pairs and gmatch.
class LibraryCost {
 public:
    /// Call it while the library is unchanged. The meter outlives this.
    LibraryCost(lua_State* lua, LuaMeter& meter) : lua_(lua), meter_(meter), state_(meter.state()) {
        add("next", &LibraryCost::next);
        add("ipairs({})", &LibraryCost::next_index);
        add("rawget", &LibraryCost::raw_get);
        add("rawset", &LibraryCost::raw_set);
        add("unpack", &LibraryCost::unpack);
        add("table.concat", &LibraryCost::concat);
        add("table.getn", &LibraryCost::length);
        add("table.insert", &LibraryCost::shift<3>);
        add("table.remove", &LibraryCost::shift<2>);
        add("string.gmatch('', '')", &LibraryCost::next_match);
        add("string.char", &LibraryCost::characters);
        add("string.format", &LibraryCost::format);
        add("string.len", &LibraryCost::text_argument);
        add("math.fmod", &LibraryCost::remainder);
        for (const char* name : {"next", "ipairs({})", "rawget", "rawset", "unpack", "table.getn",
                                 "table.insert", "table.remove", "math.floor"})
            makes_no_string_.push_back(function_of(name));
        for (const char* name :
             {"string.byte", "string.find", "string.len", "string.match", "string.sub", "tonumber"})
            reads_text_.push_back(function_of(name));
        protected_calls_ = {function_of("pcall"), function_of("xpcall")};
    }

    /// Of the function in C that is being called. It gives up after `limit` steps.
    std::uint64_t call(std::uint64_t limit) {
        const lua_layout::Function& called = *state_.frame->function->function();
        if (!called.is_c) return 0;
        limit_ = limit;
        // Those with upvalues are wrappers, or take no numbers and pay for their own strings.
        if (called.upvalues > 0) return price_of(called.c_function);
        return price_of(called.c_function) + numbers_from(1) + hidden_strings(called.c_function);
    }

    /// Of one that a wrapper calls, which has checked its numbers and paid for their range.
    std::uint64_t wrapped_call(lua_CFunction function) {
        std::uint64_t steps =
            price_of(function) + text_argument() + numbers_from(2) + hidden_strings(function);
        for (int i = 2; i <= lua_gettop(lua_); ++i) {
            const Value value = state_.argument(i);
            if (value.string()) steps += value.string()->size / 64;
            if (value.type == LUA_TNUMBER && StringCost::is_extreme(value.number))
                steps += StringCost::from_number(value.number);
        }
        return steps;
    }

    /// Of what it has left on the stack.
    std::uint64_t results(lua_CFunction function, int count) {
        std::uint64_t steps = meter_.strings().examine_new_block();
        if (is_among(makes_no_string_, function)) return steps;
        if (is_among(protected_calls_, function))
            return steps + (lua_toboolean(lua_, -count) ? 0 : meter_.error());
        for (const Value& value : std::span(state_.top - count, state_.top))
            if (const auto* string = value.string())
                steps += meter_.strings().search_text(string->text()) +
                         meter_.strings().search_pieces(string->size);
        return steps;
    }

 private:
    using Value = lua_layout::Value;
    using Table = lua_layout::Table;
    using Price = std::uint64_t (LibraryCost::*)();

    lua_CFunction function_of(const std::string& expression) {
        const std::string source = "return " + expression;
        luaL_loadstring(lua_, source.c_str());
        lua_call(lua_, 0, 1);
        const lua_CFunction function = lua_tocfunction(lua_, -1);
        lua_pop(lua_, 1);
        return function;
    }

    void add(const std::string& expression, Price price) {
        prices_.emplace_back(function_of(expression), price);
    }

    std::uint64_t price_of(lua_CFunction function) {
        for (const auto& [priced, price] : prices_)
            if (priced == function) return (this->*price)();
        return 0;
    }

    static bool is_among(std::span<const lua_CFunction> functions, lua_CFunction function) {
        return std::ranges::find(functions, function) != functions.end();
    }

    /// Those that it makes besides its results: names of metamethods and types, or of arguments.
    std::uint64_t hidden_strings(lua_CFunction function) {
        const StringCost& strings = meter_.strings();
        if (!strings.is_crowded()) return strings.search(0);
        if (is_among(makes_no_string_, function)) return 0;
        if (!is_among(reads_text_, function)) return strings.search(0);
        std::uint64_t steps = 0;
        for (const Value& value : {state_.argument(1), state_.argument(2)})
            if (value.type == LUA_TNUMBER) steps += strings.search_number(value.number);
        return steps;
    }

    /// Any string may be taken for a number. Finding the price reads it, too, and thousands of
    /// arguments can be the same long string.
    std::uint64_t numbers_from(int first) const {
        std::uint64_t steps = 0;
        for (const Value* value = state_.base + first - 1; value < state_.top && steps <= limit_;
             ++value)
            if (value->string()) steps += StringCost::to_number(*value->string());
        return steps;
    }

    std::uint64_t text_argument() {
        const Value text = state_.argument(1);
        return text.type == LUA_TNUMBER ? StringCost::from_number(text.number) : 0;
    }

    std::uint64_t characters() { return numbers_from(1); }

    /// A number can have 99 decimal places, and 308 before the point.
    std::uint64_t format() {
        std::uint64_t steps = 0;
        for (int i = 2; i <= lua_gettop(lua_); ++i)
            if (lua_isnumber(lua_, i))
                steps +=
                    meter_.strings().search(0) + 3 * StringCost::from_number(lua_tonumber(lua_, i));
        return steps;
    }

    /// It takes a round for each bit of the quotient.
    std::uint64_t remainder() {
        const double quotient = std::abs(lua_tonumber(lua_, 1) / lua_tonumber(lua_, 2));
        return quotient < 0x1p64 ? 8 : 400;
    }

    /// The iterator keeps text, pattern and position. At the end, each call searches again.
    std::uint64_t next_match() {
        const lua_layout::Function& iterator = *state_.frame->function->function();
        const std::string_view text = iterator.upvalue(0).string()->text();
        const std::string_view pattern = iterator.upvalue(1).string()->text();
        PatternCost cost(text, pattern.data(), limit_);
        cost.search(static_cast<std::size_t>(iterator.upvalue(2).number), false, 1);
        const auto captures = static_cast<std::uint64_t>(std::ranges::count(pattern, '('));
        return cost.steps() + pattern.size() / 16 +
               (1 + captures) * meter_.strings().search(cost.steps());
    }

    // ----- Tables --------------------------------------------------------------------------------

    /// Nothing if the first argument is no table, since the function fails then.
    std::uint64_t with_table(auto access) {
        TableCost cost;
        if (const Table* table = state_.argument(1).table()) access(cost, *table);
        return cost.steps();
    }

    std::int64_t index_at(int argument, std::int64_t otherwise) const {
        return lua_isnoneornil(lua_, argument) ? otherwise : lua_tointeger(lua_, argument);
    }
    std::int64_t last_index() const { return static_cast<std::int64_t>(lua_objlen(lua_, 1)); }

    std::uint64_t next() {
        return with_table([&](TableCost& cost, const Table& table) {
            cost.find_next(table, state_.argument(2));
        });
    }

    std::uint64_t next_index() {
        const auto index = static_cast<int>(static_cast<unsigned>(index_at(2, 0)) + 1);
        return with_table(
            [&](TableCost& cost, const Table& table) { cost.find(table, Value::of(index)); });
    }

    std::uint64_t raw_get() {
        return with_table(
            [&](TableCost& cost, const Table& table) { cost.find(table, state_.argument(2)); });
    }

    std::uint64_t raw_set() {
        const Table* table = state_.argument(1).table();
        return table ? meter_.raw_set(*table, state_.argument(2)) : 0;
    }

    /// The function, its wrapper and this class each ask for it.
    std::uint64_t length() {
        return 3 * with_table([](TableCost& cost, const Table& table) { cost.find_length(table); });
    }

    std::uint64_t unpack() {
        return length() + with_table([&](TableCost& cost, const Table& table) {
                   cost.find_range(table, index_at(2, 1), index_at(3, last_index()));
               });
    }

    /// It copies byte by byte, and may fail at the last element without having made a new string.
    std::uint64_t concat() {
        const Value separator = state_.argument(2);
        std::uint64_t steps = length(), bytes = 0;
        const std::uint64_t lookups = with_table([&](TableCost& cost, const Table& table) {
            const std::int64_t last = index_at(4, last_index());
            for (std::int64_t i = index_at(3, 1); i <= last && !cost.is_excessive(); ++i) {
                const Value value = cost.find(table, Value::of(static_cast<double>(i)));
                if (value.type == LUA_TNUMBER)
                    steps += StringCost::from_number(value.number) + meter_.strings().search(0);
                if (value.string()) bytes += value.string()->size / 2;
                if (separator.string()) bytes += separator.string()->size;
            }
        });
        return steps + lookups + bytes / 16;
    }

    /// With fewer arguments than these, the function works at the end of the table.
    template <int Arguments>
    std::uint64_t shift() {
        return length() + with_table([&](TableCost& cost, const Table& table) {
                   const std::int64_t last = last_index();
                   const std::int64_t first =
                       lua_gettop(lua_) < Arguments ? last : index_at(2, last);
                   cost.find_range(table, first, std::max(first, last + 1));
                   meter_.on_write(table);
               });
    }

    lua_State* lua_;
    LuaMeter& meter_;
    const lua_layout::State& state_;
    std::vector<std::pair<lua_CFunction, Price>> prices_;
    std::vector<lua_CFunction> protected_calls_;
    std::vector<lua_CFunction> makes_no_string_;
    std::vector<lua_CFunction> reads_text_;  // These convert their first two arguments at most.
    std::uint64_t limit_ = 0;
};

}  // namespace kv

#endif  // KV_LUA_LIBRARY_HPP
