# Makes little_raft::module from little_raft.cppm in `directory`, for this project's build and for its installed package.
# Users have to ask for it, because such a target is an error with a generator or compiler that does not support modules.
function(little_raft_add_module directory)
    if(TARGET little_raft::module)
        return()
    endif()
    add_library(little_raft_module STATIC EXCLUDE_FROM_ALL)
    add_library(little_raft::module ALIAS little_raft_module)
    target_sources(little_raft_module PUBLIC FILE_SET CXX_MODULES BASE_DIRS "${directory}" FILES "${directory}/little_raft.cppm")
    target_compile_features(little_raft_module PUBLIC cxx_std_20)
    target_link_libraries(little_raft_module PUBLIC little_raft::little_raft)
endfunction()
