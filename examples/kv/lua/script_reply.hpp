// What a script returns, as a reply to its client.
#ifndef KV_SCRIPT_REPLY_HPP
#define KV_SCRIPT_REPLY_HPP

#include "../base/resp.hpp"
#include "lua_sandbox.hpp"

namespace kv {

/// Converts as Redis 7 does. The reply may have types of RESP3; see to_resp2().
/// No pcall protects this, so it calls no metamethod.
class ScriptReply {
 public:
    /// The sandbox outlives this.
    ScriptReply(LuaSandbox& sandbox, std::uint64_t version)
        : sandbox_(sandbox), has_resp3_types_(version >= version_of_metering) {}

    /// Takes the value from the stack. `protocol` is what the script has chosen by redis.setresp.
    void write(lua_State* lua, Protocol protocol, std::string& reply) {
        reply_ = &reply;
        protocol_ = protocol;
        write_value(lua, 0);
    }

    /// The string of that name in the value on top, if that is a table.
    std::optional<std::string_view> field(lua_State* lua, const char* name) {
        if (!lua_istable(lua, -1)) return std::nullopt;
        std::optional<std::string_view> text;
        if (push_field(lua, name) == LUA_TSTRING) text = lua_text(lua, -1);
        lua_pop(lua, 1);
        return text;
    }

 private:
    static constexpr int depth_max = 100;  // Of tables within a reply.

    /// A table with a field of this name and type stands for a reply of its own kind.
    struct Typed {
        const char* name;
        int type;
        void (ScriptReply::*write)(lua_State*, int depth);
    };

    /// Returns its type.
    int push_field(lua_State* lua, const char* name) {
        lua_pushstring(lua, name);
        return sandbox_.raw_get(lua);
    }

    void write_value(lua_State* lua, int depth) {
        std::size_t before = reply_->size();
        int elements = 0;
        if (depth > depth_max || !lua_checkstack(lua, has_resp3_types_ ? 6 : 4)) {
            reply_error(*reply_, "ERR reached lua stack limit");
        } else if (lua_type(lua, -1) == LUA_TSTRING) {
            reply_bulk(*reply_, lua_text(lua, -1));
        } else if (lua_type(lua, -1) == LUA_TNUMBER) {
            double number = lua_tonumber(lua, -1);
            reply_integer(
                *reply_, std::abs(number) < 0x1p63 ? static_cast<std::int64_t>(number) : INT64_MIN);
        } else if (auto error = field(lua, "err")) {
            spend_on_line(*error);
            reply_error(*reply_, *error);
        } else if (auto status = field(lua, "ok")) {
            spend_on_line(*status);
            reply_simple(*reply_, as_line(*status));
        } else if (lua_istable(lua, -1)) {
            if (has_resp3_types_ && write_typed(lua, depth)) return lua_pop(lua, 1);
            elements = count_elements(lua);
            reply_array(*reply_, static_cast<std::size_t>(elements));
        } else if (lua_isboolean(lua, -1) && protocol_ == Protocol::resp3) {
            reply_line(*reply_, '#', lua_toboolean(lua, -1) ? "t" : "f");
        } else if (lua_isboolean(lua, -1) && lua_toboolean(lua, -1)) {
            reply_integer(*reply_, 1);
        } else {
            reply_nil(*reply_);
        }
        sandbox_.spend(16 * static_cast<std::uint64_t>(elements) + (reply_->size() - before) / 16);
        for (int i = 1; i <= elements; ++i) {
            lua_rawgeti(lua, -1, i);
            write_value(lua, depth + 1);
        }
        lua_pop(lua, 1);
    }

    /// It is searched for line breaks.
    void spend_on_line(std::string_view text) {
        if (has_resp3_types_) sandbox_.spend(text.size() / 16);
    }

    std::string_view as_line(std::string_view text) {
        text_ = text;
        std::ranges::replace_if(
            text_, [](char c) { return c == '\r' || c == '\n'; }, ' ');
        return text_;
    }

    /// Up to the first nil.
    int count_elements(lua_State* lua) {
        for (int count = 0;; ++count) {
            lua_pushinteger(lua, count + 1);
            bool ends = sandbox_.raw_get(lua) == LUA_TNIL;
            lua_pop(lua, 1);
            if (ends) return count;
        }
    }

    // ----- The types of RESP3 --------------------------------------------------------------------
    // Each has the field on top of the stack, and leaves it there.

    /// False: the table is an array. Where Redis would take a field of the wrong type for an empty
    /// array, this is an error.
    bool write_typed(lua_State* lua, int depth) {
        static constexpr Typed kinds[] = {
            {"double", LUA_TNUMBER, &ScriptReply::write_double},
            {"big_number", LUA_TSTRING, &ScriptReply::write_big_number},
            {"verbatim_string", LUA_TTABLE, &ScriptReply::write_verbatim},
            {"map", LUA_TTABLE, &ScriptReply::write_keys<'%'>},
            {"set", LUA_TTABLE, &ScriptReply::write_keys<'~'>}};
        const Typed* mistyped = nullptr;
        for (const Typed& kind : kinds) {
            const int type = push_field(lua, kind.name);
            if (type == kind.type) (this->*kind.write)(lua, depth);
            lua_pop(lua, 1);
            if (type == kind.type) return true;
            if (type != LUA_TNIL) mistyped = &kind;
        }
        if (!mistyped || count_elements(lua) > 0) return false;
        reply_error(*reply_, std::string("ERR the field '") + mistyped->name +
                                 "' of a reply must be a " + lua_typename(lua, mistyped->type));
        return true;
    }

    void write_double(lua_State* lua, int) {
        const double number = lua_tonumber(lua, -1);
        sandbox_.spend(StringCost::from_number(number));
        char digits[32];
        std::snprintf(digits, sizeof(digits), "%.17g", number);
        reply_line(*reply_, ',', std::isnan(number) ? "nan" : digits);
    }

    void write_big_number(lua_State* lua, int) {
        sandbox_.spend(lua_objlen(lua, -1) / 8);
        reply_line(*reply_, '(', as_line(lua_text(lua, -1)));
    }

    void write_verbatim(lua_State* lua, int) {
        const auto format = field(lua, "format"), text = field(lua, "string");
        if (!format || !text)
            return reply_error(*reply_,
                               "ERR a verbatim_string needs the strings 'format' and 'string'");
        sandbox_.spend(text->size() / 16);
        text_ = format->substr(0, 3);
        text_.resize(3, ' ');
        reply_number(*reply_, '=', std::ssize(*text) + 4);
        reply_->append(text_).append(":").append(*text).append("\r\n");
    }

    /// A map has its values, too.
    template <char Kind>
    void write_keys(lua_State* lua, int depth) {
        std::int64_t count = 0;
        for (lua_pushnil(lua); sandbox_.next(lua); lua_pop(lua, 1)) ++count;
        reply_number(*reply_, Kind, count);
        for (lua_pushnil(lua); sandbox_.next(lua);) {
            sandbox_.spend(Kind == '%' ? 32 : 16);
            lua_pushvalue(lua, -2);
            write_value(lua, depth + 1);
            Kind == '%' ? write_value(lua, depth + 1) : lua_pop(lua, 1);
        }
    }

    LuaSandbox& sandbox_;
    bool has_resp3_types_;
    // These are no local variables because of longjmp.
    std::string* reply_ = nullptr;
    Protocol protocol_ = Protocol::resp2;
    std::string text_;
};

}  // namespace kv

#endif  // KV_SCRIPT_REPLY_HPP
