# Declares the CTest tests and their labels. tests/README.md explains the groups and the other labels.
#
# A test's source file can add labels with a comment such as "// Labels: slow", or "# Labels: slow" in Python. On a line of its
# own, the comment applies to all tests in the file. On the first line of a test case, it applies to that case.
set(little_raft_known_labels slow nightly_only long_with_sanitizers no_sanitizers no_tsan no_ubsan)

# tests/run sets these two variables, builds the target tests_chosen, and runs the tests with the label "chosen".
set(LITTLE_RAFT_CHOSEN "" CACHE STRING "Names, labels, source files or directories of the tests that get the label 'chosen'")
set(LITTLE_RAFT_SKIPPED "" CACHE STRING "Labels of the tests that are not chosen even if LITTLE_RAFT_CHOSEN names them")
mark_as_advanced(LITTLE_RAFT_CHOSEN LITTLE_RAFT_SKIPPED)
set_property(GLOBAL PROPERTY little_raft_unknown_names ${LITTLE_RAFT_CHOSEN} ${LITTLE_RAFT_SKIPPED})
add_custom_target(tests_chosen)

# The path relative to the root of the repository.
function(little_raft_path_of result file)
    cmake_path(ABSOLUTE_PATH file NORMALIZE)
    cmake_path(RELATIVE_PATH file BASE_DIRECTORY "${PROJECT_SOURCE_DIR}")
    set(${result} "${file}" PARENT_SCOPE)
endfunction()

# The entries of LITTLE_RAFT_CHOSEN that are the source file, one of its parent directories, or one of the remaining arguments.
function(little_raft_find_choices result source)
    little_raft_path_of(path "${source}")
    set(found "")
    foreach(choice IN LISTS LITTLE_RAFT_CHOSEN)
        cmake_path(IS_PREFIX choice "${path}" contains_source)
        if(contains_source OR choice IN_LIST ARGN)
            list(APPEND found "${choice}")
        endif()
    endforeach()
    set(${result} "${found}" PARENT_SCOPE)
endfunction()

# The labels that the source file declares for all of its tests, and for the given test case.
function(little_raft_read_labels result source case)
    file(STRINGS "${source}" lines REGEX "(//|#) *[Ll]abels?:")
    set(labels "")
    foreach(line IN LISTS lines)
        if(NOT line MATCHES "^(TEST_CASE\\(\"|def test_)?([A-Za-z0-9_]*)(\"\\) {  |\\(.*\\):  )?(//|#) Labels: (.*)")
            message(FATAL_ERROR "${source}: labels belong on a line of their own, or on the first line of a test case: ${line}")
        elseif(NOT CMAKE_MATCH_2 OR CMAKE_MATCH_2 STREQUAL case)
            string(REPLACE " " ";" declared "${CMAKE_MATCH_5}")
            list(APPEND labels ${declared})
        endif()
    endforeach()
    set(${result} "${labels}" PARENT_SCOPE)
endfunction()

# little_raft_add_test(NAME GROUP SOURCE [CASE case] [LABELS label...] [DEPENDS target...] [WAITS] [BY_NAME] COMMAND argument...)
#
# Adds a CTest test whose labels are GROUP, LABELS and those that SOURCE declares. The target tests_GROUP builds DEPENDS.
# WAITS marks a test that spends most of its time waiting for real processes or timers, so that it needs no core of its own.
# BY_NAME marks a test that is too expensive to run just because its directory was chosen.
function(little_raft_add_test name group source)
    cmake_parse_arguments(PARSE_ARGV 3 test "WAITS;BY_NAME" CASE "LABELS;DEPENDS;COMMAND")
    little_raft_read_labels(labels "${source}" "${test_CASE}")
    list(APPEND labels ${test_LABELS})
    foreach(label IN LISTS labels)
        if(NOT label IN_LIST little_raft_known_labels)
            message(FATAL_ERROR "${source}: the test ${name} has the unknown label '${label}'")
        endif()
    endforeach()
    if(("no_sanitizers" IN_LIST labels AND CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
       OR ("no_tsan" IN_LIST labels AND CMAKE_CXX_FLAGS MATCHES "-fsanitize=[a-z,]*thread")
       OR ("no_ubsan" IN_LIST labels AND CMAKE_CXX_FLAGS MATCHES "-fsanitize=[a-z,]*undefined"))
        set(is_disabled TRUE)
        set(test_DEPENDS "")
    else()
        set(is_disabled FALSE)
    endif()
    list(APPEND labels ${group})
    if(group MATCHES "^(properties|unit|protocol|simulation|kit|addons)$")
        list(APPEND labels header)
    endif()

    if(test_BY_NAME)
        set(source "${PROJECT_SOURCE_DIR}")
    endif()
    little_raft_find_choices(choices "${source}" ${name} ${labels})
    get_property(unknown GLOBAL PROPERTY little_raft_unknown_names)
    list(REMOVE_ITEM unknown ${choices} ${labels})
    set_property(GLOBAL PROPERTY little_raft_unknown_names ${unknown})
    foreach(label IN LISTS LITTLE_RAFT_SKIPPED)
        if(label IN_LIST labels)
            set(choices "")
        endif()
    endforeach()
    set(targets tests_${group})
    if(choices)
        list(APPEND labels chosen)
        list(APPEND targets tests_chosen)
    endif()
    if(NOT TARGET tests_${group})
        add_custom_target(tests_${group} ALL)
    endif()
    if(test_DEPENDS)
        foreach(target IN LISTS targets)
            add_dependencies(${target} ${test_DEPENDS})
        endforeach()
    endif()

    set(resource cores)
    if(test_WAITS)
        set(resource waiting)
    endif()
    add_test(NAME ${name} COMMAND ${test_COMMAND})
    set_tests_properties(${name} PROPERTIES
                         LABELS "${labels}"
                         FIXTURES_REQUIRED ${group}
                         DISABLED ${is_disabled}
                         RESOURCE_GROUPS ${resource}:1
                         TIMEOUT 900 # Only a hung test takes this long, even with sanitizers on a busy host.
                         FAIL_REGULAR_EXPRESSION "test cases: +0 "
                         ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/support;PYTHONDONTWRITEBYTECODE=1")
endfunction()

# little_raft_add_script(NAME GROUP SCRIPT [DEPENDS target...] [WAITS] [COMMAND argument...])
#
# Adds a test that runs a script from the root of the repository, where SCRIPT is also looked up. COMMAND defaults to SCRIPT.
# Scripts compile programs and install their tools, so they start first and get more time. Exit status 77 means skipped.
function(little_raft_add_script name group script)
    set(arguments ${ARGN})
    if(NOT "COMMAND" IN_LIST arguments)
        list(APPEND arguments COMMAND "${PROJECT_SOURCE_DIR}/${script}")
    endif()
    little_raft_add_test(${name} ${group} "${PROJECT_SOURCE_DIR}/${script}" ${arguments})
    set_tests_properties(${name} PROPERTIES WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" COST 200 TIMEOUT 5400 SKIP_RETURN_CODE 77)
endfunction()

# Adds the test GROUP.setup, which CTest runs before any test of the group. It typically installs tools.
function(little_raft_add_setup group)
    little_raft_add_test(${group}.setup ${group} "${CMAKE_CURRENT_LIST_FILE}" WAITS COMMAND ${ARGN})
    set_tests_properties(${group}.setup PROPERTIES FIXTURES_SETUP ${group} FIXTURES_REQUIRED "" COST 300)
endfunction()

# Call this after the last test has been added. It tells tests/run which of the chosen names match no test.
function(little_raft_write_unknown_names)
    get_property(unknown GLOBAL PROPERTY little_raft_unknown_names)
    list(JOIN unknown ", " unknown)
    file(WRITE "${PROJECT_BINARY_DIR}/unknown_names.txt" "${unknown}")
endfunction()
