find_package(SQLite3 REQUIRED)
little_raft_add_store_tests(sqlite_store SQLite::SQLite3)
