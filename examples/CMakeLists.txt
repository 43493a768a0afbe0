# tests/addons/examples.cmake runs these programs.
foreach(name IN ITEMS bring_your_own_test counter exactly_once)
    set(target little_raft_example_${name})
    add_executable(${target} ${name}.cpp)
    set_target_properties(${target} PROPERTIES OUTPUT_NAME ${name})
    target_compile_options(${target} PRIVATE ${little_raft_warnings})
    # Quick is a build type of tests/run. With sanitizers, it optimizes only the program that runs for long.
    if(name STREQUAL "bring_your_own_test" OR NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
        target_compile_options(${target} PRIVATE "$<$<CONFIG:Quick>:-O1>")
    endif()
    target_link_libraries(${target} PRIVATE little_raft::little_raft little_raft::testing)
endforeach()

find_package(SQLite3 QUIET)
if(SQLite3_FOUND AND UNIX)
    set(target little_raft_example_replicated_sqlite)
    add_executable(${target} replicated_sqlite.cpp)
    set_target_properties(${target} PROPERTIES OUTPUT_NAME replicated_sqlite)
    target_compile_options(${target} PRIVATE ${little_raft_warnings})
    target_link_libraries(${target} PRIVATE little_raft::little_raft SQLite3::SQLite3)
else()
    message(STATUS "examples/replicated_sqlite.cpp is left out: it needs POSIX and SQLite (Debian, Ubuntu: libsqlite3-dev)")
endif()

add_subdirectory(rocks_store)
add_subdirectory(sqlite_store)
add_subdirectory(kv) # A program of several files, which needs packages.
