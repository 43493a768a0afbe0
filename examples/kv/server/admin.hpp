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
    /// Replies go into `reply`. All of these outlive it.
    Admin(const ServerOptions& options, ReplicaId id, Transport& transport, const Machine& machine,
          Storage& storage, const little_raft::Status& status, const ServerFigures& figures,
          std::string& reply)
        : options_(options),
          id_(id),
          transport_(transport),
          reply_(reply),
          shard_(id, transport, status, reply),
          info_(options, id, transport, machine, storage, status, figures) {}

    /// For those, too, who have not given the password.
    static bool is_for_all(std::string_view name) {
        return name == "auth" || name == "hello" || name == "quit" || name == "reset";
    }

    static bool sets_protocol(std::string_view name) { return name == "hello" || name == "reset"; }

    /// The reply goes into reply_.
    void serve(Client& client, std::string_view name, const Words& words) {
        using Handler = void (Admin::*)(Client&, const Words&);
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
    }

 private:
    void on_ping(Client&, const Words& words) {
        if (words.size() > 2) return commands::reply_arity(reply_, words[0]);
        words.size() == 2 ? reply_bulk(reply_, words[1]) : reply_simple(reply_, "PONG");
    }

    void on_echo(Client&, const Words& words) { reply_bulk(reply_, words[1]); }

    void on_quit(Client& client, const Words&) {
        reply_ok(reply_);
        client.closes = true;
    }

    void on_reset(Client& client, const Words&) {
        client.name.clear();
        client.transaction = {};
        client.protocol = Protocol::resp2;
        client.authenticated = options_.password.empty();
        reply_simple(reply_, "RESET");
    }

    void on_select(Client&, const Words& words) {
        auto index = to_integer(words[1]);
        if (!index) return reply_error(reply_, commands::not_an_integer);
        *index == 0 ? reply_ok(reply_) : reply_error(reply_, "ERR DB index is out of range");
    }

    /// Clients of Redis Cluster ask before they read from a replica. Here all answer reads.
    void on_readonly(Client&, const Words&) { reply_ok(reply_); }

    bool is_password(std::string_view user, std::string_view password) const {
        return options_.password.empty()
                   ? user == "default"
                   : user == "default" && node::equals_secret(password, options_.password);
    }

    static constexpr std::string_view wrong_password =
        "WRONGPASS invalid username-password pair or user is disabled.";

    void on_auth(Client& client, const Words& words) {
        if (words.size() > 3) return reply_error(reply_, commands::syntax_error);
        if (words.size() == 2 && options_.password.empty())
            return reply_error(reply_,
                               "ERR AUTH <password> called without any password configured for "
                               "the default user. Are you sure your configuration is correct?");
        std::string_view user = words.size() == 3 ? words[1] : "default";
        if (!is_password(user, words.back())) return reply_error(reply_, wrong_password);
        client.authenticated = true;
        reply_ok(reply_);
    }

    void on_hello(Client& client, const Words& words) {
        std::size_t next = 1;
        Protocol protocol = client.protocol;
        if (words.size() > 1) {
            auto version = to_integer(words[next++]);
            if (!version)
                return reply_error(reply_,
                                   "ERR Protocol version is not an integer or out of range");
            if (*version != 2 && *version != 3)
                return reply_error(reply_, "NOPROTO unsupported protocol version");
            protocol = *version == 3 ? Protocol::resp3 : Protocol::resp2;
        }
        std::optional<std::string_view> name;
        while (next < words.size()) {
            if (equals_nocase(words[next], "auth") && next + 2 < words.size()) {
                if (!is_password(words[next + 1], words[next + 2]))
                    return reply_error(reply_, wrong_password);
                client.authenticated = true;
                next += 3;
            } else if (equals_nocase(words[next], "setname") && next + 1 < words.size()) {
                name = words[next + 1];
                next += 2;
            } else {
                return reply_error(
                    reply_, "ERR Syntax error in HELLO option '" + std::string(words[next]) + "'");
            }
        }
        if (!client.authenticated)
            return reply_error(
                reply_,
                "NOAUTH HELLO must be called with the client already authenticated, otherwise the "
                "HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client "
                "and select the RESP protocol version at the same time");
        if (name && !set_name(client, *name)) return;
        client.protocol = protocol;
        reply_hello(client);
    }

    void reply_hello(const Client& client) {
        reply_map(reply_, client.protocol, 7);
        reply_bulk(reply_, "server");
        reply_bulk(reply_, "redis");  // Clients look for that.
        reply_bulk(reply_, "version");
        reply_bulk(reply_, redis_version);
        reply_bulk(reply_, "proto");
        reply_integer(reply_, static_cast<int>(client.protocol));
        reply_bulk(reply_, "id");
        reply_integer(reply_, static_cast<std::int64_t>(client.id));
        reply_bulk(reply_, "mode");
        reply_bulk(reply_, redis_mode);
        reply_bulk(reply_, "role");
        reply_bulk(reply_, is_leader() ? "master" : "replica");
        reply_bulk(reply_, "modules");
        reply_array(reply_, 0);
    }

    void reply_unknown_subcommand(const Words& words) {
        reply_error(reply_, "ERR unknown subcommand '" + std::string(words[1].substr(0, 128)) +
                                "'. Try " + upper(words[0]) + " HELP.");
    }
    void reply_subcommand_arity(const Words& words) {
        reply_error(reply_, "ERR wrong number of arguments for '" + commands::lower(words[0]) +
                                "|" + commands::lower(words[1]) + "' command");
    }
    static std::string upper(std::string_view text) {
        std::string result(text);
        for (char& c : result)
            if (c >= 'a' && c <= 'z') c = static_cast<char>(c & ~0x20);
        return result;
    }

    void reply_null(const Client& client) {
        client.protocol == Protocol::resp3 ? void(reply_ += "_\r\n") : reply_nil(reply_);
    }

    bool set_name(Client& client, std::string_view name) {
        for (char c : name)
            if (c < '!' || c > '~') {
                reply_error(reply_,
                            "ERR Client names cannot contain spaces, newlines or special "
                            "characters.");
                return false;
            }
        client.name = name;
        return true;
    }

    void on_client(Client& client, const Words& words) {
        std::string_view what = words[1];
        if (equals_nocase(what, "id") && words.size() == 2)
            return reply_integer(reply_, static_cast<std::int64_t>(client.id));
        if (equals_nocase(what, "getname") && words.size() == 2)
            return client.name.empty() ? reply_null(client) : reply_bulk(reply_, client.name);
        if (equals_nocase(what, "setname") && words.size() == 3) {
            if (set_name(client, words[2])) reply_ok(reply_);
            return;
        }
        if (equals_nocase(what, "setinfo") && words.size() == 4) return reply_ok(reply_);
        for (std::string_view known : {"id", "getname", "setname", "setinfo"})
            if (equals_nocase(what, known)) return reply_subcommand_arity(words);
        reply_unknown_subcommand(words);
    }

    /// What tools like redis-benchmark ask for.
    void on_config(Client& client, const Words& words) {
        if (!equals_nocase(words[1], "get")) return reply_unknown_subcommand(words);
        if (words.size() < 3) return reply_subcommand_arity(words);
        const std::pair<std::string_view, std::string> values[] = {
            {"appendfsync", "always"},
            {"appendonly", "yes"},
            {"databases", "1"},
            {"maxclients", std::to_string(options_.clients_max)},
            {"maxmemory", std::to_string(options_.memory_max)},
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
        reply_map(reply_, client.protocol, count);
        reply_ += found;
    }

    void on_command(Client& client, const Words& words) {
        if (words.size() == 1) return reply_commands(client, nullptr);
        if (equals_nocase(words[1], "count"))
            return words.size() == 2 ? reply_integer(reply_, std::ssize(command_table))
                                     : reply_subcommand_arity(words);
        if (equals_nocase(words[1], "docs")) return reply_map(reply_, client.protocol, 0);
        if (equals_nocase(words[1], "info"))
            return reply_commands(client, words.size() > 2 ? &words : nullptr);
        if (equals_nocase(words[1], "list")) {
            reply_array(reply_, std::size(command_table));
            for (const CommandSpec& spec : command_table) reply_bulk(reply_, spec.name);
            return;
        }
        reply_unknown_subcommand(words);
    }

    void reply_commands(const Client& client, const Words* only) {
        reply_array(reply_, only ? only->size() - 2 : std::size(command_table));
        if (!only)
            for (const CommandSpec& spec : command_table) reply_command(spec, client.protocol);
        for (std::size_t i = 2; only && i < only->size(); ++i) {
            const CommandSpec* spec = find_command((*only)[i]);
            bool in_resp3 = client.protocol == Protocol::resp3;
            spec ? reply_command(*spec, client.protocol)
                 : void(reply_ += in_resp3 ? "_\r\n" : "*-1\r\n");
        }
    }

    /// The six fields that COMMAND has had since Redis 2.8, and the four of Redis 7, left empty.
    void reply_command(const CommandSpec& spec, Protocol protocol) {
        reply_array(reply_, 10);
        reply_bulk(reply_, spec.name);
        reply_integer(reply_, spec.arity);
        bool denied = spec.grows;
        reply_set(reply_, protocol, denied ? 2 : 1);
        reply_simple(reply_, spec.kind == Kind::write || spec.kind == Kind::script ? "write"
                             : spec.kind == Kind::read                             ? "readonly"
                                                                                   : "fast");
        if (denied) reply_simple(reply_, "denyoom");
        reply_integer(reply_, spec.first_key);
        reply_integer(reply_, spec.last_key);
        reply_integer(reply_, spec.key_step);
        for (int i = 0; i < 4; ++i) reply_set(reply_, protocol, 0);
    }

    void on_cluster(Client& client, const Words& words) {
        if (shard_.serve(words, client.protocol)) return;
        Shard::knows(words[1]) ? reply_subcommand_arity(words) : reply_unknown_subcommand(words);
    }

    // ----- RAFT ----------------------------------------------------------------------------------

    void on_raft(Client&, const Words& words) {
        if (equals_nocase(words[1], "status"))
            return words.size() == 2 ? reply_status() : reply_subcommand_arity(words);
        if (!equals_nocase(words[1], "help")) return reply_unknown_subcommand(words);
        static constexpr std::string_view lines[] = {
            "RAFT STATUS -- what this replica knows of the cluster",
            "RAFT TRANSFER id -- this leader hands over to that replica",
            "RAFT ADD id host:port@peer_port [LEARNER] -- it becomes a member once it has caught "
            "up",
            "RAFT REMOVE id -- it is no member any more",
            "RAFT SNAPSHOT -- writes a backup, and says where it is",
        };
        reply_array(reply_, std::size(lines));
        for (std::string_view line : lines) reply_simple(reply_, line);
    }

    /// Pairs of a name and a value, as INFO raft has them.
    void reply_status() {
        auto fields = info_.raft_fields();
        reply_array(reply_, 2 * fields.size());
        for (const auto& [name, value] : fields) {
            reply_bulk(reply_, name);
            reply_bulk(reply_, value);
        }
    }

    void on_info(Client& client, const Words& words) {
        reply_text(reply_, client.protocol, info_.text_for(words));
    }

    bool is_leader() const { return transport_.leader() == id_; }

    const ServerOptions& options_;
    ReplicaId id_;
    Transport& transport_;
    std::string& reply_;
    Shard shard_;
    Info info_;
};

}  // namespace kv

#endif  // KV_ADMIN_HPP
