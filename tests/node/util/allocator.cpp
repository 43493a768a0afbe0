// Returning free memory to the system.
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/util/allocator.hpp"

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <latch>
#include <thread>

#include "tests/node/fixtures/shortage.hpp"
#include "tests/node/fixtures/waiting.hpp"

namespace {

using little_raft::Index;
using little_raft::node::detail::StoredLogMemory;

std::atomic<int> trims = 0;

void count_trim() { ++trims; }

/// Reports the same first index of the log until `expected` trims have run, and for some more
/// ticks.
void expect_trims(StoredLogMemory& memory, Index first_log_index, int expected) {
    REQUIRE(thread_tests::eventually([&] {
        memory.advance(first_log_index);
        return trims >= expected;
    }));
    for (int tick = 0; tick < 20; ++tick) {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
        memory.advance(first_log_index);
    }
    CHECK(trims == expected);
}

}  // namespace

TEST_CASE("memory_is_returned_once_for_each_drop_of_stored_entries") {
    trims = 0;
    StoredLogMemory memory(Index{100}, count_trim);
    expect_trims(memory, Index{1}, 0);
    expect_trims(memory, Index{100}, 1);
    expect_trims(memory, Index{101}, 2);
    expect_trims(memory, Index{200}, 3);  // The log may have freed the last of them only now.
    expect_trims(memory, Index{300}, 3);
}

TEST_CASE("memory_of_stored_entries_is_returned_after_a_shortage_of_threads") {
    trims = 0;
    StoredLogMemory memory(Index{100}, count_trim);
    {
        const NoThreads shortage;
        expect_trims(memory, Index{101}, 0);
    }
    expect_trims(memory, Index{101}, 1);
}

// This can fail only where another allocator replaces glibc's, as in the builds with sanitizers.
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
