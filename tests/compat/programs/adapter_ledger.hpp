// The second version of the ledger on NodeSqlite. Each line also stores the cluster version whose
// rules it has met: 6 refuses random(), and 7 allows a second write. So `verify` finds a replica
// that changes its rules at another entry than the others.
#pragma once

#include "ledger.hpp"
#include "little_raft_node_sqlite.hpp"

class AdapterLedger : public little_raft::NodeSqlite {
    using Sql = little_raft::NodeSqliteConnection;

 public:
    static constexpr std::uint64_t node_version = 2;
    using Command = SecondLedger::Command;

    AdapterLedger()
        : NodeSqlite({.schema = "CREATE TABLE lines (id INTEGER PRIMARY KEY, line, rules);"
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
        if (!news.lines.empty()) try_second_write(context);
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

    void on_node_upgrade(const Context&) {}

    std::vector<std::string> all() const {
        std::vector<std::string> lines;
        for (const auto& [line] : db().rows<std::string>("SELECT line FROM lines ORDER BY id"))
            lines.push_back(line);
        return lines;
    }
    /// Tells the rules of the first line and of the last, as "5 7" after an upgrade.
    std::string rest() const {
        const std::string query = "SELECT rules FROM lines ORDER BY id";
        return db().value(query).value() + " " + db().value(query + " DESC").value();
    }

 private:
    static void add(Sql& sql, const std::string& line) {
        sql.run("INSERT INTO lines (line, rules) VALUES (?, ?)", line, allows_random(sql) ? 5 : 6);
    }
    bool try_second_write(const Context& context) try {
        const int last = db().value<int>("SELECT max(id) FROM lines").value();
        write(context, [&](Sql& sql) { sql.run("UPDATE lines SET rules = 7 WHERE id = ?", last); });
        return true;
    } catch (const std::logic_error&) {
        return false;
    }
    static bool allows_random(const Sql& sql) try {
        return sql.value("SELECT random()").has_value();
    } catch (const std::runtime_error&) {
        return false;
    }
};
