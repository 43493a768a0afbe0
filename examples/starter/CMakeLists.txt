cmake_minimum_required(VERSION 4.4)
project(starter LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # Remove this line if you import C++ modules.

if(NOT DEFINED LITTLE_RAFT)
    set(LITTLE_RAFT "") # The git URL of little_raft. A local clone is file:///path.
endif()
if(NOT DEFINED REVISION)
    set(REVISION "HEAD") # A commit or tag of little_raft.
endif()
if(LITTLE_RAFT STREQUAL "")
    find_package(little_raft QUIET)
else()
    include(FetchContent)
    FetchContent_Declare(little_raft GIT_REPOSITORY "${LITTLE_RAFT}" GIT_TAG "${REVISION}")
    FetchContent_MakeAvailable(little_raft)
endif()
if(NOT TARGET little_raft::testing)
    message(FATAL_ERROR "Pass -DLITTLE_RAFT=<the git URL of little_raft>, or install little_raft")
endif()

find_package(doctest REQUIRED)
find_package(rapidcheck REQUIRED)

add_executable(store_test store_test.cpp)
target_link_libraries(store_test PRIVATE little_raft::testing doctest::doctest rapidcheck)
if(MSVC)
    target_compile_options(store_test PRIVATE /bigobj) # The test kit instantiates many templates.
else()
    # Simulated clusters are slow without optimization, so turn some on if no build type is set.
    target_compile_options(store_test PRIVATE $<$<CONFIG:>:-Og>)
endif()
# The test kit is parsed once, and not after each change of the machine.
target_precompile_headers(store_test PRIVATE <little_raft_testing/rapidcheck.hpp>)

enable_testing()
add_test(NAME store COMMAND store_test)
