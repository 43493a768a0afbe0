find_package(SQLite3 REQUIRED)
little_raft_add_store_tests(sqlite_store SQLite::SQLite3)
target_link_libraries(sqlite_store_check PRIVATE little_raft_test_paths)

target_link_libraries(little_raft_sqlite_store_v2 PRIVATE little_raft_test_settings)
add_custom_target(little_raft_sqlite_stores DEPENDS little_raft_sqlite_store little_raft_sqlite_store_v2)
little_raft_add_test(sqlite_store.upgrade sqlite_store little_raft_sqlite_stores
                     Python3::Interpreter "${PROJECT_SOURCE_DIR}/tests/stores/sqlite_upgrade.py"
                     $<TARGET_FILE:little_raft_sqlite_store> $<TARGET_FILE:little_raft_sqlite_store_v2>)
