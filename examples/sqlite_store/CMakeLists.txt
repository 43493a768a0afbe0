# examples/CMakeLists.txt has looked for SQLite. VACUUM INTO needs 3.27.
if(NOT SQLite3_FOUND OR SQLite3_VERSION VERSION_LESS 3.27 OR NOT TARGET little_raft::node)
    message(STATUS "examples/sqlite_store is left out: it needs the node and SQLite 3.27 (Debian, Ubuntu: libsqlite3-dev)")
    return()
endif()

add_executable(little_raft_sqlite_store EXCLUDE_FROM_ALL main.cpp)
set_target_properties(little_raft_sqlite_store PROPERTIES OUTPUT_NAME sqlite_store)
target_link_libraries(little_raft_sqlite_store PRIVATE little_raft::node_compiled SQLite::SQLite3)

add_executable(little_raft_sqlite_store_v2 EXCLUDE_FROM_ALL version_2/main.cpp)
set_target_properties(little_raft_sqlite_store_v2 PROPERTIES OUTPUT_NAME sqlite_store_v2)
target_link_libraries(little_raft_sqlite_store_v2 PRIVATE little_raft::node_compiled SQLite::SQLite3)
