# little_raft::node is headers alone. little_raft::node_compiled is the same with its engine compiled once.
# little_raft::node_testing adds check_node, with its simulation compiled once.
# little_raft::node_http adds the HTTP port to either of the first two.
# little_raft::node_service adds NodeService to little_raft::node_compiled.
# little_raft::node_rocksdb and little_raft::node_sqlite add an adapter and its database to any of them.
include(dependencies.cmake)
if(little_raft_node_missing)
    message(STATUS "${little_raft_node_missing}")
    return()
endif()

add_library(little_raft_node INTERFACE)
add_library(little_raft::node ALIAS little_raft_node)
set_target_properties(little_raft_node PROPERTIES EXPORT_NAME node)
target_include_directories(little_raft_node INTERFACE "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>")
target_link_libraries(little_raft_node INTERFACE little_raft little_raft::node_dependencies)

add_library(little_raft_node_compiled STATIC EXCLUDE_FROM_ALL little_raft_node/engine.cpp)
add_library(little_raft::node_compiled ALIAS little_raft_node_compiled)
set_target_properties(little_raft_node_compiled PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_compile_definitions(little_raft_node_compiled PUBLIC LITTLE_RAFT_NODE_COMPILED)
target_link_libraries(little_raft_node_compiled PUBLIC little_raft::node)

add_library(little_raft_node_testing STATIC EXCLUDE_FROM_ALL little_raft_node/simulation/clusters.cpp
            little_raft_node/simulation/loop.cpp little_raft_node/simulation/records.cpp)
add_library(little_raft::node_testing ALIAS little_raft_node_testing)
target_compile_definitions(little_raft_node_testing PUBLIC LITTLE_RAFT_NODE_TESTING_COMPILED)
target_link_libraries(little_raft_node_testing PUBLIC little_raft::node little_raft::testing)

include(adapter_targets.cmake)
foreach(adapter IN ITEMS rocksdb sqlite)
    little_raft_add_adapter(${adapter})
    if(little_raft_adapter_missing)
        message(STATUS "${little_raft_adapter_missing}")
    endif()
endforeach()

include(http_dependency.cmake)
if(little_raft_http_missing)
    message(STATUS "${little_raft_http_missing}")
endif()

set(little_raft_service_source little_raft_node/service.cpp)
include(service_target.cmake)
if(little_raft_service_missing)
    message(STATUS "${little_raft_service_missing}")
elseif(NOT PROJECT_IS_TOP_LEVEL)
    # The service must be compiled with the user's nlohmann-json, even if the user adds that copy after little_raft.
    function(little_raft_switch_to_users_json)
        if(TARGET nlohmann_json::nlohmann_json)
            foreach(property IN ITEMS LINK_LIBRARIES INTERFACE_LINK_LIBRARIES)
                get_target_property(libraries little_raft_node_service ${property})
                list(REMOVE_ITEM libraries nlohmann_json::nlohmann_json)
                set_property(TARGET little_raft_node_service PROPERTY ${property} ${libraries})
            endforeach()
            target_link_libraries(little_raft_node_service PUBLIC nlohmann_json::nlohmann_json)
        endif()
    endfunction()
    get_directory_property(users_directory DIRECTORY "${PROJECT_SOURCE_DIR}" PARENT_DIRECTORY)
    while(users_directory)
        cmake_language(DEFER DIRECTORY "${users_directory}" CALL little_raft_switch_to_users_json)
        get_directory_property(users_directory DIRECTORY "${users_directory}" PARENT_DIRECTORY)
    endwhile()
endif()

if(LITTLE_RAFT_EXAMPLES)
    add_executable(little_raft_task_queue EXCLUDE_FROM_ALL ../task_queue.cpp)
    set_target_properties(little_raft_task_queue PROPERTIES OUTPUT_NAME task_queue)
    target_link_libraries(little_raft_task_queue PRIVATE little_raft::node_compiled)

    find_package(PkgConfig QUIET)
    if(PkgConfig_FOUND AND NOT CMAKE_CXX_FLAGS MATCHES "-stdlib=libc\\+\\+") # cpp-httplib's package is built against libstdc++.
        pkg_check_modules(little_raft_httplib QUIET IMPORTED_TARGET cpp-httplib)
    endif()
    if(TARGET PkgConfig::little_raft_httplib)
        add_executable(little_raft_registry EXCLUDE_FROM_ALL ../registry.cpp)
        set_target_properties(little_raft_registry PROPERTIES OUTPUT_NAME registry)
        target_link_libraries(little_raft_registry PRIVATE little_raft::node_compiled PkgConfig::little_raft_httplib)
    endif()
endif()
if(NOT LITTLE_RAFT_INSTALL)
    return()
endif()

# Its headers lie where those of little_raft do.
file(CONFIGURE OUTPUT little_raft_node.pc CONTENT [[
Name: little_raft_node
Description: A state machine as a replicated service
Version: @PROJECT_VERSION@
Requires: little_raft = @PROJECT_VERSION@, openssl >= 3, fmt >= 8
]])
file(CONFIGURE OUTPUT little_raft_node_http.pc CONTENT [[
Name: little_raft_node_http
Description: A status page, metrics and probes for little_raft_node
Version: @PROJECT_VERSION@
Requires: little_raft_node = @PROJECT_VERSION@
]])
file(CONFIGURE OUTPUT little_raft_node_rocksdb.pc CONTENT [[
Name: little_raft_node_rocksdb
Description: RocksDB as the state of little_raft_node
Version: @PROJECT_VERSION@
Requires: little_raft_node = @PROJECT_VERSION@, rocksdb
]])
file(CONFIGURE OUTPUT little_raft_node_sqlite.pc CONTENT [[
Name: little_raft_node_sqlite
Description: SQLite as the state of little_raft_node
Version: @PROJECT_VERSION@
Requires: little_raft_node = @PROJECT_VERSION@, sqlite3
]])
set(package_dir "${CMAKE_INSTALL_DATADIR}/cmake/little_raft")
install(FILES little_raft_node.hpp little_raft_node_asio.hpp little_raft_node_http.hpp little_raft_node_testing.hpp
              little_raft_node_test_cluster.hpp little_raft_node_machine.hpp little_raft_node_service.hpp
              little_raft_node_rocksdb.hpp little_raft_node_sqlite.hpp
        DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}")
install(DIRECTORY little_raft little_raft_node DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" PATTERN "*.md" EXCLUDE)
install(FILES "${CMAKE_CURRENT_BINARY_DIR}/little_raft_node.pc" "${CMAKE_CURRENT_BINARY_DIR}/little_raft_node_http.pc"
              "${CMAKE_CURRENT_BINARY_DIR}/little_raft_node_rocksdb.pc" "${CMAKE_CURRENT_BINARY_DIR}/little_raft_node_sqlite.pc"
        DESTINATION "${CMAKE_INSTALL_DATADIR}/pkgconfig")
install(FILES little_raft-node.cmake find_privately.cmake DESTINATION "${package_dir}")
install(FILES dependencies.cmake DESTINATION "${package_dir}" RENAME little_raft-node-dependencies.cmake)
install(FILES http_dependency.cmake DESTINATION "${package_dir}" RENAME little_raft-node-http-dependency.cmake)
install(FILES service_target.cmake DESTINATION "${package_dir}" RENAME little_raft-node-service-target.cmake)
install(FILES adapter_targets.cmake DESTINATION "${package_dir}" RENAME little_raft-node-adapter-targets.cmake)
install(TARGETS little_raft_node EXPORT little_raft-node-targets)
install(EXPORT little_raft-node-targets NAMESPACE little_raft:: DESTINATION "${package_dir}")
