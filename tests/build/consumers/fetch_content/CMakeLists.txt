cmake_minimum_required(VERSION 4.4)
project(consumer LANGUAGES CXX)

include(FetchContent)
FetchContent_Declare(little_raft URL "${LITTLE_RAFT}")
FetchContent_MakeAvailable(little_raft)

add_executable(consumer "${PROGRAM}")
target_link_libraries(consumer PRIVATE little_raft::little_raft)

add_executable(testing "${TESTING}")
target_link_libraries(testing PRIVATE little_raft::testing)
