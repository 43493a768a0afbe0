// The second version of the ledger on NodeSqlite. Each line also stores whether the adapter allowed
// a statement that cluster version 6 refuses, so `verify` finds a replica that changes its rules
// at another entry than the others.
#pragma once

#include "ledger.hpp"
#include "little_raft_node_sqlite.hpp"

class AdapterLedger : public little_raft::NodeSqlite {
    using Sql = little_raft::NodeSqliteConnection;

 public:
    static constexpr std::uint64_t node_version = 2;
    using Command = SecondLedger::Command;

    AdapterLedger()
        : NodeSqlite({.schema = "CREATE TABLE lines (id INTEGER PRIMARY KEY, line, allowed);"
                                "CREATE TABLE timers (due, n)"}) {}

    std::string apply(const Command& command, const Context& context) {
        Book news;
        std::string answer =
            std::visit([&](const auto& each) { return news.take(each, context); }, command);
        write(context, [&](Sql& sql) {
            for (const auto& [time, n] : news.timers)
                sql.run("INSERT INTO timers VALUES (?, ?)", time.time_since_epoch().count(), n);
            for (const std::string& line : news.lines) add(sql, line);
        });
        return answer;
    }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        const auto due = db().value<std::int64_t>("SELECT min(due) FROM timers");
        if (!due) return std::nullopt;
        return Moment(Moment::duration(*due));
    }
    void on_timer(const Context& context) {
        const std::int64_t now = moment_of(context).time_since_epoch().count();
        write(context, [&](Sql& sql) {
            for (const auto& [n] :
                 sql.rows<int>("SELECT n FROM timers WHERE due <= ? ORDER BY due, n", now))
                add(sql, line_of(n, "timer", context));
            sql.run("DELETE FROM timers WHERE due <= ?", now);
        });
    }

    std::vector<std::string> all() const {
        std::vector<std::string> lines;
        for (const auto& [line] : db().rows<std::string>("SELECT line FROM lines ORDER BY id"))
            lines.push_back(line);
        return lines;
    }
    /// Tells the rules of the first line and of the last, as "1 0" after an upgrade.
    std::string rest() const {
        const std::string query = "SELECT allowed FROM lines ORDER BY id";
        return db().value(query).value() + " " + db().value(query + " DESC").value();
    }

 private:
    static void add(Sql& sql, const std::string& line) {
        sql.run("INSERT INTO lines (line, allowed) VALUES (?, ?)", line, allows_random(sql));
    }
    static bool allows_random(const Sql& sql) try {
        return sql.value("SELECT random()").has_value();
    } catch (const std::runtime_error&) {
        return false;
    }
};
