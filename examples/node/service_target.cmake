# Makes little_raft::node_service from the file in little_raft_service_source, for this project's build and for its installed
# package. If a package is missing, it sets little_raft_service_missing to a sentence instead.
include("${CMAKE_CURRENT_LIST_DIR}/find_privately.cmake")
set(little_raft_service_missing "")
if(NOT TARGET nlohmann_json::nlohmann_json)
    little_raft_find_privately(nlohmann_json 3.11)
endif()
if(NOT TARGET little_raft::node_http OR NOT TARGET nlohmann_json::nlohmann_json)
    string(CONCAT little_raft_service_missing "little_raft::node_service is left out, because it needs Boost.Beast and nlohmann-json "
           "(libboost-dev, nlohmann-json3-dev).")
elseif(NOT TARGET little_raft_node_service)
    add_library(little_raft_node_service STATIC EXCLUDE_FROM_ALL "${little_raft_service_source}")
    add_library(little_raft::node_service ALIAS little_raft_node_service)
    set_target_properties(little_raft_node_service PROPERTIES POSITION_INDEPENDENT_CODE ON)
    target_link_libraries(little_raft_node_service PUBLIC little_raft::node_compiled nlohmann_json::nlohmann_json
                          PRIVATE little_raft::node_http)
endif()
