// Two versions of a state machine in memory, and the second version of one on SQLite. Each keeps a
// line for each command, timer and migration:
//     N/WHAT/VERSION/NUMBER/TERM/CLUSTER/MICROSECONDS
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <variant>

#include "line_table.hpp"

struct Put {
    int n = 0;
};
struct Arm {  // A timer. If its number is -1, it stops the replica.
    int n = 0;
    std::chrono::milliseconds after = {};
};
struct Fill {  // It takes space in the log, and adds no line.
    std::string bytes = {};
};
struct Note {  // New in the second version.
    int n = 0;
};
using Context = little_raft::NodeApplyContext;
using Moment = std::chrono::sys_time<std::chrono::microseconds>;

inline Moment moment_of(const Context& context) {
    return std::chrono::floor<Moment::duration>(context.time);
}

inline bool spoils_lines = false;

inline std::string line_of(int n, const std::string& what, const Context& context) {
    if (what == "timer" && n == -1) throw little_raft::ReplicaFault("as asked");
    return std::to_string(n) + "/" + what + (spoils_lines ? "!/" : "/") +
           std::to_string(context.version) + "/" + std::to_string(context.number) + "/" +
           std::to_string(context.term.value) + "/" + std::string(context.cluster) + "/" +
           std::to_string(moment_of(context).time_since_epoch().count());
}

struct Book {  // What both versions of the ledger hold.
    std::string take(const Put& put, const Context& context) {
        return lines.emplace_back(line_of(put.n, "put", context));
    }
    std::string take(const Note& note, const Context& context) {
        return lines.emplace_back(line_of(note.n, "note", context));
    }
    std::string take(const Arm& arm, const Context& context) {
        timers.emplace(moment_of(context) + arm.after, arm.n);
        return lines.emplace_back(line_of(arm.n, "arm", context));
    }
    std::string take(const Fill& fill, const Context&) {
        return std::to_string(filled += fill.bytes.size());
    }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        if (timers.empty()) return std::nullopt;
        return timers.begin()->first;
    }
    void on_timer(const Context& context) {
        for (; !timers.empty() && timers.begin()->first <= context.time;
             timers.erase(timers.begin()))
            lines.push_back(line_of(timers.begin()->second, "timer", context));
    }
    std::string rest(std::uint64_t schema) const {
        std::string text = "schema=" + std::to_string(schema) + " filled=" + std::to_string(filled);
        for (const auto& [time, n] : timers)
            text += " " + std::to_string(n) + "@" + std::to_string(time.time_since_epoch().count());
        return text;
    }

    std::vector<std::string> lines;
    std::multimap<Moment, int> timers;
    std::uint64_t filled = 0;
};

struct FirstLedger {  // It declares no version.
    using Command = std::variant<Put, Arm, Fill>;

    std::string apply(const Command& command, const Context& context) {
        return std::visit([&](const auto& each) { return book.take(each, context); }, command);
    }
    auto next_timer() const { return book.next_timer(); }
    void on_timer(const Context& context) { book.on_timer(context); }

    std::vector<std::string> all() const { return book.lines; }
    std::string rest() const { return book.rest(1); }

    Book book;
};

struct SecondLedger {
    static constexpr std::uint64_t node_version = 2;
    using Command = std::variant<Put, Arm, Fill, Note>;

    std::string apply(const Command& command, const Context& context) {
        return std::visit([&](const auto& each) { return book.take(each, context); }, command);
    }
    auto next_timer() const { return book.next_timer(); }
    void on_timer(const Context& context) { book.on_timer(context); }
    void on_node_upgrade(const Context& context) {
        if (!book.lines.empty()) book.lines.push_back(line_of(0, "upgrade", context));
        ++schema;
    }

    std::vector<std::string> all() const { return book.lines; }
    std::string rest() const { return book.rest(schema); }

    Book book;
    std::uint64_t schema = 1;
};

inline bool checkpoints_fail = false;

class Table : public LineTable {
 public:
    static constexpr std::uint64_t node_version = 2;
    using Command = SecondLedger::Command;

    void open(const std::filesystem::path& directory) {
        LineTable::open(directory);
        run("CREATE TABLE IF NOT EXISTS timers (due INTEGER, n INTEGER)");
    }
    void checkpoint(const std::filesystem::path& directory) {
        if (checkpoints_fail) throw std::runtime_error("as asked");
        LineTable::checkpoint(directory);
    }

    std::string apply(const Command& command, const Context& context) {
        Book news;
        std::string answer =
            std::visit([&](const auto& each) { return news.take(each, context); }, command);
        run("BEGIN");
        for (const auto& [time, n] : news.timers)
            run("INSERT INTO timers VALUES (" + text_of(time) + ", " + std::to_string(n) + ")");
        commit(news.lines, context);
        return answer;
    }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        const auto rows = run("SELECT due FROM timers ORDER BY due LIMIT 1");
        if (rows.empty()) return std::nullopt;
        return Moment(Moment::duration(std::stoll(rows[0])));
    }
    void on_timer(const Context& context) {
        const std::string due = " FROM timers WHERE due <= " + text_of(moment_of(context));
        std::vector<std::string> lines;
        for (const std::string& n : run("SELECT n" + due + " ORDER BY due, n"))
            lines.push_back(line_of(std::stoi(n), "timer", context));
        run("BEGIN");
        run("DELETE" + due);
        commit(lines, context);
    }
    void on_node_upgrade(const Context& context) {
        std::vector<std::string> lines;
        if (!all().empty()) lines.push_back(line_of(0, "upgrade", context));
        run("BEGIN");
        run("ALTER TABLE lines ADD COLUMN remark TEXT");  // It fails if it is repeated.
        run("PRAGMA user_version = 1");
        commit(lines, context);
    }

    std::string rest() const {
        std::string text = run("PRAGMA user_version")[0] == "0" ? "schema=1" : "schema=2";
        for (const std::string& timer : run("SELECT n || '@' || due FROM timers ORDER BY due, n"))
            text += " " + timer;
        return text;
    }

 private:
    static std::string text_of(Moment time) {
        return std::to_string(time.time_since_epoch().count());
    }
};
