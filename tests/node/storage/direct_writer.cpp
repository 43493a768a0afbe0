// What the writer makes of each answer of the kernel's asynchronous I/O. The test plays the kernel,
// because a real disk gives most of these answers too rarely, and many systems have no such I/O.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/storage/direct_writer.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <string>

#include "tests/support/partial_calls.hpp"

namespace {

namespace parts = little_raft::node::detail;

template <class T>
T& at_address(long address) {
    return *reinterpret_cast<T*>(address);  // NOLINT(performance-no-int-to-ptr)
}

struct Kernel : PlayedKernel {
    long answer(long number, const std::array<long, 6>& arguments) override {
        if (number == SYS_io_setup && setup_result == 0)
            at_address<unsigned long>(arguments[1]) = 1;
        if (number == SYS_io_setup) return setup_result;
        if (number == SYS_io_submit) return submit(*at_address<parts::aio::Write*>(arguments[2]));
        if (number != SYS_io_getevents || waits.empty()) return 0;
        const long count = waits.front();
        waits.pop_front();
        if (count == 1) at_address<parts::aio::End>(arguments[3]).result = write_result;
        return count;
    }
    long submit(const parts::aio::Write& request) {
        if (request.flags_and_key >> 32 & parts::aio::Write::unknown_flag) return probe_result;
        last_write = request;
        return submit_result;
    }

    long setup_result = 0, probe_result = -EOPNOTSUPP, submit_result = 1, write_result = 0;
    std::deque<long> waits;  ///< The results of the next calls of io_getevents.
    parts::aio::Write last_write;
};

struct Writing {
    static int descriptor() { return 7; }
    bool submit(std::size_t size = 4096) {
        return writer.submit(*this, 8192, std::string_view(bytes).substr(0, size));
    }

    std::string bytes = std::string(8192, 'x');
    Kernel kernel;
    parts::AioWriter writer;
};

}  // namespace

TEST_CASE("direct_write_is_durable_only_if_the_kernel_has_written_all_of_it") {
    const struct {
        std::size_t size;
        long result;
        bool is_durable;
        int error;
    } writes[] = {
        {4096, 4096, true, 0},          {8192, 4096, false, 0},        {8192, 8192, true, 0},
        {4096, 4095, false, 0},         {4096, 0, false, 0},           {4096, -EAGAIN, false, 0},
        {4096, -EINVAL, false, 0},      {4096, -EOPNOTSUPP, false, 0}, {4096, -EIO, false, EIO},
        {4096, -ENOSPC, false, ENOSPC}, {4096, -EDQUOT, false, EDQUOT}};
    Writing site;
    for (const auto& each : writes) {
        INFO(each.result, " for ", each.size, " bytes");
        REQUIRE(site.submit(each.size));
        CHECK(site.kernel.last_write.size == each.size);
        CHECK((site.kernel.last_write.flags_and_key >> 32 & parts::aio::Write::dsync) != 0);
        site.kernel.write_result = each.result;
        site.kernel.waits = {0, -EINTR, -EINTR, 0, 1};
        CHECK(!site.writer.poll());
        CHECK(!site.writer.poll());
        const parts::DirectResult result = site.writer.wait();
        CHECK(site.kernel.waits.empty());
        CHECK(result.is_durable == each.is_durable);
        CHECK(result.error == each.error);
    }
}

TEST_CASE("direct_write_whose_end_cannot_be_learned_has_failed") {
    Writing site;
    REQUIRE(site.submit());
    // The write may still be under way, so its bytes must not be written in another way.
    site.kernel.waits = {-EINVAL};
    const parts::DirectResult result = site.writer.wait();
    CHECK(!result.is_durable);
    CHECK(result.error == EINVAL);
}

TEST_CASE("direct_writer_is_given_up_unless_the_kernel_is_only_busy") {
    Writing site;
    SUBCASE("the kernel is busy") { site.kernel.submit_result = -EAGAIN; }
    SUBCASE("the file system refuses") { site.kernel.submit_result = -EOPNOTSUPP; }
    SUBCASE("there is no context") { site.kernel.setup_result = -EAGAIN; }
    SUBCASE("the kernel ignores flags") { site.kernel.probe_result = 1; }
    SUBCASE("a filter forbids the write") { site.kernel.probe_result = -EPERM; }
    CHECK(!site.submit());
    CHECK(site.writer.is_available() == (site.kernel.submit_result == -EAGAIN));
}
