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

include_directories(../../node)
little_raft_add_preload(held_load held_load.cpp)
little_raft_add_preload(silent_names silent_names.cpp)
little_raft_add_preload(wrong_clock wrong_clock.cpp)
add_executable(hiredis_client clients/hiredis.cpp)
target_link_libraries(hiredis_client PRIVATE little_raft_test_settings PkgConfig::hiredis)

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
little_raft_find_cases(cases ${sources})
get_directory_property(httplib DIRECTORY .. DEFINITION little_raft_httplib)
if(NOT httplib)
    list(REMOVE_ITEM cases metrics)
endif()
list(FILTER sources EXCLUDE REGEX "/(main|cluster|faults|held_load|history|silent_names|wrong_clock|fuzz_[a-z]+).cpp$")
add_executable(kv_tests main.cpp cluster.cpp faults.cpp history.cpp)
little_raft_add_unit(kv_tests kv kv_tests ${sources})
target_compile_options(kv_tests PRIVATE -O0) # They wait for most of the time that they run.
target_compile_definitions(kv_tests PRIVATE "KV_TESTS_DIRECTORY=\"${CMAKE_CURRENT_SOURCE_DIR}\""
                           "KV_HELD_LOAD=\"$<TARGET_FILE:held_load>\""
                           "KV_SILENT_NAMES=\"$<TARGET_FILE:silent_names>\""
                           "KV_WRONG_CLOCK=\"$<TARGET_FILE:wrong_clock>\""
                           "KV_HIREDIS_CLIENT=\"$<TARGET_FILE:hiredis_client>\"")
target_link_libraries(kv_tests PRIVATE little_raft_test_settings little_raft::testing doctest::doctest OpenSSL::Crypto
                      PkgConfig::hiredis fmt::fmt)
add_dependencies(kv_tests broken_disk held_load silent_names wrong_clock hiredis_client)
add_custom_target(kv_tests_and_server DEPENDS little_raft_kv_server kv_tests)
target_compile_options(little_raft_kv_server PRIVATE "$<$<CONFIG:Quick>:-O1>")

if(LITTLE_RAFT_EXTENDED_TESTS)
    find_package(spdlog REQUIRED)
    find_package(SQLite3 REQUIRED)
    set(released "${CMAKE_CURRENT_BINARY_DIR}/released")
    file(ARCHIVE_EXTRACT INPUT "${PROJECT_SOURCE_DIR}/tests/compat/0.1.0/sources.tar.gz" DESTINATION "${released}")
    add_executable(kv_released "${released}/examples/kv/kv_server.cpp")
    target_include_directories(kv_released PRIVATE "${released}")
    target_compile_features(kv_released PRIVATE cxx_std_20)
    target_link_libraries(kv_released PRIVATE OpenSSL::SSL SQLite::SQLite3 spdlog::spdlog)
    add_dependencies(kv_released kv_tests_and_server)
    little_raft_add_test(kv.packages packaging little_raft_kv_server "${CMAKE_CURRENT_SOURCE_DIR}/packages" "${PROJECT_BINARY_DIR}")
endif()

set(run kv_tests --server $<TARGET_FILE:little_raft_kv_server> --broken-disk $<TARGET_FILE:broken_disk>)
foreach(name IN LISTS cases)
    if(NOT name MATCHES "^(upgrade|clients)")
        little_raft_add_test(kv.${name} kv kv_tests_and_server ${run} ${name})
        set_tests_properties(kv.${name} PROPERTIES SKIP_RETURN_CODE 77) # No namespaces, or no IPv6.
    elseif(LITTLE_RAFT_EXTENDED_TESTS AND name MATCHES "^upgrade")
        little_raft_add_test(kv.${name} upgrade kv_released ${run} --released $<TARGET_FILE:kv_released> ${name})
    elseif(LITTLE_RAFT_EXTENDED_TESTS)
        little_raft_add_test(kv.${name} clients kv_tests_and_server ${run} ${name})
    endif()
endforeach()
# These keep both processors busy, and check that the leader stays.
set_tests_properties(kv.large_values kv.overwrites kv.script_flood PROPERTIES PROCESSORS 4)

# The check of histories must fail where nothing is replicated.
little_raft_add_test(kv.control kv kv_tests kv_tests --server "${CMAKE_CURRENT_SOURCE_DIR}/unreplicated" kills)
set_tests_properties(kv.control PROPERTIES PASS_REGULAR_EXPRESSION "not linearizable|read as"
                     FAIL_REGULAR_EXPRESSION "Status: SUCCESS")

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
    foreach(name IN ITEMS requests frames)
        add_executable(fuzz_${name} fuzz_${name}.cpp)
        target_compile_options(fuzz_${name} PRIVATE -O1 -fsanitize=fuzzer)
        target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
        target_link_libraries(fuzz_${name} PRIVATE little_raft_test_settings)
        little_raft_add_test(kv.fuzz_${name} fuzz fuzz_${name} "${CMAKE_CURRENT_SOURCE_DIR}/fuzz" ${name})
    endforeach()
endif()
