# little_raft::node has the node's headers, which is enough for parts such as Transport and DiskStorage. cmake/targets.cmake has the
# targets that build on it.
include(cmake/dependencies.cmake)
if(little_raft_node_missing)
    message(STATUS "${little_raft_node_missing}")
    return()
endif()

add_library(little_raft_node INTERFACE)
add_library(little_raft::node ALIAS little_raft_node)
set_target_properties(little_raft_node PROPERTIES EXPORT_NAME node)
file(GLOB_RECURSE headers CONFIGURE_DEPENDS *.hpp)
target_sources(little_raft_node INTERFACE FILE_SET HEADERS FILES ${headers})
target_link_libraries(little_raft_node INTERFACE little_raft little_raft::node_dependencies)

include(cmake/targets.cmake)
foreach(part IN ITEMS compiled testing rocksdb sqlite http service)
    little_raft_add_node_part(missing ${part} "${CMAKE_CURRENT_SOURCE_DIR}/little_raft_node")
    if(missing)
        message(STATUS "${missing}")
    endif()
endforeach()

if(TARGET little_raft::node_service AND NOT PROJECT_IS_TOP_LEVEL)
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

# The node's headers lie where those of little_raft do, so these packages need no flags of their own.
function(little_raft_install_pkg_config name description requires)
    file(CONFIGURE OUTPUT ${name}.pc CONTENT [[
Name: @name@
Description: @description@
Version: @PROJECT_VERSION@
Requires: @requires@
]])
    install(FILES "${CMAKE_CURRENT_BINARY_DIR}/${name}.pc" DESTINATION "${CMAKE_INSTALL_DATADIR}/pkgconfig")
endfunction()
set(node "little_raft_node = ${PROJECT_VERSION}")
little_raft_install_pkg_config(little_raft_node "A state machine as a replicated service"
                               "little_raft = ${PROJECT_VERSION}, openssl >= 3, fmt >= 8.1")
little_raft_install_pkg_config(little_raft_node_http "A status page, metrics and probes for little_raft_node" "${node}")
little_raft_install_pkg_config(little_raft_node_rocksdb "RocksDB as the state of little_raft_node" "${node}, rocksdb")
little_raft_install_pkg_config(little_raft_node_sqlite "SQLite as the state of little_raft_node" "${node}, sqlite3")

set(package_dir "${CMAKE_INSTALL_DATADIR}/cmake/little_raft/node")
install(DIRECTORY little_raft_node DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}")
install(DIRECTORY cmake/ DESTINATION "${package_dir}")
install(TARGETS little_raft_node EXPORT little_raft-node-targets FILE_SET HEADERS)
install(EXPORT little_raft-node-targets NAMESPACE little_raft:: DESTINATION "${package_dir}")
