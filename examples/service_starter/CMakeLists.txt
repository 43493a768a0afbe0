cmake_minimum_required(VERSION 3.21)
project(jobs LANGUAGES CXX)

if(NOT DEFINED LITTLE_RAFT)
    set(LITTLE_RAFT "") # The git URL of little_raft. A local clone is file:///path.
endif()
if(NOT DEFINED REVISION)
    set(REVISION "HEAD") # A commit or tag of little_raft.
endif()
if(LITTLE_RAFT STREQUAL "")
    find_package(little_raft QUIET COMPONENTS node node_http)
    if(NOT little_raft_FOUND AND NOT little_raft_NOT_FOUND_MESSAGE)
        message(FATAL_ERROR "Pass -DLITTLE_RAFT=<the git URL of little_raft>, or install little_raft")
    endif()
else()
    set(LITTLE_RAFT_NODE ON)
    include(FetchContent)
    FetchContent_Declare(little_raft GIT_REPOSITORY "${LITTLE_RAFT}" GIT_TAG "${REVISION}")
    FetchContent_MakeAvailable(little_raft)
endif()
if(NOT TARGET little_raft::node_http)
    message(FATAL_ERROR "A package is missing; README.md lists them. ${little_raft_NOT_FOUND_MESSAGE}")
endif()

find_package(nlohmann_json 3.9 REQUIRED)
add_executable(jobs main.cpp)
target_link_libraries(jobs PRIVATE little_raft::node_compiled little_raft::node_http nlohmann_json::nlohmann_json)

find_package(doctest REQUIRED)
add_executable(jobs_test jobs_test.cpp)
target_link_libraries(jobs_test PRIVATE little_raft::node_testing doctest::doctest)

enable_testing()
add_test(NAME jobs COMMAND jobs_test WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
