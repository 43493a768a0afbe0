# Each of these is one program and one ctest test example_NAME. Their threads wait in real time, so each has the machine
# to itself.
set(little_raft_example_arguments_counter "+3" "-1" "*2" "+10")
foreach(name IN ITEMS bring_your_own_test counter exactly_once)
    set(target little_raft_example_${name})
    add_executable(${target} ${name}.cpp)
    set_target_properties(${target} PROPERTIES OUTPUT_NAME ${name})
    target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror
                           "$<$<CONFIG:Quick>:-O1>") # a build type of tests/run
    target_link_libraries(${target} PRIVATE little_raft::little_raft little_raft::testing)
    if(LITTLE_RAFT_TESTS)
        add_test(NAME example_${name} COMMAND ${target} ${little_raft_example_arguments_${name}})
        set_tests_properties(example_${name} PROPERTIES TIMEOUT 120 RUN_SERIAL TRUE)
    endif()
endforeach()

if(LITTLE_RAFT_TESTS AND TARGET little_raft_example_bring_your_own_test)
    # That the bug is found is the test.
    add_test(NAME example_bring_your_own_test_bug COMMAND little_raft_example_bring_your_own_test --bug)
    set_tests_properties(example_bring_your_own_test_bug PROPERTIES
                         TIMEOUT 120 PASS_REGULAR_EXPRESSION "State Machine Safety is broken")
endif()

find_package(Python3 QUIET)
find_package(SQLite3 QUIET)
if(SQLite3_FOUND AND UNIX)
    set(target little_raft_example_replicated_sqlite)
    add_executable(${target} replicated_sqlite.cpp)
    set_target_properties(${target} PROPERTIES OUTPUT_NAME replicated_sqlite)
    target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror)
    target_link_libraries(${target} PRIVATE little_raft::little_raft SQLite::SQLite3)
    if(LITTLE_RAFT_TESTS AND Python3_FOUND)
        add_test(NAME example_replicated_sqlite
                 COMMAND Python3::Interpreter "${PROJECT_SOURCE_DIR}/tests/replicated_sqlite.py" $<TARGET_FILE:${target}>)
    endif()
else()
    message(STATUS "examples/replicated_sqlite.cpp is left out: it needs POSIX and SQLite (Debian, Ubuntu: libsqlite3-dev)")
endif()

add_subdirectory(kv) # A program of several files, which needs packages.
