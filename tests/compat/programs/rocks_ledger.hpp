// The second version of the ledger on NodeRocksDb. Each command ends with a second write, which
// only cluster version 7 allows, so `verify` finds a replica that changes its rules at another
// entry than the others.
#pragma once

#include <fmt/format.h>

#include "ledger.hpp"
#include "little_raft_node_rocksdb.hpp"

class RocksLedger : public little_raft::NodeRocksDb {
    using Batch = rocksdb::WriteBatch;

 public:
    static constexpr std::uint64_t node_version = 2;
    using Command = SecondLedger::Command;

    RocksLedger() : NodeRocksDb({.families = {"timers", "marks"}}) {}

    std::string apply(const Command& command, const Context& context) {
        Book news;
        std::string answer =
            std::visit([&](const auto& each) { return news.take(each, context); }, command);
        const std::string key = sortable(context.number);
        write(context, [&](Batch& batch) {
            for (const auto& [time, n] : news.timers)
                batch.Put(family("timers"), sortable(time.time_since_epoch().count()),
                          std::to_string(n));
            for (const std::string& line : news.lines) batch.Put(key, line);
        });
        try {
            write(context,
                  [&](Batch& batch) { batch.Put(family("marks"), key, get(key).value_or("")); });
        } catch (const std::logic_error&) {
            return answer;  // The cluster version is too low.
        }
        return answer;
    }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        const auto timers = rows_of("timers");
        if (timers.empty()) return std::nullopt;
        return Moment(Moment::duration(std::stoll(timers.begin()->first)));
    }
    void on_timer(const Context& context) {
        const std::pair<std::string, std::string> first = *rows_of("timers").begin();
        write(context, [&](Batch& batch) {
            batch.Put(sortable(context.number), line_of(std::stoi(first.second), "timer", context));
            batch.Delete(family("timers"), first.first);
        });
    }
    static void on_node_upgrade(const Context&) {}

    std::vector<std::string> all() const {
        std::vector<std::string> lines;
        for (const auto& [key, line] : rows_of("default")) lines.push_back(line);
        return lines;
    }
    /// Tells the rules of the first line and of the last, in the same way as AdapterLedger.
    std::string rest() const {
        const auto lines = rows_of("default");
        const auto rules_of = [&](const auto& row) {
            return get(row.first, family("marks")) == row.second ? "7" : "6";
        };
        return fmt::format("{} {}", rules_of(*lines.begin()), rules_of(*lines.rbegin()));
    }

 private:
    static std::string sortable(auto number) { return fmt::format("{:020}", number); }

    std::map<std::string, std::string> rows_of(const std::string& name) const {
        std::map<std::string, std::string> rows;
        const auto add = [&](std::string_view key, std::string_view value) {
            return rows.emplace(key, value).second;
        };
        scan("", add, family(name));
        return rows;
    }
};
