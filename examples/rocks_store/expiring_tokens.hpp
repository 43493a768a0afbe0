// Keys in RocksDB that a timer deletes after an hour, at the same position in every replica's log.
//
// The time of the next expiry has a key of its own, because the node calls next_timer often. A scan
// from the start of by_expiry would have to skip all the deleted keys that RocksDB has not
// compacted yet.
#pragma once

#include <fmt/format.h>

#include "little_raft_node_rocksdb.hpp"

struct ExpiringTokens : little_raft::NodeRocksDb {
    using Time = std::chrono::system_clock::time_point;
    using Command = std::string;  // Keeps this token for an hour from now.
    ExpiringTokens() : NodeRocksDb({.families = {"by_expiry", "timer"}}) {}

    void apply(const Command& token, const little_raft::NodeApplyContext& context) {
        const std::string expiry = sortable(context.time + std::chrono::hours(1));
        const std::optional<std::string> next = get("next", family("timer"));
        write(context, [&](rocksdb::WriteBatch& batch) {
            if (const auto earlier = get(token))
                batch.Delete(family("by_expiry"), *earlier + token);
            batch.Put(token, expiry);
            batch.Put(family("by_expiry"), expiry + token, token);
            if (!next || expiry < *next) batch.Put(family("timer"), "next", expiry);
        });
    }
    std::optional<Time> next_timer() const {
        const std::optional<std::string> next = get("next", family("timer"));
        return next ? std::optional(Time(Time::duration(std::stoll(*next)))) : std::nullopt;
    }
    void on_timer(const little_raft::NodeApplyContext& context) {
        const std::string now = sortable(context.time);
        write(context, [&](rocksdb::WriteBatch& batch) {
            batch.Delete(family("timer"), "next");
            const auto expire = [&](std::string_view key, std::string_view token) {
                const std::string_view expiry = key.substr(0, now.size());
                if (expiry > now) {
                    batch.Put(family("timer"), "next", expiry);
                    return false;
                }
                batch.Delete(family("by_expiry"), key);
                batch.Delete(token);
                return true;
            };
            scan(get("next", family("timer")).value(), expire, family("by_expiry"));
        });
    }
    static std::string sortable(Time time) {
        return fmt::format("{:020}", time.time_since_epoch().count());
    }
};
