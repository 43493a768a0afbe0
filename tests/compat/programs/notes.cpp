// An HTTP service that identifies its callers, with the same state machine on each database
// adapter. The environment variable NOTES_ON selects rocksdb or sqlite.
#include <chrono>
#include <cstdlib>
#include <little_raft_node_rocksdb.hpp>
#include <little_raft_node_service.hpp>
#include <little_raft_node_sqlite.hpp>
#include <tuple>
#include <vector>

namespace lr = little_raft;
using namespace std::literals;

enum class Size : std::uint8_t { small, large };
enum class Code : std::uint8_t { none, first };  // Any number is a code.

struct Note {
    std::string text;
};
struct Add {
    std::string user, topic;
    Note note;
};
struct Ballast {
    std::string bytes;
};               // It replaces the earlier ballast.
struct Sample {  // It is only sent back.
    std::optional<std::optional<int>> rank;
    std::optional<std::int64_t> big;
    std::optional<std::chrono::sys_days> day;
    std::optional<std::vector<int>> ids;
    std::optional<bool> flag;
    std::optional<Size> size;
    std::optional<Code> code;
};
struct Added {
    static constexpr int http_status = 201;
    int number = 0;
    std::string user;
};
struct Empty {
    static constexpr int http_status = 409;
};
using Lines = std::vector<std::tuple<int, std::string>>;

struct OnRocksDb : lr::NodeRocksDb {
    OnRocksDb()
        : NodeRocksDb({.configure = configure,
                       .families = {"rest"},
                       .configure_family = configure_family}) {}
    static void configure(rocksdb::Options& options) { options.db_host_id = ""; }
    static void configure_family(const std::string& name, rocksdb::ColumnFamilyOptions& options) {
        if (name == "rest") options.compression = rocksdb::kNoCompression;
    }

    std::optional<int> add(const lr::NodeApplyContext& context, const std::string& user,
                           const std::string& line) {
        if (line.ends_with(':')) return std::nullopt;
        return write(context, [&](rocksdb::WriteBatch& batch) {
            const int number = std::stoi(get("count", family("rest")).value_or("0")) + 1;
            batch.Put(family("rest"), "count", std::to_string(number));
            batch.Put(user + "/" + std::to_string(100'000 + number), line);
            return number;
        });
    }
    void set_ballast(const lr::NodeApplyContext& context, const std::string& bytes) {
        write(context, [&](auto& batch) { batch.Put(family("rest"), "ballast", bytes); });
    }
    Lines lines_of(const std::string& user) const {
        Lines lines;
        scan(user + "/", [&](std::string_view key, std::string_view line) {
            if (!key.starts_with(user + "/")) return false;
            lines.emplace_back(std::stoi(std::string(key.substr(user.size() + 1))) - 100'000, line);
            return true;
        });
        return lines;
    }
    std::size_t ballast() const { return get("ballast", family("rest")).value_or("").size(); }
};

struct OnSqlite : lr::NodeSqlite {
    OnSqlite() : NodeSqlite({.schema = schema, .file = "notes.db", .configure = configure}) {}
    static constexpr const char* schema =
        "CREATE TABLE lines (number INTEGER PRIMARY KEY, user TEXT, line TEXT CHECK (line NOT LIKE "
        "'%:'));"
        "CREATE TABLE rest (name PRIMARY KEY, bytes BLOB)";
    static void configure(lr::NodeSqliteConnection& sql) { sql.run("PRAGMA foreign_keys = ON"); }

    std::optional<int> add(const lr::NodeApplyContext& context, const std::string& user,
                           const std::string& line) try {
        return write(context, [&](lr::NodeSqliteConnection& sql) {
            sql.run("INSERT INTO lines (user, line) VALUES (?, ?)", user, line);
            return sql.value<int>("SELECT max(number) FROM lines");
        });
    } catch (const lr::NodeSqliteConstraint&) {
        return std::nullopt;
    }
    void set_ballast(const lr::NodeApplyContext& context, const std::string& bytes) {
        write(context,
              [&](auto& sql) { sql.run("REPLACE INTO rest VALUES ('ballast', ?)", Blob{bytes}); });
    }
    Lines lines_of(const std::string& user) const {
        return db().rows<int, std::string>(
            "SELECT number, line FROM lines WHERE user = ? ORDER BY number", user);
    }
    std::size_t ballast() const { return db().value("SELECT bytes FROM rest").value_or("").size(); }
};

template <class Database>
struct Notes : Database {
    using Command = std::variant<Add, Ballast, Sample>;
    using Answer = std::variant<std::monostate, Added, Empty, Sample>;

    Answer apply(const Command& command, const lr::NodeApplyContext& context) {
        if (const auto* sample = std::get_if<Sample>(&command)) return *sample;
        if (const auto* wanted = std::get_if<Add>(&command)) {
            const auto number =
                this->add(context, wanted->user, wanted->topic + ":" + wanted->note.text);
            return number ? Answer(Added{*number, wanted->user}) : Empty{};
        }
        this->set_ballast(context, std::get<Ballast>(command).bytes);
        return {};
    }
};

struct Mine {
    std::string user;
};
LITTLE_RAFT_JSON_CALLER(Mine, user)
LITTLE_RAFT_JSON_NUMBER(Code)
LITTLE_RAFT_JSON(Note, text)
LITTLE_RAFT_JSON(Add, topic, note)
LITTLE_RAFT_JSON_CALLER(Add, user)
LITTLE_RAFT_JSON_BODY(Add, note)
LITTLE_RAFT_JSON(Ballast, bytes)
LITTLE_RAFT_JSON(Sample, rank, big, day, ids, flag, size, code)
LITTLE_RAFT_JSON(Added, number, user)

std::string find_caller(const lr::NodeRequestHeaders& headers) {
    return headers.get("x-user");  // As a gateway names the user.
}

template <class M>
int serve(int argc, char** argv) {
    const lr::NodeOptions defaults{.cluster = "notes", .timeout = 30s, .election_timeout = 1s};
    lr::NodeService<M> service(find_caller, argc, argv, defaults);
    service.template command<Add>("/notes/{topic}");
    service.template command<Ballast>("PUT /ballast");
    service.template command<Sample>("/echo");
    service.template read<Mine>(
        "/notes", [](const M& notes, const Mine& mine) { return notes.lines_of(mine.user); });
    service.read("/ballast", &M::ballast);
    return service.run();
}

int main(int argc, char** argv) {
    const char* database = std::getenv("NOTES_ON");
    const bool on_sqlite = database && database == "sqlite"sv;
    return on_sqlite ? serve<Notes<OnSqlite>>(argc, argv) : serve<Notes<OnRocksDb>>(argc, argv);
}
