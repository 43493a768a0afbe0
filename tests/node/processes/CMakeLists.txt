# Each test of a script in this folder is a CTest test node.NAME. It runs service.cpp in processes.
add_executable(node_service service.cpp)
target_link_libraries(node_service PRIVATE little_raft::node_compiled little_raft_test_settings ${CMAKE_DL_LIBS})
little_raft_order_exceptions(node_service)
add_dependencies(node_service broken_disk)

file(GLOB scripts CONFIGURE_DEPENDS *.py)
if(NOT Python3_FOUND)
    message(STATUS "The node's tests with processes are left out: they need Python 3.11")
    set(scripts "")
endif()
if(TARGET little_raft::node_http)
    target_link_libraries(node_service PRIVATE little_raft::node_http)
    target_compile_definitions(node_service PRIVATE SERVICE_WITH_HTTP)
else()
    list(FILTER scripts EXCLUDE REGEX "/(deployment|http_port|monitoring).py$")
endif()
if(NOT LITTLE_RAFT_EXTENDED_TESTS)
    list(FILTER scripts EXCLUDE REGEX "/monitoring.py$") # It needs Chromium and promtool.
endif()
foreach(script IN LISTS scripts)
    set(group node)
    if(script MATCHES "/monitoring.py$")
        set(group monitoring)
    elseif(script MATCHES "/maintenance.py$")
        set(group docs) # It runs the commands of a page.
    endif()
    little_raft_find_cases(cases "${script}")
    foreach(name IN LISTS cases)
        little_raft_add_test(node.${name} ${group} "${script}" CASE ${name} WAITS
                             DEPENDS node_service COMMAND Python3::Interpreter "${script}" ${name})
        set_property(TEST node.${name} APPEND PROPERTY ENVIRONMENT
                     NODE_SERVICE=$<TARGET_FILE:node_service> BROKEN_DISK=$<TARGET_FILE:broken_disk>)
        set_tests_properties(node.${name} PROPERTIES COST 10 SKIP_REGULAR_EXPRESSION "(^|\n)skipped: there ")
    endforeach()
endforeach()
if(Python3_FOUND)
    little_raft_add_test(node.file_options node file_options.py WAITS DEPENDS node_service
                         COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/file_options.py" node $<TARGET_FILE:node_service>)
endif()

if(LITTLE_RAFT_EXTENDED_TESTS AND TARGET little_raft::node_http)
    little_raft_add_setup(monitoring "${PROJECT_SOURCE_DIR}/tests/build/need" deb:chromium deb:prometheus)
    little_raft_add_script(deployment.kubernetes deployment tests/kubernetes/run WAITS DEPENDS node_service
                           COMMAND "${PROJECT_SOURCE_DIR}/tests/kubernetes/run" $<TARGET_FILE:node_service>)
    set_tests_properties(deployment.kubernetes PROPERTIES RUN_SERIAL TRUE)
endif()
