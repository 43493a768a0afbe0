# Each test case of node_checks is a CTest test node_simulation.NAME.

# The tests of the loop need only one file of the simulation, so that file gets a target of its own here.
# runs/clusters.cpp includes the shipped clusters.cpp and takes its place. tests/build/prebuilt finds the object by that name.
get_target_property(sources little_raft_node_testing SOURCES)
list(FILTER sources EXCLUDE REGEX "/(clusters|loop).cpp$")
list(PREPEND sources "${CMAKE_CURRENT_SOURCE_DIR}/runs/clusters.cpp")
set_target_properties(little_raft_node_testing PROPERTIES SOURCES "${sources}")
add_library(little_raft_node_simulated_loop OBJECT EXCLUDE_FROM_ALL
            "${PROJECT_SOURCE_DIR}/examples/node/little_raft_node/simulation/loop.cpp")
target_link_libraries(little_raft_node_simulated_loop PUBLIC little_raft::node little_raft::testing)
target_link_libraries(little_raft_node_testing PRIVATE little_raft_node_simulated_loop)

foreach(target IN ITEMS little_raft_node_testing little_raft_node_simulated_loop)
    target_link_libraries(${target} PRIVATE little_raft_test_settings)
    target_compile_options(${target} PRIVATE "$<$<CONFIG:Quick>:-O1>")
endforeach()

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
list(FILTER sources EXCLUDE REGEX "/(healthy_loads|load|soak).cpp$")
foreach(source IN LISTS sources)
    little_raft_find_cases(cases "${source}")
    list(TRANSFORM cases PREPEND node_simulation. OUTPUT_VARIABLE names)
    little_raft_share_program(program node_checks "${source}" ${names})
    foreach(name IN LISTS cases)
        little_raft_add_test(node_simulation.${name} node_simulation "${source}" CASE ${name} LABELS slow
                             DEPENDS ${program} COMMAND ${program} --test-case=${name})
        if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=|coverage" OR NOT CMAKE_BUILD_TYPE MATCHES "^(Quick|Rel)")
            set_property(TEST node_simulation.${name} APPEND PROPERTY ENVIRONMENT LITTLE_RAFT_FEW_SCHEDULES=1)
        endif()
    endforeach()
endforeach()
foreach(program IN LISTS little_raft_shared_programs)
    add_executable(${program})
    little_raft_add_unit(${program} ${program} tests ${sources_of_${program}})
    target_link_libraries(${program} PRIVATE little_raft::node_testing little_raft_test_main little_raft_test_paths)
    # The simulation shares inline functions with this program, and takes twice as long if it gets unoptimized copies.
    target_compile_options(${program} PRIVATE "$<$<CONFIG:Quick>:-O1>")
    if(rapidcheck_FOUND)
        target_compile_definitions(${program} PRIVATE LITTLE_RAFT_RAPIDCHECK)
        target_link_libraries(${program} PRIVATE rapidcheck)
    endif()
endforeach()

foreach(name IN ITEMS healthy_loads load soak)
    add_executable(node_${name} EXCLUDE_FROM_ALL ${name}.cpp)
    target_link_libraries(node_${name} PRIVATE little_raft::node_testing little_raft_test_settings)
endforeach()

if(NOT LITTLE_RAFT_EXTENDED_TESTS)
    return()
endif()

function(little_raft_add_soak_test name program)
    little_raft_add_test(node_soak.${name} node_soak soak.cpp BY_NAME DEPENDS ${program} COMMAND ${program} ${ARGN})
    set_tests_properties(node_soak.${name} PROPERTIES TIMEOUT 7200)
endfunction()

# These two use fixed seeds, so their results do not depend on luck.
little_raft_add_soak_test(feature_pairs node_soak --all-pairs 1 20000)
little_raft_add_soak_test(healthy_loads node_healthy_loads)

# The others try new schedules each day, unless LITTLE_RAFT_SEED sets the first seed. Their last argument is in CPU seconds.
string(TIMESTAMP seed "%Y%m%d000000")
if(DEFINED ENV{LITTLE_RAFT_SEED})
    set(seed $ENV{LITTLE_RAFT_SEED})
endif()
little_raft_add_soak_test(plain node_soak ${seed} 1000000 1080)
set(kinds combined load options upgrades stragglers load-shapes timer-trials paused-rollouts)
set(durations 420 200 200 200 120 100 30 30)
foreach(kind seconds IN ZIP_LISTS kinds durations)
    little_raft_add_soak_test(${kind} node_soak --${kind} ${seed} 1000000 ${seconds})
endforeach()
