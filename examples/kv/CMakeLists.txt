# The key-value server, built where the packages are that it stands on.
option(LITTLE_RAFT_KV "Build examples/kv, if its packages are found" ON)
if(NOT LITTLE_RAFT_KV)
    return()
endif()
if(CMAKE_CXX_FLAGS MATCHES "-stdlib=libc\\+\\+")
    message(STATUS "examples/kv is left out: spdlog's package is built against libstdc++")
    return()
endif()

set(missing "")
foreach(package IN ITEMS OpenSSL SQLite3 spdlog CLI11)
    find_package(${package} QUIET)
    if(NOT ${package}_FOUND)
        list(APPEND missing ${package})
    endif()
endforeach()
find_package(Lua 5.1 EXACT QUIET)
if(NOT LUA_FOUND)
    list(APPEND missing "Lua 5.1")
endif()
# These are headers alone.
find_path(little_raft_asio_dir asio.hpp)
find_path(little_raft_boost_dir boost/container/string.hpp)
find_path(little_raft_robin_map_dir tsl/robin_map.h)
mark_as_advanced(little_raft_asio_dir little_raft_boost_dir little_raft_robin_map_dir)
foreach(header IN ITEMS asio boost robin_map)
    if(NOT little_raft_${header}_dir)
        list(APPEND missing ${header})
    endif()
endforeach()
if(missing)
    list(JOIN missing ", " missing)
    message(STATUS "examples/kv is left out, because these were not found: ${missing} (Debian, Ubuntu: libasio-dev "
                   "libboost-dev libcli11-dev liblua5.1-0-dev robin-map-dev "
                   "libspdlog-dev libsqlite3-dev libssl-dev)")
    return()
endif()

add_executable(little_raft_kv_server kv_server.cpp)
set_target_properties(little_raft_kv_server PROPERTIES OUTPUT_NAME kv_server CXX_STANDARD 23)
target_compile_options(little_raft_kv_server PRIVATE ${little_raft_warnings}
                       # When g++ inlines the move of a message, it warns about the alternatives that the variant does not hold.
                       "$<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>")
target_include_directories(little_raft_kv_server SYSTEM PRIVATE
                           "${little_raft_asio_dir}" "${little_raft_boost_dir}"
                           "${little_raft_robin_map_dir}" "${LUA_INCLUDE_DIR}")
target_include_directories(little_raft_kv_server PRIVATE ../node) # With LITTLE_RAFT_NODE off, there is no such target.
target_link_libraries(little_raft_kv_server PRIVATE little_raft::little_raft OpenSSL::SSL OpenSSL::Crypto
                      SQLite3::SQLite3 spdlog::spdlog CLI11::CLI11 Threads::Threads ${LUA_LIBRARIES})

# Binary packages: cpack, in the build directory. They hold the server alone, and a plain installation leaves it out.
# A project that includes this one keeps CPack for itself.
if(NOT CMAKE_PROJECT_NAME STREQUAL "little_raft")
    return()
endif()
install(TARGETS little_raft_kv_server RUNTIME DESTINATION bin COMPONENT kv EXCLUDE_FROM_ALL)
file(GLOB manual *.md)
install(FILES ${manual} DESTINATION share/doc/little-raft-kv COMPONENT kv EXCLUDE_FROM_ALL)
install(DIRECTORY ../guide ../deployment DESTINATION share/doc/little-raft-kv COMPONENT kv EXCLUDE_FROM_ALL)
install(FILES ../../LICENSE DESTINATION share/doc/little-raft-kv RENAME copyright COMPONENT kv EXCLUDE_FROM_ALL)
get_directory_property(CPACK_PACKAGE_VERSION DIRECTORY "${little_raft_SOURCE_DIR}" DEFINITION PROJECT_VERSION)
set(CPACK_GENERATOR DEB TGZ)
set(CPACK_INSTALL_CMAKE_PROJECTS "${CMAKE_CURRENT_BINARY_DIR};little_raft;kv;/")
set(CPACK_PACKAGE_NAME little-raft-kv)
set(CPACK_PACKAGE_FILE_NAME "little-raft-kv-${CPACK_PACKAGE_VERSION}-${CMAKE_SYSTEM_PROCESSOR}")
set(CPACK_PACKAGE_CONTACT "little_raft contributors")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Replicated key-value server that speaks Redis' protocol")
set(CPACK_PACKAGE_DESCRIPTION "kv_server keeps the same keys on several machines, by Raft.")
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SUGGESTS redis-tools)
include(CPack)
