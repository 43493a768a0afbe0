# Adds the tests of an example store as the group STORE: STORE.NAME for each test of crashes.py, STORE.kills_between_writes for
# STORE_split.cpp, and STORE.check_node for STORE_check.cpp, STORE_adapter.cpp and STORE_habits.cpp. The last arguments are the
# libraries of its database.
function(little_raft_add_store_tests store)
    set(program little_raft_${store})
    set(script "${CMAKE_CURRENT_SOURCE_DIR}/crashes.py")
    target_link_libraries(${program} PRIVATE little_raft_test_settings)
    little_raft_find_cases(cases "${script}")
    foreach(name IN LISTS cases)
        little_raft_add_test(${store}.${name} ${store} crashes.py CASE ${name} WAITS
                             DEPENDS ${program} COMMAND Python3::Interpreter "${script}" $<TARGET_FILE:${program}> ${name})
        set_tests_properties(${store}.${name} PROPERTIES SKIP_RETURN_CODE 77)
    endforeach()

    add_executable(${store}_split ${store}_split.cpp)
    target_link_libraries(${store}_split PRIVATE little_raft::node_compiled little_raft_test_settings ${ARGN})
    target_include_directories(${store}_split PRIVATE "${PROJECT_SOURCE_DIR}")
    little_raft_add_test(${store}.kills_between_writes ${store} crashes.py CASE kills WAITS
                         DEPENDS ${store}_split COMMAND Python3::Interpreter "${script}" $<TARGET_FILE:${store}_split> kills)

    add_executable(${store}_check ${store}_check.cpp ${store}_adapter.cpp ${store}_habits.cpp)
    target_link_libraries(${store}_check PRIVATE little_raft::node_compiled little_raft::node_testing little_raft_test_main ${ARGN})
    little_raft_add_test(${store}.check_node ${store} ${store}_check.cpp LABELS nightly_only
                         DEPENDS ${store}_check COMMAND ${store}_check)
endfunction()

if(TARGET little_raft_rocks_store)
    little_raft_add_store_tests(rocks_store little_raft::node_rocksdb)
    target_sources(rocks_store_check PRIVATE rocks_store_commands.cpp rocks_store_host_errors.cpp rocks_store_wal.cpp
                   rocks_store_writes.cpp rocks_store_overlay.cpp)
    # Its disk replaces functions that sanitizers replace too.
    add_executable(rocks_power rocks_power.cpp "${PROJECT_SOURCE_DIR}/tests/support/broken_disk.cpp")
    target_link_libraries(rocks_power PRIVATE little_raft::node_rocksdb little_raft_test_main ${CMAKE_DL_LIBS})
    little_raft_find_cases(cases rocks_power.cpp)
    foreach(name IN LISTS cases)
        little_raft_add_test(rocks_store.${name} rocks_store rocks_power.cpp CASE ${name} LABELS nightly_only no_sanitizers WAITS
                             DEPENDS rocks_power COMMAND rocks_power --test-case=${name})
    endforeach()
    add_executable(rocks_volume rocks_volume.cpp)
    target_link_libraries(rocks_volume PRIVATE little_raft::node_rocksdb little_raft_test_main)
    little_raft_find_cases(cases rocks_volume.cpp)
    foreach(name IN LISTS cases)
        little_raft_add_test(rocks_store.${name} rocks_store rocks_volume.cpp CASE ${name} LABELS nightly_only WAITS
                             DEPENDS rocks_volume COMMAND rocks_volume --test-case=${name})
        set_tests_properties(rocks_store.${name} PROPERTIES SKIP_RETURN_CODE 77)
    endforeach()
    # A sanitizer's checks of virtual calls need RTTI.
    little_raft_add_test(rocks_store.without_rtti rocks_store rocks_without_rtti.py LABELS no_sanitizers
                         DEPENDS little_raft_rocks_store
                         COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/rocks_without_rtti.py"
                                 "${CMAKE_NM}" $<TARGET_OBJECTS:little_raft_rocks_store>)
endif()
if(TARGET little_raft_sqlite_store)
    little_raft_add_store_tests(sqlite_store little_raft::node_sqlite little_raft_test_paths)
    target_sources(sqlite_store_check PRIVATE sqlite_store_refusals.cpp sqlite_store_faults.cpp sqlite_store_time_zone.cpp
                   sqlite_store_writes.cpp)
    # GCC's unique symbols would keep the library from being unloaded.
    add_library(sqlite_plugin MODULE sqlite_plugin.cpp)
    target_link_libraries(sqlite_plugin PRIVATE little_raft::node_sqlite little_raft_test_settings)
    target_compile_options(sqlite_plugin PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fno-gnu-unique>)
    set_target_properties(sqlite_plugin PROPERTIES CXX_VISIBILITY_PRESET hidden PREFIX ""
                          LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}")
    add_dependencies(sqlite_store_check sqlite_plugin)
    target_link_libraries(sqlite_store_check PRIVATE ${CMAKE_DL_LIBS})
    target_link_libraries(little_raft_sqlite_store_v2 PRIVATE little_raft_test_settings)
    little_raft_add_test(sqlite_store.upgrade sqlite_store sqlite_upgrade.py WAITS
                         DEPENDS little_raft_sqlite_store little_raft_sqlite_store_v2
                         COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/sqlite_upgrade.py"
                                 $<TARGET_FILE:little_raft_sqlite_store> $<TARGET_FILE:little_raft_sqlite_store_v2>)
endif()
foreach(program IN ITEMS rocks_store sqlite_store kv_server)
    if(TARGET little_raft_${program})
        little_raft_add_test(full_volumes.${program} full_volumes full_volumes.py LABELS nightly_only WAITS
                             DEPENDS little_raft_${program}
                             COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/full_volumes.py"
                                     $<TARGET_FILE:little_raft_${program}>)
        set_tests_properties(full_volumes.${program} PROPERTIES SKIP_RETURN_CODE 77)
    endif()
endforeach()
