# Each check of the script `run` is a CTest test GROUP.CHECK. The last arguments go to little_raft_add_script.
function(little_raft_add_compatibility_test group check)
    string(REGEX REPLACE "^upgrades/" "" name ${check})
    string(REPLACE "/" "." name ${group}.${name})
    little_raft_add_script(${name} ${group} tests/compat/run ${ARGN} COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run" ${check})
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT "LITTLE_RAFT_BUILD=${PROJECT_BINARY_DIR}")
    set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED compat)
endfunction()

function(little_raft_add_upgrade_tests group commit)
    little_raft_add_compatibility_test(${group} upgrades/${commit}/journal DEPENDS little_raft_node_compiled)
    little_raft_add_compatibility_test(${group} upgrades/${commit}/kv DEPENDS little_raft_kv_server)
    little_raft_add_compatibility_test(${group} upgrades/${commit}/table DEPENDS little_raft_node_compiled)
endfunction()

# The checks share the programs that they compile, so those of an earlier run are removed first.
little_raft_add_setup(compat "${CMAKE_COMMAND}" -E rm -rf "${PROJECT_SOURCE_DIR}/.build/compat")

little_raft_add_compatibility_test(upgrade rolling_upgrade)
little_raft_add_compatibility_test(compat stored_data DEPENDS little_raft_kv_server)
little_raft_add_compatibility_test(compat b6e482b/stored_data DEPENDS little_raft_node_compiled little_raft_kv_server)

little_raft_add_compatibility_test(compat de9d032/stored_data LABELS nightly_only DEPENDS little_raft_kv_server)

little_raft_add_upgrade_tests(upgrade 0a364e9f) # The last release.
