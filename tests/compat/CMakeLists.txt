# The programs that open stored data, with what each needs.
set(libraries_of_all_types little_raft::node_compiled)
set(libraries_of_bank little_raft::node_service)
set(libraries_of_colours little_raft::node_compiled little_raft::node_sqlite)
set(libraries_of_ledger little_raft::node_compiled little_raft::node_sqlite)
set(libraries_of_notes little_raft::node_service little_raft::node_sqlite little_raft::node_rocksdb)
set(libraries_of_receipts little_raft::node_compiled)
set(libraries_of_shop ${libraries_of_notes})
set(programs all_types auction bank book colours file_storage ledger receipts tutorial)
if(TARGET little_raft::node_rocksdb)
    list(APPEND programs notes shop)
endif()
foreach(program IN LISTS programs)
    add_executable(compat_${program} EXCLUDE_FROM_ALL programs/${program}.cpp)
    target_link_libraries(compat_${program} PRIVATE little_raft_test_settings ${libraries_of_${program}})
endforeach()

# Adds the test compat.NAME, which opens the archives that stored_data.py lists under NAME.
function(little_raft_add_stored_data_test name program)
    if(TARGET ${program})
        little_raft_add_test(compat.${name} compat stored_data.py WAITS LABELS ${ARGN} DEPENDS ${program}
                             COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/stored_data.py" ${name} $<TARGET_FILE:${program}>)
    endif()
endfunction()

foreach(program IN ITEMS all_types auction book file_storage ledger tutorial)
    little_raft_add_stored_data_test(${program} compat_${program})
endforeach()
foreach(program IN ITEMS bank colours notes receipts shop) # These are slow to compile, and no other test needs them.
    little_raft_add_stored_data_test(${program} compat_${program} nightly_only)
endforeach()
foreach(program IN ITEMS kv_server rocks_store sqlite_store)
    little_raft_add_stored_data_test(${program} little_raft_${program})
endforeach()
little_raft_add_stored_data_test(held_kv_server little_raft_kv_server)
little_raft_add_stored_data_test(held_ledger compat_ledger)

set(released "${CMAKE_CURRENT_BINARY_DIR}/${last_release}")
execute_process(COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/sources" ${last_release} "${released}"
                RESULT_VARIABLE status OUTPUT_QUIET)
if(NOT status EQUAL 0)
    # Without the Git history, this test is skipped. If Git fails for another reason, it fails.
    little_raft_add_script(upgrade.sources upgrade tests/compat/sources
                           COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/sources" ${last_release} "${released}")
    return()
endif()

# The last release's programs. They wait for most of the time that they run, so they are never optimized.
add_library(released_header INTERFACE)
target_include_directories(released_header INTERFACE "${released}")
target_compile_features(released_header INTERFACE cxx_std_20)
target_compile_options(released_header INTERFACE -O0)

add_library(released_node STATIC EXCLUDE_FROM_ALL "${released}/examples/node/little_raft_node/engine.cpp")
target_include_directories(released_node PUBLIC "${released}/examples/node")
target_compile_definitions(released_node PUBLIC LITTLE_RAFT_NODE_COMPILED)
find_package(SQLite3 REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(spdlog REQUIRED)
find_package(Lua 5.1 EXACT REQUIRED)
target_link_libraries(released_node PUBLIC released_header OpenSSL::SSL fmt::fmt SQLite3::SQLite3)

add_executable(released_ledger EXCLUDE_FROM_ALL programs/ledger.cpp)
target_link_libraries(released_ledger PRIVATE released_node)

add_executable(released_kv_server EXCLUDE_FROM_ALL "${released}/examples/kv/kv_server.cpp")
target_include_directories(released_kv_server PRIVATE "${released}/examples/node" "${LUA_INCLUDE_DIR}")
target_compile_features(released_kv_server PRIVATE cxx_std_23)
target_link_libraries(released_kv_server PRIVATE released_header OpenSSL::SSL SQLite3::SQLite3 spdlog::spdlog ${LUA_LIBRARIES})

# Both headers are linked into one program, so the released one gets another namespace.
add_library(released_server OBJECT EXCLUDE_FROM_ALL upgrades/header_server.cpp)
target_compile_definitions(released_server PRIVATE START_SERVER=start_released little_raft=little_raft_released)
target_link_libraries(released_server PRIVATE released_header)
add_executable(compat_header EXCLUDE_FROM_ALL upgrades/header.cpp upgrades/header_server.cpp)
target_compile_definitions(compat_header PRIVATE START_SERVER=start_present)
target_link_libraries(compat_header PRIVATE little_raft_test_settings released_server)
foreach(target IN ITEMS released_server compat_header)
    target_compile_definitions(${target} PRIVATE "ENCODING=\"${released}/examples/addons/little_raft_encoding.hpp\"")
endforeach()
little_raft_add_test(upgrade.header upgrade upgrades/header.cpp DEPENDS compat_header COMMAND compat_header)

function(little_raft_add_rolling_upgrade subject old new)
    little_raft_add_test(upgrade.rolling_${subject} upgrade rolling_upgrade.py WAITS LABELS ${ARGN} DEPENDS ${old} ${new}
                         COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/rolling_upgrade.py" ${subject}
                                 $<TARGET_FILE:${old}> $<TARGET_FILE:${new}>)
endfunction()

little_raft_add_rolling_upgrade(memory released_ledger compat_ledger)
little_raft_add_rolling_upgrade(kv released_kv_server little_raft_kv_server)
little_raft_add_rolling_upgrade(sqlite released_ledger compat_ledger nightly_only)
little_raft_add_rolling_upgrade(adapter released_ledger compat_ledger nightly_only)
little_raft_add_rolling_upgrade(held_adapter released_ledger compat_ledger nightly_only)

if(TARGET little_raft::node_rocksdb)
    foreach(program IN ITEMS released_rocks_ledger compat_rocks_ledger)
        add_executable(${program} EXCLUDE_FROM_ALL programs/ledger.cpp)
        target_compile_definitions(${program} PRIVATE ON_ROCKSDB)
    endforeach()
    target_link_libraries(compat_rocks_ledger PRIVATE little_raft_test_settings ${libraries_of_ledger} little_raft::node_rocksdb)
    # The released program takes only the database from the present target, and not the node's headers.
    get_target_property(rocksdb_libraries little_raft::node_rocksdb INTERFACE_LINK_LIBRARIES)
    list(REMOVE_ITEM rocksdb_libraries little_raft::node)
    target_link_libraries(released_rocks_ledger PRIVATE released_node ${rocksdb_libraries})
    target_include_directories(released_rocks_ledger SYSTEM PRIVATE ${little_raft_rocksdb_include_dir})
    little_raft_add_rolling_upgrade(rocksdb released_rocks_ledger compat_rocks_ledger nightly_only)
endif()
