# The project in examples/guide/building.md. tests/node/consumers builds it.
cmake_minimum_required(VERSION 4.4)
project(locks LANGUAGES CXX)

set(LITTLE_RAFT_NODE ON)
include(FetchContent)
FetchContent_Declare(little_raft GIT_REPOSITORY "${LITTLE_RAFT}" GIT_TAG "${REVISION}")
FetchContent_MakeAvailable(little_raft)

add_executable(locks locks.cpp)
target_link_libraries(locks PRIVATE little_raft::node_compiled)
