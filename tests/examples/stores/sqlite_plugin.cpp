// A shared library with its own copy of NodeSqlite, for sqlite_store_time_zone.cpp.
#include "little_raft_node_sqlite.hpp"

namespace {

little_raft::NodeSqlite machine({.schema = ""});
std::uint64_t commands = 0;

}  // namespace

extern "C" {

[[gnu::visibility("default")]] void plugin_open(const char* directory) { machine.open(directory); }

[[gnu::visibility("default")]] bool plugin_refuses_time_zone() try {
    machine.write({.number = ++commands},
                  [](auto& sql) { sql.run("SELECT date('now', 'localtime')"); });
    return false;
} catch (const little_raft::node::detail::CommandError&) {
    return true;
}
}
