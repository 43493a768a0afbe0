# What find_package(little_raft) reads in an installation.
find_package(Threads QUIET)
include("${CMAKE_CURRENT_LIST_DIR}/little_raft-targets.cmake")
get_target_property(little_raft_include_dir little_raft::little_raft HEADER_DIRS)

# `why` is empty if the component was found, and otherwise a sentence that says what is missing.
macro(little_raft_report_component component why)
    string(COMPARE EQUAL "${why}" "" little_raft_${component}_FOUND)
    if(little_raft_FIND_REQUIRED_${component} AND NOT little_raft_${component}_FOUND)
        set(little_raft_FOUND FALSE)
        set(little_raft_NOT_FOUND_MESSAGE "${why}")
    endif()
endmacro()

if("module" IN_LIST little_raft_FIND_COMPONENTS)
    include("${CMAKE_CURRENT_LIST_DIR}/module.cmake")
    little_raft_add_module("${little_raft_include_dir}")
    little_raft_report_component(module "")
endif()

set(little_raft_node_components ${little_raft_FIND_COMPONENTS})
list(FILTER little_raft_node_components INCLUDE REGEX "^node(_http|_service|_rocksdb|_sqlite)?$")
if(little_raft_node_components AND EXISTS "${CMAKE_CURRENT_LIST_DIR}/node/components.cmake")
    include("${CMAKE_CURRENT_LIST_DIR}/node/components.cmake")
else()
    foreach(little_raft_component IN LISTS little_raft_node_components)
        little_raft_report_component(${little_raft_component} "This copy of little_raft was installed without the node.")
    endforeach()
endif()
