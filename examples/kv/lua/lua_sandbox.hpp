// Lua 5.1 for a replicated log: a program sees nothing of the machine, leaves nothing behind, and
// is stopped at the same step on every replica.
//
// Safety: the prices here decide what the log's entries do. Other prices need a new version.
// These are the prices of the first one. The second adds those of LuaMeter and LibraryCost.
#ifndef KV_LUA_SANDBOX_HPP
#define KV_LUA_SANDBOX_HPP

#include <cmath>
#include <csetjmp>
#include <lua.hpp>
#include <optional>
#include <vector>

#include "../base/versions.hpp"
#include "lua_heap.hpp"
#include "lua_library.hpp"

namespace kv {

static_assert(LUA_VERSION_NUM == 501, "later versions seed their hashes at random");

/// Empty if the value is neither a string nor a number. A number becomes a string.
inline std::string_view lua_text(lua_State* lua, int index) {
    std::size_t size = 0;
    const char* text = lua_tolstring(lua, index, &size);
    return {text ? text : "", size};
}

inline void lua_push_text(lua_State* lua, std::string_view text) {
    lua_pushlstring(lua, text.data(), text.size());
}

/// Lua's errors and this class's limits leave functions by longjmp. So no function that calls Lua
/// may have a variable with a destructor.
class LuaSandbox {
 public:
    enum class End { done, out_of_steps, out_of_memory };

    /// `prepare` adds globals of the owner's. Safety: scripts can see where their objects lie, so
    /// even the order of the allocations in here belongs to a version.
    LuaSandbox(std::uint64_t version, auto prepare) : lua_(lua_newstate(allocate, this)) {
        for (lua_CFunction open : {luaopen_base, luaopen_table, luaopen_string, luaopen_math}) {
            lua_pushcfunction(lua_, open);
            lua_call(lua_, 0, 0);
        }
        lua_register(lua_, "tostring", to_string);
        if (version >= version_of_metering) start_metering();
        set_prices();
        prepare(lua_);
        if (luaL_loadbuffer(lua_, rules.data(), rules.size(), "=sandbox") != 0 ||
            lua_pcall(lua_, 0, 0, 0) != 0)
            throw std::logic_error(lua_tostring(lua_, -1));
        if (meter_)
            lua_sethook(lua_, meter_event, LUA_MASKCOUNT | LUA_MASKCALL, 1);
        else
            lua_sethook(lua_, count_instructions, LUA_MASKCOUNT, period);
        heap_.mark();
        heap_.reset();
    }

    /// Calls `body` with a fresh state. A limit jumps past every pcall, so none can catch it.
    End run(std::uint64_t steps, auto body) {
        steps_left_ = steps;
        largest_block_ = 0;
        end_ = End::done;
        if (meter_) meter_->reset();
        if (setjmp(exit_) == 0) body(lua_);
        heap_.reset();
        return end_;
    }

    std::uint64_t steps_left() const { return steps_left_; }

    /// Called within run(). It does not return if there are too few steps left.
    void spend(std::uint64_t steps) {
        if (steps > steps_left_) stop(End::out_of_steps);
        steps_left_ -= steps;
    }

    // ----- As Lua's functions of these names, with their prices. Called within run()
    // --------------

    int load(lua_State* lua, std::string_view source, const char* name) {
        if (!meter_) return luaL_loadbuffer(lua, source.data(), source.size(), name);
        spend(meter_->begin_source(source));
        const int error = lua_load(lua, read_source, &source, name);
        meter_->strings().expected = {};
        return error;
    }

    void push_text(lua_State* lua, std::string_view text) {
        if (meter_) spend(meter_->strings().search_text(text));
        lua_push_text(lua, text);
    }

    /// The value is on top and the table below it.
    void set_field(lua_State* lua, const char* name) {
        if (meter_) spend(meter_->strings().search_text(name));
        lua_setfield(lua, -2, name);
    }

    /// Before an argument is taken for a string.
    void spend_on_conversion(int argument) {
        if (!meter_) return;
        const lua_layout::Value value = meter_->state().argument(argument);
        if (value.type == LUA_TNUMBER) spend(meter_->strings().search_number(value.number));
    }

    /// In these two, the key is on top and the table below it. This returns the value's type.
    int raw_get(lua_State* lua) {
        spend_on_access(&TableCost::find);
        lua_rawget(lua, -2);
        return lua_type(lua, -1);
    }
    bool next(lua_State* lua) {
        spend_on_access(&TableCost::find_next);
        return lua_next(lua, -2) != 0;
    }

 private:
    using Price = std::uint64_t (*)(lua_State*);  // Of a call, by its arguments.
    struct Priced {
        lua_CFunction function;
        Price price;
    };

    static constexpr int period = 97;  // A prime, so that the hook sees all parts of a loop.
    static constexpr std::uint64_t unlimited = std::uint64_t{1} << 60;
    static constexpr std::string_view rules = R"lua(
        local function remove(from, names)
            for name in names:gmatch('%w+') do from[name] = nil end
        end
        remove(_G, 'collectgarbage coroutine dofile gcinfo getfenv load loadfile loadstring')
        remove(_G, 'newproxy print setfenv')
        remove(string, 'dump gfind')
        remove(table, 'foreach foreachi maxn setn')
        remove(math, 'acos asin atan atan2 cos cosh sin sinh tan tanh')
        function math.random()
            error('scripts have no random numbers: pass one as an argument', 2)
        end
        math.randomseed = math.random
        local priced_next, plain_pairs = next, pairs
        function pairs(of)
            if type(of) ~= 'table' then
                error("bad argument #1 to 'pairs' (table expected, got " .. type(of) .. ")", 2)
            end
            priced_next(of)
            return plain_pairs(of)
        end
        setmetatable(_G, {
            __index = function(_, name)
                error("Script attempted to access nonexistent global variable '" ..
                      tostring(name) .. "'", 2)
            end,
            __newindex = function() error('Attempt to modify a readonly table', 2) end,
        }))lua";

    static LuaSandbox& of(lua_State* lua) {
        void* self = nullptr;
        lua_getallocf(lua, &self);
        return *static_cast<LuaSandbox*>(self);
    }

    [[noreturn]] void stop(End end) {
        end_ = end;
        std::longjmp(exit_, 1);
    }

    static void* allocate(void* owner, void* block, std::size_t old_size, std::size_t size) {
        auto& self = *static_cast<LuaSandbox*>(owner);
        if (self.meter_) self.spend(self.meter_->before_allocation(block, size));
        void* other = self.heap_.resize(block, old_size, size);
        if (size > 0 && !other) self.stop(End::out_of_memory);
        if (self.meter_ && !block) self.meter_->strings().on_new_block(other, size);
        self.largest_block_ = std::max(self.largest_block_, size);
        if (size > old_size) self.spend(4 + size / 64);
        return other;
    }

    /// One instruction can compare or join whole strings. So instructions cost more in a function
    /// that holds a long one.
    static void count_instructions(lua_State* lua, lua_Debug* frame) {
        std::size_t longest = 0;
        for (int i = 1; lua_getlocal(lua, frame, i); ++i, lua_pop(lua, 1))
            if (lua_type(lua, -1) == LUA_TSTRING) longest = std::max(longest, lua_objlen(lua, -1));
        of(lua).spend(period + period * longest / 1024);
    }

    /// As Lua's, but with a place in the heap instead of an address.
    static int to_string(lua_State* lua) {
        luaL_checkany(lua, 1);
        if (luaL_callmeta(lua, 1, "__tostring")) return 1;
        if (const void* object = lua_topointer(lua, 1))
            lua_pushfstring(lua, "%s: %d", luaL_typename(lua, 1), of(lua).heap_.offset_of(object));
        else if (lua_isstring(lua, 1))
            lua_push_text(lua, lua_text(lua, 1));
        else if (lua_isboolean(lua, 1))
            lua_pushstring(lua, lua_toboolean(lua, 1) ? "true" : "false");
        else
            lua_pushstring(lua, "nil");
        return 1;
    }

    // ----- Metering ------------------------------------------------------------------------------

    void start_metering() {
        library_.emplace(lua_, meter_.emplace(lua_));
        lua_getglobal(lua_, "table");
        lua_getfield(lua_, -1, "sort");
        plain_sort_ = lua_tocfunction(lua_, -1);
        lua_pushcfunction(lua_, sort);
        lua_setfield(lua_, -3, "sort");
        lua_pop(lua_, 2);
    }

    static void meter_event(lua_State* lua, lua_Debug* event) {
        LuaSandbox& self = of(lua);
        if (event->event == LUA_HOOKCOUNT) return self.spend(self.meter_->instruction());
        self.spend(self.meter_->call());
        self.spend(self.library_->call(self.steps_left_));
    }

    static const char* read_source(lua_State* lua, void* source, std::size_t* size) {
        auto& rest = *static_cast<std::string_view*>(source);
        const std::string_view part = rest.substr(0, 256);
        rest.remove_prefix(*size = part.size());
        of(lua).spend(of(lua).meter_->part_of_source(part.size()));
        return part.data();
    }

    void spend_on_access(auto access) {
        if (!meter_) return;
        const lua_layout::Value* top = meter_->state().top;
        TableCost cost;
        (cost.*access)(*top[-2].table(), top[-1]);
        spend(1 + cost.steps() + (top[-1].string() ? meter_->strings().search(0) : 0));
    }

    /// Quicksort can take quadratic time, so each comparison is a call, which has its price. It
    /// works on a copy, which no comparison can change.
    static int sort(lua_State* lua) {
        LuaSandbox& self = of(lua);
        const int count = static_cast<int>(length(lua));
        if (!lua_isnoneornil(lua, 2)) luaL_checktype(lua, 2, LUA_TFUNCTION);
        lua_settop(lua, 2);
        if (lua_isnil(lua, 2)) {
            lua_pushnil(lua);
            lua_pushcclosure(lua, is_less, 1);
            lua_replace(lua, 2);
        }
        lua_createtable(lua, count, 1);
        self.copy_elements(lua, 1, 3, count);
        lua_pushvalue(lua, 1);
        lua_setfield(lua, 3, "original");
        lua_replace(lua, 1);
        self.plain_sort_(lua);
        lua_settop(lua, 2);
        lua_getfield(lua, 1, "original");
        self.copy_elements(lua, 1, 3, count);
        return 0;
    }

    void copy_elements(lua_State* lua, int from, int to, int count) {
        const lua_layout::State& state = meter_->state();
        TableCost cost;
        for (int table : {from, to}) cost.find_range(*state.argument(table).table(), 1, count);
        spend(cost.steps());
        meter_->on_write(*state.argument(to).table());
        for (int i = 1; i <= count; ++i) {
            lua_rawgeti(lua, from, i);
            lua_rawseti(lua, to, i);
        }
    }

    /// Its upvalue tells LibraryCost that it takes no string for a number.
    static int is_less(lua_State* lua) {
        const LuaMeter& meter = *of(lua).meter_;
        of(lua).spend(meter.compare(meter.state().argument(1), meter.state().argument(2)));
        lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
        return 1;
    }

    /// Stands for a table of replacements in gsub.
    static int look_up_replacement(lua_State* lua) {
        LuaMeter& meter = *of(lua).meter_;
        lua_settop(lua, 1);
        lua_pushvalue(lua, lua_upvalueindex(1));
        of(lua).spend(meter.get(meter.state().argument(2), meter.state().argument(1)));
        lua_pushvalue(lua, 1);
        lua_gettable(lua, 2);
        return 1;
    }

    /// Each capture, and each use of one in the replacement, becomes a string.
    void meter_gsub(lua_State* lua, std::uint64_t matches) {
        auto count = [&](int index, char c) {
            if (lua_type(lua, index) != LUA_TSTRING) return std::uint64_t{0};
            return static_cast<std::uint64_t>(std::ranges::count(lua_text(lua, index), c));
        };
        const std::uint64_t uses = count(3, '%'), size = bytes_at(lua, 1);
        spend(matches * uses * 2 + uses * size / 128);
        spend((size + bytes_at(lua, 2) + bytes_at(lua, 3)) / 32);  // Read byte by byte.
        spend(meter_->strings().expect(matches * (1 + count(2, '(') + uses), size / (matches + 1)));
        if (lua_isfunction(lua, 3) || lua_istable(lua, 3)) spend(8 * matches);
        if (!lua_istable(lua, 3)) return;
        lua_pushvalue(lua, 3);
        lua_pushcclosure(lua, look_up_replacement, 1);
        lua_replace(lua, 3);
    }

    int call_metered(lua_State* lua, const Priced& priced) {
        const StringCost::Expected outer = meter_->strings().expected;
        spend(8 + priced.price(lua));
        spend(library_->wrapped_call(priced.function));
        const int results = priced.function(lua);
        spend(library_->results(priced.function, results));
        meter_->strings().expected = outer;
        return results;
    }

    // ----- Functions in C, which the hook does not see -------------------------------------------

    void set_prices() {
        set_price("_G", {"error", "tonumber", "tostring"}, price_of_reading);
        set_price("_G", {"pcall", "xpcall"}, no_price);
        set_price("_G", {"next"}, meter_ ? no_price : price_of_next);
        set_price("_G", {"unpack"}, price_of_unpack);
        set_price("string", {"byte", "char", "sub"}, no_price);
        set_price("string", {"format", "lower", "reverse", "upper"}, price_of_reading);
        set_price("string", {"rep"}, price_of_rep);
        set_price("string", {"find"}, price_of_find);
        set_price("string", {"match"}, price_of_match);
        set_price("string", {"gmatch"}, meter_ ? no_price : price_of_gmatch);
        set_price("string", {"gsub"}, price_of_gsub);
        set_price("table", {"concat"}, price_of_concat);
        set_price("table", {"insert"}, price_of_shifting<3>);
        set_price("table", {"remove"}, price_of_shifting<2>);
        set_price("table", {"sort"}, meter_ ? price_of_copying : price_of_sort);
    }

    void set_price(const char* library, std::initializer_list<const char*> names, Price price) {
        for (const char* name : names) {
            lua_getglobal(lua_, library);
            lua_getfield(lua_, -1, name);
            lua_pushinteger(lua_, std::ssize(priced_));
            priced_.push_back({lua_tocfunction(lua_, -2), price});
            lua_pushcclosure(lua_, call_priced, 1);
            lua_setfield(lua_, -3, name);
            lua_pop(lua_, 2);
        }
    }

    static int call_priced(lua_State* lua) {
        LuaSandbox& self = of(lua);
        auto which = static_cast<std::size_t>(lua_tointeger(lua, lua_upvalueindex(1)));
        const Priced& priced = self.priced_[which];
        if (!self.meter_) self.spend(8 + priced.price(lua));
        int results = self.meter_ ? self.call_metered(lua, priced) : priced.function(lua);
        for (int i = 1; i <= results; ++i) self.spend(1 + bytes_at(lua, -i) / 32);
        return results;
    }

    static std::uint64_t bytes_at(lua_State* lua, int index) {
        return lua_type(lua, index) == LUA_TSTRING ? lua_objlen(lua, index) : 0;
    }

    /// An argument that Lua will take for an int. It does not check for overflow itself.
    static std::int64_t count_at(lua_State* lua, int index, std::int64_t otherwise) {
        if (lua_isnoneornil(lua, index)) return otherwise;
        double number = luaL_checknumber(lua, index);
        luaL_argcheck(lua, std::abs(number) <= 1e9, index, "out of range");
        return static_cast<std::int64_t>(number);
    }
    static std::uint64_t at_least_zero(std::int64_t count) {
        return count > 0 ? static_cast<std::uint64_t>(count) : 0;
    }
    static std::int64_t length(lua_State* lua) {
        return static_cast<std::int64_t>(lua_objlen(lua, 1));
    }

    static std::uint64_t no_price(lua_State*) { return 0; }

    static std::uint64_t price_of_reading(lua_State* lua) {
        std::uint64_t steps = 0;
        for (int i = 1; i <= lua_gettop(lua); ++i) steps += 16 + bytes_at(lua, i) / 8;
        return steps;
    }

    /// A walk through a table passes its empty places, too. Lua does not tell how many there are.
    static std::uint64_t price_of_next(lua_State* lua) {
        return lua_isnoneornil(lua, 2) ? of(lua).largest_block_ / 1024 : 0;
    }

    static std::uint64_t price_of_unpack(lua_State* lua) {
        std::int64_t first = count_at(lua, 2, 1);
        return at_least_zero(count_at(lua, 3, length(lua)) - first);
    }

    static std::uint64_t price_of_rep(lua_State* lua) {
        return at_least_zero(count_at(lua, 2, 0)) * (4 + lua_text(lua, 1).size()) / 8;
    }

    static std::uint64_t price_of_concat(lua_State* lua) {
        std::int64_t first = count_at(lua, 3, 1);
        return 16 * at_least_zero(count_at(lua, 4, length(lua)) - first);
    }

    /// With fewer arguments than these, the function works at the end of the table.
    template <int Arguments>
    static std::uint64_t price_of_shifting(lua_State* lua) {
        if (lua_gettop(lua) < Arguments) return 0;
        return at_least_zero(length(lua) - count_at(lua, 2, length(lua)));
    }

    static std::uint64_t price_of_sort(lua_State* lua) {
        luaL_checktype(lua, 1, LUA_TTABLE);
        std::uint64_t count = lua_objlen(lua, 1), bytes = 0;
        of(lua).spend(count);
        for (int i = 1; i <= static_cast<int>(count); ++i, lua_pop(lua, 1)) {
            lua_rawgeti(lua, 1, i);
            bytes += bytes_at(lua, -1);
        }
        return (4 * count + bytes / 64) * static_cast<std::uint64_t>(std::bit_width(count));
    }

    static std::uint64_t price_of_copying(lua_State* lua) {
        luaL_checktype(lua, 1, LUA_TTABLE);
        TableCost cost;
        cost.find_length(*of(lua).meter_->state().argument(1).table());
        return 3 * cost.steps() + 2 * lua_objlen(lua, 1);
    }

    /// Where find and match begin.
    static std::size_t start_of_search(lua_State* lua) {
        std::int64_t size = std::ssize(lua_text(lua, 1)), at = count_at(lua, 3, 1);
        return at_least_zero(std::min(at < 0 ? size + at : at - 1, size));
    }

    static PatternCost pattern_cost(lua_State* lua) {
        return {lua_text(lua, 1), luaL_checkstring(lua, 2), of(lua).steps_left_};
    }
    static bool is_anchored(lua_State* lua) { return lua_text(lua, 2).starts_with('^'); }

    static std::uint64_t price_of_find(lua_State* lua) {
        if (!lua_toboolean(lua, 4) && std::strpbrk(luaL_checkstring(lua, 2), "^$*+?.([%-"))
            return price_of_match(lua);
        std::string_view rest = lua_text(lua, 1).substr(start_of_search(lua));
        for (std::string_view wanted = lua_text(lua, 2);
             !rest.empty() && !rest.starts_with(wanted);) {
            std::size_t skipped = std::min(rest.find(wanted[0], 1), rest.size());
            of(lua).spend(2 + (skipped + wanted.size()) / 64);
            rest.remove_prefix(skipped);
        }
        return 0;
    }

    static std::uint64_t price_of_match(lua_State* lua) {
        PatternCost cost = pattern_cost(lua);
        cost.search(start_of_search(lua), is_anchored(lua), 1);
        return cost.steps();
    }

    static std::uint64_t price_of_gmatch(lua_State* lua) {
        PatternCost cost = pattern_cost(lua);
        cost.search(0, false, unlimited);
        return cost.steps();
    }

    static std::uint64_t price_of_gsub(lua_State* lua) {
        PatternCost cost = pattern_cost(lua);
        std::size_t wanted = at_least_zero(count_at(lua, 4, length(lua) + 1));
        std::size_t found = cost.search(0, is_anchored(lua), wanted);
        if (of(lua).meter_) of(lua).meter_gsub(lua, found);
        return cost.steps() + found * (2 + bytes_at(lua, 3) / 4);
    }

    LuaHeap heap_;
    std::uint64_t steps_left_ = unlimited;
    std::size_t largest_block_ = 0;
    End end_ = End::done;
    std::jmp_buf exit_ = {};
    std::vector<Priced> priced_;
    std::optional<LuaMeter> meter_;  // These three from the second version on.
    std::optional<LibraryCost> library_;
    lua_CFunction plain_sort_ = nullptr;
    lua_State* lua_;  // It is never closed, since it has nothing outside the heap.
};

}  // namespace kv

#endif  // KV_LUA_SANDBOX_HPP
