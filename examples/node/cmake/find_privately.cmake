# Like find_package, for a package that a user of the node may not have asked for. find_package would cache its result as
# PACKAGE_DIR, and the user's own search would then end at our copy. So the result is cached under a name of ours.
cmake_policy(VERSION 4.4) # With older policies, setting the cache would remove a normal variable of the user.
function(little_raft_find_privately package)
    set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL OFF)
    set(users_choice "$CACHE{${package}_DIR}")
    if(NOT users_choice)
        set(${package}_DIR "${little_raft_${package}_dir}" CACHE PATH "" FORCE)
    endif()
    find_package(${package} ${ARGN} QUIET)
    set(little_raft_${package}_dir "$CACHE{${package}_DIR}" CACHE INTERNAL "")
    if(users_choice)
        set_property(CACHE ${package}_DIR PROPERTY VALUE "${users_choice}")
    else()
        unset(${package}_DIR CACHE)
    endif()
endfunction()
