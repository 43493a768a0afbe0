# The folders api to util mirror the node's folders, and have a file for each part. Such a file NAME.cpp is the CTest test
# node_parts.NAME, which starts no thread and does not wait for real time. If it has the line "// Group: node", each of its
# test cases is a CTest test node.CASE instead, and runs in a process of its own. So do all test cases in nodes/.
find_path(little_raft_boost_dir boost/container/string.hpp)
find_path(little_raft_msgpack_dir msgpack.hpp) # An independent reader and writer of the node's format.
mark_as_advanced(little_raft_boost_dir little_raft_msgpack_dir)
if(NOT little_raft_boost_dir OR NOT little_raft_msgpack_dir)
    message(STATUS "The node's tests are left out: they need Boost's headers and msgpack-cxx "
                   "(Debian, Ubuntu: libboost-dev libmsgpack-cxx-dev)")
    return()
endif()

set(CMAKE_CXX_STANDARD 23) # These tests include headers that are private to the engine.
foreach(target IN ITEMS little_raft_node_compiled little_raft_node_service little_raft_task_queue)
    if(TARGET ${target})
        target_link_libraries(${target} PRIVATE little_raft_test_settings)
    endif()
endforeach()

add_library(node_test_settings INTERFACE)
target_include_directories(node_test_settings SYSTEM INTERFACE "${little_raft_boost_dir}" "${little_raft_msgpack_dir}")
target_link_libraries(node_test_settings INTERFACE little_raft::node little_raft::testing little_raft_test_settings)

include(fixtures/fixtures.cmake)

function(little_raft_order_exceptions target)
    if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread" AND NOT CMAKE_CXX_FLAGS MATCHES "-stdlib=libc")
        target_sources(${target} PRIVATE "${PROJECT_SOURCE_DIR}/tests/support/ordered_exceptions.cpp")
        target_link_options(${target} PRIVATE LINKER:--wrap=__cxa_end_catch
                            LINKER:--wrap=_ZNSt15__exception_ptr13exception_ptr10_M_releaseEv)
    endif()
endfunction()

# For the programs that include support/partial_calls.hpp.
function(little_raft_wrap_system_calls target)
    foreach(source IN LISTS ARGN)
        file(STRINGS "${source}" wraps REGEX "^#include .*/partial_calls.hpp")
        if(wraps)
            target_link_options(${target} PRIVATE
                                LINKER:--wrap=pread,--wrap=pwrite,--wrap=write,--wrap=recv,--wrap=send,--wrap=syscall)
            return()
        endif()
    endforeach()
endfunction()

# Files share a program if they instantiate the same templates. node_loops and node_real_parts are separate programs only so that
# a run without the slow tests need not compile them. clang-tidy reads all files, and is faster with fewer units. So are builds
# with sanitizers, except that they can leave out node_loops.
option(LITTLE_RAFT_FEW_UNITS "Compile the node's tests in as few translation units as possible" OFF)
mark_as_advanced(LITTLE_RAFT_FEW_UNITS)
function(little_raft_find_program result source is_in_group_node)
    little_raft_read_labels(labels "${source}" "")
    if(source MATCHES "/nodes/two_programs.cpp$")
        set(${result} node_two_programs PARENT_SCOPE)
    elseif(source MATCHES "/codec/listed_fields.cpp$")
        set(${result} node_listed_fields PARENT_SCOPE)
    elseif(source MATCHES "/nodes/[^/]+$" OR (is_in_group_node AND (LITTLE_RAFT_FEW_UNITS OR CMAKE_CXX_FLAGS MATCHES "-fsanitize=")))
        set(${result} node_tests PARENT_SCOPE)
    elseif(is_in_group_node)
        set(${result} node_real_parts PARENT_SCOPE)
    elseif("slow" IN_LIST labels AND NOT LITTLE_RAFT_FEW_UNITS)
        set(${result} node_loops PARENT_SCOPE)
    else()
        set(${result} node_parts PARENT_SCOPE)
    endif()
endfunction()

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
list(FILTER sources EXCLUDE REGEX "/tests/node/(fixtures|fuzz|power|processes|service|simulation|simulation/runs)/[^/]+$")
foreach(source IN LISTS sources)
    file(STRINGS "${source}" is_in_group_node REGEX "^// Group: node$")
    little_raft_find_program(shared "${source}" "${is_in_group_node}")
    if(is_in_group_node OR source MATCHES "/nodes/[^/]+$")
        little_raft_find_cases(cases "${source}")
        list(TRANSFORM cases PREPEND node. OUTPUT_VARIABLE names)
        little_raft_share_program(program ${shared} "${source}" ${names})
        foreach(case IN LISTS cases)
            little_raft_add_test(node.${case} node "${source}" CASE ${case} WAITS
                                 DEPENDS ${program} COMMAND ${program} --test-case=${case})
        endforeach()
    else()
        cmake_path(GET source STEM name)
        little_raft_path_of(path "${source}")
        little_raft_share_program(program ${shared} "${source}" node_parts.${name})
        little_raft_add_test(node_parts.${name} node_parts "${source}"
                             DEPENDS ${program} COMMAND ${program} "--source-file=*${path}")
    endif()
endforeach()

foreach(program IN LISTS little_raft_shared_programs)
    set(sources ${sources_of_${program}})
    add_executable(${program})
    target_link_libraries(${program} PRIVATE little_raft_test_main)
    little_raft_find_libraries(libraries ${sources})
    set(own_fixtures "")
    if(program MATCHES "^node_(loops|parts)$")
        # No other whole program needs their fixtures, and one unit instantiates the node's templates only once.
        little_raft_take_fixtures(libraries own_fixtures)
    endif()
    target_link_libraries(${program} PRIVATE node_test_settings ${libraries})
    little_raft_order_exceptions(${program})
    little_raft_wrap_system_calls(${program} ${sources})
    if(program MATCHES "^node_(two_programs|listed_fields)")
        # One checks the names of its types, and the other specializes a template, so they need their own namespaces.
        target_sources(${program} PRIVATE ${sources})
    else()
        little_raft_add_unit(${program} ${program} tests ${sources} GLOBAL ${own_fixtures})
    endif()
endforeach()
unset(little_raft_shared_programs)

if(LITTLE_RAFT_EXTENDED_TESTS AND TARGET little_raft::node_service)
    foreach(way IN ITEMS cmake meson missing)
        little_raft_add_script(node.consumer_${way} packaging tests/node/consumers
                               COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/consumers" ${way})
    endforeach()
    little_raft_add_script(node.linking_engine packaging tests/node/linking DEPENDS little_raft_node_compiled
                           COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/linking" engine "${PROJECT_BINARY_DIR}")
    little_raft_add_script(node.linking_simulation packaging tests/node/linking DEPENDS little_raft_node_testing
                           COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/linking" simulation "${PROJECT_BINARY_DIR}")
endif()

add_subdirectory(processes)
add_subdirectory(simulation)
if(TARGET little_raft::node_service AND Python3_FOUND)
    add_subdirectory(service)
endif()
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=") # Its disk replaces functions that sanitizers replace, too.
    add_subdirectory(power)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
    add_subdirectory(fuzz)
endif()
