# The checks of the source code and of the ways to build it. Each script installs the tools that it needs.
little_raft_add_script(format lint tests/build/format)
little_raft_add_script(linters lint tests/build/lint)
little_raft_add_script(workflows lint tests/build/workflows)
little_raft_add_script(budget lint tests/build/budget.py COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/budget.py" little_raft.hpp)
little_raft_add_script(reference lint tests/docs/api/run)
little_raft_add_script(job_table lint tests/build/job_table)
little_raft_add_script(mutants_apply lint tests/build/mutants_apply)
little_raft_add_script(tidy.sources tidy tests/build/tidy_sources_test.py)
little_raft_add_script(tidy.changes tidy tests/build/tidy COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/tidy" --since ${last_release})
little_raft_add_script(tidy.all tidy tests/build/tidy LABELS nightly_only)

little_raft_add_script(hygiene compilers tests/build/hygiene/run)
little_raft_add_script(must-not-compile compilers tests/build/must_not_compile/run)
little_raft_add_script(ratchet compilers tests/bench/ratchet)

little_raft_add_script(hygiene.clang other_compilers tests/build/hygiene/run)
little_raft_add_script(must-not-compile.clang other_compilers tests/build/must_not_compile/run)
set_property(TEST hygiene.clang must-not-compile.clang APPEND PROPERTY ENVIRONMENT COMPILER=clang++-22)
foreach(name IN ITEMS hygiene must-not-compile)
    set_tests_properties(${name} ${name}.clang PROPERTIES RESOURCE_LOCK ${name}) # Both use the same output directory.
endforeach()
little_raft_add_script(current other_compilers tests/build/current)
little_raft_add_script(module other_compilers tests/build/consumers/module/run)
little_raft_add_script(targets other_compilers tests/build/targets/run)

little_raft_add_script(other-hosts builds tests/build/other_hosts)
little_raft_add_script(alone builds tests/build/alone)

little_raft_add_script(consumers packaging tests/build/consumers/run)
little_raft_add_script(own-packages packaging tests/build/consumers/own_packages)
little_raft_add_script(image packaging tests/build/consumers/image.py)
little_raft_add_script(packages packaging tests/build/packages)
little_raft_add_setup(packaging "${CMAKE_CURRENT_SOURCE_DIR}/need" clang++-22 meson deb:dpkg-dev deb:file deb:git deb:make)
