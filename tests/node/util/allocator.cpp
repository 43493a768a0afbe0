// Returning free memory to the system.
// Group: node
#include "little_raft/node/util/allocator.hpp"

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <latch>
#include <thread>

// This can fail only where another allocator replaces glibc's, as in the legs with sanitizers.
// Only a process's first calls race, so each round has a new process.
TEST_CASE("several_nodes_can_return_free_memory_at_once") {
    constexpr int thread_count = 8;
    for (int round = 0; round < 100; ++round) {
        const pid_t child = ::fork();
        REQUIRE(child >= 0);
        if (child == 0) {
            std::latch start(thread_count);
            std::array<std::thread, thread_count> threads;
            for (std::thread& thread : threads)
                thread = std::thread([&] {
                    start.arrive_and_wait();
                    little_raft::node::detail::return_free_memory();
                });
            for (std::thread& thread : threads) thread.join();
            ::_exit(0);
        }
        int status = 0;
        REQUIRE(::waitpid(child, &status, 0) == child);
        REQUIRE(status == 0);
    }
}
