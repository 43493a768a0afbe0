# The tests of the key-value server, as a project of their own; ./run builds and runs them.
cmake_minimum_required(VERSION 3.21)
project(little_raft_kv_tests LANGUAGES CXX)
option(KV_FUZZ "Build the fuzz targets instead, with clang++" OFF)

set(CMAKE_CXX_EXTENSIONS OFF)
set(LITTLE_RAFT_TESTS OFF)
set(LITTLE_RAFT_EXAMPLES OFF)
set(LITTLE_RAFT_INSTALL OFF)
add_subdirectory("${CMAKE_CURRENT_SOURCE_DIR}/../../.." little_raft)

add_library(kv_tests_settings INTERFACE)
target_compile_options(kv_tests_settings INTERFACE -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror)
target_link_libraries(kv_tests_settings INTERFACE little_raft::little_raft)

if(KV_FUZZ)
    foreach(name IN ITEMS requests frames)
        add_executable(fuzz_${name} fuzz_${name}.cpp)
        target_compile_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
        target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
        target_link_libraries(fuzz_${name} PRIVATE kv_tests_settings)
    endforeach()
    return()
endif()

add_subdirectory("${CMAKE_CURRENT_SOURCE_DIR}/.." kv)
find_package(doctest REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(PkgConfig REQUIRED)
find_package(fmt REQUIRED)
pkg_check_modules(hiredis REQUIRED IMPORTED_TARGET hiredis)
add_executable(kv_tests main.cpp background.cpp clients.cpp cluster.cpp commands.cpp config.cpp disks.cpp faults.cpp
                        first_start.cpp first_start_model.cpp history.cpp
                        hostile.cpp identity.cpp large.cpp limits.cpp members.cpp metrics.cpp offline.cpp operations.cpp process.cpp restarts.cpp
                        scripts.cpp store.cpp traitor.cpp transactions.cpp)
target_compile_options(kv_tests PRIVATE -O0) # They wait for most of the time that they run, and compile in half.
target_compile_definitions(kv_tests PRIVATE "KV_TESTS_DIRECTORY=\"${CMAKE_CURRENT_SOURCE_DIR}\""
                           "KV_SILENT_NAMES=\"$<TARGET_FILE:silent_names>\""
                           "KV_WRONG_CLOCK=\"$<TARGET_FILE:wrong_clock>\""
                           "KV_HIREDIS_CLIENT=\"$<TARGET_FILE:hiredis_client>\"")
target_link_libraries(kv_tests PRIVATE kv_tests_settings little_raft::testing doctest::doctest OpenSSL::Crypto
                      PkgConfig::hiredis fmt::fmt)
target_precompile_headers(kv_tests PRIVATE faults.hpp)
set_source_files_properties(main.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON)

add_executable(hiredis_client clients/hiredis.cpp)
target_link_libraries(hiredis_client PRIVATE kv_tests_settings PkgConfig::hiredis)

add_library(broken_disk MODULE broken_disk.cpp)
target_link_libraries(broken_disk PRIVATE kv_tests_settings)
add_library(silent_names MODULE silent_names.cpp)
target_link_libraries(silent_names PRIVATE kv_tests_settings ${CMAKE_DL_LIBS})
add_library(wrong_clock MODULE wrong_clock.cpp)
target_link_libraries(wrong_clock PRIVATE kv_tests_settings)
