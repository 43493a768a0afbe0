# What the tests of the header, the node and kv_server share.
include("${CMAKE_CURRENT_LIST_DIR}/labels.cmake")

# Warnings are for our own tests: nothing of this reaches the users of little_raft::little_raft.
add_library(little_raft_test_settings INTERFACE)
target_compile_options(little_raft_test_settings INTERFACE ${little_raft_warnings})
# Each assertion is then a single call, which compiles faster. An exception in an assertion ends its test case.
target_compile_definitions(little_raft_test_settings INTERFACE DOCTEST_CONFIG_SUPER_FAST_ASSERTS)
target_link_libraries(little_raft_test_settings INTERFACE little_raft::little_raft)

add_library(little_raft_test_main OBJECT "${CMAKE_CURRENT_LIST_DIR}/main.cpp")
target_link_libraries(little_raft_test_main PUBLIC little_raft_test_settings doctest::doctest)

# Whole paths differ between clones, so only this small library is compiled with them.
add_library(little_raft_test_paths STATIC "${CMAKE_CURRENT_LIST_DIR}/paths.cpp")
target_compile_definitions(little_raft_test_paths PRIVATE "LITTLE_RAFT_SOURCE_DIR=\"${PROJECT_SOURCE_DIR}\""
                           "LITTLE_RAFT_BINARY_DIR=\"${PROJECT_BINARY_DIR}\"")
target_link_libraries(little_raft_test_paths PRIVATE little_raft_test_settings)

# Adds test files to a target as one translation unit.
include("${CMAKE_CURRENT_LIST_DIR}/units.cmake")
function(little_raft_add_unit target unit outer)
    set(files ${ARGN})
    list(REMOVE_ITEM files GLOBAL)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
    little_raft_write_unit(${unit} ${outer} ${ARGN})
    target_sources(${target} PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/${unit}_unit.cpp")
    # g++ takes an included file for a header, in which an unnamed namespace would be a mistake.
    target_compile_options(${target} PRIVATE "$<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>")
endfunction()

# Many test files share a program, which compiles fastest as a whole. If LITTLE_RAFT_CHOSEN names a file or one of its tests,
# the file also goes into the small program SHARED_chosen, so that working on one test does not compile all the others.
#
# Sets `result` to the program that runs the file's tests, whose names are the last arguments. For each program that has the
# file, it adds the program to the caller's list little_raft_shared_programs, and the file to sources_of_PROGRAM.
function(little_raft_share_program result shared source)
    set(programs ${shared})
    little_raft_find_choices(choices "${source}" ${ARGN})
    if(choices)
        list(APPEND programs ${shared}_chosen)
    endif()
    foreach(program IN LISTS programs)
        set(sources_of_${program} ${sources_of_${program}} "${source}" PARENT_SCOPE)
        set(${result} ${program} PARENT_SCOPE)
    endforeach()
    list(APPEND little_raft_shared_programs ${programs})
    list(REMOVE_DUPLICATES little_raft_shared_programs)
    set(little_raft_shared_programs ${little_raft_shared_programs} PARENT_SCOPE)
endfunction()

# The names of the test cases in C++ or Python files.
function(little_raft_find_cases result)
    set(names "")
    foreach(source IN LISTS ARGN)
        file(STRINGS "${source}" lines REGEX "^ *(TEST_CASE|SCENARIO|def test_)")
        file(STRINGS "${source}" has_main REGEX "__main__")
        if(lines AND source MATCHES "\\.py$" AND NOT has_main)
            message(FATAL_ERROR "${source} has no __main__, so its tests would pass without running")
        endif()
        foreach(line IN LISTS lines)
            if(NOT line MATCHES "^(TEST_CASE\\(\"|def test_)([A-Za-z0-9_]+)[\"(]")
                message(FATAL_ERROR "${source}: write a test here as TEST_CASE(\"one_word\"), not: ${line}")
            endif()
            list(APPEND names ${CMAKE_MATCH_2})
        endforeach()
    endforeach()
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ARGN})
    set(${result} ${names} PARENT_SCOPE)
endfunction()

# A library for LD_PRELOAD. It comes before a sanitizer's runtime, so it cannot use that.
function(little_raft_add_preload name source)
    add_library(${name} MODULE EXCLUDE_FROM_ALL "${source}")
    target_compile_options(${name} PRIVATE -fno-sanitize=all)
    target_link_options(${name} PRIVATE -fno-sanitize=all)
    target_link_libraries(${name} PRIVATE little_raft_test_settings ${CMAKE_DL_LIBS})
endfunction()
little_raft_add_preload(broken_disk "${CMAKE_CURRENT_LIST_DIR}/broken_disk.cpp")
