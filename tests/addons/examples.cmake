# The small programs in examples/. Their threads wait in real time, so each has the machine to itself.
set(arguments_of_counter "+3" "-1" "*2" "+10")
set(labels_of_bring_your_own_test slow long_with_sanitizers)
foreach(name IN ITEMS bring_your_own_test counter exactly_once)
    set(target little_raft_example_${name})
    little_raft_add_test(example_${name} addons ../examples/${name}.cpp LABELS ${labels_of_${name}}
                         DEPENDS ${target} COMMAND ${target} ${arguments_of_${name}})
    set_tests_properties(example_${name} PROPERTIES TIMEOUT 120 RUN_SERIAL TRUE)
endforeach()

# That the bug is found is the test.
set(target little_raft_example_bring_your_own_test)
little_raft_add_test(example_bring_your_own_test_bug addons ../examples/bring_your_own_test.cpp
                     LABELS ${labels_of_bring_your_own_test} DEPENDS ${target} COMMAND ${target} --bug)
set_tests_properties(example_bring_your_own_test_bug PROPERTIES
                     TIMEOUT 120 PASS_REGULAR_EXPRESSION "State Machine Safety is broken")

set(target little_raft_example_replicated_sqlite)
if(TARGET ${target} AND Python3_FOUND)
    little_raft_add_test(example_replicated_sqlite addons addons/replicated_sqlite.py LABELS slow DEPENDS ${target}
                         COMMAND Python3::Interpreter "${CMAKE_CURRENT_LIST_DIR}/replicated_sqlite.py" $<TARGET_FILE:${target}>)
endif()
