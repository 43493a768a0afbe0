# Each test of crashes.py is a CTest test rocks_store.NAME.
target_link_libraries(little_raft_rocks_store PRIVATE little_raft_test_settings)
little_raft_find_cases(cases crashes.py)
foreach(name IN LISTS cases)
    little_raft_add_test(rocks_store.${name} rocks_store little_raft_rocks_store Python3::Interpreter
                         "${CMAKE_CURRENT_SOURCE_DIR}/crashes.py" $<TARGET_FILE:little_raft_rocks_store> ${name})
    set_tests_properties(rocks_store.${name} PROPERTIES SKIP_RETURN_CODE 77)
endforeach()

add_executable(rocks_store_check check.cpp)
target_link_libraries(rocks_store_check PRIVATE little_raft::node_testing little_raft_rocksdb little_raft_test_main)
little_raft_add_test(rocks_store.check_node rocks_store rocks_store_check rocks_store_check)
