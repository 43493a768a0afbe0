# Each tests/NAME.cpp is one program and one ctest test NAME. Some files are not plain doctest programs:
#   main.cpp         holds doctest's main, compiled once and linked to every test;
#   determinism.cpp  prints the hash of a trace and has a main of its own, as has soak.cpp, which goes on for as long as
#                    it is told to;
#   compiled/*.cpp   have the kit for some subjects, for the tests that include compiled/compiled.hpp;
#   a file that includes rapidcheck is left out where that is missing, or with -DLITTLE_RAFT_RAPIDCHECK=OFF (its
#   packages are built against libstdc++, so a libc++ build goes without).
option(LITTLE_RAFT_RAPIDCHECK "Build the tests that need rapidcheck" ON)

find_package(doctest QUIET)
if(NOT doctest_FOUND)
    message(STATUS "The tests are left out: they need doctest (Debian, Ubuntu: doctest-dev)")
    return()
endif()
if(LITTLE_RAFT_RAPIDCHECK)
    find_package(rapidcheck QUIET)
endif()

# Warnings are for our own tests: nothing of this reaches the users of little_raft::little_raft.
add_library(little_raft_test_settings INTERFACE)
target_compile_options(little_raft_test_settings INTERFACE
                       -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror)
target_link_libraries(little_raft_test_settings INTERFACE little_raft::little_raft)

set(CMAKE_CXX_EXTENSIONS OFF)
add_library(little_raft_test_main OBJECT main.cpp)
target_link_libraries(little_raft_test_main PUBLIC little_raft_test_settings doctest::doctest)

file(GLOB compiled_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/compiled/*.cpp")
add_library(little_raft_test_compiled STATIC ${compiled_sources})
target_link_libraries(little_raft_test_compiled PRIVATE little_raft_test_settings)
target_compile_options(little_raft_test_compiled PRIVATE "$<$<CONFIG:Quick>:-O2>")

file(GLOB sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.cpp")
list(REMOVE_ITEM sources "${CMAKE_CURRENT_SOURCE_DIR}/main.cpp")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${sources})
# tests/run has a build type Quick, which optimizes nothing, since nearly all tests compile for longer than they run. These
# are worth what they run in a second, and those run for long.
set(little_raft_volume growth pure_enumeration)
set(little_raft_long_runs explore kit_users linearizability membership sessions)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
    set(little_raft_long_runs kit_users) # With this sanitizer, optimizing the others takes longer than it saves.
endif()
set(skipped "")
foreach(source IN LISTS sources)
    cmake_path(GET source STEM name)
    file(STRINGS "${source}" needs_rapidcheck REGEX "^#include <rapidcheck")
    file(STRINGS "${source}" needs_compiled REGEX "^#include \"compiled/")
    file(STRINGS "${source}" has_main REGEX "^int main\\(")
    if(needs_rapidcheck AND NOT rapidcheck_FOUND)
        list(APPEND skipped ${name})
        continue()
    endif()

    set(target little_raft_test_${name})
    add_executable(${target} "${source}")
    set_target_properties(${target} PROPERTIES OUTPUT_NAME ${name})
    target_link_libraries(${target} PRIVATE little_raft_test_settings)
    if(NOT has_main)
        target_link_libraries(${target} PRIVATE little_raft_test_main)
    endif()
    if(needs_compiled)
        target_link_libraries(${target} PRIVATE little_raft_test_compiled)
    endif()
    if(needs_rapidcheck)
        target_link_libraries(${target} PRIVATE rapidcheck)
    endif()
    add_test(NAME ${name} COMMAND ${target})
    set_tests_properties(${name} PROPERTIES TIMEOUT 1500) # Against what hangs, under sanitizers on a busy machine too.
    if(name IN_LIST little_raft_volume)
        target_compile_options(${target} PRIVATE "$<$<CONFIG:Quick>:-O2>")
    elseif(name IN_LIST little_raft_long_runs)
        target_compile_options(${target} PRIVATE "$<$<CONFIG:Quick>:-O1>")
    endif()
    if(name MATCHES "^kit|explore|linearizability")
        set_tests_properties(${name} PROPERTIES COST 100) # The longest begin first.
    endif()
endforeach()
if(TEST start)
    # Its waits are in real time, so it has the machine to itself.
    set_tests_properties(start PROPERTIES RUN_SERIAL TRUE)
endif()
if(skipped)
    list(JOIN skipped ", " skipped)
    message(STATUS "Tests left out without rapidcheck (Debian, Ubuntu: librapidcheck-dev): ${skipped}")
endif()

add_subdirectory(bench)
