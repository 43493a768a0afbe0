// Three replicas of a SQLite database: a machine that keeps its own state on disk, and saves its
// snapshots in the background. Disks are real here; network and time are simulated.
//
//     replicated_sqlite DIRECTORY --init                 (once, to create the logs)
//     replicated_sqlite DIRECTORY [ID] < statements      (replica ID stays switched off)
//
// Each line is a statement, and its parameters after tabs. README.md says more.
#include <sqlite3.h>

#include <deque>
#include <future>
#include <iostream>

#include "little_raft_answering.hpp"
#include "little_raft_file_storage.hpp"
#include "read_lines.hpp"

namespace lr = little_raft;

struct Statement {
    std::string sql;
    std::vector<std::string> parameters = {};
};

// The log needs no ids, because no client waits for an entry that was loaded from the disk.
void fields(auto& bytes, lr::RaftCall<Statement>& call) {
    bytes(bytes.omit(call.id), call.transition);
}

// What fails on one replica alone, as a full disk does, must stop it: it cannot skip a statement.
void require(bool holds, const char* why) {
    if (holds) return;
    std::cerr << "replicated_sqlite: " << why << std::endl;
    std::_Exit(1);
}

struct Connection {
    explicit Connection(const std::string& path) { check(sqlite3_open(path.c_str(), &db)); }
    Connection(const Connection&) = delete;
    ~Connection() { sqlite3_close(db); }
    void check(int code) const { require(code == SQLITE_OK, sqlite3_errmsg(db)); }
    void exec(const std::string& sql) const { check(sqlite3_exec(db, sql.c_str(), {}, {}, {})); }

    // Its rows and "ok", or an error that all replicas get.
    std::string run(const Statement& statement) const {
        sqlite3_stmt* s = nullptr;
        const char* rest = "";
        int code = sqlite3_prepare_v2(db, statement.sql.c_str(), -1, &s, &rest), bound = 0;
        std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owner(s, sqlite3_finalize);
        if (s && rest[std::strspn(rest, " ;")]) return "error: more than one statement";
        if (s && sqlite3_bind_parameter_count(s) != std::ssize(statement.parameters))
            return "error: wrong number of parameters";
        for (const std::string& text : statement.parameters)
            if (s) check(sqlite3_bind_text(s, ++bound, text.data(), int(text.size()), nullptr));
        std::ostringstream rows;
        while (s && (code = sqlite3_step(s)) == SQLITE_ROW)
            for (int i = 0, count = sqlite3_column_count(s); i < count; ++i) {
                if (auto* text = sqlite3_column_text(s, i)) rows << text;
                rows << (i + 1 < count ? '\t' : '\n');
            }
        for (int e : {SQLITE_ERROR, SQLITE_AUTH, SQLITE_CONSTRAINT, SQLITE_MISMATCH, SQLITE_TOOBIG})
            if (code == e) return std::string("error: ") + sqlite3_errmsg(db);
        if (code != SQLITE_DONE) check(code);
        return rows.str() + "ok";
    }
    void copy_to(const Connection& to) const {
        sqlite3_backup* backup = sqlite3_backup_init(to.db, "main", db, "main");
        require(backup && sqlite3_backup_step(backup, -1) == SQLITE_DONE, "a backup failed");
        to.check(sqlite3_backup_finish(backup));
    }
    lr::LogPosition position() const {
        lr::LogPosition at;
        std::istringstream(run({"SELECT * FROM raft"})) >> at.term.value >> at.index.value;
        return at;
    }
    void set_position(lr::LogPosition at) const {
        exec("REPLACE INTO raft(rowid, term, idx) VALUES(1, " + std::to_string(at.term.value) +
             ", " + std::to_string(at.index.value) + ")");
    }
    sqlite3* db = nullptr;
};

// A statement must stay within its transaction and its database, and leave the position alone.
int authorize(void*, int action, const char* a, const char* b, const char* database, const char*) {
    for (int never : {SQLITE_TRANSACTION, SQLITE_SAVEPOINT, SQLITE_ATTACH, SQLITE_PRAGMA})
        if (action == never) return SQLITE_DENY;
    if (action == SQLITE_INSERT && !sqlite3_stricmp(database, "temp")) return SQLITE_DENY;
    return sqlite3_stricmp(a, "raft") && sqlite3_stricmp(b, "raft") ? SQLITE_OK : SQLITE_DENY;
}

struct Database {
    explicit Database(std::string where) : path(std::move(where)) {
        // A commit needs no sync: after a power loss, the log brings back what is missing.
        state.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
        state.exec("CREATE TABLE IF NOT EXISTS raft(term, idx)");
        auto no = [](auto* c, int, auto**) { sqlite3_result_error(c, "not deterministic", -1); };
        for (auto* name : {"random", "randomblob", "changes", "total_changes", "last_insert_rowid",
                           "date", "time", "datetime", "julianday", "unixepoch", "strftime",
                           "timediff", "current_date", "current_time", "current_timestamp"})
            state.check(sqlite3_create_function(state.db, name, -1, SQLITE_UTF8, {}, no, {}, {}));
    }

    using Transition = Statement;
    lr::LogPosition get_durable_position() const { return state.position(); }
    void register_log_position(lr::LogPosition at) { position = at; }
    std::string apply_transition(const Statement& statement) {
        state.exec("BEGIN");
        state.set_position(position);
        sqlite3_set_authorizer(state.db, authorize, nullptr);
        std::string result = state.run(statement);
        sqlite3_set_authorizer(state.db, nullptr, nullptr);
        // One that rolled back has changed nothing, and would do the same again.
        if (!sqlite3_get_autocommit(state.db)) state.exec("COMMIT");
        return result;
    }

    using SnapshotData = std::string;
    void create_snapshot(lr::Index index, lr::Term term) {
        state.set_position({term, index});
        reader.exec("BEGIN; SELECT * FROM raft");  // It sees this state until it commits.
        directory.truncate("snapshot.new", 0);
        saving = std::async(std::launch::async, [this] {
            reader.copy_to(Connection(path + "/snapshot.new"));  // SQLite syncs it.
            reader.exec("COMMIT");
        });
    }
    std::optional<std::uint64_t> sync_snapshot() {
        if (saving.wait_for(lr::Duration{}) != std::future_status::ready) return {};
        directory.rename("snapshot.new", "snapshot");
        require(directory.sync_directory(), "cannot save a snapshot");
        return std::filesystem::file_size(path + "/snapshot");
    }
    std::optional<lr::Snapshot<std::string>> get_snapshot() {
        if (!std::filesystem::exists(path + "/snapshot")) return {};
        return {{Connection(path + "/snapshot").position(), directory.read("snapshot")}};
    }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) {
        if (saving.valid()) saving.get();  // Its file is overwritten now.
        require(lr::replace_file(directory, "snapshot", snapshot.data), "cannot save a snapshot");
        Connection(path + "/snapshot").copy_to(state);
    }

    std::string path;
    lr::Directory directory{path};
    Connection state{path + "/state.db"}, reader{path + "/state.db"};
    lr::LogPosition position;
    std::future<void> saving;
};

using Machine = lr::AnsweringMachine<Database>;
using Storage = lr::FileStorage<Machine::Transition>;

struct Node {
    using Message = lr::MessageOf<Machine>;
    Node(std::uint64_t id, const std::string& path, std::deque<Node>& all)
        : nodes(all),
          database({}, path + "/" + std::to_string(id)),
          replica({id}, {{1}, {2}, {3}}, *this, database, storage,
                  {.snapshot_delta = 100, .snapshot_trailing = 10}) {}
    void send_message(lr::ReplicaId to, const Message& message) {
        for (Node& node : nodes)
            if (node.replica.status().id == to) node.inbox.push_back(message);
    }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    void register_leader(std::optional<lr::ReplicaId>) {}
    bool halt() const { return false; }

    std::deque<Node>& nodes;
    std::vector<Message> inbox;
    Machine database;
    Storage storage{database.directory};
    lr::Replica<Node, Machine, Storage> replica;
};

// Polls until one replica leads and all have applied its whole log. Returns the leader's machine.
Machine& settle(std::deque<Node>& nodes, lr::Time& now) {
    for (;; now += std::chrono::milliseconds(1))
        for (Node& node : nodes) {
            node.database.poll(node.replica, now);
            const lr::Status& status = node.replica.status();
            require(!status.fault, status.fault.value_or("").data());
            bool done = status.role == lr::Role::leader;
            for (Node& n : nodes) done &= n.replica.status().last_applied == status.last_log_index;
            if (done) return node.database;
        }
}

void print_answer(lr::RaftCallOutcome outcome, const std::string* answer) {
    require(outcome != lr::RaftCallOutcome::unknown, "the last statement may or may not have run");
    std::cout << (answer ? *answer : "error: the statement was refused") << std::endl;
}

int main(int argc, char** argv) try {
    require(argc > 1 && argc < 4 && *argv[1] != '-',
            "arguments: DIRECTORY [--init | ID that is off]");
    if (argc == 3 && argv[2] == std::string("--init")) {
        for (const char* id : {"1", "2", "3"}) {
            lr::Directory directory(std::filesystem::path(argv[1]) / id);
            Storage::create(directory);
        }
        return 0;
    }
    std::deque<Node> nodes;
    for (std::uint64_t id = 1; id <= 3; ++id)
        if (argc < 3 || argv[2] != std::to_string(id)) nodes.emplace_back(id, argv[1], nodes);
    lr::Time now;
    Machine& leader = settle(nodes, now);  // It stays, since this network loses nothing.
    for (const std::string& line : read_lines(std::cin)) {
        std::istringstream words(line + '\t');
        Statement statement;
        std::getline(words, statement.sql, '\t');
        for (std::string w; std::getline(words, w, '\t');) statement.parameters.push_back(w);
        leader.submit(std::move(statement), std::chrono::seconds(10), print_answer);
        settle(nodes, now);
    }
} catch (const std::exception& error) {
    require(false, error.what());
}
