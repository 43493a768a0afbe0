# The tests of the node, as a project of their own; ./run builds and runs them.
cmake_minimum_required(VERSION 3.21)
project(little_raft_node_tests LANGUAGES CXX)

set(CMAKE_CXX_EXTENSIONS OFF)
add_compile_options(-Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror)
set(LITTLE_RAFT_NODE ON)
add_subdirectory(../../.. little_raft)
find_package(doctest REQUIRED)

add_executable(node_tests types.cpp admin.cpp bootstrap.cpp lifetime.cpp transport.cpp storage.cpp node.cpp commands.cpp codec.cpp)
target_link_libraries(node_tests PRIVATE little_raft::node_compiled little_raft::testing doctest::doctest)
# As one file they compile in half the time.
set_target_properties(node_tests PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_compile_definitions(node_tests PRIVATE DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN)

add_executable(service service.cpp)
target_link_libraries(service PRIVATE little_raft::node_compiled)
add_executable(task_queue ../../task_queue.cpp)
target_link_libraries(task_queue PRIVATE little_raft::node_compiled)
add_library(broken_disk MODULE ../../kv/tests/broken_disk.cpp)
target_compile_features(broken_disk PRIVATE cxx_std_20)
