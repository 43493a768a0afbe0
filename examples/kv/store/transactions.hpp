// What a client has watched and queued, and the entry of the log that EXEC makes of it.
#ifndef KV_TRANSACTIONS_HPP
#define KV_TRANSACTIONS_HPP

#include <span>

#include "commands.hpp"

namespace kv {

/// A transaction, or one command about scripts, as the log holds it. It views bytes of others.
struct Batch {
    bool is_transaction = false;
    bool is_full = false;           ///< The leader had reached its --maxmemory.
    std::string_view watched = {};  ///< Keys and their stamps, packed.
    Words commands = {};            ///< Each by pack_command().

    /// No client can send the first word, since find_command() does not know it.
    Words words() const {
        Words all{is_transaction ? "a transaction" : "a script", is_full ? "full" : "", watched};
        all.insert(all.end(), commands.begin(), commands.end());
        return all;
    }

    static std::optional<Batch> parse(const Words& words) {
        if (words.size() < 3 || (words[0] != "a transaction" && words[0] != "a script"))
            return std::nullopt;
        return Batch{words[0] == "a transaction", words[1] == "full", words[2],
                     Words(words.begin() + 3, words.end())};
    }
};

/// One client's, from WATCH or MULTI until EXEC or DISCARD.
struct Transaction {
    struct Queued {
        const CommandSpec* spec;
        std::string packed;
    };

    bool is_open = false;      ///< MULTI was said.
    bool is_spoiled = false;   ///< A command was refused since then.
    bool is_watching = false;  ///< A WATCH has succeeded.
    std::vector<Queued> queued = {};
    /// By key, what Store::watch() returned. Safety: it is 0 where WATCH has failed, so that EXEC
    /// fails, too, if the client sent it without waiting for the reply.
    std::map<std::string, std::uint64_t> stamps = {};
    std::vector<std::string> unstamped = {};  ///< The keys of the WATCH that is under way.
    std::size_t bytes = 0;                    ///< Of all this, about.

    /// These are carried out at once, even after MULTI.
    static bool is_never_queued(std::string_view name) {
        return name == "multi" || name == "exec" || name == "discard" || name == "watch" ||
               name == "quit" || name == "reset";
    }

    /// Whether the command is for this server alone, and stays out of the log.
    static bool is_local(const CommandSpec& spec) {
        return spec.kind == Kind::server || spec.kind == Kind::transaction;
    }

    bool has(auto condition) const {
        return std::ranges::any_of(queued, [&](const Queued& one) { return condition(*one.spec); });
    }

    void queue(const CommandSpec& spec, const Words& words) {
        queued.push_back({&spec, pack_command(0, words)});
        bytes += sizeof(Queued) + queued.back().packed.size();
    }

    void begin_watch(std::span<const std::string_view> keys) {
        unstamped.assign(keys.begin(), keys.end());
        for (const std::string& key : unstamped)
            if (stamps.try_emplace(key, 0).second) bytes += 80 + key.size();
    }

    /// A key that is watched twice counts from the first time.
    void end_watch(std::uint64_t stamp) {
        is_watching |= stamp != 0;
        for (const std::string& key : std::exchange(unstamped, {}))
            if (stamps[key] == 0) stamps[key] = stamp;
    }

    /// The result views this transaction and `buffer`.
    Batch to_batch(bool is_full, std::string& buffer) const {
        for (const auto& [key, stamp] : stamps) Writer(buffer).bytes(key).number(stamp);
        Batch batch{true, is_full, buffer};
        for (const Queued& command : queued)
            if (!is_local(*command.spec)) batch.commands.push_back(command.packed);
        return batch;
    }

    /// Puts the replies to local commands, which `serve` gives, between those of the batch.
    std::string complete(std::string_view reply, auto serve) const {
        if (!reply.starts_with('*') || reply.starts_with("*-1")) return std::string(reply);
        reply.remove_prefix(reply.find('\n') + 1);
        std::string whole;
        reply_array(whole, queued.size());
        Words words;
        for (const auto& [spec, packed] : queued) {
            if (!is_local(*spec)) {
                whole += take_reply(reply);
            } else if (whole.size() > commands::reply_bytes_max) {
                reply_error(whole, "ERR the reply would be too large");
            } else {
                unpack_command(packed, words);
                whole += serve(*spec, words);
            }
        }
        return whole;
    }
};

}  // namespace kv

#endif  // KV_TRANSACTIONS_HPP
