# Each Markdown page is a CTest test docs.PATH.
add_custom_target(little_raft_documented DEPENDS little_raft_kv_server little_raft_task_queue)
file(GLOB_RECURSE pages CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}"
     "${PROJECT_SOURCE_DIR}/examples/*.md" "${PROJECT_SOURCE_DIR}/tests/*.md")
foreach(page IN ITEMS README.md ${pages})
    little_raft_add_test(docs.${page} docs little_raft_documented
                         Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}" ${page})
endforeach()
