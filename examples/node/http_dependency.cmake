# Finds Boost.Beast, for little_raft::node_http and little_raft::node_service. Makes the first of these, for this project's build
# and for its installed package, or sets little_raft_http_missing to a sentence.
set(little_raft_http_missing "")
find_path(little_raft_beast_dir boost/beast/http/parser.hpp)
mark_as_advanced(little_raft_beast_dir)
if(NOT little_raft_beast_dir)
    set(little_raft_http_missing "little_raft::node_http is left out, because it needs Boost.Beast (libboost-dev).")
elseif(NOT TARGET little_raft::node_http)
    add_library(little_raft::node_http INTERFACE IMPORTED GLOBAL)
    target_include_directories(little_raft::node_http INTERFACE "${little_raft_beast_dir}")
    target_link_libraries(little_raft::node_http INTERFACE little_raft::node)
endif()
