# Each test case in this folder is a CTest test kv.NAME.
find_package(OpenSSL REQUIRED)
find_package(fmt QUIET)
find_package(PkgConfig QUIET)
if(PkgConfig_FOUND)
    pkg_check_modules(hiredis QUIET IMPORTED_TARGET hiredis)
endif()
if(NOT hiredis_FOUND OR NOT fmt_FOUND)
    message(STATUS "The tests of kv_server are left out (Debian, Ubuntu: libfmt-dev libhiredis-dev pkgconf redis-tools)")
    return()
endif()

set(CMAKE_CXX_STANDARD 23)
include_directories(../../examples/node)
little_raft_add_preload(held_load held_load.cpp)
little_raft_add_preload(silent_names silent_names.cpp)
little_raft_add_preload(wrong_clock wrong_clock.cpp)
add_executable(hiredis_client clients/hiredis.cpp)
target_link_libraries(hiredis_client PRIVATE little_raft_test_settings PkgConfig::hiredis)

add_library(kv_test_support OBJECT main.cpp cluster.cpp faults.cpp history.cpp)
target_compile_options(kv_test_support PUBLIC -O0) # The tests wait for most of the time that they run.
target_link_libraries(kv_test_support PUBLIC little_raft_test_settings little_raft::testing doctest::doctest OpenSSL::SSL
                      PkgConfig::hiredis fmt::fmt little_raft_test_paths)
target_compile_options(little_raft_kv_server PRIVATE "$<$<CONFIG:Quick>:-O1>")

if(LITTLE_RAFT_EXTENDED_TESTS)
    little_raft_add_script(kv.packages packaging tests/kv/packages DEPENDS little_raft_kv_server
                           COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/packages" "${PROJECT_BINARY_DIR}")
    little_raft_add_setup(clients "${CMAKE_CURRENT_SOURCE_DIR}/clients/install" "${PROJECT_SOURCE_DIR}/.build/kv-clients")
endif()

# versions.cpp runs scripts and the server's state machine in its own process.
find_package(spdlog REQUIRED)
get_directory_property(lua_headers DIRECTORY ../../examples/kv DEFINITION LUA_INCLUDE_DIR)
get_directory_property(lua_libraries DIRECTORY ../../examples/kv DEFINITION LUA_LIBRARIES)
target_include_directories(kv_test_support SYSTEM PUBLIC "${lua_headers}")
target_link_libraries(kv_test_support PUBLIC ${lua_libraries} spdlog::spdlog little_raft::node)

function(little_raft_add_kv_test name program source)
    set(group kv)
    set(run ${program} --server $<TARGET_FILE:little_raft_kv_server> --broken-disk $<TARGET_FILE:broken_disk>)
    if(name MATCHES "^(import_|clients)" AND NOT LITTLE_RAFT_EXTENDED_TESTS)
        return()
    elseif(name MATCHES "^clients")
        set(group clients)
    elseif(name MATCHES "^import_")
        set(group kv_migration)
    endif()
    little_raft_add_test(kv.${name} ${group} "${source}" CASE ${name} WAITS DEPENDS ${program} little_raft_kv_server
                         COMMAND ${run} ${name})
    if(group STREQUAL "kv")
        set_tests_properties(kv.${name} PROPERTIES SKIP_RETURN_CODE 77) # No namespaces, or no IPv6.
        # AddressSanitizer must release freed memory soon, because these tests check the server's memory limits.
        set_property(TEST kv.${name} PROPERTY ENVIRONMENT_MODIFICATION ASAN_OPTIONS=string_append::quarantine_size_mb=16)
    elseif(group STREQUAL "clients")
        set_property(TEST kv.${name} APPEND PROPERTY ENVIRONMENT "NODE_PATH=${PROJECT_SOURCE_DIR}/.build/kv-clients/node_modules")
    endif()
endfunction()

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
list(FILTER sources EXCLUDE REGEX "/(main|cluster|held_load|history|silent_names|wrong_clock|fuzz_[a-z]+).cpp$")
foreach(source IN LISTS sources)
    little_raft_find_cases(cases "${source}")
    list(TRANSFORM cases PREPEND kv. OUTPUT_VARIABLE names)
    little_raft_share_program(program kv_tests "${source}" ${names})
    foreach(name IN LISTS cases)
        little_raft_add_kv_test(${name} ${program} "${source}")
    endforeach()
endforeach()
little_raft_share_program(program_of_control kv_tests "${CMAKE_CURRENT_SOURCE_DIR}/faults.cpp" kv.control kv.wildcard)
foreach(program IN LISTS little_raft_shared_programs)
    add_executable(${program})
    list(FILTER sources_of_${program} EXCLUDE REGEX "/faults.cpp$") # Other files use it, so it is in kv_test_support.
    little_raft_add_unit(${program} ${program} kv_tests ${sources_of_${program}})
    target_link_libraries(${program} PRIVATE kv_test_support)
    add_dependencies(${program} broken_disk held_load silent_names wrong_clock hiredis_client)
endforeach()

# These keep both processors busy.
set_tests_properties(kv.large_values kv.overwrites kv.script_flood PROPERTIES RUN_SERIAL TRUE)

# The check of histories must fail where nothing is replicated. This test brings its own server, which has no sanitizer.
little_raft_add_test(kv.control kv faults.cpp LABELS no_sanitizers WAITS DEPENDS ${program_of_control}
                     COMMAND ${program_of_control} --server "${CMAKE_CURRENT_SOURCE_DIR}/unreplicated" kills)
set_tests_properties(kv.control PROPERTIES PASS_REGULAR_EXPRESSION "not linearizable|read as"
                     FAIL_REGULAR_EXPRESSION "Status: SUCCESS")

if(Python3_FOUND)
    set(script "${PROJECT_SOURCE_DIR}/tests/node/processes/file_options.py")
    little_raft_add_test(kv.file_options kv "${script}" WAITS DEPENDS little_raft_kv_server
                         COMMAND Python3::Interpreter "${script}" kv $<TARGET_FILE:little_raft_kv_server>)
endif()

little_raft_add_test(kv.wildcard kv main.cpp DEPENDS ${program_of_control} COMMAND ${program_of_control} "no_such_*")
set_tests_properties(kv.wildcard PROPERTIES PASS_REGULAR_EXPRESSION "name of a single test")

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
    foreach(name IN ITEMS requests frames)
        add_executable(fuzz_${name} fuzz_${name}.cpp)
        target_compile_options(fuzz_${name} PRIVATE -O1 -fsanitize=fuzzer)
        target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
        target_link_libraries(fuzz_${name} PRIVATE little_raft_test_settings)
        little_raft_add_test(kv.fuzz_${name} fuzz fuzz_${name}.cpp
                             DEPENDS fuzz_${name} COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/fuzz" ${name})
    endforeach()
endif()
