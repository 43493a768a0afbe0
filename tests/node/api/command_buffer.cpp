// A thread's commands share one buffer, also if they nest or come while the thread ends.
#include "little_raft/node/api/command_buffer.hpp"

#include <doctest/doctest.h>

#include <thread>

using little_raft::node::detail::BorrowedCommandBuffer;

namespace {

/// Returns how much room the empty string had.
std::size_t encode(std::size_t size) {
    std::string bytes;
    const BorrowedCommandBuffer buffer(bytes);
    CHECK(bytes.empty());
    const std::size_t room = bytes.capacity();
    bytes.assign(size, 'x');
    return room;
}

}  // namespace

TEST_CASE("a_command_buffer_keeps_the_memory_of_small_commands_only") {
    encode(100);
    CHECK(encode(1'000'000) >= 100);
    CHECK(encode(0) < 1'000'000);
}

TEST_CASE("a_nested_command_leaves_the_outer_command_alone") {
    encode(100);
    std::string outer;
    const BorrowedCommandBuffer buffer(outer);
    outer = "outer";
    encode(50);
    CHECK(outer == "outer");
}

TEST_CASE("a_command_may_come_after_its_thread_has_destroyed_the_buffer") {
    struct SubmitsLate {
        ~SubmitsLate() { room = encode(100); }
        std::size_t& room;
    };
    std::size_t room = SIZE_MAX;
    std::thread([&] {
        thread_local const SubmitsLate older_than_buffer{room};
        encode(100);
    }).join();
    CHECK(room < 100);
}
