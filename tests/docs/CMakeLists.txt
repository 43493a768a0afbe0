# Each Markdown page is a CTest test docs.PATH.
little_raft_add_setup(docs "${PROJECT_SOURCE_DIR}/tests/build/need" clang++-22 cloc meson deb:curl deb:git deb:libprotobuf-dev
                      deb:make deb:openssl deb:protobuf-compiler deb:python3-yaml deb:systemd)
file(GLOB_RECURSE pages CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}"
     "${PROJECT_SOURCE_DIR}/.github/*.md" "${PROJECT_SOURCE_DIR}/examples/*.md" "${PROJECT_SOURCE_DIR}/tests/*.md")
foreach(page IN ITEMS README.md ${pages})
    little_raft_add_test(docs.${page} docs run
                         DEPENDS little_raft_kv_server little_raft_task_queue little_raft_node_service little_raft_node_testing
                                 little_raft_sqlite_store little_raft_sqlite_store_v2 little_raft_example_bring_your_own_test
                         COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}" ${page})
    set_tests_properties(docs.${page} PROPERTIES FIXTURES_REQUIRED "docs;examples" COST 50)
endforeach()
little_raft_add_test(docs.test_names docs test_names.py
                     COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/test_names.py" "${PROJECT_BINARY_DIR}")
little_raft_add_test(docs.protobuf_recipe docs protobuf_recipe.py
                     COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/protobuf_recipe.py")

# The starters' tests need Debian's Python, which has PyYAML.
set(consumers "${PROJECT_SOURCE_DIR}/tests/build/consumers")
little_raft_add_script(docs.starter docs tests/build/consumers/starter.py LABELS nightly_only
                       COMMAND /usr/bin/python3 "${consumers}/starter.py")
little_raft_add_script(docs.service_starter docs tests/build/consumers/service_starter.py LABELS nightly_only
                       DEPENDS little_raft_node_service little_raft_node_testing
                       COMMAND /usr/bin/python3 "${consumers}/service_starter.py" "${PROJECT_BINARY_DIR}")

# The pages reuse the program that examples/run builds here.
little_raft_add_setup(examples "${PROJECT_SOURCE_DIR}/examples/run" +3)
little_raft_add_script(examples.counter_files examples tests/addons/counter_files.py WAITS
                       COMMAND Python3::Interpreter tests/addons/counter_files.py examples/run)

# The guide's larger example under faults. Its group is its own, so that builds with sanitizers need not compile it.
if(NOT TARGET little_raft_registry)
    message(STATUS "The registry's tests are left out: they need cpp-httplib (libcpp-httplib-dev, pkgconf)")
    return()
endif()
target_link_libraries(little_raft_registry PRIVATE little_raft_test_settings)
set(script "${PROJECT_SOURCE_DIR}/tests/addons/registry.py")
little_raft_find_cases(cases "${script}")
foreach(name IN LISTS cases)
    little_raft_add_test(registry.${name} registry "${script}" CASE ${name} WAITS DEPENDS little_raft_registry
                         COMMAND Python3::Interpreter "${script}" $<TARGET_FILE:little_raft_registry> ${name})
endforeach()
