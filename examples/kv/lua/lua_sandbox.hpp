// Lua 5.1 for a replicated log: a program sees nothing of the machine, leaves nothing behind, and
// is stopped at the same step on every replica.
//
// Safety: the prices here decide what the log's entries do. Other prices need a new kind of entry.
#ifndef KV_LUA_SANDBOX_HPP
#define KV_LUA_SANDBOX_HPP

#include <cmath>
#include <csetjmp>
#include <lua.hpp>
#include <vector>

#include "lua_heap.hpp"
#include "lua_patterns.hpp"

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

    /// `prepare` adds globals of the owner's.
    explicit LuaSandbox(auto prepare) : lua_(lua_newstate(allocate, this)) {
        for (lua_CFunction open : {luaopen_base, luaopen_table, luaopen_string, luaopen_math}) {
            lua_pushcfunction(lua_, open);
            lua_call(lua_, 0, 0);
        }
        lua_register(lua_, "tostring", to_string);
        set_prices();
        prepare(lua_);
        if (luaL_loadbuffer(lua_, rules.data(), rules.size(), "=sandbox") != 0 ||
            lua_pcall(lua_, 0, 0, 0) != 0)
            throw std::logic_error(lua_tostring(lua_, -1));
        lua_sethook(lua_, count_instructions, LUA_MASKCOUNT, period);
        heap_.mark();
        heap_.reset();
    }

    /// Calls `body` with a fresh state. A limit jumps past every pcall, so none can catch it.
    End run(std::uint64_t steps, auto body) {
        steps_left_ = steps;
        largest_block_ = 0;
        end_ = End::done;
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
        void* other = self.heap_.resize(block, old_size, size);
        if (size > 0 && !other) self.stop(End::out_of_memory);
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

    // ----- Functions in C, which the hook does not see -------------------------------------------

    void set_prices() {
        set_price("_G", {"error", "tonumber", "tostring"}, price_of_reading);
        set_price("_G", {"pcall", "xpcall"}, no_price);
        set_price("_G", {"next"}, price_of_next);
        set_price("_G", {"unpack"}, price_of_unpack);
        set_price("string", {"byte", "char", "sub"}, no_price);
        set_price("string", {"format", "lower", "reverse", "upper"}, price_of_reading);
        set_price("string", {"rep"}, price_of_rep);
        set_price("string", {"find"}, price_of_find);
        set_price("string", {"match"}, price_of_match);
        set_price("string", {"gmatch"}, price_of_gmatch);
        set_price("string", {"gsub"}, price_of_gsub);
        set_price("table", {"concat"}, price_of_concat);
        set_price("table", {"insert"}, price_of_shifting<3>);
        set_price("table", {"remove"}, price_of_shifting<2>);
        set_price("table", {"sort"}, price_of_sort);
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
        self.spend(8 + self.priced_[which].price(lua));
        int results = self.priced_[which].function(lua);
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
        return cost.steps() + found * (2 + bytes_at(lua, 3) / 4);
    }

    LuaHeap heap_;
    std::uint64_t steps_left_ = unlimited;
    std::size_t largest_block_ = 0;
    End end_ = End::done;
    std::jmp_buf exit_ = {};
    std::vector<Priced> priced_;
    lua_State* lua_;  // It is never closed, since it has nothing outside the heap.
};

}  // namespace kv

#endif  // KV_LUA_SANDBOX_HPP
