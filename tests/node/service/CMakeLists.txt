# Each test of a script in this folder is a CTest test node.service_NAME. It runs ledger.cpp in a process.
add_executable(node_ledger ledger.cpp)
target_link_libraries(node_ledger PRIVATE little_raft::node_service little_raft_test_settings)
little_raft_order_exceptions(node_ledger)

# The starter's program, for the groups `web` and `deployment`.
add_executable(node_jobs EXCLUDE_FROM_ALL "${PROJECT_SOURCE_DIR}/examples/service_starter/main.cpp")
target_link_libraries(node_jobs PRIVATE little_raft::node_service little_raft_test_settings)

file(GLOB scripts CONFIGURE_DEPENDS *.py)
if(NOT LITTLE_RAFT_EXTENDED_TESTS)
    list(FILTER scripts EXCLUDE REGEX "/dashboard.py$") # It needs Prometheus.
endif()
foreach(script IN LISTS scripts)
    set(group node)
    if(script MATCHES "/dashboard.py$")
        set(group monitoring)
    endif()
    little_raft_find_cases(cases "${script}")
    foreach(name IN LISTS cases)
        little_raft_add_test(node.service_${name} ${group} "${script}" CASE ${name} LABELS slow WAITS
                             DEPENDS node_ledger COMMAND Python3::Interpreter "${script}" ${name} $<TARGET_FILE:node_ledger>)
        set_tests_properties(node.service_${name} PROPERTIES SKIP_REGULAR_EXPRESSION "(^|\n)skipped: there ")
    endforeach()
endforeach()
set(script "${PROJECT_SOURCE_DIR}/tests/node/processes/file_options.py")
little_raft_add_test(node.service_file_options node "${script}" WAITS DEPENDS node_ledger
                     COMMAND Python3::Interpreter "${script}" service $<TARGET_FILE:node_ledger>)

if(LITTLE_RAFT_EXTENDED_TESTS)
    little_raft_add_script(web web tests/node/service/web/run WAITS BY_NAME DEPENDS node_jobs node_ledger
                           COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/web/run" $<TARGET_FILE:node_jobs> $<TARGET_FILE:node_ledger>)
    little_raft_add_script(deployment.proxies deployment tests/proxies/run WAITS DEPENDS node_jobs
                           COMMAND "${PROJECT_SOURCE_DIR}/tests/proxies/run" $<TARGET_FILE:node_jobs>)
    little_raft_add_script(deployment.starter deployment tests/kubernetes/starter WAITS DEPENDS node_jobs
                           COMMAND "${PROJECT_SOURCE_DIR}/tests/kubernetes/starter" $<TARGET_FILE:node_jobs>)
    set_tests_properties(deployment.proxies deployment.starter PROPERTIES RUN_SERIAL TRUE)
endif()

add_executable(node_json)
target_link_libraries(node_json PRIVATE little_raft::node_service little_raft_test_main node_test_settings)
set(parts json_types http_requests dispatcher)
if(rapidcheck_FOUND)
    list(APPEND parts json_properties)
    target_link_libraries(node_json PRIVATE rapidcheck)
endif()
foreach(part IN LISTS parts)
    target_sources(node_json PRIVATE ${part}.cpp)
    little_raft_add_test(node_parts.${part} node_parts ${part}.cpp LABELS slow nightly_only
                         DEPENDS node_json COMMAND node_json --source-file=*/${part}.cpp)
endforeach()

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
    add_executable(fuzz_service fuzz.cpp)
    target_compile_options(fuzz_service PRIVATE -fsanitize=fuzzer)
    target_link_options(fuzz_service PRIVATE -fsanitize=fuzzer)
    target_link_libraries(fuzz_service PRIVATE little_raft::node_service little_raft_test_settings)
    little_raft_add_test(node.fuzz_service fuzz fuzz.cpp DEPENDS fuzz_service
                         COMMAND fuzz_service -seed=1 -runs=100000 -max_len=600 -use_cmp=0 -timeout=60)
endif()
