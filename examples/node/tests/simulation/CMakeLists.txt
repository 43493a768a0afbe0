# Each test case of node_checks is a CTest test node_simulation.NAME.
target_link_libraries(little_raft_node_testing PRIVATE little_raft_test_settings)
# Depending on what it inlines, g++ 12 takes a comparison with an empty std::optional for a read of its value.
target_compile_options(little_raft_node_testing PRIVATE "$<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>")
target_compile_options(little_raft_node_testing PRIVATE "$<$<CONFIG:Quick>:-O1>")

set(check_sources checks.cpp databases.cpp idle.cpp overload.cpp priorities.cpp records.cpp schedules.cpp terms.cpp
                  upgrades.cpp)
add_executable(node_checks ${check_sources})
target_link_libraries(node_checks PRIVATE little_raft::node_testing little_raft_test_main little_raft_test_paths)
# The linker keeps the first copy of an inline function. That must be the simulation's optimized copy.
target_link_options(node_checks PRIVATE "$<TARGET_OBJECTS:little_raft_node_testing>")
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=|coverage" OR NOT CMAKE_BUILD_TYPE MATCHES "^(Quick|Rel)")
    target_compile_definitions(node_checks PRIVATE LITTLE_RAFT_FEW_SCHEDULES)
endif()
if(rapidcheck_FOUND)
    target_compile_definitions(node_checks PRIVATE LITTLE_RAFT_RAPIDCHECK)
    target_link_libraries(node_checks PRIVATE rapidcheck)
endif()
little_raft_find_cases(cases ${check_sources})
foreach(name IN LISTS cases)
    little_raft_add_test(node_simulation.${name} node_simulation node_checks node_checks --test-case=${name})
endforeach()

add_executable(node_soak EXCLUDE_FROM_ALL soak.cpp)
target_link_libraries(node_soak PRIVATE little_raft::node_testing little_raft_test_settings)

add_executable(node_load EXCLUDE_FROM_ALL load.cpp)
target_link_libraries(node_load PRIVATE little_raft::node_testing little_raft_test_settings)
