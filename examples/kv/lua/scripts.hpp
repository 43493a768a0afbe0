// EVAL, EVALSHA and SCRIPT: what a script sees of Redis, and how values pass between the two.
#ifndef KV_SCRIPTS_HPP
#define KV_SCRIPTS_HPP

#include <openssl/sha.h>

#include "../store/commands.hpp"
#include "little_raft/node/util/printable.hpp"
#include "script_reply.hpp"

namespace kv {

/// Runs scripts on a store, within one of its batches.
class Scripts {
 public:
    using End = LuaSandbox::End;

    struct Conditions {
        bool is_full;         ///< The leader had reached --maxmemory.
        bool runs_read_only;  ///< Otherwise such a script is only cached, and has no reply.
    };

    /// It runs the entries of one cluster version.
    Scripts(Store& store, std::uint64_t version)
        : store_(store),
          version_(version),
          sandbox_(version, [this](lua_State* lua) { open(lua); }) {}

    std::uint64_t version() const { return version_; }

    static bool is_read_only(const CommandSpec& spec) { return spec.name.ends_with("_ro"); }

    /// Runs a command of Kind::script. Unless the command is done, its reply may be incomplete.
    End run(const CommandSpec& spec, const Words& words, Conditions conditions,
            std::string& reply) {
        reply_ = &reply;
        may_grow_ = !conditions.is_full;
        may_write_ = !is_read_only(spec);
        only_caches_ = !may_write_ && !conditions.runs_read_only;
        return spec.name == "script" ? manage(words)
                                     : evaluate(words, spec.name.starts_with("evalsha"));
    }

 private:
    static constexpr std::size_t script_bytes_max = std::size_t{1} << 20;
    static constexpr const char* chunk_name = "@user_script";

    static std::string sha1(std::string_view text) {
        unsigned char digest[SHA_DIGEST_LENGTH];
        if (!SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest))
            throw std::runtime_error("OpenSSL cannot compute SHA-1");
        return node::detail::to_hex({reinterpret_cast<const char*>(digest), sizeof(digest)});
    }

    End refuse(std::string_view error) {
        reply_error(*reply_, error);
        return End::done;
    }

    // ----- Commands ------------------------------------------------------------------------------

    End manage(const Words& words) {
        std::string what = commands::lower(words[1].substr(0, 128));
        if (what == "load" && words.size() == 3) {
            sha_ = sha1(words[2]);
            return compile(words[2], [this](lua_State*) { reply_bulk(*reply_, sha_); });
        }
        if (what == "exists" && words.size() > 2) {
            reply_array(*reply_, words.size() - 2);
            for (std::size_t i = 2; i < words.size(); ++i)
                reply_integer(*reply_, store_.scripts().find(commands::lower(words[i])) ? 1 : 0);
        } else if (what == "flush") {
            bool mode = equals_nocase(words.back(), "sync") || equals_nocase(words.back(), "async");
            if (words.size() != (mode ? 3U : 2U))
                return refuse("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
            store_.scripts() = {};
            reply_ok(*reply_);
        } else if (what == "kill" && words.size() == 2) {
            refuse("NOTBUSY No scripts in execution right now.");
        } else if (what == "load" || what == "exists" || what == "kill") {
            commands::reply_arity(*reply_, "script|" + what);
        } else {
            refuse("ERR unknown subcommand '" + what + "'. Try LOAD, EXISTS, FLUSH or KILL.");
        }
        return End::done;
    }

    End evaluate(const Words& words, bool by_sha) {
        auto keys = to_integer(words[2]);
        if (!keys) return refuse(commands::not_an_integer);
        if (*keys < 0) return refuse("ERR Number of keys can't be negative");
        if (*keys > std::ssize(words) - 3)
            return refuse("ERR Number of keys can't be greater than number of args");
        sha_ = by_sha ? commands::lower(words[1]) : sha1(words[1]);
        const Recent::Item* known = store_.scripts().find(sha_);
        if (by_sha && !known) return refuse("NOSCRIPT No matching script. Please use EVAL.");
        return compile(by_sha ? std::string_view(known->text) : words[1], [&](lua_State* lua) {
            if (only_caches_) return;
            std::size_t first_argument = 3 + static_cast<std::size_t>(*keys);
            fill(lua, "KEYS", words, 3, first_argument);
            fill(lua, "ARGV", words, first_argument, words.size());
            push_function<&Scripts::record_line>(lua);
            lua_insert(lua, -2);
            line_ = 0;
            protocol_ = Protocol::resp2;
            if (lua_pcall(lua, 0, 1, -2) != 0) return reply_failure(lua);
            result_.write(lua, protocol_, *reply_);
        });
    }

    /// Keeps a script that compiles, and calls `then` with it on the stack.
    End compile(std::string_view source, auto then) {
        if (source.size() > script_bytes_max) return refuse("ERR a script has at most 1 MiB");
        // Safety: Lua does not check bytecode.
        if (source.starts_with(LUA_SIGNATURE[0])) return refuse("ERR a script must be source text");
        const std::uint64_t limit = steps_max_of(version_);
        End end = sandbox_.run(limit - std::min(store_.steps(), limit), [&](lua_State* lua) {
            sandbox_.spend(500 + 2 * source.size());
            lua_pushstring(lua, chunk_name);  // The parser does not keep it from being collected.
            if (sandbox_.load(lua, source, chunk_name) != 0) {
                text_ = lua_text(lua, -1);
                return reply_error(*reply_, "ERR Error compiling script (new function): " + text_);
            }
            store_.scripts().use(sha_, source);
            then(lua);
        });
        // The sandbox has counted the store's steps, too.
        if (end == End::done) store_.spend(limit - sandbox_.steps_left() - store_.steps());
        return end;
    }

    void fill(lua_State* lua, const char* table, const Words& words, std::size_t first,
              std::size_t end) {
        lua_getglobal(lua, table);
        for (int place = 1; first < end; ++first, ++place) {
            sandbox_.push_text(lua, words[first]);
            lua_rawseti(lua, -2, place);
        }
        lua_pop(lua, 1);
    }

    void reply_failure(lua_State* lua) {
        auto error = result_.field(lua, "err");
        text_ = error ? "" : "ERR ";
        text_ += error.value_or(lua_isstring(lua, -1) ? lua_text(lua, -1) : "unknown error");
        text_ += " script: " + sha_ + ", on " + chunk_name + ":" + std::to_string(line_) + ".";
        reply_error(*reply_, text_);
    }

    // ----- What a script calls -------------------------------------------------------------------

    template <int (Scripts::*Function)(lua_State*)>
    void push_function(lua_State* lua) {
        auto function = [](lua_State* in) {
            return (static_cast<Scripts*>(lua_touserdata(in, lua_upvalueindex(1)))->*Function)(in);
        };
        lua_pushlightuserdata(lua, this);
        lua_pushcclosure(lua, function, 1);
    }

    void open(lua_State* lua) {
        constexpr std::string_view globals = R"(
            KEYS, ARGV = {}, {}
            redis = {LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3}
            redis.call, redis.pcall, redis.sha1hex = ...
            function redis.status_reply(text) return {ok = text} end
            function redis.error_reply(text)
                text = text:gsub('^%-', '')
                return {err = text:find(' ') and text or 'ERR ' .. text}
            end
            local protect = pcall
            local function unwrap(done, ...)
                local why = ...
                if not done and type(why) == 'table' and why.err then return done, why.err end
                return done, ...
            end
            function pcall(...) return unwrap(protect(...)) end
            function redis.replicate_commands() return true end
            function redis.log() end)";
        luaL_loadbuffer(lua, globals.data(), globals.size(), "=redis");
        push_function<&Scripts::call>(lua);
        push_function<&Scripts::protected_call>(lua);
        push_function<&Scripts::sha1_hex>(lua);
        lua_call(lua, 3, 0);
        if (version_ < version_of_metering) return;
        lua_getglobal(lua, "redis");
        push_function<&Scripts::set_protocol>(lua);
        lua_setfield(lua, -2, "setresp");
        lua_pop(lua, 1);
    }

    /// RESP3 changes how nil comes from a command, and how booleans go to the client.
    int set_protocol(lua_State* lua) {
        sandbox_.spend(lua_type(lua, 1) == LUA_TSTRING ? 32 + lua_objlen(lua, 1) / 4 : 0);
        const double number = lua_gettop(lua) == 1 ? lua_tonumber(lua, 1) : 0;
        if (number != 2 && number != 3) return luaL_error(lua, "RESP version must be 2 or 3.");
        protocol_ = number == 2 ? Protocol::resp2 : Protocol::resp3;
        return 0;
    }

    /// The handler of errors: finds the script's line.
    int record_line(lua_State* lua) {
        lua_Debug frame{};
        for (int level = 1; level < 8 && line_ == 0 && lua_getstack(lua, level, &frame); ++level)
            if (lua_getinfo(lua, "Sl", &frame) && std::string_view(frame.source) == chunk_name)
                line_ = frame.currentline;
        return 1;
    }

    int sha1_hex(lua_State* lua) {
        sandbox_.spend_on_conversion(1);
        luaL_checkstring(lua, 1);
        sandbox_.spend(100 + lua_objlen(lua, 1) / 8);
        text_ = sha1(lua_text(lua, 1));
        sandbox_.push_text(lua, text_);
        return 1;
    }

    int call(lua_State* lua) {
        protected_call(lua);
        return text_.starts_with('-') ? lua_error(lua) : 1;
    }

    int protected_call(lua_State* lua) {
        text_.clear();
        std::uint64_t before = store_.steps();
        if (take_words(lua))
            run_command();
        else
            reply_error(text_, "ERR Lua redis lib command arguments must be strings or integers");
        sandbox_.spend(50 + store_.steps() - before);  // It stops if the command was not run.
        std::string_view reply = text_;
        push_reply(lua, reply);
        return 1;
    }

    bool take_words(lua_State* lua) {
        words_.clear();
        for (int i = 1; i <= lua_gettop(lua); ++i) {
            if (!lua_isstring(lua, i)) return false;
            if (lua_type(lua, i) == LUA_TNUMBER) {  // Lua itself would keep only 14 digits.
                if (version_ >= version_of_metering)
                    sandbox_.spend(StringCost::from_number(lua_tonumber(lua, i)));
                char digits[32];
                std::snprintf(digits, sizeof(digits), "%.17g", lua_tonumber(lua, i));
                sandbox_.push_text(lua, digits);
                lua_replace(lua, i);
            }
            words_.push_back(lua_text(lua, i));
            sandbox_.spend(16 + words_.back().size() / 32);
        }
        return true;
    }

    void run_command() {
        if (words_.empty())
            return reply_error(text_,
                               "ERR Please specify at least one argument for this redis lib call");
        const CommandSpec* spec = find_command(words_[0], version_);
        if (!spec) return refuse_unknown(words_[0]);
        if (!fits(*spec, words_.size()))
            return reply_error(text_, "ERR Wrong number of args calling Redis command from script");
        if (spec->name == "ping" && words_.size() == 1) return reply_simple(text_, "PONG");
        if (!spec->run)
            return reply_error(text_, "ERR This Redis command is not allowed from script");
        if (spec->kind == Kind::write && !may_write_)
            return reply_error(text_, "ERR Write commands are not allowed from read-only scripts.");
        if (spec->grows && !may_grow_) return reply_error(text_, commands::out_of_memory);
        // As in Redis, a script that has begun to write is not stopped halfway for lack of room.
        may_grow_ = may_grow_ || spec->kind == Kind::write;
        run_in_batch(*spec, store_, words_, text_);
    }

    void refuse_unknown(std::string_view name) {
        std::string error = "ERR Unknown Redis command called from script";
        if (version_ >= version_of_metering)
            error += ": '" + std::string(name.substr(0, 128)) + "'";
        reply_error(text_, error);
    }

    /// Takes one reply from the front of the bytes.
    void push_reply(lua_State* lua, std::string_view& bytes) {
        char kind = bytes[0];
        std::string_view line = bytes.substr(1, bytes.find('\r') - 1);
        bytes.remove_prefix(line.size() + 3);
        std::int64_t number = to_integer(line).value_or(0);
        if (kind == '+' || kind == '-') {
            lua_newtable(lua);
            sandbox_.push_text(lua, line);
            sandbox_.set_field(lua, kind == '+' ? "ok" : "err");
        } else if (kind == ':') {
            lua_pushnumber(lua, static_cast<double>(number));
        } else if (number < 0) {
            protocol_ == Protocol::resp3 ? lua_pushnil(lua) : lua_pushboolean(lua, 0);
        } else if (kind == '$') {
            sandbox_.push_text(lua, bytes.substr(0, static_cast<std::size_t>(number)));
            bytes.remove_prefix(static_cast<std::size_t>(number) + 2);
        } else {
            lua_newtable(lua);
            for (int i = 1; i <= number; ++i) {
                push_reply(lua, bytes);
                lua_rawseti(lua, -2, i);
            }
        }
    }

    Store& store_;
    std::uint64_t version_;
    // These belong to the script that runs. They are no local variables because of longjmp.
    std::string* reply_ = nullptr;
    std::string sha_, text_;
    Words words_;
    int line_ = 0;
    bool may_write_ = true, may_grow_ = true, only_caches_ = false;
    Protocol protocol_ = Protocol::resp2;
    LuaSandbox sandbox_;
    ScriptReply result_{sandbox_, version_};
};

}  // namespace kv

#endif  // KV_SCRIPTS_HPP
