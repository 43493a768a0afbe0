cmake_minimum_required(VERSION 4.4)
project(auction LANGUAGES CXX)

add_subdirectory(../.. little_raft)  # the path to little_raft

add_executable(service service.cpp)
target_link_libraries(service PRIVATE little_raft::little_raft)

add_executable(auction_test auction_test.cpp)
target_link_libraries(auction_test PRIVATE little_raft::testing)

if(LITTLE_RAFT_NODE)
    add_executable(hosts hosts.cpp)
    target_link_libraries(hosts PRIVATE little_raft::node)
endif()
