// The two tables by which a retry is recognized: idempotency keys, and the clients that number
// their commands [PhD 6.3]. A client's key is used again with each higher sequence number. An
// idempotency key has the number 0, so it is used only once. The tables belong to the loop.
#ifndef LITTLE_RAFT_NODE_RETRY_TABLES_HPP
#define LITTLE_RAFT_NODE_RETRY_TABLES_HPP

#include "key_table.hpp"

namespace little_raft::node::detail {

struct RetryTables {
    explicit RetryTables(const Tuning& tuning, const KeyTableHooks& hooks = {})
        : keys(tuning, hooks), clients(tuning, hooks) {}

    /// The table for a command with this sequence number.
    KeyTable& of(std::uint64_t sequence) { return sequence > 0 ? clients : keys; }
    const KeyTable& of(std::uint64_t sequence) const { return sequence > 0 ? clients : keys; }

    // ----- As in KeyTable, for both tables -------------------------------------------------------

    std::uint64_t losses() const { return keys.losses() + clients.losses(); }

    void discard_answers() {
        keys.discard_answers();
        clients.discard_answers();
    }

    std::optional<std::uint64_t> list_missing(std::uint64_t first, std::size_t count_max,
                                              std::vector<KeyUse>& uses) const {
        constexpr std::uint64_t first_client = KeyTable::none;
        if (first < first_client)
            if (const auto next = keys.list_missing(first, count_max, uses)) return next;
        const auto next =
            clients.list_missing(std::max(first, first_client) - first_client, count_max, uses);
        return next ? std::optional(first_client + *next) : std::nullopt;
    }

    /// Empty tables at the end take no bytes. This is a stored format.
    auto begin_save() const {
        std::vector<decltype(keys.begin_save())> saves;
        if (!keys.empty() || !clients.empty()) saves.push_back(keys.begin_save());
        if (!clients.empty()) saves.push_back(clients.begin_save());
        return saves;
    }
    void load(Reader& in) {
        keys.load(in);
        clients.load(in);
    }

    KeyTable keys, clients;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_RETRY_TABLES_HPP
