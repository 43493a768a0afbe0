# Each test case of node_power is a CTest test node.NAME.
add_executable(node_power power.cpp "${PROJECT_SOURCE_DIR}/tests/support/broken_disk.cpp")
target_link_libraries(node_power PRIVATE little_raft::node little_raft_test_main ${CMAKE_DL_LIBS})
little_raft_find_cases(cases power.cpp)
foreach(name IN LISTS cases)
    little_raft_add_test(node.${name} node power.cpp CASE ${name} WAITS
                         DEPENDS node_power COMMAND node_power --test-case=${name})
endforeach()
