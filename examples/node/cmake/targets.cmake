# The targets that build on little_raft::node, for this project's build and for its installed package.
#
#   little_raft::node_compiled   adds the engine, which each program with a Node links
#   little_raft::node_testing    adds check_node and its simulation
#   little_raft::node_http       adds the HTTP port
#   little_raft::node_service    adds NodeService to little_raft::node_compiled
#   little_raft::node_rocksdb, little_raft::node_sqlite   add an adapter and its database
include("${CMAKE_CURRENT_LIST_DIR}/find_privately.cmake")

# Makes little_raft::node_PART, unless it exists. `sources` is the directory little_raft_node. Sets `result` to a sentence if a
# package is missing, and otherwise to nothing.
function(little_raft_add_node_part result part sources)
    set(little_raft_missing "")
    if(TARGET little_raft::node_${part})
        # An earlier find_package has made it.
    elseif(part MATCHES "^compiled$")
        little_raft_add_compiled_part(compiled "${sources}/engine.cpp")
    elseif(part MATCHES "^testing$")
        little_raft_add_compiled_part(testing "${sources}/simulation/clusters.cpp" "${sources}/simulation/loop.cpp"
                                      "${sources}/simulation/records.cpp")
        target_link_libraries(little_raft_node_testing PUBLIC little_raft::testing)
    elseif(part MATCHES "^http$")
        little_raft_add_http()
    elseif(part MATCHES "^service$")
        little_raft_add_service("${sources}")
    else()
        little_raft_add_adapter(${part})
    endif()
    set(${result} "" PARENT_SCOPE)
    if(little_raft_missing)
        set(${result} "little_raft::node_${part} is left out, because it needs ${little_raft_missing}." PARENT_SCOPE)
    endif()
endfunction()

# The sources are C++23, whatever standard the user's own files have.
function(little_raft_add_compiled_part part)
    set(target little_raft_node_${part})
    add_library(${target} STATIC EXCLUDE_FROM_ALL ${ARGN})
    add_library(little_raft::node_${part} ALIAS ${target})
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_SCAN_FOR_MODULES OFF)
    # Unlike cxx_std_23, this option also overrides a user's add_compile_options(-std=c++20).
    target_compile_options(${target} PRIVATE -std=c++23)
    target_link_libraries(${target} PUBLIC little_raft::node)
endfunction()

function(little_raft_add_http)
    find_path(little_raft_beast_dir boost/beast/http/parser.hpp)
    mark_as_advanced(little_raft_beast_dir)
    if(NOT little_raft_beast_dir)
        set(little_raft_missing "Boost.Beast (libboost-dev)" PARENT_SCOPE)
        return()
    endif()
    add_library(little_raft::node_http INTERFACE IMPORTED GLOBAL)
    target_include_directories(little_raft::node_http INTERFACE "${little_raft_beast_dir}")
    target_link_libraries(little_raft::node_http INTERFACE little_raft::node)
endfunction()

function(little_raft_add_service sources)
    little_raft_add_node_part(http_missing http "${sources}")
    if(NOT TARGET nlohmann_json::nlohmann_json)
        little_raft_find_privately(nlohmann_json 3.11)
    endif()
    if(http_missing OR NOT TARGET nlohmann_json::nlohmann_json)
        set(little_raft_missing "Boost.Beast and nlohmann-json (libboost-dev, nlohmann-json3-dev)" PARENT_SCOPE)
        return()
    endif()
    little_raft_add_compiled_part(service "${sources}/service.cpp")
    target_link_libraries(little_raft_node_service PUBLIC little_raft::node_compiled nlohmann_json::nlohmann_json
                          PRIVATE little_raft::node_http)
endfunction()

# The user's own target for the database wins. Otherwise the search uses names of ours, so it does not affect the user's later searches.
function(little_raft_add_adapter adapter)
    if(adapter MATCHES "^rocksdb$")
        set(library rocksdb)
        set(header rocksdb/db.h)
        set(usual_targets RocksDB::rocksdb-shared RocksDB::rocksdb rocksdb-shared rocksdb)
    else()
        set(library sqlite3)
        set(header sqlite3.h)
        set(usual_targets SQLite3::SQLite3 SQLite::SQLite3)
    endif()

    set(database "")
    set(include_dir "")
    foreach(target IN LISTS usual_targets)
        if(NOT database AND TARGET ${target})
            set(database ${target})
        endif()
    endforeach()
    if(NOT database)
        find_path(little_raft_${adapter}_include_dir ${header})
        find_library(little_raft_${adapter}_library ${library})
        mark_as_advanced(little_raft_${adapter}_include_dir little_raft_${adapter}_library)
        set(database "${little_raft_${adapter}_library}")
        set(include_dir "${little_raft_${adapter}_include_dir}")
        if(NOT database OR NOT include_dir)
            set(little_raft_missing "lib${library}-dev" PARENT_SCOPE)
            return()
        endif()
    endif()

    add_library(little_raft_node_${adapter} INTERFACE)
    add_library(little_raft::node_${adapter} ALIAS little_raft_node_${adapter})
    target_include_directories(little_raft_node_${adapter} SYSTEM INTERFACE ${include_dir})
    target_link_libraries(little_raft_node_${adapter} INTERFACE little_raft::node "${database}")
endfunction()
