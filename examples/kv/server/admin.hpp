// The commands that are about the server and not about keys: AUTH and HELLO, INFO and RAFT, and
// what tools ask for.
#ifndef KV_ADMIN_HPP
#define KV_ADMIN_HPP

#include "../net/client.hpp"
#include "info.hpp"
#include "shard.hpp"

namespace kv {

class Admin {
 public:
    explicit Admin(const ServerContext& server) : server_(server), shard_(server), info_(server) {}

    /// For those, too, who have not given the password.
    static bool is_for_all(std::string_view name) {
        return name == "auth" || name == "hello" || name == "quit" || name == "reset";
    }

    static bool sets_protocol(std::string_view name) { return name == "hello" || name == "reset"; }

    /// Returns the reply, in the client's protocol.
    std::string serve(Client& client, std::string_view name, const Words& words) {
        using Handler = std::string (Admin::*)(Client&, const Words&);
        static constexpr std::pair<std::string_view, Handler> handlers[] = {
            {"auth", &Admin::on_auth},       {"client", &Admin::on_client},
            {"cluster", &Admin::on_cluster}, {"command", &Admin::on_command},
            {"config", &Admin::on_config},   {"echo", &Admin::on_echo},
            {"hello", &Admin::on_hello},     {"info", &Admin::on_info},
            {"ping", &Admin::on_ping},       {"quit", &Admin::on_quit},
            {"raft", &Admin::on_raft},       {"readonly", &Admin::on_readonly},
            {"reset", &Admin::on_reset},     {"readwrite", &Admin::on_readonly},
            {"select", &Admin::on_select},
        };
        for (const auto& [of, handler] : handlers)
            if (of == name) return (this->*handler)(client, words);
        return {};
    }

 private:
    std::string on_ping(Client&, const Words& words) {
        if (words.size() > 2) return arity_error("ping");
        return words.size() == 2 ? bulk_reply(words[1]) : "+PONG\r\n";
    }

    std::string on_echo(Client&, const Words& words) { return bulk_reply(words[1]); }

    std::string on_quit(Client& client, const Words&) {
        client.closes = true;
        return ok_reply;
    }

    std::string on_reset(Client& client, const Words&) {
        client.name.clear();
        client.transaction = {};
        client.protocol = Protocol::resp2;
        client.authenticated = server_.options.password.empty();
        return "+RESET\r\n";
    }

    std::string on_select(Client&, const Words& words) {
        auto index = to_integer(words[1]);
        if (!index) return error_reply(commands::not_an_integer);
        return *index == 0 ? ok_reply : error_reply("ERR DB index is out of range");
    }

    /// Clients of Redis Cluster ask before they read from a replica. Here all answer reads.
    std::string on_readonly(Client&, const Words&) { return ok_reply; }

    bool is_password(std::string_view user, std::string_view password) const {
        return server_.options.password.empty()
                   ? user == "default"
                   : user == "default" &&
                         node::detail::equals_secret(password, server_.options.password);
    }

    static constexpr std::string_view wrong_password =
        "WRONGPASS invalid username-password pair or user is disabled.";

    std::string on_auth(Client& client, const Words& words) {
        if (words.size() > 3) return error_reply(commands::syntax_error);
        if (words.size() == 2 && server_.options.password.empty())
            return error_reply(
                "ERR AUTH <password> called without any password configured for "
                "the default user. Are you sure your configuration is correct?");
        std::string_view user = words.size() == 3 ? words[1] : "default";
        if (!is_password(user, words.back())) return error_reply(wrong_password);
        client.authenticated = true;
        return ok_reply;
    }

    std::string on_hello(Client& client, const Words& words) {
        std::size_t next = 1;
        Protocol protocol = client.protocol;
        if (words.size() > 1) {
            auto version = to_integer(words[next++]);
            if (!version)
                return error_reply("ERR Protocol version is not an integer or out of range");
            if (*version != 2 && *version != 3)
                return error_reply("NOPROTO unsupported protocol version");
            protocol = *version == 3 ? Protocol::resp3 : Protocol::resp2;
        }
        std::optional<std::string_view> name;
        while (next < words.size()) {
            if (equals_nocase(words[next], "auth") && next + 2 < words.size()) {
                if (!is_password(words[next + 1], words[next + 2]))
                    return error_reply(wrong_password);
                client.authenticated = true;
                next += 3;
            } else if (equals_nocase(words[next], "setname") && next + 1 < words.size()) {
                name = words[next + 1];
                next += 2;
            } else {
                return error_reply("ERR Syntax error in HELLO option '" + std::string(words[next]) +
                                   "'");
            }
        }
        if (!client.authenticated)
            return error_reply(
                "NOAUTH HELLO must be called with the client already authenticated, otherwise the "
                "HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client "
                "and select the RESP protocol version at the same time");
        if (name && !set_name(client, *name)) return error_reply(bad_name);
        client.protocol = protocol;
        return hello_reply(client);
    }

    std::string hello_reply(const Client& client) const {
        std::string reply;
        reply_map(reply, client.protocol, 7);
        reply_bulk(reply, "server");
        reply_bulk(reply, "redis");  // Clients look for that.
        reply_bulk(reply, "version");
        reply_bulk(reply, redis_version);
        reply_bulk(reply, "proto");
        reply_integer(reply, static_cast<int>(client.protocol));
        reply_bulk(reply, "id");
        reply_integer(reply, static_cast<std::int64_t>(client.id));
        reply_bulk(reply, "mode");
        reply_bulk(reply, redis_mode);
        reply_bulk(reply, "role");
        reply_bulk(reply, server_.is_leader() ? "master" : "replica");
        reply_bulk(reply, "modules");
        reply_array(reply, 0);
        return reply;
    }

    static std::string unknown_subcommand(const Words& words) {
        return error_reply("ERR unknown subcommand '" + std::string(words[1].substr(0, 128)) +
                           "'. Try " + upper(words[0]) + " HELP.");
    }
    static std::string arity_error(const std::string& name) {
        std::string reply;
        commands::reply_arity(reply, name);
        return reply;
    }
    static std::string subcommand_arity_error(const Words& words) {
        return arity_error(std::string(words[0]) + "|" + std::string(words[1]));
    }
    static std::string upper(std::string_view text) {
        std::string result(text);
        for (char& c : result)
            if (c >= 'a' && c <= 'z') c = static_cast<char>(c & ~0x20);
        return result;
    }

    static constexpr std::string_view bad_name =
        "ERR Client names cannot contain spaces, newlines or special characters.";

    static bool set_name(Client& client, std::string_view name) {
        for (char c : name)
            if (c < '!' || c > '~') return false;
        client.name = name;
        return true;
    }

    std::string on_client(Client& client, const Words& words) {
        std::string_view what = words[1];
        if (equals_nocase(what, "id") && words.size() == 2)
            return integer_reply(static_cast<std::int64_t>(client.id));
        if (equals_nocase(what, "getname") && words.size() == 2) {
            if (!client.name.empty()) return bulk_reply(client.name);
            return client.protocol == Protocol::resp3 ? "_\r\n" : "$-1\r\n";
        }
        if (equals_nocase(what, "setname") && words.size() == 3)
            return set_name(client, words[2]) ? ok_reply : error_reply(bad_name);
        if (equals_nocase(what, "setinfo") && words.size() == 4) return ok_reply;
        for (std::string_view known : {"id", "getname", "setname", "setinfo"})
            if (equals_nocase(what, known)) return subcommand_arity_error(words);
        return unknown_subcommand(words);
    }

    /// What tools like redis-benchmark ask for.
    std::string on_config(Client& client, const Words& words) {
        if (!equals_nocase(words[1], "get")) return unknown_subcommand(words);
        if (words.size() < 3) return subcommand_arity_error(words);
        const std::pair<std::string_view, std::string> values[] = {
            {"appendfsync", "always"},
            {"appendonly", "yes"},
            {"databases", "1"},
            {"maxclients", std::to_string(server_.options.clients_max)},
            {"maxmemory", std::to_string(server_.options.memory_max)},
            {"save", ""},
        };
        std::string found;
        std::size_t count = 0;
        for (const auto& [name, value] : values) {
            bool asked = false;
            for (std::size_t i = 2; i < words.size(); ++i)
                asked = asked || matches(commands::lower(words[i]), name);
            if (!asked) continue;
            reply_bulk(found, name);
            reply_bulk(found, value);
            ++count;
        }
        std::string reply;
        reply_map(reply, client.protocol, count);
        return reply + found;
    }

    std::string on_command(Client& client, const Words& words) {
        if (words.size() == 1) return commands_reply(client, nullptr);
        if (equals_nocase(words[1], "count"))
            return words.size() == 2 ? integer_reply(std::ssize(command_table))
                                     : subcommand_arity_error(words);
        if (equals_nocase(words[1], "info"))
            return commands_reply(client, words.size() > 2 ? &words : nullptr);
        std::string reply;
        if (equals_nocase(words[1], "docs")) {
            reply_map(reply, client.protocol, 0);
        } else if (equals_nocase(words[1], "list")) {
            reply_array(reply, std::size(command_table));
            for (const CommandSpec& spec : command_table) reply_bulk(reply, spec.name);
        } else {
            return unknown_subcommand(words);
        }
        return reply;
    }

    static std::string commands_reply(const Client& client, const Words* only) {
        std::string reply;
        reply_array(reply, only ? only->size() - 2 : std::size(command_table));
        if (!only)
            for (const CommandSpec& spec : command_table)
                reply_command(reply, spec, client.protocol);
        for (std::size_t i = 2; only && i < only->size(); ++i) {
            const CommandSpec* spec = find_command((*only)[i]);
            bool in_resp3 = client.protocol == Protocol::resp3;
            spec ? reply_command(reply, *spec, client.protocol)
                 : void(reply += in_resp3 ? "_\r\n" : "*-1\r\n");
        }
        return reply;
    }

    /// The six fields that COMMAND has had since Redis 2.8, and the four of Redis 7, left empty.
    static void reply_command(std::string& reply, const CommandSpec& spec, Protocol protocol) {
        reply_array(reply, 10);
        reply_bulk(reply, spec.name);
        reply_integer(reply, spec.arity);
        bool denied = spec.grows;
        reply_set(reply, protocol, denied ? 2 : 1);
        reply_simple(reply, spec.kind == Kind::write || spec.kind == Kind::script ? "write"
                            : spec.kind == Kind::read                             ? "readonly"
                                                                                  : "fast");
        if (denied) reply_simple(reply, "denyoom");
        reply_integer(reply, spec.first_key);
        reply_integer(reply, spec.last_key);
        reply_integer(reply, spec.key_step);
        for (int i = 0; i < 4; ++i) reply_set(reply, protocol, 0);
    }

    std::string on_cluster(Client& client, const Words& words) {
        if (std::string reply = shard_.serve(words, client.protocol); !reply.empty()) return reply;
        return Shard::knows(words[1]) ? subcommand_arity_error(words) : unknown_subcommand(words);
    }

    // ----- RAFT ----------------------------------------------------------------------------------

    std::string on_raft(Client&, const Words& words) {
        if (equals_nocase(words[1], "status"))
            return words.size() == 2 ? status_reply() : subcommand_arity_error(words);
        if (!equals_nocase(words[1], "help")) return unknown_subcommand(words);
        static constexpr std::string_view lines[] = {
            "RAFT STATUS -- show what this replica knows about the cluster",
            "RAFT TRANSFER id -- transfer leadership from this leader to that replica",
            "RAFT ADD id host:port@peer_port [LEARNER] -- add a member once it has caught up",
            "RAFT REMOVE id -- remove a member",
            "RAFT SNAPSHOT -- write a backup, and return its path",
        };
        std::string reply;
        reply_array(reply, std::size(lines));
        for (std::string_view line : lines) reply_simple(reply, line);
        return reply;
    }

    /// Pairs of a name and a value, as INFO raft has them.
    std::string status_reply() {
        auto fields = info_.raft_fields();
        std::string reply;
        reply_array(reply, 2 * fields.size());
        for (const auto& [name, value] : fields) {
            reply_bulk(reply, name);
            reply_bulk(reply, value);
        }
        return reply;
    }

    std::string on_info(Client& client, const Words& words) {
        std::string reply;
        reply_text(reply, client.protocol, info_.text_for(words));
        return reply;
    }

    const ServerContext& server_;
    Shard shard_;
    Info info_;
};

}  // namespace kv

#endif  // KV_ADMIN_HPP
