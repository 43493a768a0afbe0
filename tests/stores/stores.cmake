# Adds the tests of an example store as the group STORE: STORE.NAME for each test of crashes.py, and STORE.check_node for the
# calling folder's check.cpp. The last arguments are the libraries of its database.
function(little_raft_add_store_tests store)
    set(program little_raft_${store})
    set(script "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/crashes.py")
    target_link_libraries(${program} PRIVATE little_raft_test_settings)
    little_raft_find_cases(cases "${script}")
    foreach(name IN LISTS cases)
        little_raft_add_test(${store}.${name} ${store} ${program} Python3::Interpreter "${script}" $<TARGET_FILE:${program}> ${name})
        set_tests_properties(${store}.${name} PROPERTIES SKIP_RETURN_CODE 77)
    endforeach()

    add_executable(${store}_check check.cpp)
    target_link_libraries(${store}_check PRIVATE little_raft::node_testing little_raft_test_main ${ARGN})
    little_raft_add_test(${store}.check_node ${store} ${store}_check ${store}_check)
endfunction()
