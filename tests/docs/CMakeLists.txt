# Each Markdown page is a CTest test docs.PATH.
add_custom_target(little_raft_documented DEPENDS little_raft_kv_server little_raft_task_queue little_raft_node_service
                  little_raft_sqlite_store little_raft_sqlite_store_v2 little_raft_node_testing
                  little_raft_example_bring_your_own_test)
file(GLOB_RECURSE pages CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}"
     "${PROJECT_SOURCE_DIR}/examples/*.md" "${PROJECT_SOURCE_DIR}/tests/*.md")
foreach(page IN ITEMS README.md ${pages})
    little_raft_add_test(docs.${page} docs little_raft_documented run
                         Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}" ${page})
endforeach()

# The guide's larger example under faults. Its group is its own, so that builds with sanitizers need not compile it.
target_link_libraries(little_raft_registry PRIVATE little_raft_test_settings)
set(script "${PROJECT_SOURCE_DIR}/tests/addons/registry.py")
little_raft_find_cases(cases "${script}")
foreach(name IN LISTS cases)
    little_raft_add_test(registry.${name} registry little_raft_registry "${script}"
                         Python3::Interpreter "${script}" $<TARGET_FILE:little_raft_registry> ${name})
endforeach()
