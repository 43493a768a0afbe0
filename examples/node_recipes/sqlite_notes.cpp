// A service that stores notes in SQLite.
#include "little_raft_node_service.hpp"
#include "little_raft_node_sqlite.hpp"

struct Note {
    std::string name, text;
};
struct Name {
    std::string name;
};
LITTLE_RAFT_JSON(Note, name, text)
LITTLE_RAFT_JSON(Name, name)

struct Notes : little_raft::NodeSqlite {
    static constexpr auto schema =
        "CREATE TABLE notes (name PRIMARY KEY, text CHECK (length(text) > 0))";
    Notes() : NodeSqlite({.schema = schema, .file = "notes.db"}) {}

    using Command = std::variant<Note, Name>;
    std::string apply(const Command& command, const little_raft::NodeApplyContext& context) try {
        write(context, [&](auto& sql) {
            if (auto* note = std::get_if<Note>(&command))
                sql.run("REPLACE INTO notes VALUES (?, ?)", Blob{note->name}, Blob{note->text});
            else
                sql.run("DELETE FROM notes WHERE name = ?", Blob{std::get<Name>(command).name});
        });
        return "done";
    } catch (const little_raft::NodeSqliteConstraint&) {
        return "rejected";
    }
    auto find(const Name& key) const {
        return db().value("SELECT text FROM notes WHERE name = ?", Blob{key.name});
    }
};

int main(int argc, char** argv) {
    little_raft::NodeService<Notes> service(argc, argv);
    service.command<Note>("PUT /notes/{name}");
    service.command<Name>("DELETE /notes/{name}", {.frees_room = true});
    service.read<Name>("/notes/{name}", &Notes::find);
    return service.run();
}
