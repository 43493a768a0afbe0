// A write as a client asked for it, before the leader makes an entry of the log of it.
#ifndef KV_WRITE_REQUEST_HPP
#define KV_WRITE_REQUEST_HPP

#include "../machine/batch_work.hpp"
#include "../store/transactions.hpp"

namespace kv {

/// A command that writes, a script, a WATCH, or a whole transaction. It views words of others.
/// They travel between replicas, so they are a format.
struct WriteRequest {
    const CommandSpec& spec;
    const Words& words;

    /// "exec", the watched keys, and the packed commands.
    static Words words_of(const Batch& transaction) {
        Words words{"exec", transaction.watched};
        words.insert(words.end(), transaction.commands.begin(), transaction.commands.end());
        return words;
    }

    /// Of another replica's words. Nothing if this version would not have taken them from a client.
    static std::optional<WriteRequest> parse(const Words& words) {
        const CommandSpec* spec = find_fitting(words);
        if (!spec) return std::nullopt;
        const WriteRequest request{*spec, words};
        const bool is_valid = request.is_transaction()
                                  ? words.size() > 2 && request.for_each_command([](auto&&...) {})
                                  : needs_leader(*spec) || spec->name == "watch";
        return is_valid ? std::optional(request) : std::nullopt;
    }

    static bool needs_leader(const CommandSpec& spec) {
        return spec.kind == Kind::write || spec.kind == Kind::script;
    }

    bool is_transaction() const { return spec.kind == Kind::transaction && spec.name == "exec"; }
    std::string_view watched() const { return words[1]; }
    Words packed_commands() const { return {words.begin() + 2, words.end()}; }

    /// Calls `visit(spec, words)`. False: it has stopped at something that is no command.
    bool for_each_command(auto visit) const {
        if (!is_transaction()) return visit(spec, words), true;
        Words command;
        for (std::string_view packed : std::span(words).subspan(2)) {
            const auto* found = unpack_command(packed, command) ? find_fitting(command) : nullptr;
            if (!found || Transaction::is_local(*found)) return false;
            visit(*found, command);
        }
        return true;
    }

 private:
    static const CommandSpec* find_fitting(const Words& words) {
        const CommandSpec* spec = words.empty() ? nullptr : find_command(words[0]);
        return spec && fits(*spec, words.size()) ? spec : nullptr;
    }
};

/// What decides whether a write is taken.
struct WriteNeeds {
    std::size_t key_slot = 0;  ///< For MOVED.
    bool grows = false;
    std::size_t first_script = 0;  ///< For BatchWork.

    bool runs_script() const { return first_script != 0; }

    static WriteNeeds of(const WriteRequest& request) {
        WriteNeeds needs;
        request.for_each_command([&](const CommandSpec& spec, const Words& words) {
            if (std::size_t slot = slot_of(spec, words)) needs.key_slot = slot;
            needs.grows |= spec.grows;
            if (spec.kind == Kind::script && !needs.runs_script())
                needs.first_script = BatchWork::hash_of_script(words);
        });
        return needs;
    }
};

}  // namespace kv

#endif  // KV_WRITE_REQUEST_HPP
