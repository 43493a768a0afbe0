# Nothing of this is built with the tests. `bench` prints the table, `bench_instructions` is what tests/bench/ratchet
# counts the instructions of.
add_executable(little_raft_bench_instructions EXCLUDE_FROM_ALL instructions.cpp)
set_target_properties(little_raft_bench_instructions PROPERTIES OUTPUT_NAME instructions)
target_link_libraries(little_raft_bench_instructions PRIVATE little_raft_test_settings)

find_package(benchmark QUIET)
if(benchmark_FOUND)
    add_executable(little_raft_bench EXCLUDE_FROM_ALL bench.cpp)
    set_target_properties(little_raft_bench PROPERTIES OUTPUT_NAME little_raft_bench)
    target_compile_options(little_raft_bench PRIVATE -O2) # What most programs are built with.
    # When g++ inlines the move of a message, it warns about the alternatives that the variant does not hold.
    target_compile_options(little_raft_bench PRIVATE "$<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>")
    target_link_libraries(little_raft_bench PRIVATE little_raft_test_settings benchmark::benchmark)
    add_custom_target(bench COMMAND little_raft_bench USES_TERMINAL)
endif()
